//! Checks, before any stop, that the controllers can listen and that every host can connect to them.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::CONTROL_PLANE_LISTENER_NAME;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_node::task::probe::Target;
use kraft_bridge_node::task::{Checked, Connect, StartProbe, StopProbe};
use kraft_bridge_observe::cluster::once::zookeeper_servers;
use kraft_bridge_plan::{Method, Node, Plan};
use kraft_bridge_protocol::text::short_list;
use kraft_bridge_site::local_hosts;

use super::Driver;

/// The hosts that could not connect, by target and reason.
type Failures = BTreeMap<(Target, String), Vec<String>>;

impl<'a> Driver<'a> {
    /// Notes the findings about the controllers' addresses.
    pub(super) fn check_addresses(&mut self, checked: &[(&'a Node, Checked)]) -> anyhow::Result<()> {
        let (plan, elsewhere) = (self.plan, self.site.nodes_in_other_networks()?);
        // A probe would exit before the operator has run the other tasks.
        let local = (!self.site.capabilities().runs_remote_tasks).then(|| local_hosts(plan));
        let is_manual = |node: &Node| local.as_ref().is_some_and(|hosts| !hosts.contains(&*node.host));
        let (mut findings, mut nodes, mut skipped) = (Vec::new(), Vec::new(), Vec::new());
        for &(node, ref checked) in checked {
            let unusable = |problem| Code::AddressUnusable.at(Target::probe(plan, node).name, problem);
            match &checked.listener {
                _ if elsewhere.contains(&node.id) => skipped.push(node.id),
                Some(Err(problem)) => findings.push(unusable(problem.clone())),
                Some(Ok(bound)) if is_manual(node) && bound.ip().is_loopback() => {
                    findings.push(unusable(format!(
                        "it would listen on {bound}, which other hosts cannot reach"
                    )));
                }
                _ if is_manual(node) => skipped.push(node.id),
                _ => nodes.push(node),
            }
        }
        if !skipped.is_empty() {
            let problem = format!(
                "the tasks of these nodes run by hand, or in another network than the node: {}",
                short_list(skipped)
            );
            findings.push(Code::AddressNotChecked.at(short_list(plan.manifest.voters().values()), problem));
        }
        if nodes.iter().any(|node| node.controller.is_some()) {
            let failures = self.try_connections(&nodes, &mut findings)?;
            findings.extend(
                failures
                    .into_iter()
                    .map(|((target, reason), hosts)| unreachable(target, &reason, &hosts, checked)),
            );
        }
        self.note(findings);
        Ok(())
    }

    /// Connects from the hosts of `nodes`, and from this one, to a probe of each controller among them.
    fn try_connections(
        &mut self,
        nodes: &[&'a Node],
        findings: &mut Vec<Finding>,
    ) -> anyhow::Result<Failures> {
        let (plan, servers) = (self.plan, servers_of_controllers(self.plan)?);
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
        let results = self
            .send(&controllers, |_| StartProbe)
            .and_then(|_| self.send(nodes, targets));
        // The probes must end even if a task has failed.
        let (mut failures, mut unreached) = (Failures::new(), Vec::new());
        for (node, probe) in controllers.into_iter().zip(probes) {
            if let Err(error) = probe.stop() {
                failures.insert((probe, error.to_string()), vec!["this host".to_owned()]);
                unreached.push(node);
            }
        }
        let stopped = self.send(&unreached, |_| StopProbe);
        for (node, own) in results? {
            for failure in own {
                failures
                    .entry(failure)
                    .or_default()
                    .push(format!("node {}", node.id));
            }
        }
        for (node, _) in stopped?.into_iter().filter(|(_, was_running)| !was_running) {
            let probe = Target::probe(plan, node);
            failures.retain(|(target, _), _| *target != probe);
            let problem = "the process that listens in its place did not keep running after its task";
            findings.push(Code::AddressNotChecked.at(probe.name, problem));
        }
        // The gates report a server that is down.
        failures.retain(|(target, _), _| !servers.contains(target) || target.connect().is_ok());
        Ok(failures)
    }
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

fn unreachable(target: Target, reason: &str, hosts: &[String], checked: &[(&Node, Checked)]) -> Finding {
    let (hosts, endpoints) = (short_list(hosts), short_list(&target.endpoints));
    let mut problem = format!("{hosts} cannot connect to {endpoints}: {reason}");
    let own = checked
        .iter()
        .find(|(node, _)| node.controller.as_slice() == target.endpoints);
    if let Some(Ok(bound)) = own.and_then(|(_, it)| it.listener.as_ref()) {
        problem += &format!("; the controller would listen on {bound}");
    }
    Code::AddressUnusable.at(target.name, problem)
}
