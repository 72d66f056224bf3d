//! Compares a broker's unit with its process.

use std::fs;
use std::path::Path;

use itertools::Itertools;
use kraft_bridge_files::atomic_file::list_names;

use super::dependencies::waits_for_zookeeper;

use super::model::{Broker, DROP_IN, UNITS, Unit, drop_in};
use super::systemctl::Properties;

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

pub(super) fn describe(name: &str, shown: &Properties, broker: &Broker, umask: Option<String>) -> Unit {
    let umask = umask.unwrap_or(shown.get("UMask").to_owned());
    let has_drop_in = drop_in(name, DROP_IN).exists();
    let has_user = shown.get("User") == broker.account.user;
    let has_limit = shown
        .get("LimitNOFILE")
        .parse()
        .ok()
        .is_none_or(|limit: u64| limit >= broker.file_limit);
    let directory = Path::new("/").join(shown.get("WorkingDirectory")).canonicalize();
    let directives = [
        (has_user, "User", broker.account.user.clone()),
        (has_user, "Group", broker.account.group.clone()),
        (umask == shown.get("UMask"), "UMask", umask),
        (has_limit, "LimitNOFILE", broker.file_limit.to_string()),
        (
            directory.is_ok_and(|it| it == broker.directory),
            "WorkingDirectory",
            broker.directory.display().to_string(),
        ),
    ];
    // An earlier drop-in may be the source of a value, and will be replaced.
    let lacking = directives
        .into_iter()
        .filter(|(is_set, ..)| has_drop_in || !is_set);
    let mut unit = Unit {
        name: name.to_owned(),
        has_drop_in,
        variables: shown.variables(),
        commands: values(shown, &["ExecStart"]),
        directives: lacking.map(|(_, key, value)| (key.to_owned(), value)).collect(),
        doubts: Vec::new(),
    };
    let others = values(shown, &KEPT_COMMANDS);
    if !others.is_empty() && values(shown, &["User"]).is_empty() {
        // These commands ran as root.
        unit.directives
            .push(("PermissionsStartOnly".to_owned(), "yes".to_owned()));
    }
    if !STANDARD_COMMANDS
        .iter()
        .any(|it| shown.get("ExecStart").contains(it))
    {
        unit.doubts.push(
            "its own start script will no longer run, and only that script's variables, user, directory, umask and \
             file limit are kept"
                .to_owned(),
        );
    }
    unit.doubts.extend(remaining_dependency(name, &others));
    unit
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
    values(shown, &KEPT_COMMANDS)
        .iter()
        .any(|it| runs_all_as_root || it.trim_start_matches(['-', '@', ':']).starts_with(['+', '!']))
}

fn remaining_dependency(name: &str, commands: &[String]) -> Option<String> {
    let links = ["requires", "wants"]
        .into_iter()
        .flat_map(|kind| list_names(format!("{UNITS}/{name}.{kind}").as_ref()));
    let mut texts = links
        .flatten()
        .chain(commands.iter().filter(|it| !waits_for_zookeeper(it)).cloned());
    texts
        .any(|it| {
            it.to_lowercase()
                .split(|it: char| !it.is_alphanumeric())
                .any(|word| ["zookeeper", "zk", "2182", "2281"].contains(&word))
        })
        .then(|| "one of its commands or links names ZooKeeper, and will remain".to_owned())
}
