//! The pure decision of the next step, from the state of the log and of ZooKeeper.
//!
//! Source: KIP-866 for the states in the log and in ZooKeeper. Kafka 3.9 silently proceeds in the unsafe
//! states rejected here (KAFKA-17146).

use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_protocol::{Epoch, NodeId, OffsetAndEpoch};

use crate::legacy::MigrationZnode;

/// All inputs that determine the next step.
#[derive(Clone, Copy, Debug)]
pub struct DriverState {
    /// The epoch in which this node is the active controller, if it is.
    pub leader_epoch: Option<Epoch>,
    /// The migration state in the log.
    pub state: Option<ZkMigrationState>,
    /// True if the log records a rollback to ZooKeeper.
    pub is_rolling_back: bool,
    /// End of the committed and replayed log.
    pub committed: OffsetAndEpoch,
    /// The contents of `/migration`. The outer `None` means ZooKeeper has not been read in this epoch.
    pub migration_znode: Option<Option<MigrationZnode>>,
    /// True if ZooKeeper contains a different cluster.
    pub is_other_cluster: bool,
    /// The unmet preconditions for claiming leadership.
    pub waiting_for: WaitingFor,
    /// True if the log contains a recent copy of ZooKeeper.
    pub is_copied_ahead: bool,
    /// True if this node has claimed ZooKeeper controller leadership in this epoch.
    pub has_claimed: bool,
    /// The broker that is the ZooKeeper controller instead of this quorum, unless overridden.
    pub controller_broker: Option<NodeId>,
    /// End of the log prefix written to ZooKeeper since this node's claim.
    pub written: Option<OffsetAndEpoch>,
    /// True if ZooKeeper has changed since it was last compared.
    pub has_pending: bool,
}

/// The kind of precondition that delays the start of the migration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum WaitingFor {
    /// The migration can start.
    #[default]
    Nothing,
    /// Only brokers are missing: they must be restarted with migration enabled, and rejoin their ISRs.
    Brokers,
    /// Controllers are missing, or ZooKeeper contains data that cannot be migrated.
    Blockers,
}

/// The driver's next action.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DriverStep {
    /// This node is not the active controller.
    #[default]
    Follow,
    /// The cluster no longer uses ZooKeeper.
    Done,
    /// After a rollback, keep controller leadership with the brokers: a deposed leader that missed the
    /// rollback may claim it again.
    Guard,
    /// Read the whole ZooKeeper tree.
    Read,
    /// Wait for blockers to be fixed, and keep reading ZooKeeper.
    Wait,
    /// Keep the log in sync with ZooKeeper, the source of truth, while waiting (maybe weeks) for brokers.
    Shadow,
    /// Copy ZooKeeper into the log while ZooKeeper is still the source of truth.
    CopyAhead,
    /// Claim ZooKeeper controller leadership.
    Claim,
    /// Copy the remaining changes and make KRaft the source of truth.
    Copy,
    /// Write all differences from the log to ZooKeeper.
    Reconcile,
    /// Write new commits to ZooKeeper, and revert changes by other clients.
    Write,
    /// ZooKeeper and the log are equal.
    InSync,
    /// Release leadership to the brokers, remove the migration's znodes, and commit the rollback.
    Release,
    /// Commit the rollback without modifying ZooKeeper.
    Leave,
    /// The state is unsafe, so nothing may be written.
    Halt(UnsafeStateError),
}

/// A state in which the driver writes nothing until an operator has intervened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnsafeStateError {
    /// Another cluster's brokers would lose their controller, and this cluster's would get its topics.
    #[error(
        "ZooKeeper contains a different cluster than these controllers were formatted for; correct \
         zookeeper.connect in controller.properties, especially the chroot"
    )]
    OtherCluster,
    /// ZooKeeper records a completed copy, but this log does not contain one.
    #[error(
        "/migration records that controller {} migrated the cluster up to offset {offset}, but this \
         quorum's log contains no copy: another quorum migrated it, or this quorum's directories were \
         wiped. Dual write would delete every topic from ZooKeeper. If a broker is the controller, or that \
         quorum is permanently lost, ZooKeeper is the source of truth: delete /migration and then \
         /controller with zookeeper-shell.sh. Otherwise, restore that quorum's directories",
        controller_name(*.controller)
    )]
    OtherQuorum {
        /// The controller that last wrote `/migration`.
        controller: Option<NodeId>,
        /// The last offset written to ZooKeeper.
        offset: i64,
    },
    /// ZooKeeper contains records that are missing from this log.
    #[error(
        "/migration records that ZooKeeper is in sync up to offset {offset} in epoch {epoch}, but this \
         quorum's log ends earlier: it has lost records or belongs to another quorum; restore the \
         directories that contain these records"
    )]
    LogBehind {
        /// The last offset written to ZooKeeper.
        offset: i64,
        /// The epoch of that record.
        epoch: i32,
    },
    /// This quorum's claim was removed manually, and a broker is now the controller.
    #[error(
        "broker {0} is the ZooKeeper controller, but this quorum has not released leadership: /controller \
         was deleted, and ZooKeeper may have been modified since. If this was a manual rollback, stop the \
         controllers once no broker uses them, delete /migration with zookeeper-shell.sh, and reformat \
         their directories before migrating again. To keep this quorum's log as the source of truth, start \
         the controllers with --allow-mass-delete, which reverts the changes in ZooKeeper"
    )]
    BrokerIsController(NodeId),
    /// The log contains a copy, but ZooKeeper has no record of it.
    #[error(
        "/migration is missing, but this quorum's log contains the migrated cluster. If ZooKeeper lost its \
         data (an older backup or a new ensemble), the log is the only source of truth: do not format any \
         controller; restart all brokers in KRaft mode, remove zookeeper.metadata.migration.enable from \
         controller.properties, restart the controllers, and run `kraft-bridge finalize`. If the cluster \
         was rolled back manually, the log is out of date: stop the controllers once no broker uses them, \
         and reformat their directories before migrating again"
    )]
    MarkerMissing,
    /// `/migration` is missing during a rollback, before this quorum released leadership.
    #[error(
        "cannot roll back: /migration is missing, and ZooKeeper does not contain all of this quorum's log. \
         If ZooKeeper lost its data (an older backup), make the controllers write the missing data: \
         zookeeper-shell.sh create /migration '{}'. If the cluster was rolled back manually, the log is out \
         of date: stop the controllers once no broker uses them",
        String::from_utf8_lossy(&MigrationZnode::INITIAL.encode())
    )]
    MarkerMissingInRollback,
}

fn controller_name(controller: Option<NodeId>) -> String {
    controller.map_or_else(|| "?".to_owned(), |id| id.to_string())
}

impl DriverState {
    /// Returns the next step.
    pub fn next(&self) -> DriverStep {
        if self.leader_epoch.is_none() {
            return DriverStep::Follow;
        }
        let copied = match self.state {
            Some(ZkMigrationState::PreMigration) => false,
            Some(ZkMigrationState::Migration) => true,
            Some(ZkMigrationState::None) if self.is_rolling_back => return DriverStep::Guard,
            Some(ZkMigrationState::None | ZkMigrationState::PostMigration) | None => return DriverStep::Done,
        };
        let Some(migration) = self.migration_znode else {
            return DriverStep::Read;
        };
        if self.is_other_cluster {
            return DriverStep::Halt(UnsafeStateError::OtherCluster);
        }
        let is_marked = migration.is_some_and(|znode| znode.log_end().is_some());
        let copied = copied || (mutant!(TrustsOtherQuorum) && is_marked);
        // Leadership was released, but the log does not record that yet.
        let is_released = migration.is_some_and(|znode| znode.is_rolled_back());
        let unsafe_state = self.unsafe_state(copied, migration);
        match unsafe_state.filter(|_| !mutant!(TrustsOtherQuorum)) {
            // Do not remove znodes that another quorum wrote.
            Some(UnsafeStateError::OtherQuorum { .. }) if self.is_rolling_back => return DriverStep::Leave,
            Some(error) => return DriverStep::Halt(error),
            None if self.is_rolling_back && (!copied || is_released) => return DriverStep::Release,
            None => {}
        }
        if mutant!(WaitsForMigrationZnode) && copied && !is_marked && !self.has_claimed {
            return DriverStep::Wait;
        }
        match (copied, self.has_claimed) {
            (false, false) if self.waiting_for == WaitingFor::Blockers => DriverStep::Wait,
            (false, false) if self.waiting_for == WaitingFor::Brokers => DriverStep::Shadow,
            (false, false) if !self.is_copied_ahead => DriverStep::CopyAhead,
            (_, false) => DriverStep::Claim,
            (false, true) => DriverStep::Copy,
            (true, true) => match self.written {
                None => DriverStep::Reconcile,
                Some(written) if written < self.committed || self.has_pending => DriverStep::Write,
                Some(_) if self.is_rolling_back => DriverStep::Release,
                Some(_) => DriverStep::InSync,
            },
        }
    }

    fn unsafe_state(&self, copied: bool, migration: Option<MigrationZnode>) -> Option<UnsafeStateError> {
        if copied && migration.is_none() && !self.has_claimed {
            return Some(if self.is_rolling_back {
                UnsafeStateError::MarkerMissingInRollback
            } else {
                UnsafeStateError::MarkerMissing
            });
        }
        let marker = migration.filter(|znode| znode.kraft_metadata_offset >= 0)?;
        let (offset, epoch) = (marker.kraft_metadata_offset, marker.kraft_metadata_epoch);
        if !copied {
            let controller = marker.kraft_controller;
            return Some(UnsafeStateError::OtherQuorum { controller, offset });
        }
        // The znode stores the last offset (inclusive); the log's end offset is exclusive.
        let is_behind = (epoch, offset) > (self.committed.epoch.0, self.committed.offset.0 - 1);
        if is_behind {
            Some(UnsafeStateError::LogBehind { offset, epoch })
        } else {
            self.controller_broker.map(UnsafeStateError::BrokerIsController)
        }
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::Offset;

    use super::*;

    fn at(epoch: i32, offset: i64) -> OffsetAndEpoch {
        OffsetAndEpoch {
            epoch: Epoch(epoch),
            offset: Offset(offset),
        }
    }

    /// An active controller that has read ZooKeeper and is ready to migrate.
    fn ready() -> DriverState {
        DriverState {
            leader_epoch: Some(Epoch(3)),
            state: Some(ZkMigrationState::PreMigration),
            is_rolling_back: false,
            committed: at(3, 20),
            migration_znode: Some(None),
            is_other_cluster: false,
            waiting_for: WaitingFor::Nothing,
            is_copied_ahead: true,
            has_claimed: false,
            controller_broker: None,
            written: None,
            has_pending: false,
        }
    }

    /// An active controller after the copy.
    fn copied() -> DriverState {
        DriverState {
            state: Some(ZkMigrationState::Migration),
            migration_znode: Some(Some(marker(17, 3))),
            has_claimed: true,
            ..ready()
        }
    }

    fn marker(offset: i64, epoch: i32) -> MigrationZnode {
        MigrationZnode {
            kraft_controller: Some(NodeId(3000)),
            kraft_controller_epoch: epoch,
            kraft_metadata_offset: offset,
            kraft_metadata_epoch: epoch,
        }
    }

    #[test]
    fn inactive_controller_only_follows() {
        let view = DriverState {
            leader_epoch: None,
            ..copied()
        };
        assert_eq!(view.next(), DriverStep::Follow);
    }

    #[test]
    fn cluster_without_migration_is_done() {
        for state in [
            None,
            Some(ZkMigrationState::None),
            Some(ZkMigrationState::PostMigration),
        ] {
            assert_eq!(DriverState { state, ..copied() }.next(), DriverStep::Done);
        }
    }

    #[test]
    fn steps_are_read_copy_ahead_claim_copy() {
        let view = DriverState {
            migration_znode: None,
            ..ready()
        };
        assert_eq!(view.next(), DriverStep::Read);
        let view = DriverState {
            waiting_for: WaitingFor::Blockers,
            ..ready()
        };
        assert_eq!(view.next(), DriverStep::Wait);
        let view = DriverState {
            is_copied_ahead: false,
            ..ready()
        };
        assert_eq!(view.next(), DriverStep::CopyAhead);
        assert_eq!(ready().next(), DriverStep::Claim);
        let view = DriverState {
            has_claimed: true,
            ..ready()
        };
        assert_eq!(view.next(), DriverStep::Copy);
    }

    #[test]
    fn new_leader_claims_and_reconciles_without_waiting() {
        let view = DriverState {
            has_claimed: false,
            waiting_for: WaitingFor::Blockers,
            is_copied_ahead: false,
            ..copied()
        };
        assert_eq!(view.next(), DriverStep::Claim);
        assert_eq!(copied().next(), DriverStep::Reconcile);
    }

    #[test]
    fn new_commits_are_written_until_in_sync() {
        let view = DriverState {
            written: Some(at(3, 19)),
            ..copied()
        };
        assert_eq!(view.next(), DriverStep::Write);
        let view = DriverState {
            written: Some(at(3, 20)),
            ..copied()
        };
        assert_eq!(view.next(), DriverStep::InSync);
        assert_eq!(
            DriverState {
                has_pending: true,
                ..view
            }
            .next(),
            DriverStep::Write
        );
    }

    #[test]
    fn migration_resumes_after_crash_between_copy_and_marker() {
        let view = DriverState {
            migration_znode: Some(Some(marker(-1, -1))),
            ..copied()
        };
        assert_eq!(view.next(), DriverStep::Reconcile);
    }

    #[test]
    fn marker_of_another_quorum_blocks_all_writes() {
        let view = DriverState {
            migration_znode: Some(Some(marker(48213, 17))),
            ..ready()
        };
        let DriverStep::Halt(error) = view.next() else {
            panic!("{:?}", view.next());
        };
        assert!(error.to_string().contains("controller 3000"), "{error}");
        assert!(error.to_string().contains("delete /migration"), "{error}");
    }

    #[test]
    fn rollback_releases_once_zookeeper_is_in_sync() {
        let rolling_back = DriverState {
            is_rolling_back: true,
            ..copied()
        };
        let next = |has_claimed, written, has_pending| {
            DriverState {
                has_claimed,
                written,
                has_pending,
                ..rolling_back
            }
            .next()
        };
        assert_eq!(
            next(false, None, false),
            DriverStep::Claim,
            "the next leader resumes the rollback"
        );
        assert_eq!(next(true, None, false), DriverStep::Reconcile);
        assert_eq!(next(true, Some(at(3, 19)), false), DriverStep::Write);
        assert_eq!(next(true, Some(at(3, 20)), true), DriverStep::Write);
        assert_eq!(next(true, Some(at(3, 20)), false), DriverStep::Release);
    }

    #[test]
    fn released_leadership_is_never_claimed_again() {
        let view = DriverState {
            migration_znode: Some(None),
            has_claimed: false,
            ..copied()
        };
        assert_eq!(
            view.next(),
            DriverStep::Halt(UnsafeStateError::MarkerMissing),
            "manual rollback"
        );
        let crashed = DriverState {
            is_rolling_back: true,
            migration_znode: Some(Some(MigrationZnode::rolled_back(Epoch(3)))),
            ..view
        };
        assert_eq!(
            crashed.next(),
            DriverStep::Release,
            "the log does not record the release yet"
        );
        let done = DriverState {
            state: Some(ZkMigrationState::None),
            ..crashed
        };
        assert_eq!(done.next(), DriverStep::Guard);
    }

    /// Kafka's documented rollback procedure does not mention `/migration`.
    #[test]
    fn manual_rollback_to_broker_blocks_all_writes() {
        for is_rolling_back in [false, true] {
            let view = DriverState {
                has_claimed: false,
                controller_broker: Some(NodeId(2)),
                is_rolling_back,
                ..copied()
            };
            assert_eq!(
                view.next(),
                DriverStep::Halt(UnsafeStateError::BrokerIsController(NodeId(2)))
            );
        }
    }

    /// For example, ZooKeeper was restored from a backup taken before the copy.
    #[test]
    fn rollback_is_blocked_if_zookeeper_lost_its_data() {
        let lost = DriverState {
            is_rolling_back: true,
            migration_znode: Some(None),
            has_claimed: false,
            ..copied()
        };
        assert_eq!(
            lost.next(),
            DriverStep::Halt(UnsafeStateError::MarkerMissingInRollback)
        );
        let marker_recreated = DriverState {
            migration_znode: Some(Some(MigrationZnode::INITIAL)),
            ..lost
        };
        assert_eq!(marker_recreated.next(), DriverStep::Claim);
    }

    #[test]
    fn rollback_before_copy_writes_nothing() {
        let rolling_back = DriverState {
            is_rolling_back: true,
            waiting_for: WaitingFor::Blockers,
            ..ready()
        };
        assert_eq!(rolling_back.next(), DriverStep::Release);
        let other_quorum = DriverState {
            migration_znode: Some(Some(marker(48213, 17))),
            ..rolling_back
        };
        assert_eq!(other_quorum.next(), DriverStep::Leave);
    }

    #[test]
    fn log_behind_zookeeper_blocks_all_writes() {
        let ends_at = |offset| {
            DriverState {
                committed: at(3, offset),
                ..copied()
            }
            .next()
        };
        assert_eq!(ends_at(18), DriverStep::Reconcile);
        assert_eq!(
            ends_at(17),
            DriverStep::Halt(UnsafeStateError::LogBehind { offset: 17, epoch: 3 })
        );
    }
}
