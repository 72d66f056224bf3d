//! Thread counts that were changed while the broker ran.
//!
//! In KRaft mode a broker begins with its file alone and applies its dynamic configs later, all of them together. It
//! refuses them if one would more than double or halve a number of threads; in ZooKeeper mode it began with both.

use std::path::Path;

use kraft_bridge_config::{KafkaConfig, Properties, listener_prefix};
use kraft_bridge_migration::finding::{Finding, Severity};
use kraft_bridge_migration::legacy::LegacyCluster;

/// Each listener has these for itself, and their number can be set for one listener alone.
const OF_LISTENERS: (&str, i32) = ("num.network.threads", 3);
/// What a broker counts its threads by, and how many it has if nobody says anything.
const THREADS: [(&str, i32); 6] = [
    ("background.threads", 10),
    ("log.cleaner.threads", 1),
    ("num.io.threads", 8),
    OF_LISTENERS,
    ("num.recovery.threads.per.data.dir", 1),
    ("num.replica.fetchers", 1),
];

/// The dynamic counts that the broker would refuse, with all its other dynamic configs.
pub(super) fn finding(config: &KafkaConfig, cluster: &LegacyCluster) -> Option<Finding> {
    let dynamic = |key: &str| -> Option<i32> {
        let places = [Some(config.node_id), None];
        let mut values = places
            .iter()
            .filter_map(|of| cluster.broker_configs.get(of)?.get(key));
        values.next()?.trim().parse().ok()
    };
    let of_broker = THREADS
        .iter()
        .map(|(key, default)| ((*key).to_owned(), at_first(&config.properties, key, *default)));
    let of_listeners = config.listeners.listeners.iter().map(|listener| {
        let (key, default) = OF_LISTENERS;
        let properties = config.properties.of_listener(&listener.name);
        (
            format!("{}{key}", listener_prefix(&listener.name)),
            at_first(&properties, key, default),
        )
    });
    let refused = of_broker.chain(of_listeners).filter_map(|(key, at_first)| {
        let (count, at_first) = (dynamic(&key)?, at_first?);
        let is_taken = (at_first / 2..=at_first.saturating_mul(2)).contains(&count);
        (!is_taken).then(|| format!("{key}={count}"))
    });
    let refused: Vec<String> = refused.collect();
    (!refused.is_empty()).then(|| of_file(config.properties.path(), &refused.join(", ")))
}

/// How many threads the file gives; `None` if that is no number.
fn at_first(properties: &Properties, key: &str, default: i32) -> Option<i32> {
    properties
        .get(key)
        .map_or(Some(default), |text| text.parse().ok())
}

fn of_file(path: &Path, refused: &str) -> Finding {
    Finding {
        severity: Severity::Blocker,
        path: path.display().to_string(),
        code: "dynamic-threads",
        problem: format!(
            "the broker's dynamic configs have {refused}, more than twice or less than half of what this file gives \
             it: it would refuse all of its dynamic configs"
        ),
        action: "write the same numbers into this file".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::NodeId;

    use super::*;

    const FILE: &str = "node.id=1\nprocess.roles=broker\ncontroller.listener.names=CONTROLLER\n\
                        controller.quorum.voters=3000@c1:9093\nlisteners=PLAINTEXT://b1:9092\n";

    fn refused(of: Option<i32>, dynamic: (&str, &str), file: &str) -> bool {
        let text = format!("{FILE}{file}\n");
        let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
        let configs = [(dynamic.0.to_owned(), dynamic.1.to_owned())].into();
        let cluster = LegacyCluster {
            broker_configs: [(of.map(NodeId), configs)].into(),
            ..LegacyCluster::default()
        };
        finding(&KafkaConfig::decode(properties).unwrap(), &cluster).is_some()
    }

    #[test]
    fn a_broker_takes_up_to_twice_and_down_to_half_the_threads_that_it_begins_with() {
        let fetchers = |count| ("num.replica.fetchers", count);
        assert!(!refused(None, fetchers("2"), ""));
        assert!(refused(None, fetchers("4"), ""));
        assert!(refused(Some(1), fetchers("4"), ""));
        assert!(!refused(Some(1), fetchers("4"), "num.replica.fetchers=4"));
        assert!(refused(None, ("num.io.threads", "3"), ""));
        assert!(!refused(None, ("num.io.threads", "4"), ""));
    }

    #[test]
    fn each_listener_has_threads_of_its_own() {
        let threads = "listener.name.plaintext.num.network.threads";
        assert!(!refused(None, (threads, "6"), ""));
        assert!(refused(Some(1), (threads, "8"), ""));
        assert!(!refused(Some(1), (threads, "8"), "num.network.threads=4"));
        assert!(!refused(Some(1), (threads, "8"), &format!("{threads}=8")));
        assert!(!refused(
            Some(1),
            ("listener.name.gone.num.network.threads", "8"),
            ""
        ));
    }

    #[test]
    fn other_brokers_and_other_configs_do_not_matter() {
        assert!(!refused(Some(2), ("num.replica.fetchers", "4"), ""));
        assert!(!refused(None, ("max.connections", "4"), ""));
    }
}
