//! The scenarios of `tests/harness/containers/host` without TLS: one broker in Compose, or two in Kubernetes.

use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::Context;

use super::{Cluster, Executor, KRAFT_BRIDGE, run};

struct Platform {
    scenario: &'static str,
    target: &'static str,
    stop_one: &'static str,
    stop_all: &'static str,
    start_all: &'static str,
}

const COMPOSE: Platform = Platform {
    scenario: "wurstmeister",
    target: "--compose compose.yaml",
    stop_one: "docker compose stop kafka",
    stop_all: "docker compose stop kafka",
    start_all: "docker compose start kafka",
};
const KUBERNETES: Platform = Platform {
    scenario: "cp-chart",
    target: "--statefulset cp-kafka",
    stop_one: "kubectl scale statefulset cp-kafka --replicas 1 && kubectl wait --for delete --timeout 5m pod cp-kafka-1",
    stop_all: "kubectl scale statefulset cp-kafka --replicas 0 && kubectl wait --for delete --timeout 5m pod cp-kafka-0",
    start_all: "kubectl scale statefulset cp-kafka --replicas 2",
};

/// A running scenario, which is removed when it is dropped.
pub(super) struct Scenario {
    script: Child,
    dir: PathBuf,
    platform: Platform,
}

impl Scenario {
    pub(super) fn start(dir: &Path, executor: Executor) -> anyhow::Result<Scenario> {
        let platform = if executor == Executor::Compose {
            COMPOSE
        } else {
            KUBERNETES
        };
        let mut hold = host(dir, &format!("hold {}", platform.scenario));
        // The script must survive Ctrl-C, to remove the host.
        let mut script = hold
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .process_group(0)
            .spawn()?;
        let ready = script
            .stdout
            .take()
            .and_then(|it| BufReader::new(it).lines().next());
        let scenario = Scenario {
            script,
            dir: dir.to_owned(),
            platform,
        };
        ready.context("the scenario did not start; see the error above")??;
        Ok(scenario)
    }

    fn shell(&self, script: &str) -> anyhow::Result<()> {
        run(host(&self.dir, "run sh -c").arg(script))
    }
}

impl Cluster for Scenario {
    fn arguments(&self) -> anyhow::Result<[String; 2]> {
        let plan = format!("plan {} --method offline --output plan", self.platform.target);
        Ok([plan, String::new()])
    }

    fn kraft_bridge(&self, arguments: &str) -> Command {
        let mut command = host(&self.dir, "restricted");
        command.arg(KRAFT_BRIDGE).args(arguments.split_whitespace());
        command
    }

    fn producer(&self) -> anyhow::Result<Command> {
        Ok(host(&self.dir, "client traffic benchmark send"))
    }

    fn stop_one(&self) -> anyhow::Result<()> {
        self.shell(self.platform.stop_one)
    }

    fn stop_all(&self) -> anyhow::Result<()> {
        self.shell(self.platform.stop_all)
    }

    fn start_all(&self) -> anyhow::Result<()> {
        self.shell(self.platform.start_all)
    }
}

impl Drop for Scenario {
    fn drop(&mut self) {
        // `wait` closes the script's stdin, and `drop` cannot return an error.
        drop(self.script.wait());
    }
}

fn host(dir: &Path, arguments: &str) -> Command {
    let mut command = Command::new(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/harness/containers/host"
    ));
    command.env("HOST_DIR", dir).args(arguments.split(' '));
    command
}
