//! What the ensemble itself takes for as many writes, from a client that does nothing else: no controller that writes to it can
//! be faster.

use std::time::Duration;

use anyhow::Context;
use kraft_bridge_harness::now;
use tokio::task::JoinSet;
use tokio::time::sleep;
use zookeeper_client::{Acls, AddWatchMode, Client, CreateMode, CreateOptions};

use crate::dual_write::{BETWEEN, DualWrite};
use crate::ensemble::Ensemble;

const TOP: &str = "/alone";
const CHANGES: usize = 3_000;
/// What a change of configs writes: how far the log is, the configs, and a notification.
const WRITES: usize = 3;
const STATE: &[u8] = br#"{"version":1,"leader":1,"leader_epoch":0,"controller_epoch":1,"isr":[1]}"#;
/// Requests that each create a thousand znodes, and how many of them are under way at once.
const LARGE_REQUESTS: usize = 100;
const PARTITIONS: usize = 500;
const IN_FLIGHT: usize = 8;

fn options() -> CreateOptions<'static> {
    CreateMode::Persistent.with_acls(Acls::anyone_all())
}

/// Measures the same as of controllers. If it `is_watched`, another session is told of each change, as one of our controllers' is.
pub(crate) fn measure(ensemble: &Ensemble, is_watched: bool) -> anyhow::Result<DualWrite> {
    ensemble.ask(async |client| {
        let other = Client::connect(ensemble.address()).await?;
        let _watch = match is_watched {
            true => Some(other.watch("/", AddWatchMode::PersistentRecursive).await?),
            false => None,
        };
        client.create(TOP, STATE, &options()).await?;
        changes(client).await?;
        // Everybody is still warming up in the first round.
        let behind = changes(client).await?;
        ensemble.collect_garbage()?;
        let bursts = [burst(client, "first").await?, burst(client, "next").await?];
        Ok(DualWrite::of(behind, bursts))
    })
}

/// Changes a znode when it is due; how long each change took.
async fn changes(client: &Client) -> anyhow::Result<Vec<Duration>> {
    let mut changes = JoinSet::new();
    for _ in 0..CHANGES {
        sleep(BETWEEN).await;
        let client = client.clone();
        changes.spawn(async move {
            let begun = now();
            let mut writer = client.new_multi_writer();
            for _ in 0..WRITES {
                writer.add_set_data(TOP, STATE, None)?;
            }
            writer.commit().await?;
            anyhow::Ok(begun.elapsed())
        });
    }
    changes.join_all().await.into_iter().collect()
}

/// Creates what 50,000 partitions have; how long that took.
async fn burst(client: &Client, name: &'static str) -> anyhow::Result<Duration> {
    let begun = now();
    let mut requests = JoinSet::new();
    for request in 0..LARGE_REQUESTS {
        if requests.len() == IN_FLIGHT {
            requests.join_next().await.context("none is under way")???;
        }
        let client = client.clone();
        requests.spawn(async move {
            let mut writer = client.new_multi_writer();
            let topic = format!("{TOP}/{name}-{request}");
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
    Ok(begun.elapsed())
}
