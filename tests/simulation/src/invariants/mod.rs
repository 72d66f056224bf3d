//! Raft invariants, one per file, checked after every event.
//!
//! The two main properties are checked elsewhere: [`crate::ledger`] checks that committed and acknowledged
//! records never change, and [`crate::run`] checks that a healed quorum converges.

mod check_quorum;
mod durability;
mod election;
mod high_watermark;
mod jvm_peer;
mod jvm_takeover;
mod log_matching;
mod log_start;
mod new_epochs;
mod one_fetch;
mod truncation;
mod voter_sets;
mod votes;

use std::time::Duration;

use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse};
use kraft_bridge_protocol::{Offset, OffsetAndEpoch};
use kraft_bridge_raft::quorum::{Raft, Timeouts};

use crate::host::{Host, Process};
use crate::ledger::Ledger;

/// An invariant violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// Description of the invariant.
    pub invariant: &'static str,
    /// Details of the violation.
    pub problem: String,
}

impl Violation {
    /// Creates a violation.
    pub fn new(invariant: &'static str, problem: String) -> Violation {
        Violation { invariant, problem }
    }
}

/// An event observed at a node.
#[derive(Debug)]
pub enum Observation<'a> {
    /// The node started.
    Started,
    /// The node processed an input.
    Stepped,
    /// The node is about to process a request.
    RequestReceived {
        /// The request.
        request: &'a AnyRequest,
    },
    /// The node sends a request.
    RequestSent {
        /// The request.
        request: &'a AnyRequest,
    },
    /// The node sends a response.
    ResponseSent {
        /// The request.
        request: &'a AnyRequest,
        /// The response.
        response: &'a AnyResponse,
    },
    /// The node is about to process a response that it awaits.
    ResponseReceived {
        /// Index of the responding host.
        from: usize,
        /// The request.
        request: &'a AnyRequest,
        /// The response.
        response: &'a AnyResponse,
    },
    /// The node advanced its high watermark, and the records match the ledger.
    Published {
        /// The new high watermark.
        end: Offset,
    },
    /// The node replaced its log with a snapshot.
    Reset,
    /// The node completed a local snapshot.
    SnapshotTaken {
        /// The snapshot id.
        id: OffsetAndEpoch,
    },
}

/// The state that invariants can inspect, focused on the observed node.
#[derive(Clone, Copy, Debug)]
pub struct CheckContext<'a> {
    /// All hosts.
    pub hosts: &'a [Host],
    /// Index of the observed host.
    pub index: usize,
    /// The committed records.
    pub ledger: &'a Ledger,
    /// The Raft timeouts of all nodes.
    pub timeouts: Timeouts,
    /// The current simulation time.
    pub time: Duration,
}

impl<'a> CheckContext<'a> {
    fn host(&self) -> &'a Host {
        &self.hosts[self.index]
    }

    fn process(&self) -> &'a Process {
        let process = self.host().process.as_ref();
        process.expect("events are only observed at running hosts")
    }

    fn raft(&self) -> &'a Raft {
        self.process().node.raft()
    }
}

/// An invariant.
trait Invariant: std::fmt::Debug {
    /// Returns a one-sentence description of the invariant.
    fn description(&self) -> &'static str;

    /// Processes an observation and returns a message if the invariant is violated.
    fn observe(&mut self, context: &CheckContext<'_>, event: &Observation<'_>) -> Result<(), String>;
}

/// All invariants.
#[derive(Debug)]
pub struct Invariants(Vec<Box<dyn Invariant>>);

impl Default for Invariants {
    fn default() -> Invariants {
        Invariants(vec![
            Box::new(election::ElectionSafety::default()),
            Box::new(new_epochs::StartedByCandidates::default()),
            Box::new(check_quorum::CheckQuorum::default()),
            Box::new(votes::Votes::default()),
            Box::new(high_watermark::Monotonic::default()),
            Box::new(durability::Durability),
            Box::new(log_matching::LogMatching::default()),
            Box::new(voter_sets::OneAtATime::default()),
            Box::new(truncation::KeepsCommitted),
            Box::new(log_start::CoveredBySnapshot),
            Box::new(one_fetch::OneFetch),
            Box::new(jvm_peer::SafeForJvmPeers::default()),
            Box::new(jvm_takeover::SafeForJvmTakeover),
        ])
    }
}

impl Invariants {
    /// Checks an observation against all invariants.
    ///
    /// # Errors
    ///
    /// Returns the first [`Violation`].
    pub fn observe(&mut self, context: &CheckContext<'_>, event: &Observation<'_>) -> Result<(), Violation> {
        for invariant in &mut self.0 {
            let checked = invariant.observe(context, event);
            let index = context.index;
            checked.map_err(|problem| {
                Violation::new(invariant.description(), format!("host{index}: {problem}"))
            })?;
        }
        Ok(())
    }
}
