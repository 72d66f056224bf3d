//! The output of `plan --refresh`.

use std::fmt;
use std::path::PathBuf;

use itertools::Itertools;
use kraft_bridge_plan::sequencer::{Goal, Position};
use kraft_bridge_plan::{Manifest, Node, Plan, quoted};
use kraft_bridge_protocol::text::counted;
use serde::Serialize;

use crate::output::{Diagnostic, Terminal};
use crate::workflows::plan::changes::Change;
use crate::workflows::plan_check::PlanReport;

/// The result of a refresh. Serializes as `kraft-bridge plan --refresh --json`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Refreshed {
    path: PathBuf,
    manifest: Manifest,
    /// True if a blocker has prevented the refresh.
    pub(super) is_rejected: bool,
    /// The directory with the previous version; `None` if nothing has changed.
    pub(super) previous: Option<PathBuf>,
    changes: Vec<Change>,
    /// The commands that continue, in order.
    next: Vec<String>,
    #[serde(flatten)]
    pub(crate) report: PlanReport,
    /// The nodes that were added, moved and removed.
    #[serde(skip)]
    nodes: Vec<(&'static str, String)>,
    #[serde(skip)]
    position: Position,
    /// True if a rollback is no longer possible.
    #[serde(skip)]
    pub(super) is_finalized: bool,
}

fn located(node: &Node) -> String {
    let role = node.broker.as_ref().map_or("controller", |_| "broker");
    format!(
        "{role} {} at {}",
        node.id,
        node.broker.iter().chain(&node.controller).join(" and ")
    )
}

impl Refreshed {
    /// Returns the result for a plan that has not changed.
    pub(super) fn new(plan: &Plan, position: Position) -> Refreshed {
        Refreshed {
            path: plan.path.clone(),
            manifest: plan.manifest.clone(),
            is_rejected: false,
            previous: None,
            changes: Vec::new(),
            next: Vec::new(),
            report: PlanReport::default(),
            nodes: Vec::new(),
            is_finalized: position.is_past_rollback,
            position,
        }
    }

    /// Adds the differences of the refreshed `plan`, and the commands that continue it.
    pub(super) fn describe(&mut self, plan: &Plan, changes: Vec<Change>, voter_commands: Vec<String>) {
        let old = std::mem::replace(&mut self.manifest, plan.manifest.clone());
        for node in &plan.manifest.nodes {
            match old.node(node.id).map(located) {
                None => self.nodes.push(("added:", located(node))),
                Some(old) if old != located(node) => self.nodes.push(("moved:", located(node))),
                Some(_) => {}
            }
        }
        let removed = old
            .nodes
            .iter()
            .filter(|node| plan.manifest.node(node.id).is_none());
        self.nodes.extend(removed.map(|node| ("removed:", located(node))));
        self.changes = changes;
        self.next.extend(
            plan.reassignment()
                .exists()
                .then(|| format!("`{}`", plan.reassignment_command())),
        );
        self.next.push(self.command());
        self.next.extend(voter_commands);
    }

    /// Returns the command that continues the last run.
    fn command(&self) -> String {
        let path = quoted(&self.path);
        match (self.position.goal, &self.position.next) {
            (Goal::RollBack, Some(_)) => format!("`kraft-bridge rollback {path} --apply`"),
            (Goal::Revert(release), Some(_)) => {
                format!("`kraft-bridge revert {path} --to {release} --apply`")
            }
            (Goal::Revert(_), None) => format!("`kraft-bridge status {path}`"),
            (Goal::UndoRevert, Some(_)) => format!("`kraft-bridge revert {path} --undo`"),
            _ => format!("`kraft-bridge apply {path}`"),
        }
    }

    fn conclusion(&self) -> Diagnostic {
        let (path, blockers) = (
            quoted(&self.path),
            counted(self.report.blockers, "blocker", "blockers"),
        );
        if self.is_rejected {
            return Diagnostic::error(format!("the plan is unchanged, because of {blockers}"));
        }
        let result = match &self.previous {
            Some(previous) => format!(
                "refreshed the plan; its previous version is in {}",
                quoted(previous)
            ),
            None => "the plan is up to date".to_owned(),
        };
        let conclusion = match self.report.blockers {
            0 => Diagnostic::ok(result),
            _ => Diagnostic::error(format!("{result}. It has {blockers} to fix first")),
        };
        let conclusion = self
            .next
            .iter()
            .fold(conclusion, |text, command| text.line("next", command));
        match self.position.goal {
            Goal::Migrate if self.is_finalized => {
                conclusion.line("revert", format!("`kraft-bridge revert {path}`"))
            }
            Goal::Migrate if self.position.finished > 0 => {
                conclusion.line("roll back", format!("`kraft-bridge rollback {path} --apply`"))
            }
            _ => conclusion,
        }
    }
}

impl fmt::Display for Refreshed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.nodes.is_empty() {
            writeln!(f, "{}", Terminal::stdout().fields(self.nodes.clone()))?;
        }
        for change in &self.changes {
            writeln!(f, "{change}")?;
        }
        write!(f, "{}{}", self.report, self.conclusion())
    }
}
