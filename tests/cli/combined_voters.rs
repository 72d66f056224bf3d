//! Combined nodes with dynamic voters: `migrate` runs on one host, and its output is copied to the others.

use std::fs;
use std::path::{Path, PathBuf};

use assert_cmd::assert::Assert;
use kraft_bridge_protocol::control::ControlRecord;
use kraft_bridge_raft::storage::batch_reader::{Entry, ReadError};
use kraft_bridge_raft::storage::log_dir::LogDir;
use tempfile::TempDir;

use crate::support::{capture, kraft_bridge, tree};

const OWN_ID: &str = "directory.id=Yk3vWq1xTLa0hM6tPz8sCg\n";

/// Node 2 of a quorum of two, whose real log directory is `data`.
struct Hosts {
    root: TempDir,
    source: PathBuf,
}

impl Hosts {
    fn new(directory_id: &str) -> Hosts {
        let root = tempfile::tempdir().unwrap();
        let source = capture(root.path(), &[]);
        fs::create_dir(root.path().join("data")).unwrap();
        let identity = format!("version=0\nbroker.id=2\ncluster.id=my-cluster\n{directory_id}");
        fs::write(root.path().join("data/meta.properties"), identity).unwrap();
        Hosts { root, source }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    fn config(&self, node: u8, log_dir: &str) -> String {
        let file = format!("{log_dir}.properties");
        let text = format!(
            "process.roles=broker,controller\nnode.id={node}\ncontroller.listener.names=CONTROLLER\nlog.dirs={log_dir}\n\
             listeners=PLAINTEXT://h{node}:9092,CONTROLLER://h{node}:9093\ncontroller.quorum.bootstrap.servers=h1:9093,h2:9093\n"
        );
        fs::write(self.path(&file), text).unwrap();
        file
    }

    fn run(&self, arguments: &[&str]) -> Assert {
        let mut command = kraft_bridge();
        command.current_dir(self.root.path()).args(arguments);
        command.arg("--from").arg(&self.source).assert()
    }

    fn migrate(&self, log_dir: &str) {
        let configs = [self.config(1, "staging-1"), self.config(2, log_dir)];
        self.run(&["migrate", "--config", &configs[0], "--config", &configs[1]])
            .success();
    }

    fn migrate_elsewhere_and_copy(&self) {
        self.migrate("staging-2");
        for name in ["__cluster_metadata-0", "bootstrap.checkpoint"] {
            fs::rename(self.path("staging-2").join(name), self.path("data").join(name)).unwrap();
        }
    }

    fn prepare(&self) -> Assert {
        self.run(&["prepare-broker", "--apply", "--config", &self.config(2, "data")])
    }

    fn assert_is_voter(&self) {
        let identity = LogDir::open(&self.path("data")).unwrap().identity.unwrap();
        for log in ["data", "staging-1"] {
            assert_eq!(
                identity.directory_id,
                Some(second_voter(&self.path(log))),
                "{log}"
            );
        }
        self.run(&["verify", "--target", "data"]).success();
    }
}

fn second_voter(log_dir: &Path) -> kraft_bridge_protocol::Uuid {
    let mut id = None;
    let read = LogDir::open(log_dir).unwrap().for_each::<ReadError>(|_, entry| {
        if let Entry::Control(ControlRecord::Voters(record)) = entry {
            id = Some(record.voters[1].voter_directory_id);
        }
        Ok(())
    });
    read.unwrap();
    id.unwrap()
}

fn printed(assert: &Assert) -> String {
    let output = assert.get_output();
    String::from_utf8([&output.stdout[..], &output.stderr].concat()).unwrap()
}

#[test]
fn directory_id_matches_voter_when_migrate_runs_first() {
    for directory_id in ["", OWN_ID] {
        let hosts = Hosts::new(directory_id);
        hosts.migrate_elsewhere_and_copy();
        assert!(!printed(&hosts.prepare().success()).contains("[voter-not-checked]"));
        hosts.assert_is_voter();
    }
}

#[test]
fn directory_id_matches_voter_when_prepare_runs_first() {
    for directory_id in ["", OWN_ID] {
        let hosts = Hosts::new(directory_id);
        assert!(printed(&hosts.prepare().success()).contains("[voter-not-checked]"));
        hosts.migrate_elsewhere_and_copy();
        hosts.assert_is_voter();
    }
}

#[test]
fn directory_id_matches_voter_when_migrating_in_place() {
    let hosts = Hosts::new(OWN_ID);
    hosts.migrate("data");
    hosts.prepare().success();
    hosts.assert_is_voter();
}

#[test]
fn other_directory_id_fails_prepare_broker_and_verify() {
    let hosts = Hosts::new("");
    hosts.migrate_elsewhere_and_copy();
    let identity = format!("version=1\nnode.id=2\ncluster.id=my-cluster\n{OWN_ID}");
    fs::write(hosts.path("data/meta.properties"), identity).unwrap();
    let before = tree(&hosts.path("data"));
    let listed = format!(
        "lists voter 2 with directory.id={}",
        second_voter(&hosts.path("data"))
    );

    for assert in [
        hosts.prepare().code(1),
        hosts.run(&["verify", "--target", "data"]).code(2),
    ] {
        assert!(printed(&assert).contains(&listed), "{}", printed(&assert));
    }
    assert_eq!(tree(&hosts.path("data")), before);
}
