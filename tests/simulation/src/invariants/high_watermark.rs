//! The high watermark never decreases, either on a running node or from one leader to the next.
//!
//! A later epoch starts after everything that earlier leaders committed, and its leader commits nothing until
//! the first record of its own epoch is committed.
//!
//! Source: KIP-595; KAFKA-12619 (own-epoch rule).

use std::collections::BTreeMap;

use kraft_bridge_protocol::{Epoch, Offset};
use kraft_bridge_raft::quorum::RoleName;

use super::{CheckContext, Invariant, Observation};

/// The reported high watermarks.
#[derive(Debug, Default)]
pub(super) struct Monotonic {
    /// The last high watermark of each process.
    known: BTreeMap<(usize, u32), Offset>,
    /// The start offset and last high watermark of each leader's epoch.
    epochs: BTreeMap<Epoch, (Offset, Option<Offset>)>,
}

impl Invariant for Monotonic {
    fn description(&self) -> &'static str {
        "the high watermark never decreases and is within the leader's own epoch"
    }

    fn observe(&mut self, context: &CheckContext<'_>, event: &Observation<'_>) -> Result<(), String> {
        match event {
            Observation::Stepped => self.check_node(context)?,
            Observation::Published { end } if context.raft().role() == RoleName::Leader => {
                self.check_leader(context, *end)?
            }
            _ => {}
        }
        Ok(())
    }
}

impl Monotonic {
    fn check_node(&mut self, context: &CheckContext<'_>) -> Result<(), String> {
        let current = context.raft().high_watermark();
        let process = (context.index, context.host().incarnation);
        let known = self.known.entry(process).or_insert(current);
        if current < *known {
            return Err(format!("high watermark decreases from {known} to {current}"));
        }
        if current > context.raft().log().end {
            return Err(format!(
                "high watermark {current} exceeds the log end offset {}",
                context.raft().log().end
            ));
        }
        *known = current;
        Ok(())
    }

    fn check_leader(&mut self, context: &CheckContext<'_>, end: Offset) -> Result<(), String> {
        let epoch = context.raft().epoch();
        let start = context
            .process()
            .known_leader
            .and_then(|leader| leader.epoch_start);
        let start = start.ok_or("the leader does not know its epoch start offset")?;
        if end <= start {
            return Err(format!(
                "high watermark {end} in epoch {epoch} does not exceed the epoch start offset {start}"
            ));
        }
        if let Some((before, (_, Some(published)))) = self.epochs.range(..epoch).next_back()
            && *published > start
        {
            return Err(format!(
                "epoch {epoch} begins at {start}, epoch {before} committed up to {published}"
            ));
        }
        if let Some((later, (start, _))) = self.epochs.range(Epoch(epoch.0 + 1)..).next()
            && end > *start
        {
            return Err(format!(
                "epoch {epoch} commits up to {end}, epoch {later} begins at {start}"
            ));
        }
        self.epochs.insert(epoch, (start, Some(end)));
        Ok(())
    }
}
