//! Tests that the former names of renamed flags still work.

use clap::{CommandFactory, Parser};

use super::Cli;

/// A command line with `FLAG` as a placeholder, the flag's former name, and its current name.
const RENAMED: [(&str, &str, &str); 6] = [
    (
        "capture --from a --output b FLAG c",
        "--seal-with",
        "--encrypt-with",
    ),
    ("serve --config a FLAG", "--hand-over", "--resign-when-elected"),
    ("serve --config a FLAG", "--allow-deleting", "--allow-mass-delete"),
    (
        "verify --from a --target b --watch FLAG 1s",
        "--every",
        "--interval",
    ),
    ("verify --from a FLAG b", "--with", "--target"),
    ("preflight --from a FLAG kafka://b:9093", "--with", "--target"),
];

#[test]
fn former_flag_names_are_hidden_aliases() {
    for (line, former, current) in RENAMED {
        let parse = |flag| {
            let line = format!("kraft-bridge {}", line.replace("FLAG", flag));
            format!("{:?}", Cli::try_parse_from(line.split(' ')).unwrap())
        };
        assert_eq!(parse(former), parse(current));

        let (mut cli, name) = (Cli::command(), line.split(' ').next().unwrap());
        let help = cli
            .find_subcommand_mut(name)
            .unwrap()
            .render_long_help()
            .to_string();
        let lists = |flag| help.split([' ', ',', ']', '\n']).any(|word| word == flag);
        assert!(lists(current) && !lists(former), "{help}");
    }
}
