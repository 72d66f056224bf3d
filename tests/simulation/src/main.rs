//! Command line for the simulation; see `--help`.

#![expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a command-line tool prints its output"
)]

use std::process::ExitCode;

use kraft_bridge_simulation::command::{self, Command};
#[cfg(feature = "mutants")]
use kraft_bridge_simulation::mutants;

fn main() -> ExitCode {
    // Panics are reported as violations of their seed, so silence the default hook.
    std::panic::set_hook(Box::new(|_| {}));
    match command::parse(std::env::args().skip(1)) {
        Ok(Command::Help) => {
            print!("{}", command::HELP);
            ExitCode::SUCCESS
        }
        Ok(Command::Trace(kind, seed)) => {
            let outcome = kraft_bridge_simulation::run::run(kind, seed, true);
            outcome.lines.iter().for_each(|line| println!("{line}"));
            println!("{outcome}");
            ExitCode::from(u8::from(outcome.violation.is_some()))
        }
        Ok(Command::Seeds(seeds)) => {
            let summary = seeds.run(|outcome| println!("{outcome}"));
            println!("{summary}");
            ExitCode::from(u8::from(summary.violations > 0))
        }
        #[cfg(feature = "mutants")]
        Ok(Command::Mutants(kind, seeds, jobs)) => {
            let table = mutants::test_mutants(&mutants::for_kind(kind), seeds, jobs);
            println!("| mutant | seeds | found by |\n|---|---|---|");
            table.iter().for_each(|result| println!("{result}"));
            ExitCode::from(u8::from(table.iter().any(|result| result.found.is_none())))
        }
        #[cfg(not(feature = "mutants"))]
        Ok(Command::Mutants(..)) => {
            eprintln!("the mutants command requires --features mutants");
            ExitCode::from(2)
        }
        Err(problem) => {
            eprintln!("{problem}\n\n{}", command::HELP);
            ExitCode::from(2)
        }
    }
}
