//! The evidence from all reads so far. It only grows, because a restart resets a broker's metrics.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::metrics::Software;
use super::request_log::Logged;
use super::{FAILURES, Metrics, REMOVED, Sign};

pub(super) const ALTER_CONFIGS: &str = "AlterConfigs";
pub(super) const ZERO_TIMEOUT: &str = "timeout-0";
/// The default of `auto.commit.interval.ms`. A count that is unchanged for less has not stopped rising.
pub(super) const QUIET_MS_MIN: i64 = 5_000;
/// Bounds the clients per subject, because some use a random id for each connection.
const SENDERS_MAX: usize = 100;

/// The facts about clients, by subject: a removed version such as `Fetch-v3`, or another sign of a failure.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Evidence {
    pub(super) brokers: BTreeMap<NodeId, Broker>,
    pub(super) software: BTreeSet<Software>,
    /// True if a client has fetched from `__consumer_offsets`.
    pub(super) has_offsets_reader: bool,
    /// The clients in request logs, by subject.
    pub(super) senders: BTreeMap<String, BTreeSet<String>>,
    /// The libraries that the brokers report, by subject.
    pub(super) libraries: BTreeMap<String, BTreeSet<String>>,
    /// The number of times that a subject has risen again after it had stopped on all brokers.
    returns: BTreeMap<String, u32>,
}

/// The reads of one broker. Times are in milliseconds.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Broker {
    read_at: i64,
    last_uptime: Option<i64>,
    /// True if the last read before the migration restarted the broker had all request versions.
    pub(super) is_checked: bool,
    /// The reason why it had not; `None` if there was no such read.
    pub(super) gap: Option<String>,
    /// The longest uptime in the reads that had all request versions.
    pub(super) uptime: Option<i64>,
    pub(super) has_software: bool,
    pub(super) is_saved: bool,
    pub(super) counters: BTreeMap<String, Counter>,
}

/// The requests of one subject on one broker.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Counter {
    /// The count across restarts.
    pub(super) total: u64,
    /// The broker's own count at the last read.
    last: u64,
    /// The last increase between two reads; 0 if there was none.
    pub(super) increase: u64,
    /// The milliseconds between the first and the last read with this total.
    pub(super) unchanged_for: i64,
}

pub(super) fn version_subject(request: &str, version: i16) -> String {
    format!("{request}-v{version}")
}

/// Returns the subject of a request, or `None` if it is no sign of a failure.
fn subject(request: &str, version: i16) -> Option<String> {
    let row = REMOVED
        .iter()
        .find(|row| row.request.eq_ignore_ascii_case(request) && version < row.lowest);
    row.map(|row| version_subject(row.request, version)).or_else(|| {
        ALTER_CONFIGS
            .eq_ignore_ascii_case(request)
            .then(|| ALTER_CONFIGS.to_owned())
    })
}

impl Evidence {
    /// Adds a read. If the migration has restarted the broker (`is_reset`), the read can show failing clients, but
    /// not their absence.
    pub fn add_metrics(&mut self, id: NodeId, metrics: Metrics, is_reset: bool) {
        let quiet = self.quiet_subjects();
        self.brokers.entry(id).or_default().count(&metrics);
        for subject in quiet.difference(&self.quiet_subjects()) {
            *self.returns.entry(subject.clone()).or_default() += 1;
        }
        let broker = self.brokers.entry(id).or_default();
        if !is_reset {
            broker.is_checked = metrics.has_all_versions();
            broker.is_saved = metrics.is_saved;
            broker.has_software = !metrics.software.is_empty();
            broker.uptime = broker.uptime.max(metrics.uptime.filter(|_| broker.is_checked));
            let gap = "the metrics lack RequestsPerSec with a version label for some or all requests, because of the \
                       exporter's rules or a release before Kafka 2.0";
            broker.gap = (!broker.is_checked).then(|| gap.to_owned());
        }
        self.has_offsets_reader |= metrics.has_offsets_reader;
        self.software.extend(metrics.software);
        for (request, version, library) in metrics.deprecated {
            if let Some(subject) = subject(&request, version) {
                self.libraries.entry(subject).or_default().insert(library);
            }
        }
    }

    fn quiet_subjects(&self) -> BTreeSet<String> {
        let subjects = self
            .brokers
            .values()
            .flat_map(|broker| broker.counters.keys())
            .unique();
        let quiet = subjects.filter(|subject| {
            self.counters(subject)
                .values()
                .all(|it| it.unchanged_for >= QUIET_MS_MIN)
        });
        quiet.cloned().collect()
    }

    /// Returns the key of a subject's finding. It changes when the subject returns, because the operator has accepted
    /// the earlier key in the belief that the client was fixed.
    pub(super) fn key(&self, subject: &str) -> String {
        match self.returns.get(subject) {
            Some(count) => format!("{subject}-again-{count}"),
            None => subject.to_owned(),
        }
    }

    /// Records that a broker was not read, although it still has its counters. Its earlier counts remain.
    pub fn add_gap(&mut self, id: NodeId, reason: String) {
        let broker = self.brokers.entry(id).or_default();
        (broker.is_checked, broker.gap) = (false, Some(reason));
    }

    /// Adds a line of a request log. Returns false if it is not a request.
    pub fn add_log_line(&mut self, line: &str) -> bool {
        let Some(logged) = Logged::decode(line) else {
            return false;
        };
        let has_known_id = FAILURES
            .iter()
            .any(|it| matches!(it.sign, Sign::ClientId(id) if id == logged.client_id));
        let subjects = [
            subject(&logged.request, logged.version),
            logged
                .is_topic_request_without_timeout()
                .then(|| ZERO_TIMEOUT.to_owned()),
            has_known_id.then(|| logged.client_id.clone()),
            logged
                .software
                .as_ref()
                .filter(|it| it.librdkafka().is_some())
                .map(Software::subject),
        ];
        for subject in subjects.into_iter().flatten().filter(|_| !logged.is_internal()) {
            let senders = self.senders.entry(subject).or_default();
            if senders.len() < SENDERS_MAX {
                senders.insert(logged.sender());
            }
        }
        self.software.extend(logged.software);
        true
    }

    /// Returns true if only another read can show whether a broker's removed versions are rising.
    pub fn lacks_trend(&self, id: NodeId) -> bool {
        let mut counters = self
            .brokers
            .get(&id)
            .into_iter()
            .flat_map(|broker| &broker.counters);
        counters.any(|(subject, it)| subject != ALTER_CONFIGS && it.increase == 0 && it.unchanged_for == 0)
    }

    /// Returns true if a read of the broker was attempted.
    pub fn has_broker(&self, id: NodeId) -> bool {
        self.brokers.contains_key(&id)
    }

    /// Names the clients of a subject; `None` if no request log has it.
    pub(super) fn sent_by(&self, subject: &str) -> Option<String> {
        Some(format!(
            "the request log has {}",
            self.senders.get(subject)?.iter().join(", ")
        ))
    }

    /// Returns the counter of each broker that has received a subject.
    pub(super) fn counters(&self, subject: &str) -> BTreeMap<NodeId, &Counter> {
        self.brokers
            .iter()
            .filter_map(|(id, broker)| Some((*id, broker.counters.get(subject)?)))
            .collect()
    }
}

impl Broker {
    fn count(&mut self, metrics: &Metrics) {
        let mut counts = BTreeMap::<String, u64>::new();
        for (request, version, count) in metrics.client_requests() {
            if let Some(subject) = subject(request, version) {
                let highest = counts.entry(subject).or_default();
                *highest = count.max(*highest);
            }
        }
        if metrics.has_all_versions() {
            for subject in self.counters.keys() {
                counts.entry(subject.clone()).or_default();
            }
        }
        let has_restarted = metrics.uptime.is_some() && metrics.uptime < self.last_uptime;
        for (subject, count) in counts {
            let counter = self.counters.entry(subject).or_default();
            let increase = count
                .checked_sub(counter.last)
                .filter(|_| !has_restarted)
                .unwrap_or(count);
            if increase == 0 {
                counter.unchanged_for += metrics.at.saturating_sub(self.read_at).max(0);
            } else if counter.total > 0 || self.is_checked {
                (counter.increase, counter.unchanged_for) = (increase, 0);
            }
            (counter.total, counter.last) = (counter.total.saturating_add(increase), count);
        }
        (self.read_at, self.last_uptime) = (metrics.at, metrics.uptime);
    }
}
