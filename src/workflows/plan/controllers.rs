//! The ids and the port of the controllers, if `--controller` is omitted.

use std::collections::BTreeSet;

use anyhow::Context;
use itertools::Itertools;
use kraft_bridge_protocol::NodeId;

const FIRST_ID: i32 = 3000;
const FIRST_PORT: u16 = 9093;

/// Returns `count` consecutive ids that no broker has.
pub(super) fn dedicated_ids(brokers: &[NodeId], count: usize) -> Vec<NodeId> {
    let mut ranges = (FIRST_ID..)
        .step_by(1000)
        .map(|first| (first..).take(count).map(NodeId).collect_vec());
    ranges
        .find(|ids| !ids.iter().any(|id| brokers.contains(id)))
        .unwrap_or_default()
}

pub(super) fn free_port(used: &BTreeSet<u16>) -> anyhow::Result<u16> {
    (FIRST_PORT..=u16::MAX)
        .find(|port| !used.contains(port))
        .context("no port is free; pass --controller")
}
