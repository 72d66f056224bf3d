//! Who has the ZooKeeper controller role, and the next write on the way to it, or away from it.
//!
//! ```text
//!  read /controller_epoch, /controller, /migration ─▶ next write, or done
//!    ▲                                                     │
//!    └──────────────── whatever came of it ◀───────────────┘
//! ```
//!
//! What stands there decides, not what was sent: a write whose answer was lost is found to be in, or is sent again.
//! The epoch is read first and each write proves it, so that nobody can have taken the role between reading and writing.

use kraft_bridge_protocol::{Epoch, NodeId, OffsetAndEpoch, Timestamp};

use super::error::WriteError;
use crate::legacy::{ControllerZnode, MigrationZnode};
use crate::znode::{Operation, Unit};

pub(super) const CONTROLLER_EPOCH: &str = "/controller_epoch";
pub(crate) const CONTROLLER: &str = "/controller";
pub(crate) const MIGRATION: &str = "/migration";

/// A controller of the quorum, in an epoch in which it leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leader {
    /// Who.
    pub node: NodeId,
    /// Epoch of the quorum.
    pub epoch: Epoch,
}

/// What a znode held, and its data version then.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Read<T> {
    pub(super) value: T,
    pub(super) version: i32,
}

/// The znodes that say who controls, none read before the one above it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Standing {
    pub(super) controller_epoch: Read<i32>,
    pub(super) controller: Option<ControllerZnode>,
    pub(super) migration: Option<Read<MigrationZnode>>,
    /// Whether `/controller` exists without data. It then counts as absent, but must be deleted before it is created.
    pub(super) has_empty_controller: bool,
    /// Whether `/migration` exists without data, with the same meaning.
    pub(super) has_empty_migration: bool,
}

/// What a multi says of `/controller_epoch` before it writes anything else.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Guard {
    /// It is still at this version.
    Holds(i32),
    /// It was at that version, and now holds this. Whoever expects that version can write nothing any more.
    Writes(Read<i32>),
}

impl Guard {
    /// The version that it leaves, if it writes.
    pub(super) fn written(self) -> Option<i32> {
        match self {
            Guard::Holds(_) => None,
            Guard::Writes(before) => Some(before.version + 1),
        }
    }
}

/// A multi on the way to the role, or away from it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Step {
    pub(super) guard: Guard,
    /// What `/migration` will hold, and the version it must have.
    pub(super) migration: Option<Read<MigrationZnode>>,
    pub(super) unit: Unit,
}

impl Standing {
    /// Whether this leader has the role, and has signed `/migration` since.
    pub(super) fn is_of(&self, leader: Leader) -> bool {
        let signed = |migration: Read<MigrationZnode>| signed(migration.value, leader) == migration.value;
        self.is_held_by(leader) && self.migration.is_some_and(signed)
    }

    pub(super) fn is_held_by(&self, leader: Leader) -> bool {
        self.controller == Some(znode(leader))
    }

    /// Whether a leader has given the cluster back, and nobody has taken it since.
    pub(super) fn is_given_back(&self) -> bool {
        self.migration
            .is_some_and(|migration| migration.value.is_given_back())
    }

    /// Whether one of these has taken the role, and nothing tells of a copy.
    pub(super) fn is_stray(&self, voters: &[NodeId]) -> bool {
        let is_theirs =
            |holder: ControllerZnode| holder.kraft_epoch.is_some() && voters.contains(&holder.node);
        let is_copied = self
            .migration
            .is_some_and(|migration| migration.value.log_end().is_some());
        self.controller.is_some_and(is_theirs) && !is_copied
    }

    /// The next write by which `leader` takes the role over; `None` once it has it.
    ///
    /// # Errors
    ///
    /// [`WriteError::Outranked`]
    pub(super) fn claim(&self, leader: Leader, now: Timestamp) -> Result<Option<Step>, WriteError> {
        if !self.is_held_by(leader) {
            return self.take(leader, now).map(Some);
        }
        if self.is_of(leader) {
            return Ok(None);
        }
        // Written in a step of its own, after the claim: a controller of Kafka's that was deposed writes it without
        // any proof of its role, and this write is what makes its version stale (KAFKA-16667).
        let unit = match self.migration {
            Some(_) => Vec::new(),
            None => {
                let empty = self.has_empty_migration.then(|| delete(MIGRATION));
                let created = create(MIGRATION, signed(MigrationZnode::INITIAL, leader).encode());
                empty.into_iter().chain([created]).collect()
            }
        };
        Ok(Some(Step {
            guard: Guard::Holds(self.controller_epoch.version),
            migration: self.migration.map(|migration| Read {
                value: signed(migration.value, leader),
                ..migration
            }),
            unit,
        }))
    }

    /// The same for a migration that is under way. A role that was given back is not taken again.
    ///
    /// # Errors
    ///
    /// [`WriteError::GivenBack`] and [`WriteError::Outranked`]
    pub(super) fn resume(&self, leader: Leader, now: Timestamp) -> Result<Option<Step>, WriteError> {
        if self.migration.is_none() || self.is_given_back() {
            return Err(WriteError::GivenBack);
        }
        self.claim(leader, now)
    }

    fn take(&self, leader: Leader, now: Timestamp) -> Result<Step, WriteError> {
        self.check_rank(leader)?;
        // Deleted, not overwritten: a broker's znode would go with the broker's session.
        let before = (self.controller.is_some() || self.has_empty_controller).then(|| delete(CONTROLLER));
        let created = create(CONTROLLER, znode(leader).encode(now));
        Ok(Step {
            guard: Guard::Writes(Read {
                // One more than it was, never the quorum's epoch: brokers refuse whoever goes back.
                value: match mutant!(LowersControllerEpochs) {
                    true => leader.epoch.0,
                    false => self.controller_epoch.value + 1,
                },
                ..self.controller_epoch
            }),
            migration: None,
            unit: before.into_iter().chain([created]).collect(),
        })
    }

    /// Refuses a leader if a controller of the same or a later epoch of the quorum has the role.
    fn check_rank(&self, leader: Leader) -> Result<(), WriteError> {
        match self.controller {
            Some(ControllerZnode {
                node,
                kraft_epoch: Some(epoch),
            }) if epoch >= leader.epoch.0 => Err(WriteError::Outranked {
                node,
                epoch: Epoch(epoch),
            }),
            _ => Ok(()),
        }
    }

    /// The next write by which the whole cluster goes back to the brokers, of which ZooKeeper holds what the log says up to
    /// `log_end`; `None` once it has.
    ///
    /// # Errors
    ///
    /// [`WriteError::GivenBack`] and [`WriteError::Fenced`] if ZooKeeper does not say that it holds so much: it is another one,
    /// or was restored. Otherwise as [`Standing::release`].
    pub(super) fn give_back(
        &self,
        leader: Leader,
        log_end: Option<OffsetAndEpoch>,
    ) -> Result<Option<Step>, WriteError> {
        let migration = self.migration.ok_or(WriteError::GivenBack)?;
        let released = self.release(leader, false)?;
        if self.is_given_back() {
            return Ok(released);
        }
        if log_end.is_none() || migration.value.log_end() != log_end {
            return Err(WriteError::Fenced);
        }
        let released = released.unwrap_or(Step {
            guard: Guard::Holds(self.controller_epoch.version),
            migration: None,
            unit: Unit::new(),
        });
        Ok(Some(Step {
            migration: Some(Read {
                value: MigrationZnode::given_back(leader.epoch),
                ..migration
            }),
            ..released
        }))
    }

    /// The next write by which the role goes back to the brokers, from `leader` or one before it; `None` once they can
    /// have it.
    ///
    /// # Errors
    ///
    /// [`WriteError::Outranked`] if a later controller of the quorum has it.
    pub(super) fn release(&self, leader: Leader, forget: bool) -> Result<Option<Step>, WriteError> {
        if !self.is_held_by(leader) {
            self.check_rank(leader)?;
        }
        let (mut unit, mut guard) = (Unit::new(), Guard::Holds(self.controller_epoch.version));
        if self.controller.is_some_and(|holder| holder.kraft_epoch.is_some()) {
            unit.push(delete(CONTROLLER));
            // What a leader before has on its way comes to nothing; a broker that has the role already would lose it by that.
            guard = Guard::Writes(self.controller_epoch);
        }
        if forget && self.migration.is_some() {
            unit.push(delete(MIGRATION));
        }
        Ok((!unit.is_empty()).then_some(Step {
            guard,
            migration: None,
            unit,
        }))
    }
}

fn znode(leader: Leader) -> ControllerZnode {
    ControllerZnode {
        node: leader.node,
        kraft_epoch: Some(leader.epoch.0),
    }
}

fn signed(migration: MigrationZnode, leader: Leader) -> MigrationZnode {
    let migration = match mutant!(ForgetsProgress) && migration.kraft_controller_epoch != leader.epoch.0 {
        true => MigrationZnode::INITIAL,
        false => migration,
    };
    MigrationZnode {
        kraft_controller: Some(leader.node),
        kraft_controller_epoch: leader.epoch.0,
        ..migration
    }
}

fn create(path: &str, data: Vec<u8>) -> Operation {
    Operation::Create {
        path: path.to_owned(),
        data,
    }
}

fn delete(path: &str) -> Operation {
    Operation::Delete {
        path: path.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OURS: Leader = Leader {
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

    /// `/controller_epoch` holds 40 at version 7, `/migration` is at version 70.
    fn standing(controller: Option<(i32, Option<i32>)>, migration: Option<MigrationZnode>) -> Standing {
        Standing {
            controller_epoch: Read {
                value: 40,
                version: 7,
            },
            controller: controller.map(|(node, kraft_epoch)| ControllerZnode {
                node: NodeId(node),
                kraft_epoch,
            }),
            migration: migration.map(|value| Read { value, version: 70 }),
            has_empty_controller: false,
            has_empty_migration: false,
        }
    }

    fn writes(step: &Step) -> Vec<String> {
        step.unit.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn the_role_of_a_broker_is_taken_with_the_next_epoch() {
        for (controller, wanted) in [
            (Some((4, None)), vec!["delete /controller", "create /controller"]),
            (
                Some((3000, Some(16))),
                vec!["delete /controller", "create /controller"],
            ),
            (None, vec!["create /controller"]),
        ] {
            let step = standing(controller, None).claim(OURS, NOW).unwrap().unwrap();
            assert_eq!(
                step.guard,
                Guard::Writes(Read {
                    value: 41,
                    version: 7
                })
            );
            assert_eq!(writes(&step), wanted);
            assert_eq!(step.migration, None);
        }
    }

    #[test]
    fn a_controller_of_the_same_or_a_later_epoch_keeps_the_role() {
        for (node, epoch) in [(3000, 17), (3000, 18), (3001, 18)] {
            let refused = standing(Some((node, Some(epoch))), Some(COPIED)).claim(OURS, NOW);
            assert!(matches!(refused, Err(WriteError::Outranked { epoch: Epoch(by), .. }) if by == epoch));
        }
    }

    #[test]
    fn a_claim_whose_answer_was_lost_is_found_and_goes_on_with_the_progress_that_is_there() {
        let step = standing(Some((3001, Some(17))), Some(COPIED)).claim(OURS, NOW);
        let step = step.unwrap().unwrap();
        assert_eq!(step.guard, Guard::Holds(7));
        let migration = step.migration.unwrap();
        assert_eq!(migration.version, 70);
        assert_eq!(migration.value.kraft_controller, Some(NodeId(3001)));
        assert_eq!(migration.value.log_end(), COPIED.log_end());
        let standing = standing(Some((3001, Some(17))), Some(migration.value));
        assert_eq!(standing.claim(OURS, NOW).unwrap(), None);
    }

    #[test]
    fn a_migration_goes_on_only_as_long_as_nobody_has_given_the_role_back() {
        let under_way = standing(Some((3000, Some(16))), Some(COPIED));
        assert_eq!(
            under_way.resume(OURS, NOW).unwrap(),
            under_way.claim(OURS, NOW).unwrap()
        );
        for controller in [None, Some((4, None)), Some((3000, Some(16)))] {
            let resumed = standing(controller, None).resume(OURS, NOW);
            assert!(matches!(resumed, Err(WriteError::GivenBack)), "{resumed:?}");
        }
    }

    #[test]
    fn progress_is_begun_when_nobody_has_written_any() {
        let step = standing(Some((3001, Some(17))), None).claim(OURS, NOW);
        assert_eq!(writes(&step.unwrap().unwrap()), ["create /migration"]);
    }

    #[test]
    fn the_role_is_released_once_and_progress_is_forgotten_if_asked() {
        let held = standing(Some((3001, Some(17))), Some(COPIED));
        let left_by_another = standing(Some((3000, Some(16))), Some(COPIED));
        let writes = |standing: &Standing, forget| {
            let step = standing.release(OURS, forget).unwrap();
            step.map(|step| writes(&step)).unwrap_or_default()
        };
        assert_eq!(writes(&held, true), ["delete /controller", "delete /migration"]);
        assert_eq!(writes(&held, false), ["delete /controller"]);
        assert_eq!(
            writes(&left_by_another, true),
            ["delete /controller", "delete /migration"]
        );
        let with_a_broker = standing(Some((4, None)), Some(COPIED));
        assert_eq!(writes(&with_a_broker, true), ["delete /migration"]);
        let guard = |standing: &Standing| standing.release(OURS, true).unwrap().unwrap().guard;
        assert_eq!(guard(&held), Guard::Writes(held.controller_epoch));
        assert_eq!(
            guard(&with_a_broker),
            Guard::Holds(with_a_broker.controller_epoch.version)
        );
        assert!(writes(&with_a_broker, false).is_empty());
    }

    #[test]
    fn a_cluster_is_given_back_only_by_who_has_written_all_of_it_and_leaves_a_mark() {
        let held = standing(Some((3001, Some(17))), Some(COPIED));
        let step = held.give_back(OURS, COPIED.log_end()).unwrap().unwrap();
        assert_eq!(writes(&step), ["delete /controller"]);
        assert_eq!(step.guard, Guard::Writes(held.controller_epoch));
        let mark = step.migration.unwrap().value;
        assert!(mark.is_given_back() && mark.log_end().is_none());

        let restored = standing(Some((3001, Some(17))), Some(MigrationZnode::INITIAL));
        let refused = restored.give_back(OURS, COPIED.log_end());
        assert!(matches!(refused, Err(WriteError::Fenced)), "{refused:?}");
        let refused = restored.give_back(OURS, None);
        assert!(matches!(refused, Err(WriteError::Fenced)), "{refused:?}");
        let refused = standing(None, None).give_back(OURS, COPIED.log_end());
        assert!(matches!(refused, Err(WriteError::GivenBack)), "{refused:?}");

        let done = standing(Some((4, None)), Some(mark));
        assert_eq!(done.give_back(OURS, None).unwrap(), None, "whoever leads next");
        assert!(matches!(done.resume(OURS, NOW), Err(WriteError::GivenBack)));
    }

    #[test]
    fn the_role_of_a_later_controller_is_not_released() {
        let standing = standing(Some((3000, Some(18))), Some(COPIED));
        assert!(matches!(
            standing.release(OURS, true),
            Err(WriteError::Outranked {
                node: NodeId(3000),
                ..
            })
        ));
    }
}
