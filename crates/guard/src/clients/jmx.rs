//! Reads plain JMX with Kafka's `JmxTool`.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_files::atomic_file::list_names;
use kraft_bridge_metadata::version::release_line;
use kraft_bridge_site::process::wait;

use super::MBEANS;

/// Returns the tool's output for the JMX service at `url`.
pub(super) fn read(kafka_home: Option<&Path>, url: &str, timeout: Duration) -> anyhow::Result<Vec<u8>> {
    run_tool(kafka_home, url, timeout).context(
        "JmxTool runs on this host; if it cannot reach the JMX port, as in a container network, use an http:// \
         source, or run JmxTool beside the broker and pass a file with its output",
    )
}

fn run_tool(kafka_home: Option<&Path>, url: &str, timeout: Duration) -> anyhow::Result<Vec<u8>> {
    ensure!(
        !url.contains('@'),
        "JMX credentials are not supported; run JmxTool yourself, and pass its output"
    );
    let libs = kafka_home
        .context("JMX needs Kafka's JmxTool; pass --kafka-home DIR")?
        .join("libs");
    let java = kraft_bridge_node::kafka::java();
    let child = Command::new(&java)
        .args(["-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp"])
        .arg(libs.join("*"))
        .args(tool_arguments(&libs)?)
        .args(["--jmx-url", url])
        .args(["--one-time", "true", "--report-format", "properties"])
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .with_context(|| format!("cannot run {}; set JAVA_HOME", java.display()))?;
    let ended =
        wait(child, timeout)?.with_context(|| format!("JmxTool did not finish within {timeout:?}"))?;
    let (output, errors) = (ended.stdout, String::from_utf8_lossy(&ended.stderr));
    ensure!(
        ended.status.success() && !output.is_empty(),
        "JmxTool failed: {}",
        errors
            .lines()
            .filter(|line| !line.starts_with("SLF4J"))
            .take(3)
            .map(str::trim)
            .join(" ")
    );
    Ok(output)
}

/// Returns the class of the tool in `libs`, and the options that select the metrics.
fn tool_arguments(libs: &Path) -> anyhow::Result<Vec<String>> {
    let names = list_names(libs).unwrap_or_default();
    let release = names
        .iter()
        .find_map(|name| release_line(name.strip_prefix("kafka-clients-")?));
    let release = release.with_context(|| {
        format!(
            "{} has no Kafka jars; pass Kafka's directory as --kafka-home",
            libs.display()
        )
    })?;
    let package = if release < (3, 5) {
        "kafka"
    } else {
        "org.apache.kafka"
    };
    let mut arguments = vec![format!("{package}.tools.JmxTool")];
    // Before 3.6, the tool fails on a pattern. From then on, it prints nothing with only --attributes.
    if release < (3, 6) {
        arguments.push(format!(
            "--attributes={}",
            MBEANS.map(|(_, attribute)| attribute).join(",")
        ));
    } else {
        arguments.extend(MBEANS.map(|(mbean, _)| format!("--object-name={mbean}")));
    }
    Ok(arguments)
}
