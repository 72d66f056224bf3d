//! Compares the configuration that each node runs with the files that it will restart with, and afterwards with the
//! configuration that it has started with.
//!
//! `judge` has the rules before a stop, and `started` those after a start. Both use the comparison of two configurations
//! from `preflight`, [`RunningNode`](kraft_bridge_plan::check::RunningNode).

mod check;
pub(crate) mod inputs;
pub(crate) mod judge;
mod processes;
mod read;
mod reading;
pub(crate) mod started;

pub use self::check::{check_final_files, check_restarts, check_retention, check_started};
pub use self::processes::process_settings;
pub use self::read::{plan_file, recorded_logs};
pub(crate) use self::reading::Reading;
