//! KRaft consensus (KIP-595, KIP-853) and its log.
//!
//! | module | contents |
//! |---|---|
//! | [`quorum`] | a replica as a state machine without I/O: elections, replication, voter changes |
//! | [`log`] | the open log: segments, snapshots and recovery |
//! | [`node`] | the state machine together with the log that executes its storage effects |
//! | [`observer`] | a read-only client of a live quorum |
//! | [`storage`] | the file formats of a log directory, atomic writes and the directory lock |
//! | [`mod@format`] | formatting the directories of a new node |
//!
//! Payloads are opaque bytes: this crate cannot name a metadata record type. It opens no sockets.
//!
//! # Example
//!
//! Append a batch to a log on an in-memory disk, and recover it:
//!
//! ```
//! use std::sync::Arc;
//!
//! use kraft_bridge_protocol::batch::BatchBuilder;
//! use kraft_bridge_protocol::{Epoch, Offset, Timestamp};
//! use kraft_bridge_raft::log::{Log, LogConfig, MemoryDisk};
//!
//! let disk = Arc::new(MemoryDisk::default());
//! let mut log = Log::open(disk.clone(), LogConfig::default())?;
//! let mut batch = BatchBuilder::with_capacity(64);
//! batch.push(None, b"payload");
//! log.append(&mut batch, Epoch(1), Timestamp(0), false)?;
//! log.flush()?;
//! drop(log);
//!
//! let log = Log::open(disk, LogConfig::default())?;
//! assert_eq!(log.end().offset, Offset(1));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#[macro_use(mutant)]
extern crate kraft_bridge_protocol;

pub mod format;
pub mod log;
#[cfg(feature = "mutants")]
pub mod mutants;
pub mod node;
pub mod observer;
pub mod quorum;
pub mod random;
pub mod storage;
