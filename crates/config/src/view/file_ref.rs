//! A file that a configuration names.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Component, Path, PathBuf};

use kraft_bridge_files::PathError;
use kraft_bridge_protocol::Secret;

/// A file that a configuration names, in the [`View`](super::View) of that configuration. `Display` writes the name.
///
/// It is not a path, because the name may be meaningful only on a node:
///
/// ```compile_fail,E0277
/// std::fs::read(kraft_bridge_config::View::default().file("/etc/hostname"));
/// ```
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Display)]
#[display("{}", name.display())]
pub struct FileRef {
    name: PathBuf,
    /// The paths on this host at which it may be, in order of precedence.
    locations: Vec<PathBuf>,
    is_local: bool,
    /// The content, if the configuration has it in place of a name.
    inline: Option<Secret<String>>,
}

impl FileRef {
    pub(super) fn new(locations: Vec<PathBuf>, name: PathBuf, is_local: bool) -> FileRef {
        FileRef {
            name,
            locations,
            is_local,
            inline: None,
        }
    }

    /// Returns a file that has no location, because the configuration has its content.
    pub(crate) fn inline(content: String) -> FileRef {
        FileRef {
            inline: Some(Secret(content)),
            ..FileRef::new(Vec::new(), "[inline]".into(), true)
        }
    }

    /// Returns the path on this host at which the file or its copy is, or would be; `None` if the view has no files.
    pub fn location(&self) -> Option<&Path> {
        // A file that is inaccessible must cause an error, since the next location may have an unrelated one.
        let mut locations = self.locations.iter();
        let existing = locations.find(|path| path.try_exists().unwrap_or(true));
        existing.or(self.locations.first()).map(PathBuf::as_path)
    }

    /// Returns true if the name is a node's, and the file was not copied from there.
    pub fn lacks_copy(&self) -> bool {
        !self.is_local && !self.location().is_some_and(Path::exists)
    }

    /// Opens the file or its copy.
    ///
    /// # Errors
    ///
    /// Fails with the name of the file if it cannot be opened.
    pub fn open(&self) -> Result<File, PathError> {
        let missing = |problem: String| Err(io::Error::new(io::ErrorKind::NotFound, problem));
        let opened = match self.location() {
            Some(path) if self.lacks_copy() => missing(format!(
                "the plan has no copy of this file; if it is on the node, run `kraft-bridge plan --refresh`. If it is \
                 on this host, copy it to {}",
                path.display()
            )),
            Some(path) => File::open(path),
            None => missing("the file belongs to another host".to_owned()),
        };
        opened.map_err(PathError::at(&self.name))
    }

    /// Reads the file or its copy.
    ///
    /// # Errors
    ///
    /// Fails with the name of the file if it cannot be read.
    pub fn read(&self) -> Result<Vec<u8>, PathError> {
        if let Some(Secret(content)) = &self.inline {
            return Ok(content.clone().into_bytes());
        }
        let mut content = Vec::new();
        let read = self.open()?.read_to_end(&mut content);
        read.map(|_| content).map_err(PathError::at(&self.name))
    }

    /// Like [`FileRef::read`], for a file in UTF-8.
    ///
    /// # Errors
    ///
    /// Also fails if the content is not UTF-8.
    pub fn read_text(&self) -> Result<String, PathError> {
        io::read_to_string(&self.read()?[..]).map_err(PathError::at(&self.name))
    }
}

/// Resolves `path` as if `root` were the root directory and the working directory.
pub fn below(root: &Path, path: &Path) -> PathBuf {
    let mut relative = PathBuf::new();
    for component in path.components() {
        match component {
            Component::Normal(name) => relative.push(name),
            Component::ParentDir => _ = relative.pop(),
            _ => {}
        }
    }
    root.join(relative)
}
