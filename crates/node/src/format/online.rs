//! Cluster id and release of a controller that is formatted for an online migration.
//!
//! The id is in ZooKeeper. The brokers' `inter.broker.protocol.version` is not, so the brokers that ZooKeeper
//! lists are queried for it.

use anyhow::{Context, bail, ensure};
use kraft_bridge_admin::{ConfigValues, config_values};
use kraft_bridge_config::keys::INTER_BROKER_PROTOCOL_VERSION;
use kraft_bridge_config::{ConfigError, KafkaConfig};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::capture::Capture;
use kraft_bridge_migration::legacy::Decoder;
use kraft_bridge_migration::zk::{ConnectOptions, LiveEnsemble};
use kraft_bridge_network::client::PeerPool;
use kraft_bridge_protocol::endpoint::Endpoint;

/// Returns the id and release of the cluster in `zookeeper`, and checks the command-line values against them.
///
/// # Errors
///
/// Fails if ZooKeeper is unreadable or has no cluster, a given value differs, or the release is neither
/// reported nor given.
pub(super) fn identify(
    config: &KafkaConfig,
    zookeeper: ConnectOptions,
    given_id: Option<&str>,
    given_release: Option<Release>,
) -> anyhow::Result<(String, Release)> {
    let source = format!("ZooKeeper at {} (chroot {})", zookeeper.servers, zookeeper.chroot);
    let mut decoder = Decoder::new();
    LiveEnsemble::new(zookeeper).read(&mut decoder).context(
        "cannot read the cluster to migrate; check zookeeper.connect and its chroot, and --zookeeper-jaas",
    )?;
    let cluster = decoder.cluster();
    let id = cluster.cluster_id.clone().with_context(|| {
        format!(
            "{source} has no readable /cluster/id; set zookeeper.connect to the brokers' value, including \
             the chroot"
        )
    })?;
    if let Some(given) = given_id {
        ensure!(
            given == id,
            "--cluster-id is {given}, but {source} contains cluster {id}; omit --cluster-id, or correct \
             zookeeper.connect if that is another cluster"
        );
    }
    let (listener, client) = match config.broker_client() {
        Ok(found) => found,
        Err(error) => return identify_unchecked(config, error, Some(&id), given_release),
    };
    let brokers = cluster.brokers.iter().map(|(id, broker)| {
        let endpoint = broker.endpoints.get(&listener).map(|endpoint| Endpoint {
            host: endpoint.host.clone(),
            port: endpoint.port,
        });
        (
            *id,
            endpoint.ok_or_else(|| format!("no listener named {listener}")),
        )
    });
    let versions = config_values(INTER_BROKER_PROTOCOL_VERSION, brokers, || {
        PeerPool::for_brokers(&client)
    })?;
    Ok((id, choose_release(&versions, given_release)?))
}

/// Returns the given id and release if `error` is about a reference that only the controller's process may resolve.
///
/// # Errors
///
/// Returns `error` otherwise, or if the release is invalid or a value is missing.
pub(super) fn identify_unchecked(
    config: &KafkaConfig,
    error: ConfigError,
    id: Option<&str>,
    release: Option<Release>,
) -> anyhow::Result<(String, Release)> {
    match id.zip(release) {
        Some((id, release)) if config.properties.is_about_reference(&error) && !release.is_at_least_4() => {
            tracing::warn!(%error, "Could not check --cluster-id and --release-version against the cluster");
            Ok((id.to_owned(), release))
        }
        _ => Err(error.into()),
    }
}

/// Returns the release that the brokers can register with.
///
/// Versions before 3.6 are ignored: the restart in migration mode raises them, or upgrades the broker to 3.9.
fn choose_release(versions: &ConfigValues, given: Option<Release>) -> anyhow::Result<Release> {
    let responses = versions.values().flatten();
    let releases: Vec<Release> = responses.filter_map(|version| version.parse().ok()).collect();
    let reported = describe(versions);
    match (given, releases.first()) {
        (Some(given), _) if given.is_at_least_4() => bail!(
            "--release-version {given} cannot be used for an online migration, because Kafka 4 has no \
             ZooKeeper mode; omit it, and upgrade after `kraft-bridge finalize`"
        ),
        (Some(given), None) => {
            tracing::warn!(%given, reported, "Could not check --release-version against the brokers' inter.broker.protocol.version");
            Ok(given)
        }
        (Some(given), Some(_)) if releases.contains(&given) => Ok(given),
        (Some(given), Some(_)) => bail!(
            "--release-version is {given}, but the brokers have a different inter.broker.protocol.version \
             ({reported}) and could not register; omit --release-version, or change the brokers first"
        ),
        (None, Some(first)) if releases == vec![*first; versions.len()] => Ok(*first),
        (None, _) => bail!(
            "the brokers do not all report the same inter.broker.protocol.version from 3.6 to 3.9 \
             ({reported}); pass --release-version with the version that they will have in migration mode"
        ),
    }
}

fn describe(versions: &ConfigValues) -> String {
    if versions.is_empty() {
        return "no broker is registered in ZooKeeper".to_owned();
    }
    let brokers = versions
        .iter()
        .map(|(id, Ok(text) | Err(text))| format!("broker {id}: {text}"));
    brokers.collect::<Vec<_>>().join("; ")
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::NodeId;

    use super::*;

    fn choose(versions: &[Result<&str, &str>], given: Option<Release>) -> Result<Release, String> {
        let owned = versions
            .iter()
            .map(|version| version.map(str::to_owned).map_err(str::to_owned));
        choose_release(&(1..).map(NodeId).zip(owned).collect(), given).map_err(|error| error.to_string())
    }

    #[test]
    fn release_is_the_version_that_all_brokers_report() {
        assert_eq!(choose(&[Ok("3.7-IV4"), Ok("3.7")], None), Ok(Release::V3_7));
    }

    #[test]
    fn release_is_required_unless_all_brokers_agree() {
        for versions in [
            &[][..],
            &[Ok("3.9"), Ok("3.8")],
            &[Ok("3.9"), Err("connection refused")],
            &[Ok("2.8")],
        ] {
            let error = choose(versions, None).unwrap_err();
            assert!(error.contains("pass --release-version"), "{error}");
            assert_eq!(choose(versions, Some(Release::V3_9)), Ok(Release::V3_9));
        }
    }

    #[test]
    fn release_that_brokers_cannot_register_with_is_rejected() {
        let error = choose(&[Ok("3.8-IV0")], Some(Release::V3_9)).unwrap_err();
        assert!(error.contains("(broker 1: 3.8-IV0)"), "{error}");
        let error = choose(&[], Some(Release::V4_3)).unwrap_err();
        assert!(error.contains("no ZooKeeper mode"), "{error}");
    }
}
