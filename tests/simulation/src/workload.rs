//! The client workload: appends to a node that claims leadership, and occasionally to another node.

use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_raft::quorum::{AppendId, Input};

use crate::invariants::Violation;
use crate::replica::payload;
use crate::world::{Event, World};

/// Number of keys in the state machine.
const KEYS: u64 = 6;

impl World {
    /// Appends to a random host and schedules the next append.
    pub(crate) fn append(&mut self) -> Result<(), Violation> {
        if self.is_healed {
            return Ok(());
        }
        let delay = self.random.millis(0, self.scenario.append_millis * 2);
        self.schedule(delay, Event::Append);
        let leaders: Vec<usize> = self.leaders().collect();
        let index = if leaders.is_empty() || self.random.chance(30) {
            self.random.index(self.hosts.len())
        } else {
            self.random.pick(&leaders)
        };
        if self.hosts[index].paused_until > self.time {
            return Ok(());
        }
        let burst = if self.random.chance(50) { 10 } else { 1 };
        for _ in 0..burst {
            self.append_at(index)?;
        }
        Ok(())
    }

    /// Returns the hosts that consider themselves the leader.
    pub(crate) fn leaders(&self) -> impl Iterator<Item = usize> {
        self.hosts
            .iter()
            .filter(|host| host.is_leader())
            .map(|host| host.index)
    }

    /// Appends one batch at a host, in the epoch that it last reported. Returns the append id.
    pub(crate) fn append_at(&mut self, index: usize) -> Result<u64, Violation> {
        let append = self.next_append();
        let records = usize::try_from(self.random.between(1, 3)).expect("the number is small");
        let batch: BatchBuilder = (0..records)
            .map(|_| {
                let key = u8::try_from(self.random.between(0, KEYS - 1)).expect("the number is small");
                let padding = self.random.index(40);
                payload(key, append, padding)
            })
            .collect();
        let Some(leader) = self.hosts[index]
            .process
            .as_ref()
            .and_then(|running| running.known_leader)
        else {
            return Ok(append);
        };
        self.ledger.begin(append, batch.count());
        self.record(index, "append", || format!("appends batch {append}"));
        let input = Input::Append {
            id: AppendId(append),
            epoch: leader.epoch,
            batch,
        };
        self.step(index, input)?;
        Ok(append)
    }
}
