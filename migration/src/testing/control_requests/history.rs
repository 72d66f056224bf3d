//! Sequences of metadata changes, broker restarts and lost requests.

use std::collections::BTreeMap;

use kraft_bridge_protocol::NodeId;
use proptest::collection::vec;
use proptest::prelude::*;

use super::cluster::Cluster;
use crate::online::control_requests::{BatchOutcome, ControlRequestBatch, LegacyBrokers};
use crate::testing::LegacyBroker;

/// The ZooKeeper-mode brokers. One more broker is in KRaft mode.
const BROKERS: [i32; 3] = [1, 2, 3];
const IN_KRAFT_MODE: i32 = 4;
const TOPICS: [&str; 3] = ["audit", "orders", "payments"];
/// Maximum number of batches until a broker is in sync: a full update and an incremental one.
const ROUNDS_MAX: usize = 3;

/// A change to the cluster or a delivery of requests.
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "`History::apply` defines each step")]
pub enum Step {
    Create {
        topic: usize,
        partitions: usize,
        first: usize,
    },
    Delete {
        topic: usize,
    },
    Elect {
        topic: usize,
        partition: i32,
        first: usize,
    },
    Reassign {
        topic: usize,
        partition: i32,
        first: usize,
    },
    Fence {
        broker: usize,
    },
    Unfence {
        broker: usize,
    },
    Restart {
        broker: usize,
    },
    Claim,
    Publish,
    /// Delivers the first `requests` requests of a batch. The last response may be lost.
    Deliver {
        broker: usize,
        requests: usize,
        has_response: bool,
    },
}

fn any_step() -> impl Strategy<Value = Step> {
    let (topic, broker, first) = (0..TOPICS.len(), 0..BROKERS.len(), 0..4usize);
    let partition = 0..3i32;
    prop_oneof![
        3 => (topic.clone(), 1..4usize, first.clone())
            .prop_map(|(topic, partitions, first)| Step::Create { topic, partitions, first }),
        2 => topic.clone().prop_map(|topic| Step::Delete { topic }),
        2 => (topic.clone(), partition.clone(), first.clone())
            .prop_map(|(topic, partition, first)| Step::Elect { topic, partition, first }),
        2 => (topic, partition, first)
            .prop_map(|(topic, partition, first)| Step::Reassign { topic, partition, first }),
        1 => broker.clone().prop_map(|broker| Step::Fence { broker }),
        2 => broker.clone().prop_map(|broker| Step::Unfence { broker }),
        1 => broker.clone().prop_map(|broker| Step::Restart { broker }),
        1 => Just(Step::Claim),
        5 => Just(Step::Publish),
        8 => (broker, 0..6usize, any::<bool>())
            .prop_map(|(broker, requests, has_response)| Step::Deliver { broker, requests, has_response }),
    ]
}

/// A cluster and its brokers after a sequence of steps.
pub struct History {
    /// The cluster after the last step.
    pub cluster: Cluster,
    tracker: LegacyBrokers,
    /// The ZooKeeper-mode brokers.
    pub brokers: BTreeMap<NodeId, LegacyBroker>,
    in_flight: BTreeMap<NodeId, ControlRequestBatch>,
}

/// Returns two consecutive broker ids.
fn replicas(first: usize) -> [i32; 2] {
    let all = [1, 2, 3, IN_KRAFT_MODE];
    [all[first % 4], all[(first + 1) % 4]]
}

impl History {
    /// Applies the steps, then delivers requests until every broker is in sync.
    pub fn run(steps: &[Step]) -> History {
        let mut history = History::new();
        for step in steps {
            history.apply(step);
        }
        history.settle();
        history
    }

    fn new() -> History {
        let mut cluster = Cluster::new(BROKERS);
        cluster.register(IN_KRAFT_MODE, false);
        let broker = |id| (NodeId(id), LegacyBroker::new(NodeId(id), cluster.epoch(id)));
        History {
            tracker: LegacyBrokers::new("INSIDE".to_owned()),
            brokers: BROKERS.map(broker).into(),
            in_flight: BTreeMap::new(),
            cluster,
        }
    }

    fn has(&self, topic: usize, partition: i32) -> bool {
        let topic = self.cluster.image.topics.get(TOPICS[topic]);
        topic.is_some_and(|topic| topic.partitions.keys().any(|id| id.0 == partition))
    }

    fn apply(&mut self, step: &Step) {
        match *step {
            Step::Create {
                topic,
                partitions,
                first,
            } if !self.has(topic, 0) => {
                let lists: Vec<_> = (first..first + partitions).map(replicas).collect();
                let lists: Vec<&[i32]> = lists.iter().map(|list| &list[..]).collect();
                self.cluster.create(TOPICS[topic], &lists);
            }
            Step::Delete { topic } if self.has(topic, 0) => self.cluster.delete(TOPICS[topic]),
            Step::Elect {
                topic,
                partition,
                first,
            } if self.has(topic, partition) => {
                let topic = TOPICS[topic];
                let partitions = &self
                    .cluster
                    .image
                    .topics
                    .get(topic)
                    .expect("the topic exists")
                    .partitions;
                let (_, state) = partitions
                    .iter()
                    .find(|(id, _)| id.0 == partition)
                    .expect("the partition exists");
                let mut replicas = state.replicas.to_vec();
                replicas.rotate_left(first % 2);
                let leader = self.cluster.first_live(&replicas);
                self.cluster.elect(topic, partition, leader.map(|id| id.0));
            }
            Step::Reassign {
                topic,
                partition,
                first,
            } if self.has(topic, partition) => {
                self.cluster.reassign(TOPICS[topic], partition, &replicas(first));
            }
            Step::Fence { broker } => self.cluster.fence(BROKERS[broker]),
            Step::Unfence { broker } => self.cluster.unfence(BROKERS[broker]),
            Step::Restart { broker } => {
                let id = BROKERS[broker];
                self.cluster.register(id, true);
                let epoch = self.cluster.epoch(id);
                self.brokers
                    .get_mut(&NodeId(id))
                    .expect("the broker is known")
                    .restart(epoch);
            }
            Step::Claim => self.cluster.claim(),
            Step::Publish => self.publish(),
            Step::Deliver {
                broker,
                requests,
                has_response,
            } => {
                self.deliver(NodeId(BROKERS[broker]), requests, has_response);
            }
            // The topic or partition does not exist, or exists already.
            _ => {}
        }
    }

    fn publish(&mut self) {
        self.tracker.publish(self.cluster.claimed());
        self.send();
    }

    fn send(&mut self) {
        let batches = self.tracker.poll().into_iter().map(|batch| (batch.broker, batch));
        self.in_flight.extend(batches);
    }

    fn deliver(&mut self, id: NodeId, requests: usize, has_response: bool) {
        let Some(batch) = self.in_flight.remove(&id) else {
            return;
        };
        let broker = self.brokers.get_mut(&id).expect("the broker is known");
        let arrived = batch.requests.iter().take(requests);
        let errors = arrived.filter_map(|request| broker.handle(request)).count();
        let is_done = has_response && errors == 0 && requests >= batch.requests.len();
        let outcome = if is_done {
            BatchOutcome::Done
        } else {
            BatchOutcome::Uncertain
        };
        self.tracker.handle_outcome(id, batch.id, outcome);
        self.send();
    }

    /// Unfences all brokers and delivers all remaining requests.
    fn settle(&mut self) {
        for broker in BROKERS {
            self.cluster.unfence(broker);
        }
        self.publish();
        for _ in 0..ROUNDS_MAX {
            for broker in BROKERS {
                self.deliver(NodeId(broker), usize::MAX, true);
            }
        }
        assert!(self.in_flight.is_empty(), "still in flight: {:?}", self.in_flight);
    }
}

/// Generates a sequence of steps.
pub fn any_steps() -> impl Strategy<Value = Vec<Step>> {
    vec(any_step(), 0..60)
}
