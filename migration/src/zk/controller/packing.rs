//! Packs whole transactions into as few requests as possible, since each request costs a disk write.

use crate::znode::ZkTransaction;

/// Maximum number of operations per request.
const OPERATIONS_MAX: usize = 1000;
/// Maximum request size in bytes. Servers close the connection above 1 MiB (`jute.maxbuffer`).
const BYTES_MAX: usize = 512 * 1024;
/// Bytes per operation in addition to its path and data: headers, lengths and the ACL.
const OPERATION_BYTES: usize = 96;

/// Groups the transactions in order. One that exceeds the limits gets its own group.
pub(super) fn pack(txns: &[ZkTransaction]) -> Vec<&[ZkTransaction]> {
    let (mut groups, mut start) = (Vec::new(), 0);
    let (mut operations, mut length) = (0, 0);
    for (index, txn) in txns.iter().enumerate() {
        let txn_bytes = bytes(std::slice::from_ref(txn));
        if index > start && (operations + txn.len() > OPERATIONS_MAX || length + txn_bytes > BYTES_MAX) {
            groups.push(&txns[start..index]);
            (start, operations, length) = (index, 0, 0);
        }
        operations += txn.len();
        length += txn_bytes;
    }
    if start < txns.len() {
        groups.push(&txns[start..]);
    }
    groups
}

/// Returns the approximate request size in bytes.
pub(super) fn bytes(txns: &[ZkTransaction]) -> usize {
    let operations = txns.iter().flatten();
    operations
        .map(|operation| operation.path().len() + operation.data().len() + OPERATION_BYTES)
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::znode::ZnodeOp;

    fn txn(operations: usize, bytes: usize) -> ZkTransaction {
        let operation = ZnodeOp::Set {
            path: "/orders".to_owned(),
            data: vec![0; bytes],
        };
        vec![operation; operations]
    }

    fn sizes(txns: &[ZkTransaction]) -> Vec<usize> {
        pack(txns).into_iter().map(<[ZkTransaction]>::len).collect()
    }

    #[test]
    fn small_transactions_share_a_request_up_to_the_limit() {
        assert_eq!(sizes(&vec![txn(4, 10); 600]), [250, 250, 100]);
        assert_eq!(sizes(&[]), [0; 0]);
    }

    #[test]
    fn large_data_fills_a_request_sooner() {
        assert_eq!(sizes(&vec![txn(1, 200_000); 5]), [2, 2, 1]);
    }

    #[test]
    fn transaction_is_never_split() {
        assert_eq!(sizes(&[txn(1, 1), txn(5000, 1), txn(1, 1)]), [1, 1, 1]);
    }
}
