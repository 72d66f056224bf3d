//! No executor: prints what the operator must do.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use kraft_bridge_network::clock::pause;
use kraft_bridge_plan::{Plan, Program, quoted};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::shell_quoted;
use serde::Serialize;

use crate::hook::Hosts;
use crate::{Capabilities, Exchange, PerNode, Service, Site, Verb};

/// Shows an instruction to the operator, or fails if there is none.
pub type Instruct = Box<dyn Fn(Instruction) -> anyhow::Result<()> + Sync>;

/// An action that the operator must perform.
#[derive(Debug, Serialize)]
pub struct Instruction {
    action: &'static str,
    node: NodeId,
    program: Option<String>,
    config: Option<PathBuf>,
    /// The action as a sentence.
    pub text: String,
}

/// Hosts whose nodes the operator stops and starts.
pub(crate) struct Manual<'a> {
    pub(crate) hosts: Hosts<'a>,
    pub(crate) instruct: Instruct,
}

impl Site for Manual<'_> {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            controls_nodes: false,
            runs_remote_tasks: self.hosts.node_hook.is_some(),
            ..Capabilities::HOSTS
        }
    }

    fn control(&self, verb: Verb, services: &[Service<'_>]) -> anyhow::Result<()> {
        for service in services {
            let (id, host) = (service.node.id, &service.node.host);
            let text = match verb {
                Verb::Stop => format!("stop node {id} on {host} with SIGTERM"),
                Verb::Start => format!(
                    "start node {id} on {host} with {} and {}",
                    software(self.hosts.plan, service.program),
                    service.config.display()
                ),
            };
            (self.instruct)(Instruction {
                action: verb.name(),
                node: id,
                program: Some(service.program.to_string()),
                config: Some(service.config.clone()),
                text,
            })?;
        }
        Ok(())
    }

    fn check(&self, services: &[Service<'_>]) -> anyhow::Result<Vec<Option<String>>> {
        Ok(vec![None; services.len()])
    }

    fn nodes_in_other_networks(&self) -> anyhow::Result<BTreeSet<NodeId>> {
        self.hosts.nodes_in_other_networks()
    }

    fn run(&self, exchanges: &[Exchange<'_>]) -> anyhow::Result<PerNode<()>> {
        let mut delegated = Vec::new();
        let results = self.hosts.run(exchanges, |it| {
            (self.instruct)(task_instruction(it)).map(|()| delegated.push(it.node.id))
        })?;
        // A response that cannot be read yet is still being written.
        while exchanges
            .iter()
            .any(|it| delegated.contains(&it.node.id) && it.read_response().is_err())
        {
            pause(Duration::from_millis(200));
        }
        Ok(results)
    }
}

fn software(plan: &Plan, program: Program) -> String {
    match program {
        Program::KafkaOld => "its old Kafka release".to_owned(),
        Program::KafkaBridge if plan.zookeeper_jaas().exists() => {
            "Kafka 3.9 and the brokers' JAAS file".to_owned()
        }
        Program::KafkaBridge => "Kafka 3.9".to_owned(),
        Program::KafkaNew => format!("Kafka {}", plan.manifest.release),
        Program::KafkaRevert(release) => format!("Kafka {release}"),
        Program::KraftBridge if plan.zookeeper_jaas().exists() => {
            format!(
                "`kraft-bridge serve --zookeeper-jaas {}`",
                quoted(&plan.zookeeper_jaas())
            )
        }
        Program::KraftBridge => "`kraft-bridge serve`".to_owned(),
    }
}

fn task_instruction(exchange: &Exchange<'_>) -> Instruction {
    let (request, response) = (quoted(&exchange.request), quoted(&exchange.response));
    let (id, host) = (exchange.node.id, shell_quoted(&exchange.node.host));
    Instruction {
        action: "run-task",
        node: id,
        program: None,
        config: None,
        text: format!(
            "run the task of node {id} on {host} as Kafka's user or root, for example: `ssh {host} sudo \
                 kraft-bridge run-task < {request} > {response}`"
        ),
    }
}
