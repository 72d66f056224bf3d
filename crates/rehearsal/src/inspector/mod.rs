//! Requests to a Java program that inspects files and classes with the target Kafka's jars, without starting a node.
//!
//! The program's source is in this directory. It is embedded in compiled form, because an operator may have only a
//! JRE. Run `make` in this directory after a change.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use kraft_bridge_config::{Properties, View};
use tokio::time::{Instant, sleep};

use super::java::Launcher;
use super::nodes::{Settings, encode};
use super::process::{POLL_INTERVAL, Process, excerpt};
use super::report::Status;
use super::scratch::Scratch;

/// The compiled program.
pub(super) const JAR: &[u8] = include_bytes!("inspector.jar");
const MAIN_CLASS: &str = "kraftbridge.Inspector";
/// Timeout for all requests of one run.
const TIMEOUT: Duration = Duration::from_mins(3);

/// One request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Inspection {
    /// Validates a properties file with `KafkaConfig`, as a node does when it starts.
    Config(PathBuf),
    /// Loads a class without running it, and resolves its references.
    Class {
        name: String,
        /// The interface that it must implement, or empty.
        interface: &'static str,
        /// A class path that takes precedence over Kafka's, or empty.
        path: String,
    },
    /// Inspects the class of each login module in these sections of a JAAS file.
    Jaas { file: PathBuf, sections: Vec<String> },
}

/// The result of an [`Inspection`].
pub(super) struct Inspected {
    pub(super) status: Status,
    /// One problem per line. They may quote secrets.
    pub(super) problems: String,
}

impl Inspection {
    fn fields(&self) -> Vec<(&'static str, String)> {
        match self {
            Inspection::Config(file) => vec![
                ("kind", "config".to_owned()),
                ("file", file.display().to_string()),
            ],
            Inspection::Class {
                name,
                interface,
                path,
            } => vec![
                ("kind", "class".to_owned()),
                ("name", name.clone()),
                ("interface", (*interface).to_owned()),
                ("path", path.clone()),
            ],
            Inspection::Jaas { file, sections } => vec![
                ("kind", "jaas".to_owned()),
                ("file", file.display().to_string()),
                ("sections", sections.join(",")),
            ],
        }
    }
}

/// Runs the inspections in one JVM, and returns their results in order. `name` identifies the files of this run.
///
/// # Errors
///
/// Fails if the program cannot be started, or does not return every result.
pub(super) async fn inspect(
    launcher: &Launcher,
    scratch: &Scratch,
    name: &str,
    inspections: &[Inspection],
) -> anyhow::Result<Vec<Inspected>> {
    let mut requests = Settings::new();
    for (index, inspection) in inspections.iter().enumerate() {
        let fields = inspection.fields().into_iter();
        requests.extend(fields.map(|(field, value)| (format!("{index}.{field}"), value)));
    }
    let input = scratch.write(format!("{name}.in"), encode(&requests))?;
    let output = input.with_extension("out");
    let command = launcher.command(MAIN_CLASS, &[&input, &output]);
    let process = Process::spawn(command, &scratch.log(name)).context("cannot start java")?;
    wait(process)
        .await
        .with_context(|| format!("cannot inspect the {name}; check CLASSPATH and KAFKA_OPTS"))?;

    let responses = Properties::load(&output, &View::LOCAL)?;
    let results = (0..inspections.len()).map(|index| {
        let field = |field: &str| responses.get(&format!("{index}.{field}"));
        let (status, problems) = match (field("failed"), field("uncertain")) {
            (Some(""), Some("")) => (Status::Passed, ""),
            (Some(""), Some(uncertain)) => (Status::NotChecked, uncertain),
            (Some(failed), Some(_)) => (Status::Failed, failed),
            _ => bail!("{} has no result {index}", output.display()),
        };
        Ok(Inspected {
            status,
            problems: problems.to_owned(),
        })
    });
    results.collect()
}

/// Waits until the program has exited successfully.
async fn wait(mut process: Process) -> anyhow::Result<()> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        match process.exit_status()? {
            Some(status) if status.success() => return Ok(()),
            Some(status) => bail!(
                "java failed ({status}): {}",
                excerpt(&process.output()?, []).join("; ")
            ),
            None => ensure!(
                Instant::now() < deadline,
                "java did not finish within {} s",
                TIMEOUT.as_secs()
            ),
        }
        sleep(POLL_INTERVAL).await;
    }
}
