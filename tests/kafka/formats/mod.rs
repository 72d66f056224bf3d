//! Apache Kafka reads the files that kraft-bridge writes, and the reverse.

mod migrated_directory;
mod shared_log;
