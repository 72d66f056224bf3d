//! Decides what a node's unit runs.

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::Context;
use kraft_bridge_config::KafkaConfig;
use kraft_bridge_log_dir::log_dir_paths;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_node::host::archive::Archive;
use kraft_bridge_node::host::{Broker, Content, Controller, Definition, Role, Software, Stop, environment};
use kraft_bridge_plan::{Node, Plan, Program, Stage, quoted};
use kraft_bridge_protocol::NodeId;

use super::{BrokerHost, Fleet};
use crate::files::read;
use crate::remote::Remote;

impl Fleet {
    /// Returns true if a node runs in a unit of the operator, and false if its unit is generated.
    pub(super) fn keeps_unit(&self, node: &Node) -> bool {
        node.broker.is_some() || self.adopted.contains_key(&node.id)
    }

    /// Returns a node's host and unit.
    pub(super) fn place(&self, plan: &Plan, node: &Node) -> anyhow::Result<(&Remote, Stop)> {
        let controller = self
            .controllers
            .get(&node.id)
            .filter(|controller| controller.host == *node.host);
        let (remote, unit) = match controller {
            Some(controller) => (&controller.remote, &controller.unit),
            None => {
                let broker = self.broker(plan, node.id)?;
                (&broker.remote, &broker.process.unit.name)
            }
        };
        let stop = Stop {
            unit: unit.clone(),
            cluster_id: plan.manifest.cluster_id.clone(),
            is_broker: node.broker.is_some(),
            keeps_unit: self.keeps_unit(node),
        };
        Ok((remote, stop))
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
        let broker = self.broker(plan, self.template_id(plan, node))?;
        let config_path = plan.config(node, stage);
        let mut process = self.template(plan, node, program, stage)?.process;
        let uses_zookeeper = !matches!(stage, Stage::Kraft | Stage::Final);
        let role = match self.controllers.get(&node.id) {
            Some(_) if self.keeps_unit(node) => Role::AdoptedController { uses_zookeeper },
            Some(controller) => {
                let config = KafkaConfig::decode(plan.load_config(node, stage)?)?;
                Role::Controller(Controller {
                    port_offset: controller.port_offset,
                    directories: log_dir_paths(&config),
                    copies: (*remote != broker.remote).then(|| input_files(broker, &process)),
                })
            }
            None => Role::Broker {
                controllers: self.controller_units(remote, stage),
                adopted: self.adopted_units(remote),
                uses_zookeeper,
            },
        };
        let software = self.software(plan, program)?;
        process.peers = plan
            .manifest
            .brokers()
            .map(|broker| broker.host.clone())
            .collect();
        let config = Content(read(&config_path)?);
        Ok(Definition {
            id: node.id,
            unit,
            cluster_id,
            broker: process,
            role,
            software,
            config,
        })
    }

    /// Returns the units of the controllers on a host, or none in a stage without controllers.
    fn controller_units(&self, remote: &Remote, stage: Stage) -> Vec<String> {
        if !matches!(stage, Stage::Migration | Stage::Kraft | Stage::Final) {
            return Vec::new();
        }
        self.controllers
            .values()
            .filter(|controller| controller.remote == *remote)
            .map(|controller| controller.unit.clone())
            .collect()
    }

    /// Returns the units of the adopted controllers on a host.
    fn adopted_units(&self, remote: &Remote) -> Vec<String> {
        self.adopted
            .keys()
            .filter_map(|id| self.controllers.get(id))
            .filter(|controller| controller.remote == *remote)
            .map(|controller| controller.unit.clone())
            .collect()
    }

    fn software(&self, plan: &Plan, program: Program) -> anyhow::Result<Software> {
        Ok(match program {
            Program::KafkaOld => Software::Old,
            Program::KraftBridge => {
                let jaas = match plan.existing_zookeeper_jaas() {
                    Some(path) => Some(Content(read(&path)?)),
                    None => None,
                };
                Software::Bridge(jaas)
            }
            _ => Software::Release(self.archive(plan, program)?.clone()),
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
            .find(|archive| archive.version().line() == oldest.line() && archive.version() >= oldest);
        archive.with_context(|| {
            format!(
                "the plan has no archive of Kafka {}; download one, and run `kraft-bridge plan --refresh {} --kafka-archive FILE`",
                release.map_or(plan.manifest.release.to_string(), |release| release.to_string()),
                quoted(&plan.path)
            )
        })
    }

    /// Returns the host of a broker or of an adopted controller.
    pub(super) fn broker(&self, plan: &Plan, id: NodeId) -> anyhow::Result<&BrokerHost> {
        self.brokers.get(&id).or(self.adopted.get(&id)).with_context(|| {
            format!(
                "the host of node {id} is unknown; run `kraft-bridge plan --refresh {} --ssh HOST`",
                quoted(&plan.path)
            )
        })
    }
}

/// Returns the files of `broker` that are inputs of `process`.
fn input_files(broker: &BrokerHost, process: &Broker) -> BTreeSet<PathBuf> {
    broker
        .files
        .iter()
        .filter(|file| environment::is_input(process, file))
        .cloned()
        .collect()
}
