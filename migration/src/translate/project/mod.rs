//! Projects the metadata image onto the legacy model: the inverse of [`crate::translate`].
//!
//! Topics, credentials and tokens are compared in their image form and converted only when they are written.
//! Metadata that ZooKeeper keys or groups differently is regrouped here.

mod acls;
mod scram;
mod tokens;
mod topics;

use std::collections::BTreeMap;
use std::sync::OnceLock;

use kraft_bridge_metadata::image::{self, METADATA_VERSION, MetadataImage};
use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::NodeId;
pub use scram::credential;
pub use tokens::token;
pub use topics::{state, topic};

use crate::legacy::acls::Acls;
use crate::legacy::{Broker, ConfigMap, Endpoint, LegacyCluster, QuotaEntity, QuotaName};

/// A view of an image, organized as in ZooKeeper mode.
#[derive(Clone, Debug)]
pub struct Projection<'a> {
    /// The image.
    pub image: &'a MetadataImage,
    /// ACLs that the image probably has too.
    expected_acls: Option<&'a Acls>,
    /// The image's ACLs; `None` if they equal `expected_acls`.
    acls: OnceLock<Option<Acls>>,
}

impl<'a> Projection<'a> {
    /// Creates the projection of an image.
    pub fn new(image: &'a MetadataImage) -> Projection<'a> {
        Projection {
            image,
            expected_acls: None,
            acls: OnceLock::new(),
        }
    }

    /// Lets [`Projection::acls`] return `expected` instead of a copy, if the image has exactly these ACLs.
    pub fn sharing_acls(self, expected: &'a Acls) -> Projection<'a> {
        Projection {
            expected_acls: Some(expected),
            ..self
        }
    }

    /// Returns the ACLs by resource.
    pub fn acls(&self) -> &Acls {
        let own = self.acls.get_or_init(|| {
            let entries = acls::sorted(self.image);
            let is_shared = self
                .expected_acls
                .is_some_and(|expected| acls::equal(&entries, expected));
            (!is_shared).then(|| acls::group(&entries))
        });
        own.as_ref()
            .or(self.expected_acls)
            .expect("only expected ACLs are shared")
    }

    /// Returns the config overrides of a topic.
    pub fn topic_configs(&self, topic: &str) -> Option<&'a ConfigMap> {
        self.image.configs.get(ConfigResource::Topic, topic)
    }

    /// Returns the overrides by broker, `None` for the cluster-wide default. Skips non-numeric names.
    pub fn broker_configs(&self) -> BTreeMap<Option<NodeId>, &'a ConfigMap> {
        let configs = self.image.configs.by_type(ConfigResource::Broker);
        configs
            .filter_map(|(name, configs)| match name {
                "" => Some((None, configs)),
                name => {
                    let id: NodeId = name.parse().ok()?;
                    // Brokers match their id exactly, so `01` applies to no broker.
                    (id.to_string() == name).then_some((Some(id), configs))
                }
            })
            .collect()
    }

    /// Returns the quotas by entity.
    pub fn quotas(&self) -> BTreeMap<QuotaEntity, &'a BTreeMap<String, f64>> {
        let quotas = self.image.client_quotas.0.iter();
        quotas
            .filter_map(|(entity, quotas)| Some((quota_entity(entity)?, quotas)))
            .collect()
    }

    /// Returns the unfenced brokers.
    pub fn brokers(&self) -> BTreeMap<NodeId, Broker> {
        let live = self.image.brokers.iter().filter(|(_, broker)| !broker.fenced);
        live.map(|(id, registration)| (*id, broker(registration)))
            .collect()
    }

    /// Returns the part of the legacy model that configuration files depend on.
    pub fn cluster(&self, cluster_id: &str) -> LegacyCluster {
        let image = self.image;
        let topic_configs = image.configs.by_type(ConfigResource::Topic);
        LegacyCluster {
            cluster_id: Some(cluster_id.to_owned()),
            brokers: self.brokers(),
            topics: image
                .topics
                .iter()
                .map(|(name, it)| (name.to_owned(), topic(it)))
                .collect(),
            topic_configs: topic_configs
                .map(|(name, it)| (name.to_owned(), it.clone()))
                .collect(),
            broker_configs: self
                .broker_configs()
                .into_iter()
                .map(|(id, it)| (id, it.clone()))
                .collect(),
            quotas: self
                .quotas()
                .into_iter()
                .map(|(entity, it)| (entity, it.clone()))
                .collect(),
            scram: image
                .scram
                .iter()
                .map(|(user, it)| (user.clone(), credential(it)))
                .collect(),
            acls: self.acls().clone(),
            ..LegacyCluster::default()
        }
    }

    /// Returns whether Kafka 4.0 or later uses the log, judging by the metadata version or node support.
    pub fn is_at_least_4(&self) -> bool {
        let last_3x_version = Release::V3_9.metadata_version();
        let level = self.image.features.metadata_version();
        let brokers = self.image.brokers.values().flat_map(|broker| &broker.features);
        let controllers = self
            .image
            .controllers
            .values()
            .flat_map(|controller| &controller.features);
        let mut supported = brokers
            .chain(controllers)
            .filter(|feature| feature.name == METADATA_VERSION);
        level.is_some_and(|level| level > last_3x_version)
            || supported.any(|feature| feature.max_supported_version > last_3x_version.0)
    }
}

fn broker(registration: &image::BrokerRegistration) -> Broker {
    let endpoints = registration.end_points.iter().map(|listener| {
        let endpoint = Endpoint {
            host: listener.host.clone(),
            port: listener.port,
            security_protocol: listener.security_protocol,
        };
        (listener.name.clone(), endpoint)
    });
    Broker {
        // The format of Kafka 2.7 and later.
        payload_version: 5,
        endpoints: endpoints.collect(),
        rack: registration.rack.clone(),
        epoch: registration.broker_epoch,
    }
}

/// Converts a quota entity to its legacy form; `None` for a combination that replay rejects.
fn quota_entity(entity: &image::QuotaEntity) -> Option<QuotaEntity> {
    let name = |kind: &str| {
        entity
            .get(kind)
            .map(|name| name.clone().map_or(QuotaName::Default, QuotaName::Named))
    };
    match (name("user"), name("client-id"), name("ip")) {
        (Some(user), Some(client), None) => Some(QuotaEntity::UserClient(user, client)),
        (Some(user), None, None) => Some(QuotaEntity::User(user)),
        (None, Some(client), None) => Some(QuotaEntity::Client(client)),
        (None, None, Some(ip)) => Some(QuotaEntity::Ip(ip)),
        _ => None,
    }
}
