//! Atomic and durable writes, files that only their owner can read, and the lock on a Kafka log directory.

pub mod atomic_file;
mod dir_lock;
mod path_error;
pub mod private;

pub use dir_lock::DirLock;
pub use path_error::PathError;
