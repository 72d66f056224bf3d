//! Tests `prepare-broker` on directories written by real brokers, each problem with and without its fix:
//!
//! ```text
//! ./test soak broker_dirs
//! ```

pub(super) mod cluster;
mod data_check;
mod epochs;
mod old_formats;
mod strays;
