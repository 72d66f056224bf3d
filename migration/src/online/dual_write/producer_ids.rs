//! Plans the write of the producer id block.

use kraft_bridge_protocol::{NodeId, ProducerId};

use super::Planner;
use crate::legacy::{ProducerIdBlock, producer_ids};
use crate::znode::ZkTransaction;

/// Number of producer ids in a block.
const BLOCK_LENGTH: i64 = 1_000;

impl Planner<'_> {
    /// Writes the last allocated block, so that ZooKeeper's next block starts where KRaft's would.
    ///
    /// The value never decreases, because two producers would then get the same id.
    pub(super) fn producer_ids(&mut self) -> ZkTransaction {
        let wanted = &self.wanted.image.producer_ids;
        let next = wanted.as_ref().map_or(0, |record| record.next_producer_id.0);
        let observed = self.observed.producer_ids.map_or(0, |block| block.last.0 + 1);
        if next <= observed {
            return ZkTransaction::new();
        }
        let block = ProducerIdBlock {
            broker: NodeId(-1),
            first: ProducerId((next - BLOCK_LENGTH).max(0)),
            last: ProducerId(next - 1),
        };
        let path = "/latest_producer_id_block".to_owned();
        self.write(path, producer_ids::encode(&block), false)
    }
}
