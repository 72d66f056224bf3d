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
pub(crate) use nodes::{add_voters, check_dynamic_voters, voter_record};
pub use nodes::{bootstrap_records, controllers};
pub(crate) use pipeline::pipeline;
pub(crate) use read_back::read_back;
pub(crate) use tally::RecordTally;
pub use verify::problems;
pub(crate) use verify::verify_written;
