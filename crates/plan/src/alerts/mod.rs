//! Prometheus alert rules for the cluster of a plan.
//!
//! Each `.yml` file is one rule group. A plan gets only the groups whose metrics its nodes export.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;

use crate::sequencer::step::included;
use crate::{Manifest, Method, Node};

/// The runbook's section about the metrics that KRaft mode removes or moves to the controllers.
pub(crate) const CHANGED_METRICS: &str = include_str!("changed_metrics.md");

/// Excludes the phases in which the metadata log does not describe the cluster.
const UNLESS_ZOOKEEPER: &str = r#"
          unless on (job, instance) kraft_bridge_migration_phase{phase=~"shadow|rolled-back"} == 1"#;

const KRAFT_BRIDGE_NOTE: &str = "\
# kraft-bridge controllers export metrics at kraft.bridge.metrics.address in their files. By default, that is on
# 127.0.0.1: scrape it with an agent on each host, or pass `--metrics 0.0.0.0:9404` to `plan`.
";
const JMX_NOTE: &str = "\
# Apache Kafka exports metrics only with the Prometheus JMX exporter. The rules use its usual names, as with
# `lowercaseOutputName: true` and the pattern kafka_$1_$2_$3. A rule whose metric is missing does not fire.
";

/// Returns a Prometheus rule file for the cluster. A comment at the top contains the scrape configuration
/// that the rules require, with the nodes' metrics `ports`. A node with a known JMX exporter has its port in `exporters`.
pub fn alert_rules(
    manifest: &Manifest,
    ports: &BTreeMap<NodeId, u16>,
    exporters: &BTreeMap<NodeId, u16>,
) -> String {
    let has_phases = manifest.method == Method::Online && manifest.controller_behavior().maintains_parity;
    let runs_kraft_bridge = has_phases || manifest.keeps_controllers;
    let ends_on_kafka = !manifest.keeps_controllers;
    // The id becomes part of YAML and PromQL strings, and ZooKeeper allows any text.
    let cluster = manifest
        .cluster_id
        .replace(|c: char| !c.is_ascii_alphanumeric() && c != '-', "_");
    let header = format!(
        "# Prometheus alert rules for the Kafka cluster {cluster}. Add this file to `rule_files` when the\n\
         # controllers have started; until then, KafkaNoActiveController would fire.\n#\n"
    );
    let mut of_kafka = ports.clone();
    of_kafka.extend(exporters);
    let (first, last) = (
        targets(ports, manifest.controllers()),
        targets(&of_kafka, manifest.controllers()),
    );
    let controllers = scrape_job("CONTROLLER_JOB", if runs_kraft_bridge { &first } else { &last });
    let switch = format!("#       # After the migration, replace them with [{last}].\n");
    let brokers = scrape_job("BROKER_JOB", &targets(&of_kafka, manifest.brokers()));
    let parts = [
        (true, header.as_str()),
        (runs_kraft_bridge, KRAFT_BRIDGE_NOTE),
        (
            !runs_kraft_bridge,
            "# This plan runs no kraft-bridge controller, so all rules use Apache Kafka's metrics.\n",
        ),
        (ends_on_kafka, JMX_NOTE),
        (
            true,
            "#\n# The rules select these job names. Adjust the ports.\n#\n# scrape_configs:\n",
        ),
        (true, &controllers),
        (runs_kraft_bridge && ends_on_kafka && first != last, &switch),
        (ends_on_kafka, &brokers),
        (true, "groups:\n"),
        (true, include_str!("controllers.yml")),
        (runs_kraft_bridge, include_str!("replicas.yml")),
        (has_phases, include_str!("migration.yml")),
        (ends_on_kafka, include_str!("kafka.yml")),
    ];
    let text = included(parts).concat();
    text.replace("UNLESS_ZOOKEEPER", if has_phases { UNLESS_ZOOKEEPER } else { "" })
        .replace("CONTROLLER_JOB", &format!("kafka-controllers-{cluster}"))
        .replace("BROKER_JOB", &format!("kafka-brokers-{cluster}"))
}

/// Returns an entry of `scrape_configs` as a comment.
fn scrape_job(name: &str, targets: &str) -> String {
    format!("#   - job_name: {name}\n#     static_configs:\n#       - targets: [{targets}]\n")
}

/// Returns the quoted addresses of the nodes.
fn targets<'a>(ports: &BTreeMap<NodeId, u16>, nodes: impl Iterator<Item = &'a Node>) -> String {
    let target = |node: &Node| {
        let (host, port) = (node.host.to_string(), *ports.get(&node.id)?);
        Some(format!("{:?}", Endpoint { host, port }.to_string()))
    };
    nodes.filter_map(target).join(", ")
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::release::Release;

    use super::*;
    use crate::Form;

    fn rules(method: Method, keeps_controllers: bool) -> String {
        let node = |id, host: &str| {
            let endpoint = Some(Endpoint {
                host: host.to_owned(),
                port: 9092,
            });
            Node {
                id: NodeId(id),
                host: host.parse().unwrap(),
                form: Form::Properties,
                broker: endpoint.clone().filter(|_| id < 3000),
                controller: endpoint.filter(|_| id >= 3000),
                original: None,
            }
        };
        let manifest = Manifest {
            format: Manifest::FORMAT,
            cluster_id: "a-\"b".to_owned(),
            method,
            release: Release::NEWEST,
            source_release: "3.9".to_owned(),
            is_source_release_exact: true,
            upgrade: crate::Upgrade::None,
            raises_protocol: false,
            upgrades_in_dual_write: false,
            controller_kind: Default::default(),
            keeps_controllers,
            can_hand_over: false,
            has_dynamic_quorum: false,
            node_principals: Vec::new(),
            removed_brokers: Vec::new(),
            zookeeper: None,
            accepted: Vec::new(),
            nodes: vec![node(1, "a"), node(3000, "a"), node(3001, "b")],
        };
        let ports = [(NodeId(1), 9405), (NodeId(3000), 9404), (NodeId(3001), 9404)];
        alert_rules(
            &manifest,
            &ports.into(),
            &[(NodeId(1), 7071), (NodeId(3000), 7081)].into(),
        )
    }

    #[test]
    fn scrape_targets_are_the_nodes_of_the_plan() {
        let rules = rules(Method::Online, false);
        for expected in [
            "job_name: kafka-controllers-a-_b\n",
            r#"targets: ["a:9404", "b:9404"]"#,
            r#"replace them with ["a:7081", "b:9404"]"#,
            r#"targets: ["a:7071"]"#,
            r#"{job="kafka-brokers-a-_b"}"#,
        ] {
            assert!(rules.contains(expected), "{expected} is not in\n{rules}");
        }
    }

    #[test]
    fn rules_use_only_metrics_that_the_plan_exports() {
        for (method, keeps_controllers, expected) in [
            (Method::Offline, false, [false, false, true]),
            (Method::Offline, true, [true, false, false]),
            (Method::Online, false, [true, true, true]),
            (Method::Online, true, [true, true, false]),
        ] {
            let rules = rules(method, keeps_controllers);
            let used =
                ["kraft_bridge_", "zkwritebehindlag", "replicamanager"].map(|name| rules.contains(name));
            assert_eq!(used, expected, "{rules}");
        }
    }
}
