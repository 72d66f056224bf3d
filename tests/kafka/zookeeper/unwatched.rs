//! Bulk writes with the watch suspended must not hide other clients' writes.

use kraft_bridge_harness::versions::{KAFKA_3_9, ZOOKEEPER_NEWEST};
use kraft_bridge_harness::{Product, Proxy, ZookeeperOptions};
use kraft_bridge_migration::capture::IncrementalCapture;
use kraft_bridge_migration::zk::ZkWatcher;
use kraft_bridge_migration::znode::ZkTransaction;
use tokio::runtime::Runtime;
use tokio::task::block_in_place;

use super::common::{RecordingSink, Server, Writer, options, start};
use super::controller::{Controller, elect, topic};

const TOPICS: usize = 400;
/// Number of injection points: before and after each of the controller's three writes.
const POINTS: usize = 6;

/// A controller that holds the claim and follows the ensemble.
struct WatchingController {
    controller: Controller,
    watcher: ZkWatcher,
    runtime: Runtime,
}

impl WatchingController {
    fn open(server: &Server, watcher_address: &str) -> WatchingController {
        let mut controller = Controller::open(&server.zookeeper.address, 17);
        controller.claim().unwrap();
        let runtime = Runtime::new().unwrap();
        let mut watcher = runtime
            .block_on(ZkWatcher::open(options(watcher_address)))
            .unwrap();
        runtime
            .block_on(watcher.read(&mut RecordingSink::default()))
            .unwrap();
        WatchingController {
            controller,
            watcher,
            runtime,
        }
    }

    /// Creates many topics, calling `meanwhile` at each injection point. Returns what is read afterwards.
    fn create(&mut self, prefix: &str, meanwhile: impl Fn(usize)) -> RecordingSink {
        let txns: Vec<ZkTransaction> = (0..TOPICS).map(|at| topic(&format!("{prefix}-{at}"))).collect();
        let mut points = 0..POINTS;
        let write = async |txns: &[ZkTransaction]| {
            block_in_place(|| {
                meanwhile(points.next().unwrap());
                let written = self.controller.apply(txns, None);
                meanwhile(points.next().unwrap());
                written
            })
        };
        self.runtime
            .block_on(self.watcher.write_unwatched(&txns, write))
            .unwrap();
        for operation in txns.iter().flatten() {
            self.watcher.record_write(operation.path());
        }
        self.catch_up()
    }

    fn catch_up(&mut self) -> RecordingSink {
        let mut captured = RecordingSink::default();
        self.runtime
            .block_on(IncrementalCapture::catch_up(&mut self.watcher, &mut captured))
            .unwrap();
        captured
    }
}

/// Starts a server and a second client that writes to it.
fn cluster(product: Product, version: &str) -> (Server, Writer) {
    let server = start(product, version, &ZookeeperOptions::default());
    let other = Writer::open(&server.zookeeper.address);
    elect(&other);
    other.create([("/theirs", b"".as_slice())]);
    (server, other)
}

fn packets_sent(server: &Server) -> usize {
    let stats = server.zookeeper.four_letter_word("srvr").unwrap();
    let sent = stats.lines().find_map(|line| line.strip_prefix("Sent: "));
    sent.unwrap().parse().unwrap()
}

/// ZooKeeper 3.9 removes watches differently from 3.8, which Kafka bundles.
#[test]
fn bulk_writes_are_not_read_back_but_other_writes_are() {
    for (product, version) in [
        (Product::Kafka, KAFKA_3_9),
        (Product::Zookeeper, ZOOKEEPER_NEWEST),
    ] {
        let (server, other) = cluster(product, version);
        let mut controller = WatchingController::open(&server, &server.zookeeper.address);
        other.set("/theirs", b"before");
        let before = packets_sent(&server);

        let captured = controller.create("orders", |_| {});

        assert!(packets_sent(&server) - before < TOPICS);
        assert_eq!(captured.order, ["/migration", "/theirs"]);
        other.set("/theirs", b"after");
        assert_eq!(controller.catch_up().order, ["/theirs"]);
    }
}

#[test]
fn concurrent_write_is_seen_at_any_point_despite_disconnect() {
    let (server, other) = cluster(Product::Zookeeper, ZOOKEEPER_NEWEST);
    let proxy = Proxy::start(&server.zookeeper.address).unwrap();
    let mut controller = WatchingController::open(&server, &proxy.address);
    for (is_cut, point) in itertools::iproduct!([false, true], 0..POINTS) {
        let name = format!("{is_cut}-{point}");
        let captured = controller.create(&name, |now| {
            if now == point {
                if is_cut {
                    proxy.cut();
                }
                other.set("/theirs", name.as_bytes());
            }
        });
        assert_eq!(captured.znodes["/theirs"].0, name.as_bytes());
    }
}
