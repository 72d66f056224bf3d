//! Following a cluster: after each catch-up, the sink must equal a fresh read.

use std::collections::BTreeSet;
use std::time::Duration;

use kraft_bridge_harness::versions::ZOOKEEPER_NEWEST;
use kraft_bridge_harness::{Product, Proxy, ZookeeperOptions};
use kraft_bridge_migration::capture::{CaptureSummary, IncrementalCapture};
use kraft_bridge_migration::zk::{ConnectOptions, WatchedEnsemble, ZkWatcher};
use proptest::prelude::*;
use proptest::sample::Index;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use tokio::runtime::Runtime;

use super::common::{RecordingSink, Server, Writer, assert_same, options, read_while, start};
use super::witness;

/// The root of the randomly changed subtree.
const TOP: &str = "/random";
/// More events than a client buffers without blocking.
const MANY: usize = 300;
/// A server allows session timeouts of 2 to 20 ticks, and a tick is 500 ms.
const SESSION_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone, Debug)]
enum Change {
    Create(Index, &'static str),
    Set(Index, u8),
    /// Deletes a subtree.
    Delete(Index),
    /// Deletes a subtree and recreates its root.
    Replace(Index),
}

fn any_change() -> impl Strategy<Value = Change> {
    let name = prop::sample::select(vec!["a", "a-", "a.b", "0", "Ü ber", "state"]);
    prop_oneof![
        5 => (any::<Index>(), name).prop_map(|(at, name)| Change::Create(at, name)),
        4 => (any::<Index>(), any::<u8>()).prop_map(|(at, value)| Change::Set(at, value)),
        1 => any::<Index>().prop_map(Change::Delete),
        1 => any::<Index>().prop_map(Change::Replace),
    ]
}

/// Applies a deterministic sequence of random changes to a tree.
struct Changes {
    writer: Writer,
    paths: BTreeSet<String>,
    runner: TestRunner,
}

impl Changes {
    fn new(server: &Server) -> Changes {
        let writer = Writer::open(&server.zookeeper.address);
        writer.fill("", 100);
        writer.create([(TOP, b"".as_slice())]);
        Changes {
            writer,
            paths: BTreeSet::from([TOP.to_owned()]),
            runner: TestRunner::deterministic(),
        }
    }

    fn make(&mut self, count: usize) {
        let changes = prop::collection::vec(any_change(), count);
        let changes = changes.new_tree(&mut self.runner).unwrap().current();
        changes.into_iter().for_each(|change| self.apply(change));
    }

    fn apply(&mut self, change: Change) {
        match change {
            Change::Create(at, name) => {
                let path = format!("{}/{name}", self.path(at));
                if path.len() < 60 && self.paths.insert(path.clone()) {
                    self.writer.create([(path.as_str(), b"new".as_slice())]);
                }
            }
            Change::Set(at, value) => self.writer.set(&self.path(at), &[value]),
            Change::Delete(at) if self.path(at) != TOP => self.delete(&self.path(at)),
            Change::Delete(at) | Change::Replace(at) => {
                let path = self.path(at);
                self.delete(&path);
                self.writer.create([(path.as_str(), b"again".as_slice())]);
                self.paths.insert(path);
            }
        }
    }

    fn path(&self, at: Index) -> String {
        let paths: Vec<&String> = self.paths.iter().collect();
        (*at.get(&paths)).clone()
    }

    fn delete(&mut self, path: &str) {
        let below = format!("{path}/");
        let subtree: Vec<String> = self
            .paths
            .iter()
            .filter(|other| *other == path || other.starts_with(&below))
            .cloned()
            .collect();
        for path in subtree.iter().rev() {
            self.writer.delete(path);
            self.paths.remove(path);
        }
    }
}

fn assert_up_to_date(captured: &RecordingSink, summary: &CaptureSummary, server: &Server) {
    let fresh = witness::dump(&server.zookeeper.address);
    assert_same(&captured.znodes, &fresh);
    assert!(captured.unreadable.is_empty());
    let transactions = fresh.values().map(|(_, stat)| stat.mzxid.max(stat.pzxid));
    assert_eq!(summary.last_zxid, transactions.max().unwrap());
}

fn through(proxy: &Proxy) -> ConnectOptions {
    let mut options = options(&proxy.address);
    options.session_timeout = SESSION_TIMEOUT;
    options.znodes_per_second = Some(20_000);
    options
}

#[expect(clippy::disallowed_methods, reason = "sessions expire by time")]
fn wait_for_session_expiry() {
    std::thread::sleep(SESSION_TIMEOUT * 2);
}

fn follow(version: &str) {
    let server = start(Product::Zookeeper, version, &ZookeeperOptions::default());
    let mut changes = Changes::new(&server);
    let proxy = Proxy::start(&server.zookeeper.address).unwrap();
    let mut watched = WatchedEnsemble::open(through(&proxy)).unwrap();
    let no_paths = BTreeSet::new();

    let during = || {
        changes.make(20);
        proxy.cut();
    };
    let (mut captured, summary) = read_while(200, during, |sink| watched.read(sink)).unwrap();
    assert_up_to_date(&captured, &summary, &server);

    for round in 0..12 {
        changes.make(15);
        match round % 4 {
            1 => proxy.cut(),
            2 => changes.make(MANY),
            _ => {}
        }
        changes.make(15);
        let summary = watched.catch_up(&no_paths, &mut captured).unwrap();
        assert_up_to_date(&captured, &summary, &server);
    }

    proxy.close();
    changes.make(30);
    wait_for_session_expiry();
    changes.make(30);
    proxy.open();
    let summary = watched.catch_up(&no_paths, &mut captured).unwrap();
    assert_up_to_date(&captured, &summary, &server);

    changes.make(30);
    let summary = watched.catch_up(&no_paths, &mut captured).unwrap();
    assert_up_to_date(&captured, &summary, &server);
    watched.close();
}

#[test]
fn watcher_survives_disconnects_and_session_expiry() {
    follow(ZOOKEEPER_NEWEST);
}

#[test]
fn watcher_works_without_recursive_watch() {
    follow("3.4.14");
}

#[test]
fn deletion_of_own_unread_write_is_seen_after_lost_watch() {
    let server = start(Product::Zookeeper, ZOOKEEPER_NEWEST, &ZookeeperOptions::default());
    let writer = Writer::open(&server.zookeeper.address);
    let proxy = Proxy::start(&server.zookeeper.address).unwrap();
    let runtime = Runtime::new().unwrap();
    let mut watched = runtime.block_on(ZkWatcher::open(through(&proxy))).unwrap();
    let mut captured = RecordingSink::default();
    runtime.block_on(watched.read(&mut captured)).unwrap();

    writer.create([("/written", b"".as_slice())]);
    watched.record_write("/written");
    proxy.cut();
    writer.delete("/written");
    let no_paths = BTreeSet::new();
    runtime
        .block_on(watched.catch_up(&no_paths, &mut captured))
        .unwrap();
    assert!(
        captured.deleted.contains(&"/written".to_owned()),
        "{:?}",
        captured.deleted
    );
    runtime.block_on(watched.close());
}

#[test]
fn own_writes_are_reread_only_if_others_wrote_too() {
    let server = start(Product::Zookeeper, ZOOKEEPER_NEWEST, &ZookeeperOptions::default());
    let writer = Writer::open(&server.zookeeper.address);
    let runtime = Runtime::new().unwrap();
    let mut watched = runtime
        .block_on(ZkWatcher::open(options(&server.zookeeper.address)))
        .unwrap();
    let mut catch_up = |written: &[&str]| {
        written.iter().for_each(|path| watched.record_write(path));
        let mut captured = RecordingSink::default();
        let no_paths = BTreeSet::new();
        runtime
            .block_on(watched.catch_up(&no_paths, &mut captured))
            .unwrap();
        captured
    };
    catch_up(&[]);
    // Later changes are reported by the watch.
    catch_up(&[]);

    for path in ["/own", "/gone", "/shared"] {
        writer.create([(path, b"1".as_slice())]);
        writer.set(path, b"2");
    }
    writer.delete("/gone");
    writer.set("/shared", b"3");
    let captured = catch_up(&["/own", "/own", "/gone", "/gone", "/gone", "/shared", "/shared"]);
    assert!(captured.deleted.is_empty(), "{:?}", captured.deleted);
    assert_eq!(captured.znodes.keys().collect::<Vec<_>>(), ["/", "/shared"]);
}
