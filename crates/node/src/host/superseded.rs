//! Marks the files that a node no longer reads, so that each names its successor.
//!
//! A mark consists of lines at the top of a file. Removing them restores its bytes, and keeps any later edit.

use std::collections::BTreeSet;
use std::io::Read;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use kraft_bridge_config::keys::ZOOKEEPER_CONNECT;
use kraft_bridge_files::atomic_file::{FileError, parent};
use kraft_bridge_files::handle::{self, OFlags};
use kraft_bridge_protocol::properties;
use kraft_bridge_protocol::text::shell_quoted;

use super::environment;
use super::model::{DROP_IN, Definition, VARIABLES_PREFIX, drop_in};
use super::process::Process;
use super::systemctl::Properties;
use super::unit::{self, Script};
use crate::kafka::variables::Variables;

/// The text that each mark contains.
const TOKEN: &str = "SUPERSEDED since the KRaft migration:";
/// The directories in which distributions keep the variables of a service.
const VARIABLE_DIRECTORIES: [&str; 2] = ["/etc/default", "/etc/sysconfig"];
/// The extensions of the files in which `#` starts a comment.
const COMMENTED: [&str; 3] = ["properties", "yaml", "yml"];

/// The lines for the top of a file.
pub(super) struct Mark {
    pub(super) path: PathBuf,
    pub(super) lines: String,
}

/// Returns the marks for a node that keeps its unit, but runs with its own files and these `variables`.
pub(super) fn marks(
    definition: &Definition,
    shown: &Properties,
    variables: &Variables,
) -> anyhow::Result<Vec<Mark>> {
    let unit = &definition.unit;
    let replaced = |path: PathBuf, comment: &str, successor: &Path| {
        let successor = successor.display();
        let lines =
            format!("{comment} {TOKEN} {unit} no longer reads this file. Edit {successor} instead.\n");
        Mark { path, lines }
    };
    let mut marks = Vec::new();
    if let Some(path) = old_config(definition)? {
        marks.push(replaced(path, "#", &definition.path(".properties")));
    }
    let jaas = environment::jaas(&definition.broker).and_then(|path| definition.moved(&path));
    for (path, copy) in definition.replaced_files(variables) {
        if jaas.as_ref() == Some(&copy) {
            marks.push(replaced(path, "//", &copy));
        } else if COMMENTED
            .iter()
            .any(|ending| path.extension() == Some(ending.as_ref()))
        {
            marks.push(replaced(path, "#", &copy));
        }
    }

    let own_variables = definition.environment_file();
    let read = Vec::from_iter(shown.environment_files());
    let script = unit::start_script(&definition.broker.unit);
    let name = unit.trim_end_matches(".service");
    let conventional = VARIABLE_DIRECTORIES.map(|directory| Path::new(directory).join(name));
    // Kafka's user may own the script, and must not choose any other file for root to write.
    let is_in_root_directory = |path: &PathBuf| VARIABLE_DIRECTORIES.map(Path::new).contains(&parent(path));
    let sourced = script
        .iter()
        .flat_map(Script::sourced_files)
        .filter(is_in_root_directory);
    let all = sourced.chain(conventional).chain(read.clone());
    for path in all.filter(|path| is_for_kafka(path, name)) {
        marks.push(if read.contains(&path) {
            let lines = format!(
                "# {TOKEN} the variables in {} take precedence over those in this file.\n",
                own_variables.display()
            );
            Mark { path, lines }
        } else {
            replaced(path, "#", &own_variables)
        });
    }

    // Run by hand, it would stop every Kafka process of the host, and start the old release.
    if let Some(init_script) = unit::init_script(unit) {
        let advice = if shown.get("SourcePath").is_empty() {
            "systemd runs Kafka"
        } else {
            "systemd runs Kafka, but generates its unit from this file. Do not delete it"
        };
        // The unit itself still runs the script if it has lost its drop-in, and must not wait for its own job.
        let (group, unit) = (shell_quoted(&format!("/{unit}")), shell_quoted(unit));
        let lines = format!(
            "grep -qsF {group} /proc/self/cgroup || exec systemctl \"$@\" {unit} # {TOKEN} {advice}.\n"
        );
        marks.push(Mark {
            path: init_script,
            lines,
        });
    }
    marks.extend(script.map(|script| replaced(script.path, "#", &drop_in(unit, DROP_IN))));

    let mut seen = BTreeSet::new();
    // On Red Hat, a unit names the init script by another path. Root does not write through a link.
    marks.retain(|mark| {
        mark.path.is_file() && !mark.path.is_symlink() && seen.insert(mark.path.canonicalize().ok())
    });
    Ok(marks)
}

/// Replaces the mark of a file with `lines`, which are empty to remove it. Skips a file that is missing or read-only.
///
/// It writes in place, because the file can have an ACL. No running node depends on the file.
pub(super) fn set(path: &Path, lines: &str) -> Result<(), FileError> {
    let Ok(mut file) = handle::open_with(path, OFlags::RDWR, 0) else {
        return Ok(());
    };
    let mut content = Vec::new();
    file.read_to_end(&mut content)
        .map_err(FileError::at(path, "read"))?;
    let marked = with_mark(&content, lines);
    if marked == content {
        return Ok(());
    }
    file.write_all_at(&marked, 0)
        .and_then(|()| file.set_len(marked.len() as u64))
        .and_then(|()| file.sync_all())
        .map_err(FileError::at(path, "write"))
}

/// Returns the content of a file with `mark` in place of any earlier one.
pub(super) fn with_mark(content: &[u8], mark: &str) -> Vec<u8> {
    let lines = content.split_inclusive(|byte| *byte == b'\n');
    let mut lines = Vec::from_iter(lines.filter(|line| !String::from_utf8_lossy(line).contains(TOKEN)));
    let has_interpreter = lines
        .first()
        .is_some_and(|line| line.starts_with(b"#!") && line.ends_with(b"\n"));
    lines.insert(usize::from(has_interpreter), mark.as_bytes());
    lines.concat()
}

/// Returns the real path of the node's old configuration file, unless it or another node still runs with it.
fn old_config(definition: &Definition) -> anyhow::Result<Option<PathBuf>> {
    let named = &definition.broker.config;
    let argument = format!("\0{}\0", named.display());
    let is_shared = Process::list()?.iter().any(|process| {
        process.cmdline.contains(&argument) && process.unit.as_ref() != Some(&definition.unit)
    });
    // Kafka's user may have replaced the file with a link to any other.
    let is_config = |path: &PathBuf| {
        let text = handle::read(path).ok().filter(|content| !content.contains(&0));
        let settings = text.and_then(|text| properties::decode(&text).ok());
        settings.is_some_and(|settings| settings.contains_key(ZOOKEEPER_CONNECT))
    };
    let real = named.canonicalize().ok().filter(is_config);
    Ok(real.filter(|_| !is_shared && *named != definition.path(".properties")))
}

/// Returns false for a file with the variables of other services too, such as `/etc/environment`.
fn is_for_kafka(path: &Path, service: &str) -> bool {
    let text = path.to_string_lossy();
    (text.contains("kafka") || path.ends_with(service)) && !text.starts_with(VARIABLES_PREFIX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mark_is_replaced_and_removed_without_other_changes() {
        let mark = |text| format!("# {TOKEN} {text}\n");
        for (original, expected) in [
            (
                &b"a=\xe9\r\nb"[..],
                &b"# SUPERSEDED since the KRaft migration: new\na=\xe9\r\nb"[..],
            ),
            (
                b"#!/bin/sh\nstart\n",
                b"#!/bin/sh\n# SUPERSEDED since the KRaft migration: new\nstart\n",
            ),
            (b"", b"# SUPERSEDED since the KRaft migration: new\n"),
        ] {
            let marked = with_mark(&with_mark(original, &mark("old")), &mark("new"));

            assert_eq!(marked, expected);
            assert_eq!(with_mark(&marked, ""), original);
        }
    }
}
