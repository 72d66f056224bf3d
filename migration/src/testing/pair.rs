//! A ZooKeeper/KRaft pair for tests: znodes, and the records translated from them.

use std::collections::BTreeSet;
use std::time::Duration;

use kraft_bridge_diagnostics::Finding;
use kraft_bridge_metadata::image::Replay;
use kraft_bridge_metadata::records::{
    MetadataRecord, PartitionRecord, RegisterBrokerRecord, ZkMigrationState, ZkMigrationStateRecord,
};
use kraft_bridge_metadata::release::{MetadataVersion, Release};
use kraft_bridge_protocol::{BrokerEpoch, Epoch, Offset, OffsetAndEpoch, Timestamp};

use super::Znodes;
use crate::capture::CaptureSummary;
use crate::diff::acl_matrix::DecisionOptions;
use crate::diff::{Kind, Scope};
use crate::legacy::LegacyCluster;
use crate::parity::{
    CompareOptions, DifferenceTracker, KraftInput, ParityReport, ParitySummary, ZookeeperInput, compare,
    summarize, unexplained,
};
use crate::translate::target::Target;
use crate::translate::{Translation, encode};

/// Time of the comparison, in milliseconds since the Unix epoch.
pub const NOW: Timestamp = Timestamp(1_700_000_000_000);

/// The origin of the KRaft state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KraftOrigin {
    /// Copied once by an offline migration to this release.
    Copied(Release),
    /// Kept in sync by controllers that have not claimed ZooKeeper controller leadership.
    Shadow,
    /// Created by Kafka's own migration, which is still in dual write.
    DualWrite,
}

/// A ZooKeeper side and a KRaft side, ready to be compared.
#[derive(Clone, Debug)]
pub struct ClusterPair {
    /// The ZooKeeper side.
    pub cluster: LegacyCluster,
    /// Findings from decoding the ZooKeeper side.
    pub findings: Vec<Finding>,
    /// The KRaft side.
    pub records: Vec<MetadataRecord>,
    /// The KRaft side's cluster id.
    pub kraft_cluster_id: Option<String>,
    metadata_version: MetadataVersion,
    /// Log end offset: one past the offset recorded in `/migration`.
    pub end_offset: Offset,
    /// True if the KRaft side is a live quorum.
    pub is_live: bool,
}

impl ClusterPair {
    /// Creates a pair whose sides are built from the same znodes.
    pub fn equal(znodes: &Znodes, side: KraftOrigin) -> ClusterPair {
        ClusterPair::new(znodes, znodes, side)
    }

    /// Creates a pair whose sides are built from different znodes.
    pub fn new(zookeeper: &Znodes, kraft: &Znodes, side: KraftOrigin) -> ClusterPair {
        let (mut zookeeper, kraft) = (zookeeper.clone(), kraft.decode().0);
        let release = match side {
            KraftOrigin::Copied(release) => release,
            KraftOrigin::Shadow | KraftOrigin::DualWrite => Release::V3_9,
        };
        if side == KraftOrigin::DualWrite {
            let state = r#"{"version":0,"kraft_controller_id":3000,"kraft_controller_epoch":4,"kraft_metadata_offset":700,"kraft_metadata_epoch":4}"#;
            zookeeper.set("/migration", state, 9);
        }
        let (cluster, findings) = zookeeper.decode();
        let target = Target {
            release,
            min_insync_replicas: None,
        };
        let cluster_id = cluster.cluster_id.clone().unwrap_or_default();
        let translation = match side {
            KraftOrigin::Shadow => Translation::for_live_cluster(&kraft, &cluster_id, &target),
            KraftOrigin::Copied(_) | KraftOrigin::DualWrite => Translation::new(&kraft, &cluster_id, &target),
        };
        let mut records: Vec<_> = translation.records().collect();
        match side {
            KraftOrigin::Copied(_) => {}
            KraftOrigin::Shadow => records.push(MetadataRecord::from(ZkMigrationStateRecord {
                zk_migration_state: ZkMigrationState::PreMigration,
                ..Default::default()
            })),
            KraftOrigin::DualWrite => apply_kafka_migration(&kraft, &mut records),
        }
        ClusterPair {
            cluster,
            findings,
            end_offset: Offset(701),
            is_live: true,
            records,
            kraft_cluster_id: kraft.cluster_id,
            metadata_version: release.metadata_version(),
        }
    }

    /// Encodes, decodes and replays the records.
    ///
    /// # Panics
    ///
    /// If the records cannot be encoded at the release's metadata version, or are inconsistent.
    pub fn replay(&self) -> Replay {
        let mut replay = Replay::compact();
        for (offset, record) in (0..).zip(&self.records) {
            let bytes = encode(self.metadata_version, record);
            let (record, _) = MetadataRecord::decode(&bytes).expect("an encoded record decodes");
            replay
                .push(Offset(offset), record)
                .expect("the records are consistent");
        }
        replay
    }

    /// Compares everything except ACL decisions, which differ whenever the ACLs do.
    pub fn compare(&self) -> ParityReport {
        let mut options = ClusterPair::options();
        options.kinds.remove(&Kind::AclDecisions);
        self.compare_with(&options)
    }

    /// Returns options that compare everything and ignore nothing.
    pub fn options() -> CompareOptions {
        CompareOptions {
            decisions: DecisionOptions {
                requests_max: 200,
                ..DecisionOptions::default()
            },
            ..CompareOptions::new(NOW, [7; 32])
        }
    }

    /// Compares with the given options.
    pub fn compare_with(&self, options: &CompareOptions) -> ParityReport {
        self.with_inputs(|observed, wanted| compare(observed, wanted, options, None))
    }

    /// Returns the parity report when no difference has persisted long enough to be confirmed.
    pub fn compare_unconfirmed(&self) -> ParityReport {
        self.with_inputs(|observed, wanted| {
            let (options, scopes) = (ClusterPair::options(), BTreeSet::from([Scope::All]));
            let mut tracker = DifferenceTracker::new(Duration::from_secs(1));
            let found = unexplained(observed, wanted, &options, &scopes);
            tracker.record_pass(Duration::ZERO..Duration::ZERO, &scopes, found);
            compare(observed, wanted, &options, Some(&tracker.confirm(0)))
        })
    }

    /// Returns the parity summary when every difference is confirmed immediately.
    pub fn summarize(&self, options: &CompareOptions) -> ParitySummary {
        self.with_inputs(|observed, wanted| {
            let scopes = BTreeSet::from([Scope::All]);
            let mut tracker = DifferenceTracker::new(Duration::ZERO);
            let found = unexplained(observed, wanted, options, &scopes);
            tracker.record_pass(Duration::ZERO..Duration::ZERO, &scopes, found);
            summarize(observed, wanted, options, &tracker.confirm(0))
        })
    }

    fn with_inputs<T>(&self, f: impl FnOnce(ZookeeperInput<'_>, KraftInput<'_>) -> T) -> T {
        let replay = self.replay();
        let end = OffsetAndEpoch {
            epoch: Epoch(1),
            offset: self.end_offset,
        };
        let wanted = KraftInput {
            replay: &replay,
            target: "log",
            cluster_id: self.kraft_cluster_id.as_deref(),
            end,
            is_live: self.is_live,
        };
        let observed = ZookeeperInput {
            cluster: &self.cluster,
            findings: &self.findings,
            summary: &summary(),
            last_modified: Timestamp(0),
        };
        f(observed, wanted)
    }
}

fn summary() -> CaptureSummary {
    CaptureSummary {
        source: "znodes".to_owned(),
        chroot: "/".to_owned(),
        consistent_cut: true,
        ..CaptureSummary::default()
    }
}

/// Mimics Kafka's own migration, which keeps leaders and ISRs and registers the live brokers (KIP-866).
fn apply_kafka_migration(cluster: &LegacyCluster, records: &mut Vec<MetadataRecord>) {
    let mut topic = None;
    for record in records.iter_mut() {
        match record {
            MetadataRecord::Topic(record) => topic = cluster.topics.get(&record.name),
            MetadataRecord::Partition(record) => {
                let partition = topic.and_then(|topic| topic.partitions.get(&record.partition_id));
                if let Some(state) = partition.and_then(|partition| partition.state.as_ref()) {
                    *record = PartitionRecord {
                        leader: state.leader,
                        isr: state.isr.clone(),
                        ..record.clone()
                    };
                }
            }
            MetadataRecord::ZkMigrationState(record) => {
                *record = ZkMigrationStateRecord {
                    zk_migration_state: ZkMigrationState::Migration,
                    ..Default::default()
                };
            }
            _ => {}
        }
    }
    records.extend(cluster.brokers.iter().map(|(id, broker)| {
        RegisterBrokerRecord {
            broker_id: *id,
            is_migrating_zk_broker: true,
            broker_epoch: BrokerEpoch(1),
            fenced: false,
            rack: broker.rack.clone(),
            ..Default::default()
        }
        .into()
    }));
}
