//! `PLAN/rehearsal`, the private directory of a rehearsal. `work` has configurations and data, `logs` has Kafka's
//! output.

use std::fmt;
use std::fs::{self, DirBuilder, File, TryLockError};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use kraft_bridge_files::atomic_file::if_exists;
use kraft_bridge_protocol::NodeId;

/// The locked directory. Dropping it removes it.
pub(super) struct Scratch {
    path: PathBuf,
    is_finished: bool,
    _lock: File,
}

impl Scratch {
    /// Creates the directory, and removes what an earlier rehearsal left in it.
    ///
    /// # Errors
    ///
    /// Fails if it cannot be written, or another rehearsal uses it.
    pub(super) fn create(plan: &Path) -> anyhow::Result<Scratch> {
        let path = plan.join("rehearsal");
        let context = || format!("cannot create {}", path.display());
        let create = |path: &Path| DirBuilder::new().recursive(true).mode(0o700).create(path);
        let lock = create(&path)
            .and_then(|()| File::open(&path))
            .with_context(context)?;
        match lock.try_lock() {
            Err(TryLockError::WouldBlock) => {
                bail!(
                    "another rehearsal is using {}; wait until it ends",
                    path.display()
                )
            }
            result => result.with_context(context)?,
        }
        for directory in [path.join("work"), path.join("logs")] {
            if_exists(fs::remove_dir_all(&directory))
                .and_then(|_| create(&directory))
                .with_context(context)?;
        }
        Ok(Scratch {
            path,
            is_finished: false,
            _lock: lock,
        })
    }

    /// Returns the directory for everything but the logs.
    pub(super) fn work(&self) -> PathBuf {
        self.path.join("work")
    }

    /// Writes a file in [`Scratch::work`], and returns its path.
    pub(super) fn write(&self, name: impl AsRef<Path>, content: impl AsRef<[u8]>) -> anyhow::Result<PathBuf> {
        let path = self.work().join(name);
        fs::write(&path, content).with_context(|| format!("cannot write {}", path.display()))?;
        Ok(path)
    }

    /// Returns the path of a node's rewritten configuration file.
    pub(super) fn config(&self, node: NodeId) -> PathBuf {
        self.work().join(format!("{node}.properties"))
    }

    /// Returns the path of the output of a node or another program.
    pub(super) fn log(&self, name: impl fmt::Display) -> PathBuf {
        self.path.join(format!("logs/{name}.log"))
    }

    /// Removes the directory, except for the logs if `keep_logs`. Returns the directory of the kept logs.
    ///
    /// # Errors
    ///
    /// Fails if it cannot be removed.
    pub(super) fn finish(mut self, keep_logs: bool) -> anyhow::Result<Option<PathBuf>> {
        self.is_finished = true;
        let removed = if keep_logs { self.work() } else { self.path.clone() };
        if_exists(fs::remove_dir_all(&removed))
            .with_context(|| format!("cannot remove {}", removed.display()))?;
        Ok(keep_logs.then(|| self.path.join("logs")))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        if !self.is_finished
            && let Err(error) = if_exists(fs::remove_dir_all(&self.path))
        {
            tracing::warn!(path = %self.path.display(), %error, "Failed to remove the rehearsal's directory");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directory_is_exclusive_and_only_logs_are_kept() {
        let plan = tempfile::tempdir().unwrap();
        let scratch = Scratch::create(plan.path()).unwrap();
        let error = Scratch::create(plan.path()).err().unwrap().to_string();
        assert!(error.starts_with("another rehearsal"), "{error}");

        let (config, log) = (scratch.config(NodeId(1)), scratch.log(NodeId(1)));
        fs::write(&config, "").unwrap();
        fs::write(&log, "").unwrap();
        assert_eq!(scratch.finish(true).unwrap().as_deref(), log.parent());
        assert!(log.exists() && !config.exists());
    }

    #[test]
    fn dropped_directory_is_removed() {
        let plan = tempfile::tempdir().unwrap();
        drop(Scratch::create(plan.path()).unwrap());
        assert_eq!(fs::read_dir(plan.path()).unwrap().count(), 0);
    }
}
