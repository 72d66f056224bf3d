//! `/latest_producer_id_block`: the most recently allocated block of producer ids.
//!
//! `{"version":1,"broker":4,"block_start":"17000","block_end":"17999"}`

use kraft_bridge_protocol::{NodeId, ProducerId};
use serde_json::json;

use super::finding_sink::FindingSink;
use super::json::{self, int, long_or_text, required};

/// A block of producer ids that some broker may be using. Both bounds are inclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub struct ProducerIdBlock {
    /// Broker that the block was allocated to.
    pub broker: NodeId,
    /// First id of the block.
    pub first: ProducerId,
    /// Last id of the block; the next block begins after it.
    pub last: ProducerId,
}

pub(super) fn decode(data: &[u8], sink: &mut FindingSink<'_>) -> Option<ProducerIdBlock> {
    let object = json::object(data, sink)?;
    if object.is_empty() {
        return None;
    }
    let broker = NodeId(required(&object, "broker", int, sink)?);
    let first = ProducerId(required(&object, "block_start", long_or_text, sink)?);
    let last = ProducerId(required(&object, "block_end", long_or_text, sink)?);
    if first.0 < 0 || last < first || last.0 == i64::MAX {
        sink.undecodable(format_args!("invalid producer id block {first} to {last}"));
        return None;
    }
    Some(ProducerIdBlock { broker, first, last })
}

/// Encodes the block as a znode payload. The bounds are JSON strings.
pub(crate) fn encode(block: &ProducerIdBlock) -> Vec<u8> {
    json!({
        "version": 1,
        "broker": block.broker.0,
        "block_start": block.first.to_string(),
        "block_end": block.last.to_string(),
    })
    .to_string()
    .into_bytes()
}
