//! What has changed in ZooKeeper, read while something else goes on: after a lost connection that takes as long as reading
//! everything.

use std::collections::BTreeSet;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::task::{Context, Poll};

use crate::capture::{CaptureError, Follow};
use crate::znode::{SinkError, Stat, Znode, ZnodeSink};

/// Who follows ZooKeeper: at rest, reading, or with what it has read.
pub(super) struct Background<F> {
    /// `None` while it reads.
    follower: Option<F>,
    reading: Option<Reading<F>>,
    changes: Option<Result<Changes, CaptureError>>,
}

type Reading<F> = Pin<Box<dyn Future<Output = (F, Result<Changes, CaptureError>)>>>;

impl<F: Follow> Background<F> {
    pub(super) fn new(follower: F) -> Background<F> {
        Background {
            follower: Some(follower),
            reading: None,
            changes: None,
        }
    }

    /// Whether something was begun whose changes have not been taken.
    pub(super) fn is_busy(&self) -> bool {
        self.reading.is_some() || self.changes.is_some()
    }

    /// Begins to read, unless it does. These znodes were written by this node, one for each write, and those in doubt are read
    /// whether they changed or not.
    pub(super) fn begin(&mut self, written: &[String], in_doubt: &BTreeSet<String>) {
        let Some(mut follower) = self.follower.take() else {
            return;
        };
        written.iter().for_each(|path| follower.wrote(path));
        in_doubt.iter().for_each(|path| follower.doubt(path));
        self.reading = Some(Box::pin(async move {
            let mut changes = Changes::default();
            let read = follower.catch_up(&mut changes).await;
            (follower, read.map(|()| changes))
        }));
    }

    /// Who follows, unless it reads just now.
    pub(super) fn at_rest(&mut self) -> Option<&mut F> {
        self.follower.as_mut()
    }

    /// What was read, once it is.
    pub(super) fn take(&mut self) -> Option<Result<Changes, CaptureError>> {
        self.changes.take()
    }

    /// Waits until everything is read.
    pub(super) async fn finish(&mut self) {
        poll_fn(|context| self.poll(context)).await;
    }

    /// The same, unless something else comes first.
    pub(super) async fn finish_before(&mut self, other: impl Future<Output = ()>) {
        let mut other = pin!(other);
        poll_fn(|context| match self.poll(context) {
            Poll::Ready(()) => Poll::Ready(()),
            Poll::Pending => other.as_mut().poll(context),
        })
        .await;
    }

    /// Waits for something else, and reads on meanwhile.
    pub(super) async fn beside<T>(&mut self, other: impl Future<Output = T>) -> T {
        let mut other = pin!(other);
        poll_fn(|context| {
            let _ = self.poll(context);
            other.as_mut().poll(context)
        })
        .await
    }

    fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if let Some(reading) = &mut self.reading {
            let Poll::Ready((follower, changes)) = reading.as_mut().poll(context) else {
                return Poll::Pending;
            };
            self.reading = None;
            (self.follower, self.changes) = (Some(follower), Some(changes));
        }
        Poll::Ready(())
    }

    pub(super) async fn close(self) {
        // Whoever still reads goes with its session.
        if let Some(follower) = self.follower {
            follower.close().await;
        }
    }
}

/// What was read, in order.
#[derive(Default)]
pub(super) struct Changes(Vec<Change>);

enum Change {
    Znode { path: String, data: Vec<u8>, stat: Stat },
    Gone(String),
    Unreadable(String, String),
}

impl Change {
    fn path(&self) -> &str {
        match self {
            Change::Znode { path, .. } | Change::Gone(path) | Change::Unreadable(path, _) => path,
        }
    }
}

impl Changes {
    /// Hands all on, but what is said of the znodes in `but`: these are returned.
    pub(super) fn deliver(
        self,
        but: &BTreeSet<&str>,
        sink: &mut dyn ZnodeSink,
    ) -> Result<BTreeSet<String>, SinkError> {
        let mut left = BTreeSet::new();
        for change in self.0 {
            if but.contains(change.path()) {
                left.insert(change.path().to_owned());
                continue;
            }
            match change {
                Change::Znode { path, data, stat } => {
                    let (path, data) = (&path, &data);
                    sink.znode(&Znode { path, data, stat })?;
                }
                Change::Gone(path) => sink.gone(&path)?,
                Change::Unreadable(path, reason) => sink.unreadable(&path, &reason)?,
            }
        }
        Ok(left)
    }
}

impl ZnodeSink for Changes {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        self.0.push(Change::Znode {
            path: znode.path.to_owned(),
            data: znode.data.to_vec(),
            stat: znode.stat,
        });
        Ok(())
    }

    fn gone(&mut self, path: &str) -> Result<(), SinkError> {
        self.0.push(Change::Gone(path.to_owned()));
        Ok(())
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.0
            .push(Change::Unreadable(path.to_owned(), reason.to_owned()));
        Ok(())
    }
}
