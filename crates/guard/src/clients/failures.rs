//! Findings about the known failures that request versions do not show.

use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::SASL_ENABLED_MECHANISMS;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_plan::Manifest;
use kraft_bridge_plan::check::listener_protocol;
use kraft_bridge_protocol::properties::list_elements;
use kraft_bridge_protocol::text::short_list;

use super::evidence::{ALTER_CONFIGS, ZERO_TIMEOUT};
use super::judge::brokers;
use super::metrics::Software;
use super::{Evidence, FAILURES, Failure, PATH, Sign};

/// Reports the clients that the names of a cluster's topics show.
pub fn topic_findings<'a>(
    release: Release,
    topics: impl Iterator<Item = &'a String> + Clone,
) -> Vec<Finding> {
    let findings = applicable(release).filter_map(|failure| {
        let Sign::TopicPrefix(prefix) = failure.sign else {
            return None;
        };
        let names = short_list(topics.clone().filter(|name| name.starts_with(prefix)));
        (!names.is_empty()).then(|| failure.finding("topics", &format!("the cluster has {names}"), false))
    });
    findings.collect()
}

pub(super) fn findings(manifest: &Manifest, files: &[Properties], evidence: &Evidence) -> Vec<Finding> {
    let mut findings = Vec::new();
    for failure in applicable(manifest.release) {
        let mut report = |subject: &str, in_metrics: Option<String>, is_certain| {
            let facts = Vec::from_iter(in_metrics.into_iter().chain(evidence.sent_by(subject)));
            findings
                .extend((!facts.is_empty()).then(|| failure.finding(subject, &facts.join("; "), is_certain)));
        };
        let before = |fixed| {
            evidence
                .software
                .iter()
                .filter(move |it| it.librdkafka().is_some_and(|it| it < fixed))
        };
        match failure.sign {
            Sign::LibrdkafkaBefore(fixed) => {
                before(fixed).for_each(|it| report(&it.subject(), Some(it.describe()), false))
            }
            Sign::ScramLibrdkafkaBefore(fixed) => {
                for software in before(fixed) {
                    let enabled =
                        Vec::from_iter(files.iter().flat_map(|file| mechanisms(file, &software.listener)));
                    let scram = enabled.iter().filter(|it| it.starts_with("SCRAM-")).count();
                    if scram > 0 {
                        report(
                            &software.subject(),
                            Some(software.describe()),
                            scram == enabled.len(),
                        );
                    }
                }
            }
            Sign::AlterConfigs => {
                let counters = evidence.counters(ALTER_CONFIGS);
                let fact = (!counters.is_empty())
                    .then(|| format!("{} received that request", brokers(counters.into_keys())));
                report(ALTER_CONFIGS, fact, false);
            }
            Sign::ReadsOffsets => {
                let fact = "a client reads __consumer_offsets";
                report(
                    "lag-monitor",
                    evidence.has_offsets_reader.then(|| fact.to_owned()),
                    false,
                );
            }
            Sign::ZeroTimeout => report(ZERO_TIMEOUT, None, !manifest.keeps_controllers),
            Sign::ClientId(id) => report(id, None, false),
            Sign::Sends(_) | Sign::TopicPrefix(_) | Sign::None => {}
        }
    }
    findings
}

fn applicable(release: Release) -> impl Iterator<Item = &'static Failure> {
    FAILURES.iter().filter(move |failure| failure.since <= release)
}

/// Returns the SASL mechanisms that a broker's file enables on a listener.
fn mechanisms(file: &Properties, listener: &str) -> Vec<String> {
    let uses_sasl = listener_protocol(file, listener).starts_with("SASL");
    let own = file.for_listener(listener);
    let enabled = own.get(SASL_ENABLED_MECHANISMS).filter(|_| uses_sasl);
    Vec::from_iter(list_elements(enabled.unwrap_or_default()).map(str::to_owned))
}

impl Failure {
    fn finding(&self, subject: &str, facts: &str, is_certain: bool) -> Finding {
        let (verb, severity) = if is_certain {
            ("will", Severity::Blocker)
        } else {
            ("can", Severity::Warning)
        };
        let alternative = if self.since.is_at_least_4() {
            ", or plan with `--release-version 3.9`"
        } else {
            ""
        };
        let afterwards = if is_certain {
            ". The evidence remains, so accept this blocker once the client is fixed"
        } else {
            ""
        };
        Code::ClientIncompatible
            .at_key(PATH, subject, format!("{} {verb} fail: {facts}", self.client))
            .with_advice(self.symptom, format!("{}{alternative}{afterwards}", self.remedy))
            .with_severity(severity)
    }
}

impl Software {
    /// Returns the release of librdkafka, if the library is based on it.
    pub(super) fn librdkafka(&self) -> Option<KafkaVersion> {
        let is_own =
            ["librdkafka", "confluent-kafka-go", "confluent-kafka-dotnet"].contains(&self.name.as_str());
        let embedded = self.version.split_once("rdkafka-").map(|(_, version)| version);
        let version = embedded.or(is_own.then_some(&self.version))?;
        version.trim_start_matches('v').split('-').next()?.parse().ok()
    }

    pub(super) fn subject(&self) -> String {
        format!("{}/{}-{}", self.listener, self.name, self.version)
    }

    fn describe(&self) -> String {
        format!(
            "{} {} has connected to listener {}",
            self.name, self.version, self.listener
        )
    }
}
