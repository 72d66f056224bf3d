//! The records of the KRaft metadata log.
//!
//! ```text
//! frame version  unsigned varint   1
//! record type    unsigned varint   the key in each table
//! version        unsigned varint   of the body
//! body                             a flexible message
//! ```
//!
//! Each record is declared as a table in the module for its subject; [`MetadataRecord`] lists them all.
//!
//! Source: KIP-500, KIP-746; the schemas in Kafka's `metadata` jar, 3.9 to 4.4.

mod acls;
mod brokers;
mod configs;
mod controllers;
mod features;
mod migration_state;
mod producer_ids;
mod quotas;
mod scram;
mod tokens;
mod topics;
mod transactions;

#[cfg(test)]
mod tests;

use std::ops::RangeInclusive;

pub use acls::*;
pub use brokers::*;
pub use configs::*;
pub use controllers::*;
pub use features::*;
use kraft_bridge_protocol::messages::{EncodeError, Message};
use kraft_bridge_protocol::wire::{Reader, WireError, write_unsigned_varint};
pub use migration_state::*;
pub use producer_ids::*;
pub use quotas::*;
pub use scram::*;
use serde::Serialize;
pub use tokens::*;
pub use topics::*;
pub use transactions::*;

/// Version of the frame around each record.
const FRAME_VERSION: u32 = 1;

macro_rules! records {
    ($($kind:ident($record:ident),)*) => {
        /// Any metadata record.
        #[derive(Clone, Debug, PartialEq, serde::Serialize, derive_more::From)]
        #[serde(tag = "type", content = "data")]
        #[expect(missing_docs, reason = "each variant wraps the record of the same name")]
        pub enum MetadataRecord {
            $( $kind($record), )*
        }

        impl MetadataRecord {
            /// Returns the name of the record's schema.
            pub fn name(&self) -> &'static str {
                match self { $( MetadataRecord::$kind(_) => $record::NAME, )* }
            }

            /// Returns the record type, as written in the frame.
            pub fn key(&self) -> u32 {
                match self { $( MetadataRecord::$kind(_) => $record::KEY, )* }
            }

            /// Returns the name and supported versions of each record type.
            pub fn kinds() -> impl Iterator<Item = (&'static str, RangeInclusive<i16>)> {
                [$( ($record::NAME, $record::VERSIONS), )*].into_iter()
            }

            /// Serializes the record's fields, without its name.
            ///
            /// # Errors
            ///
            /// Any error from `serializer`.
            pub fn serialize_data<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                match self { $( MetadataRecord::$kind(record) => record.serialize(serializer), )* }
            }

            #[cfg(test)]
            fn default_of(key: u32) -> Option<MetadataRecord> {
                match key { $( $record::KEY => Some($record::default().into()), )* _ => None }
            }

            fn encode_body(&self, version: i16, out: &mut Vec<u8>) -> Result<(), EncodeError> {
                match self { $( MetadataRecord::$kind(record) => record.encode(version, out), )* }
            }

            fn decode_body(key: u32, version: i16, reader: &mut Reader<'_>) -> Result<Self, WireError> {
                match key {
                    $( $record::KEY => $record::decode(version, reader).map(MetadataRecord::$kind), )*
                    _ => Err(reader.out_of_range("record type", key)),
                }
            }
        }
    };
}

records! {
    RegisterBroker(RegisterBrokerRecord),
    UnregisterBroker(UnregisterBrokerRecord),
    Topic(TopicRecord),
    Partition(PartitionRecord),
    Config(ConfigRecord),
    PartitionChange(PartitionChangeRecord),
    FenceBroker(FenceBrokerRecord),
    UnfenceBroker(UnfenceBrokerRecord),
    RemoveTopic(RemoveTopicRecord),
    DelegationToken(DelegationTokenRecord),
    UserScramCredential(UserScramCredentialRecord),
    FeatureLevel(FeatureLevelRecord),
    ClientQuota(ClientQuotaRecord),
    ProducerIds(ProducerIdsRecord),
    BrokerRegistrationChange(BrokerRegistrationChangeRecord),
    AccessControlEntry(AccessControlEntryRecord),
    RemoveAccessControlEntry(RemoveAccessControlEntryRecord),
    NoOp(NoOpRecord),
    ZkMigrationState(ZkMigrationStateRecord),
    RemoveUserScramCredential(RemoveUserScramCredentialRecord),
    BeginTransaction(BeginTransactionRecord),
    EndTransaction(EndTransactionRecord),
    AbortTransaction(AbortTransactionRecord),
    RemoveDelegationToken(RemoveDelegationTokenRecord),
    RegisterController(RegisterControllerRecord),
    ClearElr(ClearElrRecord),
    UnregisterController(UnregisterControllerRecord),
}

impl MetadataRecord {
    /// Appends the frame and body, encoded at `version`, to `out`.
    ///
    /// # Errors
    ///
    /// [`EncodeError`] if the version is unknown or does not have a field that is set.
    pub fn encode(&self, version: i16, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        write_unsigned_varint(out, u64::from(FRAME_VERSION));
        write_unsigned_varint(out, u64::from(self.key()));
        write_unsigned_varint(out, u64::from(version.cast_unsigned()));
        self.encode_body(version, out)
    }

    /// Decodes a frame and body. Returns the record and its version.
    ///
    /// # Errors
    ///
    /// [`WireError`] if the type or version is unknown, the body is malformed, or there are trailing bytes.
    pub fn decode(bytes: &[u8]) -> Result<(MetadataRecord, i16), WireError> {
        let mut reader = Reader::new(bytes);
        let key = read_key(&mut reader)?;
        let version = reader.unsigned_varint()?;
        let version = i16::try_from(version).map_err(|_| reader.out_of_range("record version", version))?;
        let record = MetadataRecord::decode_body(key, version, &mut reader)?;
        reader.finish()?;
        Ok((record, version))
    }

    /// Returns the type of an encoded record without decoding its body, or `None` if the frame is malformed.
    pub fn peek_key(bytes: &[u8]) -> Option<u32> {
        read_key(&mut Reader::new(bytes)).ok()
    }
}

/// Reads a frame up to the record type.
fn read_key(reader: &mut Reader<'_>) -> Result<u32, WireError> {
    let frame = reader.unsigned_varint()?;
    if frame != FRAME_VERSION {
        return Err(reader.out_of_range("frame version", frame));
    }
    reader.unsigned_varint()
}
