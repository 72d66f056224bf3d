//! The only kind of write request: a multi that starts with a guard on `/controller_epoch`, or that creates it.

use std::borrow::Cow;

use serde_json::json;

use super::ControllerSession;
use super::claim::{CONTROLLER_EPOCH, Guard, MIGRATION, Versioned};
use super::ensemble::{Ensemble, FailureCause, MultiOp, MultiOutcome, WriteFailure};
use super::error::{WriteError, ZnodeConflict};
use super::results::MultiResult;
use crate::legacy::MigrationZnode;
use crate::znode::{ZkTransaction, ZnodeOp};

/// Guarded writes that are applied atomically.
#[derive(Clone, Copy)]
pub(super) struct Multi<'a> {
    pub(super) guard: Guard,
    /// The new contents of `/migration` and its expected version.
    pub(super) migration: Option<Versioned<MigrationZnode>>,
    pub(super) txns: &'a [ZkTransaction],
}

impl Multi<'_> {
    /// Sends the multi before returning, so that multis stay in order. The future awaits the response.
    pub(super) fn send<'e, E: Ensemble>(
        &self,
        ensemble: &'e E,
    ) -> impl Future<Output = MultiResult> + use<'e, E> {
        let writes_marker = self.migration.is_some();
        let outcome = ensemble.send(&self.writes());
        async move { classify(outcome.await, writes_marker) }
    }

    /// Sends the multi, and fails unless it is known to be applied.
    pub(super) async fn send_once(&self, ensemble: &impl Ensemble) -> Result<(), WriteError> {
        match self.send(ensemble).await {
            MultiResult::Applied => Ok(()),
            MultiResult::Failed(failure) | MultiResult::Rejected(failure) => Err(self.error(failure)),
            MultiResult::Fenced | MultiResult::MigrationVersionMismatch => Err(WriteError::Fenced),
            MultiResult::Lost(problem) => Err(WriteError::OutcomeUnknown(problem)),
        }
    }

    fn writes(&self) -> Vec<MultiOp<'_>> {
        let any_version = mutant!(WritesAnyVersion).then_some(-1);
        let expected = |version| any_version.unwrap_or(version);
        let guard = match self.guard {
            Guard::Check(version) => MultiOp::Check(CONTROLLER_EPOCH, expected(version)),
            Guard::Write(Versioned { value, version }) => {
                replace(CONTROLLER_EPOCH, version, value.to_string())
            }
        };
        let migration = self.migration;
        let migration = migration.map(|read| replace(MIGRATION, expected(read.version), read.value.encode()));
        let planned = self
            .txns
            .iter()
            .flatten()
            .map(Cow::Borrowed)
            .map(MultiOp::Planned);
        [guard].into_iter().chain(migration).chain(planned).collect()
    }

    fn guards(&self) -> usize {
        1 + usize::from(self.migration.is_some())
    }

    /// Converts a failure of this multi to an error with the failed path.
    pub(super) fn error(&self, failure: WriteFailure) -> WriteError {
        let path = match failure.index.checked_sub(self.guards()) {
            Some(index) => self.txns.iter().flatten().nth(index).map_or("", ZnodeOp::path),
            None if failure.index == 0 => CONTROLLER_EPOCH,
            None => MIGRATION,
        };
        write_error(path, failure.cause)
    }
}

impl<E: Ensemble> ControllerSession<E> {
    /// Creates the cluster id and the controller epoch where they are missing, so that leadership can be claimed.
    ///
    /// # Errors
    ///
    /// [`WriteError::Mismatch`], [`WriteError::Rejected`] and [`WriteError::OutcomeUnknown`].
    pub(crate) async fn initialize(&mut self, cluster_id: &str) -> Result<(), WriteError> {
        let id = json!({"version": "1", "id": cluster_id}).to_string();
        let znodes = [("/cluster", ""), ("/cluster/id", &id), (CONTROLLER_EPOCH, "0")];
        let lost = WriteError::OutcomeUnknown;
        let missing = self.ensemble.missing(&znodes.map(|(path, _)| path)).await;
        let missing = missing.ok_or_else(|| lost("the connection was lost".to_owned()))?;
        let znodes = znodes.into_iter().filter(|(path, _)| missing.contains(path));
        let create =
            |(path, data): (&str, &str)| MultiOp::Planned(Cow::Owned(ZnodeOp::create(path, data.into())));
        let writes: Vec<MultiOp<'_>> = znodes.map(create).collect();
        if writes.is_empty() {
            return Ok(());
        }
        match self.ensemble.send(&writes).await {
            MultiOutcome::Applied => Ok(()),
            MultiOutcome::Failed(failure) | MultiOutcome::Rejected(failure) => Err(write_error(
                missing.get(failure.index).unwrap_or(&"/"),
                failure.cause,
            )),
            MultiOutcome::Lost(problem) => Err(lost(problem)),
        }
    }
}

fn write_error(path: &str, cause: FailureCause) -> WriteError {
    let path = path.to_owned();
    match cause {
        FailureCause::Conflict(conflict) => WriteError::Mismatch { path, conflict },
        FailureCause::Rejected(problem) => WriteError::Rejected { path, problem },
    }
}

fn replace(path: &'static str, version: i32, payload: impl Into<Vec<u8>>) -> MultiOp<'static> {
    MultiOp::Replace(path, version, Cow::Owned(payload.into()))
}

fn classify(outcome: MultiOutcome, writes_marker: bool) -> MultiResult {
    match outcome {
        MultiOutcome::Applied => MultiResult::Applied,
        MultiOutcome::Failed(failure) => {
            let is_stale = matches!(
                failure.cause,
                FailureCause::Conflict(ZnodeConflict::BadVersion | ZnodeConflict::NoNode)
            );
            match failure.index {
                0 if is_stale => MultiResult::Fenced,
                1 if is_stale && writes_marker => MultiResult::MigrationVersionMismatch,
                _ => MultiResult::Failed(failure),
            }
        }
        MultiOutcome::Rejected(failure) => MultiResult::Rejected(failure),
        MultiOutcome::Lost(problem) => MultiResult::Lost(problem),
    }
}
