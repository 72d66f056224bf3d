//! Kafka's bytes: primitives, ids, message tables, record batches and requests.
//!
//! This crate knows how things are written on disk and on the wire, never what a record means.

pub mod batch;
pub mod codes;
pub mod control;
pub mod endpoint;
mod ids;
pub mod messages;
pub mod mutants;
mod node_ids;
pub mod properties;
pub mod rpc;
mod secret;
pub mod text;
mod uuid;
pub mod wire;

pub use ids::*;
pub use node_ids::NodeIds;
pub use secret::Secret;
pub use uuid::{ParseUuidError, Uuid};
