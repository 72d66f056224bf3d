//! The check of the clients' requests in a run.

use kraft_bridge_protocol::NodeId;

use super::{judge, reassess};
use crate::{Context, Verdict};

/// Reads the selected brokers again, and reports the clients that will fail.
///
/// # Errors
///
/// Same as [`reassess`].
pub fn check(context: &mut Context<'_>, is_selected: impl Fn(NodeId) -> bool) -> anyhow::Result<Verdict> {
    Ok(judge::verdict(
        context.expected,
        reassess(context.plan, is_selected)?,
    ))
}
