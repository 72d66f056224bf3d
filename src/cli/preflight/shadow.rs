//! Controllers that keep a copy of a cluster in step, and wait to take it over while it runs.

use std::fmt;

use anyhow::{Context, bail};
use kraft_bridge_config::ClientConfig;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::online::status::list;
use kraft_bridge_migration::parity::KraftSource;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationRequest};
use serde::Serialize;

use super::standbys::wrong_chroots;
use crate::admin::{QuorumUri, ask_leader, describe_quorum};
use crate::verify::{Kraft, Source};

/// What they say.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Shadow {
    /// Whose records their log takes.
    #[serde(skip)]
    pub(super) release: Release,
    /// Whether they keep it in step, and wait for nothing but brokers.
    pub(super) is_ready: bool,
    waits_for: Vec<String>,
}

impl Shadow {
    /// Asks them.
    ///
    /// # Errors
    ///
    /// When they cannot be asked, are of another cluster, or wait for no migration.
    pub(super) fn ask(
        quorum: &QuorumUri,
        config: &ClientConfig,
        cluster: &LegacyCluster,
    ) -> anyhow::Result<Shadow> {
        let cluster_id = cluster.cluster_id.as_deref();
        let log = Kraft::open(Source::quorum(quorum, config, cluster_id)?, cluster_id)?;
        let status = describe_quorum(quorum, config)?;
        let told = ask_leader(&status, quorum, config, &OnlineMigrationRequest::default())?;
        if let Some(reason) = wrong_phase(told.phase) {
            bail!(
                "preflight --with does not apply to {quorum} (state {}): {reason}; run `kraft-bridge status {quorum}`",
                told.phase.name()
            );
        }
        let level = log.wanted().replay.image().features.metadata_version();
        let release = level.and_then(Release::of_level);
        let in_source: Vec<NodeId> = cluster.brokers.keys().copied().collect();
        let mismatch = mismatch(&in_source, &told.live_zookeeper_brokers).filter(|_| told.shadows);
        let mut problems = wrong_chroots(&status, config)?;
        problems.extend(mismatch);
        Ok(Shadow {
            release: release
                .with_context(|| format!("the log of {quorum} names no release yet: ask again"))?,
            is_ready: told.shadows && problems.is_empty(),
            waits_for: problems.into_iter().chain(told.obstacles).collect(),
        })
    }

    /// Says what they wait for, and what is next with so many blockers.
    pub(super) fn conclude(&self, f: &mut fmt::Formatter<'_>, blockers: usize) -> fmt::Result {
        for awaited in &self.waits_for {
            writeln!(f, "the controllers wait: {awaited}")?;
        }
        let conclusion = match (blockers, self.is_ready) {
            (0, true) => {
                "nothing but the brokers is waited for; next: verify, then restart them in migration mode"
            }
            (0, false) if self.waits_for.is_empty() => {
                "the controllers are still reading ZooKeeper; next: preflight again"
            }
            _ => {
                "the controllers cannot take the cluster over as it is; next: mend that, then preflight again"
            }
        };
        writeln!(f, "{conclusion}")
    }
}

/// Returns why there is nothing to check in a phase; `None` in the shadow phase.
const fn wrong_phase(phase: MigrationPhase) -> Option<&'static str> {
    match phase {
        MigrationPhase::PreMigration => None,
        MigrationPhase::None => Some("these controllers are not running an online migration"),
        MigrationPhase::Migration => Some("the migration has already started"),
        MigrationPhase::PostMigration => Some("the migration is already finalized"),
        MigrationPhase::GoingBack => Some("the migration is being rolled back"),
        MigrationPhase::GoneBack => Some("the migration was rolled back"),
    }
}

/// Describes a difference between the live brokers in the source and those that the active controller finds in its ZooKeeper.
///
/// A copy of the cluster's znodes, in another chroot or ensemble, has the right cluster id, but no broker registers there.
fn mismatch(in_source: &[NodeId], at_controller: &[NodeId]) -> Option<String> {
    (in_source != at_controller).then(|| {
        format!(
            "the live brokers in --from ({}) are not those in the active controller's ZooKeeper ({}); unless a broker has just \
             started or stopped, set zookeeper.connect in the controllers' configuration files to the brokers' value, including \
             the chroot",
            list(in_source),
            list(at_controller)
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
