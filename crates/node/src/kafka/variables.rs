//! The environment variables from which Kafka's scripts build the JVM's command line.

use std::collections::BTreeMap;

use super::jvm::{HEAP_OPTIONS, RELEASE_SPECIFIC, REMOVED, size_bytes};

/// Names and values of environment variables.
pub type Variables = BTreeMap<String, String>;

/// The variable for system properties and agents.
pub const OPTIONS: &str = "KAFKA_OPTS";
/// The variable for the options of JMX.
pub const JMX: &str = "KAFKA_JMX_OPTS";
/// The variable for the options of Log4j.
pub const LOGGING: &str = "KAFKA_LOG4J_OPTS";
/// The variable for the directory of the application logs.
pub const LOG_DIR: &str = "LOG_DIR";
/// The variable for the size of the heap.
pub const HEAP: &str = "KAFKA_HEAP_OPTS";
/// The variable for the other `-X` options.
pub const TUNING: &str = "KAFKA_JVM_PERFORMANCE_OPTS";
/// The option for the host that JMX advertises.
pub const RMI_HOST: &str = "-Djava.rmi.server.hostname=";
/// The option that the scripts derive from the variable `JMX_PORT`.
pub const JMX_PORT: &str = "-Dcom.sun.management.jmxremote.port=";
/// The variables from which the JVM itself reads options, such as agents.
pub const READ_BY_JAVA: [&str; 3] = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"];
/// Prefixes of the options that name a Log4j file.
pub const LOG4J_FILES: [&str; 2] = ["-Dlog4j.configuration", "-Dlog4j2.configuration"];
const CONTROLLER_HEAP_MAX_GIB: u64 = 2;

/// The variable of the options with each prefix. The first row that matches applies.
#[rustfmt::skip]
const PREFIXES: [(Option<&str>, &[&str]); 6] = [
    (None, &RELEASE_SPECIFIC),
    (Some(HEAP), &HEAP_OPTIONS),
    (Some(JMX), &["-Dcom.sun.management.", RMI_HOST]),
    (Some(LOGGING), &LOG4J_FILES),
    (Some(TUNING), &["-X", "-Djava.awt.headless="]),
    (Some(OPTIONS), &["-D", "-javaagent:", "-agentpath:", "-agentlib:", "--add-"]),
];

/// Returns the variables with which Kafka's start script passes a JVM's `options` again, also in another release.
pub fn from_options(options: &[String]) -> Variables {
    let mut groups = BTreeMap::<&str, Vec<&str>>::new();
    for option in options {
        if let Some(name) = variable_of(option) {
            let group = groups.entry(name).or_default();
            group.retain(|earlier| earlier != option);
            group.push(option);
        }
    }
    let variables = groups.into_iter();
    variables
        .map(|(name, options)| (name.to_owned(), options.join(" ")))
        .collect()
}

/// Returns false for an option of Java 8 that Java 17 rejects.
pub fn is_modern(option: &str) -> bool {
    let name = option
        .strip_prefix("-XX:")
        .and_then(|rest| rest.split('=').next());
    name.is_none_or(|name| !REMOVED.iter().any(|part| name.contains(part)))
}

/// Returns the variable of an option; `None` if each release's script sets it.
fn variable_of(option: &str) -> Option<&'static str> {
    let mut rows = PREFIXES.iter();
    rows.find(|(_, prefixes)| prefixes.iter().any(|prefix| option.starts_with(prefix)))?
        .0
}

/// Returns the options among the arguments of a JVM, each as one word.
pub fn joined_options<'a>(arguments: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    let (mut options, mut arguments) = (Vec::new(), arguments.into_iter());
    while let Some(argument) = arguments.next() {
        options.push(if argument.starts_with("--add-") && !argument.contains('=') {
            format!("{argument}={}", arguments.next().unwrap_or_default())
        } else {
            argument.to_owned()
        });
    }
    options
}

/// Returns the heap options of a dedicated controller, given those of a broker.
pub fn controller_heap(broker: &str) -> String {
    match option(broker, "-Xmx").and_then(size_bytes) {
        Some(bytes) if bytes <= CONTROLLER_HEAP_MAX_GIB << 30 => broker.to_owned(),
        _ => format!("-Xmx{CONTROLLER_HEAP_MAX_GIB}G"),
    }
}

/// Returns true if a shell can set the variable, and it is not one that every host or container has its own value of.
pub fn is_exportable(name: &str) -> bool {
    name.starts_with(|first: char| !first.is_ascii_digit())
        && name.chars().all(|it| it == '_' || it.is_ascii_alphanumeric())
        && !matches!(name, "PATH" | "HOSTNAME")
}

/// Returns the rest of the last option that starts with `prefix`.
pub fn option<'a>(options: &'a str, prefix: &str) -> Option<&'a str> {
    options
        .split_whitespace()
        .rev()
        .find_map(|option| option.strip_prefix(prefix))
}
