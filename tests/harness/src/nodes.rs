//! Starts and stops the nodes of a cluster.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context;

use crate::kafka;
use crate::process::Process;

/// Running nodes by id; killed when dropped.
#[derive(Debug, Default)]
pub struct Nodes(BTreeMap<i32, Process>);

impl Nodes {
    /// Starts Apache Kafka for each id and configuration file, then waits until all are ready.
    ///
    /// # Errors
    ///
    /// Fails if a node does not start.
    pub fn start(
        &mut self,
        version: &str,
        configs: impl IntoIterator<Item = (i32, PathBuf)>,
        jvm_arguments: &[String],
    ) -> anyhow::Result<()> {
        let program = |config: &Path| kafka::command(version, config, jvm_arguments);
        self.start_with(program, configs, kafka::STARTED)
    }

    /// Starts `program` for each id and configuration file, then waits until all have logged `ready`.
    pub(crate) fn start_with(
        &mut self,
        program: impl Fn(&Path) -> anyhow::Result<Command>,
        configs: impl IntoIterator<Item = (i32, PathBuf)>,
        ready: &str,
    ) -> anyhow::Result<()> {
        let mut started = Vec::new();
        for (id, config) in configs {
            started.push((id, kafka::spawn(program(&config)?, &config)?));
        }
        for (_, node) in &mut started {
            node.wait_until_logged(ready)?;
        }
        self.0.extend(started);
        Ok(())
    }

    /// Returns a node, or `None` if it is not running.
    pub fn get_mut(&mut self, id: i32) -> Option<&mut Process> {
        self.0.get_mut(&id)
    }

    /// Removes a node, for the caller to stop or kill.
    ///
    /// # Errors
    ///
    /// Fails if the node is not running.
    pub fn remove(&mut self, id: i32) -> anyhow::Result<Process> {
        let node = self.0.remove(&id);
        node.with_context(|| format!("node {id} is not running"))
    }

    /// Sends SIGTERM to these nodes at once, and waits for them to exit.
    ///
    /// # Errors
    ///
    /// Fails if a node is not running or does not exit.
    pub fn stop(&mut self, ids: &[i32]) -> anyhow::Result<()> {
        let mut stopping = Vec::new();
        for &id in ids {
            let mut node = self.remove(id)?;
            node.signal("TERM")?;
            stopping.push(node);
        }
        stopping.into_iter().try_for_each(|node| node.stop().map(drop))
    }

    pub(crate) fn stop_all(&mut self) -> anyhow::Result<()> {
        let ids: Vec<i32> = self.0.keys().copied().collect();
        self.stop(&ids)
    }

    pub(crate) fn signal_all(&mut self, signal: &str) -> anyhow::Result<()> {
        self.0.values_mut().try_for_each(|node| node.signal(signal))
    }

    /// Returns the concatenated output of the nodes.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be read.
    pub fn output(&self) -> anyhow::Result<String> {
        self.0.values().map(Process::output).collect()
    }
}
