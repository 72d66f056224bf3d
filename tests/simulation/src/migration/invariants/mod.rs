//! What must be so after each write that comes into ZooKeeper and each commit of the log, one invariant a file.

mod ahead;
mod copied;
mod epochs;
mod fenced;
mod forward;
mod returned;
mod spelled;
mod told;
mod untouched;
mod whole;

use kraft_bridge_migration::testing::ZooKeeper;
use kraft_bridge_migration::zk::Write;

use super::ensemble::By;
use super::log::Log;
use crate::invariants::Violation;

/// A request of a controller that has just come in.
pub(super) struct Written<'a> {
    pub(super) by: By,
    pub(super) writes: &'a [Write<'static>],
    /// With these writes.
    pub(super) tree: &'a ZooKeeper,
    pub(super) log: &'a Log,
    /// Whether somebody writes to ZooKeeper who is no controller.
    pub(super) has_strangers: bool,
}

/// What is remembered from one write to the next.
#[derive(Default)]
pub(super) struct Memory {
    fenced: fenced::Claimed,
    epochs: epochs::Highest,
    forward: forward::Furthest,
    returned: returned::Returned,
}

type Check = fn(&Written<'_>, &mut Memory) -> Result<(), String>;

const ALL: [(&str, Check); 9] = [
    ("no write of a deposed controller comes in", fenced::check),
    (
        "nothing of the cluster is written before it is copied",
        untouched::check,
    ),
    ("the epoch that brokers go by only rises", epochs::check),
    ("ZooKeeper is never said to hold less than it did", forward::check),
    (
        "ZooKeeper holds whole batches, up to where it is said to, and never more than is committed",
        ahead::check,
    ),
    (
        "brokers get the role back with everything, and keep it",
        returned::check,
    ),
    (
        "a topic is there with all that belongs to it, or not at all",
        whole::check,
    ),
    (
        "brokers are told of configs in the moment that they change",
        told::check,
    ),
    ("names are spelled as brokers look for them", spelled::check),
];

/// All of them, with what they remember.
#[derive(Default)]
pub(super) struct Invariants {
    memory: Memory,
    copied: copied::Copied,
    pub(super) has_strangers: bool,
}

impl Invariants {
    /// Holds a write to all of them.
    ///
    /// # Errors
    ///
    /// [`Violation`]: the first one.
    pub(super) fn see_write(
        &mut self,
        by: By,
        writes: &[Write<'static>],
        tree: &ZooKeeper,
        log: &Log,
    ) -> Result<(), Violation> {
        let written = Written {
            by,
            writes,
            tree,
            log,
            has_strangers: self.has_strangers,
        };
        for (sentence, check) in ALL {
            let checked = check(&written, &mut self.memory);
            checked.map_err(|problem| Violation::new(sentence, format!("{by:?}: {problem}")))?;
        }
        Ok(())
    }

    /// Forgets what only holds within one attempt to migrate.
    pub(super) fn begin_anew(&mut self) {
        let epochs = std::mem::take(&mut self.memory.epochs);
        self.memory = Memory {
            epochs,
            ..Memory::default()
        };
        self.copied = copied::Copied::default();
    }

    /// Looks at the log after a commit.
    ///
    /// # Errors
    ///
    /// [`Violation`].
    pub(super) fn see_commit(&mut self, tree: &ZooKeeper, log: &Log) -> Result<(), Violation> {
        returned::see(log).map_err(|problem| {
            Violation::new("nothing is changed by way of a log that goes back", problem)
        })?;
        let has_strangers = self.has_strangers;
        let checked = self.copied.see(tree, log, has_strangers);
        checked.map_err(|problem| {
            Violation::new("the copy is all that ZooKeeper held, and nothing else", problem)
        })
    }
}
