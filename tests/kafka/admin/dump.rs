//! Runs `dump` on a quorum or a file and parses its JSON lines.

use std::path::Path;

use assert_cmd::Command;
use serde_json::Value;

/// Path of the binary.
pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_kraft-bridge");

/// Returns the lines that `dump` prints for a source, or its stderr if it fails.
pub(crate) fn dump(source: &str, command_config: Option<&Path>) -> Result<Vec<Value>, String> {
    match command_config {
        Some(file) => dump_with(source, &["--command-config", &file.display().to_string()]),
        None => dump_with(source, &[]),
    }
}

/// Like [`dump`], but with arbitrary options.
pub(crate) fn dump_with(source: &str, options: &[&str]) -> Result<Vec<Value>, String> {
    let mut command = Command::new(PROGRAM);
    let output = command
        .args(["--json", "dump", source])
        .args(options)
        .output()
        .unwrap();
    match output.status.code() {
        Some(0) => Ok(lines(&String::from_utf8(output.stdout).unwrap())),
        Some(2) => Err(String::from_utf8(output.stderr).unwrap()),
        other => panic!("{source}: exit status {other:?}"),
    }
}

/// Parses JSON lines, ignoring an incomplete last line.
pub(crate) fn lines(text: &str) -> Vec<Value> {
    let complete = text.rfind('\n').map_or("", |end| &text[..end]);
    complete
        .lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

/// Returns the data or control records of one type.
pub(crate) fn of_type<'a>(lines: &'a [Value], name: &str) -> Vec<&'a Value> {
    lines.iter().filter(|line| line["type"] == name).collect()
}
