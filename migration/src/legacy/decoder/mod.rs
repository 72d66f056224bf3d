//! Incrementally decodes znodes into the legacy model.
//!
//! Each znode is decoded by the module for its kind of metadata, and its problems become findings under its
//! path. A znode that is delivered again replaces its previous content and findings.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::{NodeId, Timestamp};

use super::entity_znodes::EntityZnodes;
use super::finding_sink::FindingSink;
use super::foreign::ForeignZnodes;
use super::password_encoder::{PasswordEncoder, decrypt_passwords};
use super::{
    ConfigMap, DIRECT_WRITES, DeleteTopicEnable, DirectWrites, LegacyCluster, Partition, PatternType,
    QuotaEntity, ResourcePattern, Topic, acls, brokers, cluster, configs, consumers, producer_ids, quotas,
    tokens, tool_traces, topics,
};
use crate::znode::{SinkError, Stat, Znode, ZnodeSink};

/// A [`ZnodeSink`] that builds a [`LegacyCluster`].
#[derive(Debug, Default)]
pub struct Decoder {
    cluster: LegacyCluster,
    findings: BTreeMap<String, Vec<Finding>>,
    foreign: ForeignZnodes,
    entities: EntityZnodes,
    /// True if the findings may have changed since the last call of [`Decoder::changed_findings`].
    findings_changed: bool,
    last_modified: i64,
    passwords: Passwords,
    /// The topic whose znode was decoded last. Its partition states may still follow.
    last_topic: String,
}

/// The handling of encrypted passwords in broker configs.
#[derive(Debug, Default)]
enum Passwords {
    /// Keep them as stored.
    #[default]
    AsStored,
    /// Decrypt them; `None` if the encoder secret is unknown.
    Decrypt(Option<PasswordEncoder>),
}

/// The segments of a path. Kafka's paths have at most seven.
type Segments<'a> = [&'a str];

impl Decoder {
    /// Creates an empty decoder.
    pub fn new() -> Decoder {
        Decoder::default()
    }

    /// Enables decryption of broker config passwords. Without an encoder, each password is a blocker.
    #[must_use]
    pub fn with_password_encoder(self, encoder: Option<PasswordEncoder>) -> Decoder {
        Decoder {
            passwords: Passwords::Decrypt(encoder),
            ..self
        }
    }

    /// Sets the brokers' `delete.topic.enable`, which decides the effect of deletion markers.
    #[must_use]
    pub fn with_delete_topic_enable(mut self, setting: DeleteTopicEnable) -> Decoder {
        self.cluster.delete_topic_enable = setting;
        self
    }

    /// Returns the cluster as decoded so far.
    pub fn cluster(&self) -> &LegacyCluster {
        &self.cluster
    }

    /// Returns whether `path` was delivered and is not one of Kafka's znodes.
    pub(crate) fn is_foreign(&self, path: &str) -> bool {
        self.foreign.contains(path)
    }

    /// Returns the latest mtime of Kafka's znodes, in milliseconds since the Unix epoch; 0 if none.
    pub fn last_modified(&self) -> i64 {
        self.last_modified
    }

    /// Returns the cluster and its findings, sorted by path.
    pub fn finish(self) -> (LegacyCluster, Vec<Finding>) {
        let findings = self.findings();
        (self.cluster, findings)
    }

    /// Returns the findings so far, sorted by path.
    pub fn findings(&self) -> Vec<Finding> {
        let mut findings: Vec<Finding> = self.findings.values().flatten().cloned().collect();
        findings.extend(self.foreign.findings());
        findings.extend(self.entities.conflicts(&self.cluster));
        findings.sort_by(|a, b| (&a.path, a.severity, a.code).cmp(&(&b.path, b.severity, b.code)));
        findings
    }

    /// Returns [`Decoder::findings`], or `None` if they have not changed since the last call.
    pub fn changed_findings(&mut self) -> Option<Vec<Finding>> {
        std::mem::take(&mut self.findings_changed).then(|| self.findings())
    }

    fn decode(&mut self, znode: &Znode<'_>, findings: &mut Vec<Finding>) {
        let mut segments = [""; 8];
        let segments = split(znode.path, &mut segments);
        let sink = &mut FindingSink::new(znode.path, findings);
        if cluster::is_notification(segments) {
            let (path, created) = (znode.path.to_owned(), Timestamp(znode.stat.ctime));
            self.cluster.notifications.insert(path, created);
        }
        if let Some(evidence) = tool_traces::find(segments, znode) {
            sink.add(Code::ZookeeperTool, evidence);
        }
        self.cluster.origin.insert(znode.path, Some(&znode.stat));
        let known = match segments {
            ["brokers", rest @ ..] => self.decode_brokers(rest, znode.data, &znode.stat, sink),
            ["config", rest @ ..] => self.decode_config(rest, znode.data, sink),
            ["kafka-acl", rest @ ..] => {
                self.decode_acls(PatternType::Literal, rest, znode.data, sink);
                true
            }
            ["kafka-acl-extended", "prefixed", rest @ ..] => {
                self.decode_acls(PatternType::Prefixed, rest, znode.data, sink);
                true
            }
            ["kafka-acl-extended", pattern, ..] => {
                let problem = format!("unknown ACL pattern type {pattern:?}");
                sink.add(Code::UnknownAclPatternType, problem);
                true
            }
            ["delegation_token", rest @ ..] => self.decode_tokens(rest, znode.data, sink),
            ["admin", rest @ ..] => self.decode_admin(rest, znode.data, sink),
            ["consumers", rest @ ..] => self.decode_consumers(rest, znode.data, sink),
            _ => self.decode_other(segments, znode.data, sink),
        };
        if matches!(segments, ["controller"] | ["brokers", "ids", _]) {
            let persistent = &mut self.cluster.persistent_znodes;
            // Every stored znode has a czxid. Without one the stat is unknown, and so is the owner.
            if znode.stat.ephemeral_owner == 0 && znode.stat.czxid.0 != 0 {
                persistent.insert(znode.path.to_owned())
            } else {
                persistent.remove(znode.path)
            };
        }
        if !known {
            self.findings_changed |= self.foreign.insert(znode.path);
        }
    }

    fn decode_brokers(
        &mut self,
        segments: &Segments<'_>,
        data: &[u8],
        stat: &Stat,
        sink: &mut FindingSink<'_>,
    ) -> bool {
        match segments {
            []
            | ["ids" | "topics" | "seqid"]
            | ["topics", _, "partitions"]
            | ["topics", _, "partitions", _] => {}
            ["topics", name, "partitions", partition, "state"] => {
                let Some(id) = topics::partition_id(partition) else {
                    sink.undecodable(format_args!("invalid partition id {partition:?}"));
                    return true;
                };
                let state = topics::decode_state(data, stat, sink);
                self.update_topic(name, |topic| topic.partitions.get_or_default(id).state = state);
            }
            ["topics", name] => {
                self.start_topic(name);
                self.update_topic(name, |topic| topics::decode_topic(topic, data, stat, sink));
            }
            ["ids", id] => {
                let Some(id) = id
                    .parse()
                    .ok()
                    .filter(|parsed: &NodeId| parsed.to_string() == *id)
                else {
                    sink.undecodable("the znode name is not a broker id");
                    return true;
                };
                let broker = brokers::decode(data, stat, sink);
                put(&mut self.cluster.brokers, id, broker);
            }
            _ => return false,
        }
        true
    }

    /// Packs the previous topic, which is complete because znodes arrive depth first.
    fn start_topic(&mut self, name: &str) {
        if let Some(previous) = self.cluster.topics.get_mut(&self.last_topic) {
            previous.partitions.pack();
        }
        name.clone_into(&mut self.last_topic);
    }

    /// Changes a topic, after inserting it if needed. Allocates the name only on insertion.
    fn update_topic(&mut self, name: &str, change: impl FnOnce(&mut Topic)) {
        match self.cluster.topics.get_mut(name) {
            Some(topic) => change(topic),
            None => change(self.cluster.topics.entry(name.to_owned()).or_default()),
        }
    }

    fn decode_config(&mut self, segments: &Segments<'_>, data: &[u8], sink: &mut FindingSink<'_>) -> bool {
        let entity = match segments {
            [] | ["topics" | "brokers" | "users" | "clients" | "ips" | "changes"] => return true,
            ["changes", _] | ["users", _, "clients"] => return true,
            ["topics", topic] => {
                let configs = configs::decode(data, sink);
                self.cluster.topic_configs.insert((*topic).to_owned(), configs);
                return true;
            }
            ["brokers", broker] => {
                let configs = configs::decode(data, sink);
                if let Some(broker) = configs::parse_broker(broker, sink) {
                    self.set_broker_configs(broker, configs, sink);
                }
                return true;
            }
            ["users", user] => quotas::name(user, sink).map(QuotaEntity::User),
            ["clients", client] => quotas::name(client, sink).map(QuotaEntity::Client),
            ["ips", ip] => quotas::name(ip, sink).map(QuotaEntity::Ip),
            ["users", user, "clients", client] => quotas::name(user, sink)
                .zip(quotas::name(client, sink))
                .map(|(user, client)| QuotaEntity::UserClient(user, client)),
            _ => return false,
        };
        if let Some(entity) = entity {
            // Conflicts between an entity's znodes are not stored with the findings of one path.
            self.entities
                .decode(&mut self.cluster, entity.clone(), data, sink);
            self.findings_changed |= self.cluster.aliases.contains_key(&entity);
        }
        true
    }

    fn set_broker_configs(
        &mut self,
        broker: Option<NodeId>,
        mut configs: ConfigMap,
        sink: &mut FindingSink<'_>,
    ) {
        let undecrypted = &mut self.cluster.undecrypted_passwords;
        undecrypted.retain(|(owner, _), _| *owner != broker);
        if let Passwords::Decrypt(encoder) = &self.passwords {
            decrypt_passwords(broker, &mut configs, encoder.as_ref(), undecrypted, sink);
        }
        self.cluster.broker_configs.insert(broker, configs);
    }

    fn decode_acls(
        &mut self,
        pattern_type: PatternType,
        segments: &Segments<'_>,
        data: &[u8],
        sink: &mut FindingSink<'_>,
    ) {
        match segments {
            [] => {}
            [kind] => drop(acls::resource_type(kind, sink)),
            [kind, name] => {
                let Some(resource_type) = acls::resource_type(kind, sink) else {
                    return;
                };
                let pattern = ResourcePattern {
                    resource_type,
                    pattern_type,
                    name: (*name).to_owned(),
                };
                let acls = acls::decode(data, sink);
                let acls = (!acls.is_empty()).then_some(acls);
                put(&mut self.cluster.acls, pattern, acls);
            }
            _ => acls::check_nested(data, sink),
        }
    }

    fn decode_tokens(&mut self, segments: &Segments<'_>, data: &[u8], sink: &mut FindingSink<'_>) -> bool {
        match segments {
            [] | ["tokens" | "token_changes"] | ["token_changes", _] => {}
            ["tokens", id] => {
                let token = tokens::decode(data, id, sink);
                put(&mut self.cluster.tokens, (*id).to_owned(), token);
            }
            _ => return false,
        }
        true
    }

    fn decode_admin(&mut self, segments: &Segments<'_>, data: &[u8], sink: &mut FindingSink<'_>) -> bool {
        match segments {
            [] | ["delete_topics"] => {}
            ["delete_topics", topic] => {
                self.cluster.pending_deletions.insert((*topic).to_owned());
            }
            ["reassign_partitions"] => {
                self.cluster.pending_reassignments = cluster::decode_reassignments(data, sink);
            }
            ["preferred_replica_election"] => {
                self.cluster.pending_elections = cluster::decode_elections(data, sink);
            }
            _ => return false,
        }
        true
    }

    fn decode_consumers(&mut self, segments: &Segments<'_>, data: &[u8], sink: &mut FindingSink<'_>) -> bool {
        match segments {
            [] | [_] | [_, "ids" | "owners" | "offsets", ..] if segments.len() < 5 => {
                if let [group, "offsets", topic, partition] = segments {
                    let offsets = &mut self.cluster.consumer_offsets;
                    match consumers::decode(group, topic, partition, data, sink) {
                        Some(offset) => consumers::put(offsets, offset),
                        None => consumers::remove(offsets, group, &segments[1..]),
                    }
                }
                true
            }
            _ => false,
        }
    }

    fn decode_other(&mut self, segments: &Segments<'_>, data: &[u8], sink: &mut FindingSink<'_>) -> bool {
        let cluster = &mut self.cluster;
        match segments {
            [] | ["cluster"] | ["zookeeper", ..] => {}
            ["isr_change_notification" | "log_dir_event_notification"]
            | ["isr_change_notification" | "log_dir_event_notification", _] => {}
            ["kafka-acl-changes" | "kafka-acl-extended" | "kafka-acl-extended-changes"]
            | ["kafka-acl-changes" | "kafka-acl-extended-changes", _] => {}
            ["cluster", "id"] => cluster.cluster_id = cluster::decode_cluster_id(data, sink),
            // zookeeper-security-migration creates the znodes that it protects, without data, if they are
            // missing.
            ["controller"] if data.is_empty() => cluster.controller = None,
            ["controller_epoch"] if data.is_empty() => cluster.controller_epoch = None,
            ["migration"] if data.is_empty() => cluster.migration = None,
            ["controller"] => cluster.controller = cluster::decode_controller(data, sink),
            ["controller_epoch"] => cluster.controller_epoch = cluster::decode_controller_epoch(data, sink),
            ["migration"] => cluster.migration = cluster::decode_migration(data, sink),
            [name] if *name == &DIRECT_WRITES[1..] => {
                cluster.direct_writes = Some(DirectWrites::decode(data))
            }
            ["feature"] => cluster.features = cluster::decode_features(data, sink),
            ["latest_producer_id_block"] => cluster.producer_ids = producer_ids::decode(data, sink),
            _ => return false,
        }
        true
    }

    /// Replaces the findings for `path`. Does not allocate in the common case that there are none.
    fn replace_findings(&mut self, path: &str, findings: Vec<Finding>) {
        let before = self.findings.remove(path);
        self.findings_changed |= before.is_some() || !findings.is_empty();
        if !findings.is_empty() {
            self.findings.insert(path.to_owned(), findings);
        }
    }

    /// Removes the content and the findings of `path` and its descendants.
    fn remove(&mut self, path: &str) {
        let is_in_subtree = |other: &str| {
            other
                .strip_prefix(path)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        let count_before = self.findings.len();
        self.findings.retain(|other, _| !is_in_subtree(other));
        let was_foreign = self.foreign.remove(path);
        self.findings_changed |= was_foreign || self.findings.len() != count_before;
        let mut segments = [""; 8];
        let segments = split(path, &mut segments);
        let cluster = &mut self.cluster;
        cluster.notifications.remove(path);
        cluster.origin.remove(path);
        cluster.persistent_znodes.remove(path);
        match segments {
            ["brokers", "ids", id] => cluster.brokers.retain(|broker, _| broker.to_string() != *id),
            ["brokers", "topics", topic] => drop(cluster.topics.remove(*topic)),
            ["brokers", "topics", topic, "partitions", rest @ ..] => {
                remove_states(cluster, topic, rest.first())
            }
            ["config", "topics", topic] => drop(cluster.topic_configs.remove(*topic)),
            ["config", "brokers", broker] => remove_broker_configs(cluster, broker),
            ["config", "users" | "clients" | "ips", ..] => {
                self.findings_changed |= !cluster.aliases.is_empty();
                self.entities.remove(cluster, path);
            }
            ["kafka-acl", kind, name] => remove_acls(cluster, PatternType::Literal, kind, name),
            ["kafka-acl-extended", "prefixed", kind, name] => {
                remove_acls(cluster, PatternType::Prefixed, kind, name)
            }
            ["delegation_token", "tokens", id] => drop(cluster.tokens.remove(*id)),
            ["admin", "delete_topics", topic] => drop(cluster.pending_deletions.remove(*topic)),
            ["admin", "reassign_partitions"] => cluster.pending_reassignments.clear(),
            ["admin", "preferred_replica_election"] => cluster.pending_elections.clear(),
            ["consumers", group, rest @ ..] => {
                consumers::remove(&mut cluster.consumer_offsets, group, rest);
            }
            ["cluster", ..] => cluster.cluster_id = None,
            ["controller"] => cluster.controller = None,
            ["controller_epoch"] => cluster.controller_epoch = None,
            ["migration"] => cluster.migration = None,
            [_] if path == DIRECT_WRITES => cluster.direct_writes = None,
            ["feature"] => cluster.features.clear(),
            ["latest_producer_id_block"] => cluster.producer_ids = None,
            _ => {}
        }
    }
}

fn remove_broker_configs(cluster: &mut LegacyCluster, segment: &str) {
    let broker = configs::parse_broker(segment, &mut FindingSink::new("", &mut Vec::new()));
    cluster.broker_configs.retain(|owner, _| broker != Some(*owner));
    cluster
        .undecrypted_passwords
        .retain(|(owner, _), _| broker != Some(*owner));
}

/// Removes the state of one partition, or of all, and any partition or topic that becomes empty.
fn remove_states(cluster: &mut LegacyCluster, name: &str, selected: Option<&&str>) {
    let Some(topic) = cluster.topics.get_mut(name) else {
        return;
    };
    topic.partitions.retain(|id, partition| {
        if selected.is_none_or(|selected| id.to_string() == **selected) {
            partition.state = None;
        }
        *partition != Partition::default()
    });
    if *topic == Topic::default() {
        cluster.topics.remove(name);
    }
}

fn remove_acls(cluster: &mut LegacyCluster, pattern_type: PatternType, kind: &str, name: &str) {
    let mut ignored = Vec::new();
    if let Some(resource_type) = acls::resource_type(kind, &mut FindingSink::new("", &mut ignored)) {
        cluster.acls.remove(&ResourcePattern {
            resource_type,
            pattern_type,
            name: name.to_owned(),
        });
    }
}

impl ZnodeSink for Decoder {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        let mut findings = Vec::new();
        self.decode(znode, &mut findings);
        if !self.foreign.contains(znode.path) {
            self.last_modified = self.last_modified.max(znode.stat.mtime);
        }
        self.replace_findings(znode.path, findings);
        Ok(())
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        self.remove(path);
        Ok(())
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        let mut findings = Vec::new();
        self.cluster.origin.insert(path, None);
        if is_in_foreign_subtree(path) {
            self.findings_changed |= self.foreign.insert(path);
        } else {
            findings.push(Code::Unreadable.at(path, reason));
        }
        self.replace_findings(path, findings);
        Ok(())
    }
}

/// Inserts the decoded value, or removes the previous one if there is none.
pub(crate) fn put<K: Ord, V>(map: &mut BTreeMap<K, V>, key: K, decoded: Option<V>) {
    match decoded {
        Some(value) => drop(map.insert(key, value)),
        None => drop(map.remove(&key)),
    }
}

/// Returns whether `path` is not one of the znodes that Kafka creates.
pub(crate) fn is_foreign(path: &str) -> bool {
    let znode = Znode {
        path,
        data: b"",
        stat: Stat::default(),
    };
    let mut decoder = Decoder::new();
    decoder.decode(&znode, &mut Vec::new());
    decoder.is_foreign(path)
}

/// Returns whether the first segment of `path` is not Kafka's, so that the whole subtree is foreign.
fn is_in_foreign_subtree(path: &str) -> bool {
    let end = path.match_indices('/').nth(1).map_or(path.len(), |(end, _)| end);
    is_foreign(&path[..end])
}

/// Splits a path without allocating. Drops segments after the eighth; Kafka's paths have fewer.
fn split<'s, 'a>(path: &'a str, segments: &'s mut [&'a str; 8]) -> &'s Segments<'a> {
    let mut count = 0;
    let mut start = 0;
    // `str::split` has a setup cost per segment that exceeds the scan of such short strings.
    let slashes = path.bytes().positions(|byte| byte == b'/');
    for end in slashes.chain([path.len()]) {
        if end > start && count < segments.len() {
            segments[count] = &path[start..end];
            count += 1;
        }
        start = end + 1;
    }
    &segments[..count]
}

#[cfg(test)]
mod tests;
