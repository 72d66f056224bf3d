//! The identity, limits and timeouts of a quorum node.

use std::time::Duration;

use kraft_bridge_protocol::Epoch;
use kraft_bridge_protocol::endpoint::Endpoint;

use super::{Listener, ReplicaKey, VoterSet};

/// The configuration of a quorum node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RaftConfig {
    /// The cluster id. Requests with a different one are rejected.
    pub cluster_id: String,
    /// This node's id and the id of its metadata log directory.
    pub replica: ReplicaKey,
    /// This node's advertised listeners. Must not be empty; voters use the first.
    pub listeners: Vec<Listener>,
    /// The static voters (`kraft.version` 0), or empty for a dynamic quorum.
    pub voters: VoterSet,
    /// Servers to use for leader discovery in addition to the voters.
    pub bootstrap_servers: Vec<Endpoint>,
    /// Timeouts and backoffs.
    pub timeouts: Timeouts,
    /// Maximum bytes per Fetch request.
    pub fetch_bytes_max: i32,
    /// Maximum bytes per FetchSnapshot request.
    pub snapshot_bytes_max: i32,
    /// Maximum uncommitted bytes on the leader. Further appends are rejected.
    pub uncommitted_bytes_max: usize,
    /// `controller.quorum.auto.join.enable`: true if this controller adds itself as a voter.
    pub auto_join: bool,
    /// Minimum epoch for the first leader of an empty log.
    pub first_epoch: Epoch,
    /// Seed for randomized delays.
    pub seed: u64,
}

/// The `controller.quorum.*` timeouts and related delays.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Timeouts {
    /// `election.timeout.ms`: a voter starts an election after one to two times this duration.
    pub election: Duration,
    /// `fetch.timeout.ms`: the leader is presumed lost after this time without a successful fetch.
    pub fetch: Duration,
    /// `election.backoff.max.ms`
    pub backoff_max: Duration,
    /// `request.timeout.ms`
    pub request: Duration,
    /// `retry.backoff.ms`
    pub retry_backoff: Duration,
    /// Maximum time that a fetch waits at the leader.
    pub fetch_wait: Duration,
    /// Maximum random delay before starting an election after the connection to the leader breaks.
    pub lost_leader_delay: Duration,
    /// Extra delay before starting an election after the leader resigns. Zero unless this node would resign
    /// too and should let other voters go first.
    pub succession_delay: Duration,
}

impl Timeouts {
    /// Returns the maximum wait of a fetch, capped so that the request does not time out.
    pub(super) fn fetch_max_wait(&self) -> Duration {
        self.fetch_wait.min(self.request / 2)
    }
}

impl Default for Timeouts {
    /// Returns Kafka's defaults.
    fn default() -> Self {
        Timeouts {
            election: Duration::from_secs(1),
            fetch: Duration::from_secs(2),
            backoff_max: Duration::from_secs(1),
            request: Duration::from_secs(2),
            retry_backoff: Duration::from_millis(20),
            fetch_wait: Duration::from_millis(500),
            lost_leader_delay: Duration::from_millis(50),
            succession_delay: Duration::ZERO,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fetch_max_wait_is_below_the_request_timeout() {
        assert_eq!(Timeouts::default().fetch_max_wait(), Duration::from_millis(500));
        for request in [1, 200, 400].map(Duration::from_millis) {
            let timeouts = Timeouts {
                request,
                ..Timeouts::default()
            };
            assert!(timeouts.fetch_max_wait() < request, "{request:?}");
        }
    }
}
