//! Soak tests of the offline migration.

mod broker_dirs;
mod matrix;
mod native_quorum;
mod old_releases;
