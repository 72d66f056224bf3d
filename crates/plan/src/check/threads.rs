//! Checks dynamic thread counts against the new configuration file.
//!
//! In KRaft mode a broker starts from the file alone and applies all dynamic configs later, as one update. It
//! rejects the update if a thread count would more than double or halve. In ZooKeeper mode it read both at
//! startup.

use kraft_bridge_config::{KafkaConfig, Properties, listener_prefix};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::legacy::LegacyCluster;

use super::{config_finding, definitions};

/// The thread count that can be set per listener.
const NETWORK_THREADS: &str = "num.network.threads";
pub(crate) const THREADS: [&str; 6] = [
    "background.threads",
    "log.cleaner.threads",
    "num.io.threads",
    NETWORK_THREADS,
    "num.recovery.threads.per.data.dir",
    "num.replica.fetchers",
];

/// Returns a blocker if a dynamic thread count would make the broker reject all its dynamic configs.
pub(super) fn finding(config: &KafkaConfig, cluster: &LegacyCluster, release: Release) -> Option<Finding> {
    let dynamic =
        |key: &str| -> Option<i32> { cluster.broker_config(config.node_id, key)?.trim().parse().ok() };
    let initial_count = |file: &Properties, key: &str| definitions::number::<i32>(file, key, release.line());
    let per_broker = THREADS
        .iter()
        .map(|key| ((*key).to_owned(), initial_count(&config.properties, key)));
    let per_listener = config.listeners.listeners.iter().map(|listener| {
        let properties = config.properties.for_listener(&listener.name);
        (
            format!("{}{NETWORK_THREADS}", listener_prefix(&listener.name)),
            initial_count(&properties, NETWORK_THREADS),
        )
    });
    let rejected = per_broker.chain(per_listener).filter_map(|(key, initial)| {
        let (count, initial) = (dynamic(&key)?, initial?);
        let is_accepted = (initial / 2..=initial.saturating_mul(2)).contains(&count);
        (!is_accepted).then(|| format!("{key}={count}"))
    });
    let rejected = rejected.collect::<Vec<_>>().join(", ");
    let problem = format!(
        "the broker's dynamic configs set {rejected}, which is more than double or less than half the value \
         from this file"
    );
    (!rejected.is_empty()).then(|| config_finding(config, Code::DynamicThreads, problem))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use kraft_bridge_protocol::NodeId;

    use super::*;

    const FILE: &str = "node.id=1\nprocess.roles=broker\ncontroller.listener.names=CONTROLLER\n\
                        controller.quorum.voters=3000@c1:9093\nlisteners=PLAINTEXT://b1:9092\n";

    fn is_rejected(scope: Option<i32>, dynamic: (&str, &str), file: &str) -> bool {
        let text = format!("{FILE}{file}\n");
        let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
        let configs = [(dynamic.0.to_owned(), dynamic.1.to_owned())].into();
        let cluster = LegacyCluster {
            broker_configs: [(scope.map(NodeId), configs)].into(),
            ..LegacyCluster::default()
        };
        let found = finding(
            &KafkaConfig::decode(properties).unwrap(),
            &cluster,
            Release::NEWEST,
        );
        found
            .inspect(|found| assert_eq!(found.code, Code::DynamicThreads))
            .is_some()
    }

    #[test]
    fn thread_count_may_at_most_double_or_halve() {
        let fetchers = |count| ("num.replica.fetchers", count);
        assert!(!is_rejected(None, fetchers("2"), ""));
        assert!(is_rejected(None, fetchers("4"), ""));
        assert!(is_rejected(Some(1), fetchers("4"), ""));
        assert!(!is_rejected(Some(1), fetchers("4"), "num.replica.fetchers=4"));
        assert!(is_rejected(None, ("num.io.threads", "3"), ""));
        assert!(!is_rejected(None, ("num.io.threads", "4"), ""));
    }

    #[test]
    fn network_threads_are_checked_per_listener() {
        let threads = "listener.name.plaintext.num.network.threads";
        assert!(!is_rejected(None, (threads, "6"), ""));
        assert!(is_rejected(Some(1), (threads, "8"), ""));
        assert!(!is_rejected(Some(1), (threads, "8"), "num.network.threads=4"));
        assert!(!is_rejected(Some(1), (threads, "8"), &format!("{threads}=8")));
        assert!(!is_rejected(
            Some(1),
            ("listener.name.gone.num.network.threads", "8"),
            ""
        ));
    }

    #[test]
    fn other_brokers_and_configs_are_ignored() {
        assert!(!is_rejected(Some(2), ("num.replica.fetchers", "4"), ""));
        assert!(!is_rejected(None, ("max.connections", "4"), ""));
    }
}
