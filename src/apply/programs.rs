//! Checks that the programs of the remaining steps can start.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::anyhow;
use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding, accept};
use kraft_bridge_guard::settings::plan_file;
use kraft_bridge_plan::check::RunningNode;
use kraft_bridge_plan::sequencer::{Goal, Launch, Position, Programs};
use kraft_bridge_plan::{Method, Node, Program, RunningConfig};
use kraft_bridge_protocol::text::short_list;

use super::{Driver, plain_text};

/// The name under which the findings are saved.
const CHECK: &str = "programs";

impl Driver<'_> {
    /// Installs all programs of the nodes, because a task needs a controller's user and directories.
    pub(super) fn install_nodes(&self, nodes: &[&Node]) -> anyhow::Result<()> {
        let launches = nodes.iter().flat_map(|node| self.plan.manifest.launches(node));
        self.install(&Vec::from_iter(launches))
    }

    fn install(&self, launches: &[Launch]) -> anyhow::Result<()> {
        if self.is_dry_run {
            return Ok(());
        }
        self.site.install(&self.services(launches)?)
    }

    /// Returns true if a node has the program of `launch` once those of `required` are installed.
    fn is_installed(&self, launch: Launch, required: &[Launch]) -> bool {
        let is_same = |other: &Launch| (other.node, other.program) == (launch.node, launch.program);
        launch.program == Program::KafkaOld
            || !self.site.capabilities().installs_programs
            || (!self.is_dry_run && required.iter().any(is_same))
    }

    /// Reports the selected nodes that run, but whose hosts would start something else, such as after a reboot.
    pub(super) fn check_next_starts(&mut self, is_selected: impl Fn(&Node) -> bool) -> anyhow::Result<()> {
        let Position { running, down, .. } = self.position()?;
        let launches = running.into_values().filter(|launch| {
            !down.contains(&launch.node) && self.plan.manifest.node(launch.node).is_some_and(&is_selected)
        });
        let mut findings = self
            .site
            .check_next_starts(&self.services(&launches.collect_vec())?, self.is_dry_run);
        accept(&mut findings, &self.plan.manifest.accepted);
        self.console.findings.replace("next starts", findings);
        Ok(())
    }

    /// Fails if a required program cannot start. Reports the other failures, start commands that shorten retention,
    /// files that Kafka rejects, and what the executor cannot check.
    pub(super) fn check_programs(&mut self, programs: &Programs) -> anyhow::Result<()> {
        let position = self.position()?;
        // With `--yes`, this run's check just before the outage still applies, and another would prolong it.
        let is_in_outage = self.plan.manifest.method == Method::Offline && self.options.is_confirmed;
        let is_last_chance = (position.is_at_confirmation && !is_in_outage)
            || position.revert.is_some_and(|it| it.has_written);
        let mut findings = self.site.findings(is_last_chance)?;
        accept(&mut findings, &self.plan.manifest.accepted);
        // Plans have saved the site's findings under this name.
        self.console.findings.replace("containers", findings);
        // The other goals write the files of each node again.
        if self.goal == Goal::Migrate && !is_in_outage {
            self.check_next_starts(|_| true)?;
        }
        let [required, fallback, files] =
            &[&programs.required, &programs.fallback, &programs.files].map(|launches| {
                Vec::from_iter(launches.iter().copied().filter(|launch| self.exists(launch.node)))
            });
        self.console.findings.replace(CHECK, Vec::<Finding>::new());
        let mut findings = Vec::new();
        // One call suffices unless it fails, and each one adds to an outage.
        let launches = [required.as_slice(), fallback].concat();
        let mut outputs = self.site.check(&self.services(&launches)?);
        if let Err(error) = &outputs
            && !fallback.is_empty()
        {
            let mut names = fallback.iter().map(|launch| launch.program).sorted().dedup();
            let problem = plain_text(error).split_whitespace().join(" ");
            findings.push(Code::FallbackCannotStart.at(names.join(", "), problem));
            outputs = self.site.check(&self.services(required)?);
        }
        let outputs = outputs
            .and_then(|outputs| self.install(required).map(|()| outputs))
            .map_err(|error| {
                let problem = plain_text(&error);
                anyhow!(
                    "a program that the remaining steps need cannot start; install or repair it:\n{problem}"
                )
            })?;
        for (&launch, command) in required.iter().zip(&outputs) {
            let unknown = RunningConfig::default();
            let node = RunningNode::new(&self.plan.manifest, launch, &unknown);
            findings.extend(node.shortened_retention(
                &plan_file(self.plan, launch)?,
                command.as_deref().unwrap_or_default(),
            ));
        }
        findings.extend(not_checked(&launches, &outputs));
        let files = files
            .iter()
            .copied()
            .filter(|launch| self.is_installed(*launch, required));
        findings.extend(self.validate_files(&files.collect_vec())?);
        accept(&mut findings, &self.plan.manifest.accepted);
        self.console.findings.replace(CHECK, findings);
        Ok(())
    }
}

/// Returns a finding for each program that the executor did not check.
fn not_checked(launches: &[Launch], outputs: &[Option<String>]) -> impl Iterator<Item = Finding> {
    let mut nodes = BTreeMap::<_, BTreeSet<_>>::new();
    for (launch, _) in launches
        .iter()
        .zip(outputs)
        .filter(|(_, output)| output.is_none())
    {
        nodes.entry(launch.program).or_default().insert(launch.node);
    }
    nodes.into_iter().map(|(program, nodes)| {
        let noun = if nodes.len() == 1 { "node" } else { "nodes" };
        Code::ProgramNotChecked.summary_at(format!("{program} on {noun} {}", short_list(nodes)))
    })
}
