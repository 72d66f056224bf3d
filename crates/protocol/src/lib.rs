//! Kafka's wire formats: primitives, ids, message schemas, record batches and RPCs.
//!
//! This crate covers encoding on disk and on the wire, and has the value types that all other crates share.
//! It does not interpret records and performs no I/O. Each message is declared as a table with
//! [`messages!`], and [`rpc::APIS`] lists the APIs.
//!
//! # Example
//!
//! Encode a request as a client does, and decode it as a server does:
//!
//! ```
//! use kraft_bridge_protocol::rpc::{AnyRequest, RequestHeader, SaslHandshakeRequest};
//! use kraft_bridge_protocol::wire::Reader;
//!
//! let request = AnyRequest::SaslHandshake(SaslHandshakeRequest {
//!     mechanism: "PLAIN".to_owned(),
//!     ..Default::default()
//! });
//! let (version, correlation_id) = (1, 7);
//! let frame = request.frame(version, correlation_id, Some("my-client"))?;
//!
//! // A frame starts with its length, in four bytes.
//! let mut reader = Reader::for_frame(&frame[4..]);
//! let header = RequestHeader::decode(&mut reader)?;
//! assert_eq!(header.correlation_id, 7);
//! assert_eq!(AnyRequest::decode(&header, &mut reader)?, request);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod batch;
pub mod codes;
pub mod control;
pub mod endpoint;
pub mod features;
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
