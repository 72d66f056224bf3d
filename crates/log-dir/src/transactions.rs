//! Reads the transactions in the log directories of a broker, which may be running.

use std::path::{Path, PathBuf};
use std::time::Duration;

use kraft_bridge_files::DirLock;
use kraft_bridge_health::{BrokerLogs, ReplicaLog, TRANSACTIONS_TOPIC};
use kraft_bridge_network::clock::{pause, wall};
use kraft_bridge_protocol::Timestamp;

use super::BrokerDirError;
use super::coordinator::read_transactions;
use super::producers::open_transactions;
use super::readers::read_all;
use super::replica_name::{ReplicaKind, ReplicaName};
use super::scan::entries;

/// The time for which a producer counts as running after its last transaction, in milliseconds.
const ACTIVE_MS: i64 = 10_000;

/// Returns the replicas in `log_dirs` with the coordinators' state. `with_producers` adds the open transactions of
/// every replica, and requires a stopped broker.
///
/// # Errors
///
/// Fails if a directory cannot be read, or a coordinator's segment is corrupt.
pub fn read_logs(log_dirs: &[PathBuf], with_producers: bool) -> Result<BrokerLogs, BrokerDirError> {
    let logs = read_once(log_dirs, with_producers)?;
    let mut transactions = logs
        .replicas
        .values()
        .flat_map(|replica| replica.transactions.values());
    if logs.is_running && transactions.any(|it| it.is_active && it.pending.is_empty()) {
        // Only waiting distinguishes a producer that has just stopped from one between two transactions.
        pause(Duration::from_millis(ACTIVE_MS.unsigned_abs()));
        return read_once(log_dirs, with_producers);
    }
    Ok(logs)
}

fn read_once(log_dirs: &[PathBuf], with_producers: bool) -> Result<BrokerLogs, BrokerDirError> {
    let active_after = Timestamp(wall().0.saturating_sub(ACTIVE_MS));
    let mut logs = BrokerLogs::default();
    let mut replicas = Vec::new();
    for directory in log_dirs {
        logs.is_running |= DirLock::is_held(directory)?;
        for (name, is_directory) in entries(directory)? {
            let parsed =
                ReplicaName::parse(&name).filter(|it| is_directory && it.kind == ReplicaKind::Current);
            replicas.extend(parsed.map(|parsed| (directory.join(&name), name, parsed)));
        }
    }
    logs.replicas.extend(read_all(replicas, |(path, name, parsed)| {
        read_replica(&path, &parsed, active_after, with_producers).map(|replica| (name, replica))
    })?);
    Ok(logs)
}

fn read_replica(
    path: &Path,
    name: &ReplicaName,
    active_after: Timestamp,
    with_producers: bool,
) -> Result<ReplicaLog, BrokerDirError> {
    let mut replica = ReplicaLog::default();
    if name.topic == TRANSACTIONS_TOPIC {
        replica.transactions = read_transactions(path)?.transactions(active_after);
    } else if with_producers {
        replica.open = open_transactions(path)?;
    }
    Ok(replica)
}
