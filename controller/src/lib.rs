//! Decisions of the active controller: a machine over the metadata image, for as long as this node leads.
//!
//! ```text
//!                      ┌────────────────── Controller ──────────────────┐
//!  request ── handle ─▶│ Draft: the image, which each record changes     │─▶ records ─▶ log
//!  time ───── tick ───▶│ as soon as it is decided upon                   │─▶ answer, once they are committed
//!                      └─────────────────────────────────────────────────┘
//! ```
//!
//! It has no clock, socket, log or chance: it is told the time, and chooses by a seed. Whoever drives it appends the
//! records of each decision in order, each batch as one, and gives an answer once everything decided before it is
//! committed. When the node loses its leadership the machine is dropped: what it decided is in the log or nowhere.
//!
//! Same noun, same file as in the records: `brokers`, `partitions`, `topics`, `configs`.
//!
//! Source: KIP-631 (the quorum controller), and what stock controllers of 3.9 and 4.3 do.

#[macro_use(mutant)]
extern crate kraft_bridge_protocol;

mod acls;
mod activation;
mod brokers;
mod configs;
mod controller;
mod controllers;
mod decision;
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
pub use activation::{Begun, NotBegun};
pub use brokers::unchanged_by;
pub use configs::{
    KnownConfigs, group_limit_keys, inherited_keys, inheriting_topic_config, is_broker_config,
    is_taken_by_brokers, is_topic_config, is_untold_by_brokers,
};
pub use controller::Controller;
pub use decision::Decision;
pub use delta_boundary::is_delta_boundary;
pub use draft::Unfit;
pub use features::Quorum;
pub use migration::{Mismatch, NotCopied, NotFinalized, NotGoneBack, Waiting, is_zookeepers, readiness};
pub use partitions::list_reassignments;
pub use request_limits::{TooLong, check_length};
pub use settings::{Settings, TokenSecret};
