//! KIP-730: blocks of producer ids do not overlap.

use kraft_bridge_metadata::records::MetadataRecord;

use super::{CommitContext, Leaders};

/// Number of ids in a block.
const BLOCK_SIZE: i64 = 1000;

pub(super) fn check(committed: &CommitContext<'_>, _: &mut Leaders) -> Result<(), String> {
    let MetadataRecord::ProducerIds(record) = committed.record else {
        return Ok(());
    };
    let before = committed.producer_ids.map_or(0, |next| next.0);
    if record.next_producer_id.0 >= before + BLOCK_SIZE {
        Ok(())
    } else {
        Err(format!("{} follows {before}", record.next_producer_id))
    }
}
