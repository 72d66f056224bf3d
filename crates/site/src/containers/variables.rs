//! The environment variables that carry a broker's JVM options and surroundings over to another image.
//!
//! The options come from the command line. Unlike the variables, it has all that an entrypoint added, and any user
//! can read it.

use itertools::Itertools;
use kraft_bridge_node::kafka::jvm::{AGENTS, DEFAULT_TUNING, NO_DNS_CACHE};
use kraft_bridge_node::kafka::variables::{
    self, HEAP, JMX_PORT, RMI_HOST, TUNING, controller_heap, is_exportable, is_modern, joined_options,
};
pub(super) use kraft_bridge_node::kafka::variables::{JMX, LOG_DIR, LOGGING, OPTIONS, Variables, option};

/// Marks a process that kraft-bridge started, and lists the variables that a later plan must keep.
pub(super) const CARRIED: &str = "KRAFT_BRIDGE_VARIABLES";

/// A directory for Kafka's own logs that any user can create. `/tmp/kafka-logs` is the default for data.
pub(super) const LOG_DIR_DEFAULT: &str = "/tmp/kafka-server-logs";
/// Lets a newer Java start with the options that [`modernize`] does not know. Only on a host can they be tried.
const IGNORE_UNKNOWN: &str = "-XX:+IgnoreUnrecognizedVMOptions";

/// Variables that the JVM reads, and that are kept even if the image or its entrypoint set them.
const READ_BY_JAVA: [&str; 6] = [
    "TZ",
    "KRB5_CONFIG",
    "KRB5CCNAME",
    "JAVA_TOOL_OPTIONS",
    "JDK_JAVA_OPTIONS",
    "_JAVA_OPTIONS",
];
/// Variables that describe the old container, or whose effect is on the command line.
#[rustfmt::skip]
const NOT_CARRIED: [&str; 13] = [
    "PATH", "HOSTNAME", "HOME", "PWD", "JAVA_HOME", "CLASSPATH", "EXTRA_ARGS", "JMX_PORT", "LD_PRELOAD",
    "ALLOW_PLAINTEXT_LISTENER", "CLUSTER_ID", LOG_DIR, CARRIED,
];
/// Prefixes of the variables from which entrypoints render files.
const ENTRYPOINT_PREFIXES: [&str; 5] = ["KAFKA_", "CONFLUENT_", "BITNAMI_", "LOG4J_", "ZOOKEEPER_"];

/// Returns the variables with which Kafka's start script passes the JVM's `options` again. `addresses` are the
/// container's own, which do not last.
pub(super) fn from_options(options: &[String], addresses: &[String]) -> Variables {
    let mut options = joined_options(options.iter().map(String::as_str));
    let port = options
        .iter()
        .rev()
        .find_map(|option| option.strip_prefix(JMX_PORT));
    let port = port.map(|port| ("JMX_PORT".to_owned(), port.to_owned()));
    // The JVM's default is the current address.
    let is_own = |host: &str| addresses.iter().any(|address| address == host);
    options
        .retain(|option| !option.starts_with(JMX_PORT) && !option.strip_prefix(RMI_HOST).is_some_and(is_own));
    let mut variables = variables::from_options(&options);
    variables.extend(port);
    if let Some(tuning) = variables.remove(TUNING)
        && tuning.split(' ').any(|option| !DEFAULT_TUNING.contains(&option))
    {
        variables.insert(TUNING.to_owned(), format!("{IGNORE_UNKNOWN} {tuning}"));
    }
    variables
}

/// Removes the options that Java 17 rejects.
pub(super) fn modernize(variables: &mut Variables) {
    if let Some(tuning) = variables.get_mut(TUNING) {
        *tuning = tuning.split(' ').filter(|option| is_modern(option)).join(" ");
    }
}

/// Returns the variables of a `process` that the JVM or a plugin may read. `chosen` are those that the user set.
pub(super) fn inherited(process: &Variables, chosen: &[String]) -> Variables {
    let earlier = process
        .get(CARRIED)
        .into_iter()
        .flat_map(|names| names.split(','));
    let names = chosen
        .iter()
        .map(String::as_str)
        .chain(earlier)
        .chain(READ_BY_JAVA);
    names
        .filter(|name| is_inheritable(name))
        .filter_map(|name| Some((name.to_owned(), process.get(name)?.clone())))
        .collect()
}

/// Returns the names of the variables that a shell script exports.
pub(super) fn exported(script: &str) -> Vec<String> {
    let name = |line: &str| Some(line.strip_prefix("export ")?.split_once('=')?.0.to_owned());
    script.lines().filter_map(name).collect()
}

fn is_inheritable(name: &str) -> bool {
    let is_for_entrypoint =
        ENTRYPOINT_PREFIXES.iter().any(|it| name.starts_with(it)) || name.ends_with("_COMMAND");
    is_exportable(name) && !is_for_entrypoint && !NOT_CARRIED.contains(&name)
}

/// Returns the variables of a new container of a broker, or of a dedicated controller that is modeled on it.
pub(super) fn for_node(broker: &Variables, is_broker: bool) -> Variables {
    let mut variables = broker.clone();
    variables.retain(|name, _| is_exportable(name));
    if !is_broker {
        variables.remove(LOG_DIR);
        if let Some(jmx) = variables.get_mut(JMX) {
            *jmx = jmx
                .split(' ')
                .filter(|option| !option.starts_with(RMI_HOST))
                .join(" ");
        }
        if let Some(heap) = variables.get_mut(HEAP) {
            *heap = controller_heap(heap);
        }
    }
    variables
        .entry(LOG_DIR.to_owned())
        .or_insert_with(|| LOG_DIR_DEFAULT.to_owned());
    let carried = variables.keys().filter(|name| is_inheritable(name)).join(",");
    variables.insert(CARRIED.to_owned(), carried);
    variables
}

/// Removes JMX and the agents, whose ports a broker in the same network has taken.
pub(super) fn close_ports(variables: &mut Variables) {
    variables.retain(|name, _| name != JMX && name != "JMX_PORT");
    for (_, options) in variables
        .iter_mut()
        .filter(|(name, _)| name.ends_with("_OPTS") || name.ends_with("_OPTIONS"))
    {
        let is_agent = |option: &str| AGENTS.iter().any(|prefix| option.starts_with(prefix));
        *options = options
            .split_whitespace()
            .filter(|option| !is_agent(option))
            .join(" ");
    }
}

/// Disables Java's DNS cache, unless the user has configured it. Docker reuses addresses, so a cached one can lead to
/// another broker. A follower keeps such a connection, and never returns to the ISR.
pub(super) fn disable_dns_cache(variables: &mut Variables) {
    let prefix = NO_DNS_CACHE.trim_end_matches('0');
    if !variables.values().any(|it| it.contains(prefix)) {
        let options = variables.entry(OPTIONS.to_owned()).or_default();
        *options = format!("{options} {NO_DNS_CACHE}").trim_start().to_owned();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Variables {
        from_options(
            &line.split(' ').map(str::to_owned).collect_vec(),
            &["10.0.0.2".to_owned()],
        )
    }

    #[test]
    fn options_of_the_start_script_are_dropped() {
        let variables = parse(
            "-Xmx6G -server -XX:+UseG1GC -Xloggc:/l/gc.log -verbose:gc -XX:+PrintGCDateStamps -Dkafka.logs.dir=/l \
             -Djava.rmi.server.hostname=10.0.0.2 -Dcom.sun.management.jmxremote.port=9 -cp /a.jar -Da=b \
             --add-opens c/d=E -javaagent:/f.jar",
        );
        let expected = [
            ("JMX_PORT", "9"),
            (HEAP, "-Xmx6G"),
            (OPTIONS, "-Da=b --add-opens=c/d=E -javaagent:/f.jar"),
        ];
        assert_eq!(
            variables,
            expected
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .into()
        );
    }

    #[test]
    fn own_tuning_is_kept_and_stable() {
        let variables = parse("-XX:+UseConcMarkSweepGC");
        assert_eq!(
            variables[TUNING],
            format!("{IGNORE_UNKNOWN} -XX:+UseConcMarkSweepGC")
        );
        assert_eq!(parse(&variables[TUNING]), variables);
    }

    #[test]
    fn only_a_controller_has_a_limited_heap() {
        let heap = |options, is_broker| for_node(&parse(options), is_broker)[HEAP].clone();
        assert_eq!(heap("-Xms8g -Xmx8g", true), "-Xms8g -Xmx8g");
        assert_eq!(heap("-Xms8g -Xmx8g", false), "-Xmx2G");
        assert_eq!(heap("-XX:MaxRAMPercentage=75", false), "-Xmx2G");
        assert_eq!(heap("-Xmx256M", false), "-Xmx256M");
    }

    #[test]
    fn only_exported_names_are_listed() {
        assert_eq!(
            exported("export A='b=c'\n# export D=1\nE=2\nexport F="),
            ["A", "F"]
        );
    }

    #[test]
    fn users_variables_survive_a_second_plan() {
        let names = [
            "TZ",
            "IMAGE_VERSION",
            "AWS_REGION",
            "PATH",
            "KAFKA_BROKER_ID",
            "a.b",
        ]
        .map(str::to_owned);
        let process = names.clone().map(|name| (name, "x".to_owned())).into();
        let first = inherited(&process, &names[2..]);
        assert_eq!(first.keys().collect_vec(), ["AWS_REGION", "TZ"]);
        assert_eq!(inherited(&for_node(&first, true), &[]), first);
    }
}
