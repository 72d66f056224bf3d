//! A blocking client for controller RPCs, and simulated brokers that use it.

pub mod brokers;
pub mod connection;
pub mod leader;
pub mod topics;
