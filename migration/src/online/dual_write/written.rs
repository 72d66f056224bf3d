//! Applies this process's own writes to the model without reading them back.

use kraft_bridge_protocol::PartitionId;

use crate::legacy::Decoder;
use crate::znode::{SinkError, Stat, Znode, ZnodeOp, ZnodeSink};

impl Decoder {
    /// Applies a successful write.
    ///
    /// Of the znode's stat, only the version of a partition state is maintained. Dual write uses no other.
    pub fn apply_write(&mut self, operation: &ZnodeOp) {
        let result = match operation {
            ZnodeOp::Create { path, data } => self.put_znode(path, data, 0),
            ZnodeOp::Set { path, data } => {
                let version = self.state_version(path).map_or(0, |version| version + 1);
                self.put_znode(path, data, version)
            }
            ZnodeOp::Delete { path } => self.deleted(path),
            ZnodeOp::Notify { .. } | ZnodeOp::Check { .. } => Ok(()),
        };
        result.expect("the decoder never fails");
    }

    fn put_znode(&mut self, path: &str, data: &[u8], version: i32) -> Result<(), SinkError> {
        let stat = Stat {
            version,
            ..Stat::default()
        };
        self.znode(&Znode { path, data, stat })
    }

    /// Returns the znode version if `path` is a partition state.
    fn state_version(&self, path: &str) -> Option<i32> {
        let (topic, partition) = path
            .strip_prefix("/brokers/topics/")?
            .strip_suffix("/state")?
            .split_once("/partitions/")?;
        let partition: PartitionId = partition.parse().ok()?;
        let partitions = &self.cluster().topics.get(topic)?.partitions;
        Some(partitions.get(&partition)?.state.as_ref()?.partition_epoch.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn applied_writes_update_the_model() {
        let state = br#"{"version":1,"leader":1,"leader_epoch":4,"controller_epoch":2,"isr":[1]}"#.to_vec();
        let path = || "/brokers/topics/orders/partitions/0/state".to_owned();
        let epoch = |decoder: &Decoder| {
            let partition = &decoder.cluster().topics["orders"].partitions[&PartitionId(0)];
            partition.state.as_ref().unwrap().partition_epoch.0
        };
        let mut decoder = Decoder::new();

        let (data, again) = (state.clone(), state);
        decoder.apply_write(&ZnodeOp::Create { path: path(), data });
        assert_eq!(epoch(&decoder), 0);
        decoder.apply_write(&ZnodeOp::Set {
            path: path(),
            data: again,
        });
        assert_eq!(epoch(&decoder), 1);
        decoder.apply_write(&ZnodeOp::Delete { path: path() });
        assert!(decoder.cluster().topics.is_empty());
    }
}
