//! The online migration: initial copy, dual write, control requests, rehearsal and status.

pub mod control_requests;
pub mod driver;
pub mod dual_write;
pub mod rehearsal;
pub mod status;
