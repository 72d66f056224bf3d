//! Controllers that go on where others have died, on a ZooKeeper in memory.

mod backlog;
mod braking;
mod bulk;
mod lost_data;
mod milestones;
mod obstacles;
mod refused;
mod shadow;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use kraft_bridge_metadata::image::{Excerpt, Features, MetadataImage};
use kraft_bridge_metadata::records::{
    ConfigRecord, ConfigResource, FeatureLevelRecord, MetadataRecord, MigrationState, PartitionChangeRecord,
    PartitionRecord, RegisterBrokerRecord, RemoveTopicRecord, TopicRecord, ZkMigrationStateRecord,
};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::{Epoch, NodeId, Now, Offset, OffsetAndEpoch, PartitionId, Timestamp, Uuid};

use super::{Consent, Driver, Host, LOOKING, NotMigrated, Order, Terms};
use crate::capture::{CaptureError, Follow};
use crate::diff::Scope;
use crate::online::control_requests::{ClaimedImage, Unheeded};
use crate::online::rehearsal::{Reader, Shared, Writer};
use crate::testing::{Pair, Side, Znodes, ZooKeeper, at_once};
use crate::zk::{Ensemble, Outcome, Payload, Refusal, Unread, Why, Write};
use crate::znode::ZnodeSink;

/// Written less often than partition 0 has changed, by a controller that leads no more.
const BEHIND: &str = r#"
/brokers/topics/orders {"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[2,3],"1":[3,1]}}
/brokers/topics/orders/partitions/0/state @57 {"leader":2,"leader_epoch":9,"isr":[2,3]}
/brokers/topics/orders/partitions/1/state @3 {"leader":3,"leader_epoch":1,"isr":[3,1]}
/config/topics/orders {"version":1,"config":{"retention.ms":"3600000"}}
/controller {"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":4}
/controller_epoch @7 7
/migration @9 {"version":0,"kraft_controller_id":3000,"kraft_controller_epoch":4,"kraft_metadata_offset":700,"kraft_metadata_epoch":4}
"#;
/// Its partition has no leader yet.
const NEW_TOPIC: &str = r#"
/brokers/ids/1 {"version":5,"host":"localhost","port":9092,"jmx_port":-1,"timestamp":"1","endpoints":["PLAINTEXT://localhost:9092"],"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"},"features":{}}
/brokers/topics/orders {"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[1]}}
/config/topics/orders {"version":1,"config":{}}
/controller_epoch @7 7
"#;
/// What a broker writes that is elected.
const BROKER: &[u8] = br#"{"version":2,"brokerid":1,"timestamp":"2","kraftControllerEpoch":-1}"#;

/// What outlives a controller.
struct World {
    zookeeper: Shared,
    log: RefCell<MetadataImage>,
    /// Writes that the controller still makes before it dies.
    left: Cell<usize>,
    /// Whoever asks for the time finds that some has passed.
    elapsed: Cell<Duration>,
    /// Where the log ends.
    end: Cell<i64>,
    touched: RefCell<BTreeSet<Scope>>,
    /// Most scopes that a controller had left over when it asked for more.
    backlog: Cell<usize>,
    /// What the log said, by where it ended.
    past: RefCell<BTreeMap<i64, MetadataImage>>,
    /// Whether whoever reads ZooKeeper gets no answer.
    is_mute: Cell<bool>,
    /// Where ZooKeeper lets nobody write: what the paths begin with.
    locked: Cell<Option<&'static str>>,
    /// Whether the log refuses what ZooKeeper holds.
    refuses_copies: Cell<bool>,
    /// How often it has.
    refused_copies: Cell<usize>,
    /// Whether another node was elected, which this one has not heard of.
    is_deposed: Cell<bool>,
    /// A broker that would not heed these controllers.
    unheeded_by: RefCell<Option<Unheeded>>,
    /// What brokers are told, if they are.
    told: RefCell<Option<ClaimedImage>>,
    terms: Terms,
}

impl World {
    fn going_back(left: usize) -> Rc<World> {
        // Twenty more changes, and a config that has not been written yet.
        let ahead = BEHIND.replace("@57", "@77").replace("3600000", "5000");
        let mut log = Pair::equal(&Znodes::parse(&ahead), Side::DualWrite)
            .replay()
            .image()
            .clone();
        log.replay(Features::going_back().into()).unwrap();
        World::new(BEHIND, log, left)
    }

    fn new(znodes: &str, log: MetadataImage, left: usize) -> Rc<World> {
        Rc::new(World {
            zookeeper: Rc::new(RefCell::new(ZooKeeper::from(&Znodes::parse(znodes)))),
            log: RefCell::new(log),
            left: Cell::new(left),
            elapsed: Cell::default(),
            end: Cell::new(720),
            touched: RefCell::default(),
            backlog: Cell::default(),
            past: RefCell::default(),
            is_mute: Cell::default(),
            locked: Cell::default(),
            refuses_copies: Cell::default(),
            refused_copies: Cell::default(),
            is_deposed: Cell::default(),
            unheeded_by: RefCell::default(),
            told: RefCell::default(),
            terms: Terms {
                own: NodeId(3001),
                cluster_id: String::new(),
                password_encoder: None,
                forgets_acls: false,
                inter_broker_listener: None,
                consent: Consent::default(),
            },
        })
    }

    fn is_dead(&self) -> bool {
        self.left.get() == 0
    }

    /// Has a controller lead for more steps than there are, or until it dies.
    fn is_led_in(self: &Rc<World>, epoch: i32) {
        let mut driver = Driver::new(Node(Rc::clone(self)));
        for _ in 0..50 {
            if !self.is_dead() {
                at_once(driver.advance(Some(Epoch(epoch))));
            }
        }
    }

    fn copy(&self, excerpt: &Excerpt) -> Result<(), NotMigrated> {
        if self.refuses_copies.get() {
            self.refused_copies.update(|count| count + 1);
            return Err(NotMigrated::refused("it does not fit"));
        }
        let mut log = self.log.borrow_mut();
        for record in excerpt.missing_from(&log) {
            log.replay(record).unwrap();
        }
        Ok(())
    }

    /// Commits how long a topic keeps its records.
    fn retain(&self, topic: &str, value: &str) {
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

    /// Up to where brokers are told what the log holds.
    fn told_up_to(&self) -> Option<i64> {
        self.told.borrow().as_ref().map(|told| told.end.offset.0)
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

fn state(zk_migration_state: MigrationState) -> ZkMigrationStateRecord {
    ZkMigrationStateRecord {
        zk_migration_state,
        ..Default::default()
    }
}

/// What the log says before the copy.
fn awaiting() -> MetadataImage {
    let level = FeatureLevelRecord {
        name: "metadata.version".to_owned(),
        feature_level: MetadataVersion::DELEGATION_TOKENS.0,
        ..Default::default()
    };
    let mut log = MetadataImage::default();
    for record in [level.into(), state(MigrationState::PreMigration).into()] {
        log.replay(record).unwrap();
    }
    log
}

struct Node(Rc<World>);

impl Host for Node {
    type Follower = Patient;
    type Ensemble = Mortal;

    fn terms(&self) -> &Terms {
        &self.0.terms
    }

    async fn follow(&self) -> Result<Patient, CaptureError> {
        Ok(Patient(
            Reader::new(Rc::clone(&self.0.zookeeper)),
            Rc::clone(&self.0),
        ))
    }

    async fn connect(&self) -> Result<Mortal, CaptureError> {
        Ok(Mortal(Writer(Rc::clone(&self.0.zookeeper)), Rc::clone(&self.0)))
    }

    fn look<T>(&self, at: impl FnOnce(&MetadataImage, OffsetAndEpoch) -> T) -> Option<T> {
        let end = OffsetAndEpoch {
            epoch: Epoch(4),
            offset: Offset(self.0.end.get()),
        };
        Some(at(&self.0.log.borrow(), end))
    }

    fn committed(&self, touched: &mut BTreeSet<Scope>) -> Option<(MetadataImage, OffsetAndEpoch)> {
        self.0.backlog.set(self.0.backlog.get().max(touched.len()));
        touched.append(&mut self.0.touched.borrow_mut());
        self.look(|image, end| (image.clone(), end))
    }

    async fn recall(
        &self,
        then: OffsetAndEpoch,
        _: (&MetadataImage, OffsetAndEpoch),
    ) -> Option<MetadataImage> {
        self.0.past.borrow().get(&then.offset.0).cloned()
    }

    async fn news(&self, known: Option<OffsetAndEpoch>) {
        poll_fn(|_| match self.look(|_, end| end) > known {
            true => Poll::Ready(()),
            false => Poll::Pending,
        })
        .await;
    }

    fn forget_touched(&self) {}

    async fn order(&self, _: Epoch, order: Order) -> Result<(), NotMigrated> {
        let enter = |now| self.0.log.borrow_mut().replay(state(now).into()).unwrap();
        match order {
            Order::CopyAhead(excerpt) => return self.0.copy(&excerpt),
            // Another node leads before this one hears that all is committed.
            Order::Copy(excerpt) => {
                self.0.copy(&excerpt)?;
                enter(MigrationState::Migration);
                return Err(NotMigrated::NotController);
            }
            Order::LetGo if !self.0.is_dead() => enter(MigrationState::None),
            Order::Prove if !self.0.is_deposed.get() => {}
            Order::LetGo | Order::Prove => return Err(NotMigrated::NotController),
        }
        Ok(())
    }

    async fn voters(&self) -> Vec<NodeId> {
        vec![self.0.terms.own]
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

    async fn try_brokers(&self) -> Result<(), Unheeded> {
        self.0.unheeded_by.borrow().clone().map_or(Ok(()), Err)
    }

    fn tell(&self, now: ClaimedImage) {
        *self.0.told.borrow_mut() = Some(now);
    }

    async fn hear_out(&self, _: OffsetAndEpoch) {}

    fn rest(&self) {
        *self.0.told.borrow_mut() = None;
    }
}

/// Reads once there are answers.
struct Patient(Reader, Rc<World>);

impl Follow for Patient {
    async fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        self.0.read(sink).await
    }

    async fn catch_up(&mut self, sink: &mut dyn ZnodeSink) -> Result<(), CaptureError> {
        poll_fn(|_| match self.1.is_mute.get() {
            true => Poll::Pending,
            false => Poll::Ready(()),
        })
        .await;
        self.0.catch_up(sink).await
    }

    fn wrote(&mut self, path: &str) {
        self.0.wrote(path);
    }

    fn doubt(&mut self, path: &str) {
        self.0.doubt(path);
    }

    async fn close(self) {}
}

/// The session of a controller that dies.
struct Mortal(Writer, Rc<World>);

impl Ensemble for Mortal {
    async fn read<const N: usize>(&self, paths: [&'static str; N]) -> Result<[Payload; N], Unread> {
        match self.1.is_dead() {
            true => Err(Unread::Lost("it is dead".to_owned())),
            false => self.0.read(paths).await,
        }
    }

    async fn missing(&self, paths: &[&'static str]) -> Option<Vec<&'static str>> {
        match self.1.is_dead() {
            true => None,
            false => self.0.missing(paths).await,
        }
    }

    fn send(&self, writes: &[Write<'_>]) -> impl Future<Output = Outcome> + use<'_> {
        let locked = self.1.locked.get();
        let is_locked = |write: &Write<'_>| match write {
            Write::Planned(planned) => locked.is_some_and(|locked| planned.path().starts_with(locked)),
            _ => false,
        };
        let refused = writes.iter().position(is_locked);
        let sent = (!self.1.is_dead() && refused.is_none()).then(|| self.0.send(writes));
        self.1.left.set(self.1.left.get().saturating_sub(1));
        async move {
            match (sent, refused) {
                (Some(sent), _) => sent.await,
                (None, Some(write)) => Outcome::Refused(Refusal {
                    write,
                    why: Why::Refused("access is denied".to_owned()),
                }),
                (None, None) => Outcome::Lost("it is dead".to_owned()),
            }
        }
    }

    async fn recover(&mut self) -> Result<(), CaptureError> {
        Err(CaptureError::Ensemble {
            servers: "in memory".to_owned(),
            problem: "the controller is dead".to_owned(),
        })
    }

    async fn close(self) {}
}

#[test]
fn whichever_write_on_the_way_back_is_a_controllers_last_the_next_one_goes_on() {
    for writes in 1.. {
        let world = World::going_back(writes);
        world.is_led_in(5);
        let has_died = world.is_dead();
        let is_released = world.text("/controller").is_none();
        if is_released {
            world.zookeeper.borrow_mut().put("/controller", BROKER, 0);
        }
        world.left.set(usize::MAX);
        world.is_led_in(6);

        assert!(world.log.borrow().features.has_gone_back());
        assert_eq!(world.text("/migration"), None, "after {writes} writes");
        let controller = is_released.then(|| String::from_utf8_lossy(BROKER).into_owned());
        assert_eq!(world.text("/controller"), controller, "after {writes} writes");
        let configs = world.text("/config/topics/orders").unwrap();
        assert!(configs.contains("5000"), "{configs}");
        let state = |id| world.version(&format!("/brokers/topics/orders/partitions/{id}/state"));
        assert_eq!([state(0), state(1)], [Some(77), Some(3)], "after {writes} writes");
        if !has_died {
            assert!(
                writes > 5,
                "it takes more than {writes} to claim, write and release"
            );
            return;
        }
    }
}

/// Else they have none for as long as the migration waits for somebody.
#[test]
fn a_role_that_was_taken_and_not_used_is_given_back_while_the_migration_has_to_wait() {
    let claimed = BEHIND
        .replace(r#""brokerid":3000"#, r#""brokerid":3001"#)
        .replace("700", "-1");
    let mut log = MetadataImage::default();
    log.replay(state(MigrationState::PreMigration).into()).unwrap();
    let world = World::new(&claimed, log, usize::MAX);
    world.is_led_in(5);
    assert_eq!(world.text("/controller"), None);
    let of_another_quorum = claimed.replace(r#""brokerid":3001"#, r#""brokerid":3000"#);
    let log = world.log.borrow().clone();
    let world = World::new(&of_another_quorum, log, usize::MAX);
    world.is_led_in(5);
    assert!(world.text("/controller").is_some());
}

/// A leader that was deposed may take the role before it hears of that, and nobody else would ever take it away.
#[test]
fn a_role_that_is_taken_after_the_cluster_went_back_is_given_to_the_brokers_again() {
    let mut log = MetadataImage::default();
    log.replay(state(MigrationState::None).into()).unwrap();
    log.replay(Features::going_back().into()).unwrap();
    let stray = BEHIND
        .replace(r#""brokerid":3000"#, r#""brokerid":3001"#)
        .replace("700", "-1");
    let world = World::new(&stray, log.clone(), usize::MAX);
    world.is_led_in(5);
    assert_eq!(
        (world.text("/controller"), world.text("/migration")),
        (None, None)
    );

    let of_a_broker = stray.replace(r#""kraftControllerEpoch":4"#, r#""kraftControllerEpoch":-1"#);
    let of_another_copy = stray.replace("-1", "700");
    for theirs in [of_a_broker, of_another_copy] {
        let world = World::new(&theirs, log.clone(), usize::MAX);
        let before = world.text("/controller");
        world.is_led_in(5);
        assert_eq!(world.text("/controller"), before);
        assert_eq!(world.version("/controller_epoch"), Some(7), "nobody is deposed");
    }
}

/// After a lost connection everything is read again, which takes a while.
#[test]
fn what_is_committed_need_not_wait_until_zookeeper_is_read() {
    let (world, mut driver) = in_step(&[]);
    world.is_mute.set(true);
    world.elapsed.set(world.elapsed.get() + 2 * LOOKING);
    for retention in ["1000", "2000"] {
        {
            let mut reading = pin!(driver.advance(Some(Epoch(5))));
            let mut poll = || reading.as_mut().poll(&mut Context::from_waker(Waker::noop()));
            assert!(poll().is_pending());
            world.retain("orders", retention);
            assert!(poll().is_ready());
        }
        let mut writing = pin!(driver.advance(Some(Epoch(5))));
        assert!(
            writing
                .as_mut()
                .poll(&mut Context::from_waker(Waker::noop()))
                .is_pending()
        );
        let configs = world.text("/config/topics/orders").unwrap();
        assert!(configs.contains(retention), "{configs}");
    }
}

/// Topics of one partition, which that broker leads.
fn znodes_of(topics: &[String], broker: i32) -> String {
    let topics = topics.iter().enumerate().map(|(at, name)| {
        format!(
            r#"/brokers/topics/{name} {{"version":3,"topic_id":"{at:0>20}0A","partitions":{{"0":[{broker}]}}}}
/brokers/topics/{name}/partitions/0/state {{"leader":{broker},"leader_epoch":0,"isr":[{broker}]}}
"#
        )
    });
    topics.collect()
}

/// A cluster of these topics beside `orders`, whose log a controller has written until now.
fn in_step(topics: &[String]) -> (Rc<World>, Driver<Node>) {
    let znodes = format!("{}{}", BEHIND, znodes_of(topics, 2));
    let log = Pair::equal(&Znodes::parse(&znodes), Side::DualWrite);
    let world = World::new(&znodes, log.replay().image().clone(), usize::MAX);
    let mut driver = Driver::new(Node(Rc::clone(&world)));
    while !at_once(driver.advance(Some(Epoch(5)))).is_in_step {}
    (world, driver)
}

/// Of what came later no controller before can have told them.
#[test]
fn what_brokers_are_told_stands_beside_what_was_committed_when_its_controller_began_to_lead() {
    let (world, mut driver) = in_step(&[]);
    world.delete("orders");
    at_once(driver.advance(Some(Epoch(5))));
    let told = world.told.borrow().clone().unwrap();
    let has_orders = |image: &MetadataImage| image.topics.get("orders").is_some();
    assert_eq!(
        (has_orders(&told.inherited), has_orders(&told.image)),
        (true, false)
    );
}

/// One that runs with a failed disk makes no replica that it should have already.
#[test]
fn a_topic_that_zookeeper_did_not_have_yet_is_new_to_brokers() {
    let (world, _) = in_step(&[]);
    world.create("audit");
    world.is_led_in(6);
    let told = world.told.borrow().clone().unwrap();
    let topics = |image: &MetadataImage| -> Vec<String> {
        let topics = image.topics.iter();
        topics.map(|(name, _)| name.to_owned()).collect()
    };
    assert_eq!(topics(&told.inherited), ["orders"]);
    assert_eq!(topics(&told.image), ["audit", "orders"]);
}

#[test]
fn a_partition_or_replica_that_zookeeper_did_not_have_yet_is_new_to_brokers() {
    let (world, _) = in_step(&[]);
    let topic_id = world.log.borrow().topics.get("orders").unwrap().id;
    let added = PartitionRecord {
        partition_id: PartitionId(2),
        topic_id,
        replicas: [NodeId(1)].into(),
        ..Default::default()
    };
    let moved = PartitionChangeRecord {
        partition_id: PartitionId(1),
        topic_id,
        replicas: Some([NodeId(3), NodeId(1), NodeId(2)].into()),
        ..Default::default()
    };
    world.commit("orders", added.into());
    world.commit("orders", moved.into());
    world.is_led_in(6);
    let told = world.told.borrow().clone().unwrap();
    let replicas = |image: &MetadataImage| -> Vec<usize> {
        let partitions = image.topics.get("orders").unwrap().partitions.values();
        partitions.map(|partition| partition.replicas.len()).collect()
    };
    assert_eq!(replicas(&told.inherited), [2, 2, 0]);
    assert_eq!(replicas(&told.image), [2, 3, 1]);
}

#[test]
fn whoever_leads_no_more_leaves_brokers_alone_though_it_had_lost_the_role_before() {
    let (world, mut driver) = in_step(&[]);
    world.left.set(0);
    world.retain("orders", "1000");
    at_once(driver.advance(Some(Epoch(5))));
    assert!(world.told_up_to().is_some());
    at_once(driver.advance(None));
    assert_eq!(world.told_up_to(), None);
}

/// What the log says when all are there who must be.
fn ready() -> MetadataImage {
    let mut log = awaiting();
    let broker = RegisterBrokerRecord {
        broker_id: NodeId(1),
        is_migrating_zk_broker: true,
        fenced: false,
        ..Default::default()
    };
    log.replay(broker.into()).unwrap();
    log
}

/// A leader before has died just when it had taken the role.
#[test]
fn brokers_get_a_controller_of_their_own_while_the_log_refuses_what_zookeeper_holds() {
    let claimed = format!(
        "{NEW_TOPIC}{}",
        r#"/controller {"version":2,"brokerid":3001,"timestamp":"1","kraftControllerEpoch":4}
/migration {"version":0,"kraft_controller_id":3001,"kraft_controller_epoch":4,"kraft_metadata_offset":-1,"kraft_metadata_epoch":-1}
"#
    );
    let world = World::new(&claimed, ready(), usize::MAX);
    world.refuses_copies.set(true);
    let mut driver = Driver::new(Node(Rc::clone(&world)));
    let mut obstacles = (0..10).flat_map(|_| at_once(driver.advance(Some(Epoch(5)))).obstacles);
    assert!(obstacles.any(|obstacle| obstacle == "it does not fit"));
    assert_eq!(world.text("/controller"), None);
}

/// Another node may have been elected, and have taken the role and given it back.
#[test]
fn nobody_takes_the_role_without_being_sure_to_lead() {
    let world = World::new(NEW_TOPIC, ready(), usize::MAX);
    world.is_deposed.set(true);
    let before = world.text("/controller");
    world.is_led_in(5);
    assert_eq!(
        (world.text("/controller"), world.text("/migration")),
        (before, None)
    );
    world.is_deposed.set(false);
    world.is_led_in(5);
    assert!(world.text("/controller").unwrap().contains("3001"));
}

/// A partition without a leader gets one by being copied, of which ZooKeeper knows nothing.
#[test]
fn what_zookeeper_lacks_of_a_copy_is_written_though_nobody_said_that_the_copy_counts() {
    let world = World::new(NEW_TOPIC, ready(), usize::MAX);
    world.is_led_in(5);
    let migration = world.text("/migration").unwrap();
    assert!(
        migration.contains(r#""kraft_metadata_offset":719"#),
        "{migration}"
    );
    let state = world.text("/brokers/topics/orders/partitions/0/state").unwrap();
    assert!(state.contains(r#""leader":1"#), "{state}");
}
