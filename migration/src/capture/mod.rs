//! A capture is one read of all znodes under Kafka's chroot, from any source.
//!
//! ```text
//!  live ensemble ─┐
//!  data directory ├─▶ Capture::read ─▶ ZnodeSink   (decoder, capture file writer, counter)
//!  capture file  ─┘
//! ```
//!
//! Znodes arrive once each, depth first, parents before children. If a znode changes during the read, the
//! source delivers it again or reports its deletion. All sources look the same to a sink.

pub mod acl_store;
pub mod chroot;
pub mod data_dir;
pub mod file;
pub mod parts;
pub mod redact;
mod staleness;

use std::path::{Path, PathBuf};

pub use acl_store::{AclFilterSink, WithAclStore};
pub use data_dir::{DataDir, SnapshotFile};
pub use file::{CaptureFile, CaptureFileWriter};

use kraft_bridge_files::PathError;

use crate::znode::{SinkError, ZkTransaction, ZnodeSink, Zxid};

/// A source of znodes: a live ensemble, a ZooKeeper data directory or a capture file.
pub trait Capture {
    /// Delivers every znode under the chroot to `sink` and returns a summary of the read.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if the source cannot be read completely. Discard the sink's partial contents.
    fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError>;
}

/// A live source that is read in full once and incrementally afterwards.
pub trait IncrementalCapture: 'static {
    /// Delivers every znode under the chroot.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if the source cannot be read completely. The source must then be reopened.
    fn read(&mut self, sink: &mut dyn ZnodeSink) -> impl Future<Output = Result<(), CaptureError>>;

    /// Delivers the changes since the last read, including every transaction committed before this call.
    ///
    /// # Errors
    ///
    /// Same as [`IncrementalCapture::read`].
    fn catch_up(&mut self, sink: &mut dyn ZnodeSink) -> impl Future<Output = Result<(), CaptureError>>;

    /// Records a write that the writer has already applied to the sink. The znode need not be delivered again
    /// unless another client also changed it. A deletion by another client is always delivered, even if this
    /// source never read the znode.
    ///
    /// Every successful write must be recorded before the next [`IncrementalCapture::catch_up`].
    fn record_write(&mut self, path: &str);

    /// Runs a bulk `write`, suppressing the change notifications for it if the source can. The writes must
    /// still be recorded.
    ///
    /// The writes must not include Kafka notification znodes, and each request must write `/migration`
    /// exactly once, even for an empty transaction.
    ///
    /// # Errors
    ///
    /// Any error that `write` returns.
    fn write_unwatched<E>(
        &mut self,
        transactions: &[ZkTransaction],
        mut write: impl AsyncFnMut(&[ZkTransaction]) -> Result<(), E>,
    ) -> impl Future<Output = Result<(), E>> {
        async move { write(transactions).await }
    }

    /// Forces the next catch-up to re-read this znode, even if it has not changed.
    fn invalidate(&mut self, path: &str);

    /// Closes the source.
    fn close(self) -> impl Future<Output = ()>;
}

/// Summary of a completed capture.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CaptureSummary {
    /// Human-readable description of the source. Never contains a password.
    pub source: String,
    /// Chroot inside the ensemble, `/` for none.
    pub chroot: String,
    /// Transactions at or before this one are in the capture.
    pub first_zxid: Zxid,
    /// No transaction after this one is in the capture.
    pub last_zxid: Zxid,
    /// True if the znodes are a point-in-time state of the ensemble, as of `last_zxid`.
    pub consistent_cut: bool,
    /// Number of distinct znodes delivered.
    pub znodes: u64,
    /// Number of znodes that changed during the capture and were read again.
    pub reread: u64,
    /// Total payload size, in bytes.
    pub data_bytes: u64,
}

/// Error that prevents a source from being read completely.
#[derive(Debug, thiserror::Error)]
pub enum CaptureError {
    /// A file of the source could not be opened or read.
    #[error(transparent)]
    Io(#[from] PathError),
    /// A source file is corrupt, truncated, or of the wrong type.
    #[error("{path}, offset {offset}: {problem}")]
    Corrupt {
        /// The file.
        path: PathBuf,
        /// Byte offset of the corruption.
        offset: u64,
        /// Description of the problem and its remedy.
        problem: String,
    },
    /// The snapshots and transaction logs in a data directory do not cover the server's last state.
    #[error("{path}: {problem}")]
    Incomplete {
        /// The directory in which transaction logs were expected.
        path: PathBuf,
        /// The missing data and the remedy.
        problem: String,
    },
    /// No chroot was given, and the source does not contain exactly one Kafka cluster.
    #[error("{0}")]
    Chroot(String),
    /// The ensemble was unreachable, rejected the client, or disconnected during the read.
    #[error("{servers}: {problem}")]
    Ensemble {
        /// Connect string, without credentials.
        servers: String,
        /// Description of the failure and its remedy.
        problem: String,
    },
    /// Required secrets were redacted from the capture, or the passphrase is wrong.
    #[error("{0}")]
    Secrets(String),
    /// The sink failed.
    #[error(transparent)]
    Sink(#[from] SinkError),
}

impl CaptureError {
    /// Returns a function that converts an I/O error on `path`, for use with `map_err`.
    fn io(path: &Path) -> impl Fn(std::io::Error) -> CaptureError + Copy {
        move |source| PathError::at(path)(source).into()
    }

    fn corrupt(path: &Path, offset: u64, problem: impl Into<String>) -> CaptureError {
        CaptureError::Corrupt {
            path: path.to_owned(),
            offset,
            problem: problem.into(),
        }
    }
}
