//! Topics: their own znode, those of their partitions, and the requests to delete them.

use kraft_bridge_metadata::image;
use kraft_bridge_protocol::PartitionId;

use super::stale::StaleTopic;
use super::tree::create_with_parent;
use super::{Planner, UNIT_OPERATIONS_MAX};
use crate::legacy::paths::{state_path, topic_config_path, topic_path};
use crate::legacy::topics::{encode_state, encode_topic};
use crate::legacy::{Partition, PartitionState, Topic, configs};
use crate::translate::project;
use crate::znode::{Operation, Unit};

impl Planner<'_> {
    /// What brings one topic up to date, with its partitions and configs.
    pub(super) fn topic(&mut self, name: &str, stale: &StaleTopic) -> Vec<Unit> {
        let zookeeper = self.observed.topics.get(name);
        let kraft = self.wanted.image.topics.get(name);
        let is_doomed = self.observed.pending_deletions.contains(name);
        if let (Some(old), Some(new)) = (zookeeper, kraft)
            && old.id.is_none_or(|id| id == new.id)
            && !is_doomed
        {
            let mut units = packed(self.change(name, old, new, stale));
            if stale.configs {
                units.push(self.topic_configs(name));
            }
            return units;
        }
        // Another topic of the same name is another topic: what was there goes first.
        let mut steps: Vec<Unit> = self.delete(name, zookeeper, is_doomed);
        match kraft {
            Some(_) if mutant!(DeletesByName) && zookeeper.is_some() => {}
            Some(new) => steps.extend(self.create(name, new)),
            None => steps.push(self.topic_configs(name)),
        }
        packed(steps)
    }

    /// The topic goes last, so that whoever plans after a crash finds what is left.
    fn delete(&mut self, name: &str, zookeeper: Option<&Topic>, is_doomed: bool) -> Vec<Unit> {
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
        if is_doomed {
            let path = format!("/admin/delete_topics/{name}");
            operations.push(Operation::Delete { path });
        }
        operations.extend(last);
        operations.into_iter().map(|operation| vec![operation]).collect()
    }

    /// The topic comes first, and each partition with its state: nothing is ever seen without what is above it, and
    /// whoever plans after a crash finds what is missing.
    fn create(&mut self, name: &str, kraft: &image::Topic) -> Vec<Unit> {
        let path = topic_path(name);
        let partitions = format!("{path}/partitions");
        let mut topic = self.write(path, encode_topic(&project::topic(kraft)), false);
        let configs = self.wanted.topic_configs(name).cloned().unwrap_or_default();
        let known = self.observed.topic_configs.contains_key(name);
        if !(mutant!(ForgetsEmptyConfigs) && configs.is_empty()) {
            let path = topic_config_path(name);
            topic.extend(match self.options.has_told_ahead {
                true => self.configs(path, &configs, known),
                false => self.write(path, configs::encode(&configs), known),
            });
        }
        // Then nothing need be looked up for each partition, which takes as long as ZooKeeper takes to write it.
        let is_bare = !self.seen.below(&partitions).any(|(_, there)| there);
        topic.extend(self.write(partitions, Vec::new(), false));
        let mut steps = vec![topic];
        for (id, partition) in &kraft.partitions {
            let (path, data) = (state_path(name, *id), self.payload(partition));
            let again = again(&path, &data, self.writes(None, partition, true));
            steps.push(match is_bare {
                true => create_with_parent(path, data),
                false => self.write(path, data, false),
            });
            steps.extend(again);
        }
        steps
    }

    /// The assignment first: a state counts only for a partition that it lists.
    fn change(
        &mut self,
        name: &str,
        zookeeper: &Topic,
        kraft: &image::Topic,
        stale: &StaleTopic,
    ) -> Vec<Unit> {
        let path = topic_path(name);
        let mut steps = Vec::new();
        if stale.assignment && !mutant!(ForgetsAssignments) {
            steps.push(self.write(path.clone(), encode_topic(&project::topic(kraft)), true));
        }
        self.suppose(&path);
        let has_state = |partition: &Partition| partition.state.is_some();
        if zookeeper.partitions.values().any(has_state) {
            self.suppose(&format!("{path}/partitions"));
        }
        for id in stale.states.union(&stale.epochs) {
            let old = zookeeper.partitions.get(id);
            let old = old.and_then(|partition| partition.state.as_ref());
            match kraft.partitions.get(id) {
                Some(new) if mutant!(SetsMissingStates) && old.is_none() => {
                    let data = encode_state(&project::state(new), self.options.controller_epoch);
                    let path = state_path(name, *id);
                    steps.push(vec![Operation::Set { path, data }]);
                }
                Some(new) => steps.extend(self.state(name, *id, old, new, stale.states.contains(id))),
                None => {
                    let path = format!("{path}/partitions/{id}");
                    steps.push(self.remove(&path, old.map(|_| state_path(name, *id))));
                }
            }
        }
        steps
    }

    /// Writes the state of a partition whose topic is there.
    fn state(
        &mut self,
        topic: &str,
        id: PartitionId,
        zookeeper: Option<&PartitionState>,
        kraft: &image::Partition,
        differs: bool,
    ) -> Vec<Unit> {
        let writes = self.writes(zookeeper, kraft, differs);
        if writes == 0 {
            return Vec::new();
        }
        let (path, data) = (state_path(topic, id), self.payload(kraft));
        let again = again(&path, &data, writes);
        let first = self.write(path, data, zookeeper.is_some());
        std::iter::once(first).chain(again).collect()
    }

    /// How often a state is written: once if it differs, and as often as its znode's version is behind its epoch.
    fn writes(&self, zookeeper: Option<&PartitionState>, kraft: &image::Partition, differs: bool) -> i64 {
        let version = zookeeper.map_or(-1, |state| state.partition_epoch.0);
        let behind = i64::from(kraft.partition_epoch.0) - i64::from(version);
        let needed = i64::from(differs);
        behind.clamp(needed, needed.max(self.options.epoch_writes_max.into()))
    }

    fn payload(&self, kraft: &image::Partition) -> Vec<u8> {
        encode_state(&project::state(kraft), self.options.controller_epoch)
    }
}

/// All but the first of so many writes of the same.
fn again(path: &str, data: &[u8], writes: i64) -> Vec<Unit> {
    let write = |_| {
        let (path, data) = (path.to_owned(), data.to_vec());
        vec![Operation::Set { path, data }]
    };
    (1..writes).map(write).collect()
}

/// Steps that may be taken one by one, in as few units as hold them.
fn packed(steps: Vec<Unit>) -> Vec<Unit> {
    let mut units: Vec<Unit> = Vec::new();
    for step in steps {
        match units.last_mut() {
            Some(unit) if unit.len() + step.len() <= UNIT_OPERATIONS_MAX => unit.extend(step),
            _ => units.push(step),
        }
    }
    units
}
