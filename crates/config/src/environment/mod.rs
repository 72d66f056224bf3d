//! Environment files of Kafka's container images, which build a `server.properties` from variables.
//!
//! | image | variable | `.` | `_` | `-` |
//! |---|---|---|---|---|
//! | Apache, Confluent | `KAFKA_LOG_DIRS` | `_` | `__` | `___` |
//! | Bitnami | `KAFKA_CFG_LOG_DIRS` | `_` | only in `sasl_ssl` and `sasl_plaintext` | none |
//!
//! Source: the start scripts of `apache/kafka`, `confluentinc/cp-kafka` and `bitnami/kafka` 3.6.

mod aliases;
mod implied;
mod syntax;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use kraft_bridge_protocol::properties;

pub use self::implied::BITNAMI_JAAS_FILE;
pub use self::syntax::{Assignment, Line, SyntaxError, lines};

/// The variables of Kafka's scripts and of the images, without `KAFKA_`. `*` stands for any text.
const NOT_CONFIGS: [&str; 13] = [
    "*_CREDENTIALS",
    "*_FILENAME",
    "*_OPTS",
    "CLUSTER_ID",
    "DEBUG",
    "HOME",
    "JMX_HOSTNAME",
    "JMX_PORT",
    "LOG4J_*",
    "OPTS",
    "TOOLS_LOG4J_LOGLEVEL",
    "VERSION",
    "ZOOKEEPER_SASL_ENABLED",
];
/// The only key that is not in lower case.
const CLIENT_SOCKET: &str = "zookeeper.clientCnxnSocket";

/// A convention for the names of variables.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Image {
    /// `KAFKA_*`, as in the Apache and Confluent images.
    Apache,
    /// `KAFKA_CFG_*`, and `KAFKA_*` for some keys.
    Bitnami,
}

impl Image {
    /// Returns the convention of an environment file; `None` for any other file, such as a properties file.
    pub fn detect(content: &[u8]) -> Option<Image> {
        let text = String::from_utf8_lossy(content);
        let names = text.lines().filter(|line| !line.trim_start().starts_with('#'));
        let names = names.filter_map(|line| Some(syntax::strip_export(line).0.split_once('=')?.0));
        let (variables, others): (Vec<&str>, Vec<&str>) = names.partition(|name| name.starts_with("KAFKA_"));
        // A properties file may contain a stray variable, which Kafka ignores.
        let keys = others.iter().filter(|name| name.contains('.')).count();
        let is_bitnami = variables
            .iter()
            .any(|name| name.starts_with(Image::Bitnami.prefix()))
            || others.iter().any(|name| name.starts_with("BITNAMI_"));
        (variables.len() > keys).then_some(if is_bitnami { Image::Bitnami } else { Image::Apache })
    }

    /// Returns the key that a variable sets; `None` if the variable is not a Kafka config.
    pub fn key(self, variable: &str) -> Option<String> {
        let name = variable
            .strip_prefix(self.prefix())
            .or_else(|| aliases::target(variable))?;
        let dotted = name.to_lowercase().replace('_', ".");
        let key = match self {
            Image::Apache if NOT_CONFIGS.iter().any(|pattern| matches(pattern, name)) => return None,
            Image::Apache => dotted.replace("...", "-").replace("..", "_"),
            // The image lists the variables in a shell, which skips such names.
            Image::Bitnami if name.contains('-') => return None,
            Image::Bitnami => dotted
                .replace("sasl.ssl", "sasl_ssl")
                .replace("sasl.plaintext", "sasl_plaintext"),
        };
        Some(match key.as_str() {
            "zookeeper.clientcnxnsocket" | "zookeeper.client.cnxn.socket" => CLIENT_SOCKET.to_owned(),
            _ => key,
        })
    }

    /// Returns the variable that sets a key; `None` if the convention cannot express the key.
    pub fn variable(self, key: &str) -> Option<String> {
        let name = match self {
            Image::Apache => key.replace('_', "__").replace('-', "___"),
            Image::Bitnami => key.to_owned(),
        };
        let variable = format!("{}{}", self.prefix(), name.replace('.', "_").to_uppercase());
        (syntax::is_name(&variable) && self.key(&variable)? == key).then_some(variable)
    }

    /// Returns the variables from which the image takes the cluster id in KRaft mode.
    pub fn cluster_id_variables(self) -> &'static [&'static str] {
        match self {
            Image::Apache => &["CLUSTER_ID"],
            // The name depends on the release of the image.
            Image::Bitnami => &["KAFKA_CLUSTER_ID", "KAFKA_KRAFT_CLUSTER_ID"],
        }
    }

    /// Returns the configuration that the image builds from a file.
    ///
    /// # Errors
    ///
    /// A description of the problem and its fix, which contains no values.
    pub(crate) fn decode(self, content: &[u8]) -> Result<BTreeMap<String, String>, String> {
        let (mut variables, mut values) = (BTreeMap::new(), BTreeMap::new());
        let lines = lines(content).map_err(|error| error.to_string())?;
        let mut assignments = Vec::from_iter(lines.into_iter().filter_map(|line| line.assignment));
        if self == Image::Bitnami {
            assignments.sort_by_key(|assignment| aliases::precedence(&assignment.name));
        }
        for assignment in assignments {
            let Assignment { name, value, .. } = assignment;
            if let Some(key) = self.key(&name) {
                if assignment.is_expanded {
                    return Err(format!(
                        "{name} refers to another variable; write its value, or put the value in single quotes \
                         if it refers to a config provider"
                    ));
                }
                values.insert(
                    key,
                    unescape(&value).map_err(|problem| format!("{name}: {problem}"))?,
                );
            }
            variables.insert(name, value);
        }
        match self {
            Image::Apache => implied::apache(&variables, &mut values),
            Image::Bitnami => implied::bitnami(&variables, &mut values)?,
        }
        Ok(values)
    }

    fn prefix(self) -> &'static str {
        match self {
            Image::Apache => "KAFKA_",
            Image::Bitnami => "KAFKA_CFG_",
        }
    }
}

fn matches(pattern: &str, name: &str) -> bool {
    match pattern.split_once('*') {
        Some((prefix, suffix)) => name.starts_with(prefix) && name.ends_with(suffix),
        None => pattern == name,
    }
}

/// Returns the value that Kafka reads. The images copy a variable into a properties file without escaping it.
fn unescape(value: &str) -> Result<String, String> {
    let line = format!("key={}", value.replace("\\\n", "").replace('\n', " "));
    let mut values = properties::decode(line.as_bytes()).map_err(|error| error.0)?;
    Ok(values.remove("key").unwrap_or_default())
}
