//! A controller node around the driver that serves: its clock, its replica of the log, its way to the ensemble.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_migration::capture::CaptureError;
use kraft_bridge_migration::diff::Scope;
use kraft_bridge_migration::online::control_requests::{ClaimedImage, LegacyBrokers, Unheeded};
use kraft_bridge_migration::online::driver::{Consent, Driver, Host, NotMigrated, Order, Progress, Terms};
use kraft_bridge_protocol::{Epoch, NodeId, Now, Offset, OffsetAndEpoch};

use super::brokers::LISTENER;
use super::client::{Client, Follower};
use super::ensemble::{By, Ensemble};
use super::log::{Log, Replica};
use super::slot::Slot;
use crate::clock::Clock;
use crate::host::{self, CLUSTER};
use crate::random::Random;

/// The least time that passes between two steps.
const TICK: Duration = Duration::from_micros(1);
/// How long brokers may take to acknowledge what they host, before they get a controller of their own.
const LAST_WORDS: Duration = Duration::from_secs(5);

/// What becomes of a step: where its records end, once they are committed.
pub(super) type Taken = Slot<Result<Offset, NotMigrated>>;

/// What a process knows of its quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Standing {
    /// The epoch that it leads, once everything before it is replayed.
    pub(super) leads: Option<Epoch>,
    pub(super) replayed: Offset,
}

/// What a driver knows, and what it wants of the world.
pub(super) struct Knowledge {
    replica: Replica,
    /// See [`Standing::leads`].
    leads: Option<Epoch>,
    now: Now,
    random: Random,
    voters: Vec<NodeId>,
    /// The epoch in which the driver believes to lead.
    driven: Option<Epoch>,
    pub(super) progress: Progress,
    /// When the driver wants to go on, by its host's clock, unless there is news.
    wakes: Option<Duration>,
    pub(super) order: Option<(Epoch, Order, Taken)>,
    /// What brokers in ZooKeeper mode are told.
    pub(super) brokers: LegacyBrokers,
}

impl Knowledge {
    pub(super) fn hear(&mut self, standing: Standing, log: &Log) {
        self.leads = standing.leads;
        self.replica.read_on(log, standing.replayed);
    }

    fn news(&self) -> (Option<OffsetAndEpoch>, Option<Epoch>) {
        (self.replica.end(), self.leads)
    }
}

/// What the driver finds around it.
pub(super) struct Site {
    terms: Terms,
    ensemble: Rc<RefCell<Ensemble>>,
    knowledge: Rc<RefCell<Knowledge>>,
}

impl Site {
    fn by(&self) -> By {
        By {
            node: self.terms.own,
            epoch: self.knowledge.borrow().driven.unwrap_or(Epoch(0)),
        }
    }
}

impl Host for Site {
    type Follower = Follower;
    type Ensemble = Client;

    fn terms(&self) -> &Terms {
        &self.terms
    }

    async fn follow(&self) -> Result<Follower, CaptureError> {
        let client = Client::open(Rc::clone(&self.ensemble), self.by()).await?;
        Ok(Follower::new(client))
    }

    async fn connect(&self) -> Result<Client, CaptureError> {
        Client::open(Rc::clone(&self.ensemble), self.by()).await
    }

    fn look<T>(&self, at: impl FnOnce(&MetadataImage, OffsetAndEpoch) -> T) -> Option<T> {
        let knowledge = self.knowledge.borrow();
        knowledge.replica.last().map(|last| at(&last.image, last.end))
    }

    async fn recall(
        &self,
        then: OffsetAndEpoch,
        _: (&MetadataImage, OffsetAndEpoch),
    ) -> Option<MetadataImage> {
        self.knowledge.borrow().replica.image_at(then).cloned()
    }

    fn committed(&self, touched: &mut BTreeSet<Scope>) -> Option<(MetadataImage, OffsetAndEpoch)> {
        let mut knowledge = self.knowledge.borrow_mut();
        let replica = &mut knowledge.replica;
        touched.append(replica.touched.get_or_insert_default());
        replica.last().map(|last| (last.image.clone(), last.end))
    }

    async fn news(&self, known: Option<OffsetAndEpoch>) {
        poll_fn(|_| {
            let knowledge = self.knowledge.borrow();
            match knowledge.replica.end() > known || knowledge.leads.is_none() {
                true => Poll::Ready(()),
                false => Poll::Pending,
            }
        })
        .await;
    }

    fn forget_touched(&self) {
        self.knowledge.borrow_mut().replica.touched = None;
    }

    async fn order(&self, epoch: Epoch, order: Order) -> Result<(), NotMigrated> {
        let slot = Slot::empty();
        self.knowledge.borrow_mut().order = Some((epoch, order, slot.clone()));
        let committed = slot.filled().await?;
        poll_fn(|_| {
            let knowledge = self.knowledge.borrow();
            let is_replayed = knowledge.replica.end().is_some_and(|end| end.offset >= committed);
            match is_replayed || knowledge.leads.is_none() {
                true => Poll::Ready(()),
                false => Poll::Pending,
            }
        })
        .await;
        Ok(())
    }

    async fn hear_out(&self, end: OffsetAndEpoch) {
        let is_known = |(_, offset): (NodeId, Option<Offset>)| offset >= Some(end.offset);
        wait(&self.knowledge, LAST_WORDS, |knowledge| {
            knowledge.brokers.acknowledged().all(is_known)
        })
        .await;
    }

    async fn voters(&self) -> Vec<NodeId> {
        self.knowledge.borrow().voters.clone()
    }

    fn now(&self) -> Now {
        self.knowledge.borrow().now
    }

    fn entropy(&self) -> io::Result<[u8; 32]> {
        let mut knowledge = self.knowledge.borrow_mut();
        let mut entropy = [0; 32];
        for part in entropy.chunks_exact_mut(8) {
            part.copy_from_slice(&knowledge.random.number().to_le_bytes());
        }
        Ok(entropy)
    }

    async fn try_brokers(&self) -> Result<(), Unheeded> {
        Ok(())
    }

    fn tell(&self, now: ClaimedImage) {
        self.knowledge.borrow_mut().brokers.tell(now);
    }

    fn rest(&self) {
        self.knowledge.borrow_mut().brokers.rest();
    }
}

/// The driver of a process that runs.
pub(super) struct Node {
    /// Which process of its host.
    pub(super) incarnation: u32,
    pub(super) knowledge: Rc<RefCell<Knowledge>>,
    /// The last that it has heard, or is about to.
    pub(super) on_its_way: Option<Standing>,
    /// When it is woken, by the world's time.
    alarm: Option<Duration>,
    driving: Pin<Box<dyn Future<Output = ()>>>,
}

impl Node {
    /// Starts one that has heard nothing yet, in a quorum of so many voters.
    pub(super) fn start(
        host: &host::Host,
        voters: usize,
        ensemble: &Rc<RefCell<Ensemble>>,
        random: Random,
    ) -> Node {
        let knowledge = Rc::new(RefCell::new(Knowledge {
            replica: Replica::default(),
            leads: None,
            now: host.clock.now(Duration::ZERO),
            random,
            voters: (0..voters).map(host::id).collect(),
            driven: None,
            progress: Progress::default(),
            wakes: None,
            order: None,
            brokers: LegacyBrokers::new(LISTENER.to_owned()),
        }));
        let terms = Terms {
            own: host.key().id,
            cluster_id: CLUSTER.to_owned(),
            password_encoder: None,
            forgets_acls: false,
            inter_broker_listener: None,
            consent: Consent::default(),
        };
        let site = Site {
            terms,
            ensemble: Rc::clone(ensemble),
            knowledge: Rc::clone(&knowledge),
        };
        let driving = Box::pin(drive(site, Rc::clone(&knowledge)));
        Node {
            incarnation: host.incarnation,
            knowledge,
            on_its_way: None,
            alarm: None,
            driving,
        }
    }

    /// Lets the driver do what it can until it waits for something; returns when it has to be woken, unless that was said before.
    pub(super) fn poll(&mut self, clock: &Clock, time: Duration) -> Option<Duration> {
        self.knowledge.borrow_mut().now = clock.now(time);
        let mut context = Context::from_waker(Waker::noop());
        let polled = self.driving.as_mut().poll(&mut context);
        debug_assert!(polled.is_pending(), "a driver goes on for ever");
        let alarm = self.knowledge.borrow().wakes.map(|wakes| clock.when(wakes));
        alarm.filter(|_| std::mem::replace(&mut self.alarm, alarm) != alarm)
    }
}

/// Drives the migration as the program does.
async fn drive(site: Site, knowledge: Rc<RefCell<Knowledge>>) {
    let mut driver = Driver::new(site);
    loop {
        let (leads, news) = {
            let mut knowledge = knowledge.borrow_mut();
            knowledge.driven = knowledge.leads;
            (knowledge.driven, knowledge.news())
        };
        let progress = driver.advance(leads).await;
        let patience = progress.patience.max(TICK);
        knowledge.borrow_mut().progress = progress;
        wait(&knowledge, patience, |knowledge| knowledge.news() != news).await;
    }
}

/// Waits until something is so, or that long.
async fn wait(knowledge: &RefCell<Knowledge>, patience: Duration, is_so: impl Fn(&Knowledge) -> bool) {
    let until = knowledge.borrow().now.elapsed + patience;
    poll_fn(|_| {
        let mut knowledge = knowledge.borrow_mut();
        let goes_on = knowledge.now.elapsed >= until || is_so(&knowledge);
        knowledge.wakes = (!goes_on).then_some(until);
        if goes_on { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
}
