//! `kraft-bridge rollback`

use clap::Args;
use kraft_bridge_migration::online::status::Standing;
use kraft_bridge_protocol::rpc::{MigrationOrder, MigrationPhase};

use super::Outcome;
use super::order::{Order, OrderOutput};
use crate::output::Output;

const SUCCESS: &str = "The migration is rolled back: ZooKeeper is the source of truth.";

/// Take a cluster that is being migrated while it runs back to ZooKeeper.
///
/// Without --apply nothing is changed: it says whether the cluster can go back now, and what to do first if it cannot.
/// With it the controllers take no more changes, write into ZooKeeper what it lacks, and give the controller role back to
/// the brokers, within seconds; then it says what to restart. A controller that crashes meanwhile does no harm: the next
/// one goes on. The quorum's log is of no use afterwards, and says so.
///
/// Exit status 0: the cluster has gone back, or could; 1: something stands in the way, which is listed; 2: the quorum
/// could not be asked.
#[derive(Debug, Args)]
pub(crate) struct Rollback {
    #[command(flatten)]
    order: Order,
}

impl Rollback {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let standing = Standing::to_go_back(self.order.give(MigrationOrder::GoBack, None)?);
        out.answer(&OrderOutput {
            result: (standing.phase() == MigrationPhase::GoneBack).then_some(SUCCESS),
            standing: &standing,
        })?;
        Ok(Outcome::of(&standing.obstacles))
    }
}
