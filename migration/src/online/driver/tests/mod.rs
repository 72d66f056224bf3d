//! Driver tests against an in-memory ZooKeeper, including controller crashes and failovers.

mod backlog;
mod blockers;
mod bulk;
mod claim;
mod deletion_guard;
mod direct_writes;
mod lost_data;
mod milestones;
mod propagation;
mod rejected_writes;
mod shadow;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use kraft_bridge_metadata::image::{Features, MetadataImage, PartialImage};
use kraft_bridge_metadata::records::{
    ConfigRecord, ConfigResource, FeatureLevelRecord, MetadataRecord, PartitionChangeRecord, PartitionRecord,
    RegisterBrokerRecord, RemoveTopicRecord, TopicRecord, ZkMigrationState, ZkMigrationStateRecord,
};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::{Epoch, NodeId, Now, Offset, OffsetAndEpoch, PartitionId, Timestamp, Uuid};

use super::{
    ControllerCommand, DriverConfig, MigrationDriver, MigrationHost, MigrationStepError, Overrides,
    POLL_INTERVAL,
};
use crate::capture::{CaptureError, IncrementalCapture};
use crate::diff::Scope;
use crate::online::control_requests::{ClaimedImage, ProbeError};
use crate::online::rollback_preview::{MemoryReader, MemoryWriter, SharedZooKeeper};
use crate::testing::{ClusterPair, KraftOrigin, Znodes, ZooKeeper, poll_once};
use crate::zk::{
    Ensemble, FailureCause, MultiOp, MultiOutcome, ReadFailure, VersionedData, WriteError, WriteFailure,
};
use crate::znode::ZnodeSink;

/// State left by a previous leader. The znode version of partition 0 lags its partition epoch.
const BEHIND: &str = r#"
/brokers/topics/orders {"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[2,3],"1":[3,1]}}
/brokers/topics/orders/partitions/0/state @57 {"leader":2,"leader_epoch":9,"isr":[2,3]}
/brokers/topics/orders/partitions/1/state @3 {"leader":3,"leader_epoch":1,"isr":[3,1]}
/config/topics/orders {"version":1,"config":{"retention.ms":"3600000"}}
/controller {"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":4}
/controller_epoch @7 7
/migration @9 {"version":0,"kraft_controller_id":3000,"kraft_controller_epoch":4,"kraft_metadata_offset":700,"kraft_metadata_epoch":4}
"#;
/// A topic whose partition has no leader yet.
const NEW_TOPIC: &str = r#"
/brokers/ids/1 {"version":5,"host":"localhost","port":9092,"jmx_port":-1,"timestamp":"1","endpoints":["PLAINTEXT://localhost:9092"],"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"},"features":{}}
/brokers/topics/orders {"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[1]}}
/config/topics/orders {"version":1,"config":{}}
/controller_epoch @7 7
"#;
/// The contents of `/controller` after a broker is elected.
const BROKER: &[u8] = br#"{"version":2,"brokerid":1,"timestamp":"2","kraftControllerEpoch":-1}"#;

/// The state that survives a controller crash, and the faults to inject.
struct TestCluster {
    zookeeper: SharedZooKeeper,
    log: RefCell<MetadataImage>,
    /// Number of write requests until the controller crashes.
    writes_left: Cell<usize>,
    /// The monotonic clock. It advances on every read.
    elapsed: Cell<Duration>,
    /// The log end offset.
    end: Cell<i64>,
    touched: RefCell<BTreeSet<Scope>>,
    /// Largest number of scopes that were still pending when the driver fetched more.
    backlog: Cell<usize>,
    /// Past images by end offset.
    past: RefCell<BTreeMap<i64, MetadataImage>>,
    /// If true, ZooKeeper reads get no response.
    reads_stall: Cell<bool>,
    /// Path prefix under which ZooKeeper denies all writes.
    locked: Cell<Option<&'static str>>,
    /// If true, the controller rejects copies.
    rejects_copies: Cell<bool>,
    /// Number of rejected copies.
    rejected_copies: Cell<usize>,
    /// If true, another node was elected and this one does not know yet.
    is_deposed: Cell<bool>,
    /// If true, the brokers' znodes have other ACLs than the controller's.
    acls_differ: Cell<bool>,
    /// If true, the brokers have not contacted this controller.
    lacks_heartbeats: Cell<bool>,
    /// The probe error to return, if any.
    probe_error: RefCell<Option<ProbeError>>,
    /// The image being sent to brokers, if any.
    propagated: RefCell<Option<ClaimedImage>>,
    config: DriverConfig,
}

impl TestCluster {
    fn rolling_back(writes_left: usize) -> Rc<TestCluster> {
        // Twenty more partition changes, and a config that has not been written yet.
        let ahead = BEHIND.replace("@57", "@77").replace("3600000", "5000");
        let mut log = ClusterPair::equal(&Znodes::parse(&ahead), KraftOrigin::DualWrite)
            .replay()
            .image()
            .clone();
        log.replay(Features::rollback_record().into()).unwrap();
        TestCluster::new(BEHIND, log, writes_left)
    }

    fn new(znodes: &str, log: MetadataImage, writes_left: usize) -> Rc<TestCluster> {
        Rc::new(TestCluster {
            zookeeper: Rc::new(RefCell::new(ZooKeeper::from(&Znodes::parse(znodes)))),
            log: RefCell::new(log),
            writes_left: Cell::new(writes_left),
            elapsed: Cell::default(),
            end: Cell::new(720),
            touched: RefCell::default(),
            backlog: Cell::default(),
            past: RefCell::default(),
            reads_stall: Cell::default(),
            locked: Cell::default(),
            rejects_copies: Cell::default(),
            rejected_copies: Cell::default(),
            is_deposed: Cell::default(),
            acls_differ: Cell::default(),
            lacks_heartbeats: Cell::default(),
            probe_error: RefCell::default(),
            propagated: RefCell::default(),
            config: DriverConfig {
                node_id: NodeId(3001),
                cluster_id: String::new(),
                password_encoder: None,
                lacks_authorizer: false,
                inter_broker_listener: None,
                overrides: Overrides::default(),
            },
        })
    }

    fn has_crashed(&self) -> bool {
        self.writes_left.get() == 0
    }

    /// Runs a new driver in `epoch` for more steps than it needs, or until it crashes.
    fn run_leader(self: &Rc<TestCluster>, epoch: i32) {
        let mut driver = MigrationDriver::new(Node(Rc::clone(self)));
        for _ in 0..50 {
            if !self.has_crashed() {
                let progress = poll_once(driver.advance(Some(Epoch(epoch))));
                self.elapsed.update(|elapsed| elapsed + progress.poll_interval);
            }
        }
    }

    fn copy(&self, chunk: &PartialImage) -> Result<(), MigrationStepError> {
        if self.rejects_copies.get() {
            self.rejected_copies.update(|count| count + 1);
            return Err(MigrationStepError::rejected("copy rejected"));
        }
        let mut log = self.log.borrow_mut();
        for record in chunk.missing_from(&log) {
            log.replay(record).unwrap();
        }
        Ok(())
    }

    /// Commits a `retention.ms` change for the topic.
    fn set_retention(&self, topic: &str, value: &str) {
        let config = ConfigRecord {
            resource_type: ConfigResource::Topic,
            resource_name: topic.to_owned(),
            name: "retention.ms".to_owned(),
            value: Some(value.to_owned()),
            ..Default::default()
        };
        self.commit(topic, config.into());
    }

    fn create(&self, topic: &str) {
        let record = TopicRecord {
            name: topic.to_owned(),
            topic_id: Uuid::from_u128(self.end.get().unsigned_abs().into()),
            ..Default::default()
        };
        let partition = PartitionRecord {
            partition_id: PartitionId(0),
            topic_id: record.topic_id,
            replicas: [NodeId(2)].into(),
            isr: [NodeId(2)].into(),
            leader: Some(NodeId(2)),
            ..Default::default()
        };
        self.commit(topic, record.into());
        self.commit(topic, partition.into());
    }

    fn delete(&self, topic: &str) {
        let removal = RemoveTopicRecord {
            topic_id: self.log.borrow().topics.get(topic).unwrap().id,
            ..Default::default()
        };
        self.commit(topic, removal.into());
    }

    fn commit(&self, topic: &str, record: MetadataRecord) {
        let mut log = self.log.borrow_mut();
        self.past.borrow_mut().insert(self.end.get(), log.clone());
        log.replay(record).unwrap();
        self.end.set(self.end.get() + 1);
        self.touched.borrow_mut().insert(Scope::Topic(topic.to_owned()));
    }

    /// Returns the end offset of the image being sent to brokers.
    fn propagated_offset(&self) -> Option<i64> {
        self.propagated
            .borrow()
            .as_ref()
            .map(|propagated| propagated.end.offset.0)
    }

    fn text(&self, path: &str) -> Option<String> {
        let zookeeper = self.zookeeper.borrow();
        let (data, _) = zookeeper.get(path)?;
        Some(String::from_utf8_lossy(data).into_owned())
    }

    fn version(&self, path: &str) -> Option<i32> {
        self.zookeeper.borrow().get(path).map(|(_, stat)| stat.version)
    }
}

fn state(zk_migration_state: ZkMigrationState) -> ZkMigrationStateRecord {
    ZkMigrationStateRecord {
        zk_migration_state,
        ..Default::default()
    }
}

/// Returns the image before the copy.
fn pre_migration() -> MetadataImage {
    let level = FeatureLevelRecord {
        name: "metadata.version".to_owned(),
        feature_level: MetadataVersion::DELEGATION_TOKENS.0,
        ..Default::default()
    };
    let mut log = MetadataImage::default();
    for record in [level.into(), state(ZkMigrationState::PreMigration).into()] {
        log.replay(record).unwrap();
    }
    log
}

struct Node(Rc<TestCluster>);

impl MigrationHost for Node {
    type Watcher = StallingReader;
    type Ensemble = CrashingWriter;

    fn config(&self) -> &DriverConfig {
        &self.0.config
    }

    async fn open_watcher(&self) -> Result<StallingReader, CaptureError> {
        Ok(StallingReader(
            MemoryReader::new(Rc::clone(&self.0.zookeeper)),
            Rc::clone(&self.0),
        ))
    }

    async fn connect(&self) -> Result<CrashingWriter, CaptureError> {
        Ok(CrashingWriter(
            MemoryWriter(Rc::clone(&self.0.zookeeper)),
            Rc::clone(&self.0),
        ))
    }

    fn with_image<T>(&self, f: impl FnOnce(&MetadataImage, OffsetAndEpoch) -> T) -> Option<T> {
        let end = OffsetAndEpoch {
            epoch: Epoch(4),
            offset: Offset(self.0.end.get()),
        };
        Some(f(&self.0.log.borrow(), end))
    }

    fn committed(&self, touched: &mut BTreeSet<Scope>) -> Option<(MetadataImage, OffsetAndEpoch)> {
        self.0.backlog.set(self.0.backlog.get().max(touched.len()));
        touched.append(&mut self.0.touched.borrow_mut());
        self.with_image(|image, end| (image.clone(), end))
    }

    async fn image_at(
        &self,
        end: OffsetAndEpoch,
        _: (&MetadataImage, OffsetAndEpoch),
    ) -> Option<MetadataImage> {
        self.0.past.borrow().get(&end.offset.0).cloned()
    }

    async fn wait_for_commit(&self, known: Option<OffsetAndEpoch>) {
        poll_fn(|_| {
            if self.with_image(|_, end| end) > known {
                Poll::Ready(())
            } else {
                Poll::Pending
            }
        })
        .await;
    }

    fn stop_tracking(&self) {}

    async fn execute(&self, _: Epoch, command: ControllerCommand) -> Result<(), MigrationStepError> {
        let enter = |next_state| self.0.log.borrow_mut().replay(state(next_state).into()).unwrap();
        match command {
            ControllerCommand::CopyAhead(chunk) => return self.0.copy(&chunk),
            // Leadership is lost after the commit, but before this node learns of it.
            ControllerCommand::Copy(chunk) => {
                self.0.copy(&chunk)?;
                enter(ZkMigrationState::Migration);
                return Err(MigrationStepError::NotController);
            }
            ControllerCommand::CompleteRollback if !self.0.has_crashed() => enter(ZkMigrationState::None),
            ControllerCommand::ConfirmLeadership if !self.0.is_deposed.get() => {}
            ControllerCommand::CompleteRollback | ControllerCommand::ConfirmLeadership => {
                return Err(MigrationStepError::NotController);
            }
        }
        Ok(())
    }

    async fn voters(&self) -> Vec<NodeId> {
        vec![self.0.config.node_id]
    }

    fn now(&self) -> Now {
        let elapsed = self.0.elapsed.get() + Duration::from_millis(10);
        self.0.elapsed.set(elapsed);
        Now {
            elapsed,
            wall: Timestamp(3),
        }
    }

    fn entropy(&self) -> io::Result<[u8; 32]> {
        Ok([7; 32])
    }

    async fn check_ownership(&self) -> Result<(), WriteError> {
        let (path, problem) = ("/brokers/ids/1".to_owned(), "ACLs differ".to_owned());
        if self.0.acls_differ.get() {
            return Err(WriteError::Rejected { path, problem });
        }
        Ok(())
    }

    async fn confirm_heartbeats(&self) -> Result<(), MigrationStepError> {
        if self.0.lacks_heartbeats.get() {
            return Err(MigrationStepError::rejected("no heartbeat"));
        }
        Ok(())
    }

    async fn probe_brokers(&self) -> Result<(), ProbeError> {
        self.0.probe_error.borrow().clone().map_or(Ok(()), Err)
    }

    fn propagate(&self, image: ClaimedImage) {
        *self.0.propagated.borrow_mut() = Some(image);
    }

    async fn wait_for_acks(&self, _: OffsetAndEpoch) {}

    fn stop_propagating(&self) {
        *self.0.propagated.borrow_mut() = None;
    }
}

/// A reader that blocks while `TestCluster::reads_stall` is set.
struct StallingReader(MemoryReader, Rc<TestCluster>);

impl IncrementalCapture for StallingReader {
    async fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        self.0.read(sink).await
    }

    async fn catch_up(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        poll_fn(|_| {
            if self.1.reads_stall.get() {
                Poll::Pending
            } else {
                Poll::Ready(())
            }
        })
        .await;
        self.0.catch_up(sink).await
    }

    fn record_write(&mut self, path: &str) {
        self.0.record_write(path);
    }

    fn invalidate(&mut self, path: &str) {
        self.0.invalidate(path);
    }

    async fn close(self) {}
}

/// A write session that fails once the controller has crashed.
struct CrashingWriter(MemoryWriter, Rc<TestCluster>);

impl Ensemble for CrashingWriter {
    async fn read<const N: usize>(
        &self,
        paths: [&'static str; N],
    ) -> Result<[VersionedData; N], ReadFailure> {
        if self.1.has_crashed() {
            Err(ReadFailure::Lost("the controller crashed".to_owned()))
        } else {
            self.0.read(paths).await
        }
    }

    async fn missing(&self, paths: &[&'static str]) -> Option<Vec<&'static str>> {
        if self.1.has_crashed() {
            None
        } else {
            self.0.missing(paths).await
        }
    }

    fn send(&self, writes: &[MultiOp<'_>]) -> impl Future<Output = MultiOutcome> + use<'_> {
        let locked = self.1.locked.get();
        let is_locked = |write: &MultiOp<'_>| match write {
            MultiOp::Planned(planned) => locked.is_some_and(|locked| planned.path().starts_with(locked)),
            _ => false,
        };
        let rejected = writes.iter().position(is_locked);
        let sent = (!self.1.has_crashed() && rejected.is_none()).then(|| self.0.send(writes));
        self.1.writes_left.set(self.1.writes_left.get().saturating_sub(1));
        async move {
            match (sent, rejected) {
                (Some(sent), _) => sent.await,
                (None, Some(write)) => MultiOutcome::Failed(WriteFailure {
                    index: write,
                    cause: FailureCause::Rejected("access is denied".to_owned()),
                }),
                (None, None) => MultiOutcome::Lost("the controller crashed".to_owned()),
            }
        }
    }

    async fn recover(&mut self) -> Result<(), CaptureError> {
        Err(CaptureError::Ensemble {
            servers: "in memory".to_owned(),
            problem: "the controller crashed".to_owned(),
        })
    }

    async fn close(self) {}
}

/// A connection loss triggers a slow full read.
#[test]
fn commits_are_written_while_zookeeper_is_being_read() {
    let (cluster, mut driver) = in_sync(&[]);
    cluster.reads_stall.set(true);
    cluster.elapsed.set(cluster.elapsed.get() + 2 * POLL_INTERVAL);
    for retention in ["1000", "2000"] {
        {
            let mut reading = pin!(driver.advance(Some(Epoch(5))));
            let mut poll = || reading.as_mut().poll(&mut Context::from_waker(Waker::noop()));
            assert!(poll().is_pending());
            cluster.set_retention("orders", retention);
            assert!(poll().is_ready());
        }
        let mut writing = pin!(driver.advance(Some(Epoch(5))));
        assert!(
            writing
                .as_mut()
                .poll(&mut Context::from_waker(Waker::noop()))
                .is_pending()
        );
        let configs = cluster.text("/config/topics/orders").unwrap();
        assert!(configs.contains(retention), "{configs}");
    }
}

/// Returns the znodes of single-partition topics led by `broker`.
fn topic_znodes(topics: &[String], broker: i32) -> String {
    let topics = topics.iter().enumerate().map(|(at, name)| {
        format!(
            r#"/brokers/topics/{name} {{"version":3,"topic_id":"{at:0>20}0A","partitions":{{"0":[{broker}]}}}}
/brokers/topics/{name}/partitions/0/state {{"leader":{broker},"leader_epoch":0,"isr":[{broker}]}}
"#
        )
    });
    topics.collect()
}

/// Returns a cluster with `orders` and these topics, and a driver that is in sync.
fn in_sync(topics: &[String]) -> (Rc<TestCluster>, MigrationDriver<Node>) {
    let znodes = format!("{}{}", BEHIND, topic_znodes(topics, 2));
    let log = ClusterPair::equal(&Znodes::parse(&znodes), KraftOrigin::DualWrite);
    let cluster = TestCluster::new(&znodes, log.replay().image().clone(), usize::MAX);
    let mut driver = MigrationDriver::new(Node(Rc::clone(&cluster)));
    while !poll_once(driver.advance(Some(Epoch(5)))).is_in_sync {}
    (cluster, driver)
}

/// Returns the image before the copy, with all required brokers registered.
fn ready() -> MetadataImage {
    let mut log = pre_migration();
    let broker = RegisterBrokerRecord {
        broker_id: NodeId(1),
        is_migrating_zk_broker: true,
        fenced: false,
        ..Default::default()
    };
    log.replay(broker.into()).unwrap();
    log
}

/// The copy assigns a leader to a leaderless partition, which must then be written to ZooKeeper.
#[test]
fn deferred_writes_happen_after_unacknowledged_copy() {
    let cluster = TestCluster::new(NEW_TOPIC, ready(), usize::MAX);
    cluster.run_leader(5);
    let migration = cluster.text("/migration").unwrap();
    assert!(
        migration.contains(r#""kraft_metadata_offset":719"#),
        "{migration}"
    );
    let state = cluster.text("/brokers/topics/orders/partitions/0/state").unwrap();
    assert!(state.contains(r#""leader":1"#), "{state}");
}
