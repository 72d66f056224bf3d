//! `plan.json`: the cluster's nodes and the choices that were passed to `plan`. It contains no secrets.

use std::collections::BTreeMap;
use std::path::PathBuf;

use derive_more::Display;
use kraft_bridge_diagnostics::{Acceptance, Code};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::ReleaseLine;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use serde::{Deserialize, Serialize};

use crate::sequencer::Launch;
use crate::sequencer::step::included;
use crate::zookeeper::ZookeeperAddress;
use crate::{ControllerKind, Host};

/// The cluster and the method of a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Manifest {
    /// Version of the directory layout: [`Manifest::FORMAT`].
    pub format: u32,
    /// The cluster id in ZooKeeper, or the one derived for a cluster older than Kafka 0.10.1.
    pub cluster_id: String,
    /// The migration method.
    pub method: Method,
    /// The Kafka release that runs at the end.
    pub release: Release,
    /// The oldest release line that a broker runs, such as `2.8`, as far as it can be detected.
    pub source_release: String,
    /// True if every broker is known to run that release line.
    #[serde(default)]
    pub is_source_release_exact: bool,
    /// The upgrade to Kafka 3.9 that migration mode requires.
    pub upgrade: Upgrade,
    /// True if migration mode has a higher `inter.broker.protocol.version` than a broker had before.
    #[serde(default)]
    pub raises_protocol: bool,
    /// True if the brokers restart from migration mode directly with the target release, so that it runs before the
    /// point of no return. Otherwise, they first restart in KRaft mode, as in Apache Kafka's procedure.
    #[serde(default)]
    pub upgrades_in_dual_write: bool,
    /// The controllers of an online migration, until it is finalized.
    #[serde(default, skip_serializing_if = "ControllerKind::is_default")]
    pub controller_kind: ControllerKind,
    /// True if the cluster ends on kraft-bridge controllers instead of Apache Kafka's.
    pub keeps_controllers: bool,
    /// True for a Compose project or a StatefulSet. The plan's directory shows that.
    #[serde(skip)]
    pub can_hand_over: bool,
    /// True if the cluster ends with its voters in the metadata log (KIP-853).
    pub has_dynamic_quorum: bool,
    /// The principals that the plan adds to `super.users`.
    #[serde(default)]
    pub node_principals: Vec<String>,
    /// Blockers that the operator accepted, as for `--accept`.
    pub accepted: Vec<Acceptance>,
    /// All brokers and controllers, ordered by id.
    pub nodes: Vec<Node>,
    /// The brokers that `plan --refresh` has removed. A run unregisters them from the controllers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removed_brokers: Vec<NodeId>,
    /// The address of ZooKeeper, if the operator's host does not use the brokers'.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zookeeper: Option<Box<ZookeeperAddress>>,
}

/// A migration method.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Display)]
#[serde(rename_all = "kebab-case")]
#[display(rename_all = "kebab-case")]
pub enum Method {
    /// One full shutdown.
    Offline,
    /// Rolling restarts, with dual write.
    Online,
}

/// The upgrade to Kafka 3.9 of brokers whose own release has no usable migration mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Upgrade {
    /// No upgrade.
    None,
    /// Part of the restart in migration mode. A rollback returns to the old release.
    Reversible,
    /// Part of the restart in migration mode. Once a broker has run in KRaft mode, a rollback stays on Kafka 3.9,
    /// because the old release may be 3.4.0, which cannot read the coordinator records of newer ones (KIP-915).
    Permanent,
    /// A restart of its own, because the old release lacks the protocol version of migration mode. Once a broker has
    /// run in migration mode, a rollback stays on Kafka 3.9.
    Separate,
}

/// A broker, a controller, or a process that is both.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Node {
    /// `broker.id`, and later `node.id`.
    pub id: NodeId,
    /// The host that the node runs on.
    pub host: Host,
    /// The form of its configuration files.
    pub form: Form,
    /// The advertised inter-broker listener; `None` unless the node is a broker.
    pub broker: Option<Endpoint>,
    /// The controller listener; `None` unless the node is a controller.
    pub controller: Option<Endpoint>,
    /// Absolute path of the file that was passed as `--broker-config`; `None` if there was none.
    pub original: Option<PathBuf>,
}

/// The syntax of a configuration file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Form {
    /// A Java properties file.
    Properties,
    /// Container environment variables named `KAFKA_*`, as in the Apache and Confluent images.
    Environment,
}

/// One of the configurations that a node runs with, in the order of their use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stage {
    /// A broker's own file, with the values that the broker ran with when the plan was created.
    Original,
    /// Online, with [`Upgrade::Separate`]: a broker on Kafka 3.9 in ZooKeeper mode, with
    /// `inter.broker.protocol.version` set to the source release.
    Upgrade,
    /// Online: a broker in migration mode, or a controller that connects to ZooKeeper.
    Migration,
    /// Online: a broker in KRaft mode on Kafka 3.x, which [`Manifest::upgrades_in_dual_write`] skips; or an Apache Kafka
    /// controller that finalizes the migration.
    Kraft,
    /// Online: a broker in ZooKeeper mode after a rollback, if it has to keep the release or the
    /// `inter.broker.protocol.version` of migration mode.
    Rollback,
    /// The configuration that the node keeps.
    Final,
    /// A broker in ZooKeeper mode after a revert to a newer release than the source. `revert` writes the file.
    Revert(ZkRelease),
}

/// The software that a node runs.
/// It is displayed as the value of `KRAFT_BRIDGE_PROGRAM`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Display)]
#[serde(rename_all = "kebab-case")]
#[display(rename_all = "kebab-case")]
pub enum Program {
    /// The Kafka release that the brokers run before the migration.
    KafkaOld,
    /// Kafka 3.9, for Apache controllers and older brokers in an online migration, or for a revert to that release.
    KafkaBridge,
    /// The target release of Kafka.
    KafkaNew,
    /// `kraft-bridge serve`.
    KraftBridge,
    /// The release of a revert, if it is none of the others.
    #[display("kafka-revert")]
    KafkaRevert(ZkRelease),
}

impl Manifest {
    /// The location of the finding whose acceptance omits the hand-over.
    pub const HAND_OVER: &str = "hand-over";

    /// The layout version that this build reads and writes.
    pub const FORMAT: u32 = 1;

    /// Returns the accepted blockers that concern a revert. Those of the migration were accepted for other data.
    pub fn accepted_for_revert(&self) -> Vec<Acceptance> {
        let accepted = self.accepted.iter();
        accepted
            .filter(|it| it.code().info().is_revert)
            .cloned()
            .collect()
    }

    /// Returns true if a blocker that the plan accepts for a revert, or else for the migration, restricts the order
    /// in which the brokers may start.
    pub fn needs_start_order(&self, is_revert: bool) -> bool {
        let mut accepted = self.accepted.iter().map(|it| it.code().info());
        accepted.any(|info| info.needs_start_order && info.is_revert == is_revert)
    }

    /// Returns the node with this id.
    pub fn node(&self, id: NodeId) -> Option<&Node> {
        self.nodes.iter().find(|node| node.id == id)
    }

    /// Returns the brokers, including combined nodes.
    pub fn brokers(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.broker.is_some())
    }

    /// Returns the addresses of all brokers.
    pub fn bootstrap_servers(&self) -> Vec<Endpoint> {
        self.nodes.iter().filter_map(|node| node.broker.clone()).collect()
    }

    /// Returns the controllers, including combined nodes.
    pub fn controllers(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.controller.is_some())
    }

    /// Returns the listener of each controller.
    pub fn voters(&self) -> BTreeMap<NodeId, Endpoint> {
        let nodes = self.nodes.iter();
        nodes
            .filter_map(|node| Some((node.id, node.controller.clone()?)))
            .collect()
    }

    /// Returns the value of `controller.quorum.voters`.
    pub fn voter_list(&self) -> String {
        let voters = self.voters().into_iter();
        itertools::join(voters.map(|(id, endpoint)| format!("{id}@{endpoint}")), ",")
    }

    /// Returns true if a node starts with the file of `stage` while `kraft.version` is 0. An online migration raises
    /// it after the brokers' last restart, and the voters in the log then take precedence.
    pub(crate) fn needs_static_voters(&self, node: NodeId, stage: Stage) -> bool {
        let is_online_broker =
            self.method == Method::Online && self.brokers().any(|broker| broker.id == node);
        !self.has_dynamic_quorum
            || stage != Stage::Final
            || is_online_broker
            || !self.controller_behavior().raises_features
    }

    /// Returns the stages for which a node has a file.
    pub fn stages(&self, node: &Node) -> Vec<Stage> {
        let (is_online, is_broker) = (self.method == Method::Online, node.broker.is_some());
        let is_lasting =
            self.raises_protocol || matches!(self.upgrade, Upgrade::Permanent | Upgrade::Separate);
        included([
            (is_broker, Stage::Original),
            (is_broker && self.upgrade == Upgrade::Separate, Stage::Upgrade),
            (is_online, Stage::Migration),
            (
                is_broker && is_online || self.controller_behavior().finalizes_by_election,
                Stage::Kraft,
            ),
            (is_broker && is_lasting, Stage::Rollback),
            (true, Stage::Final),
        ])
    }

    /// Returns each of those stages with the program that runs it.
    pub fn programs(&self, node: &Node) -> Vec<(Program, Stage)> {
        let program = |stage| match node.broker {
            None => self.controller_program(stage),
            Some(_) => self.broker_program(stage),
        };
        self.stages(node)
            .into_iter()
            .map(|stage| (program(stage), stage))
            .collect()
    }

    /// Returns the node's launch for each of those stages.
    pub fn launches(&self, node: &Node) -> Vec<Launch> {
        let programs = self.programs(node).into_iter();
        let launch = |(program, stage)| Launch {
            node: node.id,
            program,
            stage,
        };
        programs.map(launch).collect()
    }

    /// Returns the generated files that Apache Kafka reads before the final ones or in a rollback, by its release.
    pub fn intermediate_files(&self) -> BTreeMap<ReleaseLine, Vec<(&Node, Stage)>> {
        let mut files = BTreeMap::<_, Vec<_>>::new();
        for node in &self.nodes {
            for (program, stage) in self.programs(node) {
                if program != Program::KraftBridge && !matches!(stage, Stage::Original | Stage::Final) {
                    files
                        .entry(program.newest_release(self))
                        .or_default()
                        .push((node, stage));
                }
            }
        }
        files
    }

    /// Returns true if the migration ends with the hand-over: a restart of the containers on ordinary definitions.
    pub fn hands_over(&self) -> bool {
        let blocker = Code::HandOverUnavailable.summary_at(Manifest::HAND_OVER);
        self.can_hand_over && !self.keeps_controllers && !self.accepted.iter().any(|it| it.covers(&blocker))
    }

    /// Describes the hand-over and its effect on clients; `None` if the nodes need none.
    pub fn describe_hand_over(&self) -> Option<&'static str> {
        self.can_hand_over.then(|| match self.brokers().count() {
            _ if !self.hands_over() => "none; the nodes will keep starting from kraft-bridge's files",
            1 => "a last restart, on the image's entrypoint; with one broker, another outage",
            _ => "a last rolling restart, on the image's entrypoint",
        })
    }

    /// Returns the program with which a broker runs the file of `stage`.
    pub fn broker_program(&self, stage: Stage) -> Program {
        match (stage, self.upgrade) {
            (Stage::Final, _) => Program::KafkaNew,
            (Stage::Revert(release), _) => self.revert_program(release),
            (Stage::Original, _) | (_, Upgrade::None) | (Stage::Rollback, Upgrade::Reversible) => {
                Program::KafkaOld
            }
            _ => Program::KafkaBridge,
        }
    }

    /// Returns the stage in which the brokers first run in KRaft mode.
    pub fn kraft_stage(&self) -> Stage {
        if self.method == Method::Offline || self.upgrades_in_dual_write {
            Stage::Final
        } else {
            Stage::Kraft
        }
    }
}

impl Stage {
    /// Returns the name of the stage's file, such as `server.properties`.
    pub fn file_name(self, form: Form) -> String {
        let stem = match self {
            Stage::Original => "original",
            Stage::Upgrade => "upgrade",
            Stage::Migration => "migration",
            Stage::Kraft => "kraft",
            Stage::Rollback => "rollback",
            Stage::Final => "server",
            Stage::Revert(release) => &format!("revert-{release}"),
        };
        match form {
            Form::Properties => format!("{stem}.properties"),
            Form::Environment => format!("{stem}.env"),
        }
    }
}

impl Program {
    /// Returns the value of `KRAFT_BRIDGE_RELEASE`; `None` if the program's name determines its release.
    pub fn release(self) -> Option<ZkRelease> {
        match self {
            Program::KafkaRevert(release) => Some(release),
            _ => None,
        }
    }
}
