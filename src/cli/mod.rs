//! The command line, with one module per command.
//!
//! Results go to stdout (as JSON with `--json`); logs, progress and errors go to stderr. Exit status: 0 on
//! success, 1 if blockers or differences were found, 2 if the command failed.

mod apply;
mod capture;
mod cleanup;
mod completions;
mod container_args;
mod dump;
mod explain;
mod export_metadata;
mod finalize;
mod format;
mod help;
mod host_args;
mod man;
#[cfg(test)]
mod markdown_tests;
mod migrate;
mod migration_args;
mod offsets;
mod plan;
mod plan_args;
mod preflight;
mod prepare_broker;
mod random_uuid;
mod record_offsets;
mod rehearse;
mod relay;
mod revert;
mod revert_broker;
mod revert_metadata;
mod rollback;
mod run_task;
mod serve;
mod source;
mod status;
mod target;
mod verify;
mod verify_report;

use std::io;
use std::process::ExitCode;

use clap::{FromArgMatches, Parser, Subcommand};
use kraft_bridge_diagnostics::Blocker;
use kraft_bridge_migration::znode::SpawnError;
use kraft_bridge_protocol::text::Escaped;
use kraft_bridge_terminal::{Output, Terminal};
use tracing_subscriber::field::MakeExt;
use tracing_subscriber::fmt::format::debug_fn;

const AFTER_HELP: &str = "\
Start with `kraft-bridge plan`, which changes nothing. Run `kraft-bridge help COMMAND` for a command's \
options and examples.

Exit status: 0 on success, 1 if blockers or differences were found, 2 on error.

Environment: RUST_LOG sets the log level (default: warn). NO_COLOR turns colors off.";

/// Few steps have more independent parts than this, and the host's other cores belong to Kafka.
const WORKERS_MAX: usize = 4;

const LONG_VERSION: &str = env!("KRAFT_BRIDGE_VERSION");

/// Migrate an Apache Kafka cluster from ZooKeeper to KRaft without losing metadata.
#[derive(Debug, Parser)]
#[command(name = "kraft-bridge", version, long_version = LONG_VERSION, max_term_width = 100, after_help = AFTER_HELP)]
struct Cli {
    /// Print results as JSON, and logs as JSON lines.
    #[arg(long, global = true, display_order = 100)]
    json: bool,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Apply(apply::Apply),
    Explain(explain::Explain),
    Finalize(finalize::Finalize),
    Migrate(migrate::Migrate),
    Plan(plan::Plan),
    Preflight(preflight::Preflight),
    Rehearse(rehearse::Rehearse),
    Relay(relay::Relay),
    Revert(revert::Revert),
    Rollback(rollback::Rollback),
    RunTask(run_task::RunTask),
    Serve(serve::Serve),
    Status(status::Status),
    Verify(verify::Verify),
    /// Run one step of a manual migration or revert.
    #[command(subcommand)]
    Step(Step),
    /// Inspect logs and reports, or set up your shell.
    #[command(subcommand)]
    Tool(Tool),
    // Scripts use these commands without `step` or `tool`. The help does not list that form.
    #[command(flatten)]
    StepAlias(Step),
    #[command(flatten)]
    ToolAlias(Tool),
}

#[derive(Debug, Subcommand)]
enum Step {
    Capture(capture::Capture),
    Format(format::Format),
    PrepareBroker(prepare_broker::PrepareBroker),
    RecordOffsets(record_offsets::RecordOffsets),
    ExportMetadata(export_metadata::ExportMetadata),
    RevertMetadata(revert_metadata::RevertMetadata),
    RevertBroker(revert_broker::RevertBroker),
    Cleanup(cleanup::Cleanup),
}

#[derive(Debug, Subcommand)]
enum Tool {
    Dump(dump::Dump),
    Offsets(offsets::Offsets),
    VerifyReport(verify_report::VerifyReport),
    RandomUuid(random_uuid::RandomUuid),
    Completions(completions::Completions),
    Man(man::Man),
}

/// Result of a command that ran without an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// The command succeeded and found no blockers or differences.
    Done,
    /// Blockers or differences were found, so nothing was changed.
    ProblemsFound,
}

impl Outcome {
    /// Returns `Done` if `is_success`, and `ProblemsFound` otherwise.
    fn from_success(is_success: bool) -> Outcome {
        if is_success {
            Outcome::Done
        } else {
            Outcome::ProblemsFound
        }
    }

    /// Returns `Done` if there are no blockers.
    fn from_blockers(blockers: &[Blocker]) -> Outcome {
        Outcome::from_success(blockers.is_empty())
    }
}

/// Parses the arguments, runs the command and returns its exit code.
pub fn main() -> ExitCode {
    let cli = Cli::from_arg_matches(&help::command().get_matches()).unwrap_or_else(|error| error.exit());
    #[cfg(feature = "kerberos")]
    kraft_bridge_kerberos::isolate_process();
    Terminal::detect_stdout();
    init_logging(cli.json);
    let mut out = Output::new(cli.json);
    let outcome = start_workers().and_then(|()| run(cli.command, &mut out));
    kraft_bridge_site::remote::disconnect();
    match outcome {
        Ok(Outcome::Done) => ExitCode::SUCCESS,
        Ok(Outcome::ProblemsFound) => ExitCode::from(1),
        Err(error) => {
            out.error(&error);
            ExitCode::from(2)
        }
    }
}

fn run(command: Command, out: &mut Output) -> anyhow::Result<Outcome> {
    match command {
        Command::Apply(command) => command.run(out),
        Command::Explain(command) => command.run(out),
        Command::Finalize(command) => command.run(out),
        Command::Migrate(command) => command.run(out),
        Command::Plan(command) => command.run(out),
        Command::Preflight(command) => command.run(out),
        Command::Rehearse(command) => command.run(out),
        Command::Relay(command) => command.run(),
        Command::Revert(command) => command.run(out),
        Command::Rollback(command) => command.run(out),
        Command::RunTask(command) => command.run(),
        Command::Serve(command) => command.run(),
        Command::Status(command) => command.run(out),
        Command::Verify(command) => command.run(out),
        Command::Step(step) | Command::StepAlias(step) => run_step(step, out),
        Command::Tool(tool) | Command::ToolAlias(tool) => run_tool(tool, out),
    }
}

fn run_step(step: Step, out: &mut Output) -> anyhow::Result<Outcome> {
    match step {
        Step::Capture(command) => command.run(out),
        Step::Format(command) => command.run(out),
        Step::PrepareBroker(command) => command.run(out),
        Step::RecordOffsets(command) => command.run(out),
        Step::ExportMetadata(command) => command.run(out),
        Step::RevertMetadata(command) => command.run(out),
        Step::RevertBroker(command) => command.run(out),
        Step::Cleanup(command) => command.run(out),
    }
}

fn run_tool(tool: Tool, out: &mut Output) -> anyhow::Result<Outcome> {
    match tool {
        Tool::Dump(command) => command.run(out),
        Tool::Offsets(command) => command.run(out),
        Tool::VerifyReport(command) => command.run(out),
        Tool::RandomUuid(command) => command.run(out),
        Tool::Completions(command) => command.run(out),
        Tool::Man(command) => command.run(),
    }
}

/// Starts `rayon`'s threads, which would otherwise panic if they cannot be started on first use.
fn start_workers() -> anyhow::Result<()> {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let pool = rayon::ThreadPoolBuilder::new().num_threads(cores.min(WORKERS_MAX));
    Ok(pool
        .build_global()
        .map_err(|error| SpawnError(io::Error::other(error)))?)
}

/// Logs to stderr as configured by `RUST_LOG` (default: `warn`), in color only on a terminal.
fn init_logging(json: bool) {
    let directives = std::env::var("RUST_LOG").unwrap_or_else(|_| "warn".to_owned());
    // The ZooKeeper client logs several reconnect attempts per second during an outage, which we report once.
    // `RUST_LOG` can override this.
    let filter = format!("zookeeper_client=error,{directives}");
    let log = tracing_subscriber::fmt()
        .with_env_filter(tracing_subscriber::EnvFilter::new(filter))
        .with_ansi(Terminal::stderr().color)
        // Its report of a failed write panics if the terminal is closed.
        .log_internal_errors(false)
        .with_writer(io::stderr);
    if json {
        log.json().flatten_event(true).init()
    } else {
        // Fields contain text from clients and nodes.
        let fields = debug_fn(
            |writer, field, value| match (field.name(), Escaped(&format!("{value:?}"))) {
                ("message", text) => write!(writer, "{text}"),
                (name, text) => write!(writer, "{name}={text}"),
            },
        );
        log.fmt_fields(fields.delimited(" ")).init()
    }
}
