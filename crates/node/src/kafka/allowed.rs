//! The JVM options and variables of a broker that may take effect outside its own host or container.

use kraft_bridge_config::keys::JAAS_FILE;

use super::jvm::HEAP_OPTIONS;

/// The system properties whose value is the path of a file that holds no code.
const FILE_PROPERTIES: [&str; 6] = [
    JAAS_FILE,
    "java.security.krb5.conf",
    "javax.net.ssl.keyStore",
    "javax.net.ssl.trustStore",
    "zookeeper.ssl.keyStore.location",
    "zookeeper.ssl.trustStore.location",
];
/// The system properties that only select a behaviour of Java, Kafka or ZooKeeper's client. One that ends in a dot is
/// a prefix.
const VALUE_PROPERTIES: [&str; 29] = [
    "file.encoding",
    "https.protocols",
    "java.awt.headless",
    "java.net.preferIPv4Stack",
    "java.net.preferIPv6Addresses",
    "java.security.krb5.kdc",
    "java.security.krb5.realm",
    "javax.net.ssl.keyStorePassword",
    "javax.net.ssl.keyStoreType",
    "javax.net.ssl.trustStorePassword",
    "javax.net.ssl.trustStoreType",
    "javax.security.auth.useSubjectCredsOnly",
    "jdk.nio.maxCachedBufferSize",
    "jdk.tls.",
    "jute.maxbuffer",
    "networkaddress.cache.",
    "org.apache.kafka.sasl.oauthbearer.allowed.urls",
    "sun.net.inetaddr.",
    "sun.security.krb5.debug",
    "sun.security.krb5.disableReferrals",
    "user.country",
    "user.language",
    "user.timezone",
    "zookeeper.client.secure",
    "zookeeper.clientCnxnSocket",
    "zookeeper.request.timeout",
    "zookeeper.sasl.",
    "zookeeper.server.",
    "zookeeper.ssl.",
];
/// The options that give code on the class path access to a module of the JDK.
pub const MODULE_OPTIONS: [&str; 3] = ["--add-exports", "--add-modules", "--add-opens"];

/// The variables that the dynamic linker, the C library, a shell, the JVM or Kafka's scripts interpret. One that ends
/// in an underscore is a prefix.
#[rustfmt::skip]
const RESERVED_VARIABLES: &[&str] = &[
    "BASHOPTS", "BASH_", "CDPATH", "CLASSPATH", "DAEMON_MODE", "ENV", "EXTRA_ARGS", "GCONV_PATH", "GLIBC_", "GLOBIGNORE",
    "HOME", "IFS", "INCLUDE_TEST_JARS", "JAVA_", "JDK_", "JMX_PORT", "KAFKA_DEBUG", "KAFKA_HOME", "KRB5_", "LD_", "LOCPATH",
    "LOG_DIR", "NLSPATH", "OPENSSL_", "PATH", "PS4", "SCALA_", "SHELLOPTS", "UPGRADE_KAFKA_STREAMS_TEST_VERSION", "_JAVA_",
];

/// Returns true if a JVM option runs no code, opens no port and writes no file.
pub fn is_plain_option(option: &str) -> bool {
    is_value_option(option) || file_property(option).is_some() || is_tuning(option)
}

/// Returns true if a JVM option is a known system property that names no file, or one of [`MODULE_OPTIONS`].
pub fn is_value_option(option: &str) -> bool {
    let name = option.split('=').next().unwrap_or(option);
    let is_known = |property: &str| is_listed(&VALUE_PROPERTIES, '.', property);
    let is_value = name.strip_prefix("-D").is_some_and(is_known) && file_property(option).is_none();
    is_value || (MODULE_OPTIONS.contains(&name) && name != option)
}

/// Returns the name and the path in a known system property that names a file.
pub fn file_property(option: &str) -> Option<(&str, &str)> {
    let (name, value) = option.strip_prefix("-D")?.split_once('=')?;
    // A second equals sign makes a JAAS file the only one.
    let path = value.trim_start_matches('=').trim_start_matches("file:");
    (FILE_PROPERTIES.contains(&name) && !path.contains(':')).then_some((name, path))
}

/// Returns true if a variable can change which code a node's process runs.
pub fn is_reserved_variable(name: &str) -> bool {
    name.ends_with("_OPTS") || is_listed(RESERVED_VARIABLES, '_', name)
}

/// Returns true for a size or a flag of the JVM. Its options that take a command or a path have other values.
fn is_tuning(option: &str) -> bool {
    let is_word = |text: &str| text.chars().all(|char| char.is_ascii_alphanumeric());
    let is_number = |text: &str| {
        text.trim_end_matches(['k', 'K', 'm', 'M', 'g', 'G'])
            .parse::<f64>()
            .is_ok()
    };
    let Some(setting) = option.strip_prefix("-XX:") else {
        let mut sizes = HEAP_OPTIONS.iter().chain(&["-Xss"]);
        return option == "-server" || sizes.any(|name| option.strip_prefix(name).is_some_and(is_number));
    };
    match setting.split_once('=') {
        // A number can also be the name of a file or of a command.
        Some((name, value)) => {
            is_word(name)
                && is_number(value)
                && !["On", "File", "Path"].iter().any(|part| name.contains(part))
        }
        None => setting
            .strip_prefix(['+', '-'])
            .is_some_and(|flag| is_word(flag) && flag != "ManagementServer"),
    }
}

fn is_listed(list: &[&str], prefix_end: char, name: &str) -> bool {
    list.iter()
        .any(|entry| *entry == name || (entry.ends_with(prefix_end) && name.starts_with(entry)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_options_are_plain() {
        for option in [
            "-Xmx6G",
            "-XX:+UseG1GC",
            "-XX:MaxRAMPercentage=75.0",
            "-Djava.security.auth.login.config==file:/etc/jaas.conf",
            "-Dzookeeper.sasl.client=false",
            "--add-opens=java.base/java.io=ALL-UNNAMED",
        ] {
            assert!(is_plain_option(option), "{option}");
        }
        for option in [
            "-Dmade.up=1",
            "-javaagent:/made-up.jar",
            "-XX:MadeUp=text",
            "-Xmx",
            "-Dcom.sun.management.jmxremote.port=9999",
            "-Djava.security.auth.login.config=https://made-up.example/jaas.conf",
            "--add-opens",
            "made.up.Main",
        ] {
            assert!(!is_plain_option(option), "{option}");
        }
    }

    #[test]
    fn variables_of_the_runtime_are_reserved() {
        assert!(
            ["LD_LIBRARY_PATH", "JAVA_HOME", "KAFKA_OPTS"]
                .into_iter()
                .all(is_reserved_variable)
        );
        assert!(
            !["KAFKA_STORE_PASSWORD", "ENVIRONMENT"]
                .into_iter()
                .any(is_reserved_variable)
        );
    }
}
