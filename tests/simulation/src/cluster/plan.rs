//! The cluster parameters that a seed selects up front.

use std::time::Duration;

use kraft_bridge_controller::ControllerSettings;
use kraft_bridge_metadata::records::{FeatureLevelRecord, MetadataRecord};

use crate::host::{self, CLUSTER_ID};
use crate::random::Random;

/// 3.9-IV0 and 4.3-IV0.
const METADATA_VERSIONS: [i16; 2] = [21, 30];
/// The feature of eligible leader replicas (KIP-966).
pub(super) const ELR: &str = "eligible.leader.replicas.version";

/// The parameters of a cluster.
#[derive(Clone, Debug)]
pub(super) struct ClusterPlan {
    pub(super) brokers: usize,
    pub(super) clients: usize,
    /// `metadata.version`
    pub(super) metadata_version: i16,
    /// Whether eligible leader replicas (KIP-966) are enabled.
    pub(super) has_elr: bool,
    /// `min.insync.replicas`
    pub(super) min_isr: usize,
    /// `broker.session.timeout.ms`
    pub(super) session_timeout: Duration,
    /// Mean time between a broker's ticks, in milliseconds.
    pub(super) tick_millis: u64,
    /// Mean time between a client's requests, in milliseconds.
    pub(super) request_millis: u64,
    /// Mean time between broker faults, in milliseconds.
    pub(super) fault_millis: u64,
}

impl ClusterPlan {
    pub(super) fn generate(random: &mut Random) -> ClusterPlan {
        let metadata_version = random.pick(&METADATA_VERSIONS);
        let has_elr = metadata_version == METADATA_VERSIONS[1] && random.chance(600);
        ClusterPlan {
            brokers: random.pick(&[3, 4, 5]),
            clients: 2,
            metadata_version,
            has_elr,
            min_isr: if has_elr { 2 } else { random.pick(&[1, 2]) },
            session_timeout: Duration::from_millis(random.pick(&[1000, 2000, 5000])),
            tick_millis: random.pick(&[30, 60, 120]),
            request_millis: random.pick(&[200, 600]),
            fault_millis: random.pick(&[600, 1500, 4000]),
        }
    }

    /// Returns the minimum replication factor. One replica is not enough if brokers can lose records.
    pub(super) fn replicas_min(&self) -> usize {
        if self.has_elr { self.min_isr } else { 1 }
    }

    /// Returns the controller settings.
    pub(super) fn settings(&self) -> ControllerSettings {
        ControllerSettings {
            inherited: [("min.insync.replicas".to_owned(), self.min_isr.to_string())].into(),
            session_timeout: self.session_timeout,
            balance_interval: Some(Duration::from_secs(2)),
            unclean_interval: Duration::from_secs(1),
            idle_interval: Some(Duration::from_secs(2)),
            ..ControllerSettings::new(host::id(0), CLUSTER_ID)
        }
    }

    /// Returns the bootstrap records for an empty log.
    pub(super) fn bootstrap(&self) -> Vec<MetadataRecord> {
        let feature = |name: &str, feature_level| {
            MetadataRecord::from(FeatureLevelRecord {
                name: name.to_owned(),
                feature_level,
                ..Default::default()
            })
        };
        let elr = self.has_elr.then(|| feature(ELR, 1));
        [feature("metadata.version", self.metadata_version)]
            .into_iter()
            .chain(elr)
            .collect()
    }
}
