//! The work of each task on a broker, a controller or a combined node.

use std::fmt::Display;
use std::net::TcpListener;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use kraft_bridge_config::{KafkaConfig, Properties};
use kraft_bridge_diagnostics::{Code, Finding, InPlan, Severity, accept, count_blockers};
use kraft_bridge_log_dir::{JOURNAL, log_dir_paths, read_logs};
use kraft_bridge_node::migrate::{MigrateOptions, migrate_in_plan};
use kraft_bridge_node::prepare_broker::{PrepareMode, undo_prepare};
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::check::on_host;
use kraft_bridge_plan::sequencer::{Remedy, Task};
use kraft_bridge_plan::{Method, Node, Plan, Stage, Upgrade};
use kraft_bridge_raft::format::FormatError;
use kraft_bridge_terminal::{FindingsText, error_message, needs_review};

use super::inputs::voter_configs;
use super::{Request, Response, directories, process, start};

/// Runs tasks for one node, on its host.
pub(super) struct Runner<'a> {
    pub(super) plan: &'a Plan,
    pub(super) node: &'a Node,
    pub(super) response: Response,
}

impl Runner<'_> {
    /// Runs the task, and adds its output to the response.
    pub(super) fn run(&mut self, request: &Request) -> anyhow::Result<()> {
        let task = request.task;
        match task {
            Task::Check => self.check().map(|()| self.defer_voter_check()),
            Task::Recheck => self.recheck(),
            Task::Prepare => self.prepare().map(|()| self.defer_voter_check()),
            Task::CheckRestart if start::has_run_in_kraft_mode(&self.load(Stage::Final)?)? => Ok(()),
            Task::CheckPrepared | Task::CheckRestart => self.check_prepared(),
            Task::CheckUnstarted => self.check_unstarted(),
            Task::ReadCoordinators | Task::ReadProducers => {
                let config = self.load(Stage::Final)?;
                self.response.logs = Some(read_logs(&config.log_dirs, task == Task::ReadProducers)?);
                Ok(())
            }
            Task::Format => self.format(),
            Task::Join => self.join(request.may_format),
            Task::CheckKraft => self.check_before_kraft(self.first_kraft_stage(), PrepareMode::Online),
            Task::Undo => self.undo(),
            Task::ReadSettings => {
                let settings = self.read_settings(request.last_command_line.clone());
                self.response.settings = Some(settings.map_err(|error| error_message(&error)));
                Ok(())
            }
            Task::FindProcess => self.find_process(),
            Task::Revert(task) => self.revert(task, request.revert.context("the request has no release")?),
            Task::ListSegments => Ok(()),
        }?;
        if task.row().lists_segments && self.node.broker.is_some() {
            self.list_segments();
        }
        Ok(())
    }

    fn check(&mut self) -> anyhow::Result<()> {
        let config = self.load(Stage::Final)?;
        let mut findings = on_host(&config);
        if self.plan.manifest.method == Method::Online {
            findings.extend(on_host(&self.load(self.first_kraft_stage())?));
        }
        self.require_no_blockers(findings)?;
        self.check_controller_port()?;
        if self.node.broker.is_some() {
            self.check_before_kraft(Stage::Final, PrepareMode::Preview)?;
        } else if directories::is_formatted(&config, &self.plan.manifest.cluster_id)? {
            process::require_stopped(&config, Duration::ZERO)?;
            self.response.is_formatted = true;
        } else {
            directories::require_unused(&config)?;
        }
        self.response.owned_by_root = directories::check_access(&config, rustix::process::geteuid())?;
        if self.node.controller.is_some() && self.plan.manifest.method == Method::Offline {
            let is_occupied =
                |error: &anyhow::Error| matches!(error.downcast_ref(), Some(FormatError::Occupied { .. }));
            match self.migrate(true) {
                // This follows the checks of the metadata, and `Prepare` sets the earlier log aside.
                Err(error) if self.response.is_formatted && is_occupied(&error) => {}
                result => result?,
            }
        }
        Ok(())
    }

    /// Drops the finding that the metadata log was not written yet. [`Task::CheckPrepared`] checks the voter.
    fn defer_voter_check(&mut self) {
        self.response
            .findings
            .retain(|finding| finding.code != Code::VoterNotChecked);
    }

    fn recheck(&mut self) -> anyhow::Result<()> {
        let config = self.load(Stage::Final)?;
        self.require_no_blockers(on_host(&config))?;
        directories::check_access(&config, rustix::process::geteuid())?;
        match (self.plan.manifest.method, self.node.broker.is_some()) {
            (Method::Online, true) => self.check_sampled(Stage::Final, PrepareMode::Online),
            // `CheckPrepared` reads the directories just before the start.
            (Method::Offline, true) => self.check_controller_port(),
            (_, false) => Ok(()),
        }
    }

    /// Fails if the controller's port is taken. Other errors are expected if NAT maps its address to this host.
    fn check_controller_port(&self) -> anyhow::Result<()> {
        let Some(endpoint) = &self.node.controller else {
            return Ok(());
        };
        let bound = TcpListener::bind((endpoint.host.as_str(), endpoint.port));
        ensure!(
            !bound.is_err_and(|error| error.kind() == std::io::ErrorKind::AddrInUse),
            "{endpoint} is in use; stop the process that listens there, or plan with another --controller port"
        );
        Ok(())
    }

    fn prepare(&mut self) -> anyhow::Result<()> {
        // The broker comes first, so that its undo journal has the original meta.properties.
        if self.node.broker.is_some() {
            self.prepare_and_record()?;
        }
        if self.node.controller.is_some() {
            self.clear_controller(&self.load(Stage::Final)?)?;
            self.migrate(false)?;
        }
        Ok(())
    }

    fn migrate(&mut self, dry_run: bool) -> anyhow::Result<()> {
        let own = self.config(Stage::Final);
        let mut options = MigrateOptions {
            release: self.plan.manifest.release,
            accepted: self.plan.manifest.accepted.clone(),
            dry_run,
            other_voters: voter_configs(self.plan).filter(|file| *file != own).collect(),
        };
        if dry_run {
            options.accepted.push(Code::BrokersRunning.name().parse()?);
        }
        let mut output = migrate_in_plan(&self.source(), own, &options)?;
        output.findings.retain(|finding| {
            finding.severity == Severity::Blocker || finding.code.info().in_plan != InPlan::Expected
        });
        self.require_no_blockers(output.findings)?;
        self.response.digest = output.records.map(|records| records.digest);
        Ok(())
    }

    fn undo(&mut self) -> anyhow::Result<()> {
        let config = self.load(self.first_kraft_stage())?;
        match (self.plan.manifest.method, self.node.broker.is_some()) {
            (Method::Online, true) => {
                let manifest = &self.plan.manifest;
                directories::restore_zookeeper_mode(&config, &manifest.cluster_id)?;
                if matches!(manifest.upgrade, Upgrade::Reversible | Upgrade::Permanent) {
                    directories::set_aside_strays(&config, &manifest.cluster_id)?;
                }
            }
            (Method::Offline, true)
                if log_dir_paths(&config)
                    .iter()
                    .any(|path| path.join(JOURNAL).exists()) =>
            {
                self.log(&undo_prepare(&self.config(Stage::Final))?);
            }
            _ => {}
        }
        match self.node.controller {
            Some(_) => self.clear_controller(&config),
            None => Ok(()),
        }
    }

    fn find_process(&mut self) -> anyhow::Result<()> {
        let (is_running, text) = process::status(&self.load(Stage::Final)?)?;
        self.response.is_running = Some(is_running);
        self.response.log += &format!("{text}\n");
        Ok(())
    }

    /// Removes what an earlier `Prepare` or `Format` of this node wrote.
    pub(super) fn clear_controller(&mut self, config: &KafkaConfig) -> anyhow::Result<()> {
        if self.node.broker.is_some() {
            return directories::remove_unused_metadata_log(config, &self.plan.manifest.cluster_id);
        }
        for path in directories::set_aside_controller(config, &self.plan.manifest.cluster_id)? {
            self.response.log += &format!("moved the controller's files to {}\n", path.display());
        }
        Ok(())
    }

    /// Adds the text of a result to the node's log.
    pub(super) fn log(&mut self, output: &impl Display) {
        self.response.log += &output.to_string();
    }

    pub(super) fn require_no_blockers(&mut self, mut findings: Vec<Finding>) -> anyhow::Result<()> {
        findings.sort();
        findings.dedup();
        accept(&mut findings, &self.plan.manifest.accepted);
        self.report(findings)
    }

    /// Fails with the findings if one is a blocker, and otherwise adds them to the response.
    pub(super) fn report(&mut self, mut findings: Vec<Finding>) -> anyhow::Result<()> {
        self.response
            .remedies
            .extend(findings.iter().filter_map(Remedy::for_finding));
        if let Some(problem) = blocker_report(&findings) {
            bail!(problem);
        }
        self.log(&FindingsText::for_run(&findings));
        // Preflight reports those that are not the principal of a node.
        findings.retain(|finding| finding.code != Code::SuperUsersAdded);
        self.response
            .findings
            .extend(findings.into_iter().filter(needs_review));
        Ok(())
    }

    /// Returns the first stage in which the node runs in KRaft mode.
    fn first_kraft_stage(&self) -> Stage {
        match (self.plan.manifest.method, self.node.broker.is_some()) {
            (Method::Online, false) => Stage::Migration,
            _ => self.plan.manifest.kraft_stage(),
        }
    }

    /// Returns the capture in the request.
    pub(super) fn source(&self) -> Source {
        Source {
            old_config: Some(match self.node.broker {
                Some(_) => self.config(Stage::Original),
                None => self.plan.old_config(),
            }),
            ..Source::new(self.plan.capture().to_string_lossy())
        }
    }

    pub(super) fn config(&self, stage: Stage) -> PathBuf {
        self.plan.config(self.node, stage)
    }

    pub(super) fn load(&self, stage: Stage) -> anyhow::Result<KafkaConfig> {
        let jaas = self.plan.existing_zookeeper_jaas();
        let properties = Properties::load(&self.config(stage))?.with_jaas_file(jaas.as_deref());
        Ok(KafkaConfig::decode(properties)?)
    }
}

/// Returns the problem of a task with these findings; `None` if there is no blocker.
pub(crate) fn blocker_report(findings: &[Finding]) -> Option<String> {
    (count_blockers(findings) > 0)
        .then(|| format!("blockers were found:\n{}", FindingsText::for_run(findings)))
}
