//! Control records, which the Raft layer writes between data records.
//!
//! The key consists of two 16-bit integers: the version (0) and the type. The value is an unframed flexible
//! message at version 0.
//!
//! Source: KIP-595 (leader change), KIP-630 (snapshot header and footer), KIP-853 (version and voters).

use crate::messages::Message;
use crate::wire::{Reader, WireError};
use crate::{NodeId, Timestamp, Uuid};

crate::messages! {
    /// Marks the start of a leader's epoch.
    LeaderChange (versions 0..=0) {
        /// Always 0.
        version: i16, since 0;
        /// The leader.
        leader_id: NodeId, since 0;
        /// The voters in this epoch.
        voters: Vec<LeaderChangeVoter>, since 0;
        /// Voters that voted for the leader.
        granting_voters: Vec<LeaderChangeVoter>, since 0;
    }

    /// A voter in a leader change record.
    LeaderChangeVoter (versions 0..=0) {
        /// The voter id.
        voter_id: NodeId, since 0;
    }

    /// First record of a snapshot.
    SnapshotHeader (versions 0..=0) {
        /// Always 0.
        version: i16, since 0;
        /// Maximum timestamp of the records that the snapshot covers.
        last_contained_log_timestamp: Timestamp, since 0;
    }

    /// Last record of a snapshot.
    SnapshotFooter (versions 0..=0) {
        /// Always 0.
        version: i16, since 0;
    }

    /// The finalized `kraft.version`: 0 for a static quorum, 1 for a dynamic quorum.
    KRaftVersion (versions 0..=0) {
        /// Always 0.
        version: i16, since 0;
        /// The feature level.
        kraft_version: i16, since 0;
    }

    /// The voter set.
    Voters (versions 0..=0) {
        /// Always 0.
        version: i16, since 0;
        /// The voters.
        voters: Vec<Voter>, since 0;
    }

    /// A voter, identified by its node id and directory id.
    Voter (versions 0..=0) {
        /// Node id.
        voter_id: NodeId, since 0;
        /// The `directory.id` of the voter's metadata log directory.
        voter_directory_id: Uuid, since 0;
        /// The voter's endpoints.
        endpoints: Vec<VoterEndpoint>, since 0;
        /// The `kraft.version` range that the voter supports.
        kraft_version_feature: KRaftVersionRange = KRaftVersionRange { max_supported_version: 1, ..Default::default() }, since 0;
    }

    /// A listener of a voter.
    VoterEndpoint (versions 0..=0) {
        /// Listener name.
        name: String, since 0;
        /// Host.
        host: String, since 0;
        /// Port.
        port: u16, since 0;
    }

    /// A range of supported `kraft.version` levels.
    KRaftVersionRange (versions 0..=0) {
        /// Minimum supported level.
        min_supported_version: i16, since 0;
        /// Maximum supported level.
        max_supported_version: i16, since 0;
    }
}

/// A decoded control record.
#[derive(Clone, Debug, PartialEq, serde::Serialize)]
#[expect(missing_docs, reason = "each variant wraps the message of the same name")]
pub enum ControlRecord {
    LeaderChange(LeaderChange),
    SnapshotHeader(SnapshotHeader),
    SnapshotFooter(SnapshotFooter),
    KRaftVersion(KRaftVersion),
    Voters(Voters),
}

impl ControlRecord {
    /// Encodes the record and returns its key and value.
    pub fn encode(&self) -> (Vec<u8>, Vec<u8>) {
        use crate::wire::Wire;
        let mut value = Vec::new();
        let kind: i16 = match self {
            ControlRecord::LeaderChange(message) => (message.write(&mut value), 2).1,
            ControlRecord::SnapshotHeader(message) => (message.write(&mut value), 3).1,
            ControlRecord::SnapshotFooter(message) => (message.write(&mut value), 4).1,
            ControlRecord::KRaftVersion(message) => (message.write(&mut value), 5).1,
            ControlRecord::Voters(message) => (message.write(&mut value), 6).1,
        };
        let mut key = vec![0, 0];
        key.extend_from_slice(&kind.to_be_bytes());
        (key, value)
    }

    /// Decodes a control record from its key and value.
    ///
    /// # Errors
    ///
    /// Returns [`WireError`] if the metadata log does not use this type or the value is malformed.
    pub fn decode(key: &[u8], value: &[u8]) -> Result<ControlRecord, WireError> {
        use crate::wire::Wire;
        let mut key = Reader::new(key);
        let _version = i16::read(&mut key, "key version")?;
        let kind = i16::read(&mut key, "control record type")?;
        let mut reader = Reader::new(value);
        let record = match kind {
            2 => ControlRecord::LeaderChange(Message::decode(0, &mut reader)?),
            3 => ControlRecord::SnapshotHeader(Message::decode(0, &mut reader)?),
            4 => ControlRecord::SnapshotFooter(Message::decode(0, &mut reader)?),
            5 => ControlRecord::KRaftVersion(Message::decode(0, &mut reader)?),
            6 => ControlRecord::Voters(Message::decode(0, &mut reader)?),
            other => return Err(key.out_of_range("control record type", other)),
        };
        reader.finish()?;
        Ok(record)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use serde_json::Value;

    use super::*;

    fn unhex(text: &str) -> Vec<u8> {
        (0..text.len())
            .step_by(2)
            .map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap())
            .collect()
    }

    /// Loads the fixtures written by Kafka, as (file and name, JSON, key, value).
    fn golden() -> Vec<(String, Value, Vec<u8>, Vec<u8>)> {
        let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../fixtures/records/control");
        let mut golden = Vec::new();
        for entry in fs::read_dir(directory).unwrap() {
            let path = entry.unwrap().path();
            let text = fs::read_to_string(&path).unwrap();
            for block in text.split_once('\n').unwrap().1.split("\n\n") {
                let [name, json, bytes] = block.lines().collect::<Vec<_>>().try_into().unwrap();
                let (key, value) = bytes.split_once(' ').unwrap();
                // The only field name whose capitalization differs from Kafka's.
                let json = serde_json::from_str(&json.replace("kRaft", "kraft")).unwrap();
                let title = format!("{}: {name}", path.display());
                golden.push((title, json, unhex(key), unhex(value)));
            }
        }
        golden
    }

    #[test]
    fn control_records_match_kafka_bytes_and_json() {
        let mut kinds = std::collections::BTreeSet::new();
        for (title, json, key, value) in golden() {
            let record = ControlRecord::decode(&key, &value).expect(&title);
            assert_eq!(record.encode(), (key, value), "{title}");
            let Value::Object(named) = serde_json::to_value(&record).unwrap() else {
                panic!("a record is an object");
            };
            for (kind, data) in named {
                assert_eq!(data, json, "{title}");
                kinds.insert(kind);
            }
        }
        let all = [
            "KRaftVersion",
            "LeaderChange",
            "SnapshotFooter",
            "SnapshotHeader",
            "Voters",
        ];
        assert_eq!(kinds.into_iter().collect::<Vec<_>>(), all);
    }
}
