//! Throughput of a leader that serves its snapshot to concurrent observers.

use anyhow::{Context, bail};
use kraft_bridge_config::ClientConfig;
use kraft_bridge_metadata::image::Replay as Image;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_network::client::PeerPool;
use kraft_bridge_network::clock::Clock;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ErrorCode, FetchSnapshotRequest, QuorumTopic, SnapshotPartition, SnapshotTopic,
};
use kraft_bridge_protocol::{Epoch, OffsetAndEpoch, Timestamp};
use kraft_bridge_raft::log::Log;
use kraft_bridge_raft::storage::snapshot_writer::{SnapshotMetadata, SnapshotWriter};
use tokio::task::JoinSet;

use super::nodes::{FormattedQuorum, LocalQuorum};
use super::report::{SnapshotStats, rate};

/// Bytes that a Kafka 4.3 observer requests per FetchSnapshot.
const CHUNK_BYTES: i32 = 1024 * 1024;

/// Writes a snapshot of `image` at the end of the log.
pub(super) fn write_snapshot(
    log: &mut Log,
    image: &Image,
    version: MetadataVersion,
) -> anyhow::Result<OffsetAndEpoch> {
    let id = log.end();
    log.advance_high_watermark(id.offset);
    let header = SnapshotMetadata {
        epoch: id.epoch,
        timestamp: Timestamp(0),
        last_contained_log_timestamp: Timestamp(0),
        voters: None,
    };
    let mut writer = SnapshotWriter::new(log.create_snapshot(id)?, header)?;
    for record in image.image().records() {
        writer.push(&version.encode(&record)?)?;
    }
    let (_, file) = writer.finish()?;
    log.freeze_snapshot(&file)?;
    Ok(id)
}

/// Measures the transfer of snapshot `id`. `formatted` is a single node that has it.
pub(crate) async fn measure(
    formatted: &FormattedQuorum,
    id: OffsetAndEpoch,
    observers: u32,
) -> anyhow::Result<SnapshotStats> {
    let quorum = LocalQuorum::start(formatted).await?;
    let (epoch, _) = quorum.leader().await?;
    let leader = Endpoint {
        host: "127.0.0.1".to_owned(),
        port: formatted.ports[0],
    };
    let clock = Clock::start();
    let mut tasks = JoinSet::new();
    for _ in 0..observers {
        tasks.spawn(fetch(leader.clone(), id, epoch));
    }
    let mut bytes = 0;
    while let Some(fetched) = tasks.join_next().await {
        bytes = fetched??;
    }
    let elapsed = clock.elapsed();
    quorum.stop().await?;
    let total_bytes =
        f64::from(u32::try_from(bytes).context("the snapshot is larger than 4 GiB")?) * f64::from(observers);
    Ok(SnapshotStats {
        observers,
        bytes,
        served: rate(total_bytes, elapsed),
    })
}

/// Fetches the whole snapshot and returns its size in bytes.
async fn fetch(leader: Endpoint, id: OffsetAndEpoch, epoch: Epoch) -> anyhow::Result<u64> {
    let (peers, _lost) = PeerPool::new(&ClientConfig::default())?;
    let mut position = 0;
    loop {
        let response = match peers.send(&leader, request(id, epoch, position)).await? {
            AnyResponse::FetchSnapshot(response) => response,
            other => bail!("unexpected response type: {other:?}"),
        };
        let partition = &response
            .topics
            .first()
            .context("the response contains no topic")?
            .partitions[0];
        if partition.error_code != ErrorCode::None {
            bail!("FetchSnapshot failed: {}", partition.error_code);
        }
        position += i64::try_from(partition.unaligned_records.0.len())?;
        if position >= partition.size {
            return Ok(u64::try_from(position)?);
        }
    }
}

fn request(id: OffsetAndEpoch, epoch: Epoch, position: i64) -> AnyRequest {
    let partition = SnapshotPartition {
        current_leader_epoch: epoch,
        snapshot_id: id.into(),
        position,
        ..Default::default()
    };
    AnyRequest::FetchSnapshot(FetchSnapshotRequest {
        max_bytes: CHUNK_BYTES,
        topics: SnapshotTopic::metadata_log(partition),
        ..Default::default()
    })
}
