//! Runs the tools and clients of Kafka 0.8.2 to 0.10.2, which need Java 8 and one JVM per call.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};

use crate::install::{Product, java_8, libs};
use crate::jvm::FAST_STARTUP;
use crate::tools::source;

/// The tools of one release, and `java/OldClient.java` compiled against it.
#[derive(Clone, Debug)]
pub struct OldTools {
    java: PathBuf,
    class_path: String,
}

impl OldTools {
    /// Returns the tools of a release, and compiles the client into `dir`.
    ///
    /// # Errors
    ///
    /// Fails if the jars or Java 8 are missing.
    pub fn new(version: &str, dir: &Path) -> anyhow::Result<OldTools> {
        let java = java_8()?;
        let class_path = format!("{}/*:{}", libs(Product::Kafka, version)?.display(), dir.display());
        let mut javac = Command::new(java.with_file_name("javac"));
        javac.args(["-encoding", "UTF-8", "-cp", &class_path, "-d"]);
        stdout(javac.arg(dir).arg(source("OldClient.java")))?;
        Ok(OldTools { java, class_path })
    }

    /// Runs a main class and returns its stdout.
    ///
    /// # Errors
    ///
    /// Fails if the program fails. The message includes its output.
    pub fn run<'a>(
        &self,
        main_class: &str,
        arguments: impl IntoIterator<Item = &'a str>,
    ) -> anyhow::Result<String> {
        let logging = format!(
            "-Dlog4j.configuration=file:{}",
            source("tools-log4j.properties").display()
        );
        let mut java = Command::new(&self.java);
        java.args(FAST_STARTUP)
            .args([&logging, "-cp", &self.class_path, main_class]);
        stdout(java.args(arguments))
    }
}

fn stdout(command: &mut Command) -> anyhow::Result<String> {
    let output = command
        .output()
        .with_context(|| format!("cannot run {command:?}"))?;
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    ensure!(
        output.status.success(),
        "{command:?} exited with {}:\n{stdout}{stderr}",
        output.status
    );
    Ok(stdout.into_owned())
}
