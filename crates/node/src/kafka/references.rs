//! The files and variables that a configuration or a JVM option refers to.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use kraft_bridge_config::keys::CONFIG_PROVIDERS;
use kraft_bridge_protocol::properties;

use super::variables::Variables;
use super::{Settings, is_store};

/// The contents of files by their paths.
pub type Files = BTreeMap<PathBuf, Vec<u8>>;

/// The size limit of a file that is copied from a node, and that of all its files.
pub const FILE_BYTES_MAX: u64 = 64 << 20;
const FILES_BYTES_MAX: usize = 256 << 20;
/// The largest number of files that are copied from a node.
const FILES_MAX: usize = 4096;

/// The characters around a path in a list, a JAAS entry or a JVM option.
const SEPARATORS: [char; 11] = [' ', '\t', '\r', '\n', '"', '\'', '=', ',', ';', ':', '}'];

/// The number of references in one configuration that are resolved, and the size of the value of each.
const REFERENCES_MAX: usize = 1024;
const VALUE_BYTES_MAX: usize = 64 << 10;

/// The place from which one of Kafka's config providers takes a value.
pub enum ValueSource<'a> {
    /// An environment variable.
    Variable(&'a str),
    /// A properties file and a key.
    Property(PathBuf, &'a str),
    /// The content of a file.
    File(PathBuf),
}

/// Returns each `${…}` that one of Kafka's config providers resolves, with its source.
pub fn references(settings: &Settings) -> impl Iterator<Item = (String, ValueSource<'_>)> {
    let starts = settings.values().flat_map(|value| value.split("${").skip(1));
    starts.filter_map(|start| {
        let (reference, _) = start.split_once('}')?;
        let (provider, rest) = reference.split_once(':')?;
        let class = settings.get(&format!("{CONFIG_PROVIDERS}.{provider}.class"))?;
        let source = match (class.trim().rsplit('.').next()?, rest.split_once(':')) {
            ("EnvVarConfigProvider", None) => ValueSource::Variable(rest),
            ("FileConfigProvider", Some((path, key))) => ValueSource::Property(path.into(), key),
            ("DirectoryConfigProvider", Some((path, name))) => ValueSource::File(Path::new(path).join(name)),
            _ => return None,
        };
        Some((format!("${{{reference}}}"), source))
    })
}

/// Returns the settings with the values from one broker's variables and files. As in Kafka, a reference in such a value
/// is not resolved.
pub fn resolve(settings: &Settings, variables: &Variables, files: &Files) -> Settings {
    let lookup = |source| match source {
        ValueSource::Variable(name) => variables.get(name).cloned(),
        ValueSource::Property(path, key) => properties::decode(files.get(&path)?).ok()?.remove(key),
        ValueSource::File(path) => String::from_utf8(files.get(&path)?.clone()).ok(),
    };
    let found = references(settings).take(REFERENCES_MAX);
    let values = found.filter_map(|(reference, source)| Some((reference, lookup(source)?)));
    let values = BTreeMap::from_iter(values.filter(|(_, value)| value.len() <= VALUE_BYTES_MAX));
    let mut remaining = REFERENCES_MAX;
    let mut substitute = |part: &str| {
        let (text, reference) = part.split_at(part.rfind("${").unwrap_or(part.len()));
        let value = values.get(reference).filter(|_| remaining > 0);
        remaining -= usize::from(value.is_some());
        text.to_owned() + value.map_or(reference, String::as_str)
    };
    let resolved = settings.iter().map(|(key, value)| {
        (
            key.clone(),
            value.split_inclusive('}').map(&mut substitute).collect(),
        )
    });
    resolved.collect()
}

/// Checks the `sizes` of a node's files, in bytes. Both the node and the operator's host check them.
///
/// # Errors
///
/// Fails if there are too many, or they are too large in total.
pub fn require_bounded(sizes: impl IntoIterator<Item = usize>) -> anyhow::Result<()> {
    let (count, bytes) = sizes.into_iter().fold((0, 0), |(count, bytes), size| {
        (count + 1, size.saturating_add(bytes))
    });
    anyhow::ensure!(
        count <= FILES_MAX && bytes <= FILES_BYTES_MAX,
        "its settings, options and class path name more than {FILES_MAX} files or {} MiB; remove the unused ones, or \
         use --broker-config and hooks",
        FILES_BYTES_MAX >> 20
    );
    Ok(())
}

/// Returns the key stores, the trust stores and the files of the config providers.
pub fn stores(settings: &Settings) -> BTreeSet<PathBuf> {
    let values = settings
        .iter()
        .filter(|(key, _)| is_store(key))
        .map(|(_, value)| value.trim());
    let sources = references(settings).filter_map(|(_, source)| match source {
        ValueSource::Variable(_) => None,
        ValueSource::Property(path, _) | ValueSource::File(path) => Some(path),
    });
    values
        .filter(|value| !value.is_empty() && !value.contains("${"))
        .map(PathBuf::from)
        .chain(sources)
        .collect()
}

/// Returns the words that may be the absolute path of an input. They may also be parts of secrets.
pub fn paths<'a>(texts: impl IntoIterator<Item = &'a String>) -> BTreeSet<PathBuf> {
    let paths = texts.into_iter().flat_map(|text| absolute_paths(text));
    let is_input = |path: &&Path| {
        !["/dev", "/proc", "/sys"].iter().any(|it| path.starts_with(it))
            && !path
                .extension()
                .is_some_and(|it| it == "log" || it == "hprof" || it == "jfr")
    };
    paths.filter(is_input).map(Path::to_owned).collect()
}

/// Returns the words of a text that may be absolute paths.
pub fn absolute_paths(text: &str) -> impl Iterator<Item = &Path> {
    // In a URL, two slashes precede the host, which is empty for a file.
    let words = text
        .split(SEPARATORS)
        .map(|word| word.strip_prefix("//").unwrap_or(word));
    words.map(Path::new).filter(|path| path.is_absolute())
}

/// Replaces each absolute path in a text for which `moved` returns another.
pub fn relocate(text: &str, moved: impl Fn(&Path) -> Option<PathBuf>) -> String {
    let replace = |part: &str| {
        let word = part.trim_end_matches(SEPARATORS);
        let path = Some(Path::new(word))
            .filter(|it| it.is_absolute())
            .and_then(&moved);
        path.map_or(part.to_owned(), |path| {
            format!("{}{}", path.display(), &part[word.len()..])
        })
    };
    text.split_inclusive(SEPARATORS).map(replace).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_found_in_options_and_jaas_entries() {
        let text = r#"-javaagent:/a.jar=7071:/b.yml -Dc=file:///c keyTab="/d"; SSL://host:1 file:/dev/urandom /e.log"#;
        assert_eq!(
            paths([&text.to_owned()]),
            ["/a.jar", "/b.yml", "/c", "/d"].map(PathBuf::from).into()
        );
    }

    #[test]
    fn reference_in_a_resolved_value_stays() {
        let settings =
            properties::decode(b"config.providers.e.class=a.EnvVarConfigProvider\nk=${e:A} ${e:B}").unwrap();
        let variables =
            [("A", "${e:B}"), ("B", "b")].map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert_eq!(
            resolve(&settings, &variables.into(), &Files::new())["k"],
            "${e:B} b"
        );
    }

    #[test]
    fn files_of_a_node_are_bounded_in_total() {
        assert!(require_bounded([FILES_BYTES_MAX - 1, 1]).is_ok());
        assert!(require_bounded([FILES_BYTES_MAX, 1]).is_err());
        assert!(require_bounded(vec![0; FILES_MAX + 1]).is_err());
    }

    #[test]
    fn store_behind_references_is_found_once_resolved() {
        let file = b"config.providers.e.class=a.EnvVarConfigProvider
            config.providers.d.class=a.DirectoryConfigProvider
            ssl.keystore.location=${e:STORES}/${d:/secrets:name}";
        let settings = properties::decode(file).unwrap();
        assert_eq!(stores(&settings), [PathBuf::from("/secrets/name")].into());
        let files = Files::from([("/secrets/name".into(), b"k.jks".to_vec())]);
        let resolved = resolve(
            &settings,
            &[("STORES".to_owned(), "/tls".to_owned())].into(),
            &files,
        );
        assert_eq!(stores(&resolved), [PathBuf::from("/tls/k.jks")].into());
    }
}
