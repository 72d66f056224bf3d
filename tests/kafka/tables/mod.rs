//! Compares kraft-bridge's tables with those in Kafka's jars: metadata versions, features, record types,
//! controller APIs, error codes and config definitions.
//!
//! For a new release, the failure lists what has to be added:
//!
//! ```text
//! KAFKA_VERSION=4.5.0 ./test kafka tables
//! ```

mod bridge;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

use itertools::Itertools;
use kraft_bridge_harness::versions::KAFKA_NEWEST;
use kraft_bridge_harness::{Product, libs};

/// The value of each column of one row.
type Row = BTreeMap<String, String>;
/// The rows of all tables, by a name such as `topic config retention.ms`.
type Rows = BTreeMap<String, Row>;

/// `Tables.java` and the fixture generators that it calls.
const SOURCES: [&str; 4] = [
    "tests/kafka/tables/Tables.java",
    "fixtures/configs/Brokers.java",
    "fixtures/configs/Topics.java",
    "fixtures/rpc/Apis.java",
];

#[test]
fn tables_match_the_jars_of_the_newest_kafka() {
    let version = std::env::var("KAFKA_VERSION").unwrap_or_else(|_| KAFKA_NEWEST.to_owned());
    let differences = differences(&bridge::rows(), &kafka_rows(&version));
    assert!(
        differences.is_empty(),
        "{} differences from Kafka {version}; see \"Add a Kafka release\" in CONTRIBUTING.md:\n{}",
        differences.len(),
        differences.join("\n")
    );
}

#[test]
fn missing_extra_and_changed_rows_are_all_listed() {
    let bridge = parse("changed\ta=1\tb=1\nextra\ta=1\nsame\ta=1\n");
    let kafka = parse("changed\ta=2\tb=3\nmissing\ta=1\tb=2\nsame\ta=1\tunused=2\n");
    let expected = [
        r#"changed: a is "1", but "2" in Kafka"#,
        r#"changed: b is "1", but "3" in Kafka"#,
        r#"extra: only in kraft-bridge (a "1")"#,
        r#"missing: only in Kafka (a "1", b "2")"#,
    ];
    assert_eq!(differences(&bridge, &kafka), expected);
}

/// Describes every difference. Columns that kraft-bridge's row does not have are not compared.
fn differences(bridge: &Rows, kafka: &Rows) -> Vec<String> {
    let cells = |row: &Row| {
        row.iter()
            .map(|(column, value)| format!("{column} {value:?}"))
            .join(", ")
    };
    let mut differences = Vec::new();
    for name in bridge.keys().chain(kafka.keys()).collect::<BTreeSet<_>>() {
        match (bridge.get(name), kafka.get(name)) {
            (Some(bridge), Some(kafka)) => {
                let changed = bridge.iter().filter(|(column, value)| kafka[*column] != **value);
                differences.extend(changed.map(|(column, value)| {
                    format!("{name}: {column} is {value:?}, but {:?} in Kafka", kafka[column])
                }));
            }
            (Some(row), None) => differences.push(format!("{name}: only in kraft-bridge ({})", cells(row))),
            (None, _) => differences.push(format!("{name}: only in Kafka ({})", cells(&kafka[name]))),
        }
    }
    differences
}

/// Compiles `Tables.java` against the jars of a Kafka version, and runs it.
fn kafka_rows(version: &str) -> Rows {
    let classes = tempfile::tempdir().unwrap();
    let jars = libs(Product::Kafka, version).unwrap();
    let class_path = format!("{}/*:{}", jars.display(), classes.path().display());
    let sources = SOURCES.map(|source| Path::new(env!("CARGO_MANIFEST_DIR")).join(source));
    run(Command::new("javac")
        .args([
            "-J-XX:TieredStopAtLevel=1",
            "-proc:none",
            "-cp",
            &class_path,
            "-d",
        ])
        .arg(classes.path())
        .args(sources));
    parse(&run(Command::new("java").args([
        "-XX:TieredStopAtLevel=1",
        "-cp",
        &class_path,
        "Tables",
    ])))
}

/// Runs a tool of the JDK and returns its standard output.
fn run(command: &mut Command) -> String {
    let output = command.output().expect("a JDK is installed; run `./test setup`");
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{command:?} failed:\n{errors}");
    String::from_utf8(output.stdout).unwrap()
}

/// Parses the output of `Tables.java`. Lines without a tab come from Kafka's logging.
fn parse(output: &str) -> Rows {
    let rows = output.lines().filter_map(|line| line.split_once('\t'));
    rows.map(|(name, cells)| {
        let cells = cells.split('\t').map(|cell| cell.split_once('=').unwrap());
        (name.to_owned(), row(cells))
    })
    .collect()
}

fn row<'a>(cells: impl IntoIterator<Item = (&'a str, impl ToString)>) -> Row {
    let cells = cells.into_iter();
    cells
        .map(|(column, value)| (column.to_owned(), value.to_string()))
        .collect()
}
