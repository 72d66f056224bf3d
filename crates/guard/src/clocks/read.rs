//! Reads the time on the brokers' hosts.

use kraft_bridge_network::clock::wall;
use kraft_bridge_node::task::{ReadClock, Request};
use kraft_bridge_plan::Node;
use kraft_bridge_protocol::{NodeId, Timestamp};
use kraft_bridge_site::exchange;

use super::judge::Skews;
use crate::Context;

/// Reads the clocks of those `brokers` that the executor reaches, unless all nodes share one.
pub(super) fn read_skews(context: &Context<'_>, brokers: &[NodeId]) -> anyhow::Result<Skews> {
    let capabilities = context.site.capabilities();
    if brokers.is_empty() || !capabilities.runs_remote_tasks || capabilities.has_one_clock {
        return Ok(Skews::new());
    }
    let nodes = context.nodes(brokers.iter().copied())?;
    let request = |node: &Node| Request::new(context.build, context.plan, ReadClock, node, None, Vec::new());
    let sent = wall();
    let responses = exchange(context.site, context.plan, &nodes, request)?;
    let received = wall().max(sent);
    // The task has run at some time in between.
    let skew = |time: Timestamp| time.0.saturating_sub(time.clamp(sent, received).0);
    let skews = responses
        .into_iter()
        .map(|(node, response)| (node.id, response.result.map(skew)));
    Ok(skews.collect())
}
