//! The variables that the Bitnami image accepts in place of a `KAFKA_CFG_*` variable, and that override it.

/// The names `X` for which `KAFKA_X` stands for `KAFKA_CFG_X`.
#[rustfmt::skip]
const UNPREFIXED: [&str; 32] = [
    "ADVERTISED_LISTENERS", "AUTO_CREATE_TOPICS_ENABLE", "BROKER_ID", "CONTROLLER_QUORUM_VOTERS",
    "DEFAULT_REPLICATION_FACTOR", "DELETE_TOPIC_ENABLE", "INTER_BROKER_LISTENER_NAME", "LISTENERS",
    "LISTENER_SECURITY_PROTOCOL_MAP", "LOG_DIRS", "LOG_FLUSH_INTERVAL_MESSAGES", "LOG_FLUSH_INTERVAL_MS",
    "LOG_MESSAGE_FORMAT_VERSION", "LOG_RETENTION_BYTES", "LOG_RETENTION_HOURS", "LOG_SEGMENT_BYTES",
    "MESSAGE_MAX_BYTES", "NODE_ID", "NUM_IO_THREADS", "NUM_NETWORK_THREADS", "NUM_PARTITIONS",
    "NUM_RECOVERY_THREADS_PER_DATA_DIR", "OFFSETS_TOPIC_REPLICATION_FACTOR", "PROCESS_ROLES",
    "SOCKET_RECEIVE_BUFFER_BYTES", "SOCKET_REQUEST_MAX_BYTES", "SOCKET_SEND_BUFFER_BYTES",
    "SSL_ENDPOINT_IDENTIFICATION_ALGORITHM", "TRANSACTION_STATE_LOG_MIN_ISR",
    "TRANSACTION_STATE_LOG_REPLICATION_FACTOR", "ZOOKEEPER_CONNECT", "ZOOKEEPER_CONNECTION_TIMEOUT_MS",
];
/// The names `(X, Y)` for which `KAFKA_X` stands for `KAFKA_CFG_Y`.
const RENAMED: [(&str, &str); 4] = [
    ("LOGS_DIRS", "LOG_DIRS"),
    ("MAX_MESSAGE_BYTES", "MESSAGE_MAX_BYTES"),
    ("SEGMENT_BYTES", "LOG_SEGMENT_BYTES"),
    ("ZOOKEEPER_CONNECT_TIMEOUT_MS", "ZOOKEEPER_CONNECTION_TIMEOUT_MS"),
];

/// Returns the variable that an alias stands for, without `KAFKA_CFG_`; `None` for any other variable.
pub(super) fn target(variable: &str) -> Option<&str> {
    let name = variable.strip_prefix("KAFKA_")?;
    match RENAMED.iter().find(|(alias, _)| *alias == name) {
        Some((_, target)) => Some(target),
        None => UNPREFIXED.contains(&name).then_some(name),
    }
}

/// Returns a variable's rank among those that set one key. The highest applies.
pub(super) fn precedence(variable: &str) -> u8 {
    match target(variable) {
        None => 0,
        target if target != variable.strip_prefix("KAFKA_") => 1,
        Some(_) => 2,
    }
}
