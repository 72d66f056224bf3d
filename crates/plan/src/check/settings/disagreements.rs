//! Settings that differ between the brokers, although the controllers will apply one value to the whole cluster.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_config::keys::{AUTHORIZER_CLASS_NAME, REMOTE_LOG_STORAGE_SYSTEM_ENABLE, SUPER_USERS};
use kraft_bridge_config::super_users;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::short_list;

use super::value::Setting;
use crate::check::definitions::LAST_SOURCE;
use crate::controller_keys::{AUTHORIZATION, BOTH_ROLES, CONTROLLERS_ONLY, POLICIES, TIERED_LIMITS};

/// Returns a blocker for each such setting.
pub(in crate::check) fn disagreements(
    brokers: &[(NodeId, ZkBrokerConfig)],
    cluster: &LegacyCluster,
) -> Vec<Finding> {
    let mut names = [&CONTROLLERS_ONLY[..], &BOTH_ROLES, &POLICIES, &AUTHORIZATION].concat();
    if brokers
        .iter()
        .any(|(_, old)| old.properties.is_true(REMOTE_LOG_STORAGE_SYSTEM_ENABLE))
    {
        names.extend(TIERED_LIMITS);
    }
    names
        .into_iter()
        .filter_map(|name| disagreement(name, brokers, cluster))
        .collect()
}

fn disagreement(
    name: &str,
    brokers: &[(NodeId, ZkBrokerConfig)],
    cluster: &LegacyCluster,
) -> Option<Finding> {
    let setting = Setting::new(name);
    let defaults = cluster.broker_configs.get(&None);
    let mut groups = BTreeMap::<String, (String, Vec<NodeId>)>::new();
    for (id, old) in brokers {
        let dynamic = |key: &str| Some(defaults?.get(key)?.as_str());
        let value = setting.lookup(LAST_SOURCE, |key| dynamic(key).or(old.properties.get(key)));
        let value = value.unwrap_or_else(|| setting.default(LAST_SOURCE));
        let compared = match name {
            SUPER_USERS => super_users(&value.text).iter().join(";"),
            AUTHORIZER_CLASS_NAME => value.text.is_empty().to_string(),
            _ => value.normalized.clone(),
        };
        groups
            .entry(compared)
            .or_insert_with(|| (value.to_string(), Vec::new()))
            .1
            .push(*id);
    }
    let mut values = groups
        .values()
        .map(|(value, ids)| format!("{value} on broker {}", short_list(ids)));
    (groups.len() > 1).then(|| {
        Code::BrokersDisagree.at_key(
            "brokers",
            name,
            format!("{name} differs: {}", values.join(", but ")),
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::testing::old;

    fn problems(first: &str, second: &str) -> Vec<String> {
        let findings = disagreements(
            &[(NodeId(1), old(first)), (NodeId(2), old(second))],
            &LegacyCluster::default(),
        );
        assert!(
            findings
                .iter()
                .all(|finding| finding.code == Code::BrokersDisagree && finding.path.starts_with("brokers: "))
        );
        findings.into_iter().map(|finding| finding.problem).collect()
    }

    #[test]
    fn equivalent_values_agree() {
        let first = "num.partitions=1\nsuper.users=User:a;User:b\nlog.retention.hours=1";
        assert_eq!(problems(first, "super.users=User:b; User:a"), [""; 0]);
    }

    #[test]
    fn different_values_are_named_unless_they_are_secret() {
        let first = "default.replication.factor=3\ndelegation.token.secret.key=hush";
        let found = problems(first, "delegation.token.secret.key=other");
        assert_eq!(
            found[0],
            "default.replication.factor differs: the default, 1 on broker 2, but default.replication.factor=3 on broker 1"
        );
        assert!(found.len() == 2 && !found[1].contains("hush"), "{found:?}");
    }
}
