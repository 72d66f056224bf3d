//! Offline migration: writes a captured cluster to the log directories of its new controllers.
//!
//! ```text
//! configuration files ─nodes─▶ NodeFormat ─┐
//! capture ─translate─▶ records ─tally──────┴─▶ format ─▶ directories ─read_back─▶ must match the tally
//!    └──────────────────── verify: must match the capture ◀───────────────────────────┘
//! ```

mod generated;
mod nodes;
mod pipeline;
mod read_back;
mod tally;
mod verify;

pub(crate) use generated::OutputDir;
pub(crate) use nodes::{add_voters, bootstrap_records, check_dynamic_voters, controllers, voter_record};
pub(crate) use pipeline::pipeline;
pub(crate) use read_back::read_back;
pub(crate) use tally::RecordTally;
pub(crate) use verify::{problems, verify_written};
