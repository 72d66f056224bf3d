//! `--ansible`: runs the role in `packaging/ansible` once per action. The binary contains a copy of it.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{bail, ensure};
use itertools::Itertools;
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_terminal::error_message;
use serde_json::{Value, json};

use crate::hook::Hosts;
use crate::process::{CONCURRENCY_MAX, Job};
use crate::{Exchange, PerNode, Service, Site, Verb, files};

macro_rules! embed {
    ($($name:literal),* $(,)?) => {
        [$(($name, include_str!(concat!("../../../packaging/ansible/", $name)))),*]
    };
}

const PROGRAM: &str = "ansible-playbook";
/// The name of a playbook's directory and log in the plan.
const NAME: &str = "ansible";
const PLAYBOOK: &str = "apply.yml";
const FILES: &[(&str, &str)] = &embed![
    "apply.yml",
    "roles/kraft_bridge/defaults/main.yml",
    "roles/kraft_bridge/library/kraft_bridge_file.py",
    "roles/kraft_bridge/meta/main.yml",
    "roles/kraft_bridge/tasks/check.yml",
    "roles/kraft_bridge/tasks/main.yml",
    "roles/kraft_bridge/tasks/run.yml",
    "roles/kraft_bridge/tasks/start.yml",
    "roles/kraft_bridge/tasks/stop.yml",
];

/// Hosts in an inventory.
pub(crate) struct Ansible<'a> {
    pub(crate) hosts: Hosts<'a>,
    pub(crate) inventory: &'a Path,
}

impl Site for Ansible<'_> {
    fn control(&self, verb: Verb, services: &[Service<'_>]) -> anyhow::Result<()> {
        let nodes = services.iter().map(variables).collect();
        play(self, NAME, verb.name(), nodes, services.len())
    }

    fn check(&self, services: &[Service<'_>]) -> anyhow::Result<Vec<Option<String>>> {
        let plan = self.hosts.plan;
        files::recreate(&files::tasks(plan))?;
        let nodes = services.iter().map(|service| {
            let mut variables = variables(service);
            variables["response"] = json!(service.check_output(plan));
            variables
        });
        play(self, NAME, "check", nodes.collect(), CONCURRENCY_MAX)?;
        services.iter().map(|it| it.read_check_output(plan)).collect()
    }

    fn run(&self, exchanges: &[Exchange<'_>]) -> anyhow::Result<PerNode<()>> {
        let nodes = exchanges.iter().map(|exchange| {
            let (node, request, response) = (exchange.node, &exchange.request, &exchange.response);
            json!({"id": node.id, "host": node.host, "request": request, "response": response})
        });
        // The lookups that watch a start run beside other playbooks.
        let is_watch = exchanges
            .iter()
            .any(|it| it.request.starts_with(files::watch(self.hosts.plan)));
        let name = if is_watch { "ansible-watch" } else { NAME };
        let played = play(self, name, "run", nodes.collect(), CONCURRENCY_MAX);
        // A playbook continues on the other hosts after one has failed.
        let result = |exchange: &Exchange<'_>| match &played {
            Err(error) if exchange.read_response().is_err() => bail!(error_message(error)),
            _ => Ok(()),
        };
        Ok(exchanges.iter().map(result).collect())
    }
}

fn variables(service: &Service<'_>) -> Value {
    let (node, program) = (service.node, service.program);
    json!({
        "id": node.id, "host": node.host, "program": program.to_string(), "release": program.release(),
        "config": service.config, "replaced": service.replaced.iter().map(ToString::to_string).collect_vec(),
    })
}

/// Marks every string as Ansible's `!unsafe` does in YAML, so that it is never evaluated as a template.
fn literal(value: Value) -> Value {
    match value {
        Value::String(text) => json!({"__ansible_unsafe": text}),
        Value::Array(items) => items.into_iter().map(literal).collect(),
        Value::Object(fields) => fields.into_iter().map(|(key, it)| (key, literal(it))).collect(),
        other => other,
    }
}

fn play(
    site: &Ansible<'_>,
    name: &str,
    action: &str,
    nodes: Vec<Value>,
    concurrency: usize,
) -> anyhow::Result<()> {
    if nodes.is_empty() {
        return Ok(());
    }
    let plan = site.hosts.plan;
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
    let (directory, variables) = (plan.state().join(name), literal(variables).to_string());
    for (name, content) in FILES.iter().copied().chain([("vars.json", variables.as_str())]) {
        let path = directory.join(name);
        let written =
            fs::create_dir_all(path.parent().unwrap_or(&directory)).and_then(|()| fs::write(&path, content));
        written.map_err(FileError::at(&path, "write"))?;
    }
    let mut command = Command::new(PROGRAM);
    command
        .arg("-i")
        .arg(site.inventory)
        .args(["--forks", &forks])
        .arg(directory.join(PLAYBOOK));
    command
        .arg("-e")
        .arg(format!("@{}", directory.join("vars.json").display()))
        .stdin(Stdio::null());
    let job = Job {
        title,
        command,
        log: files::logs(plan).join(format!("{name}.log")),
        output: None,
    };
    site.hosts.supervisor.run(job)
}
