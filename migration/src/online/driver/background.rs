//! Reads ZooKeeper changes in the background. After a connection loss this takes as long as a full read.

use std::collections::BTreeSet;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};

use crate::capture::{CaptureError, IncrementalCapture};
use crate::znode::ZnodeBatch;

/// An incremental reader of ZooKeeper that is idle, reading, or holding the changes it has read.
pub(super) struct BackgroundReader<F> {
    /// `None` while a read is in progress.
    watcher: Option<F>,
    reading: Option<ReadFuture<F>>,
    changes: Option<Result<ZnodeBatch, CaptureError>>,
}

type ReadFuture<F> = Pin<Box<dyn Future<Output = (F, Result<ZnodeBatch, CaptureError>)>>>;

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
            let mut changes = ZnodeBatch::default();
            let read = watcher.catch_up(&mut changes).await;
            (watcher, read.map(|()| changes))
        }));
    }

    /// Returns the incremental reader unless a read is in progress.
    pub(super) fn idle_watcher(&mut self) -> Option<&mut F> {
        self.watcher.as_mut()
    }

    /// Takes the result of the read if it has finished.
    pub(super) fn take(&mut self) -> Option<Result<ZnodeBatch, CaptureError>> {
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
            let (watcher, changes) = ready!(reading.as_mut().poll(context));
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
