//! Builds the settings of each component from the configuration file, with Kafka's keys and defaults.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use kraft_bridge_config::keys::{
    BROKER_ID, BROKER_SESSION_TIMEOUT_MS, DELEGATION_TOKEN_MASTER_KEY, DELEGATION_TOKEN_SECRET_KEY,
    KRAFT_BRIDGE_METRICS_ADDRESS, MIN_INSYNC_REPLICAS, NODE_ID, REMOTE_LOG_STORAGE_SYSTEM_ENABLE,
    UNCLEAN_LEADER_ELECTION_ENABLE,
};
use kraft_bridge_config::{ConfigError, KafkaConfig, Properties};
use kraft_bridge_controller::{ControllerSettings, TokenSecret, group_limit_keys, inherited_keys};
use kraft_bridge_health::StaticConfig;
use kraft_bridge_migration::config::OnlineMigrationConfig;
use kraft_bridge_network::clock::wall;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::{Epoch, Uuid};
use kraft_bridge_raft::format::initial_epoch;
use kraft_bridge_raft::log::LogConfig;
use kraft_bridge_raft::quorum::{Listener, RaftConfig, ReplicaKey, Timeouts, Voter, VoterSet};

use super::identity::DirectoryIdentity;

const MILLISECONDS: &str = "a number of milliseconds";
const BYTES: &str = "a number of bytes";
/// Maximum size of the uncommitted records on a leader.
const UNCOMMITTED_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Default maximum fetch size, as in Kafka 4.x. A larger batch is still returned whole.
const FETCH_BYTES: i32 = 1024 * 1024;

/// The thresholds for writing a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SnapshotSettings {
    /// `metadata.log.max.record.bytes.between.snapshots`
    pub(crate) bytes: u64,
    /// `metadata.log.max.snapshot.interval.ms`, or `None` if disabled.
    pub(crate) interval: Option<Duration>,
}

/// Builds the Raft settings.
///
/// # Errors
///
/// [`ConfigError`] with the file, the key and the fix.
pub(crate) fn raft(
    config: &KafkaConfig,
    identity: &DirectoryIdentity,
    keeps_leadership: bool,
    seed: u64,
) -> Result<RaftConfig, ConfigError> {
    let properties = &config.properties;
    let fetch_bytes = |key| {
        properties
            .parsed(key, BYTES)
            .map(|bytes| bytes.unwrap_or(FETCH_BYTES))
    };
    Ok(RaftConfig {
        cluster_id: identity.cluster_id.clone(),
        replica: ReplicaKey {
            id: config.node_id,
            directory: identity.directory_id,
        },
        listeners: listeners(config)?,
        voters: voters(config),
        bootstrap_servers: bootstrap_servers(config),
        timeouts: timeouts(properties, keeps_leadership)?,
        fetch_bytes_max: fetch_bytes("controller.quorum.fetch.max.bytes")?,
        snapshot_bytes_max: fetch_bytes("controller.quorum.fetch.snapshot.max.bytes")?,
        uncommitted_bytes_max: UNCOMMITTED_BYTES_MAX,
        auto_join: properties.flag("controller.quorum.auto.join.enable")?,
        first_epoch: if OnlineMigrationConfig::is_enabled(config)? {
            initial_epoch(wall())
        } else {
            Epoch(0)
        },
        seed,
    })
}

fn voters(config: &KafkaConfig) -> VoterSet {
    let name = &config.listeners.controller_names[0];
    VoterSet::new(config.quorum.voters.iter().map(|(id, address)| {
        let listener = Listener {
            name: name.clone(),
            endpoint: address.clone(),
        };
        let voter = Voter {
            directory: Uuid::ZERO,
            listeners: vec![listener],
            kraft_versions: (0, 0),
        };
        (*id, voter)
    }))
}

/// Returns the servers for leader discovery. The configured voters serve as a fallback even if the log has a
/// different voter set.
fn bootstrap_servers(config: &KafkaConfig) -> Vec<Endpoint> {
    let quorum = &config.quorum;
    if !quorum.bootstrap_servers.is_empty() {
        return quorum.bootstrap_servers.clone();
    }
    let others = quorum.voters.iter().filter(|(id, _)| **id != config.node_id);
    others.map(|(_, address)| address.clone()).collect()
}

/// Returns this node's advertised listeners, in the order of `controller.listener.names`.
fn listeners(config: &KafkaConfig) -> Result<Vec<Listener>, ConfigError> {
    let mut endpoints = config.controller_endpoints()?;
    let names = &config.listeners.controller_names;
    endpoints.sort_by_key(|endpoint| names.iter().position(|name| *name == endpoint.name));
    let listeners = endpoints.into_iter().map(|endpoint| Listener {
        name: endpoint.name,
        endpoint: Endpoint {
            host: endpoint.host,
            port: endpoint.port,
        },
    });
    Ok(listeners.collect())
}

fn timeouts(properties: &Properties, keeps_leadership: bool) -> Result<Timeouts, ConfigError> {
    let default = Timeouts::default();
    let duration = |key, default| -> Result<Duration, ConfigError> {
        let millis: Option<u32> = properties.parsed(key, MILLISECONDS)?;
        Ok(millis.map_or(default, |millis| Duration::from_millis(millis.into())))
    };
    let election = duration("controller.quorum.election.timeout.ms", default.election)?;
    Ok(Timeouts {
        election,
        fetch: duration("controller.quorum.fetch.timeout.ms", default.fetch)?,
        backoff_max: duration("controller.quorum.election.backoff.max.ms", default.backoff_max)?,
        request: duration("controller.quorum.request.timeout.ms", default.request)?,
        retry_backoff: duration("controller.quorum.retry.backoff.ms", default.retry_backoff)?,
        // Give an Apache Kafka controller time to win, or two resigning nodes would keep electing each other.
        succession_delay: if keeps_leadership {
            Duration::ZERO
        } else {
            2 * election
        },
        ..default
    })
}

/// Builds the log's segment and retention settings.
///
/// # Errors
///
/// [`ConfigError`] with the file, the key and the fix.
pub(crate) fn log(properties: &Properties) -> Result<LogConfig, ConfigError> {
    let default = LogConfig::default();
    Ok(LogConfig {
        segment_bytes: properties
            .parsed("metadata.log.segment.bytes", BYTES)?
            .unwrap_or(default.segment_bytes),
        segment_ms: properties
            .parsed("metadata.log.segment.ms", MILLISECONDS)?
            .unwrap_or(default.segment_ms),
        retention_bytes: limit(properties, "metadata.max.retention.bytes", BYTES, u64::MAX)?
            .unwrap_or(default.retention_bytes),
        retention_ms: limit(properties, "metadata.max.retention.ms", MILLISECONDS, i64::MAX)?
            .unwrap_or(default.retention_ms),
    })
}

/// Builds the snapshot settings.
///
/// # Errors
///
/// [`ConfigError`] with the file, the key and the fix.
pub(crate) fn snapshots(properties: &Properties) -> Result<SnapshotSettings, ConfigError> {
    const HOUR_MS: u64 = 3_600_000;
    let bytes = properties.parsed("metadata.log.max.record.bytes.between.snapshots", BYTES)?;
    let interval: u64 = properties
        .parsed("metadata.log.max.snapshot.interval.ms", MILLISECONDS)?
        .unwrap_or(HOUR_MS);
    Ok(SnapshotSettings {
        bytes: bytes.unwrap_or(20 * 1024 * 1024),
        interval: (interval > 0).then_some(Duration::from_millis(interval)),
    })
}

/// Builds the controller settings.
///
/// # Errors
///
/// [`ConfigError`] with the file, the key and the fix.
pub(crate) fn controller(
    config: &KafkaConfig,
    identity: &DirectoryIdentity,
) -> Result<ControllerSettings, ConfigError> {
    const NUMBER: &str = "a number";
    let properties = &config.properties;
    let default = ControllerSettings::new(config.node_id, &identity.cluster_id);
    let duration = |key, default: Duration| -> Result<Duration, ConfigError> {
        let millis: Option<u64> = properties.parsed(key, MILLISECONDS)?;
        Ok(millis.map_or(default, Duration::from_millis))
    };
    let balance: Option<u64> =
        properties.parsed("leader.imbalance.check.interval.seconds", "a number of seconds")?;
    let rebalances = flag_or_true(properties, "auto.leader.rebalance.enable")?;
    let balance = balance.map(Duration::from_secs).or(default.balance_interval);
    let idle: u64 = properties
        .parsed("metadata.max.idle.interval.ms", MILLISECONDS)?
        .unwrap_or(500);
    Ok(ControllerSettings {
        default_replication_factor: properties
            .parsed("default.replication.factor", NUMBER)?
            .unwrap_or(default.default_replication_factor),
        partitions: properties
            .parsed("num.partitions", NUMBER)?
            .unwrap_or(default.partitions),
        inherited: inherited(properties)?,
        group_limits: group_limits(properties)?,
        streams_assignors: properties
            .string("group.streams.assignors")?
            .map_or_else(|| default.streams_assignors.clone(), str::to_owned),
        delete_topic_enabled: flag_or_true(properties, "delete.topic.enable")?,
        remote_storage: properties.flag(REMOTE_LOG_STORAGE_SYSTEM_ENABLE)?,
        session_timeout: duration(BROKER_SESSION_TIMEOUT_MS, default.session_timeout)?,
        balance_interval: balance.filter(|_| rebalances),
        unclean_interval: duration("unclean.leader.election.interval.ms", default.unclean_interval)?,
        token_secret: token_secret(properties)?,
        token_lifetime_max: duration("delegation.token.max.lifetime.ms", default.token_lifetime_max)?,
        token_renewal: duration("delegation.token.expiry.time.ms", default.token_renewal)?,
        token_sweep_interval: duration(
            "delegation.token.expiry.check.interval.ms",
            default.token_sweep_interval,
        )?,
        idle_interval: (idle > 0).then_some(Duration::from_millis(idle)),
        ..default
    })
}

/// Returns how long a broker heartbeat may wait in the queue: half the heartbeat interval.
///
/// # Errors
///
/// [`ConfigError`] with the file, the key and the fix.
pub(crate) fn heartbeat_timeout(properties: &Properties) -> Result<Duration, ConfigError> {
    let interval: Option<u32> = properties.parsed("broker.heartbeat.interval.ms", MILLISECONDS)?;
    Ok(Duration::from_millis(interval.unwrap_or(2000).into()) / 2)
}

/// Returns the address of the status page and the metrics, or `None` if they are disabled.
///
/// # Errors
///
/// [`ConfigError`] with the file, the key and the fix.
pub(crate) fn metrics_address(properties: &Properties) -> Result<Option<SocketAddr>, ConfigError> {
    properties.parsed(
        KRAFT_BRIDGE_METRICS_ADDRESS,
        "an IP address and a port, such as 127.0.0.1:9404",
    )
}

/// Returns the defaults that decide whether a broker is safe to restart.
///
/// # Errors
///
/// [`ConfigError`] with the file, the key and the fix.
pub(crate) fn replication(properties: &Properties) -> Result<StaticConfig, ConfigError> {
    let min_isr = properties.parsed(MIN_INSYNC_REPLICAS, "a positive number")?;
    Ok(StaticConfig {
        min_isr: min_isr.unwrap_or(StaticConfig::default().min_isr),
        allows_unclean_election: properties.flag(UNCLEAN_LEADER_ELECTION_ENABLE)?,
    })
}

/// Returns the topic config defaults. Validates the two that the controller itself uses.
fn inherited(properties: &Properties) -> Result<BTreeMap<String, String>, ConfigError> {
    properties.parsed::<i32>(MIN_INSYNC_REPLICAS, "a number")?;
    properties.flag(UNCLEAN_LEADER_ELECTION_ENABLE)?;
    let mut inherited = BTreeMap::new();
    for key in inherited_keys() {
        if let Some(value) = properties.string(key)? {
            inherited.insert(key.to_owned(), value.trim().to_owned());
        }
    }
    Ok(inherited)
}

/// Returns the configured bounds for group configs.
fn group_limits(properties: &Properties) -> Result<BTreeMap<String, i32>, ConfigError> {
    let mut limits = BTreeMap::new();
    for key in group_limit_keys() {
        if let Some(limit) = properties.parsed(key, "a number")? {
            limits.insert(key.to_owned(), limit);
        }
    }
    Ok(limits)
}

/// Returns the static configuration for DescribeConfigs. As in Apache Kafka, it has both `broker.id` and
/// `node.id`.
pub(crate) fn static_config(config: &KafkaConfig) -> BTreeMap<String, String> {
    let properties = &config.properties;
    let configured = properties
        .keys()
        .filter_map(|key| Some((key, properties.get(key)?)));
    let id = config.node_id.to_string();
    let ids = [BROKER_ID, NODE_ID].map(|key| (key, &*id));
    let entries = ids.into_iter().chain(configured);
    entries
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect()
}

/// Parses a boolean that defaults to true.
fn flag_or_true(properties: &Properties, key: &'static str) -> Result<bool, ConfigError> {
    Ok(properties.string(key)?.is_none() || properties.flag(key)?)
}

/// Returns the delegation token secret, from its current key or the deprecated key of Kafka 3.x.
pub(crate) fn token_secret(properties: &Properties) -> Result<Option<TokenSecret>, ConfigError> {
    let secret = match properties.string(DELEGATION_TOKEN_SECRET_KEY)? {
        Some(secret) => Some(secret),
        None => properties.string(DELEGATION_TOKEN_MASTER_KEY)?,
    };
    Ok(secret.map(|secret| TokenSecret::new(secret.to_owned())))
}

/// Parses a limit, mapping -1 to `unlimited`.
fn limit<T: std::str::FromStr>(
    properties: &Properties,
    key: &'static str,
    expected: &str,
    unlimited: T,
) -> Result<Option<T>, ConfigError> {
    if properties.string(key)? == Some("-1") {
        return Ok(Some(unlimited));
    }
    properties.parsed(key, expected)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn raft_config(text: &str) -> RaftConfig {
        let file = format!(
            "node.id=1\nprocess.roles=controller\nlog.dirs=/c\ncontroller.listener.names=CONTROLLER\n{text}"
        );
        let properties = Properties::decode(Path::new("c.properties"), file.as_bytes()).unwrap();
        let identity = DirectoryIdentity {
            cluster_id: "c".to_owned(),
            directory_id: Uuid::from_u128(1),
        };
        raft(&KafkaConfig::decode(properties).unwrap(), &identity, true, 0).unwrap()
    }

    /// A dynamic quorum stores its voters in the log, so `controller.quorum.voters` may be stale.
    #[test]
    fn listener_address_takes_precedence_over_voter_entry() {
        let voters = "controller.quorum.voters=1@old:19093,2@c2:9093\n";
        for (listeners, expected) in [
            ("listeners=CONTROLLER://new:9193", "new:9193"),
            (
                "listeners=CONTROLLER://:9093\nadvertised.listeners=CONTROLLER://new:9193",
                "new:9193",
            ),
            ("listeners=CONTROLLER://:9093", "old:19093"),
        ] {
            let config = raft_config(&format!("{voters}{listeners}"));
            assert_eq!(config.listeners[0].endpoint.to_string(), expected);
        }
    }

    #[test]
    fn bootstrap_servers_default_to_the_other_voters() {
        let listeners = "listeners=CONTROLLER://c1:9093";
        for (quorum, expected) in [
            ("controller.quorum.voters=1@c1:9093,2@c2:9093", ["c2:9093"]),
            ("controller.quorum.bootstrap.servers=c3:9093", ["c3:9093"]),
        ] {
            let config = raft_config(&format!("{quorum}\n{listeners}"));
            let servers = config.bootstrap_servers.iter().map(Endpoint::to_string);
            assert_eq!(servers.collect::<Vec<_>>(), expected);
        }
    }
}
