//! Compares a broker's unit with its process.

use std::fs;
use std::path::{Path, PathBuf};

use itertools::Itertools;
use kraft_bridge_files::atomic_file::list_names;
use kraft_bridge_files::handle::{OFlags, open_handle};
use rustix::fs::CWD;

use super::dependencies::waits_for_zookeeper;
use super::model::{Broker, DROP_IN, UNITS, Unit, drop_in};
use super::systemctl::Properties;
use crate::kafka::references::absolute_paths;
use crate::kafka::variables::Variables;
use crate::task::process::read_regular;

/// Parts of a command that starts Kafka without a script of the operator.
const STANDARD_COMMANDS: [&str; 2] = ["kafka-server-start", "kafka.Kafka"];
/// The directives with the commands that a drop-in keeps.
const KEPT_COMMANDS: [&str; 5] = [
    "ExecCondition",
    "ExecStartPre",
    "ExecStartPost",
    "ExecReload",
    "ExecStopPost",
];

/// The other directives whose paths must exist.
#[rustfmt::skip]
const PATH_DIRECTIVES: [&str; 12] = [
    "AssertPathExists", "AssertPathIsDirectory", "BindPaths", "BindReadOnlyPaths", "ConditionPathExists", "ConditionPathIsDirectory",
    "ReadOnlyDirectories", "ReadOnlyPaths", "ReadWriteDirectories", "ReadWritePaths", "StandardError", "StandardOutput",
];
/// The restrictions that a controller takes from its broker, each with the value that means none.
#[rustfmt::skip]
pub(super) const SANDBOX: [(&str, &str); 16] = [
    ("LockPersonality", "no"), ("MemoryHigh", "infinity"), ("MemoryMax", "infinity"), ("PrivateDevices", "no"),
    ("PrivateTmp", "no"), ("ProtectClock", "no"), ("ProtectControlGroups", "no"), ("ProtectHome", "no"),
    ("ProtectHostname", "no"), ("ProtectKernelLogs", "no"), ("ProtectKernelModules", "no"), ("ProtectKernelTunables", "no"),
    ("ProtectSystem", "no"), ("RestrictRealtime", "no"), ("RestrictSUIDSGID", "no"), ("UMask", "0022"),
];
/// The size of the largest script that is read.
const SCRIPT_BYTES_MAX: u64 = 1 << 20;

/// A script that a unit runs.
pub(super) struct Script {
    pub(super) path: PathBuf,
    text: String,
}

impl Script {
    /// Reads a script; `None` if the file is missing or of another kind.
    pub(super) fn read(path: &Path) -> Option<Script> {
        let handle = open_handle(CWD, path, OFlags::empty()).ok()?;
        let text = String::from_utf8(read_regular(&handle, SCRIPT_BYTES_MAX).ok()?).ok()?;
        let is_script = text.starts_with("#!") || path.extension().is_some_and(|ending| ending == "sh");
        is_script.then(|| Script {
            path: path.to_owned(),
            text,
        })
    }

    /// Returns the scripts that a command names.
    fn of(command: &str) -> impl Iterator<Item = Script> {
        absolute_paths(without_prefixes(command)).filter_map(Script::read)
    }

    fn is_shell(&self) -> bool {
        let first = self.text.lines().next().unwrap_or_default();
        first.starts_with("#!") && first.split_whitespace().any(|word| word.ends_with("sh"))
    }

    /// Returns the files that it includes by their absolute paths.
    pub(super) fn sourced_files(&self) -> impl Iterator<Item = PathBuf> {
        let pairs = self
            .code()
            .flat_map(|line| line.split_whitespace().tuple_windows());
        pairs
            .filter(|(command, _)| [".", "source"].contains(command))
            .flat_map(|(_, file)| absolute_paths(file).map(Path::to_owned))
    }

    /// Returns the lines that are not comments.
    fn code(&self) -> impl Iterator<Item = &str> {
        self.text
            .lines()
            .filter(|line| !line.trim_start().starts_with('#'))
    }
}

pub(super) fn describe(name: &str, shown: &Properties, broker: &Broker, umask: Option<String>) -> Unit {
    let has_drop_in = drop_in(name, DROP_IN).exists();
    let sandbox = sandbox(shown, umask.as_deref());
    let mut directives = lacking_directives(shown, broker, umask, has_drop_in);
    directives.extend(detaching_directives(name));
    let mut unit = Unit {
        edited_variables: None,
        name: name.to_owned(),
        has_drop_in,
        variables: shown.variables(),
        commands: values(shown, &["ExecStart"]),
        directives,
        doubts: Vec::new(),
        kept_commands: Vec::new(),
        sandbox,
    };
    let others = values(shown, &KEPT_COMMANDS);
    if !others.is_empty() && values(shown, &["User"]).is_empty() {
        // These commands ran as root.
        unit.directives
            .push(("PermissionsStartOnly".to_owned(), "yes".to_owned()));
    }
    if !is_standard(shown.get("ExecStart"), &unit.variables) {
        let script = start_script(&unit).map_or("the script in ExecStart".to_owned(), |script| {
            script.path.display().to_string()
        });
        unit.doubts.push(format!(
            "{script} will no longer run, and only its user, directory, umask, file limit and the current values of its \
             variables are kept. A profile or another file that it has read will have no effect"
        ));
    }
    for key in KEPT_COMMANDS {
        for command in values(shown, &[key]) {
            // A drop-in resets the directive with an empty value, and the migration removes a wait for port 2181.
            if command.is_empty() || (key == "ExecStartPre" && waits_for_zookeeper(&command)) {
                continue;
            }
            let name = format!("{key}={}", shown_words(&command));
            // systemd runs it only on request.
            let reason = doubt(&command, &broker.config).filter(|_| key != "ExecReload");
            unit.doubts
                .extend(reason.map(|reason| format!("{name} will still run, and {reason}")));
            unit.kept_commands.push(name);
        }
    }
    let links = ["requires", "wants"]
        .into_iter()
        .flat_map(|kind| list_names(format!("{UNITS}/{name}.{kind}").as_ref()));
    let links = links.flatten().filter(|link| names_zookeeper(link));
    unit.doubts
        .extend(links.map(|link| format!("its link to {link} will remain")));
    // Root does not write through a link, so such a script gets no mark.
    if let Some(script) = init_script(name).filter(|path| path.is_symlink()) {
        let script = script.display();
        unit.doubts.push(format!(
            "{script} is a link, and would still start the old release; replace it with a copy: \
             `cp --remove-destination \"$(realpath {script})\" {script}`"
        ));
    }
    unit
}

/// Returns the path of the shell script in `/etc/init.d` that has the name of a unit, if there is one.
pub(super) fn init_script(unit: &str) -> Option<PathBuf> {
    let script = Script::read(&Path::new("/etc/init.d").join(unit.trim_end_matches(".service")))?;
    script.is_shell().then_some(script.path)
}

/// Returns the script of the operator that started Kafka; `None` if the unit did that directly.
pub(super) fn start_script(unit: &Unit) -> Option<Script> {
    let command = unit.commands.last()?;
    Script::of(command)
        .next()
        .filter(|_| !is_standard(command, &unit.variables))
}

/// Returns the values that a drop-in keeps, and that can name a path without which the node does not start as before.
pub(super) fn values_with_paths(shown: &Properties) -> Vec<String> {
    let commands = values(shown, &KEPT_COMMANDS);
    let commands = commands
        .iter()
        .map(|command| without_prefixes(command).to_owned());
    let files = shown.environment_files().filter(|path| path.exists());
    let files = files.map(|path| path.display().to_string());
    commands
        .chain(files)
        .chain(values(shown, &PATH_DIRECTIVES))
        .collect()
}

/// Returns the directives of an earlier drop-in that detach a unit from the release that it ran before.
fn detaching_directives(name: &str) -> Vec<(String, String)> {
    let text = fs::read_to_string(drop_in(name, DROP_IN)).unwrap_or_default();
    let entries = text.lines().filter_map(|line| line.split_once('='));
    entries
        .filter(|(key, value)| {
            *key == "ReadWritePaths" || (*key == "WorkingDirectory" && value.starts_with('-'))
        })
        .map(|(key, value)| (key.to_owned(), value.replace("%%", "%")))
        .collect()
}

/// Returns the reason why a kept command, or a script that it names, may not work after the migration.
fn doubt(command: &str, config: &Path) -> Option<String> {
    let scripts = Vec::from_iter(Script::of(command));
    let lines = Vec::from_iter(scripts.iter().flat_map(Script::code).chain([command]));
    let file = config.file_name()?.to_string_lossy();
    if lines.iter().any(|line| line.contains(&*file)) {
        return Some(format!("names {file}, which Kafka will no longer read"));
    }
    let needs_zookeeper = lines
        .iter()
        .any(|line| names_zookeeper(line) || waits_for_zookeeper(line));
    needs_zookeeper.then(|| "names ZooKeeper or its port".to_owned())
}

/// Returns the program of a command and its absolute paths. Any other argument can be a secret.
fn shown_words(command: &str) -> String {
    let mut words = without_prefixes(command)
        .split_whitespace()
        .map(|word| word.trim_matches(['"', '\'']));
    let program = words.next();
    program
        .into_iter()
        .chain(words.filter(|word| word.starts_with('/')))
        .join(" ")
}

fn without_prefixes(command: &str) -> &str {
    command.trim_start_matches(['-', '@', ':', '+', '!'])
}

/// Returns the restrictions that a unit sets. A script may have changed the `umask` of its process.
fn sandbox(shown: &Properties, umask: Option<&str>) -> Vec<(String, String)> {
    let values = SANDBOX.into_iter().filter_map(|(key, none)| {
        let value = umask.filter(|_| key == "UMask").unwrap_or(shown.get(key));
        (!value.is_empty() && value != none).then(|| (key.to_owned(), value.to_owned()))
    });
    values.collect()
}

/// Returns true if a `command`, in which `$NAME` and `${NAME}` refer to `variables`, starts Kafka directly.
fn is_standard(command: &str, variables: &Variables) -> bool {
    let values = command.split('$').skip(1).filter_map(|rest| {
        let mut names = rest
            .trim_start_matches('{')
            .split(|character: char| !character.is_ascii_alphanumeric() && character != '_');
        variables.get(names.next()?).map(String::as_str)
    });
    values
        .chain([command])
        .any(|text| STANDARD_COMMANDS.iter().any(|part| text.contains(part)))
}

/// Returns the directives for those properties of a broker's process that its unit does not set.
fn lacking_directives(
    shown: &Properties,
    broker: &Broker,
    umask: Option<String>,
    has_drop_in: bool,
) -> Vec<(String, String)> {
    let umask = umask.unwrap_or(shown.get("UMask").to_owned());
    let has_umask = umask == shown.get("UMask");
    let has_user = shown.get("User") == broker.account.user;
    let has_limit = shown
        .get("LimitNOFILE")
        .parse()
        .ok()
        .is_none_or(|limit: u64| limit >= broker.file_limit);
    let directory = Path::new("/").join(shown.get("WorkingDirectory")).canonicalize();
    let has_directory = directory.is_ok_and(|directory| directory == broker.directory);
    let directives = [
        (has_user, "User", broker.account.user.clone()),
        (has_user, "Group", broker.account.group.clone()),
        (has_umask, "UMask", umask),
        (has_limit, "LimitNOFILE", broker.file_limit.to_string()),
        (
            has_directory,
            "WorkingDirectory",
            broker.directory.display().to_string(),
        ),
    ];
    // An earlier drop-in may be the source of a value, and will be replaced.
    let lacking = directives
        .into_iter()
        .filter(|(is_set, ..)| has_drop_in || !is_set);
    lacking.map(|(_, key, value)| (key.to_owned(), value)).collect()
}

/// Returns the values of some directives in the operator's files.
pub(super) fn values(shown: &Properties, keys: &[&str]) -> Vec<String> {
    let files = shown.files().filter(|path| !path.ends_with(DROP_IN));
    let text = files.flat_map(fs::read_to_string).join("\n").replace("\\\n", " ");
    let entries = text.lines().filter_map(|line| line.split_once('='));
    entries
        .filter(|(key, _)| keys.contains(&key.trim()))
        .map(|(_, value)| value.trim().to_owned())
        .collect()
}

/// Returns true if a command that a drop-in keeps runs as root.
pub(super) fn has_root_commands(shown: &Properties) -> bool {
    let runs_all_as_root =
        ["", "root", "0"].contains(&shown.get("User")) || shown.get("PermissionsStartOnly") == "yes";
    // With the prefix `+` or `!`, systemd does not apply `User=` to a command.
    let is_privileged = |command: &str| {
        command
            .trim_start_matches(['-', '@', ':'])
            .starts_with(['+', '!'])
    };
    values(shown, &KEPT_COMMANDS)
        .iter()
        .any(|command| runs_all_as_root || is_privileged(command))
}

fn names_zookeeper(text: &str) -> bool {
    text.to_lowercase()
        .split(|character: char| !character.is_alphanumeric())
        .any(|word| ["zookeeper", "zk", "2182", "2281"].contains(&word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn script_of_a_kept_command_is_searched_without_its_comments() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("prepare");
        for (code, expected) in [
            (
                "until nc -z localhost 2181; do sleep 1; done",
                Some("names ZooKeeper or its port"),
            ),
            (
                "sed -i s/@IP@/$IP/ $CONF/server.properties",
                Some("names server.properties, which Kafka will no longer read"),
            ),
            ("# Runs after ZooKeeper.\nmkdir -p /run/kafka", None),
        ] {
            fs::write(&path, format!("#!/bin/sh\n{code}\n")).unwrap();
            let command = format!("-{} --token made-up", path.display());

            assert_eq!(
                doubt(&command, "/k/server.properties".as_ref()).as_deref(),
                expected
            );
            assert_eq!(shown_words(&command), path.display().to_string());
        }
    }

    #[test]
    fn start_command_can_be_in_the_variables_that_it_refers_to() {
        let variables = Variables::from([("MAIN".to_owned(), "kafka.Kafka".to_owned())]);

        for (command, expected) in [
            ("/bin/bash $RUN $MAIN $CONFIG", true),
            ("/opt/kafka/bin/kafka-run-class.sh ${MAIN}", true),
            ("/opt/kafka/bin/kafka-server-start.sh", true),
            ("/usr/local/bin/start MAIN $MAIN_OPTIONS", false),
        ] {
            assert_eq!(is_standard(command, &variables), expected, "{command}");
        }
    }
}
