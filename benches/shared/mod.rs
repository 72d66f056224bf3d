//! Controller processes, simulated brokers and clients shared by both benchmarks.

pub(crate) mod brokers;
pub(crate) mod connection;
pub(crate) mod controllers;
pub(crate) mod leader;
pub(crate) mod topics;
