//! The checks that precede a migration.

pub(super) mod certificates;
mod shadow;
mod standbys;
mod text;

use std::cmp::Reverse;
use std::path::PathBuf;

use kraft_bridge_admin::QuorumUri;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_diagnostics::{Acceptance, accept, count_blockers};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::capture::CaptureSummary;
use kraft_bridge_migration::preflight::PreflightReport;
use kraft_bridge_migration::translate::target::Target;
use kraft_bridge_observe::source::Source;
use serde::Serialize;

pub use self::shadow::ShadowStatus;

/// The migration that [`preflight`] checks for.
#[derive(Clone, Debug)]
pub enum MigrationMethod {
    /// An offline migration to a cluster whose oldest Kafka release is this one.
    Offline(Release),
    /// An online migration whose controllers are running but have not started the migration.
    Online {
        /// The controllers. Their metadata log determines the release.
        quorum: QuorumUri,
        /// Kafka client properties file, for a quorum that requires TLS or SASL.
        command_config: Option<PathBuf>,
    },
}

/// Result of [`preflight`]. Serializes as `kraft-bridge preflight --json`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PreflightOutput {
    /// Summary of the read.
    pub source: CaptureSummary,
    /// The oldest Kafka release of the new cluster, such as `3.9`.
    pub release: &'static str,
    /// The `metadata.version` of that release.
    pub metadata_version: &'static str,
    /// Number of blockers that were not accepted.
    pub blockers: usize,
    /// Blockers that `--accept` turned into warnings.
    pub accepted: usize,
    /// The findings, most severe first, and the size of the cluster.
    #[serde(flatten)]
    pub report: PreflightReport,
    /// Status of the controllers; `None` for an offline migration.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shadow: Option<ShadowStatus>,
}

impl PreflightOutput {
    /// Returns true if there are no blockers and, in an online migration, the controllers are ready.
    pub fn is_clear(&self) -> bool {
        self.blockers == 0 && self.shadow.as_ref().is_none_or(|shadow| shadow.is_ready)
    }
}

/// Checks a cluster for migration blockers, treating the `accepted` ones as warnings. Changes nothing.
///
/// # Errors
///
/// Fails if the source or the controllers cannot be read. Blockers are part of the result, not an error.
pub fn preflight(
    source: &Source,
    method: &MigrationMethod,
    accepted: &[Acceptance],
) -> anyhow::Result<PreflightOutput> {
    let captured = source.read()?;
    let (release, shadow) = match method {
        MigrationMethod::Offline(release) => (*release, None),
        MigrationMethod::Online {
            quorum,
            command_config,
        } => {
            let config = ClientConfig::load_or_default(command_config.as_deref(), &source.view)?;
            let shadow = ShadowStatus::query(quorum, &config, &captured.cluster)?;
            (shadow.release, Some(shadow))
        }
    };
    let broker = captured.legacy_broker.as_ref();
    let target = Target {
        release,
        min_insync_replicas: broker.map(|broker| broker.min_insync_replicas),
    };
    let mut report = match shadow {
        Some(_) => {
            let mut report = captured.preflight(&target).for_online_migration();
            let file = broker.map(|broker| &broker.properties);
            report.findings.extend(certificates::check(
                &captured.cluster.brokers,
                file,
                &source.view.route,
            ));
            report
        }
        None => captured.preflight(&target).before_stopping(),
    };
    let found = count_blockers(&report.findings);
    accept(&mut report.findings, accepted);
    report.findings.sort_by_key(|finding| Reverse(finding.severity));
    let blockers = count_blockers(&report.findings);
    Ok(PreflightOutput {
        source: captured.summary,
        release: release.name(),
        metadata_version: target.metadata_version().name(),
        blockers,
        accepted: found - blockers,
        report,
        shadow,
    })
}
