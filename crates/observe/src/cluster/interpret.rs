//! Derives the phase and the health from what was read. This module performs no I/O.

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::{Blocker, BlockerCode};
use kraft_bridge_health::{BrokerMode, ClusterHealth, LiveBroker, Phase, StaticConfig};
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::online::status::MigrationStatus;
use kraft_bridge_migration::translate::ids;
use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::{MigrationState, Scope};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::OnlineMigrationResponse;

use super::brokers::BrokerProcess;

/// Returns the phase according to the active controller; `None` if that needs the log and it was not read.
/// `method` is `None` without a plan.
pub(super) fn phase_in_quorum(
    method: Option<Method>,
    migration: Option<&OnlineMigrationResponse>,
    image: Option<&MetadataImage>,
) -> Option<Phase> {
    let reported = migration.and_then(|response| Phase::from_migration(response.phase));
    // `migrate` marks its snapshot as finalized, although ZooKeeper is still the source of truth.
    if reported.is_some_and(|phase| phase != Phase::Finalized || method == Some(Method::Online)) {
        return reported;
    }
    let Some(image) = image else {
        return reported.filter(|_| method.is_none());
    };
    // A registration ends an offline migration even while the broker is fenced: it may have been unfenced before.
    // The registrations that `migrate` writes have no epoch.
    let has_run_broker = image.brokers.values().any(|broker| broker.broker_epoch.0 >= 0);
    let is_new_cluster = method.is_none() && image.topics.iter().len() == 0;
    Some(match image.features.migration_state {
        _ if image.features.is_rolled_back() => Phase::RolledBack,
        _ if image.features.is_rolling_back() => Phase::RollingBack,
        Some(ZkMigrationState::PreMigration) => Phase::Shadow,
        Some(ZkMigrationState::Migration) => Phase::DualWrite,
        _ if has_run_broker || is_new_cluster => Phase::Finalized,
        _ => Phase::Zookeeper,
    })
}

/// Returns the phase if no controller responds.
///
/// # Errors
///
/// The reason why ZooKeeper does not determine the phase.
pub(super) fn phase_in_zookeeper(
    cluster: &LegacyCluster,
    is_broker_listening: bool,
) -> Result<Phase, &'static str> {
    if ids::cluster_id(cluster).is_none() {
        Err("ZooKeeper contains no Kafka cluster")
    } else if cluster.has_kraft_controller() {
        // Finalizing leaves no mark in ZooKeeper.
        Err("the controllers have taken over from ZooKeeper, and do not respond")
    } else if is_broker_listening && cluster.running_brokers().is_empty() {
        Err("a broker is running, but none is registered in ZooKeeper")
    } else {
        Ok(Phase::Zookeeper)
    }
}

/// Returns the broker that is the controller, if any.
pub(super) fn zookeeper_controller(cluster: &LegacyCluster) -> Option<NodeId> {
    let controller = cluster.controller.filter(|znode| znode.kraft_epoch.is_none());
    controller.map(|znode| znode.node)
}

/// The metadata that one observation has read.
#[derive(Default)]
pub(super) struct Metadata {
    pub(super) zookeeper: Option<LegacyCluster>,
    pub(super) image: Option<MetadataImage>,
    pub(super) processes: BTreeMap<NodeId, BrokerProcess>,
}

impl Metadata {
    /// Returns the health according to the source of truth; `None` if that was not read.
    pub(super) fn health(&self, phase: Phase, scope: Scope, config: StaticConfig) -> Option<ClusterHealth> {
        let is_in_zookeeper = match phase {
            Phase::Zookeeper | Phase::Shadow | Phase::RolledBack => true,
            // The brokers elect a controller before the log records the end of a rollback.
            Phase::RollingBack => zookeeper_controller(self.zookeeper.as_ref()?).is_some(),
            Phase::DualWrite => self.zookeeper.as_ref().and_then(zookeeper_controller).is_some(),
            Phase::Finalized => false,
        };
        let mut health = match scope {
            _ if is_in_zookeeper => self.zookeeper.as_ref()?.health(config),
            Scope::Nodes => ClusterHealth::brokers_from_image(self.image.as_ref()?),
            Scope::Partitions => ClusterHealth::from_image(self.image.as_ref()?, config),
        };
        health.partitions.take_if(|_| scope == Scope::Nodes);
        for (id, broker) in &mut health.brokers {
            if is_in_zookeeper && self.is_in_migration_mode(*id, phase) {
                broker.mode = BrokerMode::Migration;
            }
            if let Some(process) = self
                .processes
                .get(id)
                .filter(|_| broker.mode != BrokerMode::Kraft)
            {
                broker.version = process.version.map(str::to_owned);
            }
        }
        Some(health)
    }

    /// Returns the brokers that are registered in ZooKeeper, as they describe themselves.
    pub(super) fn zookeeper_processes(&self) -> BTreeMap<NodeId, LiveBroker> {
        let describe = |process: &BrokerProcess| LiveBroker {
            host: String::new(),
            rack: None,
            mode: if process.is_migration_enabled {
                BrokerMode::Migration
            } else {
                BrokerMode::Zookeeper
            },
            version: process.version.map(str::to_owned),
        };
        self.processes
            .iter()
            .map(|(id, process)| (*id, describe(process)))
            .collect()
    }

    /// A registration with the controllers outlives the broker's process, and after a rollback it is never
    /// updated, so the process's own response takes precedence.
    fn is_in_migration_mode(&self, id: NodeId, phase: Phase) -> bool {
        let is_enabled = self
            .processes
            .get(&id)
            .map(|process| process.is_migration_enabled);
        let registration = self.image.as_ref().and_then(|image| image.brokers.get(&id));
        let registration = registration.filter(|broker| broker.is_migrating_zk_broker);
        match phase {
            Phase::Shadow => registration.is_some_and(|broker| !broker.fenced) && is_enabled != Some(false),
            _ => is_enabled.unwrap_or(registration.is_some()),
        }
    }
}

/// Summarizes a kraft-bridge controller's response.
pub(super) fn migration_state(response: &OnlineMigrationResponse) -> MigrationState {
    let blockers = |status: &MigrationStatus| {
        let blockers = status.assessment.blockers.iter();
        let describe = |blocker: &Blocker| match blocker.code {
            // The first only restates that the phase is `shadow`. A rollback begins by restarting those brokers.
            BlockerCode::CopyPending | BlockerCode::KraftModeBrokers => None,
            // The rolling restart resolves this, so the manual procedure would mislead.
            BlockerCode::ZookeeperModeBrokers => Some(blocker.message.clone()),
            _ => Some(blocker.to_string()),
        };
        blockers.filter_map(describe).collect()
    };
    let status = MigrationStatus::for_finalize(response.clone());
    let is_unchecked =
        Phase::from_migration(response.phase) == Some(Phase::DualWrite) && !response.migration_enabled;
    let unchecked = is_unchecked.then(|| "migration is not enabled on the active controller".to_owned());
    MigrationState {
        zookeeper_lag: status.zookeeper_lag,
        blockers: blockers(&status),
        is_disconnected: status
            .assessment
            .blockers
            .iter()
            .any(|blocker| blocker.code == BlockerCode::ZookeeperUnreachable),
        parity_problem: status.parity_problem.or(unchecked),
        direct_writes: status.direct_writes,
        rollback_blockers: blockers(&MigrationStatus::for_rollback(response.clone())),
        ..MigrationState::default()
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::records::RegisterBrokerRecord;
    use kraft_bridge_migration::legacy::{Broker, ControllerZnode, MigrationZnode};
    use kraft_bridge_protocol::BrokerEpoch;
    use kraft_bridge_protocol::rpc::MigrationPhase;

    use super::*;

    const BROKER: NodeId = NodeId(1);

    fn image(epoch: i64, is_migrating_zk_broker: bool, fenced: bool) -> MetadataImage {
        let mut image = MetadataImage::default();
        let broker = RegisterBrokerRecord {
            broker_id: BROKER,
            broker_epoch: BrokerEpoch(epoch),
            is_migrating_zk_broker,
            fenced,
            ..Default::default()
        };
        image.replay(broker.into()).unwrap();
        image
    }

    fn zookeeper() -> LegacyCluster {
        let broker = Broker {
            payload_version: 5,
            endpoints: BTreeMap::new(),
            rack: None,
            epoch: BrokerEpoch(7),
        };
        LegacyCluster {
            cluster_id: Some("id".to_owned()),
            brokers: [(BROKER, broker)].into(),
            ..Default::default()
        }
    }

    #[test]
    fn offline_migration_is_finalized_once_a_broker_has_registered() {
        let response = OnlineMigrationResponse {
            phase: MigrationPhase::PostMigration,
            ..Default::default()
        };
        for response in [None, Some(&response)] {
            let phase = |image| phase_in_quorum(Some(Method::Offline), response, image);
            let (placeholder, stopped) = (image(-1, false, true), image(40, false, true));
            assert_eq!(phase(Some(&placeholder)), Some(Phase::Zookeeper));
            assert_eq!(phase(Some(&stopped)), Some(Phase::Finalized));
            assert_eq!(phase(None), None);
        }
        let online = phase_in_quorum(Some(Method::Online), Some(&response), None);
        assert_eq!(online, Some(Phase::Finalized));
    }

    #[test]
    fn zookeeper_alone_determines_the_phase_only_before_the_takeover() {
        assert_eq!(phase_in_zookeeper(&zookeeper(), true), Ok(Phase::Zookeeper));
        let mut stopped = zookeeper();
        stopped.brokers.clear();
        assert_eq!(phase_in_zookeeper(&stopped, false), Ok(Phase::Zookeeper));
        assert!(phase_in_zookeeper(&stopped, true).is_err());
        let mut migrated = zookeeper();
        migrated.migration = Some(MigrationZnode::INITIAL);
        assert_eq!(phase_in_zookeeper(&migrated, true), Ok(Phase::Zookeeper));
        migrated.controller = Some(ControllerZnode {
            node: NodeId(3000),
            kraft_epoch: Some(1),
        });
        assert!(phase_in_zookeeper(&migrated, true).is_err());
        assert!(phase_in_zookeeper(&LegacyCluster::default(), false).is_err());
    }

    #[test]
    fn mode_is_that_of_the_current_process() {
        use BrokerMode::{Migration, Zookeeper};
        for (phase, is_fenced, is_enabled, expected) in [
            (Phase::Shadow, false, Some(true), Migration),
            (Phase::Shadow, true, Some(true), Zookeeper),
            (Phase::Shadow, false, Some(false), Zookeeper),
            (Phase::RolledBack, true, Some(true), Migration),
            (Phase::RolledBack, false, Some(false), Zookeeper),
            (Phase::RolledBack, true, None, Migration),
        ] {
            let process = is_enabled.map(|is_migration_enabled| BrokerProcess {
                version: None,
                is_migration_enabled,
            });
            let metadata = Metadata {
                zookeeper: Some(zookeeper()),
                image: Some(image(9, true, is_fenced)),
                processes: process.map(|process| (BROKER, process)).into_iter().collect(),
            };
            let health = metadata
                .health(phase, Scope::Nodes, StaticConfig::default())
                .unwrap();
            assert_eq!(
                health.brokers[&BROKER].mode, expected,
                "{phase} {is_fenced} {is_enabled:?}"
            );
            assert_eq!(health.partitions, None);
        }
    }

    #[test]
    fn brokers_in_kraft_mode_are_not_shown_as_blockers_of_a_rollback() {
        let blockers = |kraft_brokers| {
            let response = OnlineMigrationResponse {
                phase: MigrationPhase::Migration,
                migration_enabled: true,
                kraft_brokers,
                ..Default::default()
            };
            let all = MigrationStatus::for_rollback(response.clone())
                .assessment
                .blockers;
            (all.len(), migration_state(&response).rollback_blockers)
        };
        let (count, shown) = blockers(Vec::new());
        assert_eq!(blockers(vec![BROKER]), (count + 1, shown));
    }

    #[test]
    fn health_comes_only_from_the_source_of_truth() {
        let live = |metadata: &Metadata, phase| {
            let health = metadata.health(phase, Scope::Partitions, StaticConfig::default());
            health.map(|health| health.brokers.len())
        };
        // The broker is live in ZooKeeper, and fenced in the log.
        let mut metadata = Metadata {
            image: Some(image(9, true, true)),
            ..Default::default()
        };
        assert_eq!(live(&metadata, Phase::Shadow), None);
        metadata.zookeeper = Some(zookeeper());
        assert_eq!(live(&metadata, Phase::Shadow), Some(1));
        assert_eq!(live(&metadata, Phase::DualWrite), Some(0));
        assert_eq!(live(&metadata, Phase::RollingBack), Some(0));
        metadata.zookeeper.as_mut().unwrap().controller = Some(ControllerZnode {
            node: BROKER,
            kraft_epoch: None,
        });
        assert_eq!(live(&metadata, Phase::RollingBack), Some(1));
    }
}
