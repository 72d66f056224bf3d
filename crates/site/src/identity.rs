//! Decides whether the processes that claim to be a cluster's nodes are.
//!
//! Any user can start a process with Kafka's arguments, a cluster id and a log directory of its own. So the claims are
//! compared with each other before any of their settings is used to connect, and then with the registrations.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::ensure;
use itertools::Itertools;
use kraft_bridge_config::keys::{
    CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, CONTROLLER_QUORUM_VOTERS, ZOOKEEPER_CONNECT,
};
use kraft_bridge_diagnostics::{Acceptance, Code, Finding};
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_node::kafka::Settings;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::properties::list_elements;
use kraft_bridge_protocol::text::Escaped;

/// Separates the parts of a problem, each of which is a line of an error.
const SEPARATOR: &str = "; ";
const ROOT: &str = "root";
const ACL_ENSEMBLE: &str = "authorizer.zookeeper.url";

/// A process that claims to be a node.
#[derive(Clone, derive_more::Debug)]
#[debug("{id} on {host}")]
pub struct Claim {
    pub(crate) id: NodeId,
    pub(crate) is_broker: bool,
    /// The name of its host or container.
    pub(crate) host: String,
    /// Its service; `None` in a container.
    pub(crate) service: Option<Service>,
    /// Its settings, with resolved references. They contain secrets.
    pub(crate) settings: Settings,
    /// True if a plan or a migration has already recorded its service.
    pub(crate) is_known: bool,
    /// True if its host lacks the address with which the broker is registered, as behind NAT.
    pub(crate) is_elsewhere: bool,
}

/// A service on a host with systemd.
#[derive(Clone)]
pub(crate) struct Service {
    pub(crate) unit: String,
    pub(crate) user: String,
    /// The TCP ports on which its process listens.
    pub(crate) ports: BTreeSet<u16>,
}

/// The ports of each broker's registration.
pub type Registrations = BTreeMap<NodeId, BTreeSet<u16>>;

/// Returns the ports that the brokers of a cluster have registered.
pub fn registrations(cluster: &LegacyCluster) -> Registrations {
    let brokers = cluster.brokers.iter();
    let ports = brokers.map(|(id, broker)| {
        (
            *id,
            broker.endpoints.values().map(|endpoint| endpoint.port).collect(),
        )
    });
    ports.collect()
}

/// Reports claims that contradict each other. It does not show which one is false, so the finding lists all.
pub fn contradiction(claims: &[Claim]) -> Option<Finding> {
    let mut pairs = claims.iter().array_combinations();
    let of_pair =
        pairs.find_map(|[one, other]| one.conflict(other).filter(|_| !(one.is_known && other.is_known)));
    let problem = of_pair.or_else(|| claims.iter().find_map(|claim| claim.foreign_user(claims)))?;
    let nodes = claims
        .iter()
        .map(|claim| format!("{claim}, with {}", claim.connections()).replace(';', ","))
        .join(SEPARATOR);
    Some(Code::NodeNotConfirmed.at("nodes", format!("{problem}{SEPARATOR}{nodes}")))
}

/// Reports the new brokers that are not registered, or that hold none of their registered ports.
pub fn unregistered(claims: &[Claim], registered: &Registrations) -> Vec<Finding> {
    let holds_port = |claim: &Claim| {
        let ports = registered.get(&claim.id).zip(claim.service.as_ref());
        ports.is_some_and(|(ports, service)| !ports.is_disjoint(&service.ports))
    };
    // Behind a proxy or NAT, the registered address is not the broker's own. Its user then has to be a confirmed one.
    let users_of = |is_confirmed: &dyn Fn(&&Claim) -> bool| {
        BTreeSet::from_iter(claims.iter().filter(is_confirmed).filter_map(Claim::user))
    };
    let mut users = users_of(&|claim| claim.is_known || (holds_port(claim) && !claim.is_elsewhere));
    if users.is_empty() {
        users = users_of(&|claim| holds_port(claim));
    }
    users.insert(ROOT);
    let finding = |claim: &Claim| {
        let problem = match registered.get(&claim.id) {
            None => format!("{claim} is not registered in the cluster"),
            Some(_) if claim.user().is_none_or(|user| users.contains(user)) => return None,
            Some(_) if claim.is_elsewhere => {
                format!("{claim} is registered with the address of another host")
            }
            Some(ports) => format!(
                "{claim} does not listen on its registered port {}",
                ports.iter().join(" or ")
            ),
        };
        Some(Code::NodeNotConfirmed.at(format!("broker {}", claim.id), problem))
    };
    let new = claims.iter().filter(|claim| claim.is_broker && !claim.is_known);
    new.filter_map(finding).collect()
}

/// Fails unless all `findings` are `accepted`. No plan is written with a node that is in doubt.
///
/// # Errors
///
/// Fails with the problems and their fix.
pub fn require_accepted(findings: &[Finding], accepted: &[Acceptance]) -> anyhow::Result<()> {
    let is_accepted = |finding: &&Finding| accepted.iter().any(|acceptance| acceptance.covers(finding));
    let open = findings.iter().filter(|finding| !is_accepted(finding));
    let problems = open.map(|finding| Escaped(&finding.problem).to_string().replace(SEPARATOR, "\n"));
    let problems = problems.collect_vec().join("\n");
    ensure!(
        problems.is_empty(),
        "a process may not be a node of the cluster [{}]\n{problems}\n{}",
        Code::NodeNotConfirmed,
        Code::NodeNotConfirmed.info().fix
    );
    Ok(())
}

impl Claim {
    /// Marks the claim as known if a plan already has its container.
    #[must_use]
    pub fn known_if(mut self, is_in_plan: bool) -> Claim {
        self.is_known |= is_in_plan;
        self
    }

    /// Reports that the plan has this broker in the container `name`.
    pub fn moved_from(&self, name: &str) -> Finding {
        Code::NodeNotConfirmed.at(
            format!("broker {}", self.id),
            format!("{self} has replaced the one in {name}"),
        )
    }

    fn user(&self) -> Option<&str> {
        Some(&self.service.as_ref()?.user)
    }

    /// Returns the reason why this node and another cannot both be what they claim.
    fn conflict(&self, other: &Claim) -> Option<&'static str> {
        let users = [self, other].map(Claim::user);
        if self.is_broker
            && other.is_broker
            && self.host == other.host
            && users[0] != users[1]
            && !users.contains(&Some(ROOT))
        {
            return Some("brokers on one host run as different users");
        }
        // A node could name controllers of its own, whose registrations would confirm it.
        if users[0] != users[1]
            && !self.is_known
            && !other.is_known
            && self.controllers().is_some() != other.controllers().is_some()
        {
            return Some("only the nodes of one user name controllers");
        }
        if self.setting(ACL_ENSEMBLE).is_some() != other.setting(ACL_ENSEMBLE).is_some()
            && self.zookeeper().and(other.zookeeper()).is_some()
        {
            return Some("only some nodes have another ZooKeeper for their ACLs");
        }
        // A broker in KRaft mode has only controllers, and one in migration mode has both.
        let agree = match (self.zookeeper(), other.zookeeper()) {
            (Some(one), Some(other)) => one == other,
            _ => self.controllers().is_some() && self.controllers() == other.controllers(),
        };
        (!agree).then_some("the nodes do not name the same ZooKeeper servers or controllers")
    }

    /// Reports a new controller whose user runs no broker. No registration confirms a controller.
    fn foreign_user(&self, claims: &[Claim]) -> Option<&'static str> {
        let mut brokers = claims.iter().filter(|claim| claim.is_broker || claim.is_known);
        let is_trusted =
            self.is_broker || self.user() == Some(ROOT) || brokers.any(|broker| broker.user() == self.user());
        (!is_trusted).then_some("a controller runs as another user than the brokers")
    }

    /// Returns the servers in `zookeeper.connect` in a fixed order, followed by the chroot.
    fn zookeeper(&self) -> Option<String> {
        let value = self.setting(ZOOKEEPER_CONNECT)?;
        let (servers, chroot) = value.split_at(value.find('/').unwrap_or(value.len()));
        let servers = list_elements(servers).map(|server| server.trim_end_matches(":2181").to_lowercase());
        Some(servers.sorted().dedup().join(",") + chroot.trim_end_matches('/'))
    }

    /// Returns the addresses of the controllers in a fixed order.
    fn controllers(&self) -> Option<String> {
        let list = self
            .setting(CONTROLLER_QUORUM_VOTERS)
            .or(self.setting(CONTROLLER_QUORUM_BOOTSTRAP_SERVERS))?;
        let addresses = list_elements(list).filter_map(|voter| voter.rsplit('@').next());
        Some(addresses.sorted().join(","))
    }

    fn setting(&self, key: &str) -> Option<&str> {
        Some(self.settings.get(key)?.trim()).filter(|value| !value.is_empty())
    }

    fn connections(&self) -> String {
        match (self.zookeeper(), self.controllers()) {
            (Some(servers), _) => format!("ZooKeeper {servers}"),
            (None, Some(controllers)) => format!("controllers {controllers}"),
            (None, None) => "neither ZooKeeper nor controllers".to_owned(),
        }
    }
}

impl std::fmt::Display for Claim {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let role = if self.is_broker { "broker" } else { "controller" };
        match &self.service {
            Some(Service { unit, user, .. }) => {
                write!(f, "{role} {} on {} ({unit}, user {user})", self.id, self.host)
            }
            None => write!(f, "{role} {} in {}", self.id, self.host),
        }
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::properties;

    use super::*;

    const ZOOKEEPER: &str = "zookeeper.connect=z1:2181,z2:2181/kafka";
    const VOTERS: &str = "controller.quorum.voters=9@c:9093";

    /// Returns a broker that listens on port 9090 + `id`.
    fn broker(id: u16, host: &str, user: &str, settings: &str) -> Claim {
        Claim {
            id: NodeId(id.into()),
            is_broker: true,
            host: host.to_owned(),
            service: Some(Service {
                unit: format!("unit-{id}.service"),
                user: user.to_owned(),
                ports: [9090 + id].into(),
            }),
            settings: properties::decode(settings.as_bytes()).unwrap(),
            is_known: false,
            is_elsewhere: false,
        }
    }

    #[test]
    fn ordinary_nodes_agree() {
        let both = format!("{ZOOKEEPER}\n{VOTERS}");
        for (own, other) in [
            (
                ZOOKEEPER,
                broker(2, "a", "kafka", "zookeeper.connect=Z2, z1:2181/kafka/"),
            ),
            (ZOOKEEPER, broker(2, "a", "root", ZOOKEEPER)),
            (ZOOKEEPER, broker(2, "b", "cp-kafka", ZOOKEEPER)),
            (ZOOKEEPER, broker(2, "b", "kafka", &both)),
            (
                &both,
                broker(2, "b", "kafka", "controller.quorum.bootstrap.servers=c:9093"),
            ),
        ] {
            assert_eq!(contradiction(&[broker(1, "a", "kafka", own), other]), None);
        }
    }

    #[test]
    fn other_user_or_ensemble_is_reported_with_units_and_users() {
        let mut controller = broker(0, "b", "other", ZOOKEEPER);
        controller.is_broker = false;
        for other in [
            broker(0, "a", "other", ZOOKEEPER),
            broker(0, "b", "other", "zookeeper.connect=z1:2181,z2:2181,z3:2181/kafka"),
            broker(0, "b", "other", VOTERS),
            broker(0, "b", "other", &format!("{ZOOKEEPER}\n{VOTERS}")),
            broker(0, "b", "other", &format!("{ZOOKEEPER}\n{ACL_ENSEMBLE}=z3")),
            controller,
        ] {
            let finding = contradiction(&[other, broker(1, "a", "kafka", ZOOKEEPER)]).unwrap();

            let findings = [finding];
            let error = require_accepted(&findings, &[]).unwrap_err().to_string();
            assert!(error.contains("(unit-0.service, user other)"), "{error}");
            assert!(
                error.contains("\nbroker 1 on a (unit-1.service, user kafka), with ZooKeeper z1,z2/kafka\n"),
                "{error}"
            );
            assert_eq!(findings[0].code, Code::NodeNotConfirmed);
            require_accepted(&findings, &["node-not-confirmed".parse().unwrap()]).unwrap();
        }
    }

    #[test]
    fn port_on_another_host_counts_only_if_all_brokers_are_behind_nat() {
        let mut claims = [(1, "kafka"), (2, "other")].map(|(id, user)| broker(id, user, user, ZOOKEEPER));
        let registered = Registrations::from([(NodeId(1), [9091].into()), (NodeId(2), [9092].into())]);
        for (index, expected) in [(1, 1), (0, 0)] {
            claims[index].is_elsewhere = true;
            assert_eq!(unregistered(&claims, &registered).len(), expected);
        }
    }

    #[test]
    fn broker_must_hold_a_registered_port_or_share_the_user_of_one_that_does() {
        let claims = [(1, "kafka"), (2, "kafka"), (3, "other"), (4, "kafka")];
        let claims = claims.map(|(id, user)| broker(id, "a", user, ZOOKEEPER));
        let registered = Registrations::from([1, 2, 3].map(|id| (NodeId(id), [9091].into())));

        let findings = unregistered(&claims, &registered);

        assert_eq!(
            findings.iter().map(|finding| &*finding.path).collect_vec(),
            ["broker 3", "broker 4"]
        );
    }
}
