//! Drives the Raft node: its thread, its outgoing requests and its published status.

mod channel;
pub(crate) mod driver;
mod log_reader;
mod status;

pub(crate) use channel::Outgoing;
pub(crate) use driver::{Driver, Event, Events, Told, queue};
pub(crate) use log_reader::{Committed, NewCheckpoint};
pub(crate) use status::Status;
