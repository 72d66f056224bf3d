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
//! Source: KIP-631 (the quorum controller), and the behaviour of Apache Kafka 3.9 and 4.3.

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
    ConfigDescriber, group_limit_keys, inherited_keys, inheriting_topic_config, is_accepted_by_brokers,
    is_broker_config, is_sensitive_broker_config, is_topic_config,
};
pub use controller::Controller;
pub use decision::Decision;
pub use deferred::{DeferredQueue, Effect};
pub use delta_boundary::is_delta_boundary;
pub use draft::InvalidRecordError;
pub use features::QuorumMembers;
pub use migration::{
    CopyError, FinalizeError, MigrationConfigError, ReadinessError, RollbackError, check_readiness,
    is_zk_authoritative,
};
pub use partitions::list_reassignments;
pub use request_limits::{RequestTooLargeError, check_length};
pub use settings::{ControllerSettings, TokenSecret};
