//! The baseline of an online migration and of any rollback, which is recorded from the running brokers.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_log_dir::{GroupOffsets, OFFSETS_TOPIC};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_network::clock::{Clock, pause, wall};
use kraft_bridge_protocol::rpc::{ErrorCode, ListGroupsRequest};
use kraft_bridge_protocol::{LeaderEpoch, Offset, PartitionId, Timestamp};
use serde::{Deserialize, Serialize};

use super::baseline::{
    Baseline, BaselineGap, GroupBaseline, PartitionBaseline, TopicPartition, coordinator_index,
};
use super::fetch::{Fetcher, READ_UNCOMMITTED, checked, fetch, fetch_offsets};
use super::live::{FetchError, Fetched, LiveCluster, get};
use super::{DataChecker, LOAD_TIMEOUT, RETRY_INTERVAL};

/// The number of times that requests are repeated after an error that is not known to be transient.
const RETRIES: usize = 3;
/// A group that only a principal with access to all of them can describe.
pub(super) const PROBE_GROUP: &str = "kraft-bridge-permission-probe";

/// The offsets of a running cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct OnlineRecording {
    pub(super) time: Timestamp,
    cluster_id: Option<String>,
    /// The ids of the topics that had one.
    topic_ids: BTreeMap<String, String>,
    /// The partitions by topic; `None` for one whose leader did not return its offsets.
    partitions: BTreeMap<String, BTreeMap<PartitionId, Option<RecordedPartition>>>,
    groups: BTreeMap<String, GroupOffsets>,
    /// The reason why `groups` may be incomplete.
    pub(super) groups_gap: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct RecordedPartition {
    leader_epoch: LeaderEpoch,
    log_start_offset: Offset,
    /// The highest log start offset of any replica; `None` if no replica reported one.
    highest_start: Option<Offset>,
    /// The exclusive end of the committed records up to that epoch.
    end_offset: Offset,
    oldest_timestamp: Option<Timestamp>,
}

impl DataChecker {
    /// Records the offsets of the partitions in ZooKeeper, which `source` reads, and of all groups. On a busy cluster,
    /// no single attempt may be complete, so each fills the gaps of the earlier ones.
    ///
    /// # Errors
    ///
    /// Fails if ZooKeeper cannot be read, or if no broker responds.
    pub fn record(
        &mut self,
        source: impl Fn() -> anyhow::Result<LegacyCluster>,
    ) -> anyhow::Result<OnlineRecording> {
        let (mut recording, mut is_transient) = self.record_once(&source()?)?;
        let (clock, mut retries) = (Clock::start(), 0..RETRIES);
        while !recording.is_complete()
            && (retries.next().is_some() || is_transient && clock.elapsed() < LOAD_TIMEOUT)
        {
            pause(RETRY_INTERVAL);
            // After a failure, the gaps remain and are reported.
            if let Ok((later, is_still_transient)) = source().and_then(|it| self.record_once(&it)) {
                is_transient = is_still_transient;
                recording.fill_gaps(later);
            }
        }
        Ok(recording)
    }

    /// Sends the requests with which `recording` will be compared. Returns an error that waiting does not resolve.
    ///
    /// # Errors
    ///
    /// Fails if no broker responds.
    pub fn try_requests(&mut self, recording: OnlineRecording) -> anyhow::Result<Option<String>> {
        let is_lasting = |it: &&FetchError| {
            !it.is_transient() && !matches!(it, FetchError::Missing | FetchError::Unsupported)
        };
        let (baseline, mut retries) = (recording.into_baseline(), 0..RETRIES);
        loop {
            let live = fetch(&mut self.client, &self.bootstrap, &baseline)?;
            match live.errors().find(is_lasting) {
                Some(_) if retries.next().is_some() => pause(RETRY_INTERVAL),
                error => return Ok(error.map(ToString::to_string)),
            }
        }
    }

    /// Returns a recording, and whether it has met a transient error.
    fn record_once(&mut self, source: &LegacyCluster) -> anyhow::Result<(OnlineRecording, bool)> {
        let epochs = &Baseline::new(source, &BTreeMap::new());
        let (mut fetcher, live) = fetch_offsets(&mut self.client, &self.bootstrap, epochs)?;
        // A search by time would read from tiered storage.
        let local = live
            .leaders()
            .filter(|(_, key)| get(&live.retention, &key.0).is_ok_and(|it| !it.is_tiered));
        let oldest = fetcher.in_batches(local, |fetcher, broker, keys| {
            fetcher.search(broker, keys, Timestamp(0), READ_UNCOMMITTED, |found| {
                found.timestamp
            })
        });
        let mut recording = OnlineRecording::new(epochs, &live, &oldest, wall());
        let mut is_transient = live.errors().any(FetchError::is_transient);
        if recording.partitions.contains_key(OFFSETS_TOPIC) {
            let result = fetcher.add_groups(&live, None, &mut recording.groups);
            is_transient |= result.as_ref().is_err_and(FetchError::is_transient);
            recording.groups_gap = result.err().map(|error| error.to_string());
        }
        Ok((recording, is_transient))
    }
}

impl Fetcher<'_> {
    /// Adds the offsets of the `selected` groups, or of all, and fails if some may be missing.
    pub(crate) fn add_groups(
        &mut self,
        live: &LiveCluster,
        selected: Option<&BTreeSet<String>>,
        groups: &mut BTreeMap<String, GroupOffsets>,
    ) -> Fetched<()> {
        let mut result = Ok(());
        for broker in self.brokers() {
            let response = self.send(broker, &ListGroupsRequest::default());
            let listed = response.and_then(|response| checked(response.error_code, response.groups));
            // ListGroups omits the groups that the principal may not describe, without an error.
            let mut names = vec![PROBE_GROUP.to_owned()];
            result = result.and(listed.map(|listed| names.extend(listed.into_iter().map(|it| it.group_id))));
            names.retain(|name| name == PROBE_GROUP || selected.is_none_or(|it| it.contains(name)));
            let read = self.in_batches(names.iter().map(|name| (broker, name)), |fetcher, _, names| {
                fetcher.group_offsets(broker, names, &BTreeMap::new())
            });
            for (name, offsets) in read {
                match offsets {
                    Err(FetchError::Code(ErrorCode::NotCoordinator)) if name == PROBE_GROUP => {}
                    Err(error) => result = Err(error),
                    Ok(offsets) => groups.extend((!offsets.is_empty()).then_some((name, offsets))),
                }
            }
        }
        let mut coordinators = live.partitions.keys().filter(|key| key.0 == OFFSETS_TOPIC);
        result.and(coordinators.try_for_each(|key| get(&live.high_watermarks, key).map(drop)))
    }
}

impl OnlineRecording {
    /// Creates a recording without groups, from the responses for the partitions and leader epochs in `epochs`.
    pub(super) fn new(
        epochs: &Baseline,
        live: &LiveCluster,
        oldest: &BTreeMap<TopicPartition, Fetched<Timestamp>>,
        time: Timestamp,
    ) -> OnlineRecording {
        let mut partitions = BTreeMap::<String, BTreeMap<_, _>>::new();
        for (key, partition) in &epochs.partitions {
            let offset = |offsets| get(offsets, key).ok().copied();
            // A later epoch may have begun since ZooKeeper was read. Old message formats have no epochs.
            let epoch_end = offset(&live.epoch_end_offsets).filter(|end| *end >= Offset(0));
            let ends = offset(&live.log_start_offsets).zip(offset(&live.high_watermarks));
            let recorded = ends.map(|(log_start_offset, end)| RecordedPartition {
                leader_epoch: partition.leader_epoch,
                log_start_offset,
                highest_start: live.highest_start(key),
                end_offset: epoch_end.unwrap_or(end).min(end),
                oldest_timestamp: get(oldest, key).ok().copied().filter(|time| time.0 >= 0),
            });
            partitions
                .entry(key.0.clone())
                .or_default()
                .insert(key.1, recorded);
        }
        OnlineRecording {
            time,
            cluster_id: epochs.cluster_id.clone(),
            topic_ids: live
                .topic_ids
                .iter()
                .map(|(name, id)| (name.clone(), id.to_string()))
                .collect(),
            partitions,
            groups: BTreeMap::new(),
            groups_gap: None,
        }
    }

    /// Takes the missing values from a `later` recording, and drops the topics that were deleted in between.
    fn fill_gaps(&mut self, later: OnlineRecording) {
        self.partitions
            .retain(|topic, _| later.partitions.contains_key(topic));
        for (topic, partitions) in &mut self.partitions {
            for (id, recorded) in partitions {
                *recorded = recorded.or_else(|| *later.partitions[topic].get(id)?);
            }
        }
        for (topic, id) in later.topic_ids {
            self.topic_ids.entry(topic).or_insert(id);
        }
        if self.groups_gap.is_some() {
            self.groups.extend(later.groups);
            self.groups_gap = later.groups_gap;
        }
    }

    fn offsets(&self) -> impl Iterator<Item = &Option<RecordedPartition>> {
        self.partitions.values().flat_map(BTreeMap::values)
    }

    /// Returns true if the cluster has partitions, and none was recorded.
    pub fn has_no_offsets(&self) -> bool {
        !self.partitions.is_empty() && self.offsets().all(Option::is_none)
    }

    /// Returns true if every partition and group was recorded.
    pub fn is_complete(&self) -> bool {
        self.groups_gap.is_none() && self.offsets().all(Option::is_some)
    }

    /// Returns true if a topic has another id than in the recording.
    pub(super) fn is_recreated(&self, topic: &str, live: &LiveCluster) -> bool {
        let ids = self.topic_ids.get(topic).zip(live.topic_ids.get(topic));
        ids.is_some_and(|(recorded, id)| *recorded != id.to_string())
    }

    /// Returns the baseline. It has no replicas and no ISRs, because those of a running cluster change.
    pub(super) fn into_baseline(self) -> Baseline {
        let mut baseline = Baseline {
            cluster_id: self.cluster_id.clone(),
            ..Baseline::default()
        };
        for (topic, partitions) in &self.partitions {
            for (&id, recorded) in partitions {
                let offsets = recorded.unwrap_or_default();
                let partition = PartitionBaseline {
                    leader_epoch: offsets.leader_epoch,
                    log_start_offset: offsets.log_start_offset,
                    highest_start: offsets.highest_start.unwrap_or(offsets.log_start_offset),
                    committed_end_offset: offsets.end_offset,
                    log_end_offset: offsets.end_offset,
                    oldest_timestamp: offsets.oldest_timestamp,
                    gap: recorded.is_none().then_some(BaselineGap::NoResponse),
                    ..PartitionBaseline::default()
                };
                baseline.partitions.insert((topic.clone(), id), partition);
            }
        }
        let coordinators = self.partitions.get(OFFSETS_TOPIC).filter(|all| !all.is_empty());
        for (name, offsets) in &self.groups {
            let mut offsets = offsets.clone();
            offsets.retain(|topic, partitions| {
                partitions.retain(|_, offset| *offset >= Offset(0));
                !partitions.is_empty() && self.partitions.contains_key(topic)
            });
            let id = coordinators.and_then(|all| all.keys().nth(coordinator_index(name, all.len())));
            if let Some(&id) = id.filter(|_| !offsets.is_empty()) {
                let coordinator = (OFFSETS_TOPIC.to_owned(), id);
                baseline
                    .groups
                    .insert(name.clone(), GroupBaseline { coordinator, offsets });
            }
        }
        Baseline {
            online: Some(self),
            ..baseline
        }
    }
}
