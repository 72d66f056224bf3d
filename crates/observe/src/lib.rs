//! Read-only access to a cluster: its metadata in ZooKeeper and in KRaft, its health, and its data.

pub mod clock;
pub mod cluster;
pub mod data_check;
pub mod journal;
pub mod metadata;
pub mod source;

use kraft_bridge_migration::parity::CompareOptions;
use kraft_bridge_network::random_bytes;

/// Returns the options for a full comparison at the current time.
///
/// # Errors
///
/// Fails if the time or random bytes are unavailable.
pub fn default_compare_options() -> anyhow::Result<CompareOptions> {
    Ok(CompareOptions::new(clock::report_time()?, random_bytes()?))
}

/// Frees a large value on another thread. The caller, which is often about to exit, does not wait for it.
pub fn drop_in_background(value: impl Send + 'static) {
    rayon::spawn(move || drop(value));
}
