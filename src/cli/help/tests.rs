use clap::Parser;

use super::*;

#[test]
fn every_command_is_in_one_group_and_has_an_example() {
    let commands = GROUPS.iter().flat_map(|group| group.commands);
    let with_examples = commands.filter(|(_, examples)| !examples.is_empty());
    let mut listed: Vec<&str> = with_examples.map(|(name, _)| *name).collect();
    listed.sort_unstable();

    let command = Cli::command();
    let mut defined: Vec<&str> = command.get_subcommands().map(Command::get_name).collect();
    defined.sort_unstable();

    assert_eq!(listed, defined, "update GROUPS in src/cli/help/examples.rs");
}

#[test]
fn examples_parse_as_printed() {
    for subcommand in Cli::command().get_subcommands() {
        let script = examples(subcommand.get_name()).replace("\\\n", "");
        for line in script
            .lines()
            .filter(|line| !line.is_empty() && !line.starts_with('#'))
        {
            let words = line
                .split_whitespace()
                .take_while(|word| !["<", ">"].contains(word));
            if let Err(error) = Cli::try_parse_from(words) {
                panic!("{line}\n{error}");
            }
        }
    }
}

/// Returns the `--help` of the program and of each command, in the order of [`GROUPS`], at 80 columns.
fn help_texts() -> Vec<(String, String)> {
    let names = GROUPS
        .iter()
        .flat_map(|group| group.commands)
        .map(|(name, _)| Some(*name));
    let invocations = [None].into_iter().chain(names);
    let texts = invocations.map(|name| {
        let words: Vec<&str> = ["kraft-bridge"].into_iter().chain(name).collect();
        let help = command()
            .term_width(80)
            .try_get_matches_from(words.iter().chain(&["--help"]));
        (words.join(" "), help.unwrap_err().to_string())
    });
    texts.collect()
}

#[test]
fn help_fits_80_columns() {
    for (_, text) in help_texts() {
        // clap does not wrap the usage line.
        for line in text.lines().filter(|line| !line.starts_with("Usage:")) {
            assert!(line.chars().count() <= 80, "{line}");
        }
    }
}

#[test]
fn commands_page_is_current() {
    let mut page = "# Commands\n\n\
        <!-- Generated from src/cli. Run `UPDATE_DOCS=1 cargo test` to update this page. -->\n\n\
        This page contains the `--help` of every command.\n"
        .to_owned();
    for (invocation, text) in help_texts() {
        let lines: Vec<&str> = text.lines().map(str::trim_end).collect();
        page += &format!("\n## {invocation}\n\n```text\n{}\n```\n", lines.join("\n"));
    }
    kraft_bridge_harness::assert_snapshot("docs/commands.md", &page);
}
