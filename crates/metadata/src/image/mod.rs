//! The metadata image: the state that results from replaying a log.
//!
//! ```text
//! record ─▶ Replay ─▶ MetadataImage ─ records ─▶ snapshot
//!             └─ transactions: records of an open transaction are not visible until it ends
//! ```
//!
//! The log, the parity check and the controller all use this type. The image does not depend on how records
//! are split into batches. Modules have the same names as those in [`crate::records`].
//!
//! Source: KIP-500, and the record schemas.

mod acls;
mod brokers;
mod by_topic_id;
mod configs;
mod error;
mod features;
mod partial;
mod quotas;
mod replay;
mod topics;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

pub use acls::Acls;
pub use brokers::BrokerRegistration;
pub use configs::{Configs, normalize_config_value};
pub use error::ReplayError;
pub use features::{Features, METADATA_VERSION, ROLLBACK_FEATURE, check_feature_level, supported_levels};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::messages::EncodeError;
pub use partial::{ImagePart, PartialImage};
pub use quotas::{ClientQuotas, QuotaEntity};
pub use replay::{OpenTransaction, Replay};
pub use topics::{EligibleLeaders, Partition, Partitions, Reassignment, Topic, Topics};

use crate::records::{
    DelegationTokenRecord, MetadataRecord, ProducerIdsRecord, RegisterControllerRecord, ScramMechanism,
    UserScramCredentialRecord,
};
use crate::release::MetadataVersion;

/// A SCRAM credential, stored as its record.
pub type ScramCredential = UserScramCredentialRecord;

/// A delegation token, stored as its record.
pub type DelegationToken = DelegationTokenRecord;

/// The state of a cluster's metadata at one offset of its log.
///
/// Clones share unchanged data, so cloning is cheap regardless of the cluster's size.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct MetadataImage {
    /// Finalized features and the state of a migration from ZooKeeper.
    pub features: Features,
    /// Registered brokers.
    pub brokers: Arc<BTreeMap<NodeId, BrokerRegistration>>,
    /// Registered controllers (KIP-919).
    pub controllers: Arc<BTreeMap<NodeId, RegisterControllerRecord>>,
    /// Topics with their partitions.
    pub topics: Topics,
    /// Dynamic configs of every resource.
    pub configs: Configs,
    /// Client quotas.
    pub client_quotas: ClientQuotas,
    /// The next producer id; `None` until a block is allocated. The broker that requested the last block is
    /// not stored.
    pub producer_ids: Option<ProducerIdsRecord>,
    /// Access control entries.
    pub acls: Acls,
    /// SCRAM credentials by user name and mechanism.
    pub scram: Arc<BTreeMap<(String, ScramMechanism), ScramCredential>>,
    /// Delegation tokens by token id.
    pub tokens: Arc<BTreeMap<String, DelegationToken>>,
}

impl MetadataImage {
    /// Applies one record. Transaction markers are ignored here; [`Replay`] handles them.
    ///
    /// # Errors
    ///
    /// [`ReplayError`] if the record is inconsistent with the image. The image is then unchanged.
    pub fn replay(&mut self, record: MetadataRecord) -> Result<(), ReplayError> {
        match record {
            MetadataRecord::RegisterBroker(record) => brokers::register(self.brokers_mut(), record),
            MetadataRecord::UnregisterBroker(record) => brokers::unregister(self.brokers_mut(), &record)?,
            MetadataRecord::FenceBroker(record) => {
                brokers::fence(self.brokers_mut(), record.id, record.epoch, true)?
            }
            MetadataRecord::UnfenceBroker(record) => {
                brokers::fence(self.brokers_mut(), record.id, record.epoch, false)?
            }
            MetadataRecord::BrokerRegistrationChange(record) => brokers::change(self.brokers_mut(), record)?,
            MetadataRecord::RegisterController(record) => {
                Arc::make_mut(&mut self.controllers).insert(record.controller_id, record);
            }
            MetadataRecord::UnregisterController(record) => {
                let controller = record.controller_id;
                let removed = Arc::make_mut(&mut self.controllers).remove(&controller);
                removed.ok_or(ReplayError::UnknownController { controller })?;
            }
            MetadataRecord::Topic(record) => self.topics.create(record)?,
            MetadataRecord::Partition(record) => self.topics.set_partition(record)?,
            MetadataRecord::PartitionChange(record) => self.topics.change_partition(record)?,
            MetadataRecord::RemoveTopic(record) => {
                let name = self.topics.remove(record.topic_id)?;
                self.configs.remove_topic(&name);
            }
            MetadataRecord::ClearElr(record) => self.topics.clear_elr(&record.topic_name)?,
            MetadataRecord::Config(record) => self.configs.replay(record),
            MetadataRecord::ClientQuota(record) => self.client_quotas.replay(record)?,
            MetadataRecord::ProducerIds(record) => {
                self.producer_ids = Some(ProducerIdsRecord {
                    next_producer_id: record.next_producer_id,
                    ..Default::default()
                });
            }
            MetadataRecord::AccessControlEntry(record) => self.acls.set(record),
            MetadataRecord::RemoveAccessControlEntry(record) => self.acls.remove(record.id)?,
            MetadataRecord::UserScramCredential(record) => {
                Arc::make_mut(&mut self.scram).insert((record.name.clone(), record.mechanism), record);
            }
            MetadataRecord::RemoveUserScramCredential(record) => {
                Arc::make_mut(&mut self.scram).remove(&(record.name, record.mechanism));
            }
            MetadataRecord::DelegationToken(record) => {
                Arc::make_mut(&mut self.tokens).insert(record.token_id.clone(), record);
            }
            MetadataRecord::RemoveDelegationToken(record) => {
                Arc::make_mut(&mut self.tokens).remove(&record.token_id);
            }
            MetadataRecord::FeatureLevel(record) => self.features.set_level(record),
            MetadataRecord::ZkMigrationState(record) => {
                self.features.migration_state = Some(record.zk_migration_state)
            }
            MetadataRecord::NoOp(_)
            | MetadataRecord::BeginTransaction(_)
            | MetadataRecord::EndTransaction(_)
            | MetadataRecord::AbortTransaction(_) => {}
        }
        Ok(())
    }

    fn brokers_mut(&mut self) -> &mut BTreeMap<NodeId, BrokerRegistration> {
        Arc::make_mut(&mut self.brokers)
    }

    /// Returns the records of a snapshot of this image, in the order that Apache Kafka writes them.
    ///
    /// ```text
    /// features ▸ brokers ▸ controllers ▸ topics (each: topic, its partitions) ▸ configs ▸ quotas ▸ producer ids ▸ ACLs
    /// ▸ SCRAM ▸ tokens
    /// ```
    ///
    /// Records of each type are sorted, so equal images produce identical snapshots.
    pub fn records(&self) -> impl Iterator<Item = MetadataRecord> {
        let brokers = self.brokers.values().cloned().map(MetadataRecord::from);
        let controllers = self.controllers.values().cloned().map(MetadataRecord::from);
        let producer_ids = self.producer_ids.iter().cloned().map(MetadataRecord::from);
        let acls = self.acls.values().cloned().map(MetadataRecord::from);
        let scram = self.scram.values().cloned().map(MetadataRecord::from);
        let tokens = self.tokens.values().cloned().map(MetadataRecord::from);
        self.features
            .records()
            .chain(brokers)
            .chain(controllers)
            .chain(self.topics.records(self.metadata_version()))
            .chain(self.configs.records())
            .chain(self.client_quotas.records())
            .chain(producer_ids)
            .chain(acls)
            .chain(scram)
            .chain(tokens)
    }

    /// Returns the snapshot records, encoded for the image's metadata version.
    ///
    /// An item is an error if its record has a field that this version does not support. Kafka never writes
    /// such a log, and dropping the field would lose metadata.
    pub fn encoded_records(&self) -> impl Iterator<Item = Result<Vec<u8>, EncodeError>> {
        let level = self.metadata_version();
        self.records().map(move |record| level.encode(&record))
    }

    /// Returns the log's metadata version.
    pub fn metadata_version(&self) -> MetadataVersion {
        self.features
            .metadata_version()
            .unwrap_or(MetadataVersion::INITIAL)
    }
}
