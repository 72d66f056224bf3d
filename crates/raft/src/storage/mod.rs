//! File formats of a log directory.

pub mod batch_reader;
pub mod file_names;
pub mod log_dir;
pub mod meta_properties;
pub mod quorum_state;
pub mod snapshot_writer;
