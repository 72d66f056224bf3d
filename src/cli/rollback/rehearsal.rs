//! The rehearsal of a rollback, on an in-memory copy of ZooKeeper.

use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_migration::online::rehearsal::{Rehearsal, ZooKeeper};
use kraft_bridge_migration::parity;
use kraft_bridge_migration::parity::KraftSource;

use super::output::SimulatedRollback;
use crate::Source;
use crate::output::progress::Progress;
use crate::verify::KraftMetadata;
use crate::workflows::default_compare_options;
use crate::workflows::quorum::Quorum;

/// Rolls back a copy of ZooKeeper. ZooKeeper is read first, so that the log is at least as recent.
pub(super) fn simulate_rollback(source: &Source, quorum: &Quorum) -> anyhow::Result<SimulatedRollback> {
    let mut zookeeper = ZooKeeper::default();
    let summary = Progress::new(&mut zookeeper).read_all(source.open()?.as_mut())?;
    let cluster_id = zookeeper.cluster(None).cluster_id;
    let kraft = KraftMetadata::from_quorum(&quorum.uri, &quorum.config()?, cluster_id.as_deref())?;
    let (wanted, options) = (kraft.wanted(), default_compare_options()?);
    let image = wanted.replay.image();
    let rehearsal = Rehearsal {
        cluster_id: cluster_id.as_deref().unwrap_or_default(),
        zookeeper: &zookeeper,
        image,
        end: wanted.end,
        password_encoder: source.legacy_broker()?.and_then(|broker| broker.password_encoder),
        entropy: options.salt,
        now: options.now,
    };
    let rolled_back = crate::admin::runtime()?.block_on(rehearsal.run());
    let is_copied = image.features.migration_state == Some(ZkMigrationState::Migration);
    let compare = || parity::compare(rolled_back.observed(&summary), wanted, &options, None);
    Ok(SimulatedRollback {
        parity: is_copied.then(compare),
        znodes: rolled_back.znodes,
        without_leader: rolled_back.without_leader,
        blockers: rolled_back.blockers,
    })
}
