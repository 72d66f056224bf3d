//! No executor: prints what the operator must do.

use std::time::Duration;

use kraft_bridge_network::clock::pause;
use kraft_bridge_plan::{Plan, Program, quoted};

use super::{Exchange, Executor, Service, Services, Transport, Verb, local};
use crate::apply::console::{Console, Event};
use crate::apply::tasks::read_response;

/// The operator.
pub(super) struct Manual;

impl Services for Manual {
    fn control(
        &self,
        executor: &Executor<'_>,
        verb: Verb,
        services: &[Service<'_>],
        console: &mut Console,
    ) -> anyhow::Result<()> {
        for service in services {
            let (id, host) = (service.node.id, &service.node.host);
            let text = match verb {
                Verb::Stop => format!("stop node {id} on {host} with SIGTERM"),
                Verb::Start => format!(
                    "start node {id} on {host} with {} and {}",
                    software(executor.plan, service.program),
                    service.config.display()
                ),
            };
            anyhow::ensure!(
                console.out.print_line(&Event::Instruction {
                    action: verb.name(),
                    node: id,
                    program: Some(service.program.to_string()),
                    config: Some(service.config.clone()),
                    text,
                })?,
                "stdout is closed"
            );
        }
        Ok(())
    }

    fn check(&self, _: &Executor<'_>, _: &[Service<'_>]) -> anyhow::Result<()> {
        Ok(())
    }
}

impl Transport for Manual {
    fn deliver(
        &self,
        executor: &Executor<'_>,
        exchanges: &[Exchange<'_>],
        console: &mut Console,
    ) -> anyhow::Result<()> {
        let local_nodes = local::nodes(executor.plan)?;
        let is_local = |exchange: &&Exchange<'_>| local_nodes.contains(&exchange.node.id);
        let (here, elsewhere): (Vec<_>, Vec<_>) = exchanges.iter().partition(is_local);
        local::run(executor, here)?;
        delegate(&elsewhere, console)
    }
}

fn software(plan: &Plan, program: Program) -> String {
    match program {
        Program::KafkaOld => "its old Kafka release".to_owned(),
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

/// Prints the command for each node, and waits until all responses are complete.
fn delegate(exchanges: &[&Exchange<'_>], console: &mut Console) -> anyhow::Result<()> {
    for exchange in exchanges {
        let (request, response) = (quoted(&exchange.request), quoted(&exchange.response));
        let (id, host) = (exchange.node.id, &exchange.node.host);
        anyhow::ensure!(console.out.print_line(&Event::Instruction {
            action: "run-task",
            node: id,
            program: None,
            config: None,
            text: format!(
                "run the task of node {id} on {host} as Kafka's user or root, for example: `ssh {host} sudo \
                 kraft-bridge run-task < {request} > {response}`"
            ),
        })?, "stdout is closed");
    }
    // A response that cannot be read yet is still being written.
    while exchanges.iter().any(|exchange| read_response(exchange).is_err()) {
        pause(Duration::from_millis(200));
    }
    Ok(())
}
