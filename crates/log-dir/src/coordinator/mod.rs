//! Converts and inspects the records of the group and transaction coordinators for a revert to ZooKeeper mode.
//!
//! A coordinator before Kafka 3.4.1 stops loading a partition at the first record that it does not know, and
//! then serves the partition as if it had no offsets or transactions. Clients get no error.
//!
//! A later one skips the records of consumer, share and streams groups, but never writes their tombstones. They would
//! survive until the next migration, conflict with newer records, and keep Kafka 4 from loading the partition. A
//! conversion therefore removes them for every release. It also empties `__share_group_state`, whose epochs would
//! fence a share group that is created again.
//!
//! | module | purpose |
//! |---|---|
//! | `schemas` | the keys and values |
//! | `values` | the versions that each release reads, and the conversion of one record |
//! | `batches` | the conversion of one batch |
//! | `segment` | reading a segment, and telling a torn tail from corruption |
//! | `inspection`, `group_state`, `transaction_state` | findings, from the latest record of each key |
//! | `leftovers` | the records that an earlier revert has left, before a migration |
//! | `upgraded` | the groups that would have no record left but a tombstone |
//! | `compression` | codecs that a release lacks, in any topic |
//!
//! Source: KIP-915; KIP-848, KIP-932 and KIP-1071 for the types of group; KIP-890 and KIP-939 for transactions.

mod batches;
mod compression;
mod group_state;
mod inspection;
mod leftovers;
pub(super) mod schemas;
mod segment;
#[cfg(test)]
mod tests;
mod transaction_state;
mod upgraded;
mod values;

use std::collections::BTreeSet;
use std::io::Write;
use std::num::NonZeroU32;
use std::path::Path;
use std::time::Duration;

pub(crate) use compression::unsupported_compression;
pub(crate) use inspection::{Inspection, inspect_replica, read_transactions};
use kraft_bridge_config::ConfigError;
use kraft_bridge_diagnostics::Code;
use kraft_bridge_health::TRANSACTIONS_TOPIC;
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_protocol::Timestamp;

pub use self::leftovers::Leftovers;
use self::segment::SegmentReader;
use crate::{BrokerDirError, OFFSETS_TOPIC};

/// The topic in which the share coordinator stores the progress of share groups.
const SHARE_STATE_TOPIC: &str = "__share_group_state";
/// The topics that can have [`Leftovers`].
pub const GROUP_TOPICS: [&str; 2] = [OFFSETS_TOPIC, SHARE_STATE_TOPIC];

/// The blockers about groups whose clients cannot consume after a revert.
pub const STOPPED_GROUPS: [Code; 3] = [
    Code::RevertGroupRunning,
    Code::RevertShareGroup,
    Code::RevertStaticMembers,
];

/// An internal topic in which a coordinator stores its state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CoordinatorTopic {
    /// `__consumer_offsets`
    Offsets,
    /// `__transaction_state`
    Transactions,
    /// `__share_group_state`
    ShareState,
}

impl CoordinatorTopic {
    /// Returns the topic with this name; `None` for any other topic.
    pub(crate) fn from_name(name: &str) -> Option<CoordinatorTopic> {
        match name {
            OFFSETS_TOPIC => Some(CoordinatorTopic::Offsets),
            TRANSACTIONS_TOPIC => Some(CoordinatorTopic::Transactions),
            SHARE_STATE_TOPIC => Some(CoordinatorTopic::ShareState),
            _ => None,
        }
    }
}

/// The parameters of a conversion. Equal parameters produce equal bytes on every broker.
#[derive(Clone, Debug)]
pub struct Conversion {
    /// The release that will read the records.
    pub release: ZkRelease,
    /// Time of the revert.
    pub now: Timestamp,
    /// `offsets.retention.minutes` of the old broker.
    pub offsets_retention: Duration,
    /// The groups whose tombstones become records of an empty group, so that Kafka 4 keeps their offsets.
    pub(crate) upgraded_groups: BTreeSet<String>,
}

impl Conversion {
    /// Returns the parameters for a broker that will run `release` with `config`.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if `offsets.retention.minutes` is invalid.
    pub fn new(
        release: ZkRelease,
        now: Timestamp,
        config: &ZkBrokerConfig,
    ) -> Result<Conversion, ConfigError> {
        // KIP-186 raised the default.
        let default_days = if release.is_before(2, 0) { 1 } else { 7 };
        let minutes = config
            .properties
            .parsed("offsets.retention.minutes", "a positive number of minutes")?;
        let minutes = minutes.map_or(default_days * 24 * 60, NonZeroU32::get);
        Ok(Conversion {
            release,
            now,
            offsets_retention: Duration::from_mins(minutes.into()),
            upgraded_groups: BTreeSet::new(),
        })
    }

    /// Returns the parameters for replicas in which an [`Inspection`] has found these groups.
    pub(crate) fn with_upgraded_groups(&self, groups: &BTreeSet<String>) -> Conversion {
        Conversion {
            upgraded_groups: groups.clone(),
            ..*self
        }
    }

    fn retention_ms(&self) -> i64 {
        self.offsets_retention.as_millis().try_into().unwrap_or(i64::MAX)
    }

    /// Returns the end of the offsets retention that starts at `start`.
    fn retained_until(&self, start: Timestamp) -> Timestamp {
        Timestamp(start.0.saturating_add(self.retention_ms()))
    }
}

/// Writes a stopped broker's segment to `out` with only records that the release reads.
///
/// Offsets do not change, but positions do, so the segment's `.index` and `.timeindex` become invalid. A torn
/// tail is copied, and the broker's log recovery truncates it. Only the last segment in its directory can have
/// one.
///
/// # Errors
///
/// Fails if the segment is unreadable or corrupt, has a record that [`inspect_replica`] reports as
/// unconvertible, or `out` fails. The output is then incomplete.
pub(crate) fn convert_segment(
    topic: CoordinatorTopic,
    segment: &Path,
    conversion: &Conversion,
    out: &mut dyn Write,
) -> Result<(), BrokerDirError> {
    let write_failed = |error| BrokerDirError::WriteCopy(segment.to_owned(), error);
    let mut reader = SegmentReader::open(segment, segment::may_be_torn(segment)?)?;
    while reader.advance()? {
        let converted = batches::convert(topic, reader.batch(), conversion)
            .map_err(|error| BrokerDirError::Convert(reader.location(), conversion.release, error))?;
        out.write_all(converted.as_deref().unwrap_or(reader.batch()))
            .map_err(write_failed)?;
    }
    reader.copy_tail(out).map_err(write_failed)
}
