//! Apache Kafka and OpenSSL read what kraft-bridge writes, and the reverse.

mod control_requests;
mod migrated_directory;
mod shared_log;
mod signature;
