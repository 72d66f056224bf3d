//! Edits a configuration file in any [`Form`]. Lines that an edit does not concern keep their bytes and their
//! order, and config provider references stay unresolved.

mod syntax;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use kraft_bridge_config::{ConfigError, Properties};
use kraft_bridge_files::PathError;
use kraft_bridge_migration::secrets::shown;
use kraft_bridge_protocol::text::Escaped;

use self::syntax::Syntax;
use crate::Form;

/// A configuration file that is being edited.
#[derive(Clone, derive_more::Debug)]
// Prints only the keys, since values may be secrets.
#[debug("{values:?}")]
pub struct Document {
    syntax: Syntax,
    lines: Vec<Line>,
    /// The comment that precedes the next appended line.
    heading: Option<String>,
    /// The values that were set. An environment file cannot express every key.
    intended: BTreeMap<String, String>,
    /// The configuration that the lines result in, with unresolved references.
    values: Properties,
}

/// A comment, an empty line, or a setting with its continuation lines.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Debug)]
#[debug("Line({:?})", self.name())]
pub struct Line {
    bytes: Vec<u8>,
    setting: Option<Setting>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Setting {
    /// The key or variable, as written.
    name: String,
    /// The Kafka config; `None` for any other variable.
    key: Option<String>,
    value: String,
}

impl Document {
    /// Parses the content of the file at `path`, whose form is detected.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if the content is malformed.
    pub fn parse(path: &Path, content: &[u8]) -> Result<Document, ConfigError> {
        let values = Properties::decode(path, content)?;
        let (syntax, lines) = Syntax::split(content).map_err(|problem| ConfigError::Syntax {
            path: path.to_owned(),
            problem,
        })?;
        Ok(Document {
            lines,
            values,
            ..Document::empty(syntax)
        })
    }

    /// Reads a file without resolving its config providers.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if the file is unreadable or malformed.
    pub fn load(path: &Path) -> Result<Document, ConfigError> {
        Document::parse(path, &fs::read(path).map_err(PathError::at(path))?)
    }

    /// Returns an empty properties file.
    pub(crate) fn properties() -> Document {
        Document::empty(Syntax::PROPERTIES)
    }

    /// Returns an empty file with the same form and style.
    pub(crate) fn blank(&self) -> Document {
        Document::empty(self.syntax)
    }

    fn empty(syntax: Syntax) -> Document {
        Document {
            syntax,
            lines: Vec::new(),
            heading: None,
            intended: BTreeMap::new(),
            values: Properties::default(),
        }
    }

    /// Returns the form of the file.
    pub fn form(&self) -> Form {
        if self.is_environment() {
            Form::Environment
        } else {
            Form::Properties
        }
    }

    /// Returns true for an environment file.
    pub(crate) fn is_environment(&self) -> bool {
        self.syntax.is_environment
    }

    /// Returns the content of the file.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.lines.iter().flat_map(|line| &line.bytes).copied().collect()
    }

    /// Returns the lines of the file.
    pub fn lines(&self) -> &[Line] {
        &self.lines
    }

    /// Returns the configuration, with unresolved references.
    pub fn values(&self) -> &Properties {
        &self.values
    }

    /// Returns the names and values of the variables that are not Kafka configs.
    pub(crate) fn variables(&self) -> impl Iterator<Item = (&str, &str)> {
        let settings = self.lines.iter().filter_map(|line| line.setting.as_ref());
        let variables = settings.filter(|setting| setting.key.is_none());
        variables.map(|setting| (setting.name.as_str(), setting.value.as_str()))
    }

    /// Returns the value of a variable that is not a Kafka config.
    pub(crate) fn variable(&self, name: &str) -> Option<&str> {
        self.variables()
            .filter(|(other, _)| *other == name)
            .last()
            .map(|(_, value)| value)
    }

    /// Returns the line number, the key or variable, and the value of each setting.
    pub(crate) fn assignments(&self) -> Vec<(usize, &str, &str)> {
        let (mut assignments, mut number) = (Vec::new(), 1);
        for line in &self.lines {
            if let Some(Setting { name, key, value }) = &line.setting {
                let name = key.as_ref().filter(|_| !self.is_environment()).unwrap_or(name);
                assignments.push((number, name.as_str(), value.as_str()));
            }
            number += line.bytes.iter().filter(|byte| **byte == b'\n').count();
        }
        assignments
    }

    /// Sets the comment for the lines that are appended next. It is written only if there are any.
    pub(crate) fn heading(&mut self, comment: impl Into<String>) {
        self.heading = Some(comment.into());
    }

    /// Sets a key in the line that determines its value, or in a new line at the end.
    pub(crate) fn set(&mut self, key: &str, value: &str) {
        self.intended.insert(key.to_owned(), value.to_owned());
        if let Some(line) = self.syntax.config(key, value) {
            self.put(|other| other.key() == Some(key), line);
        }
    }

    /// Sets a key unless it has that value, or removes it if `value` is `None`.
    pub(crate) fn assign(&mut self, key: &str, value: Option<&str>) {
        match value {
            _ if self.values.get(key) == value => {}
            Some(value) => self.set(key, value),
            None => self.remove(|other| other == key),
        }
    }

    /// Sets a variable that is not a Kafka config. Only for environment files.
    pub(crate) fn set_variable(&mut self, name: &str, value: &str) {
        let line = self.syntax.setting(name, None, value, value);
        self.put(|other| other.name() == Some(name), line);
    }

    /// Replaces the line of the key `old` with one that sets `key`.
    pub(crate) fn replace(&mut self, old: &str, key: &str, value: &str) {
        if let Some(line) = self.syntax.config(key, value) {
            self.put(|other| other.key() == Some(old) || other.key() == Some(key), line);
        }
        self.intended.remove(old);
        self.intended.insert(key.to_owned(), value.to_owned());
    }

    /// Adds an element to a list whose elements are separated by `separator`.
    pub(crate) fn push(&mut self, key: &str, separator: char, element: &str) {
        let value = match self.values.non_empty(key) {
            Some(list) => format!("{}{separator}{element}", list.trim_end_matches(separator)),
            None => element.to_owned(),
        };
        self.set(key, &value);
    }

    /// Removes the lines of all keys for which `is_removed` returns true.
    pub(crate) fn remove(&mut self, is_removed: impl Fn(&str) -> bool) {
        self.lines.retain(|line| !line.key().is_some_and(&is_removed));
        self.intended.retain(|key, _| !is_removed(key));
        self.decode();
    }

    /// Returns a key that was set but has another value, because no variable can express it.
    pub(crate) fn ineffective_key(&self) -> Option<&str> {
        let mut intended = self.intended.iter();
        let ineffective =
            intended.find(|(key, value)| self.values.get(key).map(str::trim) != Some(value.trim()));
        ineffective.map(|(key, _)| key.as_str())
    }

    /// Replaces the last line for which `is_replaced` returns true and removes the others, or appends the line.
    fn put(&mut self, is_replaced: impl Fn(&Line) -> bool, line: Line) {
        match self.lines.iter().rposition(&is_replaced) {
            Some(last) => {
                let mut rest = self.lines.split_off(last);
                self.lines.retain(|other| !is_replaced(other));
                if rest[0].setting != line.setting {
                    rest[0] = line;
                }
                self.lines.append(&mut rest);
            }
            None => self.append(line),
        }
        self.decode();
    }

    fn append(&mut self, line: Line) {
        if let Some(last) = self.lines.last_mut() {
            self.syntax.terminate(last);
        }
        if let Some(heading) = self.heading.take() {
            if self
                .lines
                .last()
                .is_some_and(|last| !last.bytes.trim_ascii().is_empty())
            {
                self.lines.push(self.syntax.text(""));
            }
            self.lines
                .push(self.syntax.text(&format!("# {}", Escaped(&heading))));
        }
        self.lines.push(line);
    }

    /// Updates the values. If the lines do not decode, [`Document::ineffective_key`] reports the edit.
    fn decode(&mut self) {
        self.values = Properties::decode(self.values.path(), &self.to_bytes()).unwrap_or_default();
    }
}

impl Line {
    /// Returns the Kafka config that the line sets, if any.
    pub fn key(&self) -> Option<&str> {
        self.setting.as_ref()?.key.as_deref()
    }

    fn name(&self) -> Option<&str> {
        Some(&self.setting.as_ref()?.name)
    }

    /// Returns the line for display: without continuations, and without its value if that may be secret.
    pub fn redacted(&self) -> String {
        let text = String::from_utf8_lossy(&self.bytes);
        match (&self.setting, text.split_once('=')) {
            (Some(Setting { name, value, .. }), _) => {
                format!("{name}={}", shown(self.key().unwrap_or(name), value))
            }
            // A setting that is commented out.
            (None, Some((name, _))) => format!("{}=[redacted]", name.trim()),
            (None, None) => text.trim().to_owned(),
        }
    }
}
