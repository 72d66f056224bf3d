//! Builds the KRaft side of a comparison as encoded records, and the comparison's inputs.

use std::error::Error;
use std::time::Instant;

use kraft_bridge_metadata::image::Replay;
use kraft_bridge_metadata::records::{MetadataRecord, PartitionRecord};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::diff::Kind;
use kraft_bridge_migration::diff::acl_matrix::DecisionOptions;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::parity::{CompareOptions, IgnoreList, KraftInput};
use kraft_bridge_migration::translate::target::Target;
use kraft_bridge_migration::translate::{Translation, encode};
use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch, Timestamp};

/// Concatenated encoded records.
pub struct Records {
    bytes: Vec<u8>,
    lengths: Vec<usize>,
}

impl Records {
    /// Translates the cluster to records, applying `change` to each partition.
    pub fn from_cluster(
        cluster: &LegacyCluster,
        release: Release,
        mut change: impl FnMut(&mut PartitionRecord),
    ) -> Records {
        let target = Target {
            release,
            min_insync_replicas: None,
        };
        let cluster_id = cluster.cluster_id.as_deref().unwrap_or_default();
        let mut records = Records {
            bytes: Vec::new(),
            lengths: Vec::new(),
        };
        for mut record in Translation::new(cluster, cluster_id, &target).records() {
            if let MetadataRecord::Partition(partition) = &mut record {
                change(partition);
            }
            let bytes = encode(target.metadata_version(), &record);
            records.bytes.extend_from_slice(&bytes);
            records.lengths.push(bytes.len());
        }
        records
    }

    /// Decodes and replays the records.
    pub fn replay(&self) -> Result<Replay, Box<dyn Error>> {
        let mut replay = Replay::default();
        let (mut rest, mut offset) = (self.bytes.as_slice(), 0);
        for length in &self.lengths {
            let (record, after) = rest.split_at(*length);
            replay.push(Offset(offset), MetadataRecord::decode(record)?.0)?;
            (rest, offset) = (after, offset + 1);
        }
        Ok(replay)
    }
}

/// Sets the leader to the first replica, as in the synthetic data directory.
pub fn set_preferred_leader(partition: &mut PartitionRecord) {
    partition.leader = partition.replicas.first().copied();
}

/// Returns the KRaft input of the comparison.
pub fn wanted<'a>(replay: &'a Replay, cluster: &'a LegacyCluster) -> KraftInput<'a> {
    KraftInput {
        replay,
        target: "synthetic",
        is_live: false,
        cluster_id: cluster.cluster_id.as_deref(),
        end: OffsetAndEpoch {
            epoch: Epoch(1),
            offset: Offset(0),
        },
    }
}

/// Returns options that compare only `kinds`.
pub fn compare_options(kinds: impl IntoIterator<Item = Kind>) -> CompareOptions {
    CompareOptions {
        relation: None,
        kinds: kinds.into_iter().collect(),
        ignore: IgnoreList::default(),
        decisions: DecisionOptions::default(),
        min_insync_replicas: None,
        now: Timestamp(0),
        salt: [0; 32],
    }
}

/// Runs `work` and returns its result and the elapsed seconds.
pub fn timed<T>(work: impl FnOnce() -> T) -> (T, f64) {
    let start = Instant::now();
    let result = work();
    (result, start.elapsed().as_secs_f64())
}
