//! The work of each task on a broker, a controller or a combined node.

use std::fmt::Display;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::ensure;
use kraft_bridge_config::{KafkaConfig, Properties, View};
use kraft_bridge_diagnostics::{Code, Finding, InPlan, Severity, accept, count_blockers};
use kraft_bridge_log_dir::listing::BrokerListing;
use kraft_bridge_log_dir::revert::marker;
use kraft_bridge_log_dir::{JOURNAL, log_dir_paths};
use kraft_bridge_migration::config::encoder_secrets;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::check::on_host;
use kraft_bridge_plan::{Method, Node, Plan, Stage, Upgrade};
use kraft_bridge_raft::format::FormatError;
use kraft_bridge_terminal::{FindingsText, needs_review};
use serde::{Deserialize, Serialize};

use super::inputs::{encoder_secrets_file, unresolved, voter_configs};
use super::{Notes, Recorded, directories, process};
use crate::migrate::{MigrateOptions, migrate_in_plan};
use crate::prepare_broker::{PrepareMode, undo_prepare};

/// The problem of a task whose findings include a blocker.
pub const BLOCKED: &str = "blockers were found; see the errors above";

/// The state of a node before the migration.
#[derive(Default, Serialize, Deserialize)]
pub struct Checked {
    /// The log directories that belong to root, or will when they are created.
    pub owned_by_root: Vec<PathBuf>,
    /// True if a dedicated controller's directory is already formatted for it.
    pub is_formatted: bool,
    /// True if a broker has the marker of a revert.
    pub is_reverted: bool,
    /// For a controller: the address that its listener binds, or the reason why it cannot listen.
    pub listener: Option<Result<SocketAddr, String>>,
    /// Offline, for a broker: the samples of its segments, which shorten [`Prepare`](super::Prepare).
    pub samples: Option<String>,
    /// The segments; `None` for a controller, or if a finding reports that they were not listed.
    pub segments: Option<BrokerListing>,
}

/// The result of preparing a node for each of its roles.
#[derive(Serialize, Deserialize)]
pub struct Prepared {
    /// The data of a broker.
    pub broker: Option<Recorded>,
    /// The digest of the records that were written for a controller.
    pub digest: Option<String>,
}

/// Runs tasks for one node, on its host.
pub(super) struct Runner<'a> {
    pub(super) plan: &'a Plan,
    pub(super) node: &'a Node,
    pub(super) notes: Notes,
}

impl Runner<'_> {
    pub(super) fn check(&mut self) -> anyhow::Result<Checked> {
        let mut checked = Checked::default();
        let config = self.load(Stage::Final)?;
        let mut findings = on_host(&config);
        if self.plan.manifest.method == Method::Online {
            findings.extend(on_host(&self.load(self.first_kraft_stage())?));
        }
        self.require_no_blockers(findings)?;
        checked.listener = self.check_addresses()?;
        if self.node.broker.is_some() {
            checked.is_reverted = log_dir_paths(&config).iter().any(|it| marker::find(it).is_some());
            checked.samples = self.check_before_kraft(Stage::Final, PrepareMode::Preview)?;
            checked.segments = self.list_segments()?;
        } else if directories::is_formatted(&config, &self.plan.manifest.cluster_id)? {
            process::require_stopped(&config, Duration::ZERO)?;
            checked.is_formatted = true;
        } else {
            directories::require_unused(&config)?;
        }
        checked.owned_by_root = directories::check_access(&config, rustix::process::geteuid())?;
        if self.node.controller.is_some() && self.plan.manifest.method == Method::Offline {
            let is_occupied =
                |error: &anyhow::Error| matches!(error.downcast_ref(), Some(FormatError::Occupied { .. }));
            match self.migrate(true) {
                // This follows the checks of the metadata, and `Prepare` sets the earlier log aside.
                Err(error) if checked.is_formatted && is_occupied(&error) => {}
                result => drop(result?),
            }
        }
        self.defer_voter_check();
        Ok(checked)
    }

    /// Drops the finding that the metadata log was not written yet. `CheckPrepared` checks the voter.
    fn defer_voter_check(&mut self) {
        self.notes
            .findings
            .retain(|finding| finding.code != Code::VoterNotChecked);
    }

    pub(super) fn recheck(&mut self) -> anyhow::Result<()> {
        let config = self.load(Stage::Final)?;
        self.require_no_blockers(on_host(&config))?;
        directories::check_access(&config, rustix::process::geteuid())?;
        match (self.plan.manifest.method, self.node.broker.is_some()) {
            (Method::Online, true) => self.check_sampled(Stage::Final, PrepareMode::Online).map(drop),
            // `CheckPrepared` reads the directories just before the start.
            (Method::Offline, true) => self.check_addresses().map(drop),
            (_, false) => Ok(()),
        }
    }

    pub(super) fn prepare(&mut self, samples: Option<String>) -> anyhow::Result<Prepared> {
        let (mut broker, mut digest) = (None, None);
        // The broker comes first, so that its undo journal has the original meta.properties.
        if self.node.broker.is_some() {
            broker = Some(self.prepare_and_record(samples)?);
        }
        if self.node.controller.is_some() {
            self.clear_controller(&self.load(Stage::Final)?)?;
            digest = self.migrate(false)?;
        }
        self.defer_voter_check();
        Ok(Prepared { broker, digest })
    }

    /// Writes the metadata log, and returns the digest of its records.
    fn migrate(&mut self, dry_run: bool) -> anyhow::Result<Option<String>> {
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
        let source = Source {
            password_encoder: encoder_secrets::encoder(&unresolved(&encoder_secrets_file(self.plan))?),
            ..self.source()
        };
        let mut output = migrate_in_plan(&source, own, &options)?;
        output.findings.retain(|finding| {
            finding.severity == Severity::Blocker || finding.code.info().in_plan != InPlan::Expected
        });
        self.require_no_blockers(output.findings)?;
        Ok(output.records.map(|records| records.digest))
    }

    pub(super) fn undo(&mut self) -> anyhow::Result<()> {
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

    /// Removes what an earlier `Prepare` or `Format` of this node wrote.
    pub(super) fn clear_controller(&mut self, config: &KafkaConfig) -> anyhow::Result<()> {
        if self.node.broker.is_some() {
            return directories::remove_unused_metadata_log(config, &self.plan.manifest.cluster_id);
        }
        for path in directories::set_aside_controller(config, &self.plan.manifest.cluster_id)? {
            self.log(&format!("moved the controller's files to {}\n", path.display()));
        }
        Ok(())
    }

    /// Adds the text of a result to the node's log.
    pub(super) fn log(&mut self, output: &impl Display) {
        self.notes.log += &output.to_string();
    }

    pub(super) fn require_no_blockers(&mut self, mut findings: Vec<Finding>) -> anyhow::Result<()> {
        findings.sort();
        findings.dedup();
        accept(&mut findings, &self.plan.manifest.accepted);
        self.report(findings)
    }

    /// Adds the findings to the response, and fails if one is a blocker.
    pub(super) fn report(&mut self, mut findings: Vec<Finding>) -> anyhow::Result<()> {
        let blockers = count_blockers(&findings);
        self.log(&FindingsText::for_run(&findings));
        // Preflight reports those that are not the principal of a node.
        findings.retain(|finding| finding.code != Code::SuperUsersAdded);
        self.notes
            .findings
            .extend(findings.into_iter().filter(needs_review));
        ensure!(blockers == 0, BLOCKED);
        Ok(())
    }

    /// Returns the first stage in which the node runs in KRaft mode.
    pub(super) fn first_kraft_stage(&self) -> Stage {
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
            ..Source::new(self.plan.capture().to_string_lossy(), &View::LOCAL)
        }
    }

    pub(super) fn config(&self, stage: Stage) -> PathBuf {
        self.plan.config(self.node, stage)
    }

    pub(super) fn load(&self, stage: Stage) -> anyhow::Result<KafkaConfig> {
        let jaas = self.plan.existing_zookeeper_jaas();
        let properties = Properties::load(&self.config(stage), &View::LOCAL)?.with_jaas_file(jaas.as_deref());
        Ok(KafkaConfig::decode(properties)?)
    }
}
