//! Ids, roles, voters, addresses and directories, compared with the manifest and between nodes.

use std::collections::BTreeSet;
use std::path::PathBuf;

use itertools::Itertools;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_config::keys::{
    ADVERTISED_LISTENERS, BROKER_ID, BROKER_ID_GENERATION_ENABLE, BROKER_SESSION_TIMEOUT_MS,
    CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, CONTROLLER_QUORUM_VOTERS, INTER_BROKER_PROTOCOL_VERSION,
    KRAFT_BRIDGE_METRICS_ADDRESS, LISTENERS, LOG_DIRS, METADATA_LOG_DIR, NODE_ID, PROCESS_ROLES,
    ZOOKEEPER_CONNECT, ZOOKEEPER_METADATA_MIGRATION_ENABLE,
};
use kraft_bridge_config::legacy::is_reserved_id;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_metadata::version::{ReleaseLine, release_line};
use kraft_bridge_protocol::endpoint::Endpoint;

use super::addresses;
use super::context::Context;
use super::definitions::{self, Key, LAST_SOURCE};
use super::file::File;
use super::keys::entry;
use crate::sequencer::step::included;
use crate::{Form, Manifest, Node, Stage, Upgrade, zookeeper};

/// Beginnings of the keys that may differ between controllers.
#[rustfmt::skip]
const PER_CONTROLLER: [&str; 12] = [
    "node.id", "broker.id", LISTENERS, ADVERTISED_LISTENERS, "log.dir", "metadata.log.dir", "config.providers",
    "sasl.jaas.config", "ssl.key", "ssl.truststore.", "zookeeper.ssl.", KRAFT_BRIDGE_METRICS_ADDRESS,
];

/// A key, and what is wrong with it.
type Problem = (&'static str, String);

pub(super) fn findings(
    manifest: &Manifest,
    files: &[File<'_>],
    local_hosts: &BTreeSet<String>,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    let migrating = files
        .iter()
        .filter(|file| file.is_broker && file.stage == Stage::Migration);
    let common_protocol = most_common(migrating.map(protocol_line)).flatten();
    let nodes = files
        .iter()
        .filter_map(|file| Some((manifest.node(file.id)?, file)))
        .collect_vec();
    for &(node, file) in &nodes {
        let mut problems = Vec::from_iter(identity(file));
        findings.extend(reserved_id(file));
        problems.extend(migration_mode(file));
        problems.extend(protocol_version(manifest, file, common_protocol));
        if let Some(config) = &file.config {
            problems.extend(quorum(manifest, file, config));
            problems.extend(
                node.controller
                    .iter()
                    .flat_map(|endpoint| controller_address(config, endpoint)),
            );
            problems.extend(moved_log(file, config, files));
            findings.extend(short_session(file, files));
        }
        findings.extend(
            problems
                .into_iter()
                .map(|(key, problem)| file.at(Code::TopologyMismatch, key, problem)),
        );
        let is_same_host = |other: &Node| {
            other.host == node.host || local_hosts.contains(&*other.host) && local_hosts.contains(&*node.host)
        };
        // The brokers already run side by side, so a new conflict involves a metadata log or a controller listener.
        let neighbors = nodes.iter().filter(|(other, _)| is_same_host(other));
        findings.extend(neighbors.flat_map(|neighbor| conflicts((node, file), *neighbor)));
        findings.extend(zookeeper_port(node, file, files, local_hosts));
    }
    findings
}

fn must_be(key: &'static str, expected: &str) -> Problem {
    (key, format!("{key} must be {expected}"))
}

fn identity(file: &File<'_>) -> Option<Problem> {
    let id = file.id.to_string();
    let key = if file.is_zookeeper_mode() {
        BROKER_ID
    } else {
        NODE_ID
    };
    let actual = file.config.as_ref().map(|config| config.node_id.to_string());
    let generated = file
        .original
        .is_some_and(|old| old.broker_id.is_none())
        .then_some(id.as_str());
    let written = file.properties.get(key).filter(|id| *id != "-1");
    if actual.as_deref().or(written).or(generated) != Some(&id) {
        return Some((key, format!("this is a file of node {id}, but {key} is not {id}")));
    }
    let roles = file.config.as_ref()?.roles;
    let expected = included([(file.is_broker, "broker"), (file.is_controller, "controller")]).join(",");
    ((roles.broker, roles.controller) != (file.is_broker, file.is_controller))
        .then(|| must_be(PROCESS_ROLES, &expected))
}

/// Reports a `broker.id` with which Kafka does not start.
fn reserved_id(file: &File<'_>) -> Option<Finding> {
    let has_id = file.properties.get(BROKER_ID).is_some_and(|id| id != "-1");
    (has_id && file.is_zookeeper_mode() && is_reserved_id(&file.properties, file.id)).then(|| {
        let problem = format!("{BROKER_ID} exceeds reserved.broker.max.id");
        file.at(Code::InvalidValue, BROKER_ID_GENERATION_ENABLE, problem)
            .with_fix(format!("set {BROKER_ID_GENERATION_ENABLE}=false"))
    })
}

fn migration_mode(file: &File<'_>) -> Option<Problem> {
    let key = ZOOKEEPER_METADATA_MIGRATION_ENABLE;
    let expected = file.stage == Stage::Migration;
    let actual = file.properties.flag(key).ok();
    (actual != Some(expected)).then(|| must_be(key, &format!("{expected} in this file")))
}

/// Checks `inter.broker.protocol.version`, which cannot be lowered and becomes the metadata version.
fn protocol_version(
    manifest: &Manifest,
    file: &File<'_>,
    common: Option<Option<ReleaseLine>>,
) -> Option<Problem> {
    let original = file
        .original
        .and_then(|old| old.properties.get(INTER_BROKER_PROTOCOL_VERSION))
        .map(release_line);
    let actual = protocol_line(file);
    let text = |version: Option<Option<ReleaseLine>>| match version.flatten() {
        Some((major, minor)) => format!("{major}.{minor}"),
        None => "unset".to_owned(),
    };
    let (lowest, highest) = match manifest.upgrade {
        Upgrade::None | Upgrade::Separate => ((3, 6), LAST_SOURCE),
        // The old release runs beside migration mode.
        Upgrade::Reversible | Upgrade::Permanent => ((3, 4), release_line(&manifest.source_release)?),
    };
    let range = [lowest, highest]
        .map(|line| text(Some(Some(line))))
        .iter()
        .dedup()
        .join(" to ");
    let expected = match file.stage {
        _ if !file.is_zookeeper_mode() => return None,
        Stage::Upgrade => {
            let source = Some(release_line(&manifest.source_release));
            (![original, source].contains(&actual) || actual.is_none()).then(|| text(original.or(source)))?
        }
        _ if actual.is_some_and(|line| !line.is_some_and(|line| (lowest..=highest).contains(&line))) => range,
        _ if actual.is_none() && highest < LAST_SOURCE => range,
        _ if actual.flatten().is_some_and(|line| line < (3, 7))
            && file
                .config
                .as_ref()
                .is_some_and(|config| config.log_dirs.len() > 1) =>
        {
            "at least 3.7 with several log.dirs".to_owned()
        }
        _ => (actual != common)
            .then(|| format!("{}, as for the other brokers in migration mode", text(common)))?,
    };
    Some(must_be(INTER_BROKER_PROTOCOL_VERSION, &expected))
}

/// Returns the most frequent item; of several, the greatest.
fn most_common<T: Ord>(items: impl Iterator<Item = T>) -> Option<T> {
    items
        .sorted()
        .dedup_with_count()
        .max_by_key(|(count, _)| *count)
        .map(|(_, item)| item)
}

fn quorum(manifest: &Manifest, file: &File<'_>, config: &KafkaConfig) -> Option<Problem> {
    let voters = manifest.voters();
    let (quorum, addresses) = (&config.quorum, BTreeSet::from_iter(voters.values()));
    if manifest.needs_static_voters(file.id, file.stage) {
        (quorum.voters != voters).then(|| must_be(CONTROLLER_QUORUM_VOTERS, &manifest.voter_list()))
    } else if quorum.is_dynamic() {
        let expected = addresses.iter().join(",");
        (BTreeSet::from_iter(&quorum.bootstrap_servers) != addresses)
            .then(|| must_be(CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, &expected))
    } else {
        Some((
            CONTROLLER_QUORUM_VOTERS,
            format!(
                "the plan has a dynamic quorum; replace {CONTROLLER_QUORUM_VOTERS} with \
                 {CONTROLLER_QUORUM_BOOTSTRAP_SERVERS}"
            ),
        ))
    }
}

/// Checks that a controller listens on, and advertises, the address that its peers connect to.
fn controller_address(config: &KafkaConfig, endpoint: &Endpoint) -> Vec<Problem> {
    let port = endpoint.port;
    let bindable = [
        addresses::bound_address(&config.properties, endpoint).to_string(),
        format!(":{port}"),
        format!("0.0.0.0:{port}"),
        format!("[::]:{port}"),
    ];
    let mut problems = Vec::new();
    for key in [LISTENERS, ADVERTISED_LISTENERS] {
        let addresses = addresses::parse(config.properties.get(key).unwrap_or_default());
        for (name, address) in addresses
            .iter()
            .filter(|(name, _)| *name == config.listeners.controller_names[0])
        {
            if *address != endpoint.to_string() && !(key == LISTENERS && bindable.contains(address)) {
                problems.push((
                    key,
                    format!("{key} has {name}://{address}, but the other nodes connect to {endpoint}"),
                ));
            }
        }
    }
    if let Err(error) = config.controller_endpoints() {
        problems.push((ADVERTISED_LISTENERS, error.to_string()));
    }
    problems
}

/// Checks that a controller keeps its metadata log when it restarts with its final file.
fn moved_log(file: &File<'_>, config: &KafkaConfig, files: &[File<'_>]) -> Option<Problem> {
    let earlier = files
        .iter()
        .find(|other| other.is_controller && other.id == file.id && other.stage < file.stage)?;
    let (was, now) = (
        &earlier.config.as_ref()?.metadata_log_dir,
        &config.metadata_log_dir,
    );
    let problem = format!(
        "the metadata log is in {}, but in {} with {}",
        now.display(),
        was.display(),
        earlier.properties.path().display()
    );
    (was != now).then(|| (directory_key(config), problem))
}

/// Returns the key that determines the directory of the metadata log.
pub(super) fn directory_key(config: &KafkaConfig) -> &'static str {
    let key = METADATA_LOG_DIR;
    config.properties.non_empty(key).map_or(LOG_DIRS, |_| key)
}

/// Returns `inter.broker.protocol.version`: `None` if it is not set, and `Some(None)` if it is invalid.
fn protocol_line(file: &File<'_>) -> Option<Option<ReleaseLine>> {
    file.properties
        .get(INTER_BROKER_PROTOCOL_VERSION)
        .map(release_line)
}

/// Checks that a broker sends heartbeats often enough for every controller.
fn short_session(file: &File<'_>, files: &[File<'_>]) -> Option<Finding> {
    let (interval_key, timeout_key) = ("broker.heartbeat.interval.ms", BROKER_SESSION_TIMEOUT_MS);
    let millis = |file: &File<'_>, key| definitions::number::<u64>(&file.properties, key, file.line);
    let interval = millis(file, interval_key).filter(|_| file.is_broker)?;
    let mut controllers = files.iter().filter(|other| other.is_controller);
    let controller =
        controllers.find(|other| millis(other, timeout_key).is_some_and(|timeout| timeout <= interval))?;
    let problem = format!(
        "the broker would be fenced, because {interval_key} ({interval}) is not less than {timeout_key} in {}",
        controller.properties.path().display()
    );
    Some(file.at(Code::InvalidValue, interval_key, problem))
}

fn ports(file: &File<'_>, is_controller_listener: bool) -> BTreeSet<u16> {
    let mut ports = BTreeSet::new();
    for key in [LISTENERS, ADVERTISED_LISTENERS] {
        for (name, address) in addresses::parse(file.properties.get(key).unwrap_or_default()) {
            let config = file.config.as_ref();
            if config.is_some_and(|config| config.listeners.is_controller_listener(&name))
                == is_controller_listener
            {
                ports.extend(
                    address
                        .rsplit(':')
                        .next()
                        .and_then(|port| port.parse::<u16>().ok()),
                );
            }
        }
    }
    ports
}

/// Reports the controller port and the metadata log directory of a file, if a node on the same host uses them.
fn conflicts((node, file): (&Node, &File<'_>), (neighbor, other): (&Node, &File<'_>)) -> Vec<Finding> {
    let mut findings = Vec::new();
    let (Some(config), Some(other_config)) = (&file.config, &other.config) else {
        return findings;
    };
    let mut add = |key, what: String| {
        findings.push(file.at(
            Code::AddressConflict,
            key,
            format!("node {} on {} also uses {what}", neighbor.id, neighbor.host),
        ));
    };
    let mut used = ports(other, false);
    if neighbor.id != node.id {
        used.extend(ports(other, true));
    }
    // Two addresses of one host can have the same port.
    for port in ports(file, true)
        .intersection(&used)
        .filter(|_| neighbor.host == node.host)
    {
        add(LISTENERS, format!("port {port}"));
    }
    let key = directory_key(config);
    // Each container has its own file system.
    if neighbor.id != node.id && node.form == Form::Properties && (!file.is_broker || key != LOG_DIRS) {
        let own = &config.metadata_log_dir;
        let mut directories = other_config
            .log_dirs
            .iter()
            .chain([&other_config.metadata_log_dir]);
        let overlaps = |directory: &&PathBuf| own.starts_with(directory) || directory.starts_with(own);
        if let Some(directory) = directories.find(overlaps) {
            add(key, directory.display().to_string());
        }
    }
    findings
}

fn zookeeper_port(
    node: &Node,
    file: &File<'_>,
    files: &[File<'_>],
    local_hosts: &BTreeSet<String>,
) -> Option<Finding> {
    let endpoint = node.controller.as_ref()?;
    let connect = files
        .iter()
        .find_map(|file| file.original)?
        .properties
        .get(ZOOKEEPER_CONNECT)?;
    let is_local = |host: &str| local_hosts.contains(host) || host == "localhost";
    let is_used = zookeeper::servers(connect).any(|server| {
        server.port == endpoint.port
            && (server.host == endpoint.host || is_local(&server.host) && is_local(&endpoint.host))
    });
    is_used.then(|| {
        file.at(
            Code::AddressConflict,
            LISTENERS,
            format!("ZooKeeper also uses {endpoint}"),
        )
    })
}

/// Reports the keys in which a controller differs from most others at the same stage, unless the brokers differ
/// in them too.
pub(super) fn differing_controllers(files: &[File<'_>], context: &Context<'_>) -> Vec<Finding> {
    let is_dedicated = |file: &&File<'_>| {
        file.is_controller && file.config.as_ref().is_some_and(|config| !config.roles.broker)
    };
    let mut findings = Vec::new();
    for stage in [Stage::Migration, Stage::Final] {
        let peers = files
            .iter()
            .filter(is_dedicated)
            .filter(|file| file.stage == stage)
            .collect_vec();
        let keys: BTreeSet<&str> = peers.iter().flat_map(|file| file.properties.keys()).collect();
        let is_shared = |key: &&str| {
            !PER_CONTROLLER
                .iter()
                .any(|start| Key::parse(key).name.starts_with(start))
        };
        let is_uniform = |key: &&str| {
            context
                .originals
                .iter()
                .map(|old| old.properties.get(key))
                .all_equal()
        };
        for key in keys.into_iter().filter(is_shared).filter(is_uniform) {
            let value = |file: &File<'_>| {
                file.properties
                    .get(key)
                    .map(|text| definitions::normalized(key, text, 1))
            };
            let common = most_common(peers.iter().map(|file| value(file))).flatten();
            let (same, different): (Vec<&File<'_>>, Vec<_>) =
                peers.iter().partition(|file| value(file) == common);
            let describe = |file: &File<'_>| {
                file.properties
                    .get(key)
                    .map_or(format!("no {key}"), |text| entry(key, text))
            };
            for (file, other) in different.into_iter().cartesian_product(same.first()) {
                let path = other.properties.path().display();
                let problem = format!(
                    "this file has {}, but {path} has {}",
                    describe(file),
                    describe(other)
                );
                findings.push(file.at(Code::ControllersDiffer, key, problem));
            }
        }
    }
    findings
}
