//! Carries requests to the nodes and their responses back, through a directory of the plan.

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_files::private::write_transient;
use kraft_bridge_node::task::{NodeTask, Notes, Request, Response};
use kraft_bridge_plan::sequencer::Task;
use kraft_bridge_plan::{Node, Plan};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::Escaped;
use kraft_bridge_terminal::error_message;

use crate::{Site, files};

/// The largest response. An export or a listing of 4 million partitions has a few hundred bytes for each.
const RESPONSE_BYTES_MAX: u64 = 2 << 30;

/// A value from each of several nodes.
pub type Outputs<'a, T> = Vec<(&'a Node, T)>;

/// The files through which one node receives a task and returns its result.
#[derive(Debug)]
pub struct Exchange<'a> {
    pub(crate) node: &'a Node,
    pub(crate) task: Task,
    /// The id that the response must repeat.
    id: String,
    pub(crate) request: PathBuf,
    pub(crate) response: PathBuf,
}

/// Runs a task on each node. If a host is not reached, only its own response has that error.
///
/// # Errors
///
/// Fails if the plan cannot be read or written.
pub fn exchange<'a, T: NodeTask>(
    site: &dyn Site,
    plan: &Plan,
    nodes: &[&'a Node],
    request: impl Fn(&Node) -> anyhow::Result<Request<T>>,
) -> anyhow::Result<Outputs<'a, Response<T::Output>>> {
    exchange_in(&files::tasks(plan), site, plan, nodes, request)
}

/// Returns the outputs of all nodes. Passes the notes of each node to `note`, even if its task has failed.
///
/// # Errors
///
/// Fails if the task has failed on any node.
pub fn outputs<T>(
    responses: Outputs<'_, Response<T>>,
    mut note: impl FnMut(NodeId, Notes),
) -> anyhow::Result<Outputs<'_, T>> {
    let (mut outputs, mut problems) = (Vec::new(), Vec::new());
    for (node, Response { result, notes, .. }) in responses {
        note(node.id, notes);
        match result {
            Ok(output) => outputs.push((node, output)),
            Err(problem) => problems.push((node, problem)),
        }
    }
    ensure!(problems.is_empty(), describe(&problems));
    Ok(outputs)
}

/// Lists the problems with their nodes. Several nodes can fail with the same message.
fn describe(problems: &[(&Node, String)]) -> String {
    let line = |group: &[(&Node, String)]| {
        let nodes = group
            .iter()
            .map(|(it, _)| format!("node {} on {}", it.id, it.host));
        format!("{}: {}", nodes.format(", "), group[0].1.trim_end())
    };
    problems
        .chunk_by(|one, other| one.1 == other.1)
        .map(line)
        .join("\n")
}

/// Like [`exchange`], through a `directory` of its own, so that another task can run at the same time.
///
/// # Errors
///
/// Same as [`exchange`].
pub fn exchange_in<'a, T: NodeTask>(
    directory: &Path,
    site: &dyn Site,
    plan: &Plan,
    nodes: &[&'a Node],
    request: impl Fn(&Node) -> anyhow::Result<Request<T>>,
) -> anyhow::Result<Outputs<'a, Response<T::Output>>> {
    let (mut exchanges, mut responses) = (Vec::new(), Vec::new());
    std::fs::create_dir_all(files::logs(plan))?;
    files::recreate(directory)?;
    for node in nodes {
        let (request, path) = (
            request(node)?,
            directory.join(format!("request-{}.json", node.id)),
        );
        write_transient(&path, &serde_json::to_vec(&request)?)?;
        exchanges.push(Exchange {
            node,
            task: T::KIND,
            id: request.id,
            request: path,
            response: directory.join(format!("response-{}.json", node.id)),
        });
    }
    for (delivery, exchange) in site.run(&exchanges)?.into_iter().zip(exchanges) {
        let (result, notes) = match delivery.and_then(|()| exchange.read_response()) {
            Ok(response) => (response.result, response.notes),
            Err(error) => (Err(error_message(&error)), Notes::default()),
        };
        let Exchange { node, id, .. } = exchange;
        files::append(&files::node_log(plan, node), &escape_lines(&notes.log))?;
        let invalid = |error| format!("the output of the task is invalid: {error}");
        let result = result.and_then(|output| serde_json::from_str(output.get()).map_err(invalid));
        responses.push((node, Response { id, result, notes }));
    }
    // The requests contain copies of the capture.
    files::recreate(directory)?;
    Ok(responses)
}

/// Escapes the control characters in a node's text, except for its line breaks.
fn escape_lines(text: &str) -> String {
    text.split('\n').map(Escaped).join("\n")
}

impl Exchange<'_> {
    /// Reads the response. It is the last line of the file, because a login script may print others.
    pub(crate) fn read_response(&self) -> anyhow::Result<Response> {
        ensure!(
            files::size(&self.response)? <= RESPONSE_BYTES_MAX,
            "the response exceeds the limit of {RESPONSE_BYTES_MAX} bytes; check what the executor prints on this host"
        );
        let bytes = files::read_range(&self.response, 0..RESPONSE_BYTES_MAX)?;
        let line = bytes.trim_ascii_end().rsplit(|byte| *byte == b'\n').next();
        let response = serde_json::from_slice::<Response>(line.unwrap_or_default());
        response.ok().filter(|it| it.id == self.id).context(
            "the output is not the response to this task; the executor must pass its stdin to `kraft-bridge run-task` \
             and print that command's stdout",
        )
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn node() -> Node {
        serde_json::from_value(json!({"id": 1, "host": "host", "form": "properties"})).unwrap()
    }

    fn exchange<'a>(node: &'a Node, directory: &Path) -> Exchange<'a> {
        Exchange {
            task: Task::Undo,
            node,
            id: "new".to_owned(),
            request: directory.join("request"),
            response: directory.join("response"),
        }
    }

    #[test]
    fn oversized_response_is_not_read() {
        let (directory, node) = (tempfile::tempdir().unwrap(), node());
        let exchange = exchange(&node, directory.path());
        let sparse = std::fs::File::create(&exchange.response).unwrap();
        sparse.set_len(RESPONSE_BYTES_MAX + 1).unwrap();

        let error = exchange.read_response().err().unwrap();

        assert!(error.to_string().contains("exceeds the limit"), "{error}");
    }

    #[test]
    fn response_must_repeat_the_id_of_the_request() {
        let (directory, node) = (tempfile::tempdir().unwrap(), node());
        let exchange = exchange(&node, directory.path());
        for (id, is_accepted) in [("new", true), ("old", false)] {
            let response = json!({"id": id, "result": {"Ok": null}, "notes": Notes::default()});
            std::fs::write(&exchange.response, format!("Welcome\n{response}\n")).unwrap();
            assert_eq!(exchange.read_response().is_ok(), is_accepted);
        }
    }

    #[test]
    fn log_of_a_task_keeps_only_its_line_breaks() {
        assert_eq!(escape_lines("a\u{1b}[1m\rb\nc\n"), "a\\u{1b}[1m\\rb\nc\n");
    }
}
