//! The cluster model, and the cluster-wide znodes that have no module of their own.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_config::keys::MIN_INSYNC_REPLICAS;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch, PartitionId, Secret, Timestamp};
use serde_json::Value;

use super::acls::Acls;
use super::finding_sink::FindingSink;
use super::json::{self, int, required};
use super::{
    Broker, ConfigMap, ConsumerOffset, DelegationToken, DeleteTopicEnable, Origin, ProducerIdBlock,
    QuotaEntity, ScramCredential, ScramMechanism, Topic,
};

/// A ZooKeeper-mode cluster. Znodes that cannot be decoded are omitted and reported as findings.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LegacyCluster {
    /// `/cluster/id`: opaque text, usually but not always a uuid. An offline migration uses
    /// [`ids::cluster_id`](crate::translate::ids::cluster_id), which also covers older clusters.
    pub cluster_id: Option<String>,
    /// The input for deriving an id if there is no `/cluster/id`.
    pub origin: Origin,
    /// `/controller`, present while a controller is elected.
    pub controller: Option<ControllerZnode>,
    /// `/controller_epoch`
    pub controller_epoch: Option<i32>,
    /// `/migration`, written by a KRaft controller during an online migration.
    pub migration: Option<MigrationZnode>,
    /// [`DIRECT_WRITES`](super::DIRECT_WRITES), written by a kraft-bridge controller. It remains after a rollback.
    pub direct_writes: Option<super::DirectWrites>,
    /// `/brokers/ids`: the registered brokers.
    pub brokers: BTreeMap<NodeId, Broker>,
    /// Paths of the znodes that brokers create as ephemeral (`/controller`, `/brokers/ids/*`) but that are
    /// persistent.
    pub persistent_znodes: BTreeSet<String>,
    /// `/brokers/topics`, including topics pending deletion.
    pub topics: BTreeMap<String, Topic>,
    /// `/admin/delete_topics`. [`LegacyCluster::is_pending_deletion`] returns whether a marker has an effect.
    pub pending_deletions: BTreeSet<String>,
    /// The setting that decides whether those topics are deleted.
    pub delete_topic_enable: DeleteTopicEnable,
    /// `/admin/reassign_partitions`: a legacy reassignment request that has not completed.
    pub pending_reassignments: Vec<PendingReassignment>,
    /// `/admin/preferred_replica_election`: a legacy election request that has not been processed.
    pub pending_elections: Vec<(String, PartitionId)>,
    /// Change notifications, such as those in `/config/changes`: creation time by path.
    pub notifications: BTreeMap<String, Timestamp>,
    /// `/config/topics`: overrides by topic name, including topics that do not exist.
    pub topic_configs: BTreeMap<String, ConfigMap>,
    /// `/config/brokers`: overrides by broker, `None` for the cluster-wide default. Passwords as stored.
    pub broker_configs: BTreeMap<Option<NodeId>, ConfigMap>,
    /// Stored values of the broker configs that were removed because they could not be decrypted.
    pub undecrypted_passwords: BTreeMap<(Option<NodeId>, String), Secret<String>>,
    /// Client quotas: value by quota key.
    pub quotas: BTreeMap<QuotaEntity, BTreeMap<String, f64>>,
    /// SCRAM credentials by user and mechanism.
    pub scram: BTreeMap<(String, ScramMechanism), ScramCredential>,
    /// Paths of znodes that decode to a user, client or IP address but are not spelled as brokers expect, by
    /// entity.
    pub aliases: BTreeMap<QuotaEntity, BTreeSet<String>>,
    /// ACLs by resource.
    pub acls: Acls,
    /// Delegation tokens by token id.
    pub tokens: BTreeMap<String, DelegationToken>,
    /// `/latest_producer_id_block`; `None` if no producer id has ever been allocated.
    pub producer_ids: Option<ProducerIdBlock>,
    /// `/feature`: finalized levels by feature name.
    pub features: BTreeMap<String, i16>,
    /// `/consumers`: offsets of the old high-level consumer.
    pub consumer_offsets: BTreeSet<ConsumerOffset>,
}

impl LegacyCluster {
    /// Returns true if no cluster has run here, or if its znodes were deleted. Clusters had no id before Kafka 0.10.1.
    pub fn is_absent(&self) -> bool {
        self.cluster_id.is_none() && self.controller_epoch.is_none() && self.topics.is_empty()
    }

    /// Iterates over the topics that have replicas and are not pending deletion, in name order.
    pub fn live_topics(&self) -> impl Iterator<Item = (&str, &Topic)> {
        self.topics
            .iter()
            .filter(|(name, topic)| self.is_live(name, topic))
            .map(|(name, topic)| (name.as_str(), topic))
    }

    /// Returns the topic if it has replicas and is not pending deletion.
    pub fn live_topic(&self, name: &str) -> Option<&Topic> {
        self.topics.get(name).filter(|topic| self.is_live(name, topic))
    }

    /// Returns the dynamic config that applies to a broker: its own value, or else the cluster-wide default.
    pub fn broker_config(&self, broker: NodeId, key: &str) -> Option<&str> {
        let get = |scope| self.broker_configs.get(&scope)?.get(key);
        get(Some(broker)).or_else(|| get(None)).map(String::as_str)
    }

    /// Returns the brokers whose registration belongs to a ZooKeeper session.
    pub fn running_brokers(&self) -> Vec<NodeId> {
        let ids = self.brokers.keys().copied();
        ids.filter(|id| !self.persistent_znodes.contains(&format!("/brokers/ids/{id}")))
            .collect()
    }

    /// Returns the live topics that have had leaders but have no id, if any topic of `whole` has one.
    ///
    /// With an inter-broker protocol of 2.8 or newer every topic gets an id before it has leaders, and with
    /// an older one none does. `whole` is this cluster, or the one that this is a part of.
    pub fn topics_with_lost_id(&self, whole: &LegacyCluster) -> impl Iterator<Item = &str> + use<'_> {
        let has_ids = whole.topics.values().any(|topic| topic.id.is_some());
        let has_had_leader = |topic: &Topic| {
            let mut partitions = topic.partitions.scan();
            partitions.any(|(_, partition)| partition.state.is_some())
        };
        self.live_topics()
            .filter(move |(_, topic)| has_ids && topic.id.is_none() && has_had_leader(topic))
            .map(|(name, _)| name)
    }

    /// Returns true if a KRaft controller holds `/controller`. It keeps that znode while it is down, and after
    /// finalizing.
    pub fn has_kraft_controller(&self) -> bool {
        self.controller.is_some_and(|znode| znode.kraft_epoch.is_some())
    }

    /// Reports the `/migration` of a takeover that was rolled back by deleting only `/controller` (KAFKA-17146).
    pub fn abandoned_migration(&self) -> Option<Finding> {
        let is_abandoned = self.migration?.is_claimed() && !self.has_kraft_controller();
        is_abandoned.then(|| Code::MigrationAbandoned.summary_at("/migration"))
    }

    /// Returns the highest dynamic `min.insync.replicas`, whether per-broker or cluster-wide.
    pub(crate) fn highest_min_insync_replicas(&self) -> Option<u32> {
        let configs = self.broker_configs.values();
        let values = configs.filter_map(|configs| configs.get(MIN_INSYNC_REPLICAS));
        values.filter_map(|value| value.trim().parse().ok()).max()
    }

    fn is_live(&self, name: &str, topic: &Topic) -> bool {
        topic.has_replicas() && (!self.is_pending_deletion(name) || mutant!(CopiesPendingDeletions))
    }
}

/// `/controller`: the active controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub struct ControllerZnode {
    /// Id of the broker or KRaft node that is the controller.
    pub node: NodeId,
    /// KRaft leader epoch; `None` if the controller is a ZooKeeper-mode broker.
    pub kraft_epoch: Option<i32>,
}

/// `/migration`: progress of an online migration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MigrationZnode {
    /// KRaft controller that last wrote the znode; `None` for −1.
    pub kraft_controller: Option<NodeId>,
    /// Epoch of that controller; initially −1.
    pub kraft_controller_epoch: i32,
    /// Last metadata offset written to ZooKeeper (inclusive); −1 until the initial copy is complete.
    pub kraft_metadata_offset: i64,
    /// Epoch of that offset.
    pub kraft_metadata_epoch: i32,
}

impl ControllerZnode {
    /// Encodes the payload in the format of Kafka 3.4 and later. The timestamp is informational.
    pub fn encode(&self, now: Timestamp) -> Vec<u8> {
        format!(
            r#"{{"version":2,"brokerid":{},"timestamp":"{now}","kraftControllerEpoch":{}}}"#,
            self.node,
            self.kraft_epoch.unwrap_or(-1)
        )
        .into_bytes()
    }

    /// Decodes a payload.
    ///
    /// # Errors
    ///
    /// A finding that describes why the payload is invalid.
    pub fn decode(data: &[u8]) -> Result<ControllerZnode, Finding> {
        decode_strict("/controller", |sink| decode_controller(data, sink))
    }
}

impl MigrationZnode {
    /// The initial value that Kafka's controllers write, before any metadata is written.
    pub const INITIAL: MigrationZnode = MigrationZnode {
        kraft_controller: None,
        kraft_controller_epoch: -1,
        kraft_metadata_offset: -1,
        kraft_metadata_epoch: -1,
    };

    /// Returns the marker that the leader of `epoch` writes during a rollback, until the log records the
    /// rollback too. It distinguishes a rollback from a ZooKeeper that has lost its data.
    pub fn rolled_back(epoch: Epoch) -> MigrationZnode {
        MigrationZnode {
            kraft_controller_epoch: epoch.0,
            ..MigrationZnode::INITIAL
        }
    }

    /// Returns whether a KRaft controller has recorded its takeover.
    pub(crate) fn is_claimed(&self) -> bool {
        self.kraft_metadata_offset > 0 || self.kraft_controller.is_some()
    }

    /// Returns whether this is the [`MigrationZnode::rolled_back`] marker.
    pub fn is_rolled_back(&self) -> bool {
        self.kraft_controller.is_none() && self.kraft_controller_epoch >= 0
    }

    /// Returns the exclusive end of the log that ZooKeeper reflects; `None` until the copy is complete.
    pub fn log_end(&self) -> Option<OffsetAndEpoch> {
        // A log starts with its own control records, so a copy cannot end at offset 0.
        (self.kraft_metadata_offset > 0).then_some(OffsetAndEpoch {
            epoch: Epoch(self.kraft_metadata_epoch),
            offset: Offset(self.kraft_metadata_offset + 1),
        })
    }

    /// Returns a copy that records that ZooKeeper reflects the log up to `end` (exclusive).
    #[must_use]
    pub fn with_log_end(self, end: OffsetAndEpoch) -> MigrationZnode {
        MigrationZnode {
            kraft_metadata_offset: end.offset.0 - 1,
            kraft_metadata_epoch: end.epoch.0,
            ..self
        }
    }

    /// Encodes the payload.
    pub fn encode(&self) -> Vec<u8> {
        format!(
            r#"{{"version":0,"kraft_controller_id":{},"kraft_controller_epoch":{},"kraft_metadata_offset":{},"kraft_metadata_epoch":{}}}"#,
            self.kraft_controller.unwrap_or(NodeId(-1)),
            self.kraft_controller_epoch,
            self.kraft_metadata_offset,
            self.kraft_metadata_epoch
        )
        .into_bytes()
    }

    /// Decodes a payload.
    ///
    /// # Errors
    ///
    /// A finding that describes why the payload is invalid.
    pub fn decode(data: &[u8]) -> Result<MigrationZnode, Finding> {
        decode_strict("/migration", |sink| decode_migration(data, sink))
    }
}

/// Runs `decode` and returns its last finding as the error if it fails.
fn decode_strict<T>(
    path: &str,
    decode: impl FnOnce(&mut FindingSink<'_>) -> Option<T>,
) -> Result<T, Finding> {
    let mut findings = Vec::new();
    let decoded = decode(&mut FindingSink::new(path, &mut findings));
    decoded.ok_or_else(|| findings.pop().expect("a failed decode reports a finding"))
}

/// One partition of a legacy reassignment request.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct PendingReassignment {
    /// Topic.
    pub topic: String,
    /// Partition.
    pub partition: PartitionId,
    /// Target replicas.
    pub replicas: Vec<NodeId>,
}

/// Returns whether the path is a change notification for a config, an ACL or a token.
pub(super) fn is_notification(segments: &[&str]) -> bool {
    matches!(
        segments,
        ["config", "changes", _]
            | ["kafka-acl-changes" | "kafka-acl-extended-changes", _]
            | ["delegation_token", "token_changes", _]
    )
}

/// `{"version":"1","id":"…"}`
pub(super) fn decode_cluster_id(data: &[u8], sink: &mut FindingSink<'_>) -> Option<String> {
    let object = json::object(data, sink)?;
    let id = required(&object, "id", Value::as_str, sink)?;
    if id.trim().is_empty() {
        sink.undecodable("the cluster id is empty");
        return None;
    }
    Some(id.to_owned())
}

/// Decodes a JSON object, or the bare broker id that the oldest releases write.
pub(super) fn decode_controller(data: &[u8], sink: &mut FindingSink<'_>) -> Option<ControllerZnode> {
    if let Some(id) = json::number_text(data) {
        return Some(ControllerZnode {
            node: NodeId(id),
            kraft_epoch: None,
        });
    }
    let object = json::object(data, sink)?;
    Some(ControllerZnode {
        node: NodeId(required(&object, "brokerid", int, sink)?),
        kraft_epoch: object
            .get("kraftControllerEpoch")
            .and_then(int)
            .filter(|epoch| *epoch >= 0),
    })
}

pub(super) fn decode_controller_epoch(data: &[u8], sink: &mut FindingSink<'_>) -> Option<i32> {
    let epoch = json::number_text(data);
    if epoch.is_none() {
        sink.undecodable("not a number");
    }
    epoch
}

pub(super) fn decode_migration(data: &[u8], sink: &mut FindingSink<'_>) -> Option<MigrationZnode> {
    let object = json::object(data, sink)?;
    if required(&object, "version", int, sink)? != 0 {
        sink.undecodable("unsupported version (expected 0)");
        return None;
    }
    let controller = required(&object, "kraft_controller_id", int, sink)?;
    Some(MigrationZnode {
        kraft_controller: (controller >= 0).then_some(NodeId(controller)),
        kraft_controller_epoch: required(&object, "kraft_controller_epoch", int, sink)?,
        kraft_metadata_offset: required(&object, "kraft_metadata_offset", Value::as_i64, sink)?,
        kraft_metadata_epoch: required(&object, "kraft_metadata_epoch", int, sink)?,
    })
}

/// `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[4,2,3]}]}`
pub(super) fn decode_reassignments(data: &[u8], sink: &mut FindingSink<'_>) -> Vec<PendingReassignment> {
    decode_request(data, sink, |entry| {
        let (topic, partition) = topic_partition(entry)?;
        let replicas = entry.get("replicas")?.as_array()?.iter();
        let replicas = replicas.map(|id| int(id).map(NodeId)).collect::<Option<_>>()?;
        Some(PendingReassignment {
            topic,
            partition,
            replicas,
        })
    })
}

/// `{"version":1,"partitions":[{"topic":"orders","partition":0}]}`
pub(super) fn decode_elections(data: &[u8], sink: &mut FindingSink<'_>) -> Vec<(String, PartitionId)> {
    decode_request(data, sink, topic_partition)
}

/// Decodes an admin request. Like Kafka, ignores a malformed request with a warning.
fn decode_request<T>(
    data: &[u8],
    sink: &mut FindingSink<'_>,
    decode: impl Fn(&Value) -> Option<T>,
) -> Vec<T> {
    if json::is_empty(data) {
        return Vec::new();
    }
    let request: Option<Value> = serde_json::from_slice(data).ok();
    let entries = request
        .as_ref()
        .and_then(|request| request.get("partitions")?.as_array());
    let decoded = entries.and_then(|entries| entries.iter().map(decode).collect());
    decoded.unwrap_or_else(|| {
        sink.add(Code::MalformedRequest, "the admin request is malformed");
        Vec::new()
    })
}

fn topic_partition(entry: &Value) -> Option<(String, PartitionId)> {
    Some((
        entry.get("topic")?.as_str()?.to_owned(),
        PartitionId(int(entry.get("partition")?)?),
    ))
}

/// `{"version":2,"status":1,"features":{"name":{"max_version_level":2}}}`; status 0 disables all features.
pub(super) fn decode_features(data: &[u8], sink: &mut FindingSink<'_>) -> BTreeMap<String, i16> {
    let mut levels = BTreeMap::new();
    let Some(object) = json::object(data, sink) else {
        return levels;
    };
    if object.get("status").and_then(int) != Some(1) {
        return levels;
    }
    for (name, feature) in object
        .get("features")
        .and_then(Value::as_object)
        .into_iter()
        .flatten()
    {
        let level = feature
            .get("max_version_level")
            .and_then(int)
            .and_then(|level| i16::try_from(level).ok());
        match level {
            Some(level) => {
                levels.insert(name.clone(), level);
            }
            None => sink.undecodable(format_args!("feature {name} has no max_version_level")),
        }
    }
    levels
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn controller_znode_matches_kafka_format() {
        let controller = ControllerZnode {
            node: NodeId(3001),
            kraft_epoch: Some(17),
        };
        let payload = controller.encode(Timestamp(1_719_000_999_000));
        assert_eq!(
            String::from_utf8_lossy(&payload),
            r#"{"version":2,"brokerid":3001,"timestamp":"1719000999000","kraftControllerEpoch":17}"#
        );
        assert_eq!(ControllerZnode::decode(&payload), Ok(controller));
        assert!(ControllerZnode::decode(b"{}").is_err());
    }

    #[test]
    fn migration_znode_matches_kafka_format_with_inclusive_offset() {
        assert_eq!(
            String::from_utf8_lossy(&MigrationZnode::INITIAL.encode()),
            r#"{"version":0,"kraft_controller_id":-1,"kraft_controller_epoch":-1,"kraft_metadata_offset":-1,"kraft_metadata_epoch":-1}"#
        );
        assert_eq!(MigrationZnode::INITIAL.log_end(), None);
        let end = OffsetAndEpoch {
            epoch: Epoch(17),
            offset: Offset(48_214),
        };
        let migration = MigrationZnode {
            kraft_controller: Some(NodeId(3001)),
            kraft_controller_epoch: 17,
            ..MigrationZnode::INITIAL.with_log_end(end)
        };
        let payload = migration.encode();
        assert!(String::from_utf8_lossy(&payload).contains(r#""kraft_metadata_offset":48213,"#));
        assert_eq!(MigrationZnode::decode(&payload), Ok(migration));
        assert_eq!(migration.log_end(), Some(end));
    }
}
