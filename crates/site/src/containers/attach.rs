//! Gives a plan the brokers' files and network.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::path::Path;

use anyhow::Context;
use itertools::Itertools;
use kraft_bridge_config::keys::ZOOKEEPER_CONNECT;
use kraft_bridge_config::{OperatorFiles, View};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_plan::Plan;
use kraft_bridge_plan::generate::BrokerFile;
use kraft_bridge_protocol::endpoint::{Endpoint, is_loopback};
use kraft_bridge_terminal::error_message;
use kraft_bridge_tunnel::{Route, Target};

use super::deployment::config_of;
use super::{Deployment, Location, TaskContainer};
use crate::Placement;
use crate::files::copies;

/// The tunnel through a temporary container, if the cluster needs one. Dropping it removes that container.
#[derive(Debug, Default)]
#[must_use]
pub struct Gateway(Route);

impl Drop for Gateway {
    fn drop(&mut self) {
        // Threads that outlive the command have clones of the route.
        self.0.close();
    }
}

/// Gives a plan the copies of the brokers' files, and connects it to any containers until the result is dropped.
pub fn attach(plan: &mut Plan) -> anyhow::Result<Gateway> {
    let deployment = match Placement::load(plan)? {
        Placement::Containers(deployment) => deployment,
        Placement::Hosts(fleet) => {
            plan.view = fleet.view(&plan.hosts(), plan.operator_files()?);
            return Ok(Gateway::default());
        }
        Placement::Unmanaged => return Ok(Gateway::default()),
    };
    let gateway = deployment.gateway(&plan.containers(), plan.manifest.release)?;
    let view = deployment.view(&plan.containers(), plan.operator_files()?, &gateway);
    // During a refresh, the deployment can have a container whose registration is not checked yet.
    let first = plan.manifest.brokers().find_map(|broker| view.of_node(broker.id));
    plan.view = first.unwrap_or(view);
    Ok(gateway)
}

impl Deployment {
    /// Creates a gateway to the brokers whose files are in `directory`. It replaces a container that has vanished.
    pub fn gateway(&self, directory: &Path, release: Release) -> anyhow::Result<Gateway> {
        let (deployment, aliases) = (self.clone(), self.aliases(directory)?);
        // Creating it takes longer than the timeout of a connection.
        let mut container = self.create_gateway(release)?;
        let open = move || {
            if !container.is_running() {
                let created = deployment.create_gateway(release);
                container = created.map_err(|error| io::Error::other(error_message(&error)))?;
            }
            Ok(container.kraft_bridge(["relay"]))
        };
        Ok(Gateway(Route::tunnel(open, aliases)))
    }

    /// Returns the view that reads the brokers' files from `directory`, and connects through `gateway`.
    pub fn view(&self, directory: &Path, operator: OperatorFiles, gateway: &Gateway) -> View {
        let brokers = self.brokers.iter();
        let nodes = brokers.map(|(id, broker)| copies(directory, *id, broker.environment.clone()));
        View::cluster(nodes.collect(), operator, gateway.0.clone())
    }

    /// Tries the target image and then the old one, because a rollback must not depend on the former.
    fn create_gateway(&self, release: Release) -> anyhow::Result<TaskContainer> {
        let platform = self.location.platform();
        let created = platform.gateway(&self.images.target(release)).or_else(|error| {
            tracing::warn!(
                error = error_message(&error),
                "Could not run the target image; trying the brokers' image"
            );
            platform.gateway(&self.brokers.values().next().ok_or(error)?.image)
        });
        created.context("cannot create a container in the brokers' network")
    }

    /// Returns the container's own address for each listener that is advertised at another one.
    fn aliases(&self, directory: &Path) -> anyhow::Result<BTreeMap<Target, Target>> {
        let is_compose = matches!(self.location, Location::Compose(_));
        let (platform, mut claims) = (self.location.platform(), Vec::new());
        let view = self.view(directory, OperatorFiles::default(), &Gateway(Route::closed()));
        for (id, broker) in &self.brokers {
            let view = view.of_node(*id).unwrap_or_default();
            let file = BrokerFile::load(&config_of(directory, broker), None, &view)?;
            let servers = zookeeper_servers(file.resolved().get(ZOOKEEPER_CONNECT).unwrap_or_default());
            claims.extend(servers.map(|server| (server.clone(), server)));
            for (advertised, bound) in file.listeners()? {
                if !needs_alias(&advertised, &bound, is_compose) {
                    claims.push((advertised.clone(), advertised));
                    continue;
                }
                // The listener of a combined node has the name of its container.
                let own = platform
                    .controllers(&[*id], bound.port, &self.brokers)?
                    .remove(id);
                let target = own.filter(|_| is_wildcard(&bound.host)).unwrap_or(bound);
                claims.push((advertised, target));
            }
        }
        Ok(undisputed(&claims))
    }
}

/// Returns the servers in a value of `zookeeper.connect`.
fn zookeeper_servers(connect: &str) -> impl Iterator<Item = Endpoint> {
    let servers = connect
        .split('/')
        .next()
        .unwrap_or_default()
        .split(',')
        .map(str::trim);
    servers.filter_map(|server| server.parse().or_else(|_| format!("{server}:2181").parse()).ok())
}

/// Returns the aliases among `claims`, which are addresses with their targets. An address with several targets gets none.
fn undisputed(claims: &[(Endpoint, Endpoint)]) -> BTreeMap<Target, Target> {
    let is_undisputed = |address: &Endpoint| {
        let rivals = claims.iter().filter(|(other, _)| {
            other.port == address.port && other.host.eq_ignore_ascii_case(&address.host)
        });
        rivals.map(|(_, target)| target).all_equal()
    };
    let pair = |endpoint: &Endpoint| (endpoint.host.clone(), endpoint.port);
    claims
        .iter()
        .filter(|(address, target)| address != target && is_undisputed(address))
        .map(|(address, target)| (pair(address), pair(target)))
        .collect()
}

/// Returns true if the gateway must avoid the advertised address. In Compose, it may be a published port, whose proxy
/// accepts connections even while the broker is stopped.
fn needs_alias(advertised: &Endpoint, bound: &Endpoint, is_compose: bool) -> bool {
    advertised != bound && (is_compose || is_loopback(&advertised.host))
}

fn is_wildcard(host: &str) -> bool {
    host.is_empty() || host.parse().is_ok_and(|address: IpAddr| address.is_unspecified())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_addresses_and_published_ports_need_an_alias() {
        for (advertised, bound, is_compose, expected) in [
            ("localhost:9092", "0.0.0.0:9092", false, true),
            ("127.0.0.1:19092", "0.0.0.0:9092", false, true),
            ("192.0.2.1:9092", "0.0.0.0:9092", true, true),
            ("kafka:9092", "kafka:9092", true, false),
            ("kafka-0.kafka:9092", "0.0.0.0:9092", false, false),
        ] {
            let needs = needs_alias(&advertised.parse().unwrap(), &bound.parse().unwrap(), is_compose);
            assert_eq!(needs, expected, "{advertised}");
        }
    }

    #[test]
    fn address_of_another_broker_or_of_zookeeper_gets_no_alias() {
        let listeners = [
            ("localhost:19092", "one:9092"),
            ("localhost:29092", "two:9092"),
            ("one:9093", "one:9093"),
            ("one:9093", "two:9093"),
            ("a:2181", "two:9094"),
            ("b:2182", "two:9095"),
        ];
        let listeners =
            listeners.map(|(address, target)| (address.parse().unwrap(), target.parse().unwrap()));
        let servers = zookeeper_servers("a, B:2182/kafka").map(|server| (server.clone(), server));

        let aliases = undisputed(&servers.chain(listeners).collect_vec());

        assert_eq!(
            aliases.keys().map(|(_, port)| *port).collect_vec(),
            [19092, 29092]
        );
    }
}
