//! Finds the clients that stop working, from the offsets that they move.
//!
//! ```text
//! samples ─▶ Readings ─▶ one Signal per subject ─▶ grouped by Client ─▶ reasons to wait, findings
//! ```
//!
//! A broker counts a request with a removed version in no metric, and some libraries hide the error. The only sign is
//! a high watermark or a committed offset that no longer moves. A [`Tracker`] receives samples during the whole run.
//! It reports a blocker if traffic ends when a restarted broker takes it over, or if most traffic ends. The end of
//! what may be a burst is only a warning, if the restarted brokers serve most other topics.

mod check;
mod client;
mod history;
mod judge;
mod read;
mod readings;
mod signal;
#[cfg(test)]
mod tests;
mod tracker;

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_plan::Stage;
use kraft_bridge_plan::sequencer::Extent;
use kraft_bridge_protocol::{NodeId, Offset, PartitionId};
use serde::{Deserialize, Serialize};

pub use self::check::{PlanRecording, Recording, begin, check, note_starts, record};
pub(crate) use self::check::{PlannedActivity, SharedTracker};
pub use self::history::History;
pub use self::read::Sampler;
pub use self::tracker::Tracker;

/// The time that a working client may need after a restart: a session timeout of 45 s, and a rebalance.
const RECOVERY_MS: i64 = 60_000;
/// The time from which uninterrupted activity is neither a short job nor a burst.
const ESTABLISHED_MS: i64 = 600_000;

/// An offset that clients move.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Subject {
    /// The high watermarks of a topic, or that of one of its partitions.
    Produce(String, Option<PartitionId>),
    /// The offsets of a group in a topic. They depend on its coordinator.
    Commit(String, String),
    /// The slowest of those offsets. They depend on the topic's leaders.
    Fetch(String, String),
}

/// The inputs of the next [`Sample`].
#[derive(Clone, Debug, Default)]
pub struct SampleRequest {
    /// The stage in which the clients are tested; `None` before the first restart.
    stage: Option<Stage>,
    /// The brokers that run in that stage.
    restarted: BTreeSet<NodeId>,
    /// The groups to read; `None` for all.
    pub groups: Option<BTreeSet<String>>,
}

/// A value, and whether a restarted broker has returned it.
#[derive(Clone, Copy, Debug)]
pub struct Served<T> {
    value: T,
    is_restarted: bool,
}

/// Values by topic and partition.
pub type ByPartition<T> = BTreeMap<String, BTreeMap<PartitionId, T>>;

/// The offsets that could be read at one time.
#[derive(Clone, Debug, Default)]
pub struct Sample {
    /// Milliseconds on a monotonic clock.
    pub time_ms: i64,
    /// The high watermarks.
    pub topics: ByPartition<Served<Offset>>,
    /// The committed offsets of each group.
    pub groups: BTreeMap<String, Served<ByPartition<Offset>>>,
    /// One of the reasons why others could not be read.
    pub problem: Option<String>,
}

impl SampleRequest {
    /// Returns a value from `broker`.
    pub fn served<T>(&self, broker: NodeId, value: T) -> Served<T> {
        Served {
            value,
            is_restarted: self.restarted.contains(&broker),
        }
    }
}

impl Subject {
    /// Returns the name of the topic or the group.
    pub fn name(&self) -> &str {
        let (Subject::Produce(name, _) | Subject::Commit(name, _) | Subject::Fetch(name, _)) = self;
        name
    }

    /// Returns true for a whole topic, and for a group's commits. The others only locate a failure.
    fn is_main(&self) -> bool {
        matches!(self, Subject::Produce(_, None) | Subject::Commit(..))
    }
}
