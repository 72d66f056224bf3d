//! A server that has run for a while, as a cluster's has: one that has just started spends a core on compiling itself.

use std::time::Duration;

use kraft_bridge_harness::now;
use tokio::task::JoinSet;
use tokio::time::sleep;
use zookeeper_client::{Acls, AddWatchMode, Client, CreateMode};

const WARMING: Duration = Duration::from_secs(15);
/// How many znodes each of the writers makes by one request.
const WRITERS: [usize; 4] = [1, 2, 3, 500];
/// Leaves the compiler its time; for each znode of a request.
const BETWEEN: Duration = Duration::from_micros(100);

/// Has it do all that it will be asked for; nothing is left of that.
pub(crate) async fn warm(address: &str) -> anyhow::Result<()> {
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
    let (begun, path) = (now(), format!("/warming-{znodes}"));
    let children: Vec<String> = (0..znodes).map(|at| format!("{path}/{at}")).collect();
    let options = CreateMode::Persistent.with_acls(Acls::anyone_all());
    while begun.elapsed() < WARMING {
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
        sleep(BETWEEN * u32::try_from(znodes)?).await;
    }
    Ok(())
}
