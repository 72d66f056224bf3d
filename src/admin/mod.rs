//! The admin client: describes a live quorum, reads its log, and sends migration and broker requests.

mod client;
mod config_values;
mod describe_quorum;
mod error;
mod features;
mod log_reader;
mod migration;
mod quorum_status;
mod running_config;
mod uri;

pub(crate) use client::{BrokerClient, Connection, runtime};
pub(crate) use config_values::{ConfigValues, config_values};
pub(crate) use describe_quorum::{QueryResult, SERVERS_MAX, describe_quorum, query_connection};
pub(crate) use error::{AclPrincipal, QuorumError};
pub(crate) use features::upgrade_features;
pub(crate) use log_reader::{LiveQuorum, ReadOutcome};
pub(crate) use migration::{MigrationRequestError, send_migration_request, send_to_leader};
pub(crate) use quorum_status::{QuorumStatus, ReplicaEndpoint, ReplicaRole, ReplicaStatus};
pub(crate) use running_config::{RunningConfigs, running_configs};
pub use uri::{QuorumUri, QuorumUriError};
pub(crate) use uri::{SCHEME, reported_endpoint};
