//! Reads the cluster for a refresh. The nodes' processes come first, because the plan's own clients may need a
//! password that has changed.

use anyhow::{Context, bail, ensure};
use itertools::Itertools;
use kraft_bridge_config::keys::PROCESS_ROLES;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::translate::ids;
use kraft_bridge_observe::cluster::once::{QuorumState, broker_responds, controller_responds, has_exited};
use kraft_bridge_observe::cluster::{RunningConfigs, running_configs};
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::generate::{Changes, Draft};
use kraft_bridge_plan::sequencer::Position;
use kraft_bridge_plan::{Node, Plan};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_terminal::error_message;
use rayon::prelude::*;
use tempfile::TempDir;

use super::{ProcessReader, RefreshRequest};
use crate::workflows::plan::write::write_tree;
use crate::workflows::plan::{client, known};

/// The access to the cluster of a plan.
pub(super) struct Reader<'a, 'p> {
    pub(super) plan: &'a Plan,
    pub(super) draft: &'a Draft,
    pub(super) request: &'a RefreshRequest,
    pub(super) processes: ProcessReader<'p>,
}

/// The cluster as far as it can be read.
pub(super) struct Seen {
    /// The metadata, with only the live brokers.
    pub(super) cluster: LegacyCluster,
    pub(super) quorum: Option<QuorumState>,
    /// If the controllers are the source of truth but do not respond, the reason. `cluster` is then empty.
    pub(super) outdated: Option<String>,
    /// The nodes whose settings are unknown.
    pub(super) findings: Vec<Finding>,
    /// The plan with the settings in the processes and in the given files.
    preview: Draft,
    processes: RunningConfigs,
}

impl Reader<'_, '_> {
    /// Reads the metadata from the source of truth.
    pub(super) fn cluster(&mut self, position: &Position, changes: &mut Changes) -> anyhow::Result<Seen> {
        let (plan, is_live) = (self.plan, self.request.from.is_none());
        let (id, route) = (&plan.manifest.cluster_id, &plan.view.route);
        let empty = LegacyCluster {
            cluster_id: Some(id.clone()),
            ..LegacyCluster::default()
        };
        let is_running = |node: &&Node| {
            is_live
                && (node.broker.iter().any(|it| broker_responds(plan, it))
                    || node.controller.iter().any(|it| controller_responds(plan, it)))
        };
        let running: Vec<&Node> = plan.manifest.nodes.par_iter().filter(is_running).collect();
        let processes = (self.processes)(plan, &running);
        changes.running = known(processes.clone());
        // A file may need the cluster to identify its broker. The real refresh reports any other error.
        let preview = self
            .draft
            .refresh(&empty, changes)
            .unwrap_or_else(|_| self.draft.clone());
        let mut seen = Seen {
            cluster: empty,
            quorum: None,
            outdated: None,
            findings: Vec::new(),
            preview,
            processes,
        };
        let is_reverted = position.revert.as_ref().is_some_and(|revert| revert.is_past_undo);
        match (is_live && !is_reverted).then(|| self.quorum(&seen.preview)) {
            None => seen.cluster = self.zookeeper(&seen.preview)?,
            Some(Ok(quorum)) => {
                seen.cluster = quorum.cluster(id, || self.zookeeper(&seen.preview))?;
                seen.quorum = Some(quorum);
            }
            Some(Err(error)) => {
                let mut brokers = plan
                    .manifest
                    .brokers()
                    .filter_map(|node| changes.running.get(&node.id));
                let has_left = position.is_past_rollback
                    || brokers.any(|it| it.properties().get(PROCESS_ROLES).is_some());
                let zookeeper = (!has_left).then(|| self.zookeeper(&seen.preview)).transpose()?;
                match zookeeper.filter(|it| !it.has_kraft_controller()) {
                    Some(cluster) => seen.cluster = cluster,
                    None => seen.outdated = Some(error_message(&error)),
                }
            }
        }
        let registered = seen.cluster.running_brokers();
        seen.cluster
            .brokers
            .retain(|id, broker| !is_live || registered.contains(id) && !has_exited(broker, route));
        Ok(seen)
    }

    /// Tries the new client properties, and then the old ones, which apply until the controllers have restarted.
    fn quorum(&self, preview: &Draft) -> anyhow::Result<QuorumState> {
        let manifest = &self.plan.manifest;
        let read = |draft: &Draft| {
            let servers = manifest
                .voters()
                .into_values()
                .chain(self.request.controllers.values().cloned());
            QuorumState::read(
                servers.sorted().dedup(),
                &client(&draft.controller_client, &draft.view)?,
                Some(&manifest.cluster_id),
            )
        };
        match read(preview) {
            Err(_) if preview.controller_client.lines() != self.draft.controller_client.lines() => {
                read(self.draft)
            }
            result => result,
        }
    }

    fn zookeeper(&self, preview: &Draft) -> anyhow::Result<LegacyCluster> {
        let (_directory, copy) = self.temporary(preview)?;
        let mut source = match &self.request.from {
            Some(from) => Source::for_plan_from(&copy, from),
            None => Source::for_plan(&copy),
        };
        source.zookeeper_jaas = self.plan.existing_zookeeper_jaas();
        let read = source.read();
        let cluster = read
            .context("cannot read ZooKeeper; if its settings have changed, pass --broker-config")?
            .cluster;
        let id = &self.plan.manifest.cluster_id;
        ensure!(
            ids::cluster_id(&cluster).as_ref() == Some(id),
            "ZooKeeper does not contain cluster {id}, which the plan is for; check zookeeper.connect and --from"
        );
        Ok(cluster)
    }

    /// Sets [`Changes::running`]. Fails if a new broker has neither a given file nor known settings.
    pub(super) fn settings(&mut self, seen: &mut Seen, changes: &mut Changes) -> anyhow::Result<()> {
        if self.request.from.is_some() {
            return Ok(());
        }
        let described = self.describe(seen, changes);
        changes.running = known(described.clone());
        self.read_new_processes(seen, changes)?;
        let given = self
            .draft
            .identify(&seen.cluster, changes)?
            .into_keys()
            .collect_vec();
        for (id, described) in described {
            let (config, problem) = match (described, seen.processes.remove(&id)) {
                (Ok(mut config), Some(Ok(process))) => {
                    config.complete(&process);
                    if !given.contains(&id) {
                        let name = format!("host of node {id}");
                        seen.findings.extend(config.edits_on_host(
                            id,
                            name.as_ref(),
                            &process.properties(),
                            None,
                        ));
                    }
                    (Some(config), "its file has changed since its start".to_owned())
                }
                (Ok(config), process) => {
                    let cause = process
                        .and_then(Result::err)
                        .unwrap_or("it was not read".to_owned());
                    (
                        Some(config),
                        format!("it hides some values; on its host: {cause}"),
                    )
                }
                (Err(cause), process) => (process.and_then(Result::ok), cause),
            };
            if !config.as_ref().is_some_and(|config| config.is_complete()) && !given.contains(&id) {
                if self.plan.manifest.node(id).is_none() && seen.cluster.brokers.contains_key(&id) {
                    bail!(
                        "the settings of the new broker {id} are unknown: {problem}; pass its file as --broker-config"
                    );
                }
                seen.findings.push(not_checked(id, problem));
            }
            changes.running.extend(config.map(|config| (id, config)));
        }
        Ok(())
    }

    /// Reads the processes of new and moved nodes, which a task finds by the log directories in their files.
    fn read_new_processes(&mut self, seen: &mut Seen, changes: &Changes) -> anyhow::Result<()> {
        let has_no_process = |id: &NodeId| !matches!(seen.processes.get(id), Some(Ok(_)));
        let missing = changes
            .running
            .keys()
            .copied()
            .filter(has_no_process)
            .collect_vec();
        if !missing.is_empty()
            && let Ok(preview) = self.draft.refresh(&seen.cluster, changes)
        {
            let (_directory, copy) = self.temporary(&preview)?;
            let nodes = missing
                .iter()
                .filter_map(|id| copy.manifest.node(*id))
                .collect_vec();
            seen.processes.extend((self.processes)(&copy, &nodes));
        }
        Ok(())
    }

    /// Queries the nodes that are registered or listen, and sets [`Changes::keeps_jaas_files`].
    fn describe(&self, seen: &Seen, changes: &mut Changes) -> RunningConfigs {
        let mut brokers = seen.preview.broker_endpoints(&seen.cluster);
        let mut controllers = changes.controllers.clone().unwrap_or_default();
        controllers
            .retain(|id, endpoint| !brokers.contains_key(id) && controller_responds(self.plan, endpoint));
        brokers.retain(|id, _| seen.cluster.brokers.contains_key(id) || seen.processes.contains_key(id));
        let mut described = RunningConfigs::new();
        let [accepts_new, accepts_either] = [&seen.preview, self.draft].map(|draft| {
            for (nodes, file) in [
                (&brokers, &draft.broker_client),
                (&controllers, &draft.controller_client),
            ] {
                let rest = nodes
                    .iter()
                    .filter(|(id, _)| !matches!(described.get(id), Some(Ok(_))));
                let results = running_configs(
                    rest.map(|(id, endpoint)| (*id, endpoint)),
                    client(file, &draft.view),
                );
                described.extend(results);
            }
            brokers.keys().any(|id| matches!(described.get(id), Some(Ok(_))))
        });
        changes.keeps_jaas_files = accepts_either && !accepts_new;
        described
    }

    /// Writes a draft as a plan, which exists until the returned directory is dropped.
    fn temporary(&self, draft: &Draft) -> anyhow::Result<(TempDir, Plan)> {
        let directory = tempfile::tempdir_in(self.plan.state())?;
        let path = directory.path().join("plan");
        write_tree(&path, &draft.files(None)?)?;
        let copy = Plan {
            path,
            manifest: draft.manifest.clone(),
            view: draft.view.clone(),
        };
        // At most one of the links has a target.
        std::os::unix::fs::symlink(self.plan.hosts(), copy.hosts())?;
        std::os::unix::fs::symlink(self.plan.containers(), copy.containers())?;
        Ok((directory, copy))
    }
}

fn not_checked(id: NodeId, problem: String) -> Finding {
    let finding = Code::SettingsNotChecked.at(format!("node {id}"), problem);
    finding.with_severity(Severity::Warning).with_advice(
        "the plan keeps the values that are unknown",
        "if a broker's passwords or super users have changed, pass its file as --broker-config",
    )
}
