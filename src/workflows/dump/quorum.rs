//! Dumps a live quorum: its latest snapshot, then the log.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::bail;
use kraft_bridge_admin::{LiveQuorum, ReadOutcome};
use kraft_bridge_network::clock::pause;
use kraft_bridge_raft::observer::RestartReason;

use super::LineWriter;
use super::batches::Printer;
use crate::workflows::quorum::Quorum;

/// Interval between polls for new records with `--follow`.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Prints a live quorum's log. With `follow`, continues with each record that it commits.
///
/// # Errors
///
/// Fails if the quorum cannot be read, or has another id than `cluster_id`.
pub(crate) fn dump_quorum(
    target: &Quorum,
    cluster_id: Option<&str>,
    follow: bool,
    lines: &mut LineWriter,
) -> anyhow::Result<()> {
    let uri = &target.uri;
    let mut quorum = LiveQuorum::connect(uri, &target.config()?, cluster_id)?;
    let name = PathBuf::from(uri.to_string());
    let mut printer = Printer::new(&name, lines);
    loop {
        match quorum.read(|location, entry| printer.entry(location, entry))? {
            ReadOutcome::UpTo(_) if !follow => return Ok(()),
            ReadOutcome::UpTo(_) => {
                printer.flush()?;
                pause(POLL_INTERVAL);
            }
            ReadOutcome::StartOver(reason) => {
                let problem = match reason {
                    RestartReason::LogStartAdvanced => {
                        "the leader has replaced the following records with a newer snapshot"
                    }
                    RestartReason::Diverged => "the quorum has lost records that were printed above",
                    RestartReason::SnapshotGone => {
                        "the snapshot or its leader became unavailable during the read"
                    }
                };
                bail!("{uri}: {problem}; run dump again");
            }
        }
    }
}
