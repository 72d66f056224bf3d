//! Kafka and kraft-bridge resume from each other's log directories, and Kafka's tools read kraft-bridge's.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kraft_bridge_harness::{Call, Tool, Voters, pause};

use super::broker::Broker;
use super::faults::VOTERS;
use super::logs::files;
use super::quorum::{Case, Quorum, Release};
use super::teardown::stop_and_verify;

/// Bytes between snapshots: about what an idle leader commits in ten seconds.
const SNAPSHOT_BYTES: u32 = 1_500;
const SNAPSHOT_POLLS: u32 = 120;
const POLL_INTERVAL: Duration = Duration::from_millis(500);

pub(crate) fn swap_directories(release: Release, voters: Voters) {
    let case =
        Case::new(release, voters, 1).with("metadata.log.max.record.bytes.between.snapshots", SNAPSHOT_BYTES);
    let mut quorum = Quorum::start(case);
    let broker = Broker::start(&quorum);
    broker.smoke_test(&quorum, "before");
    let committed = quorum.wait_until_caught_up(&VOTERS).high_watermark;
    let snapshot = copy_bridge_snapshot(&quorum, committed);
    swap(&mut quorum, 1, 3);
    broker.smoke_test(&quorum, "after");
    swap(&mut quorum, 1, 3);
    let committed = quorum.wait_until_caught_up(&VOTERS).high_watermark;
    stop_and_verify(&mut quorum, Some(broker));
    let bridge_dir = quorum.log_dirs().remove(0);
    assert_dump_log_succeeds(&quorum, &bridge_dir, committed);
    assert_shell_lists_topic(&quorum, &snapshot);
}

/// Restarts each of the two nodes on its own directory with the other's implementation.
fn swap(quorum: &mut Quorum, a: i32, b: i32) {
    let (kind_a, kind_b) = (quorum.member(a).kind, quorum.member(b).kind);
    assert_ne!(kind_a, kind_b);
    for (id, kind) in [(a, kind_b), (b, kind_a)] {
        quorum.member_mut(id).stop();
        quorum.member_mut(id).kind = kind;
        quorum.start_member(id);
        quorum.wait_until_caught_up(&VOTERS);
    }
}

/// Checks with `kafka-dump-log` that all batches are valid, all records decode and the indexes match.
fn assert_dump_log_succeeds(quorum: &Quorum, dir: &Path, high_watermark: i64) {
    let segment = files(dir, "log").pop().unwrap();
    let arguments = format!("--cluster-metadata-decoder --files {}", segment.display());
    let output = quorum.tools.call(Tool::DumpLog, &arguments).unwrap();
    assert!(
        output.contains("isvalid: true") && !output.contains("isvalid: false"),
        "{output}"
    );
    assert!(
        output.contains(&format!("| offset: {} ", high_watermark - 1)),
        "{output}"
    );
    assert!(!output.contains("Could not decode"), "{output}");
    let indexes = [files(dir, "index"), files(dir, "timeindex")].concat();
    assert_eq!(indexes.len(), 2, "{indexes:?}");
    for index in indexes {
        let arguments = format!("--index-sanity-check --files {}", index.display());
        let output = quorum.tools.call(Tool::DumpLog, &arguments).unwrap();
        assert!(output.contains("passed sanity check"), "{output}");
    }
}

/// Waits for a snapshot that covers `committed` on node 1, which has only run kraft-bridge. Returns a copy.
fn copy_bridge_snapshot(quorum: &Quorum, committed: i64) -> PathBuf {
    let dir = &quorum.log_dirs()[0];
    // File names start with the end offset and sort by it.
    let lower_bound = dir.join(format!("{committed:020}"));
    let found = (0..SNAPSHOT_POLLS).find_map(|_| {
        pause(POLL_INTERVAL);
        files(dir, "checkpoint").pop().filter(|path| *path > lower_bound)
    });
    let snapshot = found.expect("the node has replayed enough to write a snapshot");
    // The shell locks the directory of its file.
    let copies = quorum.dir.path().join("copied");
    fs::create_dir(&copies).unwrap();
    let copy = copies.join(snapshot.file_name().unwrap());
    fs::copy(&snapshot, &copy).unwrap();
    copy
}

/// Checks that `kafka-metadata-shell` lists the topic in the snapshot.
fn assert_shell_lists_topic(quorum: &Quorum, snapshot: &Path) {
    let arguments = format!("--snapshot {} ls /image/topics/byName", snapshot.display());
    let call = Call::new(Tool::MetadataShell, &arguments);
    let output = quorum.tools.run_isolated(&call).unwrap();
    let names: Vec<&str> = output.split_whitespace().collect();
    assert!(names.contains(&"before"), "{output}");
}
