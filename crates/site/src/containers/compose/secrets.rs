//! The private directory beside the Compose file.
//!
//! Only its owner can enter it, but the nodes' files inside are readable by all. The engine mounts them directly,
//! so any uid in a container can read them, and kraft-bridge needs no permission to change their owner.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use kraft_bridge_files::atomic_file::{self, FileError, if_exists};
use kraft_bridge_files::handle;

use super::engine::Container;
use super::{CONFIG_MOUNT, PRIVATE_DIRECTORY, Project};
use crate::containers::{Workload, variables};
use crate::files::create_directories;

pub(super) const PROPERTIES: &str = "server.properties";
const ENVIRONMENT: &str = "environment.sh";

impl Project {
    /// Creates the project's private directory if necessary, and returns it.
    pub(super) fn private_directory(&self) -> anyhow::Result<PathBuf> {
        let root = self.directory.join(PRIVATE_DIRECTORY);
        let (directory, ignore) = (root.join(&self.name), root.join(".gitignore"));
        create_directories(&directory)?;
        // A copy of the project may have lost the mode.
        set_mode(&root, 0o700)?;
        fs::write(&ignore, "*\n").map_err(FileError::at(&ignore, "write"))?;
        Ok(directory)
    }

    /// Stores the files of a workload, without changing any that a container may use. Returns their paths relative
    /// to the project's directory, by mount point.
    pub(super) fn store(
        &self,
        service: &str,
        workload: &Workload,
    ) -> anyhow::Result<BTreeMap<PathBuf, PathBuf>> {
        let script = workload.environment_script();
        let mut files = vec![
            (PROPERTIES.to_owned(), &workload.config[..]),
            (ENVIRONMENT.to_owned(), script.as_bytes()),
        ];
        let mut names = Vec::new();
        for (index, (path, content)) in workload.files.iter().enumerate() {
            let name = format!("{index}-{}", path.file_name().unwrap_or_default().display());
            files.push((name.clone(), content.as_slice()));
            names.push((path.clone(), name));
        }
        let directory = store_version(&self.private_directory()?.join("services").join(service), &files)?;
        let directory = directory.strip_prefix(&self.directory)?;
        let mounts = names.into_iter().map(|(path, name)| (path, directory.join(name)));
        Ok(mounts
            .chain([(CONFIG_MOUNT.into(), directory.to_owned())])
            .collect())
    }
}

/// Returns the numbered subdirectory that has these files, and creates it atomically if there is none. A digest as
/// its name would let readers of the Compose file test guesses of a password.
fn store_version(parent: &Path, files: &[(String, &[u8])]) -> anyhow::Result<PathBuf> {
    create_directories(parent)?;
    for directory in (1..u32::MAX).map(|version| parent.join(version.to_string())) {
        if !directory.exists() {
            let draft = tempfile::tempdir_in(parent).map_err(FileError::at(parent, "write"))?;
            for (name, content) in files {
                atomic_file::write_new(&draft.path().join(name), content)?;
                set_mode(&draft.path().join(name), 0o644)?;
            }
            set_mode(draft.path(), 0o755)?;
            atomic_file::sync_directory(draft.path())?;
            // A concurrent check of another program may have taken the number.
            if let Err(error) = atomic_file::rename(draft.path(), &directory)
                && !directory.exists()
            {
                return Err(error.into());
            }
        }
        let mut is_equal = true;
        for (name, content) in files {
            is_equal &= if_exists(fs::read(directory.join(name)))
                .map_err(FileError::at(&directory, "read"))?
                .as_deref()
                == Some(content);
        }
        if is_equal {
            return Ok(directory);
        }
    }
    bail!("{} has too many subdirectories", parent.display())
}

/// Returns the command that runs its arguments with a managed service's variables.
pub(super) fn with_variables() -> [String; 4] {
    [
        "sh",
        "-c",
        &format!(r#". {CONFIG_MOUNT}/{ENVIRONMENT} && exec "$@""#),
        "sh",
    ]
    .map(str::to_owned)
}

/// Returns the names of a managed container's variables, including those that the operator has added to its file.
pub(super) fn variable_names(container: &Container) -> anyhow::Result<Vec<String>> {
    let Some(mount) = container.config_mount() else {
        return Ok(Vec::new());
    };
    let path = Path::new(&mount.source).join(ENVIRONMENT);
    let script = fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(variables::exported(&script))
}

pub(super) fn set_mode(path: &Path, mode: u32) -> Result<(), FileError> {
    handle::open(path)
        .and_then(|file| file.set_permissions(Permissions::from_mode(mode)))
        .map_err(FileError::at(path, "set the mode of"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_versions_are_reused_and_never_changed() {
        let parent = tempfile::tempdir().unwrap();
        let store = |content: &[u8]| store_version(parent.path(), &[("f".to_owned(), content)]).unwrap();
        let first = store(b"a");
        assert_ne!(store(b"b"), first);
        assert_eq!(fs::read(first.join("f")).unwrap(), b"a");
        assert_eq!(store(b"a"), first);
    }

    #[test]
    fn git_stages_nothing_in_the_private_directory() {
        let dir = tempfile::tempdir().unwrap();
        let project = serde_json::json!({
            "engine": {"host": ""}, "name": "a", "directory": dir.path(), "files": [], "envFiles": [],
            "originals": "", "network": {"networks": {}, "options": []}, "zookeepers": {}, "alreadyManaged": [],
        });
        let project: Project = serde_json::from_value(project).unwrap();
        fs::write(project.private_directory().unwrap().join(PROPERTIES), "").unwrap();

        let mut git = std::process::Command::new("sh");
        git.args([
            "-c",
            "unset GIT_DIR GIT_INDEX_FILE; git init --quiet && git add --all --dry-run",
        ]);
        let output = git.current_dir(dir.path()).output().unwrap();

        assert!(output.status.success(), "{output:?}; run `apt-get install git`");
        assert_eq!(output.stdout, b"");
    }
}
