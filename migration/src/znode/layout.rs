//! Kafka's top-level znodes.

/// The top-level znodes that Kafka's controllers create, each after its parent.
///
/// `/latest_producer_id_block` is omitted: the client writes empty data, but brokers need null data to
/// allocate producer ids. They create it themselves at startup.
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

/// The znodes that identify the cluster and its controller, each before its parent.
pub(crate) const CONTROL: [&str; 5] = [
    "/migration",
    "/controller_epoch",
    "/controller",
    "/cluster/id",
    "/cluster",
];
