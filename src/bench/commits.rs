//! Commit latency, relative to the disk's sync latency, and commit throughput.

use std::fs::File;
use std::io::Write;
use std::path::Path;

use kraft_bridge_network::clock::Clock;
use kraft_bridge_protocol::Epoch;
use kraft_bridge_server::RaftHandle;
use tokio::task::JoinSet;

use super::nodes::{LocalQuorum, format};
use super::report::{CommitStats, Percentiles, rate};

/// The data of one write that measures the sync latency of the disk.
const PAGE: [u8; 4096] = [0x5a; 4096];
/// A record of typical size for metadata.
const RECORD: [u8; 100] = [1; 100];
/// Number of concurrent writers that append single records.
const RECORD_WRITERS: u32 = 256;
/// Number of concurrent writers that append batches.
const BATCH_WRITERS: u32 = 8;
const BATCH_RECORDS: u32 = 1000;

pub(crate) async fn measure(dir: &Path, voters: u16, commits: u32) -> anyhow::Result<CommitStats> {
    let quorum = LocalQuorum::start(&format(dir, voters)?).await?;
    let (epoch, appender) = quorum.leader().await?;
    let mut probe = File::create_new(dir.join("pages"))?;
    let (mut latencies, mut disk) = (Vec::new(), Vec::new());
    // Interleave the two measurements, because disk latency varies over time.
    for _ in 0..commits {
        let clock = Clock::start();
        probe.write_all(&PAGE)?;
        probe.sync_data()?;
        disk.push(clock.elapsed());
        let clock = Clock::start();
        appender
            .append(epoch, [RECORD].into_iter().collect())
            .await
            .await??;
        latencies.push(clock.elapsed());
    }
    let unbatched = throughput(&appender, epoch, RECORD_WRITERS, commits.div_ceil(10), 1).await?;
    let batched = throughput(
        &appender,
        epoch,
        BATCH_WRITERS,
        commits.div_ceil(20),
        BATCH_RECORDS,
    )
    .await?;
    quorum.stop().await?;
    Ok(CommitStats {
        disk: Percentiles::from_samples(disk),
        latency: Percentiles::from_samples(latencies),
        unbatched,
        batched,
    })
}

/// Returns the records per second when each of `writers` appends `times` batches of `records`.
async fn throughput(
    appender: &RaftHandle,
    epoch: Epoch,
    writers: u32,
    times: u32,
    records: u32,
) -> anyhow::Result<f64> {
    let clock = Clock::start();
    let mut tasks = JoinSet::new();
    for _ in 0..writers {
        let appender = appender.clone();
        tasks.spawn(async move {
            for _ in 0..times {
                let batch = (0..records).map(|_| RECORD).collect();
                appender.append(epoch, batch).await.await??;
            }
            anyhow::Ok(())
        });
    }
    while let Some(task) = tasks.join_next().await {
        task??;
    }
    Ok(rate(
        f64::from(writers) * f64::from(times) * f64::from(records),
        clock.elapsed(),
    ))
}
