//! The command line: one file per command, named as an operator would say it.
//!
//! Answers go to stdout (`--json` for machines), everything else to stderr. Exit status 0: done; 1: blockers or
//! differences were found; 2: the command failed.

mod accept;
mod bench;
mod capture;
mod cleanup;
mod dump;
mod finalize;
mod findings;
mod format;
mod migrate;
mod offsets;
mod order;
mod preflight;
mod prepare_broker;
mod quorum;
mod random_uuid;
mod record_offsets;
mod rehearse;
mod rollback;
mod serve;
mod source;
mod status;
mod verify;
mod verify_report;

use std::io::{self, IsTerminal};
use std::process::ExitCode;

use clap::{Parser, Subcommand};

use crate::output::Output;

/// Moves an Apache Kafka cluster off ZooKeeper and onto KRaft without losing one bit of its metadata.
#[derive(Debug, Parser)]
#[command(name = "kraft-bridge", version, max_term_width = 110)]
struct Cli {
    /// Answer in JSON, for machines, and log so too: an object a line.
    #[arg(long, global = true)]
    json: bool,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Bench(bench::Bench),
    Capture(capture::Capture),
    Cleanup(cleanup::Cleanup),
    Dump(dump::Dump),
    Finalize(finalize::Finalize),
    Format(format::Format),
    Migrate(migrate::Migrate),
    Offsets(offsets::Offsets),
    Preflight(preflight::Preflight),
    PrepareBroker(prepare_broker::PrepareBroker),
    RandomUuid(random_uuid::RandomUuid),
    RecordOffsets(record_offsets::RecordOffsets),
    Rehearse(rehearse::Rehearse),
    Rollback(rollback::Rollback),
    Serve(serve::Serve),
    Status(status::Status),
    Verify(verify::Verify),
    VerifyReport(verify_report::VerifyReport),
}

/// How a command that did not fail ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// Everything asked for is done, or equal.
    Done,
    /// Blockers or differences were found; nothing was changed because of them.
    Found,
}

impl Outcome {
    /// Of a command that lists what stands in the way.
    fn of(obstacles: &[String]) -> Outcome {
        match obstacles.is_empty() {
            true => Outcome::Done,
            false => Outcome::Found,
        }
    }
}

/// Parses the arguments, runs the command and says how it ended.
pub fn main() -> ExitCode {
    let cli = Cli::parse();
    log_to_stderr(cli.json);
    let mut out = Output::new(cli.json);
    let outcome = match cli.command {
        Command::Bench(command) => command.run(&mut out),
        Command::Capture(command) => command.run(&mut out),
        Command::Cleanup(command) => command.run(&mut out),
        Command::Dump(command) => command.run(&mut out),
        Command::Finalize(command) => command.run(&mut out),
        Command::Format(command) => command.run(&mut out),
        Command::Migrate(command) => command.run(&mut out),
        Command::Offsets(command) => command.run(&mut out),
        Command::Preflight(command) => command.run(&mut out),
        Command::PrepareBroker(command) => command.run(&mut out),
        Command::RandomUuid(command) => command.run(&mut out),
        Command::RecordOffsets(command) => command.run(&mut out),
        Command::Rehearse(command) => command.run(&mut out),
        Command::Rollback(command) => command.run(&mut out),
        Command::Serve(command) => command.run(&mut out),
        Command::Status(command) => command.run(&mut out),
        Command::Verify(command) => command.run(&mut out),
        Command::VerifyReport(command) => command.run(&mut out),
    };
    match outcome {
        Ok(Outcome::Done) => ExitCode::SUCCESS,
        Ok(Outcome::Found) => ExitCode::from(1),
        Err(error) => {
            out.error(&error);
            ExitCode::from(2)
        }
    }
}

/// Logs what `RUST_LOG` asks for, warnings by default; in colors only to whoever looks at a terminal.
fn log_to_stderr(json: bool) {
    let asked = std::env::var("RUST_LOG").unwrap_or_else(|_| "warn".to_owned());
    // Its client tells of every attempt while ZooKeeper is away, several a second; we say once what that means. Whoever names it
    // in `RUST_LOG` hears it.
    let filter = format!("zookeeper_client=error,{asked}");
    let log = tracing_subscriber::fmt()
        .with_env_filter(tracing_subscriber::EnvFilter::new(filter))
        .with_writer(io::stderr);
    let log = match io::stderr().is_terminal() {
        true => log,
        false => log.with_ansi(false),
    };
    match json {
        true => log.json().flatten_event(true).init(),
        false => log.init(),
    }
}
