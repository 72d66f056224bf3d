//! `kraft-bridge finalize`

use clap::Args;
use kraft_bridge_migration::online::status::Standing;
use kraft_bridge_protocol::rpc::{MigrationOrder, MigrationPhase};

use super::Outcome;
use super::order::{Order, OrderOutput};
use crate::output::Output;

const SUCCESS: &str =
    "The migration is finalized: KRaft is the only source of truth, and rollback is no longer possible.";

/// Show how the migration of a running cluster stands, and end it for good.
///
/// Without --apply nothing is changed: it says what stands in the way, or what will be final, and the word that --confirm takes.
/// Ending it is refused while brokers run in ZooKeeper mode or are out of service, while ZooKeeper lacks anything, and unless
/// the controller that leads has compared both stores as a whole within the last hour and found them equal. If ZooKeeper is
/// gone, restart the controllers without zookeeper.metadata.migration.enable: then only the brokers count. Afterwards there is
/// no way back, and the controllers speak to ZooKeeper no more.
///
/// Exit status 0: the migration is, or could be, ended; 1: something stands in the way, which is listed; 2: the quorum
/// could not be asked.
#[derive(Debug, Args)]
#[command(mut_arg("apply", |apply| apply.requires("confirm")))]
pub(crate) struct Finalize {
    #[command(flatten)]
    order: Order,
    /// The word that this command says without --apply. It is another one after each election.
    #[arg(long, value_name = "WORD", requires = "apply")]
    confirm: Option<String>,
}

impl Finalize {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let standing = Standing::to_end(self.order.give(MigrationOrder::Finalize, self.confirm)?);
        out.answer(&OrderOutput {
            result: (standing.phase() == MigrationPhase::PostMigration).then_some(SUCCESS),
            standing: &standing,
        })?;
        Ok(Outcome::of(&standing.obstacles))
    }
}
