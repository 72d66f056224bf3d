//! Warms up the ZooKeeper server. A freshly started JVM spends a core on JIT compilation.

use std::time::Duration;

use kraft_bridge_harness::now;
use tokio::task::JoinSet;
use tokio::time::sleep;
use zookeeper_client::{Acls, AddWatchMode, Client, CreateMode};

const WARMUP: Duration = Duration::from_secs(15);
/// Znodes per request, for each writer.
const WRITERS: [usize; 4] = [1, 2, 3, 500];
/// Pause per znode of a request, which leaves CPU time for the JIT compiler.
const PAUSE_PER_ZNODE: Duration = Duration::from_micros(100);

/// Exercises every operation that the benchmark uses, and leaves no znodes behind.
pub(crate) async fn warm_up(address: &str) -> anyhow::Result<()> {
    let client = Client::connect(address).await?;
    let _watch = client
        .watch("/warming-1", AddWatchMode::PersistentRecursive)
        .await?;
    let writers = WRITERS.into_iter().map(|znodes| write(client.clone(), znodes));
    writers
        .collect::<JoinSet<_>>()
        .join_all()
        .await
        .into_iter()
        .collect()
}

async fn write(client: Client, znodes: usize) -> anyhow::Result<()> {
    let (start, path) = (now(), format!("/warming-{znodes}"));
    let children: Vec<String> = (0..znodes).map(|index| format!("{path}/{index}")).collect();
    let options = CreateMode::Persistent.with_acls(Acls::anyone_all());
    while start.elapsed() < WARMUP {
        let mut writer = client.new_multi_writer();
        writer.add_check_version("/controller_epoch", 0)?;
        writer.add_create(&path, b"", &options)?;
        writer.add_set_data(&path, b"changed", Some(0))?;
        for child in &children {
            writer.add_create(child, b"new", &options)?;
        }
        writer.commit().await?;
        for child in &children {
            writer.add_delete(child, None)?;
        }
        writer.add_delete(&path, None)?;
        writer.commit().await?;
        let mut reader = client.new_multi_reader();
        reader.add_get_data("/cluster/id")?;
        reader.add_get_children("/cluster")?;
        reader.commit().await?;
        sleep(PAUSE_PER_ZNODE * u32::try_from(znodes)?).await;
    }
    Ok(())
}
