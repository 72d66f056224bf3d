//! Errors that prevent a controller from starting or make it stop.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

use kraft_bridge_config::ConfigError;
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_metadata::image::ReplayError;
use kraft_bridge_network::listener::ListenerError;
use kraft_bridge_network::oauth::EndpointError;
use kraft_bridge_network::tls::TlsError;
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::batch::BatchError;
use kraft_bridge_protocol::features::UnsupportedLevelError;
use kraft_bridge_protocol::wire::WireError;
use kraft_bridge_raft::log::LogError;
use kraft_bridge_raft::node::NodeError;
use kraft_bridge_raft::storage::batch_reader::ReadError;
use kraft_bridge_raft::storage::meta_properties::ReadIdentityError;

/// A startup failure or fatal error of a controller.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// The configuration is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// Another process holds the directory lock.
    #[error("{}: the directory is in use by another process; stop that process first", path.display())]
    InUse {
        /// The metadata log directory.
        path: PathBuf,
    },
    /// The directory was never formatted, or has lost its contents.
    #[error(
        "{} is missing; if the controller is new, format the directory first with kraft-bridge format, kraft-bridge \
         migrate or kafka-storage format. If the directory has lost its contents, see docs/guides/troubleshooting.md",
        path.display()
    )]
    NotFormatted {
        /// Path of `meta.properties`.
        path: PathBuf,
    },
    /// An existing `meta.properties` is unreadable or malformed.
    #[error(transparent)]
    Identity(#[from] ReadIdentityError),
    /// The directory belongs to another node or a ZooKeeper-mode broker, or its IDs are missing.
    #[error("{}: {problem}", path.display())]
    WrongDirectory {
        /// Path of `meta.properties`.
        path: PathBuf,
        /// The problem and its fix.
        problem: String,
    },
    /// A file cannot be read or written.
    #[error(transparent)]
    File(#[from] FileError),
    /// The bootstrap records are unreadable or invalid.
    #[error(transparent)]
    Bootstrap(#[from] BootstrapError),
    /// The HTTP server's address cannot be bound.
    #[error("failed to bind the metrics address {address}: {error}; check whether another process uses it")]
    HttpBind {
        /// The requested address.
        address: SocketAddr,
        /// The underlying I/O error.
        error: io::Error,
    },
    /// The Raft node hit a fatal error.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// The metadata log cannot be replayed.
    #[error("failed to replay the metadata log: {0}")]
    Loader(#[from] LoaderError),
    /// The client settings for the other controllers are invalid.
    #[error(transparent)]
    Peers(#[from] TlsError),
    /// The controller cannot obtain its OAuth token.
    #[error(transparent)]
    Token(#[from] EndpointError),
    /// A listener cannot be opened.
    #[error(transparent)]
    Listener(#[from] ListenerError),
    /// A system call for a thread, randomness or a signal handler failed.
    #[error("system error: {0}")]
    System(#[from] io::Error),
    /// A thread panicked, which is a bug.
    #[error("a controller thread exited unexpectedly; this is a bug, see the preceding log messages")]
    ThreadPanicked,
}

/// A fatal error in replaying the log or starting a snapshot. A node that cannot replay the log could not
/// be the active controller either.
#[derive(Debug, thiserror::Error)]
pub enum LoaderError {
    /// A record is of an unknown type or malformed.
    #[error(
        "offset {offset}: failed to decode metadata record: {error}; check whether the cluster uses a newer \
         metadata.version"
    )]
    Record {
        /// Offset of the record.
        offset: Offset,
        /// The cause.
        error: WireError,
    },
    /// A record sets a feature level that this build does not support.
    #[error("offset {offset}: {error}")]
    Unsupported {
        /// Offset of the record.
        offset: Offset,
        /// The level.
        error: UnsupportedLevelError,
    },
    /// A record is inconsistent with the preceding ones.
    #[error("offset {offset}: {error}")]
    Replay {
        /// Offset of the record.
        offset: Offset,
        /// The cause.
        error: ReplayError,
    },
    /// A committed batch is malformed.
    #[error("offset {offset}: {error}")]
    Batch {
        /// Offset of the batch.
        offset: Offset,
        /// The cause.
        error: BatchError,
    },
    /// A required snapshot cannot be read.
    #[error(transparent)]
    Snapshot(#[from] ReadError),
    /// Reading the log failed.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The snapshot file cannot be read.
    #[error(transparent)]
    File(#[from] FileError),
    /// The snapshot writer thread cannot be started.
    #[error("failed to start writing a snapshot: {0}")]
    Thread(#[from] io::Error),
}

/// An error reading the bootstrap records.
#[derive(Debug, thiserror::Error)]
pub enum BootstrapError {
    /// The file cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A newer release formatted the directory with a level that this build does not support.
    #[error("{}: {error}, or reformat the unused directory with an older --release-version", path.display())]
    Unsupported {
        /// Path of the file.
        path: PathBuf,
        /// The level.
        error: UnsupportedLevelError,
    },
    /// The records are not a valid start of a log.
    #[error("{}: {problem}; restore the file from another controller, or reformat the directory", path.display())]
    Invalid {
        /// Path of the file.
        path: PathBuf,
        /// A description of the problem.
        problem: String,
    },
}
