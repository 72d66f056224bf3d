//! Whatever happens to a cluster and to the requests, its brokers end up in step.

use std::collections::BTreeMap;

use kraft_bridge_protocol::NodeId;
use proptest::collection::vec;
use proptest::prelude::*;

use super::cluster::Cluster;
use crate::online::control_requests::{Errand, LegacyBrokers, Outcome};
use crate::testing::LegacyBroker;

/// In ZooKeeper mode; one more is in KRaft mode.
const BROKERS: [i32; 3] = [1, 2, 3];
const IN_KRAFT_MODE: i32 = 4;
const TOPICS: [&str; 3] = ["audit", "orders", "payments"];
/// So often a broker is told something before nothing is left to tell: everything at most, and once more what has changed.
const ROUNDS_MAX: usize = 3;
/// Some faults take a history that is one of some hundred.
const CASES: u32 = 2000;

/// What happens to the cluster, or to requests.
#[derive(Clone, Debug)]
pub(super) enum Step {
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
    Tell,
    /// So many requests of an errand arrive; the answer to the last is lost, or not.
    Deliver {
        broker: usize,
        requests: usize,
        is_answered: bool,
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
        5 => Just(Step::Tell),
        8 => (broker, 0..6usize, any::<bool>())
            .prop_map(|(broker, requests, is_answered)| Step::Deliver { broker, requests, is_answered }),
    ]
}

/// A cluster with all that happened to it.
pub(super) struct History {
    pub(super) cluster: Cluster,
    told: LegacyBrokers,
    pub(super) brokers: BTreeMap<NodeId, LegacyBroker>,
    under_way: BTreeMap<NodeId, Errand>,
}

/// Two brokers in a row.
fn replicas(first: usize) -> [i32; 2] {
    let all = [1, 2, 3, IN_KRAFT_MODE];
    [all[first % 4], all[(first + 1) % 4]]
}

impl History {
    /// Takes the steps, and then lets every broker hear what it has not yet.
    pub(super) fn of(steps: &[Step]) -> History {
        let mut history = History::new();
        for step in steps {
            history.take(step);
        }
        history.settle();
        history
    }

    fn new() -> History {
        let mut cluster = Cluster::of(BROKERS);
        cluster.register(IN_KRAFT_MODE, false);
        let broker = |id| (NodeId(id), LegacyBroker::new(NodeId(id), cluster.epoch(id)));
        History {
            told: LegacyBrokers::new("INSIDE".to_owned()),
            brokers: BROKERS.map(broker).into(),
            under_way: BTreeMap::new(),
            cluster,
        }
    }

    fn has(&self, topic: usize, partition: i32) -> bool {
        let topic = self.cluster.image.topics.get(TOPICS[topic]);
        topic.is_some_and(|topic| topic.partitions.keys().any(|id| id.0 == partition))
    }

    fn take(&mut self, step: &Step) {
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
                let partitions = &self.cluster.image.topics.get(topic).unwrap().partitions;
                let (_, of) = partitions.iter().find(|(id, _)| id.0 == partition).unwrap();
                let mut replicas = of.replicas.to_vec();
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
                self.brokers.get_mut(&NodeId(id)).unwrap().restart(epoch);
            }
            Step::Claim => self.cluster.claim(),
            Step::Tell => self.tell(),
            Step::Deliver {
                broker,
                requests,
                is_answered,
            } => {
                self.deliver(NodeId(BROKERS[broker]), requests, is_answered);
            }
            // There is no such topic or partition, or there is one already.
            _ => {}
        }
    }

    fn tell(&mut self) {
        self.told.tell(self.cluster.claimed());
        self.send();
    }

    fn send(&mut self) {
        let errands = self.told.due().into_iter().map(|errand| (errand.broker, errand));
        self.under_way.extend(errands);
    }

    fn deliver(&mut self, id: NodeId, requests: usize, is_answered: bool) {
        let Some(errand) = self.under_way.remove(&id) else {
            return;
        };
        let broker = self.brokers.get_mut(&id).unwrap();
        let arrived = errand.requests.iter().take(requests);
        let errors = arrived.filter_map(|request| broker.take(request)).count();
        let is_done = is_answered && errors == 0 && requests >= errand.requests.len();
        let outcome = if is_done {
            Outcome::Done
        } else {
            Outcome::Uncertain
        };
        self.told.answered(id, errand.id, outcome);
        self.send();
    }

    /// Every broker is there, and nothing is lost any more.
    fn settle(&mut self) {
        for broker in BROKERS {
            self.cluster.unfence(broker);
        }
        self.tell();
        for _ in 0..ROUNDS_MAX {
            for broker in BROKERS {
                self.deliver(NodeId(broker), usize::MAX, true);
            }
        }
        assert!(self.under_way.is_empty(), "not told yet: {:?}", self.under_way);
    }
}

/// What can happen.
pub(super) fn any_steps() -> impl Strategy<Value = Vec<Step>> {
    vec(any_step(), 0..60)
}

#[test]
fn a_broker_forgets_all_of_a_topic_whose_name_was_given_away_twice() {
    let create = |partitions| Step::Create {
        topic: 0,
        partitions,
        first: 0,
    };
    let deliver = Step::Deliver {
        broker: 0,
        requests: 3,
        is_answered: true,
    };
    let delete = || Step::Delete { topic: 0 };
    let steps = [
        create(3),
        Step::Tell,
        delete(),
        create(1),
        Step::Tell,
        deliver,
        delete(),
        create(1),
        Step::Fence { broker: 0 },
        Step::Tell,
    ];
    let history = History::of(&steps);
    for broker in history.brokers.values() {
        assert_eq!(broker.is_in_step(&history.cluster.image), Ok(()));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(CASES))]
    #[test]
    fn brokers_end_up_in_step_whatever_is_changed_restarted_and_lost(steps in any_steps()) {
        let history = History::of(&steps);
        for broker in history.brokers.values() {
            assert_eq!(broker.is_in_step(&history.cluster.image), Ok(()));
        }
    }
}
