//! Runs `revert-metadata` against real servers, and interrupts it.

use std::collections::BTreeMap;
use std::fs;
use std::process::{Command, Stdio};
use std::time::Duration;

use kraft_bridge_harness::versions::ZOOKEEPER_NEWEST;
use kraft_bridge_harness::{Product, Zookeeper, ZookeeperOptions, pause};
use kraft_bridge_migration::testing::write_synthetic;
use tempfile::TempDir;

use super::common::{capture, options};
use crate::PROGRAM;

const PARTITIONS: u32 = 1_500;
const REVERT: &str = "revert-metadata --to 3.9 --old-config [0-4].properties --from";
const CHROOT: &str = "/apps/kafka";

/// A directory with the exports of one cluster in two states, `small` and `large`.
struct Host {
    dir: TempDir,
    server: Zookeeper,
}

impl Host {
    fn start(version: &str) -> Host {
        let dir = tempfile::tempdir().unwrap();
        let server = Zookeeper::start(
            Product::Zookeeper,
            version,
            dir.path(),
            &ZookeeperOptions::default(),
        );
        let host = Host {
            server: server.unwrap(),
            dir,
        };
        for id in 0..5 {
            let text = format!(
                "broker.id={id}\nzookeeper.connect={}{CHROOT}\n",
                host.server.address
            );
            fs::write(host.dir.path().join(format!("{id}.properties")), text).unwrap();
        }
        for (name, partitions) in [("small", 20), ("large", PARTITIONS)] {
            write_synthetic(&host.dir.path().join(format!("{name}-source")), partitions).unwrap();
            host.run(&format!("migrate --from {name}-source --output {name}-kraft"), 0);
            host.run(
                &format!("export-metadata --config {name}-kraft/controller.properties --output {name}"),
                0,
            );
        }
        host
    }

    /// Returns a command that runs after the shell statement `setup`.
    fn command(&self, setup: &str, arguments: &str) -> Command {
        let mut command = Command::new("bash");
        command.args(["-c", &format!("{setup}; exec \"$0\" {arguments}"), PROGRAM]);
        command.current_dir(self.dir.path());
        command
    }

    fn run_after(&self, setup: &str, arguments: &str, status: i32) -> String {
        let output = self.command(setup, arguments).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(status), "{arguments}\n{text}");
        text
    }

    fn run(&self, arguments: &str, status: i32) -> String {
        self.run_after("true", arguments, status)
    }

    fn tree(&self) -> BTreeMap<String, Vec<u8>> {
        let znodes = capture(options(&self.server.address))
            .unwrap()
            .0
            .znodes
            .into_iter();
        let in_chroot = znodes.filter(|(path, _)| path.starts_with(CHROOT));
        in_chroot.map(|(path, (data, _))| (path, data)).collect()
    }

    /// Kills a revert of `large` while it holds controller leadership.
    fn kill_revert(&self) {
        let backup = self.dir.path().join("large/zookeeper-backup.capture");
        for delay in [50, 10, 100, 200, 400, 800, 25, 1600] {
            let mut command = self.command("true", &format!("{REVERT} large --apply"));
            let mut child = command.stdout(Stdio::null()).spawn().unwrap();
            while !backup.exists() && child.try_wait().unwrap().is_none() {
                pause(Duration::from_millis(1));
            }
            pause(Duration::from_millis(delay));
            child.kill().unwrap();
            child.wait().unwrap();
            // Requests that the server has already received still take effect.
            pause(Duration::from_millis(500));
            if self.tree().contains_key(&format!("{CHROOT}/controller")) {
                return;
            }
            self.run(&format!("{REVERT} large --undo"), 0);
        }
        panic!("no run was killed while it was writing");
    }
}

fn check_interruptions(version: &str) {
    let host = Host::start(version);
    host.run(&format!("{REVERT} small"), 0);
    assert!(host.tree().is_empty(), "a dry run must not create the chroot");
    host.run(&format!("{REVERT} small --apply"), 0);
    let outdated = host.tree();

    let error = host.run_after("trap '' XFSZ; ulimit -f 0", &format!("{REVERT} large --apply"), 2);
    assert!(error.contains("zookeeper-backup.capture"), "{error}");
    assert!(host.tree() == outdated, "nothing may be written without a backup");

    host.kill_revert();
    host.run(&format!("{REVERT} large --undo"), 0);
    assert!(host.tree() == outdated, "the undo must restore every znode");

    host.kill_revert();
    for _ in 0..2 {
        host.run(&format!("{REVERT} large --apply"), 0);
    }
    let states = host.tree().into_keys().filter(|path| path.ends_with("/state"));
    assert_eq!(states.count(), PARTITIONS as usize);
    host.run(&format!("{REVERT} large --undo"), 0);
    assert!(
        host.tree() == outdated,
        "a repeated run must keep the first backup"
    );

    let export = host.dir.path().join("large/controller-3000.metadata.json");
    let text = fs::read_to_string(&export).unwrap();
    fs::write(
        &export,
        text.replace(r#""clusterId": ""#, r#""clusterId": "other-"#),
    )
    .unwrap();
    assert!(
        host.run(&format!("{REVERT} large --apply"), 1)
            .contains("revert-other-cluster")
    );
    fs::write(&export, text.replace(r#""isLive": false"#, r#""isLive": true"#)).unwrap();
    assert!(
        host.run(&format!("{REVERT} large --apply"), 2)
            .contains("may therefore lack committed records")
    );
    assert!(host.tree() == outdated, "a rejected revert must write nothing");
}

#[test]
fn killed_revert_is_repeated_or_undone_on_newest_zookeeper() {
    check_interruptions(ZOOKEEPER_NEWEST);
}

#[test]
fn killed_revert_is_repeated_or_undone_on_zookeeper_3_4() {
    check_interruptions("3.4.14");
}
