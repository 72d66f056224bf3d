//! What is told, and how it is written.

use std::fmt;
use std::sync::atomic::AtomicU64;

use kraft_bridge_metadata::image::{MetadataImage, Partition};
use kraft_bridge_metadata::records::MigrationState;
use kraft_bridge_protocol::{Epoch, NodeId, Offset};
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;

use super::times::{Measured, QueueTimes, Times};

/// `kafka.controller:type=KafkaController`
const CONTROLLER: &str = "kafka_controller_kafkacontroller";
/// `kafka.controller:type=ControllerEventManager`
const QUEUE: &str = "kafka_controller_controllereventmanager";
/// Shares of requests whose times are told, as the exporter writes them.
const QUANTILES: [(&str, f64); 6] = [
    ("0.50", 0.5),
    ("0.75", 0.75),
    ("0.95", 0.95),
    ("0.98", 0.98),
    ("0.99", 0.99),
    ("0.999", 0.999),
];
/// `kafka.server:type=raft-metrics`
const RAFT: &str = "kafka_server_raftmetrics";

/// How the node stands in its quorum.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Standing {
    /// Whether it is the active controller.
    pub(crate) is_active: bool,
    /// Who leads.
    pub(crate) leader: Option<NodeId>,
    /// The quorum's epoch.
    pub(crate) epoch: Epoch,
    /// All below it is committed.
    pub(crate) high_watermark: Offset,
    /// Behind the last record that is in the image, if any is.
    pub(crate) applied: Option<Offset>,
    /// Behind the last record that ZooKeeper holds, if this node has written there.
    pub(crate) written: Option<Offset>,
}

/// One metric.
#[derive(Clone, Debug)]
struct Figure {
    family: &'static str,
    name: &'static str,
    help: &'static str,
    value: i64,
}

/// Everything that is told at one moment.
#[derive(Clone, Debug)]
pub(crate) struct Figures {
    single: Vec<Figure>,
    queue: Measured,
}

impl Figures {
    /// Of a node that stands so, with this image, whose requests took so long.
    pub(crate) fn of(standing: &Standing, image: &MetadataImage, times: &QueueTimes) -> Figures {
        let queue = times.measured();
        let figures = of_standing(standing)
            .into_iter()
            .chain(of_image(image))
            .chain(of_migration(standing, image));
        Figures {
            single: figures.chain(of_queue(&queue)).collect(),
            queue,
        }
    }

    /// As Prometheus reads it (OpenMetrics 1.0).
    ///
    /// # Errors
    ///
    /// Never with a text in memory.
    pub(crate) fn text(&self) -> Result<String, fmt::Error> {
        let mut registry = Registry::default();
        for figure in &self.single {
            let gauge: Gauge = Gauge::default();
            gauge.set(figure.value);
            let family = registry.sub_registry_with_prefix(figure.family);
            family.register(figure.name, figure.help, gauge);
        }
        let queue = registry.sub_registry_with_prefix(QUEUE);
        queue.register(
            "eventqueuetimems",
            "Milliseconds that requests wait for the controller",
            quantiles(&self.queue.waiting),
        );
        queue.register(
            "eventqueueprocessingtimems",
            "Milliseconds that the controller takes for a request",
            quantiles(&self.queue.processing),
        );
        let mut text = String::new();
        encode(&mut text, &registry)?;
        Ok(text)
    }
}

type Quantiles = Family<[(&'static str, &'static str); 1], Gauge<f64, AtomicU64>>;

fn quantiles(times: &Times) -> Quantiles {
    let quantiles = Quantiles::default();
    let values = times.quantiles(&QUANTILES.map(|(_, share)| share));
    for ((name, _), millis) in QUANTILES.iter().zip(values) {
        quantiles.get_or_create(&[("quantile", *name)]).set(millis);
    }
    quantiles
}

fn of_queue(queue: &Measured) -> [Figure; 3] {
    [
        Figure {
            family: QUEUE,
            name: "eventqueuetimems_count",
            help: "Requests that came to the controller",
            value: queue.waiting.count,
        },
        Figure {
            family: QUEUE,
            name: "eventqueueprocessingtimems_count",
            help: "Requests that the controller decided upon",
            value: queue.processing.count,
        },
        Figure {
            family: CONTROLLER,
            name: "timedoutbrokerheartbeatcount",
            help: "Heartbeats of brokers that waited too long for the controller",
            value: queue.late_heartbeats,
        },
    ]
}

fn of_standing(standing: &Standing) -> [Figure; 6] {
    let figure = |family, name, help, value| Figure {
        family,
        name,
        help,
        value,
    };
    let last = |end: Offset| end.0 - 1;
    [
        figure(
            CONTROLLER,
            "activecontrollercount",
            "Whether this node is the active controller",
            i64::from(standing.is_active),
        ),
        figure(
            CONTROLLER,
            "lastcommittedrecordoffset",
            "Offset of the last committed record",
            last(standing.high_watermark),
        ),
        figure(
            CONTROLLER,
            "lastappliedrecordoffset",
            "Offset of the last record that the image holds",
            standing.applied.map_or(-1, last),
        ),
        figure(
            RAFT,
            "current_leader",
            "Who leads the quorum, -1 for nobody",
            standing.leader.map_or(-1, |leader| i64::from(leader.0)),
        ),
        figure(
            RAFT,
            "current_epoch",
            "Epoch of the quorum",
            i64::from(standing.epoch.0),
        ),
        figure(
            RAFT,
            "high_watermark",
            "All records below this offset are committed",
            standing.high_watermark.0,
        ),
    ]
}

fn of_image(image: &MetadataImage) -> [Figure; 6] {
    let count = |name, help, count: usize| Figure {
        family: CONTROLLER,
        name,
        help,
        value: i64::try_from(count).unwrap_or(i64::MAX),
    };
    let brokers = |fenced: bool| {
        let brokers = image.brokers.values();
        brokers.filter(|broker| broker.fenced == fenced).count()
    };
    let partitions = |is_counted: fn(&Partition) -> bool| {
        let topics = image.topics.iter();
        let partitions = topics.flat_map(|(_, topic)| topic.partitions.values());
        partitions.filter(|partition| is_counted(partition)).count()
    };
    [
        count("activebrokercount", "Brokers in service", brokers(false)),
        count("fencedbrokercount", "Brokers that are fenced", brokers(true)),
        count("globaltopiccount", "Topics", image.topics.iter().len()),
        count("globalpartitioncount", "Partitions", partitions(|_| true)),
        count(
            "offlinepartitionscount",
            "Partitions that nobody leads",
            partitions(|partition| partition.leader.is_none()),
        ),
        count(
            "preferredreplicaimbalancecount",
            "Partitions that their preferred replica does not lead",
            partitions(|partition| partition.leader.as_ref() != partition.replicas.first()),
        ),
    ]
}

fn of_migration(standing: &Standing, image: &MetadataImage) -> [Figure; 3] {
    let figure = |name, help, value| Figure {
        family: CONTROLLER,
        name,
        help,
        value,
    };
    let state = image.features.migration_state.unwrap_or(MigrationState::None);
    let brokers = image.brokers.values();
    let in_zookeeper_mode = brokers.filter(|broker| broker.is_migrating_zk_broker).count();
    let lag = match state {
        MigrationState::Migration if standing.is_active => {
            // After an election, and as long as ZooKeeper is away, nobody can tell that it holds anything.
            standing.high_watermark.0 - standing.written.map_or(0, |end| end.0)
        }
        _ => 0,
    };
    [
        figure(
            "zkmigrationstate",
            "How far the migration from ZooKeeper is: 0 none, 2 before the copy, 1 both stores are written, 3 ended",
            i64::from(state as i8),
        ),
        figure(
            "migratingzkbrokercount",
            "Brokers that run in ZooKeeper mode",
            i64::try_from(in_zookeeper_mode).unwrap_or(i64::MAX),
        ),
        figure(
            "zkwritebehindlag",
            "Committed records that ZooKeeper may lack, at the active controller while both stores are written",
            lag,
        ),
    ]
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use kraft_bridge_metadata::records::{
        PartitionRecord, RegisterBrokerRecord, TopicRecord, ZkMigrationStateRecord,
    };
    use kraft_bridge_protocol::{PartitionId, Uuid};

    use super::*;

    fn image() -> MetadataImage {
        let mut image = MetadataImage::default();
        for (id, fenced) in [(1, false), (2, false), (3, true)] {
            let record = RegisterBrokerRecord {
                broker_id: NodeId(id),
                fenced,
                ..Default::default()
            };
            image.replay(record.into()).unwrap();
        }
        let topic_id = Uuid::from_u128(7);
        let topic = TopicRecord {
            name: "orders".to_owned(),
            topic_id,
            ..Default::default()
        };
        image.replay(topic.into()).unwrap();
        for (number, leader) in [(0, Some(1)), (1, Some(2)), (2, None)] {
            let record = PartitionRecord {
                topic_id,
                partition_id: PartitionId(number),
                replicas: [1, 2].map(NodeId).into(),
                isr: [1, 2].map(NodeId).into(),
                leader: leader.map(NodeId),
                ..Default::default()
            };
            image.replay(record.into()).unwrap();
        }
        image
    }

    #[test]
    fn what_is_told_has_the_names_of_kafkas_metrics() {
        let standing = Standing {
            is_active: true,
            leader: Some(NodeId(3000)),
            epoch: Epoch(4),
            high_watermark: Offset(120),
            applied: Some(Offset(118)),
            written: None,
        };
        let times = QueueTimes::default();
        times.add(Duration::from_micros(1500), Duration::from_micros(250), true);
        let text = Figures::of(&standing, &image(), &times).text().unwrap();
        let values: Vec<&str> = text.lines().filter(|line| !line.starts_with('#')).collect();
        let expected = [
            "kafka_controller_kafkacontroller_activecontrollercount 1",
            "kafka_controller_kafkacontroller_lastcommittedrecordoffset 119",
            "kafka_controller_kafkacontroller_lastappliedrecordoffset 117",
            "kafka_server_raftmetrics_current_leader 3000",
            "kafka_server_raftmetrics_current_epoch 4",
            "kafka_server_raftmetrics_high_watermark 120",
            "kafka_controller_kafkacontroller_activebrokercount 2",
            "kafka_controller_kafkacontroller_fencedbrokercount 1",
            "kafka_controller_kafkacontroller_globaltopiccount 1",
            "kafka_controller_kafkacontroller_globalpartitioncount 3",
            "kafka_controller_kafkacontroller_offlinepartitionscount 1",
            "kafka_controller_kafkacontroller_preferredreplicaimbalancecount 2",
            "kafka_controller_kafkacontroller_zkmigrationstate 0",
            "kafka_controller_kafkacontroller_migratingzkbrokercount 0",
            "kafka_controller_kafkacontroller_zkwritebehindlag 0",
            "kafka_controller_kafkacontroller_timedoutbrokerheartbeatcount 1",
            "kafka_controller_controllereventmanager_eventqueuetimems_count 1",
            "kafka_controller_controllereventmanager_eventqueueprocessingtimems_count 1",
        ];
        let of_queue = QUANTILES.iter().flat_map(|(quantile, _)| {
            [
                ("eventqueuetimems", "1.5"),
                ("eventqueueprocessingtimems", "0.25"),
            ]
            .map(|(name, millis)| {
                format!("kafka_controller_controllereventmanager_{name}{{quantile=\"{quantile}\"}} {millis}")
            })
        });
        let expected: Vec<String> = expected.map(str::to_owned).into_iter().chain(of_queue).collect();
        for line in &expected {
            assert!(values.contains(&&**line), "{line} is not in\n{text}");
        }
        assert_eq!(values.len(), expected.len(), "{text}");
        assert!(text.ends_with("# EOF\n"), "{text}");
    }

    /// What a node tells of a migration in this state.
    fn migrating(state: MigrationState, is_active: bool, written: Option<i64>) -> [i64; 3] {
        let mut image = image();
        let record = ZkMigrationStateRecord {
            zk_migration_state: state,
            ..Default::default()
        };
        image.replay(record.into()).unwrap();
        let record = RegisterBrokerRecord {
            broker_id: NodeId(4),
            is_migrating_zk_broker: true,
            ..Default::default()
        };
        image.replay(record.into()).unwrap();
        let standing = Standing {
            is_active,
            leader: Some(NodeId(3000)),
            epoch: Epoch(4),
            high_watermark: Offset(120),
            applied: Some(Offset(118)),
            written: written.map(Offset),
        };
        of_migration(&standing, &image).map(|figure| figure.value)
    }

    #[test]
    fn the_active_controller_tells_how_far_zookeeper_is_behind_while_both_stores_are_written() {
        use MigrationState::{Migration, PostMigration, PreMigration};
        assert_eq!(migrating(PreMigration, true, None), [2, 1, 0]);
        assert_eq!(migrating(Migration, true, Some(117)), [1, 1, 3]);
        assert_eq!(migrating(Migration, false, None), [1, 1, 0]);
        assert_eq!(migrating(PostMigration, true, Some(110)), [3, 1, 0]);
    }

    #[test]
    fn a_zookeeper_of_which_nothing_is_known_may_lack_everything() {
        assert_eq!(migrating(MigrationState::Migration, true, None), [1, 1, 120]);
    }

    #[test]
    fn a_node_that_knows_nothing_yet_says_so() {
        let standing = Standing {
            is_active: false,
            leader: None,
            epoch: Epoch(0),
            high_watermark: Offset(0),
            applied: None,
            written: None,
        };
        let figures = Figures::of(&standing, &MetadataImage::default(), &QueueTimes::default());
        let text = figures.text().unwrap();
        assert!(
            text.contains("kafka_server_raftmetrics_current_leader -1\n"),
            "{text}"
        );
        assert!(text.contains("_lastappliedrecordoffset -1\n"), "{text}");
    }
}
