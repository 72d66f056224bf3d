//! Settings that keep their value, but have another effect in the target release or in KRaft mode.

#[cfg(test)]
mod tests;

use itertools::Itertools;
use kraft_bridge_config::keys::{
    BROKER_SESSION_TIMEOUT_MS, INITIAL_BROKER_REGISTRATION_TIMEOUT_MS, MIN_INSYNC_REPLICAS,
    PRODUCER_ID_EXPIRATION_MS, TRANSACTIONAL_ID_EXPIRATION_MS,
};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::text::short_list;

use super::context::Context;
use super::definitions::{LAST_SOURCE, number};
use super::file::File;
use crate::Stage;
use crate::controller_keys::ZOOKEEPER_SESSION_TIMEOUT;

/// Compares the final files of a plan with the source release. Reports each change once.
pub(super) fn findings(files: &[File<'_>], context: &Context<'_>) -> Vec<Finding> {
    let files = files.iter().filter(|file| file.stage == Stage::Final);
    let brokers = files.clone().filter(|file| file.is_broker).collect_vec();
    let controllers = files.filter(|file| file.is_controller);
    let findings = [
        controllers
            .clone()
            .find_map(|file| shorter_session(file, context)),
        controllers
            .cartesian_product(&brokers)
            .find_map(|(controller, broker)| registration_times_out(controller, broker, context)),
        brokers
            .iter()
            .find_map(|file| earlier_producer_expiration(file, context)),
        brokers
            .iter()
            .find_map(|file| uncreatable_offsets_topic(file, brokers.len(), context)),
    ];
    let strictest = brokers
        .iter()
        .rev()
        .max_by_key(|file| effective(file, MIN_INSYNC_REPLICAS, context));
    let min_isr = strictest.into_iter().flat_map(|file| min_isr(file, context));
    findings.into_iter().flatten().chain(min_isr).collect()
}

fn shorter_session(controller: &File<'_>, context: &Context<'_>) -> Option<Finding> {
    let files = context.originals.iter();
    let values = files.filter_map(|old| old.properties.get(ZOOKEEPER_SESSION_TIMEOUT));
    let was: usize = values.filter_map(|value| value.parse().ok()).max()?;
    let now = effective(controller, BROKER_SESSION_TIMEOUT_MS, context)?;
    let problem = format!("{BROKER_SESSION_TIMEOUT_MS}={now} replaces {ZOOKEEPER_SESSION_TIMEOUT}={was}");
    (now < was).then(|| {
        controller
            .at(Code::BehaviourChanged, BROKER_SESSION_TIMEOUT_MS, problem)
            .with_advice(
                "a broker loses its leaderships after a shorter pause",
                format!(
                    "to tolerate the same pauses, set {BROKER_SESSION_TIMEOUT_MS}={was} in each controller's files"
                ),
            )
    })
}

/// Since Kafka 4.0, a controller rejects a restarted broker until its old session expires, even after a controlled
/// shutdown. See `findings/clean-restart-rejected.sh`.
fn registration_times_out(
    controller: &File<'_>,
    broker: &File<'_>,
    context: &Context<'_>,
) -> Option<Finding> {
    let key = INITIAL_BROKER_REGISTRATION_TIMEOUT_MS;
    let session = effective(controller, BROKER_SESSION_TIMEOUT_MS, context)?;
    let timeout = effective(broker, key, context)?;
    let is_affected = controller.release.is_at_least_4() && !controller.is_kraft_bridge;
    let problem =
        format!("{key}={timeout} is not longer than the controllers' {BROKER_SESSION_TIMEOUT_MS}={session}");
    (is_affected && timeout <= session).then(|| {
        broker.at(Code::BehaviourChanged, key, problem).with_advice(
            "a restarted broker can exit, because Kafka 4 rejects its registration until its old session expires",
            format!("set {key}={} in each broker's new files", 2 * session),
        )
    })
}

/// Before Kafka 3.4, producer ids expire after the same time as transactional ids (KIP-854).
fn earlier_producer_expiration(file: &File<'_>, context: &Context<'_>) -> Option<Finding> {
    let key = PRODUCER_ID_EXPIRATION_MS;
    let was: usize = number(
        &file.original?.properties,
        TRANSACTIONAL_ID_EXPIRATION_MS,
        LAST_SOURCE,
    )?;
    let now = effective(file, key, context)?;
    let has_producer_ids = context.source >= (0, 11) || context.cluster.producer_ids.is_some();
    let problem =
        format!("producer state expires {now} ms after the last record's timestamp instead of {was} ms");
    (has_producer_ids && context.source < (3, 4) && now < was).then(|| {
        file.at(Code::BehaviourChanged, key, problem).with_advice(
            "a retried batch with an older timestamp is written twice",
            format!("set {key}={was} in each broker's new files"),
        )
    })
}

/// Before Kafka 0.11, the offsets topic gets fewer replicas if there are too few brokers (KIP-115).
fn uncreatable_offsets_topic(file: &File<'_>, brokers: usize, context: &Context<'_>) -> Option<Finding> {
    let (key, topic) = ("offsets.topic.replication.factor", "__consumer_offsets");
    let replicas = effective(file, key, context)?;
    let is_affected = context.source < (0, 11) && context.cluster.live_topic(topic).is_none();
    let problem = format!(
        "Kafka {} cannot create {topic}, because {key}={replicas} exceeds the number of brokers",
        file.release
    );
    (is_affected && replicas > brokers).then(|| {
        file.at(Code::BehaviourChanged, key, problem).with_advice(
            "no consumer group can commit or fetch offsets",
            format!("set {key}={brokers} in each broker's current file, and run `kraft-bridge plan` again"),
        )
    })
}

/// Since Kafka 3.7, the minimum also holds back the high watermark, and is at most the number of replicas (KIP-966).
fn min_isr(file: &File<'_>, context: &Context<'_>) -> Vec<Finding> {
    if context.source >= (3, 7) || file.line < (3, 7) {
        return Vec::new();
    }
    let default = effective(file, MIN_INSYNC_REPLICAS, context).unwrap_or(1);
    let (mut delayed, mut lowered) = (Vec::new(), Vec::new());
    for (name, topic) in context.cluster.live_topics() {
        let own = context
            .cluster
            .topic_configs
            .get(name)
            .and_then(|configs| configs.get(MIN_INSYNC_REPLICAS)?.trim().parse().ok());
        let minimum = own.unwrap_or(default);
        let replicas = || {
            topic
                .partitions
                .scan()
                .map(|(_, partition)| partition.replicas.len())
        };
        // Coordinators always write with `acks=all`.
        delayed.extend(
            (minimum > 1 && !name.starts_with("__") && replicas().any(|count| count > 1)).then_some(name),
        );
        lowered.extend((minimum > 1 && replicas().any(|count| count < minimum)).then_some(name));
    }
    let changes = [
        (
            delayed,
            "also applies to acks=0 and acks=1",
            "while the ISR is smaller, such records are accepted, but consumers cannot read them yet",
            "set min.insync.replicas=1 on topics whose consumers must not wait",
        ),
        (
            lowered,
            "is lowered to the number of replicas",
            "writes with acks=all, which fail today, succeed with fewer copies than the setting requires",
            "add replicas to these topics",
        ),
    ];
    let changes = changes.into_iter().filter(|(topics, ..)| !topics.is_empty());
    changes
        .map(|(topics, change, impact, fix)| {
            let problem = format!(
                "in Kafka {}, {MIN_INSYNC_REPLICAS} {change} for {}",
                file.release,
                short_list(topics)
            );
            file.at(Code::BehaviourChanged, MIN_INSYNC_REPLICAS, problem)
                .with_advice(impact, fix)
        })
        .collect()
}

/// Returns a node's dynamic, static or default value; `None` if it is not a number, which `keys` reports.
fn effective(file: &File<'_>, key: &str, context: &Context<'_>) -> Option<usize> {
    match context.cluster.broker_config(file.id, key) {
        Some(value) => value.trim().parse().ok(),
        None => number(&file.properties, key, file.line),
    }
}
