//! Everything that runs on a node's host and reads or changes its directories.

mod broker;
pub mod format;
pub mod host;
pub mod kafka;
pub mod migrate;
pub mod offline;
pub mod prepare_broker;
pub mod record_offsets;
pub mod revert;
pub mod task;

pub use self::broker::scan;
