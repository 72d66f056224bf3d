//! What a node needs to know, from its configuration file: Kafka's keys, Kafka's defaults.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_config::{ConfigError, HostPort, KafkaConfig, Properties};
use kraft_bridge_controller::{Settings, TokenSecret, group_limit_keys, inherited_keys};
use kraft_bridge_migration::config::OnlineMigration;
use kraft_bridge_network::clock::wall;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::{Epoch, Uuid};
use kraft_bridge_raft::format::first_epoch;
use kraft_bridge_raft::log::LogConfig;
use kraft_bridge_raft::quorum::{Listener, RaftConfig, ReplicaKey, Timeouts, Voter, VoterSet};

use super::identity::Identity;
use crate::loader::CheckpointSettings;

const MILLISECONDS: &str = "a number of milliseconds";
const BYTES: &str = "a number of bytes";
/// Bytes that a leader lets wait for a majority.
const UNCOMMITTED_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Most bytes that are asked for at once, as 4.x does it. A batch that is longer comes all the same.
const FETCH_BYTES: i32 = 1024 * 1024;

/// How a node votes and replicates, one that stays leader or one that hands over.
///
/// # Errors
///
/// [`ConfigError`] names the file, the key and the remedy.
pub(crate) fn raft(
    config: &KafkaConfig,
    identity: &Identity,
    keeps_leadership: bool,
    seed: u64,
) -> Result<RaftConfig, ConfigError> {
    Ok(RaftConfig {
        cluster_id: identity.cluster_id.clone(),
        replica: ReplicaKey {
            id: config.node_id,
            directory: identity.directory_id,
        },
        listeners: listeners(config)?,
        voters: voters(config),
        bootstrap_servers: bootstrap_servers(config),
        timeouts: timeouts(&config.properties, keeps_leadership)?,
        fetch_bytes_max: number(&config.properties, "controller.quorum.fetch.max.bytes", BYTES)?
            .unwrap_or(FETCH_BYTES),
        snapshot_bytes_max: number(
            &config.properties,
            "controller.quorum.fetch.snapshot.max.bytes",
            BYTES,
        )?
        .unwrap_or(FETCH_BYTES),
        uncommitted_bytes_max: UNCOMMITTED_BYTES_MAX,
        auto_join: config.properties.flag("controller.quorum.auto.join.enable")?,
        first_epoch: match OnlineMigration::is_enabled(&config)? {
            // Brokers may still follow the quorum of an earlier attempt, and end if another one leads in the same epoch.
            true => first_epoch(wall()),
            false => Epoch(0),
        },
        seed,
    })
}

fn voters(config: &KafkaConfig) -> VoterSet {
    let name = &config.listeners.controller_names[0];
    VoterSet::new(config.quorum.voters.iter().map(|(id, address)| {
        let listener = Listener {
            name: name.clone(),
            endpoint: endpoint(address),
        };
        let voter = Voter {
            directory: Uuid::ZERO,
            listeners: vec![listener],
            kraft_versions: (0, 0),
        };
        (*id, voter)
    }))
}

/// Where to ask for the leader. Voters that the file names are good for that still when the log has others.
fn bootstrap_servers(config: &KafkaConfig) -> Vec<Endpoint> {
    let quorum = &config.quorum;
    if !quorum.bootstrap_servers.is_empty() {
        return quorum.bootstrap_servers.iter().map(endpoint).collect();
    }
    let others = quorum.voters.iter().filter(|(id, _)| **id != config.node_id);
    others.map(|(_, address)| endpoint(address)).collect()
}

/// Where other nodes reach this one, by the order of `controller.listener.names`.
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

fn endpoint(address: &HostPort) -> Endpoint {
    Endpoint {
        host: address.host.clone(),
        port: address.port,
    }
}

fn timeouts(properties: &Properties, keeps_leadership: bool) -> Result<Timeouts, ConfigError> {
    let default = Timeouts::default();
    let duration = |key, default| -> Result<Duration, ConfigError> {
        let millis: Option<u32> = number(properties, key, MILLISECONDS)?;
        Ok(millis.map_or(default, |millis| Duration::from_millis(millis.into())))
    };
    let election = duration("controller.quorum.election.timeout.ms", default.election)?;
    Ok(Timeouts {
        election,
        fetch: duration("controller.quorum.fetch.timeout.ms", default.fetch)?,
        backoff_max: duration("controller.quorum.election.backoff.max.ms", default.backoff_max)?,
        request: duration("controller.quorum.request.timeout.ms", default.request)?,
        retry_backoff: duration("controller.quorum.retry.backoff.ms", default.retry_backoff)?,
        // Long enough for a stock controller's turn: two nodes that hand over would else hand over to each other.
        succession_delay: if keeps_leadership {
            Duration::ZERO
        } else {
            2 * election
        },
        ..default
    })
}

/// How large the log becomes, and how long it is kept.
///
/// # Errors
///
/// [`ConfigError`] names the file, the key and the remedy.
pub(crate) fn log(properties: &Properties) -> Result<LogConfig, ConfigError> {
    let default = LogConfig::default();
    Ok(LogConfig {
        segment_bytes: number(properties, "metadata.log.segment.bytes", BYTES)?
            .unwrap_or(default.segment_bytes),
        segment_ms: number(properties, "metadata.log.segment.ms", MILLISECONDS)?
            .unwrap_or(default.segment_ms),
        retention_bytes: limit(
            properties,
            "metadata.max.retention.bytes",
            BYTES,
            default.retention_bytes,
            u64::MAX,
        )?,
        retention_ms: limit(
            properties,
            "metadata.max.retention.ms",
            MILLISECONDS,
            default.retention_ms,
            i64::MAX,
        )?,
    })
}

/// When checkpoints are written.
///
/// # Errors
///
/// [`ConfigError`] names the file, the key and the remedy.
pub(crate) fn checkpoints(properties: &Properties) -> Result<CheckpointSettings, ConfigError> {
    const AN_HOUR_MS: u64 = 3_600_000;
    let bytes = number(
        properties,
        "metadata.log.max.record.bytes.between.snapshots",
        BYTES,
    )?;
    let interval: u64 =
        number(properties, "metadata.log.max.snapshot.interval.ms", MILLISECONDS)?.unwrap_or(AN_HOUR_MS);
    Ok(CheckpointSettings {
        bytes: bytes.unwrap_or(20 * 1024 * 1024),
        interval: (interval > 0).then_some(Duration::from_millis(interval)),
    })
}

/// What the controller decides by.
///
/// # Errors
///
/// [`ConfigError`] names the file, the key and the remedy.
pub(crate) fn controller(config: &KafkaConfig, identity: &Identity) -> Result<Settings, ConfigError> {
    const NUMBER: &str = "a number";
    let properties = &config.properties;
    let default = Settings::new(config.node_id, &identity.cluster_id);
    let duration = |key, default: Duration| -> Result<Duration, ConfigError> {
        let millis: Option<u64> = number(properties, key, MILLISECONDS)?;
        Ok(millis.map_or(default, Duration::from_millis))
    };
    let balance: Option<u64> = number(
        properties,
        "leader.imbalance.check.interval.seconds",
        "a number of seconds",
    )?;
    let rebalances = is_on(properties, "auto.leader.rebalance.enable")?;
    let balance = balance.map(Duration::from_secs).or(default.balance_interval);
    let idle: u64 = number(properties, "metadata.max.idle.interval.ms", MILLISECONDS)?.unwrap_or(500);
    Ok(Settings {
        default_replication_factor: number(properties, "default.replication.factor", NUMBER)?
            .unwrap_or(default.default_replication_factor),
        partitions: number(properties, "num.partitions", NUMBER)?.unwrap_or(default.partitions),
        inherited: inherited(properties)?,
        group_limits: group_limits(properties)?,
        topics_may_be_deleted: is_on(properties, "delete.topic.enable")?,
        remote_storage: properties.flag("remote.log.storage.system.enable")?,
        session_timeout: duration("broker.session.timeout.ms", default.session_timeout)?,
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

/// How long a broker's heartbeat may wait until it is decided upon.
///
/// # Errors
///
/// [`ConfigError`] names the file, the key and the remedy.
pub(crate) fn heartbeat_patience(properties: &Properties) -> Result<Duration, ConfigError> {
    let interval: Option<u32> = number(properties, "broker.heartbeat.interval.ms", MILLISECONDS)?;
    Ok(Duration::from_millis(interval.unwrap_or(2000).into()) / 2)
}

/// What topics inherit. Of it, the controller itself goes by how many replicas must be in sync, and by unclean elections.
fn inherited(properties: &Properties) -> Result<BTreeMap<String, String>, ConfigError> {
    properties.parsed::<i32>("min.insync.replicas", "a number")?;
    properties.flag("unclean.leader.election.enable")?;
    let mut inherited = BTreeMap::new();
    for key in inherited_keys() {
        if let Some(value) = properties.plain(key)? {
            inherited.insert(key.to_owned(), value.trim().to_owned());
        }
    }
    Ok(inherited)
}

/// How far groups may go.
fn group_limits(properties: &Properties) -> Result<BTreeMap<String, i32>, ConfigError> {
    let mut limits = BTreeMap::new();
    for key in group_limit_keys() {
        if let Some(limit) = number(properties, key, "a number")? {
            limits.insert(key.to_owned(), limit);
        }
    }
    Ok(limits)
}

/// All that the file says, as it is told to who asks for configs. The node has its id by two names, as stock Kafka has it.
pub(crate) fn file(config: &KafkaConfig) -> BTreeMap<String, String> {
    let properties = &config.properties;
    let said = properties
        .keys()
        .filter_map(|key| Some((key, properties.get(key)?)));
    let id = config.node_id.to_string();
    let ids = ["broker.id", "node.id"].map(|key| (key, &*id));
    let file = ids.into_iter().chain(said);
    file.map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect()
}

/// Whether a switch is on that is on unless somebody says otherwise.
fn is_on(properties: &Properties, key: &'static str) -> Result<bool, ConfigError> {
    Ok(properties.plain(key)?.is_none() || properties.flag(key)?)
}

/// What tokens' secrets follow from, under its present name or the one that 3.x has still.
fn token_secret(properties: &Properties) -> Result<Option<TokenSecret>, ConfigError> {
    let secret = properties.plain("delegation.token.secret.key")?;
    let secret = match secret {
        Some(secret) => Some(secret),
        None => properties.plain("delegation.token.master.key")?,
    };
    Ok(secret.map(|secret| TokenSecret::new(secret.to_owned())))
}

fn number<T: std::str::FromStr>(
    properties: &Properties,
    key: &'static str,
    expected: &str,
) -> Result<Option<T>, ConfigError> {
    properties.parsed(key, expected)
}

/// A limit, where −1 means none.
fn limit<T: std::str::FromStr>(
    properties: &Properties,
    key: &'static str,
    expected: &str,
    default: T,
    none: T,
) -> Result<T, ConfigError> {
    if properties.plain(key)? == Some("-1") {
        return Ok(none);
    }
    Ok(properties.parsed(key, expected)?.unwrap_or(default))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn raft_of(text: &str) -> RaftConfig {
        let file = format!(
            "node.id=1\nprocess.roles=controller\nlog.dirs=/c\ncontroller.listener.names=CONTROLLER\n{text}"
        );
        let properties = Properties::decode(Path::new("c.properties"), file.as_bytes()).unwrap();
        let identity = Identity {
            cluster_id: "c".to_owned(),
            directory_id: Uuid::from_u128(1),
        };
        raft(&KafkaConfig::decode(properties).unwrap(), &identity, true, 0).unwrap()
    }

    /// The log names the voters once they are dynamic, and what the file says of them is left as it was.
    #[test]
    fn a_node_is_reached_where_it_says_and_not_where_the_voters_of_its_file_were() {
        let voters = "controller.quorum.voters=1@old:19093,2@c2:9093\n";
        for (listeners, expected) in [
            ("listeners=CONTROLLER://new:9193", "new:9193"),
            (
                "listeners=CONTROLLER://:9093\nadvertised.listeners=CONTROLLER://new:9193",
                "new:9193",
            ),
            ("listeners=CONTROLLER://:9093", "old:19093"),
        ] {
            let config = raft_of(&format!("{voters}{listeners}"));
            assert_eq!(config.listeners[0].endpoint.to_string(), expected);
        }
    }

    #[test]
    fn the_leader_is_asked_for_at_the_bootstrap_servers_or_else_at_the_other_voters_of_the_file() {
        let listeners = "listeners=CONTROLLER://c1:9093";
        for (quorum, expected) in [
            ("controller.quorum.voters=1@c1:9093,2@c2:9093", ["c2:9093"]),
            ("controller.quorum.bootstrap.servers=c3:9093", ["c3:9093"]),
        ] {
            let config = raft_of(&format!("{quorum}\n{listeners}"));
            let servers = config.bootstrap_servers.iter().map(Endpoint::to_string);
            assert_eq!(servers.collect::<Vec<_>>(), expected);
        }
    }
}
