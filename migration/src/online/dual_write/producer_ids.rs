//! Producer ids.

use kraft_bridge_protocol::{NodeId, ProducerId};

use super::Planner;
use crate::legacy::{ProducerIdBlock, producer_ids};
use crate::znode::Unit;

/// How many ids a broker is given at a time.
const BLOCK_LENGTH: i64 = 1_000;

impl Planner<'_> {
    /// The block that was handed out last, so that the next one begins where KRaft would go on.
    ///
    /// ZooKeeper never goes back: whoever had such an id already would share it with another producer.
    pub(super) fn producer_ids(&mut self) -> Unit {
        let wanted = &self.wanted.image.producer_ids;
        let next = wanted.as_ref().map_or(0, |record| record.next_producer_id.0);
        let observed = self.observed.producer_ids.map_or(0, |block| block.last.0 + 1);
        if next <= observed {
            return Unit::new();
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
