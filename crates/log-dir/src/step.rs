//! A single atomic, reversible change to one file.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};

/// File content, stored in JSON as text if possible.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, derive_more::Display)]
#[serde(untagged)]
pub enum FileContent {
    /// UTF-8.
    #[display("{}", _0.trim_end().replace('\n', ", "))]
    Text(String),
    /// Binary content.
    #[display("{} characters of base64", base64.len())]
    Bytes {
        /// Standard alphabet, padded.
        base64: String,
    },
}

impl FileContent {
    /// Returns the content as bytes, or `None` if it is invalid base64.
    pub fn bytes(&self) -> Option<Vec<u8>> {
        match self {
            FileContent::Text(text) => Some(text.clone().into_bytes()),
            FileContent::Bytes { base64 } => STANDARD.decode(base64).ok(),
        }
    }
}

impl From<&[u8]> for FileContent {
    fn from(bytes: &[u8]) -> FileContent {
        match std::str::from_utf8(bytes) {
            Ok(text) => FileContent::Text(text.to_owned()),
            Err(_) => FileContent::Bytes {
                base64: STANDARD.encode(bytes),
            },
        }
    }
}

/// A change to one file in a log directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct FileStep {
    /// Path inside the log directory: `meta.properties`, `orders-3/partition.metadata`.
    pub file: String,
    /// The change to make.
    #[serde(flatten)]
    pub change: FileChange,
}

/// An operation on a file or directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "kebab-case", deny_unknown_fields)]
pub enum FileChange {
    /// Writes the file.
    Write {
        /// Previous content; `None` if the file did not exist.
        before: Option<FileContent>,
        /// New content.
        after: FileContent,
    },
    /// Moves the file to the top level of the log directory, under a name that Kafka ignores.
    SetAside {
        /// The new name.
        to: String,
    },
    /// Removes a directory whose files have been moved aside.
    RemoveDirectory,
    /// Renames an empty replica directory so that Kafka deletes it.
    Discard {
        /// The new name, which ends in `-delete`.
        to: String,
    },
    /// Renames a stray directory back to its replica name.
    Restore {
        /// The replica's name.
        to: String,
        /// Its log end offset, which the operator compares between brokers.
        #[serde(rename = "endOffset")]
        end_offset: i64,
    },
}

impl FileStep {
    /// Creates a step that writes a file.
    pub fn write(file: impl Into<String>, before: Option<&[u8]>, after: impl AsRef<[u8]>) -> FileStep {
        FileStep {
            file: file.into(),
            change: FileChange::Write {
                before: before.map(FileContent::from),
                after: FileContent::from(after.as_ref()),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn content_round_trips_through_json(bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
            let json = serde_json::to_string(&FileContent::from(bytes.as_slice())).unwrap();
            let read: FileContent = serde_json::from_str(&json).unwrap();

            prop_assert_eq!(read.bytes(), Some(bytes));
        }
    }
}
