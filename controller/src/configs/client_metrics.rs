//! What a subscription to clients' metrics may be configured to.
//!
//! Source: KIP-714; `ClientMetricsConfigs` of Kafka 3.9 and 4.3.

use std::collections::BTreeMap;

use kraft_bridge_protocol::rpc::ErrorCode;

use super::value::parse;
use crate::decision::Refusal;

const METRICS: &str = "metrics";
const INTERVAL: &str = "interval.ms";
const MATCH: &str = "match";
/// From a tenth of a second to an hour.
const INTERVALS: std::ops::RangeInclusive<i32> = 100..=3_600_000;
/// What clients can be told apart by.
const SELECTORS: [&str; 6] = [
    "client_instance_id",
    "client_id",
    "client_software_name",
    "client_software_version",
    "client_source_address",
    "client_source_port",
];

/// Whether a subscription can be configured so.
pub(crate) fn check_client_metrics(configs: &BTreeMap<String, String>) -> Result<(), Refusal> {
    for (name, value) in configs {
        match name.as_str() {
            METRICS => {}
            INTERVAL => check_interval(value)?,
            MATCH => check_patterns(value)?,
            _ => {
                return Err(Refusal::new(
                    ErrorCode::InvalidRequest,
                    format!("Unknown client metrics configuration: {name}"),
                ));
            }
        }
    }
    Ok(())
}

fn check_interval(value: &str) -> Result<(), Refusal> {
    let interval =
        parse(INTERVAL, value, "INT").map_err(|why| Refusal::new(ErrorCode::InvalidConfig, why))?;
    match INTERVALS.contains(&interval) {
        true => Ok(()),
        false => Err(Refusal::new(
            ErrorCode::InvalidRequest,
            format!(
                "Invalid value {interval} for {INTERVAL}, interval must be between 100 and 3600000 (1 hour)"
            ),
        )),
    }
}

/// `selector=expression` each.
fn check_patterns(value: &str) -> Result<(), Refusal> {
    let patterns = value
        .split(',')
        .map(str::trim)
        .filter(|pattern| !pattern.is_empty());
    for pattern in patterns {
        let is_known = match pattern.split('=').collect::<Vec<_>>()[..] {
            [selector, expression] => {
                SELECTORS.contains(&selector.trim())
                    && !expression.is_empty()
                    && may_compile(expression.trim())
            }
            _ => false,
        };
        if !is_known {
            return Err(Refusal::new(
                ErrorCode::InvalidConfig,
                format!("Illegal client matching pattern: {pattern}"),
            ));
        }
    }
    Ok(())
}

/// Whether brokers may be able to compile an expression. Theirs are Java's, so only what no dialect knows is refused: a broker
/// that cannot compile one ignores the whole subscription.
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
    use super::*;

    fn matching(value: &str) -> Result<(), Refusal> {
        check_client_metrics(&BTreeMap::from([(MATCH.to_owned(), value.to_owned())]))
    }

    #[test]
    fn expressions_that_no_broker_can_compile_are_refused() {
        for expression in ["*", "[", "(a", "a)", "a{2", "[b-a]", "a\\"] {
            let refused = matching(&format!("client_id={expression}")).unwrap_err();
            assert_eq!(refused.error, ErrorCode::InvalidConfig, "{expression}");
        }
    }

    #[test]
    fn expressions_that_java_alone_knows_are_taken() {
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
                matching(&format!("client_id={expression}")),
                Ok(()),
                "{expression}"
            );
        }
    }
}
