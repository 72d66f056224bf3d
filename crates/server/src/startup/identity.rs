//! Validates `meta.properties` before anything else in the metadata log directory is touched.

use std::path::Path;

use kraft_bridge_protocol::{NodeId, Uuid};
use kraft_bridge_raft::storage::file_names;
use kraft_bridge_raft::storage::meta_properties::MetaProperties;

use crate::ServeError;

/// The cluster ID and directory ID from `meta.properties`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DirectoryIdentity {
    pub(crate) cluster_id: String,
    pub(super) directory_id: Uuid,
}

impl DirectoryIdentity {
    /// Reads `meta.properties` and checks that it belongs to this node in KRaft mode.
    ///
    /// # Errors
    ///
    /// [`ServeError`] with the file and the fix.
    pub(crate) fn read(dir: &Path, node_id: NodeId) -> Result<DirectoryIdentity, ServeError> {
        let path = dir.join(file_names::META_PROPERTIES);
        let Some(properties) = MetaProperties::read(dir)? else {
            return Err(ServeError::NotFormatted { path });
        };
        check(properties, node_id).map_err(|problem| ServeError::WrongDirectory { path, problem })
    }
}

/// Returns the identity, or the problem with its fix.
fn check(properties: MetaProperties, node_id: NodeId) -> Result<DirectoryIdentity, String> {
    if properties.version != 1 {
        return Err(
            "the directory belongs to a ZooKeeper-mode broker; set metadata.log.dir or log.dirs to a \
             separate directory for the controller"
                .to_owned(),
        );
    }
    let id = properties.node_id.ok_or("node.id is missing")?;
    if id != node_id {
        return Err(format!(
            "the directory belongs to node {id}, but node.id is {node_id}"
        ));
    }
    let cluster_id = properties.cluster_id.ok_or("cluster.id is missing")?;
    let directory_id = properties.directory_id.ok_or(
        "directory.id is missing because Kafka before 3.7 formatted the directory; add a directory.id= \
         line with the output of `kraft-bridge tool random-uuid`",
    )?;
    if directory_id.is_reserved_directory() {
        return Err(format!(
            "directory.id {directory_id} is reserved by Kafka, and Apache Kafka controllers do not start \
             with it; reformat the directory with another ID"
        ));
    }
    Ok(DirectoryIdentity {
        cluster_id,
        directory_id,
    })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn read(content: &str) -> Result<DirectoryIdentity, String> {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join(file_names::META_PROPERTIES), content).unwrap();
        DirectoryIdentity::read(dir.path(), NodeId(3000)).map_err(|error| {
            let path = dir.path().join("");
            error.to_string().replace(&path.display().to_string(), "")
        })
    }

    const FORMATTED: &str = "version=1\ncluster.id=c\nnode.id=3000\ndirectory.id=AAAAAAAAAAUAAAAAAAAABg\n";

    #[test]
    fn ids_are_read_from_formatted_directory() {
        let identity = read(FORMATTED).unwrap();
        assert_eq!(identity.cluster_id, "c");
        assert_eq!(identity.directory_id.to_string(), "AAAAAAAAAAUAAAAAAAAABg");
    }

    #[test]
    fn wrong_or_unformatted_directory_is_rejected() {
        for (from, to, expected) in [
            (
                "version=1",
                "version=0",
                "meta.properties: the directory belongs to a ZooKeeper-mode broker",
            ),
            (
                "node.id=3000",
                "node.id=1",
                "meta.properties: the directory belongs to node 1, but node.id is 3000",
            ),
            ("node.id=3000\n", "", "meta.properties: node.id is missing"),
            ("cluster.id=c\n", "", "meta.properties: cluster.id is missing"),
            (
                "directory.id=AAAAAAAAAAUAAAAAAAAABg\n",
                "",
                "meta.properties: directory.id is missing",
            ),
            (
                "AAAAAAAAAAUAAAAAAAAABg",
                "AAAAAAAAAAAAAAAAAAAAEQ",
                "meta.properties: directory.id AAAAAAAAAAAAAAAAAAAAEQ is reserved by Kafka",
            ),
        ] {
            let error = read(&FORMATTED.replace(from, to)).unwrap_err();
            assert!(error.starts_with(expected), "{error}");
        }
        let empty = tempfile::tempdir().unwrap();
        let error = DirectoryIdentity::read(empty.path(), NodeId(3000)).unwrap_err();
        assert!(
            error.to_string().contains("format the directory first"),
            "{error}"
        );
    }
}
