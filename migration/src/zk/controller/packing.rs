//! Units packed into requests: many in each, since every request costs the ensemble a write to its disks, but none cut.

use crate::znode::Unit;

/// Writes of one request.
const OPERATIONS_MAX: usize = 1000;
/// Bytes of one request. Servers break off a connection that brings more than 1 MiB (`jute.maxbuffer`).
const BYTES_MAX: usize = 512 * 1024;
/// What a write takes beside path and payload: headers, lengths, access control list.
const OPERATION_BYTES: usize = 96;

/// Groups of units, in order. A unit that is larger than a request should be is a group of its own.
pub(super) fn pack(units: &[Unit]) -> Vec<&[Unit]> {
    let (mut groups, mut start) = (Vec::new(), 0);
    let (mut operations, mut length) = (0, 0);
    for (at, unit) in units.iter().enumerate() {
        let unit_bytes = bytes(std::slice::from_ref(unit));
        if at > start && (operations + unit.len() > OPERATIONS_MAX || length + unit_bytes > BYTES_MAX) {
            groups.push(&units[start..at]);
            (start, operations, length) = (at, 0, 0);
        }
        operations += unit.len();
        length += unit_bytes;
    }
    if start < units.len() {
        groups.push(&units[start..]);
    }
    groups
}

/// About how long the request is, in bytes.
pub(super) fn bytes(units: &[Unit]) -> usize {
    let operations = units.iter().flatten();
    operations
        .map(|operation| operation.path().len() + operation.data().len() + OPERATION_BYTES)
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::znode::Operation;

    fn unit(operations: usize, bytes: usize) -> Unit {
        let operation = Operation::Set {
            path: "/orders".to_owned(),
            data: vec![0; bytes],
        };
        vec![operation; operations]
    }

    fn sizes(units: &[Unit]) -> Vec<usize> {
        pack(units).into_iter().map(<[Unit]>::len).collect()
    }

    #[test]
    fn small_units_share_a_request_up_to_a_thousand_writes() {
        assert_eq!(sizes(&vec![unit(4, 10); 600]), [250, 250, 100]);
        assert_eq!(sizes(&[]), [0; 0]);
    }

    #[test]
    fn long_payloads_fill_a_request_sooner() {
        assert_eq!(sizes(&vec![unit(1, 200_000); 5]), [2, 2, 1]);
    }

    #[test]
    fn a_unit_is_never_cut() {
        assert_eq!(sizes(&[unit(1, 1), unit(5000, 1), unit(1, 1)]), [1, 1, 1]);
    }
}
