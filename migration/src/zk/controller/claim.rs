//! Determines who holds ZooKeeper controller leadership, and the next write to claim or release it.
//!
//! ```text
//!  read /controller_epoch, /controller, /migration ─▶ next write, or done
//!    ▲                                                     │
//!    └──────────────────── any outcome ◀───────────────────┘
//! ```
//!
//! Decisions depend on the znodes, not on what was sent: a write whose response was lost is either found
//! applied or sent again. The epoch is read first and every write checks its version, so no other claim can
//! come between the read and the write.

use kraft_bridge_protocol::{Epoch, NodeId, OffsetAndEpoch, Timestamp};

use super::error::WriteError;
use crate::legacy::{ControllerZnode, MigrationZnode};
use crate::znode::{ZkTransaction, ZnodeOp};

pub(super) const CONTROLLER_EPOCH: &str = "/controller_epoch";
pub(crate) const CONTROLLER: &str = "/controller";
pub(crate) const MIGRATION: &str = "/migration";

/// The quorum leader and its epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuorumLeader {
    /// The leader's node id.
    pub node: NodeId,
    /// The quorum epoch.
    pub epoch: Epoch,
}

/// A znode's value and its data version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Versioned<T> {
    pub(super) value: T,
    pub(super) version: i32,
}

/// The znodes that identify the controller, read in field order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ControllerZnodes {
    pub(super) controller_epoch: Versioned<i32>,
    pub(super) controller: Option<ControllerZnode>,
    pub(super) migration: Option<Versioned<MigrationZnode>>,
    /// Whether `/controller` exists without data. It then counts as absent, but must be deleted before it is
    /// created.
    pub(super) has_empty_controller: bool,
    /// Whether `/migration` exists without data, with the same meaning.
    pub(super) has_empty_migration: bool,
}

/// The first operation of every multi, on `/controller_epoch`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Guard {
    /// Checks that the znode still has this version.
    Check(i32),
    /// Sets this value at the expected version, which fences all other writes that expect that version.
    Write(Versioned<i32>),
}

impl Guard {
    /// Returns the resulting version if the guard is a write.
    pub(super) fn new_version(self) -> Option<i32> {
        match self {
            Guard::Check(_) => None,
            Guard::Write(before) => Some(before.version + 1),
        }
    }
}

/// One multi of a claim or a release.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ClaimStep {
    pub(super) guard: Guard,
    /// The new contents of `/migration` and its expected version.
    pub(super) migration: Option<Versioned<MigrationZnode>>,
    pub(super) txn: ZkTransaction,
}

impl ControllerZnodes {
    /// Returns true if `leader` holds the claim and has written its id to `/migration` since.
    pub(super) fn is_fully_claimed_by(&self, leader: QuorumLeader) -> bool {
        let is_stamped =
            |migration: Versioned<MigrationZnode>| stamped(migration.value, leader) == migration.value;
        self.is_held_by(leader) && self.migration.is_some_and(is_stamped)
    }

    pub(super) fn is_held_by(&self, leader: QuorumLeader) -> bool {
        self.controller == Some(znode(leader))
    }

    /// Returns true if a leader has rolled back and no claim has followed.
    pub(super) fn is_rolled_back(&self) -> bool {
        self.migration
            .is_some_and(|migration| migration.value.is_rolled_back())
    }

    /// Returns true if one of `voters` holds the claim and no copy is recorded.
    pub(super) fn has_unused_claim(&self, voters: &[NodeId]) -> bool {
        let is_voter =
            |holder: ControllerZnode| holder.kraft_epoch.is_some() && voters.contains(&holder.node);
        let is_copied = self
            .migration
            .is_some_and(|migration| migration.value.log_end().is_some());
        self.controller.is_some_and(is_voter) && !is_copied
    }

    /// Returns the next write of a claim by `leader`, or `None` once the claim is complete.
    ///
    /// # Errors
    ///
    /// [`WriteError::Superseded`] if a controller of the same or a later epoch holds the claim.
    pub(super) fn claim(
        &self,
        leader: QuorumLeader,
        now: Timestamp,
    ) -> Result<Option<ClaimStep>, WriteError> {
        if !self.is_held_by(leader) {
            return self.take_over(leader, now).map(Some);
        }
        if self.is_fully_claimed_by(leader) {
            return Ok(None);
        }
        // A separate step after the claim: a deposed Apache Kafka controller writes `/migration` without
        // checking its epoch, and this write makes its version stale (KAFKA-16667).
        let txn = match self.migration {
            Some(_) => Vec::new(),
            None => {
                let empty = self.has_empty_migration.then(|| ZnodeOp::delete(MIGRATION));
                let created = ZnodeOp::create(MIGRATION, stamped(MigrationZnode::INITIAL, leader).encode());
                empty.into_iter().chain([created]).collect()
            }
        };
        Ok(Some(ClaimStep {
            guard: Guard::Check(self.controller_epoch.version),
            migration: self.migration.map(|migration| Versioned {
                value: stamped(migration.value, leader),
                ..migration
            }),
            txn,
        }))
    }

    /// Like `claim`, for a migration in progress. Never claims again after a rollback.
    ///
    /// # Errors
    ///
    /// [`WriteError::RolledBack`] and [`WriteError::Superseded`].
    pub(super) fn resume(
        &self,
        leader: QuorumLeader,
        now: Timestamp,
    ) -> Result<Option<ClaimStep>, WriteError> {
        if self.migration.is_none() || self.is_rolled_back() {
            return Err(WriteError::RolledBack);
        }
        self.claim(leader, now)
    }

    fn take_over(&self, leader: QuorumLeader, now: Timestamp) -> Result<ClaimStep, WriteError> {
        self.check_epoch(leader.epoch)?;
        let mut step = self.replace_controller(znode(leader), now);
        if let (true, Guard::Write(epoch)) = (mutant!(LowersControllerEpochs), &mut step.guard) {
            epoch.value = leader.epoch.0;
        }
        Ok(step)
    }

    /// Returns the write that makes `holder` the controller, in the next controller epoch.
    pub(super) fn replace_controller(&self, holder: ControllerZnode, now: Timestamp) -> ClaimStep {
        // Delete instead of overwrite: a broker's znode is ephemeral and would vanish with its session.
        let before =
            (self.controller.is_some() || self.has_empty_controller).then(|| ZnodeOp::delete(CONTROLLER));
        let created = ZnodeOp::create(CONTROLLER, holder.encode(now));
        // Increment it instead of using the quorum epoch: brokers reject a lower controller epoch.
        let mut controller_epoch = self.controller_epoch;
        controller_epoch.value += 1;
        ClaimStep {
            guard: Guard::Write(controller_epoch),
            migration: None,
            txn: before.into_iter().chain([created]).collect(),
        }
    }

    /// Fails if a controller of quorum epoch `first` or later holds the claim.
    pub(super) fn check_epoch(&self, first: Epoch) -> Result<(), WriteError> {
        match self.controller {
            Some(ControllerZnode {
                node,
                kraft_epoch: Some(epoch),
            }) if epoch >= first.0 => Err(WriteError::Superseded {
                node,
                epoch: Epoch(epoch),
            }),
            _ => Ok(()),
        }
    }

    /// Returns the next write of a rollback, given that ZooKeeper contains the log up to `log_end`, or `None`
    /// once it is complete.
    ///
    /// # Errors
    ///
    /// [`WriteError::RolledBack`] or [`WriteError::Fenced`] if `/migration` does not record `log_end`,
    /// because the ensemble was replaced or restored. Also the errors of [`ControllerZnodes::release`].
    pub(super) fn roll_back(
        &self,
        leader: QuorumLeader,
        log_end: Option<OffsetAndEpoch>,
    ) -> Result<Option<ClaimStep>, WriteError> {
        let migration = self.migration.ok_or(WriteError::RolledBack)?;
        let released = self.release(leader, false)?;
        if self.is_rolled_back() {
            return Ok(released);
        }
        if log_end.is_none() || migration.value.log_end() != log_end {
            return Err(WriteError::Fenced);
        }
        let released = released.unwrap_or(ClaimStep {
            guard: Guard::Check(self.controller_epoch.version),
            migration: None,
            txn: ZkTransaction::new(),
        });
        Ok(Some(ClaimStep {
            migration: Some(Versioned {
                value: MigrationZnode::rolled_back(leader.epoch),
                ..migration
            }),
            ..released
        }))
    }

    /// Returns the next write that releases the claim of `leader` or an earlier leader, or `None` once the
    /// brokers can elect a controller.
    ///
    /// # Errors
    ///
    /// [`WriteError::Superseded`] if a later leader holds the claim.
    pub(super) fn release(
        &self,
        leader: QuorumLeader,
        delete_marker: bool,
    ) -> Result<Option<ClaimStep>, WriteError> {
        if !self.is_held_by(leader) {
            self.check_epoch(leader.epoch)?;
        }
        let (mut txn, mut guard) = (ZkTransaction::new(), Guard::Check(self.controller_epoch.version));
        if self.controller.is_some_and(|holder| holder.kraft_epoch.is_some()) {
            txn.push(ZnodeOp::delete(CONTROLLER));
            // Fence an earlier leader's writes. Not done if a broker is the controller: it would be fenced
            // too.
            guard = Guard::Write(self.controller_epoch);
        }
        if delete_marker && self.migration.is_some() {
            txn.push(ZnodeOp::delete(MIGRATION));
        }
        Ok((!txn.is_empty()).then_some(ClaimStep {
            guard,
            migration: None,
            txn,
        }))
    }
}

fn znode(leader: QuorumLeader) -> ControllerZnode {
    ControllerZnode {
        node: leader.node,
        kraft_epoch: Some(leader.epoch.0),
    }
}

fn stamped(mut migration: MigrationZnode, leader: QuorumLeader) -> MigrationZnode {
    if mutant!(ResetsMigrationOffset) && migration.kraft_controller_epoch != leader.epoch.0 {
        migration = MigrationZnode::INITIAL;
    }
    MigrationZnode {
        kraft_controller: Some(leader.node),
        kraft_controller_epoch: leader.epoch.0,
        ..migration
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEADER: QuorumLeader = QuorumLeader {
        node: NodeId(3001),
        epoch: Epoch(17),
    };
    const NOW: Timestamp = Timestamp(1_719_000_999_000);
    const COPIED: MigrationZnode = MigrationZnode {
        kraft_controller: Some(NodeId(3000)),
        kraft_controller_epoch: 16,
        kraft_metadata_offset: 900,
        kraft_metadata_epoch: 16,
    };

    /// `/controller_epoch` is 40 at version 7, and `/migration` is at version 70.
    fn znodes(controller: Option<(i32, Option<i32>)>, migration: Option<MigrationZnode>) -> ControllerZnodes {
        ControllerZnodes {
            controller_epoch: Versioned {
                value: 40,
                version: 7,
            },
            controller: controller.map(|(node, kraft_epoch)| ControllerZnode {
                node: NodeId(node),
                kraft_epoch,
            }),
            migration: migration.map(|value| Versioned { value, version: 70 }),
            has_empty_controller: false,
            has_empty_migration: false,
        }
    }

    fn writes(step: &ClaimStep) -> Vec<String> {
        step.txn.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn claim_replaces_controller_and_increments_epoch() {
        for (controller, expected) in [
            (Some((4, None)), vec!["delete /controller", "create /controller"]),
            (
                Some((3000, Some(16))),
                vec!["delete /controller", "create /controller"],
            ),
            (None, vec!["create /controller"]),
        ] {
            let step = znodes(controller, None).claim(LEADER, NOW).unwrap().unwrap();
            assert_eq!(
                step.guard,
                Guard::Write(Versioned {
                    value: 41,
                    version: 7
                })
            );
            assert_eq!(writes(&step), expected);
            assert_eq!(step.migration, None);
        }
    }

    #[test]
    fn claim_fails_against_same_or_later_epoch() {
        for (node, epoch) in [(3000, 17), (3000, 18), (3001, 18)] {
            let result = znodes(Some((node, Some(epoch))), Some(COPIED)).claim(LEADER, NOW);
            assert!(matches!(result, Err(WriteError::Superseded { epoch: Epoch(by), .. }) if by == epoch));
        }
    }

    #[test]
    fn claim_resumes_after_lost_response_and_keeps_progress() {
        let step = znodes(Some((3001, Some(17))), Some(COPIED)).claim(LEADER, NOW);
        let step = step.unwrap().unwrap();
        assert_eq!(step.guard, Guard::Check(7));
        let migration = step.migration.unwrap();
        assert_eq!(migration.version, 70);
        assert_eq!(migration.value.kraft_controller, Some(NodeId(3001)));
        assert_eq!(migration.value.log_end(), COPIED.log_end());
        let claimed = znodes(Some((3001, Some(17))), Some(migration.value));
        assert_eq!(claimed.claim(LEADER, NOW).unwrap(), None);
    }

    #[test]
    fn resume_fails_after_rollback() {
        let in_progress = znodes(Some((3000, Some(16))), Some(COPIED));
        assert_eq!(
            in_progress.resume(LEADER, NOW).unwrap(),
            in_progress.claim(LEADER, NOW).unwrap()
        );
        for controller in [None, Some((4, None)), Some((3000, Some(16)))] {
            let resumed = znodes(controller, None).resume(LEADER, NOW);
            assert!(matches!(resumed, Err(WriteError::RolledBack)), "{resumed:?}");
        }
    }

    #[test]
    fn claim_creates_missing_migration_znode() {
        let step = znodes(Some((3001, Some(17))), None).claim(LEADER, NOW);
        assert_eq!(writes(&step.unwrap().unwrap()), ["create /migration"]);
    }

    #[test]
    fn release_is_idempotent_and_optionally_deletes_marker() {
        let held = znodes(Some((3001, Some(17))), Some(COPIED));
        let previous_leader = znodes(Some((3000, Some(16))), Some(COPIED));
        let writes = |state: &ControllerZnodes, delete_marker| {
            let step = state.release(LEADER, delete_marker).unwrap();
            step.map(|step| writes(&step)).unwrap_or_default()
        };
        assert_eq!(writes(&held, true), ["delete /controller", "delete /migration"]);
        assert_eq!(writes(&held, false), ["delete /controller"]);
        assert_eq!(
            writes(&previous_leader, true),
            ["delete /controller", "delete /migration"]
        );
        let broker_leads = znodes(Some((4, None)), Some(COPIED));
        assert_eq!(writes(&broker_leads, true), ["delete /migration"]);
        let guard = |state: &ControllerZnodes| state.release(LEADER, true).unwrap().unwrap().guard;
        assert_eq!(guard(&held), Guard::Write(held.controller_epoch));
        assert_eq!(
            guard(&broker_leads),
            Guard::Check(broker_leads.controller_epoch.version)
        );
        assert!(writes(&broker_leads, false).is_empty());
    }

    #[test]
    fn rollback_requires_full_sync_and_leaves_marker() {
        let held = znodes(Some((3001, Some(17))), Some(COPIED));
        let step = held.roll_back(LEADER, COPIED.log_end()).unwrap().unwrap();
        assert_eq!(writes(&step), ["delete /controller"]);
        assert_eq!(step.guard, Guard::Write(held.controller_epoch));
        let marker = step.migration.unwrap().value;
        assert!(marker.is_rolled_back() && marker.log_end().is_none());

        let restored = znodes(Some((3001, Some(17))), Some(MigrationZnode::INITIAL));
        let result = restored.roll_back(LEADER, COPIED.log_end());
        assert!(matches!(result, Err(WriteError::Fenced)), "{result:?}");
        let result = restored.roll_back(LEADER, None);
        assert!(matches!(result, Err(WriteError::Fenced)), "{result:?}");
        let result = znodes(None, None).roll_back(LEADER, COPIED.log_end());
        assert!(matches!(result, Err(WriteError::RolledBack)), "{result:?}");

        let done = znodes(Some((4, None)), Some(marker));
        assert_eq!(
            done.roll_back(LEADER, None).unwrap(),
            None,
            "the next leader has nothing to do"
        );
        assert!(matches!(done.resume(LEADER, NOW), Err(WriteError::RolledBack)));
    }

    #[test]
    fn later_leaders_claim_is_not_released() {
        let state = znodes(Some((3000, Some(18))), Some(COPIED));
        assert!(matches!(
            state.release(LEADER, true),
            Err(WriteError::Superseded {
                node: NodeId(3000),
                ..
            })
        ));
    }
}
