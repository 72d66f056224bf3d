//! Everything about ZooKeeper: reading its metadata, translating it to KRaft records, and keeping both in
//! sync.
//!
//! ```text
//! znodes ─capture, zk─▶ ZnodeSink ─legacy─▶ LegacyCluster ─translate─▶ records ─▶ MetadataImage
//!   ▲                                            │                                      │
//!   └────────── online (dual write) ◀────────── diff ◀───────── translate::project ◀────┘
//!                                                └─▶ parity
//! ```
//!
//! | module | contents |
//! |---|---|
//! | [`znode`] | znodes, operations and Kafka's path layout |
//! | [`capture`] | offline sources: a ZooKeeper data directory or a capture file |
//! | [`legacy`] | the ZooKeeper-mode model, and its encoding in znodes |
//! | [`zk`] | the live ensemble: reads, watches and fenced writes (sessions need the feature `live`) |
//! | [`translate`] | from the model to records, and from an image back to the model |
//! | [`diff`], [`parity`] | differences between ZooKeeper and KRaft, and the parity report |
//! | [`preflight`] | checks before a migration |
//! | [`online`] | the online migration: driver, dual write, control requests, rollback preview and status |
//! | [`config`] | the ZooKeeper keys of broker and controller configuration files |
//!
//! This crate depends on neither `raft` nor `network`.
//!
//! # Example
//!
//! Decode a topic's znode and translate it:
//!
//! ```
//! use kraft_bridge_metadata::image::MetadataImage;
//! use kraft_bridge_metadata::release::Release;
//! use kraft_bridge_migration::legacy::Decoder;
//! use kraft_bridge_migration::translate::Translation;
//! use kraft_bridge_migration::translate::target::Target;
//! use kraft_bridge_migration::znode::{Stat, Znode, ZnodeSink};
//!
//! let mut decoder = Decoder::new();
//! decoder.znode(&Znode {
//!     path: "/brokers/topics/orders",
//!     data: br#"{"version":1,"partitions":{"0":[1,2]}}"#,
//!     stat: Stat::default(),
//! })?;
//! let (cluster, _findings) = decoder.finish();
//!
//! let target = Target { release: Release::NEWEST, min_insync_replicas: None };
//! let mut image = MetadataImage::default();
//! for record in Translation::new(&cluster, "my-cluster", &target).records() {
//!     image.replay(record)?;
//! }
//! assert!(image.topics.get("orders").is_some());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#[macro_use(mutant)]
extern crate kraft_bridge_protocol;

pub mod capture;
pub mod config;
pub mod diff;
pub mod legacy;
#[cfg(feature = "mutants")]
pub mod mutants;
pub mod online;
pub mod parity;
pub mod preflight;
pub mod revert;
pub mod secrets;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
pub mod translate;
pub mod zk;
pub mod znode;
