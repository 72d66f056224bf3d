//! Checks that the new installation can load every configured class, including those that the started nodes do not use.

use std::collections::BTreeMap;
use std::path::Path;

use itertools::Itertools;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_node::kafka::classes::{class_path, interface};
use kraft_bridge_plan::check::named_classes;
use kraft_bridge_protocol::text::short_list;

use super::{Cluster, node_list};
use crate::inspector::{Inspected, Inspection, inspect};
use crate::java::Launcher;
use crate::nodes::{PlannedNode, settings};
use crate::process::excerpt;
use crate::report::{Check, Status};

pub(super) const NAME: &str = "plugins";

/// A class or a JAAS file in a node's configuration.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Plugin {
    /// The class and its key, for messages.
    description: String,
    inspection: Inspection,
    /// False for a class in another plugin's key, which may never be loaded, or from elsewhere.
    is_loaded_by_kafka: bool,
}

impl Cluster<'_> {
    pub(super) async fn check_plugins(&self) -> anyhow::Result<Vec<Check>> {
        let mut checks = self.load_plugins(self.launcher, self.planned.iter()).await?;
        if let Some(launcher) = self
            .earlier
            .iter()
            .find(|launcher| launcher.line == Release::V3_9.line())
        {
            let controllers = self.planned.iter().filter(|it| it.config.roles.controller);
            checks.extend(self.load_plugins(launcher, controllers).await?);
        }
        Ok(checks)
    }

    /// Returns one check for each plugin with problems, and one for all others.
    async fn load_plugins(
        &self,
        launcher: &Launcher,
        nodes: impl Iterator<Item = &PlannedNode>,
    ) -> anyhow::Result<Vec<Check>> {
        let jaas = self.plan.view.jaas_file();
        let jaas = jaas
            .and_then(|file| Some(file.location()?.to_owned()))
            .or(self.plan.existing_zookeeper_jaas());
        let mut plugins = BTreeMap::<Plugin, Vec<&PlannedNode>>::new();
        for node in nodes {
            let modules = jaas.as_deref().and_then(|file| login_modules(node, file));
            for plugin in classes(node).into_iter().chain(modules) {
                plugins.entry(plugin).or_default().push(node);
            }
        }
        if plugins.is_empty() {
            return Ok(vec![Check::new(NAME, Status::Passed, "no class is configured")]);
        }
        let inspections = plugins
            .keys()
            .map(|plugin| plugin.inspection.clone())
            .collect_vec();
        let results = inspect(
            launcher,
            self.scratch,
            &format!("{NAME}-{}", launcher.version),
            &inspections,
        )
        .await?;
        let (mut checks, mut loaded) = (Vec::new(), Vec::new());
        for ((plugin, nodes), result) in plugins.iter().zip(results) {
            match (result.status, &plugin.inspection) {
                (Status::Passed, Inspection::Class { name, .. }) => loaded.extend(name.rsplit('.').next()),
                (Status::Passed, _) => loaded.push(plugin.description.as_str()),
                _ => checks.push(plugin.problem(&launcher.version, nodes, &result)),
            }
        }
        if !loaded.is_empty() {
            let message = format!(
                "Kafka {} loads {}",
                launcher.version,
                short_list(loaded.iter().unique())
            );
            checks.push(Check::new(NAME, Status::Passed, message));
        }
        Ok(checks)
    }
}

impl Plugin {
    fn problem(&self, version: &str, nodes: &[&PlannedNode], result: &Inspected) -> Check {
        let subject = format!(
            "{} on {}",
            self.description,
            node_list(nodes.iter().map(|node| node.id()))
        );
        let (place, file) = match &self.inspection {
            Inspection::Class { path, .. } if !path.is_empty() => (path.as_str(), nodes[0].file()),
            Inspection::Jaas { file, .. } => ("libs or CLASSPATH", file.as_path()),
            _ => ("libs or CLASSPATH", nodes[0].file()),
        };
        let check = if result.status == Status::Failed && self.is_loaded_by_kafka {
            let message = format!(
                "Kafka {version} cannot use {subject}; add a build for this release and its libraries to {place}, \
                 here and on the nodes, or remove the setting"
            );
            Check::failed(NAME, message, file)
        } else {
            let message = format!("{subject} may not work with Kafka {version}; test it with this release");
            Check::new(NAME, Status::NotChecked, message)
        };
        Check {
            log: excerpt(&result.problems, []),
            ..check
        }
    }
}

/// Returns the classes in a node's file and in its dynamic configs.
fn classes(node: &PlannedNode) -> Vec<Plugin> {
    let (file, mut plugins) = (settings(&node.config.properties), Vec::new());
    for (source, values) in [("", &file), ("the dynamic config ", &node.dynamic)] {
        for (key, value) in values {
            let Some(path) = class_path(key, &file) else {
                continue;
            };
            let interface = interface(key);
            // In a plugin's key, a value without a package is more likely an option, such as a storage class.
            let names = named_classes(key, value)
                .into_iter()
                .filter(|name| interface.is_some() || name.contains('.'));
            plugins.extend(names.map(|name| Plugin {
                description: format!("{name} in {source}{key}"),
                inspection: Inspection::Class {
                    name,
                    interface: interface.unwrap_or_default(),
                    path: path.clone(),
                },
                is_loaded_by_kafka: interface.is_some(),
            }));
        }
    }
    plugins
}

/// Returns the sections of a JAAS file that a node can use; `None` if it has no SASL listener.
fn login_modules(node: &PlannedNode, file: &Path) -> Option<Plugin> {
    let listeners = node.sasl_listeners().into_iter();
    let mut sections = listeners
        .map(|name| format!("{}.KafkaServer", name.to_lowercase()))
        .collect_vec();
    if sections.is_empty() {
        return None;
    }
    sections.push("KafkaServer".to_owned());
    Some(Plugin {
        description: format!("the login modules in {}", file.display()),
        inspection: Inspection::Jaas {
            file: file.to_owned(),
            sections,
        },
        is_loaded_by_kafka: true,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nodes::testing::node;

    #[test]
    fn classes_are_found_in_prefixed_and_dynamic_keys() {
        let lines = "listener.name.a.plain.sasl.jaas.config=a.Module required;\nconfig.providers.v.class=a.Vault\n\
            audit.sink.class=a.Sink\naudit.storage.class=COLD\nremote.log.storage.manager.class.name=a.Unused";
        let mut node = node(1, "b1", lines);
        node.dynamic
            .insert("metric.reporters".to_owned(), "a.One, a.Two".to_owned());
        let plugins = classes(&node);
        let found = plugins
            .iter()
            .map(|plugin| (plugin.description.as_str(), plugin.is_loaded_by_kafka));
        let expected = [
            ("a.Sink in audit.sink.class", false),
            ("a.Vault in config.providers.v.class", true),
            ("a.Module in listener.name.a.plain.sasl.jaas.config", true),
            ("a.One in the dynamic config metric.reporters", true),
            ("a.Two in the dynamic config metric.reporters", true),
        ];
        assert_eq!(found.collect_vec(), expected);
    }
}
