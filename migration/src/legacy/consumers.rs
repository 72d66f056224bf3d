//! Offsets of the old high-level consumer: `/consumers/<group>/offsets/<topic>/<partition>`.

use std::collections::BTreeSet;

use kraft_bridge_protocol::{Offset, PartitionId};

use super::notes::Notes;
use super::{json, topics};

/// A position that only ZooKeeper holds; KRaft has no place for it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
pub struct ConsumerOffset {
    /// Consumer group.
    pub group: String,
    /// Topic.
    pub topic: String,
    /// Partition.
    pub partition: PartitionId,
    /// Next offset to read.
    pub offset: Offset,
}

/// Keeps an offset in its place, instead of the one that was there: a consumer that runs changes it all the time.
pub(super) fn put(offsets: &mut BTreeSet<ConsumerOffset>, offset: ConsumerOffset) {
    let partition = offset.partition.to_string();
    forget(offsets, &offset.group, &["offsets", &offset.topic, &partition]);
    offsets.insert(offset);
}

/// Forgets what a path below a group's has said; `rest` are its segments.
pub(super) fn forget(offsets: &mut BTreeSet<ConsumerOffset>, group: &str, rest: &[&str]) {
    let partition = rest.get(2).and_then(|partition| partition.parse().ok());
    let first = ConsumerOffset {
        group: group.to_owned(),
        topic: rest.get(1).copied().unwrap_or_default().to_owned(),
        partition: PartitionId(partition.unwrap_or(i32::MIN)),
        offset: Offset(i64::MIN),
    };
    let is_gone = |offset: &&ConsumerOffset| {
        let partition = offset.partition.to_string();
        offset.group == group && ["offsets", &offset.topic, &partition].starts_with(rest)
    };
    let gone: Vec<_> = offsets.range(first..).take_while(is_gone).cloned().collect();
    for offset in &gone {
        offsets.remove(offset);
    }
}

pub(super) fn decode(
    group: &str,
    topic: &str,
    partition: &str,
    data: &[u8],
    notes: &mut Notes<'_>,
) -> Option<ConsumerOffset> {
    let decoded = topics::partition_id(partition).zip(json::number_text(data));
    let Some((partition, offset)) = decoded else {
        notes.warning(
            "odd-consumer-offset",
            "the partition or the offset is no number".to_owned(),
            "left out of the list that the offsets command makes",
        );
        return None;
    };
    Some(ConsumerOffset {
        group: group.to_owned(),
        topic: topic.to_owned(),
        partition,
        offset: Offset(offset),
    })
}
