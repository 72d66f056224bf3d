//! Checks of a broker around its first start in KRaft mode, which is the point of no return of an offline migration.

use std::time::Duration;

use anyhow::ensure;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_diagnostics::Code;
use kraft_bridge_log_dir::listing::BrokerListing;
use kraft_bridge_log_dir::revert::is_unfinished;
use kraft_bridge_log_dir::{LogDir, log_dir_paths, ran_in_kraft_mode};
use kraft_bridge_plan::Stage;
use kraft_bridge_raft::storage::meta_properties::MetaProperties;

use super::runner::Runner;
use super::{directories, process};
use crate::broker::broker_node;
use crate::prepare_broker::{FormatCheck, PrepareMode};

impl Runner<'_> {
    pub(super) fn check_and_list(&mut self) -> anyhow::Result<Option<BrokerListing>> {
        self.check_prepared().and_then(|()| self.list_segments())
    }

    pub(super) fn check_restart(&mut self) -> anyhow::Result<()> {
        let has_started = has_run_in_kraft_mode(&self.load(Stage::Final)?)?;
        if has_started {
            Ok(())
        } else {
            self.check_prepared()
        }
    }

    /// Fails unless the broker is prepared. Without a capture, it checks `meta.properties`, which is written last.
    fn check_prepared(&mut self) -> anyhow::Result<()> {
        if self.plan.capture().exists() {
            return self
                .prepare_broker(Stage::Final, PrepareMode::Check, FormatCheck::Skipped)
                .map(drop);
        }
        let config = self.load(Stage::Final)?;
        let identities = directories::identities(&config, &self.plan.manifest.cluster_id)?;
        for path in log_dir_paths(&config) {
            ensure!(
                identities
                    .iter()
                    .any(|(found, identity)| *found == path && identity.version == 1),
                "{} is not prepared for KRaft mode, and neither the capture nor ZooKeeper is available; mount its \
                 disk, or restore PLAN/state or ZooKeeper. Format a new broker with kafka-storage.sh",
                path.display()
            );
        }
        let problem =
            "the replicas were not checked: the capture is missing, and ZooKeeper cannot replace it";
        self.require_no_blockers(vec![Code::StateMissing.at_file(&self.plan.capture(), problem)])
    }

    /// Fails unless the broker can still be rolled back.
    pub(super) fn check_unstarted(&self) -> anyhow::Result<()> {
        let config = self.load(Stage::Final)?;
        // A process could fetch the metadata after the scan, so it is looked for first. It is reported last, because
        // stopping a broker that has run would not allow a rollback.
        let stopped = process::require_stopped(&config, Duration::ZERO);
        ensure!(
            !has_run_in_kraft_mode(&config)?,
            "the broker has run in KRaft mode, so a rollback could lose messages; continue with `kraft-bridge apply \
             PLAN`, or return to ZooKeeper with `kraft-bridge revert PLAN`"
        );
        stopped
    }
}

/// Returns true if a broker has received metadata in KRaft mode, or if a combined node has joined the quorum.
///
/// # Errors
///
/// Fails if a directory cannot be read, or if a revert has converted it.
fn has_run_in_kraft_mode(config: &KafkaConfig) -> anyhow::Result<bool> {
    let (node, directories) = (broker_node(config), directories::scan(config)?);
    ensure!(
        !is_unfinished(&directories)?,
        "an unfinished revert has converted the broker's directories; continue with `kraft-bridge revert PLAN \
         --apply`. If PLAN/state was lost, first run `kraft-bridge step revert-broker --undo --config FILE` on \
         each broker, with its KRaft-mode file"
    );
    if directories
        .iter()
        .any(|it| it.is_metadata && it.journal.is_some())
    {
        return Ok(directories.iter().any(|it| ran_in_kraft_mode(it, node)));
    }
    // The broker was never prepared: it was added later, or was migrated in another way.
    let mut logs = directories.iter().filter_map(|it| it.metadata_partition.as_ref());
    let has_metadata = logs.any(|log| log.has_records || (!node.is_controller && log.has_metadata()));
    // A rolled-back online migration can also leave a metadata log.
    Ok(has_metadata && !directories.iter().any(has_stopped_in_zookeeper_mode))
}

fn has_stopped_in_zookeeper_mode(directory: &LogDir) -> bool {
    let identity = directory.meta_properties.as_deref().map(MetaProperties::decode);
    matches!(identity, Some(Ok(MetaProperties { version: 0, .. })))
        && directory.clean_shutdown.is_some()
        && directory.broker_epoch() == -1
}
