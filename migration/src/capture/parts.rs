//! Splits a capture into the parts that single brokers need.
//!
//! A broker's part lacks the znodes of the partitions that it does not replicate, which are most of a large
//! cluster's. It keeps all assignments, which distinguish a leftover replica from a lost topic.

use std::collections::BTreeMap;

use kraft_bridge_protocol::NodeId;

use crate::legacy::LegacyCluster;
use crate::znode::{SinkError, Znode, ZnodeSink};

/// A sink that passes each znode to the sinks of the brokers that need it.
#[derive(Debug)]
pub struct BrokerParts<'a, S> {
    /// The decoded capture.
    pub cluster: &'a LegacyCluster,
    /// The sink of each broker.
    pub sinks: BTreeMap<NodeId, S>,
}

impl<S> BrokerParts<'_, S> {
    fn route(
        &mut self,
        path: &str,
        mut send: impl FnMut(&mut S) -> Result<(), SinkError>,
    ) -> Result<(), SinkError> {
        let Some(brokers) = replicas(self.cluster, path) else {
            return self.sinks.values_mut().try_for_each(send);
        };
        brokers
            .iter()
            .try_for_each(|id| self.sinks.get_mut(id).map_or(Ok(()), &mut send))
    }
}

impl<S: ZnodeSink> ZnodeSink for BrokerParts<'_, S> {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        self.route(znode.path, |sink| sink.znode(znode))
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        self.route(path, |sink| sink.deleted(path))
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.route(path, |sink| sink.unreadable(path, reason))
    }
}

/// Returns the replicas of the partition that a znode belongs to; `None` unless it belongs to an assigned one.
fn replicas<'a>(cluster: &'a LegacyCluster, path: &str) -> Option<&'a [NodeId]> {
    let (topic, rest) = path
        .strip_prefix("/brokers/topics/")?
        .split_once("/partitions/")?;
    let partition = rest.strip_suffix("/state").unwrap_or(rest).parse().ok()?;
    let replicas = &cluster.topics.get(topic)?.partitions.get(&partition)?.replicas;
    (!replicas.is_empty()).then_some(replicas)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::capture::{Capture, CaptureFile};
    use crate::legacy::Decoder;

    #[test]
    fn part_lacks_only_the_states_of_other_brokers_partitions() {
        let path = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../fixtures/captures/kafka-2.8.2.capture"
        );
        let mut capture = CaptureFile::open(Path::new(path), None).unwrap();
        let mut decoder = Decoder::new();
        capture.read(&mut decoder).unwrap();
        let (cluster, findings) = decoder.finish();
        let sinks = [1, 2, 99].map(|id| (NodeId(id), Decoder::new())).into();
        let mut parts = BrokerParts {
            cluster: &cluster,
            sinks,
        };

        capture.read(&mut parts).unwrap();

        for (id, decoder) in parts.sinks {
            let mut expected = cluster.clone();
            for partition in expected
                .topics
                .values_mut()
                .flat_map(|topic| topic.partitions.values_mut())
            {
                partition.state.take_if(|_| !partition.replicas.contains(&id));
            }
            assert_eq!(decoder.finish(), (expected, findings.clone()));
        }
    }
}
