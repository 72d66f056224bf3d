//! The admin client: describes a live quorum, reads its log, and sends migration and broker requests.

mod client;
mod config_values;
mod describe_quorum;
mod error;
mod features;
mod log_reader;
mod migration;
mod quorum_status;
mod unregister;
mod uri;

pub use client::{BrokerClient, Connection, runtime};
pub use config_values::{ConfigValues, config_values};
pub use describe_quorum::{QueryResult, SERVERS_MAX, describe_quorum, query_connection};
pub use error::{AclPrincipal, QuorumError};
pub use features::upgrade_features;
pub use log_reader::{LiveQuorum, ReadOutcome};
pub use migration::{MigrationRequestError, describe_controller, send_to_leader};
pub use quorum_status::{QuorumStatus, ReplicaEndpoint, ReplicaRole, ReplicaStatus};
pub use unregister::unregister_brokers;
pub use uri::{QuorumUri, QuorumUriError, SCHEME, reported_endpoint};
