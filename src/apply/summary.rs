//! The last output of `apply`: how the run ended, and the commands that follow.

use std::fmt;

use itertools::Itertools;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_plan::sequencer::{Ending, Goal, RevertState};
use kraft_bridge_plan::{Method, Plan};
use serde::Serialize;

use super::console::exact_span;
use super::executor::{ExecutorOptions, quoted};
use super::{files, revert};
use crate::output::{Diagnostic, Terminal};

/// The result of a run.
#[derive(Debug, Serialize)]
pub(super) struct Summary<'a> {
    pub(super) ending: &'a Ending,
    #[serde(skip)]
    pub(super) plan: &'a Plan,
    #[serde(skip)]
    pub(super) goal: Goal,
    /// The revert according to the journal, at the end of the run.
    #[serde(skip)]
    pub(super) revert: Option<RevertState>,
    #[serde(skip)]
    pub(super) executor: &'a ExecutorOptions,
}

impl Summary<'_> {
    fn apply_command(&self) -> String {
        format!(
            "`kraft-bridge apply {}{}`",
            quoted(&self.plan.path),
            self.executor.arguments()
        )
    }

    fn rollback_command(&self) -> String {
        format!("`kraft-bridge rollback {} --apply`", quoted(&self.plan.path))
    }

    fn revert_command(&self, options: &str) -> String {
        format!("`kraft-bridge revert {}{options}`", quoted(&self.plan.path))
    }

    fn reverted(&self, release: ZkRelease) -> Diagnostic {
        let (plan, manifest) = (self.plan, &self.plan.manifest);
        let names = manifest
            .brokers()
            .map(|node| manifest.revert_stage(release).file_name(node.form));
        let management = format!(
            "put Kafka {release} and each broker's {} in {} into your configuration management",
            names.unique().join(" or "),
            plan.path.join("nodes").display()
        );
        let originals = if release.needs_record_conversion() {
            ", including the original segments of the coordinators' topics"
        } else {
            ""
        };
        let aside = format!(
            "each node has files that were set aside{originals}. Remove them when you trust the cluster; the \
             node's log in {} names them",
            files::logs(plan).display()
        );
        Diagnostic::ok(format!("the cluster runs Kafka {release} in ZooKeeper mode"))
            .line("next", management)
            .line(
                "next",
                "disable the services of the controllers, and those that start the brokers in KRaft mode",
            )
            .line("kept", aside)
            .line(
                "kept",
                format!(
                    "{} has ZooKeeper's earlier content, including secrets",
                    revert::backup(plan).display()
                ),
            )
            .line(
                "note",
                "to migrate again, run `kraft-bridge plan` with a new --output; this plan is out of date",
            )
    }

    /// Adds the commands that continue and undo an unfinished revert.
    fn revert_options(&self, diagnostic: Diagnostic, release: ZkRelease) -> Diagnostic {
        let diagnostic = diagnostic.line(
            "continue",
            self.revert_command(&format!(" --to {release} --apply")),
        );
        match self.revert {
            None => diagnostic.line("note", "the cluster was not changed"),
            Some(state) if state.is_past_undo => diagnostic.line("undo", "no longer possible"),
            Some(_) => diagnostic
                .line("undo", self.revert_command(" --undo"))
                .line("note", "the cluster may be DOWN until you continue or undo"),
        }
    }

    fn migrated(&self, downtime_ms: Option<i64>) -> Diagnostic {
        let (plan, release) = (self.plan, self.plan.manifest.release);
        let controllers = if plan.manifest.keeps_controllers {
            "kraft-bridge"
        } else {
            "Apache Kafka"
        };
        Diagnostic::ok(format!(
            "the cluster runs Kafka {release} in KRaft mode, on {controllers} controllers"
        ))
        .lines("downtime", downtime_ms.map(exact_span))
        .line("report", files::report(plan).display())
        .line(
            "next",
            format!(
                "put each node's server file in {} into your configuration management. ZooKeeper is no \
                     longer used. Keep the plan for as long as you may need `kraft-bridge revert`, then delete \
                     it: it contains secrets",
                plan.path.join("nodes").display()
            ),
        )
    }

    fn paused(&self) -> Diagnostic {
        if let Goal::Revert(release) = self.goal {
            return self.revert_options(Diagnostic::warning("the revert is paused"), release);
        }
        let state = match self.plan.manifest.method {
            Method::Offline => {
                "the brokers are stopped, so the cluster is DOWN until you continue or roll back"
            }
            Method::Online => "the cluster is in dual write, and can stay there as long as you like",
        };
        Diagnostic::warning(format!("paused at the last point of rollback; {state}"))
            .line("continue", self.apply_command())
            .line("roll back", self.rollback_command())
    }

    fn failed(&self, step: &str, can_roll_back: bool) -> Diagnostic {
        let failed = Diagnostic::error(format!("stopped at this step: {step}"));
        let retry = |command| format!("fix the problem, then run {command}");
        let rollback = match self.goal {
            Goal::Revert(release) => return self.revert_options(failed, release),
            Goal::UndoRevert => return failed.line("continue", retry(self.revert_command(" --undo"))),
            Goal::RollBack => return failed.line("continue", retry(self.rollback_command())),
            Goal::Migrate if can_roll_back => self.rollback_command(),
            Goal::Migrate => format!(
                "no longer possible; {} checks a return to ZooKeeper with an outage",
                self.revert_command("")
            ),
        };
        failed
            .line("continue", retry(self.apply_command()))
            .line("roll back", rollback)
    }
}

impl fmt::Display for Summary<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let diagnostic = match self.ending {
            Ending::Migrated { downtime_ms } => self.migrated(*downtime_ms),
            Ending::RolledBack => Diagnostic::ok("the cluster runs in ZooKeeper mode")
                .line("next", format!("{} starts another attempt", self.apply_command())),
            Ending::Reverted { release } => self.reverted(*release),
            Ending::RevertUndone => {
                Diagnostic::ok("the revert is undone, and the cluster runs in KRaft mode").line(
                    "next",
                    format!(
                        "`kraft-bridge status {}` shows the replicas, and any steps that remain",
                        quoted(&self.plan.path)
                    ),
                )
            }
            Ending::Checked => Diagnostic::ok("nothing was changed"),
            Ending::Paused => self.paused(),
            Ending::Failed {
                step,
                problem,
                can_roll_back,
            } => {
                // The problem can include the output of other commands, whose layout must survive.
                writeln!(f)?;
                for line in problem.lines() {
                    f.write_str(&Terminal::PLAIN.paragraph(line))?;
                }
                self.failed(step, *can_roll_back)
            }
        };
        write!(f, "\n{}", diagnostic.to_string().trim_end())
    }
}
