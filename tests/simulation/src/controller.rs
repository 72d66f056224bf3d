//! Runs the server's [`ActiveController`] and [`DeferredQueue`] on the leader's host, and checks their
//! responses, fencing decisions and image.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use kraft_bridge_controller::{ActiveController, Controller, Decision, DeferredQueue, Effect, Leadership};
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::records::{AclOperation, ResourceType};
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ErrorCode};
use kraft_bridge_protocol::{BrokerEpoch, Epoch, NodeId, Offset};
use kraft_bridge_raft::quorum::{AppendId, Input};

use crate::host::{Host, Process};
use crate::invariants::Violation;
use crate::ledger::AppendStatus;
use crate::replica::metadata;
use crate::world::World;

/// A callback that receives the committed end offset, or `None` if the controller resigned first.
type Reply = Box<dyn FnOnce(&mut World, Option<Offset>)>;

/// A requester that is authorized for everything.
struct SuperUser;

impl Requester for SuperUser {
    fn authorize(&self, _: AclOperation, _: ResourceType, _: &str) -> bool {
        true
    }

    fn principal(&self) -> &str {
        "User:admin"
    }

    fn client_id(&self) -> Option<&str> {
        None
    }

    fn allows_token_requests(&self) -> bool {
        false
    }
}

/// An active controller, and the observations that its invariants need.
pub(crate) struct SimController {
    controller: ActiveController,
    /// Each reply is queued with the number of batches decided up to and including its own.
    deferred: DeferredQueue<(usize, Reply)>,
    /// Ids of the appends whose outcome is pending, in order.
    appends: VecDeque<u64>,
    decided_batches: usize,
    acknowledged_batches: usize,
    /// The time of the last contact with each broker.
    contacts: BTreeMap<NodeId, Duration>,
    activated_at: Duration,
    /// Whether the image was compared with the log since the last decision.
    is_compared: bool,
}

impl std::fmt::Debug for SimController {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "the controller of epoch {}", self.epoch())
    }
}

impl SimController {
    pub(crate) fn epoch(&self) -> Epoch {
        self.controller.epoch()
    }

    /// Returns the next timer deadline, on the host's clock.
    pub(crate) fn deadline(&self) -> Duration {
        self.controller.deadline()
    }

    /// Returns true if all decisions are committed.
    pub(crate) fn is_idle(&self) -> bool {
        self.deferred.is_idle()
    }

    pub(crate) fn controller(&self) -> &ActiveController {
        &self.controller
    }

    /// Returns the unfenced brokers.
    fn unfenced_brokers(&self) -> Vec<NodeId> {
        let brokers = self.controller.image().brokers.values();
        brokers
            .filter(|broker| !broker.fenced)
            .map(|broker| broker.broker_id)
            .collect()
    }

    /// Returns the time since the last contact with a broker.
    fn since_contact(&self, broker: NodeId, now: Duration) -> Duration {
        now - self.contacts.get(&broker).copied().unwrap_or(self.activated_at)
    }
}

impl World {
    /// Reports completed appends to the controller, and activates or drops it to match Raft leadership.
    pub(crate) fn update_controller(&mut self, index: usize) -> Result<(), Violation> {
        self.complete_appends(index)?;
        let leadership = leadership(&self.hosts[index]);
        let Some(process) = &mut self.hosts[index].process else {
            return Ok(());
        };
        let epoch = leadership.map(|leadership| leadership.epoch);
        if let Some(previous) = process.controller.take_if(|active| Some(active.epoch()) != epoch) {
            self.record(index, "deactivated", || format!("drops {previous:?}"));
        }
        if let Some(leadership) = leadership
            && self.hosts[index].controller().is_none()
        {
            self.activate_controller(index, leadership)?;
        }
        self.send_appends(index)?;
        self.compare_images(index)
    }

    fn activate_controller(&mut self, index: usize, leadership: Leadership) -> Result<(), Violation> {
        let host = &mut self.hosts[index];
        let (now, node_id) = (host.clock.now(self.time).elapsed, host.key().id);
        let (Some(config), Some(process)) = (&self.controller_config, &mut host.process) else {
            return Ok(());
        };
        let mut config = config.clone();
        config.settings.node_id = node_id;
        let (replay, end) = (process.replica.metadata(), process.replica.end.offset);
        // Only an activation that succeeds consumes a random number.
        let mut random = self.random.clone();
        let activation = ActiveController::activate(&config, leadership, (replay, end), now, random.number())
            .map_err(|error| {
                Violation::new(
                    "a controller can activate on any committed log",
                    error.to_string(),
                )
            })?;
        let Some(activation) = activation else {
            return Ok(());
        };
        self.random = random;
        process.controller = Some(SimController {
            controller: activation.controller,
            deferred: DeferredQueue::new(end),
            appends: VecDeque::new(),
            decided_batches: 0,
            acknowledged_batches: 0,
            contacts: BTreeMap::new(),
            activated_at: now,
            is_compared: false,
        });
        self.record(index, "activated", || {
            format!("becomes active controller at offset {end}")
        });
        self.push_decision(index, activation.batches, None)
    }

    /// Handles a controller request. `reply` gets `None` if the host is not the active controller or resigns
    /// before the commit.
    pub(crate) fn handle_controller_request(
        &mut self,
        index: usize,
        request: &AnyRequest,
        reply: impl FnOnce(&mut World, Option<AnyResponse>) + 'static,
    ) -> Result<(), Violation> {
        let now = self.hosts[index].clock.now(self.time);
        if self
            .controller_mut(index)
            .is_some_and(|active| active.controller.is_overdue(now.elapsed))
        {
            self.tick_controller(index)?;
        }
        let Some(process) = &mut self.hosts[index].process else {
            return Ok(());
        };
        let version = *request
            .api()
            .known
            .as_ref()
            .expect("the API is implemented")
            .end();
        let decided = process.controller.as_mut().and_then(|active| {
            let committed = active.deferred.committed();
            Some((
                active
                    .controller
                    .handle(committed, now, &SuperUser, version, request)?,
                active,
            ))
        });
        let Some((Decision { batches, response }, active)) = decided else {
            reply(self, None);
            return Ok(());
        };
        if let Some((broker, epoch)) = contact(request, &response) {
            let known = active.controller.image().brokers.get(&broker);
            if known.is_none_or(|known| known.broker_epoch != epoch) {
                let problem = format!("host{index} accepts {request:?} with a stale broker epoch");
                return Err(Violation::new(
                    "requests from a stale broker incarnation are rejected",
                    problem,
                ));
            }
            active.contacts.insert(broker, now.elapsed);
        }
        self.record(index, "decision", || {
            let records: usize = batches.iter().map(BatchBuilder::count).sum();
            format!("generates {records} records: {response:?}")
        });
        let reply = |world: &mut World, end: Option<Offset>| reply(world, end.map(|_| response));
        self.push_decision(index, batches, Some(Box::new(reply)))
    }

    /// Runs a controller operation that is not a request; see [`ActiveController::run`]. `reply` gets the
    /// committed end offset, or `None` as for a request. If the operation fails, `reply` is dropped and the
    /// error is returned.
    pub(crate) fn run_controller_step<E>(
        &mut self,
        index: usize,
        epoch: Option<Epoch>,
        step: impl FnOnce(&mut Controller) -> Result<Vec<BatchBuilder>, E>,
        reply: impl FnOnce(&mut World, Option<Offset>) + 'static,
    ) -> Result<Option<E>, Violation> {
        let active = self.controller_mut(index);
        match active.and_then(|active| active.controller.run(active.deferred.committed(), epoch, step)) {
            Some(Ok(batches)) => self.push_decision(index, batches, Some(Box::new(reply)))?,
            Some(Err(error)) => return Ok(Some(error)),
            None => reply(self, None),
        }
        Ok(None)
    }

    /// Fires the controller's timers and checks its fencing decisions.
    pub(crate) fn tick_controller(&mut self, index: usize) -> Result<(), Violation> {
        let now = self.hosts[index].clock.now(self.time);
        let process = self.hosts[index].process.as_mut();
        let Some(active) = process.and_then(|process| process.controller.as_mut()) else {
            return Ok(());
        };
        if active.controller.deadline() > now.elapsed {
            return Ok(());
        }
        let before = active.unfenced_brokers();
        let batches = active.controller.tick(now);
        let after = active.unfenced_brokers();
        let timeout = self
            .controller_config
            .as_ref()
            .expect("a controller config is set")
            .settings
            .session_timeout;
        let mut fenced = before.iter().filter(|id| !after.contains(id));
        if let Some(id) = fenced.find(|id| active.since_contact(**id, now.elapsed) < timeout) {
            let elapsed = active.since_contact(*id, now.elapsed);
            let problem = format!("host{index} fences broker {id} only {elapsed:?} after its last contact");
            return Err(Violation::new(
                "a broker with a live session is not fenced",
                problem,
            ));
        }
        // If the deadline is still due, the next tick fences the remaining brokers.
        if active.controller.deadline() > now.elapsed
            && let Some(id) = after
                .iter()
                .find(|id| active.since_contact(**id, now.elapsed) > timeout)
        {
            let problem = format!("host{index} does not fence broker {id}, whose session expired");
            return Err(Violation::new(
                "a broker with an expired session is fenced",
                problem,
            ));
        }
        self.push_decision(index, batches, None)
    }

    fn controller_mut(&mut self, index: usize) -> Option<&mut SimController> {
        self.hosts[index].process.as_mut()?.controller.as_mut()
    }

    /// Queues a decision and appends its batches.
    fn push_decision(
        &mut self,
        index: usize,
        batches: Vec<BatchBuilder>,
        reply: Option<Reply>,
    ) -> Result<(), Violation> {
        let active = self
            .controller_mut(index)
            .expect("this controller made the decision");
        active.decided_batches += batches.len();
        active.is_compared = false;
        let reply = reply.map(|reply| (active.decided_batches, reply));
        let effect = active.deferred.push(batches, reply);
        self.execute(index, effect)?;
        self.send_appends(index)?;
        self.compare_images(index)
    }

    fn send_appends(&mut self, index: usize) -> Result<(), Violation> {
        while let Some(batch) = self
            .controller_mut(index)
            .and_then(|active| active.deferred.next_append())
        {
            let append = self.next_append();
            let active = self
                .controller_mut(index)
                .expect("this controller returned the batch");
            active.appends.push_back(append);
            let (id, epoch) = (AppendId(append), active.epoch());
            self.ledger.begin(append, batch.count());
            let batch = batch.values().map(|record| metadata(append, record)).collect();
            self.record(index, "append", || format!("appends batch {append}"));
            self.step(index, Input::Append { id, epoch, batch })?;
        }
        Ok(())
    }

    /// Reports the outcomes of the oldest appends in order, like the server's Raft driver.
    fn complete_appends(&mut self, index: usize) -> Result<(), Violation> {
        loop {
            let epoch = leadership(&self.hosts[index]).map(|leadership| leadership.epoch);
            let process = self.hosts[index].process.as_mut();
            let Some(active) = process.and_then(|process| process.controller.as_mut()) else {
                return Ok(());
            };
            let end = match active.appends.front().map(|append| self.ledger.status(*append)) {
                Some(AppendStatus::Acknowledged(_, end)) => Some(end),
                Some(AppendStatus::Rejected) => None,
                Some(_) if epoch != Some(active.epoch()) => None,
                _ => return Ok(()),
            };
            active.appends.pop_front();
            active.acknowledged_batches += usize::from(end.is_some());
            let effects = active.deferred.complete(end);
            self.execute(index, effects)?;
        }
    }

    fn execute(
        &mut self,
        index: usize,
        effects: impl IntoIterator<Item = Effect<(usize, Reply)>>,
    ) -> Result<(), Violation> {
        let active = self
            .controller_mut(index)
            .expect("this controller returned the effects");
        let (epoch, acknowledged) = (active.epoch(), active.acknowledged_batches);
        for effect in effects {
            match effect {
                Effect::Respond((decided, _), _) if decided > acknowledged => {
                    let problem = format!("host{index} responds after {acknowledged} of {decided} batches");
                    return Err(Violation::new(
                        "a response follows the commit of all earlier records",
                        problem,
                    ));
                }
                Effect::Respond((_, reply), end) => {
                    self.record(index, "respond", || {
                        format!("sends a response that depends on offset {end}")
                    });
                    reply(self, Some(end));
                }
                Effect::Fail((_, reply)) => reply(self, None),
                Effect::Resign => self.step(index, Input::Resign { epoch })?,
            }
        }
        Ok(())
    }

    /// Checks that the controller's image matches the replayed log.
    fn compare_images(&mut self, index: usize) -> Result<(), Violation> {
        let Some(Process {
            controller: Some(active),
            replica,
            ..
        }) = &mut self.hosts[index].process
        else {
            return Ok(());
        };
        if active.is_compared || !active.is_idle() || replica.end.offset < active.deferred.committed() {
            return Ok(());
        }
        active.is_compared = true;
        if replica.metadata().image() != active.controller.image() {
            let problem = format!("host{index}: the image of {active:?} differs from its log");
            return Err(Violation::new("a controller's image matches its log", problem));
        }
        Ok(())
    }
}

/// Returns the epoch in which a host is the leader.
pub(crate) fn leadership(host: &Host) -> Option<Leadership> {
    let node_id = host.key().id;
    let known = host.process.as_ref()?.known_leader?;
    let start = known.epoch_start.filter(|_| known.leader == Some(node_id))?;
    host.is_leader().then_some(Leadership {
        epoch: known.epoch,
        start,
    })
}

/// Returns the broker id and epoch of a successful heartbeat or registration.
fn contact(request: &AnyRequest, response: &AnyResponse) -> Option<(NodeId, BrokerEpoch)> {
    let (broker, epoch, error) = match (request, response) {
        (AnyRequest::BrokerHeartbeat(request), AnyResponse::BrokerHeartbeat(response)) => {
            (request.broker_id, request.broker_epoch, response.error_code)
        }
        (AnyRequest::BrokerRegistration(request), AnyResponse::BrokerRegistration(response)) => {
            (request.broker_id, response.broker_epoch, response.error_code)
        }
        _ => return None,
    };
    (error == ErrorCode::None).then_some((broker, epoch))
}
