//! Reads the records that a coordinator has written since the recording.
//!
//! An expiry, a deletion and a reset each write a record of that group. Without one, no client explains a difference.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_log_dir::groups_with_offset_records;
use kraft_bridge_protocol::batch::Header;
use kraft_bridge_protocol::rpc::{FetchByNamePartition, FetchByNameRequest, FetchByNameTopic};
use kraft_bridge_protocol::{NodeId, Offset};

use super::baseline::{Baseline, TopicPartition};
use super::fetch::{Fetcher, checked};
use super::groups;
use super::live::{LiveCluster, get};

const RESPONSE_BYTES_MAX: i32 = 8 << 20;
/// The number of requests after which a partition counts as too long to read.
const REQUESTS_MAX: usize = 8;

impl Fetcher<'_> {
    /// Returns [`LiveCluster::group_writes`] for the coordinators of the groups that differ from `baseline`.
    pub(super) fn group_writes(
        &mut self,
        baseline: &Baseline,
        live: &LiveCluster,
    ) -> BTreeMap<TopicPartition, BTreeSet<String>> {
        let different = baseline.groups.iter().filter(|(name, group)| {
            get(&live.groups, name).is_ok_and(|offsets| !groups::compare(&group.offsets, offsets).is_empty())
        });
        let coordinators = BTreeSet::from_iter(different.map(|(_, group)| &group.coordinator));
        let read = |key: &TopicPartition| {
            let leader = get(&live.partitions, key).ok()?.leader?;
            let start = baseline.partitions.get(key)?.committed_end_offset;
            Some((key.clone(), self.groups_since(leader, key, start)?))
        };
        coordinators.into_iter().filter_map(read).collect()
    }

    /// Returns `None` unless every record from `start` on was read. The log cleaner may have removed a tombstone.
    fn groups_since(
        &mut self,
        leader: NodeId,
        key: &TopicPartition,
        start: Offset,
    ) -> Option<BTreeSet<String>> {
        let (mut groups, mut next) = (BTreeSet::new(), start);
        for _ in 0..REQUESTS_MAX {
            let response = self.send(leader, &request(key, next)).ok()?;
            let partition = checked(response.error_code, response.responses)
                .ok()?
                .pop()?
                .partitions
                .pop()?;
            let records = checked(partition.error_code, partition.records)
                .ok()?
                .unwrap_or_default();
            let mut rest = &records.0[..];
            while let Some((header, batch)) = take_batch(&mut rest) {
                let end = header.offset.0.checked_add(header.count.into())?;
                if header.offset > next || end <= header.last_offset {
                    return None;
                }
                groups.extend(groups_with_offset_records(batch).ok()?);
                next = Offset(end);
            }
            if next >= partition.high_watermark {
                return Some(groups);
            }
        }
        None
    }
}

/// Takes the first batch from `records`; `None` if it is incomplete.
fn take_batch<'a>(records: &mut &'a [u8]) -> Option<(Header, &'a [u8])> {
    let header = Header::decode(records)?;
    Some((header, records.split_off(..usize::try_from(header.size).ok()?)?))
}

fn request((topic, partition): &TopicPartition, offset: Offset) -> FetchByNameRequest {
    let partition = FetchByNamePartition {
        partition: *partition,
        fetch_offset: offset,
        partition_max_bytes: RESPONSE_BYTES_MAX,
        ..Default::default()
    };
    FetchByNameRequest {
        max_bytes: RESPONSE_BYTES_MAX,
        topics: vec![FetchByNameTopic {
            topic: topic.clone(),
            partitions: vec![partition],
            ..Default::default()
        }],
        ..Default::default()
    }
}
