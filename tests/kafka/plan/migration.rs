//! Runs the commands of a migration on a [`HookedCluster`], and checks its result.

use std::path::Path;
use std::process::Stdio;

use kraft_bridge_harness::hooked::config::{KEY_PASSWORD, STORE_PASSWORD};
use kraft_bridge_harness::versions::KAFKA_NEWEST;
use kraft_bridge_harness::{HookedCluster, HookedOptions, Load, Tool, Tools, free_port, hooked, timed};

use crate::{PROGRAM, fresh_dir};

/// `apply` without `--yes`. Its gates expire early, so that a stuck migration fails the test.
pub(crate) const APPLY: &str = "apply plan --hook ./hook --timeout 4m";

/// A cluster and the ids of its future controllers.
pub(crate) struct Migration {
    pub(crate) cluster: HookedCluster,
    pub(crate) controllers: Vec<i32>,
}

impl Migration {
    /// Starts the old cluster in the directory `name`.
    pub(crate) fn start(name: &str, options: HookedOptions, controllers: &[i32]) -> Migration {
        Migration {
            cluster: HookedCluster::start(&fresh_dir(name), Path::new(PROGRAM), options).unwrap(),
            controllers: controllers.to_vec(),
        }
    }

    /// Runs kraft-bridge with an empty stdin and returns its stdout and stderr. It must exit with `status`, and
    /// print no secret.
    pub(crate) fn run(&self, arguments: &str, status: i32) -> String {
        let (actual, text) = self.try_run(arguments);
        assert_eq!(actual, Some(status), "kraft-bridge {arguments}");
        text
    }

    /// Like [`Migration::run`], but also returns the exit status, which may be any.
    pub(crate) fn try_run(&self, arguments: &str) -> (Option<i32>, String) {
        let mut command = self.cluster.command(arguments);
        let (output, elapsed) = timed(|| command.stdin(Stdio::null()).output().unwrap());
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        println!(
            "$ kraft-bridge {arguments}\n{text}({}, {elapsed:.1?})\n",
            output.status
        );
        for secret in [STORE_PASSWORD, KEY_PASSWORD, "broker-password", "made-up-secret"] {
            assert!(!text.contains(secret), "the output contains {secret}");
        }
        (output.status.code(), text)
    }

    /// Runs a tool of the newest release as a super user, and returns its output.
    pub(crate) fn admin(&self, tool: Tool, arguments: &str) -> String {
        let call = self.cluster.clients.admin(tool, arguments);
        Tools::new(KAFKA_NEWEST).unwrap().run(&[call]).unwrap().concat()
    }

    /// Writes an executable file to the cluster's directory.
    pub(crate) fn write_script(&self, name: &str, text: &str) {
        hooked::write_script(&self.cluster.dir.join(name), text).unwrap();
    }

    /// Writes the plan, with additional `options`.
    pub(crate) fn plan(&self, method: &str, options: &str) -> String {
        let arguments = self.cluster.plan_arguments(method, &self.controllers).unwrap();
        // The controllers take consecutive ports, so each cluster gets a loopback address of its own.
        let [high, low] = free_port().unwrap().to_be_bytes();
        self.run(
            &format!("{arguments} --metrics 127.1.{high}.{low}:9404 {options}"),
            0,
        )
    }

    /// Rehearses the plan, which must not stop or start a node.
    pub(crate) fn rehearse(&self) {
        let before = self.history();
        self.run(&self.cluster.rehearse_arguments().unwrap(), 0);
        assert_eq!(self.history(), before);
    }

    /// Runs `apply` with additional `options` up to the last point of rollback.
    pub(crate) fn reach_confirmation(&self, options: &str) {
        let output = self.run(&format!("{APPLY} {options}"), 1);
        assert!(output.contains("paused at the last point of rollback"));
    }

    /// Runs the migration to its end.
    pub(crate) fn apply(&self) -> String {
        self.run(&format!("{APPLY} --yes"), 0)
    }

    /// Returns each start and stop of a node so far.
    pub(crate) fn history(&self) -> Vec<String> {
        self.cluster.hook.history().unwrap()
    }

    /// Returns the programs and files that a node was started with, such as `kafka-new server.properties`.
    pub(crate) fn starts_of(&self, id: i32) -> Vec<String> {
        let prefix = format!("start {id} ");
        let start = |line: &String| line.strip_prefix(&prefix).map(str::to_owned);
        self.history().iter().filter_map(start).collect()
    }

    /// Asserts that each of the nodes runs `program`, or is stopped if that is `None`.
    pub(crate) fn assert_running(&self, nodes: &[i32], program: Option<&str>) {
        for &id in nodes {
            let running = self.cluster.hook.program(id).unwrap();
            assert_eq!(running.as_deref(), program, "node {id}");
        }
    }

    /// Asserts that every node runs the newest Apache Kafka, and that the cluster is otherwise unchanged. Returns
    /// the features and the quorum as Kafka's tools describe them.
    pub(crate) fn assert_complete(&self) -> String {
        self.run("verify plan", 0);
        self.assert_finalized()
    }

    /// Like [`Migration::assert_complete`], for metadata that has changed since the finalization.
    pub(crate) fn assert_finalized(&self) -> String {
        self.assert_running(&self.cluster.broker_ids(), Some("kafka-new"));
        self.assert_running(&self.controllers, Some("kafka-new"));
        self.run("status plan --wait in-sync --timeout 1m", 0);
        let status = self.run("status plan", 0);
        assert!(status.contains("finalized"), "{status}");

        self.cluster.clients.check_unchanged().unwrap();
        let described = self.cluster.clients.check_upgraded().unwrap();
        let voters = described.lines().find(|line| line.starts_with("CurrentVoters"));
        for id in &self.controllers {
            assert!(voters.unwrap().contains(&format!("\"id\": {id},")), "{described}");
        }

        let before = self.history();
        self.apply();
        assert_eq!(self.history(), before, "a second run must change nothing");
        described
    }
}

/// Asserts that the producer is still served, and that no acknowledged record was lost.
pub(crate) fn assert_no_loss(mut load: Load) {
    load.wait_for_acknowledgement().unwrap();
    let result = load.finish().unwrap();
    let (records, pause) = (result.acknowledged.len(), result.longest_pause);
    println!("{records} records were acknowledged; the longest pause was {pause:?}");
    result.assert_no_loss();
}
