//! `kraft-bridge prepare-broker`

mod phase;
mod restored;
mod text;
mod voter;

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use clap::Args;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::config::OnlineMigrationConfig;
use kraft_bridge_migration::finding::{Code, Finding, Severity};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::preflight::{deletion_markers, missing_cluster_id, persistent_znodes};
use kraft_bridge_migration::translate::ids;
use kraft_bridge_plan::check;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::{counted, short_list};
use serde::Serialize;

use self::phase::Phase;
use super::Outcome;
use super::source::SourceArgs;
use crate::Source;
use crate::accept::{Acceptance, accept};
use crate::broker_dir::old_formats::{self, LOG_CLEANUP_POLICY};
use crate::broker_dir::{
    self, BrokerNode, Disk, ExpectedState, LogDir, PreparePlan, UndoPlan, lock, ownership, probe_locks,
};
use crate::output::Output;
use crate::workflows::source::CapturedCluster;

/// Prepare a broker's log directories for KRaft mode.
///
/// Run it on the broker's host. Without --apply it only prints the planned changes and reports old message
/// formats, which is safe while the old cluster runs. --apply requires the broker to be stopped. It records
/// every change in `.kraft-bridge-undo` in each log directory, so --undo can revert them until the broker
/// starts in KRaft mode.
///
/// If the broker was started in KRaft mode without this step, --apply restores its -stray directories.
#[derive(Debug, Args)]
pub(crate) struct PrepareBroker {
    /// The server.properties that the broker will be started with in KRaft mode.
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Kafka release that the broker will run in KRaft mode. Default: the newest release; with --online, 3.9.
    #[arg(long, value_name = "RELEASE", conflicts_with = "undo")]
    release_version: Option<Release>,
    /// Apply the changes. Without this flag, they are only printed.
    #[arg(long, conflicts_with = "undo")]
    apply: bool,
    /// Revert the changes of an earlier --apply.
    #[arg(long, conflicts_with = "from")]
    undo: bool,
    /// Exit with 1 unless the broker is already prepared. Changes nothing.
    #[arg(long, conflicts_with_all = ["apply", "undo", "online", "check_offsets"])]
    check: bool,
    /// Check the configuration for an online migration; reports a blocker if dual write has not started.
    #[arg(long, conflicts_with_all = ["apply", "undo", "check_offsets"])]
    online: bool,
    /// After restoring -stray directories, only check that every replica has all committed records. Takes the
    /// files written by `record-offsets`, or a directory of them.
    #[arg(long, value_name = "PATH", num_args = 1.., conflicts_with_all = ["apply", "undo"])]
    check_offsets: Vec<PathBuf>,
    /// Continue despite blockers with this code (shown in brackets), including those accepted for `migrate`;
    /// can be repeated.
    #[arg(long, value_name = "CODE[@ZNODE]", conflicts_with = "undo")]
    accept: Vec<Acceptance>,
    #[command(flatten)]
    source: Option<SourceArgs>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct PrepareOutput {
    node_id: NodeId,
    cluster_id: String,
    applied: bool,
    /// True for a preview while the broker runs.
    cluster_is_running: bool,
    /// True once an online migration has reached dual write, so that no `--apply` follows.
    dual_write: bool,
    /// True if `--check` found changes that have not been applied.
    #[serde(skip)]
    failed_check: bool,
    #[serde(flatten)]
    plan: PreparePlan,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct UndoOutput {
    node_id: NodeId,
    #[serde(flatten)]
    undone: UndoPlan,
}

impl PrepareBroker {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let config = KafkaConfig::load(&self.config)?;
        OnlineMigrationConfig::require_disabled(&config)?;
        ensure!(
            config.roles.broker,
            "{}: process.roles does not include broker; use `migrate` to create a controller's directory",
            self.config.display()
        );
        config.require_log_dirs()?;
        let mut directories = broker_dir::log_dirs(&config)?;
        if self.undo {
            return undo(broker_node(&config), directories, out);
        }
        let source = self
            .source
            .as_ref()
            .context("--from is required; specify the cluster that the broker belongs to")?;
        let captured = Source::from(source).read()?;
        if !self.check_offsets.is_empty() {
            probe_locks(&mut directories)?;
            directories.iter_mut().try_for_each(LogDir::scan)?;
            return restored::check(
                config.node_id,
                &directories,
                &captured.cluster,
                &self.check_offsets,
                out,
            );
        }
        self.prepare(&config, directories, captured, out)
    }

    fn prepare(
        &self,
        config: &KafkaConfig,
        mut directories: Vec<LogDir>,
        captured: CapturedCluster,
        out: &mut Output,
    ) -> anyhow::Result<Outcome> {
        let node = broker_node(config);
        let cluster_id = ids::cluster_id(&captured.cluster).context(
            "the source has no /cluster/id, and no id can be derived; `kraft-bridge preflight` reports the \
             cause",
        )?;
        let expected = ExpectedState::for_broker(node.id, &cluster_id, &captured.cluster);
        let _locks = if self.apply {
            lock(&mut directories)?
        } else {
            probe_locks(&mut directories)?;
            Vec::new()
        };
        directories.iter_mut().try_for_each(LogDir::scan)?;
        let accepts = |code| self.accept.iter().any(|acceptance| acceptance.covers_code(code));
        let phase = Phase::new(
            node.id,
            &captured.cluster,
            &directories,
            accepts(Code::MigrationInProgress),
        );
        let mut findings = Vec::from_iter(voter::read(config, &mut directories)?);
        let (cluster, old) = (&captured.cluster, captured.legacy_broker.as_ref());
        let policy = config.properties.get(LOG_CLEANUP_POLICY);
        findings.extend(old_formats::findings(cluster, node.id, policy, &directories));
        let old_id = old.and_then(|old| old.broker_id);
        findings.extend(ownership::findings(&expected, node.id, old_id, &directories));
        // An online migration restarts the brokers on the release that they run, which supports ZooKeeper.
        let default_release = if self.online {
            Release::V3_9
        } else {
            Release::NEWEST
        };
        let release = self.release_version.unwrap_or(default_release);
        findings.extend(check::broker(config, old, cluster, release));
        findings.extend(source_findings(captured));
        accept(&mut findings, &self.accept);
        let plan = PreparePlan::new(&expected, node, &directories)
            .with_accepted(accepts)
            .with_findings(findings);
        let plan = if self.apply {
            phase.guard_apply(plan)
        } else {
            phase.preview(plan, self.online)
        };
        let dual_write = phase.is_dual_write && !plan.restores_strays;
        let blocked = plan.is_blocked();
        let applied = self.apply && !blocked;
        let failed_check = self.check && !plan.is_empty();
        if applied {
            broker_dir::apply(&plan, &directories, &mut Disk).context(
                "the broker is only partly prepared; run the command again to finish, or use --undo",
            )?;
        }
        out.print(&PrepareOutput {
            node_id: node.id,
            cluster_id,
            applied,
            cluster_is_running: phase.is_running && !self.apply,
            dual_write,
            failed_check,
            plan,
        })?;
        Ok(Outcome::from_success(!blocked && !failed_check))
    }
}

fn broker_node(config: &KafkaConfig) -> BrokerNode {
    BrokerNode {
        id: config.node_id,
        is_controller: config.roles.controller,
    }
}

fn undo(node: BrokerNode, mut directories: Vec<LogDir>, out: &mut Output) -> anyhow::Result<Outcome> {
    let _locks = lock(&mut directories)?;
    if let Some(running) = directories.iter().find(|directory| directory.in_use) {
        anyhow::bail!(
            "{}: the directory is locked by a running Kafka process; stop the broker first",
            running.path.display()
        );
    }
    directories.iter_mut().try_for_each(LogDir::scan)?;
    let undo = UndoPlan::new(node, &directories)?;
    undo.apply(&mut Disk)
        .context("the undo is incomplete; run --undo again to finish")?;
    out.print(&UndoOutput {
        node_id: node.id,
        undone: undo,
    })?;
    Ok(Outcome::Done)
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
    let is_copied = cluster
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
