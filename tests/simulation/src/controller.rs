//! The active controller on the leader's host. It activates once all earlier epochs are replayed, and defers
//! each response until its records are committed.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use kraft_bridge_controller::{Activation, Controller, ControllerSettings, Decision};
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::records::{AclOperation, MetadataRecord, ResourceType};
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ErrorCode};
use kraft_bridge_protocol::{BrokerEpoch, Epoch, NodeId, Offset};
use kraft_bridge_raft::quorum::{AppendId, Input};

use crate::host::{Host, Process};
use crate::invariants::Violation;
use crate::ledger::AppendStatus;
use crate::replica::metadata;
use crate::world::World;

/// The configuration shared by all controllers in a simulation.
#[derive(Debug)]
pub struct ControllerConfig {
    /// The controller settings. The node id is overridden per host.
    pub settings: ControllerSettings,
    /// The bootstrap records for an empty log.
    pub bootstrap: Vec<MetadataRecord>,
}

/// A callback that receives the committed end offset, or `None` if the controller resigned first.
type Reply = Box<dyn FnOnce(&mut World, Option<Offset>)>;

/// A requester that is authorized for everything.
struct SuperUser;

impl Requester for SuperUser {
    fn authorize(&self, _: AclOperation, _: ResourceType, _: &str) -> bool {
        true
    }

    fn principal(&self) -> &str {
        "User:somebody"
    }

    fn client_id(&self) -> Option<&str> {
        None
    }

    fn allows_token_requests(&self) -> bool {
        false
    }
}

/// An active controller.
pub(crate) struct SimController {
    epoch: Epoch,
    controller: Controller,
    /// End offset of its last committed record.
    committed: Offset,
    deferred: VecDeque<Deferred>,
    /// The time of the last contact with each broker.
    contacts: BTreeMap<NodeId, Duration>,
    activated_at: Duration,
    has_failed: bool,
    /// Whether the image was compared with the log since the last decision.
    is_compared: bool,
}

/// A response that waits for its records to be committed.
struct Deferred {
    appends: VecDeque<u64>,
    reply: Option<Reply>,
}

impl std::fmt::Debug for SimController {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "the controller of epoch {}", self.epoch)
    }
}

impl SimController {
    pub(crate) fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// Returns the next timer deadline, on the host's clock.
    pub(crate) fn deadline(&self) -> Duration {
        self.controller.deadline()
    }

    /// Returns true if all decisions are committed.
    pub(crate) fn is_idle(&self) -> bool {
        self.deferred.is_empty()
    }

    pub(crate) fn controller(&self) -> &Controller {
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
    /// Activates or deactivates the controller to match Raft leadership, and sends completed responses.
    pub(crate) fn update_controller(&mut self, index: usize) -> Result<(), Violation> {
        if self.controller_config.is_none() {
            return Ok(());
        }
        let host = &mut self.hosts[index];
        let leader_term = leadership(host);
        let Some(process) = &mut host.process else {
            return Ok(());
        };
        let epoch = leader_term.map(|(epoch, _)| epoch);
        if let Some(previous) = process.controller.take_if(|active| Some(active.epoch) != epoch) {
            self.record(index, "leaves", || format!("{previous:?} resigns"));
            let replies = previous
                .deferred
                .into_iter()
                .filter_map(|deferred| deferred.reply);
            replies.for_each(|reply| reply(self, None));
        }
        let process = self.hosts[index].process.as_ref();
        if let Some((epoch, start)) = leader_term
            && process
                .is_some_and(|process| process.controller.is_none() && process.replica.end.offset > start)
        {
            self.activate_controller(index, epoch)?;
        }
        self.complete_deferred(index)
    }

    fn activate_controller(&mut self, index: usize, epoch: Epoch) -> Result<(), Violation> {
        let seed = self.random.number();
        let config = self
            .controller_config
            .as_ref()
            .expect("a controller config is set");
        let host = &mut self.hosts[index];
        let (now, node) = (host.clock.now(self.time).elapsed, host.key().id);
        let Some(process) = &mut host.process else {
            return Ok(());
        };
        let replay = process.replica.metadata();
        let end = process.replica.end.offset;
        let settings = ControllerSettings {
            node_id: node,
            ..config.settings.clone()
        };
        let activation = Controller::activate(settings, replay, end, &config.bootstrap, now, seed);
        let Activation {
            controller, batches, ..
        } = activation.map_err(|error| {
            Violation::new(
                "a controller can activate on any committed log",
                error.to_string(),
            )
        })?;
        process.controller = Some(SimController {
            epoch,
            controller,
            committed: end,
            deferred: VecDeque::new(),
            contacts: BTreeMap::new(),
            activated_at: now,
            has_failed: false,
            is_compared: false,
        });
        self.record(index, "takes over", || {
            format!("becomes active controller at offset {end}")
        });
        self.append_decision(index, epoch, batches, None)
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
        let Some(process) = &mut self.hosts[index].process else {
            return Ok(());
        };
        let Some(active) = process.controller.as_mut().filter(|active| !active.has_failed) else {
            reply(self, None);
            return Ok(());
        };
        active.controller.advance_log_end(active.committed);
        let versions = request.api().known.as_ref().expect("the API is implemented");
        let decision = active
            .controller
            .handle(now, &SuperUser, *versions.end(), request);
        // Before the initial copy and during a rollback, most requests are left to the ZooKeeper controller.
        let Some(Decision { batches, response }) = decision else {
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
        let epoch = active.epoch;
        self.record(index, "decides", || {
            let records: usize = batches.iter().map(BatchBuilder::count).sum();
            format!("generates {records} records: {response:?}")
        });
        let reply = |world: &mut World, end: Option<Offset>| reply(world, end.map(|_| response));
        self.append_decision(index, epoch, batches, Some(Box::new(reply)))
    }

    /// Runs a controller operation that is not triggered by a request. `reply` gets the committed end offset,
    /// or `None` as for a request. If the operation fails, `reply` is dropped and the error is returned.
    pub(crate) fn run_controller_step<E>(
        &mut self,
        index: usize,
        step: impl FnOnce(&mut Controller) -> Result<Vec<BatchBuilder>, E>,
        reply: impl FnOnce(&mut World, Option<Offset>) + 'static,
    ) -> Result<Option<E>, Violation> {
        let active = self.hosts[index]
            .process
            .as_mut()
            .and_then(|process| process.controller.as_mut());
        let Some(active) = active.filter(|active| !active.has_failed) else {
            reply(self, None);
            return Ok(None);
        };
        active.controller.advance_log_end(active.committed);
        let epoch = active.epoch;
        match step(&mut active.controller) {
            Ok(batches) => self
                .append_decision(index, epoch, batches, Some(Box::new(reply)))
                .map(|()| None),
            Err(error) => Ok(Some(error)),
        }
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
        let epoch = active.epoch;
        match batches.is_empty() {
            true => Ok(()),
            false => self.append_decision(index, epoch, batches, None),
        }
    }

    /// Appends a decision's batches and defers its response.
    fn append_decision(
        &mut self,
        index: usize,
        epoch: Epoch,
        batches: Vec<BatchBuilder>,
        reply: Option<Reply>,
    ) -> Result<(), Violation> {
        let mut appends = VecDeque::new();
        let mut is_rejected = false;
        let batches: Vec<_> = batches
            .into_iter()
            .map(|batch| (self.next_append(), batch))
            .collect();
        appends.extend(batches.iter().map(|(append, _)| *append));
        let Some(active) = self.controller_mut(index, epoch) else {
            return Ok(());
        };
        active.deferred.push_back(Deferred { appends, reply });
        active.is_compared = false;
        for (append, batch) in batches {
            self.ledger.begin(append, batch.count());
            let batch = batch.values().map(|record| metadata(append, record)).collect();
            self.record(index, "append", || {
                format!("is asked to append decision {append}")
            });
            let id = AppendId(append);
            self.step(index, Input::Append { id, epoch, batch })?;
            is_rejected |= self.ledger.status(append) == AppendStatus::Rejected;
        }
        if is_rejected && let Some(active) = self.controller_mut(index, epoch) {
            active.has_failed = true;
            return self.step(index, Input::Resign { epoch });
        }
        self.complete_deferred(index)
    }

    fn controller_mut(&mut self, index: usize, epoch: Epoch) -> Option<&mut SimController> {
        let seat = self.hosts[index].process.as_mut()?.controller.as_mut();
        seat.filter(|seat| seat.epoch == epoch)
    }

    /// Sends the responses whose records are committed, in order.
    fn complete_deferred(&mut self, index: usize) -> Result<(), Violation> {
        let Some(active) = self.hosts[index]
            .process
            .as_mut()
            .and_then(|process| process.controller.as_mut())
        else {
            return Ok(());
        };
        let mut replies = Vec::new();
        while let Some(deferred) = active.deferred.front_mut() {
            while let Some(append) = deferred.appends.front()
                && let AppendStatus::Acknowledged(_, end) = self.ledger.status(*append)
            {
                deferred.appends.pop_front();
                active.committed = end;
            }
            if !deferred.appends.is_empty() {
                break;
            }
            let reply = active.deferred.pop_front().and_then(|deferred| deferred.reply);
            replies.extend(reply.map(|reply| (reply, active.committed)));
        }
        for (reply, end) in replies {
            self.record(index, "gives", || {
                format!("sends a response that depends on offset {end}")
            });
            reply(self, Some(end));
        }
        self.compare_images(index)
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
        if active.is_compared || !active.is_idle() || replica.end.offset < active.committed {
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

/// Returns the epoch in which a host is the leader, and the epoch's start offset.
pub(crate) fn leadership(host: &Host) -> Option<(Epoch, Offset)> {
    let node_id = host.key().id;
    let known = host.process.as_ref()?.known_leader?;
    let start = known.epoch_start.filter(|_| known.leader == Some(node_id))?;
    host.is_leader().then_some((known.epoch, start))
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
