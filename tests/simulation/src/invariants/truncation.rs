//! A log is never truncated below its node's high watermark.
//!
//! Source: KIP-595; KAFKA-12460.

use super::{CheckContext, Invariant, Observation};

#[derive(Debug)]
pub(super) struct KeepsCommitted;

impl Invariant for KeepsCommitted {
    fn description(&self) -> &'static str {
        "no log is truncated below the high watermark"
    }

    fn observe(&mut self, context: &CheckContext<'_>, event: &Observation<'_>) -> Result<(), String> {
        if !matches!(event, Observation::Stepped | Observation::Started) {
            return Ok(());
        }
        let raft = context.raft();
        let (end, committed) = (context.process().node.log().end().offset, raft.high_watermark());
        if end < committed {
            return Err(format!(
                "the log ends at {end}, below the high watermark {committed}"
            ));
        }
        if raft.durable_end() > end {
            return Err(format!(
                "the durable end offset {} exceeds the log end offset {end}",
                raft.durable_end()
            ));
        }
        Ok(())
    }
}
