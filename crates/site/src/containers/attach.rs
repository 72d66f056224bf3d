//! Gives this process the brokers' files and network.

use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::path::Path;
use std::process::Command;
use std::sync::{Mutex, MutexGuard, PoisonError};

use anyhow::Context;
use kraft_bridge_config::view;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_plan::Plan;
use kraft_bridge_plan::generate::BrokerFile;
use kraft_bridge_protocol::endpoint::{Endpoint, is_loopback};
use kraft_bridge_terminal::error_message;
use kraft_bridge_tunnel::Target;

use super::deployment::{VIEW, config_of};
use super::{Deployment, Location, TaskContainer};

/// The container of the relay. It is global because the tunnel is.
static GATEWAY: Mutex<Option<TaskContainer>> = Mutex::new(None);

/// Connects this process to the containers of a plan, if it has any, until [`detach`].
pub fn attach(plan: &Plan) -> anyhow::Result<()> {
    Deployment::load(plan)?.map_or(Ok(()), |it| it.attach(&plan.containers(), plan.manifest.release))
}

/// Removes the gateway, if there is one.
pub fn detach() {
    *gateway() = None;
}

fn gateway() -> MutexGuard<'static, Option<TaskContainer>> {
    GATEWAY.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Deployment {
    /// Reads the brokers' files from `directory`, and connects through a gateway. Call it once in a process.
    pub fn attach(&self, directory: &Path, release: Release) -> anyhow::Result<()> {
        self.set_view(directory);
        let aliases = self.aliases(directory)?;
        // Creating it takes longer than the timeout of a connection.
        *gateway() = Some(self.create_gateway(release)?);
        let deployment = self.clone();
        let open = move || {
            deployment
                .relay(release)
                .map_err(|error| io::Error::other(error_message(&error)))
        };
        kraft_bridge_tunnel::route_through(open, aliases);
        Ok(())
    }

    /// Reads the brokers' files from `directory`.
    pub fn set_view(&self, directory: &Path) {
        let variables = self
            .brokers
            .values()
            .rev()
            .flat_map(|broker| broker.environment.clone());
        view::set(directory.join(VIEW), variables.collect());
    }

    /// Returns the command of the relay, after replacing a gateway that has vanished.
    fn relay(&self, release: Release) -> anyhow::Result<Command> {
        let mut gateway = gateway();
        let container = gateway.as_mut().context("the command has ended")?;
        if !container.is_running() {
            *container = self.create_gateway(release)?;
        }
        Ok(container.kraft_bridge(["relay"]))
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
        let (platform, mut aliases) = (self.location.platform(), BTreeMap::new());
        for (id, broker) in &self.brokers {
            for (advertised, bound) in BrokerFile::load(&config_of(directory, broker), None)?.listeners()? {
                if !needs_alias(&advertised, &bound, is_compose) {
                    continue;
                }
                // The listener of a combined node has the name of its container.
                let own = platform
                    .controllers(&[*id], bound.port, &self.brokers)?
                    .remove(id);
                let target = own.filter(|_| is_wildcard(&bound.host)).unwrap_or(bound);
                aliases.insert((advertised.host, advertised.port), (target.host, target.port));
            }
        }
        Ok(aliases)
    }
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
}
