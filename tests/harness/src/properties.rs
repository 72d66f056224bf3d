//! Builder for Java properties files.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::Path;

use anyhow::Context;

/// Keys and values of a properties file. A later value replaces an earlier one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Properties(BTreeMap<String, String>);

impl Properties {
    /// Creates an empty set of properties.
    pub fn new() -> Properties {
        Properties::default()
    }

    /// Sets a key.
    #[must_use]
    pub fn with(mut self, key: impl Into<String>, value: impl Display) -> Properties {
        self.0.insert(key.into(), value.to_string());
        self
    }

    /// Merges `other`, whose values take precedence.
    #[must_use]
    pub fn and(mut self, other: Properties) -> Properties {
        self.0.extend(other.0);
        self
    }

    /// Returns the value of a key.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    /// Returns the contents of the file.
    pub fn text(&self) -> String {
        let entries = self.0.iter();
        entries
            .map(|(key, value)| format!("{key}={}\n", value.replace('\\', "\\\\")))
            .collect()
    }

    /// Writes the file.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn write(&self, path: &Path) -> anyhow::Result<()> {
        std::fs::write(path, self.text()).with_context(|| format!("{}", path.display()))
    }
}
