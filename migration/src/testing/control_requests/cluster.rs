//! A test cluster that is modified by replaying metadata records.

use std::sync::Arc;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::{
    BrokerRegistrationChangeRecord, ConfigRecord, ConfigResource, FencingChange, ListenerRecord,
    MetadataRecord, NewLeader, PartitionChangeRecord, PartitionRecord, RegisterBrokerRecord,
    RemoveTopicRecord, TopicRecord, ZkMigrationState, ZkMigrationStateRecord,
};
use kraft_bridge_protocol::{
    BrokerEpoch, Epoch, LeaderEpoch, NodeId, NodeIds, Offset, OffsetAndEpoch, PartitionEpoch, PartitionId,
    Uuid,
};

use crate::online::control_requests::{Claim, ClaimedImage};

/// The quorum epoch.
const EPOCH: Epoch = Epoch(9);

/// A metadata log, and the controller that has claimed ZooKeeper controller leadership for it.
pub struct Cluster {
    /// The image after all records.
    pub image: MetadataImage,
    offset: i64,
    controller_epoch: i32,
    inherited: Arc<MetadataImage>,
}

fn ids(ids: &[i32]) -> NodeIds {
    ids.iter().copied().map(NodeId).collect()
}

impl Cluster {
    /// Creates a cluster with these unfenced ZooKeeper-mode brokers.
    pub(crate) fn new<const N: usize>(brokers: [i32; N]) -> Cluster {
        let mut cluster = Cluster {
            image: MetadataImage::default(),
            offset: 0,
            controller_epoch: 32,
            inherited: Arc::default(),
        };
        for broker in brokers {
            cluster.register(broker, true);
        }
        cluster
    }

    fn write(&mut self, record: impl Into<MetadataRecord>) {
        self.image.replay(record.into()).expect("the record is valid");
        self.offset += 1;
    }

    pub(crate) fn claimed(&self) -> ClaimedImage {
        ClaimedImage {
            image: Arc::new(self.image.clone()),
            end: OffsetAndEpoch {
                epoch: EPOCH,
                offset: Offset(self.offset),
            },
            claim: Claim {
                controller_id: NodeId(3000),
                controller_epoch: self.controller_epoch,
            },
            inherited: Arc::clone(&self.inherited),
        }
    }

    /// Sets the migration state in the log.
    pub fn set_migration_state(&mut self, zk_migration_state: ZkMigrationState) {
        self.write(ZkMigrationStateRecord {
            zk_migration_state,
            ..Default::default()
        });
    }

    /// Simulates a controller failover.
    pub fn change_leader(&mut self) {
        self.inherited = Arc::new(self.image.clone());
        self.claim();
    }

    /// Claims ZooKeeper controller leadership again, with a higher epoch.
    pub(crate) fn claim(&mut self) {
        self.controller_epoch += 1;
    }

    /// Registers a broker with a new epoch and unfences it.
    pub(crate) fn register(&mut self, broker: i32, is_in_zookeeper_mode: bool) {
        self.fence(broker);
        let listener = |name: &str, port| ListenerRecord {
            name: name.to_uppercase(),
            host: format!("{name}-{broker}"),
            port,
            ..Default::default()
        };
        self.write(RegisterBrokerRecord {
            broker_id: NodeId(broker),
            is_migrating_zk_broker: is_in_zookeeper_mode,
            broker_epoch: BrokerEpoch(self.offset),
            end_points: vec![listener("outside", 9093), listener("inside", 9092)],
            fenced: false,
            ..Default::default()
        });
    }

    pub(crate) fn epoch(&self, broker: i32) -> BrokerEpoch {
        self.image.brokers[&NodeId(broker)].broker_epoch
    }

    /// Returns true if the broker is registered and unfenced.
    pub fn is_live(&self, broker: NodeId) -> bool {
        self.image
            .brokers
            .get(&broker)
            .is_some_and(|broker| !broker.fenced)
    }

    /// Fences a live broker and moves its leaderships to other replicas.
    pub(crate) fn fence(&mut self, broker: i32) {
        if !self.is_live(NodeId(broker)) {
            return;
        }
        self.set_fenced(broker, FencingChange::Fence);
        let topics = self.image.topics.iter();
        let led: Vec<_> = topics
            .flat_map(|(name, topic)| {
                let partitions = topic.partitions.iter();
                let led = partitions.filter(|(_, partition)| partition.leader == Some(NodeId(broker)));
                led.map(|(id, partition)| (name.to_owned(), id.0, partition.replicas.to_vec()))
            })
            .collect();
        for (name, partition, replicas) in led {
            self.elect(&name, partition, self.first_live(&replicas).map(|id| id.0));
        }
    }

    pub(crate) fn unfence(&mut self, broker: i32) {
        self.set_fenced(broker, FencingChange::Unfence);
    }

    fn set_fenced(&mut self, broker: i32, fenced: FencingChange) {
        self.write(BrokerRegistrationChangeRecord {
            broker_id: NodeId(broker),
            broker_epoch: self.epoch(broker),
            fenced,
            ..Default::default()
        });
    }

    pub(crate) fn first_live(&self, replicas: &[NodeId]) -> Option<NodeId> {
        replicas.iter().copied().find(|id| self.is_live(*id))
    }

    /// Creates a topic with one partition per replica list.
    pub(crate) fn create(&mut self, name: &str, partitions: &[&[i32]]) {
        let topic_id = Uuid::version_4(u128::from(self.offset.cast_unsigned()).to_be_bytes());
        self.write(TopicRecord {
            name: name.to_owned(),
            topic_id,
            ..Default::default()
        });
        for (partition, replicas) in (0..).zip(partitions) {
            self.write(PartitionRecord {
                partition_id: PartitionId(partition),
                topic_id,
                replicas: ids(replicas),
                isr: ids(replicas),
                leader: self.first_live(&ids(replicas)),
                leader_epoch: LeaderEpoch(0),
                partition_epoch: PartitionEpoch(0),
                ..Default::default()
            });
        }
    }

    fn id(&self, name: &str) -> Uuid {
        self.image.topics.get(name).expect("the topic exists").id
    }

    pub(crate) fn delete(&mut self, name: &str) {
        let topic_id = self.id(name);
        self.write(RemoveTopicRecord {
            topic_id,
            ..Default::default()
        });
    }

    pub(crate) fn elect(&mut self, name: &str, partition: i32, leader: Option<i32>) {
        self.write(PartitionChangeRecord {
            partition_id: PartitionId(partition),
            topic_id: self.id(name),
            leader: NewLeader::Changed(leader.map(NodeId)),
            ..Default::default()
        });
    }

    /// Reassigns a partition in a single step.
    pub(crate) fn reassign(&mut self, name: &str, partition: i32, replicas: &[i32]) {
        self.write(PartitionChangeRecord {
            partition_id: PartitionId(partition),
            topic_id: self.id(name),
            replicas: Some(ids(replicas)),
            isr: Some(ids(replicas)),
            leader: NewLeader::Changed(self.first_live(&ids(replicas))),
            ..Default::default()
        });
    }

    /// Makes a change that needs no control request.
    pub fn configure(&mut self) {
        self.write(ConfigRecord {
            resource_type: ConfigResource::Topic,
            resource_name: "orders".to_owned(),
            name: "retention.ms".to_owned(),
            value: Some("1".to_owned()),
            ..Default::default()
        });
    }
}
