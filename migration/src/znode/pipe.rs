//! Runs a sink on a second thread, so that znodes are decoded while the next ones are read.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::mpsc::{SyncSender, sync_channel};

use super::{SinkError, Stat, Znode, ZnodeSink};

/// Size of a batch's paths and payloads at which it is sent. A batch should fit into the CPU's cache.
const BATCH_BYTES: usize = 64 * 1024;
/// Maximum number of batches that wait for the sink.
const BATCHES_MAX: usize = 8;

/// The operating system rejected a new thread.
#[derive(Debug, thiserror::Error)]
#[error(
    "cannot start a thread: {0}; raise the limit on processes (ulimit -u, or the container's pids limit)"
)]
pub struct SpawnError(pub std::io::Error);

/// Calls `read` with a sink that forwards everything, in order, to `sink` on another thread.
///
/// # Errors
///
/// The error of `sink` if it fails, otherwise that of `read`. A [`SpawnError`] is returned as a [`SinkError`].
pub fn piped<T, E: From<SinkError>>(
    sink: &mut (dyn ZnodeSink + Send),
    read: impl FnOnce(&mut dyn ZnodeSink) -> Result<T, E>,
) -> Result<T, E> {
    let (sender, receiver) = sync_channel::<ZnodeBatch>(BATCHES_MAX);
    std::thread::scope(|scope| {
        let deliver = move || receiver.into_iter().try_for_each(|batch| batch.deliver(sink));
        let consumer = std::thread::Builder::new().spawn_scoped(scope, deliver);
        let consumer = consumer.map_err(|error| SinkError(SpawnError(error).into()))?;
        let mut pipe = Pipe {
            batch: ZnodeBatch::default(),
            sender,
        };
        let result = read(&mut pipe);
        let flushed = pipe.flush();
        drop(pipe);
        consumer
            .join()
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
        flushed?;
        result
    })
}

struct Pipe {
    batch: ZnodeBatch,
    sender: SyncSender<ZnodeBatch>,
}

/// Consecutive calls of a sink. Paths and payloads share one buffer each, to avoid an allocation per znode.
#[derive(Default)]
pub(crate) struct ZnodeBatch {
    paths: String,
    payloads: Vec<u8>,
    events: Vec<(Range<usize>, Event)>,
}

enum Event {
    Znode(Range<usize>, Stat),
    Deleted,
    Unreadable(String),
    SizeHint(u64),
}

impl ZnodeBatch {
    fn push(&mut self, path: &str, event: Event) {
        let start = self.paths.len();
        self.paths.push_str(path);
        self.events.push((start..self.paths.len(), event));
    }

    /// Removes the calls for `paths`. Returns the paths that had any.
    pub(crate) fn remove(&mut self, paths: &BTreeSet<&str>) -> BTreeSet<String> {
        let path = |range: &Range<usize>| &self.paths[range.clone()];
        let removed = self.events.extract_if(.., |(at, _)| paths.contains(path(at)));
        removed.map(|(at, _)| path(&at).to_owned()).collect()
    }

    pub(crate) fn deliver(self, sink: &mut dyn ZnodeSink) -> Result<(), SinkError> {
        for (path, event) in self.events {
            let path = &self.paths[path];
            match event {
                Event::Znode(payload, stat) => {
                    let data = &self.payloads[payload];
                    sink.znode(&Znode { path, data, stat })?;
                }
                Event::Deleted => sink.deleted(path)?,
                Event::Unreadable(reason) => sink.unreadable(path, &reason)?,
                Event::SizeHint(znodes) => sink.size_hint(znodes),
            }
        }
        Ok(())
    }
}

impl ZnodeSink for ZnodeBatch {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        let start = self.payloads.len();
        self.payloads.extend_from_slice(znode.data);
        self.push(znode.path, Event::Znode(start..self.payloads.len(), znode.stat));
        Ok(())
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        self.push(path, Event::Deleted);
        Ok(())
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.push(path, Event::Unreadable(reason.to_owned()));
        Ok(())
    }
}

impl Pipe {
    fn flush_if_full(&mut self) -> Result<(), SinkError> {
        if self.batch.paths.len() + self.batch.payloads.len() < BATCH_BYTES {
            return Ok(());
        }
        self.flush()
    }

    fn flush(&mut self) -> Result<(), SinkError> {
        let next = ZnodeBatch {
            paths: String::with_capacity(self.batch.paths.capacity()),
            payloads: Vec::with_capacity(BATCH_BYTES),
            events: Vec::with_capacity(self.batch.events.capacity()),
        };
        let sent = self.sender.send(std::mem::replace(&mut self.batch, next));
        // `piped` replaces this error with the sink's own.
        sent.map_err(|_| SinkError("the sink has failed".into()))
    }
}

impl ZnodeSink for Pipe {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        self.batch.znode(znode)?;
        self.flush_if_full()
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        self.batch.deleted(path)?;
        self.flush_if_full()
    }

    fn size_hint(&mut self, znodes: u64) {
        self.batch.push("", Event::SizeHint(znodes));
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.batch.unreadable(path, reason)?;
        self.flush_if_full()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Records its calls, and fails after `limit` of them.
    struct Recorder {
        calls: Vec<String>,
        limit: usize,
    }

    impl Recorder {
        fn new(limit: usize) -> Recorder {
            let calls = Vec::new();
            Recorder { calls, limit }
        }

        fn record(&mut self, call: String) -> Result<(), SinkError> {
            self.calls.push(call);
            let is_full = self.calls.len() > self.limit;
            if is_full {
                Err(SinkError("disk full".into()))
            } else {
                Ok(())
            }
        }
    }

    impl ZnodeSink for Recorder {
        fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
            self.record(format!("{} {:?} {}", znode.path, znode.data, znode.stat.version))
        }

        fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
            self.record(format!("deleted {path}"))
        }

        fn size_hint(&mut self, znodes: u64) {
            self.calls.push(format!("about {znodes}"));
        }

        fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
            self.record(format!("{path}: {reason}"))
        }
    }

    /// Delivers more than the pipe can hold.
    fn read(sink: &mut dyn ZnodeSink) -> Result<(), SinkError> {
        sink.size_hint(7);
        for version in 0..30_000 {
            let path = &format!("/brokers/topics/{version}");
            let stat = Stat {
                version,
                ..Stat::default()
            };
            sink.znode(&Znode {
                path,
                data: &version.to_be_bytes(),
                stat,
            })?;
            sink.unreadable(path, "denied")?;
            sink.deleted(path)?;
        }
        Ok(())
    }

    #[test]
    fn sink_receives_the_same_calls_in_order() {
        let (mut direct, mut behind_pipe) = (Recorder::new(usize::MAX), Recorder::new(usize::MAX));
        read(&mut direct).unwrap();
        piped(&mut behind_pipe, read).unwrap();
        assert!(behind_pipe.calls == direct.calls);
    }

    #[test]
    fn error_of_the_sink_is_returned_even_from_the_last_batch() {
        for limit in [10, 90_000] {
            let error = piped(&mut Recorder::new(limit), read).unwrap_err();
            assert_eq!(error.to_string(), "disk full");
        }
    }
}
