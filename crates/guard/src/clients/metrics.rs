//! The request counters, client software and uptime in one read of a broker's metrics.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_protocol::Timestamp;
use serde::{Deserialize, Serialize};

use super::formats::{FormatError, Sample, samples};
use super::{REMOVED, normalized};

/// The patterns of the MBeans that the check uses, each with its attribute.
pub const MBEANS: [(&str, &str); 4] = [
    (
        "kafka.network:type=RequestMetrics,name=*RequestsPerSec,*",
        "Count",
    ),
    (
        "kafka.server:type=socket-server-metrics,clientSoftwareName=*,*",
        "connections",
    ),
    // A pattern, because the MBean is absent until a client fetches. Replication has another one.
    (
        "kafka.server:type=BrokerTopicMetrics,name=BytesOutPerSec,topic=__consumer_offsets,*",
        "Count",
    ),
    ("java.lang:type=Runtime", "Uptime"),
];

/// A client library that has connected to a listener (KIP-511).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Software {
    pub(super) name: String,
    pub(super) version: String,
    pub(super) listener: String,
}

/// One read of a broker's metrics.
#[derive(Debug, Default)]
pub struct Metrics {
    /// True if the source is a file, which lacks all later requests.
    pub is_saved: bool,
    /// The time of the read, in milliseconds since 1970.
    pub(super) at: i64,
    /// The uptime in milliseconds; `None` if the source lacks it.
    pub(super) uptime: Option<i64>,
    /// The counts by normalized request name and version.
    requests: BTreeMap<(String, i16), u64>,
    /// The requests with removed versions that other metrics show to have been received.
    received: BTreeSet<String>,
    pub(super) software: BTreeSet<Software>,
    /// True if a client has fetched from `__consumer_offsets`.
    pub(super) has_offsets_reader: bool,
    /// Request, version and library, from `DeprecatedRequestsPerSec` of Kafka 3.7 and later.
    pub(super) deprecated: Vec<(String, i16, String)>,
}

impl Metrics {
    /// Decodes the output of any supported source, which was read at the time `at`.
    ///
    /// # Errors
    ///
    /// [`FormatError`]. Metrics without request versions are not an error.
    pub fn decode(text: &str, at: Timestamp) -> Result<Metrics, FormatError> {
        let samples = samples(text)?;
        let value = |name| i64::try_from(samples.iter().find(|it| it.name == name)?.value).ok();
        if value("jmxscrapeerror") > Some(0) {
            return Err(FormatError::Scrape);
        }
        // The second choice, because an exporter can be a process of its own.
        let of_process = value("processstarttimeseconds")
            .map(|start| at.0.saturating_sub(start.saturating_mul(1000)).max(0));
        let mut metrics = Metrics {
            at: at.0,
            uptime: value("javalangruntimeuptime").or(of_process),
            ..Metrics::default()
        };
        for sample in &samples {
            metrics.add(sample);
        }
        Ok(metrics)
    }

    fn add(&mut self, sample: &Sample) {
        if sample.label("topic") == Some("__consumer_offsets") && sample.value > 0 {
            let name = sample.label("name").map(normalized).unwrap_or_default();
            self.has_offsets_reader |=
                name == "bytesoutpersec" || sample.name.contains("topicmetricsbytesout");
        }
        if sample.label("error").or(sample.label("version")).is_some() && sample.value > 0 {
            let is_affected = |name: &&str| REMOVED.iter().any(|row| row.request.eq_ignore_ascii_case(name));
            self.received
                .extend(sample.label("request").filter(is_affected).map(normalized));
        }
        let version = sample.label("version").and_then(|it| it.parse().ok());
        let request = sample.label("request").map(normalized).zip(version);
        let software = sample
            .label("clientsoftwarename")
            .zip(sample.label("clientsoftwareversion"));
        match (request, software, sample.label("listener")) {
            (Some(request), None, _) if is_request_count(sample) => {
                let count = self.requests.entry(request).or_default();
                *count = sample.value.max(*count);
            }
            (Some((request, version)), Some((name, release)), _) if name != "unknown" => {
                self.deprecated
                    .push((request, version, format!("{name} {release}")));
            }
            // The gauge remains at 0 after the client has left, and such a client can return.
            (None, Some((name, version)), Some(listener)) => {
                self.software.insert(Software {
                    name: name.into(),
                    version: version.into(),
                    listener: listener.into(),
                });
            }
            _ => {}
        }
    }

    /// Returns false if the requests have no versions, if rules export only a selection, or if the text is cut off.
    pub(super) fn has_all_versions(&self) -> bool {
        let has = |request: &str| self.requests.keys().any(|(name, _)| name == request);
        // Every broker receives one of these two, and selections omit them.
        (has("apiversions") || has("updatemetadata")) && self.received.iter().all(|name| has(name))
    }

    /// Returns the name, version and count of the requests, without the fetches of followers.
    pub(super) fn client_requests(&self) -> impl Iterator<Item = (&str, i16, u64)> {
        self.requests.iter().filter_map(|((name, version), count)| {
            let name = match name.as_str() {
                "fetch"
                    if self
                        .requests
                        .contains_key(&("fetchfollower".to_owned(), *version)) =>
                {
                    return None;
                }
                "fetchconsumer" => "fetch",
                name => name,
            };
            (*count > 0).then_some((name, *version, *count))
        })
    }
}

/// Returns true for the `Count` of `RequestsPerSec`, under the names that published rules give it.
fn is_request_count(sample: &Sample) -> bool {
    let stem = sample.name.trim_end_matches("total").trim_end_matches("count");
    let is_labelled = sample
        .label("name")
        .is_some_and(|name| normalized(name) == "requestspersec");
    is_labelled && stem.ends_with("requestmetrics")
        || stem.trim_end_matches("persec").ends_with("requests") && !stem.contains("deprecated")
}
