//! Decides what a node's unit runs.

use anyhow::Context;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_log_dir::log_dir_paths;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_node::host::archive::Archive;
use kraft_bridge_node::host::{Content, Controller, Definition, Role, Software, Stop, environment};
use kraft_bridge_plan::{Node, Plan, Program, Stage, quoted};
use kraft_bridge_protocol::NodeId;

use super::{BrokerHost, Fleet};
use crate::files::read;
use crate::remote::Remote;

impl Fleet {
    pub(super) fn keeps_unit(&self, node: &Node) -> bool {
        node.broker.is_some() || self.adopted.contains_key(&node.id)
    }

    /// Returns a node's host and unit.
    pub(super) fn place(&self, plan: &Plan, node: &Node) -> anyhow::Result<(&Remote, Stop)> {
        let (remote, unit) = match self.controllers.get(&node.id).filter(|it| it.host == *node.host) {
            Some(controller) => (&controller.remote, &controller.unit),
            None => self
                .broker(plan, node.id)
                .map(|it| (&it.remote, &it.process.unit.name))?,
        };
        let cluster_id = plan.manifest.cluster_id.clone();
        Ok((
            remote,
            Stop {
                unit: unit.clone(),
                cluster_id,
                is_broker: node.broker.is_some(),
                keeps_unit: self.keeps_unit(node),
            },
        ))
    }

    /// Returns the definition that runs `program` with the plan's file for `stage`.
    pub(super) fn definition(
        &self,
        plan: &Plan,
        node: &Node,
        program: Program,
        stage: Stage,
    ) -> anyhow::Result<Definition> {
        let (remote, Stop { unit, cluster_id, .. }) = self.place(plan, node)?;
        let (broker, config) = (
            self.broker(plan, self.template_id(plan, node))?,
            plan.config(node, stage),
        );
        let mut process = self.template(plan, node, program, stage)?.process;
        let uses_zookeeper = !matches!(stage, Stage::Kraft | Stage::Final);
        let role = match self.controllers.get(&node.id) {
            Some(_) if self.keeps_unit(node) => Role::AdoptedController { uses_zookeeper },
            Some(controller) => Role::Controller(Controller {
                port_offset: controller.port_offset,
                directories: log_dir_paths(&KafkaConfig::decode(plan.load_config(node, stage)?)?),
                copies: (*remote != broker.remote).then(|| {
                    broker
                        .files
                        .iter()
                        .filter(|file| environment::is_input(&process, file))
                        .cloned()
                        .collect()
                }),
            }),
            None => Role::Broker {
                controllers: (self.controllers.values())
                    .filter(|it| {
                        it.remote == *remote
                            && matches!(stage, Stage::Migration | Stage::Kraft | Stage::Final)
                    })
                    .map(|it| it.unit.clone())
                    .collect(),
                adopted: self
                    .adopted
                    .keys()
                    .filter_map(|id| self.controllers.get(id))
                    .filter(|it| it.remote == *remote)
                    .map(|it| it.unit.clone())
                    .collect(),
                uses_zookeeper,
            },
        };
        let software = match program {
            Program::KafkaOld => Software::Old,
            Program::KraftBridge => Software::Bridge(
                plan.existing_zookeeper_jaas()
                    .map(|it| read(&it).map(Content))
                    .transpose()?,
            ),
            _ => Software::Release(self.archive(plan, program)?.clone()),
        };
        process.peers = plan
            .manifest
            .brokers()
            .map(|broker| broker.host.clone())
            .collect();
        Ok(Definition {
            id: node.id,
            unit,
            cluster_id,
            broker: process,
            role,
            software,
            config: Content(read(&config)?),
        })
    }

    /// Returns the archive of a release other than the old one.
    pub(super) fn archive(&self, plan: &Plan, program: Program) -> anyhow::Result<&Archive> {
        let release = if program == Program::KafkaBridge {
            Some(ZkRelease::NEWEST)
        } else {
            program.release()
        };
        let (major, minor) = plan.manifest.release.line();
        let oldest = release.map_or(KafkaVersion(major, minor, 0), KafkaVersion::from);
        let archive = self
            .archives
            .iter()
            .find(|it| it.version().line() == oldest.line() && it.version() >= oldest);
        archive.with_context(|| {
            format!(
                "the plan has no archive of Kafka {}; download one, and run `kraft-bridge plan --refresh {} --kafka-archive FILE`",
                release.map_or(plan.manifest.release.to_string(), |it| it.to_string()),
                quoted(&plan.path)
            )
        })
    }

    pub(super) fn broker(&self, plan: &Plan, id: NodeId) -> anyhow::Result<&BrokerHost> {
        self.brokers.get(&id).or(self.adopted.get(&id)).with_context(|| {
            format!(
                "the host of node {id} is unknown; run `kraft-bridge plan --refresh {} --ssh HOST`",
                quoted(&plan.path)
            )
        })
    }
}
