//! Divides a broker's class path into its release and its plugins.

use std::path::{Path, PathBuf};

use itertools::Itertools;
use kraft_bridge_files::atomic_file::list_names;

use crate::kafka::jar_version;

/// The starts of the names of the jars in Apache Kafka's releases.
#[rustfmt::skip]
const DISTRIBUTED: &[&str] = &[
    "activation", "aopalliance", "argparse4j", "audience-annotations", "caffeine", "checker-qual", "classgraph",
    "commons-", "connect-", "error_prone", "guava", "hk2-", "jackson-", "jakarta.", "javassist", "javax.", "jaxb-",
    "jersey-", "jetty-", "jline", "jopt-simple", "jose4j", "jsr305", "kafka_", "kafka-clients", "kafka-group-coordinator",
    "kafka-log4j", "kafka-metadata", "kafka-raft", "kafka-server", "kafka-shell", "kafka-storage", "kafka-streams",
    "kafka-tools", "kafka-transaction", "kafka.jar", "log4j-", "lz4-", "maven-artifact", "metrics-core", "netty-",
    "opentelemetry-proto", "osgi-", "paranamer", "pcollections", "plexus-utils", "protobuf-java", "reflections",
    "reload4j", "rocksdbjni", "scala-", "slf4j-", "snappy-java", "swagger-", "trogdor", "validation-api", "zkclient",
    "zookeeper", "zstd-jni",
];
/// The part of an entry that Kafka's scripts have added.
const SCRIPT_MARK: &str = "/bin/../";

/// The parts of a class path.
#[derive(Debug, Default, PartialEq)]
pub(super) struct ClassPath {
    pub(super) version: Option<String>,
    pub(super) jar: PathBuf,
    pub(super) start_script: Option<PathBuf>,
    /// The entries outside the installation.
    pub(super) external: Vec<PathBuf>,
    /// The jars beside Kafka's that no release contains.
    pub(super) added: Vec<PathBuf>,
}

impl ClassPath {
    /// Reads the class path of a process with this working directory.
    pub(super) fn read(text: &str, directory: &Path) -> ClassPath {
        let entries = text.split(':').filter(|entry| !entry.is_empty());
        let entries = Vec::from_iter(entries.map(|entry| directory.join(entry)).unique());
        let jars = Vec::from_iter(entries.iter().flat_map(|entry| expand(entry)));
        let cores = jars.iter().filter(|jar| jar_version(name(jar)).is_some());
        let Some(core) =
            cores.min_by_key(|jar| (name(jar).len(), !jar.to_string_lossy().contains(SCRIPT_MARK)))
        else {
            return ClassPath::default();
        };
        let bin = core
            .to_str()
            .and_then(|path| path.split_once(SCRIPT_MARK))
            .map(|(home, _)| Path::new(home).join("bin"));
        // CLASSPATH can name the same directory in another way.
        let real_parent = |path: &Path| path.parent().and_then(|parent| parent.canonicalize().ok());
        let is_own = |path: &Path| {
            real_parent(path) == real_parent(core) || bin.as_ref().is_some_and(|bin| path.starts_with(bin))
        };
        let is_added = |jar: &&PathBuf| {
            jar.parent() == core.parent()
                && name(jar).ends_with(".jar")
                && !DISTRIBUTED.iter().any(|start| name(jar).starts_with(start))
        };
        let scripts = bin
            .iter()
            .flat_map(|bin| ["kafka-server-start.sh", "kafka-server-start"].map(|script| bin.join(script)));
        ClassPath {
            version: jar_version(name(core)),
            jar: core.clone(),
            start_script: scripts.into_iter().find(|script| script.is_file()),
            external: entries.iter().filter(|entry| !is_own(entry)).cloned().collect(),
            added: jars.iter().filter(is_added).cloned().collect(),
        }
    }
}

/// Returns the jars of an entry that ends with `*`, or else the entry. Like the JVM, it ignores a missing directory.
pub(super) fn expand(entry: &Path) -> Vec<PathBuf> {
    let Some(directory) = entry.parent().filter(|_| entry.ends_with("*")) else {
        return vec![entry.to_owned()];
    };
    let names = list_names(directory).unwrap_or_default().into_iter();
    names
        .filter(|name| name.ends_with(".jar"))
        .map(|name| directory.join(name))
        .collect()
}

/// Returns true if a jar has one of the classes. The directory of a ZIP file is not compressed.
pub(super) fn has_class(jar: &[u8], classes: &[String]) -> bool {
    let text = String::from_utf8_lossy(jar);
    classes
        .iter()
        .any(|class| text.contains(&format!("{}.class", class.replace('.', "/"))))
}

fn name(path: &Path) -> &str {
    path.file_name()
        .and_then(|name| name.to_str())
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn package_layout_yields_its_script_and_the_added_jars() {
        let root = tempfile::tempdir().unwrap();
        let path = |name| root.path().join(name);
        for file in [
            "bin/kafka-server-start",
            "j/kafka_2.13-7.4.0-ccs.jar",
            "j/zstd-jni-1.jar",
            "j/reporter.jar",
        ]
        .map(path)
        {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "").unwrap();
        }
        let expected = ClassPath {
            version: Some("7.4.0-ccs".to_owned()),
            jar: path("bin/../j/kafka_2.13-7.4.0-ccs.jar"),
            start_script: Some(path("bin/kafka-server-start")),
            external: vec!["/plugins/*".into()],
            added: vec![path("bin/../j/reporter.jar")],
        };
        assert_eq!(
            ClassPath::read(":/plugins/*:j/*:bin/../j/*:bin/../telemetry/*", root.path()),
            expected
        );
    }
}
