//! A ZooKeeper-mode cluster that was populated, observed and stopped: the input of an offline migration.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::Context;

use crate::brokers::{Broker, Brokers};
use crate::fill::{fill, mark_for_deletion};
use crate::install::Product;
use crate::legacy::{LegacyCluster, Shutdown, config_file};
use crate::observation::Observation;
use crate::zookeeper::{Zookeeper, ZookeeperOptions};

/// The data directories of stopped brokers and their stopped ZooKeeper.
#[derive(Clone, Debug)]
pub struct StoppedCluster {
    /// The brokers and their directories.
    pub brokers: Brokers,
    /// State observed before the shutdown.
    pub before: Observation,
    /// State of each partition in ZooKeeper after the shutdown.
    pub states: BTreeMap<String, ZkPartitionState>,
}

/// The state of one partition in ZooKeeper.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ZkPartitionState {
    /// `leader_epoch`
    pub leader_epoch: i32,
    /// `isr`
    pub isr: BTreeSet<i32>,
}

impl StoppedCluster {
    /// Starts a cluster of this release in `dir`, then populates, observes and stops it.
    ///
    /// # Errors
    ///
    /// Fails if any step fails.
    pub fn create(version: &str, dir: &Path, shutdown: Shutdown) -> anyhow::Result<StoppedCluster> {
        std::fs::create_dir_all(dir)?;
        let mut cluster = LegacyCluster::start(version, dir, shutdown)?;
        fill(&cluster)?;
        let before = Observation::collect(&cluster.brokers, Some(&cluster.connect()))?;
        cluster.stop_brokers()?;
        mark_for_deletion(&cluster)?;
        let states = cluster.znodes().states()?;
        let states = states.lines().map(state).collect::<anyhow::Result<_>>()?;
        cluster.zookeeper.stop()?;
        Ok(StoppedCluster {
            brokers: cluster.brokers,
            before,
            states,
        })
    }

    /// Returns ZooKeeper's `dataDir`.
    pub fn zookeeper_data_dir(&self) -> PathBuf {
        self.brokers.dir.join("zookeeper")
    }

    /// Returns a broker's `server.properties` for ZooKeeper mode.
    pub fn old_config(&self, broker: &Broker) -> PathBuf {
        config_file(&self.brokers, broker)
    }

    /// Restarts ZooKeeper on the port in the old configuration files.
    ///
    /// # Errors
    ///
    /// Fails if the server does not start.
    pub fn start_zookeeper(&self) -> anyhow::Result<Zookeeper> {
        let config = self.old_config(&self.brokers.members[0]);
        let text = std::fs::read_to_string(&config)?;
        let port = text
            .lines()
            .find_map(|line| {
                line.strip_prefix("zookeeper.connect=127.0.0.1:")?
                    .strip_suffix("/kafka")
            })
            .with_context(|| format!("no zookeeper.connect in {}", config.display()))?
            .parse()?;
        let options = ZookeeperOptions {
            port: Some(port),
            ..ZookeeperOptions::default()
        };
        Zookeeper::start(Product::Kafka, &self.brokers.version, &self.brokers.dir, &options)
    }
}

/// Parses `topic  partition  leader  leader epoch  isr`.
fn state(line: &str) -> anyhow::Result<(String, ZkPartitionState)> {
    let words: Vec<&str> = line.split('\t').collect();
    let [topic, partition, _leader, leader_epoch, isr] = words[..] else {
        anyhow::bail!("not a partition state: {line:?}");
    };
    // Before 2.0 a topic with unclean elections was left with an empty ISR.
    let members = isr.split(',').filter(|member| !member.is_empty());
    let isr = members.map(str::parse).collect::<Result<_, _>>()?;
    let leader_epoch = leader_epoch.parse()?;
    Ok((
        format!("{topic}-{partition}"),
        ZkPartitionState { leader_epoch, isr },
    ))
}
