//! Kafka's top-level znodes.

/// Znodes that Kafka's controllers create at the top, each after its parent.
///
/// `/latest_producer_id_block` is theirs too, but the client writes empty payloads where brokers would need none at all
/// to hand out producer ids. They create it themselves when they start.
pub(crate) const TOP_LEVEL: [&str; 16] = [
    "/consumers",
    "/brokers",
    "/brokers/ids",
    "/brokers/topics",
    "/brokers/seqid",
    "/config",
    "/config/changes",
    "/config/topics",
    "/config/clients",
    "/config/users",
    "/config/brokers",
    "/config/ips",
    "/admin",
    "/admin/delete_topics",
    "/isr_change_notification",
    "/log_dir_event_notification",
];
