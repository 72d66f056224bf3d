//! A checkpoint on its way into an image: one thread reads and decodes what another takes in.

use std::path::Path;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::thread;

use kraft_bridge_metadata::image::Replay;
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_protocol::Offset;
use kraft_bridge_raft::log::DiskFile;
use kraft_bridge_raft::log::snapshot_stream::for_each_of_checkpoint;
use kraft_bridge_raft::storage::batch_reader::Entry;

use super::ReplayingError;

/// Records that are handed over at once.
const PIECE_RECORDS: usize = 1024;
/// Pieces that may be decoded before they are taken in.
const PIECES_AHEAD: usize = 8;

/// Records with their offsets.
type Piece = Vec<(Offset, MetadataRecord)>;

/// Reads the whole checkpoint; `path` names it in errors.
///
/// # Errors
///
/// [`ReplayingError`] when it is unsound or holds what is not known here.
pub(super) fn load(file: &dyn DiskFile, path: &Path) -> Result<Replay, ReplayingError> {
    let (pieces, decoded) = sync_channel(PIECES_AHEAD);
    thread::scope(|scope| {
        let decoding = scope.spawn(|| decode(file, path, pieces));
        let replayed = take_in(decoded);
        decoding.join().expect("it does not panic")?;
        replayed
    })
}

fn decode(file: &dyn DiskFile, path: &Path, pieces: SyncSender<Piece>) -> Result<(), ReplayingError> {
    let mut piece = Piece::with_capacity(PIECE_RECORDS);
    for_each_of_checkpoint(file, path, |place, entry| {
        let Entry::Data(bytes) = entry else { return Ok(()) };
        piece.push((place.offset, super::decode(place.offset, bytes)?));
        if piece.len() == PIECE_RECORDS {
            let whole = std::mem::replace(&mut piece, Piece::with_capacity(PIECE_RECORDS));
            // Whoever takes them in has stopped at one that it refuses, and says so.
            drop(pieces.send(whole));
        }
        Ok::<(), ReplayingError>(())
    })?;
    drop(pieces.send(piece));
    Ok(())
}

fn take_in(pieces: impl IntoIterator<Item = Piece>) -> Result<Replay, ReplayingError> {
    let mut replay = Replay::default();
    for (offset, record) in pieces.into_iter().flatten() {
        super::take(&mut replay, offset, record)?;
    }
    Ok(replay)
}
