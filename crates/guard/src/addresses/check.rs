//! The check of the controllers' addresses, which follows the first task on every node.

use kraft_bridge_node::task::Checked;
use kraft_bridge_plan::Node;

use super::judge::{self, Attempts};
use super::read::{candidates, try_connections};
use crate::{Context, Verdict};

/// Reports the controllers that cannot listen, and the hosts that cannot connect to them or to the old cluster.
///
/// # Errors
///
/// Fails if a task fails, or if the plan's files are invalid.
pub fn check(context: &mut Context<'_>, checked: &[(&Node, Checked)]) -> anyhow::Result<Verdict> {
    let candidates = candidates(context, checked)?;
    let nodes = judge::probed(&candidates);
    let mut attempts = Attempts::default();
    if nodes.iter().any(|node| node.controller.is_some()) {
        attempts = try_connections(context, &nodes)?;
    }
    Ok(judge::verdict(context.expected, &candidates, attempts))
}
