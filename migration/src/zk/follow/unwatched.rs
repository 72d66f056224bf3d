//! Many writes of this process, made without the watch: a server takes longer to tell of a write than to make it.
//!
//! ```text
//!  a request ─▶ stat of /migration ─▶ the watch goes ─▶ the writes ─▶ a new watch ─▶ a request ─▶ stat of /migration
//! ```
//!
//! Each transaction of the ensemble has the next zxid, and each request of ours gives `/migration` the next version. If both have
//! grown alike, nobody else has done anything in between. If not, or if anything fails, there is no watch afterwards: then the whole
//! tree is walked, as after a lost connection.

use std::time::Duration;

use tokio::time::timeout;
use zookeeper_client::EventType;

use super::{Follower, Told, told};
use crate::capture::CaptureError;
use crate::zk::controller::MIGRATION;
use crate::zk::walk::Answer;
use crate::znode::{Operation, Stat, Unit};

/// With more znodes than these for each write, what is spared is not worth the walk that it may come to.
const ZNODES_PER_WRITE_MAX: u64 = 32;
/// No write waits longer for the session that only reads.
const PATIENCE: Duration = Duration::from_millis(500);

impl Follower {
    /// See [`Follow::overlook`](crate::capture::Follow::overlook).
    pub(super) async fn unwatched<E>(
        &mut self,
        units: &[Unit],
        mut write: impl AsyncFnMut(&[Unit]) -> Result<(), E>,
    ) -> Result<(), E> {
        let writes = units.iter().flatten();
        if writes.clone().count() as u64 * ZNODES_PER_WRITE_MAX < self.counters.znodes {
            return write(units).await;
        }
        // Else whatever others have done since the last request would count against these.
        write(&[Unit::new()]).await?;
        let before = soon(self.unwatch()).await;
        write(units).await?;
        let Some(before) = before else { return Ok(()) };
        let watch = soon(self.session.watch_all()).await;
        write(&[Unit::new()]).await?;
        let after = soon(self.progress()).await;
        if after.is_some_and(|after| were_all_ours(&before, &after)) {
            self.before_watch.extend(writes.map(as_told));
            self.watch = watch;
        }
        Ok(())
    }

    /// Gives the watch up. Returns the stat of `/migration` if all that had changed until that was written has been told.
    async fn unwatch(&mut self) -> Result<Option<Stat>, CaptureError> {
        let Some(mut watch) = self.watch.take() else {
            return Ok(None);
        };
        let progress = self.progress().await?;
        let Some(mut told) = told(&mut watch).await else {
            return Ok(None);
        };
        self.before_watch.append(&mut told);
        drop(watch);
        // Requests are answered in order, so that the server knows by then.
        let is_connected = self.session.sync().await?;
        Ok(progress.filter(|_| is_connected))
    }

    /// The stat of `/migration` as it is now.
    async fn progress(&mut self) -> Result<Option<Stat>, CaptureError> {
        let is_connected = self.session.sync().await?;
        Ok(match self.session.read(&[MIGRATION.to_owned()]).await?.pop() {
            Some(Answer::Read { stat, .. }) if is_connected => Some(stat),
            _ => None,
        })
    }
}

/// What comes in time. A failure that lasts is met again by the walk, which tells of it.
async fn soon<T>(asked: impl Future<Output = Result<Option<T>, CaptureError>>) -> Option<T> {
    timeout(PATIENCE, asked).await.ok()?.unwrap_or_else(|error| {
        tracing::debug!(%error, "ZooKeeper will be walked");
        None
    })
}

/// Whether each transaction between two stats of `/migration` has written it.
fn were_all_ours(before: &Stat, after: &Stat) -> bool {
    let requests = i64::from(after.version) - i64::from(before.version);
    after.czxid == before.czxid && after.mzxid.0.checked_sub(before.mzxid.0) == Some(requests)
}

/// What a watch would have told.
fn as_told(operation: &Operation) -> Told {
    let event = match operation {
        Operation::Create { .. } | Operation::Notify { .. } => EventType::NodeCreated,
        Operation::Set { .. } => EventType::NodeDataChanged,
        Operation::Delete { .. } => EventType::NodeDeleted,
    };
    (event, operation.path().to_owned())
}
