//! Test harness that installs real Kafka and ZooKeeper from published jars, starts them and populates them.
//!
//! Only [`simulated`] mocks a server. A missing tool fails the test with instructions for installing it.
//!
//! [`LegacyCluster`] is a cluster in ZooKeeper mode, [`fill()`] populates it with every kind of metadata, and
//! [`KraftCluster`] starts Apache Kafka in KRaft mode on the same data directories. [`DualWrite`] runs
//! Kafka's own migration. [`Churn`] changes metadata, [`Load`] produces records, and [`kcat`] does so with a
//! non-Java client. [`Znodes`] edits ZooKeeper directly, [`Proxy`] cuts connections, and [`describe()`]
//! collects the output of Kafka's tools. [`Kdc`] is a Kerberos realm, and [`IdentityProvider`] issues
//! OAuth tokens. [`HookedCluster`] is a secured cluster that `kraft-bridge apply --hook` can migrate.
//! [`libraries`] runs clients in Go, Python and Java, and [`agents`] exposes a broker's metrics.
//! [`systemd`] runs a cluster on separate hosts with systemd, sshd and sudo.
//!
//! A test that needs another shape of cluster configures it with [`QuorumConfig`] and runs it with [`Nodes`].

pub mod agents;
pub mod brokers;
pub mod churn;
pub mod clock;
pub mod controllers;
pub mod describe;
pub mod dual_write;
pub mod fill;
pub mod hooked;
pub mod install;
mod jvm;
pub mod kafka;
pub mod kcat;
pub mod kdc;
pub mod keystore;
pub mod kraft;
pub mod legacy;
pub mod libraries;
pub mod load;
mod nodes;
pub mod oauth;
pub mod observation;
mod old_tools;
pub mod process;
pub mod properties;
pub mod proxy;
mod quorum;
pub mod rpc;
pub mod secured;
pub mod security;
pub mod simulated;
mod snapshot;
pub mod stopped;
pub mod systemd;
pub mod tools;
pub mod versions;
pub mod znodes;
pub mod zookeeper;

pub use brokers::{Broker, Brokers, release};
pub use churn::Churn;
pub use clock::{now, pause, timed};
pub use describe::{Description, describe};
pub use dual_write::{DualWrite, Migrator};
pub use fill::fill;
pub use hooked::{HookedCluster, HookedOptions};
pub use install::{Product, kafka_home, libs};
pub use kdc::{Kdc, Keytab};
pub use kraft::KraftCluster;
pub use legacy::{LegacyCluster, Shutdown};
pub use load::{Load, LoadResult};
pub use nodes::Nodes;
pub use oauth::IdentityProvider;
pub use observation::{Observation, replica_directories, witness};
pub use old_tools::OldTools;
pub use process::{Process, free_port, wait_for};
pub use properties::Properties;
pub use proxy::Proxy;
pub use quorum::{QuorumConfig, Voters};
pub use security::Security;
pub use snapshot::assert_snapshot;
pub use stopped::{StoppedCluster, ZkPartitionState};
pub use tools::{Call, Tool, Tools, output_with_timeout};
pub use znodes::Znodes;
pub use zookeeper::{Zookeeper, ZookeeperOptions};
