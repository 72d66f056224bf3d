//! A disk that crashes, and snapshots of directories to compare afterwards.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use kraft_bridge_files::atomic_file::{FileError, TEMPORARY_SUFFIX, sibling};

use super::BrokerDirError;
use super::apply::{Access, Disk, FileOps, Fill};

/// Snapshot of a directory tree: files map to their content, directories to `None`.
pub(super) type Tree = BTreeMap<PathBuf, Option<Vec<u8>>>;

/// A disk that fails after a number of operations and leaves the current file half written.
pub(super) struct CrashingDisk(pub(super) usize);

impl CrashingDisk {
    fn tick(&mut self, path: &Path) -> Result<Disk, FileError> {
        let remaining = self.0.checked_sub(1).ok_or_else(|| io::Error::other("killed"));
        self.0 = remaining.map_err(FileError::at(path, "access"))?;
        Ok(Disk)
    }
}

impl FileOps for CrashingDisk {
    fn replace(&mut self, files: &[(PathBuf, Vec<u8>)]) -> Result<(), FileError> {
        for (path, content) in files {
            let temporary = sibling(path, TEMPORARY_SUFFIX);
            fs::write(&temporary, &content[..content.len() / 2]).unwrap();
            self.tick(path)?;
            fs::write(&temporary, content).unwrap();
        }
        for (path, _) in files {
            self.tick(path)?.rename(&sibling(path, TEMPORARY_SUFFIX), path)?;
        }
        Ok(())
    }

    fn rename(&mut self, from: &Path, to: &Path) -> Result<(), FileError> {
        self.tick(from)?.rename(from, to)
    }

    fn remove(&mut self, paths: &[PathBuf]) -> Result<(), FileError> {
        for path in paths {
            self.tick(path)?.remove(std::slice::from_ref(path))?;
        }
        Ok(())
    }

    fn create_directory(&mut self, path: &Path) -> Result<(), FileError> {
        self.tick(path)?.create_directory(path)
    }

    fn remove_directory(&mut self, path: &Path) -> Result<(), FileError> {
        self.tick(path)?.remove_directory(path)
    }

    fn set_access(&mut self, path: &Path, access: Access) -> Result<(), FileError> {
        self.tick(path)?.set_access(path, access)
    }

    fn write_like(&mut self, path: &Path, original: &Path, fill: Fill<'_>) -> Result<(), BrokerDirError> {
        fs::write(path, "partial").unwrap();
        self.tick(path)?.write_like(path, original, fill)
    }
}

/// Reads everything below `root`.
pub(super) fn tree(root: &Path) -> Tree {
    let mut tree = Tree::new();
    read_tree(root, Path::new(""), &mut tree);
    tree
}

fn read_tree(root: &Path, inside: &Path, tree: &mut Tree) {
    for entry in fs::read_dir(root.join(inside)).unwrap() {
        let path = inside.join(entry.unwrap().file_name());
        if root.join(&path).is_dir() {
            tree.insert(path.clone(), None);
            read_tree(root, &path, tree);
        } else {
            tree.insert(path.clone(), Some(fs::read(root.join(&path)).unwrap()));
        }
    }
}
