//! Drives the Raft node: its thread, its outgoing requests and its published status.

mod channel;
pub(crate) mod driver;
mod log_reader;
mod status;

pub(crate) use channel::RaftChannel;
pub(crate) use driver::{RaftDriver, RaftEvent, RaftHandle, RaftWatch, queue};
pub(crate) use log_reader::{CommittedChunk, PendingSnapshot};
pub(crate) use status::RaftStatus;
