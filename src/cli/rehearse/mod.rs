//! `kraft-bridge rehearse`

mod output;

use clap::Args;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_migration::online::rehearsal::{Rehearsal, ZooKeeper};
use kraft_bridge_migration::parity;
use kraft_bridge_migration::parity::KraftSource;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationRequest};

use self::output::{RehearseOutput, SimulatedRollback};
use super::Outcome;
use super::quorum::QuorumArgs;
use super::source::SourceArgs;
use crate::Source;
use crate::admin::send_migration_request;
use crate::output::Output;
use crate::output::progress::Progress;
use crate::verify::KraftMetadata;
use crate::workflows::default_compare_options;

/// Simulate `rollback` on an in-memory copy of ZooKeeper.
///
/// Reads ZooKeeper and the metadata log like `verify`, and writes to neither. The copy is rolled back by the
/// same code that the controllers run for `rollback --apply`, then read again and compared with the log.
/// Prints the znodes that would be created, changed and deleted, the partitions that would have no leader,
/// the order in which to restart brokers, and any blockers.
///
/// Exit status: 0 if there are no blockers, 1 if there are, 2 if ZooKeeper or the quorum could not be read.
#[derive(Debug, Args)]
pub(crate) struct Rehearse {
    #[command(flatten)]
    quorum: QuorumArgs,
    #[command(flatten)]
    source: SourceArgs,
}

impl Rehearse {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let config = self.quorum.config()?;
        let response =
            send_migration_request(&self.quorum.quorum, &config, &OnlineMigrationRequest::default())?;
        let result = match response.phase {
            MigrationPhase::PreMigration | MigrationPhase::Migration | MigrationPhase::RollingBack => {
                Some(self.simulate_rollback(&config)?)
            }
            MigrationPhase::None | MigrationPhase::PostMigration | MigrationPhase::RolledBack => None,
        };
        let output = RehearseOutput::new(response, result);
        out.print(&output)?;
        Ok(Outcome::from_blockers(&output.assessment.blockers))
    }

    /// Rolls back a copy of ZooKeeper. ZooKeeper is read first, so that the log is at least as recent.
    fn simulate_rollback(&self, config: &ClientConfig) -> anyhow::Result<SimulatedRollback> {
        let source = Source::from(&self.source);
        let mut zookeeper = ZooKeeper::default();
        let summary = Progress::new(&mut zookeeper).read_all(source.open()?.as_mut())?;
        let cluster_id = zookeeper.cluster(None).cluster_id;
        let kraft = KraftMetadata::from_quorum(&self.quorum.quorum, config, cluster_id.as_deref())?;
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
}
