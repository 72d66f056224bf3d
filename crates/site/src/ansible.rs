//! `apply --ansible` for a plan from `--broker-config`: the inventory declares each program's unit or commands.
//!
//! The role in `packaging/ansible` only evaluates those variables, on this host. Node tasks do the work.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_files::atomic_file::parent;
use kraft_bridge_node::host::{Content, Declaration, Declared, DeclaredAction};
use kraft_bridge_plan::{Node, Program};
use kraft_bridge_protocol::NodeId;
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::json;

use crate::files::{self, read};
use crate::hook::Hosts;
use crate::process::{Job, concurrently, on_threads, require_all};
use crate::remote::Remote;
use crate::{Exchange, PerNode, Service, Site, Verb};

macro_rules! embed {
    ($($name:literal),* $(,)?) => {
        [$(($name, include_str!(concat!("../../../packaging/ansible/", $name)))),*]
    };
}

const FILES: [(&str, &str); 3] = embed![
    "variables.yml",
    "roles/kraft_bridge/defaults/main.yml",
    "roles/kraft_bridge/tasks/main.yml"
];

/// The number of checks at a time. They can all be for one host, whose sshd allows ten sessions on a connection.
const SESSIONS_MAX: usize = 8;

/// The hosts that match each program of each node, by the node's id and host. A playbook takes seconds.
static EVALUATED: Mutex<BTreeMap<(NodeId, String, Program), Vec<Match>>> = Mutex::new(BTreeMap::new());

/// Hosts in an inventory.
pub(crate) struct Ansible<'a> {
    pub(crate) hosts: Hosts<'a>,
    pub(crate) inventory: &'a Path,
}

/// A host of the inventory that has a node's id or address, and its variables for one program.
#[derive(Clone, Deserialize)]
struct Match {
    /// The position of the program in the playbook's input.
    index: usize,
    host: String,
    has_id: bool,
    #[serde(flatten)]
    declaration: Declaration,
}

impl Site for Ansible<'_> {
    fn control(&self, verb: Verb, services: &[Service<'_>]) -> anyhow::Result<()> {
        require_all(on_threads(usize::MAX, services, |service| {
            let replaced = service
                .replaced
                .iter()
                .map(|it| self.find(service.node, *it))
                .map_ok(|(_, it)| it.unit);
            let action = match verb {
                Verb::Stop => DeclaredAction::Stop,
                Verb::Start => DeclaredAction::Start(replaced.try_collect()?),
            };
            service.log(self.hosts.plan, verb)?;
            self.perform(action, service).map(drop)
        }))
    }

    fn check(&self, services: &[Service<'_>]) -> anyhow::Result<Vec<Option<String>>> {
        let found: Vec<_> = services
            .iter()
            .map(|it| self.find(it.node, it.program))
            .try_collect()?;
        for [(one, (remote, first)), (other, (other_remote, second))] in
            services.iter().zip(&found).array_combinations()
        {
            let shares_unit = !first.unit.is_empty() && first.unit == second.unit;
            ensure!(
                remote != other_remote
                    || !(shares_unit || (one.node != other.node && first.config_path == second.config_path)),
                "{} of node {} and {} of node {} share a unit or a file on {}; give each program its own unit, and use \
                 kraft_bridge_node.id in kraft_bridge_units and kraft_bridge_config_paths",
                one.program,
                one.node.id,
                other.program,
                other.node.id,
                remote.name
            );
        }
        let mut outputs = Vec::new();
        let results = on_threads(SESSIONS_MAX, services, |service| {
            self.perform(DeclaredAction::Check, service)
        });
        require_all(
            results
                .into_iter()
                .map_ok(|output| outputs.push(output))
                .collect(),
        )
        .map(|()| outputs)
    }

    fn run(&self, exchanges: &[Exchange<'_>]) -> anyhow::Result<PerNode<()>> {
        Ok(concurrently(exchanges, |it| {
            self.find(it.node, Program::KafkaNew)?.0.deliver(&self.hosts, it)
        }))
    }
}

impl Ansible<'_> {
    fn perform(&self, action: DeclaredAction, service: &Service<'_>) -> anyhow::Result<Option<String>> {
        let (node, program) = (service.node, service.program);
        let (remote, declaration) = self.find(node, program)?;
        let release = program.release().map(|it| it.to_string()).unwrap_or_default();
        let variables = [
            ("HOST", node.host.to_string()),
            ("PROGRAM", program.to_string()),
            ("RELEASE", release),
        ];
        let jaas = self
            .hosts
            .plan
            .existing_zookeeper_jaas()
            .filter(|_| node.broker.is_none() && program != Program::KafkaNew);
        let is_start = matches!(action, DeclaredAction::Start(_));
        let task = Declared {
            action,
            declaration: declaration.into(),
            variables: variables
                .map(|(name, value)| (format!("KRAFT_BRIDGE_{name}"), value))
                .into(),
            config: Content(if is_start {
                read(&service.config)?
            } else {
                Vec::new()
            }),
            jaas: jaas.map(|file| read(&file).map(Content)).transpose()?,
        };
        let result = remote.run(task, self.hosts.supervisor.timeout);
        result.with_context(|| format!("{program} of node {} on {}", node.id, remote.name))
    }

    /// Returns the host that lists a node's id, or else the one with its address.
    fn find(&self, node: &Node, program: Program) -> anyhow::Result<(Remote, Declaration)> {
        let (key, mut evaluated) = (
            |node: &Node, program| (node.id, node.host.to_string(), program),
            EVALUATED.lock(),
        );
        if !evaluated.contains_key(&key(node, program)) {
            let manifest = &self.hosts.plan.manifest;
            let programs = |it| {
                manifest
                    .programs(it)
                    .into_iter()
                    .map(|(own, _)| own)
                    .chain([program])
                    .sorted()
                    .dedup()
            };
            let all = Vec::from_iter(
                manifest
                    .nodes
                    .iter()
                    .chain([node])
                    .flat_map(|it| programs(it).map(move |own| (it, own))),
            );
            let matches = self
                .evaluate(&all)
                .context("cannot read the inventory with ansible-core 2.14 or later")?;
            for (index, (node, program)) in all.into_iter().enumerate() {
                evaluated.insert(
                    key(node, program),
                    matches.iter().filter(|it| it.index == index).cloned().collect(),
                );
            }
        }
        let best = evaluated[&key(node, program)]
            .iter()
            .max_set_by_key(|it| it.has_id);
        let names = if best.is_empty() {
            "no host".to_owned()
        } else {
            best.iter().map(|it| &it.host).join(" and ")
        };
        let only = best.into_iter().exactly_one().ok().with_context(|| {
            format!(
                "node {0} ({1}) matches {names} in the inventory; add {0} to kraft_bridge_node_ids of exactly one host",
                node.id, node.host
            )
        })?;
        Ok((
            Remote {
                name: only.host.clone(),
                inventory: Some(self.inventory.to_owned()),
            },
            only.declaration.clone(),
        ))
    }

    /// Runs the role. Its input has no text that Ansible could evaluate, because hosts are validated.
    fn evaluate(&self, programs: &[(&Node, Program)]) -> anyhow::Result<Vec<Match>> {
        let nodes = programs.iter().map(|(node, program)| {
            json!({"id": node.id, "host": node.host, "program": program.to_string(), "release": program.release()})
        });
        let (directory, input) = (
            tempfile::tempdir()?,
            json!({"kraft_bridge_nodes": nodes.collect_vec()}).to_string(),
        );
        let path = |name| directory.path().join(name);
        for (name, content) in FILES.into_iter().chain([("input.json", input.as_str())]) {
            fs::create_dir_all(parent(&path(name))).and_then(|()| fs::write(path(name), content))?;
        }
        let mut command = Command::new("ansible-playbook");
        command
            .arg("-i")
            .arg(self.inventory)
            .arg(path("variables.yml"))
            .stdin(Stdio::null());
        let (title, log) = (
            "ansible-playbook".to_owned(),
            files::logs(self.hosts.plan).join("ansible.log"),
        );
        self.hosts.supervisor.run(Job {
            title,
            command,
            log,
            output: None,
        })?;
        let output = files::read_optional(&path("output.json"))?.context("it has no hosts")?;
        Ok(serde_json::from_slice(&output)?)
    }
}
