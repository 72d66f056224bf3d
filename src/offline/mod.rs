//! The one-shot migration: a captured cluster becomes the directories of its controllers.
//!
//! ```text
//! configuration files ─nodes─▶ NodeFormat ─┐
//! Captured ─translate─▶ records ─tally─────┴─▶ format ─▶ directories ─read_back─▶ the same records, or a failure
//!     └──────────────────── verified: the same cluster, or a failure ◀────────────────────┘
//! ```

mod config_checks;
mod generated;
mod nodes;
pub(crate) mod read_back;
mod security;
mod tally;
pub(crate) mod verified;
mod voter;

pub(crate) use config_checks::unsuited;
pub(crate) use generated::Generated;
pub(crate) use nodes::{bootstrap_records, check_dynamic_voters, controllers, log_dir_paths};
pub(crate) use read_back::read_back;
pub(crate) use security::weakened_security;
pub(crate) use tally::Tally;
pub(crate) use verified::verified;
pub(crate) use voter::{ListedVoters, VoterMismatchError, voter_directory_id};
