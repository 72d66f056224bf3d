//! Finds the logs of a node's process, and reads the lines of one start.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::process::Command;

use kraft_bridge_files::atomic_file::if_exists;
use kraft_bridge_files::handle::{OFlags, open_handle};
use kraft_bridge_files::user::{User, act_as_root};
use rustix::fs::CWD;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::process::user_of;
use super::{excerpt, jvm};

/// The size of the end of a file that is read.
const TAIL_BYTES: u64 = 256 << 10;
/// The size of the text before a position that shows whether the file was replaced.
const DIGEST_BYTES: u64 = 256;

/// The places that a node has logged to.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Logs {
    files: BTreeMap<PathBuf, LogFile>,
    /// The systemd unit whose journal has its output.
    unit: Option<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct LogFile {
    /// The user, the group and the other groups of the process that wrote it.
    writer: (u32, u32, Vec<u32>),
    position: Position,
}

/// The end that a file once had.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Position {
    /// The modification time in milliseconds since the epoch.
    modified: i64,
    length: u64,
    digest: String,
}

impl Logs {
    /// Returns the files of all `records`, each with its latest position. The next start can have another unit.
    pub fn latest(records: impl IntoIterator<Item = Logs>) -> Logs {
        let mut files = Vec::from_iter(records.into_iter().flat_map(|it| it.files));
        files.sort_by_key(|(_, file)| file.position.modified);
        Logs {
            files: files.into_iter().collect(),
            unit: None,
        }
    }

    /// Adds the logs that a lookup has `found`, without skipping any of their lines.
    pub fn extend(&mut self, found: Logs) {
        self.unit = found.unit;
        for (path, file) in found.files {
            self.files.entry(path).or_insert(LogFile {
                position: Position::default(),
                ..file
            });
        }
    }

    /// Adds the logs of a process, unless it has exited.
    pub(super) fn add_process(&mut self, pid: u32) -> io::Result<()> {
        let (Ok(user), Ok(files)) = (user_of(pid), jvm::log_files(pid)) else {
            return Ok(());
        };
        for path in files.into_iter().chain(outputs(pid)) {
            if path.to_string_lossy().starts_with("socket:") {
                let groups = if_exists(fs::read_to_string(format!("/proc/{pid}/cgroup")))?;
                self.unit = unit(&groups.unwrap_or_default());
            } else if path.is_absolute() && path.to_str().is_some() {
                let (writer, position) = ((user.uid, user.gid, user.groups.clone()), Position::default());
                self.files.entry(path).or_insert(LogFile { writer, position });
            }
        }
        Ok(())
    }

    /// Returns true if a process writes its output to one of the files.
    pub(super) fn has_output_of(&self, pid: u32) -> bool {
        outputs(pid)
            .chain(jvm::log_files(pid).into_iter().flatten())
            .any(|path| self.files.contains_key(&path))
    }

    /// Moves each position to the end of its file, and drops the files that cannot be read.
    pub(super) fn skip_to_end(&mut self) {
        self.files.retain(|path, file| {
            let end = file.open(path).and_then(|it| Position::end_of(&it));
            end.map(|end| file.position = end).is_ok()
        });
    }

    /// Returns the name of each readable log, and its text from the time `since` on, in milliseconds since the epoch.
    pub(super) fn read(&self, since: i64) -> Vec<(String, String)> {
        let files = self
            .files
            .iter()
            .map(|(path, file)| (path.display().to_string(), file.read(path, since)));
        let logs = files.chain([("the systemd journal".to_owned(), self.read_journal(since))]);
        logs.filter_map(|(name, text)| Some((name, text.ok()?))).collect()
    }

    /// Reads the entries of the node's unit, or else the output of its user's services that have exited.
    fn read_journal(&self, since: i64) -> io::Result<String> {
        let filter = match (&self.unit, rustix::process::geteuid().as_raw()) {
            (Some(unit), _) => vec![format!("--unit={unit}")],
            (None, 0) => return Ok(String::new()),
            (None, uid) => vec![format!("_UID={uid}"), "_TRANSPORT=stdout".to_owned()],
        };
        let _root = act_as_root()?;
        let output = Command::new("journalctl")
            .args(["--quiet", "--output=json", "--all", "--lines=1000"])
            .arg(format!("--since=@{}.{:03}", since / 1000, since % 1000))
            .args(filter)
            .output()?;
        // A controller and a broker on one host often have the same user.
        let is_foreign = |pid: u32| self.unit.is_none() && Path::new(&format!("/proc/{pid}")).exists();
        journal_text(&output.stdout, is_foreign)
    }
}

/// An entry of `journalctl --output=json`.
#[derive(Deserialize)]
struct JournalEntry {
    #[serde(rename = "MESSAGE")]
    message: Option<JournalMessage>,
    #[serde(rename = "_PID")]
    pid: Option<String>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum JournalMessage {
    Text(String),
    /// A message with control characters, or with invalid UTF-8.
    Bytes(Vec<u8>),
}

/// Returns the messages of these entries, except those of foreign processes.
fn journal_text(json: &[u8], is_foreign: impl Fn(u32) -> bool) -> io::Result<String> {
    let mut text = String::new();
    for entry in serde_json::Deserializer::from_slice(json).into_iter() {
        let JournalEntry { message, pid } = entry?;
        if pid.and_then(|pid| pid.parse().ok()).is_some_and(&is_foreign) {
            continue;
        }
        match message {
            Some(JournalMessage::Text(line)) => text += &line,
            Some(JournalMessage::Bytes(line)) => text += &String::from_utf8_lossy(&line),
            None => continue,
        }
        text.push('\n');
    }
    Ok(text)
}

impl LogFile {
    /// Opens a regular file with the permissions of its writer.
    fn open(&self, path: &Path) -> io::Result<File> {
        let (uid, gid, groups) = self.writer.clone();
        let _user = User { uid, gid, groups }.act()?;
        // If Kafka runs as root, another user can still own the directory.
        let handle = open_handle(CWD, path, OFlags::empty())?;
        let link = format!("/proc/self/fd/{}", handle.as_raw_fd());
        if !handle.metadata()?.is_file() || fs::read_link(&link)? != path {
            return Err(io::ErrorKind::InvalidInput.into());
        }
        File::open(link)
    }

    fn read(&self, path: &Path, since: i64) -> io::Result<String> {
        let (file, old) = (self.open(path)?, &self.position);
        let end = Position::end_of(&file)?;
        if end.modified < since || end.modified == old.modified {
            return Ok(String::new());
        }
        let is_appended = end.length > old.length && digest(&file, old.length)? == old.digest;
        let size = end.length - if is_appended { old.length } else { 0 };
        let bytes = read_before(&file, end.length, size.min(TAIL_BYTES))?;
        Ok(excerpt::recent(
            &String::from_utf8_lossy(&bytes),
            since,
            end.modified,
        ))
    }
}

impl Position {
    fn end_of(file: &File) -> io::Result<Position> {
        let metadata = file.metadata()?;
        Ok(Position {
            modified: metadata
                .mtime()
                .saturating_mul(1000)
                .saturating_add(metadata.mtime_nsec() / 1_000_000),
            length: metadata.len(),
            digest: digest(file, metadata.len())?,
        })
    }
}

fn digest(file: &File, end: u64) -> io::Result<String> {
    Ok(hex::encode(Sha256::digest(read_before(
        file,
        end,
        end.min(DIGEST_BYTES),
    )?)))
}

fn read_before(file: &File, end: u64, size: u64) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; size.try_into().map_err(io::Error::other)?];
    file.read_exact_at(&mut bytes, end - size).map(|()| bytes)
}

/// Returns the targets of a process's stdout and stderr.
fn outputs(pid: u32) -> impl Iterator<Item = PathBuf> {
    [1, 2]
        .into_iter()
        .flat_map(move |fd| fs::read_link(format!("/proc/{pid}/fd/{fd}")))
}

/// Returns the service in a process's control groups. A user can name only the groups below it.
pub(crate) fn unit(groups: &str) -> Option<String> {
    let name = |line: &str| {
        let name = line.split('/').skip(1).find(|it| !it.ends_with(".slice"))?;
        name.ends_with(".service").then(|| name.to_owned())
    };
    groups.lines().find_map(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn journal_omits_the_output_of_foreign_processes() {
        let json = br#"{"MESSAGE":"meta.properties is missing","_PID":"7"}
            {"MESSAGE":"Node 3001 disconnected","_PID":"8"}
            {"MESSAGE":[111,107,255],"_UID":"0"}"#;
        let text = journal_text(json, |pid| pid == 8).unwrap();
        assert_eq!(text, "meta.properties is missing\nok\u{fffd}\n");
    }

    #[test]
    fn log_is_read_from_its_position_and_not_through_a_link() {
        let directory = tempfile::tempdir().unwrap();
        let [path, link] = ["out", "link"].map(|name| directory.path().canonicalize().unwrap().join(name));
        fs::write(&path, "old\n").unwrap();
        let position = Position {
            modified: 0,
            ..Position::end_of(&File::open(&path).unwrap()).unwrap()
        };
        let file = LogFile {
            writer: (0, 0, Vec::new()),
            position,
        };
        for (content, expected) in [("old\nnew\n", "new"), ("replaced\n", "replaced")] {
            fs::write(&path, content).unwrap();
            assert_eq!(file.read(&path, 0).unwrap(), expected);
        }
        std::os::unix::fs::symlink(&path, &link).unwrap();
        assert!(file.read(&link, 0).is_err());
    }
}
