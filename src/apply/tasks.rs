//! Sends a task to several nodes, and checks and stores their responses.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, bail, ensure};
use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding, count_blockers};
use kraft_bridge_files::atomic_file;
use kraft_bridge_guard::{Store, addresses, data};
use kraft_bridge_node::task::{self, BLOCKED, Checked, NodeTask, Prepared, Request};
use kraft_bridge_observe::journal::open_for_append;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::sequencer::{Capture, Launch, ProcessReports, Task};
use kraft_bridge_plan::{Method, Node, Plan, Stage};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_site::{Outputs, exchange, outputs};

use super::verification::require_cluster;
use super::{BUILD, Driver, files, operations};

impl<'a> Driver<'a> {
    /// Runs the task of a step on the nodes' hosts.
    ///
    /// # Errors
    ///
    /// Fails if the task fails on any node, or if the nodes' results contradict each other.
    pub(super) fn run_task(&mut self, task: Task, nodes: Vec<NodeId>) -> anyhow::Result<()> {
        let (plan, nodes) = (
            self.plan,
            &self.nodes(nodes.into_iter().filter(|id| self.exists(*id)))?,
        );
        match task {
            Task::Check => {
                self.install_nodes(nodes)?;
                let checked = self.send(nodes, |_| task::Check)?;
                // A unit or a container has a known user, for which its directories are created and checked.
                if !plan.manages_nodes() {
                    check_owners(&checked)?;
                }
                check_earlier_logs(plan, &checked)?;
                self.guard(|context| addresses::check(context, &checked))?;
                store_samples(plan, &checked)?;
                for (node, _) in checked.iter().filter(|it| !it.1.is_reverted) {
                    open_for_append(&files::unmarked(plan, node.id))?;
                }
                let segments = checked.into_iter().map(|(node, it)| (node, it.segments));
                let running = data::listing(segments);
                self.guard(|context| data::record_cluster(context, &running))
                    .map(drop)
            }
            Task::Prepare => {
                // The task only takes longer without the samples.
                let samples = |node: &Node| fs::read_to_string(files::samples(plan, node)).ok();
                let prepared = self.send(nodes, |node| task::Prepare(samples(node)))?;
                check_digests(&prepared)?;
                let brokers = prepared
                    .into_iter()
                    .filter_map(|(node, it)| Some((node, it.broker?)));
                data::store_stopped(&files::offsets(plan), &Store::new(plan).data(), brokers.collect())
            }
            Task::CheckPrepared => {
                let segments = self.send(nodes, |_| task::CheckPrepared)?;
                self.guard(|context| data::check_stopped(context, segments))
                    .map(drop)
            }
            Task::Join => {
                self.install_nodes(&Vec::from_iter(
                    nodes.iter().copied().filter(|it| it.broker.is_none()),
                ))?;
                self.format_replacements(nodes)
            }
            Task::Revert(task) => self.run_revert_task(task, nodes),
            Task::Recheck => {
                self.send(nodes, |_| task::Recheck)?;
                // `Prepare` has reported any crash, so that a clean stop needs no further task in the outage.
                let is_unclean = |finding: &Finding| finding.code == Code::UncleanShutdown;
                if plan.manifest.method == Method::Offline
                    && self.console.findings.seen().iter().any(is_unclean)
                {
                    let brokers = self.broker_ids();
                    self.guard(|context| Ok(data::check_crash(context, &brokers)))?;
                }
                Ok(())
            }
            Task::CheckRestart => self.send(nodes, |_| task::CheckRestart).map(drop),
            Task::CheckUnstarted => self.send(nodes, |_| task::CheckUnstarted).map(drop),
            Task::CheckKraft => self.send(nodes, |_| task::CheckKraft).map(drop),
            Task::Format => self.send(nodes, |_| task::Format).map(drop),
            Task::ForceRecovery => self.send(nodes, |_| task::ForceRecovery).map(drop),
            Task::Undo => self.send(nodes, |_| task::Undo).map(drop),
            Task::StartProbe
            | Task::Connect
            | Task::StopProbe
            | Task::ReadCoordinators
            | Task::ReadProducers
            | Task::ListSegments
            | Task::IsMarkedClean
            | Task::ReadLogEnds
            | Task::SetMarker
            | Task::ExportLog
            | Task::FindProcess
            | Task::ReadClock
            | Task::ReadSettings => bail!("internal error: {task:?} is not a step"),
        }
    }

    /// Removes the marker of an earlier revert before a start in migration mode, and restores it in a rollback.
    pub(super) fn set_revert_markers(&mut self, launches: &[Launch]) -> anyhow::Result<()> {
        for launch in launches {
            if matches!(launch.stage, Stage::Original | Stage::Rollback | Stage::Migration)
                && self.node(launch.node)?.broker.is_some()
                && self.revert.is_none()
                && !files::unmarked(self.plan, launch.node).exists()
            {
                self.send(&[self.node(launch.node)?], |_| {
                    task::SetMarker(launch.stage != Stage::Migration)
                })?;
            }
        }
        Ok(())
    }

    /// Runs a task, and reports its findings. Unconfirmed findings count only if a new capture leads to them too.
    ///
    /// # Errors
    ///
    /// Fails if the task fails on any node.
    pub(super) fn send<T: NodeTask>(
        &mut self,
        nodes: &[&'a Node],
        task: impl Fn(&Node) -> T,
    ) -> anyhow::Result<Outputs<'a, T::Output>> {
        let mut first = BTreeMap::new();
        let outputs = self.exchange(nodes, &task, &mut first)?;
        if !first.is_empty() {
            let mut second = BTreeMap::new();
            self.exchange(&self.nodes(first.keys().copied())?, &task, &mut second)?;
            let mut blockers = 0;
            for (id, findings) in second {
                let confirmed = Vec::from_iter(&findings & &first[&id]);
                blockers += count_blockers(&confirmed);
                self.console.findings.add(Some(id), confirmed);
            }
            ensure!(blockers == 0, BLOCKED);
        }
        Ok(outputs)
    }

    fn exchange<T: NodeTask>(
        &mut self,
        nodes: &[&'a Node],
        task: &dyn Fn(&Node) -> T,
        unconfirmed: &mut BTreeMap<NodeId, BTreeSet<Finding>>,
    ) -> anyhow::Result<Outputs<'a, T::Output>> {
        let plan = self.plan;
        files::recreate(&files::tasks(plan))?;
        let capture = capture_for(plan, T::KIND)?;
        if let Some(path) = &capture {
            self.capture.load(plan, path, nodes)?;
        }
        let request = |node: &Node| {
            let part = capture.as_ref().map(|_| self.capture.get(node));
            let extra = self.revert.iter().flat_map(|revert| revert.files(T::KIND, node));
            Request::new(BUILD, plan, task(node), node, part, extra.collect())
        };
        outputs(exchange(&*self.site, plan, nodes, request)?, |node, notes| {
            self.console.findings.add(Some(node), notes.findings);
            if !notes.unconfirmed.is_empty() {
                unconfirmed.insert(node, notes.unconfirmed);
            }
        })
    }

    /// Looks for the processes of the nodes.
    ///
    /// # Errors
    ///
    /// Fails if the task cannot run on one of their hosts.
    pub(super) fn find_processes(&mut self, ids: Vec<NodeId>) -> anyhow::Result<ProcessReports> {
        let (existing, absent): (Vec<_>, Vec<_>) = ids.into_iter().partition(|id| self.exists(*id));
        let found = self.send(&self.nodes(existing)?, |_| task::FindProcess(None));
        let found = found.context("cannot check whether a node that does not respond is running")?;
        let reports = found.into_iter().map(|(node, found)| (node.id, found.report));
        Ok(reports
            .chain(absent.into_iter().map(|id| (id, Default::default())))
            .collect())
    }
}

/// Returns the capture that a task reads, after taking it if it must be current.
fn capture_for(plan: &Plan, task: Task) -> anyhow::Result<Option<PathBuf>> {
    let live = files::tasks(plan).join("live.capture");
    Ok(match (task.row().capture, plan.manifest.method) {
        (None, _) | (Some(Capture::LiveIfOnline), Method::Offline) => None,
        // Without either, the node reports what it has not checked.
        (Some(Capture::Stored), _) if !plan.capture().exists() => {
            ensure!(
                task != Task::Prepare,
                "{} is missing; restore it, or roll back and apply the plan again",
                plan.capture().display()
            );
            let taken = operations::capture(plan, &live);
            let source = Source::new(live.to_string_lossy(), &plan.view);
            taken
                .and_then(|()| require_cluster(plan, &source))
                .is_ok()
                .then_some(live)
        }
        (Some(Capture::Stored), _) => Some(plan.capture()),
        // One read of ZooKeeper serves all nodes.
        (Some(Capture::Live | Capture::LiveIfOnline), _) => {
            operations::capture(plan, &live)?;
            Some(live)
        }
    })
}

/// Fails if Kafka does not run as root, but a controller's files would belong to root.
fn check_owners(responses: &[(&Node, Checked)]) -> anyhow::Result<()> {
    let owned_by_root = |is_broker: bool| {
        responses
            .iter()
            .find(|(node, response)| node.broker.is_some() == is_broker && !response.owned_by_root.is_empty())
    };
    match (owned_by_root(true), owned_by_root(false)) {
        (None, Some((node, response))) => bail!(
            "the log directory of controller {} on {} would belong to root, unlike those of the brokers, so the \
             controller could not open it; create {} there, owned by Kafka's user, or run the tasks as \
             that user",
            node.id,
            node.host,
            response
                .owned_by_root
                .iter()
                .map(|path| path.display())
                .join(" and ")
        ),
        _ => Ok(()),
    }
}

/// Fails if a controller has a metadata log that the cluster may depend on. The migration sets any other aside.
fn check_earlier_logs(plan: &Plan, responses: &[(&Node, Checked)]) -> anyhow::Result<()> {
    let Some((node, _)) = responses.iter().find(|(_, response)| response.is_formatted) else {
        return Ok(());
    };
    let cluster = Source::for_plan(plan).read()?.cluster;
    let running = cluster.running_brokers();
    let has_own_controller = cluster
        .controller
        .is_some_and(|znode| znode.kraft_epoch.is_none());
    let is_copied = cluster
        .migration
        .is_some_and(|znode| znode.log_end().is_some() && !znode.is_rolled_back());
    ensure!(
        has_own_controller
            && !is_copied
            && plan.manifest.brokers().all(|broker| running.contains(&broker.id)),
        "controller {} on {} already has a metadata log, and not all brokers run under a ZooKeeper-mode \
         controller, so that log may be the cluster's metadata; start the nodes that are down as they last ran, \
         and run the command again",
        node.id,
        node.host
    );
    Ok(())
}

/// Fails unless all controllers wrote the same records.
fn check_digests(responses: &[(&Node, Prepared)]) -> anyhow::Result<()> {
    let controllers = responses.iter().filter(|(node, _)| node.controller.is_some());
    let digests = controllers.map(|(node, response)| (node.id, response.digest.as_deref().unwrap_or("none")));
    ensure!(
        digests.clone().map(|(_, digest)| digest).all_equal(),
        "the controllers wrote different metadata ({}); install the same kraft-bridge build on all of them",
        digests
            .map(|(id, digest)| format!("node {id}: {digest}"))
            .join(", ")
    );
    Ok(())
}

fn store_samples(plan: &Plan, responses: &[(&Node, Checked)]) -> anyhow::Result<()> {
    for (node, response) in responses {
        if let Some(samples) = &response.samples {
            atomic_file::replace(&files::samples(plan, node), samples.as_bytes())?;
        }
    }
    Ok(())
}

#[cfg(test)]
pub(super) mod tests {
    use kraft_bridge_plan::Form;

    use super::*;

    pub(in crate::apply) fn node(id: i32, is_broker: bool) -> Node {
        let endpoint = || "host:9092".parse().unwrap();
        Node {
            id: NodeId(id),
            host: "host".parse().unwrap(),
            form: Form::Properties,
            broker: is_broker.then(endpoint),
            controller: (!is_broker).then(endpoint),
            original: None,
        }
    }

    #[test]
    fn controller_directory_may_belong_to_root_only_if_a_broker_directory_does() {
        let (broker, controller) = (node(1, true), node(9, false));
        let owner = |is_root: bool| Checked {
            owned_by_root: Vec::from_iter(is_root.then(|| "/data".into())),
            ..Checked::default()
        };
        let check = |of_broker, of_controller| {
            check_owners(&[(&broker, owner(of_broker)), (&controller, owner(of_controller))])
        };
        assert!(check(false, false).is_ok() && check(true, true).is_ok() && check(true, false).is_ok());
        let problem = check(false, true).unwrap_err().to_string();
        assert!(problem.contains("controller 9") && problem.contains("create /data there"));
    }

    #[test]
    fn different_digests_are_rejected() {
        let (first, second) = (node(8, false), node(9, false));
        let wrote = |digest: &str| Prepared {
            digest: Some(digest.to_owned()),
            broker: None,
        };
        assert!(check_digests(&[(&first, wrote("a")), (&second, wrote("a"))]).is_ok());
        assert!(check_digests(&[(&first, wrote("a")), (&second, wrote("b"))]).is_err());
    }
}
