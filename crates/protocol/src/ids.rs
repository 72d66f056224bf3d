//! Newtypes for Kafka's integer ids, epochs and offsets, so that they cannot be mixed up.

use std::time::Duration;

macro_rules! ids {
    ($($(#[$doc:meta])* $name:ident($int:ty);)*) => {$(
        $(#[$doc])*
        #[derive(
            Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
            derive_more::Display,
        )]
        #[serde(transparent)]
        pub struct $name(pub $int);

        impl std::str::FromStr for $name {
            type Err = std::num::ParseIntError;

            fn from_str(text: &str) -> Result<Self, Self::Err> {
                text.parse().map($name)
            }
        }

        impl crate::wire::Wire for $name {
            fn write(&self, out: &mut Vec<u8>) {
                self.0.write(out);
            }

            fn read(
                reader: &mut crate::wire::Reader<'_>,
                field: &'static str,
            ) -> Result<Self, crate::wire::WireError> {
                crate::wire::Wire::read(reader, field).map($name)
            }
        }
    )*};
}

impl crate::wire::Wire for Option<NodeId> {
    fn write(&self, out: &mut Vec<u8>) {
        self.unwrap_or(NodeId(-1)).write(out);
    }

    fn read(
        reader: &mut crate::wire::Reader<'_>,
        field: &'static str,
    ) -> Result<Self, crate::wire::WireError> {
        match i32::read(reader, field)? {
            -1 => Ok(None),
            id if id >= 0 => Ok(Some(NodeId(id))),
            id => Err(reader.out_of_range(field, id)),
        }
    }
}

ids! {
    /// Id of a broker, controller or combined node (`node.id`, `broker.id`).
    NodeId(i32);
    /// Zero-based index of a partition within its topic.
    PartitionId(i32);
    /// Raft epoch of the metadata quorum.
    Epoch(i32);
    /// Position of a record in a log.
    Offset(i64);
    /// Leader epoch of a partition, incremented on each leader change.
    LeaderEpoch(i32);
    /// Version of a partition's state. In ZooKeeper mode, the data version of its `state` znode.
    PartitionEpoch(i32);
    /// Epoch of a broker registration: the offset of its record, or −1 if never registered.
    BrokerEpoch(i64);
    /// Producer id, as idempotent and transactional producers use it.
    ProducerId(i64);
    /// Milliseconds since 1970-01-01T00:00:00Z.
    Timestamp(i64);
}

/// The current time, supplied by the caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Now {
    /// Monotonic time since an arbitrary origin. All timers use this clock.
    pub elapsed: Duration,
    /// Wall-clock time, used for record timestamps, operator output and token expiry.
    pub wall: Timestamp,
}

/// The end of a log: the epoch of its last record and the offset of the next record.
///
/// Ordered by epoch, then by offset, which is how elections compare logs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OffsetAndEpoch {
    // Derived `Ord` compares fields in this order.
    /// Epoch of the last record before `offset`.
    pub epoch: Epoch,
    /// Exclusive end offset.
    pub offset: Offset,
}
