//! I/O errors that name their file.

use std::io;
use std::path::{Path, PathBuf};

/// An I/O error and its path. Use [`FileError`](crate::atomic_file::FileError) to name the operation too.
#[derive(Debug, thiserror::Error)]
#[error("{}: {source}", path.display())]
pub struct PathError {
    /// The file or directory.
    pub path: PathBuf,
    /// The underlying I/O error.
    pub source: io::Error,
}

impl PathError {
    /// Returns a `map_err` closure that adds the path to an I/O error.
    pub fn at(path: &Path) -> impl Fn(io::Error) -> PathError + Copy {
        move |source| PathError {
            path: path.to_owned(),
            source,
        }
    }
}
