//! `kraft-bridge rehearse`

mod answer;

use anyhow::Context;
use clap::Args;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_metadata::records::MigrationState;
use kraft_bridge_migration::online::rehearsal::{Rehearsal, ZooKeeper};
use kraft_bridge_migration::parity;
use kraft_bridge_migration::parity::KraftSource;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationRequest};

use self::answer::{Answer, Found};
use super::quorum::QuorumArgs;
use super::source::SourceArgs;
use super::{Outcome, verify};
use crate::admin::ask_migration;
use crate::output::Output;
use crate::output::progress::Progress;
use crate::verify::{Kraft, Source};

/// Go back to ZooKeeper on a copy in memory, and say what `rollback` would do to the cluster.
///
/// ZooKeeper and the log are read as `verify` reads them, and nothing is written to either. The copy is given back by the same code
/// that `rollback --apply` has the controllers run, read again, and compared with the log. Shows which znodes that makes, changes
/// and deletes, which partitions would have no leader, which brokers are restarted in which order, and what stands in the way.
///
/// Exit status 0: nothing stands in the way; 1: something does, which is listed; 2: one of the sides could not be read.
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
        let told = ask_migration(&self.quorum.quorum, &config, &OnlineMigrationRequest::default())?;
        let found = match told.phase {
            MigrationPhase::PreMigration | MigrationPhase::Migration | MigrationPhase::GoingBack => {
                Some(self.go_back(&config)?)
            }
            MigrationPhase::None | MigrationPhase::PostMigration | MigrationPhase::GoneBack => None,
        };
        let answer = Answer::new(told, found);
        out.answer(&answer)?;
        Ok(Outcome::of(&answer.obstacles))
    }

    /// Reads both sides, ZooKeeper first, so that the log lacks nothing of what ZooKeeper has; and goes back on the copy.
    fn go_back(&self, config: &ClientConfig) -> anyhow::Result<Found> {
        let mut zookeeper = ZooKeeper::default();
        let summary = Progress::reading(&mut zookeeper).follow(self.source.open()?.as_mut())?;
        let cluster_id = zookeeper.cluster(None).cluster_id;
        let log = Source::quorum(&self.quorum.quorum, config, cluster_id.as_deref())?;
        let kraft = Kraft::open(log, cluster_id.as_deref())?;
        let (wanted, terms) = (kraft.wanted(), verify::terms()?);
        let image = wanted.replay.image();
        let rehearsal = Rehearsal {
            cluster_id: cluster_id.as_deref().unwrap_or_default(),
            zookeeper: &zookeeper,
            image,
            end: wanted.end,
            password_encoder: self.source.password_encoder()?,
            entropy: terms.salt,
            now: terms.now,
        };
        let runtime = tokio::runtime::Builder::new_current_thread().build();
        let done = runtime
            .context("no thread can be started")?
            .block_on(rehearsal.go_back());
        let is_copied = image.features.migration_state == Some(MigrationState::Migration);
        let compare = || parity::compare(done.observed(&summary), wanted, &terms, None);
        Ok(Found {
            parity: is_copied.then(compare),
            znodes: done.znodes,
            without_leader: done.without_leader,
            obstacles: done.obstacles,
        })
    }
}
