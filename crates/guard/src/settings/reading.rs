//! The configuration that a node runs with. Each source supplies what the earlier ones cannot:
//!
//! 1. DescribeConfigs and DescribeLogDirs.
//! 2. The command line and the file of the node's process.
//! 3. For a node that the plan has stopped, the reading from before that stop, with any later edits of its file.
//! 4. The plan's file, which is reported as not checked.

use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::PROCESS_ROLES;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_node::task::ProcessConfig;
use kraft_bridge_plan::RunningConfig;
use kraft_bridge_plan::sequencer::Launch;
use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

const HIDES_VALUES: &str = "DescribeConfigs hides some values";

/// The configuration of a node, as far as it is known.
#[derive(Serialize, Deserialize)]
pub(crate) struct Reading {
    /// The node's last launch at the time of the reading.
    pub(crate) launch: Launch,
    pub(crate) config: RunningConfig,
    pub(crate) process: Option<ProcessConfig>,
    /// The reason why `config` may be wrong.
    #[serde(skip)]
    pub(crate) doubt: Option<Finding>,
    /// True if the node is down although the plan has not stopped it, so that `config` is the plan's file.
    #[serde(skip)]
    pub(crate) is_assumed: bool,
}

impl Reading {
    /// Returns the reading of a node that has never been ready, for which the plan's `file` stands in.
    pub(crate) fn of_file(launch: Launch, file: &Properties) -> Reading {
        Reading {
            launch,
            config: RunningConfig::from_file(file),
            process: None,
            doubt: None,
            is_assumed: false,
        }
    }

    /// Combines the sources of a running node's settings. `file` is the plan's file for `launch`.
    pub(super) fn new(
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
    pub(super) fn add_edits(&mut self, current: Result<ProcessConfig, String>) {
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

/// Returns a `settings-not-checked` finding that does not block.
pub(super) fn not_checked(path: String, problem: String, impact: &'static str) -> Finding {
    let finding = Code::SettingsNotChecked.at(path, problem);
    finding.with_severity(Severity::Warning).with_advice(impact, "")
}

#[cfg(test)]
mod tests {
    use kraft_bridge_node::task::Logs;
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
