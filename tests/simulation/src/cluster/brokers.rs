//! A modeled broker: its replicas, its position in the metadata log and its pending requests.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_metadata::image::Replay;
use kraft_bridge_protocol::rpc::{
    AnyRequest, BrokerHeartbeatRequest, BrokerRegistrationRequest, SupportedFeature,
};
use kraft_bridge_protocol::{BrokerEpoch, NodeId, Offset, Uuid};

use super::PartitionKey;
use super::acked::Entry;
use super::metadata_log::MetadataLog;
use super::partitions::{Leadership, Replica};
use super::plan::ELR;
use crate::host::CLUSTER_ID;

/// Timeout of a broker's requests.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(800);

/// A broker.
#[derive(Debug)]
pub(super) struct Broker {
    pub(super) id: NodeId,
    /// Number of starts.
    pub(super) incarnation: u32,
    pub(super) phase: Phase,
    /// Simulation time until which the broker is paused.
    pub(super) paused_until: Duration,
    /// Whether a controlled shutdown is in progress.
    pub(super) is_shutting_down: bool,
    /// The previous broker epoch after a clean shutdown, otherwise −1.
    pub(super) previous_epoch: BrokerEpoch,
    /// The broker's view of the metadata.
    pub(super) view: Replay,
    /// Number of metadata records replayed.
    read: usize,
    read_offset: Offset,
    pub(super) next_heartbeat: Duration,
    pending: BTreeMap<u64, (RequestKind, Duration)>,
    pub(super) replicas: BTreeMap<PartitionKey, Replica>,
    pub(super) leaderships: BTreeMap<PartitionKey, Leadership>,
}

/// The lifecycle state of a broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    Down,
    Registering,
    Registered(BrokerEpoch),
}

/// The kind of a pending request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RequestKind {
    Registration,
    Heartbeat,
    ProducerIds,
    Isr(PartitionKey),
}

impl Broker {
    pub(super) fn new(index: usize) -> Broker {
        Broker {
            id: super::id(index),
            incarnation: 0,
            phase: Phase::Down,
            paused_until: Duration::ZERO,
            is_shutting_down: false,
            previous_epoch: BrokerEpoch(-1),
            view: Replay::default(),
            read: 0,
            read_offset: Offset(0),
            next_heartbeat: Duration::ZERO,
            pending: BTreeMap::new(),
            replicas: BTreeMap::new(),
            leaderships: BTreeMap::new(),
        }
    }

    /// Returns true if the broker is neither down nor paused.
    pub(super) fn is_active(&self, time: Duration) -> bool {
        self.phase != Phase::Down && self.paused_until <= time
    }

    /// Returns true if this incarnation is registered with `epoch`. The controller learns what happened to a
    /// stopped incarnation only from the next registration.
    pub(super) fn has_epoch(&self, epoch: BrokerEpoch) -> bool {
        self.phase == Phase::Registered(epoch)
    }

    /// Returns the log of one of the broker's replicas.
    pub(super) fn records(&self, key: PartitionKey) -> &[Entry] {
        self.replicas.get(&key).map_or(&[], |replica| &replica.log)
    }

    /// Returns the offset after the last replayed metadata record.
    pub(super) fn metadata_offset(&self) -> Offset {
        self.read_offset
    }

    /// Returns the number of metadata records that are not replayed yet.
    pub(super) fn unread(&self, log: &MetadataLog) -> usize {
        log.records.len() - self.read
    }

    /// Replays the given number of metadata records.
    pub(super) fn replay(&mut self, log: &MetadataLog, records: usize) {
        for (offset, record) in &log.records[self.read..self.read + records] {
            let pushed = self.view.push(*offset, record.clone());
            pushed.expect("the reference log replayed this record");
            self.read_offset = Offset(offset.0 + 1);
        }
        self.read += records;
        if self.read == log.records.len() {
            self.read_offset = log.end;
        }
    }

    /// Returns the broker epoch, once the broker has replayed its own registration.
    pub(super) fn epoch_in_view(&self) -> Option<BrokerEpoch> {
        let Phase::Registered(epoch) = self.phase else {
            return None;
        };
        let known = self.view.image().brokers.get(&self.id)?;
        (known.broker_epoch == epoch).then_some(epoch)
    }

    /// Drops timed-out requests and returns true if one of this kind is still pending.
    pub(super) fn is_pending(&mut self, kind: RequestKind, time: Duration) -> bool {
        self.pending
            .retain(|_, (_, since)| *since + REQUEST_TIMEOUT > time);
        self.pending.values().any(|(pending, _)| *pending == kind)
    }

    pub(super) fn add_pending(&mut self, call: u64, kind: RequestKind, time: Duration) {
        self.pending.insert(call, (kind, time));
    }

    /// Removes a pending request and returns its kind.
    pub(super) fn take_pending(&mut self, call: u64) -> Option<RequestKind> {
        self.pending.remove(&call).map(|(kind, _)| kind)
    }

    /// Starts a new incarnation, without pending requests or leaderships.
    pub(super) fn start(&mut self) {
        self.incarnation += 1;
        self.phase = Phase::Registering;
        self.is_shutting_down = false;
        self.pending.clear();
        self.leaderships.clear();
    }

    /// Stops the broker and drops the last `lost` records of each replica.
    pub(super) fn stop(&mut self, is_clean: bool, lost: usize) {
        self.previous_epoch = match self.phase {
            Phase::Registered(epoch) if is_clean => epoch,
            _ => BrokerEpoch(-1),
        };
        self.phase = Phase::Down;
        for replica in self.replicas.values_mut() {
            let left = replica.log.len().saturating_sub(lost);
            replica.log.truncate(left);
            replica.high_watermark = replica.high_watermark.min(left);
        }
    }

    pub(super) fn registration(&self) -> AnyRequest {
        let feature = |name: &str, min, max| SupportedFeature::new(name, min, max);
        let id = u128::try_from(self.id.0).expect("ids are not negative");
        AnyRequest::BrokerRegistration(BrokerRegistrationRequest {
            broker_id: self.id,
            cluster_id: CLUSTER_ID.to_owned(),
            incarnation_id: Uuid::from_u128(1000 * u128::from(self.incarnation) + id + 1),
            features: vec![feature("metadata.version", 1, 30), feature(ELR, 0, 1)],
            log_dirs: vec![Uuid::from_u128(1_000_000 + id)],
            previous_broker_epoch: self.previous_epoch,
            ..Default::default()
        })
    }

    pub(super) fn heartbeat(&self, epoch: BrokerEpoch) -> AnyRequest {
        AnyRequest::BrokerHeartbeat(BrokerHeartbeatRequest {
            broker_id: self.id,
            broker_epoch: epoch,
            current_metadata_offset: Offset(self.read_offset.0 - 1),
            want_shut_down: self.is_shutting_down,
            ..Default::default()
        })
    }
}
