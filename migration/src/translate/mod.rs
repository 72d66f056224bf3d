//! Translation: the legacy model becomes metadata records, in the order that a JVM's snapshot has.
//!
//! ```text
//! features ▸ brokers ▸ topics (each: topic, its partitions) ▸ configs ▸ quotas ▸ producer ids ▸ ACLs ▸ SCRAM ▸ tokens
//! ```
//!
//! Everything is sorted, so the same cluster gives the same records. Nothing is decided here that an operator
//! has not read before: what is left out or changed, `preflight` has listed.
//!
//! Source: KIP-866 for what corresponds to what; KIP-966 for eligible leader replicas.

mod acls;
mod brokers;
mod configs;
mod features;
pub mod ids;
mod producer_ids;
pub mod project;
mod quotas;
mod scram;
pub mod target;
mod tokens;
mod topics;

pub use features::levels as feature_levels;
use kraft_bridge_metadata::image::Part;
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::Timestamp;
use target::Target;

use crate::legacy::{LegacyCluster, Topic};

/// A cluster on its way to records.
#[derive(Debug)]
pub struct Translation<'a> {
    cluster: &'a LegacyCluster,
    cluster_id: &'a str,
    target: &'a Target,
    brokers: Brokers,
    /// Tokens that had expired by then are left out.
    expired_before: Timestamp,
}

/// What the brokers do meanwhile.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Brokers {
    /// They have stopped: whoever comes back first leads.
    Stopped,
    /// They go on: who leads goes on leading.
    Running,
}

impl<'a> Translation<'a> {
    /// Prepares the translation of a cluster that passed `preflight` for this target.
    pub fn new(cluster: &'a LegacyCluster, cluster_id: &'a str, target: &'a Target) -> Translation<'a> {
        Translation {
            cluster,
            cluster_id,
            target,
            brokers: Brokers::Stopped,
            expired_before: Timestamp(0),
        }
    }

    /// Leaves out tokens that had expired at this moment. It should be one that the source tells, as that of its youngest
    /// znode, so that the same source gives the same records.
    pub fn without_expired(self, moment: Timestamp) -> Translation<'a> {
        Translation {
            expired_before: moment,
            ..self
        }
    }

    /// The same of a cluster whose brokers go on meanwhile, for a release that knows ZooKeeper mode.
    pub fn of_running(
        cluster: &'a LegacyCluster,
        cluster_id: &'a str,
        target: &'a Target,
    ) -> Translation<'a> {
        Translation {
            brokers: Brokers::Running,
            ..Translation::new(cluster, cluster_id, target)
        }
    }

    /// The records, in order. Each call gives the same ones.
    pub fn records(&self) -> impl Iterator<Item = MetadataRecord> + '_ {
        features::records(self)
            .chain(brokers::records(self))
            .chain(self.content())
    }

    /// The records without those of the log itself and of brokers, which register by themselves.
    pub fn content(&self) -> impl Iterator<Item = MetadataRecord> + '_ {
        topics::records(self)
            .chain(configs::records(self))
            .chain(quotas::records(self))
            .chain(producer_ids::records(self))
            .chain(acls::records(self))
            .chain(scram::records(self))
            .chain(tokens::records(self))
    }

    /// The records of one part of an image; none if ZooKeeper holds nothing of it.
    pub fn of(&self, part: &Part) -> Vec<MetadataRecord> {
        match part {
            Part::Topic(name) => {
                let topic = self.cluster.live_topic(name).into_iter();
                let records = topic.flat_map(|topic| {
                    let configs = configs::of_topic(self, name);
                    topics::of(self, name, topic).chain(configs)
                });
                records.collect()
            }
            Part::BrokerConfigs => configs::of_brokers(self).collect(),
            Part::Quotas => quotas::records(self).collect(),
            Part::ProducerIds => producer_ids::records(self).collect(),
            Part::Acls => acls::records(self).collect(),
            Part::Scram => scram::records(self).collect(),
            Part::Tokens => tokens::records(self).collect(),
        }
    }

    /// The records as a snapshot holds them: encoded at the versions that the target writes.
    ///
    /// # Panics
    ///
    /// Never for records of [`Translation::records`]: they use no field that the target's versions lack.
    pub fn encoded_records(&self) -> impl Iterator<Item = Vec<u8>> + '_ {
        let metadata_version = self.target.metadata_version();
        self.records()
            .map(move |record| encode(metadata_version, &record))
    }

    /// Topics that live on, by name.
    pub fn topics(&self) -> impl Iterator<Item = (&'a str, &'a Topic)> + '_ {
        self.cluster.live_topics()
    }
}

/// A record at the version that a writer of this level uses.
///
/// # Panics
///
/// If a field is set that this version lacks: translation looks at the level before it sets such fields.
pub fn encode(metadata_version: MetadataVersion, record: &MetadataRecord) -> Vec<u8> {
    metadata_version
        .encode(record)
        .expect("fields are set according to the level")
}

#[cfg(test)]
mod tests;
