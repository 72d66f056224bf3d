//! Metric definitions and their text encoding.

use std::fmt;
use std::sync::atomic::AtomicU64;

use kraft_bridge_metadata::image::{MetadataImage, Partition};
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_protocol::{Epoch, NodeId, Offset};
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::{Metric, Registry};

use super::times::{Histogram, QueueStats, QueueTimes};

/// `kafka.controller:type=KafkaController`
const CONTROLLER: &str = "kafka_controller_kafkacontroller";
/// `kafka.controller:type=ControllerEventManager`
const QUEUE: &str = "kafka_controller_controllereventmanager";
/// `kafka.controller:type=ControllerStats`
const STATS: &str = "kafka_controller_controllerstats";
/// The reported quantiles, with the label values that the JMX exporter uses.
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

/// The node's quorum state, as input to the metrics.
#[derive(Clone, Copy, Debug)]
pub(crate) struct QuorumMetrics {
    /// Whether this node is the active controller.
    pub(crate) is_active: bool,
    /// The current leader, if known.
    pub(crate) leader: Option<NodeId>,
    /// The current leader epoch.
    pub(crate) epoch: Epoch,
    /// End of the committed records (exclusive).
    pub(crate) high_watermark: Offset,
    /// End offset (exclusive) of the image, or `None` if nothing was replayed.
    pub(crate) applied_end: Option<Offset>,
    /// End offset (exclusive) of the records written to ZooKeeper, or `None` if this node wrote none.
    pub(crate) zk_end: Option<Offset>,
}

/// The values of all metrics at one point in time.
#[derive(Debug, Default)]
pub(crate) struct Metrics(Registry);

impl Metrics {
    /// Computes the metrics from the quorum state, the image and the request latencies.
    pub(crate) fn collect(quorum: &QuorumMetrics, image: &MetadataImage, times: &QueueTimes) -> Metrics {
        let mut metrics = Metrics::default();
        metrics.add_quorum(quorum);
        metrics.add_image(image);
        metrics.add_migration(quorum, image);
        metrics.add_queue(&times.stats());
        metrics
    }

    /// Encodes the metrics in OpenMetrics 1.0 text format.
    ///
    /// # Errors
    ///
    /// Never fails in practice, since it writes to a `String`.
    pub(crate) fn text(&self) -> Result<String, fmt::Error> {
        let mut text = String::new();
        encode(&mut text, &self.0)?;
        Ok(text)
    }

    /// Adds the number of unclean leader elections, under both names that published rules give it.
    pub(crate) fn add_unclean_elections(&mut self, count: u64) {
        for name in ["uncleanleaderelectionspersec", "uncleanleaderelections_total"] {
            self.add(
                STATS,
                name,
                "Number of unclean leader elections since this node started",
                count,
            );
        }
    }

    /// Adds a gauge to `family`.
    pub(super) fn add(&mut self, family: &'static str, name: &str, help: &str, value: impl TryInto<i64>) {
        let gauge: Gauge = Gauge::default();
        gauge.set(value.try_into().unwrap_or(i64::MAX));
        self.register(family, name, help, gauge);
    }

    /// Adds any metric to `family`.
    pub(super) fn register(&mut self, family: &'static str, name: &str, help: &str, metric: impl Metric) {
        self.0
            .sub_registry_with_prefix(family)
            .register(name, help, metric);
    }

    fn add_quorum(&mut self, quorum: &QuorumMetrics) {
        let last = |end: Offset| end.0 - 1;
        let leader = quorum.leader.map_or(-1, |leader| leader.0);
        self.add(
            CONTROLLER,
            "activecontrollercount",
            "Whether this node is the active controller",
            quorum.is_active,
        );
        self.add(
            CONTROLLER,
            "lastcommittedrecordoffset",
            "Offset of the last committed record",
            last(quorum.high_watermark),
        );
        self.add(
            CONTROLLER,
            "lastappliedrecordoffset",
            "Offset of the last record applied to the metadata image",
            quorum.applied_end.map_or(-1, last),
        );
        self.add(
            RAFT,
            "current_leader",
            "Node ID of the quorum leader, or -1 if unknown",
            leader,
        );
        self.add(
            RAFT,
            "current_epoch",
            "Current leader epoch of the quorum",
            quorum.epoch.0,
        );
        self.add(
            RAFT,
            "high_watermark",
            "High watermark of the metadata log",
            quorum.high_watermark.0,
        );
    }

    fn add_image(&mut self, image: &MetadataImage) {
        let mut add = |name, help, count: usize| self.add(CONTROLLER, name, help, count);
        let brokers = |fenced: bool| {
            let brokers = image.brokers.values();
            brokers.filter(|broker| broker.fenced == fenced).count()
        };
        let partitions = |is_counted: fn(&Partition) -> bool| {
            let partitions = image.topics.partitions();
            partitions
                .filter(|(_, _, partition)| is_counted(partition))
                .count()
        };

        add("activebrokercount", "Number of unfenced brokers", brokers(false));
        add("fencedbrokercount", "Number of fenced brokers", brokers(true));
        add("globaltopiccount", "Number of topics", image.topics.iter().len());
        add(
            "globalpartitioncount",
            "Number of partitions",
            partitions(|_| true),
        );
        add(
            "offlinepartitionscount",
            "Number of partitions without a leader",
            partitions(|partition| partition.leader.is_none()),
        );
        add(
            "preferredreplicaimbalancecount",
            "Number of partitions whose leader is not the preferred replica",
            partitions(|partition| partition.leader.as_ref() != partition.replicas.first()),
        );
    }

    fn add_migration(&mut self, quorum: &QuorumMetrics, image: &MetadataImage) {
        let state = image.features.migration_state.unwrap_or(ZkMigrationState::None);
        let brokers = image.brokers.values();
        let in_zookeeper_mode = brokers.filter(|broker| broker.is_migrating_zk_broker).count();
        let lag = match state {
            ZkMigrationState::Migration if quorum.is_active => {
                // After an election, or while ZooKeeper is unreachable, no record is known to be there.
                quorum.high_watermark.0 - quorum.zk_end.map_or(0, |end| end.0)
            }
            _ => 0,
        };
        self.add(
            CONTROLLER,
            "zkmigrationstate",
            "ZooKeeper migration state: 0 none, 2 pre-migration, 1 dual write, 3 finalized",
            state as i8,
        );
        self.add(
            CONTROLLER,
            "migratingzkbrokercount",
            "Number of registered brokers in ZooKeeper mode",
            in_zookeeper_mode,
        );
        self.add(
            CONTROLLER,
            "zkwritebehindlag",
            "Number of committed records that may not be in ZooKeeper yet (active controller, during dual \
             write)",
            lag,
        );
    }

    fn add_queue(&mut self, queue: &QueueStats) {
        self.add(
            QUEUE,
            "eventqueuetimems_count",
            "Number of requests that entered the controller queue",
            queue.waiting.count,
        );
        self.add(
            QUEUE,
            "eventqueueprocessingtimems_count",
            "Number of requests that the controller processed",
            queue.processing.count,
        );
        self.add(
            CONTROLLER,
            "timedoutbrokerheartbeatcount",
            "Number of broker heartbeats that timed out in the controller queue",
            queue.late_heartbeats,
        );
        let registry = self.0.sub_registry_with_prefix(QUEUE);
        registry.register(
            "eventqueuetimems",
            "Time that requests wait in the controller queue, in milliseconds",
            quantiles(&queue.waiting),
        );
        registry.register(
            "eventqueueprocessingtimems",
            "Time that the controller takes to process a request, in milliseconds",
            quantiles(&queue.processing),
        );
    }
}

type Quantiles = Family<[(&'static str, &'static str); 1], Gauge<f64, AtomicU64>>;

fn quantiles(times: &Histogram) -> Quantiles {
    let quantiles = Quantiles::default();
    let values = times.quantiles(&QUANTILES.map(|(_, quantile)| quantile));
    for ((name, _), millis) in QUANTILES.iter().zip(values) {
        quantiles.get_or_create(&[("quantile", *name)]).set(millis);
    }
    quantiles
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
    fn metric_names_match_kafka() {
        let quorum = QuorumMetrics {
            is_active: true,
            leader: Some(NodeId(3000)),
            epoch: Epoch(4),
            high_watermark: Offset(120),
            applied_end: Some(Offset(118)),
            zk_end: None,
        };
        let times = QueueTimes::default();
        times.record(Duration::from_micros(1500), Duration::from_micros(250), true);
        let text = Metrics::collect(&quorum, &image(), &times).text().unwrap();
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
        let queue_lines = QUANTILES.iter().flat_map(|(quantile, _)| {
            [
                ("eventqueuetimems", "1.5"),
                ("eventqueueprocessingtimems", "0.25"),
            ]
            .map(|(name, millis)| {
                format!("kafka_controller_controllereventmanager_{name}{{quantile=\"{quantile}\"}} {millis}")
            })
        });
        let expected: Vec<String> = expected
            .map(str::to_owned)
            .into_iter()
            .chain(queue_lines)
            .collect();
        for line in &expected {
            assert!(values.contains(&&**line), "{line} is not in\n{text}");
        }
        assert_eq!(values.len(), expected.len(), "{text}");
        assert!(text.ends_with("# EOF\n"), "{text}");
    }

    /// Returns the values of the migration metrics in the given state.
    fn migration_values(state: ZkMigrationState, is_active: bool, zk_end: Option<i64>) -> [i64; 3] {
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
        let quorum = QuorumMetrics {
            is_active,
            leader: Some(NodeId(3000)),
            epoch: Epoch(4),
            high_watermark: Offset(120),
            applied_end: Some(Offset(118)),
            zk_end: zk_end.map(Offset),
        };
        let metrics = Metrics::collect(&quorum, &image, &QueueTimes::default());
        let text = metrics.text().unwrap();
        ["zkmigrationstate", "migratingzkbrokercount", "zkwritebehindlag"].map(|name| {
            let prefix = format!("{CONTROLLER}_{name} ");
            let value = text.lines().find_map(|line| line.strip_prefix(&prefix));
            value.unwrap().parse().unwrap()
        })
    }

    #[test]
    fn write_behind_lag_is_reported_only_during_dual_write() {
        use ZkMigrationState::{Migration, PostMigration, PreMigration};
        assert_eq!(migration_values(PreMigration, true, None), [2, 1, 0]);
        assert_eq!(migration_values(Migration, true, Some(117)), [1, 1, 3]);
        assert_eq!(migration_values(Migration, false, None), [1, 1, 0]);
        assert_eq!(migration_values(PostMigration, true, Some(110)), [3, 1, 0]);
    }

    #[test]
    fn unknown_zookeeper_offset_counts_all_records_as_lag() {
        assert_eq!(
            migration_values(ZkMigrationState::Migration, true, None),
            [1, 1, 120]
        );
    }

    #[test]
    fn unknown_leader_and_offset_are_minus_one() {
        let quorum = QuorumMetrics {
            is_active: false,
            leader: None,
            epoch: Epoch(0),
            high_watermark: Offset(0),
            applied_end: None,
            zk_end: None,
        };
        let metrics = Metrics::collect(&quorum, &MetadataImage::default(), &QueueTimes::default());
        let text = metrics.text().unwrap();
        assert!(
            text.contains("kafka_server_raftmetrics_current_leader -1\n"),
            "{text}"
        );
        assert!(text.contains("_lastappliedrecordoffset -1\n"), "{text}");
    }
}
