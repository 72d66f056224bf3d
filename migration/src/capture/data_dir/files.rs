//! Lists the files of a data directory and iterates over its transaction logs.
//!
//! ```text
//!  dataDir/version-2/snapshot.<zxid>[.gz|.snappy]   fuzzy snapshot of the tree, started at <zxid>
//!  dataLogDir/version-2/log.<zxid>                  transactions from <zxid> on (in dataDir by default)
//! ```
//!
//! Source: ZooKeeper's `FileTxnSnapLog`, `FileTxnLog` and `Util`.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::txn::{Txn, TxnHeader};
use super::txn_log::TxnLogReader;
use crate::capture::CaptureError;
use crate::znode::Zxid;

/// The subdirectory in which a server keeps its files.
pub(super) const VERSION_DIR: &str = "version-2";

/// A snapshot or log file, with the zxid from its name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct DataFile {
    pub(crate) zxid: Zxid,
    pub(crate) path: PathBuf,
    pub(crate) length: u64,
    modified: Option<SystemTime>,
}

/// The snapshot and log files of a server, each sorted by zxid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Files {
    pub(crate) snapshots: Vec<DataFile>,
    pub(crate) logs: Vec<DataFile>,
}

impl Files {
    pub(crate) fn list(data_dir: &Path, log_dir: &Path) -> Result<Files, CaptureError> {
        Ok(Files {
            snapshots: list(data_dir, "snapshot.")?,
            logs: list(log_dir, "log.")?,
        })
    }
}

/// Returns `path/version-2` if that directory exists, otherwise `path`.
pub(crate) fn version_dir(path: &Path) -> PathBuf {
    let inner = path.join(VERSION_DIR);
    if inner.is_dir() { inner } else { path.to_owned() }
}

/// Returns the zxid in a file name of the form `<prefix><hex>[.extension]`.
pub(super) fn zxid_in_name(path: &Path, prefix: &str) -> Option<Zxid> {
    let digits = path
        .file_name()?
        .to_str()?
        .strip_prefix(prefix)?
        .split('.')
        .next()?;
    i64::from_str_radix(digits, 16).ok().map(Zxid)
}

fn list(dir: &Path, prefix: &str) -> Result<Vec<DataFile>, CaptureError> {
    let io = CaptureError::io(dir);
    let mut files = Vec::new();
    for entry in fs::read_dir(dir).map_err(io)? {
        let entry = entry.map_err(io)?;
        let Some(zxid) = zxid_in_name(&entry.path(), prefix) else {
            continue;
        };
        // Follows symbolic links, unlike the entry's own metadata.
        let metadata = match fs::metadata(entry.path()) {
            // A running server may have just purged the file.
            Err(error) if error.kind() == ErrorKind::NotFound && !entry.path().is_symlink() => continue,
            metadata => metadata.map_err(CaptureError::io(&entry.path()))?,
        };
        if metadata.is_file() {
            let (length, modified) = (metadata.len(), metadata.modified().ok());
            files.push(DataFile {
                zxid,
                path: entry.path(),
                length,
                modified,
            });
        }
    }
    files.sort();
    Ok(files)
}

/// The logs that follow a snapshot, each with the offset at which the first walk ended.
///
/// Later walks stop at the same offsets, because a running server may still be appending.
#[derive(Clone, Debug)]
pub(crate) struct Logs {
    after: Zxid,
    files: Vec<(DataFile, u64)>,
    walked: bool,
    /// Zxid and time of a write in the snapshot. A walk fails if the logs have a different time for it.
    pub(super) snapshot_write: Option<(Zxid, i64)>,
    /// The highest zxid in these files, even if it precedes the snapshot. Known after a walk.
    pub(super) last_logged: Zxid,
}

impl Logs {
    /// Selects the files in `logs` that can contain transactions later than `after`.
    pub(crate) fn after(after: Zxid, logs: &[DataFile]) -> Logs {
        let start = logs.iter().rposition(|log| log.zxid <= after).unwrap_or(0);
        let files = logs[start..].iter().map(|log| (log.clone(), u64::MAX)).collect();
        Logs {
            after,
            files,
            walked: false,
            snapshot_write: None,
            last_logged: Zxid(0),
        }
    }

    pub(crate) fn count(&self) -> usize {
        self.files.len()
    }

    /// Calls `visit` for each transaction after the snapshot, in order, and returns the last zxid.
    ///
    /// # Errors
    ///
    /// [`CaptureError::Corrupt`] if a transaction is corrupt or the zxids have a gap.
    pub(crate) fn walk(&mut self, mut visit: impl FnMut(&TxnHeader, Txn<'_>)) -> Result<Zxid, CaptureError> {
        let mut last = self.after;
        for (file, end_offset) in &mut self.files {
            let mut reader = TxnLogReader::open(&file.path, *end_offset)?;
            let mut start = reader.position();
            while let Some((header, txn)) = reader.next_txn()? {
                self.last_logged = self.last_logged.max(header.zxid);
                if let Some((zxid, time)) = self.snapshot_write
                    && zxid == header.zxid
                    && time != header.time
                {
                    return Err(ensemble_mismatch_error(&file.path, start, zxid));
                }
                if header.zxid > self.after {
                    if !follows(last, header.zxid) {
                        return Err(gap_error(&file.path, start, last, header.zxid));
                    }
                    last = last.max(header.zxid);
                    visit(&header, txn);
                }
                start = reader.position();
            }
            if reader.is_torn() && !self.walked {
                tracing::warn!(
                    file = %file.path.display(),
                    offset = start,
                    "Ignoring an incomplete transaction at the end of the log, as ZooKeeper does; the \
                     server stopped while writing it"
                );
            }
            *end_offset = start;
        }
        self.walked = true;
        Ok(last)
    }
}

/// Returns whether there is no gap between two zxids. The counter restarts at 1 in each epoch.
pub(super) fn follows(last: Zxid, next: Zxid) -> bool {
    let (epoch, counter) = (next.0 >> 32, next.0 & 0xffff_ffff);
    next <= last || next.0 == last.0 + 1 || (epoch > last.0 >> 32 && counter == 1)
}

fn gap_error(path: &Path, offset: u64, last: Zxid, next: Zxid) -> CaptureError {
    let problem = format!(
        "transactions between zxid {last} and zxid {next} are missing, so a log file was deleted or \
         truncated. Use the data directory of another server in the ensemble"
    );
    CaptureError::corrupt(path, offset, problem)
}

fn ensemble_mismatch_error(path: &Path, offset: u64, zxid: Zxid) -> CaptureError {
    let problem = format!(
        "transaction {zxid} has a different time in this log than in the snapshot, so the files are \
         from different ensembles. Use the dataDir and the dataLogDir of one server"
    );
    CaptureError::corrupt(path, offset, problem)
}
