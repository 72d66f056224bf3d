//! Observes a cluster: its metadata in ZooKeeper and in KRaft, and its health. No request changes the cluster.

pub mod cluster;
pub mod journal;
pub mod metadata;
pub mod source;

use anyhow::Context;
use kraft_bridge_migration::parity::CompareOptions;
use kraft_bridge_network::clock::wall;
use kraft_bridge_network::random_bytes;
use kraft_bridge_protocol::Timestamp;

/// Returns the options for a full comparison at the current time.
///
/// # Errors
///
/// Fails if the time or random bytes are unavailable.
pub fn default_compare_options() -> anyhow::Result<CompareOptions> {
    Ok(CompareOptions::new(report_time()?, random_bytes()?))
}

/// Frees a large value on another thread. The caller, which is often about to exit, does not wait for it.
pub fn drop_in_background(value: impl Send + 'static) {
    rayon::spawn(move || drop(value));
}

/// Returns the current time, or `SOURCE_DATE_EPOCH` if set, which makes reports reproducible.
///
/// # Errors
///
/// Fails if the variable is not a number of seconds.
pub fn report_time() -> anyhow::Result<Timestamp> {
    let Ok(text) = std::env::var("SOURCE_DATE_EPOCH") else {
        return Ok(wall());
    };
    let seconds: i64 = text
        .parse()
        .with_context(|| format!("SOURCE_DATE_EPOCH={text} is not a number of seconds"))?;
    Ok(Timestamp(seconds.saturating_mul(1000)))
}
