//! The `zookeeper.connect` of the standby controllers. Only the active controller reads ZooKeeper, so a wrong
//! chroot on another one would otherwise stay unnoticed until that one is elected.

use std::collections::BTreeMap;

use kraft_bridge_admin::{ConfigValues, QuorumStatus, ReplicaStatus, config_values};
use kraft_bridge_config::ClientConfig;
use kraft_bridge_config::keys::ZOOKEEPER_CONNECT;
use kraft_bridge_migration::zk::{EnsembleUri, SCHEME};
use kraft_bridge_network::client::PeerPool;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;

/// Returns a message for each voter whose chroot differs from the active controller's. Logs a warning for a
/// voter that cannot be compared.
///
/// # Errors
///
/// Fails if a key store or trust store of `config` is unusable.
pub(super) fn wrong_chroots(quorum: &QuorumStatus, config: &ClientConfig) -> anyhow::Result<Vec<String>> {
    let voters = quorum.voters.iter().map(|voter| (voter.node_id, endpoint(voter)));
    let values = config_values(ZOOKEEPER_CONNECT, voters, || Ok(PeerPool::new(config)?.0))?;
    Ok(compare(values, quorum.leader_id))
}

fn endpoint(voter: &ReplicaStatus) -> Result<Endpoint, String> {
    let first = voter
        .endpoints
        .first()
        .ok_or("the quorum does not report its endpoint")?;
    Ok(Endpoint {
        host: first.host.clone(),
        port: u16::try_from(first.port).map_err(|error| error.to_string())?,
    })
}

fn compare(values: ConfigValues, leader: NodeId) -> Vec<String> {
    let parse = |text: String| {
        format!("{SCHEME}{text}")
            .parse::<EnsembleUri>()
            .map_err(|error| error.to_string())
    };
    let uris = values.into_iter().map(|(id, value)| (id, value.and_then(parse)));
    let mut uris: BTreeMap<_, _> = uris.collect();
    let active = uris
        .remove(&leader)
        .unwrap_or_else(|| Err("the leader is not a voter".to_owned()));
    let mut wrong = Vec::new();
    for (id, uri) in &uris {
        let reason = match (uri, &active) {
            (Ok(uri), Ok(active)) if uri.chroot != active.chroot => {
                wrong.push(format!(
                    "controller {id} has the chroot {} in zookeeper.connect, but the active controller \
                     {leader} has {}; set it to the brokers' value on all controllers, and restart them",
                    uri.chroot, active.chroot
                ));
                continue;
            }
            (Ok(uri), Ok(active)) if uri.servers == active.servers => continue,
            (Ok(_), Ok(_)) => "it lists different servers than the active controller",
            (Err(reason), _) | (_, Err(reason)) => reason,
        };
        tracing::warn!(controller = %id, reason, "Could not check zookeeper.connect of a standby controller");
    }
    wrong
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn standby_with_another_chroot_is_reported() {
        let values = [
            Ok("zk:2181/kafka"),
            Ok("zk:2181/kafka"),
            Ok("zk:2181"),
            Err("connection refused"),
        ];
        let values = values.map(|value| value.map(str::to_owned).map_err(str::to_owned));

        let wrong = compare((1..).map(NodeId).zip(values).collect(), NodeId(2));

        assert_eq!(wrong.len(), 1, "{wrong:?}");
        assert!(
            wrong[0].starts_with("controller 3 has the chroot / in"),
            "{wrong:?}"
        );
    }
}
