//! AllocateProducerIds: allocates a block of producer ids to a broker (KIP-730).

use kraft_bridge_metadata::records::ProducerIdsRecord;
use kraft_bridge_protocol::ProducerId;
use kraft_bridge_protocol::rpc::{AllocateProducerIdsRequest, AllocateProducerIdsResponse, ErrorCode};

use crate::brokers::check_epoch;
use crate::draft::Draft;

/// Number of producer ids in a block.
const BLOCK_SIZE: i32 = 1000;

/// Allocates the next block.
pub(crate) fn allocate(
    draft: &mut Draft<'_>,
    request: &AllocateProducerIdsRequest,
) -> Result<AllocateProducerIdsResponse, ErrorCode> {
    check_epoch(draft, request.broker_id, request.broker_epoch)?;
    let last = draft.image.producer_ids.as_ref();
    let start = last.map_or(ProducerId(0), |last| last.next_producer_id);
    let size = BLOCK_SIZE - i32::from(mutant!(OverlapsProducerIds));
    let next = start.0.checked_add(i64::from(size));
    let next = next.ok_or(ErrorCode::UnknownServerError)?;
    draft.push(ProducerIdsRecord {
        broker_id: Some(request.broker_id),
        broker_epoch: request.broker_epoch,
        next_producer_id: ProducerId(next),
        ..Default::default()
    });
    Ok(AllocateProducerIdsResponse {
        producer_id_start: start,
        producer_id_len: BLOCK_SIZE,
        ..Default::default()
    })
}
