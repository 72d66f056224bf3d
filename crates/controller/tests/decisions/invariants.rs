//! Property tests: partition invariants hold for any sequence of requests.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kraft_bridge_controller::ControllerSettings;
use kraft_bridge_metadata::image::{MetadataImage, Partition};
use kraft_bridge_protocol::rpc::{AnyRequest, DeletableTopic, DeleteTopicsRequest};
use kraft_bridge_protocol::{LeaderEpoch, NodeId, PartitionEpoch, PartitionId, Uuid};
use proptest::prelude::*;

use crate::fixture::{CLUSTER, ControllerFixture, LEVEL, NEWEST, configured, registration, topic};
use crate::migration::{zk_registration, zk_topic};

const BROKERS: i32 = 4;

#[derive(Clone, Debug)]
enum Event {
    Restart {
        id: i32,
        clean: bool,
        /// Restarts in ZooKeeper mode, if the cluster is migrating.
        zk_mode: bool,
    },
    Heartbeat {
        id: i32,
        fence: bool,
        stop: bool,
    },
    Create {
        name: u8,
        replicas: Vec<i32>,
        unclean: bool,
    },
    Delete(u8),
    Isr {
        name: u8,
        leader: i32,
        isr: Vec<i32>,
    },
    Reassign {
        name: u8,
        replicas: Option<Vec<i32>>,
    },
    Wait(u8),
}

fn some_brokers() -> impl Strategy<Value = Vec<i32>> + Clone {
    let brokers = Just((1..=BROKERS).collect::<Vec<i32>>()).prop_shuffle();
    (brokers, 1..=3usize).prop_map(|(ids, count)| ids[..count].to_vec())
}

/// Generates topics in ZooKeeper as `(replicas, ISR size, has leader)`.
fn zk_topics() -> impl Strategy<Value = Vec<(Vec<i32>, usize, bool)>> {
    prop::collection::vec((some_brokers(), 1..=3usize, any::<bool>()), 0..3)
}

fn events() -> impl Strategy<Value = Vec<Event>> {
    let broker = 1..=BROKERS;
    let some = some_brokers();
    let event = prop_oneof![
        2 => (broker.clone(), any::<bool>(), any::<bool>())
            .prop_map(|(id, clean, zk_mode)| Event::Restart { id, clean, zk_mode }),
        8 => (broker.clone(), prop::bool::weighted(0.1), prop::bool::weighted(0.1))
            .prop_map(|(id, fence, stop)| Event::Heartbeat { id, fence, stop }),
        2 => (0u8..3, some.clone(), any::<bool>())
            .prop_map(|(name, replicas, unclean)| Event::Create { name, replicas, unclean }),
        1 => (0u8..3).prop_map(Event::Delete),
        4 => (0u8..3, broker, some.clone()).prop_map(|(name, leader, isr)| Event::Isr { name, leader, isr }),
        2 => (0u8..3, prop::option::of(some)).prop_map(|(name, replicas)| Event::Reassign { name, replicas }),
        2 => (0u8..6).prop_map(Event::Wait),
    ];
    prop::collection::vec(event, 1..80)
}

fn play(fixture: &mut ControllerFixture, event: Event, incarnation: &mut u128) {
    let name = |name: u8| format!("topic-{name}");
    match event {
        Event::Restart { id, clean, zk_mode } => {
            *incarnation += 1;
            let is_migrating = fixture.replica.features.migration_state.is_some();
            let mut request = if zk_mode && is_migrating {
                zk_registration(id, *incarnation)
            } else {
                registration(id, *incarnation)
            };
            if let Some(known) = fixture.replica.brokers.get(&NodeId(id)).filter(|_| clean) {
                request.previous_broker_epoch = known.broker_epoch;
            }
            // This may fail if the previous incarnation still has a session.
            fixture.register(request).ok();
        }
        Event::Heartbeat { id, fence, stop } => {
            if fixture.replica.brokers.contains_key(&NodeId(id)) {
                let epoch = fixture.epoch(id);
                fixture.heartbeat(id, epoch, |heartbeat| {
                    (heartbeat.want_fence, heartbeat.want_shut_down) = (fence, stop)
                });
            }
        }
        Event::Create {
            name: number,
            replicas,
            unclean,
        } => {
            let new_topic = topic(&name(number), &[&replicas]);
            fixture.create(configured(
                new_topic,
                "unclean.leader.election.enable",
                &unclean.to_string(),
            ));
        }
        Event::Delete(number) => {
            let request = DeleteTopicsRequest {
                topics: vec![DeletableTopic {
                    name: Some(name(number)),
                    ..Default::default()
                }],
                ..Default::default()
            };
            fixture.send(AnyRequest::DeleteTopics(request));
        }
        Event::Isr {
            name: number,
            leader,
            isr,
        } => {
            let name = name(number);
            if fixture.replica.topics.get(&name).is_some()
                && fixture.replica.brokers.contains_key(&NodeId(leader))
            {
                fixture.alter(&name, leader, &isr, |_| {});
            }
        }
        Event::Reassign {
            name: number,
            replicas,
        } => {
            fixture.reassign(&name(number), replicas.as_deref());
        }
        Event::Wait(seconds) => fixture.wait(Duration::from_secs(seconds.into())),
    }
}

/// Checks the invariants of one partition.
fn check(image: &MetadataImage, partition: &Partition) -> Result<(), TestCaseError> {
    let distinct: BTreeSet<_> = partition.replicas.iter().collect();
    prop_assert_eq!(distinct.len(), partition.replicas.len());
    prop_assert!(
        partition.isr.iter().all(|id| partition.replicas.contains(id)),
        "{:?}",
        partition
    );
    prop_assert!(partition.directories.is_empty() || partition.directories.len() == partition.replicas.len());
    if let Some(leader) = partition.leader {
        let broker = &image.brokers[&leader];
        prop_assert!(!broker.fenced, "a fenced broker is the leader: {:?}", partition);
        prop_assert!(partition.isr.contains(&leader), "{:?}", partition);
    }
    let is_fenced = |id: &NodeId| image.brokers.get(id).is_none_or(|broker| broker.fenced);
    let listed = partition.isr.iter().filter(|id| is_fenced(id)).count();
    // A fenced broker stays in the ISR only as its last member: without ELR, or after a cancelled
    // reassignment.
    prop_assert!(
        listed == 0 || (partition.leader.is_none() && partition.isr.len() == 1),
        "{:?}",
        partition
    );
    let eligible = partition.eligible_leader_replicas();
    prop_assert!(
        eligible
            .iter()
            .all(|id| partition.replicas.contains(id) && !partition.isr.contains(id))
    );
    if let Some(lists) = &partition.reassignment {
        prop_assert!(
            lists
                .adding
                .iter()
                .chain(&*lists.removing)
                .all(|id| partition.replicas.contains(id))
        );
    }
    Ok(())
}

type Epochs = BTreeMap<(Uuid, PartitionId), (LeaderEpoch, PartitionEpoch, Option<NodeId>, Vec<NodeId>)>;

fn epochs(image: &MetadataImage) -> Epochs {
    let topics = image.topics.iter();
    let all = topics.flat_map(|(_, topic)| {
        topic.partitions.iter().map(move |(number, partition)| {
            let state = (
                partition.leader_epoch,
                partition.partition_epoch,
                partition.leader,
                partition.isr.to_vec(),
            );
            ((topic.id, *number), state)
        })
    });
    all.collect()
}

/// Checks that epochs are monotonic and that a leader change bumps the leader epoch. With ZooKeeper-mode
/// brokers, so must an ISR shrink.
fn check_epochs(before: &Epochs, after: &Epochs, with_zk_brokers: bool) -> Result<(), TestCaseError> {
    for (key, (leader_epoch, partition_epoch, leader, isr)) in after {
        let Some((old_leader_epoch, old_partition_epoch, old_leader, old_isr)) = before.get(key) else {
            continue;
        };
        let shrinks = old_isr.iter().any(|id| !isr.contains(id));
        prop_assert!(!(with_zk_brokers && shrinks) || leader_epoch > old_leader_epoch);
        prop_assert!(leader_epoch >= old_leader_epoch && partition_epoch >= old_partition_epoch);
        prop_assert!(leader == old_leader || leader_epoch > old_leader_epoch);
    }
    Ok(())
}

fn check_history(mut fixture: ControllerFixture, events: Vec<Event>) -> Result<(), TestCaseError> {
    let has_zk_brokers = |fixture: &ControllerFixture| {
        let mut brokers = fixture.replica.brokers.values();
        brokers.any(|broker| broker.is_migrating_zk_broker)
    };
    let mut incarnation = 1;
    check_all(&fixture.replica)?;
    for event in events {
        let (before, had_zk_brokers) = (epochs(&fixture.replica), has_zk_brokers(&fixture));
        play(&mut fixture, event, &mut incarnation);
        let with_zk_brokers = had_zk_brokers && has_zk_brokers(&fixture);
        check_epochs(&before, &epochs(&fixture.replica), with_zk_brokers)?;
        check_all(&fixture.replica)?;
    }
    Ok(())
}

fn check_all(image: &MetadataImage) -> Result<(), TestCaseError> {
    let topics = image.topics.iter();
    let mut partitions = topics.flat_map(|(_, topic)| topic.partitions.values());
    partitions.try_for_each(|partition| check(image, partition))
}

proptest! {
    #[test]
    fn partition_invariants_hold(events in events(), elr: bool) {
        let mut features = vec![("metadata.version", if elr { NEWEST } else { LEVEL })];
        features.extend(elr.then_some(("eligible.leader.replicas.version", 1)));
        check_history(ControllerFixture::with(ControllerSettings::new(NodeId(3000), CLUSTER), &features, &[1, 2, 3]), events)?;
    }

    #[test]
    fn partition_invariants_hold_during_migration(
        gone in prop::collection::btree_set(1..=3i32, 0..3),
        copies in zk_topics(),
        events in events(),
    ) {
        let mut fixture = ControllerFixture::pre_migration(&[1, 2, 3]);
        gone.into_iter().for_each(|id| fixture.fence(id));
        let records = copies.into_iter().enumerate().flat_map(|(number, (replicas, in_sync, leads))| {
            let isr = &replicas[..in_sync.min(replicas.len())];
            zk_topic(&format!("topic-{number}"), &replicas, isr, leads.then_some(isr[0]))
        });
        fixture.copy(records).unwrap();
        check_history(fixture, events)?;
    }
}
