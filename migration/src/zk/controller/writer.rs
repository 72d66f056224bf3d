//! Pipelines the transactions of a controller that holds the claim.

use std::collections::VecDeque;

use kraft_bridge_protocol::OffsetAndEpoch;

use super::claim::{Guard, QuorumLeader, Versioned};
use super::error::WriteError;
use super::multi::Multi;
use super::packing::{bytes, pack};
use super::results::{AppliedBounds, MultiResult};
use super::{Attempts, ControllerSession, Ensemble, FinalState};
use crate::legacy::MigrationZnode;
use crate::znode::ZkTransaction;

/// Maximum number of multis in flight.
const IN_FLIGHT_MAX: usize = 8;
/// The servers' default maximum request size in bytes (`jute.maxbuffer`).
const REQUEST_BYTES_MAX: usize = 1024 * 1024;

/// The claim, with the znode versions after this controller's last write.
#[derive(Clone, Copy, Debug)]
pub(super) struct HeldClaim {
    pub(super) leader: QuorumLeader,
    pub(super) controller_epoch: Versioned<i32>,
    pub(super) migration: Versioned<MigrationZnode>,
}

/// The transactions of one multi, and the contents of `/migration` after it.
struct MultiBatch<'a> {
    txns: &'a [ZkTransaction],
    progress: MigrationZnode,
}

impl HeldClaim {
    fn multi<'a>(&self, batch: &MultiBatch<'a>, version: i32) -> Multi<'a> {
        Multi {
            guard: Guard::Check(self.controller_epoch.version),
            migration: Some(Versioned {
                value: batch.progress,
                version,
            }),
            txns: batch.txns,
        }
    }

    /// Records applied batches. Each increments the version of `/migration`.
    fn advance(&mut self, applied: &[MultiBatch<'_>]) {
        for batch in applied {
            self.migration = Versioned {
                value: batch.progress,
                version: self.migration.version + 1,
            };
        }
    }
}

impl<E: Ensemble> ControllerSession<E> {
    pub(super) async fn write_all(
        &mut self,
        claim: &mut HeldClaim,
        txns: &[ZkTransaction],
        log_end: Option<OffsetAndEpoch>,
        on_applied: &mut impl FnMut(&[ZkTransaction]),
    ) -> Result<(), WriteError> {
        let batches = into_batches(txns, claim.migration.value, log_end);
        let (mut remaining, mut attempts) = (batches.as_slice(), Attempts::default());
        while let Some(first) = remaining.first() {
            let (applied, unsettled) = self.send(claim, remaining, on_applied).await;
            claim.advance(&remaining[..applied]);
            remaining = &remaining[applied..];
            if unsettled.is_empty() {
                continue;
            }
            let also_applied = self.settle(claim, remaining, &unsettled).await?;
            remaining[..also_applied]
                .iter()
                .for_each(|batch| on_applied(batch.txns));
            remaining = &remaining[also_applied..];
            match unsettled.into_iter().nth(also_applied) {
                Some(MultiResult::Failed(failure) | MultiResult::Rejected(failure)) => {
                    return Err(claim.multi(&remaining[0], 0).error(failure));
                }
                Some(result) if applied + also_applied == 0 => attempts
                    .failed(result)
                    .map_err(|error| too_large_error(first).unwrap_or(error))?,
                _ => attempts = Attempts::default(),
            }
        }
        Ok(())
    }

    /// Pipelines multis until all are applied or one is not. Returns the number applied and all results from
    /// the first other one on.
    async fn send(
        &self,
        claim: &HeldClaim,
        batches: &[MultiBatch<'_>],
        on_applied: &mut impl FnMut(&[ZkTransaction]),
    ) -> (usize, Vec<MultiResult>) {
        let mut multis = batches
            .iter()
            .zip(claim.migration.version..)
            .map(|(batch, version)| claim.multi(batch, version));
        let (mut applied, mut unsettled, mut responses) = (0, Vec::new(), VecDeque::new());
        loop {
            while unsettled.is_empty()
                && responses.len() < IN_FLIGHT_MAX
                && let Some(multi) = multis.next()
            {
                responses.push_back(multi.send(&self.ensemble));
            }
            let Some(response) = responses.pop_front() else {
                return (applied, unsettled);
            };
            match response.await {
                MultiResult::Applied if unsettled.is_empty() => {
                    on_applied(batches[applied].txns);
                    applied += 1;
                }
                result => unsettled.push(result),
            }
        }
    }

    /// Determines from the results how many batches were applied, and fences the rest.
    async fn settle(
        &mut self,
        claim: &mut HeldClaim,
        batches: &[MultiBatch<'_>],
        results: &[MultiResult],
    ) -> Result<usize, WriteError> {
        if results.iter().any(|result| matches!(result, MultiResult::Fenced)) {
            return Err(WriteError::Fenced);
        }
        let tally = AppliedBounds::new(results);
        if let Some(applied) = tally.settled() {
            claim.advance(&batches[..applied]);
            return Ok(applied);
        }
        let before = claim.migration.version;
        let state = FinalState {
            znodes: self.read_znodes().await?,
            renewed: None,
        };
        *claim = self.renew(claim.leader, state).await?;
        let writes = claim.migration.version - before;
        tracing::debug!(writes, ?results, "Read back /migration to count applied writes");
        tally
            .read_back(writes)
            .ok_or_else(|| WriteError::OutcomeUnknown("another client wrote /migration".to_owned()))
    }
}

fn into_batches(
    txns: &[ZkTransaction],
    progress: MigrationZnode,
    log_end: Option<OffsetAndEpoch>,
) -> Vec<MultiBatch<'_>> {
    let mut batches: Vec<MultiBatch<'_>> = pack(txns)
        .into_iter()
        .map(|txns| MultiBatch { txns, progress })
        .collect();
    if let Some(end) = log_end {
        let progress = progress.with_log_end(end);
        match batches.last_mut() {
            Some(last) => last.progress = progress,
            None => batches.push(MultiBatch { txns: &[], progress }),
        }
    }
    batches
}

/// Returns the error for a batch that gets no response because it exceeds the servers' size limit.
fn too_large_error(batch: &MultiBatch<'_>) -> Option<WriteError> {
    let length = bytes(batch.txns);
    (length > REQUEST_BYTES_MAX).then(|| WriteError::Rejected {
        path: batch.txns[0][0].path().to_owned(),
        problem: format!("the servers do not accept a request of {length} bytes; raise their jute.maxbuffer"),
    })
}
