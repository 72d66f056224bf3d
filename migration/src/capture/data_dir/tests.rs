use std::collections::BTreeMap;
use std::fs;

use base64::Engine;
use kraft_bridge_diagnostics::{Finding, Severity};
use kraft_bridge_protocol::Timestamp;
use proptest::prelude::*;

use super::*;
use crate::testing::write_synthetic;
use crate::znode::{SinkError, Stat, Znode};

const FIXTURES: [&str; 6] = ["3.4.14", "3.5.9", "3.8.4", "3.9.4", "3.9.4-gz", "3.9.4-snappy"];

fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../fixtures/zookeeper")
        .join(name)
}

/// A sink that records the znodes and their delivery order.
#[derive(Default)]
struct RecordingSink {
    order: Vec<String>,
    znodes: BTreeMap<String, (Vec<u8>, Stat)>,
    unreadable: Vec<String>,
}

impl ZnodeSink for RecordingSink {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        self.order.push(znode.path.to_owned());
        self.znodes
            .insert(znode.path.to_owned(), (znode.data.to_vec(), znode.stat));
        Ok(())
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        panic!("unexpected deletion of {path} from a data directory");
    }

    fn unreadable(&mut self, path: &str, _: &str) -> Result<(), SinkError> {
        self.unreadable.push(path.to_owned());
        Ok(())
    }
}

fn read(path: &Path) -> Result<(RecordingSink, CaptureSummary), CaptureError> {
    read_with_chroot(path, None)
}

fn read_with_chroot(
    path: &Path,
    chroot: Option<&str>,
) -> Result<(RecordingSink, CaptureSummary), CaptureError> {
    let mut sink = RecordingSink::default();
    let summary = DataDir::open(path, None, chroot)?.read(&mut sink)?;
    Ok((sink, summary))
}

/// Returns the znodes that clients read from the running server.
fn live(name: &str) -> BTreeMap<String, (Vec<u8>, Stat)> {
    let text = fs::read_to_string(fixture(name).join("live.json")).unwrap();
    let znodes: Vec<serde_json::Value> = serde_json::from_str(&text).unwrap();
    let read = |znode: &serde_json::Value| {
        let number = |field: &str| znode[field].as_i64().unwrap();
        let small = |field: &str| i32::try_from(number(field)).unwrap();
        let data = base64::prelude::BASE64_STANDARD
            .decode(znode["data"].as_str().unwrap())
            .unwrap();
        let stat = Stat {
            czxid: Zxid(number("czxid")),
            mzxid: Zxid(number("mzxid")),
            pzxid: Zxid(number("pzxid")),
            ctime: number("ctime"),
            mtime: number("mtime"),
            version: small("version"),
            cversion: small("cversion"),
            aversion: small("aversion"),
            ephemeral_owner: number("ephemeral_owner"),
        };
        (znode["path"].as_str().unwrap().to_owned(), (data, stat))
    };
    znodes.iter().map(read).collect()
}

fn assert_matches_live(sink: &RecordingSink, name: &str) {
    let live = live(name);
    for (path, znode) in &live {
        assert_eq!(sink.znodes.get(path), Some(znode), "{name} {path}");
    }
    assert_eq!(sink.znodes.len(), live.len(), "{name}");
}

/// Copies a fixture's `version-2` directory so that a test can modify it.
fn copy(name: &str) -> tempfile::TempDir {
    let target = tempfile::tempdir().unwrap();
    for entry in fs::read_dir(fixture(name).join("version-2")).unwrap() {
        let entry = entry.unwrap();
        fs::copy(entry.path(), target.path().join(entry.file_name())).unwrap();
    }
    target
}

fn snapshots(dir: &Path) -> Vec<PathBuf> {
    Files::list(dir, dir)
        .unwrap()
        .snapshots
        .into_iter()
        .map(|file| file.path)
        .collect()
}

fn logs(dir: &Path) -> Vec<PathBuf> {
    Files::list(dir, dir)
        .unwrap()
        .logs
        .into_iter()
        .map(|file| file.path)
        .collect()
}

fn corrupt_byte(path: &Path, at: usize) {
    let mut bytes = fs::read(path).unwrap();
    bytes[at] ^= 0x55;
    fs::write(path, bytes).unwrap();
}

/// Returns the length of a log without its preallocated zeros.
fn written_len(path: &Path) -> usize {
    let mut reader = TxnLogReader::open(path, u64::MAX).unwrap();
    while reader.next_txn().unwrap().is_some() {}
    usize::try_from(reader.position()).unwrap()
}

#[test]
fn killed_server_data_matches_live_view() {
    for name in FIXTURES {
        let (sink, summary) = read(&fixture(name)).unwrap();
        assert_matches_live(&sink, name);
        assert_eq!(summary.znodes, sink.znodes.len() as u64);
        assert!(summary.consistent_cut);
        assert_eq!((summary.chroot.as_str(), sink.unreadable.len()), ("/", 0));
    }
}

#[test]
fn older_snapshots_or_logs_alone_give_same_tree() {
    for name in FIXTURES {
        let dir = copy(name);
        for snapshot in snapshots(dir.path()).iter().rev() {
            fs::remove_file(snapshot).unwrap();
            let (sink, _) = read(dir.path()).unwrap();
            assert_matches_live(&sink, name);
        }
    }
}

#[test]
fn znodes_are_delivered_depth_first() {
    for name in FIXTURES {
        let (sink, _) = read(&fixture(name)).unwrap();
        let mut open = vec![String::new()];
        for path in &sink.order {
            let path = path.trim_end_matches('/');
            while !path.is_empty() && open.last().unwrap() != overlay::parent_of(path) {
                open.pop();
                assert!(!open.is_empty(), "{name}: {path} is outside its parent's subtree");
            }
            open.push(path.to_owned());
        }
    }
}

#[test]
fn torn_transaction_is_ignored() {
    let dir = copy("3.8.4");
    let last = logs(dir.path()).pop().unwrap();
    let end = written_len(&last);
    let bytes = fs::read(&last).unwrap();
    let (_, intact) = read(dir.path()).unwrap();
    for cut in [1, 9, 20, 40] {
        fs::write(&last, &bytes[..end - cut]).unwrap();
        let (_, summary) = read(dir.path()).unwrap();
        assert_eq!(
            summary.last_zxid.0,
            intact.last_zxid.0 - 1,
            "{cut} bytes truncated"
        );
    }
}

#[test]
fn corrupt_transaction_is_rejected_with_offset() {
    let dir = copy("3.5.9");
    let last = logs(dir.path()).pop().unwrap();
    corrupt_byte(&last, 16 + 12 + 30);
    match read(dir.path()) {
        Err(CaptureError::Corrupt { path, offset, .. }) => assert_eq!((path, offset), (last, 16)),
        other => panic!("{:?}", other.map(|(_, summary)| summary)),
    }
}

#[test]
fn corrupt_snapshot_is_skipped_if_logs_cover_it() {
    for name in FIXTURES {
        let dir = copy(name);
        let newest = snapshots(dir.path()).pop().unwrap();
        corrupt_byte(&newest, 100);
        let (sink, _) = read(dir.path()).unwrap();
        assert_matches_live(&sink, name);
    }
}

#[test]
fn corrupt_snapshot_is_rejected_if_logs_do_not_cover_it() {
    let dir = copy("3.4.14");
    let newest = snapshots(dir.path()).pop().unwrap();
    corrupt_byte(&newest, 300);
    fs::remove_file(&logs(dir.path())[1]).unwrap();
    for older in &snapshots(dir.path())[1..2] {
        fs::remove_file(older).unwrap();
    }
    match read(dir.path()) {
        Err(CaptureError::Corrupt { path, .. }) => assert_eq!(path, newest),
        other => panic!("{:?}", other.map(|(_, summary)| summary)),
    }
}

#[test]
fn missing_log_is_detected() {
    let dir = copy("3.9.4");
    for snapshot in &snapshots(dir.path())[1..] {
        fs::remove_file(snapshot).unwrap();
    }
    fs::remove_file(&logs(dir.path())[2]).unwrap();
    let error = read(dir.path())
        .map(|(_, summary)| summary)
        .unwrap_err()
        .to_string();
    assert!(error.contains("missing") && error.contains("log.54"), "{error}");
}

#[test]
fn snapshots_without_logs_require_log_dir() {
    let (dir, log_dir) = (copy("3.8.4"), tempfile::tempdir().unwrap());
    for log in logs(dir.path()) {
        fs::rename(&log, log_dir.path().join(log.file_name().unwrap())).unwrap();
    }
    let error = DataDir::open(dir.path(), None, None).unwrap_err().to_string();
    assert!(error.contains("dataLogDir"), "{error}");

    let mut sink = RecordingSink::default();
    DataDir::open(dir.path(), Some(log_dir.path()), None)
        .unwrap()
        .read(&mut sink)
        .unwrap();
    assert_matches_live(&sink, "3.8.4");
}

fn staleness(summary: &CaptureSummary) -> Option<Finding> {
    summary.staleness(Timestamp(0), Timestamp(7_200_000))
}

fn read_error(data_dir: &Path, log_dir: &Path) -> String {
    let read = DataDir::open(data_dir, Some(log_dir), None)
        .and_then(|mut dir| dir.read(&mut RecordingSink::default()));
    read.unwrap_err().to_string()
}

#[test]
fn log_dir_without_logs_is_rejected_with_its_path() {
    let empty = tempfile::tempdir().unwrap();
    let error = read_error(&fixture("3.8.4"), empty.path());
    assert!(
        error.starts_with(&format!("{}: no transaction logs", empty.path().display())),
        "{error}"
    );
}

#[test]
fn missing_newest_logs_are_always_reported() {
    for name in FIXTURES {
        let dir = copy(name);
        assert_eq!(staleness(&read(dir.path()).unwrap().1), None, "{name}");
        fs::remove_file(logs(dir.path()).pop().unwrap()).unwrap();
        let finding = staleness(&read(dir.path()).unwrap().1).unwrap();
        assert_eq!(
            (finding.severity, finding.code.name()),
            (Severity::Blocker, "transaction-log-may-be-missing")
        );
        fs::remove_file(logs(dir.path()).pop().unwrap()).unwrap();
        let error = read_error(dir.path(), dir.path());
        assert!(
            error.contains("the transaction logs end at zxid"),
            "{name}: {error}"
        );
    }
}

#[test]
fn log_dir_older_than_the_logs_in_the_data_dir_is_rejected() {
    let old = copy("3.8.4");
    fs::remove_file(logs(old.path()).pop().unwrap()).unwrap();
    let error = read_error(&fixture("3.8.4"), old.path());
    assert!(
        error.contains("log.6e is newer than every log in this directory"),
        "{error}"
    );
}

#[test]
fn logs_of_another_ensemble_are_rejected() {
    let error = read_error(&fixture("3.9.4"), &fixture("3.8.4"));
    assert!(error.contains("from different ensembles"), "{error}");
}

#[test]
fn symbolic_link_to_a_log_is_followed() {
    let dir = copy("3.8.4");
    let (newest, moved) = (logs(dir.path()).pop().unwrap(), dir.path().join("moved"));
    fs::rename(&newest, &moved).unwrap();
    std::os::unix::fs::symlink(&moved, &newest).unwrap();
    assert_matches_live(&read(dir.path()).unwrap().0, "3.8.4");
    fs::remove_file(moved).unwrap();
    assert!(read_error(dir.path(), dir.path()).contains("log.6e"));
}

#[test]
fn coverage_handles_epoch_changes() {
    let log = Files::list(&fixture("3.8.4"), &fixture("3.8.4").join("version-2"))
        .unwrap()
        .logs
        .remove(0);
    for (snapshot, names, last_logged, expected) in [
        (0, &[0x1_0000_0001][..], 0x1_0000_0009, Coverage::Continued),
        (
            0x2_0000_0000,
            &[0x1_0000_0001],
            0x2_0000_0004,
            Coverage::Continued,
        ),
        (
            0x2_0000_0000,
            &[0x1_0000_0001],
            0x1_0000_0009,
            Coverage::EndsEarly,
        ),
        (
            0x1_0000_0009,
            &[0x1_0000_0001, 0x2_0000_0001],
            0x2_0000_0004,
            Coverage::Continued,
        ),
        (
            0x1_0000_0009,
            &[0x1_0000_0001],
            0x2_0000_0004,
            Coverage::Continued,
        ),
        (
            0x1_0000_0009,
            &[0x1_0000_000a],
            0x1_0000_000b,
            Coverage::Continued,
        ),
        (
            0x1_0000_0009,
            &[0x2_0000_0001],
            0x2_0000_0004,
            Coverage::Uncertain,
        ),
    ] {
        let named = |zxid: &i64| {
            let mut file = log.clone();
            file.zxid = Zxid(*zxid);
            file
        };
        let logs: Vec<DataFile> = names.iter().map(named).collect();
        assert_eq!(
            coverage(Zxid(snapshot), &logs, Zxid(last_logged)),
            expected,
            "{snapshot:x} {names:x?}"
        );
    }
}

#[test]
fn snapshot_file_is_read_with_its_zxid_and_age() {
    for name in FIXTURES {
        let dir = copy(name);
        assert!(!SnapshotFile::is_snapshot(&logs(dir.path())[0]));
        let newest = Files::list(dir.path(), dir.path())
            .unwrap()
            .snapshots
            .pop()
            .unwrap();
        assert!(SnapshotFile::is_snapshot(&newest.path));
        let mut sink = RecordingSink::default();
        let summary = SnapshotFile::new(&newest.path, None).read(&mut sink).unwrap();
        assert!(sink.znodes.contains_key("/brokers/topics"));
        assert!(
            summary.first_zxid == newest.zxid || summary.is_consistency_unknown(),
            "{name}"
        );
        let finding = staleness(&summary).unwrap();
        assert_eq!(
            (finding.severity, finding.code.name()),
            (Severity::Blocker, "snapshot-without-logs")
        );
        assert!(
            finding.problem.contains(&format!("zxid {}", summary.last_zxid)),
            "{finding}"
        );
        assert!(finding.problem.contains("age: 2 h"), "{finding}");
    }
}

#[test]
fn download_is_consistent_only_under_the_servers_file_name() {
    let dir = tempfile::tempdir().unwrap();
    let read_as = |name: &str| {
        let (path, mut sink) = (dir.path().join(name), RecordingSink::default());
        fs::copy(fixture("3.9.6-download").join("download"), &path).unwrap();
        let summary = SnapshotFile::new(&path, None).read(&mut sink).unwrap();
        assert_matches_live(&sink, "3.9.6-download");
        summary
    };
    let last_zxid = read_as("backup").last_zxid;
    for (name, expected) in [
        ("backup", (false, true)),
        ("snapshot.20260131", (false, true)),
        (&format!("snapshot.{:x}", last_zxid.0), (true, false)),
        (&format!("snapshot.{:x}", last_zxid.0 - 1), (false, false)),
    ] {
        let summary = read_as(name);
        assert_eq!(
            (summary.consistent_cut, summary.is_consistency_unknown()),
            expected,
            "{name}"
        );
        assert_eq!(summary.last_zxid, last_zxid, "{name}");
    }
}

#[test]
fn paths_are_relative_to_chroot() {
    let (sink, summary) = read_with_chroot(&fixture("3.8.4"), Some("config/")).unwrap();
    assert_eq!(
        (summary.chroot.as_str(), sink.order[0].as_str()),
        ("/config", "/")
    );
    assert!(sink.znodes.contains_key("/users/näme") && !sink.znodes.contains_key("/brokers"));

    let error = read_with_chroot(&fixture("3.8.4"), Some("/nowhere"))
        .map(|_| ())
        .unwrap_err()
        .to_string();
    assert!(error.contains("/nowhere does not exist"), "{error}");
}

#[test]
fn synthetic_cluster_decodes_without_findings() {
    let dir = tempfile::tempdir().unwrap();
    write_synthetic(dir.path(), 25).unwrap();
    let mut decoder = crate::legacy::Decoder::new();
    let summary = DataDir::open(dir.path(), None, None)
        .unwrap()
        .read(&mut decoder)
        .unwrap();
    let (cluster, findings) = decoder.finish();
    assert_eq!(findings, []);
    let partitions: Vec<usize> = cluster
        .topics
        .values()
        .map(|topic| topic.partitions.len())
        .collect();
    assert_eq!((partitions, summary.consistent_cut), (vec![10, 10, 5], true));
}

#[test]
fn empty_directory_is_rejected() {
    let empty = tempfile::tempdir().unwrap();
    let error = DataDir::open(empty.path(), None, None).unwrap_err().to_string();
    assert!(error.contains("not a ZooKeeper data directory"), "{error}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn arbitrary_files_fail_without_panic(
        snapshot in proptest::collection::vec(any::<u8>(), 0..300),
        log in proptest::collection::vec(any::<u8>(), 0..300),
    ) {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("snapshot.5"), [b"ZKSN\0\0\0\x02".as_slice(), &snapshot].concat()).unwrap();
        fs::write(dir.path().join("log.6"), [b"ZKLG\0\0\0\x02\0\0\0\0\0\0\0\0".as_slice(), &log].concat()).unwrap();
        prop_assert!(read(dir.path()).is_err());
    }

    #[test]
    fn corruption_is_detected_or_harmless(which in 0..FIXTURES.len(), file: usize, at: usize, to: u8) {
        let name = FIXTURES[which];
        let dir = copy(name);
        let files = [snapshots(dir.path()), logs(dir.path())].concat();
        let path = &files[file % files.len()];
        let mut bytes = fs::read(path).unwrap();
        let at = at % bytes.len();
        bytes[at] = to;
        fs::write(path, bytes).unwrap();
        if let Ok((sink, summary)) = read(dir.path()) {
            // Corruption at the end of the last log is indistinguishable from a torn write.
            let (_, intact) = read(&fixture(name)).unwrap();
            prop_assert!(summary.last_zxid < intact.last_zxid || sink.znodes == live(name));
        }
    }
}
