//! Runs the baseline and the current binary alternately, and checks their results.

use std::ffi::OsStr;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{bail, ensure};
use kraft_bridge_harness::versions::ZOOKEEPER_NEWEST;
use kraft_bridge_harness::{Product, Properties, Zookeeper, ZookeeperOptions};
use sha2::{Digest, Sha256};

use crate::inputs::Inputs;
use crate::kafka;
use crate::process::{Cost, measure, run};
use crate::results::Measurement;
use crate::row::Row;

/// The newest release that the baseline supports.
const RELEASE: &str = "4.3";

/// The runs of the baseline, and those of the current binary.
type Runs = (Vec<Cost>, Vec<Cost>);

/// The two binaries on a cluster of one size.
pub(crate) struct Comparison<'a> {
    pub(crate) inputs: &'a Inputs,
    pub(crate) current: &'a Path,
    pub(crate) partitions: u32,
    /// Number of runs of each binary.
    pub(crate) runs: usize,
}

impl Comparison<'_> {
    /// Measures `row`. Fails if a command fails, or if the outputs of the binaries differ.
    pub(crate) fn measure(&self, row: Row) -> anyhow::Result<Measurement> {
        let (inputs, partitions) = (self.inputs, self.partitions);
        let scratch = inputs.scratch()?;
        let dir = scratch.path();
        let (baseline, current) = match row {
            Row::MigrateDataDir => self.migrate(inputs.data_dir(partitions)?.as_ref(), dir)?,
            Row::VerifyDataDir => self.verify(inputs.data_dir(partitions)?.as_ref(), dir)?,
            Row::MigrateCapture => self.migrate(inputs.capture(partitions)?.as_ref(), dir)?,
            Row::VerifyCapture => self.verify(inputs.capture(partitions)?.as_ref(), dir)?,
            Row::PrepareBroker => self.prepare_broker(dir)?,
            Row::MigrateLive => self.migrate_live(dir)?,
            Row::Kafka => {
                inputs.copy_for_server(partitions, dir)?;
                (Vec::new(), vec![kafka::copy_metadata(dir)?])
            }
        };
        Ok(Measurement {
            row,
            partitions,
            baseline,
            current,
        })
    }

    /// Calls `once` with each binary in turn. It returns the cost, and an output on which both must agree.
    fn alternate(&self, once: impl Fn(&Path) -> anyhow::Result<(String, Cost)>) -> anyhow::Result<Runs> {
        let mut runs = Runs::default();
        for _ in 0..self.runs {
            let (expected, baseline) = once(&self.inputs.baseline)?;
            let (actual, current) = once(self.current)?;
            ensure!(
                actual == expected,
                "the outputs differ:\nbaseline: {expected}\ncurrent:  {actual}"
            );
            runs.0.push(baseline);
            runs.1.push(current);
        }
        Ok(runs)
    }

    fn migrate(&self, source: &OsStr, dir: &Path) -> anyhow::Result<Runs> {
        let output = dir.join("kraft");
        self.alternate(|binary| {
            let (_, cost) = measure(&migrate_command(binary, source, &output))?;
            let snapshot = snapshot_digest(&output)?;
            fs::remove_dir_all(&output)?;
            Ok((snapshot, cost))
        })
    }

    fn verify(&self, source: &OsStr, dir: &Path) -> anyhow::Result<Runs> {
        let target = dir.join("kraft");
        run(&mut migrate_command(self.current, source, &target))?;
        self.alternate(|binary| {
            let mut verify = Command::new(binary);
            verify.args(["verify", "--json", "--from"]).arg(source);
            // The baseline's name for `--target`.
            let (report, cost) = measure(verify.arg("--with").arg(&target))?;
            let verdict = &serde_json::from_str::<serde_json::Value>(&report)?["verdict"];
            ensure!(verdict == "equal", "{verify:?} reported {verdict}");
            Ok((verdict.to_string(), cost))
        })
    }

    fn migrate_live(&self, dir: &Path) -> anyhow::Result<Runs> {
        self.inputs.copy_for_server(self.partitions, dir)?;
        let options = ZookeeperOptions {
            jvm_arguments: ["-Xms4g", "-Xmx4g", "-XX:TieredStopAtLevel=4"]
                .map(str::to_owned)
                .into(),
            ..ZookeeperOptions::default()
        };
        let server = Zookeeper::start(Product::Zookeeper, ZOOKEEPER_NEWEST, dir, &options)?;
        let source = format!("zk://{}", server.address);
        // The binaries may send different requests, so both warm up the server's JIT compiler.
        Comparison { runs: 1, ..*self }.migrate(source.as_ref(), dir)?;
        server.collect_garbage()?;
        self.migrate(source.as_ref(), dir)
    }

    fn prepare_broker(&self, dir: &Path) -> anyhow::Result<Runs> {
        let source = self.inputs.capture(self.partitions)?;
        // The directory is out of the cache while it is modified, so a failed run cannot leave it prepared.
        let (cached, logs) = (self.inputs.log_dir(self.partitions)?, dir.join("logs"));
        fs::rename(&cached, &logs)?;
        let config = dir.join("server.properties");
        broker_config(&logs).write(&config)?;
        let runs = self.alternate(|binary| {
            let command = |action| {
                let mut command = Command::new(binary);
                command.args(["prepare-broker", action, "--config"]).arg(&config);
                command
            };
            let (_, cost) = measure(command("--apply").arg("--from").arg(&source))?;
            let meta_properties = fs::read_to_string(logs.join("meta.properties"))?;
            run(&mut command("--undo"))?;
            Ok((meta_properties, cost))
        })?;
        fs::rename(logs, cached)?;
        Ok(runs)
    }
}

fn migrate_command(binary: &Path, source: &OsStr, output: &Path) -> Command {
    let mut command = Command::new(binary);
    command.args(["migrate", "--release-version", RELEASE]);
    command.arg("--from").arg(source).arg("--output").arg(output);
    command
}

/// Returns the name and the SHA-256 digest of the snapshot that `migrate --output` wrote.
fn snapshot_digest(output: &Path) -> anyhow::Result<String> {
    for file in fs::read_dir(output.join("data/__cluster_metadata-0"))? {
        let path = file?.path();
        if path.extension().is_some_and(|suffix| suffix == "checkpoint") {
            let digest = Sha256::digest(fs::read(&path)?);
            return Ok(format!("{} with SHA-256 {digest:x}", path.display()));
        }
    }
    bail!("{} contains no snapshot", output.display())
}

fn broker_config(logs: &Path) -> Properties {
    Properties::new()
        .with("process.roles", "broker")
        .with("node.id", 0)
        .with("controller.quorum.voters", "3000@localhost:9093")
        .with("controller.listener.names", "CONTROLLER")
        .with("listeners", "PLAINTEXT://localhost:9092")
        .with(
            "listener.security.protocol.map",
            "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
        )
        .with(
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        )
        .with("log.dirs", logs.display())
}
