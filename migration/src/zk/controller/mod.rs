//! Writing to ZooKeeper as the controller of a cluster that is migrated while it runs.
//!
//! ```text
//!  Units ─ pack ─▶ multis ─▶ [expects /controller_epoch | writes /migration, at the version before | units] ─▶ ensemble
//!                    ▲                                                                                          │
//!                    └────────── the rest, again ◀── how many are in? ◀── answers, or /migration read back ◀────┘
//! ```
//!
//! Whoever takes the role writes `/controller_epoch`, and with that the writes of all before it are void wherever they
//! still are. Each multi writes `/migration`: its version counts the multis that are in, and orders them. Everything is
//! persistent, so that a session may end at any time and nothing goes with it.
//!
//! Decisions are pure: [`role`] (who has the role, and what to write to get it), [`packing`], [`answers`] (what is in).
//! Only [`multi`] sends anything that writes. What it is sent to is an [`Ensemble`]: one that runs, or one in memory.

#[cfg(feature = "live")]
mod access;
mod answers;
#[cfg(feature = "live")]
mod client;
mod ensemble;
mod error;
mod multi;
mod packing;
mod reading;
mod role;
mod writer;

use kraft_bridge_protocol::{NodeId, OffsetAndEpoch, Timestamp};

use self::answers::Answer;
#[cfg(feature = "live")]
pub use self::client::EnsembleClient;
pub use self::ensemble::{Ensemble, Outcome, Payload, Refusal, Unread, Why, Write};
pub use self::error::{Found, WriteError};
use self::multi::Multi;
use self::packing::pack;
pub use self::role::Leader;
#[cfg(feature = "live")]
pub(super) use self::role::{CONTROLLER, MIGRATION};
use self::role::{Guard, Standing, Step};
use self::writer::Hold;
use crate::znode::Unit;

/// A way to an ensemble for the controller that leads the quorum. A future of its that is dropped before it is done gives up
/// the claim.
pub struct ControllerSession<E> {
    ensemble: E,
    hold: Option<Hold>,
}

/// What a claim brought.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    /// Epoch of the ZooKeeper controller: what requests to brokers in ZooKeeper mode carry, and the states of
    /// partitions in ZooKeeper name. The quorum's epoch is another.
    pub controller_epoch: i32,
    /// Where the part of the metadata log ends that ZooKeeper holds; `None` until the copy is complete.
    pub log_end: Option<OffsetAndEpoch>,
}

impl<E: Ensemble> ControllerSession<E> {
    /// One that has claimed nothing yet.
    pub fn new(ensemble: E) -> ControllerSession<E> {
        ControllerSession { ensemble, hold: None }
    }

    /// Takes the controller role over, from a broker or a controller of an earlier epoch of the quorum.
    ///
    /// Again for the same leader it renews the claim: what was under way before can't come in any more. What the znodes
    /// held before is for the caller to judge first, from a capture: progress of a quorum that is no more (KAFKA-17146).
    ///
    /// `still_leads` finds out whether nobody else was elected before it was asked.
    ///
    /// # Errors
    ///
    /// [`WriteError::Deposed`], [`WriteError::Outranked`], [`WriteError::NoControllerEpoch`], [`WriteError::Refused`],
    /// [`WriteError::Unsettled`] and [`WriteError::Unreachable`].
    pub async fn claim(
        &mut self,
        leader: Leader,
        now: Timestamp,
        still_leads: impl AsyncFn() -> bool,
    ) -> Result<Claim, WriteError> {
        self.take(leader, still_leads, |standing| standing.claim(leader, now))
            .await
    }

    /// The same for a migration that is under way. If an earlier leader has given the role back meanwhile, the brokers
    /// keep it.
    ///
    /// # Errors
    ///
    /// [`WriteError::GivenBack`]; otherwise as [`ControllerSession::claim`].
    pub async fn resume(
        &mut self,
        leader: Leader,
        now: Timestamp,
        still_leads: impl AsyncFn() -> bool,
    ) -> Result<Claim, WriteError> {
        self.take(leader, still_leads, |standing| standing.resume(leader, now))
            .await
    }

    async fn take(
        &mut self,
        leader: Leader,
        still_leads: impl AsyncFn() -> bool,
        next: impl Fn(&Standing) -> Result<Option<Step>, WriteError>,
    ) -> Result<Claim, WriteError> {
        self.hold = None;
        if mutant!(DisownsClaims) && self.standing().await?.is_held_by(leader) {
            let Leader { node, epoch } = leader;
            return Err(WriteError::Outranked { node, epoch });
        }
        let reached = self.pursue(leader, still_leads, next).await?;
        let hold = self.renew(leader, reached).await?;
        self.hold = Some(hold);
        self.create_top_level().await?;
        tracing::info!(
            node = %leader.node, epoch = %leader.epoch, controller_epoch = hold.controller_epoch.value,
            "has the ZooKeeper controller role"
        );
        Ok(Claim {
            controller_epoch: hold.controller_epoch.value,
            log_end: hold.migration.value.log_end(),
        })
    }

    /// Writes the units in order, each whole or not at all.
    ///
    /// When all are in, ZooKeeper holds the metadata log up to `log_end`, and says so from that moment on; without one it
    /// goes on saying what it did.
    ///
    /// # Errors
    ///
    /// [`WriteError::Fenced`], [`WriteError::Mismatch`], [`WriteError::Refused`], [`WriteError::Unsettled`] and
    /// [`WriteError::Unreachable`]. The claim outlives a mismatch and a refusal alone.
    pub async fn apply(&mut self, units: &[Unit], log_end: Option<OffsetAndEpoch>) -> Result<(), WriteError> {
        self.apply_noting(units, log_end, &mut |_| ()).await
    }

    /// The same; `are_in` gets the units in order as soon as they are known to be in, while later ones are still on their way.
    ///
    /// # Errors
    ///
    /// As [`ControllerSession::apply`].
    pub async fn apply_noting(
        &mut self,
        units: &[Unit],
        log_end: Option<OffsetAndEpoch>,
        are_in: &mut impl FnMut(&[Unit]),
    ) -> Result<(), WriteError> {
        // Taken, so that nothing is written after an error, or by a future that was dropped.
        let mut hold = self.hold.take().ok_or(WriteError::Fenced)?;
        let written = self.deliver(&mut hold, units, log_end, are_in).await;
        if matches!(
            written,
            Ok(()) | Err(WriteError::Mismatch { .. } | WriteError::Refused { .. })
        ) {
            self.hold = Some(hold);
        }
        written
    }

    /// Gives the role back, so that the brokers elect a controller among themselves.
    ///
    /// Needs no claim: also that of an earlier leader is released. With `forget` the progress of the migration goes too, as
    /// it must before another quorum begins (KAFKA-17146).
    ///
    /// # Errors
    ///
    /// [`WriteError::Outranked`] if a later controller of the quorum has the role; otherwise as
    /// [`ControllerSession::claim`].
    pub async fn release(
        &mut self,
        leader: Leader,
        forget: bool,
        still_leads: impl AsyncFn() -> bool,
    ) -> Result<(), WriteError> {
        self.hold = None;
        self.pursue(leader, still_leads, |standing| standing.release(leader, forget))
            .await
            .map(drop)
    }

    /// Gives the whole cluster back, of which ZooKeeper holds the metadata log up to `log_end`. `/migration` says so from then on,
    /// until [`ControllerSession::reclaim`] forgets it.
    ///
    /// # Errors
    ///
    /// [`WriteError::GivenBack`] and [`WriteError::Fenced`] if ZooKeeper does not say that it holds so much; otherwise as
    /// [`ControllerSession::release`].
    pub async fn give_back(
        &mut self,
        leader: Leader,
        log_end: Option<OffsetAndEpoch>,
        still_leads: impl AsyncFn() -> bool,
    ) -> Result<(), WriteError> {
        self.hold = None;
        self.pursue(leader, still_leads, |standing| {
            standing.give_back(leader, log_end)
        })
        .await
        .map(drop)
    }

    /// Gives the role back if one of `voters` has taken it and nothing was copied since: a leader before, which has died on the
    /// way, or not heard yet that the cluster went back. What other quorums have claimed or copied is left alone.
    ///
    /// # Errors
    ///
    /// As [`ControllerSession::release`].
    pub async fn reclaim(
        &mut self,
        leader: Leader,
        voters: &[NodeId],
        forget: bool,
        still_leads: impl AsyncFn() -> bool,
    ) -> Result<(), WriteError> {
        let standing = self.standing().await?;
        match standing.is_stray(voters) || (forget && standing.is_given_back()) {
            true => self.release(leader, forget, still_leads).await,
            false => Ok(()),
        }
    }

    /// Deletes znodes for good, in this order, each unit whole. Needs no claim, and ends if somebody takes the role meanwhile.
    ///
    /// # Errors
    ///
    /// [`WriteError::Fenced`], [`WriteError::NoControllerEpoch`], [`WriteError::Mismatch`], [`WriteError::Refused`],
    /// [`WriteError::Unsettled`] and [`WriteError::Unreachable`]. What is deleted by then stays so: read ZooKeeper again, and go on.
    pub async fn remove(&mut self, units: &[Unit]) -> Result<(), WriteError> {
        let guard = Guard::Holds(self.standing().await?.controller_epoch.version);
        for units in pack(units) {
            let multi = Multi {
                guard,
                migration: None,
                units,
            };
            match multi.send(&self.ensemble).await {
                Answer::Applied => {}
                Answer::Failed(refusal) | Answer::Rejected(refusal) => return Err(multi.error(refusal)),
                Answer::Fenced | Answer::Overtaken => return Err(WriteError::Fenced),
                Answer::Lost(problem) => return Err(WriteError::Unsettled { problem }),
            }
        }
        Ok(())
    }

    /// Ends the session, so that the servers need not wait for it to expire. The role stays.
    pub async fn close(self) {
        self.ensemble.close().await;
    }

    /// Writes what `next` says of what is there, until it has nothing more to say.
    ///
    /// Whoever was elected since `leader` may have taken the role and given it back. Had that been before the znodes were read,
    /// `leader` would lead no more after it; and if it comes later, the write comes to nothing.
    async fn pursue(
        &mut self,
        leader: Leader,
        still_leads: impl AsyncFn() -> bool,
        next: impl Fn(&Standing) -> Result<Option<Step>, WriteError>,
    ) -> Result<Reached, WriteError> {
        let (mut renewed, mut attempts) = (None, Attempts::default());
        loop {
            let standing = self.standing().await?;
            let Some(step) = next(&standing)? else {
                return Ok(Reached { standing, renewed });
            };
            if !standing.is_held_by(leader) && !still_leads().await {
                return Err(WriteError::Deposed);
            }
            let multi = Multi {
                guard: step.guard,
                migration: step.migration,
                units: std::slice::from_ref(&step.unit),
            };
            match multi.send(&self.ensemble).await {
                Answer::Failed(refusal) | Answer::Rejected(refusal)
                    if matches!(refusal.why, Why::Refused(_)) =>
                {
                    return Err(multi.error(refusal));
                }
                Answer::Applied => renewed = step.guard.written().or(renewed),
                // It may be in, or somebody was faster: what is there now tells.
                answer => attempts.failed(answer)?,
            }
        }
    }

    /// Makes void whatever this leader has sent before and nobody has seen come in, and reads what did.
    async fn renew(&mut self, leader: Leader, reached: Reached) -> Result<Hold, WriteError> {
        let Reached {
            mut standing,
            mut renewed,
        } = reached;
        let mut attempts = Attempts::default();
        loop {
            let Some(migration) = standing.migration.filter(|_| standing.is_of(leader)) else {
                return Err(WriteError::Fenced);
            };
            let controller_epoch = standing.controller_epoch;
            if renewed == Some(controller_epoch.version) {
                return Ok(Hold {
                    leader,
                    controller_epoch,
                    migration,
                });
            }
            // The same epoch again: its version is all that changes.
            let multi = Multi {
                guard: Guard::Writes(controller_epoch),
                migration: None,
                units: &[],
            };
            match multi.send(&self.ensemble).await {
                Answer::Applied => renewed = multi.guard.written(),
                Answer::Failed(refusal) | Answer::Rejected(refusal) => return Err(multi.error(refusal)),
                answer => attempts.failed(answer)?,
            }
            standing = self.standing().await?;
        }
    }
}

/// What is there once all steps are taken.
struct Reached {
    standing: Standing,
    /// The version of `/controller_epoch` that one of them left: what was sent before and expects another comes to nothing.
    renewed: Option<i32>,
}

/// Attempts that came to nothing, though servers answered in between.
#[derive(Debug, Default)]
struct Attempts(usize);

impl Attempts {
    const MAX: usize = 5;

    fn failed(&mut self, answer: Answer) -> Result<(), WriteError> {
        self.0 += 1;
        if self.0 < Attempts::MAX {
            return Ok(());
        }
        let problem = match answer {
            Answer::Lost(problem) => format!("requests go unanswered: {problem}"),
            _ => "somebody else writes the same znodes all the time".to_owned(),
        };
        Err(WriteError::Unsettled { problem })
    }
}
