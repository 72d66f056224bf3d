//! On a full file system, partial output is removed and the error names the path.
//!
//! Uses a tmpfs of a few hundred KiB in a private mount namespace. Where namespaces are not allowed (most
//! containers), a file size limit is used instead.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use kraft_bridge_migration::testing::write_synthetic;

use crate::support::{PROGRAM, controller, names};

const PARTITIONS: u32 = 20_000;

/// A directory limited to `kibibytes`, used by one process at a time.
struct Disk {
    directory: PathBuf,
    kibibytes: u32,
}

impl Disk {
    /// Runs kraft-bridge. The last line of stdout lists the files left in the directory.
    fn run(&self, args: &[&Path]) -> Output {
        let limit = if can_mount() {
            format!("mount -t tmpfs -o size={}k tmpfs \"$1\"", self.kibibytes)
        } else {
            format!("trap '' XFSZ; ulimit -f {}", self.kibibytes)
        };
        let script =
            format!("{limit} && dir=$1 && shift && {{ \"$@\"; code=$?; ls -mA \"$dir\"; exit $code; }}");
        let mut command = Command::new(if can_mount() { "unshare" } else { "env" });
        if can_mount() {
            command.args(NAMESPACES);
        }
        command.args(["bash", "-c", &script, "bash"]).arg(&self.directory);
        command.arg(PROGRAM).args(args).output().unwrap()
    }
}

pub(crate) const NAMESPACES: [&str; 3] = ["--user", "--map-root-user", "--mount"];

pub(crate) fn can_mount() -> bool {
    let result = Command::new("unshare")
        .args(NAMESPACES)
        .args(["mount", "-t", "tmpfs", "tmpfs", "/tmp"])
        .output();
    result.is_ok_and(|output| output.status.success())
}

fn assert_nothing_left(output: &Output, path: &str) {
    let error = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(2), "{error}");
    assert!(error.contains(path), "{error}");
    assert_eq!(
        String::from_utf8_lossy(&output.stdout).trim(),
        "",
        "partial output must be removed"
    );
}

#[test]
fn full_disk_leaves_no_partial_output() {
    let dir = tempfile::tempdir().unwrap();
    let source = dir.path().join("zookeeper");
    write_synthetic(&source, PARTITIONS).unwrap();
    let directory = dir.path().join("disk");
    std::fs::create_dir(&directory).unwrap();
    let file = directory.join("cluster.capture");
    // The log directory is on the small disk; the configuration file is not.
    let config = dir.path().join("controller.properties");
    std::fs::rename(controller(&directory, 3000, &[3000]), &config).unwrap();
    for kibibytes in [8, 64, 256] {
        let disk = Disk {
            directory: directory.clone(),
            kibibytes,
        };
        let path = Path::new;
        let capture = [path("capture"), path("--from"), &source, path("--output"), &file];
        assert_nothing_left(&disk.run(&capture), "cluster.capture.partial");
        let accept = [path("--accept"), path("brokers-running")];
        let migrate = [
            path("migrate"),
            path("--from"),
            &source,
            path("--config"),
            &config,
        ];
        assert_nothing_left(
            &disk.run(&[&migrate[..], &accept].concat()),
            "kraft-bridge-partial",
        );
        assert_eq!(names(&directory), [""; 0]);
    }
}
