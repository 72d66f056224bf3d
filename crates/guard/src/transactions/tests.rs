use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_health::{BrokerLogs, PartitionHealth, ReplicaLog, Transaction};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_plan::restart::RestartPoint::{
    self, OfflineStart, OfflineStop, RevertStart, RevertStop, Rolling, UndoStart,
};
use kraft_bridge_plan::sequencer::Goal;
use kraft_bridge_plan::sequencer::testing::manifest;
use kraft_bridge_plan::{Manifest, Method};
use kraft_bridge_protocol::{NodeId, Offset, ProducerId};

use super::judge::RestartAssessment;
use super::*;
use crate::verdict::tests::Run;

const COORDINATOR: &str = "__transaction_state-0";
const PRODUCER: ProducerId = ProducerId(7);

/// Three stopped brokers.
struct Fixture {
    manifest: Manifest,
    partitions: BTreeMap<String, PartitionHealth>,
    logs: BTreeMap<NodeId, BrokerLogs>,
}

impl Fixture {
    /// Creates partitions from their names, replicas and ISRs.
    fn new(partitions: &[(&str, &[i32], &[i32])]) -> Fixture {
        let ids = |ids: &[i32]| ids.iter().copied().map(NodeId).collect();
        let mut fixture = Fixture {
            manifest: manifest(Method::Offline, 3, &[3000]),
            partitions: BTreeMap::new(),
            logs: BTreeMap::new(),
        };
        fixture.manifest.release = Release::V4_4;
        for &(name, replicas, isr) in partitions {
            let partition = PartitionHealth {
                name: name.to_owned(),
                replicas: ids(replicas),
                isr: ids(isr),
                leader: None,
                min_isr: 1,
                allows_unclean_election: name.starts_with("unclean"),
                ..PartitionHealth::default()
            };
            fixture.partitions.insert(name.to_owned(), partition);
            for &broker in replicas {
                fixture.replica(broker, name);
            }
        }
        fixture
    }

    fn broker(&mut self, id: i32) -> &mut BrokerLogs {
        self.logs.entry(NodeId(id)).or_default()
    }

    fn replica(&mut self, broker: i32, name: &str) -> &mut ReplicaLog {
        self.broker(broker).replicas.entry(name.to_owned()).or_default()
    }

    /// Begins a transaction in `partition`, in the coordinator's replica on `broker`.
    fn begin(&mut self, broker: i32, partition: &str) -> &mut Transaction {
        let transactions = &mut self.replica(broker, COORDINATOR).transactions;
        let transaction = transactions.entry("writer".to_owned()).or_default();
        transaction.producer_id = PRODUCER;
        transaction.pending.insert(partition.to_owned());
        transaction.used.insert(partition.to_owned());
        transaction
    }

    /// Returns the batches, and then the distinct codes.
    fn assess(&self, point: RestartPoint) -> String {
        let check = RestartCheck {
            manifest: &self.manifest,
            release: self.manifest.release,
            partitions: &self.partitions,
            logs: &self.logs,
        };
        let RestartAssessment { findings, order } = check.assess(point);
        let batches = order.iter().flatten().map(|batch| itertools::join(batch, " "));
        let codes: BTreeSet<String> = findings.iter().map(|finding| finding.code.to_string()).collect();
        itertools::join(batches.chain(codes), "|")
    }
}

#[test]
fn coordinator_starts_after_the_partitions_of_its_transactions() {
    let mut cluster = Fixture::new(&[(COORDINATOR, &[1], &[1]), ("a-0", &[2], &[2])]);
    assert_eq!(cluster.assess(OfflineStart), "");
    cluster.begin(1, "a-0");
    cluster.begin(1, "deleted-0");
    assert_eq!(cluster.assess(OfflineStop), "");
    assert_eq!(cluster.assess(OfflineStart), "2 3|1");
    assert_eq!(cluster.assess(UndoStart), "2 3|1");
    assert_eq!(cluster.assess(RevertStart), "1 2 3");

    cluster.manifest = manifest(Method::Offline, 3, &[1]);
    assert_eq!(cluster.assess(OfflineStop), "transaction-in-progress");
    assert_eq!(cluster.assess(OfflineStart), "transaction-in-progress");
    cluster.manifest.release = Release::V4_2;
    assert_eq!(cluster.assess(OfflineStop) + &cluster.assess(OfflineStart), "");
}

#[test]
fn replicated_transaction_blocks_outages_but_no_rolling_restart() {
    let mut cluster = Fixture::new(&[(COORDINATOR, &[1, 2], &[1, 2]), ("a-0", &[1, 2], &[1, 2])]);
    cluster.begin(1, "a-0");
    cluster.begin(2, "a-0");
    assert_eq!(cluster.assess(OfflineStop), "transaction-in-progress");
    assert_eq!(cluster.assess(Rolling) + &cluster.assess(RevertStop), "");
    cluster.broker(1).is_running = true;
    assert_eq!(cluster.assess(RevertStop), "revert-transaction-in-progress");
}

#[test]
fn single_replica_blocks_a_rolling_restart_until_the_producer_is_idle() {
    let mut cluster = Fixture::new(&[(COORDINATOR, &[1], &[1]), ("a-0", &[2], &[2])]);
    for (is_active, expected) in [
        (true, "transaction-in-progress"),
        (false, "transactional-producer-idle"),
    ] {
        let transaction = cluster.begin(1, "a-0");
        (transaction.pending, transaction.is_active) = (BTreeSet::new(), is_active);
        assert_eq!(cluster.assess(Rolling), expected);
    }
}

#[test]
fn replicas_take_priority_over_transactions() {
    let mut cluster = Fixture::new(&[
        (COORDINATOR, &[1], &[1]),
        ("a-0", &[2], &[2]),
        ("unclean-0", &[1, 2], &[1]),
    ]);
    cluster.begin(1, "a-0");
    assert_eq!(cluster.assess(OfflineStop), "transaction-in-progress");
    assert_eq!(cluster.assess(OfflineStart), "transaction-in-progress");
    assert_eq!(cluster.assess(UndoStart), "1 3|2|revert-transaction-in-progress");
}

#[test]
fn open_transaction_hangs_unless_an_eligible_coordinator_has_it() {
    let mut cluster = Fixture::new(&[(COORDINATOR, &[1, 2], &[1]), ("a-0", &[1], &[1])]);
    cluster.replica(1, "a-0").open.insert(PRODUCER, Offset(5));
    cluster.begin(2, "a-0");
    assert_eq!(cluster.assess(OfflineStart), "hanging-transaction");
    assert_eq!(cluster.assess(RevertStart), "1 2 3|revert-hanging-transaction");
    cluster.begin(1, "a-0");
    assert_eq!(cluster.assess(OfflineStart), "");
}

#[test]
fn incomplete_replicas_start_after_a_complete_one() {
    let mut cluster = Fixture::new(&[("unclean-0", &[2, 3], &[3]), ("a-0", &[1, 2], &[1, 2])]);
    cluster.broker(1).replicas.clear();
    assert_eq!(cluster.assess(RevertStop), "");
    assert_eq!(cluster.assess(UndoStart), "3|2|1");

    cluster.manifest = manifest(Method::Offline, 3, &[1, 2, 3]);
    assert_eq!(cluster.assess(RevertStart), "3|2|1");
    assert!(cluster.assess(UndoStart).ends_with("revert-no-start-order"));
}

#[test]
fn revert_without_a_safe_order_is_blocked_before_the_outage() {
    let cycle = Fixture::new(&[("unclean-0", &[1, 2], &[1]), ("unclean-1", &[1, 2], &[2])]);
    assert_eq!(cycle.assess(RevertStop), "revert-no-start-order");

    let mut lost_leader = Fixture::new(&[("a-0", &[1, 2], &[1])]);
    lost_leader.broker(1).replicas.clear();
    assert_eq!(lost_leader.assess(RevertStop), "revert-no-start-order");
    lost_leader.broker(2).replicas.clear();
    assert_eq!(lost_leader.assess(RevertStop), "");
}

#[test]
fn unreadable_transactions_block_until_accepted() {
    let error = anyhow::anyhow!("connection refused").context("cannot read the partitions");
    let mut run = Run::new(Method::Online);
    let verdict = unknown(run.expected(Goal::Migrate), Rolling, &error);
    assert!(verdict.is_blocked());
    assert!(verdict.findings[0].1[0].problem.contains("connection refused"));

    run.manifest
        .accepted
        .push("transactions-not-checked".parse().unwrap());

    assert!(!unknown(run.expected(Goal::Migrate), Rolling, &error).is_blocked());
}
