//! Reads the configuration that nodes run with. Each source supplies what the earlier ones cannot:
//!
//! 1. DescribeConfigs and DescribeLogDirs.
//! 2. The command line and the file of the node's process.
//! 3. For a node that the plan has stopped, the reading from before that stop, with any later edits of its file.
//! 4. The plan's file, which is reported as not checked.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::SystemTime;

use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::PROCESS_ROLES;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_node::task::{Logs, ProcessConfig};
use kraft_bridge_observe::cluster::describe_nodes;
use kraft_bridge_plan::RunningConfig;
use kraft_bridge_plan::sequencer::{Launch, Restart};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_site::local_hosts;
use serde::{Deserialize, Serialize};

use super::{not_checked, processes};
use crate::apply::{Driver, files};

const HIDES_VALUES: &str = "DescribeConfigs hides some values";

/// The configuration of a node, as far as it is known.
#[derive(Serialize, Deserialize)]
pub(super) struct Reading {
    /// The node's last launch at the time of the reading.
    pub(super) launch: Launch,
    pub(super) config: RunningConfig,
    pub(super) process: Option<ProcessConfig>,
    /// The reason why `config` may be wrong.
    #[serde(skip)]
    pub(super) doubt: Option<Finding>,
    /// True if the node is down although the plan has not stopped it, so that `config` is the plan's file.
    #[serde(skip)]
    pub(super) is_assumed: bool,
}

impl Reading {
    /// Combines the sources of a running node's settings. `file` is the plan's file for `launch`.
    fn new(
        launch: Launch,
        file: &Properties,
        described: Result<RunningConfig, String>,
        process: Result<ProcessConfig, String>,
    ) -> Reading {
        let doubt = doubt(launch.node, file, &described, &process);
        let is_assumed = described.is_err() && process.is_err();
        let process = process.ok();
        let config = match (described, &process) {
            (Ok(mut config), Some(process)) => {
                config.complete(&process.settings);
                config
            }
            (Ok(config), None) => config,
            (Err(_), Some(process)) => process.settings.clone(),
            (Err(_), None) => RunningConfig::from_file(file),
        };
        Reading {
            launch,
            config,
            process,
            doubt,
            is_assumed,
        }
    }

    /// Adds the changes that the host of a stopped node shows.
    fn add_edits(&mut self, current: Result<ProcessConfig, String>) {
        let Some(before) = &mut self.process else {
            return;
        };
        let is_kraft =
            |process: &ProcessConfig| process.settings.properties().non_empty(PROCESS_ROLES).is_some();
        let reason = match current {
            Ok(after) if is_kraft(&after) == is_kraft(before) => {
                self.config.apply_edits(&before.settings, &after.settings);
                *before = ProcessConfig {
                    jvm: before.jvm.take(),
                    logs: before.logs.clone(),
                    ..after
                };
                return;
            }
            Ok(after) => format!(
                "{} is for the other mode; stop any process that uses it",
                after.command_line.path.display()
            ),
            Err(reason) => reason,
        };
        let impact = "changes since the plan stopped the node are not compared";
        self.doubt = Some(not_checked(format!("node {}", self.launch.node), reason, impact));
    }
}

/// Returns a finding if neither the node nor its host shows all of its settings.
fn doubt(
    id: NodeId,
    file: &Properties,
    described: &Result<RunningConfig, String>,
    process: &Result<ProcessConfig, String>,
) -> Option<Finding> {
    let on_host = match process {
        Ok(process) if !process.is_modified => return None,
        Ok(process) => format!(
            "{} was modified after the start",
            process.command_line.path.display()
        ),
        Err(reason) => reason.clone(),
    };
    let (cause, is_blocker) = match described {
        Ok(config) if config.is_complete() => return None,
        // Without the process, the comparison reports each hidden key, except those that a node does not list.
        Ok(config) if process.is_err() => (HIDES_VALUES, config.is_partial()),
        Ok(config) => (HIDES_VALUES, config.hides_critical_value()),
        Err(reason) => (reason.as_str(), true),
    };
    let path = file.path().display().to_string();
    let problem = format!("node {id}: {cause}; on its host: {on_host}");
    if is_blocker {
        let mut finding = Code::SettingsNotChecked.at(path, problem);
        if described.is_ok() && process.is_ok() {
            finding.fix = "if the node's files in the plan have the intended passwords and super users, accept this blocker".into();
        }
        return Some(finding);
    }
    let impact = "the hidden values may differ from the running ones";
    Some(not_checked(path, problem, impact))
}

/// Returns the modification time of a file; `None` if it is missing.
pub(super) fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata().and_then(|it| it.modified()).ok()
}

impl Driver<'_> {
    /// Reads the nodes that should be running with `launches`.
    pub(super) fn read_running(&self, launches: &[Launch]) -> anyhow::Result<Vec<Reading>> {
        let mut nodes = self.nodes(launches.iter().map(|launch| launch.node))?;
        let described = describe_nodes(self.plan, &nodes);
        if !self.site.capabilities().runs_remote_tasks {
            // Each task on another host is work for the operator.
            let local = local_hosts(self.plan);
            nodes.retain(|it| {
                local.contains(&*it.host) || !described[&it.id].as_ref().is_ok_and(RunningConfig::is_complete)
            });
        }
        let mut processes = processes::read(self.plan, &*self.site, &nodes, &BTreeMap::new());
        let read = |&launch: &Launch| {
            let mut process = processes
                .remove(&launch.node)
                .unwrap_or_else(|| Err("it was not read".to_owned()));
            if let Ok(process) = &mut process {
                process.is_modified = process.is_modified && !self.is_refreshed(launch, &process.settings)?;
            }
            Ok(Reading::new(
                launch,
                &self.file(launch)?,
                described[&launch.node].clone(),
                process,
            ))
        };
        launches.iter().map(read).collect()
    }

    /// Returns a reading for each restart, and saves it as the record that the node's next start is compared with.
    pub(super) fn read_settings(&mut self, restarts: &[Restart]) -> anyhow::Result<Vec<Reading>> {
        let running = restarts
            .iter()
            .filter(|it| !it.is_interrupted)
            .map(|it| it.running);
        let mut running = self
            .read_running(&Vec::from_iter(running))?
            .into_iter()
            .peekable();
        let read = |restart: &Restart| {
            let reading = running.next_if(|it| it.launch == restart.running);
            reading.map_or_else(|| self.saved(restart.running), Ok)
        };
        let mut readings = restarts.iter().map(read).collect::<anyhow::Result<Vec<_>>>()?;
        self.add_edits(restarts, &mut readings)?;
        for reading in readings.iter_mut().filter(|reading| reading.is_assumed) {
            reading.process = self.last_file(reading.launch)?;
        }
        let unready = self.position()?.down;
        for (restart, reading) in restarts.iter().zip(&readings) {
            let path = self.plan.last_settings(reading.launch.node);
            // A start that has not passed its comparison must not become the reference.
            if restart.is_interrupted || !unready.contains(&reading.launch.node) || !path.exists() {
                files::write_json(&path, reading)?;
            }
            self.read_nodes.insert(reading.launch.node);
        }
        Ok(readings)
    }

    /// Returns true if the file of a node's process has the `settings` that the last refresh has left in the plan.
    /// Its modification is then no reason for doubt.
    fn is_refreshed(&self, launch: Launch, settings: &RunningConfig) -> anyhow::Result<bool> {
        let file = self.file(self.closest(launch, settings)?)?;
        let times = modified(file.path()).zip(modified(&self.plan.replaced(launch.node)));
        Ok(settings.matches(&file) && times.is_some_and(|(edit, refresh)| edit <= refresh))
    }

    /// Reads the files of the nodes that an earlier run stopped again, unless a start has replaced them.
    fn add_edits(&mut self, restarts: &[Restart], readings: &mut [Reading]) -> anyhow::Result<()> {
        let mut last = BTreeMap::new();
        for (restart, reading) in restarts.iter().zip(&*readings) {
            let id = reading.launch.node;
            if let Some(process) = &reading.process
                && restart.is_interrupted
                && restart.running == reading.launch
                && !self.read_nodes.contains(&id)
            {
                last.insert(id, process.command_line.clone());
            }
        }
        let nodes = self.nodes(last.keys().copied())?;
        let mut current = processes::read(self.plan, &*self.site, &nodes, &last);
        for reading in readings {
            if let Some(process) = current.remove(&reading.launch.node) {
                reading.add_edits(process);
            }
        }
        Ok(())
    }

    /// Reads the file in the last known command line of a node that is down; `None` if that fails.
    fn last_file(&mut self, launch: Launch) -> anyhow::Result<Option<ProcessConfig>> {
        let Some(process) = self.saved(launch)?.process else {
            return Ok(None);
        };
        let mut read = processes::read(
            self.plan,
            &*self.site,
            &[self.node(launch.node)?],
            &[(launch.node, process.command_line)].into(),
        );
        let read = read.remove(&launch.node).and_then(Result::ok);
        Ok(read.map(|read| ProcessConfig {
            jvm: process.jvm,
            logs: process.logs,
            ..read
        }))
    }

    /// Returns the logs that a node had before its last stop; `None` if its process was not read.
    pub(in crate::apply) fn recorded_logs(&self, launch: Launch) -> anyhow::Result<Option<Logs>> {
        Ok(self.saved(launch)?.process.map(|it| it.logs))
    }

    /// Returns the last reading of a node, or its file if it has never been ready.
    pub(super) fn saved(&self, launch: Launch) -> anyhow::Result<Reading> {
        match files::read_json(&self.plan.last_settings(launch.node))? {
            Some(reading) => Ok(reading),
            None => Ok(Reading {
                launch,
                config: RunningConfig::from_file(&self.file(launch)?),
                process: None,
                doubt: None,
                is_assumed: false,
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_plan::{Program, Stage};

    use super::*;

    fn process(entries: &[(&str, &str)]) -> Result<ProcessConfig, String> {
        Ok(ProcessConfig {
            logs: Logs::default(),
            jvm: None,
            command_line: serde_json::from_str(r#"{"path": "/file", "overrides": []}"#).unwrap(),
            settings: RunningConfig::from_file(
                &Properties::default().with_overrides(entries.iter().copied()),
            ),
            is_modified: false,
        })
    }

    #[test]
    fn file_of_the_other_mode_is_not_an_edit() {
        let launch = Launch {
            node: NodeId(1),
            program: Program::KafkaOld,
            stage: Stage::Original,
        };
        let mut reading = Reading::new(launch, &Properties::default(), Err(String::new()), process(&[]));

        reading.add_edits(process(&[("super.users", "User:a")]));
        assert!(reading.doubt.is_none());
        reading.add_edits(process(&[("super.users", "User:b"), (PROCESS_ROLES, "broker")]));

        assert_eq!(reading.config.properties().get("super.users"), Some("User:a"));
        assert!(reading.doubt.is_some());
    }
}
