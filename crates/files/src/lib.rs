//! Atomic and durable writes, files that only their owner can read, and the lock on a Kafka log directory.

pub mod atomic_file;
mod dir_lock;
pub mod private;

pub use dir_lock::DirLock;
