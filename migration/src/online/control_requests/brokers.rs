//! Tracks which image each ZooKeeper-mode broker has acknowledged, and builds its next requests.
//!
//! ```text
//!            full update              acknowledged            incremental update
//!  Unknown ───────────────▶ InFlight ──────────────▶ InSync ────────────────────▶ InFlight
//!     ▲                         │                      │
//!     └── no response, error ───┘                      │
//!     └── fenced, re-registered, new claim ────────────┘
//! ```

use std::collections::BTreeMap;

use kraft_bridge_metadata::records::ListenerRecord;
use kraft_bridge_protocol::rpc::AnyRequest;
use kraft_bridge_protocol::{BrokerEpoch, NodeId, Offset};

use super::ClaimedImage;
use super::former::FormerReplicas;
use super::full::{FullUpdate, StalePartitions};
use super::incremental::IncrementalUpdate;

/// Unique id of a [`ControlRequestBatch`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestBatchId(u64);

/// The next control requests for one broker.
#[derive(Clone, Debug)]
pub struct ControlRequestBatch {
    /// Id to report the outcome with.
    pub id: RequestBatchId,
    /// The destination broker.
    pub broker: NodeId,
    /// The broker's inter-broker endpoint.
    pub endpoint: ListenerRecord,
    /// Requests to send in order, each after the response to the previous one.
    pub requests: Vec<AnyRequest>,
}

/// The outcome of sending a [`ControlRequestBatch`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BatchOutcome {
    /// Every request got a response without an error.
    Done,
    /// The broker may not have applied all requests.
    Uncertain,
    /// The broker failed a full LeaderAndIsr request with UNKNOWN_SERVER_ERROR.
    FullRequestFailed,
}

/// Propagation state of all registered ZooKeeper-mode brokers.
#[derive(Debug)]
pub struct LegacyBrokers {
    /// Name of the inter-broker listener.
    listener: String,
    current: Option<ClaimedImage>,
    brokers: BTreeMap<NodeId, Broker>,
    last_batch_id: u64,
}

#[derive(Debug, Default)]
struct Broker {
    epoch: BrokerEpoch,
    state: SyncState,
    acknowledged: Option<Offset>,
    /// The last image whose replicas the broker is assumed to know. Replicas added later are new to it.
    baseline: Option<ClaimedImage>,
    /// An image sent since then but not acknowledged. Its replicas are flagged as new only once more, because
    /// they may already exist and contain records.
    unacked: Option<ClaimedImage>,
    /// Images that the broker may have partly applied since its last acknowledgement.
    maybe_applied: Vec<ClaimedImage>,
    stale: StalePartitions,
    /// Replicas that the broker no longer hosts but may still have on disk.
    former: FormerReplicas,
    /// True if the broker just failed a full LeaderAndIsr request. A 3.9 broker does so while it has a stray
    /// replica without a topic id (an empty one left by an unclean shutdown). An incremental request with the
    /// same contents skips that replica and applies the rest.
    full_request_failed: bool,
}

/// A broker's propagation state.
#[derive(Debug, Default)]
enum SyncState {
    /// The broker's metadata is unknown.
    #[default]
    Unknown,
    /// Requests for this image are in flight.
    InFlight(RequestBatchId, ClaimedImage),
    /// The broker has acknowledged this image.
    InSync(ClaimedImage),
}

impl LegacyBrokers {
    /// Creates an empty tracker that contacts brokers on `listener`.
    pub fn new(listener: String) -> LegacyBrokers {
        LegacyBrokers {
            listener,
            current: None,
            brokers: BTreeMap::new(),
            last_batch_id: 0,
        }
    }

    /// Sets the image to propagate. Images under the same claim must be published in order.
    pub fn publish(&mut self, current: ClaimedImage) {
        let registered = current.image.brokers.values();
        let registered: BTreeMap<NodeId, BrokerEpoch> = registered
            .filter(|broker| broker.is_migrating_zk_broker)
            .map(|broker| (broker.broker_id, broker.broker_epoch))
            .collect();
        self.brokers.retain(|id, _| registered.contains_key(id));
        for (id, epoch) in registered {
            let broker = self.brokers.entry(id).or_insert_with(|| {
                if current.endpoint(id, &self.listener).is_none() {
                    tracing::warn!(broker = %id, listener = self.listener, "Broker has no inter-broker listener; not sending control requests");
                }
                let baseline = current.inherited_baseline((id, epoch));
                Broker {
                    stale: StalePartitions {
                        is_incomplete: baseline.is_some(),
                        ..StalePartitions::default()
                    },
                    baseline,
                    epoch,
                    ..Broker::default()
                }
            });
            if broker.epoch != epoch {
                broker.restart((id, epoch), &current);
            }
            // A fenced broker is treated as unreachable.
            if !current.is_live(id) {
                broker.invalidate();
            }
        }
        self.current = Some(current);
    }

    /// Stops propagation until the next [`LegacyBrokers::publish`].
    pub fn stop(&mut self) {
        self.current = None;
        self.brokers.clear();
    }

    /// Returns the batches to send now. At most one batch per broker is in flight.
    pub fn poll(&mut self) -> Vec<ControlRequestBatch> {
        let Some(current) = &self.current else {
            return Vec::new();
        };
        // Built once and shared by all brokers that need the same update.
        let mut full_update = None;
        let mut changes = BTreeMap::new();
        let mut batches = Vec::new();
        for (id, broker) in &mut self.brokers {
            let Some(endpoint) = current
                .endpoint(*id, &self.listener)
                .filter(|_| current.is_live(*id))
            else {
                continue;
            };
            if broker.needs_full_update(current) {
                broker.invalidate();
                broker.record_stale(*id, current);
            }
            let to = (*id, broker.epoch);
            let requests = match &broker.state {
                SyncState::InFlight(..) => continue,
                SyncState::InSync(known) if known.claim == current.claim && known.end == current.end => {
                    continue;
                }
                SyncState::InSync(_) | SyncState::Unknown if current.awaits_copy() => {
                    vec![current.announcement(broker.epoch)]
                }
                SyncState::InSync(known) if known.claim == current.claim && !known.awaits_copy() => changes
                    .entry(known.end.offset)
                    .or_insert_with(|| IncrementalUpdate::between(known.clone(), current))
                    .requests(to, &self.listener),
                SyncState::InSync(_) | SyncState::Unknown => {
                    let full_update = full_update.get_or_insert_with(|| FullUpdate::new(current));
                    let is_full = !broker.full_request_failed;
                    // Another controller may have sent it replicas in the meantime.
                    let baseline = broker
                        .baseline
                        .as_ref()
                        .filter(|baseline| baseline.claim == current.claim);
                    let stopped = broker
                        .former
                        .stop_replica(to, current)
                        .map(AnyRequest::StopReplica);
                    let all =
                        full_update.requests(current, to, &self.listener, baseline, &broker.stale, is_full);
                    stopped.into_iter().chain(all).collect()
                }
            };
            if requests.is_empty() {
                broker.acknowledge(current.clone());
                continue;
            }
            self.last_batch_id += 1;
            let batch_id = RequestBatchId(self.last_batch_id);
            broker.send(batch_id, current.clone());
            batches.push(ControlRequestBatch {
                id: batch_id,
                broker: *id,
                endpoint: endpoint.clone(),
                requests,
            });
        }
        batches
    }

    /// Records the outcome of a batch.
    pub fn handle_outcome(&mut self, broker: NodeId, batch_id: RequestBatchId, outcome: BatchOutcome) {
        let Some(broker) = self.brokers.get_mut(&broker) else {
            return;
        };
        match &broker.state {
            SyncState::InFlight(id, sent) if *id == batch_id => {
                let sent = sent.clone();
                broker.full_request_failed = outcome == BatchOutcome::FullRequestFailed;
                let is_trusted = mutant!(TrustsLostRequests) && outcome == BatchOutcome::Uncertain;
                if outcome == BatchOutcome::Done || is_trusted {
                    broker.acknowledge(sent);
                } else {
                    broker.invalidate();
                }
            }
            // Stale outcome of a batch for an earlier registration.
            _ => {}
        }
    }

    /// Returns true if the batch is still the broker's in-flight batch.
    pub fn is_in_flight(&self, broker: NodeId, batch_id: RequestBatchId) -> bool {
        let state = self.brokers.get(&broker).map(|broker| &broker.state);
        matches!(state, Some(SyncState::InFlight(id, _)) if *id == batch_id)
    }

    /// Returns each broker with the end offset of the last image it acknowledged, if any.
    pub fn acknowledged(&self) -> impl Iterator<Item = (NodeId, Option<Offset>)> + '_ {
        self.brokers.iter().map(|(id, broker)| (*id, broker.acknowledged))
    }
}

impl Broker {
    fn acknowledge(&mut self, image: ClaimedImage) {
        // A controller announcement contains no replicas.
        if !image.awaits_copy() {
            self.acknowledged = Some(image.end.offset);
            (self.baseline, self.unacked) = (Some(image.clone()), None);
        }
        self.state = SyncState::InSync(image);
        self.maybe_applied.clear();
        self.stale = StalePartitions::default();
        self.former = FormerReplicas::default();
    }

    /// Returns true if the broker needs a full update.
    fn needs_full_update(&self, current: &ClaimedImage) -> bool {
        match &self.state {
            SyncState::Unknown => true,
            SyncState::InFlight(..) => false,
            SyncState::InSync(known) => known.claim != current.claim,
        }
    }

    /// Marks a batch as in flight. Until it is acknowledged, the broker may be in either state.
    fn send(&mut self, batch_id: RequestBatchId, image: ClaimedImage) {
        let before = std::mem::replace(&mut self.state, SyncState::InFlight(batch_id, image));
        if let SyncState::InSync(known) = before {
            self.maybe_applied.push(known);
        }
    }

    /// Resets the state to unknown, remembering what the broker may have applied.
    fn invalidate(&mut self) {
        match std::mem::replace(&mut self.state, SyncState::Unknown) {
            SyncState::InFlight(_, image) => {
                if !image.awaits_copy() {
                    let before = self.unacked.replace(image.clone());
                    self.baseline = before.or(self.baseline.take());
                }
                self.maybe_applied.push(image);
            }
            SyncState::InSync(image) => self.maybe_applied.push(image),
            SyncState::Unknown => {}
        }
    }

    /// Handles a re-registration. The broker lost its in-memory metadata but keeps its logs, possibly on a
    /// failed disk. It cannot have replicas that it was never sent.
    fn restart(&mut self, (id, epoch): (NodeId, BrokerEpoch), current: &ClaimedImage) {
        self.invalidate();
        self.record_stale(id, current);
        *self = Broker {
            baseline: self.unacked.take().or(self.baseline.take()),
            former: std::mem::take(&mut self.former),
            epoch,
            ..Broker::default()
        };
    }

    /// Records the deleted partitions and former replicas that the broker may still have.
    fn record_stale(&mut self, id: NodeId, current: &ClaimedImage) {
        let known = std::mem::take(&mut self.maybe_applied);
        for known in &known {
            self.former.add(id, known, current);
        }
        let topics = known.iter().flat_map(|known| known.image.topics.iter());
        for (name, topic) in topics {
            let exists = current
                .image
                .topics
                .get(name)
                .is_some_and(|current| current.id == topic.id);
            if !exists {
                let partitions = topic.partitions.keys().copied();
                self.stale
                    .partitions
                    .entry(name.to_owned())
                    .or_default()
                    .extend(partitions);
            }
        }
    }
}
