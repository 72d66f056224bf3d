//! Tests of large data, long child lists and rate limits.

use std::time::{Duration, Instant};

use kraft_bridge_migration::zk::ZkWatcher;
use tokio::runtime::Runtime;

use super::common::{RecordingSink, Writer, assert_in_order, capture, options, start_newest};
use super::controller::{Controller, elect};

/// The default `jute.maxbuffer` of ZooKeeper servers.
const SERVER_JUTE_MAXBUFFER: usize = 0xf_ffff;

#[test]
fn data_near_server_limit_is_read() {
    let server = start_newest();
    let writer = Writer::open(&server.zookeeper.address);
    let payload = vec![b'x'; SERVER_JUTE_MAXBUFFER - 200];
    let paths: Vec<String> = (0..20).map(|n| format!("/large-{n:02}")).collect();
    writer.create(paths.iter().map(|path| (path.as_str(), payload.as_slice())));
    let (captured, summary) = capture(options(&server.zookeeper.address)).unwrap();
    assert!(paths.iter().all(|path| captured.znodes[path].0 == payload));
    assert_eq!(summary.data_bytes, 20 * payload.len() as u64);
    assert!(captured.unreadable.is_empty() && summary.consistent_cut);
}

#[test]
fn child_list_above_server_limit_is_read() {
    let server = start_newest();
    let writer = Writer::open(&server.zookeeper.address);
    writer.create([("/many", b"".as_slice())]);
    let paths: Vec<String> = (0..20_000).map(|n| format!("/many/{n:0>60}")).collect();
    assert!(paths.len() * 60 > SERVER_JUTE_MAXBUFFER);
    writer.create(paths.iter().map(|path| (path.as_str(), b"".as_slice())));
    let mut options = options(&server.zookeeper.address);
    options.jute_maxbuffer = SERVER_JUTE_MAXBUFFER;
    let (captured, _) = capture(options).unwrap();
    assert_eq!(captured.znodes.len(), paths.len() + 2);
    assert_in_order(&captured.order);
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the test measures a rate limit")]
fn read_rate_is_limited() {
    let server = start_newest();
    let writer = Writer::open(&server.zookeeper.address);
    writer.fill("", 100);
    let mut options = options(&server.zookeeper.address);
    options.znodes_per_second = Some(400);
    let start = Instant::now();
    let (_, summary) = capture(options).unwrap();
    // One pass of about 800 znodes.
    assert!(
        summary.znodes > 800 && start.elapsed() > Duration::from_millis(1500),
        "{:?}",
        start.elapsed()
    );
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the test measures a rate limit")]
fn initial_rate_limit_applies_only_before_claim() {
    let server = start_newest();
    let writer = Writer::open(&server.zookeeper.address);
    writer.fill("", 100);
    elect(&writer);
    let read = || {
        let (start, mut captured) = (Instant::now(), RecordingSink::default());
        let reading = async {
            let watcher = ZkWatcher::open(options(&server.zookeeper.address)).await?;
            let mut watcher = watcher.with_initial_rate_limit(400).await?;
            watcher.read(&mut captured).await
        };
        let summary = Runtime::new().unwrap().block_on(reading).unwrap();
        assert!(summary.znodes > 800, "{summary:?}");
        start.elapsed()
    };
    let limited = read();
    Controller::open(&server.zookeeper.address, 1).claim().unwrap();
    let unlimited = read();
    assert!(
        limited > Duration::from_millis(1500) && unlimited < limited / 2,
        "{limited:?}, {unlimited:?}"
    );
}
