//! Reads a ZooKeeper data directory (server versions 3.4 to 3.9) without a running server.
//!
//! ```text
//!  log.*       ─▶ collect the paths that changed after the snapshot   (touch)
//!  snapshot.N  ─▶ verify it, load the changed znodes, find chroots    (scan)
//!  log.*       ─▶ replay the transactions on the changed znodes       (apply)
//!  snapshot.N  ─▶ stream it, taking the changed znodes from memory    (deliver)
//! ```
//!
//! Only the changed znodes and one byte per snapshot znode are kept in memory. The result is the state
//! that the server would recover, as of its last complete transaction. It is a consistent cut even if the
//! server is still writing.
//!
//! If the newest snapshot is corrupt, an older one is used only if the logs cover the gap. A snapshot that
//! the logs do not continue is rejected; use [`SnapshotFile`] to read it anyway.

mod child_counts;
mod coverage;
mod files;
mod overlay;
mod scan;
mod snapshot;
mod snapshot_file;
mod stream;
mod txn;
mod txn_log;

#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};

use coverage::{Coverage, coverage};
use files::{DataFile, Files, Logs};
use kraft_bridge_protocol::text::counted;
use overlay::Overlay;
use scan::{Delivery, Scan};
pub use snapshot::{SnapshotReader, StoredZnode};
pub use snapshot_file::SnapshotFile;
pub use txn::{Multi, Paths, Txn, TxnHeader};
pub use txn_log::TxnLogReader;

use super::staleness::Staleness;
use super::{Capture, CaptureError, CaptureSummary, chroot};
use crate::znode::{ZnodeSink, Zxid};

/// A ZooKeeper server's data directory.
#[derive(Clone, Debug)]
pub struct DataDir {
    data_dir: PathBuf,
    log_dir: PathBuf,
    chroot: Option<String>,
}

/// A verified snapshot, if there is one, and the transaction logs that follow it.
struct Tree<'a> {
    snapshot: Option<&'a DataFile>,
    scan: Scan,
    logs: Logs,
    overlay: Overlay,
    last_zxid: Zxid,
}

impl DataDir {
    /// Opens the data directory at `path` (`dataDir` or its `version-2` subdirectory).
    ///
    /// `log_dir` is the server's `dataLogDir`, if set. Without `chroot`, there must be exactly one Kafka
    /// cluster.
    ///
    /// # Errors
    ///
    /// [`CaptureError::Io`] if `path` is not a directory, [`CaptureError::Corrupt`] if it is not a data
    /// directory, [`CaptureError::Incomplete`] if its transaction logs are missing.
    pub fn open(path: &Path, log_dir: Option<&Path>, chroot: Option<&str>) -> Result<DataDir, CaptureError> {
        let dir = DataDir {
            data_dir: files::version_dir(path),
            log_dir: files::version_dir(log_dir.unwrap_or(path)),
            chroot: chroot.map(chroot::normalize),
        };
        dir.list()?;
        Ok(dir)
    }

    fn list(&self) -> Result<Files, CaptureError> {
        let files = Files::list(&self.data_dir, &self.log_dir)?;
        if files.snapshots.is_empty() && files.logs.is_empty() {
            return Err(CaptureError::Incomplete {
                path: self.data_dir.clone(),
                problem: "not a ZooKeeper data directory: it contains no snapshot.* or log.* files"
                    .to_owned(),
            });
        }
        let Some(newest) = files.logs.last() else {
            return Err(self.logs_missing("no transaction logs (log.*) found"));
        };
        let data_dir_log = Files::list(&self.data_dir, &self.data_dir)?.logs.pop();
        match data_dir_log.filter(|log| self.log_dir != self.data_dir && log.zxid > newest.zxid) {
            Some(newer) => Err(self.logs_missing(&format!(
                "{} is newer than every log in this directory",
                newer.path.display()
            ))),
            None => Ok(files),
        }
    }

    fn logs_missing(&self, cause: &str) -> CaptureError {
        CaptureError::Incomplete {
            path: self.log_dir.clone(),
            problem: format!(
                "{cause}, so the latest changes would be missing. Set --zookeeper-log-dir to the server's \
                 dataLogDir. If the logs are lost, pass a snapshot file to --from to use its older state"
            ),
        }
    }

    /// Checks that the logs continue the newest snapshot. Returns `Some` if that cannot be confirmed.
    fn check_coverage(&self, files: &Files, tree: &Tree<'_>) -> Result<Option<Staleness>, CaptureError> {
        let Some(snapshot) = files.snapshots.last() else {
            return Ok(None);
        };
        let last_logged = tree.logs.last_logged;
        match coverage(snapshot.zxid, &files.logs, last_logged) {
            Coverage::Continued => Ok(None),
            Coverage::Uncertain => Ok(Some(Staleness::LogMayBeMissing)),
            Coverage::EndsEarly => Err(self.logs_missing(&format!(
                "the transaction logs end at zxid {last_logged}, before {}",
                snapshot.path.display()
            ))),
        }
    }

    /// Loads the newest valid snapshot and the logs that follow it.
    fn load<'a>(&self, files: &'a Files) -> Result<Tree<'a>, CaptureError> {
        let mut skipped: Option<(&DataFile, CaptureError)> = None;
        for snapshot in files.snapshots.iter().rev() {
            match load_from(Some(snapshot), &files.logs) {
                Ok(tree) => return accept(tree, skipped),
                Err(error) if is_corruption_in(&error, &snapshot.path) => {
                    // If no older snapshot is usable, report the error of the newest one.
                    skipped.get_or_insert((snapshot, error));
                }
                Err(error) => return Err(first_error(skipped, error)),
            }
        }
        match files.logs.first() {
            Some(log) if is_initial_zxid(log.zxid) => accept(load_from(None, &files.logs)?, skipped),
            _ => Err(first_error(skipped, self.snapshot_missing(&files.logs))),
        }
    }

    fn snapshot_missing(&self, logs: &[DataFile]) -> CaptureError {
        let first = logs.first().map_or(Zxid(0), |log| log.zxid);
        let problem = format!(
            "no snapshot found and the logs start at zxid {first}, so earlier transactions are missing. \
             Specify both the server's dataDir and its dataLogDir, or use another server's directories"
        );
        CaptureError::corrupt(&self.data_dir, 0, problem)
    }

    fn describe(&self, tree: &Tree<'_>) -> String {
        let snapshot = tree.snapshot.and_then(|file| file.path.file_name());
        let snapshot = snapshot.map_or("no snapshot".into(), |name| name.to_string_lossy());
        format!(
            "{} ({snapshot}, {})",
            self.data_dir.display(),
            counted(tree.logs.count(), "log file", "log files")
        )
    }

    /// Logs a warning if the files changed during the read, which means that a server is running.
    fn warn_if_modified(&self, before: &Files, last_zxid: Zxid) -> Result<(), CaptureError> {
        if Files::list(&self.data_dir, &self.log_dir)? != *before {
            tracing::warn!(
                directory = %self.data_dir.display(),
                %last_zxid,
                "A ZooKeeper server is writing to this directory; later transactions are not captured"
            );
        }
        Ok(())
    }
}

impl Capture for DataDir {
    fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError> {
        let files = self.list()?;
        let tree = self.load(&files)?;
        let staleness = self.check_coverage(&files, &tree)?;
        let name = self.data_dir.display().to_string();
        let snapshot = tree.snapshot.map(|file| file.path.as_path());
        let summary = deliver(
            &name,
            self.chroot.as_deref(),
            snapshot,
            &tree.scan,
            &tree.overlay,
            sink,
        )?;
        self.warn_if_modified(&files, tree.last_zxid)?;
        Ok(CaptureSummary {
            source: self.describe(&tree) + staleness.map_or("", Staleness::suffix),
            first_zxid: tree.last_zxid,
            last_zxid: tree.scan.last_zxid.max(tree.last_zxid),
            // If the snapshot contains transactions that are not in the logs, the result is not a consistent
            // cut.
            consistent_cut: tree.scan.last_zxid <= tree.last_zxid,
            ..summary
        })
    }
}

/// Delivers the znodes under the chroot. Only the chroot and the counts are set in the summary.
fn deliver(
    source: &str,
    chroot: Option<&str>,
    snapshot: Option<&Path>,
    scan: &Scan,
    overlay: &Overlay,
    sink: &mut dyn ZnodeSink,
) -> Result<CaptureSummary, CaptureError> {
    let chroot = match chroot {
        Some(chroot) => chroot.to_owned(),
        None => scan.chroots.find(source)?,
    };
    sink.size_hint(scan.children.znodes() as u64);
    let delivery = Delivery::new(&chroot, overlay, sink);
    let delivered = match snapshot {
        Some(snapshot) => delivery.deliver(snapshot, &scan.children)?,
        None => delivery.deliver_without_snapshot()?,
    };
    if delivered.znodes == 0 {
        return Err(CaptureError::Chroot(format!(
            "{source}: chroot {chroot} does not exist"
        )));
    }
    Ok(CaptureSummary { chroot, ..delivered })
}

/// Applies the logs to `snapshot`, which is `None` if the server has not taken a snapshot yet.
fn load_from<'a>(snapshot: Option<&'a DataFile>, logs: &[DataFile]) -> Result<Tree<'a>, CaptureError> {
    let mut logs = Logs::after(snapshot.map_or(Zxid(0), |file| file.zxid), logs);
    let mut overlay = Overlay::default();
    let last_zxid = logs.walk(|header, txn| overlay.touch(header, &txn))?;
    let mut scan = Scan::default();
    match snapshot {
        Some(snapshot) => scan = scan::scan(&snapshot.path, &mut overlay)?,
        None => overlay.start_empty(),
    }
    logs.snapshot_write = scan.last_write;
    logs.walk(|header, txn| overlay.apply(header, txn))?;
    for (path, touched) in overlay.iter() {
        scan.chroots.observe(path, touched.node.is_some());
    }
    Ok(Tree {
        snapshot,
        scan,
        logs,
        overlay,
        last_zxid,
    })
}

/// Returns `tree`, unless a newer snapshot is corrupt and the logs do not cover it.
fn accept<'a>(tree: Tree<'a>, skipped: Option<(&DataFile, CaptureError)>) -> Result<Tree<'a>, CaptureError> {
    match skipped {
        Some((newer, error)) if tree.last_zxid < newer.zxid => Err(error),
        Some((newer, error)) => {
            tracing::warn!(
                snapshot = %newer.path.display(),
                %error,
                "Skipped a corrupt or incomplete snapshot; using an older snapshot and the logs"
            );
            Ok(tree)
        }
        None => Ok(tree),
    }
}

fn first_error(skipped: Option<(&DataFile, CaptureError)>, error: CaptureError) -> CaptureError {
    skipped.map_or(error, |(_, snapshot_error)| snapshot_error)
}

fn is_corruption_in(error: &CaptureError, file: &Path) -> bool {
    matches!(error, CaptureError::Corrupt { path, .. } if path == file)
}

/// Returns whether `zxid` is the first transaction of a standalone server or an ensemble.
fn is_initial_zxid(zxid: Zxid) -> bool {
    matches!(zxid.0, 1 | 0x1_0000_0001)
}
