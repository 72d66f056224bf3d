//! Plans writes of topic znodes, partition states and topic deletion requests.

use kraft_bridge_metadata::image;
use kraft_bridge_protocol::PartitionId;

use super::stale::StaleTopic;
use super::tree::create_with_parent;
use super::{Planner, TXN_OPERATIONS_MAX};
use crate::legacy::paths::{state_path, topic_config_path, topic_path};
use crate::legacy::topics::{encode_state, encode_topic};
use crate::legacy::{Partition, PartitionState, Topic, configs};
use crate::translate::project;
use crate::znode::{ZkTransaction, ZnodeOp};

impl Planner<'_> {
    /// Returns the transactions that update one topic with its partitions and configs.
    pub(super) fn topic(&mut self, name: &str, stale: &StaleTopic) -> Vec<ZkTransaction> {
        let zookeeper = self.observed.topics.get(name);
        let kraft = self.wanted.image.topics.get(name);
        let is_deleting = self.observed.pending_deletions.contains(name);
        if let (Some(old), Some(new)) = (zookeeper, kraft)
            && old.id.is_none_or(|id| id == new.id)
            && !is_deleting
        {
            let mut txns = pack(self.update(name, old, new, stale));
            if stale.configs {
                txns.push(self.topic_configs(name));
            }
            return txns;
        }
        // A topic with the same name but another id is a different topic: delete the old one first.
        let mut steps: Vec<ZkTransaction> = self.delete(name, zookeeper, is_deleting);
        if mutant!(DeletesByName) && kraft.is_some() && zookeeper.is_some() {
            return pack(steps);
        }
        match kraft {
            Some(new) => steps.extend(self.create(name, new)),
            None => steps.push(self.topic_configs(name)),
        }
        pack(steps)
    }

    /// Deletes the topic znode last, so that a plan after a crash still finds the remains.
    fn delete(&mut self, name: &str, zookeeper: Option<&Topic>, is_deleting: bool) -> Vec<ZkTransaction> {
        let mut operations = Vec::new();
        let path = topic_path(name);
        let mut last = None;
        if let Some(topic) = zookeeper {
            let partitions = topic.partitions.iter();
            let states = partitions.filter(|(_, partition)| partition.state.is_some());
            let known = states.map(|(id, _)| state_path(name, *id)).chain([path.clone()]);
            operations = self.remove(&path, known);
            last = operations.pop();
            let configs = topic_config_path(name);
            let known = self.observed.topic_configs.contains_key(name);
            operations.extend(self.remove(&configs, known.then(|| configs.clone())));
        }
        if is_deleting {
            operations.push(ZnodeOp::delete(format!("/admin/delete_topics/{name}")));
        }
        operations.extend(last);
        operations.into_iter().map(|operation| vec![operation]).collect()
    }

    /// Creates the topic first and then each partition with its state, so that no znode is visible without
    /// its parents and a plan after a crash finds the missing ones.
    fn create(&mut self, name: &str, kraft: &image::Topic) -> Vec<ZkTransaction> {
        let path = topic_path(name);
        let partitions = format!("{path}/partitions");
        let mut projected = project::topic(kraft);
        projected.id.take_if(|_| self.options.omits_topic_ids);
        let mut topic = self.write(path, encode_topic(&projected), false);
        let configs = self.wanted.topic_configs(name).cloned().unwrap_or_default();
        let known = self.observed.topic_configs.contains_key(name);
        if !(mutant!(SkipsEmptyConfigs) && configs.is_empty()) {
            let path = topic_config_path(name);
            topic.extend(if self.options.brokers_may_be_ahead {
                self.configs(path, &configs, known)
            } else {
                self.write(path, configs::encode(&configs), known)
            });
        }
        // This avoids a lookup per partition, which would take as long as ZooKeeper's write.
        let is_bare = !self.seen.descendants(&partitions).any(|(_, exists)| exists);
        topic.extend(self.write(partitions, Vec::new(), false));
        let mut steps = vec![topic];
        for (id, partition) in &kraft.partitions {
            let (path, data) = (state_path(name, *id), self.payload(partition));
            let repeats = rewrites(&path, &data, self.write_count(None, partition, true));
            steps.push(if is_bare {
                create_with_parent(path, data)
            } else {
                self.write(path, data, false)
            });
            steps.extend(repeats);
        }
        steps
    }

    /// Writes the assignment first, because a state is valid only for a partition that it lists.
    fn update(
        &mut self,
        name: &str,
        zookeeper: &Topic,
        kraft: &image::Topic,
        stale: &StaleTopic,
    ) -> Vec<ZkTransaction> {
        let path = topic_path(name);
        let mut steps = Vec::new();
        if stale.assignment && !mutant!(SkipsAssignments) {
            steps.push(self.write(path.clone(), encode_topic(&project::topic(kraft)), true));
        }
        self.assume_present(&path);
        let has_state = |partition: &Partition| partition.state.is_some();
        if zookeeper.partitions.values().any(has_state) {
            self.assume_present(&format!("{path}/partitions"));
        }
        for id in stale.states.union(&stale.epochs) {
            let old = zookeeper.partitions.get(id);
            let old = old.and_then(|partition| partition.state.as_ref());
            if mutant!(SetsMissingStates)
                && let (None, Some(new)) = (old, kraft.partitions.get(id))
            {
                steps.push(vec![ZnodeOp::set(state_path(name, *id), self.payload(new))]);
                continue;
            }
            match kraft.partitions.get(id) {
                Some(new) => steps.extend(self.state(name, *id, old, new, stale.states.contains(id))),
                None => {
                    let path = format!("{path}/partitions/{id}");
                    steps.push(self.remove(&path, old.map(|_| state_path(name, *id))));
                }
            }
        }
        steps
    }

    /// Writes the state of a partition of an existing topic.
    fn state(
        &mut self,
        topic: &str,
        id: PartitionId,
        zookeeper: Option<&PartitionState>,
        kraft: &image::Partition,
        differs: bool,
    ) -> Vec<ZkTransaction> {
        let writes = self.write_count(zookeeper, kraft, differs);
        if writes == 0 {
            return Vec::new();
        }
        let (path, data) = (state_path(topic, id), self.payload(kraft));
        let repeats = rewrites(&path, &data, writes);
        let first = self.write(path, data, zookeeper.is_some());
        std::iter::once(first).chain(repeats).collect()
    }

    /// Returns how often to write a state: once if it differs, or as often as its version lags its epoch.
    fn write_count(
        &self,
        zookeeper: Option<&PartitionState>,
        kraft: &image::Partition,
        differs: bool,
    ) -> i64 {
        let version = zookeeper.map_or(-1, |state| state.partition_epoch.0);
        let lag = i64::from(kraft.partition_epoch.0) - i64::from(version);
        let needed = i64::from(differs);
        lag.clamp(needed, needed.max(self.options.epoch_writes_max.into()))
    }

    fn payload(&self, kraft: &image::Partition) -> Vec<u8> {
        encode_state(&project::state(kraft), self.options.controller_epoch)
    }
}

/// Returns the repeated writes after the first, for a total of `writes`.
fn rewrites(path: &str, data: &[u8], writes: i64) -> Vec<ZkTransaction> {
    (1..writes).map(|_| vec![ZnodeOp::set(path, data)]).collect()
}

/// Packs separately committable steps into as few transactions as possible.
fn pack(steps: Vec<ZkTransaction>) -> Vec<ZkTransaction> {
    let mut txns: Vec<ZkTransaction> = Vec::new();
    for step in steps {
        match txns.last_mut() {
            Some(txn) if txn.len() + step.len() <= TXN_OPERATIONS_MAX => txn.extend(step),
            _ => txns.push(step),
        }
    }
    txns
}
