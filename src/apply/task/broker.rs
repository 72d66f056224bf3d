//! The tasks on a broker's directories.

use std::mem;

use anyhow::ensure;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_log_dir::SegmentSamples;
use kraft_bridge_log_dir::listing::list_segments;
use kraft_bridge_node::prepare_broker::{FormatCheck, PrepareMode, PrepareOutput, prepare_broker};
use kraft_bridge_plan::{Method, Stage};
use kraft_bridge_protocol::text::counted;
use kraft_bridge_terminal::error_message;

use super::runner::Runner;
use crate::apply::files;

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

impl Runner<'_> {
    /// Checks a running broker that has yet to start in KRaft mode.
    pub(super) fn check_before_kraft(&mut self, stage: Stage, mode: PrepareMode) -> anyhow::Result<()> {
        let manifest = &self.plan.manifest;
        if manifest.upgrades_in_dual_write && manifest.release.is_at_least_4() {
            return self.prepare_broker(stage, mode, FormatCheck::Strict).map(drop);
        }
        self.check_sampled(stage, mode)
    }

    /// Checks a running broker. Before an outage, the response gets the samples of its segments.
    pub(super) fn check_sampled(&mut self, stage: Stage, mode: PrepareMode) -> anyhow::Result<()> {
        let mut samples = SegmentSamples::default();
        self.prepare_broker(stage, mode, FormatCheck::Sampled(&mut samples))?;
        if self.plan.manifest.method == Method::Offline {
            self.response.samples = Some(serde_json::to_string(&samples)?);
        }
        Ok(())
    }

    /// Prepares a stopped broker, and adds its offsets to the response.
    pub(super) fn prepare_and_record(&mut self) -> anyhow::Result<()> {
        // Without valid samples, all segments are read again.
        let known = files::read_json(&files::samples(self.plan, self.node));
        let mut samples: SegmentSamples = known.ok().flatten().unwrap_or_default();
        let output = self.prepare_broker(
            Stage::Final,
            PrepareMode::Apply,
            FormatCheck::Sampled(&mut samples),
        )?;
        let offsets = output.into_offsets(&self.config(Stage::Final), &samples)?;
        let replicas = counted(offsets.replicas.len(), "replica", "replicas");
        self.log(&format!("recorded the offsets of {replicas}\n"));
        self.response.offsets = Some(serde_json::to_string_pretty(&offsets)?);
        Ok(())
    }

    /// Adds the broker's segments to the response, or the reason why they will not be checked.
    pub(super) fn list_segments(&mut self) {
        match self
            .load(Stage::Final)
            .and_then(|config| Ok(list_segments(&config.log_dirs)?))
        {
            Ok(listing) => self.response.segments = Some(listing),
            Err(error) => {
                let problem = format!("the segments could not be listed: {}", error_message(&error));
                self.response
                    .findings
                    .push(Code::DataNotChecked.at(format!("broker {}", self.node.id), problem));
            }
        }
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
            self.response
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
