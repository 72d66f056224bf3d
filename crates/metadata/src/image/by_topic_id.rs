//! Topics by id, sharded so that a change to a cloned image copies only one shard.

use std::collections::BTreeMap;
use std::sync::Arc;

use itertools::{EitherOrBoth, Itertools};
use kraft_bridge_protocol::Uuid;

use super::Topic;

/// One shard per value of an id's first byte, which is random.
const SHARDS: usize = 256;

type Shard = BTreeMap<Uuid, Arc<Topic>>;

/// A sharded copy-on-write map from topic id to topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ByTopicId(Vec<Arc<Shard>>);

impl Default for ByTopicId {
    fn default() -> ByTopicId {
        ByTopicId(vec![Arc::default(); SHARDS])
    }
}

impl ByTopicId {
    pub(super) fn get(&self, id: Uuid) -> Option<&Topic> {
        self.0[shard(id)].get(&id).map(|topic| &**topic)
    }

    pub(super) fn get_mut(&mut self, id: Uuid) -> Option<&mut Topic> {
        Arc::make_mut(&mut self.0[shard(id)])
            .get_mut(&id)
            .map(Arc::make_mut)
    }

    pub(super) fn insert(&mut self, topic: Topic) {
        Arc::make_mut(&mut self.0[shard(topic.id)]).insert(topic.id, Arc::new(topic));
    }

    pub(super) fn remove(&mut self, id: Uuid) -> Option<Arc<Topic>> {
        Arc::make_mut(&mut self.0[shard(id)]).remove(&id)
    }

    pub(super) fn values(&self) -> impl Iterator<Item = &Topic> {
        self.0.iter().flat_map(|map| map.values()).map(|topic| &**topic)
    }

    /// See [`Topics::changed`](super::Topics::changed).
    pub(super) fn changed<'a>(
        &'a self,
        before: &'a ByTopicId,
    ) -> impl Iterator<Item = EitherOrBoth<&'a Topic>> {
        let shards = before.0.iter().zip(&self.0);
        let unshared = shards.filter(|(old, new)| !Arc::ptr_eq(old, new));
        unshared.flat_map(|(old, new)| {
            let pairs = old
                .iter()
                .merge_join_by(new.iter(), |(old, _), (new, _)| old.cmp(new));
            pairs.filter_map(|pair| match pair.map_any(|(_, old)| old, |(_, new)| new) {
                EitherOrBoth::Both(old, new) if Arc::ptr_eq(old, new) => None,
                pair => Some(pair.map_any(|old| &**old, |new| &**new)),
            })
        })
    }
}

fn shard(id: Uuid) -> usize {
    usize::from(id.0[0])
}
