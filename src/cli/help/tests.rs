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
            let words = line.split_whitespace().take_while(|word| *word != ">");
            if let Err(error) = Cli::try_parse_from(words) {
                panic!("{line}\n{error}");
            }
        }
    }
}
