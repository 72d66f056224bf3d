//! Whether a migrating controller can decrypt and encrypt the dynamic passwords of every broker.

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::config::{ZkBrokerConfig, encoder_secrets};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::legacy::password_encoder::is_password;
use kraft_bridge_protocol::NodeId;

use super::file::{File, warning_if};
use crate::running::is_opaque;

/// Reports the brokers whose secret a controller's file lacks. That blocks only the start of a migration that has to
/// decrypt a password of that broker.
pub(super) fn findings(
    file: &File<'_>,
    brokers: &[(NodeId, ZkBrokerConfig)],
    cluster: &LegacyCluster,
    is_started: bool,
) -> Vec<Finding> {
    let mut secrets = file.properties.with_prefix("password.encoder.");
    // `stores` reports unresolved references.
    if file.is_broker || !file.uses_zookeeper() || secrets.any(|(_, value)| is_opaque(value)) {
        return Vec::new();
    }
    let encoder = encoder_secrets::encoder(&file.properties);
    let compare = |(id, old): &(NodeId, ZkBrokerConfig)| {
        let (own, broker) = (old.password_encoder.as_ref()?, Some(*id));
        if encoder
            .iter()
            .any(|all| all.for_broker(broker).has_same_secret(own))
        {
            return None;
        }
        let [key, _] = encoder_secrets::keys(broker.filter(|_| file.is_kraft_bridge));
        let problem = format!("the controller lacks the password.encoder.secret of broker {id}");
        let fix = if file.is_kraft_bridge {
            format!("set {key} to that secret, and restart the controller if it is running")
        } else {
            format!("give all nodes one {key}, and keep a broker's own as its password.encoder.old.secret")
        };
        let finding = file.at(Code::SettingChanged, &key, problem).with_advice(
            "the controller and the broker cannot decrypt each other's dynamic passwords in ZooKeeper",
            fix,
        );
        let mut configs = cluster.broker_configs.get(&broker).into_iter().flatten();
        Some(warning_if(
            is_started || !configs.any(|(key, _)| is_password(key)),
            finding,
        ))
    };
    brokers.iter().filter_map(compare).collect()
}
