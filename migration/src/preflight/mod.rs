//! Preflight: checks a cluster for problems before anything is written.
//!
//! ```text
//! LegacyCluster ──┐                        ┌─▶ findings          from the decoder and from one module per concern
//! CaptureSummary ─┼─▶ Preflight ─ report ──┼─▶ required brokers  the sole in-sync replicas of some partitions
//! BrokerFacts ────┘                        └─▶ totals, and counts of what is not migrated
//! ```
//!
//! The checks do no I/O and depend only on these inputs. `translate` behaves as the findings describe, and
//! `migrate` does not start while any of them is a blocker.

mod acl_hosts;
mod acls;
mod brokers;
mod cluster;
mod config_sets;
mod configs;
mod findings;
mod kafka_4;
mod leftovers;
mod lengths;
mod partitions;
mod quotas;
mod required_brokers;
mod tokens;
mod topics;
mod totals;
mod vendor;

use std::cmp::Reverse;

pub use acls::ZOOKEEPER_AUTHORIZERS;
pub use cluster::missing_cluster_id;
use findings::Findings;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_protocol::{NodeId, Secret, Timestamp};
pub use required_brokers::RequiredBroker;
pub use topics::deletion_markers;
pub use totals::{ClusterTotals, NotMigratedCounts};

use crate::capture::CaptureSummary;
use crate::legacy::{ConfigMap, LegacyCluster, Topic};
use crate::translate::target::Target;

/// The inputs of the preflight checks.
#[derive(Clone, Copy, Debug)]
pub struct Preflight<'a> {
    /// The cluster, with passwords decrypted.
    pub cluster: &'a LegacyCluster,
    /// Summary of the capture.
    pub summary: &'a CaptureSummary,
    /// Findings from decoding the znodes and decrypting the passwords.
    pub findings: &'a [Finding],
    /// The migration target.
    pub target: &'a Target,
    /// Settings from a broker's configuration file, if one was given.
    pub broker: Option<&'a BrokerFacts>,
    /// Time of the latest write to Kafka's znodes. Tokens that had expired by then are not migrated.
    pub last_modified: Timestamp,
}

/// Settings that are only available from a broker's `server.properties`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BrokerFacts {
    /// Path of the file, used in findings.
    pub file: String,
    /// All keys and values in the file.
    pub configs: Secret<ConfigMap>,
    /// `broker.id`, if the file sets it.
    pub broker: Option<NodeId>,
    /// Number of log directories.
    pub log_dirs: usize,
    /// `authorizer.class.name`
    pub authorizer: Option<String>,
    /// True if `super.users` is set.
    pub super_users: bool,
    /// The authorizer's separate ensemble, as `host:2181/chroot`, if it has one that was not read.
    pub unread_acl_store: Option<String>,
    /// True if `delegation.token.secret.key` is set.
    pub delegation_tokens: bool,
}

/// Result of the preflight checks.
#[derive(Clone, Debug, PartialEq, serde::Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PreflightReport {
    /// All findings, most severe first, then by code and path.
    pub findings: Vec<Finding>,
    /// Brokers that are the sole in-sync replica of a partition, most partitions first.
    pub required_brokers: Vec<RequiredBroker>,
    /// Counts of the cluster's metadata.
    pub totals: ClusterTotals,
    /// Counts of the metadata that will not be migrated.
    pub not_migrated: NotMigratedCounts,
}

impl PreflightReport {
    /// Downgrades the running-brokers blocker to a warning, since preflight runs before they are stopped.
    pub fn before_stopping(mut self) -> PreflightReport {
        let running = self
            .findings
            .iter_mut()
            .filter(|finding| finding.code == Code::BrokersRunning);
        for finding in running {
            finding.severity = Severity::Warning;
            finding.fix =
                "stop all brokers before you capture the cluster for `migrate`, which rejects this source. \
                 If they are already stopped, the source is out of date"
                    .into();
        }
        self
    }

    /// Removes the results that do not apply to an online migration, and blocks on what only an offline
    /// migration can handle.
    pub fn for_online_migration(mut self) -> PreflightReport {
        self.findings
            .retain(|finding| !finding.code.info().is_offline_only);
        for finding in &mut self.findings {
            if finding.code == Code::ClusterIdDerived {
                *finding = Code::NoClusterId.summary_at(&finding.path).with_advice(
                    "an online migration requires a cluster id",
                    "upgrade the brokers first, or migrate offline",
                );
            } else if finding.code == Code::TimestampLimitConverted {
                // Dual write would give the new keys to brokers that a rollback can downgrade.
                *finding = Code::TimestampLimitDropped.at(&finding.path, &finding.problem);
            } else if finding.code == Code::MarkedTopicKept {
                *finding = Code::DeletionMarkerIgnored.summary_at(&finding.path).with_advice(
                    "an online migration would delete the topic, although deletion is disabled",
                    "to migrate the topic, delete this marker with zookeeper-shell.sh",
                );
            }
        }
        self.findings.sort_by_key(|finding| Reverse(finding.severity));
        self.required_brokers.clear();
        self
    }
}

impl Preflight<'_> {
    /// Runs all checks.
    pub fn report(&self) -> PreflightReport {
        let summarize = || {
            (
                required_brokers::required_brokers(self),
                totals::not_migrated(self),
            )
        };
        let (findings, (required_brokers, mut not_migrated)) = rayon::join(|| self.check(), summarize);
        let omissions = findings.iter().filter(|finding| finding.code.info().is_omission);
        not_migrated.other = omissions.count();
        PreflightReport {
            findings,
            required_brokers,
            totals: totals::totals(self),
            not_migrated,
        }
    }

    fn check(&self) -> Vec<Finding> {
        let mut findings = Findings::new(self.findings);
        cluster::check(self, &mut findings);
        brokers::check(self, &mut findings);
        topics::check(self, &mut findings);
        check_content(self.cluster, self.target, &mut findings);
        acls::check(self, &mut findings);
        acl_hosts::check(self, &mut findings);
        tokens::check(self, &mut findings);
        leftovers::check(self, &mut findings);
        vendor::check(self, &mut findings);
        kafka_4::check(self, &mut findings);
        findings.sorted()
    }

    fn topics(&self) -> impl Iterator<Item = (&str, &Topic)> {
        remaining_topics(self.cluster)
    }
}

/// Iterates over the topics that are not pending deletion, in name order.
fn remaining_topics(cluster: &LegacyCluster) -> impl Iterator<Item = (&str, &Topic)> {
    let topics = cluster.topics.iter();
    topics
        .filter(|(name, _)| !cluster.is_pending_deletion(name))
        .map(|(name, topic)| (name.as_str(), topic))
}

/// Returns the blockers in the metadata itself, for both online and offline migration: content that KRaft
/// cannot store, or that would stop KRaft brokers from starting or from applying their configs and quotas.
pub fn content_blockers(cluster: &LegacyCluster, target: &Target) -> Vec<Finding> {
    let mut findings = Findings::new(&[]);
    check_content(cluster, target, &mut findings);
    let mut findings = findings.sorted();
    findings.retain(|finding| finding.severity == Severity::Blocker);
    findings
}

/// Returns the findings about broker and controller znodes that are persistent instead of ephemeral.
pub fn persistent_znodes(cluster: &LegacyCluster) -> Vec<Finding> {
    let mut findings = Findings::new(&[]);
    cluster::persistent(cluster, &mut findings);
    findings.sorted()
}

fn check_content(cluster: &LegacyCluster, target: &Target, findings: &mut Findings) {
    topics::reserved_name(cluster, findings);
    partitions::check(cluster, findings);
    configs::check(cluster, target, findings);
    quotas::check(cluster, findings);
    lengths::check(cluster, findings);
}

#[cfg(test)]
mod tests;
