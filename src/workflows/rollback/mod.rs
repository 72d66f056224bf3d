//! The rehearsal of a rollback, on an in-memory copy of ZooKeeper.

mod output;

use itertools::Itertools;
use kraft_bridge_diagnostics::BlockerCode;
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_migration::capture::CaptureSummary;
use kraft_bridge_migration::legacy::password_encoder::PasswordEncoder;
use kraft_bridge_migration::online::rollback_preview::{Rollback, ZooKeeper};
use kraft_bridge_migration::parity;
use kraft_bridge_migration::parity::{KraftInput, KraftSource};
use kraft_bridge_observe::cluster::current_journal;
use kraft_bridge_observe::default_compare_options;
use kraft_bridge_observe::metadata::KraftMetadata;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::sequencer::position;
use kraft_bridge_plan::{Method, Plan, Program, Stage};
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
    let copy = ZookeeperCopy::read(source)?;
    let kraft = KraftMetadata::from_quorum(
        &quorum.uri,
        &quorum.config()?,
        copy.zookeeper.cluster(None).cluster_id.as_deref(),
    )?;
    Ok(RehearsalOutput::new(
        status,
        copy.roll_back(kraft.wanted(), false)?,
    ))
}

/// ZooKeeper in memory.
pub(crate) struct ZookeeperCopy {
    zookeeper: ZooKeeper,
    summary: CaptureSummary,
    password_encoder: Option<PasswordEncoder>,
}

impl ZookeeperCopy {
    pub(crate) fn read(source: &Source) -> anyhow::Result<ZookeeperCopy> {
        let mut zookeeper = ZooKeeper::default();
        let summary = Progress::new(&mut zookeeper).read_all(source.open()?.as_mut())?;
        Ok(ZookeeperCopy {
            zookeeper,
            summary,
            password_encoder: source.legacy_broker()?.and_then(|broker| broker.password_encoder),
        })
    }

    /// Rolls the copy back to a log that was read after it.
    pub(crate) fn roll_back(
        self,
        wanted: KraftInput<'_>,
        allow_mass_delete: bool,
    ) -> anyhow::Result<SimulatedRollback> {
        let (image, options) = (wanted.replay.image(), default_compare_options()?);
        let rollback = Rollback {
            cluster_id: wanted.cluster_id.unwrap_or_default(),
            image,
            end: wanted.end,
            password_encoder: self.password_encoder,
            entropy: options.salt,
            now: options.now,
            allow_mass_delete,
        };
        let rolled_back = kraft_bridge_admin::runtime()?.block_on(rollback.preview(&self.zookeeper));
        let is_copied = image.features.migration_state == Some(ZkMigrationState::Migration);
        let compare = || parity::compare(rolled_back.observed(&self.summary), wanted, &options, None);
        Ok(SimulatedRollback {
            parity: is_copied.then(compare),
            znodes: rolled_back.znodes,
            without_leader: rolled_back.without_leader,
            blockers: rolled_back.blockers,
        })
    }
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
    // With Apache Kafka's controllers, the rehearsal is a step.
    let has_apache = plan
        .manifest
        .controllers()
        .filter_map(|node| running.get(&node.id))
        .any(|it| it.program != Program::KraftBridge);
    if plan.manifest.method == Method::Offline || !is_registered || has_apache {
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
