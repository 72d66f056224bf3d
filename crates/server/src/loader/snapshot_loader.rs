//! Loads a snapshot into an image. One thread reads and decodes while another replays.

use std::path::Path;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread;

use kraft_bridge_metadata::image::Replay;
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_protocol::Offset;
use kraft_bridge_raft::log::DiskFile;
use kraft_bridge_raft::log::snapshot_stream::for_each_in_snapshot;
use kraft_bridge_raft::storage::batch_reader::Entry;

use super::LoaderError;

/// Number of records passed between the threads at a time.
const CHUNK_RECORDS: usize = 1024;
/// Maximum number of decoded chunks that wait to be replayed.
const QUEUED_CHUNKS_MAX: usize = 8;

/// Records with their offsets.
type Chunk = Vec<(Offset, MetadataRecord)>;

/// Reads a whole snapshot. `path` is used in error messages.
///
/// # Errors
///
/// [`LoaderError`] if the snapshot is corrupt or contains unknown records.
pub(super) fn load(file: &dyn DiskFile, path: &Path) -> Result<Replay, LoaderError> {
    let (chunks, decoded) = sync_channel(QUEUED_CHUNKS_MAX);
    thread::scope(|scope| {
        let decoder = scope.spawn(|| decode(file, path, chunks));
        let replayed = replay_chunks(decoded);
        decoder.join().expect("the decoder does not panic")?;
        replayed
    })
}

fn decode(file: &dyn DiskFile, path: &Path, chunks: SyncSender<Chunk>) -> Result<(), LoaderError> {
    let mut chunk = Chunk::with_capacity(CHUNK_RECORDS);
    for_each_in_snapshot(file, path, |position, entry| {
        let Entry::Data(bytes) = entry else { return Ok(()) };
        chunk.push((position.offset, super::decode(position.offset, bytes)?));
        if chunk.len() == CHUNK_RECORDS {
            let full = std::mem::replace(&mut chunk, Chunk::with_capacity(CHUNK_RECORDS));
            // If the receiver is gone, replay has failed and reports its own error.
            drop(chunks.send(full));
        }
        Ok::<(), LoaderError>(())
    })?;
    drop(chunks.send(chunk));
    Ok(())
}

fn replay_chunks(chunks: impl IntoIterator<Item = Chunk>) -> Result<Replay, LoaderError> {
    let mut replay = Replay::default();
    for (offset, record) in chunks.into_iter().flatten() {
        super::apply(&mut replay, offset, record)?;
    }
    Ok(replay)
}
