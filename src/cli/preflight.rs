//! `kraft-bridge preflight`

use std::path::PathBuf;

use anyhow::Context;
use clap::Args;
use kraft_bridge_guard::clients::reassess;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::sequencer::require_no_revert;
use kraft_bridge_terminal::Output;

use super::Outcome;
use super::plan_args::open_plan;
use super::source::SourceArgs;
use crate::workflows::plan_check::check_plan_with;
use crate::{Acceptance, MigrationMethod, QuorumUri};

/// Check a cluster for migration blockers.
///
/// Also lists the data that will not be migrated, and the brokers that are the sole in-sync replica of a
/// partition. Running brokers are not a blocker here, but they are for `migrate`.
///
/// With PLAN, also checks every file of the plan against the others, the old files and the cluster. The source is
/// the plan's live cluster, unless --from is given. The brokers' metrics are read again, and their counts are saved
/// in the plan.
///
/// With --target, checks for an online migration: running brokers are expected, the release is taken from the
/// controllers' metadata log, and the controllers report what they are waiting for.
///
/// Exit status: 0 if there are no blockers, 1 if there are.
#[derive(Debug, Args)]
#[command(mut_arg("from", |from| from.required(false).required_unless_present("plan")))]
pub(crate) struct Preflight {
    /// A directory that `plan` wrote.
    #[arg(value_name = "PLAN", conflicts_with_all = ["release_version", "target"])]
    plan: Option<PathBuf>,
    /// Oldest Kafka release that will run in the new cluster; cannot be lowered later.
    #[arg(long, value_name = "RELEASE", default_value_t = Release::NEWEST)]
    release_version: Release,
    /// Controllers of an online migration: kafka://host:9093,host2:9093.
    #[arg(long, value_name = "QUORUM", conflicts_with = "release_version")]
    target: Option<QuorumUri>,
    /// Kafka client properties file, for a quorum that requires TLS or SASL.
    #[arg(long, value_name = "FILE", requires = "target")]
    command_config: Option<PathBuf>,
    /// Treat blockers with this code (shown in brackets) as warnings, everywhere or at one znode or
    /// configuration key; can be repeated.
    #[arg(long, value_name = "CODE[@ZNODE]")]
    accept: Vec<Acceptance>,
    #[command(flatten)]
    source: Option<SourceArgs>,
}

impl Preflight {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let source = self.source.as_ref().map(Source::from);
        if let Some(directory) = &self.plan {
            let plan = open_plan(directory)?;
            require_no_revert(&plan.manifest, &kraft_bridge_observe::journal::read(&plan)?)?;
            let accepted = [&self.accept[..], &plan.manifest.accepted].concat();
            let mut report = check_plan_with(&plan, source, &self.accept)?;
            report.add_clients(&plan, reassess(&plan, |_| true)?, &accepted);
            out.report_unmatched(&self.accept, &report.findings);
            out.print_with(&report, &report.conclusion())?;
            return Ok(Outcome::from_success(report.is_clear()));
        }
        let source = source.context("pass a plan directory or --from")?;
        let method = match self.target {
            Some(quorum) => MigrationMethod::Online {
                quorum,
                command_config: self.command_config,
            },
            None => MigrationMethod::Offline(self.release_version),
        };
        let output = crate::preflight(&source, &method, &self.accept)?;
        out.report_unmatched(&self.accept, &output.report.findings);
        out.print(&output)?;
        Ok(Outcome::from_success(output.is_clear()))
    }
}
