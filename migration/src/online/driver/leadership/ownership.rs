//! Compares the controller's znode ACLs with the brokers' in the shadow phase. The claim does so too, but only
//! after all brokers were restarted.

use std::time::Duration;

use crate::online::driver::host::MigrationHost;
use crate::zk::WriteError;

/// Interval between comparisons. Each one opens a ZooKeeper session.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// The result of the latest comparison.
#[derive(Default)]
pub(super) struct OwnershipCheck {
    /// The time of the next comparison, on the monotonic clock.
    next: Duration,
    /// The znode and the problem.
    mismatch: Option<(String, String)>,
}

impl OwnershipCheck {
    /// Returns the latest result, after a new comparison if one is due.
    pub(super) async fn run(&mut self, host: &impl MigrationHost, now: Duration) -> Result<(), WriteError> {
        if now >= self.next {
            self.mismatch = match host.check_ownership().await {
                Ok(()) => None,
                Err(WriteError::Rejected { path, problem }) => Some((path, problem)),
                Err(error) => return Err(error),
            };
            self.next = now + CHECK_INTERVAL;
        }
        match self.mismatch.clone() {
            Some((path, problem)) => Err(WriteError::Rejected { path, problem }),
            None => Ok(()),
        }
    }
}
