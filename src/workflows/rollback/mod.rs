//! The rehearsal of a rollback, on an in-memory copy of ZooKeeper.

mod output;

use itertools::Itertools;
use kraft_bridge_diagnostics::BlockerCode;
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_migration::online::rollback_preview::{RollbackPreview, ZooKeeper};
use kraft_bridge_migration::parity;
use kraft_bridge_migration::parity::KraftSource;
use kraft_bridge_observe::cluster::current_journal;
use kraft_bridge_observe::default_compare_options;
use kraft_bridge_observe::metadata::KraftMetadata;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::sequencer::position;
use kraft_bridge_plan::{Method, Plan, Stage};
use kraft_bridge_protocol::rpc::{MigrationAction, MigrationPhase, OnlineMigrationResponse};
use kraft_bridge_terminal::progress::Progress;

pub(crate) use self::output::RehearsedChanges;
use self::output::{RehearsalOutput, SimulatedRollback};
use crate::workflows::quorum::Quorum;

/// Rolls back a copy of ZooKeeper. ZooKeeper is read first, so that the log is at least as recent.
///
/// # Errors
///
/// Fails if ZooKeeper or the quorum cannot be read.
pub(crate) fn rehearse(
    source: &Source,
    quorum: &Quorum,
    status: OnlineMigrationResponse,
) -> anyhow::Result<RehearsalOutput> {
    let mut zookeeper = ZooKeeper::default();
    let summary = Progress::new(&mut zookeeper).read_all(source.open()?.as_mut())?;
    let cluster_id = zookeeper.cluster(None).cluster_id;
    let kraft = KraftMetadata::from_quorum(&quorum.uri, &quorum.config()?, cluster_id.as_deref())?;
    let (wanted, options) = (kraft.wanted(), default_compare_options()?);
    let image = wanted.replay.image();
    let rehearsal = RollbackPreview {
        cluster_id: cluster_id.as_deref().unwrap_or_default(),
        zookeeper: &zookeeper,
        image,
        end: wanted.end,
        password_encoder: source.legacy_broker()?.and_then(|broker| broker.password_encoder),
        entropy: options.salt,
        now: options.now,
    };
    let rolled_back = kraft_bridge_admin::runtime()?.block_on(rehearsal.run());
    let is_copied = image.features.migration_state == Some(ZkMigrationState::Migration);
    let compare = || parity::compare(rolled_back.observed(&summary), wanted, &options, None);
    let simulation = SimulatedRollback {
        parity: is_copied.then(compare),
        znodes: rolled_back.znodes,
        without_leader: rolled_back.without_leader,
        blockers: rolled_back.blockers,
    };
    Ok(RehearsalOutput::new(status, simulation))
}

/// Rehearses a plan's rollback; `None` unless its controllers have taken over.
///
/// # Errors
///
/// Fails if ZooKeeper or the quorum cannot be read.
pub(crate) fn rehearse_plan(plan: &Plan) -> anyhow::Result<Option<RehearsedChanges>> {
    let running = position(&plan.manifest, &current_journal(plan)?)?.running;
    let mut launches = plan.manifest.brokers().filter_map(|node| running.get(&node.id));
    let is_registered = launches.any(|it| matches!(it.stage, Stage::Migration | Stage::Kraft | Stage::Final));
    if plan.manifest.method == Method::Offline || !is_registered {
        return Ok(None);
    }
    let quorum = Quorum::for_plan(plan)?;
    let response = quorum.send(MigrationAction::Describe, None)?;
    if response.phase == MigrationPhase::RolledBack {
        return Ok(None);
    }
    let output = rehearse(&Source::for_plan(plan), &quorum, response)?;
    Ok(Some(RehearsedChanges(output)))
}

impl RehearsedChanges {
    /// Returns the blockers, except for brokers in KRaft mode, which the plan's first step restarts.
    pub(crate) fn problem(&self) -> Option<String> {
        let blockers = self.0.status.assessment.blockers.iter();
        let blockers = blockers
            .filter(|blocker| blocker.code != BlockerCode::KraftModeBrokers)
            .join("\n");
        (!blockers.is_empty()).then_some(blockers)
    }
}
