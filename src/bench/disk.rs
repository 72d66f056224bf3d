//! What the disk takes to make 4 KiB durable.

use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;

use kraft_bridge_network::clock::Clock;

const PAGE: [u8; 4096] = [0x5a; 4096];

/// A file that grows by a page at a time.
pub(super) struct Pages(File);

impl Pages {
    /// A new file below the directory.
    pub(super) fn below(dir: &Path) -> io::Result<Pages> {
        Ok(Pages(File::create_new(dir.join("pages"))?))
    }

    /// Adds a page; tells how long it took until it was durable.
    pub(super) fn add(&mut self) -> io::Result<Duration> {
        let clock = Clock::start();
        self.0.write_all(&PAGE)?;
        self.0.sync_data()?;
        Ok(clock.elapsed())
    }
}
