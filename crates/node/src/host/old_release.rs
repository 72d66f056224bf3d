//! Detaches a node from the old release, so that the operator can delete it or point a link to it elsewhere.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::ensure;
use kraft_bridge_config::{Properties, log_dirs};
use kraft_bridge_files::user::nearest_existing;
use kraft_bridge_protocol::{NodeId, properties};
use serde::{Deserialize, Serialize};

use super::class_path::expand;
use super::environment::{self, starts_with_any};
use super::ledger::{File, Kind, Ledger};
use super::model::{Broker, CONFIG_DIRECTORY, Definition, Software, copy_of};
use super::superseded::with_mark;
use super::survey::read_as_broker;
use crate::kafka::jvm::AGENTS;
use crate::kafka::references::{self, absolute_paths, relocate};
use crate::kafka::variables::{LOG_DIR, Variables};

/// The directory of Kafka's jars in the archives of Apache and of Confluent.
const JAR_DIRECTORIES: [&str; 2] = ["libs", "share/java/kafka"];
const SYSTEM_PREFIXES: [&str; 3] = ["/", "/usr", "/usr/local"];
/// Prefixes of the JVM options that name an output.
const OUTPUT_OPTIONS: [&str; 3] = ["-Xlog", "-XX:HeapDumpPath", "-XX:ErrorFile"];
/// The variables that Kafka's scripts read a path from, other than those with JVM options.
const PATH_VARIABLES: [&str; 3] = ["CLASSPATH", "JAVA_HOME", LOG_DIR];

/// The installation that a broker ran, and the paths of its process that lead into or through it.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct OldRelease {
    /// Its directory, without links.
    home: PathBuf,
    /// The directory of the release before it, if a migration was reversed to this one.
    earlier: Option<PathBuf>,
    places: BTreeMap<PathBuf, Place>,
}

/// The replacement for a path.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Place {
    /// The target of a link in the release.
    Outside(PathBuf),
    /// A copy. The path is relative to the release, and to the node's directory for copies.
    Copy(PathBuf),
    /// An output. The path is relative to the node's log directory, and empty for that directory.
    Log(PathBuf),
}

impl OldRelease {
    /// Examines the paths of a broker's process. Returns `None` if the location of its release is unknown.
    pub(super) fn of(broker: &Broker) -> Option<OldRelease> {
        let jars = broker.jar.parent()?.canonicalize().ok()?;
        // The process has chosen its class path, and root will mark files in the release.
        if !jars.join(broker.jar.file_name()?).is_file() {
            return None;
        }
        let mut release = OldRelease {
            home: home(&jars).to_owned(),
            earlier: None,
            places: BTreeMap::new(),
        };
        // Any other input, such as a key store, may be renewed where it is.
        let agents = environment::inputs(broker).flat_map(|text| text.split_whitespace());
        let agents = agents.filter(|option| starts_with_any(option, &AGENTS));
        let mut copied = BTreeSet::from_iter(agents.flat_map(absolute_paths).map(Path::to_owned));
        copied.extend(environment::jaas(broker));
        copied.extend(environment::log4j_file(&broker.options));
        copied.extend(broker.plugins.clone());
        for path in &inputs(broker) | &copied {
            let is_copied = copied.contains(&path) && (path.is_file() || path.ends_with("*"));
            release.add(path, |inside| is_copied.then(|| Place::Copy(inside.to_owned())));
        }
        let options = broker.options.iter();
        let outputs = options
            .filter(|option| starts_with_any(option, &OUTPUT_OPTIONS))
            .flat_map(|option| absolute_paths(option).map(Path::to_owned));
        for path in outputs.chain(broker.output.clone().map(|(path, _)| path)) {
            let name = path.file_name().filter(|_| !path.is_dir());
            let name = PathBuf::from(name.unwrap_or_default());
            release.add(path, |_| Some(Place::Log(name)));
        }
        if let Some(path) = log_dir(broker) {
            release.add(path, |_| Some(Place::Log(PathBuf::new())));
        }
        Some(release)
    }

    /// Notes the release that the broker ran before an earlier migration.
    pub(super) fn follow(&mut self, earlier: &OldRelease) {
        self.earlier = Some(earlier.earlier.as_ref().unwrap_or(&earlier.home).clone());
    }

    /// Returns true if the node will write a log to another directory.
    pub(super) fn has_logs(&self) -> bool {
        self.places.values().any(|place| matches!(place, Place::Log(_)))
    }

    /// Returns the inputs that a node reads from copies once it runs another release, each with the path of its copy.
    pub(super) fn copies(&self, node: NodeId) -> impl Iterator<Item = (&PathBuf, PathBuf)> {
        self.places.iter().filter_map(move |(path, place)| match place {
            Place::Copy(inside) => Some((path, copy_of(node, inside))),
            Place::Outside(_) | Place::Log(_) => None,
        })
    }

    /// Records a path that depends on the release. `place` gets its real location, relative to the release.
    fn add(&mut self, path: PathBuf, place: impl FnOnce(&Path) -> Option<Place>) {
        let Some(real) = resolve(&path).filter(|_| self.is_needed_for(&path)) else {
            return;
        };
        let place = match real.strip_prefix(&self.home) {
            Ok(inside) => place(inside),
            Err(_) => Some(Place::Outside(real)),
        };
        self.places.extend(place.map(|place| (path, place)));
    }

    fn is_needed_for(&self, path: &Path) -> bool {
        let mut real = path.ancestors().flat_map(Path::canonicalize);
        real.any(|real| {
            self.earlier
                .iter()
                .chain([&self.home])
                .any(|home| real.starts_with(home))
        })
    }
}

impl Definition {
    fn old_release(&self) -> Option<&OldRelease> {
        self.broker.release.as_ref().filter(|_| self.is_beside_broker())
    }

    /// Returns the old release if the node runs another one on the same host.
    pub(super) fn left_release(&self) -> Option<&OldRelease> {
        let Software::Release(archive) = &self.software else {
            return None;
        };
        let release = self.old_release()?;
        let is_same = archive
            .home()
            .canonicalize()
            .is_ok_and(|home| home == release.home);
        (!is_same).then_some(release)
    }

    /// Returns the directory for the application logs of a node that keeps its unit, if they were in the old release.
    pub(super) fn moved_logs(&self) -> Option<PathBuf> {
        let has_moved = self.controller().is_none() && self.left_release()?.has_logs();
        has_moved.then(|| self.logs())
    }

    /// Returns true if the working directory is in the old release.
    pub(super) fn works_in_old_release(&self) -> bool {
        self.left_release()
            .is_some_and(|release| self.directory().starts_with(&release.home))
    }

    /// Fails if the node's own files would be written to the old release, through a link.
    pub(super) fn require_lasting_config(&self) -> anyhow::Result<()> {
        let directory = CONFIG_DIRECTORY;
        ensure!(
            self.left_release()
                .is_none_or(|release| !release.is_needed_for(directory.as_ref())),
            "{directory} leads into the old release, but will hold the new settings; replace that link with a copy: \
             `cp -a {directory}/. {directory}.new && rm {directory} && mv {directory}.new {directory}`"
        );
        Ok(())
    }

    /// Returns the path that replaces one of the old process; `None` if it stays.
    pub(super) fn moved(&self, path: &Path) -> Option<PathBuf> {
        let has_left = self.left_release().is_some();
        match self.old_release()?.places.get(path)? {
            // Back on the old release, a node keeps an edited copy, which can have a new password.
            Place::Copy(inside) => {
                let read = |path: &Path| self.read_unmarked(path).ok();
                Some(self.copy_of(inside)).filter(|copy| has_left || is_edited(copy, path, read))
            }
            Place::Outside(target) => has_left.then(|| target.clone()),
            Place::Log(name) => has_left.then(|| self.logs().join(name).components().collect()),
        }
    }

    fn read_unmarked(&self, path: &Path) -> anyhow::Result<Vec<u8>> {
        Ok(with_mark(&read_as_broker(&self.broker, path)?, ""))
    }

    /// Replaces the paths in `variables` that depend on the old release.
    pub(super) fn detach(&self, variables: &mut Variables) {
        for (name, value) in variables {
            let logs = self
                .moved(&self.directory().join(&value))
                .filter(|_| name == LOG_DIR);
            *value = match logs {
                Some(path) => path.display().to_string(),
                None => relocate(value, |path| self.moved(path)),
            };
        }
    }

    /// Returns the files in the old release that the node's `variables` replace, each with the path of its copy.
    pub(super) fn replaced_files(&self, variables: &Variables) -> BTreeMap<PathBuf, PathBuf> {
        let named = BTreeSet::from_iter(variables.values().flat_map(|value| absolute_paths(value)));
        self.copied_files(|copy| named.contains(copy))
    }

    /// Returns true for a file that the broker read from the old release, and that another release reads from a copy.
    pub(super) fn is_input_in_old_release(&self, path: &Path) -> bool {
        self.copied_files(|_| true).contains_key(path)
    }

    /// Returns the files of the inputs whose copies match, each with the path of its copy. An input can be an entry
    /// of a class path.
    fn copied_files(&self, matches: impl Fn(&Path) -> bool) -> BTreeMap<PathBuf, PathBuf> {
        let mut files = BTreeMap::new();
        let Some(release) = self.old_release() else {
            return files;
        };
        for place in release.places.values() {
            if let Place::Copy(inside) = place
                && matches(&self.copy_of(inside))
            {
                for source in expand(&release.home.join(inside)) {
                    let copy = self.copy_of(&inside.with_file_name(source.file_name().unwrap_or_default()));
                    files.insert(source, copy);
                }
            }
        }
        files
    }

    /// Returns the copies that do not exist yet. The operator may have edited the others, or deleted their sources.
    pub(super) fn missing_copies(&self, variables: &Variables, ledger: &Ledger) -> anyhow::Result<Vec<File>> {
        let of_broker = ledger.files(&self.broker.unit.name);
        let mut files = Vec::new();
        for (source, copy) in self.replaced_files(variables) {
            if !copy.exists() {
                // A controller must get any edit of its broker's copy.
                let inside = copy.strip_prefix(self.path(".d"))?;
                let current = of_broker
                    .iter()
                    .find(|path| path.ends_with(inside) && path.exists());
                let content = self.read_unmarked(current.unwrap_or(&source))?;
                files.push(File::new(copy, content, Kind::OfKafka));
            }
        }
        Ok(files)
    }

    /// Returns the paths that still depend on the old release, such as a key store or the data. `directives` has the
    /// values of the unit that can name one.
    pub(super) fn paths_in_old_release(
        &self,
        variables: &Variables,
        directives: Vec<String>,
    ) -> anyhow::Result<BTreeSet<PathBuf>> {
        let Some(release) = self.left_release() else {
            return Ok(BTreeSet::new());
        };
        let settings = properties::decode(&self.config.0)?;
        let file = Properties::decode(&self.path(".properties"), &self.config.0)?;
        let relative = references::stores(&settings).into_iter().chain(log_dirs(&file)?);
        let mut paths = BTreeSet::from_iter(relative.map(|path| self.directory().join(path)));
        paths.insert(self.path(".properties"));

        // An option can also name a file relative to the working directory.
        let words = environment::options(variables).flat_map(|option| option.split(['=', ':', ',']));
        paths.extend(
            words
                .map(|word| self.directory().join(word))
                .filter(|path| path.is_file()),
        );

        let mut texts = directives;
        texts.extend(settings.into_values());
        texts.extend(environment::options(variables).map(str::to_owned));
        texts.extend(
            PATH_VARIABLES
                .iter()
                .filter_map(|name| variables.get(*name).cloned()),
        );
        // A JAAS file can name a keytab, and a Log4j file can name its output.
        for input in inputs(&self.broker) {
            let current = self.moved(&input).filter(|copy| copy.exists()).unwrap_or(input);
            texts.extend(text_lines(&self.broker, &current));
        }
        paths.extend(
            texts
                .iter()
                .flat_map(|text| absolute_paths(text).map(Path::to_owned)),
        );
        paths.retain(|path| release.is_needed_for(path));
        Ok(paths)
    }
}

/// Returns true if a copy exists, and has other content than its source. Both can be entries of a class path.
fn is_edited(copy: &Path, source: &Path, read: impl Fn(&Path) -> Option<Vec<u8>>) -> bool {
    let [copies, sources] =
        [copy, source].map(|entry| BTreeSet::from_iter(expand(entry).iter().filter_map(|path| read(path))));
    !copies.is_empty() && copies != sources
}

/// Returns the directory of the installation that has Kafka's jars in the directory `jars`.
fn home(jars: &Path) -> &Path {
    let mut layouts = JAR_DIRECTORIES.iter().filter(|layout| jars.ends_with(layout));
    let home = layouts.find_map(|layout| jars.ancestors().nth(Path::new(layout).iter().count()));
    // A package shares all other directories with the rest of the system.
    home.filter(|home| !SYSTEM_PREFIXES.map(Path::new).contains(home))
        .unwrap_or(jars)
}

/// Returns the paths that a broker's options can read.
fn inputs(broker: &Broker) -> BTreeSet<PathBuf> {
    let mut paths = references::paths(environment::inputs(broker));
    paths.extend(environment::jaas(broker));
    paths.extend(environment::log4j_file(&broker.options));
    paths
}

fn log_dir(broker: &Broker) -> Option<PathBuf> {
    Some(
        broker
            .directory
            .join(environment::of_broker(broker).get(LOG_DIR)?),
    )
}

/// Returns the lines of a text file without its comments, and none for a word that only looks like the path of one.
fn text_lines(broker: &Broker, path: &Path) -> Vec<String> {
    let content = read_as_broker(broker, path).unwrap_or_default();
    let text = String::from_utf8(content).unwrap_or_default();
    let lines = text.lines().map(str::trim);
    lines
        .filter(|line| !starts_with_any(line, &["#", "//"]))
        .map(str::to_owned)
        .collect()
}

/// Returns a path without links. Its last components need not exist.
fn resolve(path: &Path) -> Option<PathBuf> {
    let existing = nearest_existing(path);
    let real = existing
        .canonicalize()
        .ok()?
        .join(path.strip_prefix(existing).ok()?);
    Some(real.components().collect())
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn home_of_an_archive_contains_its_jars_and_its_files() {
        for (jars, expected) in [
            ("/opt/kafka/libs", "/opt/kafka"),
            ("/opt/confluent/share/java/kafka", "/opt/confluent"),
            ("/usr/share/java/kafka", "/usr/share/java/kafka"),
        ] {
            assert_eq!(home(jars.as_ref()), Path::new(expected));
        }
    }

    #[test]
    fn replaced_jar_is_an_edit_of_its_class_path_entry() {
        let [copy, source] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let is_edited = || {
            is_edited(&copy.path().join("*"), &source.path().join("*"), |path| {
                fs::read(path).ok()
            })
        };
        fs::write(source.path().join("plugin.jar"), "old").unwrap();
        assert!(!is_edited());

        for (content, expected) in [("old", false), ("new", true)] {
            fs::write(copy.path().join("plugin.jar"), content).unwrap();
            assert_eq!(is_edited(), expected);
        }
    }

    #[test]
    fn paths_into_and_through_the_release_get_other_places() {
        let root = tempfile::tempdir().unwrap();
        let path = |name: &str| root.path().canonicalize().unwrap().join(name);
        for file in [
            "old/libs/kafka.jar",
            "old/config/jaas.conf",
            "old/bin/a",
            "etc/agent.jar",
        ]
        .map(path)
        {
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, "").unwrap();
        }
        for (link, target) in [
            ("link", "old"),
            ("etc/jaas.conf", "old/config/jaas.conf"),
            ("old/etc", "etc"),
        ] {
            symlink(path(target), path(link)).unwrap();
        }
        let options = [
            ("-Djava.security.auth.login.config=", "etc/jaas.conf"),
            ("-javaagent:", "link/etc/agent.jar"),
            ("-Dunrelated=", "etc/agent.jar"),
            ("-Djavax.net.ssl.trustStore=", "link/bin/a"),
            ("-Dkafka.logs.dir=", "link/bin/../logs"),
            ("-Xloggc:", "link/gc.log"),
        ];
        let broker = Broker {
            jar: path("link/libs/kafka.jar"),
            plugins: vec![path("link/plugins/*")],
            options: Vec::from_iter(
                options.map(|(option, name)| format!("{option}{}", path(name).display())),
            ),
            ..Broker::default()
        };

        let expected = [
            ("etc/jaas.conf", Place::Copy("config/jaas.conf".into())),
            ("link/etc/agent.jar", Place::Outside(path("etc/agent.jar"))),
            ("link/plugins/*", Place::Copy("plugins/*".into())),
            ("link/bin/../logs", Place::Log("".into())),
            ("link/gc.log", Place::Log("gc.log".into())),
        ];
        let made_up = Broker {
            jar: path("etc/kafka.jar"),
            ..broker.clone()
        };
        assert!(OldRelease::of(&made_up).is_none());
        assert_eq!(
            OldRelease::of(&broker).unwrap().places,
            BTreeMap::from(expected.map(|(name, place)| (path(name), place)))
        );
    }
}
