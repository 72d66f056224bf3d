//! Preflight: what an operator must know before anything is written.
//!
//! ```text
//! LegacyCluster ─┐                        ┌─▶ findings     the decoder's and one file's per concern
//! Summary ───────┼─▶ Preflight ─ report ──┼─▶ must return  per broker: what it alone holds in sync
//! BrokerFacts ───┘                        └─▶ totals, and what is not carried
//! ```
//!
//! Nothing is read and nothing is decided here that could not be read off the legacy model; `translate` does what
//! these findings say, and `migrate` refuses to begin while one of them is a blocker.

mod acls;
mod brokers;
mod cluster;
mod config_sets;
mod configs;
mod findings;
mod kafka_4;
mod leftovers;
mod lengths;
mod must_return;
mod partitions;
mod quotas;
mod tokens;
mod topics;
mod totals;
mod vendor;

pub use acls::ZOOKEEPER_AUTHORIZERS;
use findings::Findings;
use kraft_bridge_protocol::{NodeId, Secret, Timestamp};
pub use must_return::MustReturn;
pub use totals::{NotCarried, Totals};

use crate::capture::Summary;
use crate::finding::{Finding, Severity};
use crate::legacy::{ConfigMap, LegacyCluster, Topic};
use crate::translate::target::Target;

/// All that preflight looks at.
#[derive(Clone, Copy, Debug)]
pub struct Preflight<'a> {
    /// The cluster, passwords opened.
    pub cluster: &'a LegacyCluster,
    /// How it was read.
    pub summary: &'a Summary,
    /// What is known already: from decoding, and from opening the passwords.
    pub findings: &'a [Finding],
    /// What the migration aims at.
    pub target: &'a Target,
    /// What a broker's configuration file tells, if one was given.
    pub broker: Option<&'a BrokerFacts>,
    /// When the youngest of Kafka's znodes was written: what had expired by then is not carried.
    pub youngest: Timestamp,
}

/// What only a broker's `server.properties` tells.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BrokerFacts {
    /// The file, for findings about it.
    pub file: String,
    /// Every key and value of the file.
    pub configs: Secret<ConfigMap>,
    /// `broker.id`, if the file has one.
    pub broker: Option<NodeId>,
    /// Number of log directories.
    pub log_dirs: usize,
    /// `delete.topic.enable`, if the file sets it.
    pub delete_topic_enable: Option<bool>,
    /// `authorizer.class.name`
    pub authorizer: Option<String>,
    /// Whether there are `super.users`.
    pub super_users: bool,
    /// Where the ACLs are, if elsewhere and not read from there: `host:2181/chroot`.
    pub acls_elsewhere: Option<String>,
    /// Whether there is a `delegation.token.secret.key`.
    pub delegation_tokens: bool,
    /// `inter.broker.protocol.version`
    pub inter_broker_protocol_version: Option<String>,
}

/// What an operator must know.
#[derive(Clone, Debug, PartialEq, serde::Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    /// Every finding, the worst first, then by kind and path.
    pub findings: Vec<Finding>,
    /// Brokers that alone hold partitions in sync, the one with the most partitions first.
    pub must_return: Vec<MustReturn>,
    /// What is in the cluster.
    pub totals: Totals,
    /// What will not be in the new one.
    pub not_carried: NotCarried,
}

/// Findings about a cluster that is to be stopped.
const OF_STOPPING: [&str; 3] = [
    "brokers-running",
    "capture-not-consistent",
    "unclean-leader-election",
];

impl Report {
    /// Turns the blocker about running brokers into a warning: a preflight check is meant to run before they are stopped.
    pub fn before_stopping(mut self) -> Report {
        let running = self
            .findings
            .iter_mut()
            .filter(|finding| finding.code == "brokers-running");
        for finding in running {
            finding.severity = Severity::Warning;
            finding.action = "stop all brokers before you capture the cluster for `migrate`, which rejects this source. If \
                              they are stopped already, the source is out of date"
                .to_owned();
        }
        self
    }

    /// What is left of it for a cluster that is migrated while it runs.
    pub fn without_stopping(mut self) -> Report {
        self.findings
            .retain(|finding| !OF_STOPPING.contains(&finding.code));
        self.must_return.clear();
        self
    }
}

impl Preflight<'_> {
    /// Looks at everything.
    pub fn report(&self) -> Report {
        let mut findings = Findings::new(self.findings);
        cluster::check(self, &mut findings);
        brokers::check(self, &mut findings);
        topics::check(self, &mut findings);
        check_content(self.cluster, self.target, &mut findings);
        acls::check(self, &mut findings);
        tokens::check(self, &mut findings);
        leftovers::check(self, &mut findings);
        vendor::check(self, &mut findings);
        kafka_4::check(self, &mut findings);
        let findings = findings.sorted();
        Report {
            must_return: must_return::must_return(self),
            totals: totals::totals(self),
            not_carried: totals::not_carried(self, &findings),
            findings,
        }
    }

    fn topics(&self) -> impl Iterator<Item = (&str, &Topic)> {
        remaining_topics(self.cluster)
    }
}

/// Topics that live on, by name: all but those pending deletion.
fn remaining_topics(cluster: &LegacyCluster) -> impl Iterator<Item = (&str, &Topic)> {
    let topics = cluster.topics.iter();
    topics
        .filter(|(name, _)| !cluster.pending_deletions.contains(*name))
        .map(|(name, topic)| (name.as_str(), topic))
}

/// What ZooKeeper can hold and KRaft can't, or what would keep brokers in KRaft mode from starting, or from heeding their configs
/// and quotas: whether they run meanwhile or not.
pub fn blockers_in_content(cluster: &LegacyCluster, target: &Target) -> Vec<Finding> {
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
