//! `meta.properties`: the node and cluster that a log directory belongs to.
//!
//! | | version 0 (ZooKeeper mode) | version 1 (KRaft mode) |
//! |---|---|---|
//! | node | `broker.id` | `node.id` |
//! | cluster | `cluster.id`, optional | `cluster.id` |
//! | directory | `directory.id`, optional | `directory.id`, optional |
//!
//! Source: KIP-631, KIP-858.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};

use kraft_bridge_files::atomic_file::{FileError, if_exists};
use kraft_bridge_protocol::properties::{PropertiesError, escape};
use kraft_bridge_protocol::{NodeId, Uuid, properties};

use super::file_names::META_PROPERTIES;

/// Content of a `meta.properties` file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetaProperties {
    /// 0 or 1; a file without the key is version 0.
    pub version: i32,
    /// Node that the directory belongs to.
    pub node_id: Option<NodeId>,
    /// Cluster id, opaque text.
    pub cluster_id: Option<String>,
    /// Id of the directory.
    pub directory_id: Option<Uuid>,
}

/// Maximum file size, far above that of any valid file. Larger files are not parsed.
const CONTENT_BYTES_MAX: usize = 8 * 1024;

/// An error from parsing `meta.properties`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MetaPropertiesError {
    /// The content is not a Java properties file.
    #[error(transparent)]
    Syntax(#[from] PropertiesError),
    /// The file exceeds the size limit.
    #[error("file is too large ({0} bytes)")]
    TooLong(usize),
    /// A key has an invalid value.
    #[error("{key}={value:?} is not valid")]
    Value {
        /// The key.
        key: &'static str,
        /// Its value.
        value: String,
    },
}

/// An error from reading a directory's `meta.properties`.
#[derive(Debug, thiserror::Error)]
pub enum ReadIdentityError {
    /// The file cannot be read.
    #[error(transparent)]
    File(#[from] FileError),
    /// The file at this path is malformed.
    #[error("{0}: {1}")]
    Invalid(PathBuf, #[source] MetaPropertiesError),
}

impl MetaProperties {
    /// Creates the identity of a log directory in KRaft mode (version 1).
    pub fn new(node_id: NodeId, cluster_id: &str, directory_id: Uuid) -> MetaProperties {
        MetaProperties {
            version: 1,
            node_id: Some(node_id),
            cluster_id: Some(cluster_id.to_owned()),
            directory_id: Some(directory_id),
        }
    }

    /// Reads the file in `directory`; `None` if there is none.
    ///
    /// # Errors
    ///
    /// [`ReadIdentityError`] if it is unreadable or malformed.
    pub fn read(directory: &Path) -> Result<Option<MetaProperties>, ReadIdentityError> {
        let path = directory.join(META_PROPERTIES);
        let content = if_exists(fs::read(&path)).map_err(FileError::at(&path, "read"))?;
        let identity = content.as_deref().map(MetaProperties::decode).transpose();
        identity.map_err(|error| ReadIdentityError::Invalid(path, error))
    }

    /// Parses the content of the file.
    ///
    /// # Errors
    ///
    /// [`MetaPropertiesError`] if it is not a properties file or a value is invalid.
    pub fn decode(content: &[u8]) -> Result<MetaProperties, MetaPropertiesError> {
        if content.len() > CONTENT_BYTES_MAX {
            return Err(MetaPropertiesError::TooLong(content.len()));
        }
        let properties = properties::decode(content)?;
        let version = parse(&properties, "version")?.unwrap_or(0);
        let node_key = if version == 0 { "broker.id" } else { "node.id" };
        Ok(MetaProperties {
            version,
            node_id: parse(&properties, node_key)?,
            cluster_id: properties.get("cluster.id").cloned(),
            directory_id: parse(&properties, "directory.id")?,
        })
    }

    /// Serializes the properties. Omits Java's date comment, so the output is deterministic.
    pub fn encode(&self) -> String {
        let mut text = String::new();
        let mut line = |key: &str, value: &dyn std::fmt::Display| {
            writeln!(text, "{key}={}", escape(&value.to_string())).expect("writing to a String cannot fail");
        };
        line("version", &self.version);
        if let Some(cluster_id) = &self.cluster_id {
            line("cluster.id", cluster_id);
        }
        if let Some(node_id) = self.node_id {
            line(if self.version == 0 { "broker.id" } else { "node.id" }, &node_id);
        }
        if let Some(directory_id) = self.directory_id {
            line("directory.id", &directory_id);
        }
        text
    }
}

fn parse<T: std::str::FromStr>(
    properties: &BTreeMap<String, String>,
    key: &'static str,
) -> Result<Option<T>, MetaPropertiesError> {
    let Some(value) = properties.get(key) else {
        return Ok(None);
    };
    let invalid = || MetaPropertiesError::Value {
        key,
        value: value.clone(),
    };
    value.trim().parse().map(Some).map_err(|_| invalid())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn zk_mode_file_is_version_0_with_broker_id() {
        let decoded =
            MetaProperties::decode(b"#\n#Mon Jan 01\ncluster.id=abc\nversion=0\nbroker.id=4\n").unwrap();
        assert_eq!(
            (decoded.version, decoded.node_id, decoded.directory_id),
            (0, Some(NodeId(4)), None)
        );
    }

    #[test]
    fn file_with_only_broker_id_is_accepted() {
        let decoded = MetaProperties::decode(b"broker.id=4\n").unwrap();
        assert_eq!(
            (decoded.version, decoded.node_id, decoded.cluster_id),
            (0, Some(NodeId(4)), None)
        );
    }

    #[test]
    fn non_numeric_node_id_is_rejected() {
        let error = MetaProperties::decode(b"version=1\nnode.id=x\n").unwrap_err();
        assert_eq!(error.to_string(), "node.id=\"x\" is not valid");
    }

    #[test]
    fn oversized_file_is_rejected() {
        let long = vec![b'#'; 8 * 1024 + 1];
        assert_eq!(
            MetaProperties::decode(&long),
            Err(MetaPropertiesError::TooLong(8_193))
        );
    }

    proptest! {
        #[test]
        fn encode_decode_round_trips(
            version in 0..2, node in 0..i32::MAX, cluster_id in "[ -~é日\\t]{1,30}", directory: u128
        ) {
            prop_assume!(cluster_id.trim() == cluster_id);
            let written = MetaProperties {
                version,
                node_id: Some(NodeId(node)),
                cluster_id: Some(cluster_id),
                directory_id: Some(Uuid::from_u128(directory)),
            };
            prop_assert_eq!(MetaProperties::decode(written.encode().as_bytes()), Ok(written));
        }

        #[test]
        fn decode_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _decoded = MetaProperties::decode(&bytes);
        }
    }
}
