//! A JVM controller must be able to start from any node's directory at any time. If the node voted for
//! itself, the JVM controller requests votes in that epoch again. The log must then have no records of that
//! epoch, or the other voters reject the request and the JVM controller exits.
//!
//! Source: behavior of Kafka 3.9 and 4.3.

use super::{CheckContext, Invariant, Observation};

/// Checks the election state in every directory.
#[derive(Debug)]
pub(super) struct SafeForJvmTakeover;

impl Invariant for SafeForJvmTakeover {
    fn description(&self) -> &'static str {
        "a JVM controller started on a node's directory is never a candidate in an epoch that its log \
         contains"
    }

    fn observe(&mut self, context: &CheckContext<'_>, _: &Observation<'_>) -> Result<(), String> {
        let (node_id, log) = (context.host().key().id, context.process().node.log());
        let Some(state) = log.quorum_state() else {
            return Ok(());
        };
        let would_be_candidate = state.leader != Some(node_id) && state.voted == Some(node_id);
        if would_be_candidate && log.end().epoch == state.leader_epoch {
            Err(format!("{state:?}, and the log ends at {:?}", log.end()))
        } else {
            Ok(())
        }
    }
}
