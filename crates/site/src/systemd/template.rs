//! Decides which parts of a broker's process a node gets.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_config::Properties;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_node::host::{Broker, environment};
use kraft_bridge_node::kafka::Settings;
use kraft_bridge_node::kafka::classes::required_classes;
use kraft_bridge_plan::{Node, Plan, Program, Stage};
use kraft_bridge_protocol::NodeId;

use super::Fleet;

/// The packages of the classes that a release contains.
const KAFKA_PACKAGES: [&str; 3] = ["kafka.", "org.apache.kafka.", "com.sun.security."];

/// The process that a node is modeled on.
pub(super) struct Template {
    pub(super) process: Broker,
    /// The parts that a controller on another host gets only if the operator accepts this finding.
    pub(super) finding: Option<Finding>,
}

impl Fleet {
    /// Returns the node whose process a node gets: the node itself, else a broker on its host, else the first broker.
    pub(super) fn template_id(&self, plan: &Plan, node: &Node) -> NodeId {
        let nearest = plan
            .manifest
            .brokers()
            .min_by_key(|broker| broker.host != node.host);
        nearest.filter(|_| !self.keeps_unit(node)).unwrap_or(node).id
    }

    /// Returns the port of each node's JMX exporter once it runs Apache Kafka. A controller on a host without a broker
    /// has none, unless the operator has accepted that broker's code.
    pub fn exporter_ports(&self, plan: &Plan) -> BTreeMap<NodeId, u16> {
        let mut accepted = plan.manifest.accepted.iter();
        let has_all_code = accepted.any(|acceptance| acceptance.covers(&Code::CodeFromBroker.summary_at("")));
        let port = |node: &Node| {
            let broker = self.broker(plan, self.template_id(plan, node)).ok()?;
            let port = environment::exporter_port(&broker.process.with_edits())?;
            match self.controllers.get(&node.id).filter(|_| !self.keeps_unit(node)) {
                Some(place) if place.remote != broker.remote && !has_all_code => None,
                Some(place) => port.checked_add(place.port_offset),
                None => Some(port),
            }
        };
        let nodes = plan.manifest.nodes.iter();
        nodes.filter_map(|node| Some((node.id, port(node)?))).collect()
    }

    /// Returns the process for a node that runs `program` with the plan's file for `stage`.
    pub(super) fn template(
        &self,
        plan: &Plan,
        node: &Node,
        program: Program,
        stage: Stage,
    ) -> anyhow::Result<Template> {
        let id = self.template_id(plan, node);
        let broker = self.broker(plan, id)?;
        let mut template = Template {
            process: if id == node.id {
                broker.process.clone()
            } else {
                broker.process.with_edits()
            },
            finding: None,
        };
        let is_restricted = self
            .controllers
            .get(&node.id)
            .is_some_and(|place| place.is_restricted && place.remote != broker.remote && id != node.id);
        if !is_restricted {
            return Ok(template);
        }
        let file = Properties::read(&plan.config(node, stage))?;
        let settings = Settings::from_iter(
            file.with_prefix("")
                .map(|(key, value)| (key.to_owned(), value.to_owned())),
        );
        let restricted = template.process.restricted(&settings);
        let mut required = restricted.required;
        let mut omitted = Vec::new();
        if program != Program::KraftBridge {
            let plugins = template
                .process
                .plugins
                .iter()
                .map(|path| path.display().to_string());
            omitted = restricted.omitted;
            if needs_plugins(&settings) {
                required.extend(plugins);
            } else {
                omitted.extend(plugins);
            }
        }
        let parts = required.iter().chain(&omitted).join(", ");
        let finding = |verb: &str| {
            let problem = format!("controller {} {verb} {parts} of broker {id}", node.id);
            Code::CodeFromBroker.at(node.host.to_string(), problem)
        };
        let accepted = finding("will run with");
        let mut acceptances = plan.manifest.accepted.iter();
        if !parts.is_empty() && acceptances.any(|acceptance| acceptance.covers(&accepted)) {
            template.finding = Some(accepted.with_severity(Severity::Info));
            return Ok(template);
        }
        template.process = restricted.broker;
        if !required.is_empty() {
            template.finding = Some(finding("needs"));
        } else if !parts.is_empty() {
            template.finding = Some(finding("will run without").with_severity(Severity::Warning));
        }
        Ok(template)
    }
}

/// Returns true if a configuration names a class that no release contains.
fn needs_plugins(settings: &Settings) -> bool {
    let mut classes = required_classes(settings).into_iter().map(|(_, class, _)| class);
    classes.any(|class| !KAFKA_PACKAGES.iter().any(|package| class.starts_with(package)))
}
