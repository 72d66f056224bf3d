//! Starts a probe in the place of each controller, and connects to it from every host.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::CONTROL_PLANE_LISTENER_NAME;
use kraft_bridge_node::task::probe::Target;
use kraft_bridge_node::task::{Checked, Connect, StartProbe, StopProbe};
use kraft_bridge_observe::cluster::once::zookeeper_servers;
use kraft_bridge_plan::{Method, Node, Plan};
use kraft_bridge_site::local_hosts;

use super::judge::{Attempts, Candidate, Tasks};
use crate::Context;

/// Adds the way in which each node's tasks run to the results of its first task.
pub(super) fn candidates<'a>(
    context: &Context<'_>,
    checked: &[(&'a Node, Checked)],
) -> anyhow::Result<Vec<Candidate<'a>>> {
    let elsewhere = context.site.nodes_in_other_networks()?;
    let local = (!context.site.capabilities().runs_remote_tasks).then(|| local_hosts(context.plan));
    let candidate = |&(node, ref checked): &(&'a Node, Checked)| Candidate {
        node,
        tasks: match &local {
            _ if elsewhere.contains(&node.id) => Tasks::OtherNetwork,
            Some(hosts) if !hosts.contains(&*node.host) => Tasks::Manual,
            _ => Tasks::Automatic,
        },
        listener: checked.listener.clone(),
    };
    Ok(checked.iter().map(candidate).collect())
}

/// Connects from the hosts of `nodes`, and from this one, to a probe of each controller among them.
pub(super) fn try_connections(context: &mut Context<'_>, nodes: &[&Node]) -> anyhow::Result<Attempts> {
    let (plan, servers) = (context.plan, servers_of_controllers(context.plan)?);
    let controllers = nodes
        .iter()
        .copied()
        .filter(|node| node.controller.is_some())
        .collect_vec();
    let probes = controllers
        .iter()
        .map(|node| Target::probe(plan, node))
        .collect_vec();
    let targets = |node: &Node| match node.controller {
        Some(_) => Connect([&probes[..], &servers].concat()),
        None => Connect(probes.clone()),
    };
    let results = context
        .send(&controllers, |_| StartProbe)
        .and_then(|_| context.send(nodes, targets));
    // The probes must end even if a task has failed.
    let (mut failures, mut unreached) = (BTreeMap::<_, Vec<_>>::new(), Vec::new());
    for (node, probe) in controllers.into_iter().zip(probes) {
        if let Err(error) = probe.stop() {
            failures.insert((probe, error.to_string()), vec!["this host".to_owned()]);
            unreached.push(node);
        }
    }
    let stopped = context.send(&unreached, |_| StopProbe);
    for (node, own) in results? {
        for failure in own {
            failures
                .entry(failure)
                .or_default()
                .push(format!("node {}", node.id));
        }
    }
    let mut exited = Vec::new();
    for (node, _) in stopped?.into_iter().filter(|(_, was_running)| !was_running) {
        let probe = Target::probe(plan, node);
        failures.retain(|(target, _), _| *target != probe);
        exited.push(node.id);
    }
    // The gates report a server that is down.
    failures.retain(|(target, _), _| !servers.contains(target) || target.connect().is_ok());
    Ok(Attempts { failures, exited })
}

/// Returns the servers of the old cluster that the controllers connect to.
fn servers_of_controllers(plan: &Plan) -> anyhow::Result<Vec<Target>> {
    if plan.manifest.method == Method::Offline {
        return Ok(Vec::new());
    }
    let target = |name, endpoints| Target {
        name,
        endpoints,
        greeting: String::new(),
    };
    let mut servers = vec![target("ZooKeeper".to_owned(), zookeeper_servers(plan)?)];
    // The plan has only the address of the inter-broker listener.
    if Properties::load(&plan.old_config(), &plan.view)?
        .non_empty(CONTROL_PLANE_LISTENER_NAME)
        .is_none()
    {
        let brokers = plan.manifest.brokers();
        servers.extend(
            brokers.map(|node| target(format!("broker {}", node.id), Vec::from_iter(node.broker.clone()))),
        );
    }
    Ok(servers)
}
