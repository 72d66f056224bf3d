//! What is next, by what the log and ZooKeeper say.
//!
//! Source: KIP-866 for the states in the log and in ZooKeeper; what is refused here, Kafka 3.9 does without a word
//! (KAFKA-17146).

use kraft_bridge_metadata::records::MigrationState;
use kraft_bridge_protocol::{Epoch, NodeId, OffsetAndEpoch};

use crate::legacy::MigrationZnode;

/// All that decides what is to be done.
#[derive(Clone, Copy, Debug)]
pub struct View {
    /// The epoch that this node leads as the active controller.
    pub leads: Option<Epoch>,
    /// How far the migration is, as the log says.
    pub state: Option<MigrationState>,
    /// Whether the log says that the cluster goes back to ZooKeeper.
    pub goes_back: bool,
    /// Up to where the log is committed and replayed.
    pub committed: OffsetAndEpoch,
    /// `/migration`, once ZooKeeper has been read in this epoch.
    pub znodes: Option<Option<MigrationZnode>>,
    /// Whether ZooKeeper holds another cluster.
    pub is_another: bool,
    /// What has to be there before the role is taken, and is not.
    pub awaits: Awaited,
    /// Whether the log holds what ZooKeeper did a moment ago.
    pub is_ahead: bool,
    /// Whether this node is ZooKeeper's controller, in this epoch.
    pub has_claimed: bool,
    /// The broker that is, though it should be this quorum and nobody has agreed to take the role from it.
    pub led_by: Option<NodeId>,
    /// Up to where ZooKeeper has everything, as this node knows since its claim.
    pub written: Option<OffsetAndEpoch>,
    /// Whether ZooKeeper has changed since it was compared, by whomever.
    pub is_touched: bool,
}

/// What a migration waits for before it begins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Awaited {
    /// It can begin.
    #[default]
    Nothing,
    /// Brokers alone, which are to be restarted in migration mode.
    Brokers,
    /// Controllers are missing, or ZooKeeper holds what the log cannot take.
    Mending,
}

/// What is to be done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// Another node leads, or none does.
    Follow,
    /// The cluster has no more to do with ZooKeeper.
    Done,
    /// ZooKeeper has the cluster again: see to it that the brokers keep the controller role, though a leader before who has
    /// heard of nothing may take it once more.
    Guard,
    /// Read what ZooKeeper holds.
    Read,
    /// Something has to be mended; ZooKeeper is read on.
    Wait,
    /// Brokers are missing, for weeks maybe: keep the log in step with ZooKeeper, where it does not count yet.
    Shadow,
    /// Write what ZooKeeper holds into the log, where it does not count yet.
    CopyAhead,
    /// Become ZooKeeper's controller.
    Claim,
    /// Write what has changed since, and have it count.
    Copy,
    /// Write into ZooKeeper whatever differs from the log.
    Reconcile,
    /// Write into ZooKeeper what was committed since, and put right what others have changed.
    Write,
    /// Both hold the same.
    InStep,
    /// Give the controller role back to the brokers, with everything that tells of this migration, and have the log say so.
    Release,
    /// Have the log say that the cluster is ZooKeeper's, which is left as it is.
    Leave,
    /// Nothing may be written.
    Refuse(Refusal),
}

/// Why an operator must look first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// Another cluster's brokers would lose their controller, and these would be told of another's topics.
    #[error(
        "ZooKeeper holds another cluster than these controllers were formatted for: correct zookeeper.connect in this controller's file, \
         above all the path at its end"
    )]
    OtherCluster,
    /// The log was never copied into, but ZooKeeper tells of a finished copy.
    #[error(
        "/migration says that controller {} has copied the cluster up to offset {offset}, and this quorum's log holds \
         nothing of it: another quorum did, or this one's directories were wiped. Writing back would delete every topic \
         from ZooKeeper. If the brokers have a controller among themselves, or that quorum is gone for good, ZooKeeper is right: \
         delete /migration and then /controller with zookeeper-shell.sh. Otherwise bring that quorum's directories back",
        controller_name(*.controller)
    )]
    OtherQuorum {
        /// Who wrote it last.
        controller: Option<NodeId>,
        /// Up to where.
        offset: i64,
    },
    /// ZooKeeper was told of records that this log lacks.
    #[error(
        "/migration says that ZooKeeper has everything up to offset {offset} of epoch {epoch}, and this quorum's log \
         ends before: it has lost records, or is another one. Bring the directories back that hold them"
    )]
    LogBehind {
        /// Up to where.
        offset: i64,
        /// Epoch of that record.
        epoch: i32,
    },
    /// Somebody has taken the role away from this quorum by hand, and a broker has it.
    #[error(
        "broker {0} is ZooKeeper's controller, though this quorum has not given that role back: somebody has deleted /controller, and \
         the cluster may have been changed there since. If it has gone back to ZooKeeper so, stop the controllers once no broker knows \
         them any more, delete /migration with zookeeper-shell.sh, and format their directories before another attempt. If this \
         quorum's log is to count, start the controllers with --allow-deleting: what was changed in ZooKeeper since is undone"
    )]
    LedByBroker(NodeId),
    /// ZooKeeper knows nothing of the copy that the log holds.
    #[error(
        "/migration is gone, and this quorum's log holds the cluster. If ZooKeeper has lost its data (an older backup, a new \
         ensemble), the log alone is right: format no controller; restart all brokers in KRaft mode, take \
         zookeeper.metadata.migration.enable out of the controllers' files, restart them, and end the migration with \
         `kraft-bridge finalize`. If somebody has gone back to ZooKeeper by hand, the log is out of date: stop the controllers \
         once no broker knows them any more, and format their directories before another attempt"
    )]
    GivenBack,
    /// The same while the cluster goes back, and this quorum has not given it back yet.
    #[error(
        "/migration is gone, and ZooKeeper has not got everything from this quorum's log: the cluster cannot go back to it as it is. \
         If ZooKeeper has lost its data (an older backup), have the controllers write there what it lacks: \
         zookeeper-shell.sh create /migration '{}'. If somebody has gone back to ZooKeeper by hand, the log is out of date: stop the \
         controllers once no broker knows them any more",
        String::from_utf8_lossy(&MigrationZnode::INITIAL.encode())
    )]
    LostOnTheWayBack,
}

fn controller_name(controller: Option<NodeId>) -> String {
    controller.map_or_else(|| "?".to_owned(), |id| id.to_string())
}

impl View {
    /// What is to be done next.
    pub fn next(&self) -> Step {
        if self.leads.is_none() {
            return Step::Follow;
        }
        let copied = match self.state {
            Some(MigrationState::PreMigration) => false,
            Some(MigrationState::Migration) => true,
            Some(MigrationState::None) if self.goes_back => return Step::Guard,
            Some(MigrationState::None | MigrationState::PostMigration) | None => return Step::Done,
        };
        let Some(migration) = self.znodes else {
            return Step::Read;
        };
        if self.is_another {
            return Step::Refuse(Refusal::OtherCluster);
        }
        let is_marked = migration.is_some_and(|znode| znode.log_end().is_some());
        let copied = copied || (mutant!(TrustsLeftovers) && is_marked);
        // The log does not say so yet.
        let is_given_back = migration.is_some_and(|znode| znode.is_given_back());
        match self.refusal(copied, migration) {
            _ if mutant!(TrustsLeftovers) => {}
            // Only what this quorum has left there is its own to remove.
            Some(Refusal::OtherQuorum { .. }) if self.goes_back => return Step::Leave,
            Some(refusal) => return Step::Refuse(refusal),
            None if self.goes_back && (!copied || is_given_back) => return Step::Release,
            None => {}
        }
        if mutant!(AwaitsMarkedCopies) && copied && !is_marked && !self.has_claimed {
            return Step::Wait;
        }
        match (copied, self.has_claimed) {
            (false, false) if self.awaits == Awaited::Mending => Step::Wait,
            (false, false) if self.awaits == Awaited::Brokers => Step::Shadow,
            (false, false) if !self.is_ahead => Step::CopyAhead,
            (_, false) => Step::Claim,
            (false, true) => Step::Copy,
            (true, true) => match self.written {
                None => Step::Reconcile,
                Some(written) if written < self.committed || self.is_touched => Step::Write,
                Some(_) if self.goes_back => Step::Release,
                Some(_) => Step::InStep,
            },
        }
    }

    fn refusal(&self, copied: bool, migration: Option<MigrationZnode>) -> Option<Refusal> {
        if copied && migration.is_none() && !self.has_claimed {
            return Some(match self.goes_back {
                true => Refusal::LostOnTheWayBack,
                false => Refusal::GivenBack,
            });
        }
        let told = migration.filter(|znode| znode.kraft_metadata_offset >= 0)?;
        let (offset, epoch) = (told.kraft_metadata_offset, told.kraft_metadata_epoch);
        if !copied {
            let controller = told.kraft_controller;
            return Some(Refusal::OtherQuorum { controller, offset });
        }
        // The znode names a record, the log its end behind one.
        let is_behind = (epoch, offset) > (self.committed.epoch.0, self.committed.offset.0 - 1);
        match is_behind {
            true => Some(Refusal::LogBehind { offset, epoch }),
            false => self.led_by.map(Refusal::LedByBroker),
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

    /// The active controller of a cluster that waits to be migrated, and has read ZooKeeper.
    fn ready() -> View {
        View {
            leads: Some(Epoch(3)),
            state: Some(MigrationState::PreMigration),
            goes_back: false,
            committed: at(3, 20),
            znodes: Some(None),
            is_another: false,
            awaits: Awaited::Nothing,
            is_ahead: true,
            has_claimed: false,
            led_by: None,
            written: None,
            is_touched: false,
        }
    }

    /// The same when everything has been copied.
    fn copied() -> View {
        View {
            state: Some(MigrationState::Migration),
            znodes: Some(Some(told(17, 3))),
            has_claimed: true,
            ..ready()
        }
    }

    fn told(offset: i64, epoch: i32) -> MigrationZnode {
        MigrationZnode {
            kraft_controller: Some(NodeId(3000)),
            kraft_controller_epoch: epoch,
            kraft_metadata_offset: offset,
            kraft_metadata_epoch: epoch,
        }
    }

    #[test]
    fn only_the_active_controller_does_anything() {
        let view = View {
            leads: None,
            ..copied()
        };
        assert_eq!(view.next(), Step::Follow);
    }

    #[test]
    fn a_cluster_that_is_done_with_zookeeper_is_left_alone() {
        for state in [
            None,
            Some(MigrationState::None),
            Some(MigrationState::PostMigration),
        ] {
            assert_eq!(View { state, ..copied() }.next(), Step::Done);
        }
    }

    #[test]
    fn zookeeper_is_read_then_copied_ahead_then_claimed_and_then_the_copy_counts() {
        let view = View {
            znodes: None,
            ..ready()
        };
        assert_eq!(view.next(), Step::Read);
        let view = View {
            awaits: Awaited::Mending,
            ..ready()
        };
        assert_eq!(view.next(), Step::Wait);
        let view = View {
            is_ahead: false,
            ..ready()
        };
        assert_eq!(view.next(), Step::CopyAhead);
        assert_eq!(ready().next(), Step::Claim);
        let view = View {
            has_claimed: true,
            ..ready()
        };
        assert_eq!(view.next(), Step::Copy);
    }

    #[test]
    fn a_new_leader_claims_and_reconciles_without_waiting_for_anybody() {
        let view = View {
            has_claimed: false,
            awaits: Awaited::Mending,
            is_ahead: false,
            ..copied()
        };
        assert_eq!(view.next(), Step::Claim);
        assert_eq!(copied().next(), Step::Reconcile);
    }

    #[test]
    fn what_is_committed_since_is_written_until_both_are_in_step() {
        let view = View {
            written: Some(at(3, 19)),
            ..copied()
        };
        assert_eq!(view.next(), Step::Write);
        let view = View {
            written: Some(at(3, 20)),
            ..copied()
        };
        assert_eq!(view.next(), Step::InStep);
        assert_eq!(
            View {
                is_touched: true,
                ..view
            }
            .next(),
            Step::Write
        );
    }

    #[test]
    fn t48_a_crash_between_the_copy_and_its_mark_in_zookeeper_is_gone_on_from() {
        let view = View {
            znodes: Some(Some(told(-1, -1))),
            ..copied()
        };
        assert_eq!(view.next(), Step::Reconcile);
    }

    #[test]
    fn t57_leftovers_of_another_quorum_are_refused_before_anything_is_written() {
        let view = View {
            znodes: Some(Some(told(48213, 17))),
            ..ready()
        };
        let Step::Refuse(refusal) = view.next() else {
            panic!("{:?}", view.next());
        };
        assert!(refusal.to_string().contains("controller 3000"), "{refusal}");
        assert!(refusal.to_string().contains("delete /migration"), "{refusal}");
    }

    #[test]
    fn a_cluster_that_goes_back_is_released_once_zookeeper_has_everything() {
        let going_back = View {
            goes_back: true,
            ..copied()
        };
        let next = |has_claimed, written, is_touched| {
            View {
                has_claimed,
                written,
                is_touched,
                ..going_back
            }
            .next()
        };
        assert_eq!(
            next(false, None, false),
            Step::Claim,
            "whoever leads next goes on from there"
        );
        assert_eq!(next(true, None, false), Step::Reconcile);
        assert_eq!(next(true, Some(at(3, 19)), false), Step::Write);
        assert_eq!(next(true, Some(at(3, 20)), true), Step::Write);
        assert_eq!(next(true, Some(at(3, 20)), false), Step::Release);
    }

    #[test]
    fn a_role_that_was_given_back_is_never_taken_again() {
        let view = View {
            znodes: Some(None),
            has_claimed: false,
            ..copied()
        };
        assert_eq!(view.next(), Step::Refuse(Refusal::GivenBack), "by hand");
        let crashed = View {
            goes_back: true,
            znodes: Some(Some(MigrationZnode::given_back(Epoch(3)))),
            ..view
        };
        assert_eq!(crashed.next(), Step::Release, "and the log does not say so yet");
        let done = View {
            state: Some(MigrationState::None),
            ..crashed
        };
        assert_eq!(done.next(), Step::Guard);
    }

    /// As Kafka's documentation has it done, which does not mention `/migration`.
    #[test]
    fn a_cluster_that_somebody_has_given_back_to_a_broker_by_hand_is_left_there() {
        for goes_back in [false, true] {
            let view = View {
                has_claimed: false,
                led_by: Some(NodeId(2)),
                goes_back,
                ..copied()
            };
            assert_eq!(view.next(), Step::Refuse(Refusal::LedByBroker(NodeId(2))));
        }
    }

    /// It was restored from a backup from before the copy, say, and lacks all that was changed since.
    #[test]
    fn a_zookeeper_that_was_not_given_the_cluster_back_does_not_get_it_by_losing_its_data() {
        let lost = View {
            goes_back: true,
            znodes: Some(None),
            has_claimed: false,
            ..copied()
        };
        assert_eq!(lost.next(), Step::Refuse(Refusal::LostOnTheWayBack));
        let told_to_go_on = View {
            znodes: Some(Some(MigrationZnode::INITIAL)),
            ..lost
        };
        assert_eq!(told_to_go_on.next(), Step::Claim);
    }

    #[test]
    fn before_the_copy_there_is_nothing_to_write_before_going_back() {
        let going_back = View {
            goes_back: true,
            awaits: Awaited::Mending,
            ..ready()
        };
        assert_eq!(going_back.next(), Step::Release);
        let of_another_quorum = View {
            znodes: Some(Some(told(48213, 17))),
            ..going_back
        };
        assert_eq!(of_another_quorum.next(), Step::Leave);
    }

    #[test]
    fn a_log_that_lacks_what_zookeeper_was_told_is_refused() {
        let ends_at = |offset| {
            View {
                committed: at(3, offset),
                ..copied()
            }
            .next()
        };
        assert_eq!(ends_at(18), Step::Reconcile);
        assert_eq!(
            ends_at(17),
            Step::Refuse(Refusal::LogBehind { offset: 17, epoch: 3 })
        );
    }
}
