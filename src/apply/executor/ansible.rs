//! `--ansible`: runs the role in `packaging/ansible` once per action. The binary contains a copy of it.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::ensure;
use itertools::Itertools;
use kraft_bridge_files::atomic_file::FileError;
use serde_json::{Value, json};

use super::{CONCURRENCY_MAX, Exchange, Executor, Service, Services, Transport, Verb};
use crate::apply::console::Console;
use crate::apply::files::logs;
use crate::apply::process::Job;

macro_rules! embed {
    ($($name:literal),* $(,)?) => {
        [$(($name, include_str!(concat!("../../../packaging/ansible/", $name)))),*]
    };
}

const PROGRAM: &str = "ansible-playbook";
const PLAYBOOK: &str = "apply.yml";
const FILES: &[(&str, &str)] = &embed![
    "apply.yml",
    "roles/kraft_bridge/defaults/main.yml",
    "roles/kraft_bridge/meta/main.yml",
    "roles/kraft_bridge/tasks/check.yml",
    "roles/kraft_bridge/tasks/main.yml",
    "roles/kraft_bridge/tasks/run.yml",
    "roles/kraft_bridge/tasks/start.yml",
    "roles/kraft_bridge/tasks/stop.yml",
];

/// The path of an inventory.
pub(super) struct Ansible<'a>(pub(super) &'a Path);

impl Services for Ansible<'_> {
    fn control(
        &self,
        executor: &Executor<'_>,
        verb: Verb,
        services: &[Service<'_>],
        _: &mut Console,
    ) -> anyhow::Result<()> {
        let nodes = services.iter().map(variables).collect();
        play(executor, self.0, verb.name(), nodes, services.len())
    }

    fn check(&self, executor: &Executor<'_>, services: &[Service<'_>]) -> anyhow::Result<()> {
        let nodes = services.iter().map(|service| {
            let mut variables = variables(service);
            variables["response"] = json!(service.check_output(executor.plan));
            variables
        });
        play(executor, self.0, "check", nodes.collect(), CONCURRENCY_MAX)
    }
}

impl Transport for Ansible<'_> {
    fn deliver(
        &self,
        executor: &Executor<'_>,
        exchanges: &[Exchange<'_>],
        _: &mut Console,
    ) -> anyhow::Result<()> {
        let nodes = exchanges.iter().map(|exchange| {
            let (node, request, response) = (exchange.node, &exchange.request, &exchange.response);
            json!({"id": node.id, "host": node.host, "request": request, "response": response})
        });
        play(executor, self.0, "run", nodes.collect(), CONCURRENCY_MAX)
    }
}

fn variables(service: &Service<'_>) -> Value {
    let (node, program) = (service.node, service.program);
    json!({
        "id": node.id, "host": node.host, "program": program.to_string(), "release": program.release(),
        "config": service.config, "replaced": service.replaced.iter().map(ToString::to_string).collect_vec(),
    })
}

fn play(
    executor: &Executor<'_>,
    inventory: &Path,
    action: &str,
    nodes: Vec<Value>,
    concurrency: usize,
) -> anyhow::Result<()> {
    let plan = executor.plan;
    let search_path = std::env::var_os("PATH").unwrap_or_default();
    ensure!(
        std::env::split_paths(&search_path).any(|directory| directory.join(PROGRAM).is_file()),
        "{PROGRAM} is not in PATH; install ansible-core 2.14 or later on this host"
    );
    let title = format!(
        "{PROGRAM}: {action} {}",
        nodes.iter().map(|node| &node["id"]).join(" ")
    );
    let forks = nodes.len().min(concurrency).to_string();
    let variables = json!({
        "kraft_bridge_action": action,
        "kraft_bridge_local_binary": std::env::current_exe()?,
        "kraft_bridge_zookeeper_jaas": plan.existing_zookeeper_jaas(),
        "kraft_bridge_nodes": nodes,
    });
    let (directory, variables) = (plan.state().join("ansible"), variables.to_string());
    for (name, content) in FILES.iter().copied().chain([("vars.json", variables.as_str())]) {
        let path = directory.join(name);
        let written =
            fs::create_dir_all(path.parent().unwrap_or(&directory)).and_then(|()| fs::write(&path, content));
        written.map_err(FileError::at(&path, "write"))?;
    }
    let mut command = Command::new(PROGRAM);
    command
        .arg("-i")
        .arg(inventory)
        .args(["--forks", &forks])
        .arg(directory.join(PLAYBOOK));
    command
        .arg("-e")
        .arg(format!("@{}", directory.join("vars.json").display()))
        .stdin(Stdio::null());
    let job = Job {
        title,
        command,
        log: logs(plan).join("ansible.log"),
        output: None,
    };
    executor.supervisor.run([Ok(job)], 1)
}
