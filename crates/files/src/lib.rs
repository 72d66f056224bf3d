//! Atomic and durable writes, files that only their owner can read, the lock on a Kafka log directory, and
//! root's access to the directories of other users.

pub mod atomic_file;
mod dir_lock;
pub mod handle;
mod path_error;
pub mod private;
pub mod user;

pub use dir_lock::DirLock;
pub use path_error::PathError;
