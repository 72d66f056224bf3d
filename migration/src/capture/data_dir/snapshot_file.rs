//! A single ZooKeeper snapshot as a source, such as a download from ZooKeeper's AdminServer.

use std::fs;
use std::path::{Path, PathBuf};

use itertools::Itertools;

use super::overlay::Overlay;
use super::stream::Stream;
use super::{deliver, files, scan, snapshot};
use crate::capture::staleness::Staleness;
use crate::capture::{Capture, CaptureError, CaptureSummary, chroot};
use crate::znode::{ZnodeSink, Zxid};

/// A snapshot file that is read without transaction logs.
#[derive(Clone, Debug)]
pub struct SnapshotFile {
    path: PathBuf,
    chroot: Option<String>,
}

impl SnapshotFile {
    /// Creates a source for the snapshot at `path`. Without `chroot`, the snapshot must hold exactly one
    /// Kafka cluster.
    pub fn new(path: &Path, chroot: Option<&str>) -> SnapshotFile {
        SnapshotFile {
            path: path.to_owned(),
            chroot: chroot.map(chroot::normalize),
        }
    }

    /// Returns whether `path` is a readable file that starts like a snapshot, compressed or not.
    pub fn is_snapshot(path: &Path) -> bool {
        let magic = Stream::open(path).and_then(|mut stream| stream.read_i32());
        magic.is_ok_and(|magic| magic.to_be_bytes() == snapshot::MAGIC)
    }

    /// Returns the only entry of `dir` if it is a snapshot, unless `dir` is a server's own directory, whose
    /// transaction logs are elsewhere.
    pub fn alone_in(dir: &Path) -> Option<PathBuf> {
        let path = fs::read_dir(dir).ok()?.exactly_one().ok()?.ok()?.path();
        (!dir.ends_with(files::VERSION_DIR) && SnapshotFile::is_snapshot(&path)).then_some(path)
    }
}

impl Capture for SnapshotFile {
    fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError> {
        let mut overlay = Overlay::default();
        let scan = scan::scan(&self.path, &mut overlay)?;
        let name = self.path.display().to_string();
        let summary = deliver(
            &name,
            self.chroot.as_deref(),
            Some(&self.path),
            &scan,
            &overlay,
            sink,
        )?;
        // Only a server's file name has the zxid at which the snapshot started. A number beyond the content
        // may be something else, such as a date.
        let start = files::zxid_in_name(&self.path, "snapshot.").filter(|start| *start <= scan.last_zxid);
        Ok(CaptureSummary {
            source: name + Staleness::SnapshotOnly.suffix(),
            first_zxid: start.unwrap_or(Zxid(0)),
            last_zxid: scan.last_zxid,
            consistent_cut: start == Some(scan.last_zxid),
            ..summary
        })
    }
}
