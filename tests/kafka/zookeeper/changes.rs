//! Captures of a cluster that changes concurrently.

use std::sync::atomic::{AtomicBool, Ordering};

use super::common::{Writer, assert_same, capture, capture_while, options, start_newest};
use super::witness;

#[test]
fn concurrent_changes_are_reread_until_consistent() {
    let server = start_newest();
    let writer = Writer::open(&server.zookeeper.address);
    writer.fill("", 300);
    let (captured, summary) = capture_while(options(&server.zookeeper.address), 2000, || {
        writer.set("/brokers/topics/topic-0", b"changed");
        writer.create([("/brokers/topics/another", b"new".as_slice())]);
        for path in ["/partitions/2/state", "/partitions/2"] {
            writer.delete(&format!("/brokers/topics/topic-1{path}"));
        }
    })
    .unwrap();
    assert!(summary.consistent_cut && summary.first_zxid == summary.last_zxid);
    // topic-0, another, its parent, and the parent of the deleted partition.
    assert_eq!(summary.reread, 4);
    let partition = "/brokers/topics/topic-1/partitions/2";
    assert_eq!(captured.deleted, [partition, &format!("{partition}/state")]);
    assert_eq!(captured.znodes["/brokers/topics/topic-0"].0, b"changed");
    assert_same(&captured.znodes, &witness::dump(&server.zookeeper.address));
    assert_eq!(summary.znodes, captured.znodes.len() as u64);
}

#[test]
fn constant_changes_yield_inconsistent_cut() {
    let server = start_newest();
    let writer = Writer::open(&server.zookeeper.address);
    writer.fill("", 300);
    // One pass must not suffice, even if the writing thread starts late.
    writer.set("/brokers/topics/topic-7", b"again");
    let mut options = options(&server.zookeeper.address);
    // Slow each pass down so that it overlaps some writes.
    options.znodes_per_second = Some(20_000);
    let is_done = AtomicBool::new(false);
    let (captured, summary) = std::thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                writer.set("/brokers/topics/topic-7", b"again");
            }
        });
        let result = capture(options.clone());
        is_done.store(true, Ordering::Relaxed);
        result.unwrap()
    });
    assert!(!summary.consistent_cut);
    assert!(
        summary.reread > 0 && summary.first_zxid < summary.last_zxid,
        "{summary:?}"
    );
    assert_eq!(captured.znodes["/brokers/topics/topic-7"].0, b"again");

    let (_, summary) = capture(options).unwrap();
    assert!(summary.consistent_cut, "the writes have stopped");
}
