//! The units, drop-ins and files of a node. Source: systemd.service(5) and systemd.exec(5).

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::ensure;
use itertools::Itertools;
use kraft_bridge_plan::quoted;
use kraft_bridge_protocol::text::shell_quoted;

use super::archive::START_SCRIPT;
use super::environment;
use super::ledger::{File, Kind};
use super::model::{BRIDGE_HOME, DROP_IN, Definition, Role, Software, UNITS, drop_in};
use super::unit::SANDBOX;
use crate::kafka::variables::Variables;

pub(super) const HOLD_DROP_IN: &str = "zzz-kraft-stopped.conf";
pub(super) const ZOOKEEPER_DROP_IN: &str = "zz-kraft-zookeeper.conf";
/// Stops a unit with SIGTERM. `kafka-server-stop.sh` would stop every Kafka process of the host.
const STOP_BY_SIGNAL: &str = "ExecStop=\nKillMode=control-group\nKillSignal=SIGTERM\nSuccessExitStatus=143\n";

/// Returns all variables of a node that runs `java`. `is_newer_java` is true if that rejects options of the broker's.
pub(super) fn variables(definition: &Definition, java: &Path, is_newer_java: bool) -> Variables {
    let mut variables = match definition.controller() {
        None => environment::of_broker(&definition.broker),
        Some(controller) => environment::of_controller(definition, controller),
    };
    definition.detach(&mut variables);
    if is_newer_java {
        environment::modernize(&mut variables);
    }
    let needs_java_home = java != Path::new("/usr/bin/java") || variables.contains_key("JAVA_HOME");
    if needs_java_home && let Some(home) = java.ancestors().nth(2) {
        variables.insert("JAVA_HOME".to_owned(), home.display().to_string());
    }
    if let Software::Bridge(_) = definition.software {
        variables.insert("RUST_LOG".to_owned(), "info".to_owned());
    }
    variables
}

/// Returns the arguments that run a node.
pub(super) fn command(definition: &Definition, java: &Path) -> Vec<String> {
    let broker = &definition.broker;
    let text = |path: &Path| path.display().to_string();
    let config = text(&definition.path(".properties"));
    match (&definition.software, &broker.start_script) {
        (Software::Release(archive), _) => vec![text(&archive.home().join(START_SCRIPT)), config],
        (Software::Old, Some(script)) => vec![text(script), config],
        (Software::Old, None) => {
            let main = ["-cp", &broker.class_path, "kafka.Kafka", &config].map(str::to_owned);
            [&[text(java)], &broker.options[..], &main].concat()
        }
        (Software::Bridge(jaas), _) => {
            let mut command = vec![
                format!("{BRIDGE_HOME}/kraft-bridge"),
                "serve".to_owned(),
                format!("--config={config}"),
            ];
            if jaas.is_some() {
                let path = text(&definition.path("-jaas.conf"));
                command.push(format!("--zookeeper-jaas={path}"));
            }
            command
        }
    }
}

/// Returns the files that run `command`. The unit or the drop-in is the last, because it refers to the others.
///
/// Kafka's user may have chosen the variables. If the unit `has_root_commands`, only its start command gets them.
pub(super) fn files(
    definition: &Definition,
    command: &[String],
    variables: &Variables,
    has_root_commands: bool,
) -> anyhow::Result<Vec<File>> {
    let path = definition.environment_file();
    let mut variables = variables.clone();
    let unit = match definition.controller() {
        Some(_) => controller_unit(definition, command, &path)?,
        None => {
            // The operator can still change these where they are set today.
            let own = &definition.broker.unit.variables;
            variables.retain(|name, value| {
                own.get(name)
                    .is_none_or(|own_value| own_value.split_whitespace().ne(value.split_whitespace()))
            });
            command_drop_in(definition, command, has_root_commands)?
        }
    };
    let readers = if has_root_commands {
        Kind::OfKafka
    } else {
        Kind::Secret
    };
    let mut files = vec![
        File::new(
            definition.path(".properties"),
            definition.config.0.clone(),
            Kind::OfKafka,
        ),
        File::new(path, environment_file(&definition.unit, &variables), readers),
    ];
    if let Software::Bridge(Some(jaas)) = &definition.software {
        files.push(File::new(
            definition.path("-jaas.conf"),
            jaas.0.clone(),
            Kind::OfKafka,
        ));
    }
    files.push(unit);
    Ok(files)
}

/// Returns the drop-in that stops a unit cleanly, and keeps it stopped even after a reboot.
pub(super) fn hold(unit: &str) -> File {
    let path = drop_in(unit, HOLD_DROP_IN);
    let text = format!(
        "# A migration has stopped this node, whose directories may no longer match its configuration.\n\
         # `kraft-bridge apply`, `rollback` or `revert` removes this file when it starts the node.\n\
         [Unit]\nAssertPathExists=!{}\n\n[Service]\n{STOP_BY_SIGNAL}TimeoutStopSec=0\n",
        path.display()
    );
    File::new(path, text, Kind::Public)
}

/// Returns the drop-in that starts ZooKeeper at boot during dual write. The removed dependency may have done that.
pub(super) fn wants(unit: &str, zookeeper: &BTreeSet<String>) -> File {
    let text = format!(
        "# The end of the migration removes this file.\n[Unit]\nWants={}\n",
        zookeeper.iter().join(" ")
    );
    File::new(drop_in(unit, ZOOKEEPER_DROP_IN), text, Kind::Public)
}

/// Wraps a broker's command in a shell if it must read its `variables` or redirect its output as Kafka's user.
fn with_shell(definition: &Definition, command: &[String], variables: Option<&Path>) -> Vec<String> {
    let output = definition.output();
    if variables.is_none() && output.is_none() {
        return command.to_vec();
    }
    let mut script = String::new();
    if let Some(file) = variables {
        script += &format!("set -a; . {}; ", quoted(file));
    }
    script += &format!("exec {}", command.iter().map(|word| shell_quoted(word)).join(" "));
    // With `StandardOutput=`, root would open a path that Kafka's user controls.
    if let Some((file, appends)) = &output {
        let redirection = if *appends { ">>" } else { ">" };
        script += &format!(" {redirection}{} 2>&1", quoted(file));
    }
    vec!["/bin/sh".to_owned(), "-c".to_owned(), script]
}

fn command_drop_in(
    definition: &Definition,
    command: &[String],
    has_root_commands: bool,
) -> anyhow::Result<File> {
    let broker = &definition.broker;
    let variables = definition.environment_file();
    let mut text = match &definition.role {
        Role::Broker { controllers, .. } if !controllers.is_empty() => format!(
            "[Unit]\n# A broker needs the quorum for a controlled shutdown.\nAfter={}\n\n",
            controllers.join(" ")
        ),
        _ => String::new(),
    };
    text += "[Service]\nType=simple\nPIDFile=\nRemainAfterExit=no\n";
    if !has_root_commands {
        text += &format!("EnvironmentFile={}\n", variables.display());
    }
    text += "ExecStart=\n";
    let command = with_shell(definition, command, has_root_commands.then_some(&variables));
    text += &exec_start(&command)?;
    for (key, value) in &broker.unit.directives {
        text += &directive(key, value)?;
    }
    if definition.works_in_old_release() {
        text += &working_directory(definition)?;
    }
    if let Some(logs) = definition.moved_logs().filter(|_| broker.unit.is_read_only()) {
        text += &directive("ReadWritePaths", &logs.to_string_lossy())?;
    }
    Ok(File::new(
        drop_in(&definition.unit, DROP_IN),
        text + STOP_BY_SIGNAL,
        Kind::Public,
    ))
}

fn controller_unit(definition: &Definition, command: &[String], variables: &Path) -> anyhow::Result<File> {
    let broker = &definition.broker;
    let text = format!(
        "[Unit]\nDescription=Apache Kafka KRaft controller {}\nWants=network-online.target\nAfter=network-online.target\n\n\
         [Service]\n{}{}{}EnvironmentFile={}\n{}SuccessExitStatus=143\nRestart=on-failure\nRestartSec=5\nLimitNOFILE={}\n\
         NoNewPrivileges=yes\n{}\n[Install]\nWantedBy=multi-user.target\n",
        definition.id,
        directive("User", &broker.account.user)?,
        directive("Group", &broker.account.group)?,
        working_directory(definition)?,
        variables.display(),
        exec_start(command)?,
        broker.file_limit,
        controller_sandbox(definition)?
    );
    Ok(File::new(
        Path::new(UNITS).join(&definition.unit),
        text,
        Kind::Public,
    ))
}

/// Returns the directives that restrict a controller like its broker.
fn controller_sandbox(definition: &Definition) -> anyhow::Result<String> {
    let unit = &definition.broker.unit;
    let mut text = String::new();
    // A broker on another host must not choose any other directive.
    for (key, value) in unit
        .sandbox
        .iter()
        .filter(|(key, _)| SANDBOX.iter().any(|(known, _)| known == key))
    {
        text += &directive(key, value)?;
    }
    if unit.is_read_only() {
        // The JVM unpacks the native libraries of the codecs to /tmp.
        text += "PrivateTmp=yes\n";
        for path in definition.directories() {
            text += &directive("ReadWritePaths", &double_quoted(&path.to_string_lossy()))?;
        }
    }
    Ok(text)
}

fn working_directory(definition: &Definition) -> anyhow::Result<String> {
    // With the prefix, the unit also starts once the directory has been deleted.
    let prefix = if definition.works_in_old_release() {
        "-"
    } else {
        ""
    };
    directive(
        "WorkingDirectory",
        &format!("{prefix}{}", definition.directory().display()),
    )
}

/// Returns a file that systemd and a shell read alike.
fn environment_file(unit: &str, variables: &Variables) -> String {
    let mut text = format!("# These values take precedence over those in {unit}.\n");
    for (name, value) in variables {
        let escaped = double_quoted(value).replace('$', "\\$").replace('`', "\\`");
        text += &format!("{name}={escaped}\n");
    }
    text
}

fn exec_start(command: &[String]) -> anyhow::Result<String> {
    let word = |word: &String| {
        if shell_quoted(word) == *word {
            word.clone()
        } else {
            double_quoted(word).replace('$', "$$")
        }
    };
    directive("ExecStart", &command.iter().map(word).join(" "))
}

/// Returns one line of a unit. The value can come from a broker's process.
fn directive(key: &str, value: &str) -> anyhow::Result<String> {
    ensure!(
        !value.contains(char::is_control) && !value.ends_with('\\'),
        "{key} of the unit would not fit on one line; remove control characters from the broker's paths and options"
    );
    Ok(format!("{key}={}\n", value.replace('%', "%%")))
}

fn double_quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}
