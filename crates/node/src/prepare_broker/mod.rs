//! Prepares a broker's log directories for KRaft mode.

mod phase;
mod text;
mod voter;

use std::path::Path;

use anyhow::{Context, ensure};
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_diagnostics::{Acceptance, Code, Finding, Severity, accept};
use kraft_bridge_files::user::act_as_owner;
use kraft_bridge_log_dir::coordinator::Leftovers;
use kraft_bridge_log_dir::old_formats::{self, LOG_CLEANUP_POLICY};
use kraft_bridge_log_dir::revert::marker;
use kraft_bridge_log_dir::{
    BrokerOffsets, Disk, ExpectedState, LogDir, PreparePlan, SegmentSamples, UndoPlan, lock, log_dir_paths,
    ownership, probe_locks, require_zookeeper_mode,
};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::config::OnlineMigrationConfig;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::preflight::{deletion_markers, missing_cluster_id, persistent_znodes};
use kraft_bridge_migration::translate::ids;
use kraft_bridge_observe::report_time;
use kraft_bridge_observe::source::{CapturedCluster, Source};
use kraft_bridge_plan::{Method, check};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::{counted, short_list};
use kraft_bridge_raft::storage::file_names::META_PROPERTIES;
use serde::Serialize;

use self::phase::Phase;
use super::broker::{broker_node, scan};

/// The purpose of a call of [`prepare_broker`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PrepareMode {
    /// Lists the changes.
    Preview,
    /// Requires that no change remains.
    Check,
    /// Requires that an online migration has reached dual write.
    Online,
    /// Makes the changes unless there are blockers. No other mode writes.
    Apply,
}

/// The extent of the search for old message formats, and for the records that an earlier revert has left.
#[derive(Debug)]
pub enum FormatCheck<'a> {
    /// None, because the warnings were reported when the stopped broker was prepared.
    Skipped,
    /// The start of each segment. The samples that are missing or out of date are read and added.
    Sampled(&'a mut SegmentSamples),
    /// Also every batch of the compacted topics, where an old format is a blocker.
    Strict,
}

/// The result of [`prepare_broker`].
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PrepareOutput {
    node_id: NodeId,
    cluster_id: String,
    applied: bool,
    /// True for a preview while the broker runs.
    cluster_is_running: bool,
    /// True once an online migration has reached dual write, so that no `--apply` follows.
    dual_write: bool,
    /// True if `--check` found changes that have not been applied.
    #[serde(skip)]
    pub failed_check: bool,
    /// The changes and the findings.
    #[serde(flatten)]
    pub plan: PreparePlan,
    /// The directories before any change.
    #[serde(skip)]
    scanned: Vec<LogDir>,
}

impl PrepareOutput {
    /// Returns the offsets of the broker with the file `config`, after [`PrepareMode::Apply`].
    ///
    /// # Errors
    ///
    /// Fails if the broker is running or has run in KRaft mode, or if a file cannot be read.
    pub(crate) fn into_offsets(
        self,
        config: &Path,
        samples: &SegmentSamples,
    ) -> anyhow::Result<BrokerOffsets> {
        let mut directories = self.scanned;
        let mut steps = self
            .plan
            .directories
            .iter()
            .flat_map(|directory| &directory.steps);
        if steps.any(|step| step.file != META_PROPERTIES) {
            (_, directories) = load(config)?;
            drop(scan(&mut directories, false)?);
        }
        directories.iter().try_for_each(require_zookeeper_mode)?;
        let offsets = BrokerOffsets::read(
            self.node_id,
            Some(self.cluster_id),
            report_time()?,
            &directories,
            samples,
        )?;
        probe_locks(&mut directories)?;
        require_stopped(&directories)?;
        Ok(offsets)
    }
}

/// The result of [`undo_prepare`].
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct UndoOutput {
    node_id: NodeId,
    #[serde(flatten)]
    undone: UndoPlan,
}

/// Plans the changes that the broker with the KRaft-mode file `config` needs, and checks that file for `release`.
/// `None` selects the newest release, or 3.9 in an online migration.
///
/// # Errors
///
/// Fails if an input cannot be read, or a change cannot be made. Blockers are part of the result.
pub fn prepare_broker(
    config: &Path,
    source: &Source,
    release: Option<Release>,
    accepted: &[Acceptance],
    method: Method,
    mode: PrepareMode,
    formats: FormatCheck<'_>,
) -> anyhow::Result<PrepareOutput> {
    let (is_apply, is_online) = (mode == PrepareMode::Apply, mode == PrepareMode::Online);
    let (config, mut directories) = load(config)?;
    let captured = source.read()?;
    let node = broker_node(&config);
    let cluster_id = ids::cluster_id(&captured.cluster).context(
        "the source has no /cluster/id, and no id can be derived; `kraft-bridge preflight` reports the cause",
    )?;
    let expected = ExpectedState::for_broker(node.id, &cluster_id, &captured.cluster);
    let (cluster, old) = (&captured.cluster, captured.legacy_broker.as_ref());
    // An online migration restarts the brokers on the release that they run, which supports ZooKeeper.
    let default_release = if is_online { Release::V3_9 } else { Release::NEWEST };
    let release = release.unwrap_or(default_release);
    let config_findings = check::broker(&config, old, cluster, release);
    let _guards = scan(&mut directories, is_apply)?;
    let accepts = |code| accepted.iter().any(|acceptance| acceptance.covers_code(code));
    let phase = Phase::new(
        node.id,
        &captured.cluster,
        &directories,
        accepts(Code::MigrationInProgress),
    );
    let mut findings = Vec::from_iter(voter::read(&config, &mut directories)?);
    let policy = config.properties.get(LOG_CLEANUP_POLICY);
    let mut new_samples = SegmentSamples::default();
    let samples = match formats {
        FormatCheck::Skipped => None,
        FormatCheck::Sampled(samples) => {
            samples.inspect(&mut directories)?;
            findings.extend(old_formats::findings(cluster, node.id, policy, &directories));
            Some(samples)
        }
        FormatCheck::Strict => {
            new_samples.inspect(&mut directories)?;
            findings.extend(old_formats::strict_findings(
                cluster,
                node.id,
                policy,
                &mut directories,
            )?);
            Some(&mut new_samples)
        }
    };
    let plan = PreparePlan::new(&expected, node, &directories).with_accepted(accepts);
    // After a start in KRaft mode, such records belong to groups that exist.
    let samples = samples.filter(|_| !plan.ran_in_kraft_mode);
    let leftovers = samples
        .map(|samples| Leftovers::find(&directories, samples))
        .unwrap_or_default();
    findings.extend(leftovers.findings(method == Method::Offline));
    let old_id = old.and_then(|old| old.broker_id);
    findings.extend(ownership::findings(&expected, node.id, old_id, &directories));
    findings.extend(config_findings);
    findings.extend(source_findings(captured));
    accept(&mut findings, accepted);
    let plan = plan.with_findings(findings);
    let plan = if is_apply {
        phase.guard_apply(plan)
    } else {
        phase.preview(plan, is_online)
    };
    let dual_write = phase.is_dual_write && !plan.restores_strays;
    let applied = is_apply && !plan.is_blocked();
    let failed_check = mode == PrepareMode::Check && !plan.is_empty();
    if applied {
        // The leftovers come first, so that a prepared broker has none.
        leftovers
            .remove(&mut Disk)
            .and_then(|()| Ok(kraft_bridge_log_dir::apply(&plan, &directories, &mut Disk)?))
            .context("the broker is only partly prepared; run the command again to finish, or use --undo")?;
    }
    Ok(PrepareOutput {
        node_id: node.id,
        cluster_id,
        applied,
        cluster_is_running: phase.is_running && !is_apply,
        dual_write,
        failed_check,
        plan,
        scanned: directories,
    })
}

/// Reverts the changes of [`PrepareMode::Apply`].
///
/// # Errors
///
/// Fails if the broker is running or has run in KRaft mode, or if a change cannot be reverted.
pub fn undo_prepare(config: &Path) -> anyhow::Result<UndoOutput> {
    let (config, mut directories) = load(config)?;
    let node = broker_node(&config);
    let _owner = act_as_owner(&log_dir_paths(&config))?;
    let _locks = lock(&mut directories)?;
    require_stopped(&directories)?;
    directories.iter_mut().try_for_each(LogDir::scan)?;
    let undo = UndoPlan::new(node, &directories)?;
    undo.apply(&mut Disk)
        .context("the undo is incomplete; run --undo again to finish")?;
    marker::write(&config.metadata_log_dir, &mut Disk)?;
    Ok(UndoOutput {
        node_id: node.id,
        undone: undo,
    })
}

fn require_stopped(directories: &[LogDir]) -> anyhow::Result<()> {
    if let Some(running) = directories.iter().find(|directory| directory.in_use) {
        anyhow::bail!(
            "{}: the directory is locked by a running Kafka process; stop the broker first",
            running.path.display()
        );
    }
    Ok(())
}

/// Returns a broker's configuration, and its directories unscanned.
///
/// # Errors
///
/// Fails unless the file is valid for a broker in KRaft mode.
pub fn load(file: &Path) -> anyhow::Result<(KafkaConfig, Vec<LogDir>)> {
    let config = KafkaConfig::load(file)?;
    OnlineMigrationConfig::require_disabled(&config)?;
    ensure!(
        config.roles.broker,
        "{}: process.roles does not include broker; use `migrate` to create a controller's directory",
        file.display()
    );
    config.require_log_dirs()?;
    let directories = kraft_bridge_log_dir::log_dirs(&config)?;
    Ok((config, directories))
}

/// Returns the source's findings that affect this broker's replicas, and those about running brokers.
fn source_findings(captured: CapturedCluster) -> Vec<Finding> {
    let is_relevant = |finding: &Finding| {
        let path = Path::new(&finding.path);
        let is_below = |parent: &str| path.starts_with(parent);
        let affects_replicas = ["/brokers/topics", "/admin/delete_topics", "/cluster"]
            .into_iter()
            .any(is_below);
        // The readable configs show whether the broker would reject them, even without the passwords.
        let hides_configs =
            is_below("/config/brokers") && [Code::Unreadable, Code::Undecodable].contains(&finding.code);
        finding.severity == Severity::Blocker && (affects_replicas || hides_configs)
    };
    let mut findings: Vec<Finding> = captured.findings.into_iter().filter(is_relevant).collect();
    findings.extend(missing_cluster_id(&captured.cluster));
    // The plan reports each replica of a topic that is pending deletion.
    let markers = deletion_markers(&captured.cluster);
    findings.extend(markers.filter(|finding| finding.code != Code::TopicPendingDeletion));
    findings.extend(running_brokers_finding(&captured.cluster));
    findings.extend(persistent_znodes(&captured.cluster));
    findings
}

/// Returns a blocker if brokers are running and the metadata has not been copied to KRaft.
fn running_brokers_finding(cluster: &LegacyCluster) -> Option<Finding> {
    let brokers = cluster.running_brokers();
    let is_copied = cluster.has_kraft_controller()
        && cluster
            .migration
            .is_some_and(|migration| migration.log_end().is_some());
    let count = counted(brokers.len(), "broker was", "brokers were");
    let problem = format!(
        "{count} running when the source was read: {}",
        short_list(&brokers)
    );
    let finding = Code::BrokersRunning.at("/brokers/ids", problem).with_advice(
        "a broker started in KRaft mode now would treat all its replicas as strays",
        "stop all brokers and read the source again; for an online migration, wait until `kraft-bridge \
         status` shows the phase dual-write",
    );
    (!is_copied && !brokers.is_empty()).then_some(finding)
}
