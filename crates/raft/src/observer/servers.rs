//! Leader discovery: selects the known leader, or else the bootstrap servers in turn.
//!
//! ```text
//!           named in a response of the same or a newer epoch
//!  unknown ────────────────────────────────────────▶ leader
//!     ▲  └─ next bootstrap server, pause per round     │
//!     └─────── request failed, or not the leader ──────┘
//! ```

use std::collections::BTreeMap;
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::LeaderIdAndEpoch;
use kraft_bridge_protocol::{Epoch, NodeId};

use super::{ObserverError, ObserverRequest, ObserverStep};

/// Pause between two rounds over the bootstrap servers.
const RETRY_BACKOFF: Duration = Duration::from_millis(200);

/// The reason why a request to a server made no progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FetchFailure {
    /// Description of the failure and its fix.
    pub reason: String,
    /// True if a retry would fail the same way, as with an authentication failure.
    pub is_permanent: bool,
}

/// The bootstrap servers and the known leader. Times are durations since an arbitrary instant.
#[derive(Debug)]
pub(super) struct LeaderDiscovery {
    bootstrap: Vec<Endpoint>,
    timeout: Duration,
    epoch: Epoch,
    leader: Option<Endpoint>,
    /// Index of the next bootstrap server to try.
    next: usize,
    /// Number of failed requests since the last progress.
    attempts: usize,
    pause_until: Duration,
    /// Time of the last progress.
    waiting_since: Duration,
    failures: BTreeMap<Endpoint, FetchFailure>,
}

impl LeaderDiscovery {
    /// # Panics
    ///
    /// If there is no server.
    pub(super) fn new(bootstrap: Vec<Endpoint>, timeout: Duration) -> LeaderDiscovery {
        assert!(!bootstrap.is_empty(), "at least one bootstrap server is required");
        LeaderDiscovery {
            bootstrap,
            timeout,
            epoch: Epoch(0),
            leader: None,
            next: 0,
            attempts: 0,
            pause_until: Duration::ZERO,
            waiting_since: Duration::ZERO,
            failures: BTreeMap::new(),
        }
    }

    /// Returns the highest epoch seen.
    pub(super) fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// Restarts the timeout and clears the recorded failures.
    pub(super) fn begin(&mut self, now: Duration) {
        self.waiting_since = now;
        self.failures.clear();
    }

    /// Returns the server for the next request, or a pause.
    ///
    /// # Errors
    ///
    /// [`ObserverError::NoLeader`] if the timeout has expired or all servers failed permanently.
    pub(super) fn next_step(
        &self,
        now: Duration,
        request: ObserverRequest,
    ) -> Result<ObserverStep, ObserverError> {
        let failed_permanently = |server| {
            self.failures
                .get(server)
                .is_some_and(|failure| failure.is_permanent)
        };
        let waited = now.saturating_sub(self.waiting_since);
        if waited >= self.timeout || self.bootstrap.iter().all(failed_permanently) {
            return Err(self.no_leader(waited));
        }
        if now < self.pause_until {
            return Ok(ObserverStep::Pause(self.pause_until - now));
        }
        let server = self.leader.as_ref().unwrap_or(&self.bootstrap[self.next]);
        Ok(ObserverStep::Send(server.clone(), request))
    }

    fn no_leader(&self, waited: Duration) -> ObserverError {
        let failures = self.failures.iter();
        let mut reasons = failures.map(|(server, failure)| format!("{server} {}", failure.reason));
        ObserverError::NoLeader {
            servers: self.bootstrap.iter().join(","),
            waited,
            reasons: reasons.join("; "),
        }
    }

    /// Records that `server` is the leader.
    pub(super) fn set_leader(&mut self, server: &Endpoint) {
        self.leader = Some(server.clone());
    }

    /// Records that `server` is the leader and that its response made progress.
    pub(super) fn record_progress(&mut self, now: Duration, server: &Endpoint) {
        self.set_leader(server);
        self.attempts = 0;
        self.begin(now);
    }

    /// Records a failed request to `server` and moves on to another server.
    pub(super) fn record_failure(&mut self, now: Duration, server: &Endpoint, failure: FetchFailure) {
        if self.leader.as_ref() == Some(server) {
            self.leader = None;
        } else {
            self.next = (self.next + 1) % self.bootstrap.len();
        }
        self.failures.insert(server.clone(), failure);
        self.attempts += 1;
        if self.attempts.is_multiple_of(self.bootstrap.len()) {
            self.pause_until = now + RETRY_BACKOFF;
        }
    }

    /// Handles the leader hint in an error response. `endpoints` are the node addresses in that response.
    pub(super) fn handle_leader_hint(
        &mut self,
        now: Duration,
        server: &Endpoint,
        hint: &LeaderIdAndEpoch,
        endpoints: &[(NodeId, Endpoint)],
    ) {
        let endpoint = hint
            .leader_id
            .and_then(|leader| endpoints.iter().find(|(id, _)| *id == leader))
            .map(|(_, endpoint)| endpoint.clone());
        let is_newer = hint.leader_epoch > self.epoch;
        if is_newer {
            self.epoch = hint.leader_epoch;
            self.leader = endpoint;
            return;
        }
        let is_redirect = hint.leader_epoch == self.epoch
            && endpoint
                .as_ref()
                .is_some_and(|leader_endpoint| leader_endpoint != server);
        let reason = match hint.leader_id {
            _ if hint.leader_epoch < self.epoch => format!("is still in epoch {}", hint.leader_epoch),
            None => format!("knows no leader in epoch {}", self.epoch),
            Some(leader) => format!("reports node {leader} as the leader of epoch {}", self.epoch),
        };
        self.record_failure(now, server, retriable(reason));
        if is_redirect {
            self.leader = endpoint;
        }
    }
}

/// Creates a failure after which the same server may be tried again.
pub(super) fn retriable(reason: String) -> FetchFailure {
    FetchFailure {
        reason,
        is_permanent: false,
    }
}
