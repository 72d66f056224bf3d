//! Controllers that keep a copy of a cluster in step, and wait to take it over while it runs.

use std::fmt;

use anyhow::{Context, ensure};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationRequest};
use serde::Serialize;

use crate::client::{QuorumUri, ask_migration};
use crate::config::ClientConfig;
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
        cluster_id: Option<&str>,
    ) -> anyhow::Result<Shadow> {
        let log = Kraft::open(Source::quorum(quorum, config, cluster_id)?, cluster_id)?;
        let told = ask_migration(quorum, config, &OnlineMigrationRequest::default())?;
        ensure!(
            told.phase == MigrationPhase::PreMigration,
            "{quorum} waits to take no cluster over, its state is {}: see `kraft-bridge status`",
            told.phase.name()
        );
        let level = log.wanted().replay.image().features.metadata_version();
        let release = level.and_then(Release::of_level);
        Ok(Shadow {
            release: release
                .with_context(|| format!("the log of {quorum} names no release yet: ask again"))?,
            is_ready: told.shadows,
            waits_for: told.obstacles,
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
