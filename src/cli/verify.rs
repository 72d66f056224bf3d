//! `kraft-bridge verify`

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Args;
use kraft_bridge_migration::diff::Kind;
use kraft_bridge_migration::parity::{Notice, Verdict};
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::Plan;
use kraft_bridge_protocol::endpoint::{Endpoint, ParseEndpointError};
use kraft_bridge_protocol::text::counted;
use kraft_bridge_terminal::Output;

use super::Outcome;
use super::plan_args::open_plan;
use super::source::SourceArgs;
use crate::apply::readiness::inputs_of_verify;
use crate::apply::verification::{OUTDATED, failure_context, is_outdated};
use crate::report::ReportWriter;
use crate::workflows::Watch;
use crate::{DataCheckOptions, PlanInputs, VerifyOptions};

/// Compare the metadata in ZooKeeper and KRaft.
///
/// Compares topics, partitions, configs, ACLs, quotas, credentials and tokens field by field, and changes
/// nothing. With a plan or --offsets, also checks that messages and consumer group offsets survived the
/// migration.
///
/// Exit status: 0 if they are equal or all differences are explained, 1 if they differ, 2 if they could not
/// be compared.
#[derive(Debug, Args)]
#[command(mut_arg("from", |from| from.required(false).required_unless_present("plan")))]
pub(crate) struct Verify {
    /// A plan directory, instead of --from, --target and the options of the data check.
    #[arg(conflicts_with_all = ["target", "command_config", "SourceArgs", "offsets"])]
    plan: Option<PathBuf>,
    /// The KRaft metadata: a live quorum (kafka://host:9093,host2:9093), a metadata log directory, a snapshot
    /// or segment file, a controller's configuration file, or a directory created by `migrate --output`.
    #[arg(long, value_name = "TARGET", required_unless_present = "plan")]
    target: Option<String>,
    /// Kafka client properties file, for a quorum that requires TLS or SASL.
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
    /// Compare only these kinds of entities.
    #[arg(long, value_name = "KINDS", value_delimiter = ',')]
    only: Vec<Kind>,
    /// File of known differences to ignore, with a kind and an entity pattern on each line.
    #[arg(long, value_name = "FILE")]
    ignore: Option<PathBuf>,
    /// How long a difference must persist to be confirmed, if ZooKeeper or KRaft is live.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "10s")]
    settle: Duration,
    /// Compare repeatedly and print the result of each pass.
    #[arg(long)]
    watch: bool,
    /// Time between passes.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "30s", requires = "watch")]
    interval: Duration,
    /// Stop after this number of passes.
    #[arg(long, value_name = "N", requires = "watch", value_parser = clap::value_parser!(u64).range(1..))]
    passes: Option<u64>,
    #[command(flatten)]
    source: Option<SourceArgs>,
    #[command(flatten)]
    report: ReportArgs,
    #[command(flatten)]
    data: DataCheckArgs,
}

/// Options for writing and signing a report, in addition to stdout.
#[derive(Debug, Args)]
#[command(next_help_heading = "Report")]
struct ReportArgs {
    /// Also write the report as a self-contained HTML page.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Sign the JSON and HTML reports with this Ed25519 private key (PKCS#8 PEM).
    #[arg(long, value_name = "KEY")]
    sign: Option<PathBuf>,
}

/// Options of `verify` for the data check.
#[derive(Debug, Args)]
#[command(next_help_heading = "Data check")]
struct DataCheckArgs {
    /// Also check messages and consumer group offsets against the files written by `record-offsets`, or a
    /// directory of them.
    #[arg(long, value_name = "PATH", num_args = 1.., requires = "bootstrap_server", conflicts_with = "watch")]
    offsets: Vec<PathBuf>,
    /// Brokers to connect to. The principal needs Describe on all topics and groups, and DescribeConfigs on
    /// topics.
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', value_parser = endpoint, requires = "offsets")]
    bootstrap_server: Vec<Endpoint>,
    /// Kafka client properties for the brokers [default: --command-config].
    #[arg(long, value_name = "FILE", requires = "offsets")]
    broker_command_config: Option<PathBuf>,
}

impl Verify {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let writer = ReportWriter::new(self.report.html.clone(), self.report.sign.as_deref(), out)?;
        let plan = self.plan.as_deref().map(open_plan).transpose()?;
        let (source, inputs) = self.inputs(plan.as_deref())?;
        let options = VerifyOptions {
            only: self.only,
            ignore: self.ignore,
            settle: self.settle,
            ..inputs
        };
        if self.watch {
            let watch = Watch {
                interval: self.interval,
                passes: self.passes,
            };
            let last = watch.run(&source, &options, &writer, out)?;
            return outcome(last.verdict, &last.not_compared);
        }
        let report = crate::verify(&source, &options).map_err(|error| {
            match plan.as_deref().and_then(failure_context) {
                Some(context) => error.context(context),
                None => error,
            }
        })?;
        writer.write(&report, out)?;
        ensure!(plan.is_none_or(|plan| !is_outdated(&plan, &report)), OUTDATED);
        outcome(report.verdict, &report.not_compared)
    }

    /// Returns what to compare, from the plan or from the options.
    fn inputs(&self, plan: Option<&Plan>) -> anyhow::Result<(Source, VerifyOptions)> {
        let (Some(source), Some(target)) = (&self.source, &self.target) else {
            let plan = plan.context("pass a plan, or --from and --target")?;
            return inputs_of_verify(plan, self.watch);
        };
        let data_check = (!self.data.offsets.is_empty()).then(|| DataCheckOptions {
            offsets: self.data.offsets.clone(),
            bootstrap_servers: self.data.bootstrap_server.clone(),
            command_config: self
                .data
                .broker_command_config
                .clone()
                .or(self.command_config.clone()),
            plan: PlanInputs::default(),
        });
        let options = VerifyOptions {
            command_config: self.command_config.clone(),
            data_check,
            ..VerifyOptions::new(target)
        };
        Ok((source.into(), options))
    }
}

/// Converts a verdict to the command's outcome.
///
/// # Errors
///
/// Fails if the comparison is inconclusive.
fn outcome(verdict: Verdict, not_compared: &[Notice]) -> anyhow::Result<Outcome> {
    match verdict {
        Verdict::Equal => Ok(Outcome::Done),
        Verdict::Different => Ok(Outcome::ProblemsFound),
        Verdict::Inconclusive => {
            anyhow::bail!(
                "the result is inconclusive: {} could not be compared",
                counted(not_compared.len(), "item", "items")
            )
        }
    }
}

/// Parses a duration such as `30s`, `5m` or `1h30m`.
pub(super) fn duration(text: &str) -> Result<Duration, String> {
    let parsed: Result<jiff::SignedDuration, _> = text.parse();
    parsed
        .ok()
        .and_then(|duration| duration.try_into().ok())
        .ok_or_else(|| format!("invalid duration {text:?}; expected a value such as 30s, 5m or 1h30m"))
}

fn endpoint(text: &str) -> Result<Endpoint, ParseEndpointError> {
    text.trim().parse()
}
