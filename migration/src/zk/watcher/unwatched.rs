//! Suspends the watch during bulk writes, because a server takes longer to send a watch event than to apply a
//! write.
//!
//! ```text
//!  empty multi ─▶ stat /migration ─▶ remove watch ─▶ writes ─▶ new watch ─▶ empty multi ─▶ stat /migration
//! ```
//!
//! Every transaction in the ensemble increments the zxid, and every request of this process increments the
//! version of `/migration`. If both grew by the same amount, no other client wrote in between. Otherwise, or
//! on any failure, the watch stays unset and the whole tree is walked, as after a connection loss.

use std::time::Duration;

use tokio::time::timeout;
use zookeeper_client::EventType;

use super::{WatchEvent, ZkWatcher, drain_events};
use crate::capture::CaptureError;
use crate::zk::controller::MIGRATION;
use crate::zk::walk::ReadResult;
use crate::znode::{Stat, ZkTransaction, ZnodeOp};

/// With more znodes per write than this, the saving is not worth the risk of a full walk.
const ZNODES_PER_WRITE_MAX: u64 = 32;
/// Maximum time that a write waits for the read session.
const READ_TIMEOUT: Duration = Duration::from_millis(500);

impl ZkWatcher {
    /// See [`crate::capture::IncrementalCapture::write_unwatched`].
    pub(super) async fn unwatched<E>(
        &mut self,
        txns: &[ZkTransaction],
        mut write: impl AsyncFnMut(&[ZkTransaction]) -> Result<(), E>,
    ) -> Result<(), E> {
        let writes = txns.iter().flatten();
        if writes.clone().count() as u64 * ZNODES_PER_WRITE_MAX < self.counters.znodes {
            return write(txns).await;
        }
        // Without this request, other clients' writes since the previous one would count as concurrent.
        write(&[ZkTransaction::new()]).await?;
        let before = best_effort(self.unwatch()).await;
        write(txns).await?;
        let Some(before) = before else { return Ok(()) };
        let watch = best_effort(self.session.watch_all()).await;
        write(&[ZkTransaction::new()]).await?;
        let after = best_effort(self.migration_stat()).await;
        if after.is_some_and(|after| has_only_own_writes(&before, &after)) {
            self.before_watch.extend(writes.map(to_event));
            self.watch = watch;
        }
        Ok(())
    }

    /// Removes the watch. Returns the stat of `/migration` if all events up to its last write were received.
    async fn unwatch(&mut self) -> Result<Option<Stat>, CaptureError> {
        let Some(mut watch) = self.watch.take() else {
            return Ok(None);
        };
        let stat = self.migration_stat().await?;
        let Some(mut events) = drain_events(&mut watch).await else {
            return Ok(None);
        };
        self.before_watch.append(&mut events);
        drop(watch);
        // Requests are processed in order, so the server has removed the watch after the sync.
        let is_connected = self.session.sync().await?;
        Ok(stat.filter(|_| is_connected))
    }

    /// Returns the current stat of `/migration`.
    async fn migration_stat(&mut self) -> Result<Option<Stat>, CaptureError> {
        let is_connected = self.session.sync().await?;
        Ok(match self.session.read(&[MIGRATION.to_owned()]).await?.pop() {
            Some(ReadResult::Read { stat, .. }) if is_connected => Some(stat),
            _ => None,
        })
    }
}

/// Returns `None` on a timeout or error. A persistent error recurs in the walk, which reports it.
async fn best_effort<T>(request: impl Future<Output = Result<Option<T>, CaptureError>>) -> Option<T> {
    timeout(READ_TIMEOUT, request)
        .await
        .ok()?
        .unwrap_or_else(|error| {
            tracing::debug!(%error, "Cannot suspend the watch; ZooKeeper will be read in full");
            None
        })
}

/// Returns true if every transaction between two stats of `/migration` wrote that znode.
fn has_only_own_writes(before: &Stat, after: &Stat) -> bool {
    let requests = i64::from(after.version) - i64::from(before.version);
    after.czxid == before.czxid && after.mzxid.0.checked_sub(before.mzxid.0) == Some(requests)
}

/// Returns the event that a watch would have reported.
fn to_event(operation: &ZnodeOp) -> WatchEvent {
    let event = match operation {
        ZnodeOp::Create { .. } | ZnodeOp::Notify { .. } => EventType::NodeCreated,
        // A check precedes a write of the same znode, so its event causes no further read.
        ZnodeOp::Set { .. } | ZnodeOp::Check { .. } => EventType::NodeDataChanged,
        ZnodeOp::Delete { .. } => EventType::NodeDeleted,
    };
    (event, operation.path().to_owned())
}
