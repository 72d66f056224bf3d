//! Executes [`Action::Restore`](kraft_bridge_plan::sequencer::Action::Restore), after the run has journaled it.
//!
//! This is not a guard: it is the only module of the crate that changes a cluster, and no check calls it.

mod leaders;
mod log_starts;

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_plan::Plan;
use kraft_bridge_plan::sequencer::{ByTopic, Restoration};
use kraft_bridge_terminal::plain_text;

use crate::Store;
use crate::data::baseline::TopicPartition;
use crate::data::checker;

/// Restores the log start offsets and then the leaders, and reports what it has restored or could not. It is safe to
/// repeat.
///
/// # Errors
///
/// Fails if the plan cannot be read or written.
pub fn restore(plan: &Plan, restoration: &Restoration) -> anyhow::Result<Vec<Finding>> {
    let mut findings = Vec::new();
    if !restoration.log_starts.is_empty() {
        findings = log_starts::restore(checker(plan)?, &flatten(&restoration.log_starts));
    }
    if !restoration.leaders.is_empty()
        && let Err(error) = leaders::elect(checker(plan)?, &flatten(&restoration.leaders))
    {
        findings.push(Code::LeadersNotRestored.at("brokers", plain_text(&error)));
    }
    // Until now, a resumed run would have compared the replicas again.
    Store::new(plan).pass_replicas(&restoration.brokers)?;
    Ok(findings)
}

fn flatten<T: Copy>(topics: &ByTopic<T>) -> BTreeMap<TopicPartition, T> {
    let mut flat = BTreeMap::new();
    for (topic, partitions) in topics {
        flat.extend(
            partitions
                .iter()
                .map(|&(index, value)| ((topic.clone(), index), value)),
        );
    }
    flat
}
