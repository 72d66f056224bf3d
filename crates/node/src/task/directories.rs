//! Checks of a node's directories before a migration, and their cleanup in a rollback.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_files::atomic_file::{self, FileError, if_exists, list_names, sync_directory};
use kraft_bridge_files::user::{is_writable, nearest_existing};
use kraft_bridge_files::{DirLock, handle, private};
use kraft_bridge_log_dir::revert::marker;
use kraft_bridge_log_dir::{LogDir, ReplicaKind, ReplicaName, aside_name, log_dir_paths, log_dirs};
use kraft_bridge_raft::format::is_ignored_entry;
use kraft_bridge_raft::storage::file_names::{
    ASIDE_PREFIX, BOOTSTRAP_CHECKPOINT, META_PROPERTIES, METADATA_PARTITION,
};
use kraft_bridge_raft::storage::meta_properties::MetaProperties;
use rustix::process::Uid;

/// Returns the scanned log directories.
pub(super) fn scan(config: &KafkaConfig) -> anyhow::Result<Vec<LogDir>> {
    let mut directories = log_dirs(config)?;
    directories.iter_mut().try_for_each(LogDir::scan)?;
    Ok(directories)
}

/// Returns a log directory that is not empty, with the name of one of its entries.
pub(super) fn first_entry(config: &KafkaConfig) -> Result<Option<(PathBuf, String)>, FileError> {
    for path in log_dir_paths(config) {
        let names = if_exists(list_names(&path)).map_err(FileError::at(&path, "list"))?;
        if let Some(name) = names.into_iter().flatten().find(|name| !is_ignored_entry(name)) {
            return Ok(Some((path, name)));
        }
    }
    Ok(None)
}

/// Fails unless a controller's directories are absent or empty.
pub(super) fn require_unused(config: &KafkaConfig) -> anyhow::Result<()> {
    if let Some((path, name)) = first_entry(config)? {
        bail!(
            "{} is not empty (it contains {name}); move it, or plan with another --controller-log-dir. If \
             brokers have run with a metadata log in it, keep it: it is the cluster's metadata",
            path.display()
        );
    }
    Ok(())
}

/// Returns true if a controller's metadata log directory is formatted for it. Fails if a directory belongs to
/// another node or cluster.
pub(super) fn is_formatted(config: &KafkaConfig, cluster_id: &str) -> anyhow::Result<bool> {
    let mut identities = identities(config, cluster_id)?.into_iter();
    Ok(identities.any(|(path, identity)| path == config.metadata_log_dir && identity.version == 1))
}

/// Checks that this process can write or create the node's directories. Returns those in which the files that
/// `user` creates would belong to root.
pub(super) fn check_access(config: &KafkaConfig, user: Uid) -> anyhow::Result<Vec<PathBuf>> {
    let mut owned_by_root = Vec::new();
    for path in log_dir_paths(config) {
        let path = std::path::absolute(path)?;
        let existing = nearest_existing(&path);
        let metadata = fs::metadata(existing).map_err(FileError::at(existing, "stat"))?;
        ensure!(
            is_writable(existing),
            "{} cannot be written, because {} is not a writable directory; create it for Kafka's user, and \
             run the tasks as that user or as root",
            path.display(),
            existing.display()
        );
        // Only root gives its files to the directory's owner. Any other user keeps them, as on a volume that
        // belongs to root and is group-writable.
        if user.is_root() && metadata.uid() == 0 {
            owned_by_root.push(path);
        }
    }
    Ok(owned_by_root)
}

/// Moves the files of a stopped controller into a new subdirectory of each log directory, and returns those.
/// They are kept because only the operator can know that no broker has depended on them.
pub(super) fn set_aside_controller(config: &KafkaConfig, cluster_id: &str) -> anyhow::Result<Vec<PathBuf>> {
    let mut moved = Vec::new();
    for (path, _) in identities(config, cluster_id)? {
        let _lock = lock(&path)?;
        let mut names = (1_u32..).map(|attempt| path.join(format!("{ASIDE_PREFIX}attempt-{attempt}")));
        let aside = names.find(|name| !name.exists()).context("too many attempts")?;
        private::create_directory(&aside)?;
        // meta.properties goes last, so that an interrupted run is repeated.
        for name in [METADATA_PARTITION, BOOTSTRAP_CHECKPOINT, ".lock", META_PROPERTIES] {
            if path.join(name).exists() {
                atomic_file::rename(&path.join(name), &aside.join(name))?;
            }
        }
        sync_directory(&path)?;
        moved.push(aside);
    }
    Ok(moved)
}

/// Removes the metadata log that `migrate` wrote for a combined node. Fails if the node has run with it.
pub(super) fn remove_unused_metadata_log(config: &KafkaConfig, cluster_id: &str) -> anyhow::Result<()> {
    identities(config, cluster_id)?;
    let path = &config.metadata_log_dir;
    let _lock = lock(path)?;
    let mut directory = LogDir {
        path: path.clone(),
        ..LogDir::default()
    };
    directory.scan()?;
    ensure!(
        !directory.metadata_partition.is_some_and(|log| log.has_records),
        "{}: the node has run in KRaft mode, so this log is the cluster's metadata; continue with the migration",
        path.join(METADATA_PARTITION).display()
    );
    let log = path.join(METADATA_PARTITION);
    if_exists(handle::remove_tree(&log)).map_err(FileError::at(&log, "remove"))?;
    sync_directory(path)?;
    let bootstraps = log_dir_paths(config)
        .into_iter()
        .map(|path| path.join(BOOTSTRAP_CHECKPOINT));
    let bootstraps: Vec<PathBuf> = bootstraps.filter(|file| file.exists()).collect();
    Ok(atomic_file::remove_all(&bootstraps)?)
}

/// Makes a stopped broker's directories valid for ZooKeeper mode after an online migration. Its metadata log is
/// only a replica, and Kafka 3.6 and 3.7.0 would not follow another quorum while they have it.
pub(super) fn restore_zookeeper_mode(config: &KafkaConfig, cluster_id: &str) -> anyhow::Result<()> {
    for (path, identity) in identities(config, cluster_id)? {
        let _lock = lock(&path)?;
        if marker::find(&path).is_none() {
            set_aside(&path, METADATA_PARTITION)?;
        }
        if identity.version != 0 {
            let restored = MetaProperties {
                version: 0,
                ..identity
            };
            atomic_file::replace(&path.join(META_PROPERTIES), restored.encode().as_bytes())?;
        }
    }
    Ok(())
}

/// Sets aside the `-stray` directories of a stopped broker, with which releases before 3.6 do not start. Kafka 3.9
/// and 4 leave one for each replica that was deleted or moved while the broker was down.
pub(super) fn set_aside_strays(config: &KafkaConfig, cluster_id: &str) -> anyhow::Result<()> {
    for (path, _) in identities(config, cluster_id)? {
        let _lock = lock(&path)?;
        for name in list_names(&path).map_err(FileError::at(&path, "list"))? {
            if ReplicaName::parse(&name).is_some_and(|replica| replica.kind == ReplicaKind::Stray) {
                set_aside(&path, &name)?;
            }
        }
    }
    Ok(())
}

/// Moves the files of a subdirectory into `log_dir` itself, where Kafka allows no unknown subdirectory.
fn set_aside(log_dir: &Path, subdirectory: &str) -> Result<(), FileError> {
    let path = log_dir.join(subdirectory);
    let names = if_exists(list_names(&path)).map_err(FileError::at(&path, "list"))?;
    for name in names.into_iter().flatten() {
        let file = format!("rollback/{subdirectory}/{name}");
        let aside = aside_name(&file, |name| log_dir.join(name).exists());
        atomic_file::rename(&path.join(name), &log_dir.join(aside))?;
    }
    if_exists(handle::remove_dir(&path)).map_err(FileError::at(&path, "remove"))?;
    sync_directory(log_dir)
}

/// Returns the directories that have a `meta.properties`, with its content. Fails if any of them belongs to
/// another node or cluster.
pub(super) fn identities(
    config: &KafkaConfig,
    cluster_id: &str,
) -> anyhow::Result<Vec<(PathBuf, MetaProperties)>> {
    let mut identities = Vec::new();
    for path in log_dir_paths(config) {
        let file = path.join(META_PROPERTIES);
        let Some(identity) = MetaProperties::read(&path)? else {
            continue;
        };
        // Brokers before Kafka 2.4 do not store the cluster id.
        let is_in_cluster = identity
            .cluster_id
            .as_ref()
            .map_or(config.roles.broker, |id| id == cluster_id);
        ensure!(
            is_in_cluster && identity.node_id == Some(config.node_id),
            "{} does not belong to node {} of cluster {cluster_id}; check log.dirs, and that the task runs on that \
             node's host",
            file.display(),
            config.node_id
        );
        identities.push((path, identity));
    }
    Ok(identities)
}

fn lock(log_dir: &Path) -> anyhow::Result<DirLock> {
    let lock = DirLock::try_acquire(log_dir)?;
    lock.with_context(|| {
        format!(
            "{} is locked by a running process; stop the node first",
            log_dir.display()
        )
    })
}

#[cfg(test)]
mod tests {
    use kraft_bridge_config::Properties;
    use kraft_bridge_protocol::{NodeId, Uuid};

    use super::*;

    /// Returns a formatted directory of node 7 in cluster `c`, and a configuration of `node` that uses it.
    fn formatted(node: i32) -> (tempfile::TempDir, KafkaConfig) {
        let directory = tempfile::tempdir().unwrap();
        let identity = MetaProperties::new(NodeId(7), "c", Uuid::ZERO);
        fs::write(directory.path().join(META_PROPERTIES), identity.encode()).unwrap();
        fs::create_dir(directory.path().join(METADATA_PARTITION)).unwrap();
        let config = controller(node, directory.path());
        (directory, config)
    }

    fn controller(node: i32, log_dir: &Path) -> KafkaConfig {
        let text = format!(
            "process.roles=controller\nnode.id={node}\ncontroller.listener.names=C\nlisteners=C://h:1\n\
             controller.quorum.voters={node}@h:1\nlog.dirs={}",
            log_dir.display()
        );
        let properties = Properties::decode(Path::new("c.properties"), text.as_bytes()).unwrap();
        KafkaConfig::decode(properties).unwrap()
    }

    #[test]
    fn files_in_a_shared_directory_belong_to_root_only_if_root_writes_them() {
        // Like a volume with an `fsGroup`, /tmp belongs to root and is writable for other users.
        let config = controller(7, Path::new("/tmp/kraft-bridge-absent/metadata"));
        assert!(check_access(&config, Uid::from_raw(1001)).unwrap().is_empty());
        assert_eq!(check_access(&config, Uid::ROOT).unwrap(), config.log_dirs);
    }

    #[test]
    fn directory_is_unused_again_after_its_files_are_set_aside() {
        let (_directory, config) = formatted(7);
        assert!(require_unused(&config).is_err());
        let moved = set_aside_controller(&config, "c").unwrap();
        assert!(moved[0].join(METADATA_PARTITION).is_dir());
        require_unused(&config).unwrap();
        assert!(set_aside_controller(&config, "c").unwrap().is_empty());
    }

    #[test]
    fn directory_of_another_node_or_cluster_is_left_alone() {
        for (node, cluster) in [(8, "c"), (7, "other")] {
            let (directory, config) = formatted(node);
            assert!(set_aside_controller(&config, cluster).is_err());
            assert!(restore_zookeeper_mode(&config, cluster).is_err());
            assert!(remove_unused_metadata_log(&config, cluster).is_err());
            assert!(directory.path().join(METADATA_PARTITION).is_dir());
        }
    }

    #[test]
    fn no_directory_changes_if_a_later_one_is_foreign() {
        let ((own, mut config), foreign) = (formatted(7), tempfile::tempdir().unwrap());
        let identity = MetaProperties::new(NodeId(7), "other", Uuid::ZERO);
        fs::write(foreign.path().join(META_PROPERTIES), identity.encode()).unwrap();
        config.log_dirs.push(foreign.path().to_owned());
        assert!(restore_zookeeper_mode(&config, "c").is_err());
        assert!(own.path().join(METADATA_PARTITION).is_dir());
    }

    #[test]
    fn only_strays_are_set_aside_with_their_files() {
        let (directory, config) = formatted(7);
        let (path, stray) = (directory.path(), format!("orders-0.{}-stray", "a".repeat(32)));
        for name in ["orders-0", &stray] {
            fs::create_dir(path.join(name)).unwrap();
            fs::write(path.join(name).join("0.log"), "").unwrap();
        }
        set_aside_strays(&config, "c").unwrap();
        assert!(path.join("orders-0/0.log").is_file() && !path.join(&stray).exists());
        assert!(
            path.join(format!(".kraft-bridge-aside.rollback.{stray}.0.log"))
                .is_file()
        );
    }

    #[test]
    fn broker_directory_is_restored_to_version_0() {
        let (directory, config) = formatted(7);
        fs::write(directory.path().join(METADATA_PARTITION).join("0.log"), "").unwrap();
        restore_zookeeper_mode(&config, "c").unwrap();
        let aside = ".kraft-bridge-aside.rollback.__cluster_metadata-0.0.log";
        assert!(directory.path().join(aside).is_file());
        let identity = fs::read_to_string(directory.path().join(META_PROPERTIES)).unwrap();
        assert!(
            identity.starts_with("version=0\ncluster.id=c\nbroker.id=7\n"),
            "{identity}"
        );
        assert!(!directory.path().join(METADATA_PARTITION).exists());
    }
}
