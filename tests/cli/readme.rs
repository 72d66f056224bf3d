//! Runs the README's first command.

use crate::support::kraft_bridge;

const README: &str = include_str!("../../README.md");

fn between(start: &str, end: &str) -> &'static str {
    README.split_once(start).unwrap().1.split_once(end).unwrap().0
}

#[test]
fn first_command_prints_the_quoted_lines_on_one_screen() {
    let dir = tempfile::tempdir().unwrap();
    let arguments = between("cargo run -- ", r#" "$(mktemp -d)""#).split(' ');
    let mut command = kraft_bridge();
    command.current_dir(env!("CARGO_MANIFEST_DIR"));
    let output = command.args(arguments).arg(dir.path()).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let printed = String::from_utf8(output.stdout).unwrap();
    assert!(printed.lines().count() <= 24, "{printed}");
    for line in between("```text\n", "```").lines().filter(|line| *line != "…") {
        assert!(printed.contains(line), "`{line}` is not in:\n{printed}");
    }
}
