use clap::Parser;

use super::*;

#[test]
fn every_command_has_an_example_and_is_listed() {
    let command = plain_command();
    let listed = || command.get_subcommands().filter(|command| !command.is_hide_set());
    assert_eq!(listed().count(), 14);
    for leaf in command
        .get_subcommands()
        .filter(|command| !command.has_subcommands())
        // Users never run it.
        .filter(|command| command.get_name() != "relay")
    {
        let name = leaf.get_name();
        assert!(!examples(name).is_empty(), "add {name} to EXAMPLES");
        let is_listed =
            listed().any(|other| other.get_name() == name || other.find_subcommand(name).is_some());
        assert!(is_listed || name == "run-task", "add {name} to GROUPS");
    }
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

/// Returns the `--help` of the program and of each command, in the order of [`EXAMPLES`], at 80 columns.
fn help_texts() -> Vec<(String, String)> {
    let names = EXAMPLES.iter().map(|(name, _)| *name);
    let texts = [""].into_iter().chain(names).map(|name| {
        let words: Vec<&str> = ["kraft-bridge"]
            .into_iter()
            .chain(name.split_whitespace())
            .collect();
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
fn short_help_of_plan_fits_40_lines() {
    let help = command()
        .term_width(80)
        .try_get_matches_from(["kraft-bridge", "plan", "-h"]);
    let text = help.unwrap_err().to_string();
    assert!(text.lines().count() <= 40, "{text}");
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
    kraft_bridge_harness::assert_snapshot("docs/reference/commands.md", &page);
}
