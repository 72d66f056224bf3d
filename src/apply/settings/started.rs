//! Compares the nodes that have started with their records from before the stop.

use std::time::Duration;

use kraft_bridge_diagnostics::{Code, Finding, Severity, accept};
use kraft_bridge_network::clock::pause;
use kraft_bridge_observe::cluster::describe_nodes;
use kraft_bridge_plan::check::RunningNode;
use kraft_bridge_plan::sequencer::{Goal, Harm, Launch, Next, Scope};
use kraft_bridge_plan::{Program, Replaced, RunningConfig};
use kraft_bridge_protocol::NodeId;

use super::not_checked;
use super::read::{Reading, modified};
use crate::apply::Driver;

/// The time in which a broker applies a dynamic config that was changed during the check.
const PROPAGATION_DELAY: Duration = Duration::from_secs(1);

type Changes = Vec<(NodeId, Finding)>;

impl Driver<'_> {
    /// Reports the brokers that retain less than before. It needs no node task, which can take many seconds.
    pub(in crate::apply) fn check_retention(
        &mut self,
        goal: Goal,
        launches: &[Launch],
    ) -> anyhow::Result<Next> {
        self.report_changes(goal, |driver| {
            let described = describe_nodes(driver.plan, &driver.nodes(launches.iter().map(|it| it.node))?);
            let mut changes = Changes::new();
            for &launch in launches {
                // `check_started` repeats the request, and reports its failure.
                if let Ok(config) = &described[&launch.node] {
                    let findings = driver.changed_settings(goal, launch, config)?.into_iter();
                    changes.extend(
                        findings
                            .filter(|it| it.code == Code::RetentionShortened)
                            .map(|it| (launch.node, it)),
                    );
                }
            }
            Ok(changes)
        })
    }

    /// Reports each difference in the nodes' settings, log directories and processes that the plan has not announced.
    pub(in crate::apply) fn check_started(
        &mut self,
        goal: Goal,
        launches: &[Launch],
    ) -> anyhow::Result<Next> {
        self.report_changes(goal, |driver| {
            let mut changes = Changes::new();
            for now in driver.read_running(launches)? {
                let id = now.launch.node;
                let mut findings = driver.changed_settings(goal, now.launch, &now.config)?;
                findings.extend(now.config.unusable_log_dirs(id));
                findings.extend(driver.changed_process(&now)?);
                let impact = "the node may have started with other settings than its file has";
                findings.extend(now.doubt.map(|it| not_checked(it.path, it.problem, impact)));
                changes.extend(findings.into_iter().map(|it| (id, it)));
            }
            Ok(changes)
        })
    }

    /// Reports the changes that `find` returns. A blocker must persist, and a rollback accepts all that destroy no data.
    fn report_changes(
        &mut self,
        goal: Goal,
        find: impl Fn(&Self) -> anyhow::Result<Changes>,
    ) -> anyhow::Result<Next> {
        let classify = |mut changes: Changes| {
            for (_, finding) in &mut changes {
                if goal == Goal::RollBack && finding.code != Code::RetentionShortened {
                    finding.severity = finding.severity.min(Severity::Warning);
                }
                accept(std::slice::from_mut(finding), &self.plan.manifest.accepted);
            }
            changes
        };
        let mut changes = classify(find(self)?);
        if changes.iter().any(|(_, it)| it.severity == Severity::Blocker) {
            pause(PROPAGATION_DELAY);
            self.observer.observe(Scope::Nodes);
            let repeated = classify(find(self)?);
            // A node that has stopped responding refutes nothing.
            if !repeated.iter().any(|(_, it)| it.code.info().is_inconclusive) {
                changes = repeated;
            }
        }
        let is_harmful =
            |it: &Finding| it.code == Code::RetentionShortened && it.severity == Severity::Blocker;
        let mut harmful = Vec::from_iter(changes.iter().filter(|(_, it)| is_harmful(it)).map(|(id, _)| *id));
        harmful.dedup();
        self.console
            .findings
            .add(None, changes.into_iter().map(|(_, it)| it));
        self.conclude_start(harmful, Harm::ShorterRetention)
    }

    /// Compares a node's record with its file, and that file and the dynamic configs with the settings in effect.
    fn changed_settings(
        &self,
        goal: Goal,
        launch: Launch,
        config: &RunningConfig,
    ) -> anyhow::Result<Vec<Finding>> {
        let (manifest, file) = (&self.plan.manifest, self.file(launch)?);
        let config = Replaced::load(self.plan, launch.node)?.applied_to(config, &file);
        let node = RunningNode::new(manifest, launch, &config);
        let mut findings = node.overrides(&file);
        if self.node(node.id)?.broker.is_none() {
            return Ok(findings);
        }
        let mut before = self.saved(launch)?;
        findings.extend(node.changed_references(&before.config, &file));
        let dynamic = self.observer.dynamic_configs(node.id);
        findings.extend(node.dropped_dynamic_configs(
            dynamic.as_ref().unwrap_or(&config.dynamic),
            &before.config,
            &file,
        ));

        // The next comparison has passed with the record, or was accepted, unless the file was edited since.
        if modified(file.path()) < modified(&self.plan.last_settings(node.id)) {
            return Ok(findings);
        }
        self.align(&mut before)?;
        before.config.dynamic.extend(config.dynamic.clone());
        let mut edits = self.differences(goal, &[launch], &before)?;
        accept(&mut edits, &manifest.accepted);
        edits.retain(|it| it.severity == Severity::Blocker && it.code != Code::SettingsNotChecked);
        let recorded = RunningNode::new(manifest, before.launch, &before.config);
        findings.extend(edits.iter().map(|it| recorded.as_changed(it, &file)));
        Ok(findings)
    }

    fn changed_process(&self, now: &Reading) -> anyhow::Result<Vec<Finding>> {
        let (id, before) = (now.launch.node, self.saved(now.launch)?);
        let problem = match [&before, now].map(|it| it.process.as_ref()?.jvm.as_ref()) {
            [Some(old), Some(new)] => return Ok(old.compare(new, id, self.site.capabilities().keeps_files)),
            _ if now.launch.program == Program::KraftBridge => return Ok(Vec::new()),
            // It is the controller's first start with Apache Kafka.
            [None, _] if self.node(id)?.broker.is_none() => return Ok(Vec::new()),
            [None, _] => "its process was not read before the stop",
            [_, None] => "its process could not be read",
        };
        Ok(vec![Code::ProcessNotChecked.at(format!("node {id}"), problem)])
    }
}
