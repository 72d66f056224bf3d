//! Compares what a consumer gets from a replica with what it gets from a peer.

use kraft_bridge_protocol::batch::{Format, HEADER_LENGTH, Header, validate_checksum};
use kraft_bridge_protocol::rpc::ErrorCode;
use kraft_bridge_protocol::{NodeId, Offset, ProducerId, Timestamp};

use super::probes::Probe;
use crate::data::compare::{Observation, Rule};
use crate::data::live::{FetchError, Fetched};
use crate::data::replicas::name;

/// The responses of one replica to a probe.
#[derive(Clone, Debug)]
pub(super) struct View {
    pub(super) log_start: Offset,
    /// The start of the oldest open transaction, or else the high watermark; −1 if the release does not report it.
    pub(super) last_stable: Offset,
    pub(super) high_watermark: Offset,
    pub(super) content: Content,
    /// The producer and the first offset of the aborted transactions from the offset on; `None` if it is not stable.
    pub(super) aborted: Option<Vec<(ProducerId, Offset)>>,
    /// The result of the search for the batch's timestamp, which is −1 if there is no such record.
    pub(super) found_by_time: Option<Offset>,
}

/// The beginning of the records in a response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Content {
    Empty,
    /// A part of a batch.
    Incomplete,
    Corrupt,
    Batch(Batch),
}

/// A batch that is valid, as far as its format shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Batch {
    /// Its first offset; before format v2, its last.
    pub(super) first: Offset,
    pub(super) last: Offset,
    /// `None` before format v2.
    pub(super) checksum: Option<u32>,
    /// The largest timestamp of its records; `None` if it has none, or an older format.
    pub(super) timestamp: Option<Timestamp>,
    /// The producer of a batch with transactional records.
    pub(super) transaction: Option<ProducerId>,
}

impl Batch {
    pub(super) fn decode(records: &[u8]) -> Content {
        let Some(header) = Header::decode(records) else {
            return match records.len() {
                0 => Content::Empty,
                1..HEADER_LENGTH => Content::Incomplete,
                _ => Content::Corrupt,
            };
        };
        let Some(bytes) = usize::try_from(header.size)
            .ok()
            .and_then(|size| records.get(..size))
        else {
            return Content::Incomplete;
        };
        let Ok(checksum) = (header.format == Format::V2)
            .then(|| validate_checksum(bytes))
            .transpose()
        else {
            return Content::Corrupt;
        };
        Content::Batch(Batch {
            first: header.offset,
            last: Offset(header.last_offset),
            checksum,
            // The cleaner keeps a producer's last batch even without records.
            timestamp: header.timestamp.filter(|_| header.count > 0),
            transaction: header.transaction.filter(|_| !header.is_control),
        })
    }
}

impl View {
    /// Returns true if an open transaction has kept `read_committed` from returning the batch at `offset`.
    pub(super) fn is_unstable(&self, offset: Offset) -> bool {
        self.content == Content::Empty && (self.last_stable..self.high_watermark).contains(&offset)
    }

    /// Returns a timestamp whose search must end at the batch or before it.
    pub(super) fn searchable_time(&self) -> Option<Timestamp> {
        self.batch()
            .filter(|batch| batch.first >= self.log_start)?
            .timestamp
    }

    fn batch(&self) -> Option<Batch> {
        match self.content {
            Content::Batch(batch) => Some(batch),
            _ => None,
        }
    }

    /// Returns true if the search for the batch's timestamp has ended at the batch or before it; `None` without a search.
    fn finds_time(&self) -> Option<bool> {
        Some((Offset(0)..=self.batch()?.last).contains(&self.found_by_time?))
    }
}

/// Returns the damage of the probed replica, or the reason why it is unknown. `peer` is `None` if no other replica is in
/// sync. Its responses are the later ones.
pub(super) fn compare(
    probe: &Probe<'_>,
    is_leader: bool,
    own: Fetched<&View>,
    peer: Option<(NodeId, Fetched<&View>)>,
) -> Option<Observation> {
    let on_replica = |rule: Rule, problem: String| rule.on_replica(probe.broker, &name(probe.key), &problem);
    if let Some(problem) = defect(probe, &own) {
        let is_shared = peer.is_some_and(|(_, other)| defect(probe, &other).is_some());
        let rule = if is_shared {
            Rule::NoIntactPeer
        } else {
            Rule::ReplicaDiffers
        };
        return Some(on_replica(rule, problem));
    }
    let (own, peer, other) = match (own, peer) {
        (Ok(own), Some((peer, Ok(other)))) => (own, peer, other),
        (Ok(_), None) => return None,
        (Err(error), _) | (_, Some((_, Err(error)))) => return gap(probe, &error),
    };
    if let Some(problem) = missing_batch(probe, own, other) {
        return Some(on_replica(
            Rule::PeerHasRecords,
            format!("{problem}, which broker {peer} has"),
        ));
    }
    let problem = missing_transaction(probe, own, other)
        .or_else(|| missing_time(probe, own, other))
        // Consumers have read the leader's batch.
        .or_else(|| other_batch(probe, own, other).filter(|_| !is_leader))?;
    Some(on_replica(
        Rule::ReplicaDiffers,
        format!("{problem} on broker {peer}"),
    ))
}

/// Describes the damage that needs no peer to be seen.
fn defect(probe: &Probe<'_>, view: &Fetched<&View>) -> Option<String> {
    let offset = probe.offset;
    match view {
        Err(error @ FetchError::Code(ErrorCode::CorruptMessage | ErrorCode::UnknownServerError)) => {
            Some(format!("the batch at offset {offset} cannot be read: {error}"))
        }
        Ok(view) if matches!(view.content, Content::Incomplete | Content::Corrupt) => Some(format!(
            "the batch at offset {offset} is corrupt, so consumers stop there"
        )),
        _ => None,
    }
}

fn gap(probe: &Probe<'_>, error: &FetchError) -> Option<Observation> {
    // Retention has deleted the batch, or the replica has not yet learned that it is committed.
    let is_expected = matches!(
        error,
        FetchError::Code(ErrorCode::OffsetOutOfRange | ErrorCode::OffsetNotAvailable)
    );
    let consequence = format!(
        "the batches on broker {} were not compared with their peers",
        probe.broker
    );
    (!is_expected).then(|| Observation::unreadable(&consequence, error))
}

fn missing_batch(probe: &Probe<'_>, own: &View, other: &View) -> Option<String> {
    let expected = other.batch().filter(|_| !probe.may_compact)?;
    let next = own.batch().map_or(own.high_watermark, |batch| batch.first);
    (next > expected.last).then(|| format!("the log lacks the records up to offset {}", expected.last))
}

fn other_batch(probe: &Probe<'_>, own: &View, other: &View) -> Option<String> {
    let (batch, expected) = (own.batch()?, other.batch()?);
    let differs = batch.checksum? != expected.checksum? && expected.first <= batch.last;
    (differs && !probe.may_compact).then(|| format!("the batch at offset {} differs from that", probe.offset))
}

/// Describes an invalid time index. Kafka searches only the first segment that claims the timestamp, so an intact log can
/// also miss it, for example after DeleteRecords.
fn missing_time(probe: &Probe<'_>, own: &View, other: &View) -> Option<String> {
    (!own.finds_time()? && other.finds_time()?).then(|| {
        format!(
            "retention can delete the batch at offset {} early, because the time index does not find it as it does",
            probe.offset
        )
    })
}

/// Describes a transaction whose records the replica serves as committed. It cannot know one that began before its log.
fn missing_transaction(probe: &Probe<'_>, own: &View, other: &View) -> Option<String> {
    let start = other.last_stable;
    // With a higher high watermark, the replica may have seen the marker first.
    let is_open = start < other.high_watermark && own.high_watermark <= other.high_watermark;
    // Once retention has deleted the start of a transaction, the leader reports its log start offset. No new copy knows it.
    let is_known = start > other.log_start || start == Offset(0);
    if is_open && is_known && (own.log_start..own.last_stable).contains(&start) {
        return Some(format!(
            "the transaction at offset {start} counts as committed, but is open"
        ));
    }
    let (batch, known) = (own.batch()?, own.aborted.as_ref()?);
    let is_missing = |&&(producer, first): &&(ProducerId, Offset)| {
        // The cleaner removes a transaction from the index together with its records.
        (own.log_start..=probe.offset).contains(&first)
            && (!probe.may_compact || (batch.transaction == Some(producer) && batch.first <= probe.offset))
            && !known
                .iter()
                .any(|&(id, start)| id == producer && start <= probe.offset)
    };
    let (_, first) = other.aborted.as_ref()?.iter().find(is_missing)?;
    Some(format!(
        "the transaction at offset {first} counts as committed, but is aborted"
    ))
}
