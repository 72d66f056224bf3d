//! KAFKA-15003, KAFKA-16003: a topic committed in one batch is never partially visible. ZooKeeper-mode
//! brokers, and their controller after a rollback, would treat a partial topic as complete.

use std::collections::BTreeSet;

use kraft_bridge_migration::zk::MultiOp;
use serde_json::Value;

use super::{InvariantState, WriteContext};

pub(super) fn check(context: &WriteContext<'_>, _: &mut InvariantState) -> Result<(), String> {
    let topics = context.writes.iter().filter_map(topic_of);
    let topics: BTreeSet<&str> = topics.collect();
    topics
        .into_iter()
        .filter(|_| !context.has_external_writers)
        .try_for_each(|topic| check_topic(context, topic))
}

fn topic_of<'a>(write: &'a MultiOp<'_>) -> Option<&'a str> {
    let MultiOp::Planned(operation) = write else {
        return None;
    };
    let below = operation.path().strip_prefix("/brokers/topics/")?;
    below.split('/').next()
}

fn check_topic(context: &WriteContext<'_>, topic: &str) -> Result<(), String> {
    let path = format!("/brokers/topics/{topic}");
    let configs = format!("/config/topics/{topic}");
    let has_configs = context.tree.get(&configs).is_some();
    let Some((data, _)) = context.tree.get(&path) else {
        return if has_configs {
            Err(format!("{topic} is deleted but {configs} exists"))
        } else {
            Ok(())
        };
    };
    if !has_configs {
        return Err(format!("{topic} exists without {configs}"));
    }
    let payload: Value = serde_json::from_slice(data).map_err(|error| format!("{path}: {error}"))?;
    let partitions = payload["partitions"].as_object();
    let mut numbers = partitions.into_iter().flat_map(|partitions| partitions.keys());
    let is_state_missing = |number: &&String| {
        let state = format!("{path}/partitions/{number}/state");
        context.tree.get(&state).is_none()
    };
    match numbers.find(is_state_missing) {
        Some(number) => Err(format!("{topic}-{number} has no state znode")),
        None => Ok(()),
    }
}
