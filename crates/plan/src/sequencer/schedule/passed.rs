//! The checks of a run whose results are still valid.

use std::collections::BTreeSet;

use kraft_bridge_protocol::NodeId;

use super::conditions::Checkpoint;
use super::{CheckKind, SCHEDULE, Validity};

/// The valid results. A check is added when it begins, because a failure ends the run.
#[derive(Debug, Default)]
pub(in crate::sequencer) struct Passed {
    /// One entry for each validity that the schedule has for the check. The node is `None` for the cluster.
    results: BTreeSet<(CheckKind, Option<NodeId>, Validity)>,
    /// The last point between two restarts.
    checkpoint: Option<Checkpoint>,
}

impl Passed {
    /// Returns true if the check has passed for `node`, or for the cluster, since the last event `until`.
    pub(in crate::sequencer) fn contains(
        &self,
        kind: CheckKind,
        node: Option<NodeId>,
        until: Validity,
    ) -> bool {
        self.results.contains(&(kind, node, until))
    }

    /// Adds a result for the cluster, and one for each of `nodes`.
    pub(in crate::sequencer) fn insert(&mut self, kind: CheckKind, nodes: &[NodeId]) {
        for row in SCHEDULE.iter().filter(|row| row.kind == kind) {
            self.results.insert((kind, None, row.until));
            for &node in nodes {
                self.results.insert((kind, Some(node), row.until));
            }
        }
    }

    /// Removes the results of a check that must run again.
    pub(in crate::sequencer) fn remove(&mut self, repeated: CheckKind) {
        self.results.retain(|(kind, ..)| *kind != repeated);
    }

    /// Removes the results that were valid until one of `events`.
    pub(in crate::sequencer) fn expire(&mut self, events: &[Validity]) {
        self.results.retain(|(.., until)| !events.contains(until));
    }

    /// Removes the results that were valid until the start of `started`.
    pub(in crate::sequencer) fn note_start(&mut self, started: NodeId) {
        self.results
            .retain(|&(_, node, until)| (node, until) != (Some(started), Validity::NextStart));
    }

    /// Removes the results that belong to an earlier point between two restarts.
    pub(in crate::sequencer) fn note_checkpoint(&mut self, checkpoint: Checkpoint) {
        match self.checkpoint.replace(checkpoint) {
            Some(last) if last.setup != checkpoint.setup => {
                self.expire(&[Validity::NextRoll, Validity::NextRestart]);
            }
            Some(last) if last != checkpoint => self.expire(&[Validity::NextRestart]),
            _ => {}
        }
    }
}
