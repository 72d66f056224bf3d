//! Configs of topics and brokers, and how brokers learn of them.

use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_protocol::NodeId;
use sha2::{Digest, Sha256};

use super::Planner;
use crate::legacy::password_encoder::{is_encoded, is_password};
use crate::legacy::paths::{broker_config_path, topic_config_path};
use crate::legacy::{ConfigMap, configs};
use crate::znode::Unit;

impl Planner<'_> {
    /// A topic has this znode as long as it lives, without overrides as well. Nobody has to learn that the configs of
    /// no topic are gone.
    pub(super) fn topic_configs(&mut self, topic: &str) -> Unit {
        let path = topic_config_path(topic);
        let known = self.observed.topic_configs.contains_key(topic);
        match self.wanted.topic_configs(topic) {
            None if self.wanted.image.topics.get(topic).is_none() => {
                self.remove(&path, known.then(|| path.clone()))
            }
            configs => self.configs(path, &configs.cloned().unwrap_or_default(), known),
        }
    }

    /// The dynamic configs of a broker, `None` for the default of all.
    pub(super) fn broker_configs(&mut self, broker: Option<NodeId>) -> Unit {
        let name = broker.map_or_else(String::new, |id| id.to_string());
        let wanted = self.wanted.image.configs.get(ConfigResource::Broker, &name);
        let path = broker_config_path(broker);
        let stored = self.stored_broker_configs(broker);
        let encoder = self
            .options
            .password_encoder
            .as_ref()
            .filter(|_| self.opens(broker));
        let written = |(key, value): (&String, &String)| {
            let value = match encoder {
                _ if !is_password(key) => value.clone(),
                Some(encoder) => encoder.encode(value, self.seed([&path, key, value])),
                None => stored.get(key).filter(|stored| is_encoded(stored))?.clone(),
            };
            Some((key.clone(), value))
        };
        let configs: ConfigMap = wanted.into_iter().flatten().filter_map(written).collect();
        if configs == stored {
            return Unit::new();
        }
        let known = self.observed.broker_configs.contains_key(&broker);
        self.configs(path, &configs, known)
    }

    /// Whether the secret is the broker's, as far as its passwords tell: it could not open what another one encodes.
    fn opens(&self, broker: Option<NodeId>) -> bool {
        let mut unopened = self.observed.unopened_passwords.keys();
        let opened = self.observed.broker_configs.get(&broker);
        unopened.all(|(of, _)| *of != broker)
            || opened.is_some_and(|configs| configs.keys().any(|key| is_password(key)))
    }

    /// What ZooKeeper has of a broker, passwords that could not be opened as they are.
    fn stored_broker_configs(&self, broker: Option<NodeId>) -> ConfigMap {
        let opened = self.observed.broker_configs.get(&broker).into_iter().flatten();
        let opened = opened.map(|(key, value)| (key.clone(), value.clone()));
        let unopened = self.observed.unopened_passwords.iter();
        let unopened = unopened.filter(|((of, _), _)| *of == broker);
        let unopened = unopened.map(|((_, key), value)| (key.clone(), value.0.clone()));
        opened.chain(unopened).collect()
    }

    /// Another one for each password, as long as the plan's entropy is random.
    fn seed(&self, parts: [&str; 3]) -> [u8; 32] {
        let mut seed = Sha256::new_with_prefix(self.options.entropy);
        parts.iter().for_each(|part| seed.update(Sha256::digest(part)));
        seed.finalize().into()
    }

    /// Writes an entity's configs, be there none, and tells brokers of it.
    pub(super) fn configs(&mut self, path: String, configs: &ConfigMap, known: bool) -> Unit {
        let entity = path.strip_prefix("/config/").expect("configs are below /config");
        let change = configs::encode_change(entity);
        let mut unit = self.write(path, configs::encode(configs), known);
        unit.extend(self.notify("/config/changes/config_change_", change));
        unit
    }
}
