//! Checks that each entry of the README's support matrix has a test against Apache Kafka or ZooKeeper.

use std::collections::BTreeSet;
use std::path::Path;

use kraft_bridge_config::SaslMechanism;
use kraft_bridge_metadata::release::Release;
use regex::Regex;

const README: &str = include_str!("../../README.md");
const SUPPORT: &str = include_str!("../../docs/reference/support.md");

/// A row, a column, and one of the comma-separated values in their cell.
type Entry = [&'static str; 3];

/// Returns the cells of each table, header first.
fn tables(markdown: &str) -> impl Iterator<Item = Vec<Vec<&str>>> {
    let tables = markdown.split("\n\n").filter(|block| block.starts_with('|'));
    tables.map(|table| {
        let rows = table.lines().filter(|line| !line.starts_with("|-"));
        rows.map(|row| row.trim_matches('|').split('|').map(str::trim).collect())
            .collect()
    })
}

fn entries(row: &'static str, column: &'static str, cell: &'static str) -> impl Iterator<Item = Entry> {
    cell.split(", ").map(move |value| [row, column, value])
}

fn supported() -> BTreeSet<Entry> {
    let mut sections = README.split("\n## ");
    let section = sections.find(|section| section.starts_with("Support matrix"));
    let mut supported = BTreeSet::new();
    for table in tables(section.unwrap()) {
        for row in &table[1..] {
            for (column, cell) in table[0].iter().zip(row).skip(1) {
                supported.extend(entries(row[0], column, cell));
            }
        }
    }
    supported
}

/// Returns each entry of docs/reference/support.md with the name of its test.
fn tested() -> impl Iterator<Item = (Entry, &'static str)> {
    let rows = tables(SUPPORT).flat_map(|table| table.into_iter().skip(1));
    rows.flat_map(|cells| {
        let [row, column, cell, test] = cells.try_into().unwrap();
        entries(row, column, cell).map(move |entry| (entry, test.trim_matches('`')))
    })
}

#[test]
fn every_supported_entry_names_a_test_and_vice_versa() {
    let (supported, tested) = (supported(), tested().map(|(entry, _)| entry).collect());
    let unmatched: Vec<_> = supported.symmetric_difference(&tested).collect();
    assert!(
        unmatched.is_empty(),
        "in only one of README.md and docs/reference/support.md: {unmatched:?}"
    );
}

#[test]
fn every_named_test_exists() {
    for (_, test) in tested() {
        let (module, name) = test.rsplit_once("::").unwrap();
        let path = Path::new(env!("CARGO_MANIFEST_DIR"))
            .join("tests/kafka")
            .join(module.replace("::", "/"));
        let file = if path.is_dir() {
            path.join("mod.rs")
        } else {
            path.with_extension("rs")
        };
        let source = std::fs::read_to_string(&file).unwrap_or_else(|error| panic!("{test}: {error}"));
        let definition = Regex::new(&format!(r"#\[(tokio::)?test.*\n(#.*\n)*(async )?fn {name}\(")).unwrap();
        assert!(
            definition.is_match(&source),
            "{} has no test {name}",
            file.display()
        );
    }
}

#[test]
fn matrix_lists_every_mechanism_and_kafka_4_release() {
    let mechanisms = SaslMechanism::ALL.into_iter().flat_map(|mechanism| {
        ["to brokers and controllers", "controller listener"]
            .map(|row| [row, "authentication", mechanism.name()])
    });
    let releases = Release::ALL.into_iter().filter(|release| release.is_at_least_4());
    let targets = releases.map(|release| ["offline", "target release", release.name()]);
    let supported = supported();
    for entry in mechanisms.chain(targets) {
        assert!(supported.contains(&entry), "README.md lacks {entry:?}");
    }
}
