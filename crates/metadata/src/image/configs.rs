//! Dynamic configs.

use std::collections::BTreeMap;

use rpds::RedBlackTreeMapSync;

use crate::records::{ConfigRecord, ConfigResource, MetadataRecord};

/// Config overrides of every resource: name to value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Configs(
    /// By resource type, then by resource name. The cluster-wide broker default has an empty name. No map is
    /// empty.
    pub BTreeMap<ConfigResource, RedBlackTreeMapSync<String, BTreeMap<String, String>>>,
);

/// Trims the values of the two configs that controllers interpret.
///
/// Apache Kafka controllers do not trim them, and can then fail on every partition change, so that no broker
/// is unfenced (KAFKA-20532).
pub fn normalize_config_value(name: &str, value: String) -> String {
    match name {
        "min.insync.replicas" | "unclean.leader.election.enable" => value.trim().to_owned(),
        _ => value,
    }
}

impl Configs {
    /// Returns the overrides of all resources of one type.
    pub fn by_type(
        &self,
        resource: ConfigResource,
    ) -> impl Iterator<Item = (&str, &BTreeMap<String, String>)> {
        let resources = self.0.get(&resource).into_iter().flatten();
        resources.map(|(name, configs)| (name.as_str(), configs))
    }

    /// Returns the overrides of one resource.
    pub fn get(&self, resource: ConfigResource, name: &str) -> Option<&BTreeMap<String, String>> {
        self.0.get(&resource)?.get(name)
    }

    pub(super) fn records(&self) -> impl Iterator<Item = MetadataRecord> {
        self.0.iter().flat_map(|(resource_type, resources)| {
            resources.iter().flat_map(|(resource, configs)| {
                configs.iter().map(|(name, value)| {
                    ConfigRecord::new(*resource_type, resource, name, Some(value.clone())).into()
                })
            })
        })
    }

    pub(super) fn replay(&mut self, record: ConfigRecord) {
        let ConfigRecord {
            resource_type,
            resource_name,
            name,
            value,
            ..
        } = record;
        match value.map(|value| normalize_config_value(&name, value)) {
            Some(value) => {
                let resources = self.0.entry(resource_type).or_default();
                match resources.get_mut(&resource_name) {
                    Some(configs) => drop(configs.insert(name, value)),
                    None => resources.insert_mut(resource_name, BTreeMap::from([(name, value)])),
                }
            }
            None => self.change(resource_type, &resource_name, |configs| {
                configs.remove(&name);
            }),
        }
    }

    /// Removes a deleted topic's configs. Kafka has had bugs that restored them for a new topic with the same
    /// name.
    pub(super) fn remove_topic(&mut self, topic: &str) {
        self.change(ConfigResource::Topic, topic, BTreeMap::clear);
    }

    fn change(
        &mut self,
        resource: ConfigResource,
        name: &str,
        change: impl FnOnce(&mut BTreeMap<String, String>),
    ) {
        let Some(resources) = self.0.get_mut(&resource) else {
            return;
        };
        let Some(configs) = resources.get_mut(name) else {
            return;
        };
        change(configs);
        if configs.is_empty() {
            resources.remove_mut(name);
        }
        if resources.is_empty() {
            self.0.remove(&resource);
        }
    }
}
