//! A capture: one reading of everything below Kafka's chroot, whatever it is read from.
//!
//! ```text
//!  live ensemble ─┐
//!  data directory ├─▶ Capture::read ─▶ ZnodeSink   (decoder, capture file writer, counter)
//!  capture file  ─┘
//! ```
//!
//! Znodes arrive in subtree order, parents before children, each once; a source that saw something change
//! underneath delivers the znode again or says that it is gone. Nothing downstream can tell the sources apart.

pub mod acl_store;
pub mod chroot;
pub mod data_dir;
pub mod file;
pub mod redact;
mod staleness;

pub use acl_store::{Part, WithAclStore};
pub use data_dir::{DataDir, SnapshotFile};
pub use file::{CaptureFile, CaptureFileWriter};

use crate::znode::{SinkError, Unit, ZnodeSink, Zxid};

/// A source of znodes: a live ensemble, a ZooKeeper data directory or a capture file.
pub trait Capture {
    /// Delivers every znode below the chroot to `sink` and says what was read.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] when the source cannot be read to its end; what the sink got so far is no capture.
    fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<Summary, CaptureError>;
}

/// A source that goes on: read whole once, from then on only what has changed.
pub trait Follow: 'static {
    /// Delivers every znode below the chroot.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] when the source cannot be read to its end; then it must be opened anew.
    fn read(&mut self, sink: &mut dyn ZnodeSink) -> impl Future<Output = Result<(), CaptureError>>;

    /// Delivers what has changed since. Afterwards `sink` knows every transaction that was committed before the call.
    ///
    /// # Errors
    ///
    /// As [`Follow::read`].
    fn catch_up(&mut self, sink: &mut dyn ZnodeSink) -> impl Future<Output = Result<(), CaptureError>>;

    /// Notes that `sink` knows of a write by other means: from whoever has made it. It need not be told, unless somebody else has
    /// changed the znode as well. If somebody else has deleted it, `sink` is told, even if the znode was never read here.
    ///
    /// All writes are to be noted that have succeeded before the next [`Follow::catch_up`].
    fn wrote(&mut self, path: &str);

    /// Has `write` make many writes, and spares the source to tell of each of them if it can. They are to be noted as all others.
    ///
    /// None of them is a notification, and each request of `write` writes `/migration` once, also that of an empty unit.
    ///
    /// # Errors
    ///
    /// Those of `write`.
    fn overlook<E>(
        &mut self,
        units: &[Unit],
        mut write: impl AsyncFnMut(&[Unit]) -> Result<(), E>,
    ) -> impl Future<Output = Result<(), E>> {
        async move { write(units).await }
    }

    /// Has this znode be read again the next time, changed or not.
    fn doubt(&mut self, path: &str);

    /// Ends what is open.
    fn close(self) -> impl Future<Output = ()>;
}

/// What a finished reading was.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Summary {
    /// What was read, as a person would name it. Never holds a password.
    pub source: String,
    /// Chroot inside the ensemble, `/` for none.
    pub chroot: String,
    /// Transactions at or before this one are in the capture.
    pub first_zxid: Zxid,
    /// No transaction after this one is in the capture.
    pub last_zxid: Zxid,
    /// Whether the znodes are the state of the ensemble at one moment (`last_zxid`).
    pub consistent_cut: bool,
    /// Znodes delivered, re-read ones counted once.
    pub znodes: u64,
    /// Znodes that changed underneath and were read again.
    pub reread: u64,
    /// Sum of the payloads' lengths, in bytes.
    pub data_bytes: u64,
}

/// Why a source could not be read to its end.
#[derive(Debug, thiserror::Error)]
pub enum CaptureError {
    /// A file of the source could not be opened or read.
    #[error("{path}: {source}")]
    Io {
        /// The file or directory.
        path: std::path::PathBuf,
        /// What the system said.
        source: std::io::Error,
    },
    /// A file of the source is damaged, cut off, or not what it should be.
    #[error("{path}, offset {offset}: {problem}")]
    Damaged {
        /// The file.
        path: std::path::PathBuf,
        /// Byte position of the damage.
        offset: u64,
        /// What is wrong and what to do.
        problem: String,
    },
    /// The snapshots and transaction logs of a data directory do not add up to the server's last state.
    #[error("{path}: {problem}")]
    Incomplete {
        /// The directory in which transaction logs were expected.
        path: std::path::PathBuf,
        /// The missing data and the remedy.
        problem: String,
    },
    /// The source holds several Kafka clusters, or none, and the chroot was not given.
    #[error("{problem}")]
    Chroot {
        /// What was found and how to choose.
        problem: String,
    },
    /// The ensemble could not be reached, refused us, or left us in the middle.
    #[error("{servers}: {problem}")]
    Ensemble {
        /// Connect string, without credentials.
        servers: String,
        /// What happened and what to do.
        problem: String,
    },
    /// Secrets are needed and were left out, or the passphrase is wrong.
    #[error("{0}")]
    Secrets(String),
    /// The receiver failed.
    #[error(transparent)]
    Sink(#[from] SinkError),
}
