//! Runs a process and measures its wall time and peak memory.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, ensure};
use kraft_bridge_harness::process::tail;
use kraft_bridge_harness::timed;
use serde::{Deserialize, Serialize};

/// Wall time and peak resident memory of a process.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Cost {
    pub(crate) seconds: f64,
    pub(crate) mebibytes: f64,
}

impl Cost {
    /// Returns the median time and the median memory of at least one run.
    pub(crate) fn median(runs: &[Cost]) -> Cost {
        let median = |get: fn(&Cost) -> f64| {
            let mut values: Vec<f64> = runs.iter().map(get).collect();
            values.sort_by(f64::total_cmp);
            values[(values.len() - 1) / 2].midpoint(values[values.len() / 2])
        };
        Cost {
            seconds: median(|cost| cost.seconds),
            mebibytes: median(|cost| cost.mebibytes),
        }
    }
}

/// Runs `command` and returns its standard output. Fails unless it exits with 0.
pub(crate) fn run(command: &mut Command) -> anyhow::Result<String> {
    let output = command
        .output()
        .with_context(|| format!("cannot start {command:?}"))?;
    let stdout = String::from_utf8_lossy(&output.stdout);
    ensure!(
        output.status.success(),
        "{command:?} failed with {}:\n{}\n{}",
        output.status,
        tail(&stdout),
        tail(&String::from_utf8_lossy(&output.stderr))
    );
    Ok(stdout.into_owned())
}

/// Runs `command` like [`run`], and also returns its cost.
pub(crate) fn measure(command: &Command) -> anyhow::Result<(String, Cost)> {
    // The standard library does not return the resource usage of a child.
    const TIME: &str = "/usr/bin/time";
    ensure!(
        Path::new(TIME).exists(),
        "GNU time is missing; run `apt-get install time`"
    );
    let report = tempfile::NamedTempFile::new()?;
    let mut time = Command::new(TIME);
    time.args(["--format", "%M", "--output"]).arg(report.path());
    time.arg(command.get_program()).args(command.get_args());
    let (stdout, elapsed) = timed(|| run(&mut time));
    let stdout = stdout?;
    let kibibytes: f64 = fs::read_to_string(&report)?.trim().parse()?;
    let cost = Cost {
        seconds: elapsed.as_secs_f64(),
        mebibytes: kibibytes / 1024.0,
    };
    Ok((stdout, cost))
}
