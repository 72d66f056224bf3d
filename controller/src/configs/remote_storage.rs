//! Remote storage of topics: what goes with it, and how it ends.
//!
//! Source: KIP-405, KIP-950; `LogConfig` of Kafka 3.9 and 4.3.

use std::collections::BTreeMap;

use kraft_bridge_protocol::rpc::ErrorCode;

use super::topic::{KAFKA_4, number, value};
use super::value::{boolean, invalid_value};
use crate::decision::Refusal;
use crate::draft::Draft;

const ENABLE: &str = "remote.storage.enable";
const COPY_DISABLE: &str = "remote.log.copy.disable";
const DELETE_ON_DISABLE: &str = "remote.log.delete.on.disable";
/// What is kept locally is what is kept at all.
const AS_THE_WHOLE: i64 = -2;

fn is_on(value: Option<&String>) -> bool {
    value.and_then(|value| boolean(value)) == Some(true)
}

fn invalid(message: &str) -> Result<(), Refusal> {
    Err(Refusal::new(ErrorCode::InvalidConfig, message))
}

/// Whether a topic can be configured so.
pub(super) fn check(draft: &Draft<'_>, configs: &BTreeMap<String, String>) -> Result<(), Refusal> {
    let is_on = |name: &str| is_on(configs.get(name));
    // A broker of 3.9 in ZooKeeper mode ends when it reads that one of these is on.
    if draft.may_go_back() && (is_on(COPY_DISABLE) || is_on(DELETE_ON_DISABLE)) {
        return invalid(
            "remote.log.copy.disable and remote.log.delete.on.disable can't be set until the migration from ZooKeeper is \
             finalized: brokers in ZooKeeper mode would not start any more",
        );
    }
    if !is_on(ENABLE) {
        return Ok(());
    }
    if !draft.settings.remote_storage {
        return invalid(
            "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage.",
        );
    }
    if value(draft, configs, "cleanup.policy").contains("compact") {
        return invalid(match draft.level() >= KAFKA_4 {
            true => {
                "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list."
            }
            false => "Remote log storage is unsupported for the compacted topics",
        });
    }
    let retentions = ["retention.bytes", "retention.ms"]
        .into_iter()
        .filter_map(|name| {
            let local =
                number(draft, configs, &format!("local.{name}")).filter(|local| *local != AS_THE_WHOLE)?;
            Some((name, local, number(draft, configs, name)?))
        });
    for (name, local, whole) in retentions.clone().filter(|(_, _, whole)| *whole > -1) {
        let reason = match local {
            -1 => format!("Value must not be -1 as {name} value is set as {whole}."),
            _ if local > whole => format!("Value must not be more than {name} property value: {whole}"),
            _ => continue,
        };
        return invalid(&invalid_value(&format!("local.{name}"), local, reason));
    }
    match retentions
        .clone()
        .find(|(_, local, whole)| is_on(COPY_DISABLE) && local != whole)
    {
        Some((name, ..)) => invalid(&format!(
            "When `{COPY_DISABLE}` is set to true, the `local.{name}` and `{name}` must be set to the identical value \
             because there will be no more logs copied to the remote storage."
        )),
        None => Ok(()),
    }
}

/// Whether a topic that `was` configured so can be so now: what lies remote must be kept in reach, or deleted.
pub(super) fn check_end<'a>(
    was: impl Fn(&str) -> Option<&'a String>,
    configs: &BTreeMap<String, String>,
) -> Result<(), Refusal> {
    if !is_on(was(ENABLE)) || is_on(configs.get(ENABLE)) || is_on(configs.get(DELETE_ON_DISABLE)) {
        return Ok(());
    }
    invalid(
        "It is invalid to disable remote storage without deleting remote data. If you want to keep the remote data and \
         turn to read only, please set `remote.storage.enable=true,remote.log.copy.disable=true`. If you want to disable \
         remote storage and delete all remote data, please set \
         `remote.storage.enable=false,remote.log.delete.on.disable=true`.",
    )
}
