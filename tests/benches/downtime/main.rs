//! Measures the longest wait of an `acks=all` producer in an offline `apply --yes`, relative to one shutdown and one
//! start by the same means. Except for `hook`, it needs root, and the packages of `./test soak`.

#![expect(clippy::print_stdout, reason = "benchmarks print their results")]

mod containers;
mod hooked;
mod hosts;

use std::num::NonZeroUsize;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::{Parser, ValueEnum};
use itertools::Itertools;
use kraft_bridge_harness::hooked::Clients;
use kraft_bridge_harness::{Process, timed};

const KRAFT_BRIDGE: &str = env!("CARGO_BIN_EXE_kraft-bridge");
const TIMEOUT: Duration = Duration::from_mins(5);
/// The baseline is the median of this many restarts.
const RESTARTS: usize = 3;
/// The number of sends after a restart, in which the brokers settle.
const SETTLING_SENDS: usize = 20;

/// Measure the downtime of an offline migration
#[derive(Parser)]
struct Options {
    /// Executors to measure
    #[arg(default_values = ["hook", "ssh", "ansible", "compose", "kubernetes"])]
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
    Hook,
    Ssh,
    Ansible,
    Compose,
    Kubernetes,
}

/// A running cluster in ZooKeeper mode.
trait Cluster {
    /// Returns the arguments of `plan` for an offline migration, and those of `apply` that name the executor.
    fn arguments(&self) -> anyhow::Result<[String; 2]>;
    fn kraft_bridge(&self, arguments: &str) -> Command;
    /// Returns a command that runs the producer of `Traffic.java`.
    fn producer(&self) -> anyhow::Result<Command>;
    /// Stops one broker, and waits for its exit.
    fn stop_one(&self) -> anyhow::Result<()>;
    fn stop_all(&self) -> anyhow::Result<()>;
    /// Starts all brokers. It need not wait for them.
    fn start_all(&self) -> anyhow::Result<()>;
}

/// A producer that sends a record to each partition, and waits until all of them are acknowledged.
struct Producer(Process);

fn main() -> anyhow::Result<()> {
    let options = Options::parse();
    println!("| executor | one shutdown and one start | longest wait | ratio | second-longest wait |");
    println!("|---|--:|--:|--:|--:|");
    for (&executor, _) in options.executors.iter().cartesian_product(0..options.runs.get()) {
        // Use a real disk: /tmp may be a tmpfs.
        let dir = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR"))?;
        let cluster: Box<dyn Cluster> = match executor {
            Executor::Hook => Box::new(hooked::start(dir.path())?),
            Executor::Ssh | Executor::Ansible => Box::new(hosts::Hosts::start(dir.path(), executor)?),
            Executor::Compose | Executor::Kubernetes => {
                Box::new(containers::Scenario::start(dir.path(), executor)?)
            }
        };
        let log = dir.path().join("producer.out");
        let mut producer = Producer(Process::start("producer", cluster.producer()?, &log)?);
        let restarts: Vec<_> = (0..RESTARTS)
            .map(|_| restart(&*cluster, &mut producer))
            .try_collect()?;
        let baseline = restarts
            .into_iter()
            .sorted()
            .nth(RESTARTS / 2)
            .context("there was no restart")?;
        let (longest, second) = migrate(&*cluster, &mut producer)?;
        println!(
            "| {executor:?} | {baseline:.1?} | {longest:.1?} | {:.2} | {second:.1?} |",
            longest.div_duration_f64(baseline)
        );
    }
    Ok(())
}

/// Returns the duration of one shutdown, plus the time from the start of all brokers until they accept writes. It omits
/// the other shutdowns, because the last broker retries its own for several seconds.
fn restart(cluster: &dyn Cluster, producer: &mut Producer) -> anyhow::Result<Duration> {
    producer.wait_for_sends(SETTLING_SENDS)?;
    let (stopped, shutdown) = timed(|| cluster.stop_one());
    stopped.and_then(|()| cluster.stop_all())?;
    let sent = producer.waits()?.len();
    let (started, start) = timed(|| cluster.start_all().and_then(|()| producer.wait_beyond(sent)));
    started.map(|()| shutdown + start)
}

/// Returns the two longest waits of the producer during the migration. A hand-over can cause one of them.
fn migrate(cluster: &dyn Cluster, producer: &mut Producer) -> anyhow::Result<(Duration, Duration)> {
    let [plan, executor] = cluster.arguments()?;
    producer.wait_for_sends(SETTLING_SENDS)?;
    run(&mut cluster.kraft_bridge(&plan))?;
    let sent = producer.waits()?.len();
    run(&mut cluster.kraft_bridge(&format!("apply plan --yes --watch 1s --interval 0s {executor}")))?;
    producer.wait_for_sends(1)?;
    let waits = producer.waits()?.into_iter().skip(sent);
    waits
        .k_largest(2)
        .collect_tuple()
        .context("fewer than two sends were acknowledged")
}

impl Producer {
    /// Returns the command for the clients of a cluster that the harness has started.
    fn command(clients: &Clients) -> anyhow::Result<Command> {
        let mut command = clients.traffic("benchmark")?.0;
        command.env("JAVA_TOOL_OPTIONS", "-Dwriters=send");
        Ok(command)
    }

    /// Returns the duration of each send so far.
    fn waits(&self) -> anyhow::Result<Vec<Duration>> {
        Ok(waits(&self.0.output()?).collect())
    }

    fn wait_for_sends(&mut self, count: usize) -> anyhow::Result<()> {
        self.wait_beyond(self.waits()?.len() + count - 1)
    }

    /// Waits until more than `count` sends are acknowledged.
    fn wait_beyond(&mut self, count: usize) -> anyhow::Result<()> {
        self.0
            .wait_until(TIMEOUT, |output| Ok(waits(output).count() > count))
    }
}

fn waits(output: &str) -> impl Iterator<Item = Duration> {
    let millis = |line: &str| {
        line.strip_prefix("ok send after ")?
            .strip_suffix(" ms")?
            .parse()
            .ok()
    };
    output.lines().filter_map(millis).map(Duration::from_millis)
}

/// Runs a command, with its output on stderr.
fn run(command: &mut Command) -> anyhow::Result<()> {
    let status = command.stdin(Stdio::null()).stdout(std::io::stderr()).status()?;
    ensure!(status.success(), "{command:?} exited with {status}");
    Ok(())
}
