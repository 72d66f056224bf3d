//! Compares the configuration that each node runs with the files that it will restart with.

mod processes;
mod read;
mod started;

use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::PROCESS_ROLES;
use kraft_bridge_diagnostics::{Code, Finding, Severity, accept, downgrade_blockers};
use kraft_bridge_files::atomic_file;
use kraft_bridge_files::private::FILE_MODE;
use kraft_bridge_node::task::ProcessConfig;
use kraft_bridge_plan::check::{RunningNode, is_retention};
use kraft_bridge_plan::document::Document;
use kraft_bridge_plan::sequencer::{Goal, Launch, Restart};
use kraft_bridge_plan::{ConfirmedResources, Replaced, RunningConfig};
use kraft_bridge_protocol::NodeId;

pub(crate) use self::processes::process_settings;
use self::read::Reading;
use super::Driver;

impl Driver<'_> {
    /// Reports each setting that the restarts would change, and each that is unknown.
    pub(super) fn compare_settings(&mut self, goal: Goal, restarts: &[Restart]) -> anyhow::Result<()> {
        let unready = self.position()?.down;
        for (restart, mut reading) in restarts.iter().zip(self.read_settings(restarts)?) {
            let launch = reading.launch;
            self.align(&mut reading)?;
            let mut findings = self.differences(goal, &restart.next, &reading)?;
            findings.extend(reading.doubt.clone());
            findings.extend(self.start_blockers(restart, &reading)?);
            if goal == Goal::RollBack && unready.contains(&launch.node) && !restart.is_interrupted {
                // What this start has changed can be the reason for the rollback.
                findings
                    .iter_mut()
                    .filter(|it| keeps_data(it))
                    .for_each(|it| it.severity = Severity::Warning);
            }
            if reading.is_assumed {
                findings.extend(self.reduced_since_stop(restart, reading.process.as_ref())?);
            }
            accept(&mut findings, &self.plan.manifest.accepted);
            // `preflight` has reported the changes that the plan itself makes.
            findings.retain(|finding| {
                finding.severity == Severity::Blocker
                    || ![Code::SettingChanged, Code::RetentionReduced].contains(&finding.code)
            });
            let check = format!("settings of node {}", restart.running.node);
            if restart.is_interrupted {
                self.console.note(&findings);
            } else {
                self.console.findings.replace(&check, findings);
            }
            if matches!(goal, Goal::Revert(_)) && !restart.is_interrupted && !self.is_dry_run {
                self.keep_for_undo(&Reading { launch, ..reading })?;
            }
        }
        Ok(())
    }

    /// Returns the nodes whose files in the plan are not known to equal what they run, and reports the reasons.
    pub(super) fn nodes_with_other_files(&mut self) -> anyhow::Result<Vec<NodeId>> {
        let mut position = self.position()?;
        position.running.retain(|id, _| !position.down.contains(id));
        let (mut nodes, mut all) = (Vec::new(), Vec::new());
        for reading in self.read_running(&Vec::from_iter(position.running.into_values()))? {
            let (launch, file) = (reading.launch, self.file(reading.launch)?);
            let changes = RunningNode::new(&self.plan.manifest, launch, &reading.config).overrides(&file);
            let changes = changes
                .into_iter()
                .map(|it| Code::FileNotInEffect.at(it.path, it.problem));
            let mut findings = Vec::from_iter(changes);
            findings.extend(reading.doubt.filter(|it| it.severity == Severity::Blocker));
            downgrade_blockers(&mut findings);
            nodes.extend((!findings.is_empty()).then_some(launch.node));
            all.extend(findings);
        }
        self.console.findings.replace("final files", all);
        self.console.findings.save().map(|()| nodes)
    }

    /// Reports what would keep a node from starting, or from applying its dynamic configs.
    fn start_blockers(&self, restart: &Restart, reading: &Reading) -> anyhow::Result<Vec<Finding>> {
        let node = RunningNode::new(&self.plan.manifest, reading.launch, &reading.config);
        let dynamic = self.observer.dynamic_configs(node.id);
        let dynamic = dynamic.as_ref().unwrap_or(&reading.config.dynamic);
        let mut findings = reading.config.unusable_log_dirs(node.id);
        for &launch in restart.next.iter().filter(|launch| launch.node == node.id) {
            findings.extend(node.rejected_dynamic_configs(
                dynamic,
                &self.file(launch)?,
                self.plan.manifest.release,
            ));
        }
        Ok(findings)
    }

    /// Gives a reading the launch that fits it, and the changes of `plan --refresh`.
    fn align(&self, reading: &mut Reading) -> anyhow::Result<()> {
        reading.launch = self.closest(reading.launch, &reading.config)?;
        let replaced = Replaced::load(self.plan, reading.launch.node)?;
        reading.config = replaced.applied_to(&reading.config, &self.file(reading.launch)?);
        Ok(())
    }

    /// Returns the launch whose file fits a node's settings best. The journal's is wrong if it was derived from the
    /// cluster, or if the node was restarted with another file.
    fn closest(&self, launch: Launch, config: &RunningConfig) -> anyhow::Result<Launch> {
        let manifest = &self.plan.manifest;
        let stages = [launch.stage]
            .into_iter()
            .chain(manifest.stages(self.node(launch.node)?));
        let launches = stages.map(|stage| launch.with_stage(stage, manifest));
        let files = launches
            .map(|it| Ok((it, self.file(it)?)))
            .collect::<anyhow::Result<Vec<_>>>()?;
        Ok(config
            .closest(files.iter().map(|(it, file)| (*it, file)))
            .unwrap_or(launch))
    }

    /// Reports a longer retention in the files that a stopped broker may have run with: the one on its host, and the
    /// one that the plan last started it with. Accepting that its settings are unknown must not cover those.
    fn reduced_since_stop(
        &self,
        restart: &Restart,
        on_host: Option<&ProcessConfig>,
    ) -> anyhow::Result<Vec<Finding>> {
        let copy = self.plan.started_with(restart.running.node);
        let started = copy.exists().then(|| Document::load(&copy)).transpose()?;
        let started = started.map(|file| RunningConfig::from_file(file.values()));
        let mut findings = Vec::new();
        for config in started.iter().chain(on_host.map(|process| &process.settings)) {
            let node = RunningNode::new(&self.plan.manifest, restart.running, config);
            for &launch in restart.next.iter().filter(|launch| launch.node == node.id) {
                findings.extend(node.reduced_retention(&self.file(launch)?));
            }
        }
        for finding in &mut findings {
            finding.fix =
                "to keep the longer retention, run `kraft-bridge plan --refresh PLAN --broker-config FILE` \
                           with a copy of the broker's file"
                    .into();
        }
        Ok(findings)
    }

    fn differences(&self, goal: Goal, next: &[Launch], reading: &Reading) -> anyhow::Result<Vec<Finding>> {
        let manifest = &self.plan.manifest;
        let node = RunningNode::new(manifest, reading.launch, &reading.config);
        let planned = Some(self.file(reading.launch)?).filter(|_| goal == Goal::Migrate);
        let mut findings = Vec::new();
        for &launch in next {
            let release = launch.program.newest_release(manifest);
            findings.extend(node.compare(&self.file(launch)?, release, planned.as_ref()));
        }
        if let Some(&first) = next.first().filter(|launch| launch.node == node.id) {
            let mut edits = self.lost_edits(goal, reading, first)?;
            edits.retain(|edit| findings.iter().all(|other| other.key() != edit.key()));
            findings.extend(edits);
        }
        Ok(findings)
    }

    /// Reports the edits that `next` would undo although they have no effect now, or in the next mode.
    fn lost_edits(&self, goal: Goal, reading: &Reading, next: Launch) -> anyhow::Result<Vec<Finding>> {
        let node = RunningNode::new(&self.plan.manifest, reading.launch, &reading.config);
        let mut edits = Vec::new();
        // A revert keeps the running values for its undo.
        if !matches!(goal, Goal::Revert(_)) {
            edits = node.ineffective_edits(&self.file(reading.launch)?);
        }
        if let Some(process) = reading
            .process
            .as_ref()
            .filter(|process| process.is_modified && !reading.is_assumed)
        {
            let (path, file) = (&process.command_line.path, process.settings.properties());
            edits.extend(
                reading
                    .config
                    .edits_on_host(node.id, path, &file, Some(&self.file(next)?)),
            );
        }
        Ok(edits)
    }

    /// Writes the running values into the node's KRaft-mode file, which `revert --undo` starts it with.
    fn keep_for_undo(&mut self, reading: &Reading) -> anyhow::Result<()> {
        let mut document = self.document(reading.launch)?;
        let path = document.values().path().to_owned();
        let own = ConfirmedResources::new(&self.plan.view, [document.values()]);
        self.console
            .note(&own.findings(reading.launch.node, &reading.config, document.values()));
        let changes = own
            .filter(&reading.config)
            .update(&mut document, reading.launch.node);
        if !changes.is_empty() && reading.config.properties().non_empty(PROCESS_ROLES).is_some() {
            atomic_file::replace_with_mode(&path, &document.to_bytes(), FILE_MODE)?;
            let impact = "this file now has the running value, for `revert --undo`";
            self.console.note(&Vec::from_iter(
                changes.into_iter().map(|change| change.with_advice(impact, "")),
            ));
        }
        Ok(())
    }

    /// Reads the file of a launch. Its config providers stay unresolved, because they refer to another host.
    pub(super) fn file(&self, launch: Launch) -> anyhow::Result<Properties> {
        Ok(self.document(launch)?.values().clone())
    }

    fn document(&self, launch: Launch) -> anyhow::Result<Document> {
        let path = self.plan.config(self.node(launch.node)?, launch.stage);
        Ok(Document::load(&path)?)
    }
}

/// Returns a `settings-not-checked` finding that does not block.
fn not_checked(path: String, problem: String, impact: &'static str) -> Finding {
    let finding = Code::SettingsNotChecked.at(path, problem);
    finding.with_severity(Severity::Warning).with_advice(impact, "")
}

/// Returns true for a changed or unknown setting with which no broker deletes data.
fn keeps_data(finding: &Finding) -> bool {
    match finding.code {
        Code::RestartChangesSetting => finding.impact != Code::RetentionReduced.info().impact,
        Code::SettingsNotChecked => !finding.key().is_some_and(is_retention),
        _ => false,
    }
}
