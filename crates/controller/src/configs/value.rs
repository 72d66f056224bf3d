//! Validation of one config value, with the error messages of Kafka's `ConfigDef`.
//!
//! Checked against `fixtures/configs/values-*.txt`.

use std::fmt::Display;
use std::ops::RangeInclusive;
use std::str::FromStr;

use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::rpc::ConfigType;

/// Kafka's error message for a value that does not fit in a record.
pub(super) const VALUE_TOO_LONG: &str =
    "The configuration value cannot be added because it exceeds the maximum value size of 32767 bytes.";

/// Type and range of the values of a config.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Kind {
    Boolean,
    Int(RangeInclusive<i32>),
    /// A gzip level, or −1 for gzip's default.
    GzipLevel,
    Long(RangeInclusive<i64>),
    /// A number from 0 to 1.
    Ratio,
    OneOf(&'static [&'static str]),
    /// A list whose elements are among these values.
    SomeOf(&'static [&'static str]),
    /// A list of `partition:broker` pairs, or `*`.
    Replicas,
    /// A message format version, such as `2.8` or `3.0-IV1`.
    MessageFormat,
}

impl Kind {
    pub(super) fn config_type(&self) -> ConfigType {
        match self {
            Kind::Boolean => ConfigType::Boolean,
            Kind::Int(_) | Kind::GzipLevel => ConfigType::Int,
            Kind::Long(_) => ConfigType::Long,
            Kind::Ratio => ConfigType::Double,
            Kind::OneOf(_) | Kind::MessageFormat => ConfigType::String,
            Kind::SomeOf(_) | Kind::Replicas => ConfigType::List,
        }
    }

    /// Checks a value of the config `name`, and returns Kafka's error message if it is invalid.
    pub(super) fn check(&self, name: &str, value: &str, release: Release) -> Result<(), String> {
        let trimmed = value.trim();
        let mut elements = trimmed.split(',').map(str::trim).filter(|_| !trimmed.is_empty());
        match self {
            Kind::Boolean if parse_boolean(value).is_some() => Ok(()),
            Kind::Boolean => Err(invalid_value(
                name,
                value,
                "Expected value to be either true or false",
            )),
            Kind::Int(range) => check_range(name, parse(name, value, "INT")?, range),
            Kind::Long(range) => check_range(name, parse(name, value, "LONG")?, range),
            Kind::GzipLevel => match parse::<i32>(name, value, "INT")? {
                -1 | 1..=9 => Ok(()),
                level => Err(invalid_value(
                    name,
                    level,
                    "Value must be between 1 and 9 or equal to -1",
                )),
            },
            Kind::Ratio => check_ratio(name, value),
            Kind::OneOf(allowed) => check_one_of(name, trimmed, allowed),
            Kind::SomeOf(allowed) => elements.try_for_each(|element| match element {
                "" if release.is_at_least_4() => {
                    Err(format!("Configuration '{name}' values must not be empty."))
                }
                element => check_one_of(name, element, allowed),
            }),
            Kind::Replicas if trimmed == "*" || elements.clone().all(is_replica) => Ok(()),
            Kind::Replicas => Err(invalid_value(
                name,
                format!("[{}]", elements.collect::<Vec<_>>().join(", ")),
                format!(
                    "{name} must be the literal '*' or a list of replicas in the following format: \
                     [partitionId]:[brokerId],[partitionId]:[brokerId],..."
                ),
            )),
            Kind::MessageFormat if is_message_format(trimmed) => Ok(()),
            Kind::MessageFormat => Err(invalid_value(
                name,
                trimmed,
                format!("Version {trimmed} is not a valid version"),
            )),
        }
    }
}

/// Returns Kafka's error message for an invalid value.
pub(super) fn invalid_value(name: &str, value: impl Display, reason: impl Display) -> String {
    format!("Invalid value {value} for configuration {name}: {reason}")
}

/// Parses a number. `type_name` is Kafka's name for its type.
pub(super) fn parse<T: FromStr>(name: &str, value: &str, type_name: &str) -> Result<T, String> {
    let number = value.trim().parse();
    number.map_err(|_| invalid_value(name, value, format!("Not a number of type {type_name}")))
}

/// Checks that a number is within the inclusive bounds of the config `name`.
pub(super) fn check_range<T: Ord + Display>(
    name: &str,
    number: T,
    range: &RangeInclusive<T>,
) -> Result<(), String> {
    let reason = if number < *range.start() {
        format!("Value must be at least {}", range.start())
    } else if number > *range.end() {
        format!("Value must be no more than {}", range.end())
    } else {
        return Ok(());
    };
    Err(invalid_value(name, number, reason))
}

fn check_ratio(name: &str, value: &str) -> Result<(), String> {
    let ratio: f64 = parse(name, value, "DOUBLE")?;
    // NaN passes both comparisons, as it does in Kafka.
    let reason = if ratio < 0.0 {
        "Value must be at least 0"
    } else if ratio > 1.0 {
        "Value must be no more than 1"
    } else {
        return Ok(());
    };
    Err(invalid_value(name, java_double(ratio), reason))
}

/// Formats a number as Java's `Double.toString` does.
fn java_double(number: f64) -> String {
    if (1e-3..1e7).contains(&number.abs()) {
        return format!("{number:?}");
    }
    let scientific = format!("{number:E}").replace("inf", "Infinity");
    if scientific.contains('.') {
        scientific
    } else {
        scientific.replace('E', ".0E")
    }
}

fn check_one_of(name: &str, value: &str, allowed: &[&str]) -> Result<(), String> {
    if allowed.contains(&value) {
        Ok(())
    } else {
        Err(invalid_value(
            name,
            value,
            format!("String must be one of: {}", allowed.join(", ")),
        ))
    }
}

pub(super) fn parse_boolean(value: &str) -> Option<bool> {
    value.trim().to_ascii_lowercase().parse().ok()
}

/// Returns true for `partition:broker` or an empty string.
fn is_replica(text: &str) -> bool {
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    text.is_empty()
        || text
            .split_once(':')
            .is_some_and(|(partition, broker)| is_number(partition) && is_number(broker))
}

/// Returns true for a release from 0.8 to 4.0, with an optional `-IV` suffix.
fn is_message_format(text: &str) -> bool {
    let (release, internal_version) = text.split_once("-IV").unwrap_or((text, "0"));
    let numbers: Vec<u32> = release.split('.').filter_map(|part| part.parse().ok()).collect();
    let parts = release.split('.').count();
    let is_release = match numbers[..] {
        [0, minor, ..] => (8..=11).contains(&minor),
        [major, minor, ..] => {
            matches!((major, minor), (1, 0..=1) | (2, 0..=8) | (3, 0..=9) | (4, 0))
        }
        _ => false,
    };
    numbers.len() == parts && is_release && internal_version.parse::<u8>().is_ok()
}
