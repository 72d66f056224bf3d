//! A real ZooKeeper server with a cluster of any size.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use kraft_bridge_harness::versions::ZOOKEEPER_NEWEST;
use kraft_bridge_harness::{Product, Zookeeper, ZookeeperOptions, now, pause};
use kraft_bridge_protocol::NodeId;
use tokio::runtime::Runtime;
use tokio::time::timeout;
use zookeeper_client::{Acls, AddWatchMode, Client, CreateMode, Error};

use crate::warmup::warm_up;

/// Timeout for a write to appear in ZooKeeper.
const TIMEOUT: Duration = Duration::from_secs(300);
/// Poll interval.
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// Znode that the concurrent client writes, and the interval between its writes.
const WRITER_PATH: &str = "/written";
const WRITE_INTERVAL: Duration = Duration::from_millis(5);
/// Warm-up time of the concurrent client, since the server has just started.
const WARMUP: Duration = Duration::from_secs(2);

/// A heap large enough to avoid GC pauses during the measurement, and the optimizing JIT compiler, which the
/// tests disable.
const JVM_OPTIONS: [&str; 5] = [
    "-Xms5g",
    "-Xmx5g",
    "-Xmn4g",
    "-XX:+AlwaysPreTouch",
    "-XX:TieredStopAtLevel=4",
];

/// Broker registration JSON.
const REGISTRATION: &[u8] = br#"{"version":5,"host":"localhost","port":9092,"jmx_port":-1,"timestamp":"1","endpoints":["PLAINTEXT://localhost:9092"],"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"},"features":{}}"#;

/// A ZooKeeper server and a session.
pub(crate) struct Ensemble {
    server: Zookeeper,
    runtime: Runtime,
    client: Client,
    pub(crate) cluster_id: String,
}

impl Ensemble {
    /// Starts a server on the data directory `zookeeper` in `dir`.
    pub(crate) fn start(dir: &Path) -> anyhow::Result<Ensemble> {
        let options = ZookeeperOptions {
            jvm_arguments: JVM_OPTIONS.map(str::to_owned).to_vec(),
            ..ZookeeperOptions::default()
        };
        let server = Zookeeper::start(Product::Zookeeper, ZOOKEEPER_NEWEST, dir, &options)?;
        let runtime = Runtime::new()?;
        let client = runtime.block_on(Client::connect(&server.address))?;
        runtime.block_on(warm_up(&server.address))?;
        server.collect_garbage()?;
        let (cluster, _) = runtime.block_on(client.get_data("/cluster/id"))?;
        let cluster: serde_json::Value = serde_json::from_slice(&cluster)?;
        Ok(Ensemble {
            cluster_id: cluster["id"]
                .as_str()
                .context("/cluster/id has no id")?
                .to_owned(),
            server,
            runtime,
            client,
        })
    }

    pub(crate) fn address(&self) -> &str {
        &self.server.address
    }

    /// Runs a garbage collection, so that none interrupts the next measurement.
    pub(crate) fn collect_garbage(&self) -> anyhow::Result<()> {
        self.server.collect_garbage()
    }

    /// Runs `act` while the server is paused.
    pub(crate) fn while_paused<T>(&mut self, act: impl FnOnce() -> anyhow::Result<T>) -> anyhow::Result<T> {
        self.server.pause()?;
        let result = act();
        self.server.resume()?;
        result
    }

    /// Runs an async closure with the client.
    pub(crate) fn with_client<T>(&self, f: impl AsyncFnOnce(&Client) -> T) -> T {
        self.runtime.block_on(f(&self.client))
    }

    /// Registers the brokers in ZooKeeper.
    pub(crate) fn register_brokers(&self, brokers: &[NodeId]) -> anyhow::Result<()> {
        let options = CreateMode::Persistent.with_acls(Acls::anyone_all());
        for id in brokers {
            let path = format!("/brokers/ids/{id}");
            self.runtime
                .block_on(self.client.create(&path, REGISTRATION, &options))?;
        }
        Ok(())
    }

    /// Runs `act` while another client repeatedly writes a znode. Also returns that client's p99 write
    /// latency.
    pub(crate) fn with_concurrent_writer<T>(
        &self,
        act: impl FnOnce() -> anyhow::Result<T>,
    ) -> anyhow::Result<(T, Duration)> {
        let stop = Arc::new(AtomicBool::new(false));
        let (address, stopped) = (self.server.address.clone(), Arc::clone(&stop));
        let writer = self.runtime.spawn(async move {
            let client = Client::connect(&address).await?;
            let options = CreateMode::Persistent.with_acls(Acls::anyone_all());
            client.create(WRITER_PATH, b"", &options).await?;
            let mut took = Vec::new();
            while !stopped.load(Ordering::SeqCst) {
                let start = now();
                client.set_data(WRITER_PATH, b"", None).await?;
                took.push((start, start.elapsed()));
                tokio::time::sleep(WRITE_INTERVAL).await;
            }
            client.delete(WRITER_PATH, None).await?;
            anyhow::Ok(took)
        });
        pause(WARMUP);
        let start = now();
        let result = act();
        stop.store(true, Ordering::SeqCst);
        let took = self.runtime.block_on(writer)??.into_iter();
        let mut took: Vec<Duration> = took
            .filter_map(|(at, took)| (at >= start).then_some(took))
            .collect();
        took.sort_unstable();
        Ok((result?, took[took.len() * 99 / 100]))
    }

    /// Runs `act`, which changes `znodes` znodes under a path. Also returns when each of them last changed.
    pub(crate) fn record_changes<T>(
        &self,
        prefix: &'static str,
        znodes: usize,
        act: impl FnOnce() -> anyhow::Result<T>,
    ) -> anyhow::Result<(T, BTreeMap<String, Instant>)> {
        let root = prefix.trim_end_matches('/');
        let watch = self.client.watch(root, AddWatchMode::PersistentRecursive);
        let mut watcher = self.runtime.block_on(watch)?;
        let recorder = self.runtime.spawn(async move {
            let mut changed = BTreeMap::new();
            while changed.len() < znodes {
                let event = timeout(TIMEOUT, watcher.changed()).await?;
                if let Some(name) = event.path.strip_prefix(prefix) {
                    changed.insert(name.to_owned(), now());
                }
            }
            anyhow::Ok(changed)
        });
        Ok((act()?, self.runtime.block_on(recorder)??))
    }

    /// Waits until the topics exist with `partitions` partitions each. Uses watches: polling would slow the
    /// writes.
    pub(crate) fn wait_for_topics(&self, names: &[String], partitions: i32) -> anyhow::Result<()> {
        self.with_client(async |client| {
            for name in names {
                let last = format!("/brokers/topics/{name}/partitions/{}/state", partitions - 1);
                while let (None, watcher) = client.check_and_watch_stat(&last).await? {
                    let changed = timeout(TIMEOUT, watcher.changed()).await;
                    changed.with_context(|| format!("{last} is still missing after {TIMEOUT:?}"))?;
                }
            }
            Ok(())
        })
    }

    /// Waits until `/migration` has a log offset. Returns the time since `/controller` was claimed, on the
    /// server's clock.
    pub(crate) fn wait_for_dual_write(&self) -> anyhow::Result<Duration> {
        let start = now();
        loop {
            ensure!(start.elapsed() < TIMEOUT, "no dual write after {TIMEOUT:?}");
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
            pause(POLL_INTERVAL);
        }
    }
}
