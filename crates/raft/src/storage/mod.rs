//! File formats of a log directory, atomic writes and the directory lock.

pub mod atomic_file;
pub mod batch_reader;
mod dir_lock;
pub mod file_names;
pub mod log_dir;
pub mod meta_properties;
pub mod private;
pub mod quorum_state;
pub mod snapshot_writer;

pub use dir_lock::DirLock;
