//! The parts of a capture that the brokers' tasks receive.

use std::collections::BTreeMap;
use std::path::Path;

use itertools::Itertools;
use kraft_bridge_migration::capture::CaptureFileWriter;
use kraft_bridge_migration::capture::file::SecretsMode;
use kraft_bridge_migration::capture::parts::BrokerParts;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::{Node, Plan};
use kraft_bridge_protocol::NodeId;
use rayon::prelude::*;

use super::files;

/// The number of parts that one pass over the capture writes. Each is an open file.
const PARTS_PER_PASS: usize = 32;

/// The capture of the last task that read one. The tasks of an outage share theirs, so it is split once.
#[derive(Default)]
pub(super) struct CaptureParts {
    whole: Vec<u8>,
    parts: BTreeMap<NodeId, Vec<u8>>,
}

impl CaptureParts {
    /// Reads `capture`, and creates the missing parts of `nodes` in the directory [`files::tasks`].
    ///
    /// # Errors
    ///
    /// Fails if the capture is unreadable, or if a part cannot be written.
    pub(super) fn load(&mut self, plan: &Plan, capture: &Path, nodes: &[&Node]) -> anyhow::Result<()> {
        let whole = files::read(capture)?;
        if whole != self.whole {
            (self.whole, self.parts) = (whole, BTreeMap::new());
        }
        // Controllers need all partitions, and so does the only broker of a cluster.
        let brokers = nodes
            .iter()
            .filter(|node| node.controller.is_none())
            .map(|node| node.id);
        let missing = brokers.filter(|id| !self.parts.contains_key(id)).collect_vec();
        if missing.is_empty() || plan.manifest.brokers().count() == 1 {
            return Ok(());
        }
        let (source, directory) = (
            Source::new(capture.to_string_lossy(), &plan.view),
            files::tasks(plan),
        );
        let cluster = source.read()?.cluster;
        let passes = missing
            .par_chunks(PARTS_PER_PASS)
            .map(|ids| split(&source, &cluster, ids, &directory));
        self.parts
            .extend(passes.collect::<anyhow::Result<Vec<_>>>()?.into_iter().flatten());
        Ok(())
    }

    /// Returns the content of a node's capture file.
    pub(super) fn get(&self, node: &Node) -> &[u8] {
        self.parts.get(&node.id).unwrap_or(&self.whole)
    }
}

fn split(
    source: &Source,
    cluster: &LegacyCluster,
    brokers: &[NodeId],
    directory: &Path,
) -> anyhow::Result<Vec<(NodeId, Vec<u8>)>> {
    let path = |id: NodeId| directory.join(format!("broker-{id}.capture"));
    let mut sinks = BTreeMap::new();
    for &id in brokers {
        sinks.insert(id, CaptureFileWriter::create(&path(id), SecretsMode::Included)?);
    }
    let mut parts = BrokerParts { cluster, sinks };
    let summary = source.open()?.read(&mut parts)?;
    let finish = |(id, writer): (NodeId, CaptureFileWriter)| {
        writer.finish(&summary)?;
        Ok((id, files::read(&path(id))?))
    };
    parts.sinks.into_par_iter().map(finish).collect()
}
