//! The history of a run: a digest to compare runs, and optionally a readable trace.

use std::hash::{Hash, Hasher};
use std::time::Duration;

use crate::digest::Digest;

/// The history of a run.
#[derive(Debug)]
pub struct History {
    digest: Digest,
    /// Number of events recorded.
    pub events: u64,
    lines: Option<Vec<String>>,
}

/// The header line of a trace.
const LEGEND: &str = "milliseconds, host [role of epoch, high watermark/durable end/log end], event";

impl History {
    /// Creates an empty history, which keeps a text trace if requested.
    pub fn new(trace: bool) -> History {
        History {
            digest: Digest::EMPTY,
            events: 0,
            lines: trace.then(|| vec![LEGEND.to_owned()]),
        }
    }

    /// Records an event. `key` is added to the digest and `text` to the trace.
    pub fn record(&mut self, time: Duration, key: &(impl Hash + ?Sized), text: impl FnOnce() -> String) {
        self.events += 1;
        time.hash(&mut self.digest);
        key.hash(&mut self.digest);
        if let Some(lines) = &mut self.lines {
            lines.push(format!("{:>10.3} {}", time.as_secs_f64() * 1000.0, text()));
        }
    }

    /// Returns the digest of all events.
    pub fn digest(&self) -> u64 {
        self.digest.finish()
    }

    /// Returns the trace, which is empty unless it was requested.
    pub fn into_lines(self) -> Vec<String> {
        self.lines.unwrap_or_default()
    }
}
