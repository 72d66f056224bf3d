//! Offsets of the old high-level consumer: `/consumers/<group>/offsets/<topic>/<partition>`.

use std::collections::BTreeSet;

use kraft_bridge_diagnostics::Code;
use kraft_bridge_protocol::{Offset, PartitionId};

use super::finding_sink::FindingSink;
use super::{json, topics};

/// A consumer offset stored in ZooKeeper. KRaft has no equivalent.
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

/// Inserts an offset, replacing the previous one for the same group and partition.
pub(super) fn put(offsets: &mut BTreeSet<ConsumerOffset>, offset: ConsumerOffset) {
    let partition = offset.partition.to_string();
    remove(offsets, &offset.group, &["offsets", &offset.topic, &partition]);
    offsets.insert(offset);
}

/// Removes the offsets under a path. `rest` holds the segments after the group.
pub(super) fn remove(offsets: &mut BTreeSet<ConsumerOffset>, group: &str, rest: &[&str]) {
    let partition = rest.get(2).and_then(|partition| partition.parse().ok());
    let first = ConsumerOffset {
        group: group.to_owned(),
        topic: rest.get(1).copied().unwrap_or_default().to_owned(),
        partition: PartitionId(partition.unwrap_or(i32::MIN)),
        offset: Offset(i64::MIN),
    };
    let is_under_path = |offset: &&ConsumerOffset| {
        let partition = offset.partition.to_string();
        offset.group == group && ["offsets", &offset.topic, &partition].starts_with(rest)
    };
    let removed: Vec<_> = offsets
        .range(first..)
        .take_while(is_under_path)
        .cloned()
        .collect();
    for offset in &removed {
        offsets.remove(offset);
    }
}

pub(super) fn decode(
    group: &str,
    topic: &str,
    partition: &str,
    data: &[u8],
    sink: &mut FindingSink<'_>,
) -> Option<ConsumerOffset> {
    let decoded = topics::partition_id(partition).zip(json::number_text(data));
    let Some((partition, offset)) = decoded else {
        let problem = "the partition or the offset is not a number";
        sink.add(Code::MalformedConsumerOffset, problem);
        return None;
    };
    Some(ConsumerOffset {
        group: group.to_owned(),
        topic: topic.to_owned(),
        partition,
        offset: Offset(offset),
    })
}
