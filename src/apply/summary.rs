//! The last output of `apply`: how the run ended, and the commands that follow.

use std::collections::BTreeSet;
use std::fmt;

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_log_dir::coordinator::STOPPED_GROUPS;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_observe::journal;
use kraft_bridge_plan::sequencer::{Ending, Goal, Position, position};
use kraft_bridge_plan::{Method, Node, Plan, quoted};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::{exact_span, short_list};
use kraft_bridge_site::Deliverables;
use kraft_bridge_terminal::{Diagnostic, Terminal};
use serde::Serialize;

use super::{ApplyOptions, files, pace_arguments, plain_text, record, remedy, revert};
use crate::report::migration::MigrationReport;

/// The warnings that lead to a loss after the migration, unless the operator acts.
const FOLLOW_UPS: [Code; 3] = [
    Code::OffsetsWithFixedExpiry,
    Code::OldFormatCompacted,
    Code::OldReleaseNeeded,
];

/// The result of a run.
#[derive(Debug, Serialize)]
pub(super) struct Summary<'a> {
    ending: &'a Ending,
    #[serde(skip)]
    plan: &'a Plan,
    #[serde(skip)]
    goal: Goal,
    /// The progress according to the journal, at the end of the run.
    #[serde(skip)]
    position: Position,
    #[serde(skip)]
    options: &'a ApplyOptions,
    /// The result of the check for other ZooKeeper sessions; `None` if it did not run.
    #[serde(skip)]
    pub(super) sessions: Option<Code>,
    /// True if clients have stopped, which pauses a migration.
    #[serde(rename = "hasStoppedClients", skip_serializing_if = "std::ops::Not::not")]
    pub(super) has_stopped_clients: bool,
    /// The groups that cannot consume after a revert, because their blockers were accepted.
    #[serde(rename = "stoppedGroups", skip_serializing_if = "BTreeSet::is_empty")]
    stopped_groups: BTreeSet<String>,
    /// The advice for the [`FOLLOW_UPS`] that were reported.
    #[serde(skip)]
    follow_ups: Vec<String>,
    /// The nodes whose files in the plan are not known to equal what they run, once a run has reached its goal.
    #[serde(rename = "nodesWithOtherFiles", skip_serializing_if = "Vec::is_empty")]
    pub(super) other_files: Vec<NodeId>,
    /// The definitions of the nodes, once a run has reached its goal.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) deliverables: Option<Deliverables>,
    /// The migration report, or the reason why it was not written.
    #[serde(skip)]
    report: anyhow::Result<MigrationReport>,
}

impl<'a> Summary<'a> {
    /// Creates the summary of a run that has ended.
    ///
    /// # Errors
    ///
    /// Fails if the journal cannot be read.
    pub(super) fn new(
        ending: &'a Ending,
        plan: &'a Plan,
        goal: Goal,
        options: &'a ApplyOptions,
        report: anyhow::Result<MigrationReport>,
    ) -> anyhow::Result<Summary<'a>> {
        let position = position(&plan.manifest, &journal::read(plan)?)?;
        Ok(Summary {
            ending,
            plan,
            goal,
            position,
            options,
            sessions: None,
            other_files: Vec::new(),
            deliverables: None,
            has_stopped_clients: false,
            stopped_groups: BTreeSet::new(),
            follow_ups: Vec::new(),
            report,
        })
    }

    /// Notes the `findings` that need an action once the run has reached its goal.
    pub(super) fn add_findings(&mut self, findings: &[Finding]) {
        self.follow_ups = follow_ups(findings);
        if matches!(self.ending, Ending::Reverted { .. }) {
            let stopped = findings
                .iter()
                .filter(|finding| STOPPED_GROUPS.contains(&finding.code));
            let groups = stopped.filter_map(|finding| finding.path.strip_prefix("group/"));
            self.stopped_groups.extend(groups.map(str::to_owned));
        }
    }

    /// Returns true if the run has reached its goal. A rollback does that even after a loss, which is no success.
    pub(super) fn is_success(&self) -> bool {
        match self.ending {
            Ending::Paused | Ending::Failed { .. } => false,
            Ending::RolledBack => self.report.as_ref().is_ok_and(|it| !it.has_failed_data_check()),
            _ => true,
        }
    }

    /// Returns the command that repeats this run.
    fn command(&self) -> String {
        command(self.plan, self.goal, self.options)
    }

    fn apply_command(&self) -> String {
        command(self.plan, Goal::Migrate, self.options)
    }

    fn rolled_back(&self) -> Diagnostic {
        let result = "the cluster runs in ZooKeeper mode";
        let diagnostic = match &self.report {
            Ok(report) => report.with_data_check(result, self.has_stopped_clients),
            Err(_) => Diagnostic::error(format!("{result}, but the result of the data check is unknown"))
                .line(
                    "next",
                    format!("fix the report's error below, then run {}", self.command()),
                ),
        };
        diagnostic.line("next", format!("{} starts another attempt", self.apply_command()))
    }

    fn rollback_command(&self) -> String {
        // The interval of a cautious migration must not slow down its rollback.
        let mut pace = self.options.pace.clone();
        pace.awaits_metadata |= self.goal != Goal::RollBack && !pace.interval.is_zero();
        format!("`{}{}`", self.plan.command(Goal::RollBack), pace_arguments(&pace))
    }

    fn revert_command(&self, options: &str) -> String {
        format!("`kraft-bridge revert {}{options}`", quoted(&self.plan.path))
    }

    fn reverted(&self, release: ZkRelease) -> Diagnostic {
        let (plan, manifest) = (self.plan, &self.plan.manifest);
        let names = manifest
            .brokers()
            .map(|node| manifest.revert_stage(release).file_name(node.form));
        let management = self.management(&format!(
            "Kafka {release} and each broker's {}",
            names.unique().join(" or ")
        ));
        let aside = format!(
            "each node has files that were set aside, including the originals of any converted segments. Remove \
             them when you trust the cluster; the node's log in {} names them",
            files::logs(plan).display()
        );
        let services =
            "disable the services of the controllers, and those that start the brokers in KRaft mode";
        let hosts = self.deliverables.as_ref().and_then(|it| it.hosts.as_ref());
        let units = "the units have changed; replace any copies in your configuration management with those on the hosts";
        let next = [management, services.to_owned()].into_iter();
        let result = format!("the cluster runs Kafka {release} in ZooKeeper mode");
        let mut headline = if self.stopped_groups.is_empty() {
            Diagnostic::ok(result)
        } else {
            let groups = short_list(&self.stopped_groups);
            Diagnostic::warning(format!(
                "{result}, but it rejects the clients of these groups: {groups}"
            ))
            .line(
                "next",
                "change those clients as the accepted findings above describe",
            )
        };
        if let Ok(report) = &self.report {
            headline = report.with_data_line(headline);
        }
        headline
            .lines("next", next.filter(|_| self.deliverables.is_none()))
            .lines("next", hosts.map(|_| units))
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

    /// Adds the command that undoes an unfinished revert.
    fn with_undo(&self, diagnostic: Diagnostic) -> Diagnostic {
        match self.position.revert {
            None => diagnostic.line("note", "no broker or controller was changed"),
            Some(_) if self.position.is_start_in_doubt => diagnostic.line(
                "undo",
                format!("unless a broker has run, {}", self.revert_command(" --undo")),
            ),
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
        let zookeeper = match self.sessions {
            Some(Code::ZookeeperSessionsChecked) => {
                "Kafka no longer uses ZooKeeper, and a new check after the last step found no other session"
            }
            Some(Code::ZookeeperInUse) => "other applications still use ZooKeeper; see the warning above",
            _ => "Kafka no longer uses ZooKeeper; whether other applications do was not checked",
        };
        let is_down_twice = self.plan.manifest.hands_over() && self.plan.manifest.brokers().count() == 1;
        let rest = if is_down_twice {
            ", plus the restart for the hand-over"
        } else {
            ""
        };
        let mut diagnostic = Diagnostic::ok(format!(
            "the cluster runs Kafka {release} in KRaft mode, on {controllers} controllers"
        ))
        .lines("downtime", downtime_ms.map(|it| exact_span(it) + rest));
        if let Ok(report) = &self.report {
            diagnostic = report.with_checks(diagnostic);
        }
        let management = self
            .deliverables
            .is_none()
            .then(|| self.management("each node's server file"));
        let monitoring = (!plan.manifest.keeps_controllers).then_some(
            "scrape the controllers with the JMX exporter. Until then, the rules in the plan's alerts.yml report \
             them as down",
        );
        let retention = "keep the plan for as long as you may need `kraft-bridge revert`, then delete it: it contains secrets";
        diagnostic
            .line("note", zookeeper)
            .lines("next", &self.follow_ups)
            .lines("next", management)
            .lines("next", monitoring)
            .line("next", retention)
    }

    /// Recommends the plan's `files` for configuration management, unless a node runs with other settings.
    fn management(&self, files: &str) -> String {
        let directory = self.plan.path.join("nodes");
        if self.other_files.is_empty() {
            return format!(
                "put {files} in {} into your configuration management",
                directory.display()
            );
        }
        format!(
            "do NOT deploy the files in {}: they may differ from what those nodes run; see the warnings above. Take \
             the files from the hosts, or run `kraft-bridge plan --refresh {}`, and then {} to compare them again",
            self.other_files
                .iter()
                .map(|id| quoted(&directory.join(id.to_string())))
                .join(", "),
            quoted(&self.plan.path),
            self.command()
        )
    }

    fn with_deliverables(&self, diagnostic: Diagnostic) -> Diagnostic {
        let Some(files) = &self.deliverables else {
            return diagnostic;
        };
        let hosts = files.hosts.iter().filter(|_| files.findings.is_empty());
        let restored = "the units and files are as before the migration";
        let changed = &format!(
            "put the paths in {} into your configuration management before you resume it",
            files::changed_paths(self.plan).display()
        );
        let edit = "to change a setting, edit server.properties or environment.sh there and restart the service; \
                    these files replace its `environment` and `env_file`";
        let successors = files.hosts.iter().filter(|hosts| hosts.has_node_files()).map(|_| {
            "from now on, /etc/kafka/node-ID.properties for a node's settings, and /etc/default/kafka-node-ID for its JVM"
        });
        diagnostic
            .lines("edit", successors)
            .lines("tools", files.tools.iter().map(|path| quoted(path)))
            .lines("commit", files.public.iter().map(|path| quoted(path)))
            .lines(
                "secret",
                files
                    .secret
                    .iter()
                    .map(|path| format!("keep {}, but do not commit it", quoted(path))),
            )
            .lines("settings", files.settings.iter().map(|path| quoted(path)))
            .lines("note", (!files.settings.is_empty()).then_some(edit))
            .lines("next", files.next.iter())
            .lines("originals", files.originals.iter().map(|path| quoted(path)))
            .lines(
                "hosts",
                hosts.map(|it| if it.is_empty() { restored } else { changed }),
            )
    }

    fn paused(&self) -> Diagnostic {
        let (position, manifest) = (&self.position, &self.plan.manifest);
        let place = match (self.goal, &position.next) {
            (Goal::Revert(_), _) => "the revert is paused",
            (Goal::UndoRevert, _) => "the undo is paused",
            (Goal::RollBack, _) => "the rollback is paused",
            _ if position.is_finalize_in_doubt => "paused while finalizing, which may have succeeded",
            _ if position.is_at_confirmation => "paused at the last point of rollback",
            (_, Some(step)) => &format!("paused at step {}: {step}", position.finished + 1),
            (_, None) => "paused",
        };
        let is_in_dual_write =
            self.goal == Goal::Migrate && position.is_at_confirmation && !position.is_finalize_in_doubt;
        let is_stopped = |id| position.down.contains(id) && !position.unchecked.contains(id);
        let state = match manifest.method {
            _ if manifest.brokers().all(|node| is_stopped(&node.id)) => {
                "; the brokers are stopped, so the cluster is DOWN"
            }
            _ if position.is_at_hand_over => {
                "; the cluster is migrated, but its nodes still start from kraft-bridge's files"
            }
            Method::Online if is_in_dual_write => {
                "; the cluster is in dual write, and can stay there as long as you like"
            }
            _ => "",
        };
        self.with_commands(
            Diagnostic::warning(format!("{place}{state}")),
            "",
            !position.is_past_rollback,
        )
    }

    /// Adds the nodes that are down, and the commands that continue and reverse an unfinished run.
    fn with_commands(&self, diagnostic: Diagnostic, first: &str, can_roll_back: bool) -> Diagnostic {
        let diagnostic = diagnostic.lines("not ready", unready_nodes(self.plan, &self.position));
        let diagnostic = diagnostic.line("continue", format!("{first}{}", self.command()));
        let alternative = "if a node cannot run on its new definition, correct the service or the StatefulSet, or add \
            `--accept hand-over-unavailable` to start all nodes as before";
        let is_in_hand_over = self.position.is_in_hand_over() && !self.position.down.is_empty();
        let diagnostic = diagnostic.lines("hand-over", is_in_hand_over.then_some(alternative));
        let (rollback, revert) = (self.rollback_command(), self.revert_command(""));
        let (label, text) = match (self.goal, self.position.goal) {
            (Goal::Revert(_), _) => return self.with_undo(diagnostic),
            (Goal::UndoRevert, Goal::Revert(_)) => ("abandon", self.revert_command(" --apply")),
            (Goal::UndoRevert, _) => return diagnostic,
            (Goal::RollBack, Goal::Migrate) => (
                "abandon",
                format!("{} continues the migration", self.apply_command()),
            ),
            (Goal::RollBack, _) => (
                "afterwards",
                format!("{} starts another attempt", self.apply_command()),
            ),
            _ if can_roll_back => ("roll back", rollback),
            _ if self.position.is_start_in_doubt => (
                "roll back",
                format!("{rollback} unless a broker has run, and otherwise {revert}"),
            ),
            _ => (
                "roll back",
                format!("no longer possible; {revert} checks a return to ZooKeeper with an outage"),
            ),
        };
        diagnostic.line(label, text)
    }
}

impl fmt::Display for Summary<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let diagnostic = match self.ending {
            Ending::Migrated { downtime_ms } => self.migrated(*downtime_ms),
            Ending::RolledBack => self.rolled_back(),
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
            Ending::Paused if self.has_stopped_clients => self.with_commands(
                Diagnostic::error("paused, because clients have stopped since the restarts"),
                "fix them or accept the findings above, then run ",
                !self.position.is_past_rollback,
            ),
            Ending::Paused => self.paused(),
            Ending::Failed {
                step,
                problem,
                can_roll_back,
                remedies,
            } => {
                write!(f, "\n{}", indented(&problem.to_string()))?;
                let failed = Diagnostic::error(format!("stopped at this step: {step}")).lines(
                    "next",
                    remedy::describe_all(remedies, self.plan, self.goal, self.options),
                );
                self.with_commands(failed, "fix the problem, then run ", *can_roll_back)
            }
        };
        let diagnostic = self.with_deliverables(diagnostic).line(
            "report",
            match &self.report {
                Ok(_) => record::page(self.plan).display().to_string(),
                Err(error) => format!("not written: {}", plain_text(error)),
            },
        );
        write!(f, "\n{}", diagnostic.to_string().trim_end())
    }
}

/// Returns the command that runs `goal` with `options`.
fn command(plan: &Plan, goal: Goal, options: &ApplyOptions) -> String {
    let arguments = match goal {
        Goal::Migrate => options.executor.arguments() + &pace_arguments(&options.pace),
        Goal::RollBack => pace_arguments(&options.pace),
        Goal::Revert(_) | Goal::UndoRevert => String::new(),
    };
    format!("`{}{arguments}`", plan.command(goal))
}

/// Returns the last lines of a run that an error of this host has ended during a restart; `None` if all nodes are ready.
pub(super) fn abandoned_nodes(
    plan: &Plan,
    goal: Goal,
    options: &ApplyOptions,
    position: &Position,
) -> Option<String> {
    let (nodes, command) = (unready_nodes(plan, position)?, command(plan, goal, options));
    Some(format!("not ready: {nodes}\nfix the problem, then run {command}"))
}

/// Lists the nodes whose restarts are incomplete; `None` if there is none.
fn unready_nodes(plan: &Plan, position: &Position) -> Option<String> {
    let describe = |node: &Node| {
        let state = if position.stopped.contains(&node.id) {
            "DOWN until the run continues"
        } else if position.unchecked.contains(&node.id) {
            "started; its checks have not passed"
        } else {
            "may be down"
        };
        format!("node {} on {} ({state})", node.id, node.host)
    };
    let nodes = position.down.iter().filter_map(|id| plan.manifest.node(*id));
    Some(nodes.map(describe).join(", ")).filter(|nodes| !nodes.is_empty())
}

/// Escapes a problem, and indents all but its first line further than a diagnostic's labels. Those lines can be the
/// output of a node or a command, whose layout must survive.
fn indented(problem: &str) -> String {
    let lines = problem.lines().map(|line| Terminal::PLAIN.paragraph(line));
    itertools::join(lines, "    ")
}

/// Returns a line of advice for each of the [`FOLLOW_UPS`] among the `findings`.
fn follow_ups(findings: &[Finding]) -> Vec<String> {
    let is_reported = |code: &Code| findings.iter().any(|finding| finding.code == *code);
    let advice = |code: Code| {
        let summary = code.info().summary;
        format!("{summary}; follow the fix in `kraft-bridge explain {code}` now")
    };
    FOLLOW_UPS.into_iter().filter(is_reported).map(advice).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warning_that_needs_an_action_is_repeated_once() {
        let findings = [
            Code::OffsetsWithFixedExpiry.summary_at("__consumer_offsets-0"),
            Code::ProgramNotChecked.summary_at("node 1"),
            Code::OffsetsWithFixedExpiry.summary_at("__consumer_offsets-1"),
        ];

        let [advice] = &follow_ups(&findings)[..] else {
            panic!("expected one line");
        };

        assert!(advice.contains("`kraft-bridge explain offsets-with-fixed-expiry`"));
    }

    #[test]
    fn further_lines_of_a_problem_are_indented() {
        assert_eq!(
            indented("node 1: failed\nerror: a\n  next: b"),
            "node 1: failed\n    error: a\n      next: b\n"
        );
    }
}
