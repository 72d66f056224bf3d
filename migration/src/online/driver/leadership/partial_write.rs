//! Partial writes: when ZooKeeper rejects a write to one znode, the other changes are still written.

use crate::capture::IncrementalCapture;
use crate::online::driver::error::DriverError;
use crate::online::driver::zk_cache::{ConflictingPaths, ZkCache};
use crate::zk::{ControllerSession, Ensemble, WriteError};
use crate::znode::ZkTransaction;

/// Maximum number of rejections to skip. Beyond it all writes may fail, and brokers still need updates.
const REJECTIONS_MAX: usize = 10;

/// Writes the transactions that do not involve a rejected znode. Returns true if ZooKeeper differs from the
/// cache and must be read again before the rest can be written.
pub(super) async fn write_partial<F: IncrementalCapture, E: Ensemble>(
    cache: &mut ZkCache<F>,
    session: &mut ControllerSession<E>,
    txns: &[ZkTransaction],
    rejected: &str,
    conflicts: &mut ConflictingPaths,
) -> Result<bool, DriverError> {
    let (mut remaining, mut rejected) = (txns.to_vec(), rejected.to_owned());
    let mut needs_reread = false;
    for _ in 0..REJECTIONS_MAX {
        remaining.retain(|txn| txn.iter().all(|operation| operation.path() != rejected));
        match cache.write(session, &remaining, None).await {
            Ok(()) => break,
            Err(WriteError::Rejected { path, .. }) => rejected = path,
            // Transactions that depend on a skipped one must wait too. Each conflict causes only one reread.
            Err(WriteError::Mismatch { path, .. }) => {
                needs_reread |= conflicts.add(&remaining, &path);
                rejected = path;
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(needs_reread)
}
