//! The checks that guard a run, with one folder for each subject.
//!
//! ```text
//! schedule ─Check─▶ check.rs ─▶ read.rs ─▶ judge.rs ─Verdict─▶ findings, and the sequencer's next move
//!                      └─▶ Store
//! ```
//!
//! The sequencer's schedule decides when a check runs. In each folder, `check.rs` has the functions that a run calls,
//! `read.rs` sends the requests and the tasks, and `judge.rs` has the rules. The rules perform no I/O. A guard writes
//! only to the plan's directory. If its verdict requests a change, the run journals that, and then calls [`restore()`].

pub mod activity;
pub mod addresses;
pub mod clients;
pub mod clocks;
mod context;
pub mod data;
pub mod listeners;
mod restore;
pub mod settings;
#[cfg(test)]
mod simulation;
mod store;
pub mod transactions;
mod verdict;

pub use self::context::{Context, Memory};
pub use self::restore::restore;
pub use self::store::{DataDirectory, Record, Store};
pub use self::verdict::{Expected, Origin, Verdict};
