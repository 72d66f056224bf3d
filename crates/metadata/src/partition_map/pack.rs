//! The encoding of packed partitions: their fields in order, with variable-length integers.
//!
//! The bytes never leave the process, so decoding has no error path. That makes it several times faster than a
//! general serialization library, which matters because a migration decodes every partition about ten times.

use kraft_bridge_protocol::wire::write_unsigned_varint;
use kraft_bridge_protocol::{LeaderEpoch, NodeId, NodeIds, PartitionEpoch, PartitionId, Uuid};

use crate::records::LeaderRecovery;

/// A value that a [`PartitionMap`](super::PartitionMap) can pack. Implement it with [`pack_fields`](crate::pack_fields).
pub trait Pack: Clone {
    /// Appends the encoded value.
    fn pack(&self, out: &mut Vec<u8>);

    /// Decodes a value and advances `input`.
    ///
    /// # Panics
    ///
    /// If `input` does not start with the output of [`Pack::pack`].
    fn unpack(input: &mut &[u8]) -> Self;
}

/// Implements [`Pack`] for a struct. The compiler rejects a list that omits a field.
#[macro_export]
macro_rules! pack_fields {
    ($type:ident { $($field:tt),+ $(,)? }) => {
        impl $crate::partition_map::Pack for $type {
            #[inline]
            fn pack(&self, out: &mut Vec<u8>) {
                $( $crate::partition_map::Pack::pack(&self.$field, out); )+
            }

            #[inline(always)]
            fn unpack(input: &mut &[u8]) -> Self {
                $type { $( $field: $crate::partition_map::Pack::unpack(input), )+ }
            }
        }
    };
}

pack_fields!(NodeId { 0 });
pack_fields!(PartitionId { 0 });
pack_fields!(LeaderEpoch { 0 });
pack_fields!(PartitionEpoch { 0 });

const WELL_FORMED: &str = "the bytes were written by `pack`";

/// Seven bits per byte, least significant first. The high bit marks a continuation.
impl Pack for usize {
    #[inline]
    fn pack(&self, out: &mut Vec<u8>) {
        write_unsigned_varint(out, *self as u64);
    }

    #[inline(always)]
    fn unpack(input: &mut &[u8]) -> usize {
        let (mut number, mut shift) = (0, 0);
        loop {
            let byte = *input.split_off_first().expect(WELL_FORMED);
            number |= usize::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return number;
            }
            shift += 7;
        }
    }
}

/// Negative numbers are rare, and take five bytes.
impl Pack for i32 {
    #[inline]
    fn pack(&self, out: &mut Vec<u8>) {
        (self.cast_unsigned() as usize).pack(out);
    }

    #[inline(always)]
    fn unpack(input: &mut &[u8]) -> i32 {
        u32::try_from(usize::unpack(input))
            .expect(WELL_FORMED)
            .cast_signed()
    }
}

impl Pack for bool {
    #[inline]
    fn pack(&self, out: &mut Vec<u8>) {
        out.push((*self).into());
    }

    #[inline(always)]
    fn unpack(input: &mut &[u8]) -> bool {
        *input.split_off_first().expect(WELL_FORMED) != 0
    }
}

impl Pack for LeaderRecovery {
    fn pack(&self, out: &mut Vec<u8>) {
        out.push(self.code().cast_unsigned());
    }

    #[inline]
    fn unpack(input: &mut &[u8]) -> LeaderRecovery {
        let code = input.split_off_first().expect(WELL_FORMED).cast_signed();
        LeaderRecovery::from_code(code).expect(WELL_FORMED)
    }
}

impl Pack for NodeIds {
    #[inline]
    fn pack(&self, out: &mut Vec<u8>) {
        self.len().pack(out);
        self.iter().for_each(|id| id.pack(out));
    }

    #[inline(always)]
    fn unpack(input: &mut &[u8]) -> NodeIds {
        NodeIds::from_fn(usize::unpack(input), || NodeId::unpack(input))
    }
}

impl Pack for Box<[Uuid]> {
    fn pack(&self, out: &mut Vec<u8>) {
        self.len().pack(out);
        out.extend(self.iter().flat_map(|id| id.0));
    }

    #[inline]
    fn unpack(input: &mut &[u8]) -> Box<[Uuid]> {
        let length = usize::unpack(input) * size_of::<Uuid>();
        let (ids, _) = input.split_off(..length).expect(WELL_FORMED).as_chunks();
        ids.iter().copied().map(Uuid).collect()
    }
}

impl<T: Pack> Pack for Option<T> {
    #[inline]
    fn pack(&self, out: &mut Vec<u8>) {
        self.is_some().pack(out);
        self.iter().for_each(|value| value.pack(out));
    }

    #[inline(always)]
    fn unpack(input: &mut &[u8]) -> Option<T> {
        if bool::unpack(input) {
            Some(T::unpack(input))
        } else {
            None
        }
    }
}

impl<T: Pack> Pack for Box<T> {
    fn pack(&self, out: &mut Vec<u8>) {
        (**self).pack(out);
    }

    fn unpack(input: &mut &[u8]) -> Box<T> {
        Box::new(T::unpack(input))
    }
}
