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
    client: &'static str,
    brokers: &'static [&'static str],
    restart: &'static str,
}

const COMPOSE: Platform = Platform {
    scenario: "wurstmeister",
    target: "--compose compose.yaml",
    client: "docker compose exec -T clients",
    brokers: &["kafka:9092"],
    restart: "docker compose stop kafka && docker compose start kafka",
};
const KUBERNETES: Platform = Platform {
    scenario: "cp-chart",
    target: "--statefulset cp-kafka",
    client: "kubectl exec -i clients --",
    brokers: &[
        "cp-kafka-0.cp-kafka-headless:9092",
        "cp-kafka-1.cp-kafka-headless:9092",
    ],
    restart: "kubectl scale statefulset cp-kafka --replicas 0 && \
              kubectl wait --for delete --timeout 5m pod -l app=cp-kafka && \
              kubectl scale statefulset cp-kafka --replicas 2 && kubectl rollout status statefulset cp-kafka",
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
}

impl Cluster for Scenario {
    fn target(&self) -> anyhow::Result<String> {
        Ok(self.platform.target.to_owned())
    }

    fn kraft_bridge(&self, arguments: &str) -> Command {
        let mut command = host(&self.dir, "restricted");
        command.arg(KRAFT_BRIDGE).args(arguments.split(' '));
        command
    }

    fn client(&self) -> (Command, Vec<String>) {
        let brokers = self.platform.brokers.iter().map(ToString::to_string);
        (
            host(&self.dir, &format!("run {} bash", self.platform.client)),
            brokers.collect(),
        )
    }

    fn restart(&self) -> anyhow::Result<()> {
        run(host(&self.dir, "run sh -c").arg(self.platform.restart))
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
