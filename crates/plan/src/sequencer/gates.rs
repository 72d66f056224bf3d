//! The conditions that steps wait for. A part of the observation that is missing keeps its gate closed.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use kraft_bridge_health::{ClusterHealth, PartitionHealth, Phase};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::{counted, grouped, short_list};

use super::observation::ZOOKEEPER_DOWN;
use super::situation::Situation;
use super::step::Group;
use super::{ControllerState, MigrationState, Scope};
use crate::{Program, Stage};

/// A follower permanently stops fetching if it cannot append, for example after a torn batch that its index still lists.
const FAILED_REPLICA_ADVICE: &str = "If the broker has logged that such a partition is \"marked as failed\", its replica is \
    damaged. Stop the broker, move the partition's directory out of its log directory, and run the command again: the \
    broker copies the partition from its leader";

/// A value, or the reason to wait for it.
pub(super) type Gate<T = ()> = Result<T, Wait>;

/// The reason why a gate is closed.
#[derive(Debug)]
pub(super) struct Wait {
    pub(super) reason: String,
    /// The observation that can show it to be open.
    pub(super) scope: Scope,
    /// The nodes whose processes have to be looked up.
    pub(super) lookups: Vec<NodeId>,
    /// The advice for a timeout of the gate.
    pub(super) advice: Option<&'static str>,
}

impl Wait {
    pub(super) fn new(reason: String) -> Wait {
        Wait {
            reason,
            scope: Scope::Nodes,
            lookups: Vec::new(),
            advice: None,
        }
    }

    pub(super) fn for_partitions(self) -> Wait {
        let scope = Scope::Partitions;
        Wait { scope, ..self }
    }
}

pub(super) fn require(is_open: bool, reason: impl FnOnce() -> String) -> Gate {
    if is_open { Ok(()) } else { Err(Wait::new(reason())) }
}

pub(super) fn select(nodes: &[NodeId], predicate: impl Fn(NodeId) -> bool) -> Vec<NodeId> {
    nodes.iter().copied().filter(|&node| predicate(node)).collect()
}

/// Formats `broker 1` or `brokers 1, 2`.
pub(super) fn named(noun: &str, nodes: &[NodeId]) -> String {
    let plural = if nodes.len() == 1 { "" } else { "s" };
    format!("{noun}{plural} {}", short_list(nodes))
}

/// Formats `2 partitions (a-0, a-1)`.
pub(super) fn partition_list(names: &[impl AsRef<str>]) -> String {
    let count = counted(names.len(), "partition", "partitions");
    format!("{count} ({})", short_list(names.iter().map(AsRef::as_ref)))
}

/// Formats `brokers 1, 2 are not live`; `None` if `nodes` is empty.
pub(super) fn described(noun: &str, nodes: impl IntoIterator<Item = NodeId>, state: &str) -> Option<String> {
    let nodes: Vec<NodeId> = nodes.into_iter().collect();
    let verb = if nodes.len() == 1 { "is" } else { "are" };
    (!nodes.is_empty()).then(|| format!("{} {verb} {state}", named(noun, &nodes)))
}

/// Opens if `nodes` is empty. The reason is [`described`].
pub(super) fn none_are(noun: &str, nodes: impl IntoIterator<Item = NodeId>, state: &str) -> Gate {
    described(noun, nodes, state).map(Wait::new).map_or(Ok(()), Err)
}

/// Opens if `names` is empty. `reason` receives their [`partition_list`].
pub(super) fn no_partitions(names: &[impl AsRef<str>], reason: impl FnOnce(String) -> String) -> Gate {
    require(names.is_empty(), || reason(partition_list(names))).map_err(Wait::for_partitions)
}

impl<'a> Situation<'a> {
    pub(super) fn phase(&self) -> Gate<Phase> {
        let reason = match self.observation.zookeeper_brokers {
            Some(_) => "no active controller responds",
            None => "neither ZooKeeper nor a controller responds",
        };
        self.observation.phase.ok_or_else(|| self.missing(reason))
    }

    pub(super) fn health(&self) -> Gate<&'a ClusterHealth> {
        let health = self.observation.health.as_ref();
        health.ok_or_else(|| self.missing("the live brokers are unknown"))
    }

    /// Returns the brokers that are known to be live.
    pub(super) fn live_brokers(&self) -> impl Iterator<Item = NodeId> {
        let health = self.observation.health.iter();
        health.flat_map(|health| health.brokers.keys().copied())
    }

    pub(super) fn partitions(&self) -> Gate<&'a [PartitionHealth]> {
        let partitions = self.health()?.partitions.as_deref();
        partitions.ok_or_else(|| self.missing("the partitions are unknown").for_partitions())
    }

    pub(super) fn zookeeper_brokers(&self) -> Gate<&'a BTreeSet<NodeId>> {
        let brokers = self.observation.zookeeper_brokers.as_ref();
        brokers.ok_or_else(|| self.missing(ZOOKEEPER_DOWN))
    }

    pub(super) fn controllers(&self) -> Gate<&'a BTreeMap<NodeId, ControllerState>> {
        let controllers = self.observation.controllers.as_ref();
        controllers.ok_or_else(|| self.missing("no active controller responds"))
    }

    pub(super) fn controller(&self, node: NodeId) -> Option<&'a ControllerState> {
        self.observation.controllers.as_ref()?.get(&node)
    }

    /// Returns true if the node responds. False means that the node is down only after [`Self::are_ports_known`].
    pub(super) fn is_listening(&self, node: NodeId) -> bool {
        self.observation.listening.contains(&node)
    }

    pub(super) fn are_listening(&self, noun: &str, nodes: &[NodeId]) -> Gate {
        let down = nodes.iter().copied().filter(|&node| !self.is_listening(node));
        let (silent, closed): (Vec<_>, Vec<_>) =
            down.partition(|node| self.observation.silent.contains(node));
        none_are(noun, closed, "not accepting connections")?;
        none_are(noun, silent, "not responding to requests")
    }

    pub(super) fn are_closed(&self, noun: &str, nodes: &[NodeId]) -> Gate {
        let open = nodes.iter().copied().filter(|&node| self.is_listening(node));
        none_are(noun, open, "still accepting connections")?;
        let silent = select(nodes, |node| self.observation.silent.contains(&node));
        self.have_exited(&silent, |nodes| {
            Wait::new(format!("{nodes} may still be running behind an open port"))
        })
    }

    pub(super) fn have_left_zookeeper(&self, brokers: &[NodeId]) -> Gate {
        let registered = self.zookeeper_brokers()?;
        let remaining = select(brokers, |broker| registered.contains(&broker));
        none_are("broker", remaining, "still registered in ZooKeeper")
    }

    pub(super) fn is_in_phase(&self, expected: &[Phase]) -> Gate {
        let phase = self.phase()?;
        require(expected.contains(&phase), || {
            let reason = format!("the phase is {phase}, not {}", expected.iter().join(" or "));
            match &self.observation.migration {
                Some(state) if !state.blockers.is_empty() => {
                    format!("{reason}: {}", state.blockers.join("; "))
                }
                _ => self.missing(&reason).reason,
            }
        })
    }

    pub(super) fn migration(&self) -> Gate<&'a MigrationState> {
        let migration = self.observation.migration.as_ref();
        migration.ok_or_else(|| self.missing("the status of the migration is unknown"))
    }

    pub(super) fn has_parity(&self) -> Gate {
        match &self.migration()?.parity_problem {
            Some(problem) => Err(Wait::new(format!("parity is not confirmed: {problem}"))),
            None => Ok(()),
        }
    }

    /// Opens if the brokers are live. It also checks their ports, because a dead broker counts as live until its
    /// session expires.
    pub(super) fn are_live(&self, brokers: &[NodeId]) -> Gate {
        self.are_listening("broker", brokers)?;
        let live = &self.health()?.brokers;
        let missing = select(brokers, |broker| !live.contains_key(&broker));
        none_are("broker", missing, "not live")
    }

    /// Opens if the brokers are live in the mode of `stage`.
    pub(super) fn are_serving(&self, brokers: &[NodeId], stage: Stage) -> Gate {
        self.are_live(brokers)?;
        let mode = stage.mode();
        let live = self.health()?.brokers.iter();
        let others = live.filter(|(id, broker)| brokers.contains(id) && broker.mode != mode);
        let others = others.map(|(id, _)| *id);
        none_are("broker", others, &format!("live, but not in {mode} mode"))
    }

    /// Opens if the brokers are live and in every ISR that they can join, which requires a live leader.
    pub(super) fn are_in_sync(&self, brokers: &[NodeId]) -> Gate {
        self.are_live(brokers)?;
        let live = &self.health()?.brokers;
        let brokers = BTreeSet::from_iter(brokers);
        let mut lagging = BTreeSet::new();
        let mut names = Vec::new();
        for partition in self.partitions()? {
            let is_missing = |id: &&NodeId| !partition.isr.contains(id) && brokers.contains(id);
            let mut missing = partition.replicas.iter().filter(is_missing).peekable();
            if partition.leader.is_some_and(|leader| live.contains_key(&leader)) && missing.peek().is_some() {
                lagging.extend(missing);
                names.push(&partition.name);
            }
        }
        let causes = self.lag_causes(names.iter().copied())?;
        let state = format!("not in the ISR of {}{causes}", partition_list(&names));
        none_are("broker", lagging, &state).map_err(|wait| Wait {
            advice: causes.is_empty().then_some(FAILED_REPLICA_ADVICE),
            ..wait.for_partitions()
        })
    }

    /// Returns the reassignments and throttles that delay these partitions, as the end of a sentence.
    pub(super) fn lag_causes<'n>(&self, names: impl IntoIterator<Item = &'n String>) -> Gate<String> {
        let names = BTreeSet::from_iter(names);
        let lagging = self
            .partitions()?
            .iter()
            .filter(|partition| names.contains(&partition.name));
        let moving = lagging.clone().filter(|partition| partition.is_reassigning);
        let moving = moving.map(|partition| &partition.name).collect_vec();
        let mut causes = String::new();
        let removed = select(&self.manifest.removed_brokers, |id| {
            lagging.clone().any(|it| it.replicas.contains(&id))
        });
        if !removed.is_empty() && moving.is_empty() {
            causes += &format!("; reassign the replicas of {}", named("removed broker", &removed));
        }
        if !moving.is_empty() {
            causes += &format!(
                "; a reassignment of {} is in progress (`kafka-reassign-partitions --list`)",
                partition_list(&moving)
            );
        }
        let health = self.health()?;
        if lagging.clone().any(|it| health.is_reassignment_stuck(it)) {
            causes +=
                "; if it remains, submit it again with --additional, and with only live brokers as replicas";
        }
        if let Some(rate) = lagging.filter_map(|partition| partition.throttle).min() {
            causes += &format!(
                "; replication is throttled to {} bytes/s, so wait, or raise the brokers' \
                 leader.replication.throttled.rate and follower.replication.throttled.rate",
                grouped(rate)
            );
        }
        Ok(causes)
    }

    /// Returns the partitions without a live leader, except for those that were lost with a removed broker.
    pub(super) fn leaderless(&self) -> Gate<Vec<&'a String>> {
        let live = &self.health()?.brokers;
        let is_lost = |partition: &&PartitionHealth| {
            let candidates = if partition.isr.is_empty() {
                &partition.replicas
            } else {
                &partition.isr
            };
            candidates
                .iter()
                .all(|id| self.manifest.removed_brokers.contains(id))
        };
        let partitions = self.partitions()?.iter().filter(|partition| !is_lost(partition));
        let leaderless =
            partitions.filter(|partition| partition.leader.is_none_or(|id| !live.contains_key(&id)));
        Ok(leaderless.map(|partition| &partition.name).collect())
    }

    /// Opens if every partition that had a leader before the outage has one again.
    pub(super) fn have_leaders(&self) -> Gate {
        let mut names = self.leaderless()?;
        if let Some(order) = self.history.order() {
            names.retain(|name| order.leaderless.binary_search(name).is_err());
        }
        no_partitions(&names, |list| format!("no leader for {list}"))
    }

    /// Opens if every partition that had a leader before the outage has one again, and enough in-sync replicas for
    /// `acks=all`, or all that it can have.
    pub(super) fn accept_writes(&self) -> Gate {
        self.have_leaders()?;
        let health = self.health()?;
        let rejects_writes = |partition: &PartitionHealth| {
            let replicas = partition
                .replicas
                .iter()
                .filter(|id| !self.manifest.removed_brokers.contains(id));
            partition.leader.is_some() && health.live_isr(partition) < partition.min_isr.min(replicas.count())
        };
        if self.partitions()?.iter().any(rejects_writes) {
            self.are_in_sync(&Group::Brokers.ids(self.manifest))?;
        }
        Ok(())
    }

    /// Opens if a controller has caught up, and runs the software that it was last started with.
    pub(super) fn is_controller_ready(&self, node: NodeId) -> Gate {
        self.are_listening("controller", &[node])?;
        self.controllers()?;
        let state = self.controller(node);
        require(state.is_some_and(|state| state.is_caught_up), || {
            format!("controller {node} has not caught up with the metadata log")
        })?;
        let Some(is_kraft_bridge) = state.and_then(|state| state.is_kraft_bridge) else {
            return Err(self.missing(&format!("controller {node} does not respond")));
        };
        require(!self.runs_other_software(node), || {
            let software = if is_kraft_bridge {
                "kraft-bridge"
            } else {
                "Apache Kafka"
            };
            format!("controller {node} runs {software}, which is not the program that it was started with")
        })
    }

    /// Returns true if a controller is known to run other software than it was last started with.
    pub(super) fn runs_other_software(&self, node: NodeId) -> bool {
        let launch = self.history.launches.get(&node);
        let expected = launch.is_some_and(|launch| launch.program == Program::KraftBridge);
        self.controller(node).and_then(|state| state.is_kraft_bridge) == Some(!expected)
    }
}
