//! `kraft-bridge step cleanup`

use anyhow::Context;
use clap::Args;
use kraft_bridge_diagnostics::Acceptance;
use kraft_bridge_migration::config::encoder_secrets;
use kraft_bridge_observe::cluster::once::is_zookeeper_open;
use kraft_bridge_observe::source::Source;
use kraft_bridge_terminal::Output;

use super::Outcome;
use super::source::SourceArgs;
use super::target::{Target, TargetArgs};
use crate::workflows::cleanup::cleanup;
use crate::workflows::quorum::Quorum;

const ZOOKEEPER_DOWN: &str = "ZooKeeper is not accepting connections; start it, and run this command again. If the \
    migration is finalized and only this cluster used ZooKeeper, you can delete its volumes instead of its znodes";

/// Delete a migrated cluster's znodes from ZooKeeper.
///
/// Without --apply, nothing is changed: the command lists what it would delete. Deletion cannot be undone.
///
/// Only Kafka's znodes are deleted. Znodes of other applications are kept and listed, as are znodes that were
/// never migrated, such as the offsets under /consumers. ACLs that the authorizer stores in a separate
/// ensemble are also kept. Deletion is blocked until the migration is finalized and a broker has run in KRaft
/// mode, while any broker runs in ZooKeeper mode, and while other applications are connected to the ensemble.
///
/// Exit status: 0 if the znodes were or can be deleted, 1 if there are blockers, 2 if ZooKeeper or the quorum
/// could not be accessed.
#[derive(Debug, Args)]
#[command(mut_arg("from", |from| from.required(false)))]
#[command(mut_group("SourceArgs", |source| source.requires("from")))]
pub(crate) struct Cleanup {
    #[command(flatten)]
    target: TargetArgs,
    /// Delete the znodes. Without this flag, nothing is changed.
    #[arg(long, requires = "confirm")]
    apply: bool,
    /// Also delete Kafka's znodes that were never migrated: offsets under /consumers, znodes that the
    /// migration skipped, and znodes that a tool wrote afterwards.
    #[arg(long)]
    delete_unmigrated: bool,
    /// The cluster id, to confirm the deletion.
    #[arg(
        long,
        value_name = "CLUSTER_ID",
        requires = "apply",
        allow_hyphen_values = true
    )]
    confirm: Option<String>,
    /// Pass zookeeper-in-use to allow other ZooKeeper sessions, from every host or from one; can be repeated.
    #[arg(long, value_name = "CODE[@HOST]")]
    accept: Vec<Acceptance>,
    #[command(flatten)]
    source: Option<SourceArgs>,
}

impl Cleanup {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let given = self.source.as_ref().map(Source::from);
        let target = self.target.resolve()?;
        let (source, quorum) = match &target {
            Target::Quorum(quorum) => (
                given.context("a quorum requires --from; pass it, or pass a plan")?,
                quorum.clone(),
            ),
            Target::Plan(plan) => (
                Source {
                    view: plan.view.clone(),
                    password_encoder: encoder_secrets::encoder(&plan.encoder_secrets()),
                    ..given.unwrap_or_else(|| Source::for_plan(plan))
                },
                Quorum::for_plan(plan)?,
            ),
        };
        let confirmation = self.confirm.as_deref().filter(|_| self.apply);
        let output = cleanup(
            &source,
            &quorum,
            self.delete_unmigrated,
            confirmation,
            &self.accept,
        );
        let output = match &target {
            Target::Plan(plan) if output.is_err() && self.source.is_none() && !is_zookeeper_open(plan)? => {
                output.context(ZOOKEEPER_DOWN)?
            }
            _ => output?,
        };
        out.report_unmatched(&self.accept, &output.assessment.findings);
        out.print(&output)?;
        Ok(Outcome::from_blockers(&output.assessment.blockers))
    }
}
