//! Reads the configuration that nodes run with. Each source supplies what the earlier ones cannot:
//!
//! 1. DescribeConfigs and DescribeLogDirs.
//! 2. The command line and the file of the node's process.
//! 3. For a node that the plan has stopped, the reading from before that stop, with any later edits of its file.
//! 4. The plan's file, which is reported as not checked.

use std::collections::BTreeMap;
use std::fs;

use anyhow::Context;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_migration::finding::{Code, Finding, Severity};
use kraft_bridge_plan::sequencer::{Launch, Restart, Task};
use kraft_bridge_plan::{Node, RunningConfig};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_raft::storage::atomic_file::{self, FileError, if_exists};
use serde::{Deserialize, Serialize};

use crate::admin::{RunningConfigs, running_configs};
use crate::apply::{Driver, files, plain_text, tasks};
use crate::task::{CommandLine, ProcessConfig, Request};

type Processes = BTreeMap<NodeId, Result<ProcessConfig, String>>;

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
}

impl Driver<'_> {
    /// Returns a reading for each restart.
    pub(super) fn read_settings(&mut self, restarts: &[Restart]) -> anyhow::Result<Vec<Reading>> {
        let running = restarts.iter().filter(|restart| !restart.is_interrupted);
        let nodes = running
            .map(|restart| self.node(restart.running.node))
            .collect::<anyhow::Result<Vec<_>>>()?;
        let mut described = self.describe(&nodes);
        let mut processes = Processes::new();
        // A host that is down must not fail the task for the nodes that respond.
        let (mut responding, silent): (Vec<_>, Vec<_>) =
            nodes.into_iter().partition(|node| described[&node.id].is_ok());
        if self.executor.has_manual_tasks() {
            // Each task on another host is work for the operator.
            responding.retain(|node| !described[&node.id].as_ref().is_ok_and(RunningConfig::is_complete));
        }
        for group in [responding, silent].iter().filter(|group| !group.is_empty()) {
            processes.extend(self.read_processes(group, &BTreeMap::new())?);
        }
        let read = |restart: &Restart| {
            let launch = restart.running;
            match described.remove(&launch.node) {
                Some(described) => self.combine(launch, described, processes.remove(&launch.node)),
                None => self.saved(launch),
            }
        };
        let mut readings = restarts.iter().map(read).collect::<anyhow::Result<Vec<_>>>()?;
        self.add_edits(restarts, &mut readings)?;
        for reading in &readings {
            let path = files::settings(self.plan, reading.launch.node);
            atomic_file::replace(&path, &serde_json::to_vec(reading)?)?;
            self.read_nodes.insert(reading.launch.node);
        }
        Ok(readings)
    }

    /// Reads the files of the nodes that an earlier run stopped again, unless a start has replaced them.
    fn add_edits(&mut self, restarts: &[Restart], readings: &mut [Reading]) -> anyhow::Result<()> {
        let last: BTreeMap<NodeId, CommandLine> = (restarts.iter().zip(&*readings))
            .filter(|(restart, reading)| restart.is_interrupted && restart.running == reading.launch)
            .filter_map(|(_, reading)| {
                Some((
                    reading.launch.node,
                    reading.process.as_ref()?.command_line.clone(),
                ))
            })
            .filter(|(id, _)| !self.read_nodes.contains(id))
            .collect();
        if last.is_empty() {
            return Ok(());
        }
        let nodes = last
            .keys()
            .map(|id| self.node(*id))
            .collect::<anyhow::Result<Vec<_>>>()?;
        let mut current = self.read_processes(&nodes, &last)?;
        for reading in readings {
            let id = reading.launch.node;
            match (current.remove(&id), &mut reading.process) {
                (Some(Ok(after)), Some(before)) => {
                    reading.config.apply_edits(&before.settings, &after.settings);
                    *before = after;
                }
                (Some(Err(reason)), _) => {
                    let finding = Code::SettingsNotChecked.at(format!("node {id}"), reason);
                    let impact = "changes since the plan stopped the node are not compared";
                    reading.doubt = Some(finding.with_severity(Severity::Warning).with_advice(impact, ""));
                }
                _ => {}
            }
        }
        Ok(())
    }

    pub(super) fn describe(&self, nodes: &[&Node]) -> RunningConfigs {
        let brokers = nodes
            .iter()
            .filter_map(|node| Some((node.id, node.broker.as_ref()?)));
        let controllers = nodes.iter().filter(|node| node.broker.is_none());
        let controllers = controllers.filter_map(|node| Some((node.id, node.controller.as_ref()?)));
        let [for_brokers, for_controllers] = [self.plan.broker_client(), self.plan.controller_client()]
            .map(|path| ClientConfig::load(&path).map_err(anyhow::Error::from));
        let mut described = running_configs(brokers, for_brokers);
        described.extend(running_configs(controllers, for_controllers));
        described
    }

    fn read_processes(
        &mut self,
        nodes: &[&Node],
        last: &BTreeMap<NodeId, CommandLine>,
    ) -> anyhow::Result<Processes> {
        let plan = self.plan;
        files::recreate(&files::tasks(plan))?;
        let request = |node: &Node| {
            let mut request = Request::new(plan, Task::ReadSettings, node, None)?;
            request.last_command_line = last.get(&node.id).cloned();
            Ok(request)
        };
        Ok(
            match tasks::exchange(plan, &self.executor, nodes, &request, &mut self.console) {
                Ok(responses) => responses
                    .into_iter()
                    .filter_map(|(node, response)| Some((node.id, response.settings?)))
                    .collect(),
                Err(error) => nodes
                    .iter()
                    .map(|node| (node.id, Err(plain_text(&error))))
                    .collect(),
            },
        )
    }

    fn combine(
        &self,
        launch: Launch,
        described: Result<RunningConfig, String>,
        process: Option<Result<ProcessConfig, String>>,
    ) -> anyhow::Result<Reading> {
        let (id, file) = (launch.node, self.file(launch)?);
        let process = process.unwrap_or_else(|| Err("it was not read".to_owned()));
        let on_host = match &process {
            Ok(process) => process.is_modified.then(|| {
                format!(
                    "{} was modified after the start",
                    process.command_line.path.display()
                )
            }),
            Err(reason) => Some(reason.clone()),
        };
        let (config, cause) = match (described, &process) {
            (Ok(mut config), _) => {
                // The comparison reports each hidden key, but it cannot name those that a node does not list.
                let is_blocker = config.is_partial() && process.is_err();
                let cause = (!config.is_complete())
                    .then(|| ("DescribeConfigs hides some values".to_owned(), is_blocker));
                if let Ok(process) = &process {
                    config.complete(&process.settings);
                }
                (config, cause)
            }
            (Err(reason), Ok(process)) => (process.settings.clone(), Some((reason, true))),
            (Err(reason), Err(_)) => (RunningConfig::from_file(&file), Some((reason, true))),
        };
        let doubt = cause.zip(on_host).map(|((cause, is_blocker), on_host)| {
            let problem = format!("node {id}: {cause}; on its host: {on_host}");
            let finding = Code::SettingsNotChecked.at(file.path().display().to_string(), problem);
            if is_blocker {
                finding
            } else {
                let impact =
                    "the hidden values, such as passwords and super users, may differ from the running ones";
                finding.with_severity(Severity::Warning).with_advice(impact, "")
            }
        });
        Ok(Reading {
            launch,
            config,
            process: process.ok(),
            doubt,
        })
    }

    /// Returns the last reading of a node, or its file if it has never been ready.
    fn saved(&self, launch: Launch) -> anyhow::Result<Reading> {
        let path = files::settings(self.plan, launch.node);
        Ok(
            match if_exists(fs::read(&path)).map_err(FileError::at(&path, "read"))? {
                Some(bytes) => serde_json::from_slice(&bytes)
                    .with_context(|| format!("{} is invalid; restore or delete it", path.display()))?,
                None => self.combine(launch, Ok(RunningConfig::from_file(&self.file(launch)?)), None)?,
            },
        )
    }
}
