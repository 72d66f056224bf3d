//! Translates the legacy model to metadata records, in the order of an Apache Kafka snapshot.
//!
//! ```text
//! features ▸ brokers ▸ topics (each: topic, its partitions) ▸ configs ▸ quotas ▸ producer ids ▸ ACLs ▸ SCRAM ▸ tokens
//! ```
//!
//! Everything is sorted, so the output is deterministic. `preflight` reports everything that the translation
//! omits or changes.
//!
//! Source: KIP-866 for the mapping; KIP-966 for eligible leader replicas.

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
use kraft_bridge_metadata::image::ImagePart;
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::Timestamp;
use target::Target;

use crate::legacy::{LegacyCluster, Topic};

/// The translation of one cluster to metadata records.
#[derive(Debug)]
pub struct Translation<'a> {
    cluster: &'a LegacyCluster,
    cluster_id: &'a str,
    target: &'a Target,
    brokers: BrokerActivity,
    /// Tokens that had expired before this time are omitted.
    expired_before: Timestamp,
}

/// Whether the brokers are running during the migration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum BrokerActivity {
    /// Offline migration: the first eligible replica to start becomes the leader.
    Stopped,
    /// Online migration: the current leaders are kept.
    Running,
}

impl<'a> Translation<'a> {
    /// Prepares an offline translation of a cluster that passed `preflight` for this target.
    pub fn new(cluster: &'a LegacyCluster, cluster_id: &'a str, target: &'a Target) -> Translation<'a> {
        Translation {
            cluster,
            cluster_id,
            target,
            brokers: BrokerActivity::Stopped,
            expired_before: Timestamp(0),
        }
    }

    /// Omits tokens that had expired before `time`. For deterministic output, use a time from the source,
    /// such as its last znode write.
    pub fn without_expired(self, time: Timestamp) -> Translation<'a> {
        Translation {
            expired_before: time,
            ..self
        }
    }

    /// Prepares an online translation, which keeps the leaders. The target must support ZooKeeper mode.
    pub fn for_live_cluster(
        cluster: &'a LegacyCluster,
        cluster_id: &'a str,
        target: &'a Target,
    ) -> Translation<'a> {
        Translation {
            brokers: BrokerActivity::Running,
            ..Translation::new(cluster, cluster_id, target)
        }
    }

    /// Returns all records in order. The result is deterministic.
    pub fn records(&self) -> impl Iterator<Item = MetadataRecord> + '_ {
        features::records(self)
            .chain(brokers::records(self))
            .chain(self.content())
    }

    /// Returns the records except feature levels, migration state and broker registrations.
    pub fn content(&self) -> impl Iterator<Item = MetadataRecord> + '_ {
        topics::records(self)
            .chain(configs::records(self))
            .chain(quotas::records(self))
            .chain(producer_ids::records(self))
            .chain(acls::records(self))
            .chain(scram::records(self))
            .chain(tokens::records(self))
    }

    /// Returns the records for one part of an image; empty if ZooKeeper has no data for it.
    pub fn records_for(&self, part: &ImagePart) -> Vec<MetadataRecord> {
        match part {
            ImagePart::Topic(name) => {
                let topic = self.cluster.live_topic(name).into_iter();
                let records = topic.flat_map(|topic| {
                    let configs = configs::for_topic(self, name);
                    topics::for_topic(self, name, topic).chain(configs)
                });
                records.collect()
            }
            ImagePart::BrokerConfigs => configs::for_brokers(self).collect(),
            ImagePart::Quotas => quotas::records(self).collect(),
            ImagePart::ProducerIds => producer_ids::records(self).collect(),
            ImagePart::Acls => acls::records(self).collect(),
            ImagePart::Scram => scram::records(self).collect(),
            ImagePart::Tokens => tokens::records(self).collect(),
        }
    }

    /// Returns the type name and the bytes of each record, encoded at the target's record versions.
    ///
    /// # Panics
    ///
    /// Never: [`Translation::records`] sets only fields that the target's versions support.
    pub fn encoded_records(&self) -> impl Iterator<Item = (&'static str, Vec<u8>)> + '_ {
        let metadata_version = self.target.metadata_version();
        self.records()
            .map(move |record| (record.name(), encode(metadata_version, &record)))
    }

    /// Iterates over the migrated topics in name order.
    pub fn topics(&self) -> impl Iterator<Item = (&'a str, &'a Topic)> + '_ {
        self.cluster.live_topics()
    }
}

/// Encodes a record at the record version for `metadata_version`.
///
/// # Panics
///
/// If the record sets a field that this version does not support. The translation never does.
pub fn encode(metadata_version: MetadataVersion, record: &MetadataRecord) -> Vec<u8> {
    metadata_version
        .encode(record)
        .expect("only fields supported by the metadata version are set")
}

#[cfg(test)]
mod tests;
