//! The layout of `--help`: colors, commands grouped by task, and examples.

mod examples;
#[cfg(test)]
mod tests;

use std::fmt::Write;

use clap::builder::styling::{AnsiColor, Style, Styles};
use clap::{Arg, Command, CommandFactory};

use self::examples::{EXAMPLES, Example, GROUPS};
use super::Cli;

const HEADER: Style = AnsiColor::Green.on_default().bold();
const LITERAL: Style = AnsiColor::Cyan.on_default().bold();
const COMMENT: Style = Style::new().dimmed();
/// Longest line of an example, in characters, so that it fits 80 columns with its indent and backslash.
const EXAMPLE_WIDTH_MAX: usize = 72;

/// Returns the definition of the command line, with its complete help.
pub(super) fn command() -> Command {
    let styles = Styles::styled().header(HEADER).usage(HEADER).literal(LITERAL);
    let command = plain_command().styles(styles.placeholder(AnsiColor::Cyan.on_default()));
    let template = format!(
        "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{}{HEADER}Options:{HEADER:#}\n{{options}}\
         {{after-help}}",
        command_list(&command)
    );
    command.help_template(template).mut_subcommands(with_examples)
}

/// Returns the definition of the command line, without styles and examples.
pub(super) fn plain_command() -> Command {
    Cli::command().mut_subcommands(|command| {
        let is_listed = GROUPS
            .iter()
            .any(|(_, names)| names.contains(&command.get_name()));
        command.hide(!is_listed)
    })
}

fn with_examples(command: Command) -> Command {
    if command.has_subcommands() {
        return command.mut_subcommands(with_examples);
    }
    let examples = examples(command.get_name());
    let examples = examples.lines().map(|line| match line {
        "" => String::new(),
        comment if comment.starts_with('#') => format!("  {COMMENT}{comment}{COMMENT:#}"),
        invocation => format!("  {invocation}"),
    });
    let examples = examples.collect::<Vec<_>>().join("\n");
    let all = format!("{HEADER}Examples:{HEADER:#}\n{examples}");
    match all.split_once("\n\n") {
        Some((first, _)) if command.get_arguments().any(Arg::is_hide_short_help_set) => command
            .after_help(format!("{first}\n\n--help shows more options and examples."))
            .after_long_help(&all),
        _ => command.after_help(all),
    }
}

/// Lists the commands by task, each with its summary.
fn command_list(command: &Command) -> String {
    let mut list = String::new();
    for (title, names) in GROUPS {
        // Writing to a `String` cannot fail.
        _ = writeln!(list, "{HEADER}{title}:{HEADER:#}");
        for name in names {
            let about = command.find_subcommand(name).and_then(Command::get_about);
            let about = about.expect("GROUPS names only documented commands");
            _ = writeln!(list, "  {LITERAL}{name:<11}{LITERAL:#}{about}");
        }
        list.push('\n');
    }
    list
}

/// Returns a command's examples as a shell script. `name` is the last word of its full name.
pub(super) fn examples(name: &str) -> String {
    let rows = EXAMPLES
        .iter()
        .filter(|(full, _)| full.rsplit(' ').next() == Some(name));
    let examples =
        rows.flat_map(|(full, examples)| examples.iter().map(|example| format_example(full, example)));
    itertools::join(examples, "\n\n")
}

/// Formats one example, continuing long lines before an option.
fn format_example(name: &str, (purpose, arguments): &Example) -> String {
    let invocation = format!("kraft-bridge {name} {arguments}");
    let mut lines: Vec<String> = Vec::new();
    for part in invocation.trim_end().split(" --") {
        match lines.last_mut() {
            None => lines.push(part.to_owned()),
            Some(line) if line.len() + part.len() < EXAMPLE_WIDTH_MAX => *line += &format!(" --{part}"),
            Some(_) => lines.push(format!("    --{part}")),
        }
    }
    format!("# {purpose}\n{}", lines.join(" \\\n"))
}
