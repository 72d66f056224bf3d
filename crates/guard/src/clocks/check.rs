//! The check of the clocks, before the first change and before each start.

use itertools::Itertools;
use kraft_bridge_protocol::NodeId;

use super::judge;
use super::read::read_skews;
use crate::{Context, Verdict};

/// Reports those `brokers` whose clocks differ from those of most other hosts.
///
/// # Errors
///
/// Fails if the plan cannot be read or written.
pub fn check(context: &mut Context<'_>, brokers: &[NodeId]) -> anyhow::Result<Verdict> {
    let mut skews = read_skews(context, brokers)?;
    if skews.values().flatten().any(|&skew_ms| !judge::agree(skew_ms, 0)) {
        // This host may be the one with the wrong clock.
        let others = context
            .broker_ids()
            .into_iter()
            .filter(|id| !brokers.contains(id));
        skews.extend(read_skews(context, &others.collect_vec())?);
    }
    Ok(judge::verdict(context.expected, brokers, &skews))
}
