//! Removes a unit's dependencies on ZooKeeper. A drop-in cannot do that, so the unit's own files change.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use kraft_bridge_files::atomic_file::FileError;

use super::ledger::{File, Ledger};
use super::model::{UNITS, drop_in};
use super::process::Process;
use super::render::ZOOKEEPER_DROP_IN;
use super::systemctl::Properties;

/// The directives through which one unit starts or stops another. `After=` alone has no such effect.
pub(super) const DIRECTIVES: [&str; 6] = ["Requires", "Requisite", "BindsTo", "PartOf", "Wants", "Upholds"];

/// Returns the unit's files that depend on ZooKeeper, without those dependencies, and the units that they named.
pub(super) fn remove(unit: &str, ledger: &Ledger) -> anyhow::Result<(Vec<File>, BTreeSet<String>)> {
    let servers = Process::list()?.into_iter().filter(Process::is_zookeeper);
    let server_units = Vec::from_iter(servers.filter_map(|server| server.unit));
    let is_zookeeper =
        |name: &str| name.contains("zookeeper") || server_units.iter().any(|server| server == name);
    let shown = Properties::of(unit)?;
    // After an interruption, systemd can list a drop-in that no longer exists.
    let paths = shown
        .files()
        .filter(|path| path.exists() && !path.ends_with(ZOOKEEPER_DROP_IN));

    let mut files = Vec::new();
    let mut removed = BTreeSet::new();
    for path in paths {
        let text = fs::read(&path).map_err(FileError::at(&path, "read"))?;
        let text = String::from_utf8_lossy(&text);
        let (edited, undo) = strip(&text, is_zookeeper, &mut removed);
        let target = editable(&path, unit);
        if edited != text || ledger.is_edited(unit, &target) {
            files.push(File::edit_of(&path, target, edited, undo)?);
        }
    }
    Ok((files, removed))
}

/// Returns the file itself, or the one that overrides the file of a package or the template of several instances.
fn editable(path: &Path, unit: &str) -> PathBuf {
    match path.file_name().and_then(|name| name.to_str()) {
        Some(name) if name.ends_with(".conf") => drop_in(unit, name),
        _ => Path::new(UNITS).join(unit),
    }
}

/// Returns the text without the dependencies, and sections that add them again.
fn strip(
    text: &str,
    is_zookeeper: impl Fn(&str) -> bool,
    removed: &mut BTreeSet<String>,
) -> (String, String) {
    let lines = Vec::from_iter(text.split_inclusive('\n'));
    let entries = lines
        .chunk_by(|line, _| line.ends_with("\\\n"))
        .map(<[&str]>::concat);
    let mut edited = String::new();
    let mut undo = String::new();
    for entry in entries {
        let (key, value) = entry.split_once('=').unwrap_or_default();
        let words = value.split_whitespace().filter(|word| *word != "\\");
        let (dropped, kept): (Vec<_>, Vec<_>) = words.partition(|word| is_zookeeper(word));
        match key.trim() {
            "ExecStartPre" if waits_for_zookeeper(value) => undo += &format!("\n[Service]\n{entry}"),
            key if DIRECTIVES.contains(&key) && !dropped.is_empty() => {
                undo += &format!("\n[Unit]\n{entry}");
                removed.extend(dropped.into_iter().map(str::to_owned));
                if !kept.is_empty() {
                    edited += &format!("{key}={}\n", kept.join(" "));
                }
            }
            _ => edited += &entry,
        }
    }
    (edited, undo)
}

/// Returns true if a command has ZooKeeper's default port.
pub(super) fn waits_for_zookeeper(command: &str) -> bool {
    command
        .split(|character: char| !character.is_alphanumeric())
        .any(|word| word == "2181")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_dependencies_on_zookeeper_are_removed() {
        let text = "[Unit]\n# Requires=zk.service\nRequires = a.mount \\\n  zk.service\nPartOf=zk.service\nAfter=zk.service\n\
                    [Service]\nExecStartPre=/bin/nc -z localhost 2181\nExecStartPre=/bin/true";
        let mut removed = BTreeSet::new();
        let (edited, undo) = strip(text, |name| name == "zk.service", &mut removed);
        assert!(
            undo.ends_with(
                "\n[Unit]\nPartOf=zk.service\n\n[Service]\nExecStartPre=/bin/nc -z localhost 2181\n"
            )
        );
        assert_eq!(
            edited,
            "[Unit]\n# Requires=zk.service\nRequires=a.mount\nAfter=zk.service\n[Service]\nExecStartPre=/bin/true"
        );
        assert_eq!(removed, ["zk.service".to_owned()].into());
    }

    #[test]
    fn files_of_packages_and_templates_are_overridden() {
        for (path, expected) in [
            ("/lib/systemd/system/kafka@.service", "kafka@1.service"),
            (
                "/lib/systemd/system/kafka@.service.d/a.conf",
                "kafka@1.service.d/a.conf",
            ),
        ] {
            assert_eq!(
                editable(Path::new(path), "kafka@1.service"),
                Path::new(UNITS).join(expected)
            );
        }
    }
}
