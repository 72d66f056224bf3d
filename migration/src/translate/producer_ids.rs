//! Translates the producer id allocation.

use kraft_bridge_metadata::records::{MetadataRecord, ProducerIdsRecord};
use kraft_bridge_protocol::{BrokerEpoch, ProducerId};

use super::Translation;

/// Continues after the last block that ZooKeeper allocated, so that no id is reused.
pub(super) fn records<'a>(translation: &'a Translation<'_>) -> impl Iterator<Item = MetadataRecord> + 'a {
    translation.cluster.producer_ids.iter().map(|block| {
        let mut next_producer_id = ProducerId(block.last.0 + 1);
        if mutant!(ReissuesProducerIds) {
            next_producer_id = block.first;
        }
        ProducerIdsRecord {
            broker_id: Some(block.broker),
            broker_epoch: BrokerEpoch(-1),
            next_producer_id,
            ..Default::default()
        }
        .into()
    })
}
