//! Fenced writes to ZooKeeper by the active controller during an online migration.
//!
//! ```text
//!  transactions ─ pack ─▶ multis ─▶ [check /controller_epoch | set /migration at its version | writes] ─▶ ensemble
//!                           ▲                                                                                │
//!                           └─── resend the rest ◀── count applied ◀── responses, or /migration read back ◀──┘
//! ```
//!
//! Claiming leadership writes `/controller_epoch`, which invalidates all in-flight writes of earlier
//! controllers. Every multi also writes `/migration`, whose version counts and orders the applied multis. All
//! znodes are persistent, so a session can end at any time without losing anything. The claim in [`stop`] is the
//! exception, and the only one in an offline migration.
//!
//! The decisions are pure: [`claim`] (who holds leadership, and the writes that claim it), [`packing`], and
//! [`results`] (which multis were applied). Only [`multi`] sends writes, to a live or in-memory [`Ensemble`].

#[cfg(feature = "live")]
mod access;
mod claim;
#[cfg(feature = "live")]
mod client;
mod ensemble;
mod error;
mod multi;
#[cfg(feature = "live")]
mod ownership;
mod packing;
mod reading;
mod results;
#[cfg(feature = "live")]
mod separate;
mod stop;
mod writer;

use kraft_bridge_protocol::{NodeId, OffsetAndEpoch, Timestamp};

pub use self::claim::QuorumLeader;
#[cfg(feature = "live")]
pub(super) use self::claim::{CONTROLLER, MIGRATION};
use self::claim::{ClaimStep, ControllerZnodes, Guard};
#[cfg(feature = "live")]
pub use self::client::EnsembleClient;
pub use self::ensemble::{
    Ensemble, FailureCause, MultiOp, MultiOutcome, ReadFailure, VersionedData, WriteFailure,
};
pub use self::error::{WriteError, ZnodeConflict};
use self::multi::Multi;
use self::packing::pack;
use self::results::MultiResult;
pub use self::stop::{STOP_CONTROLLER, StopClaim};
use self::writer::HeldClaim;
use crate::znode::ZkTransaction;

/// The active controller's write session. Dropping one of its futures before completion invalidates the
/// claim.
pub struct ControllerSession<E> {
    ensemble: E,
    claim_state: Option<HeldClaim>,
}

/// The result of claiming ZooKeeper controller leadership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeadershipClaim {
    /// The ZooKeeper controller epoch, used in control requests and partition states. It is not the quorum's
    /// epoch.
    pub controller_epoch: i32,
    /// End of the log prefix that is in ZooKeeper; `None` until the copy is complete.
    pub log_end: Option<OffsetAndEpoch>,
}

impl<E: Ensemble> ControllerSession<E> {
    /// Creates a session without a claim.
    pub fn new(ensemble: E) -> ControllerSession<E> {
        ControllerSession {
            ensemble,
            claim_state: None,
        }
    }

    /// Claims ZooKeeper controller leadership from a broker or from a controller of an earlier quorum epoch.
    ///
    /// Calling it again for the same leader renews the claim, which invalidates writes still in flight. The
    /// caller must first check a capture for progress left by another quorum (KAFKA-17146).
    ///
    /// `still_leads` must confirm that no other leader was elected before it was called.
    ///
    /// # Errors
    ///
    /// [`WriteError::Deposed`], [`WriteError::Superseded`], [`WriteError::NoControllerEpoch`],
    /// [`WriteError::Rejected`], [`WriteError::OutcomeUnknown`] and [`WriteError::Unreachable`].
    pub async fn claim(
        &mut self,
        leader: QuorumLeader,
        now: Timestamp,
        still_leads: impl AsyncFn() -> bool,
    ) -> Result<LeadershipClaim, WriteError> {
        self.ensemble.check_ownership().await?;
        self.acquire(leader, still_leads, |znodes| znodes.claim(leader, now))
            .await
    }

    /// Claims leadership for a migration in progress, unless an earlier leader has released it to the
    /// brokers.
    ///
    /// # Errors
    ///
    /// [`WriteError::RolledBack`], and the errors of [`ControllerSession::claim`].
    pub async fn resume(
        &mut self,
        leader: QuorumLeader,
        now: Timestamp,
        still_leads: impl AsyncFn() -> bool,
    ) -> Result<LeadershipClaim, WriteError> {
        self.acquire(leader, still_leads, |znodes| znodes.resume(leader, now))
            .await
    }

    async fn acquire(
        &mut self,
        leader: QuorumLeader,
        still_leads: impl AsyncFn() -> bool,
        next: impl Fn(&ControllerZnodes) -> Result<Option<ClaimStep>, WriteError>,
    ) -> Result<LeadershipClaim, WriteError> {
        self.claim_state = None;
        if mutant!(RejectsOwnClaim) && self.read_znodes().await?.is_held_by(leader) {
            let QuorumLeader { node, epoch } = leader;
            return Err(WriteError::Superseded { node, epoch });
        }
        let final_state = self.run_steps(leader, still_leads, next).await?;
        let claim_state = self.renew(leader, final_state).await?;
        self.claim_state = Some(claim_state);
        self.create_top_level().await?;
        tracing::info!(
            node = %leader.node, epoch = %leader.epoch, controller_epoch = claim_state.controller_epoch.value,
            "Acquired the ZooKeeper controller epoch"
        );
        Ok(LeadershipClaim {
            controller_epoch: claim_state.controller_epoch.value,
            log_end: claim_state.migration.value.log_end(),
        })
    }

    /// Writes the transactions in order, each atomically.
    ///
    /// Once all are applied, `/migration` records that ZooKeeper contains the log up to `log_end`. If that is
    /// `None`, the recorded offset is unchanged.
    ///
    /// # Errors
    ///
    /// [`WriteError::Fenced`], [`WriteError::Mismatch`], [`WriteError::Rejected`],
    /// [`WriteError::OutcomeUnknown`] and [`WriteError::Unreachable`]. The claim stays valid only after a
    /// mismatch or a rejection.
    pub async fn apply(
        &mut self,
        txns: &[ZkTransaction],
        log_end: Option<OffsetAndEpoch>,
    ) -> Result<(), WriteError> {
        self.apply_with(txns, log_end, &mut |_| ()).await
    }

    /// Like `apply`, but passes the transactions to `on_applied` in order as soon as they are known to be
    /// applied, while later ones are still in flight.
    ///
    /// # Errors
    ///
    /// See [`ControllerSession::apply`].
    pub async fn apply_with(
        &mut self,
        txns: &[ZkTransaction],
        log_end: Option<OffsetAndEpoch>,
        on_applied: &mut impl FnMut(&[ZkTransaction]),
    ) -> Result<(), WriteError> {
        // Take the claim, so that nothing is written after an error or a dropped future.
        let mut claim_state = self.claim_state.take().ok_or(WriteError::Fenced)?;
        let result = self.write_all(&mut claim_state, txns, log_end, on_applied).await;
        if matches!(
            result,
            Ok(()) | Err(WriteError::Mismatch { .. } | WriteError::Rejected { .. })
        ) {
            self.claim_state = Some(claim_state);
        }
        result
    }

    /// Releases leadership, so that the brokers elect a controller.
    ///
    /// Needs no claim, and also releases an earlier leader's. `delete_marker` also deletes `/migration`,
    /// which is required before another quorum starts a migration (KAFKA-17146).
    ///
    /// # Errors
    ///
    /// [`WriteError::Superseded`] if a later leader holds the claim, and the errors of
    /// [`ControllerSession::claim`].
    pub async fn release(
        &mut self,
        leader: QuorumLeader,
        delete_marker: bool,
        still_leads: impl AsyncFn() -> bool,
    ) -> Result<(), WriteError> {
        self.claim_state = None;
        self.run_steps(leader, still_leads, |znodes| {
            znodes.release(leader, delete_marker)
        })
        .await
        .map(drop)
    }

    /// Releases leadership for a rollback, given that ZooKeeper contains the log up to `log_end`.
    /// `/migration` records the rollback until [`ControllerSession::release_stale`] deletes it.
    ///
    /// # Errors
    ///
    /// [`WriteError::RolledBack`] or [`WriteError::Fenced`] if `/migration` does not record `log_end`, and
    /// the errors of [`ControllerSession::release`].
    pub async fn roll_back(
        &mut self,
        leader: QuorumLeader,
        log_end: Option<OffsetAndEpoch>,
        still_leads: impl AsyncFn() -> bool,
    ) -> Result<(), WriteError> {
        self.claim_state = None;
        self.run_steps(leader, still_leads, |znodes| znodes.roll_back(leader, log_end))
            .await
            .map(drop)
    }

    /// Releases a claim held by one of `voters` if no copy is recorded. Such a claim is left by a previous
    /// leader that crashed or missed the rollback. Claims and copies of other quorums are not touched.
    ///
    /// # Errors
    ///
    /// See [`ControllerSession::release`].
    pub async fn release_stale(
        &mut self,
        leader: QuorumLeader,
        voters: &[NodeId],
        delete_marker: bool,
        still_leads: impl AsyncFn() -> bool,
    ) -> Result<(), WriteError> {
        let znodes = self.read_znodes().await?;
        if znodes.has_unused_claim(voters) || (delete_marker && znodes.is_rolled_back()) {
            self.release(leader, delete_marker, still_leads).await
        } else {
            Ok(())
        }
    }

    /// Deletes znodes permanently, in order and each transaction atomically. Needs no claim, and stops if
    /// another controller claims leadership.
    ///
    /// # Errors
    ///
    /// [`WriteError::Fenced`], [`WriteError::NoControllerEpoch`], [`WriteError::Mismatch`],
    /// [`WriteError::Rejected`], [`WriteError::OutcomeUnknown`] and [`WriteError::Unreachable`]. Completed
    /// deletions are not undone: read ZooKeeper again and continue.
    pub async fn remove(&mut self, txns: &[ZkTransaction]) -> Result<(), WriteError> {
        let guard = Guard::Check(self.read_znodes().await?.controller_epoch.version);
        self.write_guarded(guard, txns).await
    }

    /// Writes the transactions in order, one request at a time, and without `/migration`.
    async fn write_guarded(&self, guard: Guard, txns: &[ZkTransaction]) -> Result<(), WriteError> {
        for txns in pack(txns) {
            let multi = Multi {
                guard,
                migration: None,
                txns,
            };
            multi.send_once(&self.ensemble).await?;
        }
        Ok(())
    }

    /// Closes the session, so that the servers need not wait for it to expire. The claim remains.
    pub async fn close(self) {
        self.ensemble.close().await;
    }

    /// Reads the controller znodes and writes the step that `next` returns, until there is none.
    ///
    /// A later leader may have claimed and released leadership. If that happened before the read,
    /// `still_leads` fails afterwards; if it happens later, the write is fenced.
    async fn run_steps(
        &mut self,
        leader: QuorumLeader,
        still_leads: impl AsyncFn() -> bool,
        next: impl Fn(&ControllerZnodes) -> Result<Option<ClaimStep>, WriteError>,
    ) -> Result<FinalState, WriteError> {
        let (mut renewed, mut attempts) = (None, Attempts::default());
        loop {
            let znodes = self.read_znodes().await?;
            let Some(step) = next(&znodes)? else {
                return Ok(FinalState { znodes, renewed });
            };
            if !znodes.is_held_by(leader) && !still_leads().await {
                return Err(WriteError::Deposed);
            }
            let multi = Multi {
                guard: step.guard,
                migration: step.migration,
                txns: std::slice::from_ref(&step.txn),
            };
            match multi.send(&self.ensemble).await {
                MultiResult::Failed(failure) | MultiResult::Rejected(failure)
                    if matches!(failure.cause, FailureCause::Rejected(_)) =>
                {
                    return Err(multi.error(failure));
                }
                MultiResult::Applied => renewed = step.guard.new_version().or(renewed),
                // The write may have been applied or lost a race. The next read shows which.
                result => attempts.failed(result)?,
            }
        }
    }

    /// Invalidates this leader's earlier unacknowledged writes, and reads the resulting state.
    async fn renew(
        &mut self,
        leader: QuorumLeader,
        final_state: FinalState,
    ) -> Result<HeldClaim, WriteError> {
        let FinalState {
            mut znodes,
            mut renewed,
        } = final_state;
        let mut attempts = Attempts::default();
        loop {
            let Some(migration) = znodes.migration.filter(|_| znodes.is_fully_claimed_by(leader)) else {
                return Err(WriteError::Fenced);
            };
            let controller_epoch = znodes.controller_epoch;
            if renewed == Some(controller_epoch.version) {
                return Ok(HeldClaim {
                    leader,
                    controller_epoch,
                    migration,
                });
            }
            // Rewrite the same epoch, which changes only the znode version.
            let multi = Multi {
                guard: Guard::Write(controller_epoch),
                migration: None,
                txns: &[],
            };
            match multi.send(&self.ensemble).await {
                MultiResult::Applied => renewed = multi.guard.new_version(),
                MultiResult::Failed(failure) | MultiResult::Rejected(failure) => {
                    return Err(multi.error(failure));
                }
                result => attempts.failed(result)?,
            }
            znodes = self.read_znodes().await?;
        }
    }
}

/// The state after the last step.
struct FinalState {
    znodes: ControllerZnodes,
    /// The version of `/controller_epoch` written by one of the steps. It fences all writes sent earlier.
    renewed: Option<i32>,
}

/// Counts attempts that failed although the servers were reachable in between.
#[derive(Debug, Default)]
struct Attempts(usize);

impl Attempts {
    const MAX: usize = 5;

    fn failed(&mut self, result: MultiResult) -> Result<(), WriteError> {
        self.0 += 1;
        if self.0 < Attempts::MAX {
            return Ok(());
        }
        let problem = match result {
            MultiResult::Lost(problem) => format!("requests get no response: {problem}"),
            _ => "another client keeps writing the same znodes".to_owned(),
        };
        Err(WriteError::OutcomeUnknown(problem))
    }
}
