//! Plans writes of topic and broker configs, with their change notifications.

use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_protocol::NodeId;
use sha2::{Digest, Sha256};

use super::Planner;
use crate::legacy::password_encoder::{is_encoded, is_password};
use crate::legacy::paths::{broker_config_path, topic_config_path};
use crate::legacy::{ConfigMap, configs};
use crate::znode::ZkTransaction;

impl Planner<'_> {
    /// Plans a topic's config znode, which exists as long as the topic does, even without overrides. Deleting
    /// the configs of a deleted topic needs no notification.
    pub(super) fn topic_configs(&mut self, topic: &str) -> ZkTransaction {
        let path = topic_config_path(topic);
        let known = self.observed.topic_configs.contains_key(topic);
        match self.wanted.topic_configs(topic) {
            None if self.wanted.image.topics.get(topic).is_none() => {
                self.remove(&path, known.then(|| path.clone()))
            }
            configs => self.configs(path, &configs.cloned().unwrap_or_default(), known),
        }
    }

    /// Plans the dynamic configs of a broker, or the cluster-wide defaults if `broker` is `None`.
    pub(super) fn broker_configs(&mut self, broker: Option<NodeId>) -> ZkTransaction {
        let name = broker.map_or_else(String::new, |id| id.to_string());
        let wanted = self.wanted.image.configs.get(ConfigResource::Broker, &name);
        let path = broker_config_path(broker);
        let stored = self.stored_broker_configs(broker);
        let encoder = self
            .options
            .password_encoder
            .as_ref()
            .filter(|_| self.secret_matches(broker));
        let written = |(key, value): (&String, &String)| {
            let value = match encoder {
                _ if !is_password(key) => value.clone(),
                Some(encoder) => encoder
                    .for_broker(broker)
                    .encode(value, self.seed([&path, key, value])),
                None => stored.get(key).filter(|stored| is_encoded(stored))?.clone(),
            };
            Some((key.clone(), value))
        };
        let configs: ConfigMap = wanted.into_iter().flatten().filter_map(written).collect();
        if configs == stored {
            return ZkTransaction::new();
        }
        let known = self.observed.broker_configs.contains_key(&broker);
        self.configs(path, &configs, known)
    }

    /// Returns true unless the stored passwords show that the broker uses a different secret, in which case
    /// it could not decrypt new ones.
    fn secret_matches(&self, broker: Option<NodeId>) -> bool {
        let mut encrypted = self.observed.undecrypted_passwords.keys();
        let decrypted = self.observed.broker_configs.get(&broker);
        encrypted.all(|(owner, _)| *owner != broker)
            || decrypted.is_some_and(|configs| configs.keys().any(|key| is_password(key)))
    }

    /// Returns a broker's configs in ZooKeeper, with undecryptable passwords in their stored form.
    fn stored_broker_configs(&self, broker: Option<NodeId>) -> ConfigMap {
        let decrypted = self.observed.broker_configs.get(&broker).into_iter().flatten();
        let decrypted = decrypted.map(|(key, value)| (key.clone(), value.clone()));
        let encrypted = self.observed.undecrypted_passwords.iter();
        let encrypted = encrypted.filter(|((owner, _), _)| *owner == broker);
        let encrypted = encrypted.map(|((_, key), value)| (key.clone(), value.0.clone()));
        decrypted.chain(encrypted).collect()
    }

    /// Derives a distinct seed for each password from the plan's entropy.
    fn seed(&self, parts: [&str; 3]) -> [u8; 32] {
        let mut seed = Sha256::new_with_prefix(self.options.entropy);
        parts.iter().for_each(|part| seed.update(Sha256::digest(part)));
        seed.finalize().into()
    }

    /// Writes an entity's configs, even if empty, and notifies the brokers.
    pub(super) fn configs(&mut self, path: String, configs: &ConfigMap, known: bool) -> ZkTransaction {
        let entity = path
            .strip_prefix("/config/")
            .expect("config paths start with /config/");
        let change = configs::encode_change(entity);
        let mut txn = self.write(path, configs::encode(configs), known);
        txn.extend(self.notify("/config/changes/config_change_", change));
        txn
    }
}
