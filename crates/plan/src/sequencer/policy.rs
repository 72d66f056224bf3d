//! The ways in which the stops and starts of the goals differ.

use super::Goal;

/// The rules for the steps that stop and start nodes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Policy {
    /// An outage begins when all replicas are in sync, with stops that are ordered for unclean leader election.
    pub(super) orders_stops: bool,
    /// The brokers that an outage stops may be registered in ZooKeeper.
    pub(super) stops_in_zookeeper_mode: bool,
    /// The brokers that end an outage register in ZooKeeper.
    pub(super) starts_in_zookeeper_mode: bool,
    /// A node that runs although it was stopped counts as started, instead of failing the step.
    pub(super) keeps_running_nodes: bool,
    /// Each batch of brokers leads its partitions before the next one starts.
    pub(super) awaits_elections: bool,
    /// A start ends when all replicas are in sync. A broker that was never observed to stop may be in a controlled
    /// shutdown.
    pub(super) awaits_replicas: bool,
    /// A rolling restart also starts the brokers that are down, and interrupts starts with another setup.
    pub(super) repairs_brokers: bool,
    /// During dual write, each stop waits for parity. A difference can be the reason for a rollback.
    pub(super) requires_parity: bool,
}

impl Goal {
    pub(super) fn policy(self) -> Policy {
        use Goal::{Migrate, Revert, RollBack, UndoRevert};
        Policy {
            orders_stops: self == Migrate,
            stops_in_zookeeper_mode: matches!(self, Migrate | RollBack),
            starts_in_zookeeper_mode: matches!(self, RollBack | Revert(_)),
            keeps_running_nodes: matches!(self, RollBack | UndoRevert),
            awaits_elections: matches!(self, Revert(_)),
            awaits_replicas: self == RollBack,
            repairs_brokers: self == RollBack,
            requires_parity: self != RollBack,
        }
    }
}
