//! Reads the start of the latest snapshot and the log after it, to recover state at startup.

use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::batch::Batch;

use super::snapshot_stream::SnapshotStream;
use super::{Log, LogError};
use crate::storage::batch_reader::{Entry, ReadError, RecordLocation};
use crate::storage::file_names;

/// Number of log bytes read at a time.
const CHUNK_BYTES: usize = 1024 * 1024;

impl Log {
    /// Calls `each` for the records at the start of the latest snapshot, if there is one: at least the
    /// leading control records and the first data batch. The rest is not validated.
    ///
    /// # Errors
    ///
    /// An error if that part is corrupt or cannot be read, and any error returned by `each`.
    pub fn scan_snapshot_start<E: From<LogError> + From<ReadError> + From<FileError>>(
        &self,
        mut each: impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let Some(snapshot) = self.latest_snapshot() else {
            return Ok(());
        };
        let file = self.open_snapshot(snapshot.id)?;
        let mut stream = SnapshotStream::new(&self.path().join(file_names::snapshot(snapshot.id)));
        let (mut has_more, mut has_data) = (true, false);
        while has_more && !has_data {
            has_more = stream.read_chunk(&*file, |location, entry| {
                has_data |= matches!(entry, Entry::Data(_));
                each(location, entry)
            })?;
        }
        Ok(())
    }

    /// Calls `each` for every batch after the latest snapshot, committed or not, with the snapshot's end
    /// offset. The first batch may begin before that offset.
    ///
    /// # Errors
    ///
    /// [`LogError`] if reading fails, and any error returned by `each`.
    pub fn scan_batches<E: From<LogError>>(
        &self,
        mut each: impl FnMut(&Batch<'_>, Offset) -> Result<(), E>,
    ) -> Result<(), E> {
        let end = self.end().offset;
        let snapshot_end = self
            .latest_snapshot()
            .map_or(Offset(0), |latest| latest.id.offset);
        let mut next = snapshot_end.max(self.start_offset());
        while next < end {
            let bytes = self.read(next, end, CHUNK_BYTES)?;
            let mut rest = &bytes[..];
            while !rest.is_empty() {
                let (batch, length) = Batch::decode(rest).expect("validated when the log was opened");
                each(&batch, snapshot_end)?;
                next = batch.end_offset();
                rest = &rest[length..];
            }
        }
        Ok(())
    }
}
