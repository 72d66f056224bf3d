//! Baseline: the same writes sent directly by a ZooKeeper client. No controller can be faster.

use std::time::Duration;

use anyhow::Context;
use kraft_bridge_harness::now;
use tokio::task::JoinSet;
use tokio::time::sleep;
use zookeeper_client::{Acls, AddWatchMode, Client, CreateMode, CreateOptions};

use crate::dual_write::{CHANGE_INTERVAL, DualWrite};
use crate::ensemble::Ensemble;

const ROOT: &str = "/alone";
const CHANGES: usize = 3_000;
/// Writes per config change: the migration offset, the configs and a notification.
const WRITES: usize = 3;
const STATE: &[u8] = br#"{"version":1,"leader":1,"leader_epoch":0,"controller_epoch":1,"isr":[1]}"#;
/// Number of requests that create 1,000 znodes each, and how many are in flight at once.
const LARGE_REQUESTS: usize = 100;
const PARTITIONS: usize = 500;
const IN_FLIGHT: usize = 8;

fn options() -> CreateOptions<'static> {
    CreateMode::Persistent.with_acls(Acls::anyone_all())
}

/// Measures the baseline. With `is_watched`, a second session watches every change, as kraft-bridge does.
pub(crate) fn measure(ensemble: &Ensemble, is_watched: bool) -> anyhow::Result<DualWrite> {
    ensemble.with_client(async |client| {
        let other = Client::connect(ensemble.address()).await?;
        let _watch = if is_watched {
            Some(other.watch("/", AddWatchMode::PersistentRecursive).await?)
        } else {
            None
        };
        client.create(ROOT, STATE, &options()).await?;
        changes(client).await?;
        // The first round is a warm-up.
        let latencies = changes(client).await?;
        ensemble.collect_garbage()?;
        let bursts = [burst(client, "first").await?, burst(client, "next").await?];
        Ok(DualWrite::new(latencies, bursts))
    })
}

/// Updates a znode at a fixed rate. Returns the latency of each update.
async fn changes(client: &Client) -> anyhow::Result<Vec<Duration>> {
    let mut changes = JoinSet::new();
    for _ in 0..CHANGES {
        sleep(CHANGE_INTERVAL).await;
        let client = client.clone();
        changes.spawn(async move {
            let start = now();
            let mut writer = client.new_multi_writer();
            for _ in 0..WRITES {
                writer.add_set_data(ROOT, STATE, None)?;
            }
            writer.commit().await?;
            anyhow::Ok(start.elapsed())
        });
    }
    changes.join_all().await.into_iter().collect()
}

/// Creates the znodes of 50,000 partitions. Returns the elapsed time.
async fn burst(client: &Client, name: &'static str) -> anyhow::Result<Duration> {
    let start = now();
    let mut requests = JoinSet::new();
    for request in 0..LARGE_REQUESTS {
        if requests.len() == IN_FLIGHT {
            requests
                .join_next()
                .await
                .context("no request is in flight")???;
        }
        let client = client.clone();
        requests.spawn(async move {
            let mut writer = client.new_multi_writer();
            let topic = format!("{ROOT}/{name}-{request}");
            writer.add_create(&topic, b"", &options())?;
            for partition in 0..PARTITIONS {
                let path = format!("{topic}/{partition}");
                writer.add_create(&path, b"", &options())?;
                writer.add_create(&format!("{path}/state"), STATE, &options())?;
            }
            writer.commit().await?;
            anyhow::Ok(())
        });
    }
    requests
        .join_all()
        .await
        .into_iter()
        .collect::<anyhow::Result<()>>()?;
    Ok(start.elapsed())
}
