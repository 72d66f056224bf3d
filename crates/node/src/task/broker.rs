//! The tasks on a broker's directories.

use std::mem;

use anyhow::ensure;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_health::BrokerLogs;
use kraft_bridge_log_dir::listing::{BrokerListing, list_segments};
use kraft_bridge_log_dir::log_ends::{LogEnd, read_log_ends};
use kraft_bridge_log_dir::recovery::{find_unclosed, force_recovery, is_marked_clean};
use kraft_bridge_log_dir::{SegmentSamples, read_logs};
use kraft_bridge_plan::{Method, Stage};
use kraft_bridge_protocol::text::counted;
use serde::{Deserialize, Serialize};

use super::process;
use super::runner::Runner;
use crate::prepare_broker::{FormatCheck, PrepareMode, PrepareOutput, prepare_broker};

/// The blockers that a replica can cause if it has changed since the capture.
const CHANGED_REPLICAS: [Code; 5] = [
    Code::DuplicateReplicaDirectory,
    Code::MalformedPartitionMetadata,
    Code::OnlyReplicaMissing,
    Code::ReplicaInSyncMissing,
    Code::TopicIdDiffers,
];

/// The warnings that a replica causes if it was created since the capture.
const NEW_REPLICAS: [Code; 2] = [Code::NotAReplica, Code::TopicUnknown];

/// The data of a stopped broker, for the data check.
#[derive(Serialize, Deserialize)]
pub struct Recorded {
    /// The content of its offsets file.
    pub offsets: String,
    /// Its segments; `None` if a finding reports that they were not listed.
    pub segments: Option<BrokerListing>,
}

impl Runner<'_> {
    pub(super) fn read_coordinators(&self) -> anyhow::Result<BrokerLogs> {
        Ok(read_logs(&self.load(Stage::Final)?.log_dirs, false)?)
    }

    pub(super) fn read_producers(&self) -> anyhow::Result<BrokerLogs> {
        Ok(read_logs(&self.load(Stage::Final)?.log_dirs, true)?)
    }

    pub(super) fn is_marked_clean(&self) -> anyhow::Result<bool> {
        let log_dirs = self.load(Stage::Final)?.log_dirs;
        Ok(log_dirs.iter().all(|directory| is_marked_clean(directory)))
    }

    pub(super) fn read_log_ends(&self) -> anyhow::Result<Vec<LogEnd>> {
        Ok(read_log_ends(&self.load(Stage::Final)?.log_dirs)?)
    }

    pub(super) fn force_recovery(&mut self) -> anyhow::Result<()> {
        let config = self.load(Stage::Final)?;
        for directory in &config.log_dirs {
            if let Some(replica) = find_unclosed(directory)? {
                process::require_stopped(&config, process::EXIT_TIMEOUT)?;
                force_recovery(directory)?;
                let problem = format!(
                    "the last start of broker {} has not closed {replica}",
                    self.node.id
                );
                self.report(vec![Code::RecoveryForced.at_file(directory, problem)])?;
            }
        }
        Ok(())
    }

    pub(super) fn check_kraft(&mut self) -> anyhow::Result<()> {
        self.check_before_kraft(self.first_kraft_stage(), PrepareMode::Online)
            .map(drop)
    }

    /// Checks a running broker that has yet to start in KRaft mode.
    pub(super) fn check_before_kraft(
        &mut self,
        stage: Stage,
        mode: PrepareMode,
    ) -> anyhow::Result<Option<String>> {
        let manifest = &self.plan.manifest;
        if manifest.upgrades_in_dual_write && manifest.release.is_at_least_4() {
            return self
                .prepare_broker(stage, mode, FormatCheck::Strict)
                .map(|_| None);
        }
        self.check_sampled(stage, mode)
    }

    /// Checks a running broker. Before an outage, returns the samples of its segments.
    pub(super) fn check_sampled(
        &mut self,
        stage: Stage,
        mode: PrepareMode,
    ) -> anyhow::Result<Option<String>> {
        let mut samples = SegmentSamples::default();
        let is_offline = self.plan.manifest.method == Method::Offline;
        if is_offline {
            samples.read_groups(&self.load(stage)?.log_dirs)?;
        }
        self.prepare_broker(stage, mode, FormatCheck::Sampled(&mut samples))?;
        Ok(is_offline.then(|| serde_json::to_string(&samples)).transpose()?)
    }

    /// Prepares a stopped broker, and records its data.
    pub(super) fn prepare_and_record(&mut self, samples: Option<String>) -> anyhow::Result<Recorded> {
        // Without valid samples, all segments are read again.
        let mut samples: SegmentSamples =
            serde_json::from_str(&samples.unwrap_or_default()).unwrap_or_default();
        let output = self.prepare_broker(
            Stage::Final,
            PrepareMode::Apply,
            FormatCheck::Sampled(&mut samples),
        )?;
        let offsets = output.into_offsets(&self.config(Stage::Final), &samples)?;
        let replicas = counted(offsets.replicas.len(), "replica", "replicas");
        self.log(&format!("recorded the offsets of {replicas}\n"));
        let (offsets, segments) = (serde_json::to_string_pretty(&offsets)?, self.list_segments()?);
        Ok(Recorded { offsets, segments })
    }

    /// Returns the broker's segments, or reports why they will not be checked.
    pub(super) fn list_segments(&mut self) -> anyhow::Result<Option<BrokerListing>> {
        let listing = list_segments(&self.load(Stage::Final)?.log_dirs);
        if let Err(error) = &listing {
            let problem = format!("the segments could not be listed: {error}");
            self.report(vec![
                Code::DataNotChecked.at(format!("broker {}", self.node.id), problem),
            ])?;
        }
        Ok(listing.ok())
    }

    /// Runs `prepare-broker` with the file of `stage`, and moves its findings to the response.
    pub(super) fn prepare_broker(
        &mut self,
        stage: Stage,
        mode: PrepareMode,
        formats: FormatCheck<'_>,
    ) -> anyhow::Result<PrepareOutput> {
        let release = (stage == Stage::Final).then_some(self.plan.manifest.release);
        let accepted = &self.plan.manifest.accepted;
        let mut output = prepare_broker(
            &self.config(stage),
            &self.source(),
            release,
            accepted,
            self.plan.manifest.method,
            mode,
            formats,
        )?;
        if mode == PrepareMode::Preview {
            // The brokers run at this step, even if a left-over metadata log resembles an online migration.
            output.plan.findings.retain(|it| it.code != Code::BrokersRunning);
        }
        if matches!(mode, PrepareMode::Preview | PrepareMode::Online) {
            let may_be_outdated = |it: &mut Finding| match it.severity {
                Severity::Blocker => CHANGED_REPLICAS.contains(&it.code),
                _ => NEW_REPLICAS.contains(&it.code),
            };
            self.notes
                .unconfirmed
                .extend(output.plan.findings.extract_if(.., may_be_outdated));
        }
        self.report(mem::take(&mut output.plan.findings))?;
        // A broker that was added since has nothing to prepare. Missing replicas are findings.
        let is_new = output
            .plan
            .directories
            .iter()
            .all(|directory| directory.replicas == 0);
        ensure!(
            !output.failed_check || is_new,
            "the broker is not prepared, because its directories have changed; do not start it in KRaft mode. \
             Restore them, or roll back"
        );
        Ok(output)
    }
}
