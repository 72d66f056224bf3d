//! The record of all changes to a host, with the files that they replaced. It is written before each change, and does
//! not depend on the plan. Kafka does not need it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use kraft_bridge_files::atomic_file::{
    Access, FileError, TEMPORARY_SUFFIX, if_exists, parent, rename, replace_with_access, replace_with_mode,
    sibling, sync_parent,
};
use kraft_bridge_files::handle;
use serde::{Deserialize, Serialize};

use super::account::Account;
use super::model::{Broker, Content, Definition, KnownController, UNITS};
use super::render::HOLD_DROP_IN;
use super::superseded::{self, Mark};
use super::systemctl::parse_environment_file;
use crate::kafka::variables::Variables;

/// The path of the ledger on each host.
pub const LEDGER: &str = "/var/lib/kraft-bridge/changes.json";

/// A file to write.
pub(super) struct File {
    pub(super) path: PathBuf,
    pub(super) content: Vec<u8>,
    pub(super) kind: Kind,
}

/// The readers of a file.
pub(super) enum Kind {
    Public,
    /// Only root.
    Secret,
    /// Only Kafka's user.
    OfKafka,
    /// Those of the operator's file that it replaces or overrides. The text has the sections that undo the edit.
    Edit(Access, String),
}

/// The changes to a host.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Ledger {
    units: BTreeMap<String, Entry>,
    /// The directories with installed software, each with its number of files.
    pub(super) software: BTreeMap<PathBuf, usize>,
    /// The other directories that were created.
    directories: BTreeSet<PathBuf>,
    #[serde(skip)]
    path: PathBuf,
    #[serde(skip)]
    _lock: Option<fs::File>,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Entry {
    cluster_id: Option<String>,
    /// The broker before the migration, for a plan that adopts it.
    broker: Option<Broker>,
    controller: Option<KnownController>,
    /// Every assignment that was ever generated for the node. Any other in its file is the operator's.
    variables: BTreeSet<(String, String)>,
    /// The files that were added.
    created: BTreeSet<PathBuf>,
    edited: BTreeMap<PathBuf, Edit>,
    /// The operator's files that were marked as superseded.
    #[serde(default)]
    marked: BTreeSet<PathBuf>,
    /// The program of the last start.
    #[serde(default)]
    program: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct Edit {
    original: Original,
    written: Content,
    undo: String,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Original {
    Absent,
    Link(PathBuf),
    File(Content),
}

impl File {
    pub(super) fn new(path: PathBuf, content: impl Into<Vec<u8>>, kind: Kind) -> File {
        File {
            path,
            content: content.into(),
            kind,
        }
    }

    /// Creates a changed version of the file `source`.
    pub(super) fn edit_of(
        source: &Path,
        path: PathBuf,
        text: String,
        undo: String,
    ) -> Result<File, FileError> {
        let file = fs::metadata(source).map_err(FileError::at(source, "stat"))?;
        Ok(File::new(path, text, Kind::Edit(file.into(), undo)))
    }
}

impl Edit {
    /// Returns the original, or else the operator's later version with the removed lines; `None` if it has those.
    fn reverse(self, current: Content) -> Option<Original> {
        if current == self.written {
            return Some(self.original);
        }
        let text = String::from_utf8_lossy(&current.0);
        let is_complete = self
            .undo
            .lines()
            .all(|line| line.is_empty() || text.lines().any(|present| present == line));
        if is_complete {
            return None;
        }
        let restored = [&current.0, self.undo.as_bytes()].concat();
        Some(Original::File(Content(restored)))
    }
}

impl Ledger {
    pub(super) fn read() -> anyhow::Result<Ledger> {
        Ledger::at(LEDGER.as_ref())
    }

    /// Reads the ledger, and excludes the tasks of the host's other nodes until it is dropped.
    pub(super) fn lock() -> anyhow::Result<Ledger> {
        let lock = lock()?;
        let ledger = Ledger::read()?;
        Ok(Ledger {
            _lock: Some(lock),
            ..ledger
        })
    }

    pub(super) fn at(path: &Path) -> anyhow::Result<Ledger> {
        let content = if_exists(fs::read(path)).map_err(FileError::at(path, "read"))?;
        let ledger = content.map_or(Ok(Ledger::default()), |json| serde_json::from_slice(&json));
        let ledger = ledger.with_context(|| {
            format!(
                "{} is invalid; use the kraft-bridge build that wrote it",
                path.display()
            )
        })?;
        Ok(Ledger {
            path: path.to_owned(),
            ..ledger
        })
    }

    pub(super) fn broker(&self, unit: &str) -> Option<&Broker> {
        self.units.get(unit)?.broker.as_ref()
    }

    pub(super) fn controllers(&self) -> Vec<KnownController> {
        self.units
            .values()
            .filter_map(|entry| entry.controller.clone())
            .collect()
    }

    /// Returns the drop-ins that keep nodes stopped.
    pub(super) fn holds(&self) -> impl Iterator<Item = &PathBuf> {
        self.units
            .values()
            .flat_map(|entry| &entry.created)
            .filter(|path| path.ends_with(HOLD_DROP_IN))
    }

    /// Returns the variables that the operator has added to a node's environment file, or has changed there.
    pub(super) fn edited_variables(&self, unit: &str, file: &Path) -> Result<Variables, FileError> {
        let Some(entry) = self.units.get(unit).filter(|entry| entry.created.contains(file)) else {
            return Ok(Variables::new());
        };
        let content = read(file)?.unwrap_or_default();
        let current = parse_environment_file(&String::from_utf8_lossy(&content.0));
        Ok(current
            .into_iter()
            .filter(|assignment| !entry.variables.contains(assignment))
            .collect())
    }

    /// Returns true if a start of a unit was given this value of a variable.
    pub(super) fn has_generated(&self, unit: &str, name: &str, value: &str) -> bool {
        let entry = self.units.get(unit);
        entry.is_some_and(|entry| entry.variables.contains(&(name.to_owned(), value.to_owned())))
    }

    /// Notes generated variables before they are written.
    pub(super) fn add_variables(&mut self, unit: &str, variables: Variables) {
        self.units
            .entry(unit.to_owned())
            .or_default()
            .variables
            .extend(variables);
    }

    /// Returns the program with which a unit was last started.
    pub(super) fn program(&self, unit: &str) -> Option<&str> {
        self.units.get(unit)?.program.as_deref()
    }

    /// Notes the program of a unit before its files are written.
    pub(super) fn set_program(&mut self, unit: &str, program: &str) {
        self.units.entry(unit.to_owned()).or_default().program = Some(program.to_owned());
    }

    pub(super) fn is_edited(&self, unit: &str, path: &Path) -> bool {
        self.units
            .get(unit)
            .is_some_and(|entry| entry.edited.contains_key(path))
    }

    /// Returns true unless a migration of another cluster has written the unit's files.
    pub(super) fn is_available(&self, unit: &str, cluster_id: &str) -> bool {
        self.units
            .get(unit)
            .and_then(|entry| entry.cluster_id.as_ref())
            .is_none_or(|owner| owner == cluster_id)
    }

    /// Returns the files that were written for a unit.
    pub(super) fn files(&self, unit: &str) -> BTreeSet<PathBuf> {
        let entry = self.units.get(unit).into_iter();
        entry
            .flat_map(|entry| entry.created.iter().chain(entry.edited.keys()))
            .cloned()
            .collect()
    }

    /// Fails if writing a node's files would overwrite those of the operator or of another node.
    pub(super) fn require_unclaimed(&self, definition: &Definition, files: &[File]) -> anyhow::Result<()> {
        let unit = &definition.unit;
        let own = self.files(unit);
        ensure!(
            self.is_available(unit, &definition.cluster_id),
            "{unit} belongs to another cluster; choose another host with --controller"
        );
        let added = files
            .iter()
            .filter(|file| !matches!(file.kind, Kind::Edit(..)) && !own.contains(&file.path));
        for file in added {
            ensure!(
                file.path.symlink_metadata().is_err(),
                "{} already exists; move it away",
                file.path.display()
            );
        }
        Ok(())
    }

    /// Writes a node's files.
    pub(super) fn write_all(&mut self, definition: &Definition, files: &[File]) -> anyhow::Result<()> {
        self.require_unclaimed(definition, files)?;
        let entry = self.units.entry(definition.unit.clone()).or_default();
        entry.cluster_id = Some(definition.cluster_id.clone());
        entry.controller = definition.controller().map(|controller| KnownController {
            id: (definition.cluster_id.clone(), definition.id),
            unit: definition.unit.clone(),
            port_offset: controller.port_offset,
        });
        entry.broker = definition
            .controller()
            .is_none()
            .then(|| definition.broker.clone());
        for file in files {
            self.write(&definition.unit, file, &definition.broker.account)?;
        }
        Ok(())
    }

    pub(super) fn write(&mut self, unit: &str, file: &File, account: &Account) -> anyhow::Result<()> {
        let path = &file.path;
        let entry = self.units.entry(unit.to_owned()).or_default();
        let access = match file.kind {
            Kind::Public => Access::own(0o644),
            Kind::Secret => Access::own(0o600),
            Kind::OfKafka => Access::of(&account.require()?, 0o600),
            Kind::Edit(access, _) => access,
        };
        if let Kind::Edit(_, undo) = &file.kind {
            let link = fs::read_link(path);
            let current = read(path)?;
            if current.as_ref().is_some_and(|content| content.0 == file.content) {
                return Ok(());
            }
            let original = match link {
                Ok(target) => Original::Link(target),
                Err(_) => current.map_or(Original::Absent, Original::File),
            };
            let edit = Edit {
                original,
                written: Content(file.content.clone()),
                undo: undo.clone(),
            };
            entry.edited.insert(path.clone(), edit);
        } else {
            entry.created.insert(path.clone());
        }
        self.save()?;
        self.create_directory(parent(path), Access::own(0o755))?;
        Ok(replace_with_access(path, &file.content, access)?)
    }

    /// Marks files as superseded.
    pub(super) fn mark(&mut self, unit: &str, marks: &[Mark]) -> anyhow::Result<()> {
        let entry = self.units.entry(unit.to_owned()).or_default();
        entry.marked.extend(marks.iter().map(|mark| mark.path.clone()));
        self.save()?;
        for mark in marks {
            superseded::set(&mark.path, &mark.lines)?;
        }
        Ok(())
    }

    /// Removes the marks of a unit from the files that match.
    pub(super) fn unmark(&mut self, unit: &str, matches: impl Fn(&Path) -> bool) -> anyhow::Result<()> {
        if let Some(entry) = self.units.get_mut(unit) {
            for path in entry.marked.extract_if(.., |path| matches(path)) {
                superseded::set(&path, "")?;
            }
        }
        self.save()
    }

    /// Returns the files that were marked for a unit.
    pub(super) fn marked(&self, unit: &str) -> impl Iterator<Item = PathBuf> {
        self.units
            .get(unit)
            .into_iter()
            .flat_map(|entry| entry.marked.clone())
    }

    /// Creates a directory unless it exists. Its missing parents belong to root.
    pub(super) fn create_directory(&mut self, path: &Path, access: Access) -> anyhow::Result<()> {
        if path.exists() {
            return Ok(());
        }
        self.create_directory(parent(path), Access::own(0o755))?;
        self.directories.insert(path.to_owned());
        self.save()?;
        handle::create_dir(path, 0o700)
            .and_then(|directory| access.apply(&directory))
            .map_err(FileError::at(path, "create"))?;
        Ok(sync_parent(path)?)
    }

    /// Undoes the change of one file.
    pub(super) fn restore(&mut self, unit: &str, path: &Path) -> anyhow::Result<()> {
        let Some(entry) = self.units.get_mut(unit) else {
            return Ok(());
        };
        let original = if let Some(edit) = entry.edited.remove(path) {
            read(path)?.and_then(|current| edit.reverse(current))
        } else if entry.created.remove(path) {
            Some(Original::Absent)
        } else {
            None
        };
        match original {
            None => {}
            Some(Original::Absent) => remove(path)?,
            Some(Original::File(content)) => replace_with_mode(path, &content.0, 0o644)?,
            Some(Original::Link(target)) => {
                let temporary = sibling(path, TEMPORARY_SUFFIX);
                remove(&temporary)?;
                symlink(target, &temporary).map_err(FileError::at(&temporary, "create"))?;
                rename(&temporary, path)?;
            }
        }
        let created = path
            .ancestors()
            .filter(|ancestor| self.directories.contains(*ancestor));
        for directory in created {
            remove_if_empty(directory)?;
        }
        self.save()
    }

    /// Returns true if a unit's files name a directory.
    pub(super) fn refers_to(&self, unit: Option<&str>, directory: &Path) -> bool {
        let entries = self
            .units
            .iter()
            .filter(|(name, _)| unit.is_none_or(|unit| unit == *name));
        let files = entries
            .flat_map(|(_, entry)| &entry.created)
            .filter(|path| path.starts_with(UNITS));
        files
            .flat_map(fs::read_to_string)
            .any(|text| text.contains(&format!("{}/", directory.display())))
    }

    /// Removes the created directories that are empty, and the ledger itself once no change is left.
    pub(super) fn prune(mut self) -> anyhow::Result<()> {
        self.units
            .retain(|_, entry| !entry.created.is_empty() || !entry.edited.is_empty());
        if !self.units.is_empty() || !self.software.is_empty() {
            return self.save();
        }
        // In reverse order, each directory precedes its parent.
        for directory in self.directories.iter().rev() {
            remove_if_empty(directory)?;
        }
        remove(&self.path)?;
        Ok(remove_if_empty(parent(&self.path))?)
    }

    pub(super) fn save(&self) -> anyhow::Result<()> {
        let directory = parent(&self.path);
        fs::create_dir_all(directory).map_err(FileError::at(directory, "create"))?;
        let json = serde_json::to_vec_pretty(self)?;
        Ok(replace_with_mode(&self.path, &json, 0o600)?)
    }
}

/// Excludes the tasks of the host's other nodes. A lock file would be a change of its own.
fn lock() -> Result<fs::File, FileError> {
    // Other users cannot open root's home, so they cannot hold the lock.
    let path = Path::new("/root");
    let directory = fs::File::open(path)
        .or_else(|_| fs::File::open("/etc"))
        .map_err(FileError::at(path, "lock"))?;
    directory.lock().map_err(FileError::at(path, "lock"))?;
    Ok(directory)
}

fn read(path: &Path) -> Result<Option<Content>, FileError> {
    if_exists(fs::read(path).map(Content)).map_err(FileError::at(path, "read"))
}

fn remove(path: &Path) -> Result<(), FileError> {
    let removed = if_exists(handle::remove_file(path)).map_err(FileError::at(path, "remove"))?;
    if removed.is_some() {
        sync_parent(path)?;
    }
    Ok(())
}

fn remove_if_empty(directory: &Path) -> Result<(), FileError> {
    match handle::remove_dir(directory) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::DirectoryNotEmpty) => Ok(()),
        result => result.map_err(FileError::at(directory, "remove")),
    }
}
