//! Errors of the log.

use std::path::PathBuf;

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::batch::BatchError;
use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch};

use crate::storage::quorum_state::QuorumStateError;

/// An error from a log operation.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// An I/O error. After a failed write or sync the log rejects all writes until the node restarts.
    #[error(transparent)]
    File(#[from] FileError),
    /// An earlier write or sync failed.
    #[error("{}: the log is read-only because an earlier write failed; restart the node", path.display())]
    Failed {
        /// The directory.
        path: PathBuf,
    },
    /// Previously durable data is corrupt.
    #[error(
        "{}, byte {position}, offset {offset}: {problem}. Valid records follow, so this is corruption and \
         not a torn write. Restore the directory, or empty it while a majority of the other voters is \
         running so that the node fetches the log again",
        path.display()
    )]
    Corrupt {
        /// The segment.
        path: PathBuf,
        /// Byte position in the segment.
        position: u64,
        /// Offset expected at that position.
        offset: Offset,
        /// The corruption found.
        problem: CorruptionError,
    },
    /// Previously durable records are missing from the end of the log.
    #[error(
        "{}, byte {position}, offset {offset}: the log is truncated or corrupt here, but was synced up to \
         offset {durable_end}. Restore the directory, or empty it while a majority of the other voters is \
         running so that the node fetches the log again. If this is a copy taken from a running node and no \
         voter has a longer log, delete durable-end in the same directory; records written after the copy \
         are lost",
        path.display()
    )]
    RecordsLost {
        /// The last segment.
        path: PathBuf,
        /// Byte position at which its valid part ends.
        position: u64,
        /// Offset expected at that position.
        offset: Offset,
        /// The durable end offset according to `durable-end`.
        durable_end: Offset,
    },
    /// Two consecutive segments have a gap or overlap.
    #[error("{}: segment starts at offset {found}, but the previous one ends at {expected}; a file was removed \
         or added", path.display())]
    Discontinuous {
        /// The later segment.
        path: PathBuf,
        /// End offset of the previous segment.
        expected: Offset,
        /// Base offset of the later segment.
        found: Offset,
    },
    /// No snapshot covers the records before the log start offset.
    #[error("{}: the log starts at offset {start}, but no snapshot covers the records before it", path.display())]
    StartMissing {
        /// The directory.
        path: PathBuf,
        /// Base offset of the first segment.
        start: Offset,
    },
    /// `partition.metadata` names another topic.
    #[error("{}: the topic id is not that of the metadata log; the directory belongs to another topic", path.display())]
    ForeignPartition {
        /// The file.
        path: PathBuf,
    },
    /// `quorum-state` is invalid. Without it the node could vote twice in an epoch.
    #[error("{}: {source}", path.display())]
    QuorumState {
        /// The file.
        path: PathBuf,
        /// The parse error.
        source: QuorumStateError,
    },
    /// A snapshot cannot be read or created.
    #[error("snapshot {}-{}: {problem}", id.offset, id.epoch)]
    Snapshot {
        /// The snapshot id.
        id: OffsetAndEpoch,
        /// Description of the problem.
        problem: &'static str,
    },
    /// A batch is invalid or does not continue the log. Nothing was written.
    #[error("rejected batch at offset {offset}: {problem}")]
    InvalidBatch {
        /// Offset that the log expected.
        offset: Offset,
        /// The reason for the rejection.
        problem: CorruptionError,
    },
    /// A truncation would remove committed records.
    #[error("cannot truncate the log to offset {offset}, which is below the high watermark {high_watermark}")]
    BelowHighWatermark {
        /// The log end offset that would have resulted.
        offset: Offset,
        /// The current high watermark.
        high_watermark: Offset,
    },
    /// The offset is outside the log.
    #[error("offset {offset} is out of range: the log spans {start} to {end}")]
    OutOfRange {
        /// The requested offset.
        offset: Offset,
        /// The log start offset.
        start: Offset,
        /// The log end offset.
        end: Offset,
    },
}

/// The reason why bytes are not a valid next batch of the log.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CorruptionError {
    /// The batch is malformed.
    #[error(transparent)]
    Batch(#[from] BatchError),
    /// The batch has an unexpected base offset.
    #[error("the batch starts at offset {found}, expected {expected}")]
    Offset {
        /// End offset of the previous batch.
        expected: Offset,
        /// Base offset of the batch.
        found: Offset,
    },
    /// The epoch is below the previous batch's or above the node's current epoch.
    #[error("the batch has epoch {found}, expected {min} to {max}")]
    Epoch {
        /// Epoch of the previous batch.
        min: Epoch,
        /// The node's current epoch.
        max: Epoch,
        /// Epoch of the batch.
        found: Epoch,
    },
    /// The batch exceeds Apache Kafka's size limit.
    #[error("the batch has {0} bytes, but the limit is 8 MiB")]
    TooLong(usize),
}
