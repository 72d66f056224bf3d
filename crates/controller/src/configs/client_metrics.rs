//! Validates the configs of client metrics subscriptions.
//!
//! Source: KIP-714; `ClientMetricsConfigs` of Kafka 3.9 and 4.4.

use std::collections::BTreeMap;

use kraft_bridge_protocol::properties::list_elements;
use kraft_bridge_protocol::rpc::ConfigType;

use super::value::parse;
use crate::decision::{ApiError, invalid_config, invalid_request};

const METRICS: &str = "metrics";
const INTERVAL: &str = "interval.ms";
const MATCH: &str = "match";
/// The name and type of every client metrics config.
pub(super) const CLIENT_METRICS_CONFIGS: [(&str, ConfigType); 3] = [
    (INTERVAL, ConfigType::Int),
    (MATCH, ConfigType::List),
    (METRICS, ConfigType::List),
];
/// Allowed push intervals in milliseconds: 100 ms to 1 hour.
const INTERVALS: std::ops::RangeInclusive<i32> = 100..=3_600_000;
/// Client attributes that a subscription can match on.
const SELECTORS: [&str; 6] = [
    "client_instance_id",
    "client_id",
    "client_software_name",
    "client_software_version",
    "client_source_address",
    "client_source_port",
];

/// Returns true if `name` is a client metrics config.
pub(super) fn is_known(name: &str) -> bool {
    CLIENT_METRICS_CONFIGS.iter().any(|(known, _)| *known == name)
}

/// Validates a subscription's configs.
pub(crate) fn check_client_metrics(configs: &BTreeMap<String, String>) -> Result<(), ApiError> {
    for (name, value) in configs {
        match name.as_str() {
            METRICS => {}
            INTERVAL => check_interval(value)?,
            MATCH => check_patterns(value)?,
            _ => {
                return Err(invalid_request(format!(
                    "Unknown client metrics configuration: {name}"
                )));
            }
        }
    }
    Ok(())
}

fn check_interval(value: &str) -> Result<(), ApiError> {
    let interval = parse(INTERVAL, value, "INT").map_err(invalid_config)?;
    if INTERVALS.contains(&interval) {
        Ok(())
    } else {
        Err(invalid_request(format!(
            "Invalid value {interval} for {INTERVAL}, interval must be between 100 and 3600000 (1 hour)"
        )))
    }
}

/// Validates a comma-separated list of `selector=expression` patterns.
fn check_patterns(value: &str) -> Result<(), ApiError> {
    for pattern in list_elements(value) {
        let is_valid = match pattern.split('=').collect::<Vec<_>>()[..] {
            [selector, expression] => {
                SELECTORS.contains(&selector.trim())
                    && !expression.is_empty()
                    && may_compile(expression.trim())
            }
            _ => false,
        };
        if !is_valid {
            return Err(invalid_config(format!(
                "Illegal client matching pattern: {pattern}"
            )));
        }
    }
    Ok(())
}

/// Returns false if brokers certainly cannot compile the regex, which would make them ignore the whole
/// subscription. They use Java's syntax, so only errors common to all dialects are rejected.
fn may_compile(expression: &str) -> bool {
    use regex_syntax::ast::ErrorKind::{
        ClassRangeInvalid, ClassUnclosed, EscapeUnexpectedEof, GroupUnclosed, GroupUnopened,
        RepetitionCountInvalid, RepetitionCountUnclosed, RepetitionMissing,
    };
    match regex_syntax::ast::parse::Parser::new().parse(expression) {
        Ok(_) => true,
        Err(error) => !matches!(
            error.kind(),
            ClassRangeInvalid
                | ClassUnclosed
                | EscapeUnexpectedEof
                | GroupUnclosed
                | GroupUnopened
                | RepetitionCountInvalid
                | RepetitionCountUnclosed
                | RepetitionMissing
        ),
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::rpc::ErrorCode;

    use super::*;

    fn check_match(value: &str) -> Result<(), ApiError> {
        check_client_metrics(&BTreeMap::from([(MATCH.to_owned(), value.to_owned())]))
    }

    #[test]
    fn malformed_regex_is_rejected() {
        for expression in ["*", "[", "(a", "a)", "a{2", "[b-a]", "a\\"] {
            let error = check_match(&format!("client_id={expression}")).unwrap_err();
            assert_eq!(error.code, ErrorCode::InvalidConfig, "{expression}");
        }
    }

    #[test]
    fn java_only_regex_is_accepted() {
        for expression in [
            "a.*",
            "(?!a)b",
            "(a)\\1",
            "a*+",
            "^*",
            "[--a]",
            "[]-a]",
            "[a&&[^b]]",
            "[\\w-a]",
            "\\0101",
            "(?x)a # (",
            "\\Q[\\E",
            "(?<name>a)\\k<name>",
            "\\p{javaLowerCase}",
        ] {
            assert_eq!(
                check_match(&format!("client_id={expression}")),
                Ok(()),
                "{expression}"
            );
        }
    }
}
