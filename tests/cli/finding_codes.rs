//! Checks that each finding code has a test, by reading the source files.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use kraft_bridge_diagnostics::Code;
use regex::Regex;

/// Returns the lines of test code in the Rust files below `dir`, without comments.
fn test_code(dir: &Path, is_test_dir: bool) -> Vec<String> {
    let mut lines = Vec::new();
    for entry in fs::read_dir(dir).unwrap().map(Result::unwrap) {
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.file_type().unwrap().is_dir() && name != "target" && !name.starts_with('.') {
            lines.extend(test_code(&entry.path(), is_test_dir || name == "tests"));
        } else if name.ends_with(".rs") {
            let text = fs::read_to_string(entry.path()).unwrap();
            let is_test_file = is_test_dir || name.ends_with("tests.rs");
            let tests = text
                .lines()
                .skip_while(|line| !is_test_file && *line != "mod tests {");
            let code = tests.filter(|line| !line.trim_start().starts_with("//"));
            lines.extend(code.map(str::to_owned));
        }
    }
    lines
}

#[test]
fn every_finding_code_is_named_by_a_test() {
    let catalogue = include_str!("../../fixtures/mistakes.txt")
        .replace(' ', "")
        .replace('\n', "|");
    let text = test_code(Path::new(env!("CARGO_MANIFEST_DIR")), false).join("\n") + &catalogue;
    let variant = Regex::new(r"(?-u:\b)Code::(\w+)").unwrap();
    let variants: BTreeSet<&str> = variant
        .captures_iter(&text)
        .map(|found| found.extract::<1>().1[0])
        .collect();
    // A name counts as a string, in brackets or in a list, but not as a word of a sentence.
    let names: BTreeSet<&str> = text.split(['"', '[', ']', '|', ',', '@']).collect();

    let is_named = |code: &&Code| names.contains(code.name()) || variants.contains(&*format!("{code:?}"));
    let untested: Vec<&Code> = Code::ALL.iter().filter(|code| !is_named(code)).collect();
    assert!(untested.is_empty(), "no test names {untested:?}");
}
