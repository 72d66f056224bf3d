//! Configs that cannot be set while the migration can still be rolled back.

use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_metadata::release::MetadataVersion;

use super::broker::is_password;
use super::known::newest_supported;
use super::resource::Changes;
use crate::decision::{ApiError, invalid_config};
use crate::draft::Draft;

/// Listener configs. A ZooKeeper-mode broker applies them at once, but reports them to the controllers only
/// at startup.
const LISTENER_CONFIGS: [&str; 3] = [
    "advertised.listeners",
    "listener.security.protocol.map",
    "listeners",
];

/// Checks that ZooKeeper-mode brokers can apply these changes too.
pub(super) fn check_zk_compatible(draft: &Draft<'_>, changes: &Changes) -> Result<(), ApiError> {
    if !draft.can_roll_back() {
        return Ok(());
    }
    let set = changes.iter().filter(|(_, value)| value.is_some());
    for name in set.map(|(name, _)| name) {
        let problem = match &**name {
            name if LISTENER_CONFIGS.contains(&name) => {
                "cannot be set until the migration from ZooKeeper is finalized; set it in the broker's \
                 server.properties and restart the broker"
            }
            name if is_password(name) && !draft.settings.encodes_passwords => {
                "is a password and must be encrypted for ZooKeeper while the migration can be rolled back; \
                 restart the controllers with the brokers' password.encoder.secret, or with any value if no \
                 ZooKeeper-mode broker has one"
            }
            _ => continue,
        };
        return Err(invalid_config(format!("{name} {problem}")));
    }
    Ok(())
}

/// Checks that Kafka 4 does not begin to compact an existing topic. Only the compacted topics were searched for old
/// message formats, which cannot be replicated once its log cleaner has rewritten them.
pub(super) fn check_compaction(
    draft: &Draft<'_>,
    kind: ConfigResource,
    name: &str,
    changes: &Changes,
) -> Result<(), ApiError> {
    const DEFAULT: &str = "log.cleanup.policy";
    let key = if kind == ConfigResource::Topic {
        "cleanup.policy"
    } else {
        DEFAULT
    };
    let Some(new) = changes.get(key).filter(|_| draft.can_roll_back()) else {
        return Ok(());
    };
    let current = |kind, name, key| draft.image.configs.get(kind, name)?.get::<str>(key);
    let inherited = current(ConfigResource::Broker, "", DEFAULT).filter(|_| !name.is_empty());
    let inherited = inherited.or(draft.settings.inherited.get(DEFAULT));
    let compacts = |policy: Option<&String>| policy.or(inherited).is_some_and(|it| it.contains("compact"));
    if compacts(new.as_ref())
        && !compacts(current(kind, name, key))
        && newest_supported(draft.image) >= MetadataVersion::KAFKA_4
    {
        return Err(invalid_config(format!(
            "{key} cannot enable compaction until the migration from ZooKeeper is finalized, because a rollback would \
             not undo what Kafka 4 does to old message formats; new topics can be compacted"
        )));
    }
    Ok(())
}
