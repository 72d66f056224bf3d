//! The places where nodes run.

pub mod containers;
