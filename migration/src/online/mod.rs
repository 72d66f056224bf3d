//! The online migration: initial copy, dual write, control requests, rollback preview and status.

pub mod control_requests;
pub mod driver;
pub mod dual_write;
pub mod rollback_preview;
pub mod status;
