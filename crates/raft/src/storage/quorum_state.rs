//! `quorum-state`: a node's persisted election state, as one line of JSON.
//!
//! Version 0 is used by static quorums and lists the voters. Version 1 is used when the voters are stored in
//! the log (KIP-853). Kafka 3.8 and later fail to start if a key of the version is missing. Apache Kafka
//! reads only the first line, so the line is written twice to detect corruption.
//!
//! Source: `QuorumStateData.json`, Kafka 3.9.

use kraft_bridge_protocol::{Epoch, NodeId, Uuid};
use serde_json::{Value, json};

/// Content of a `quorum-state` file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumState {
    /// The node's current epoch.
    pub leader_epoch: Epoch,
    /// Leader of that epoch, if known.
    pub leader: Option<NodeId>,
    /// Candidate that the node voted for in that epoch.
    pub voted: Option<NodeId>,
    /// File version and the fields specific to it.
    pub format: QuorumStateFormat,
}

/// The two versions of the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum QuorumStateFormat {
    /// Version 0.
    StaticVoters(
        /// Ids of the configured voters; empty if they were not recorded.
        Vec<NodeId>,
    ),
    /// Version 1.
    DynamicVoters {
        /// Directory id of the candidate voted for; zero if there is none.
        voted_directory: Uuid,
    },
}

/// Maximum file size, far above that of any valid file. Larger files are not parsed.
const CONTENT_BYTES_MAX: usize = 16 * 1024;

/// An error from parsing `quorum-state`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum QuorumStateError {
    /// The file exceeds the size limit.
    #[error("file is too large ({0} bytes)")]
    TooLong(usize),
    /// The second line differs from the first.
    #[error("file is corrupt: its two lines differ")]
    LinesDiffer,
    /// The first line is not valid JSON.
    #[error("invalid JSON: {0}")]
    Syntax(String),
    /// A key is missing or its value is not valid.
    #[error("{0} is missing or invalid")]
    Key(&'static str),
    /// The `data_version` is not supported.
    #[error("unsupported data_version {0} (supported: 0, 1)")]
    Version(i64),
}

impl QuorumState {
    /// Parses the content of the file.
    ///
    /// # Errors
    ///
    /// [`QuorumStateError`] if the content is malformed.
    pub fn decode(content: &str) -> Result<QuorumState, QuorumStateError> {
        if content.len() > CONTENT_BYTES_MAX {
            return Err(QuorumStateError::TooLong(content.len()));
        }
        let (line, second_line) = content.split_once('\n').unwrap_or((content, ""));
        if !second_line.is_empty() && second_line.trim_end() != line.trim_end() {
            return Err(QuorumStateError::LinesDiffer);
        }
        let value: Value =
            serde_json::from_str(line).map_err(|error| QuorumStateError::Syntax(error.to_string()))?;
        let format = match value["data_version"].as_i64() {
            Some(0) => QuorumStateFormat::StaticVoters(voters(&value["currentVoters"])?),
            Some(1) => QuorumStateFormat::DynamicVoters {
                voted_directory: value["votedDirectoryId"]
                    .as_str()
                    .and_then(|text| text.parse().ok())
                    .ok_or(QuorumStateError::Key("votedDirectoryId"))?,
            },
            Some(other) => return Err(QuorumStateError::Version(other)),
            None => return Err(QuorumStateError::Key("data_version")),
        };
        Ok(QuorumState {
            leader_epoch: Epoch(int(&value["leaderEpoch"]).ok_or(QuorumStateError::Key("leaderEpoch"))?),
            leader: node(&value["leaderId"]).ok_or(QuorumStateError::Key("leaderId"))?,
            voted: node(&value["votedId"]).ok_or(QuorumStateError::Key("votedId"))?,
            format,
        })
    }

    /// Serializes the state as two identical lines, so that [`QuorumState::decode`] detects corruption that
    /// would lose or change a vote.
    pub fn encode_twice(&self) -> String {
        format!("{}\n", self.encode()).repeat(2)
    }

    /// Serializes the state as Apache Kafka does: one line with no trailing newline.
    pub fn encode(&self) -> String {
        let leader = self.leader.unwrap_or(NodeId(-1));
        let voted = self.voted.unwrap_or(NodeId(-1));
        let epoch = self.leader_epoch;
        match &self.format {
            QuorumStateFormat::StaticVoters(voters) => {
                let voters: Vec<Value> = voters.iter().map(|voter| json!({ "voterId": voter })).collect();
                let voters = Value::from(voters);
                format!(
                    r#"{{"clusterId":"","leaderId":{leader},"leaderEpoch":{epoch},"votedId":{voted},"appliedOffset":0,"currentVoters":{voters},"data_version":0}}"#
                )
            }
            QuorumStateFormat::DynamicVoters { voted_directory } => format!(
                r#"{{"leaderId":{leader},"leaderEpoch":{epoch},"votedId":{voted},"votedDirectoryId":"{voted_directory}","data_version":1}}"#
            ),
        }
    }
}

fn int(value: &Value) -> Option<i32> {
    value.as_i64().and_then(|number| number.try_into().ok())
}

fn node(value: &Value) -> Option<Option<NodeId>> {
    match int(value)? {
        -1 => Some(None),
        id => (id >= 0).then_some(Some(NodeId(id))),
    }
}

fn voters(value: &Value) -> Result<Vec<NodeId>, QuorumStateError> {
    let error = QuorumStateError::Key("currentVoters");
    match value {
        Value::Null => Ok(Vec::new()),
        Value::Array(voters) => {
            let ids = voters.iter().map(|voter| node(&voter["voterId"]).flatten());
            ids.collect::<Option<Vec<_>>>().ok_or(error)
        }
        _ => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn both_versions_match_apache_kafka() {
        for (text, format) in [
            (
                r#"{"clusterId":"","leaderId":-1,"leaderEpoch":1,"votedId":-1,"appliedOffset":0,"currentVoters":[{"voterId":3000}],"data_version":0}"#,
                QuorumStateFormat::StaticVoters(vec![NodeId(3000)]),
            ),
            (
                r#"{"leaderId":-1,"leaderEpoch":1,"votedId":-1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}"#,
                QuorumStateFormat::DynamicVoters {
                    voted_directory: Uuid::ZERO,
                },
            ),
        ] {
            let state = QuorumState {
                leader_epoch: Epoch(1),
                leader: None,
                voted: None,
                format,
            };
            assert_eq!(state.encode(), text);
            assert_eq!(QuorumState::decode(text), Ok(state));
        }
    }

    #[test]
    fn second_line_must_match_first() {
        let state = QuorumState {
            leader_epoch: Epoch(7),
            leader: Some(NodeId(2)),
            voted: None,
            format: QuorumStateFormat::StaticVoters(vec![NodeId(1), NodeId(2)]),
        };
        let twice = state.encode_twice();
        assert_eq!(QuorumState::decode(&twice), Ok(state));
        let other = twice.replacen(":7", ":6", 1);
        assert_eq!(QuorumState::decode(&other), Err(QuorumStateError::LinesDiffer));
    }

    #[test]
    fn error_names_missing_key() {
        let text =
            r#"{"leaderId":-1,"leaderEpoch":1,"votedDirectoryId":"AAAAAAAAAAAAAAAAAAAAAA","data_version":1}"#;
        assert_eq!(QuorumState::decode(text), Err(QuorumStateError::Key("votedId")));
    }

    #[test]
    fn oversized_file_is_rejected() {
        let long = " ".repeat(16 * 1024 + 1);
        assert_eq!(QuorumState::decode(&long), Err(QuorumStateError::TooLong(16_385)));
    }

    proptest! {
        #[test]
        fn decode_never_panics(text in "\\PC{0,100}") {
            let _decoded = QuorumState::decode(&text);
        }
    }
}
