//! Nodes for a benchmark: a quorum of static voters on loopback.

use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use itertools::Itertools;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_protocol::{Epoch, NodeId, Uuid};
use kraft_bridge_raft::storage::file_names;
use kraft_bridge_raft::storage::meta_properties::MetaProperties;
use kraft_bridge_server::{ControllerServer, RaftHandle};

const CLUSTER_ID: &str = "kraft-bridge-bench";

/// A quorum that is configured and formatted.
pub(super) struct FormattedQuorum {
    /// Configuration file of each node.
    pub(super) configs: Vec<PathBuf>,
    /// Listener port of each node.
    pub(super) ports: Vec<u16>,
    /// Metadata log directory of each node.
    pub(crate) log_dirs: Vec<PathBuf>,
}

/// Creates `dir` and formats `voters` nodes in it.
pub(crate) fn format(dir: &Path, voters: u16) -> anyhow::Result<FormattedQuorum> {
    fs::create_dir(dir)?;
    let ports = (0..voters)
        .map(|_| free_port())
        .collect::<anyhow::Result<Vec<_>>>()?;
    let quorum = (1..)
        .zip(&ports)
        .map(|(id, port)| format!("{id}@127.0.0.1:{port}"))
        .join(",");
    let (mut configs, mut log_dirs) = (Vec::new(), Vec::new());
    for (id, port) in (1..).zip(&ports) {
        let log_dir = dir.join(format!("node-{id}"));
        fs::create_dir(&log_dir)?;
        let identity = MetaProperties::new(NodeId(id), CLUSTER_ID, Uuid([u8::try_from(id)?; 16]));
        fs::write(log_dir.join(file_names::META_PROPERTIES), identity.encode())?;
        let config = dir.join(format!("{id}.properties"));
        let text = format!(
            "process.roles=controller\nnode.id={id}\ncontroller.listener.names=CONTROLLER\n\
             listeners=CONTROLLER://127.0.0.1:{port}\ncontroller.quorum.voters={quorum}\n\
             log.dirs={}\n",
            log_dir.display()
        );
        fs::write(&config, text)?;
        configs.push(config);
        log_dirs.push(log_dir.join(file_names::METADATA_PARTITION));
    }
    Ok(FormattedQuorum {
        configs,
        ports,
        log_dirs,
    })
}

fn free_port() -> anyhow::Result<u16> {
    Ok(TcpListener::bind("127.0.0.1:0")?.local_addr()?.port())
}

/// Nodes that run in this process.
pub(super) struct LocalQuorum {
    nodes: Vec<ControllerServer>,
}

impl LocalQuorum {
    /// Starts the formatted nodes.
    pub(super) async fn start(formatted: &FormattedQuorum) -> anyhow::Result<LocalQuorum> {
        let mut nodes = Vec::new();
        for config in &formatted.configs {
            nodes.push(ControllerServer::start(&KafkaConfig::load(config)?, true, None).await?);
        }
        Ok(LocalQuorum { nodes })
    }

    /// Waits for a leader, and returns its epoch and a handle for appending.
    pub(super) async fn leader(&self) -> anyhow::Result<(Epoch, RaftHandle)> {
        let mut watchers = tokio::task::JoinSet::new();
        for node in &self.nodes {
            let (appender, elected) = (node.appender(), node.wait_for_leadership());
            watchers.spawn(async { Some((elected.await?, appender)) });
        }
        while let Some(joined) = watchers.join_next().await {
            if let Some(leader) = joined.context("a task that waits for leadership failed")? {
                return Ok(leader);
            }
        }
        bail!("no node was elected")
    }

    /// Stops all nodes.
    pub(super) async fn stop(self) -> anyhow::Result<()> {
        for node in self.nodes {
            node.stop().await?;
        }
        Ok(())
    }
}
