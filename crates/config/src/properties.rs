//! Java properties files as Kafka reads them: ISO-8859-1 with `\u` escapes, and the last value of a key wins.

use std::collections::BTreeMap;
use std::fs;
use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

use kraft_bridge_files::PathError;
use kraft_bridge_protocol::properties;
use kraft_bridge_protocol::properties::PropertiesError;

use crate::keys::{CONFIG_PROVIDERS, listener_prefix};
use crate::{ConfigError, FileRef, SaslMechanism, View, environment, providers};

/// The start of the error message for a value for which [`Properties::is_unresolved`] is true.
const UNRESOLVED_REFERENCE: &str = "kraft-bridge cannot resolve this config provider reference";

/// Trims like Java's `String.trim`, which removes fewer characters than [`str::trim`].
fn trimmed(value: &str) -> &str {
    value.trim_matches(|char| char <= ' ')
}

/// The keys and values of one file.
#[derive(Clone, Default)]
pub struct Properties {
    path: PathBuf,
    values: BTreeMap<String, String>,
    /// Prefix of the keys that override unprefixed ones, or empty.
    prefix: String,
    /// Prefix of the keys that override those with `prefix`, or `None`.
    mechanism_prefix: Option<String>,
    /// The JAAS file that is used in place of the one in `KAFKA_OPTS`, if any.
    jaas_file: Option<FileRef>,
    view: View,
    /// The views of the keys that the operator has written into a file that otherwise comes from a node.
    key_views: BTreeMap<String, View>,
}

impl Properties {
    /// Reads a file and resolves config provider references.
    ///
    /// # Errors
    ///
    /// [`ConfigError::Io`], or an error of [`Properties::decode`].
    pub fn load(path: &Path, view: &View) -> Result<Properties, ConfigError> {
        Ok(Properties::read(path)?.resolved(view))
    }

    /// Reads a file without resolving anything.
    ///
    /// # Errors
    ///
    /// Same as [`Properties::load`].
    pub fn read(path: &Path) -> Result<Properties, ConfigError> {
        Properties::decode(path, &fs::read(path).map_err(PathError::at(path))?)
    }

    /// Returns a copy whose paths and hosts are those of `view`, with the config provider references resolved there.
    #[must_use]
    pub fn resolved(&self, view: &View) -> Properties {
        self.resolved_in(view.clone(), BTreeMap::new())
    }

    /// Like [`Properties::resolved`], for the file of a client. Its settings from the
    /// [`OperatorFiles`](crate::OperatorFiles) are resolved on this host.
    #[must_use]
    pub fn resolved_for_client(&self, view: &View) -> Properties {
        let (view, key_views) = view.of_client(&self.values);
        self.resolved_in(view, key_views)
    }

    fn resolved_in(&self, view: View, key_views: BTreeMap<String, View>) -> Properties {
        Properties {
            values: providers::resolve(&self.values, |key| key_views.get(key).unwrap_or(&view)),
            view,
            key_views,
            ..self.clone()
        }
    }

    /// Decodes the contents of the file at `path`, which may also be a container's environment file.
    ///
    /// # Errors
    ///
    /// [`ConfigError::Syntax`], [`ConfigError::Environment`] or [`ConfigError::ContainerDefinition`].
    pub fn decode(path: &Path, bytes: &[u8]) -> Result<Properties, ConfigError> {
        if environment::is_container_definition(bytes) {
            return Err(ConfigError::ContainerDefinition(path.to_owned()));
        }
        let values = if environment::is_environment_file(bytes) {
            environment::decode(bytes).map_err(|problem| ConfigError::Environment {
                path: path.to_owned(),
                problem,
            })?
        } else {
            properties::decode(bytes).map_err(|PropertiesError(problem)| ConfigError::Syntax {
                path: path.to_owned(),
                problem,
            })?
        };
        Ok(Properties {
            path: path.to_owned(),
            values,
            ..Properties::default()
        })
    }

    /// Sets the JAAS file that has the Kerberos login modules for which `sasl.jaas.config` is not set.
    #[must_use]
    pub fn with_jaas_file(self, file: Option<&Path>) -> Properties {
        Properties {
            jaas_file: file.map(|path| View::LOCAL.file(path)),
            ..self
        }
    }

    /// Like [`Properties::with_jaas_file`], but takes the content of the file.
    #[must_use]
    pub fn with_jaas_text(self, text: &str) -> Properties {
        Properties {
            jaas_file: Some(FileRef::inline(text.to_owned())),
            ..self
        }
    }

    /// Returns the file set by [`Properties::with_jaas_file`] or [`Properties::with_jaas_text`].
    pub(crate) fn jaas_file(&self) -> Option<&FileRef> {
        self.jaas_file.as_ref()
    }

    /// Returns a view in which `listener.name.<name>.KEY` (name in lower case) overrides `KEY`.
    pub fn for_listener(&self, name: &str) -> Properties {
        Properties {
            prefix: listener_prefix(name),
            ..self.clone()
        }
    }

    /// Returns a view of a listener's keys in which `listener.name.<name>.<mechanism>.KEY` overrides the others.
    pub(crate) fn for_mechanism(&self, mechanism: SaslMechanism) -> Properties {
        Properties {
            mechanism_prefix: Some(format!("{}{}", self.prefix, mechanism.key_prefix())),
            ..self.clone()
        }
    }

    /// Returns whether a key is set with the listener prefix.
    pub(crate) fn has_listener_override(&self, key: &str) -> bool {
        !self.effective_prefix(key).is_empty()
    }

    /// Returns the raw value of a key, if it is set with the listener prefix and the mechanism prefix.
    pub(crate) fn mechanism_override(&self, key: &str) -> Option<&str> {
        let is_override = self.mechanism_prefix.as_deref() == Some(self.effective_prefix(key));
        self.get(key).filter(|_| is_override)
    }

    fn effective_prefix(&self, key: &str) -> &str {
        let mut prefixes = self.mechanism_prefix.iter().chain([&self.prefix]);
        let prefix = prefixes.find(|prefix| self.values.contains_key(&format!("{prefix}{key}")));
        prefix.map_or("", String::as_str)
    }

    /// Returns the view that was passed to [`Properties::resolved`]; before that, one without files.
    pub fn view(&self) -> &View {
        &self.view
    }

    /// Returns the view of the names in the value of `key`.
    pub(crate) fn view_of(&self, key: &str) -> &View {
        self.key_views.get(key).unwrap_or(&self.view)
    }

    /// Returns the path of the file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the raw value of a key, trimmed as in Kafka.
    pub fn get(&self, key: &str) -> Option<&str> {
        let key = self.effective_key(key);
        self.values.get(&key).map(|value| trimmed(value))
    }

    /// Returns the raw value of a key, or `None` if it is absent or empty.
    pub fn non_empty(&self, key: &str) -> Option<&str> {
        self.get(key).filter(|value| !value.is_empty())
    }

    /// Returns whether a key is set to `true`, ignoring case. Unlike [`Properties::flag`], it accepts any value.
    pub fn is_true(&self, key: &str) -> bool {
        self.get(key)
            .is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// Returns whether a value has surrounding whitespace, which most parsers ignore.
    pub(super) fn has_padding(&self, key: &str) -> bool {
        let key = self.effective_key(key);
        self.values.get(&key).is_some_and(|value| trimmed(value) != value)
    }

    /// Returns the value of a key, or `None` if it is absent or empty.
    ///
    /// # Errors
    ///
    /// [`ConfigError::Invalid`] if the value contains an unresolved `${provider:…}` reference.
    pub fn string(&self, key: &'static str) -> Result<Option<&str>, ConfigError> {
        match self.non_empty(key) {
            Some(value) if self.is_unresolved(value) => Err(self.invalid(key, self.unresolved_problem(key))),
            value => Ok(value),
        }
    }

    /// Returns whether a value contains a reference that no config provider resolved.
    pub fn is_unresolved(&self, value: &str) -> bool {
        value.contains("${") && self.get(CONFIG_PROVIDERS).is_some()
    }

    /// Returns the problem and the fix for an unresolved reference in the value of `key`.
    pub(crate) fn unresolved_problem(&self, key: &str) -> String {
        let fix = if self.view_of(key).is_local() {
            "export its variable or copy its file to this host. If the provider is a custom class, or the value \
             differs between hosts, set the value directly"
        } else {
            "the running node lacks its variable or its file, and those of this host are never used. Provide it \
             on the node, and plan or refresh again. If the provider is a custom class, set the value directly"
        };
        format!("{UNRESOLVED_REFERENCE}; {fix}")
    }

    /// Returns whether an error in this file is about a value with an unresolved reference.
    pub fn is_about_reference(&self, error: &ConfigError) -> bool {
        match error {
            ConfigError::Invalid { key, .. } => self.require_resolved("", key).is_err(),
            ConfigError::Login { problem, .. } => problem.contains(UNRESOLVED_REFERENCE),
            _ => false,
        }
    }

    /// Returns the config provider with this name; `None` if the file does not declare it.
    pub fn provider(&self, name: &str) -> Option<providers::Provider> {
        providers::providers(&self.values).get(name).copied()
    }

    /// Checks the values whose keys start with `start` and end with `end`.
    ///
    /// # Errors
    ///
    /// Same as [`Properties::string`].
    pub fn require_resolved(&self, start: &str, end: &'static str) -> Result<(), ConfigError> {
        let mut unresolved = self
            .with_prefix(start)
            .filter(|(_, value)| self.is_unresolved(value));
        let Some(middle) = unresolved.find_map(|(rest, _)| rest.strip_suffix(end)) else {
            return Ok(());
        };
        let prefix = format!("{start}{middle}");
        Err(Properties {
            prefix,
            ..self.clone()
        }
        .invalid_secret(end, self.unresolved_problem(end)))
    }

    /// Parses the value of a key.
    ///
    /// # Errors
    ///
    /// [`ConfigError::Invalid`] if parsing fails. `expected` describes a valid value.
    pub fn parsed<T: FromStr>(&self, key: &'static str, expected: &str) -> Result<Option<T>, ConfigError> {
        let parsed = self.string(key)?.map(str::parse::<T>).transpose();
        parsed.map_err(|_| self.invalid(key, format!("expected {expected}")))
    }

    /// Parses a number that must not be 0.
    ///
    /// # Errors
    ///
    /// Same as [`Properties::parsed`].
    pub fn positive(&self, key: &'static str, expected: &str) -> Result<Option<u32>, ConfigError> {
        Ok(self.parsed(key, expected)?.map(NonZeroU32::get))
    }

    /// Parses a positive duration in milliseconds.
    ///
    /// # Errors
    ///
    /// Same as [`Properties::parsed`].
    pub(crate) fn millis(&self, key: &'static str, default: Duration) -> Result<Duration, ConfigError> {
        let millis = self.positive(key, "a positive number of milliseconds")?;
        Ok(millis.map_or(default, |millis| Duration::from_millis(millis.into())))
    }

    /// Parses a boolean, which defaults to false.
    ///
    /// # Errors
    ///
    /// [`ConfigError::Invalid`] if the value is not `true` or `false`, ignoring case.
    pub fn flag(&self, key: &'static str) -> Result<bool, ConfigError> {
        match self.string(key)? {
            None => Ok(false),
            Some(value) if value.eq_ignore_ascii_case("true") => Ok(true),
            Some(value) if value.eq_ignore_ascii_case("false") => Ok(false),
            Some(_) => Err(self.invalid(key, "expected true or false")),
        }
    }

    /// Returns the trimmed, non-empty elements of a comma-separated value.
    ///
    /// # Errors
    ///
    /// Same as [`Properties::string`].
    pub(crate) fn list(&self, key: &'static str) -> Result<Vec<&str>, ConfigError> {
        Ok(properties::list_elements(self.string(key)?.unwrap_or("")).collect())
    }

    /// Returns a copy with the given keys added or replaced.
    #[must_use]
    pub fn with_overrides<'a>(&self, values: impl IntoIterator<Item = (&'a str, &'a str)>) -> Properties {
        let mut properties = self.clone();
        let values = values.into_iter();
        let owned = values.map(|(key, value)| (key.to_owned(), value.to_owned()));
        properties.values.extend(owned);
        properties
    }

    /// Returns the options in the value of `key` as properties, whose errors name this file and that key.
    pub(crate) fn nested(&self, key: &str, values: BTreeMap<String, String>) -> Properties {
        Properties {
            path: self.origin(key).into(),
            view: self.view_of(key).clone(),
            values,
            ..Properties::default()
        }
    }

    /// Returns the entries whose keys start with `prefix`, with the prefix removed.
    pub fn with_prefix<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
        let values = self.values.iter();
        values.filter_map(move |(key, value)| Some((key.strip_prefix(prefix)?, trimmed(value))))
    }

    /// Returns all keys.
    pub fn keys(&self) -> impl Iterator<Item = &str> {
        self.values.keys().map(String::as_str)
    }

    /// Returns `FILE: KEY`, with the key's listener prefix if it is set with one.
    pub(crate) fn origin(&self, key: &str) -> String {
        format!("{}: {}", self.path.display(), self.effective_key(key))
    }

    /// Returns the key with its listener prefix, if it is set with one.
    pub fn effective_key(&self, key: &str) -> String {
        format!("{}{key}", self.effective_prefix(key))
    }

    /// Builds the error for a missing key.
    pub fn missing(&self, key: &'static str, hint: impl Into<String>) -> ConfigError {
        ConfigError::Missing {
            path: self.path.clone(),
            prefix: self.mechanism_prefix.as_ref().unwrap_or(&self.prefix).clone(),
            key,
            hint: hint.into(),
        }
    }

    /// Builds the error for an invalid value.
    pub fn invalid(&self, key: &'static str, problem: impl Into<String>) -> ConfigError {
        ConfigError::Invalid {
            path: self.path.clone(),
            prefix: self.effective_prefix(key).to_owned(),
            key,
            value: crate::redacted_url(self.get(key).unwrap_or("[not set]")),
            problem: problem.into(),
        }
    }

    /// Like [`Properties::invalid`], but redacts the value.
    pub(crate) fn invalid_secret(&self, key: &'static str, problem: impl Into<String>) -> ConfigError {
        ConfigError::Invalid {
            path: self.path.clone(),
            prefix: self.effective_prefix(key).to_owned(),
            key,
            value: "[redacted]".to_owned(),
            problem: problem.into(),
        }
    }
}

/// Prints only the keys, since values may be secrets.
impl std::fmt::Debug for Properties {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Properties")
            .field("path", &self.path)
            .field("keys", &self.values.keys().collect::<Vec<_>>())
            .finish()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn properties(text: &str) -> Properties {
        Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap()
    }

    #[test]
    fn syntax_matches_java_properties() {
        let properties = properties("# comment\n! too\na=1\nb : 2\nc 3\nd=x\\\n   y\ne=\\u00e9\n");

        for (key, value) in [("a", "1"), ("b", "2"), ("c", "3"), ("d", "xy"), ("e", "é")] {
            assert_eq!(properties.get(key), Some(value), "{key}");
        }
    }

    #[test]
    fn last_value_wins_and_is_trimmed() {
        assert_eq!(properties("a=1\na= 2  \n").get("a"), Some("2"));
        assert_eq!(properties("a=\\u00a0 ").get("a"), Some("\u{a0}"));
    }

    #[test]
    fn invalid_escape_error_names_the_file() {
        let error = Properties::decode(Path::new("server.properties"), b"a=\\uZZZZ").unwrap_err();

        assert!(error.to_string().starts_with("server.properties: "), "{error}");
    }

    #[test]
    fn unresolved_provider_reference_is_rejected_on_use() {
        let properties =
            properties("config.providers=file\nnode.id=${file:/x:id}\nssl.key.password=${file:/x:p}\n");

        assert!(matches!(
            properties.string("node.id"),
            Err(ConfigError::Invalid { key: "node.id", .. })
        ));
        assert_eq!(properties.get("ssl.key.password"), Some("${file:/x:p}"));
    }

    #[test]
    fn listener_key_overrides_global_key() {
        let properties = properties("a=1\nb=2\nlistener.name.inside.a=3\n");
        let inside = properties.for_listener("INSIDE");

        assert_eq!((properties.get("a"), properties.get("b")), (Some("1"), Some("2")));
        assert_eq!((inside.get("a"), inside.get("b")), (Some("3"), Some("2")));
        assert!(
            inside.has_listener_override("a")
                && !inside.has_listener_override("b")
                && !properties.has_listener_override("a")
        );
        let error = |key| inside.invalid(key, "no").to_string();
        assert_eq!(error("a"), "server.properties: listener.name.inside.a=3: no");
        assert_eq!(error("b"), "server.properties: b=2: no");
    }

    #[test]
    fn debug_output_omits_values() {
        assert!(!format!("{:?}", properties("ssl.key.password=hush")).contains("hush"));
    }

    proptest! {
        #[test]
        fn any_bytes_never_panic(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            drop(Properties::decode(Path::new("x"), &bytes));
        }
    }
}
