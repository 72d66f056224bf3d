//! Modeled brokers and clients, served by the quorum's active controller.
//!
//! ```text
//!  clients ─ topics, configs, reassignments ─┐
//!  brokers ─ registrations, heartbeats, ISRs ┴▶ SimController: the active controller ───── records ─▶ node
//!     ▲ │                                                                                    │ committed
//!     │ └── replicas: logs on disk, and acknowledged records ◀─────────── invariants ◀── MetadataLog
//!     └──────────────────────────── views: each broker's replay position ◀───────────────────┘
//! ```
//!
//! The controller is the production one, driven as on a real node. The brokers model Kafka's: they lead and
//! follow partitions, each with its own log. Every record acknowledged to a producer is tracked.

mod acked;
mod brokers;
mod clients;
mod convergence;
mod invariants;
mod lifecycle;
mod metadata_log;
mod partitions;
mod plan;

use acked::Acked;
use brokers::Broker;
use clients::Client;
use kraft_bridge_controller::ControllerConfig;
use kraft_bridge_metadata::image::{MetadataImage, Partition};
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse};
use kraft_bridge_protocol::{NodeId, PartitionId, Uuid};
use metadata_log::MetadataLog;
use plan::ClusterPlan;

use crate::invariants::Violation;
use crate::random::Random;
use crate::world::{Event, World};

/// A topic id and partition index.
type PartitionKey = (Uuid, PartitionId);

/// The brokers, clients and committed metadata.
#[derive(Debug)]
pub struct Cluster {
    plan: ClusterPlan,
    brokers: Vec<Broker>,
    clients: Vec<Client>,
    log: MetadataLog,
    acked: Acked,
    calls: u64,
}

/// A broker or client event.
#[derive(Debug)]
pub enum ClusterEvent {
    /// A request arrives at a host.
    Request {
        /// Index of the host.
        host: usize,
        /// The call that awaits the response.
        call: Call,
        /// The request.
        request: AnyRequest,
    },
    /// A response arrives. `None` means that the host is not the active controller.
    Response(Call, Box<Option<AnyResponse>>),
    /// A broker does its periodic work.
    BrokerTick {
        /// Index of the broker.
        broker: usize,
        /// The broker's incarnation.
        incarnation: u32,
    },
    /// A client sends its next request.
    ClientTick(usize),
    /// A broker fault is injected.
    Fault,
    /// A broker is started if it is not running.
    Start(usize),
}

/// Identifies a request from a broker or client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Call {
    sender: Sender,
    id: u64,
}

/// The sender of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sender {
    Broker { index: usize, incarnation: u32 },
    Client(usize),
}

impl Cluster {
    /// Creates a cluster that has not been started.
    pub fn new(random: &mut Random) -> Cluster {
        let plan = ClusterPlan::generate(random);
        Cluster {
            brokers: (0..plan.brokers).map(Broker::new).collect(),
            clients: (0..plan.clients).map(Client::new).collect(),
            plan,
            log: MetadataLog::default(),
            acked: Acked::default(),
            calls: 0,
        }
    }

    /// Returns the controller configuration for this cluster.
    pub fn controller_config(&self) -> ControllerConfig {
        ControllerConfig {
            settings: self.plan.settings(),
            bootstrap: self.plan.bootstrap(),
        }
    }

    fn next_call(&mut self, sender: Sender) -> Call {
        self.calls += 1;
        Call {
            sender,
            id: self.calls,
        }
    }
}

impl ClusterEvent {
    /// Returns the host that handles the event, if any.
    pub(crate) fn host(&self) -> Option<usize> {
        match self {
            ClusterEvent::Request { host, .. } => Some(*host),
            _ => None,
        }
    }
}

impl World {
    /// Schedules the startup of the brokers and clients.
    pub(crate) fn begin_cluster(&mut self) {
        let Some(cluster) = &self.cluster else { return };
        let (brokers, clients) = (cluster.brokers.len(), cluster.clients.len());
        let text = format!("{:?}", cluster.plan);
        self.history.record(self.time, "plan", || text);
        for broker in 0..brokers {
            let delay = self.random.millis(0, 2000);
            self.schedule(delay, Event::Cluster(ClusterEvent::Start(broker)));
        }
        for client in 0..clients {
            let delay = self.random.millis(0, 4000);
            self.schedule(delay, Event::Cluster(ClusterEvent::ClientTick(client)));
        }
        self.schedule(Default::default(), Event::Cluster(ClusterEvent::Fault));
    }

    pub(crate) fn handle_cluster_event(&mut self, event: ClusterEvent) -> Result<(), Violation> {
        match event {
            ClusterEvent::Request { host, call, request } => {
                self.handle_controller_request(host, &request, move |world, response| {
                    world.send_from_controller(call, response)
                })
            }
            ClusterEvent::Response(call, response) => self.with_cluster(|world, cluster| match call.sender {
                Sender::Broker { index, incarnation } => {
                    world.on_broker_response(cluster, index, incarnation, call.id, *response)
                }
                Sender::Client(index) => world.on_client_response(cluster, index, call.id, *response),
            }),
            ClusterEvent::BrokerTick { broker, incarnation } => {
                self.with_cluster(|world, cluster| world.tick_broker(cluster, broker, incarnation))
            }
            ClusterEvent::ClientTick(client) => self.with_cluster(|world, cluster| {
                world.tick_client(cluster, client);
                Ok(())
            }),
            ClusterEvent::Fault => self.with_cluster(|world, cluster| {
                world.inject_broker_fault(cluster);
                Ok(())
            }),
            ClusterEvent::Start(broker) => self.with_cluster(|world, cluster| {
                world.start_broker(cluster, broker);
                Ok(())
            }),
        }
    }

    /// Lends out the cluster. Brokers and clients never step a node directly; their requests are queued.
    fn with_cluster(
        &mut self,
        act: impl FnOnce(&mut World, &mut Cluster) -> Result<(), Violation>,
    ) -> Result<(), Violation> {
        let Some(mut cluster) = self.cluster.take() else {
            return Ok(());
        };
        let result = act(self, &mut cluster);
        self.cluster = Some(cluster);
        result
    }

    /// Sends a request to a leader, or occasionally to a random voter.
    fn send_to_controller(&mut self, call: Call, request: AnyRequest) {
        let leaders: Vec<usize> = self.leaders().collect();
        let host = if leaders.is_empty() || self.random.chance(100) {
            self.random.index(self.scenario.voters)
        } else {
            self.random.pick(&leaders)
        };
        self.history.record(self.time, "request", || {
            format!("{call:?} sends to host{host}: {request:?}")
        });
        if self.random.chance(self.network.quality.loss_rate) {
            return;
        }
        let delay = self.network.delay(&mut self.random);
        self.schedule(
            delay,
            Event::Cluster(ClusterEvent::Request { host, call, request }),
        );
    }

    /// Sends a response to a broker or client.
    fn send_from_controller(&mut self, call: Call, response: Option<AnyResponse>) {
        if self.random.chance(self.network.quality.loss_rate) {
            return;
        }
        let delay = self.network.delay(&mut self.random);
        self.schedule(
            delay,
            Event::Cluster(ClusterEvent::Response(call, Box::new(response))),
        );
    }
}

/// Looks up a partition in an image.
fn partition(image: &MetadataImage, key: PartitionKey) -> Option<&Partition> {
    let topic = image.topics.get(image.topics.name(key.0)?)?;
    topic.partitions.get(&key.1)
}

/// Iterates over all partitions in an image.
fn partitions(image: &MetadataImage) -> impl Iterator<Item = (PartitionKey, &Partition)> {
    let topics = image.topics.iter();
    topics.flat_map(|(_, topic)| {
        let partitions = topic.partitions.iter();
        partitions.map(|(number, partition)| ((topic.id, *number), partition))
    })
}

/// Returns the id of the broker at an index.
fn id(index: usize) -> NodeId {
    NodeId(i32::try_from(index).expect("there are few brokers"))
}

/// Returns the index of the broker with an id.
fn broker_index(id: NodeId) -> usize {
    usize::try_from(id.0).expect("ids are not negative")
}
