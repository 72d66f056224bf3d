//! Tests `prepare-broker` on directories written by real brokers, each problem with and without its fix:
//!
//! ```text
//! cargo test --test broker_dirs_long
//! ```

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
#![expect(clippy::print_stdout, reason = "record counts are shown with --nocapture")]

mod cluster;
mod data_check;
mod epochs;
mod old_formats;
mod strays;
