//! A real ZooKeeper with a cluster of any size.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use kraft_bridge_harness::{Product, Zookeeper, ZookeeperOptions, now, pause};
use kraft_bridge_migration::capture::data_dir::write_synthetic;
use kraft_bridge_protocol::NodeId;
use tokio::runtime::Runtime;
use tokio::time::timeout;
use zookeeper_client::{Acls, AddWatchMode, Client, CreateMode, Error};

use crate::warming::warm;

/// Longest time until something is in ZooKeeper.
const WAITING: Duration = Duration::from_secs(300);
/// How often is looked.
const POLL: Duration = Duration::from_millis(2);

/// What another client writes, and how long it waits in between.
const WRITTEN: &str = "/written";
const BETWEEN: Duration = Duration::from_millis(5);
/// How long it writes before that counts: the server has only just started.
const WARMING: Duration = Duration::from_secs(2);

/// Memory that lasts until all is measured: else the server stands still for its garbage, and every client of it.
/// And the optimizing compiler, which the tests do without.
const JVM: [&str; 5] = [
    "-Xms5g",
    "-Xmx5g",
    "-Xmn4g",
    "-XX:+AlwaysPreTouch",
    "-XX:TieredStopAtLevel=4",
];

/// What a broker says of itself.
const REGISTRATION: &[u8] = br#"{"version":5,"host":"localhost","port":9092,"jmx_port":-1,"timestamp":"1","endpoints":["PLAINTEXT://localhost:9092"],"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"},"features":{}}"#;

/// A server, and a session.
pub(crate) struct Ensemble {
    server: Zookeeper,
    runtime: Runtime,
    client: Client,
}

impl Ensemble {
    pub(crate) fn start(dir: &Path, partitions: u32) -> anyhow::Result<Ensemble> {
        write_synthetic(&dir.join("zookeeper"), partitions)?;
        let options = ZookeeperOptions {
            jvm_arguments: JVM.map(str::to_owned).to_vec(),
            ..ZookeeperOptions::default()
        };
        let server = Zookeeper::start(Product::Zookeeper, "3.9.4", dir, &options)?;
        let runtime = Runtime::new()?;
        let client = runtime.block_on(Client::connect(&server.address))?;
        runtime.block_on(warm(&server.address))?;
        server.collect_garbage()?;
        Ok(Ensemble {
            server,
            runtime,
            client,
        })
    }

    pub(crate) fn address(&self) -> &str {
        &self.server.address
    }

    /// Makes room for what comes next.
    pub(crate) fn collect_garbage(&self) -> anyhow::Result<()> {
        self.server.collect_garbage()
    }

    /// Does something while the server does nothing.
    pub(crate) fn standing_still<T>(&mut self, act: impl FnOnce() -> anyhow::Result<T>) -> anyhow::Result<T> {
        self.server.pause()?;
        let acted = act();
        self.server.resume()?;
        acted
    }

    /// Has a client of its own ask something.
    pub(crate) fn ask<T>(&self, ask: impl AsyncFnOnce(&Client) -> T) -> T {
        self.runtime.block_on(ask(&self.client))
    }

    /// Has brokers be there in ZooKeeper as well.
    pub(crate) fn announce(&self, brokers: &[NodeId]) -> anyhow::Result<()> {
        let options = CreateMode::Persistent.with_acls(Acls::anyone_all());
        for id in brokers {
            let path = format!("/brokers/ids/{id}");
            self.runtime
                .block_on(self.client.create(&path, REGISTRATION, &options))?;
        }
        Ok(())
    }

    /// Does something while another client writes a znode again and again; returns within which time 99 of 100 of its writes were
    /// made, too.
    pub(crate) fn beside_a_client<T>(
        &self,
        act: impl FnOnce() -> anyhow::Result<T>,
    ) -> anyhow::Result<(T, Duration)> {
        let is_over = Arc::new(AtomicBool::new(false));
        let (address, told) = (self.server.address.clone(), Arc::clone(&is_over));
        let writing = self.runtime.spawn(async move {
            let client = Client::connect(&address).await?;
            let options = CreateMode::Persistent.with_acls(Acls::anyone_all());
            client.create(WRITTEN, b"", &options).await?;
            let mut took = Vec::new();
            while !told.load(Ordering::SeqCst) {
                let begun = now();
                client.set_data(WRITTEN, b"", None).await?;
                took.push((begun, begun.elapsed()));
                tokio::time::sleep(BETWEEN).await;
            }
            anyhow::Ok(took)
        });
        pause(WARMING);
        let begun = now();
        let acted = act();
        is_over.store(true, Ordering::SeqCst);
        let took = self.runtime.block_on(writing)??.into_iter();
        let mut took: Vec<Duration> = took
            .filter_map(|(at, took)| (at >= begun).then_some(took))
            .collect();
        took.sort_unstable();
        Ok((acted?, took[took.len() * 99 / 100]))
    }

    /// Does something that changes so many znodes below this path; returns when each of them changed last, too.
    pub(crate) fn noting_changes<T>(
        &self,
        below: &'static str,
        znodes: usize,
        act: impl FnOnce() -> anyhow::Result<T>,
    ) -> anyhow::Result<(T, BTreeMap<String, Instant>)> {
        let root = below.trim_end_matches('/');
        let watching = self.client.watch(root, AddWatchMode::PersistentRecursive);
        let mut watcher = self.runtime.block_on(watching)?;
        let noting = self.runtime.spawn(async move {
            let mut changed = BTreeMap::new();
            while changed.len() < znodes {
                let event = timeout(WAITING, watcher.changed()).await?;
                if let Some(name) = event.path.strip_prefix(below) {
                    changed.insert(name.to_owned(), now());
                }
            }
            anyhow::Ok(changed)
        });
        Ok((act()?, self.runtime.block_on(noting)??))
    }

    /// Waits until these topics are there with so many partitions each. To ask again and again would keep the server from writing them.
    pub(crate) fn wait_for_topics(&self, names: &[String], partitions: i32) -> anyhow::Result<()> {
        self.ask(async |client| {
            for name in names {
                let last = format!("/brokers/topics/{name}/partitions/{}/state", partitions - 1);
                while let (None, watcher) = client.check_and_watch_stat(&last).await? {
                    let changed = timeout(WAITING, watcher.changed()).await;
                    changed.with_context(|| format!("{last} after {WAITING:?}: missing"))?;
                }
            }
            Ok(())
        })
    }

    /// Waits until `/migration` names a record of the log; how long before that `/controller` was claimed, by the server's
    /// clock.
    pub(crate) fn wait_for_dual_write(&self) -> anyhow::Result<Duration> {
        let begun = now();
        loop {
            ensure!(begun.elapsed() < WAITING, "no dual write after {WAITING:?}");
            match self.runtime.block_on(self.client.get_data("/migration")) {
                Ok((data, stat)) => {
                    let migration: serde_json::Value = serde_json::from_slice(&data)?;
                    if migration["kraft_metadata_offset"].as_i64() >= Some(0) {
                        let (_, claimed) = self.runtime.block_on(self.client.get_data("/controller"))?;
                        let millis = u64::try_from(stat.mtime - claimed.ctime)?;
                        return Ok(Duration::from_millis(millis));
                    }
                }
                Err(Error::NoNode) => {}
                Err(error) => return Err(error.into()),
            }
            pause(POLL);
        }
    }
}
