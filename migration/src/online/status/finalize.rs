//! Blockers and next steps for finalizing a migration.

use kraft_bridge_diagnostics::{Blocker, BlockerCode, name_brokers};
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationResponse};

use super::{Assessment, fenced, not_migrating, reported_blockers};

/// The operator's steps after finalizing.
const STEPS_AFTER_FINALIZE: [&str; 2] = [
    "at the controllers' next restart, remove zookeeper.*, password.encoder.* and all keys for the brokers' \
     listener from their configuration; Apache Kafka controllers would not start with them",
    "if the ZooKeeper ensemble is shared, delete the cluster's znodes with `kraft-bridge step cleanup`",
];

/// Next step if ZooKeeper is unavailable and no broker needs it any more.
const WITHOUT_ZOOKEEPER: &str = "if ZooKeeper is permanently lost, remove zookeeper.metadata.migration.enable from the controllers' \
     configuration, restart them, and run this command again";

/// Determines whether the migration can be finalized.
pub(super) fn assess(response: &OnlineMigrationResponse) -> Assessment {
    let mut blockers: Vec<Blocker> = reported_blockers(response).collect();
    match response.phase {
        MigrationPhase::None => blockers.push(not_migrating()),
        MigrationPhase::PreMigration => blockers.push(Blocker::new(
            BlockerCode::CopyPending,
            "the controllers have not taken over from ZooKeeper yet",
        )),
        MigrationPhase::Migration => blockers.extend(dual_write_blockers(response)),
        MigrationPhase::PostMigration => {}
        MigrationPhase::RollingBack | MigrationPhase::RolledBack => blockers.push(Blocker::new(
            BlockerCode::RollbackStarted,
            "a rollback to ZooKeeper has been started or completed",
        )),
    }
    let only_controllers_use_zk = response.migration_enabled && response.zookeeper_brokers.is_empty();
    let advice = match (response.phase, &response.confirmation_token) {
        (MigrationPhase::Migration, Some(token)) if blockers.is_empty() => Assessment {
            warnings: vec![format!(
                "finalizing rules out rollback: the metadata log, now at offset {}, becomes the only source \
                 of truth, ZooKeeper is no longer written, and {} must stay in KRaft mode",
                response.committed_offset,
                name_brokers(&response.kraft_brokers)
            )],
            ..Assessment::steps([format!("finalize with `--apply --confirm {token}`")])
        },
        (MigrationPhase::Migration, _) if !response.blockers.is_empty() && only_controllers_use_zk => {
            Assessment::steps([WITHOUT_ZOOKEEPER])
        }
        (MigrationPhase::PostMigration, _) => Assessment::steps(STEPS_AFTER_FINALIZE),
        _ => Assessment::default(),
    };
    Assessment { blockers, ..advice }
}

/// Returns the blockers that apply during dual write.
fn dual_write_blockers(response: &OnlineMigrationResponse) -> impl Iterator<Item = Blocker> {
    let zk_brokers = Blocker::for_brokers(
        BlockerCode::ZookeeperModeBrokers,
        &response.zookeeper_brokers,
        "does not run in KRaft mode",
        "do not run in KRaft mode",
    );
    // A fenced broker may be unable to run in KRaft mode, and finalizing removes the fallback.
    let fenced = fenced(response, &response.kraft_brokers);
    let fenced = Blocker::for_brokers(BlockerCode::FencedBrokers, &fenced, "is fenced", "are fenced");
    let is_lagging = response.migration_enabled && response.zookeeper_offset < Offset(0);
    let message = "ZooKeeper has not caught up with the metadata log";
    let lagging = is_lagging.then(|| Blocker::new(BlockerCode::ZookeeperLagging, message));
    let parity = response.parity_problem.as_ref();
    let parity = parity.map(|problem| Blocker::new(BlockerCode::ParityUnconfirmed, problem));
    [zk_brokers, fenced, lagging, parity].into_iter().flatten()
}
