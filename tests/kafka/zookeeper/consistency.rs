//! A live capture must equal the server's data files and an independent client's view.

use kraft_bridge_harness::versions::{KAFKA_3_9, ZOOKEEPER_NEWEST};
use kraft_bridge_harness::{Product, ZookeeperOptions};
use kraft_bridge_migration::capture::{Capture, DataDir};

use super::common::{
    RecordingSink, Writer, assert_in_order, assert_same, capture, options, start, start_newest,
};
use super::witness;

/// Adds partitions whose children are not just a `state` without children.
fn add_unusual_partitions(writer: &Writer, chroot: &str) {
    let paths = ["0/beside", "1/state/below", "3", "3/instead", "4"]
        .map(|path| format!("{chroot}/brokers/topics/topic-7/partitions/{path}"));
    writer.create(paths.iter().map(|path| (path.as_str(), b"unusual".as_slice())));
}

/// Captures a live server, kills it, and compares the capture with its data files.
fn assert_same_as_files(product: Product, version: &str, chroot: &str) {
    let server = start(product, version, &ZookeeperOptions::default());
    let writer = Writer::open(&server.zookeeper.address);
    writer.fill(chroot.trim_end_matches('/'), 300);
    writer.register_broker(chroot.trim_end_matches('/'));
    add_unusual_partitions(&writer, chroot.trim_end_matches('/'));
    let mut options = options(&server.zookeeper.address);
    options.chroot = chroot.to_owned();

    let (live, summary) = capture(options).unwrap();

    let data_dir = server.zookeeper.data_dir.clone();
    server.zookeeper.kill().unwrap();
    let mut files = RecordingSink::default();
    DataDir::open(&data_dir, None, Some(chroot))
        .unwrap()
        .read(&mut files)
        .unwrap();
    assert_same(&live.znodes, &files.znodes);
    assert_in_order(&live.order);
    assert_eq!(live.order.len(), live.znodes.len());
    assert!(live.znodes.len() > 2400 && live.znodes["/brokers/ids/1"].1.ephemeral_owner != 0);
    assert_eq!(summary.znodes, live.znodes.len() as u64);
    assert_eq!((summary.chroot.as_str(), summary.reread), (chroot, 0));
    assert!(summary.consistent_cut && summary.first_zxid == summary.last_zxid && summary.last_zxid.0 > 0);
    assert!(live.unreadable.is_empty() && live.deleted.is_empty());
}

#[test]
fn zookeeper_3_4_capture_matches_files() {
    assert_same_as_files(Product::Zookeeper, "3.4.14", "/");
}

#[test]
fn kafka_2_8_zookeeper_capture_matches_files() {
    assert_same_as_files(Product::Kafka, "2.8.2", "/deep/kafka");
}

#[test]
fn kafka_3_9_zookeeper_capture_matches_files() {
    assert_same_as_files(Product::Kafka, KAFKA_3_9, "/");
}

#[test]
fn zookeeper_3_9_capture_matches_files() {
    assert_same_as_files(Product::Zookeeper, ZOOKEEPER_NEWEST, "/kafka");
}

#[test]
fn independent_client_sees_same_tree() {
    let server = start_newest();
    let writer = Writer::open(&server.zookeeper.address);
    writer.fill("", 100);
    writer.register_broker("");
    let (live, _) = capture(options(&server.zookeeper.address)).unwrap();
    assert_same(&live.znodes, &witness::dump(&server.zookeeper.address));
}

#[test]
fn capture_closes_its_session() {
    let server = start_newest();
    capture(options(&server.zookeeper.address)).unwrap();
    let state = server.zookeeper.four_letter_word("mntr").unwrap();
    assert!(state.contains("zk_global_sessions\t0\n"), "{state}");
}
