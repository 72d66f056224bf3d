//! Replays the replicas of the coordinators' topics, and collects what a revert would lose or change.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::batch::Header;
use kraft_bridge_protocol::text::counted;

use super::group_state::GroupState;
use super::segment::SegmentReader;
use super::transaction_state::TransactionState;
use super::{Conversion, CoordinatorTopic, batches, segment};
use crate::scan::file_names;
use crate::segments::SegmentFile;
use crate::{BrokerDirError, records};

/// Attempts to read a replica of a running broker, whose log cleaner may replace a segment at any time.
pub(super) const LIVE_ATTEMPTS: usize = 5;

/// The segments that a conversion changes, each with its size in bytes afterwards, without a torn tail.
pub(crate) type ConvertedSegments = BTreeMap<PathBuf, u64>;

/// The result of a conversion that writes nothing.
#[derive(Debug, Default)]
pub(crate) struct Inspection {
    /// The findings, ordered by path.
    pub(crate) findings: Vec<Finding>,
    pub(crate) converted: ConvertedSegments,
    /// The [`Conversion::upgraded_groups`] that `converted` is for.
    pub(crate) upgraded_groups: BTreeSet<String>,
}

/// Reads every record of the replica in `directory`, and converts it without writing the result. `is_live` is true if
/// the broker may be running.
///
/// # Errors
///
/// Fails if a segment is unreadable or corrupt.
pub(crate) fn inspect_replica(
    topic: CoordinatorTopic,
    directory: &Path,
    conversion: &Conversion,
    is_live: bool,
) -> Result<Inspection, BrokerDirError> {
    let attempts = if is_live { LIVE_ATTEMPTS } else { 1 };
    retry(attempts, directory, || {
        let first = inspect(topic, directory, conversion)?;
        if first.upgraded_groups.is_empty() {
            return Ok(first);
        }
        // Only the end of the log shows which tombstones change.
        inspect(
            topic,
            directory,
            &conversion.with_upgraded_groups(&first.upgraded_groups),
        )
    })
}

fn inspect(
    topic: CoordinatorTopic,
    directory: &Path,
    conversion: &Conversion,
) -> Result<Inspection, BrokerDirError> {
    let (mut groups, mut transactions) = (GroupState::default(), TransactionState::default());
    let (mut failures, mut first_failure) = (0_u64, None);
    let mut converted = ConvertedSegments::new();
    for_each_batch(directory, |reader| {
        let batch = reader.batch();
        let time = Header::decode(batch)
            .and_then(|header| header.timestamp)
            .unwrap_or_default();
        let replayed = batches::convert(topic, batch, conversion).and_then(|new| {
            add_size(&mut converted, reader, new.as_deref());
            records::for_each(batch, &mut |record| match topic {
                CoordinatorTopic::Offsets => groups.apply(record, time),
                CoordinatorTopic::Transactions => transactions.apply(record),
                CoordinatorTopic::ShareState => Ok(()),
            })
        });
        if let Err(error) = replayed {
            failures += 1;
            first_failure.get_or_insert_with(|| format!("{}: {error}", reader.location()));
        }
        Ok(())
    })?;
    let path = directory.display().to_string();
    let mut findings = groups.findings(&path, conversion);
    findings.extend(transactions.findings());
    findings.extend(first_failure.map(|first| {
        let (batches, release) = (counted(failures, "batch", "batches"), conversion.release);
        Code::RevertUnconvertible.at(
            path,
            format!("{batches} cannot be converted for Kafka {release}, starting with {first}"),
        )
    }));
    findings.sort_by_cached_key(|finding| (finding.path.clone(), finding.code));
    Ok(Inspection {
        findings,
        converted,
        upgraded_groups: groups.upgraded(),
    })
}

/// Counts the reader's batch if it has a `new` content, or follows such a batch in its segment.
fn add_size(converted: &mut ConvertedSegments, reader: &SegmentReader<'_>, new: Option<&[u8]>) {
    let length = new.unwrap_or(reader.batch()).len() as u64;
    if let Some(size) = converted.get_mut(reader.path) {
        *size += length;
    } else if new.is_some() {
        converted.insert(reader.path.to_owned(), reader.position + length);
    }
}

/// Replays the replica of `__transaction_state` in `directory`, whose broker may be running.
///
/// # Errors
///
/// Fails if a segment is unreadable or corrupt.
pub(crate) fn read_transactions(directory: &Path) -> Result<TransactionState, BrokerDirError> {
    retry(LIVE_ATTEMPTS, directory, || {
        let mut state = TransactionState::default();
        for_each_batch(directory, |reader| {
            records::for_each(reader.batch(), &mut |record| state.apply(record))
                .map_err(|error| BrokerDirError::Records(reader.location(), error))
        })?;
        Ok(state)
    })
}

pub(super) fn retry<T>(
    attempts: usize,
    directory: &Path,
    read: impl Fn() -> Result<T, BrokerDirError>,
) -> Result<T, BrokerDirError> {
    for _ in 1..attempts {
        match read() {
            Err(error) => {
                tracing::debug!(directory = %directory.display(), %error, "Reading a live replica again")
            }
            result => return result,
        }
    }
    read()
}

pub(super) fn for_each_batch(
    directory: &Path,
    mut visit: impl FnMut(&SegmentReader<'_>) -> Result<(), BrokerDirError>,
) -> Result<(), BrokerDirError> {
    let files = SegmentFile::list(directory, &file_names(directory)?);
    for (index, file) in files.iter().enumerate() {
        let may_be_torn = index + 1 == files.len() && segment::may_be_torn(&file.path)?;
        let mut reader = SegmentReader::open(&file.path, may_be_torn)?;
        while reader.advance()? {
            visit(&reader)?;
        }
    }
    Ok(())
}
