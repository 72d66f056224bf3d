//! The logs of the replicas, and their recording and comparison.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use itertools::{Itertools, iproduct};
use kraft_bridge_diagnostics::{Code, Severity};
use kraft_bridge_log_dir::listing::ReplicaListing;
use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::{Action, Check, Effect, Goal, Restoration};
use kraft_bridge_protocol::{LeaderEpoch, NodeId, Offset, PartitionId, Timestamp};
use serde_json::json;

use crate::data::live::{LiveCluster, LivePartition, LiveReplica, Retention};
use crate::data::replicas::Retained;
use crate::data::{BrokerRecord, Listing, Restart, judge};
use crate::simulation::Scenario;
use crate::simulation::actions::Violation;
use crate::simulation::cluster::Cluster;
use crate::simulation::driver::Driver;
use crate::simulation::runs::{METHODS, REVERT, migrated};
use crate::{Expected, Verdict};

/// The base offsets of the segments of every log. DeleteRecords has removed the records below [`START`].
const BASES: [i64; 3] = [5, 40, 80];
const START: Offset = Offset(10);
const END: Offset = Offset(100);

/// The files that a broker's logs lack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Damage {
    OldestSegment,
    /// Only in the partitions whose preferred leader is another broker.
    MiddleSegment,
    /// Only in the partitions whose preferred leader is this broker.
    PreferredMiddleSegment,
    /// The checkpoint with the log start offsets, so that deleted records return.
    Checkpoint,
}

/// The damage to the logs, and the guard's records.
#[derive(Clone, Debug, Default)]
pub(in crate::simulation) struct DataModel {
    /// The damage that each start of a broker finds.
    at_start: BTreeMap<NodeId, Damage>,
    /// The damage that each broker has started with.
    current: BTreeMap<NodeId, Damage>,
    records: BTreeMap<NodeId, BrokerRecord>,
}

impl DataModel {
    pub(in crate::simulation) fn boot(&mut self, broker: NodeId) {
        self.current.remove(&broker);
        self.current
            .extend(self.at_start.get(&broker).map(|damage| (broker, *damage)));
    }

    fn start(&self, broker: NodeId) -> Offset {
        match self.current.get(&broker) {
            Some(Damage::OldestSegment) => Offset(BASES[1]),
            Some(Damage::Checkpoint) => Offset(BASES[0]),
            Some(Damage::MiddleSegment | Damage::PreferredMiddleSegment) | None => START,
        }
    }

    fn segments(&self, broker: NodeId, is_preferred: bool) -> ReplicaListing {
        static LISTINGS: LazyLock<[ReplicaListing; 3]> = LazyLock::new(|| {
            [None, Some(BASES[0]), Some(BASES[1])].map(|lost| {
                let bases = BASES.into_iter().filter(|&base| Some(base) != lost);
                let segments = bases.map(|base| json!({"base": base, "bytes": [9, 0], "created": 1}));
                serde_json::from_value(json!({"highWatermark": END, "segments": segments.collect_vec()}))
                    .unwrap()
            })
        });
        let [complete, without_oldest, without_middle] = &*LISTINGS;
        match self.current.get(&broker) {
            Some(Damage::OldestSegment) => without_oldest.clone(),
            Some(Damage::MiddleSegment) if !is_preferred => without_middle.clone(),
            Some(Damage::PreferredMiddleSegment) if is_preferred => without_middle.clone(),
            _ => complete.clone(),
        }
    }
}

impl Cluster {
    pub(super) fn record_replicas(&mut self, expected: Expected<'_>, brokers: &[NodeId]) -> Verdict {
        let restart = Restart {
            brokers,
            listing: &self.listing(brokers),
            records: &self.data.records,
        };
        let outcome = restart.record(&self.live(brokers), &BTreeSet::new(), Timestamp(self.now));
        let (records, findings) = outcome.into_recording();
        let verdict = judge::recording(expected, findings);
        if !verdict.is_blocked() {
            self.data.records.extend(records);
        }
        verdict
    }

    pub(super) fn check_log_starts(&self, expected: Expected<'_>, brokers: &[NodeId]) -> Verdict {
        let restart = Restart {
            brokers,
            listing: &Listing::default(),
            records: &self.data.records,
        };
        let outcome = restart.compare(&self.live(brokers), Timestamp(self.now));
        judge::spreading(expected, outcome.into_changes().spreading)
    }

    pub(super) fn check_damage(&self, expected: Expected<'_>, brokers: &[NodeId]) -> Verdict {
        let restart = Restart {
            brokers,
            listing: &self.listing(brokers),
            records: &self.data.records,
        };
        let outcome = restart.compare(&self.live(brokers), Timestamp(self.now));
        judge::damage(expected, outcome.into_changes())
    }

    pub(super) fn check_replicas(&self, expected: Expected<'_>, brokers: &[NodeId]) -> Verdict {
        let restart = Restart {
            brokers,
            listing: &self.listing(brokers),
            records: &self.data.records,
        };
        let outcome = restart.compare(&self.live(brokers), Timestamp(self.now));
        judge::comparison(expected, &restart, outcome.into_changes(), false)
    }

    /// Deletes the records that have returned, and moves the preferred leaders to the front of their ISRs.
    pub(in crate::simulation) fn restore(&mut self, restoration: &Restoration) {
        for &(_, (broker, offset)) in restoration.log_starts.values().flatten() {
            self.check(offset <= START, Violation::DeletedRecords);
            self.data.current.remove(&broker);
        }
        for partition in &mut self.partitions {
            if let Some(leaders) = restoration.leaders.get(partition.name.trim_end_matches("-0")) {
                partition.isr.sort_by_key(|id| *id != leaders[0].1);
            }
        }
    }

    fn listing(&self, brokers: &[NodeId]) -> Listing {
        let replicas = |broker: &NodeId| {
            let hosted = self
                .partitions
                .iter()
                .filter(|partition| partition.replicas.contains(broker));
            let replicas = hosted.map(|partition| {
                let is_preferred = partition.replicas[0] == *broker;
                (partition.name.clone(), self.data.segments(*broker, is_preferred))
            });
            (*broker, replicas.collect())
        };
        Listing {
            time: String::new(),
            brokers: brokers.iter().map(replicas).collect(),
        }
    }

    /// Returns the responses for the partitions of `brokers`. A broker that is down returns nothing.
    fn live(&self, brokers: &[NodeId]) -> LiveCluster {
        let mut live = LiveCluster {
            brokers: self.sessions.keys().copied().collect(),
            ..LiveCluster::default()
        };
        for partition in &self.partitions {
            if !partition.replicas.iter().any(|id| brokers.contains(id)) {
                continue;
            }
            let key = (partition.name.trim_end_matches("-0").to_owned(), PartitionId(0));
            let state = LivePartition {
                leader: partition.leader,
                leader_epoch: LeaderEpoch(1),
                replicas: partition.replicas.clone(),
                isr: partition.isr.clone(),
            };
            live.partitions.insert(key.clone(), Ok(state));
            live.retention.insert(key.0.clone(), Ok(Retention::default()));
            for &broker in partition.replicas.iter().filter(|&&id| self.is_serving(id)) {
                let replica = LiveReplica {
                    start: self.data.start(broker),
                    end: END,
                    bytes: None,
                };
                live.replicas
                    .entry(broker)
                    .or_default()
                    .insert(key.clone(), Ok(replica));
                if partition.leader == Some(broker) {
                    let oldest = Retained {
                        offset: replica.start,
                        timestamp: Timestamp(0),
                    };
                    live.retained.insert(key.clone(), Ok(oldest));
                    live.log_start_offsets.insert(key.clone(), Ok(replica.start));
                    live.high_watermarks.insert(key.clone(), Ok(END));
                    live.epoch_end_offsets.insert(key.clone(), Ok(END));
                }
            }
        }
        live
    }
}

/// Returns a driver before a migration, a rollback and a revert of each method.
fn runs() -> impl Iterator<Item = (Driver, Method, Goal)> {
    iproduct!(METHODS, [Goal::Migrate, Goal::RollBack, REVERT]).map(|(method, goal)| {
        let mut driver = Driver::standard(method);
        if goal != Goal::Migrate {
            driver.answer = goal == REVERT;
            driver.run(Goal::Migrate).unwrap();
        }
        (driver, method, goal)
    })
}

/// Returns the recordings, stops and comparisons of broker 1.
fn events(driver: &Driver) -> String {
    let event = |effect: &Effect| {
        let (name, brokers) = match effect {
            Effect::Check(Check::RecordReplicas(brokers)) => ("record", brokers),
            Effect::Execute(Action::Stop(brokers)) => ("stop", brokers),
            Effect::Check(Check::Replicas(brokers)) => ("compare", brokers),
            _ => return None,
        };
        brokers.contains(&NodeId(1)).then_some(name)
    };
    driver.effects.iter().filter_map(event).dedup().join(" ")
}

#[test]
fn every_stop_is_between_a_record_and_a_comparison() {
    for method in METHODS {
        let mut reverted = migrated(&Scenario::standard(method));
        reverted.assert_reaches(REVERT);
        let mut rolled_back = Driver::standard(method);
        rolled_back.answer = false;
        rolled_back.complete(Goal::RollBack).unwrap();

        assert!(rolled_back.transcript().ends_with("CheckData"));
        for events in [&reverted, &rolled_back].map(events) {
            assert_eq!(events.replace("record stop compare", "").trim(), "", "{events}");
        }
    }
}

#[test]
fn failed_comparison_is_repeated_with_the_same_record() {
    let mut driver = Driver::standard(Method::Online);
    driver
        .cluster
        .data
        .at_start
        .insert(NodeId(1), Damage::MiddleSegment);
    driver.fail(Goal::Migrate);
    assert_eq!(driver.position().unchecked, [NodeId(1)]);
    driver.effects.clear();

    driver.fail(Goal::Migrate);
    assert_eq!(driver.transcript(), "");

    driver.assert_reaches(Goal::RollBack);
    assert_eq!(events(&driver), "compare stop compare");
}

#[test]
fn loss_that_cannot_spread_ends_only_a_migration() {
    for (mut driver, method, goal) in runs() {
        driver
            .cluster
            .data
            .at_start
            .insert(NodeId(2), Damage::MiddleSegment);

        let severity = if goal == Goal::Migrate {
            driver.fail(goal);
            Severity::Blocker
        } else {
            driver.assert_reaches(goal);
            Severity::Warning
        };

        let reported = &driver.guards.reported;
        assert!(
            reported.contains(&(Code::SegmentLost, severity)),
            "{method} {goal:?}: {reported:?}"
        );
        assert!(driver.cluster.is_listening(NodeId(2)));
    }
}

#[test]
fn loss_that_an_election_would_expose_stops_the_broker() {
    let mut driver = Driver::standard(Method::Online);
    let damage = &mut driver.cluster.data.at_start;
    damage.insert(NodeId(2), Damage::PreferredMiddleSegment);

    driver.fail(Goal::Migrate);

    assert!(
        driver
            .guards
            .reported
            .contains(&(Code::SegmentLost, Severity::Blocker))
    );
    assert!(!driver.cluster.is_listening(NodeId(2)));
    driver.cluster.data.at_start.clear();
    driver.assert_reaches(Goal::Migrate);
}

#[test]
fn restoration_is_journaled_before_it_runs_and_survives_a_kill() {
    let is_restoration = |effect: &Effect| matches!(effect, Effect::Execute(Action::Restore(_)));
    for (mut driver, method, goal) in runs() {
        driver.cluster.data.at_start.insert(NodeId(2), Damage::Checkpoint);
        driver.kill_before = Some(
            |effect| matches!(effect, Effect::Execute(Action::Restore(restoration)) if !restoration.log_starts.is_empty()),
        );

        assert_eq!(driver.run(goal), Ok(None), "{method} {goal:?}");

        let entry = json!(driver.journal.last());
        assert_eq!(
            entry["action"]["restore"]["logStarts"]["topic3"],
            json!([[0, [2, START]]])
        );
        assert!(driver.cluster.data.start(NodeId(2)) < START);
        driver.effects.clear();

        driver.assert_reaches(goal);

        assert!(driver.effects.iter().any(is_restoration));
        assert_eq!(driver.cluster.data.start(NodeId(2)), START);
    }
}

#[test]
fn preferred_leaders_return_after_each_rolling_restart() {
    let driver = migrated(&Scenario::standard(Method::Online));
    for partition in &driver.cluster.partitions {
        assert_eq!(partition.leader, Some(partition.replicas[0]));
    }
}

#[test]
fn spreading_loss_stops_the_broker_in_every_goal() {
    for (mut driver, method, goal) in runs() {
        driver
            .cluster
            .data
            .at_start
            .insert(NodeId(2), Damage::OldestSegment);
        for _ in 0..2 {
            let ending = format!("{:?}", driver.finish(goal));
            assert!(
                ending.contains("the stop of broker 2;"),
                "{method:?} {goal:?}: {ending}"
            );
            assert!(!driver.cluster.is_listening(NodeId(2)));
            assert!(!driver.position().unchecked.contains(&NodeId(2)));
        }
        driver.cluster.data.at_start.clear();
        driver.assert_reaches(goal);
    }
}

#[test]
fn spreading_loss_is_found_before_the_broker_has_caught_up() {
    let mut driver = Driver::standard(Method::Online);
    driver
        .cluster
        .data
        .at_start
        .insert(NodeId(2), Damage::OldestSegment);
    driver.fail(Goal::Migrate);
    let last = driver.effects.iter().rfind(|it| matches!(it, Effect::Check(_)));
    assert!(matches!(last, Some(Effect::Check(Check::LogStarts(_)))));
}
