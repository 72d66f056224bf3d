//! One function per command. Each takes plain options and returns its result as data, so that the commands, `apply`
//! and its tasks share it.

pub(crate) mod apache;
pub(crate) mod assessment;
pub(crate) mod capture;
pub(crate) mod check_offsets;
pub(crate) mod cleanup;
pub(crate) mod dump;
pub(crate) mod offsets;
pub(crate) mod plan;
pub(crate) mod plan_check;
mod preflight;
pub(crate) mod quorum;
pub(crate) mod revert;
pub(crate) mod rollback;
pub(crate) mod serve;
pub(crate) mod status;
mod verify;
pub(crate) mod verify_report;
pub(crate) mod zero_timeouts;
pub(crate) mod zookeeper_sessions;

pub use preflight::{MigrationMethod, PreflightOutput, ShadowStatus, preflight};
pub(crate) use verify::Watch;
pub use verify::{VerifyOptions, verify};
