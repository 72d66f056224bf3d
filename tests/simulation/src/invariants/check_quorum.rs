//! A leader resigns if a majority stops fetching. Otherwise it would accept appends that can never commit.
//!
//! The deadline is measured on the leader's clock and is several times its own timeout, because a majority
//! may have fetched just after the timer was set, and the voter set may have changed since.
//!
//! Source: KIP-595; KAFKA-15489.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_protocol::rpc::AnyRequest;
use kraft_bridge_protocol::{Epoch, NodeId, Offset};
use kraft_bridge_raft::quorum::RoleName;

use super::{CheckContext, Invariant, Observation};

/// The fetch times observed at each leader.
#[derive(Debug, Default)]
pub(super) struct CheckQuorum {
    leaders: BTreeMap<(usize, u32, Epoch), FetchTimes>,
}

/// The last fetch time of each replica, on the leader's clock.
#[derive(Debug)]
struct FetchTimes {
    /// The time of the election or the last voter change.
    since: Duration,
    voters: Option<Offset>,
    fetched: BTreeMap<NodeId, Duration>,
}

impl Invariant for CheckQuorum {
    fn description(&self) -> &'static str {
        "a leader resigns if a majority stops fetching"
    }

    fn observe(&mut self, context: &CheckContext<'_>, event: &Observation<'_>) -> Result<(), String> {
        let raft = match event {
            Observation::Stepped | Observation::RequestReceived { .. }
                if context.raft().role() == RoleName::Leader =>
            {
                context.raft()
            }
            _ => return Ok(()),
        };
        let (now, epoch) = (context.host().clock.now(context.time).elapsed, raft.epoch());
        let key = (context.index, context.host().incarnation, epoch);
        let newest = raft.voters().latest_offset();
        let initial = || FetchTimes {
            since: now,
            voters: newest,
            fetched: BTreeMap::new(),
        };
        let times = self.leaders.entry(key).or_insert_with(initial);
        if times.voters != newest {
            *times = initial();
        }
        if let Observation::RequestReceived { request } = event {
            times
                .fetched
                .extend(fetching_replica(request, epoch).map(|replica| (replica, now)));
            return Ok(());
        }
        let voters = raft.voters().current();
        let mut last: Vec<Duration> = voters
            .ids()
            .map(|id| {
                if id == raft.replica().id {
                    now
                } else {
                    times.fetched.get(&id).copied().unwrap_or(times.since)
                }
            })
            .collect();
        last.sort();
        let majority = last.get(voters.len() - voters.majority()).copied().unwrap_or(now);
        if now - majority <= context.timeouts.fetch * FETCH_TIMEOUTS_MAX {
            Ok(())
        } else {
            Err(format!(
                "is the leader of epoch {epoch}, but no majority has fetched for {:?}",
                now - majority
            ))
        }
    }
}

/// Maximum number of fetch timeouts without a majority: twice the length of two check-quorum timers.
const FETCH_TIMEOUTS_MAX: u32 = 6;

/// Returns the replica id if the request is a fetch in this epoch.
fn fetching_replica(request: &AnyRequest, epoch: Epoch) -> Option<NodeId> {
    match request {
        AnyRequest::Fetch(request) => {
            let partition = &request.topics[0].partitions[0];
            request
                .replica()
                .filter(|_| partition.current_leader_epoch == epoch)
        }
        AnyRequest::FetchSnapshot(request) => {
            let partition = &request.topics[0].partitions[0];
            request
                .replica_id
                .filter(|_| partition.current_leader_epoch == epoch)
        }
        _ => None,
    }
}
