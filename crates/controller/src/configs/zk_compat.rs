//! Broker configs that cannot be set while the migration can still be rolled back.

use super::broker::is_password;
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
