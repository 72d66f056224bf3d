//! Progress bars with count, rate and remaining time. Shown only if stderr is a terminal.

use std::collections::BTreeSet;
use std::sync::LazyLock;
use std::time::Duration;

use indicatif::{MultiProgress, ProgressBar, ProgressStyle};
use kraft_bridge_migration::capture::{Capture, CaptureError, CaptureSummary};
use kraft_bridge_migration::znode::{SinkError, Znode, ZnodeSink};

/// Redraw interval, so that the bar keeps moving while a server is slow to respond.
const REDRAW_INTERVAL: Duration = Duration::from_millis(200);

/// Gives each bar its own line on stderr, because `verify` reads both sides at the same time.
static BARS: LazyLock<MultiProgress> = LazyLock::new(MultiProgress::new);

/// Number of znodes or records between updates of a bar. Each update reads the clock.
pub const STEP: u64 = 256;

/// A znode sink that reports progress and forwards to another sink.
pub struct Progress<'a> {
    sink: &'a mut dyn ZnodeSink,
    bar: ProgressBar,
    znodes: u64,
    /// The paths that exist but could not be read.
    pub unreadable: BTreeSet<String>,
}

impl<'a> Progress<'a> {
    /// Wraps `sink` with a progress bar.
    pub fn new(sink: &'a mut dyn ZnodeSink) -> Progress<'a> {
        Progress {
            sink,
            bar: bar("{spinner} read {human_pos} znodes, {per_sec}, {elapsed}"),
            znodes: 0,
            unreadable: BTreeSet::new(),
        }
    }

    /// Reads all of `capture` into the sink.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if reading the capture fails.
    pub fn read_all(&mut self, capture: &mut dyn Capture) -> Result<CaptureSummary, CaptureError> {
        let result = capture.read(self);
        self.bar.finish_and_clear();
        result
    }
}

impl ZnodeSink for Progress<'_> {
    fn size_hint(&mut self, znodes: u64) {
        // A live ensemble updates its estimate for every topic.
        if self.bar.length().is_none() {
            let template = "{bar:30} {human_pos} of {human_len} znodes, {per_sec}, {eta} left";
            self.bar.set_style(style(template));
        }
        self.bar.set_length(znodes);
        self.sink.size_hint(znodes);
    }

    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        self.znodes += 1;
        if self.znodes.is_multiple_of(STEP) {
            self.bar.set_position(self.znodes);
        }
        self.unreadable.remove(znode.path);
        self.sink.znode(znode)
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        self.unreadable.remove(path);
        self.sink.deleted(path)
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.unreadable.insert(path.to_owned());
        self.sink.unreadable(path, reason)
    }
}

/// Returns a spinner that counts the records written.
pub fn write_bar() -> ProgressBar {
    bar("{spinner} wrote {human_pos} records, {per_sec}, {elapsed}")
}

/// Returns a progress bar for reading `bytes` bytes of metadata log files.
pub fn log_files_bar(bytes: u64) -> ProgressBar {
    let bar = bar(
        "{bar:30} {binary_bytes} of {binary_total_bytes} of the metadata log, {binary_bytes_per_sec}, \
         {eta} left",
    );
    bar.set_length(bytes);
    bar
}

/// Returns a spinner that counts the records read from a live quorum.
pub fn live_log_bar() -> ProgressBar {
    bar("{spinner} read {human_pos} records of the metadata log, {per_sec}, {elapsed}")
}

fn bar(template: &str) -> ProgressBar {
    let bar = BARS.add(ProgressBar::no_length());
    bar.set_style(style(template));
    if !bar.is_hidden() {
        bar.enable_steady_tick(REDRAW_INTERVAL);
    }
    bar
}

fn style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).expect("the template is a constant")
}
