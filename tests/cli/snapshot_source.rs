//! Tests a snapshot from ZooKeeper's AdminServer as the source.

use std::fs;
use std::path::Path;

use crate::support::kraft_bridge;

const DOWNLOAD: &[u8] = include_bytes!("../../fixtures/zookeeper/3.9.6-download/download");

/// Runs a command in `dir`. Returns the exit code, and stdout followed by stderr.
fn run(dir: &Path, arguments: &str) -> (Option<i32>, String) {
    let mut command = kraft_bridge();
    let output = command
        .current_dir(dir)
        .args(arguments.split(' '))
        .output()
        .unwrap();
    let text = [output.stdout, output.stderr].concat();
    (output.status.code(), String::from_utf8(text).unwrap())
}

/// Returns a directory that has the download at `path`.
fn with_download(path: &str) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join(path);
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, DOWNLOAD).unwrap();
    dir
}

#[test]
fn download_is_migrated_only_if_accepted() {
    let dir = with_download("backup/zk.bin");
    for (source, output) in [("backup/zk.bin", "one"), ("backup", "two")] {
        // The fixture has a registered broker and a corrupt topic.
        let migrate = format!(
            "migrate --from {source} --output {output} --accept brokers-running --accept \
             undecodable@/brokers/topics/topic-9"
        );
        let (code, text) = run(dir.path(), &migrate);
        assert!(
            code == Some(1) && text.contains("error[snapshot-without-logs]"),
            "{text}"
        );
        assert!(
            text.contains("up to zxid 0x75, and not known to be consistent"),
            "{text}"
        );
        assert!(!dir.path().join(output).exists());

        let (code, text) = run(dir.path(), &format!("{migrate} --accept snapshot-without-logs"));
        assert!(
            code == Some(0) && text.contains("warning[snapshot-without-logs]"),
            "{text}"
        );
    }
}

#[test]
fn servers_directory_with_one_snapshot_still_requires_its_logs() {
    let dir = with_download("data/version-2/snapshot.1");
    for source in ["data", "data/version-2"] {
        let (code, text) = run(dir.path(), &format!("preflight --from {source}"));
        assert!(code == Some(2) && text.contains("--zookeeper-log-dir"), "{text}");
    }
}
