//! Detects a node that has run during a revert, by comparing the stamps in the responses with earlier ones.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::ensure;
use kraft_bridge_files::atomic_file::{self, FileError, if_exists};
use kraft_bridge_node::task::revert::{Stamp, Stamps};
use kraft_bridge_plan::Node;

const EXPORTED: &str = "exported";
const REVERTED: &str = "reverted";

/// Stores the state of the metadata logs at the final export.
pub(super) fn store_exported(directory: &Path, responses: &[(&Node, Stamps)]) -> anyhow::Result<()> {
    for (node, response) in responses {
        store(&file(directory, node, EXPORTED), &response.metadata)?;
    }
    Ok(())
}

/// Stores the state of the brokers' directories after their revert.
pub(super) fn store_reverted(directory: &Path, responses: &[(&Node, Stamps)]) -> anyhow::Result<()> {
    for (node, response) in responses {
        store(&file(directory, node, REVERTED), response.broker.iter().flatten())?;
    }
    Ok(())
}

/// Removes the stamps of the reverted directories, which an undo is about to change.
pub(super) fn remove_reverted(directory: &Path, nodes: &[&Node]) -> Result<(), FileError> {
    let files = nodes.iter().map(|node| file(directory, node, REVERTED));
    atomic_file::remove_all(&files.filter(|path| path.exists()).collect::<Vec<_>>())
}

/// Fails if a node has run since its stamps were stored.
pub(super) fn compare(directory: &Path, responses: &[(&Node, Stamps)]) -> anyhow::Result<()> {
    // This comes first, because the other error recommends an undo.
    compare_reverted(directory, responses)?;
    for (node, response) in responses {
        let exported = load(&file(directory, node, EXPORTED))?.unwrap_or_default();
        // `revert-broker` sets the files of a broker's metadata log aside, and may have been interrupted.
        let is_aside = node.broker.is_some() && response.metadata.is_subset(&exported);
        ensure!(
            is_aside || exported == response.metadata,
            "node {} on {} has run in KRaft mode since the final export, which may therefore be out of date; \
             disable its automatic restart, undo the revert, and then run it again",
            node.id,
            node.host
        );
    }
    Ok(())
}

/// Fails if a broker has run since its directories were reverted.
pub(super) fn compare_reverted(directory: &Path, responses: &[(&Node, Stamps)]) -> anyhow::Result<()> {
    for (node, response) in responses {
        let reverted = load(&file(directory, node, REVERTED))?;
        // The stamps exist only while every broker is reverted.
        let fix = if reverted.is_some() {
            "continue with `kraft-bridge revert PLAN --apply`. If the broker was started without this plan, start \
             all brokers in ZooKeeper mode by hand instead"
        } else {
            "start no other broker yet, because its directories may not be reverted. Run `kraft-bridge step \
             revert-broker --apply` on the others with the exports in PLAN/state/revert, and then start all \
             brokers in ZooKeeper mode by hand; see docs/guides/revert.md"
        };
        ensure!(
            response.broker.is_some() && (reverted.is_none() || reverted == response.broker),
            "broker {} on {} has run in ZooKeeper mode, so neither an undo nor writing the metadata again is \
             safe; keep the controllers stopped, and {fix}",
            node.id,
            node.host
        );
    }
    Ok(())
}

fn file(directory: &Path, node: &Node, kind: &str) -> PathBuf {
    directory.join(format!("node-{}.{kind}", node.id))
}

fn store<'a>(path: &Path, stamp: impl IntoIterator<Item = &'a String>) -> Result<(), FileError> {
    atomic_file::replace(path, itertools::join(stamp, "\n").as_bytes())
}

fn load(path: &Path) -> Result<Option<Stamp>, FileError> {
    let text = if_exists(fs::read_to_string(path)).map_err(FileError::at(path, "read"))?;
    Ok(text.map(|text| text.lines().map(str::to_owned).collect()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::apply::tasks::tests::node;

    fn response(metadata: &[&str], broker: &str) -> Stamps {
        Stamps {
            metadata: metadata.iter().map(ToString::to_string).collect(),
            broker: Some([broker.to_owned()].into()),
        }
    }

    #[test]
    fn only_a_broker_may_lose_its_metadata_log() {
        for is_broker in [true, false] {
            let (directory, node) = (tempfile::tempdir().unwrap(), node(1, is_broker));
            store_exported(directory.path(), &[(&node, response(&["a", "b"], "x"))]).unwrap();
            let passes = |stamp: &[&str]| compare(directory.path(), &[(&node, response(stamp, "y"))]).is_ok();
            assert!(passes(&["a", "b"]) && !passes(&["a", "c"]));
            assert_eq!(passes(&["a"]), is_broker);
        }
    }

    #[test]
    fn run_of_a_reverted_broker_is_detected() {
        let (directory, node) = (tempfile::tempdir().unwrap(), node(1, true));
        store_reverted(directory.path(), &[(&node, response(&[], "x"))]).unwrap();
        let result = |stamp| compare(directory.path(), &[(&node, response(&[], stamp))]);
        result("x").unwrap();
        assert!(result("y").unwrap_err().to_string().contains("in ZooKeeper mode"));
    }

    #[test]
    fn start_is_recommended_only_while_every_broker_is_reverted() {
        let (directory, node) = (tempfile::tempdir().unwrap(), node(1, true));
        let mut responses = [(&node, response(&[], "x"))];
        responses[0].1.broker = None;
        let may_start = || {
            let error = compare_reverted(directory.path(), &responses).unwrap_err();
            !error.to_string().contains("start no other broker")
        };
        assert!(!may_start());
        store_reverted(directory.path(), &responses).unwrap();
        assert!(may_start());
        remove_reverted(directory.path(), &[&node]).unwrap();
        assert!(!may_start());
    }
}
