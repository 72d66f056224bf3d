//! `migrate --output DIR`: a directory with a single controller's data and the configuration to start it
//! with.
//!
//! ```text
//! DIR/
//!   controller.properties
//!   data/                    log.dirs
//! ```
//!
//! It is built in the sibling `DIR.kraft-bridge-partial` and then renamed, so it appears atomically.

use std::path::{Path, PathBuf};
use std::{fs, io};

use kraft_bridge_config::{ConfigError, KafkaConfig, Properties};
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::properties::escape;
use kraft_bridge_raft::format::NodeFormat;
use kraft_bridge_raft::storage::atomic_file::{FileError, copy_owner_recursive, rename, sibling, write_new};
use kraft_bridge_raft::storage::private;

use super::config_checks::brokers;
use super::security::access_control_evidence;

/// Node id of the controller, unless a broker has this id or a higher one.
const NODE_ID: i32 = 3000;
const STAGING_SUFFIX: &str = ".kraft-bridge-partial";

/// An output directory under construction.
pub(crate) struct OutputDir {
    target: PathBuf,
    staging: PathBuf,
    text: String,
    finished: bool,
}

impl OutputDir {
    /// Starts building `target`, which must be absent or empty. Removes the remains of an interrupted
    /// attempt.
    ///
    /// # Errors
    ///
    /// [`FileError`] if `target` is not empty or cannot be created.
    pub(crate) fn create(
        target: &Path,
        cluster: &LegacyCluster,
        broker: Option<&ZkBrokerConfig>,
    ) -> Result<OutputDir, FileError> {
        let target = std::path::absolute(target).map_err(FileError::at(target, "resolve"))?;
        let staging = sibling(&target, STAGING_SUFFIX);
        check_target(&target)?;
        match fs::remove_dir_all(&staging) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(FileError::at(&staging, "remove")(error));
            }
            _ => {}
        }
        private::create_directory(&staging)?;
        let text = properties(cluster, broker, &target.join("data"));
        Ok(OutputDir {
            target,
            staging,
            text,
            finished: false,
        })
    }

    /// Returns the controller's configuration.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if the directory's name cannot be written to a properties file.
    pub(crate) fn config(&self) -> Result<KafkaConfig, ConfigError> {
        let path = self.target.join("controller.properties");
        KafkaConfig::decode(Properties::decode(&path, self.text.as_bytes())?)
    }

    /// Redirects the node's directories into the staging directory.
    pub(crate) fn stage(&self, node: &mut NodeFormat) {
        node.metadata_log_dir = self.staged(&node.metadata_log_dir);
        for (path, _) in &mut node.log_dirs {
            *path = self.staged(path);
        }
    }

    fn staged(&self, path: &Path) -> PathBuf {
        match path.strip_prefix(&self.target) {
            Ok(relative) => self.staging.join(relative),
            Err(_) => path.to_owned(),
        }
    }

    /// Writes the configuration and renames the directory into place. Returns the configuration's path.
    ///
    /// # Errors
    ///
    /// [`FileError`] if a file operation fails.
    pub(crate) fn finish(mut self) -> Result<PathBuf, FileError> {
        write_new(&self.staging.join("controller.properties"), self.text.as_bytes())?;
        copy_owner_recursive(&self.staging, &self.target)?;
        rename(&self.staging, &self.target)?;
        self.finished = true;
        Ok(self.target.join("controller.properties"))
    }
}

impl Drop for OutputDir {
    fn drop(&mut self) {
        if !self.finished
            && let Err(error) = fs::remove_dir_all(&self.staging)
        {
            tracing::warn!(path = %self.staging.display(), %error, "Failed to remove the staging directory; the next attempt will remove it");
        }
    }
}

fn check_target(target: &Path) -> Result<(), FileError> {
    if target.to_string_lossy().contains(',') {
        let comma = io::Error::new(
            io::ErrorKind::InvalidFilename,
            "the path contains a comma, which Kafka treats as a separator in log.dirs",
        );
        return Err(FileError::at(target, "write output to")(comma));
    }
    let occupied = match fs::read_dir(target) {
        Ok(mut entries) => entries.next().is_some(),
        Err(error) if error.kind() == io::ErrorKind::NotFound => false,
        Err(error) => return Err(FileError::at(target, "list")(error)),
    };
    if occupied {
        let not_empty = io::Error::new(
            io::ErrorKind::DirectoryNotEmpty,
            "the directory is not empty; choose another",
        );
        return Err(FileError::at(target, "write output to")(not_empty));
    }
    Ok(())
}

fn properties(cluster: &LegacyCluster, broker: Option<&ZkBrokerConfig>, data: &Path) -> String {
    let node = node_id(cluster);
    let mut text = format!(
        "# Generated by kraft-bridge: a single controller, reachable only from this host. For brokers on \
         other hosts,\n# replace localhost with this host's name in both \
         places.\n\
         process.roles=controller\nnode.id={node}\ncontroller.quorum.voters={node}@localhost:9093\n\
         controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://localhost:9093\n\
         listener.security.protocol.map=CONTROLLER:PLAINTEXT\nlog.dirs={}\n",
        escape(&data.to_string_lossy())
    );
    if access_control_evidence(cluster, broker).is_some() {
        text.push_str(
            "# The cluster has an authorizer, and controllers authorize forwarded requests. Before brokers \
             can register, make\n# this listener authenticate them (listener.security.protocol.map, as \
             between brokers), and add their\n# principal to super.users, together with the old cluster's \
             super users.\nauthorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n",
        );
    }
    if !cluster.tokens.is_empty() {
        text.push_str(
            "# The cluster has delegation tokens: set delegation.token.secret.key to the brokers' value.\n",
        );
    }
    text
}

fn node_id(cluster: &LegacyCluster) -> NodeId {
    let highest = brokers(cluster).last().copied();
    NodeId(highest.map_or(NODE_ID, |highest| NODE_ID.max(highest.0.saturating_add(1))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finished_directory_has_a_valid_configuration() {
        let root = tempfile::tempdir().unwrap();
        let target = root.path().join("ü out");
        let generated = OutputDir::create(&target, &LegacyCluster::default(), None).unwrap();
        let config = generated.config().unwrap();
        assert_eq!(config.node_id, NodeId(NODE_ID));
        assert_eq!(config.log_dirs, [target.join("data")]);
        fs::create_dir(generated.staged(&config.log_dirs[0])).unwrap();
        let file = generated.finish().unwrap();
        assert_eq!(KafkaConfig::load(&file).unwrap().log_dirs, config.log_dirs);
        assert!(target.join("data").is_dir());
    }

    #[test]
    fn non_empty_directory_is_rejected() {
        let root = tempfile::tempdir().unwrap();
        fs::write(root.path().join("precious"), "x").unwrap();
        assert!(OutputDir::create(root.path(), &LegacyCluster::default(), None).is_err());
        assert!(root.path().join("precious").exists());
    }

    #[test]
    fn path_with_a_comma_is_rejected() {
        let root = tempfile::tempdir().unwrap();
        assert!(OutputDir::create(&root.path().join("a,b"), &LegacyCluster::default(), None).is_err());
    }
}
