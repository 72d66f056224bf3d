//! What decides for brokers while this node leads: the controller, with its requests, its time and its answers.
//!
//! ```text
//!  listener ── Asked ─▶ Controlling ── records ─▶ node ─▶ log
//!                           │  one after the other         │ committed
//!                           └── Owed, in order ─▶ answers ◀┘
//! ```
//!
//! A controller begins with the image of all that was committed before its epoch, and ends with the epoch: what it
//! decided and did not get into the log never was.

use std::sync::PoisonError;
use std::time::Duration;

use kraft_bridge_controller::{Begun, Controller, Decision, NotBegun, Settings};
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_migration::online::driver::{NotMigrated, Order};
use kraft_bridge_network::clock::Clock;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ErrorCode, with_error};
use kraft_bridge_protocol::{Epoch, Now, Offset};
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::sleep;

use super::deferred::{Answer, Owing};
use crate::loader::Image;
use crate::metrics::QueueTimes;
use crate::raft::Status;
use crate::raft::driver::{Event, Events};

/// Requests that wait for the controller; whoever has more to ask waits.
const ASKED_MAX: usize = 1024;
/// How often a new leader looks whether everything before its epoch is replayed.
const CATCHING_UP: Duration = Duration::from_millis(1);
/// How long nothing need be done if nothing is due.
const IDLE: Duration = Duration::from_secs(3600);

/// What the controller is asked.
enum Asked {
    /// By a broker, a tool or another controller.
    Request(Box<Request>),
    /// By what migrates the cluster.
    Migration(Migration, oneshot::Sender<Result<Offset, NotMigrated>>),
}

/// A request for the controller.
struct Request {
    requester: Box<dyn Requester + Send>,
    version: i16,
    request: AnyRequest,
    reply: oneshot::Sender<Reply>,
    /// When, on the controller's clock.
    came: Duration,
}

/// A step of an online migration that the log takes.
pub(crate) enum Migration {
    /// What the driver orders that took this node for the leader of that epoch.
    Driven(Epoch, Box<Order>),
    /// The cluster is done with ZooKeeper.
    Finalize,
    /// The cluster goes back to ZooKeeper.
    GoBack,
}

/// What comes of a request.
#[derive(Debug)]
pub(crate) enum Reply {
    /// What the controller answers; everything that it rests on is committed.
    Decided(AnyResponse),
    /// That this node is not the active controller, or has not been so for long enough.
    NotController(AnyResponse),
}

/// Asks the controller of this node.
#[derive(Clone)]
pub(crate) struct Decisions {
    queue: mpsc::Sender<Asked>,
    clock: Clock,
}

impl Decisions {
    /// The controller's answer, once what it decided is committed; `None` if the node stops before.
    pub(crate) async fn ask(
        &self,
        requester: Box<dyn Requester + Send>,
        version: i16,
        request: AnyRequest,
    ) -> Option<Reply> {
        self.tell(requester, version, request).await?.await.ok()
    }

    /// The same, not waiting for the answer.
    pub(crate) async fn tell(
        &self,
        requester: Box<dyn Requester + Send>,
        version: i16,
        request: AnyRequest,
    ) -> Option<oneshot::Receiver<Reply>> {
        let (reply, answer) = oneshot::channel();
        let asked = Request {
            requester,
            version,
            request,
            reply,
            came: self.clock.elapsed(),
        };
        self.queue.send(Asked::Request(Box::new(asked))).await.ok()?;
        Some(answer)
    }

    /// Has a step of the migration committed; returns where its records end.
    ///
    /// # Errors
    ///
    /// [`NotMigrated`].
    pub(crate) async fn migrate(&self, step: Migration) -> Result<Offset, NotMigrated> {
        let (reply, answer) = oneshot::channel();
        // A node that has stopped drops both ends.
        drop(self.queue.send(Asked::Migration(step, reply)).await);
        answer.await.unwrap_or(Err(NotMigrated::NotController))
    }
}

/// A queue for requests, and the controller's clock.
pub(crate) fn queue(clock: Clock) -> (Decisions, Receiver) {
    let (queue, receiver) = mpsc::channel(ASKED_MAX);
    (Decisions { queue, clock }, Receiver(receiver))
}

/// The other end of [`Decisions`].
pub(crate) struct Receiver(mpsc::Receiver<Asked>);

#[cfg(test)]
impl Receiver {
    /// The next request, with who waits for its answer.
    pub(crate) async fn next(&mut self) -> Option<(AnyRequest, oneshot::Sender<Reply>)> {
        match self.0.recv().await? {
            Asked::Request(asked) => Some((asked.request, asked.reply)),
            Asked::Migration(..) => None,
        }
    }
}

/// Decides while this node leads, and says that it does not while it does not.
pub(crate) struct Controlling {
    /// Whether it stays when it leads.
    pub(crate) keeps: bool,
    pub(crate) settings: Settings,
    /// What an empty log begins with.
    pub(crate) bootstrap: Vec<MetadataRecord>,
    /// The same as its queue's.
    pub(crate) clock: Clock,
    /// How long brokers' heartbeats may wait.
    pub(crate) heartbeat_patience: Duration,
    pub(crate) times: QueueTimes,
    pub(crate) image: Image,
    pub(crate) events: Events,
    pub(crate) status: watch::Receiver<Status>,
    /// The epoch that this node leads.
    pub(crate) leads: watch::Receiver<Option<Epoch>>,
    /// Where answers are given while it decides.
    pub(crate) runtime: Handle,
}

/// A controller that is active.
struct Active {
    controller: Controller,
    owing: Owing,
}

impl Controlling {
    /// Runs until the node stops.
    pub(crate) async fn run(mut self, mut asked: Receiver) {
        let mut active: Option<Active> = None;
        loop {
            let leads = *self.leads.borrow_and_update();
            if active.as_ref().map(|active| active.owing.epoch) != leads {
                active = None;
            }
            let mut patience = IDLE;
            if let Some(epoch) = leads {
                if !self.keeps {
                    tracing::info!(%epoch, "hands over, as it was told to");
                    drop(self.events.0.send(Event::Resign(epoch)).await);
                } else if active.is_none() {
                    active = self.begin(epoch).await;
                    patience = CATCHING_UP;
                }
            }
            if let Some(active) = &active {
                patience = active.controller.deadline().saturating_sub(self.clock.elapsed());
            }
            tokio::select! {
                changed = self.leads.changed() => if changed.is_err() { return },
                request = asked.0.recv() => match request {
                    Some(Asked::Request(request)) => self.attend(active.as_mut(), *request).await,
                    Some(Asked::Migration(step, reply)) => self.migrate(active.as_mut(), step, reply).await,
                    None => return,
                },
                () = sleep(patience) => if let Some(active) = &mut active {
                    self.tick(active, self.clock.elapsed()).await;
                },
            }
        }
    }

    /// A controller for this epoch, if everything before it is replayed and the log is one to decide upon.
    async fn begin(&self, epoch: Epoch) -> Option<Active> {
        let (begun, end) = match self.take_over(epoch)? {
            Ok(begun) => begun,
            Err(error) => {
                tracing::error!(%epoch, %error, "hands over");
                drop(self.events.0.send(Event::Resign(epoch)).await);
                return None;
            }
        };
        if begun.aborts_transaction {
            tracing::info!(%epoch, "aborts the transaction of an earlier leader");
        }
        if begun.bootstraps {
            tracing::info!(%epoch, "the log is empty: writes what bootstrap.checkpoint holds");
        }
        let owing = Owing::begin(self.events.clone(), epoch, end, &self.runtime);
        owing.append(begun.batches, Answer::Nobody).await;
        Some(Active {
            controller: begun.controller,
            owing,
        })
    }

    /// The controller, and where it goes on; nothing while something before the epoch is not replayed.
    fn take_over(&self, epoch: Epoch) -> Option<Result<(Begun, Offset), NotBegun>> {
        let published = self.image.read().unwrap_or_else(PoisonError::into_inner);
        let start = self.status.borrow().leader.epoch_start?;
        let end = published.end.filter(|end| end.offset > start)?.offset;
        let mut seed = [0; 8];
        getrandom::fill(&mut seed).ok()?;
        let seed = u64::from_le_bytes(seed);
        let now = self.clock.elapsed();
        if published.replay.image().features.has_gone_back() {
            tracing::warn!(
                %epoch,
                "this quorum has no cluster: it was given back to ZooKeeper, and nothing more is written there; for another \
                 attempt format the directories of all controllers anew"
            );
        } else {
            tracing::info!(%epoch, offset = %end, "decides for brokers");
        }
        let settings = self.settings.clone();
        let begun = Controller::take_over(settings, &published.replay, end, &self.bootstrap, now, seed);
        Some(begun.map(|begun| (begun, end)))
    }

    /// Does what is due at that time.
    async fn tick(&self, active: &mut Active, at: Duration) {
        let now = Now {
            elapsed: at,
            ..self.clock.now()
        };
        let batches = active.controller.tick(now);
        active.owing.append(batches, Answer::Nobody).await;
    }

    /// Has a request decided, and takes note of how long that took. What was due when the request came is done first: there may
    /// always be a next one. Not what is due by now: heartbeats that were in time may still wait behind it.
    async fn attend(&self, mut active: Option<&mut Active>, asked: Request) {
        if let Some(active) = &mut active
            && active.controller.deadline() < asked.came
        {
            self.tick(active, asked.came).await;
        }
        let begun = self.clock.elapsed();
        let waited = begun.saturating_sub(asked.came);
        let is_heartbeat = matches!(asked.request, AnyRequest::BrokerHeartbeat(_));
        self.take(active, asked).await;
        let took = self.clock.elapsed().saturating_sub(begun);
        self.times
            .add(waited, took, is_heartbeat && waited > self.heartbeat_patience);
    }

    /// Has a request decided, or refuses it.
    async fn take(&self, active: Option<&mut Active>, asked: Request) {
        let Request {
            requester,
            version,
            request,
            reply,
            ..
        } = asked;
        let quorum = match request {
            AnyRequest::UpdateFeatures(_) => self.events.quorum().await,
            _ => None,
        };
        let decided = active.and_then(|active| {
            let Active {
                controller, owing, ..
            } = &mut *active;
            controller.appended(owing.committed());
            if let Some(quorum) = quorum {
                controller.quorum_is(quorum);
            }
            let decision = controller.handle(self.clock.now(), &*requester, version, &request)?;
            Some((&*owing, decision))
        });
        match decided {
            Some((owing, Decision { batches, answer })) => {
                let answer = Answer::Request(Box::new((reply, request, answer)));
                owing.append(batches, answer).await;
            }
            // Whoever asked may be gone.
            None => drop(reply.send(Reply::NotController(with_error(
                &request,
                ErrorCode::NotController,
            )))),
        }
    }

    /// Has the controller take a step of the migration, or refuses it.
    async fn migrate(
        &self,
        active: Option<&mut Active>,
        step: Migration,
        reply: oneshot::Sender<Result<Offset, NotMigrated>>,
    ) {
        let Some(active) = active else {
            return Answer::Migration(reply).give(None);
        };
        let Active {
            controller, owing, ..
        } = active;
        controller.appended(owing.committed());
        let batches = match step {
            Migration::Driven(epoch, order) if epoch == owing.epoch => order.give(controller),
            Migration::Driven(..) => Err(NotMigrated::NotController),
            Migration::Finalize => controller.finalize().map_err(NotMigrated::refused),
            Migration::GoBack => controller.go_back().map_err(NotMigrated::refused),
        };
        match batches {
            Ok(batches) => owing.append(batches, Answer::Migration(reply)).await,
            // Whoever asked may be gone.
            Err(refusal) => drop(reply.send(Err(refusal))),
        }
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::NodeId;
    use kraft_bridge_protocol::rpc::BrokerHeartbeatRequest;

    use super::*;
    use crate::controller::registration::Everything;
    use crate::raft::driver;
    use crate::testing::{replay, status};

    /// A controller that leads and says nothing every 10 ms: who asks it, who gets its records, and who tells it its epoch.
    fn leading() -> (Decisions, mpsc::Receiver<Event>, watch::Sender<Option<Epoch>>) {
        let own = NodeId(1);
        let image = Image::default();
        replay(&image);
        let mut known = status(Some(own));
        known.leader.epoch_start = Some(Offset(1));
        let (clock, epoch) = (Clock::start(), known.leader.epoch);
        let (decisions, asked) = queue(clock);
        let (events, happened) = driver::queue();
        let (leading, leads) = watch::channel(Some(epoch));
        let controlling = Controlling {
            keeps: true,
            settings: Settings {
                idle_interval: Some(Duration::from_millis(10)),
                ..Settings::new(own, "c")
            },
            bootstrap: Vec::new(),
            clock,
            heartbeat_patience: Duration::MAX,
            times: QueueTimes::default(),
            image,
            events,
            status: watch::channel(known).1,
            leads,
            runtime: Handle::current(),
        };
        std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_time()
                .build();
            runtime.unwrap().block_on(controlling.run(asked));
        });
        (decisions, happened, leading)
    }

    /// It may have waited for ZooKeeper while another node led, took the role there, and gave it back.
    #[tokio::test(flavor = "multi_thread")]
    async fn what_a_migration_orders_in_an_earlier_epoch_of_the_same_node_is_not_done() {
        let (decisions, mut happened, leading) = leading();
        tokio::spawn(async move {
            let mut ends = (3..).map(Offset);
            while let Some(event) = happened.recv().await {
                if let Event::Append(_, _, reply) = event {
                    reply.send(Ok(ends.next().unwrap())).unwrap();
                }
            }
        });
        let epoch = leading.borrow().unwrap();
        let prove = |epoch| decisions.migrate(Migration::Driven(epoch, Box::new(Order::Prove)));
        assert!(prove(epoch).await.is_ok());
        let earlier = prove(Epoch(epoch.0 - 1)).await;
        assert!(matches!(earlier, Err(NotMigrated::NotController)), "{earlier:?}");
    }

    /// What is due is a record that says nothing, and the requests come to nothing.
    #[tokio::test(flavor = "multi_thread")]
    async fn requests_that_never_end_put_off_nothing_that_is_due() {
        let (decisions, mut happened, _leading) = leading();
        for _ in 0..4 {
            let decisions = decisions.clone();
            tokio::spawn(async move {
                let request = AnyRequest::BrokerHeartbeat(BrokerHeartbeatRequest::default());
                while decisions
                    .tell(Box::new(Everything), 1, request.clone())
                    .await
                    .is_some()
                {}
            });
        }
        let mut written = 0;
        let writing = async {
            while written < 100 {
                if let Some(Event::Append(_, _, reply)) = happened.recv().await {
                    written += 1;
                    reply.send(Ok(Offset(2 + written))).unwrap();
                }
            }
        };
        let written_in_time = tokio::time::timeout(Duration::from_secs(30), writing).await;
        assert!(written_in_time.is_ok(), "{written} of 100");
    }
}
