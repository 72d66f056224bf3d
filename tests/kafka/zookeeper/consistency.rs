//! A live capture must equal the server's data files and an independent client's view.

use kraft_bridge_harness::versions::{KAFKA_3_9, ZOOKEEPER_NEWEST};
use kraft_bridge_harness::{Product, ZookeeperOptions};
use kraft_bridge_migration::capture::{Capture, DataDir};
use kraft_bridge_migration::zk::{ConnectOptions, LiveEnsemble};

use super::common::{
    RecordingSink, Writer, assert_in_order, assert_same, capture, capture_while, options, start, start_newest,
};
use super::witness;

/// Adds partitions whose children are not just a `state` without children.
fn add_unusual_partitions(writer: &Writer, chroot: &str) {
    let paths = ["0/beside", "1/state/below", "3", "3/instead", "4"]
        .map(|path| format!("{chroot}/brokers/topics/topic-7/partitions/{path}"));
    writer.create(paths.iter().map(|path| (path.as_str(), b"unusual".as_slice())));
}

/// Writes during captures. Only a second pass can see a write to a znode that has been delivered.
fn assert_second_pass_only_if_needed(writer: &Writer, options: &ConnectOptions) {
    let (early, late) = (
        "/brokers/topics/topic-0",
        "/brokers/topics/topic-99/partitions/2/state",
    );
    let set = |path: &str, data: &[u8]| {
        writer.set(&format!("{}{path}", options.chroot.trim_end_matches('/')), data)
    };
    // Small batches keep the read-ahead from reaching the late znode.
    let options = ConnectOptions {
        jute_maxbuffer: 16 * 1024,
        ..options.clone()
    };
    let early_data = |action: &(dyn Fn() + Sync)| {
        // The newest zxid is at the top level, as after the last broker has stopped.
        set("/brokers/ids", b"");
        let (mut captured, summary) = capture_while(options.clone(), 20, action).unwrap();
        assert!(
            summary.consistent_cut && summary.first_zxid == summary.last_zxid,
            "{summary:?}"
        );
        captured.znodes.remove(early).unwrap().0
    };
    set(early, b"before");
    assert_eq!(early_data(&|| set(early, b"after the cut")), b"before");
    let then_late = || [early, late].into_iter().for_each(|path| set(path, b"pair"));
    assert_eq!(early_data(&then_late), b"pair");
    let then_top_level = || {
        [early, "/brokers/ids"]
            .into_iter()
            .for_each(|path| set(path, b"top"))
    };
    assert_eq!(early_data(&then_top_level), b"top");
}

/// Captures a live server, kills it, and compares the capture with its data files.
fn assert_same_as_files(product: Product, version: &str, chroot: &str) {
    let server = start(product, version, &ZookeeperOptions::default());
    let writer = Writer::open(&server.zookeeper.address);
    writer.fill(chroot.trim_end_matches('/'), 300);
    add_unusual_partitions(&writer, chroot.trim_end_matches('/'));
    writer.register_broker(chroot.trim_end_matches('/'));
    let mut options = options(&server.zookeeper.address);
    options.chroot = chroot.to_owned();

    assert_second_pass_only_if_needed(&writer, &options);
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

/// ZooKeeper 3.4 closes the connection at some time after it has rejected a multi-read.
#[test]
fn first_request_of_a_session_succeeds_on_zookeeper_3_4() {
    let server = start(Product::Zookeeper, "3.4.14", &ZookeeperOptions::default());
    let ensemble = LiveEnsemble::new(options(&server.zookeeper.address));
    for _ in 0..50 {
        assert!(ensemble.has_chroot().unwrap());
    }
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
    assert_same_as_files(Product::Zookeeper, "3.9.7", "/kafka");
}

#[test]
fn newest_zookeeper_capture_matches_files() {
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
