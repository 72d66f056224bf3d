//! Sends a task to several nodes, and checks and stores their responses.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use itertools::Itertools;
use kraft_bridge_files::atomic_file::{self, FileError};
use kraft_bridge_files::private::write_transient;
use kraft_bridge_log_dir::offsets_file;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::sequencer::{Capture, Task};
use kraft_bridge_plan::{Method, Node, Plan};
use kraft_bridge_protocol::NodeId;

use super::console::Console;
use super::executor::{Exchange, Executor};
use super::verification::require_cluster;
use super::{Driver, data, files, in_revert, operations};
use crate::apply::task::{Request, Response, blocker_report};

impl Driver<'_> {
    /// Runs a task on the nodes' hosts.
    ///
    /// # Errors
    ///
    /// Fails if the task fails on any node, or if the nodes' results contradict each other.
    pub(super) fn run_task(&mut self, task: Task, nodes: Vec<NodeId>) -> anyhow::Result<()> {
        let (plan, nodes) = (self.plan, self.nodes(nodes)?);
        if let Task::Revert(task) = task {
            return in_revert(&mut self.revert)?.run_task(task, &nodes, &self.executor, &mut self.console);
        }
        let responses = self.send_task(task, &nodes)?;
        self.confirm_findings(task, &responses)?;
        match task {
            Task::Check => {
                check_owners(&responses)?;
                check_earlier_logs(plan, &responses)?;
                store_samples(plan, &responses)?;
                self.record_data(&responses)
            }
            Task::CheckPrepared => self.check_stopped_segments(&responses),
            Task::Join => self.format_replacements(&responses),
            Task::Prepare => {
                check_digests(&responses)?;
                store_offsets(&files::offsets(plan), &responses)?;
                data::store_stopped(&files::data(plan), &responses)
            }
            _ => Ok(()),
        }
    }

    /// Repeats a task with a new capture where it has unconfirmed findings, and reports those that it finds again.
    fn confirm_findings(&mut self, task: Task, responses: &[(&Node, Response)]) -> anyhow::Result<()> {
        let doubtful = responses
            .iter()
            .filter(|(_, response)| !response.unconfirmed.is_empty());
        let (nodes, first): (Vec<_>, Vec<_>) = doubtful
            .map(|(node, response)| (*node, &response.unconfirmed))
            .unzip();
        if nodes.is_empty() {
            return Ok(());
        }
        let mut repeated = self.send_task(task, &nodes)?;
        for ((node, second), first) in repeated.iter_mut().zip(first) {
            let confirmed = Vec::from_iter(first.intersection(&second.unconfirmed).cloned());
            second.problem = blocker_report(&confirmed);
            if second.problem.is_none() {
                self.console.findings.add(Some(node.id), confirmed);
            }
        }
        require_success(&repeated)
    }

    /// Sends a task with the capture that it reads, and returns the responses.
    pub(super) fn send_task<'n>(
        &mut self,
        task: Task,
        nodes: &[&'n Node],
    ) -> anyhow::Result<Vec<(&'n Node, Response)>> {
        let plan = self.plan;
        files::recreate(&files::tasks(plan))?;
        let capture = capture_for(plan, task)?;
        if let Some(path) = &capture {
            self.capture.load(plan, path, nodes)?;
        }
        let parts = capture.and(Some(&self.capture));
        let request = |node: &Node| Request::new(plan, task, node, parts.map(|parts| parts.get(node)));
        exchange(plan, &self.executor, nodes, request, &mut self.console)
    }

    /// Returns those of the nodes whose processes run.
    ///
    /// # Errors
    ///
    /// Fails if the task cannot run on one of their hosts.
    pub(super) fn find_processes(&mut self, ids: Vec<NodeId>) -> anyhow::Result<Vec<NodeId>> {
        let nodes = self.nodes(ids)?;
        let mut responses = self
            .send_task(Task::FindProcess, &nodes)
            .context("cannot check whether a node that does not respond is running")?;
        responses.retain(|(_, response)| response.is_running != Some(false));
        Ok(responses.iter().map(|(node, _)| node.id).collect())
    }
}

/// Sends a request to each node, through the directory [`files::tasks`].
///
/// # Errors
///
/// Fails if the task fails on any node.
pub(super) fn exchange<'a>(
    plan: &Plan,
    executor: &Executor<'_>,
    nodes: &[&'a Node],
    request: impl Fn(&Node) -> anyhow::Result<Request>,
    console: &mut Console,
) -> anyhow::Result<Vec<(&'a Node, Response)>> {
    let directory = files::tasks(plan);
    files::recreate(&directory)?;
    let exchanges = write_requests(&directory, nodes, request)?;
    executor.deliver(&exchanges, console)?;
    let mut responses = Vec::new();
    for exchange in &exchanges {
        let response = read_response(exchange)?;
        files::append(&files::node_log(plan, exchange.node), &response.log)?;
        console
            .findings
            .add(Some(exchange.node.id), response.findings.iter().cloned());
        console.findings.remedies.extend(&response.remedies);
        responses.push((exchange.node, response));
    }
    // The requests contain copies of the capture.
    files::recreate(&directory)?;
    require_success(&responses)?;
    Ok(responses)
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
            let source = Source::new(live.to_string_lossy());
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

fn write_requests<'a>(
    directory: &Path,
    nodes: &[&'a Node],
    request: impl Fn(&Node) -> anyhow::Result<Request>,
) -> anyhow::Result<Vec<Exchange<'a>>> {
    let exchange = |node: &&'a Node| {
        let request = request(node)?;
        let path = directory.join(format!("request-{}.json", node.id));
        write_transient(&path, &serde_json::to_vec(&request)?)?;
        Ok(Exchange {
            node,
            task: request.task,
            id: request.id,
            request: path,
            response: directory.join(format!("response-{}.json", node.id)),
        })
    };
    nodes.iter().map(exchange).collect()
}

/// Reads the response to a request. It is the last line of the file, because a login script may print others.
pub(super) fn read_response(exchange: &Exchange<'_>) -> anyhow::Result<Response> {
    let path = &exchange.response;
    let text = fs::read_to_string(path).map_err(FileError::at(path, "read"))?;
    let response = serde_json::from_str::<Response>(text.trim_end().lines().last().unwrap_or_default());
    let response = response.ok().filter(|response| response.id == exchange.id);
    response.with_context(|| {
        format!(
            "{} is not the response of node {}; the executor must pass its stdin to `kraft-bridge run-task` \
             and print that command's stdout",
            path.display(),
            exchange.node.id
        )
    })
}

fn require_success(responses: &[(&Node, Response)]) -> anyhow::Result<()> {
    let failed = responses.iter().filter_map(|(node, response)| {
        let problem = response.problem.as_ref()?;
        Some(format!(
            "node {} on {}: {}",
            node.id,
            node.host,
            problem.trim_end()
        ))
    });
    let failed = failed.collect_vec();
    ensure!(failed.is_empty(), "{}", failed.join("\n"));
    Ok(())
}

/// Fails if Kafka does not run as root, but a controller's files would belong to root.
fn check_owners(responses: &[(&Node, Response)]) -> anyhow::Result<()> {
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
fn check_earlier_logs(plan: &Plan, responses: &[(&Node, Response)]) -> anyhow::Result<()> {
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
fn check_digests(responses: &[(&Node, Response)]) -> anyhow::Result<()> {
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

fn store_samples(plan: &Plan, responses: &[(&Node, Response)]) -> anyhow::Result<()> {
    for (node, response) in responses {
        if let Some(samples) = &response.samples {
            atomic_file::replace(&files::samples(plan, node), samples.as_bytes())?;
        }
    }
    Ok(())
}

/// Writes the brokers' offsets files into `directory`.
pub(super) fn store_offsets(directory: &Path, responses: &[(&Node, Response)]) -> anyhow::Result<()> {
    for (node, response) in responses.iter().filter(|(node, _)| node.broker.is_some()) {
        let offsets = response.offsets.as_ref();
        let offsets = offsets.with_context(|| format!("broker {} returned no offsets", node.id))?;
        atomic_file::replace(&offsets_file(directory, node.id), offsets.as_bytes())?;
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
            host: "host".to_owned(),
            form: Form::Properties,
            broker: is_broker.then(endpoint),
            controller: (!is_broker).then(endpoint),
            original: None,
        }
    }

    #[test]
    fn controller_directory_may_belong_to_root_only_if_a_broker_directory_does() {
        let (broker, controller) = (node(1, true), node(9, false));
        let owner = |is_root: bool| Response {
            owned_by_root: Vec::from_iter(is_root.then(|| "/data".into())),
            ..Response::default()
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
        let wrote = |digest: &str| Response {
            digest: Some(digest.to_owned()),
            ..Response::default()
        };
        assert!(check_digests(&[(&first, wrote("a")), (&second, wrote("a"))]).is_ok());
        assert!(check_digests(&[(&first, wrote("a")), (&second, wrote("b"))]).is_err());
    }

    #[test]
    fn response_must_repeat_the_id_of_the_request() {
        let (directory, node) = (tempfile::tempdir().unwrap(), node(1, true));
        let exchange = Exchange {
            task: Task::Check,
            node: &node,
            id: "new".to_owned(),
            request: directory.path().join("request"),
            response: directory.path().join("response"),
        };
        for (id, is_accepted) in [("new", true), ("old", false)] {
            fs::write(
                &exchange.response,
                format!("Welcome\n{{\"id\":\"{id}\",\"log\":\"\"}}\n"),
            )
            .unwrap();
            assert_eq!(read_response(&exchange).is_ok(), is_accepted);
        }
    }
}
