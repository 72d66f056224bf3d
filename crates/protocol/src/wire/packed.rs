//! An array stored in encoded form.

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use super::{Reader, Wire, WireError, WireErrorKind, WireFormat, write_unsigned_varint};
use crate::messages::EncodeError;

/// An array in a flexible message whose elements are encoded as they are added. Intended for arrays with
/// millions of elements that are sent to many brokers. Clones share the bytes.
///
/// Elements are always encoded at their highest version.
#[derive(Clone, Default, PartialEq)]
pub struct Packed<T> {
    count: u32,
    bytes: Arc<Vec<u8>>,
    marker: PhantomData<fn() -> T>,
}

impl<T: Wire> Packed<T> {
    /// Returns the number of elements.
    pub fn len(&self) -> usize {
        self.count as usize
    }

    /// Returns true if there are no elements.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Iterates over the elements, decoding each one on demand.
    pub fn iter(&self) -> impl Iterator<Item = T> + '_ {
        // The memory budget was already enforced when the elements were added.
        let mut reader = Reader {
            budget: usize::MAX,
            ..Reader::new(&self.bytes)
        };
        (0..self.count)
            .map(move |_| T::read(&mut reader, "element").expect("packed elements are always valid"))
    }
}

impl<T: Wire> FromIterator<T> for Packed<T> {
    fn from_iter<I: IntoIterator<Item = T>>(elements: I) -> Packed<T> {
        let (mut count, mut bytes) = (0, Vec::new());
        for element in elements {
            element.write(&mut bytes);
            count += 1;
        }
        Packed {
            count,
            bytes: Arc::new(bytes),
            marker: PhantomData,
        }
    }
}

impl<T: Wire> Wire for Packed<T> {
    fn write(&self, out: &mut Vec<u8>) {
        write_unsigned_varint(out, u64::from(self.count) + 1);
        out.extend_from_slice(&self.bytes);
    }

    fn read(reader: &mut Reader<'_>, field: &'static str) -> Result<Self, WireError> {
        let null = || WireErrorKind::Null { field };
        let count = reader.compact_length()?.ok_or_else(|| reader.error(null()))?;
        let mut bytes = Vec::new();
        for _ in 0..count {
            // Decode the element only to validate it and find its length.
            let mut lookahead = reader.clone();
            T::read(&mut lookahead, field)?;
            let length = lookahead.position() - reader.position();
            reader.charge::<u8>(length, field)?;
            bytes.extend_from_slice(reader.take(length as u64)?);
        }
        Ok(Packed {
            count,
            bytes: Arc::new(bytes),
            marker: PhantomData,
        })
    }

    fn write_in(&self, form: WireFormat, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        assert!(form.flexible, "only flexible messages have packed arrays");
        self.write(out);
        Ok(())
    }
}

impl<T: Wire + fmt::Debug> fmt::Debug for Packed<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

impl<T: Wire + serde::Serialize> serde::Serialize for Packed<T> {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.iter())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn packed_encodes_like_vec_and_round_trips(names: Vec<String>) {
            let packed: Packed<String> = names.iter().cloned().collect();
            let (mut bytes, mut vec_bytes) = (Vec::new(), Vec::new());
            packed.write(&mut bytes);
            names.write(&mut vec_bytes);
            prop_assert_eq!(&bytes, &vec_bytes);
            prop_assert_eq!(packed.iter().collect::<Vec<_>>(), names);
            prop_assert_eq!(Packed::read(&mut Reader::new(&bytes), "names"), Ok(packed));
        }
    }

    #[test]
    fn read_rejects_malformed_element() {
        let error = Packed::<String>::read(&mut Reader::new(&[3, 2, b'a', 2, 0xff]), "names").unwrap_err();
        assert_eq!(error.problem, WireErrorKind::NotUtf8);
    }
}
