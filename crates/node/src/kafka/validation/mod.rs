//! Has a node's own Kafka and Java validate its configuration files, without starting it.
//!
//! The program is one class for Java 8, so that a shell can write it. Run `make` in this directory after a change.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use itertools::Itertools;
use kraft_bridge_protocol::properties;
use serde::{Deserialize, Serialize};

use super::variables::{OPTIONS, Variables};
use crate::task::excerpt::{lines, redact, secrets};

/// The compiled program.
pub const CLASS: &[u8] = include_bytes!("ValidateConfig.class");
/// The name of that class.
pub const CLASS_NAME: &str = "ValidateConfig";
/// The start of each line with a result.
const RESULT: &str = "kraft-bridge ";
/// Options for a fast start beside a running node, whose log files stay untouched.
const JVM_OPTIONS: [&str; 5] = [
    "-Xmx256m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-XX:-UsePerfData",
    "-Dlog4j.defaultInitOverride=true",
];
/// Prefixes of the system properties with which the JVM would take a port or a log file of the running node.
const NOT_PASSED: [&str; 2] = ["-Dcom.sun.management.", "-Dlog4j"];

/// Kafka's verdict on a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Validation {
    /// Kafka accepts it.
    Accepted,
    /// Kafka's error, without secrets.
    Rejected(String),
    /// The reason why there is no verdict, without secrets.
    NotChecked(String),
}

/// Returns the options of the JVM for a node with these `variables`. Its plugins may need its system properties.
pub fn jvm_options(variables: &Variables) -> Vec<&str> {
    let is_passed = |option: &&str| {
        option.starts_with("-D") && !NOT_PASSED.iter().any(|prefix| option.starts_with(prefix))
    };
    let own = variables
        .get(OPTIONS)
        .into_iter()
        .flat_map(|text| text.split_whitespace());
    own.filter(is_passed).chain(JVM_OPTIONS).collect()
}

/// Returns the program's stdin for these files.
pub fn input(files: &[&[u8]]) -> String {
    files.iter().map(|file| STANDARD.encode(file) + "\n").collect()
}

/// Returns one result for each of the `files`, given the program's stdout and stderr.
pub fn results(files: &[&[u8]], output: &str) -> Vec<Validation> {
    let settings = files.iter().flat_map(|file| properties::decode(file)).flatten();
    let secrets = settings
        .flat_map(|(key, value)| secrets(&key, &value))
        .collect_vec();
    let mut verdicts = output.lines().filter_map(|line| line.strip_prefix(RESULT));
    let mut next = || match verdicts
        .next()
        .map(|text| text.split_once(' ').unwrap_or((text, "")))
    {
        Some(("accepted", _)) => Validation::Accepted,
        Some(("rejected", error)) => Validation::Rejected(redact(error, &secrets)),
        Some((_, reason)) => Validation::NotChecked(redact(reason, &secrets)),
        None => {
            let mut others = lines(output).filter(|line| !line.starts_with(RESULT));
            Validation::NotChecked(redact(&format!("java failed: {}", others.join(" ")), &secrets))
        }
    };
    files.iter().map(|_| next()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_result_is_not_checked_and_no_result_has_a_secret() {
        let file: &[u8] = b"ssl.key.password=made-up";
        let output = "noise\nkraft-bridge accepted\nkraft-bridge rejected made-up is invalid\nKilled\n";

        let expected = [
            Validation::Accepted,
            Validation::Rejected("[redacted] is invalid".to_owned()),
            Validation::NotChecked("java failed: noise Killed".to_owned()),
        ];
        assert_eq!(results(&[file; 3], output), expected);
    }

    #[test]
    fn jvm_gets_no_agent_and_no_port_of_the_node() {
        let options = "-Da=b -javaagent:a.jar=7071 -Dcom.sun.management.jmxremote.port=9999 -Xmx8g";
        let variables = Variables::from([(OPTIONS.to_owned(), options.to_owned())]);

        assert_eq!(jvm_options(&variables), [&["-Da=b"][..], &JVM_OPTIONS].concat());
    }
}
