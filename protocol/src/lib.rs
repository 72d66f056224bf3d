//! Kafka's wire formats: primitives, ids, message schemas, record batches and RPCs.
//!
//! This crate covers encoding on disk and on the wire. It does not interpret records.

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
