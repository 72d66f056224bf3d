//! Runs the commands, and checks their results.

use std::ffi::OsStr;
use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::ensure;
use kraft_bridge_harness::versions::ZOOKEEPER_NEWEST;
use kraft_bridge_harness::{Product, Properties, Zookeeper, ZookeeperOptions};

use crate::inputs::Inputs;
use crate::kafka;
use crate::process::{Cost, measure, run};
use crate::results::Measurement;
use crate::row::Row;

/// A binary on a cluster of one size.
pub(crate) struct Benchmark<'a> {
    pub(crate) inputs: &'a Inputs,
    pub(crate) binary: &'a Path,
    pub(crate) partitions: u32,
    /// Number of runs of each command.
    pub(crate) runs: usize,
}

impl Benchmark<'_> {
    /// Measures `row`. Fails if a command fails.
    pub(crate) fn measure(&self, row: Row) -> anyhow::Result<Measurement> {
        let (inputs, partitions) = (self.inputs, self.partitions);
        let scratch = inputs.scratch()?;
        let dir = scratch.path();
        let runs = match row {
            Row::MigrateDataDir => self.migrate(inputs.data_dir(partitions)?.as_ref(), dir)?,
            Row::VerifyDataDir => self.verify(inputs.data_dir(partitions)?.as_ref(), dir)?,
            Row::MigrateCapture => self.migrate(inputs.capture(partitions)?.as_ref(), dir)?,
            Row::VerifyCapture => self.verify(inputs.capture(partitions)?.as_ref(), dir)?,
            Row::PrepareBroker => self.prepare_broker(dir)?,
            Row::MigrateLive => self.migrate_live(dir)?,
            Row::Kafka => {
                inputs.copy_for_server(partitions, dir)?;
                vec![kafka::copy_metadata(dir)?]
            }
        };
        Ok(Measurement {
            row,
            partitions,
            runs,
        })
    }

    fn repeat(&self, once: impl Fn() -> anyhow::Result<Cost>) -> anyhow::Result<Vec<Cost>> {
        (0..self.runs).map(|_| once()).collect()
    }

    fn migrate(&self, source: &OsStr, dir: &Path) -> anyhow::Result<Vec<Cost>> {
        let output = dir.join("kraft");
        self.repeat(|| {
            let (_, cost) = measure(&migrate_command(self.binary, source, &output))?;
            fs::remove_dir_all(&output)?;
            Ok(cost)
        })
    }

    fn verify(&self, source: &OsStr, dir: &Path) -> anyhow::Result<Vec<Cost>> {
        let target = dir.join("kraft");
        run(&mut migrate_command(self.binary, source, &target))?;
        self.repeat(|| {
            let mut verify = Command::new(self.binary);
            verify.args(["verify", "--json", "--from"]).arg(source);
            let (report, cost) = measure(verify.arg("--target").arg(&target))?;
            let verdict = &serde_json::from_str::<serde_json::Value>(&report)?["verdict"];
            ensure!(verdict == "equal", "{verify:?} reported {verdict}");
            Ok(cost)
        })
    }

    fn migrate_live(&self, dir: &Path) -> anyhow::Result<Vec<Cost>> {
        self.inputs.copy_for_server(self.partitions, dir)?;
        let options = ZookeeperOptions {
            jvm_arguments: ["-Xms4g", "-Xmx4g", "-XX:TieredStopAtLevel=4"]
                .map(str::to_owned)
                .into(),
            ..ZookeeperOptions::default()
        };
        let server = Zookeeper::start(Product::Zookeeper, ZOOKEEPER_NEWEST, dir, &options)?;
        let source = format!("zk://{}", server.address);
        // The first run warms up the server's JIT compiler.
        Benchmark { runs: 1, ..*self }.migrate(source.as_ref(), dir)?;
        server.collect_garbage()?;
        self.migrate(source.as_ref(), dir)
    }

    fn prepare_broker(&self, dir: &Path) -> anyhow::Result<Vec<Cost>> {
        let source = self.inputs.capture(self.partitions)?;
        // The directory is out of the cache while it is modified, so a failed run cannot leave it prepared.
        let (cached, logs) = (self.inputs.log_dir(self.partitions)?, dir.join("logs"));
        fs::rename(&cached, &logs)?;
        let config = dir.join("server.properties");
        broker_config(&logs).write(&config)?;
        let runs = self.repeat(|| {
            let command = |action| {
                let mut command = Command::new(self.binary);
                command.args(["prepare-broker", action, "--config"]).arg(&config);
                command
            };
            let (_, cost) = measure(command("--apply").arg("--from").arg(&source))?;
            run(&mut command("--undo"))?;
            Ok(cost)
        })?;
        fs::rename(logs, cached)?;
        Ok(runs)
    }
}

fn migrate_command(binary: &Path, source: &OsStr, output: &Path) -> Command {
    let mut command = Command::new(binary);
    command.arg("migrate");
    command.arg("--from").arg(source).arg("--output").arg(output);
    command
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
