//! Whether a broker's file has the listeners and the rack that the broker has registered in ZooKeeper.

use kraft_bridge_config::keys::{ADVERTISED_LISTENERS, LISTENER_SECURITY_PROTOCOL_MAP};
use kraft_bridge_config::{Properties, protocol_name};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::legacy::{Broker, LegacyCluster};
use kraft_bridge_protocol::NodeId;

use super::addresses::{Addresses, configured, dynamic_listeners, protocol, text};
use crate::running::is_opaque;

const RACK: &str = "broker.rack";

pub(super) fn findings(id: NodeId, file: &Properties, cluster: &LegacyCluster) -> Vec<Finding> {
    let Some(broker) = cluster.brokers.get(&id) else {
        return Vec::new();
    };
    let file = file.with_overrides(dynamic_listeners(cluster, id));
    let mut differences = Vec::new();
    let (registered, candidates) = (addresses(broker), configured(&file, ADVERTISED_LISTENERS));
    if !candidates.iter().any(|own| matches(own, &registered)) {
        differences.push((ADVERTISED_LISTENERS, text(&registered), text(&candidates[0])));
    } else {
        for (name, endpoint) in &broker.endpoints {
            let own = protocol(&file, name);
            if own != protocol_name(endpoint.security_protocol) {
                differences.push((
                    LISTENER_SECURITY_PROTOCOL_MAP,
                    format!("another protocol for {name}"),
                    own.to_owned(),
                ));
            }
        }
    }
    // Brokers with an old inter.broker.protocol.version register no rack.
    if let Some(rack) = broker.rack.as_deref()
        && file.get(RACK) != Some(rack)
    {
        let own = file.get(RACK).unwrap_or("none");
        differences.push((RACK, format!("rack {rack}"), own.to_owned()));
    }
    differences.retain(|(key, _, own)| !is_opaque(own) && !file.get(key).is_some_and(is_opaque));
    let finding = |(key, registered, own)| {
        let problem = format!("broker {id} has registered {registered}, but the file has {own}");
        Code::RegistrationDiffers.at_key(file.path().display(), key, problem)
    };
    differences.into_iter().map(finding).collect()
}

/// Returns the advertised listeners in a registration.
pub(super) fn addresses(broker: &Broker) -> Addresses {
    broker
        .endpoints
        .iter()
        .map(|(name, endpoint)| (name.clone(), endpoint.address().to_string()))
        .collect()
}

/// A listener without a host is registered with the name of the machine.
fn matches(own: &Addresses, registered: &Addresses) -> bool {
    own.len() == registered.len()
        && own.iter().zip(registered).all(|(own, other)| {
            own == other || own.0 == other.0 && own.1.starts_with(':') && other.1.ends_with(&own.1)
        })
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::records::SecurityProtocol;
    use kraft_bridge_migration::legacy;
    use kraft_bridge_protocol::BrokerEpoch;

    use super::*;
    use crate::check::testing::old;

    #[test]
    fn file_must_have_the_registered_address_protocol_and_rack() {
        let endpoint = legacy::Endpoint {
            host: "b1".to_owned(),
            port: 9092,
            security_protocol: SecurityProtocol::SaslSsl,
        };
        let broker = Broker {
            payload_version: 5,
            endpoints: [("INTERNAL".to_owned(), endpoint)].into(),
            rack: Some("a".to_owned()),
            epoch: BrokerEpoch(1),
        };
        let cluster = LegacyCluster {
            brokers: [(NodeId(1), broker)].into(),
            ..LegacyCluster::default()
        };
        for (line, differs) in [
            ("", false),
            ("listeners=INTERNAL://:9092", false),
            ("listeners=INTERNAL://:9093", true),
            ("advertised.listeners=INTERNAL://b2:9092", true),
            ("listener.security.protocol.map=INTERNAL:SSL", true),
            ("broker.rack=b", true),
        ] {
            let file = old(&format!("broker.rack=a\n{line}")).properties;
            let code = findings(NodeId(1), &file, &cluster)
                .pop()
                .map(|finding| finding.code);
            assert_eq!(code, differs.then_some(Code::RegistrationDiffers), "{line}");
        }
    }
}
