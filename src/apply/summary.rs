//! The last output of `apply`: how the run ended, and the commands that follow.

use std::fmt;

use kraft_bridge_plan::sequencer::{Ending, Goal};
use kraft_bridge_plan::{Method, Plan};
use serde::Serialize;

use super::console::exact_span;
use super::executor::{ExecutorOptions, quoted};
use super::files;
use crate::output::{Diagnostic, Terminal};

/// The result of a run.
#[derive(Debug, Serialize)]
pub(super) struct Summary<'a> {
    pub(super) ending: &'a Ending,
    #[serde(skip)]
    pub(super) plan: &'a Plan,
    #[serde(skip)]
    pub(super) goal: Goal,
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
                     longer used. Delete the plan when you no longer need it: it contains secrets",
                plan.path.join("nodes").display()
            ),
        )
    }

    fn paused(&self) -> Diagnostic {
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
        if self.goal == Goal::RollBack {
            return failed.line(
                "continue",
                format!("fix the problem, then run {}", self.rollback_command()),
            );
        }
        let rollback = if can_roll_back {
            self.rollback_command()
        } else {
            "no longer possible".to_owned()
        };
        failed
            .line(
                "continue",
                format!("fix the problem, then run {}", self.apply_command()),
            )
            .line("roll back", rollback)
    }
}

impl fmt::Display for Summary<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let diagnostic = match self.ending {
            Ending::Migrated { downtime_ms } => self.migrated(*downtime_ms),
            Ending::RolledBack => Diagnostic::ok("the cluster runs in ZooKeeper mode")
                .line("next", format!("{} starts another attempt", self.apply_command())),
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
