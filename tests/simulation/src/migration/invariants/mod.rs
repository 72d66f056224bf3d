//! Invariants checked after each applied ZooKeeper write and each commit, one per file.

mod atomic_topics;
mod epochs;
mod fenced;
mod initial_copy;
mod migration_offset;
mod no_early_writes;
mod notifications;
mod rollback;
mod sanitized_names;
mod zk_matches_log;

use kraft_bridge_migration::testing::ZooKeeper;
use kraft_bridge_migration::zk::MultiOp;

use super::ensemble::WriterId;
use super::log::Log;
use crate::invariants::Violation;

/// A controller's write request that was just applied.
pub(super) struct WriteContext<'a> {
    pub(super) writer: WriterId,
    pub(super) writes: &'a [MultiOp<'static>],
    /// The data tree after the writes.
    pub(super) tree: &'a ZooKeeper,
    pub(super) log: &'a Log,
    /// Whether clients other than controllers write to ZooKeeper in this run.
    pub(super) has_external_writers: bool,
}

/// The state that the invariants keep between writes.
#[derive(Default)]
pub(super) struct InvariantState {
    fenced: fenced::ClaimedEpoch,
    epochs: epochs::HighestEpoch,
    migration_offset: migration_offset::HighestOffset,
    rollback: rollback::Released,
}

type Check = fn(&WriteContext<'_>, &mut InvariantState) -> Result<(), String>;

const ALL: [(&str, Check); 9] = [
    ("no write from a deposed controller is applied", fenced::check),
    (
        "no cluster metadata is written before the initial copy",
        no_early_writes::check,
    ),
    ("the ZooKeeper controller epoch never decreases", epochs::check),
    (
        "the offset in /migration never decreases",
        migration_offset::check,
    ),
    (
        "ZooKeeper contains complete committed batches up to the offset in /migration",
        zk_matches_log::check,
    ),
    (
        "a rollback releases leadership with all metadata written, and writes nothing afterwards",
        rollback::check,
    ),
    (
        "a topic's znodes are all present or all absent",
        atomic_topics::check,
    ),
    (
        "config changes are written atomically with their notifications",
        notifications::check,
    ),
    (
        "entity names are sanitized as brokers expect",
        sanitized_names::check,
    ),
];

/// All invariants and their state.
#[derive(Default)]
pub(super) struct Invariants {
    state: InvariantState,
    initial_copy: initial_copy::InitialCopy,
    pub(super) has_external_writers: bool,
}

impl Invariants {
    /// Checks a write against all invariants.
    ///
    /// # Errors
    ///
    /// Returns the first [`Violation`].
    pub(super) fn check_write(
        &mut self,
        writer: WriterId,
        writes: &[MultiOp<'static>],
        tree: &ZooKeeper,
        log: &Log,
    ) -> Result<(), Violation> {
        let context = WriteContext {
            writer,
            writes,
            tree,
            log,
            has_external_writers: self.has_external_writers,
        };
        for (description, check) in ALL {
            let checked = check(&context, &mut self.state);
            checked.map_err(|problem| Violation::new(description, format!("{writer:?}: {problem}")))?;
        }
        Ok(())
    }

    /// Resets the state that is specific to one migration attempt.
    pub(super) fn reset_attempt(&mut self) {
        let epochs = std::mem::take(&mut self.state.epochs);
        self.state = InvariantState {
            epochs,
            ..InvariantState::default()
        };
        self.initial_copy = initial_copy::InitialCopy::default();
    }

    /// Checks the log after a commit.
    ///
    /// # Errors
    ///
    /// Returns the first [`Violation`].
    pub(super) fn check_commit(&mut self, tree: &ZooKeeper, log: &Log) -> Result<(), Violation> {
        rollback::check_commit(log)
            .map_err(|problem| Violation::new("no client change is committed during a rollback", problem))?;
        let has_external_writers = self.has_external_writers;
        let checked = self.initial_copy.check(tree, log, has_external_writers);
        checked.map_err(|problem| Violation::new("the initial copy matches ZooKeeper exactly", problem))
    }
}
