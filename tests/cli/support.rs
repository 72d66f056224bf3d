//! Shared helpers for the command-line tests.

use std::collections::BTreeMap;
use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{self, Stdio};

use assert_cmd::Command;
use kraft_bridge_migration::capture::file::SecretsMode;
use kraft_bridge_migration::capture::{CaptureFileWriter, CaptureSummary};
use kraft_bridge_migration::znode::{Stat, Znode, ZnodeSink};

/// Path of the binary, for tests that manage the process themselves.
pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_kraft-bridge");

/// Returns a command that runs the binary.
pub(crate) fn kraft_bridge() -> Command {
    Command::cargo_bin("kraft-bridge").unwrap()
}

/// Runs a command with its stdout pipe closed, as with `| head`.
pub(crate) fn run_with_closed_stdout(command: &mut process::Command) -> process::Output {
    let piped = command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = piped.spawn().unwrap();
    drop(child.stdout.take());
    child.wait_with_output().unwrap()
}

/// Returns a real ZooKeeper data directory with a small Kafka cluster and one corrupt topic.
pub(crate) fn data_directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/zookeeper/3.9.4")
}

/// Writes a capture with a cluster id and these znodes.
pub(crate) fn capture(dir: &Path, znodes: &[(&str, &str)]) -> PathBuf {
    let file = dir.join("cluster.capture");
    let mut writer = CaptureFileWriter::create(&file, SecretsMode::Included).unwrap();
    let id = ("/cluster/id", r#"{"version":"1","id":"my-cluster"}"#);
    for (path, data) in std::iter::once(&id).chain(znodes) {
        let (data, stat) = (data.as_bytes(), Stat::default());
        writer.znode(&Znode { path, data, stat }).unwrap();
    }
    let summary = CaptureSummary {
        source: "made up".to_owned(),
        chroot: "/".to_owned(),
        consistent_cut: true,
        ..CaptureSummary::default()
    };
    writer.finish(&summary).unwrap();
    file
}

/// Writes an encrypted capture of [`data_directory`]. Returns its path and the passphrase file.
pub(crate) fn encrypted_capture(dir: &Path) -> (PathBuf, PathBuf) {
    let (capture, passphrase) = (dir.join("cluster.capture"), dir.join("passphrase"));
    fs::write(&passphrase, "correct horse\n").unwrap();
    kraft_bridge()
        .args(["capture", "--from"])
        .arg(data_directory())
        .arg("--output")
        .arg(&capture)
        .arg("--encrypt-with")
        .arg(&passphrase)
        .assert()
        .success();
    (capture, passphrase)
}

/// Writes the configuration file of a controller in a static quorum.
pub(crate) fn controller(dir: &Path, node: u16, voters: &[u16]) -> PathBuf {
    let voters: Vec<String> = voters
        .iter()
        .map(|voter| format!("{voter}@localhost:{voter}"))
        .collect();
    let quorum = format!("controller.quorum.voters={}", voters.join(","));
    controller_with(dir, node, &quorum)
}

/// Writes a controller's configuration file with additional lines.
pub(crate) fn controller_with(dir: &Path, node: u16, lines: &str) -> PathBuf {
    let file = dir.join(format!("{node}.properties"));
    let text = format!(
        "process.roles=controller\nnode.id={node}\ncontroller.listener.names=CONTROLLER\n\
         listeners=CONTROLLER://localhost:{node}\nlog.dirs={}\n\
         authorizer.class.name=\n{lines}\n",
        dir.join(node.to_string()).display()
    );
    fs::write(&file, text).unwrap();
    file
}

/// Sends an HTTP GET. Returns the raw response, or `None` if the connection fails.
pub(crate) fn get(address: SocketAddr, path: &str) -> Option<String> {
    let mut stream = TcpStream::connect(address).ok()?;
    let request = format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    Some(response)
}

/// Reads every file under `dir`, keyed by relative path.
pub(crate) fn tree(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    let mut pending = vec![dir.to_owned()];
    while let Some(next) = pending.pop() {
        let Ok(entries) = fs::read_dir(&next) else {
            continue;
        };
        for entry in entries {
            let path = entry.unwrap().path();
            if path.is_dir() {
                pending.push(path);
            } else {
                let relative = path.strip_prefix(dir).unwrap().to_owned();
                files.insert(relative, fs::read(&path).unwrap());
            }
        }
    }
    files
}

/// Returns the sorted names of a directory's entries.
pub(crate) fn names(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).unwrap();
    let mut names: Vec<String> = entries
        .map(|entry| entry.unwrap().file_name().to_string_lossy().into_owned())
        .collect();
    names.sort();
    names
}

/// Asserts that a file has mode 0600, or that a directory has mode 0700 and everything in it is private and
/// has the same owner.
pub(crate) fn assert_private(path: &Path) {
    let metadata = fs::metadata(path).unwrap();
    let expected = if metadata.is_dir() { 0o700 } else { 0o600 };
    assert_eq!(metadata.mode() & 0o777, expected, "{}", path.display());
    if metadata.is_dir() {
        for entry in fs::read_dir(path).unwrap().map(Result::unwrap) {
            assert_eq!(entry.metadata().unwrap().uid(), metadata.uid(), "{entry:?}");
            assert_private(&entry.path());
        }
    }
}
