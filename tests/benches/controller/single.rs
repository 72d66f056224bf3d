//! Latency and throughput of single-topic creation, with 1 and with 64 concurrent clients.

use std::time::{Duration, Instant};

use kraft_bridge_harness::controllers::Program;
use kraft_bridge_harness::now;
use kraft_bridge_harness::rpc::connection::Connection;
use kraft_bridge_harness::rpc::topics::{check_created, create};
use kraft_bridge_protocol::rpc::AnyRequest;
use rustix::event::{PollFd, PollFlags, poll};

use crate::cluster::Cluster;
use crate::results::Results;

/// Durations of the measurement and of the warm-up before it.
const MEASURE_DURATION: Duration = Duration::from_secs(5);
const WARMUP: Duration = Duration::from_secs(3);
const CLIENTS: usize = 64;

/// Measures a quorum of `controllers` voters.
pub(crate) fn measure(program: Program, controllers: usize, results: &mut Results) -> anyhow::Result<()> {
    let cluster = Cluster::start(program, controllers)?;
    cluster.register_brokers()?;
    let first = create(std::iter::once("first".to_owned()), 1);
    let (_, _, leader) = cluster.send_to_leader(&first)?;
    let port = cluster.controllers[leader].port;
    let size = u32::try_from(controllers)?;
    drop(create_for(port, WARMUP, CLIENTS, "warm")?);
    let mut single = create_for(port, MEASURE_DURATION, 1, "one")?;
    results.cost(
        "create one topic, 1 client, median",
        size,
        median(&mut single),
        "ms",
    );
    let mut many = create_for(port, MEASURE_DURATION, CLIENTS, "many")?;
    let rate = many.len() as f64 / MEASURE_DURATION.as_secs_f64();
    results.cost(
        "create one topic, 64 clients, median",
        size,
        median(&mut many),
        "ms",
    );
    results.rate("create one topic, 64 clients", size, rate, "/s");
    Ok(())
}

/// Creates topics for `time`, with one request in flight per client. Returns latencies in milliseconds.
///
/// All clients share one thread, which leaves the other cores to the controller.
fn create_for(port: u16, time: Duration, clients: usize, prefix: &str) -> anyhow::Result<Vec<f64>> {
    let mut requests = (0..).map(|number| create(std::iter::once(format!("{prefix}-{number}")), 1));
    let deadline = now() + time;
    let mut latencies = Vec::new();
    let mut waiting = Vec::with_capacity(clients);
    for request in requests.by_ref().take(clients) {
        waiting.push(InFlight::send(Connection::open(port)?, request)?);
    }
    while !waiting.is_empty() {
        for index in poll_ready(&waiting)?.into_iter().rev() {
            let InFlight {
                mut connection,
                request,
                sent_at,
            } = waiting.swap_remove(index);
            let response = connection.receive(&request)?;
            latencies.push(sent_at.elapsed().as_secs_f64() * 1000.0);
            check_created(&response)?;
            if now() < deadline
                && let Some(request) = requests.next()
            {
                waiting.push(InFlight::send(connection, request)?);
            }
        }
    }
    Ok(latencies)
}

/// A request that is waiting for its response.
struct InFlight {
    connection: Connection,
    request: AnyRequest,
    sent_at: Instant,
}

impl InFlight {
    fn send(mut connection: Connection, request: AnyRequest) -> anyhow::Result<InFlight> {
        let sent_at = now();
        connection.send(&request)?;
        Ok(InFlight {
            connection,
            request,
            sent_at,
        })
    }
}

/// Blocks until at least one response is readable. Returns the indexes of those requests.
fn poll_ready(waiting: &[InFlight]) -> anyhow::Result<Vec<usize>> {
    let mut sockets: Vec<_> = waiting
        .iter()
        .map(|pending| PollFd::new(&pending.connection, PollFlags::IN))
        .collect();
    poll(&mut sockets, None)?;
    let ready_index = |(index, socket): (usize, &PollFd<'_>)| (!socket.revents().is_empty()).then_some(index);
    Ok(sockets.iter().enumerate().filter_map(ready_index).collect())
}

fn median(values: &mut [f64]) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
}
