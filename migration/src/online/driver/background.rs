//! Reads ZooKeeper changes in the background. After a connection loss this takes as long as a full read.

use std::collections::BTreeSet;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll};

use crate::capture::{CaptureError, IncrementalCapture};
use crate::znode::{SinkError, Stat, Znode, ZnodeSink};

/// An incremental reader of ZooKeeper that is idle, reading, or holding the changes it has read.
pub(super) struct BackgroundReader<F> {
    /// `None` while a read is in progress.
    watcher: Option<F>,
    reading: Option<ReadFuture<F>>,
    changes: Option<Result<Changes, CaptureError>>,
}

type ReadFuture<F> = Pin<Box<dyn Future<Output = (F, Result<Changes, CaptureError>)>>>;

impl<F: IncrementalCapture> BackgroundReader<F> {
    pub(super) fn new(watcher: F) -> BackgroundReader<F> {
        BackgroundReader {
            watcher: Some(watcher),
            reading: None,
            changes: None,
        }
    }

    /// Returns true if a read has started and its changes have not been taken yet.
    pub(super) fn is_busy(&self) -> bool {
        self.reading.is_some() || self.changes.is_some()
    }

    /// Starts a read unless one is in progress. `written` has one path per write by this node. The paths in
    /// `force_read` are read even if they did not change.
    pub(super) fn begin(&mut self, written: &[String], force_read: &BTreeSet<String>) {
        let Some(mut watcher) = self.watcher.take() else {
            return;
        };
        written.iter().for_each(|path| watcher.record_write(path));
        force_read.iter().for_each(|path| watcher.invalidate(path));
        self.reading = Some(Box::pin(async move {
            let mut changes = Changes::default();
            let read = watcher.catch_up(&mut changes).await;
            (watcher, read.map(|()| changes))
        }));
    }

    /// Returns the incremental reader unless a read is in progress.
    pub(super) fn idle_watcher(&mut self) -> Option<&mut F> {
        self.watcher.as_mut()
    }

    /// Takes the result of the read if it has finished.
    pub(super) fn take(&mut self) -> Option<Result<Changes, CaptureError>> {
        self.changes.take()
    }

    /// Waits for the read to finish.
    pub(super) async fn finish(&mut self) {
        poll_fn(|context| self.poll(context)).await;
    }

    /// Waits for the read or for `other`, whichever finishes first.
    pub(super) async fn finish_before(&mut self, other: impl Future<Output = ()>) {
        let mut other = pin!(other);
        poll_fn(|context| match self.poll(context) {
            Poll::Ready(()) => Poll::Ready(()),
            Poll::Pending => other.as_mut().poll(context),
        })
        .await;
    }

    /// Awaits `other` while driving the read.
    pub(super) async fn drive_during<T>(&mut self, other: impl Future<Output = T>) -> T {
        let mut other = pin!(other);
        poll_fn(|context| {
            let _ = self.poll(context);
            other.as_mut().poll(context)
        })
        .await
    }

    fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if let Some(reading) = &mut self.reading {
            let Poll::Ready((watcher, changes)) = reading.as_mut().poll(context) else {
                return Poll::Pending;
            };
            self.reading = None;
            (self.watcher, self.changes) = (Some(watcher), Some(changes));
        }
        Poll::Ready(())
    }

    pub(super) async fn close(self) {
        // A read in progress is dropped together with its session.
        if let Some(watcher) = self.watcher {
            watcher.close().await;
        }
    }
}

/// The changes that were read, in order, each with its path.
#[derive(Default)]
pub(super) struct Changes(Vec<(String, ZnodeChange)>);

enum ZnodeChange {
    Written(Vec<u8>, Stat),
    Deleted,
    Unreadable(String),
}

impl Changes {
    /// Passes the changes to `sink`, except those to paths in `excluded`. Returns the skipped paths.
    pub(super) fn deliver(
        self,
        excluded: &BTreeSet<&str>,
        sink: &mut dyn ZnodeSink,
    ) -> Result<BTreeSet<String>, SinkError> {
        let mut skipped = BTreeSet::new();
        for (path, change) in self.0 {
            if excluded.contains(path.as_str()) {
                skipped.insert(path);
                continue;
            }
            let path = &path;
            match change {
                ZnodeChange::Written(ref data, stat) => sink.znode(&Znode { path, data, stat })?,
                ZnodeChange::Deleted => sink.deleted(path)?,
                ZnodeChange::Unreadable(reason) => sink.unreadable(path, &reason)?,
            }
        }
        Ok(skipped)
    }
}

impl ZnodeSink for Changes {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        let change = ZnodeChange::Written(znode.data.to_vec(), znode.stat);
        self.0.push((znode.path.to_owned(), change));
        Ok(())
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        self.0.push((path.to_owned(), ZnodeChange::Deleted));
        Ok(())
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        let change = ZnodeChange::Unreadable(reason.to_owned());
        self.0.push((path.to_owned(), change));
        Ok(())
    }
}
