//! The arguments that specify a plan, and the blockers that it accepts.

use std::path::{Path, PathBuf};

use clap::Args;
use itertools::Itertools;
use kraft_bridge_diagnostics::{Acceptance, Code};
use kraft_bridge_plan::Plan;
use kraft_bridge_protocol::text::shell_quoted;
use kraft_bridge_site::containers::{Gateway, attach};

use crate::workflows::plan::save_accepted;

/// A plan, and blockers to add to those that it accepts.
#[derive(Debug, Args)]
pub(super) struct PlanArgs {
    /// The directory that `plan` wrote.
    pub(super) plan: PathBuf,
    #[command(flatten)]
    pub(super) accept: AcceptArgs,
}

/// Blockers to add to those that a plan accepts.
#[derive(Debug, Args)]
pub(super) struct AcceptArgs {
    /// Treat blockers with this code (shown in brackets) as warnings, everywhere or at one znode or key, where `*`
    /// matches any text. The plan remembers it, except in a dry run, and for running settings, hosts and
    /// direct writes; can be repeated.
    #[arg(long, value_name = "CODE[@ZNODE]")]
    accept: Vec<Acceptance>,
}

/// A plan whose containers, if it has any, are reachable until this value is dropped.
#[derive(Debug, derive_more::Deref)]
pub(super) struct OpenPlan {
    #[deref]
    plan: Plan,
    /// The values of `--accept` in this command.
    pub(super) newly_accepted: Vec<Acceptance>,
    _gateway: Gateway,
}

/// Loads and attaches a plan. Every command opens its plan this way.
pub(super) fn open_plan(directory: &Path) -> anyhow::Result<OpenPlan> {
    let mut plan = Plan::load(directory)?;
    let _gateway = attach(&mut plan)?;
    Ok(OpenPlan {
        plan,
        newly_accepted: Vec::new(),
        _gateway,
    })
}

impl PlanArgs {
    /// Loads the plan, and saves the accepted blockers in it.
    ///
    /// # Errors
    ///
    /// Fails if `plan.json` cannot be read or written.
    pub(super) fn load(&self) -> anyhow::Result<OpenPlan> {
        self.accept.add_to(open_plan(&self.plan)?, true)
    }
}

impl AcceptArgs {
    /// Returns the plan with the accepted blockers, which only a real run (`is_saved`) writes to `plan.json`.
    ///
    /// # Errors
    ///
    /// Fails if that file cannot be written.
    pub(super) fn add_to(&self, mut plan: OpenPlan, is_saved: bool) -> anyhow::Result<OpenPlan> {
        let accepted = plan.manifest.accepted.iter().chain(&self.accept);
        plan.plan.manifest.accepted = accepted.cloned().sorted().dedup().collect();
        plan.newly_accepted.clone_from(&self.accept);
        if is_saved && !self.accept.is_empty() {
            save_accepted(&plan)?;
        }
        Ok(plan)
    }

    /// Returns the accepted blockers for a quorum. Fails if one does not have one of the `codes`.
    pub(super) fn for_quorum(&self, codes: &[Code]) -> anyhow::Result<&[Acceptance]> {
        let applies = self.accept.iter().all(|it| codes.contains(&it.code()));
        anyhow::ensure!(applies, "this --accept requires a plan, not a quorum");
        Ok(&self.accept)
    }

    /// Returns the options as they are written on a command line, each with a leading space.
    pub(super) fn arguments(&self) -> String {
        let accepted = self.accept.iter();
        accepted
            .map(|it| format!(" --accept {}", shell_quoted(&it.to_string())))
            .join("")
    }
}
