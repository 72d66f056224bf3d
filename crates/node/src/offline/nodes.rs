//! Builds the controllers of the new cluster from their configuration files.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{bail, ensure};
use kraft_bridge_config::{ConfigError, KafkaConfig};
use kraft_bridge_log_dir::{log_dir_paths, voter_directory_id};
use kraft_bridge_metadata::release::{MetadataVersion, Release};
use kraft_bridge_migration::translate::target::Target;
use kraft_bridge_migration::translate::{encode, feature_levels, ids};
use kraft_bridge_protocol::control::Voter;
use kraft_bridge_protocol::{NodeId, Timestamp, Uuid};
use kraft_bridge_raft::format::{NodeFormat, VoterSet};
use kraft_bridge_raft::storage::meta_properties::MetaProperties;

/// Returns the encoded feature level records for `bootstrap.checkpoint`.
pub fn bootstrap_records(
    metadata_version: MetadataVersion,
    features: BTreeMap<&'static str, i16>,
) -> Vec<Vec<u8>> {
    feature_levels(metadata_version, features)
        .map(|record| encode(metadata_version, &record))
        .collect()
}

/// Returns the nodes to format, in the order of `configs`.
///
/// `timestamp` is that of the source, so that a controller that still has the log of an earlier attempt
/// discards it.
///
/// If `controller.quorum.voters` is set, the quorum is static. Otherwise the given controllers become the
/// initial voters in the log (KIP-853).
///
/// # Errors
///
/// Fails if the configurations are invalid or inconsistent.
pub fn controllers(
    configs: &[KafkaConfig],
    cluster_id: &str,
    timestamp: Timestamp,
    target: &Target,
) -> anyhow::Result<Vec<NodeFormat>> {
    check_consistent(configs)?;
    let bootstrap = bootstrap_records(target.metadata_version(), target.features());
    let mut nodes = configs
        .iter()
        .map(|config| {
            Ok(NodeFormat {
                node_id: config.node_id,
                cluster_id: cluster_id.to_owned(),
                metadata_log_dir: config.metadata_log_dir.clone(),
                log_dirs: log_dirs(config, cluster_id)?,
                allow_topic_data: config.roles.broker,
                voters: VoterSet::Static(config.quorum.voters.keys().copied().collect()),
                timestamp,
                bootstrap: bootstrap.clone(),
            })
        })
        .collect::<anyhow::Result<Vec<_>>>()?;
    if let Some(config) = configs.iter().find(|config| config.quorum.is_dynamic()) {
        check_dynamic_voters(config, target.release)?;
        let voters = configs
            .iter()
            .zip(&nodes)
            .map(|(config, node)| voter_record(config, &node.log_dirs));
        let voters: Vec<_> = voters.collect::<Result<_, _>>()?;
        for node in &mut nodes {
            node.voters = VoterSet::Dynamic(voters.clone());
        }
    }
    Ok(nodes)
}

/// Adds the voters of a dynamic quorum that are formatted on other hosts. Their directory ids are derived, and
/// the voters are sorted, so every host writes the same voter set.
///
/// # Errors
///
/// Fails if a file is not that of another controller, or if the quorum is static.
pub(crate) fn add_voters(nodes: &mut [NodeFormat], others: &[KafkaConfig]) -> anyhow::Result<()> {
    for node in nodes {
        for config in others {
            let (path, id) = (config.properties.path().display(), config.node_id);
            let (VoterSet::Dynamic(voters), true) = (&mut node.voters, config.quorum.is_dynamic()) else {
                bail!("{path}: --other-voter is only for a quorum without controller.quorum.voters; omit it");
            };
            check_new_controller(config, voters.iter().map(|voter| voter.voter_id))?;
            let directory = (
                config.metadata_log_dir.clone(),
                voter_directory_id(&node.cluster_id, id, None),
            );
            voters.push(voter_record(config, &[directory])?);
            voters.sort_by_key(|voter| voter.voter_id);
        }
    }
    Ok(())
}

/// Fails if the release does not support dynamic voters.
pub(crate) fn check_dynamic_voters(config: &KafkaConfig, release: Release) -> anyhow::Result<()> {
    ensure!(
        release.metadata_version() >= MetadataVersion::DYNAMIC_VOTERS,
        "{}: controller.quorum.voters is missing, but Kafka {release} requires it; dynamic voters need \
         --release-version 3.9 or later",
        config.properties.path().display()
    );
    Ok(())
}

/// Fails unless `config` belongs to a controller that is not among the `known` ones.
fn check_new_controller(config: &KafkaConfig, mut known: impl Iterator<Item = NodeId>) -> anyhow::Result<()> {
    let (path, node) = (config.properties.path().display(), config.node_id);
    ensure!(
        config.roles.controller,
        "{path}: node {node} is not a controller; pass the controllers' configuration files here, and this one \
         to prepare-broker"
    );
    if known.any(|id| id == node) {
        bail!("{path}: node {node} is already defined by another --config");
    }
    Ok(())
}

fn check_consistent(configs: &[KafkaConfig]) -> anyhow::Result<()> {
    let mut directories = BTreeMap::new();
    for (index, config) in configs.iter().enumerate() {
        check_new_controller(config, configs[..index].iter().map(|earlier| earlier.node_id))?;
        let path = config.properties.path().display();
        ensure!(
            config.quorum.voters == configs[0].quorum.voters,
            "{path}: controller.quorum.voters differs from {}; it must be the same on all controllers",
            configs[0].properties.path().display()
        );
        for directory in log_dir_paths(config) {
            if let Some(other) = directories.insert(directory.clone(), path.to_string()) {
                bail!(
                    "{path}: {} is also used by {other}; run this command on each controller's host with only its \
                     own --config, and, if controller.quorum.voters is not set, the other files as --other-voter",
                    directory.display()
                );
            }
        }
    }
    Ok(())
}

/// Returns all log directories with their ids.
fn log_dirs(config: &KafkaConfig, cluster_id: &str) -> anyhow::Result<Vec<(PathBuf, Uuid)>> {
    log_dir_paths(config)
        .into_iter()
        .map(|path| {
            let identity = MetaProperties::read(&path)?;
            let id = if config.quorum.is_dynamic() && path == config.metadata_log_dir {
                voter_directory_id(cluster_id, config.node_id, identity.as_ref())
            } else {
                let existing = identity.and_then(|identity| identity.directory_id);
                existing
                    .unwrap_or_else(|| ids::directory_id(cluster_id, config.node_id, &path.to_string_lossy()))
            };
            Ok((path, id))
        })
        .collect()
}

/// Returns the voter record of a controller, given its log directories with their ids.
///
/// # Errors
///
/// [`ConfigError`] if its controller listeners are invalid.
pub(crate) fn voter_record(config: &KafkaConfig, log_dirs: &[(PathBuf, Uuid)]) -> Result<Voter, ConfigError> {
    let directory = log_dirs.iter().find(|(path, _)| *path == config.metadata_log_dir);
    Ok(Voter {
        voter_id: config.node_id,
        voter_directory_id: directory.map_or(Uuid::ZERO, |(_, id)| *id),
        endpoints: config.controller_endpoints()?,
        ..Default::default()
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use kraft_bridge_config::Properties;

    use super::*;

    fn config(name: &str, text: &str) -> KafkaConfig {
        let common = "process.roles=controller\ncontroller.listener.names=CONTROLLER\n";
        let text = format!("{common}{text}");
        KafkaConfig::decode(Properties::decode(Path::new(name), text.as_bytes()).unwrap()).unwrap()
    }

    fn static_config(node: u16) -> KafkaConfig {
        config(
            &format!("{node}.properties"),
            &format!(
                "node.id={node}\nlog.dirs=/none/{node}\nlisteners=CONTROLLER://c{node}:9093\n\
                 controller.quorum.voters=1@c1:9093,2@c2:9093\n"
            ),
        )
    }

    fn dynamic_config(node: u16) -> KafkaConfig {
        config(
            &format!("{node}.properties"),
            &format!(
                "node.id={node}\nlog.dirs=/none/{node}\nlisteners=CONTROLLER://c{node}:9093\n\
                 controller.quorum.bootstrap.servers=c1:9093\n"
            ),
        )
    }

    fn nodes(configs: &[KafkaConfig]) -> anyhow::Result<Vec<NodeFormat>> {
        nodes_for(Release::NEWEST, configs)
    }

    fn nodes_for(release: Release, configs: &[KafkaConfig]) -> anyhow::Result<Vec<NodeFormat>> {
        let target = Target {
            release,
            min_insync_replicas: None,
        };
        controllers(configs, "cluster", Timestamp(7), &target)
    }

    #[test]
    fn static_voters_are_not_written_to_the_log() {
        let nodes = nodes(&[static_config(1), static_config(2)]).unwrap();
        for node in &nodes {
            assert_eq!(node.voters, VoterSet::Static(vec![NodeId(1), NodeId(2)]));
        }
        assert_ne!(nodes[0].log_dirs[0].1, nodes[1].log_dirs[0].1);
    }

    #[test]
    fn dynamic_voters_are_the_given_controllers() {
        let nodes = nodes(&[dynamic_config(1), dynamic_config(2)]).unwrap();
        let VoterSet::Dynamic(voters) = &nodes[1].voters else {
            panic!("{:?}", nodes[1].voters);
        };
        let listed: Vec<_> = voters
            .iter()
            .map(|voter| {
                (
                    voter.voter_id,
                    voter.voter_directory_id,
                    voter.endpoints[0].host.as_str(),
                )
            })
            .collect();
        assert_eq!(
            listed,
            [
                (NodeId(1), nodes[0].log_dirs[0].1, "c1"),
                (NodeId(2), nodes[1].log_dirs[0].1, "c2")
            ]
        );
        assert_eq!(nodes[0].voters, nodes[1].voters);
    }

    #[test]
    fn voters_that_are_formatted_separately_have_the_same_voter_set() {
        let together = nodes(&[dynamic_config(1), dynamic_config(2)]).unwrap();
        for (own, other) in [(1, 2), (2, 1)] {
            let mut alone = nodes(&[dynamic_config(own)]).unwrap();
            add_voters(&mut alone, &[dynamic_config(other)]).unwrap();
            assert_eq!(alone[0].voters, together[0].voters);
            assert!(add_voters(&mut alone, &[dynamic_config(other)]).is_err());
        }
    }

    #[test]
    fn dynamic_voters_require_release_3_9() {
        let error = nodes_for(Release::V3_8, &[dynamic_config(1)]).unwrap_err();
        assert!(error.to_string().contains("dynamic voters need"), "{error}");
        assert!(nodes_for(Release::V3_9, &[dynamic_config(1)]).is_ok());
    }

    #[test]
    fn inconsistent_configurations_are_rejected() {
        let error = nodes(&[static_config(1), static_config(1)]).unwrap_err();
        assert!(error.to_string().contains("is already defined"), "{error}");
        let error = nodes(&[static_config(1), dynamic_config(2)]).unwrap_err();
        assert!(error.to_string().contains("voters differs from"), "{error}");
    }

    #[test]
    fn shared_log_directory_is_rejected() {
        let config_for = |node: u16| {
            config(
                &format!("{node}.properties"),
                &format!(
                    "node.id={node}\nlog.dirs=/none/kafka\nlisteners=CONTROLLER://c{node}:9093\n\
                     controller.quorum.voters=1@c1:9093,2@c2:9093\n"
                ),
            )
        };
        let error = nodes(&[config_for(1), config_for(2)]).unwrap_err().to_string();
        assert!(
            error.starts_with("2.properties: /none/kafka is also used by 1.properties"),
            "{error}"
        );
    }

    #[test]
    fn separate_metadata_log_dir_is_formatted() {
        let config = config(
            "c",
            "node.id=1\nlog.dirs=/none/a\nmetadata.log.dir=/none/m\nlisteners=CONTROLLER://c1:9093\n\
             controller.quorum.voters=1@c1:9093\n",
        );
        let nodes = nodes(&[config]).unwrap();
        let paths: Vec<_> = nodes[0].log_dirs.iter().map(|(path, _)| path.as_path()).collect();
        assert_eq!(paths, [Path::new("/none/a"), Path::new("/none/m")]);
    }
}
