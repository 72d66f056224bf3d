//! Checks controllers in the shadow phase: they keep a copy of the metadata in sync while ZooKeeper is still
//! the source of truth.

use anyhow::{Context, bail};
use kraft_bridge_admin::{QuorumUri, describe_quorum, send_to_leader};
use kraft_bridge_config::ClientConfig;
use kraft_bridge_diagnostics::Blocker;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::online::status::format_ids;
use kraft_bridge_migration::parity::KraftSource;
use kraft_bridge_observe::metadata::KraftMetadata;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationRequest};
use kraft_bridge_protocol::text::shell_quoted;
use serde::Serialize;

use super::standbys::wrong_chroots;

/// Status of the controllers in the shadow phase.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ShadowStatus {
    /// Release of their metadata log.
    #[serde(skip)]
    pub release: Release,
    /// True if the copy is in sync and the controllers wait only for the brokers.
    pub is_ready: bool,
    /// The conditions that the controllers are waiting for.
    pub waiting_for: Vec<String>,
}

impl ShadowStatus {
    /// Queries the controllers.
    ///
    /// # Errors
    ///
    /// Fails if they are unreachable, belong to another cluster, or are not in the shadow phase.
    pub(super) fn query(
        quorum: &QuorumUri,
        config: &ClientConfig,
        cluster: &LegacyCluster,
    ) -> anyhow::Result<ShadowStatus> {
        let cluster_id = cluster.cluster_id.as_deref();
        let log = KraftMetadata::from_quorum(quorum, config, cluster_id)?;
        let status = describe_quorum(quorum, config)?;
        let response = send_to_leader(&status, quorum, config, &OnlineMigrationRequest::default())?;
        if let Some(reason) = wrong_phase(response.phase) {
            bail!(
                "preflight --target does not apply to {quorum}: {reason}; run `kraft-bridge status {}`",
                shell_quoted(&quorum.to_string())
            );
        }
        let level = log.wanted().replay.image().features.metadata_version();
        let release = level.and_then(Release::for_metadata_version);
        let in_source: Vec<NodeId> = cluster.brokers.keys().copied().collect();
        let mismatch =
            mismatch(&in_source, &response.live_zookeeper_brokers).filter(|_| response.is_shadowing);
        let mut problems = wrong_chroots(&status, config)?;
        problems.extend(mismatch);
        let is_ready = response.is_shadowing && problems.is_empty();
        problems.extend(
            response
                .blockers
                .iter()
                .map(|sent| Blocker::from(sent).to_string()),
        );
        Ok(ShadowStatus {
            release: release.with_context(|| {
                format!("the metadata log of {quorum} has no metadata.version yet; try again")
            })?,
            is_ready,
            waiting_for: problems,
        })
    }
}

/// Returns why there is nothing to check in a phase; `None` in the shadow phase.
const fn wrong_phase(phase: MigrationPhase) -> Option<&'static str> {
    match phase {
        MigrationPhase::PreMigration => None,
        MigrationPhase::None => Some("these controllers are not running an online migration"),
        MigrationPhase::Migration => Some("the migration has already started"),
        MigrationPhase::PostMigration => Some("the migration is already finalized"),
        MigrationPhase::RollingBack => Some("the migration is being rolled back"),
        MigrationPhase::RolledBack => Some("the migration was rolled back"),
    }
}

/// Describes a difference between the live brokers in the source and those that the active controller finds
/// in its ZooKeeper.
///
/// A copy of the cluster's znodes, in another chroot or ensemble, has the right cluster id, but no broker
/// registers there.
fn mismatch(in_source: &[NodeId], at_controller: &[NodeId]) -> Option<String> {
    (in_source != at_controller).then(|| {
        format!(
            "the live brokers in --from ({}) are not those in the active controller's ZooKeeper ({}); \
             unless a broker has just started or stopped, set zookeeper.connect in the controllers' \
             configuration files to the brokers' value, including the chroot",
            format_ids(in_source),
            format_ids(at_controller)
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copy_of_the_znodes_without_live_brokers_is_a_mismatch() {
        let brokers = [NodeId(1), NodeId(2)];
        assert_eq!(mismatch(&brokers, &brokers), None);
        let text = mismatch(&brokers, &[]).unwrap();
        assert!(
            text.contains("--from (1, 2)") && text.contains("ZooKeeper (none)"),
            "{text}"
        );
    }

    #[test]
    fn dual_write_is_reported_as_a_started_migration() {
        assert_eq!(wrong_phase(MigrationPhase::PreMigration), None);
        assert_eq!(
            wrong_phase(MigrationPhase::Migration),
            Some("the migration has already started")
        );
    }
}
