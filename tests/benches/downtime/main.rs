//! Measures the time without a serving broker in an offline `apply --yes`, relative to a plain stop and start of the
//! same brokers by the same means. It needs root, and the packages of `./test soak`.

#![expect(clippy::print_stdout, reason = "benchmarks print their results")]

mod containers;
mod hosts;

use std::fs::{self, File};
use std::num::NonZeroUsize;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::{Parser, ValueEnum};
use itertools::Itertools;
use kraft_bridge_harness::wait_for;

const KRAFT_BRIDGE: &str = env!("CARGO_BIN_EXE_kraft-bridge");
const PROBE: &str = include_str!("probe.sh");
/// The baseline is the median of this many restarts.
const RESTARTS: usize = 3;

/// Measure the downtime of an offline migration
#[derive(Parser)]
struct Options {
    /// Executors to measure
    #[arg(default_values = ["ssh", "ansible", "compose", "kubernetes"])]
    executors: Vec<Executor>,
    /// Runs per executor, each on a new cluster
    #[arg(long, default_value = "1")]
    runs: NonZeroUsize,
    /// Passed by `cargo bench`
    #[arg(long = "bench", hide = true)]
    _bench: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, ValueEnum)]
enum Executor {
    Ssh,
    Ansible,
    Compose,
    Kubernetes,
}

/// A running cluster in ZooKeeper mode.
trait Cluster {
    /// Returns the arguments of `plan` that name the cluster.
    fn target(&self) -> anyhow::Result<String>;
    fn kraft_bridge(&self, arguments: &str) -> Command;
    /// Returns a command that runs `bash` in the brokers' network, and the brokers' addresses.
    fn client(&self) -> (Command, Vec<String>);
    /// Stops all brokers, and then starts them.
    fn restart(&self) -> anyhow::Result<()>;
}

fn main() -> anyhow::Result<()> {
    let options = Options::parse();
    println!("| executor | plain restart | `apply` | ratio |\n|---|--:|--:|--:|");
    for (&executor, _) in options.executors.iter().cartesian_product(0..options.runs.get()) {
        // Use a real disk: /tmp may be a tmpfs.
        let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR"))?;
        let cluster: Box<dyn Cluster> = match executor {
            Executor::Ssh | Executor::Ansible => Box::new(hosts::Hosts::start(dir.path(), executor)?),
            _ => Box::new(containers::Scenario::start(dir.path(), executor)?),
        };
        let measure = |outage: &dyn Fn() -> anyhow::Result<()>| longest_gap(&*cluster, dir.path(), outage);
        let restarts: Vec<_> = (0..RESTARTS)
            .map(|_| measure(&|| cluster.restart()))
            .try_collect()?;
        let baseline = restarts
            .into_iter()
            .sorted()
            .nth(RESTARTS / 2)
            .context("there was no restart")?;
        run(&mut cluster.kraft_bridge(&format!(
            "plan {} --method offline --output plan",
            cluster.target()?
        )))?;
        let apply = measure(&|| run(&mut cluster.kraft_bridge("apply plan --yes --watch 1s --interval 0s")))?;
        println!(
            "| {executor:?} | {baseline:.1?} | {apply:.1?} | {:.2} |",
            apply.div_duration_f64(baseline)
        );
    }
    Ok(())
}

/// Returns the longest time in which no broker responded. All of them respond before and after `outage`.
fn longest_gap(
    cluster: &dyn Cluster,
    dir: &Path,
    outage: &dyn Fn() -> anyhow::Result<()>,
) -> anyhow::Result<Duration> {
    let ((mut bash, brokers), log) = (cluster.client(), dir.join("responses"));
    bash.args(["-c", PROBE, "probe"]).args(&brokers);
    let mut probe = bash.stdin(Stdio::piped()).stdout(File::create(&log)?).spawn()?;
    let wait_for_all = || {
        let start = fs::read(&log)?.len();
        wait_for(Duration::from_mins(5), || {
            let text = fs::read_to_string(&log).map_err(|error| error.to_string())?;
            let silent = brokers
                .iter()
                .find(|broker| text[start..].matches(*broker).count() < 20);
            silent.map_or(Ok(()), |broker| Err(format!("{broker} does not respond")))
        })
    };
    let result = wait_for_all()
        .and_then(|()| outage())
        .and_then(|()| wait_for_all());
    probe.wait()?;
    let text = result.and_then(|()| Ok(fs::read_to_string(&log)?))?;
    let times = text
        .lines()
        .filter_map(|line| line.split_once(' ')?.1.parse().ok())
        .map(Duration::from_secs_f64);
    times
        .sorted()
        .tuple_windows()
        .map(|(earlier, later)| later - earlier)
        .max()
        .context("the probe printed no time")
}

/// Runs a command, with its output on stderr.
fn run(command: &mut Command) -> anyhow::Result<()> {
    let status = command.stdin(Stdio::null()).stdout(std::io::stderr()).status()?;
    ensure!(status.success(), "{command:?} exited with {status}");
    Ok(())
}
