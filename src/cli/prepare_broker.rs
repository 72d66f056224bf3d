//! `kraft-bridge prepare-broker`

mod listeners;
mod phase;
mod remote_storage;
mod restored;
mod retention;
mod text;
mod threads;
mod voter;

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use clap::Args;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_migration::config::OnlineMigration;
use kraft_bridge_migration::finding::{Finding, Severity};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::preflight::persistent_znodes;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_raft::storage::Lock;
use serde::Serialize;

use self::phase::{MIGRATION_UNDER_WAY, Phase};
use super::Outcome;
use super::accept::{Acceptance, accept};
use super::source::{Captured, SourceArgs};
use crate::broker_dir::old_formats::{self, LOG_CLEANUP_POLICY};
use crate::broker_dir::{self, Disk, Expected, LogDir, Node, Plan, Undo};
use crate::offline::weakened_security;
use crate::output::Output;

/// Show, and with --apply make, what a broker's log directories need before it starts in KRaft mode.
///
/// Run it where the directories are. Without --apply it only reads, also while the old cluster runs, and reports old
/// message formats. --apply needs the broker stopped. Everything that is changed is kept in `.kraft-bridge-undo` in each
/// log directory, from which --undo restores it as long as the broker has not been started in KRaft mode.
///
/// If the broker was started in KRaft mode without this step, --apply restores its -stray directories.
#[derive(Debug, Args)]
pub(crate) struct PrepareBroker {
    #[command(flatten)]
    source: Option<SourceArgs>,
    /// The server.properties that the broker will be started with in KRaft mode.
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Make the changes; without it they are only shown.
    #[arg(long, conflicts_with = "undo")]
    apply: bool,
    /// Restore what an earlier --apply changed.
    #[arg(long, conflicts_with = "from")]
    undo: bool,
    /// Check a broker's file during an online migration: it is then a blocker if dual write has not started.
    #[arg(long, conflicts_with_all = ["apply", "undo", "check_offsets"])]
    online: bool,
    /// After -stray directories were restored: only check that every replica has all committed records, according to these
    /// files of `record-offsets`, or a directory of them.
    #[arg(long, value_name = "PATH", num_args = 1.., conflicts_with_all = ["apply", "undo"])]
    check_offsets: Vec<PathBuf>,
    /// Continue despite blockers with this code (the word in brackets), including those that `migrate` accepted. Repeatable.
    #[arg(long, value_name = "CODE[@ZNODE]", conflicts_with = "undo")]
    accept: Vec<Acceptance>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct PlanAnswer {
    node_id: NodeId,
    cluster_id: String,
    applied: bool,
    /// True for a preview while the broker runs.
    cluster_is_running: bool,
    /// True once an online migration has reached dual write, so that no `--apply` follows.
    dual_write: bool,
    #[serde(flatten)]
    plan: Plan,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct UndoAnswer {
    node_id: NodeId,
    #[serde(flatten)]
    undone: Undo,
}

impl PrepareBroker {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let config = KafkaConfig::load(&self.config)?;
        OnlineMigration::require_disabled(&config)?;
        ensure!(
            config.roles.broker,
            "{}: process.roles has no broker: a controller's directory is made by `migrate`",
            self.config.display()
        );
        config.require_log_dirs()?;
        let mut directories = broker_dir::log_dirs(&config)?;
        if self.undo {
            return undo(node_of(&config), directories, out);
        }
        let source = self
            .source
            .as_ref()
            .context("--from is missing: the cluster that the broker belongs to")?;
        let captured = source.read()?;
        if !self.check_offsets.is_empty() {
            look_at_locks(&mut directories)?;
            scan(&mut directories)?;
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
        captured: Captured,
        out: &mut Output,
    ) -> anyhow::Result<Outcome> {
        let node = node_of(config);
        let cluster_id = captured
            .cluster
            .cluster_id
            .clone()
            .context("the source has no /cluster/id: it is no cluster of Kafka 0.10.1 or newer")?;
        let expected = Expected::of(node.id, &cluster_id, &captured.cluster);
        let _locks = if self.apply {
            lock(&mut directories)?
        } else {
            look_at_locks(&mut directories)?;
            Vec::new()
        };
        scan(&mut directories)?;
        let accepts = |code: &str| self.accept.iter().any(|acceptance| acceptance.covers_kind(code));
        let phase = Phase::new(
            node.id,
            &captured.cluster,
            &directories,
            accepts(MIGRATION_UNDER_WAY),
        );
        let mut findings = Vec::from_iter(voter::read(config, &mut directories)?);
        findings.extend(config_findings(config, &captured, &directories));
        findings.extend(findings_of(captured));
        accept(&mut findings, &self.accept);
        let plan = Plan::of(&expected, node, &directories)
            .accepting(accepts)
            .with_findings(findings);
        let plan = match self.apply {
            true => phase.guard_apply(plan),
            false => phase.preview(plan, self.online),
        };
        let dual_write = phase.is_dual_write && !plan.restores_strays;
        let blocked = plan.is_blocked();
        let applied = self.apply && !blocked;
        if applied {
            broker_dir::apply(&plan, &directories, &mut Disk)
                .context("not finished: run it again to complete it, or --undo")?;
        }
        out.answer(&PlanAnswer {
            node_id: node.id,
            cluster_id,
            applied,
            cluster_is_running: phase.is_running && !self.apply,
            dual_write,
            plan,
        })?;
        Ok(if blocked { Outcome::Found } else { Outcome::Done })
    }
}

/// Checks the new file against the old one, the dynamic configs and the message formats on disk.
fn config_findings(config: &KafkaConfig, captured: &Captured, directories: &[LogDir]) -> Vec<Finding> {
    let (cluster, old) = (&captured.cluster, captured.legacy_broker.as_ref());
    let policy = config.properties.get(LOG_CLEANUP_POLICY);
    let mut findings = old_formats::findings(cluster, config.node_id, policy, directories);
    findings.extend(weakened_security(config, cluster, old));
    findings.extend(threads::finding(config, cluster));
    findings.extend(listeners::finding(config, cluster));
    findings.extend(remote_storage::finding(config, cluster));
    findings.extend(match old {
        Some(old) => retention::finding(config, &old.properties, cluster),
        None => Some(Finding {
            severity: Severity::Warning,
            path: config.properties.path().display().to_string(),
            code: "old-config-missing",
            problem:
                "its listeners, authentication and retention were not compared with the broker's old file"
                    .to_owned(),
            action: "pass the old file with --old-config".to_owned(),
        }),
    });
    findings
}

fn node_of(config: &KafkaConfig) -> Node {
    Node {
        id: config.node_id,
        controller: config.roles.controller,
    }
}

fn undo(node: Node, mut directories: Vec<LogDir>, out: &mut Output) -> anyhow::Result<Outcome> {
    let _locks = lock(&mut directories)?;
    if let Some(running) = directories.iter().find(|directory| directory.in_use) {
        anyhow::bail!(
            "{}: a running Kafka has locked the directory: stop the broker first",
            running.path.display()
        );
    }
    scan(&mut directories)?;
    let undo = Undo::of(node, &directories)?;
    undo.apply(&mut Disk)
        .context("not finished: run --undo again to complete it")?;
    out.answer(&UndoAnswer {
        node_id: node.id,
        undone: undo,
    })?;
    Ok(Outcome::Done)
}

/// Keeps Kafka out of the directories as long as the locks exist; one that runs already is noted.
fn lock(directories: &mut [LogDir]) -> anyhow::Result<Vec<Lock>> {
    let mut locks = Vec::new();
    for directory in directories {
        match Lock::take(&directory.path)? {
            Some(lock) => locks.push(lock),
            None => directory.in_use = true,
        }
    }
    Ok(locks)
}

fn look_at_locks(directories: &mut [LogDir]) -> anyhow::Result<()> {
    for directory in directories {
        directory.in_use = Lock::is_held(&directory.path)?;
    }
    Ok(())
}

fn scan(directories: &mut [LogDir]) -> anyhow::Result<()> {
    for directory in directories {
        directory.scan()?;
    }
    Ok(())
}

/// What is odd about the znodes that decide what a broker should hold, and about the moment they were read.
fn findings_of(captured: Captured) -> Vec<Finding> {
    let matters = |finding: &Finding| {
        let path = Path::new(&finding.path);
        let is_below = |parent: &str| path.starts_with(parent);
        let tells_of_replicas = ["/brokers/topics", "/admin/delete_topics", "/cluster"]
            .into_iter()
            .any(is_below);
        // What can be read of them says whether the broker would refuse them, passwords or not.
        let hides_configs =
            is_below("/config/brokers") && ["unreadable", "undecodable"].contains(&finding.code);
        finding.severity == Severity::Blocker && (tells_of_replicas || hides_configs)
    };
    let mut findings: Vec<Finding> = captured.findings.into_iter().filter(matters).collect();
    findings.extend(of_running(&captured.cluster));
    findings.extend(persistent_znodes(&captured.cluster));
    findings
}

/// That brokers run while ZooKeeper alone has the cluster.
fn of_running(cluster: &LegacyCluster) -> Option<Finding> {
    let brokers: Vec<String> = cluster.running_brokers().iter().map(NodeId::to_string).collect();
    let is_copied = cluster
        .migration
        .is_some_and(|migration| migration.log_end().is_some());
    (!is_copied && !brokers.is_empty()).then(|| Finding {
        severity: Severity::Blocker,
        path: "/brokers/ids".to_owned(),
        code: "brokers-running",
        problem: format!(
            "brokers {} were running when the source was read",
            brokers.join(", ")
        ),
        action: "a broker that starts in KRaft mode now would set aside all that it hosts. Stop all of them, and read the source again; or, if \
                 the cluster is migrated while it runs, wait until `kraft-bridge finalize` tells the state Migration"
            .to_owned(),
    })
}
