//! Validates the tiered storage configs of topics.
//!
//! Source: KIP-405, KIP-950, KIP-1241; `LogConfig` of Kafka 3.9 and 4.4.

use std::collections::BTreeMap;

use kraft_bridge_metadata::release::MetadataVersion;

use super::topic::{number, value};
use super::value::{invalid_value, parse_boolean};
use crate::decision::{ApiError, invalid_config};
use crate::draft::Draft;

const ENABLE: &str = "remote.storage.enable";
const COPY_DISABLE: &str = "remote.log.copy.disable";
const DELETE_ON_DISABLE: &str = "remote.log.delete.on.disable";
/// Local retention value that means "same as the total retention".
const SAME_AS_TOTAL: i64 = -2;

fn is_on(value: Option<&String>) -> bool {
    value.and_then(|value| parse_boolean(value)) == Some(true)
}

fn invalid(message: &str) -> Result<(), ApiError> {
    Err(invalid_config(message))
}

/// Validates a topic's tiered storage configs.
pub(super) fn check(draft: &Draft<'_>, configs: &BTreeMap<String, String>) -> Result<(), ApiError> {
    let is_on = |name: &str| is_on(configs.get(name));
    // A 3.9 broker in ZooKeeper mode exits if either of these is enabled.
    if draft.can_roll_back() && (is_on(COPY_DISABLE) || is_on(DELETE_ON_DISABLE)) {
        return invalid(
            "remote.log.copy.disable and remote.log.delete.on.disable cannot be set until the migration \
             from ZooKeeper is finalized: ZooKeeper-mode brokers would fail to start",
        );
    }
    if !is_on(ENABLE) {
        return Ok(());
    }
    if !draft.settings.remote_storage {
        return invalid(
            "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote \
             log storage.",
        );
    }
    if value(draft, configs, "cleanup.policy").contains("compact") {
        return invalid(if draft.metadata_version() >= MetadataVersion::KAFKA_4 {
            "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being \
             an empty list."
        } else {
            "Remote log storage is unsupported for the compacted topics"
        });
    }
    let retentions = ["retention.bytes", "retention.ms"]
        .into_iter()
        .filter_map(|name| {
            let local =
                number(draft, configs, &format!("local.{name}")).filter(|local| *local != SAME_AS_TOTAL)?;
            Some((name, local, number(draft, configs, name)?))
        });
    for (name, local, total) in retentions.clone().filter(|(_, _, total)| *total > -1) {
        let reason = match local {
            -1 => format!("Value must not be -1 as {name} value is set as {total}."),
            _ if local > total => format!("Value must not be more than {name} property value: {total}"),
            _ => continue,
        };
        return invalid(&invalid_value(&format!("local.{name}"), local, reason));
    }
    for unit in ["bytes", "ms"] {
        check_copy_lag(draft, configs, unit)?;
    }
    match retentions
        .clone()
        .find(|(_, local, total)| is_on(COPY_DISABLE) && local != total)
    {
        Some((name, ..)) => invalid(&format!(
            "When `{COPY_DISABLE}` is set to true, the `local.{name}` and `{name}` must be set to the \
             identical value because there will be no more logs copied to the remote storage."
        )),
        None => Ok(()),
    }
}

/// Checks that segments are copied before the local retention deletes them. `unit` is `bytes` or `ms`.
fn check_copy_lag(draft: &Draft<'_>, configs: &BTreeMap<String, String>, unit: &str) -> Result<(), ApiError> {
    let number = |prefix| number(draft, configs, &format!("{prefix}.{unit}"));
    let local = number("local.retention").filter(|local| *local != SAME_AS_TOTAL);
    match (number("remote.copy.lag"), local.or_else(|| number("retention"))) {
        (Some(lag), Some(retention @ 0..)) if lag > retention => invalid(&invalid_value(
            &format!("remote.copy.lag.{unit}"),
            lag,
            format!("Value must not exceed local.retention.{unit} (effective value: {retention})"),
        )),
        _ => Ok(()),
    }
}

/// Checks that remote storage is disabled only if the remote data is deleted.
pub(super) fn check_disable(
    previous: Option<&BTreeMap<String, String>>,
    configs: &BTreeMap<String, String>,
) -> Result<(), ApiError> {
    let was_on = previous.is_some_and(|previous| is_on(previous.get(ENABLE)));
    if !was_on || is_on(configs.get(ENABLE)) || is_on(configs.get(DELETE_ON_DISABLE)) {
        return Ok(());
    }
    invalid(
        "It is invalid to disable remote storage without deleting remote data. If you want to keep the \
         remote data and turn to read only, please set \
         `remote.storage.enable=true,remote.log.copy.disable=true`. If you want to disable remote storage \
         and delete all remote data, please set \
         `remote.storage.enable=false,remote.log.delete.on.disable=true`.",
    )
}
