//! Large-cluster benchmarks: bulk creation, observer fetch, broker fencing and cold start.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use kraft_bridge_harness::controllers::Program;
use kraft_bridge_harness::rpc::brokers::heartbeat;
use kraft_bridge_harness::rpc::connection::Connection;
use kraft_bridge_harness::rpc::topics::{check_created, create};
use kraft_bridge_harness::{now, pause, timed};
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ErrorCode, FetchPartition, FetchRequest, FetchTopic, METADATA_TOPIC_ID,
    ReplicaState,
};
use kraft_bridge_protocol::{Epoch, NodeId, Offset};

use crate::cluster::Cluster;
use crate::results::Results;

/// Partitions per topic, and topics per request.
const PARTITIONS: i32 = 100;
const TOPICS: u32 = 90;
/// Largest partition count at which the log can still be read from offset 0.
const FULL_LOG_PARTITIONS_MAX: u32 = 100_000;
/// Duration of the fetch benchmark.
const READ_DURATION: Duration = Duration::from_secs(2);
/// Maximum bytes per fetch.
const FETCH_BYTES: i32 = 8 * 1024 * 1024;

pub(crate) fn measure(program: Program, partitions: u32, results: &mut Results) -> anyhow::Result<()> {
    let mut cluster = Cluster::start(program, 1)?;
    let brokers = cluster.register_brokers()?;
    let port = cluster.controllers[0].port;
    let mut connection = Connection::open(port)?;
    let (created, time) = timed(|| create_in_bulk(&mut connection, partitions));
    created?;
    let rate = f64::from(partitions) / time.as_secs_f64();
    results.rate("bulk creation", partitions, rate, "partitions/s");

    // In a longer log, the first segments are deleted after a snapshot.
    if partitions <= FULL_LOG_PARTITIONS_MAX {
        let rate = read_log(port)?;
        results.rate("observer fetch", partitions, rate / 1e9, "GB/s");
    }

    let (broker, epoch) = brokers[0];
    let (other, other_epoch) = brokers[1];
    let (elapsed, longest) = with_heartbeats(port, &heartbeat(other, other_epoch, false), || {
        let (response, time) = timed(|| connection.call(&heartbeat(broker, epoch, true)));
        match response? {
            AnyResponse::BrokerHeartbeat(response) if response.error_code == ErrorCode::None => Ok(time),
            response => bail!("{response:?}"),
        }
    })?;
    results.cost("fence one of six brokers", partitions, millis(elapsed), "ms");
    results.cost(
        "max heartbeat latency during fencing",
        partitions,
        millis(longest),
        "ms",
    );

    let process = cluster.controllers[0]
        .process
        .take()
        .context("the controller is not running")?;
    process.stop()?;
    let start = now();
    cluster.spawn(0)?;
    let request = create(std::iter::once("after".to_owned()), 1);
    let (_, response, _) = cluster.send_to_leader(&request)?;
    check_created(&response)?;
    results.cost(
        "cold start to the first create",
        partitions,
        millis(start.elapsed()),
        "ms",
    );
    let resident = cluster.resident(0)? as f64 / 1e6;
    results.cost("resident memory after cold start", partitions, resident, "MB");
    Ok(())
}

fn millis(time: Duration) -> f64 {
    time.as_secs_f64() * 1000.0
}

fn create_in_bulk(connection: &mut Connection, partitions: u32) -> anyhow::Result<()> {
    let topics = partitions.div_ceil(u32::try_from(PARTITIONS)?);
    let mut next = 0;
    while next < topics {
        let end = topics.min(next + TOPICS);
        let names = (next..end).map(|number| format!("topic-{number}"));
        check_created(&connection.call(&create(names, PARTITIONS))?)?;
        next = end;
    }
    Ok(())
}

/// Repeatedly fetches the whole log as an observer. Returns bytes per second.
fn read_log(port: u16) -> anyhow::Result<f64> {
    let mut connection = Connection::open(port)?;
    let (mut read, start) = (0, now());
    while start.elapsed() < READ_DURATION {
        read += read_once(&mut connection)?;
    }
    Ok(read as f64 / start.elapsed().as_secs_f64())
}

fn read_once(connection: &mut Connection) -> anyhow::Result<usize> {
    let (mut next, mut epoch, mut read) = (Offset(0), Epoch(0), 0);
    let mut leader_epoch = Epoch(1);
    loop {
        let AnyResponse::Fetch(mut response) = connection.call(&fetch(leader_epoch, next, epoch))? else {
            bail!("expected a Fetch response");
        };
        ensure!(
            response.error_code == ErrorCode::None,
            "{:?}",
            response.error_code
        );
        let partition = response.responses.remove(0).partitions.remove(0);
        if partition.error_code == ErrorCode::FencedLeaderEpoch {
            leader_epoch.0 += 1;
            continue;
        }
        ensure!(
            partition.error_code == ErrorCode::None,
            "{:?}",
            partition.error_code
        );
        let records = partition.records.unwrap_or_default().0;
        let mut rest: &[u8] = &records;
        // The last batch may be truncated; the next response contains it.
        while let Some((end, batch_epoch, length)) = header(rest) {
            (next, epoch) = (end, batch_epoch);
            rest = &rest[length..];
        }
        ensure!(
            rest.len() < records.len(),
            "the response for offset {next} contains no batch"
        );
        read += records.len() - rest.len();
        if next >= partition.high_watermark {
            return Ok(read);
        }
    }
}

/// Returns a complete batch's end offset, epoch and length. Skips the rest, to measure only the server.
fn header(bytes: &[u8]) -> Option<(Offset, Epoch, usize)> {
    let field = |position: usize| -> Option<i32> {
        let bytes = bytes.get(position..position + 4)?.try_into().ok()?;
        Some(i32::from_be_bytes(bytes))
    };
    let base = i64::from_be_bytes(bytes.get(..8)?.try_into().ok()?);
    let length = 12 + usize::try_from(field(8)?).ok()?;
    let (epoch, last) = (field(12)?, field(23)?);
    (bytes.len() >= length).then_some((Offset(base + i64::from(last) + 1), Epoch(epoch), length))
}

fn fetch(current_leader_epoch: Epoch, offset: Offset, last_epoch: Epoch) -> AnyRequest {
    AnyRequest::Fetch(FetchRequest {
        replica_state: ReplicaState {
            replica_id: Some(NodeId(900)),
            ..Default::default()
        },
        max_wait_ms: 500,
        max_bytes: FETCH_BYTES,
        topics: vec![FetchTopic {
            topic_id: METADATA_TOPIC_ID,
            partitions: vec![FetchPartition {
                current_leader_epoch,
                fetch_offset: offset,
                last_fetched_epoch: last_epoch,
                partition_max_bytes: FETCH_BYTES,
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    })
}

/// Runs `act` while another broker sends heartbeats. Returns its result and the highest heartbeat latency.
fn with_heartbeats<T>(
    port: u16,
    heartbeat: &AnyRequest,
    act: impl FnOnce() -> anyhow::Result<T>,
) -> anyhow::Result<(T, Duration)> {
    let stop = AtomicBool::new(false);
    let beat = || -> anyhow::Result<Duration> {
        let mut connection = Connection::open(port)?;
        let mut longest = Duration::ZERO;
        while !stop.load(Ordering::Relaxed) {
            let (response, time) = timed(|| connection.call(heartbeat));
            response?;
            longest = longest.max(time);
            pause(Duration::from_millis(5));
        }
        Ok(longest)
    };
    std::thread::scope(|scope| {
        let thread = scope.spawn(beat);
        pause(Duration::from_millis(50));
        let result = act();
        stop.store(true, Ordering::Relaxed);
        let longest = thread.join().expect("the heartbeat thread does not panic")?;
        Ok((result?, longest))
    })
}
