//! The first steps of the workflows on a broker's log directories.

use kraft_bridge_config::KafkaConfig;
use kraft_bridge_files::DirLock;
use kraft_bridge_files::user::{UserGuard, act_as_owner};
use kraft_bridge_log_dir::{BrokerNode, LogDir, lock, probe_locks, scan_all};

/// Returns the id and the roles of a broker.
pub(crate) fn broker_node(config: &KafkaConfig) -> BrokerNode {
    BrokerNode {
        id: config.node_id,
        is_controller: config.roles.controller,
    }
}

/// Reads the directories, and marks those of a running broker as in use. With `will_write`, it first locks the
/// others: the caller must keep the result until it has written. Until then, root acts as the directories' owner.
///
/// # Errors
///
/// Fails if a directory or its lock file cannot be accessed.
pub fn scan(directories: &mut [LogDir], will_write: bool) -> anyhow::Result<(Vec<DirLock>, UserGuard)> {
    let owner = act_as_owner(&Vec::from_iter(directories.iter().map(|it| it.path.clone())))?;
    let locks = if will_write {
        lock(directories)?
    } else {
        probe_locks(directories)?;
        Vec::new()
    };
    scan_all(directories)?;
    Ok((locks, owner))
}
