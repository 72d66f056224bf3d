//! The whole cluster, and the few znodes that belong to no other noun.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch, PartitionId, Secret, Timestamp};
use serde_json::Value;

use super::configs::MIN_INSYNC_REPLICAS;
use super::json::{self, int, required};
use super::notes::Notes;
use super::{
    Acl, Broker, ConfigMap, ConsumerOffset, DelegationToken, ProducerIdBlock, QuotaEntity, ResourcePattern,
    ScramCredential, ScramMechanism, Topic,
};
use crate::finding::Finding;

/// A ZooKeeper-mode cluster, as its znodes describe it. What could not be decoded is not here but in a finding.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LegacyCluster {
    /// `/cluster/id`: opaque text, usually but not always a uuid.
    pub cluster_id: Option<String>,
    /// `/controller`, present while a controller is elected.
    pub controller: Option<ControllerZnode>,
    /// `/controller_epoch`
    pub controller_epoch: Option<i32>,
    /// `/migration`, left by Kafka's own migration.
    pub migration: Option<MigrationZnode>,
    /// `/brokers/ids`: brokers that were alive.
    pub brokers: BTreeMap<NodeId, Broker>,
    /// Paths of the znodes that brokers create as ephemeral (`/controller`, `/brokers/ids/*`) but that are persistent.
    pub persistent_znodes: BTreeSet<String>,
    /// `/brokers/topics`, those pending deletion included.
    pub topics: BTreeMap<String, Topic>,
    /// `/admin/delete_topics`
    pub pending_deletions: BTreeSet<String>,
    /// `/admin/reassign_partitions`: a legacy request that has not been carried out, or not to the end.
    pub pending_reassignments: Vec<PendingReassignment>,
    /// `/admin/preferred_replica_election`: a legacy request not yet taken up.
    pub pending_elections: Vec<(String, PartitionId)>,
    /// `/config/changes` and its like: each notification that something has changed, with the time when it was made.
    pub notifications: BTreeMap<String, Timestamp>,
    /// `/config/topics`: overrides by topic name, also of topics that do not exist.
    pub topic_configs: BTreeMap<String, ConfigMap>,
    /// `/config/brokers`: overrides by broker, `None` for the default of all. Password values as stored.
    pub broker_configs: BTreeMap<Option<NodeId>, ConfigMap>,
    /// Broker configs that were taken away because their password could not be opened, as they are stored.
    pub unopened_passwords: BTreeMap<(Option<NodeId>, String), Secret<String>>,
    /// Client quotas: value by quota key.
    pub quotas: BTreeMap<QuotaEntity, BTreeMap<String, f64>>,
    /// SCRAM credentials by user and mechanism.
    pub scram: BTreeMap<(String, ScramMechanism), ScramCredential>,
    /// Paths of znodes that decode to a user, client or IP address but are not spelled as brokers expect, by entity.
    pub aliases: BTreeMap<QuotaEntity, BTreeSet<String>>,
    /// ACLs by resource.
    pub acls: BTreeMap<ResourcePattern, BTreeSet<Acl>>,
    /// Delegation tokens by token id.
    pub tokens: BTreeMap<String, DelegationToken>,
    /// `/latest_producer_id_block`, absent until a producer id was ever handed out.
    pub producer_ids: Option<ProducerIdBlock>,
    /// `/feature`: finalized levels by feature name.
    pub features: BTreeMap<String, i16>,
    /// `/consumers`: offsets of the old high-level consumer.
    pub consumer_offsets: BTreeSet<ConsumerOffset>,
}

impl LegacyCluster {
    /// Topics that live on, by name: all but those pending deletion, and those that no broker has a replica of.
    pub fn live_topics(&self) -> impl Iterator<Item = (&str, &Topic)> {
        self.topics
            .iter()
            .filter(|(name, topic)| self.is_live(name, topic))
            .map(|(name, topic)| (name.as_str(), topic))
    }

    /// The topic of that name, if it lives on.
    pub fn live_topic(&self, name: &str) -> Option<&Topic> {
        self.topics.get(name).filter(|topic| self.is_live(name, topic))
    }

    /// Returns the brokers whose registration belongs to a ZooKeeper session.
    pub fn running_brokers(&self) -> Vec<NodeId> {
        let ids = self.brokers.keys().copied();
        ids.filter(|id| !self.persistent_znodes.contains(&format!("/brokers/ids/{id}")))
            .collect()
    }

    /// Returns the live topics that have had leaders but have no id, if any topic of `whole` has one.
    ///
    /// With an inter-broker protocol of 2.8 or newer every topic gets an id before it has leaders, and with an older one
    /// none does. `whole` is this cluster, or the one that this is a part of.
    pub fn topics_with_lost_id(&self, whole: &LegacyCluster) -> impl Iterator<Item = &str> + use<'_> {
        let has_ids = whole.topics.values().any(|topic| topic.id.is_some());
        let is_led = |topic: &Topic| {
            topic
                .partitions
                .values()
                .any(|partition| partition.state.is_some())
        };
        self.live_topics()
            .filter(move |(_, topic)| has_ids && topic.id.is_none() && is_led(topic))
            .map(|(name, _)| name)
    }

    /// The highest `min.insync.replicas` that is set for a broker, or for all of them.
    pub(crate) fn highest_min_insync_replicas(&self) -> Option<u32> {
        let configs = self.broker_configs.values();
        let values = configs.filter_map(|configs| configs.get(MIN_INSYNC_REPLICAS));
        values.filter_map(|value| value.trim().parse().ok()).max()
    }

    fn is_live(&self, name: &str, topic: &Topic) -> bool {
        topic.has_replicas() && !self.is_doomed(name)
    }

    fn is_doomed(&self, name: &str) -> bool {
        self.pending_deletions.contains(name) && !mutant!(CopiesDoomedTopics)
    }
}

/// `/controller`: who is the active controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub struct ControllerZnode {
    /// Broker, or KRaft node, that holds the office.
    pub node: NodeId,
    /// KRaft leader epoch when a KRaft controller holds it.
    pub kraft_epoch: Option<i32>,
}

/// `/migration`: progress of Kafka's own migration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MigrationZnode {
    /// KRaft controller that wrote it last, `None` for −1.
    pub kraft_controller: Option<NodeId>,
    /// Its epoch, −1 initially.
    pub kraft_controller_epoch: i32,
    /// Metadata offset known to be in ZooKeeper, −1 until the copy is complete.
    pub kraft_metadata_offset: i64,
    /// Epoch of that offset.
    pub kraft_metadata_epoch: i32,
}

impl ControllerZnode {
    /// The payload, as Kafka has written it since 3.4. Nobody interprets when it was written.
    pub fn encode(&self, now: Timestamp) -> Vec<u8> {
        format!(
            r#"{{"version":2,"brokerid":{},"timestamp":"{now}","kraftControllerEpoch":{}}}"#,
            self.node,
            self.kraft_epoch.unwrap_or(-1)
        )
        .into_bytes()
    }

    /// Reads a payload.
    ///
    /// # Errors
    ///
    /// The finding that the payload is.
    pub fn decode(data: &[u8]) -> Result<ControllerZnode, Finding> {
        strictly("/controller", |notes| decode_controller(data, notes))
    }
}

impl MigrationZnode {
    /// What Kafka's controllers begin with: nobody has written yet.
    pub const INITIAL: MigrationZnode = MigrationZnode {
        kraft_controller: None,
        kraft_controller_epoch: -1,
        kraft_metadata_offset: -1,
        kraft_metadata_epoch: -1,
    };

    /// What the leader of that epoch leaves when ZooKeeper has the cluster again, until the log says so as well. Without it nobody
    /// could tell that from a ZooKeeper that has lost its data.
    pub fn given_back(epoch: Epoch) -> MigrationZnode {
        MigrationZnode {
            kraft_controller_epoch: epoch.0,
            ..MigrationZnode::INITIAL
        }
    }

    /// Whether it is [`MigrationZnode::given_back`].
    pub fn is_given_back(&self) -> bool {
        self.kraft_controller.is_none() && self.kraft_controller_epoch >= 0
    }

    /// Where the part of the metadata log ends that ZooKeeper holds; `None` until the copy is complete.
    pub fn log_end(&self) -> Option<OffsetAndEpoch> {
        // A log begins with records of its own, so that a copy can't end at offset 0.
        (self.kraft_metadata_offset > 0).then_some(OffsetAndEpoch {
            epoch: Epoch(self.kraft_metadata_epoch),
            offset: Offset(self.kraft_metadata_offset + 1),
        })
    }

    /// The same, when ZooKeeper holds the log up to there.
    #[must_use]
    pub fn with_log_end(self, end: OffsetAndEpoch) -> MigrationZnode {
        MigrationZnode {
            kraft_metadata_offset: end.offset.0 - 1,
            kraft_metadata_epoch: end.epoch.0,
            ..self
        }
    }

    /// The payload.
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

    /// Reads a payload.
    ///
    /// # Errors
    ///
    /// The finding that the payload is.
    pub fn decode(data: &[u8]) -> Result<MigrationZnode, Finding> {
        strictly("/migration", |notes| decode_migration(data, notes))
    }
}

/// What the payload holds, or the finding that says why it can't be read.
fn strictly<T>(path: &str, decode: impl FnOnce(&mut Notes<'_>) -> Option<T>) -> Result<T, Finding> {
    let mut findings = Vec::new();
    let decoded = decode(&mut Notes::new(path, &mut findings));
    decoded.ok_or_else(|| findings.pop().expect("what can't be decoded is noted"))
}

/// One partition of a legacy reassignment request.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct PendingReassignment {
    /// Topic.
    pub topic: String,
    /// Partition.
    pub partition: PartitionId,
    /// Replicas it shall have.
    pub replicas: Vec<NodeId>,
}

/// Whether brokers are notified by a znode of that path that a config, an ACL or a token has changed.
pub(super) fn is_notification(segments: &[&str]) -> bool {
    matches!(
        segments,
        ["config", "changes", _]
            | ["kafka-acl-changes" | "kafka-acl-extended-changes", _]
            | ["delegation_token", "token_changes", _]
    )
}

/// `{"version":"1","id":"…"}`
pub(super) fn decode_cluster_id(data: &[u8], notes: &mut Notes<'_>) -> Option<String> {
    let object = json::object(data, notes)?;
    let id = required(&object, "id", Value::as_str, notes)?;
    if id.trim().is_empty() {
        notes.undecodable("the cluster id is empty");
        return None;
    }
    Some(id.to_owned())
}

/// An object, or the bare broker id of the oldest releases.
pub(super) fn decode_controller(data: &[u8], notes: &mut Notes<'_>) -> Option<ControllerZnode> {
    if let Some(id) = json::number_text(data) {
        return Some(ControllerZnode {
            node: NodeId(id),
            kraft_epoch: None,
        });
    }
    let object = json::object(data, notes)?;
    Some(ControllerZnode {
        node: NodeId(required(&object, "brokerid", int, notes)?),
        kraft_epoch: object
            .get("kraftControllerEpoch")
            .and_then(int)
            .filter(|epoch| *epoch >= 0),
    })
}

pub(super) fn decode_controller_epoch(data: &[u8], notes: &mut Notes<'_>) -> Option<i32> {
    let epoch = json::number_text(data);
    if epoch.is_none() {
        notes.undecodable("it is no number");
    }
    epoch
}

pub(super) fn decode_migration(data: &[u8], notes: &mut Notes<'_>) -> Option<MigrationZnode> {
    let object = json::object(data, notes)?;
    if required(&object, "version", int, notes)? != 0 {
        notes.undecodable("version is not 0");
        return None;
    }
    let controller = required(&object, "kraft_controller_id", int, notes)?;
    Some(MigrationZnode {
        kraft_controller: (controller >= 0).then_some(NodeId(controller)),
        kraft_controller_epoch: required(&object, "kraft_controller_epoch", int, notes)?,
        kraft_metadata_offset: required(&object, "kraft_metadata_offset", Value::as_i64, notes)?,
        kraft_metadata_epoch: required(&object, "kraft_metadata_epoch", int, notes)?,
    })
}

/// `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[4,2,3]}]}`
pub(super) fn decode_reassignments(data: &[u8], notes: &mut Notes<'_>) -> Vec<PendingReassignment> {
    decode_request(data, notes, |entry| {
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
pub(super) fn decode_elections(data: &[u8], notes: &mut Notes<'_>) -> Vec<(String, PartitionId)> {
    decode_request(data, notes, topic_partition)
}

/// A request that Kafka ignores with a warning when it is odd; so do we.
fn decode_request<T>(data: &[u8], notes: &mut Notes<'_>, decode: impl Fn(&Value) -> Option<T>) -> Vec<T> {
    if json::is_nothing(data) {
        return Vec::new();
    }
    let request: Option<Value> = serde_json::from_slice(data).ok();
    let entries = request
        .as_ref()
        .and_then(|request| request.get("partitions")?.as_array());
    let decoded = entries.and_then(|entries| entries.iter().map(decode).collect());
    decoded.unwrap_or_else(|| {
        notes.warning(
            "odd-request",
            "the request can't be read".to_owned(),
            "not carried; Kafka ignores it too",
        );
        Vec::new()
    })
}

fn topic_partition(entry: &Value) -> Option<(String, PartitionId)> {
    Some((
        entry.get("topic")?.as_str()?.to_owned(),
        PartitionId(int(entry.get("partition")?)?),
    ))
}

/// `{"version":2,"status":1,"features":{"name":{"max_version_level":2}}}`; status 0 means that none counts.
pub(super) fn decode_features(data: &[u8], notes: &mut Notes<'_>) -> BTreeMap<String, i16> {
    let mut levels = BTreeMap::new();
    let Some(object) = json::object(data, notes) else {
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
            None => notes.undecodable(format_args!("feature {name} has no max_version_level")),
        }
    }
    levels
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_controls_is_written_as_kafka_reads_it() {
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
    fn progress_is_written_as_kafka_reads_it_which_names_the_last_offset_that_is_in() {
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
