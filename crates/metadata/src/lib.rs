//! KRaft metadata: the [`records`], the [`image`] built by replaying them, the [`authorizer`] that evaluates
//! its ACLs, and the versions that each Kafka [`release`] supports.
//!
//! This crate does not know where records come from, and performs no I/O.
//!
//! # Example
//!
//! Encode a record as Kafka 3.9 does, then decode and replay it:
//!
//! ```
//! use kraft_bridge_metadata::image::MetadataImage;
//! use kraft_bridge_metadata::records::{MetadataRecord, TopicRecord};
//! use kraft_bridge_metadata::release::Release;
//! use kraft_bridge_protocol::Uuid;
//!
//! let topic_id = Uuid([7; 16]);
//! let record = TopicRecord { name: "orders".into(), topic_id, ..Default::default() };
//! let bytes = Release::V3_9.metadata_version().encode(&record.into())?;
//!
//! let (record, _version) = MetadataRecord::decode(&bytes)?;
//! let mut image = MetadataImage::default();
//! image.replay(record)?;
//! assert_eq!(image.topics.name(topic_id), Some("orders"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod acls;
pub mod authorizer;
pub mod cidr;
pub mod image;
pub mod partition_map;
pub mod records;
pub mod release;
pub mod version;
pub mod zookeeper;
