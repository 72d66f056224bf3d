//! Measures the time to write and sync 4 KiB.

use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;

use kraft_bridge_network::clock::Clock;

const PAGE: [u8; 4096] = [0x5a; 4096];

/// A file that grows by a page at a time.
pub(super) struct DiskProbe(File);

impl DiskProbe {
    /// Creates the file in `dir`.
    pub(super) fn create(dir: &Path) -> io::Result<DiskProbe> {
        Ok(DiskProbe(File::create_new(dir.join("pages"))?))
    }

    /// Appends and syncs one page, and returns the elapsed time.
    pub(super) fn sync_page(&mut self) -> io::Result<Duration> {
        let clock = Clock::start();
        self.0.write_all(&PAGE)?;
        self.0.sync_data()?;
        Ok(clock.elapsed())
    }
}
