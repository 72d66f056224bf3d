//! One request that writes, the only kind there is: it begins with what it expects of `/controller_epoch`.

use std::borrow::Cow;

use super::answers::Answer;
use super::ensemble::{Ensemble, Outcome, Refusal, Why, Write};
use super::error::{Found, WriteError};
use super::role::{CONTROLLER_EPOCH, Guard, MIGRATION, Read};
use crate::legacy::MigrationZnode;
use crate::znode::{Operation, Unit};

/// Writes that come in together or not at all.
#[derive(Clone, Copy)]
pub(super) struct Multi<'a> {
    pub(super) guard: Guard,
    /// What `/migration` will hold, and the version it must have.
    pub(super) migration: Option<Read<MigrationZnode>>,
    pub(super) units: &'a [Unit],
}

impl Multi<'_> {
    /// Sends it before this returns, so that several are sent in order; what is returned waits for the answer.
    pub(super) fn send<'e, E: Ensemble>(&self, ensemble: &'e E) -> impl Future<Output = Answer> + use<'e, E> {
        let is_signed = self.migration.is_some();
        let outcome = ensemble.send(&self.writes());
        async move { answer(outcome.await, is_signed) }
    }

    fn writes(&self) -> Vec<Write<'_>> {
        let known = |version| if mutant!(WritesAnyVersion) { -1 } else { version };
        let guard = match self.guard {
            Guard::Holds(version) => Write::Check(CONTROLLER_EPOCH, known(version)),
            Guard::Writes(Read { value, version }) => replace(CONTROLLER_EPOCH, version, value.to_string()),
        };
        let migration = self.migration;
        let migration = migration.map(|read| replace(MIGRATION, known(read.version), read.value.encode()));
        let planned = self.units.iter().flatten().map(Cow::Borrowed).map(Write::Planned);
        [guard].into_iter().chain(migration).chain(planned).collect()
    }

    fn guards(&self) -> usize {
        1 + usize::from(self.migration.is_some())
    }

    /// The error that a refusal of this multi is.
    pub(super) fn error(&self, refusal: Refusal) -> WriteError {
        let path = match refusal.write.checked_sub(self.guards()) {
            Some(at) => self.units.iter().flatten().nth(at).map_or("", Operation::path),
            None if refusal.write == 0 => CONTROLLER_EPOCH,
            None => MIGRATION,
        };
        let path = path.to_owned();
        match refusal.why {
            Why::Found(found) => WriteError::Mismatch { path, found },
            Why::Refused(problem) => WriteError::Refused { path, problem },
        }
    }
}

fn replace(path: &'static str, version: i32, payload: impl Into<Vec<u8>>) -> Write<'static> {
    Write::Replace(path, version, Cow::Owned(payload.into()))
}

fn answer(outcome: Outcome, is_signed: bool) -> Answer {
    match outcome {
        Outcome::Applied => Answer::Applied,
        Outcome::Refused(refusal) => {
            let is_stale = matches!(refusal.why, Why::Found(Found::Version | Found::Nothing));
            match refusal.write {
                0 if is_stale => Answer::Fenced,
                1 if is_stale && is_signed => Answer::Overtaken,
                _ => Answer::Failed(refusal),
            }
        }
        Outcome::Untried(refusal) => Answer::Rejected(refusal),
        Outcome::Lost(problem) => Answer::Lost(problem),
    }
}
