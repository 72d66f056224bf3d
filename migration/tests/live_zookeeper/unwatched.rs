//! Many writes of a controller that nobody is told of, while nothing is missed of what others write.

use kraft_bridge_harness::{Product, Proxy, ZookeeperOptions};
use kraft_bridge_migration::capture::Follow;
use kraft_bridge_migration::zk::Follower;
use kraft_bridge_migration::znode::Unit;
use tokio::runtime::Runtime;
use tokio::task::block_in_place;

use crate::common::{Got, Server, Writer, options, start};
use crate::controlling::{Controller, elect, topic};

const TOPICS: usize = 400;
/// Before and after each of the three times that the controller writes.
const MOMENTS: usize = 6;

/// A controller that has the role, and follows the ensemble.
struct Ours {
    controller: Controller,
    follower: Follower,
    runtime: Runtime,
}

impl Ours {
    fn at(server: &Server, follows_at: &str) -> Ours {
        let mut controller = Controller::open(&server.zookeeper.address, 17);
        controller.claim().unwrap();
        let runtime = Runtime::new().unwrap();
        let mut follower = runtime.block_on(Follower::open(options(follows_at))).unwrap();
        runtime.block_on(follower.read(&mut Got::default())).unwrap();
        Ours {
            controller,
            follower,
            runtime,
        }
    }

    /// Creates many topics, and has `meanwhile` know of each moment. Returns what is read afterwards.
    fn create(&mut self, prefix: &str, meanwhile: impl Fn(usize)) -> Got {
        let units: Vec<Unit> = (0..TOPICS).map(|at| topic(&format!("{prefix}-{at}"))).collect();
        let mut moments = 0..MOMENTS;
        let write = async |units: &[Unit]| {
            block_in_place(|| {
                meanwhile(moments.next().unwrap());
                let written = self.controller.apply(units, None);
                meanwhile(moments.next().unwrap());
                written
            })
        };
        self.runtime
            .block_on(self.follower.overlook(&units, write))
            .unwrap();
        for operation in units.iter().flatten() {
            self.follower.wrote(operation.path());
        }
        self.catch_up()
    }

    fn catch_up(&mut self) -> Got {
        let mut got = Got::default();
        self.runtime
            .block_on(Follow::catch_up(&mut self.follower, &mut got))
            .unwrap();
        got
    }
}

/// A server, and somebody else who writes to it.
fn cluster(product: Product, version: &str) -> (Server, Writer) {
    let server = start(product, version, &ZookeeperOptions::default());
    let other = Writer::open(&server.zookeeper.address);
    elect(&other);
    other.create([("/theirs", b"".as_slice())]);
    (server, other)
}

fn packets_sent(server: &Server) -> usize {
    let figures = server.zookeeper.four_letter_word("srvr").unwrap();
    let sent = figures.lines().find_map(|line| line.strip_prefix("Sent: "));
    sent.unwrap().parse().unwrap()
}

/// ZooKeeper 3.9 removes watches in another way than 3.8, which Kafka brings.
#[test]
fn they_are_neither_told_nor_read_back_and_what_others_write_before_and_after_is() {
    for (product, version) in [(Product::Kafka, "3.9.2"), (Product::Zookeeper, "3.9.4")] {
        let (server, other) = cluster(product, version);
        let mut ours = Ours::at(&server, &server.zookeeper.address);
        other.set("/theirs", b"before");
        let before = packets_sent(&server);

        let got = ours.create("orders", |_| {});

        assert!(packets_sent(&server) - before < TOPICS);
        assert_eq!(got.order, ["/migration", "/theirs"]);
        other.set("/theirs", b"after");
        assert_eq!(ours.catch_up().order, ["/theirs"]);
    }
}

#[test]
fn what_others_write_meanwhile_is_read_whenever_that_is_and_though_the_connection_is_lost() {
    let (server, other) = cluster(Product::Zookeeper, "3.9.4");
    let proxy = Proxy::to(&server.zookeeper.address).unwrap();
    let mut ours = Ours::at(&server, &proxy.address);
    for (is_cut, moment) in itertools::iproduct!([false, true], 0..MOMENTS) {
        let name = format!("{is_cut}-{moment}");
        let got = ours.create(&name, |now| {
            if now == moment {
                if is_cut {
                    proxy.cut();
                }
                other.set("/theirs", name.as_bytes());
            }
        });
        assert_eq!(got.znodes["/theirs"].0, name.as_bytes());
    }
}
