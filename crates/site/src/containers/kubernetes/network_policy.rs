//! Evaluates NetworkPolicies for a connection between two pods of one namespace.

use serde_json::{Value, json};

use super::object::{named, reference, selects};
use crate::containers::json::items;

/// A TCP connection between pods, or pod templates.
pub(super) struct Connection<'a> {
    pub(super) from: &'a Value,
    pub(super) to: &'a Value,
    pub(super) port: u16,
}

impl Connection<'_> {
    /// Returns the policies that isolate an end of the connection, unless one of them is known to allow it.
    pub(super) fn denied_by(&self, objects: &[Value]) -> Vec<String> {
        let directions = [
            ("Ingress", "from", self.to, self.from),
            ("Egress", "to", self.from, self.to),
        ];
        let mut denying = Vec::new();
        for (direction, peers, pod, peer) in directions {
            let policies = objects.iter().filter(|policy| {
                items(&policy["spec"]["policyTypes"]).any(|kind| kind == direction)
                    && selects(&policy["spec"]["podSelector"], &pod["metadata"]["labels"])
            });
            let allows = |policy: &Value| {
                items(&policy["spec"][direction.to_lowercase()]).any(|rule| {
                    matches_any(&rule["ports"], |port| self.has_port(port))
                        && matches_any(&rule[peers], |entry| is_peer(entry, policy, peer))
                })
            };
            if !policies.clone().any(allows) {
                denying.extend(policies.map(reference));
            }
        }
        denying
    }

    fn has_port(&self, entry: &Value) -> bool {
        let is_port = match (entry["port"].as_u64(), entry["port"].as_str()) {
            (Some(first), _) => {
                (first..=entry["endPort"].as_u64().unwrap_or(first)).contains(&self.port.into())
            }
            (_, Some(name)) => items(&self.to["spec"]["containers"])
                .any(|it| named(&it["ports"], name)["containerPort"] == self.port),
            _ => true,
        };
        is_port
            && entry["protocol"]
                .as_str()
                .is_none_or(|protocol| protocol == "TCP")
    }
}

/// Returns true if an entry of a rule's list matches. An empty list matches everything.
fn matches_any(list: &Value, matches: impl Fn(&Value) -> bool) -> bool {
    items(list).next().is_none() || items(list).any(matches)
}

/// Returns true if an entry certainly covers `pod`. Its address and the namespace's other labels are unknown.
fn is_peer(entry: &Value, policy: &Value, pod: &Value) -> bool {
    let namespace = json!({"kubernetes.io/metadata.name": policy["metadata"]["namespace"]});
    entry["ipBlock"].is_null()
        && selects(&entry["namespaceSelector"], &namespace)
        && selects(&entry["podSelector"], &pod["metadata"]["labels"])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn isolated_pod_accepts_only_the_listed_peers_and_ports() {
        let pod = |app| json!({"metadata": {"labels": {"app": app}}});
        let kafka = json!({"matchLabels": {"app": "kafka"}});
        let rules = json!([{"ports": [{"port": 9092}]}, {"ports": [{"port": 9094}], "from": [{"podSelector": kafka}]}]);
        let policies =
            [json!({"spec": {"podSelector": kafka, "policyTypes": ["Ingress"], "ingress": rules}})];
        for (from, to, port, is_allowed) in [
            ("other", "kafka", 9092, true),
            ("other", "kafka", 9094, false),
            ("kafka", "kafka", 9094, true),
            ("kafka", "kafka", 9093, false),
            ("kafka", "other", 9093, true),
        ] {
            let connection = Connection {
                from: &pod(from),
                to: &pod(to),
                port,
            };
            assert_eq!(
                connection.denied_by(&policies).is_empty(),
                is_allowed,
                "{from} to {to}:{port}"
            );
        }
    }
}
