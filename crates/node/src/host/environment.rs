//! The variables with which another start script runs the same JVM as a broker's old script, wrapper and unit did.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::slice;

use itertools::Itertools;
use kraft_bridge_protocol::endpoint::is_loopback;

use super::model::{Broker, Controller, Definition};
use crate::kafka::jvm::{AGENTS, DEFAULT_TUNING, HEAP_OPTIONS, LOG_DIR as LOG_DIR_OPTION};
use crate::kafka::references::{absolute_paths, relocate};
use crate::kafka::variables::{
    HEAP, JMX, JMX_PORT, LOG_DIR, LOG4J_FILES, LOGGING, OPTIONS, READ_BY_JAVA, RMI_HOST, TUNING, Variables,
    controller_heap, from_options, is_exportable, is_modern, joined_options,
};

pub(super) const JAAS: &str = "-Djava.security.auth.login.config=";
const EXTRA: &str = "EXTRA_ARGS";
const GC_LOG: &str = "KAFKA_GC_LOG_OPTS";
const READ_BY_SCRIPT: [&str; 7] = [HEAP, TUNING, GC_LOG, JMX, LOGGING, OPTIONS, EXTRA];
const MANAGEMENT: &str = "-Dcom.sun.management.";
const RMI_PORT: &str = "-Dcom.sun.management.jmxremote.rmi.port=";
/// The JMX options that Kafka's scripts apply by default, after [`MANAGEMENT`].
const DEFAULT_JMX: [&str; 4] = [
    "jmxremote",
    "jmxremote=true",
    "jmxremote.authenticate=false",
    "jmxremote.ssl=false",
];
/// The variables that systemd, a shell or Kafka's scripts set for one process.
#[rustfmt::skip]
const TRANSIENT: &[&str] = &[
    "_", "CLASSPATH", "DAEMON_MODE", "HOME", "INVOCATION_ID", "JOURNAL_STREAM", "LOGNAME", "MAIL", "NOTIFY_SOCKET", "OLDPWD",
    "PIDFILE", "PWD", "SHELL", "SHLVL", "TERM", "USER", "CREDENTIALS_DIRECTORY", "RUNTIME_DIRECTORY",
];
const TRANSIENT_PREFIXES: [&str; 5] = ["MEMORY_PRESSURE_", "SUDO_", "SYSTEMD_", "WATCHDOG_", "XDG_"];
/// Prefixes of the options that name a broker's own output, or a file that can contain its ports.
#[rustfmt::skip]
const ONLY_FOR_BROKER: [&str; 10] = [
    "-Xlog", "-Dlog4j", LOG_DIR_OPTION, "-XX:HeapDumpPath", "-XX:ErrorFile", "-XX:StartFlightRecording", "-XX:NewSize",
    "-XX:MaxNewSize", "-Djava.io.tmpdir", "-Dcom.sun.management.config.file",
];
/// The characters around a port in an option.
const DELIMITERS: [char; 3] = ['=', ':', ','];

/// Returns all variables of a broker.
pub fn of_broker(broker: &Broker) -> Variables {
    let mut variables = broker.variables.clone();
    variables.retain(|name, _| {
        is_exportable(name)
            && !TRANSIENT.contains(&name.as_str())
            && !starts_with_any(name, &TRANSIENT_PREFIXES)
    });
    add_unexported_options(broker, &mut variables);
    edit_options(&mut variables, |option| {
        match option.strip_prefix(JAAS) {
            // A rehearsal, and a controller on another host, have another working directory.
            Some(path) if !path.contains([':', '=']) => {
                Some(format!("{JAAS}{}", broker.directory.join(path).display()))
            }
            _ => (!is_added_by_script(broker, option)).then(|| option.to_owned()),
        }
    });
    variables.retain(|name, value| broker.variables.contains_key(name) || !value.split(' ').all(is_default));
    let logs = broker
        .options
        .iter()
        .find_map(|option| option.strip_prefix(LOG_DIR_OPTION));
    if let Some(path) = logs {
        variables.insert(LOG_DIR.to_owned(), path.to_owned());
    }
    if logs.is_none() && broker.start_script.is_none() {
        // By default, the script would add a GC log in the installation, which belongs to root.
        variables
            .entry(EXTRA.to_owned())
            .or_insert("-name kafkaServer".to_owned());
    }
    // The option that the script has derived from this variable is kept, and must not appear twice.
    if let Some(value) = variables.get_mut("KAFKA_DEBUG") {
        value.clear();
    }
    if !broker.plugins.is_empty() || broker.unit.variables.contains_key("CLASSPATH") {
        let class_path = broker.plugins.iter().map(|plugin| plugin.display()).join(":");
        variables.insert("CLASSPATH".to_owned(), class_path);
    }
    variables
}

/// Adds the JVM options that none of a broker's variables contains. A script can set a variable without exporting it.
fn add_unexported_options(broker: &Broker, variables: &mut Variables) {
    let exported = joined_options(options(&broker.variables));
    let mut added = joined_options(broker.options.iter().map(String::as_str));
    added.retain(|option| !exported.contains(option));
    let is_own_log = |option: &&String| {
        option.starts_with("-Xlog")
            && !option.contains("kafkaServer-gc.log")
            && from_options(slice::from_ref(option)).is_empty()
    };
    let logs = added
        .iter()
        .filter(is_own_log)
        .map(|option| (GC_LOG.to_owned(), option.clone()));
    for (name, options) in from_options(&added).into_iter().chain(logs) {
        *variables.entry(name).or_default() += &format!(" {options}");
    }
}

/// Returns all variables of a dedicated controller. It shares no port and no output with the broker.
pub(super) fn of_controller(definition: &Definition, controller: &Controller) -> Variables {
    let mut variables = of_broker(&definition.broker);
    let broker_heap = options(&variables)
        .filter(|option| starts_with_any(option, &HEAP_OPTIONS))
        .join(" ");
    let heap = controller_heap(&broker_heap);
    let is_elsewhere = controller.copies.is_some();
    edit_options(&mut variables, |option| {
        let is_agent = starts_with_any(option, &AGENTS);
        // The port of such an agent is its default, or is set in a file.
        let has_hidden_port = is_agent && ports_in(option).next().is_none();
        let names_broker_host =
            option.starts_with(RMI_HOST) || bound_host(option).is_some_and(is_own_address);
        let is_dropped = starts_with_any(option, &HEAP_OPTIONS)
            || starts_with_any(option, &ONLY_FOR_BROKER)
            || has_hidden_port
            || (is_elsewhere && names_broker_host);
        (!is_dropped).then(|| shift_ports(option, controller.port_offset))
    });
    variables.retain(|name, value| !value.is_empty() && name != GC_LOG);
    if let Some(port) = variables.get_mut("JMX_PORT") {
        *port = shift(port, controller.port_offset);
    }
    for value in variables.values_mut() {
        *value = relocate(value, |path| {
            let mut copies = controller.copies.iter().flatten();
            copies
                .any(|copy| is_named(copy, path))
                .then(|| definition.copy_of(path))
        });
    }
    variables.insert(HEAP.to_owned(), heap);
    variables.insert(LOG_DIR.to_owned(), definition.logs().display().to_string());
    variables
}

/// Returns a broker with the changes that the operator has since made to the variables of its `unit`.
pub(super) fn updated(broker: &Broker, unit: Variables) -> Broker {
    let old = &broker.unit.variables;
    let mut new = broker.clone();
    let names = old.keys().chain(unit.keys()).unique();
    for name in names.filter(|name| old.get(*name) != unit.get(*name)) {
        let mut before = new.variables.remove(name).unwrap_or_default();
        if name == OPTIONS {
            // Kafka's scripts have no default for it, so the other options are those that a wrapper has appended.
            before = old.get(name).cloned().unwrap_or_default();
        }
        new.options.retain(|option| match name.as_str() {
            "JMX_PORT" => !starts_with_any(option, &[JMX_PORT, RMI_PORT]),
            LOG_DIR => !option.starts_with(LOG_DIR_OPTION),
            _ => option.starts_with(LOG_DIR_OPTION) || !before.split_whitespace().contains(option.as_str()),
        });
        if let Some(after) = unit.get(name) {
            new.variables.insert(name.clone(), after.clone());
            if READ_BY_SCRIPT.contains(&name.as_str()) {
                new.options.extend(after.split_whitespace().map(str::to_owned));
            }
        }
    }
    new.unit.variables = unit;
    new
}

/// Removes the options that Java 17 rejects.
pub(super) fn modernize(variables: &mut Variables) {
    edit_options(variables, |option| is_modern(option).then(|| option.to_owned()));
}

/// Returns the JVM options in the variables.
pub(super) fn options(variables: &Variables) -> impl Iterator<Item = &str> {
    option_variables(variables).flat_map(|(_, value)| value.split_whitespace())
}

/// Returns the variables that hold JVM options.
pub(super) fn option_variables(variables: &Variables) -> impl Iterator<Item = (&str, &String)> {
    let names = READ_BY_JAVA.iter().chain(&READ_BY_SCRIPT);
    names.filter_map(|name| Some((*name, variables.get(*name)?)))
}

/// Returns true if a controller on another host would make use of a broker's option.
pub(super) fn is_for_controller(option: &str) -> bool {
    // The other words are the arguments of Kafka's script.
    let is_of_jvm = starts_with_any(option, &["-D", "-X", "--"]) || starts_with_any(option, &AGENTS);
    is_of_jvm
        && !is_default_jmx(option)
        && !starts_with_any(option, &ONLY_FOR_BROKER)
        && !option.starts_with(RMI_HOST)
}

/// Returns the ports of the agents and of JMX.
pub fn ports(variables: &Variables) -> BTreeSet<u16> {
    options(variables)
        .flat_map(ports_in)
        .chain(variables.get("JMX_PORT").and_then(|value| port(value)))
        .collect()
}

/// Returns the options of a broker that can name its input files.
pub(super) fn inputs(broker: &Broker) -> impl Iterator<Item = &String> {
    let own = broker
        .options
        .iter()
        .filter(|option| !option.starts_with("-X") && !starts_with_any(option, &ONLY_FOR_BROKER));
    READ_BY_JAVA
        .iter()
        .filter_map(|name| broker.variables.get(*name))
        .chain(own)
}

/// Returns true if a broker's JVM options or class path name a file.
pub fn is_input(broker: &Broker, file: &Path) -> bool {
    let named = crate::kafka::references::paths(inputs(broker));
    named
        .iter()
        .chain(&broker.plugins)
        .chain(&jaas(broker))
        .any(|entry| is_named(file, entry))
}

/// Returns the path of a broker's JAAS file.
pub fn jaas(broker: &Broker) -> Option<PathBuf> {
    let options = inputs(broker).join(" ");
    let value = crate::kafka::variables::option(&options, JAAS)?;
    let path = value.trim_start_matches('=').trim_start_matches("file:");
    Some(broker.directory.join(path))
}

/// Returns the path of the Log4j file in the `options` of a JVM.
pub(super) fn log4j_file(options: &[String]) -> Option<PathBuf> {
    let mut named = options
        .iter()
        .filter(|option| starts_with_any(option, &LOG4J_FILES));
    absolute_paths(named.next_back()?).next().map(Path::to_owned)
}

/// Returns the port of a broker's JMX exporter.
pub fn exporter_port(broker: &Broker) -> Option<u16> {
    let exporters = metrics_agents(broker).filter(|(_, path)| *path == "metrics");
    exporters.last().map(|(port, _)| port)
}

/// Returns the URL of a broker's JMX exporter or Jolokia agent, with `{host}` for its host.
pub fn metrics_url(broker: &Broker) -> Option<String> {
    let (port, path) = metrics_agents(broker).last()?;
    Some(format!("http://{{host}}:{port}/{path}"))
}

/// Returns the port and the path at which each agent of a broker serves metrics.
fn metrics_agents(broker: &Broker) -> impl Iterator<Item = (u16, &'static str)> {
    let agents = inputs(broker)
        .flat_map(|text| text.split_whitespace())
        .filter(|option| option.starts_with("-javaagent:"));
    agents.filter_map(|agent| {
        let path = if agent.contains("port=") {
            "jolokia"
        } else {
            "metrics"
        };
        Some((ports_in(agent).next()?, path))
    })
}

/// Returns true if a path or an entry of a class path stands for `file`.
fn is_named(file: &Path, entry: &Path) -> bool {
    entry == file || (entry.ends_with("*") && entry.parent() == file.parent())
}

/// Returns true for an option that Kafka's scripts apply by default.
fn is_default(option: &str) -> bool {
    DEFAULT_TUNING.contains(&option) || is_default_jmx(option)
}

fn is_default_jmx(option: &str) -> bool {
    option
        .strip_prefix(MANAGEMENT)
        .is_some_and(|rest| DEFAULT_JMX.contains(&rest))
}

/// Returns true for an option that Kafka's scripts derive from an argument or from another variable.
fn is_added_by_script(broker: &Broker, option: &str) -> bool {
    let port = broker.variables.get("JMX_PORT");
    let is_port = port.is_some_and(|port| {
        [JMX_PORT, RMI_PORT]
            .iter()
            .any(|prefix| option.strip_prefix(prefix) == Some(port))
    });
    let log_dirs = broker
        .options
        .iter()
        .filter(|other| other.starts_with(LOG_DIR_OPTION));
    let is_log_dir = option.starts_with(LOG_DIR_OPTION) && log_dirs.skip(1).all(|later| later != option);
    option == "-daemon" || ((is_port || is_log_dir) && !options(&broker.unit.variables).contains(&option))
}

fn edit_options(variables: &mut Variables, edit: impl Fn(&str) -> Option<String>) {
    for name in READ_BY_JAVA.iter().chain(&READ_BY_SCRIPT) {
        if let Some(value) = variables.get_mut(*name) {
            *value = value.split_whitespace().filter_map(&edit).join(" ");
        }
    }
}

/// Returns the host in `host=HOST`, or in an exporter's `HOST:PORT:FILE`.
fn bound_host(option: &str) -> Option<&str> {
    let named = option
        .split_once("host=")
        .and_then(|(_, rest)| rest.split(',').next());
    let leading = || {
        let (_, arguments) = option.split_once('=')?;
        let port = ports_in(option).next()?;
        let (host, _) = arguments.split_once(&format!(":{port}"))?;
        Some(host)
    };
    named.or_else(leading).filter(|_| can_listen(option))
}

fn is_own_address(host: &str) -> bool {
    !is_loopback(host) && !["0.0.0.0", "*", "[::]"].contains(&host)
}

fn can_listen(option: &str) -> bool {
    starts_with_any(option, &AGENTS) || option.starts_with(MANAGEMENT)
}

fn ports_in(option: &str) -> impl Iterator<Item = u16> {
    option
        .split(DELIMITERS)
        .filter(|_| can_listen(option))
        .filter_map(port)
        .take(1)
}

fn shift_ports(option: &str, offset: u16) -> String {
    let shifted = |part: &str| match part.trim_end_matches(DELIMITERS) {
        word if port(word) == ports_in(option).next() => shift(word, offset) + &part[word.len()..],
        _ => part.to_owned(),
    };
    option.split_inclusive(DELIMITERS).map(shifted).collect()
}

fn shift(word: &str, offset: u16) -> String {
    port(word).map_or(word.to_owned(), |port| port.saturating_add(offset).to_string())
}

fn port(word: &str) -> Option<u16> {
    word.parse().ok().filter(|port| *port >= 1024)
}

pub(super) fn starts_with_any(text: &str, prefixes: &[&str]) -> bool {
    prefixes.iter().any(|prefix| text.starts_with(prefix))
}
