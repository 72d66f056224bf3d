//! Reports round-trip through JSON and match the published schema.

use std::collections::BTreeSet;

use kraft_bridge_migration::parity::ParityReport;
use serde_json::Value;

use super::*;
use crate::report::sample;

const SCHEMA: &str = include_str!("../../../docs/reference/parity-report.schema.json");

fn parity(parsed: &ParsedReport) -> &ParityReport {
    match &parsed.report {
        Report::Parity(report) => report,
        Report::Migration(_) => panic!("not a parity report"),
    }
}

#[test]
fn report_round_trips_through_json() {
    for (name, report) in [("small.json", sample::small()), ("empty.json", sample::empty())] {
        let json =
            serde_json::to_string_pretty(&ReportDocument::Plain(ReportRef::Parity(&report))).unwrap() + "\n";
        sample::assert_fixture(name, &json);
        let parsed = ParsedReport::from_json(&json).unwrap();
        assert_eq!((parity(&parsed).clone(), parsed.signer()), (report, Ok(None)));
    }
}

#[test]
fn unsupported_schema_version_names_the_tool_version() {
    let other = r#"{"schemaVersion": 3, "toolVersion": "9.1.0", "differences": "elsewhere"}"#;
    for (version, json) in [
        (1, other.replace('3', "1")),
        (3, other.to_owned()),
        (
            3,
            format!(
                r#"{{"report": {other}, "signature": {{"algorithm": "", "publicKey": "", "value": ""}}}}"#
            ),
        ),
    ] {
        let error = ParsedReport::from_json(&json).unwrap_err().to_string();
        assert!(
            error.contains(&format!("version {version}")) && error.contains("kraft-bridge 9.1.0"),
            "{error}"
        );
    }
}

#[test]
fn non_report_json_is_rejected() {
    for json in [
        "",
        "[]",
        "{}",
        "{\"report\": {}}",
        "{\"schemaVersion\": 2}",
        "nonsense",
    ] {
        let error = ParsedReport::from_json(json).unwrap_err().to_string();
        assert!(error.starts_with("not a parity report: "), "{error}");
    }
}

/// Validates `value` against `part` of the schema, and records the visited properties.
fn validate(schema: &Value, part: &Value, value: &Value, pointer: &str, visited: &mut BTreeSet<String>) {
    if let Some(reference) = part["$ref"].as_str() {
        let target = schema.pointer(reference.trim_start_matches('#'));
        return validate(schema, target.expect(reference), value, reference, visited);
    }
    if let Some(choices) = part["oneOf"].as_array() {
        // In both uses, the first choice is a parity report.
        let choice = &choices[usize::from(value.get("verdict").is_none())];
        return validate(schema, choice, value, pointer, visited);
    }
    if let Some(variants) = part["enum"].as_array() {
        return assert!(
            variants.contains(value),
            "{pointer}: {value} is not among {variants:?}"
        );
    }
    if let Some(constant) = part.get("const") {
        return assert_eq!(value, constant, "{pointer}");
    }
    let types = match &part["type"] {
        Value::Array(types) => types.clone(),
        one => vec![one.clone()],
    };
    let actual_type = match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::String(_) => "string",
        Value::Number(number) if number.is_i64() || number.is_u64() => "integer",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
        _ => "of an unsupported type",
    };
    assert!(
        types.iter().any(|one| one == actual_type),
        "{pointer}: {value} is {actual_type}, not {types:?}"
    );
    match value {
        Value::Array(items) => {
            items
                .iter()
                .for_each(|item| validate(schema, &part["items"], item, pointer, visited));
        }
        Value::Object(members) => {
            for required in part["required"].as_array().into_iter().flatten() {
                assert!(
                    members.contains_key(required.as_str().unwrap()),
                    "{pointer}: no {required}"
                );
            }
            for (name, member) in members {
                let named = part["properties"].get(name);
                let described = named.unwrap_or(&part["additionalProperties"]);
                assert!(described.is_object(), "{pointer}: {name} is not described");
                if named.is_some() {
                    visited.insert(format!("{pointer}/{name}"));
                }
                validate(schema, described, member, &format!("{pointer}/{name}"), visited);
            }
        }
        _ => {}
    }
}

#[test]
fn schema_describes_exactly_the_report_fields() {
    let schema: Value = serde_json::from_str(SCHEMA).unwrap();
    let mut visited = BTreeSet::new();
    for report in [sample::small(), sample::empty()] {
        let report = serde_json::to_value(&report).unwrap();
        validate(
            &schema,
            &schema["$defs"]["report"],
            &report,
            "#/$defs/report",
            &mut visited,
        );
    }
    let migration = serde_json::to_value(crate::report::migration::sample::report()).unwrap();
    validate(
        &schema,
        &schema["$defs"]["migrationReport"],
        &migration,
        "#/$defs/migrationReport",
        &mut visited,
    );
    let signed = serde_json::from_str(include_str!("../../../fixtures/reports/small.signed.json")).unwrap();
    validate(
        &schema,
        &schema["$defs"]["signed"],
        &signed,
        "#/$defs/signed",
        &mut visited,
    );
    for (name, part) in schema["$defs"].as_object().unwrap() {
        for property in part["properties"]
            .as_object()
            .into_iter()
            .flatten()
            .map(|(name, _)| name)
        {
            let pointer = format!("#/$defs/{name}/{property}");
            assert!(
                visited.contains(&pointer) || name == "signature",
                "{pointer} does not occur in any sample"
            );
        }
    }
}

#[test]
fn schema_lists_every_enum_value() {
    use kraft_bridge_migration::diff::{DifferenceKind, Kind};
    let schema: Value = serde_json::from_str(SCHEMA).unwrap();
    let kinds: Vec<_> = Kind::ALL.iter().map(|kind| kind.name()).collect();
    let difference_kinds = [
        DifferenceKind::MissingInKraft,
        DifferenceKind::Different,
        DifferenceKind::OnlyInKraft,
    ]
    .map(DifferenceKind::name);
    assert_eq!(schema["$defs"]["kind"]["enum"], serde_json::json!(kinds));
    assert_eq!(
        schema["$defs"]["differenceType"]["enum"],
        serde_json::json!(difference_kinds)
    );
    assert_eq!(
        schema["$defs"]["report"]["properties"]["schemaVersion"]["const"],
        SCHEMA_VERSION
    );
}
