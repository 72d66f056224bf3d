//! The parity report: the compared metadata, the differences and the verdict.
//!
//! ```text
//! ParityReport
//! ├─ verdict, time, tool
//! ├─ zookeeper, kraft      each source, and the zxid or offset at which it was read
//! ├─ totals                entity and difference counts per kind
//! ├─ differences           differences that require action, most severe first
//! ├─ explained, ignored    differences that a rule explains or the operator ignores
//! ├─ data                  the data check, if it was run
//! ├─ not_compared          data that could not be read or compared
//! └─ notices               anomalies that are not differences
//! ```
//!
//! The output is deterministic for the same inputs and time: lists are sorted and maps are ordered.

use std::collections::BTreeMap;
use std::fmt;

use kraft_bridge_diagnostics::Notice;
use kraft_bridge_protocol::{Epoch, Offset};
use serde::{Deserialize, Serialize};

use super::DataCheck;
use crate::diff::{Difference, Kind, Relation};
use crate::legacy::MigrationZnode;
use crate::znode::Zxid;

/// Version of the report's JSON schema. Incremented for incompatible changes.
pub const SCHEMA_VERSION: u32 = 2;

/// Result of a comparison, ordered from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// ZooKeeper and KRaft are equal, apart from explained and ignored differences.
    Equal,
    /// Some data could not be compared; the rest is equal.
    Inconclusive,
    /// At least one difference requires operator action.
    Different,
}

impl Verdict {
    /// Derives the verdict from the number of unexplained differences and the uncompared data.
    pub(super) fn new(differences: u64, not_compared: &[Notice]) -> Verdict {
        if differences > 0 {
            Verdict::Different
        } else if not_compared.is_empty() {
            Verdict::Equal
        } else {
            Verdict::Inconclusive
        }
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Verdict::Equal => "equal",
            Verdict::Inconclusive => "inconclusive",
            Verdict::Different => "different",
        })
    }
}

/// Description of the ZooKeeper side of a report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ZookeeperSide {
    /// Human-readable description of the source. Never contains a password.
    pub source: String,
    /// `/cluster/id`
    pub cluster_id: Option<String>,
    /// All transactions up to and including this one were read.
    pub first_zxid: Zxid,
    /// No transaction after this one was read.
    pub last_zxid: Zxid,
    /// Number of znodes read.
    pub znodes: u64,
    /// Time of the latest znode write, RFC 3339; `None` if there are no znodes.
    pub last_modified: Option<String>,
    /// `/migration`, if an online migration was started by Apache Kafka or kraft-bridge.
    pub migration: Option<MigrationZnode>,
    /// Hexadecimal SHA-256 of all compared metadata except secrets. See [`super::digest`].
    pub digest: String,
}

/// Nodes that have run on a metadata log, as far as the log shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum KraftProgress {
    /// No node has registered, and the log was read from files.
    #[default]
    NotStarted,
    /// Controllers have run, and no broker has registered.
    ControllersStarted,
    /// At least one broker has registered.
    BrokersStarted,
}

/// Description of the KRaft side of a report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct KraftSide {
    /// Human-readable description of the log's source. Never contains a password.
    pub target: String,
    /// Cluster id, if the target provides one.
    pub cluster_id: Option<String>,
    /// Exclusive end offset of the records read; the high watermark for a live quorum.
    pub end_offset: Offset,
    /// Epoch of the last record.
    pub epoch: Epoch,
    /// Number of records read, including those in a snapshot.
    pub records: u64,
    /// Level of `metadata.version`, by name.
    pub metadata_version: Option<String>,
    /// ZooKeeper migration state recorded in the log; `None` if there is no such record.
    pub migration_state: Option<String>,
    /// Nodes that have run on this log.
    #[serde(default)]
    pub progress: KraftProgress,
    /// Hexadecimal SHA-256 of all compared metadata except secrets. See [`super::digest`].
    pub digest: String,
}

/// Entity and difference counts for one kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Totals {
    /// Number of entities in ZooKeeper; for decisions, the number of requests evaluated.
    pub zookeeper: u64,
    /// Number of entities in KRaft; for decisions, the number of requests evaluated.
    pub kraft: u64,
    /// Unexplained entities that exist only in ZooKeeper.
    pub missing_in_kraft: u64,
    /// Unexplained entities that exist only in KRaft.
    pub only_in_kraft: u64,
    /// Unexplained fields whose values differ.
    pub different: u64,
    /// Differences that a rule explains.
    pub explained: u64,
    /// Differences that match the ignore file.
    pub ignored: u64,
}

impl Totals {
    /// Returns the number of differences that require operator action.
    pub fn unexplained(&self) -> u64 {
        self.missing_in_kraft + self.only_in_kraft + self.different
    }
}

/// A rule's text and the number of differences it explains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RuleUse {
    /// Explanation of the rule.
    pub text: String,
    /// Number of differences explained. If there are very many, `explained` lists only the first ones.
    pub differences: u64,
}

/// Statistics on re-reading differences to confirm them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Settling {
    /// Number of re-read rounds; 0 if both sides are static.
    pub rounds: u32,
    /// Number of transient differences that disappeared on a re-read.
    pub settled: u64,
}

/// A complete parity report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ParityReport {
    /// [`SCHEMA_VERSION`] of the tool that wrote it.
    pub schema_version: u32,
    /// Version of the tool that wrote it.
    pub tool_version: String,
    /// Time at which the comparison ended, RFC 3339.
    pub time: String,
    /// Overall result.
    pub verdict: Verdict,
    /// The relation between the KRaft and ZooKeeper states.
    pub relation: Relation,
    /// The ZooKeeper side.
    pub zookeeper: ZookeeperSide,
    /// The KRaft side.
    pub kraft: KraftSide,
    /// Counts for each compared kind.
    pub totals: BTreeMap<Kind, Totals>,
    /// Kinds that were excluded with `--only`.
    pub excluded: Vec<Kind>,
    /// Differences that require operator action, most severe first.
    pub differences: Vec<Difference>,
    /// Differences that a rule explains.
    pub explained: Vec<Difference>,
    /// Differences that match the ignore file.
    pub ignored: Vec<Difference>,
    /// The rules that explain at least one difference, by name.
    pub rules: BTreeMap<String, RuleUse>,
    /// Result of the data check; `None` if messages were not checked.
    #[serde(default)]
    pub data: Option<DataCheck>,
    /// Items that could not be compared, with the reasons.
    pub not_compared: Vec<Notice>,
    /// Anomalies that are not differences.
    pub notices: Vec<Notice>,
    /// Statistics on transient differences.
    pub settling: Settling,
}

impl ParityReport {
    /// Adds the result of a data check with its gaps and notices, and updates the verdict.
    pub fn add_data_check(&mut self, data: DataCheck, gaps: Vec<Notice>, notices: Vec<Notice>) {
        self.verdict = self.verdict.max(Verdict::new(data.problems.len() as u64, &gaps));
        self.not_compared.extend(gaps);
        self.notices.splice(0..0, notices);
        self.data = Some(data);
    }
}
