//! Derives the status that a kraft-bridge controller reports for Apache Kafka's, from the log and from ZooKeeper.
//!
//! The active controller commits a record twice a second even if it is idle, and then stores the offset in `/migration`.
//! That shows whether its writer works. It also passes a change that it has failed to write, so parity needs `verify`.

use std::collections::BTreeSet;

use kraft_bridge_admin::QuorumStatus;
use kraft_bridge_controller::{ReadinessError, check_readiness};
use kraft_bridge_metadata::image::{BrokerRegistration, METADATA_VERSION, MetadataImage};
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_migration::legacy::{LegacyCluster, MigrationZnode};
use kraft_bridge_network::client::ClientConnection;
use kraft_bridge_plan::sequencer::{ApacheProcess, MigrationState};
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationRequest, OnlineMigrationResponse};

use super::interpret;

/// Describes the controller at the other end of a connection; `None` if it is kraft-bridge.
pub(super) fn process(connection: &ClientConnection) -> Option<ApacheProcess> {
    let response = connection.api_versions();
    let levels = response
        .supported_features
        .iter()
        .find(|it| it.name == METADATA_VERSION);
    (!connection.supports::<OnlineMigrationRequest>()).then(|| ApacheProcess {
        is_migrating: response.zk_migration_ready,
        release: levels.map(|it| MetadataVersion(it.max_version).first_release()),
    })
}

/// Returns [`Observation::is_unclaimed`](super::Observation::is_unclaimed).
pub(super) fn is_unclaimed(zookeeper: &LegacyCluster, is_broker_listening: bool) -> bool {
    // Brokers in KRaft mode still depend on the quorum, and none of them can have become the controller.
    let has_only_kraft_brokers = is_broker_listening && zookeeper.brokers.is_empty();
    let awaits_copy = zookeeper.migration.is_some_and(|it| it.log_end().is_none());
    !zookeeper.has_kraft_controller() && !has_only_kraft_brokers && !awaits_copy
}

/// Returns the state of a migration in progress. `zookeeper` must have been read after `quorum`.
pub(super) fn migration_state(
    quorum: &QuorumStatus,
    image: &MetadataImage,
    zookeeper: &LegacyCluster,
) -> Option<MigrationState> {
    match image.features.migration_state? {
        ZkMigrationState::PreMigration => Some(before_takeover(quorum, image, zookeeper)),
        ZkMigrationState::Migration => in_dual_write(quorum, image, zookeeper),
        ZkMigrationState::None | ZkMigrationState::PostMigration => None,
    }
}

fn before_takeover(
    quorum: &QuorumStatus,
    image: &MetadataImage,
    zookeeper: &LegacyCluster,
) -> MigrationState {
    let voters = Vec::from_iter(quorum.voters.iter().map(|it| it.node_id));
    let live = zookeeper.brokers.keys().copied().collect();
    let mut errors = check_readiness(image, &live, &BTreeSet::new(), &voters)
        .err()
        .unwrap_or_default();
    errors.retain(|error| !matches!(error, ReadinessError::ControllerIncompatible(_)));
    // `apply` restarts the brokers, so the manual procedure would mislead.
    let describe = |error: &ReadinessError| match error {
        ReadinessError::BrokerNotMigrating { broker, level } => format!(
            "broker {broker} is not in migration mode with protocol version {}",
            level.name()
        ),
        other => other.to_string(),
    };
    let stuck = errors.iter().find_map(|error| match error {
        ReadinessError::ControllerMissing(id) | ReadinessError::ControllerNotReady(id) => {
            Some((*id, Offset(-1)))
        }
        _ => None,
    });
    MigrationState {
        stuck,
        blockers: errors.iter().map(describe).collect(),
        ..MigrationState::default()
    }
}

fn in_dual_write(
    quorum: &QuorumStatus,
    image: &MetadataImage,
    zookeeper: &LegacyCluster,
) -> Option<MigrationState> {
    let (leader, committed) = (quorum.leader_id, quorum.high_watermark?);
    let written = zookeeper
        .migration
        .and_then(|it| it.log_end())
        .map_or(Offset(0), |end| end.offset);
    // A restart repairs the claim, but must not undo the work of a broker that has become the controller.
    let has_kraft_broker = image
        .brokers
        .values()
        .any(|it| !it.is_migrating_zk_broker && !it.fenced);
    let is_rolled_back =
        is_unclaimed(zookeeper, has_kraft_broker) || interpret::zookeeper_controller(zookeeper).is_some();
    let (parity_problem, is_stuck) = match zookeeper.migration {
        _ if is_rolled_back => (
            Some(
                "/controller was deleted, as in a rollback by hand; complete it with `kraft-bridge rollback`"
                    .to_owned(),
            ),
            false,
        ),
        None => (Some(missing_marker()), false),
        _ if !zookeeper.has_kraft_controller() => (Some("/controller was deleted".to_owned()), true),
        _ if written < committed => (
            Some(format!(
                "controller {leader} is not writing to ZooKeeper, which has the metadata log only up to offset {written}"
            )),
            true,
        ),
        _ => (None, false),
    };
    let brokers = |is_selected: fn(&BrokerRegistration) -> bool| {
        image
            .brokers
            .values()
            .filter(|it| is_selected(it))
            .map(|it| it.broker_id)
            .collect()
    };
    let response = OnlineMigrationResponse {
        phase: MigrationPhase::Migration,
        committed_offset: committed,
        zookeeper_offset: written.min(committed),
        zookeeper_brokers: brokers(|it| it.is_migrating_zk_broker),
        kraft_brokers: brokers(|it| !it.is_migrating_zk_broker),
        fenced_brokers: brokers(|it| it.fenced),
        migration_enabled: true,
        parity_problem,
        ..Default::default()
    };
    Some(MigrationState {
        needs_comparison: true,
        stuck: is_stuck.then_some((
            leader,
            if zookeeper.has_kraft_controller() {
                written
            } else {
                Offset(-1)
            },
        )),
        ..interpret::migration_state(&response)
    })
}

/// Any positive offset makes the next active controller rewrite ZooKeeper, instead of copying it again.
fn missing_marker() -> String {
    let marker = MigrationZnode {
        kraft_metadata_offset: 1,
        kraft_metadata_epoch: 1,
        ..MigrationZnode::INITIAL
    };
    format!(
        "/migration was deleted; restore it with zookeeper-shell.sh: create /migration '{}'",
        String::from_utf8_lossy(&marker.encode())
    )
}
