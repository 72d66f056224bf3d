//! The active controller: a state machine over the metadata image that exists while this node is the leader.
//!
//! ```text
//!                      ┌────────────────── Controller ───────────────────┐
//!  request ── handle ─▶│ Draft: applies each record to the image         │─▶ records ─▶ log
//!  time ───── tick ───▶│ as soon as it is generated                      │─▶ response, once they are committed
//!                      └─────────────────────────────────────────────────┘
//! ```
//!
//! The state machine performs no I/O: the caller passes in the time and an RNG seed. [`ActiveController`]
//! binds it to a leader epoch, and [`DeferredQueue`] holds back each response until all earlier records are
//! committed. When the node loses leadership, both are dropped, and any change that is not in the log is
//! lost.
//!
//! Modules have the same names as the corresponding record modules: `brokers`, `partitions`, `topics`,
//! `configs`.
//!
//! Source: KIP-631 (the quorum controller), and the behaviour of Apache Kafka 3.9 and 4.4.
//!
//! # Example
//!
//! Activate a controller on an empty log. It returns the bootstrap records for the caller to append:
//!
//! ```
//! use std::time::Duration;
//!
//! use kraft_bridge_controller::{Controller, ControllerSettings};
//! use kraft_bridge_metadata::image::{METADATA_VERSION, Replay};
//! use kraft_bridge_metadata::records::FeatureLevelRecord;
//! use kraft_bridge_metadata::release::Release;
//! use kraft_bridge_protocol::{NodeId, Offset};
//!
//! let version = Release::V3_9.metadata_version();
//! let bootstrap = [FeatureLevelRecord {
//!     name: METADATA_VERSION.into(),
//!     feature_level: version.0,
//!     ..Default::default()
//! }
//! .into()];
//! let settings = ControllerSettings::new(NodeId(3000), "my-cluster");
//! let (log, log_end, now, seed) = (Replay::default(), Offset(1), Duration::ZERO, 7);
//!
//! let activation = Controller::activate(settings, &log, log_end, &bootstrap, now, seed)?;
//! assert!(!activation.batches.is_empty());
//! assert_eq!(activation.controller.image().metadata_version(), version);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#[macro_use(mutant)]
extern crate kraft_bridge_protocol;

mod acls;
mod activation;
mod active;
mod brokers;
mod configs;
mod controller;
mod controllers;
mod decision;
mod deferred;
mod delta_boundary;
mod distinct;
mod draft;
mod features;
mod migration;
#[cfg(feature = "mutants")]
pub mod mutants;
mod mutation_quota;
mod partitions;
mod producer_ids;
mod quotas;
mod registrations;
mod request_limits;
mod schedule;
mod scram;
mod settings;
mod tokens;
mod topics;

pub use acls::describe_acls;
pub use activation::{Activation, ActivationError};
pub use active::{ActiveController, ControllerConfig, Leadership};
pub use brokers::fast_heartbeat_response;
pub use configs::{
    BrokerConfig, ConfigDefinition, ConfigDescriber, broker_config_history, broker_synonyms,
    config_definitions, group_limit_keys, inherited_keys, inheriting_topic_config, is_accepted_by_brokers,
    is_broker_config, is_public_config, is_sensitive_broker_config, is_topic_config,
};
pub use controller::Controller;
pub use decision::Decision;
pub use deferred::{DeferredQueue, Effect};
pub use delta_boundary::is_delta_boundary;
pub use draft::InvalidRecordError;
pub use features::QuorumMembers;
pub use migration::{
    CopyError, FinalizeError, MigrationConfigError, MissingHeartbeatsError, ReadinessError, RollbackError,
    check_readiness, is_in_progress as is_migration_in_progress, is_zk_authoritative,
};
pub use partitions::list_reassignments;
pub use request_limits::{RequestTooLargeError, check_length};
pub use settings::{ControllerSettings, TokenSecret};
