//! A server that has run for a while, as a cluster's has: one that has just started spends a core on compiling itself.

use std::time::Duration;

use kraft_bridge_harness::now;
use tokio::task::JoinSet;
use tokio::time::sleep;
use zookeeper_client::{Acls, AddWatchMode, Client, CreateMode};

const WARMING: Duration = Duration::from_secs(15);
const WRITERS: usize = 4;
/// Leaves the compiler its time.
const BETWEEN: Duration = Duration::from_millis(1);

/// Has it do all that it will be asked for; nothing is left of that.
pub(crate) async fn warm(address: &str) -> anyhow::Result<()> {
    let client = Client::connect(address).await?;
    let _watch = client.watch("/", AddWatchMode::PersistentRecursive).await?;
    let writers = (0..WRITERS).map(|at| write(client.clone(), format!("/warming-{at}")));
    writers
        .collect::<JoinSet<_>>()
        .join_all()
        .await
        .into_iter()
        .collect()
}

async fn write(client: Client, path: String) -> anyhow::Result<()> {
    let (begun, child) = (now(), format!("{path}/child"));
    let options = CreateMode::Persistent.with_acls(Acls::anyone_all());
    while begun.elapsed() < WARMING {
        let mut writer = client.new_multi_writer();
        writer.add_check_version("/controller_epoch", 0)?;
        writer.add_create(&path, b"", &options)?;
        writer.add_create(&child, b"first", &options)?;
        writer.add_set_data(&child, b"second", Some(0))?;
        writer.add_delete(&child, None)?;
        writer.add_delete(&path, None)?;
        writer.commit().await?;
        let mut reader = client.new_multi_reader();
        reader.add_get_data("/cluster/id")?;
        reader.add_get_children("/cluster")?;
        reader.commit().await?;
        sleep(BETWEEN).await;
    }
    Ok(())
}
