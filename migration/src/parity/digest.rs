//! Digests of the compared ZooKeeper and KRaft metadata, in a common canonical form.
//!
//! ```text
//! kind ▸ entities in order ▸ each: tag, name and fields, every part length-prefixed
//! ```
//!
//! The two digests are equal if there are no differences, not even explained ones. Only the names of secrets
//! are included, so that a published digest cannot be used to guess passwords.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_metadata::image::Reassignment;
use kraft_bridge_protocol::{NodeId, NodeIds, PartitionId, Uuid};
use sha2::{Digest, Sha256};

use crate::legacy::acls::Acls;
use crate::legacy::paths::quota_path;
use crate::legacy::{ConfigMap, DelegationToken, LegacyCluster, PartitionState, QuotaEntity};
use crate::secrets::{is_redacted_broker_config, is_secret_config};
use crate::translate::ids;
use crate::translate::project::{self, Projection};

/// Number of bytes buffered before they are hashed.
const BUFFER_BYTES: usize = 16 * 1024;

/// Returns the hexadecimal digest of the ZooKeeper side. Topics that are not migrated are excluded.
pub fn for_zookeeper(cluster: &LegacyCluster) -> String {
    let mut canonical = CanonicalHasher::default();
    canonical.part(ids::cluster_id(cluster).unwrap_or_default().as_bytes());
    for (name, topic) in cluster.live_topics() {
        canonical.topic(name, topic.id);
        for (id, partition) in topic.partitions.scan() {
            let state = partition.state.unwrap_or_else(|| PartitionState {
                isr: partition.replicas.clone(),
                ..PartitionState::default()
            });
            let reassignment = partition.reassignment.as_deref();
            canonical.partition(id, &partition.replicas, reassignment, &state, &[]);
        }
        canonical.configs(cluster.topic_configs.get(name), is_secret_config);
    }
    for (broker, configs) in &cluster.broker_configs {
        canonical.broker(*broker, configs);
    }
    for (entity, quotas) in &cluster.quotas {
        canonical.quotas(entity, quotas);
    }
    for ((user, mechanism), credential) in &cluster.scram {
        canonical.credential(user, mechanism.name(), credential.iterations);
    }
    canonical.acls(&cluster.acls);
    for (id, token) in &cluster.tokens {
        canonical.token(id, token);
    }
    canonical.numbers(&[cluster.producer_ids.map_or(-1, |block| block.last.0 + 1)]);
    canonical.finish()
}

/// Returns the hexadecimal digest of the KRaft side. KRaft-only metadata is excluded.
pub fn for_kraft(wanted: &Projection<'_>, cluster_id: Option<&str>) -> String {
    let image = wanted.image;
    let mut canonical = CanonicalHasher::default();
    canonical.part(cluster_id.unwrap_or_default().as_bytes());
    for (name, topic) in image.topics.iter() {
        canonical.topic(name, Some(topic.id));
        for (id, partition) in topic.partitions.scan() {
            // The projection replaces an empty ISR with the ELR, but the digest distinguishes them.
            let state = PartitionState {
                isr: partition.isr.clone(),
                ..project::state(&partition)
            };
            let reassignment = partition.reassignment.as_deref();
            let eligible = partition.eligible_leader_replicas();
            canonical.partition(id, &partition.replicas, reassignment, &state, eligible);
        }
        canonical.configs(wanted.topic_configs(name), is_secret_config);
    }
    for (broker, configs) in wanted.broker_configs() {
        canonical.broker(broker, configs);
    }
    for (entity, quotas) in wanted.quotas() {
        canonical.quotas(&entity, quotas);
    }
    for ((user, mechanism), credential) in image.scram.iter() {
        canonical.credential(user, mechanism.name(), credential.iterations);
    }
    canonical.acls(wanted.acls());
    for (id, token) in image.tokens.iter() {
        canonical.token(id, &project::token(token));
    }
    canonical.numbers(&[image
        .producer_ids
        .as_ref()
        .map_or(-1, |record| record.next_producer_id.0)]);
    canonical.finish()
}

/// Tag that precedes each entity, so that the end of a list is unambiguous.
#[derive(Clone, Copy)]
#[repr(u8)]
enum Tag {
    Topic,
    Partition,
    Config,
    Broker,
    QuotaEntity,
    Quota,
    Credential,
    Resource,
    Acl,
    Token,
}

#[derive(Default)]
struct CanonicalHasher {
    digest: Sha256,
    buffer: Vec<u8>,
}

impl CanonicalHasher {
    /// Starts an entity with its tag and its text fields.
    fn entity(&mut self, tag: Tag, texts: &[&str]) {
        self.buffer.push(tag as u8);
        texts.iter().for_each(|text| self.part(text.as_bytes()));
    }

    fn part(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(&(bytes.len() as u64).to_be_bytes());
        self.buffer.extend_from_slice(bytes);
        self.flush_if_full();
    }

    fn numbers(&mut self, numbers: &[i64]) {
        numbers
            .iter()
            .for_each(|number| self.buffer.extend_from_slice(&number.to_be_bytes()));
        self.flush_if_full();
    }

    fn flush_if_full(&mut self) {
        if self.buffer.len() >= BUFFER_BYTES {
            self.digest.update(&self.buffer);
            self.buffer.clear();
        }
    }

    fn topic(&mut self, name: &str, id: Option<Uuid>) {
        self.entity(Tag::Topic, &[name]);
        self.part(&id.unwrap_or(Uuid::ZERO).0);
    }

    /// Adds a partition. `eligible` is its ELR, which is always empty for ZooKeeper.
    fn partition(
        &mut self,
        id: PartitionId,
        replicas: &[NodeId],
        reassignment: Option<&Reassignment>,
        state: &PartitionState,
        eligible: &[NodeId],
    ) {
        self.entity(Tag::Partition, &[]);
        let leader = state.leader.map_or(-1, |id| id.0);
        self.ids([id.0, leader, state.leader_epoch.0, state.partition_epoch.0].into_iter());
        self.ids(replicas.iter().map(|id| id.0));
        let adding = reassignment.map_or(&[][..], |lists| &lists.adding);
        let removing = reassignment.map_or(&[][..], |lists| &lists.removing);
        for set in [adding, removing, &state.isr, eligible] {
            let mut sorted: NodeIds = set.iter().copied().collect();
            sorted.sort_unstable();
            self.ids(sorted.iter().map(|id| id.0));
        }
        self.buffer.push(state.recovering.into());
        self.flush_if_full();
    }

    fn ids(&mut self, ids: impl ExactSizeIterator<Item = i32>) {
        self.buffer.extend_from_slice(&(ids.len() as u64).to_be_bytes());
        ids.for_each(|id| self.buffer.extend_from_slice(&id.to_be_bytes()));
    }

    fn configs(&mut self, configs: Option<&ConfigMap>, is_secret: fn(&str, &str) -> bool) {
        for (key, value) in configs.into_iter().flatten() {
            // Only the presence of a secret is hashed, not its value.
            let value = if is_secret(key, value) { "" } else { value.as_str() };
            self.entity(Tag::Config, &[key, value]);
        }
    }

    fn broker(&mut self, broker: Option<NodeId>, configs: &ConfigMap) {
        if !configs.is_empty() {
            self.entity(Tag::Broker, &[]);
            self.numbers(&[broker.map_or(-1, |id| id.0.into())]);
            self.configs(Some(configs), is_redacted_broker_config);
        }
    }

    fn quotas(&mut self, entity: &QuotaEntity, quotas: &BTreeMap<String, f64>) {
        // Hash the path, which distinguishes a user named `<default>` from the default entity.
        self.entity(Tag::QuotaEntity, &[&quota_path(entity)]);
        for (key, value) in quotas {
            self.entity(Tag::Quota, &[key]);
            self.part(&value.to_be_bytes());
        }
    }

    fn credential(&mut self, user: &str, mechanism: &str, iterations: i32) {
        self.entity(Tag::Credential, &[user, mechanism]);
        self.numbers(&[iterations.into()]);
    }

    fn acls(&mut self, acls: &Acls) {
        for (pattern, acls) in acls {
            let (resource_type, pattern_type) = (pattern.resource_type.name(), pattern.pattern_type.name());
            self.entity(Tag::Resource, &[resource_type, pattern_type, &pattern.name]);
            for acl in acls {
                let (operation, permission) = (acl.operation.name(), acl.permission.name());
                self.entity(Tag::Acl, &[&acl.principal, &acl.host, operation, permission]);
            }
        }
    }

    fn token(&mut self, id: &str, token: &DelegationToken) {
        self.entity(Tag::Token, &[id, &token.owner, &token.requester]);
        let renewers: BTreeSet<&String> = token.renewers.iter().collect();
        self.buffer
            .extend_from_slice(&(renewers.len() as u64).to_be_bytes());
        renewers.iter().for_each(|renewer| self.part(renewer.as_bytes()));
        let timestamps = [token.issue_timestamp, token.max_timestamp, token.expiry_timestamp];
        self.numbers(&timestamps.map(|timestamp| timestamp.0));
    }

    fn finish(mut self) -> String {
        self.digest.update(&self.buffer);
        hex::encode(self.digest.finalize())
    }
}
