//! What this process has written itself, taken into the model without being read back.

use kraft_bridge_protocol::PartitionId;

use crate::legacy::Decoder;
use crate::znode::{Operation, SinkError, Stat, Znode, ZnodeSink};

impl Decoder {
    /// Takes in a write that has succeeded.
    ///
    /// Of the znode's stat it knows the version of a partition's state alone: no other is of any use while both sides
    /// are written.
    pub fn wrote(&mut self, operation: &Operation) {
        let taken = match operation {
            Operation::Create { path, data } => self.take(path, data, 0),
            Operation::Set { path, data } => {
                let version = self.state_version(path).map_or(0, |version| version + 1);
                self.take(path, data, version)
            }
            Operation::Delete { path } => self.gone(path),
            Operation::Notify { .. } => Ok(()),
        };
        taken.expect("a decoder takes whatever comes");
    }

    fn take(&mut self, path: &str, data: &[u8], version: i32) -> Result<(), SinkError> {
        let stat = Stat {
            version,
            ..Stat::default()
        };
        self.znode(&Znode { path, data, stat })
    }

    /// The version of a partition's state, if the path is that of one.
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
    fn what_was_written_is_known_as_if_it_had_been_read() {
        let state = br#"{"version":1,"leader":1,"leader_epoch":4,"controller_epoch":2,"isr":[1]}"#.to_vec();
        let path = || "/brokers/topics/orders/partitions/0/state".to_owned();
        let epoch = |decoder: &Decoder| {
            let partition = &decoder.cluster().topics["orders"].partitions[&PartitionId(0)];
            partition.state.as_ref().unwrap().partition_epoch.0
        };
        let mut decoder = Decoder::new();

        let (data, again) = (state.clone(), state);
        decoder.wrote(&Operation::Create { path: path(), data });
        assert_eq!(epoch(&decoder), 0);
        decoder.wrote(&Operation::Set {
            path: path(),
            data: again,
        });
        assert_eq!(epoch(&decoder), 1);
        decoder.wrote(&Operation::Delete { path: path() });
        assert!(decoder.cluster().topics.is_empty());
    }
}
