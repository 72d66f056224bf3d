//! Fences and unfences brokers. A fenced broker cannot be a leader or join an ISR.

use kraft_bridge_metadata::records::{
    BrokerRegistrationChangeRecord, FenceBrokerRecord, FencingChange, MetadataRecord, UnfenceBrokerRecord,
};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::NodeId;

use crate::draft::Draft;
use crate::partitions;

/// Removes a broker from all ISRs, then fences it.
pub(crate) fn fence(draft: &mut Draft<'_>, broker: NodeId) {
    if !mutant!(KeepsFencedLeaders) {
        partitions::remove_from_isrs(draft, broker);
    }
    set_fenced(draft, broker, true);
}

/// Unfences a broker and elects leaders for leaderless partitions.
pub(crate) fn unfence(draft: &mut Draft<'_>, broker: NodeId) {
    set_fenced(draft, broker, false);
    partitions::elect_where_needed(draft);
}

fn set_fenced(draft: &mut Draft<'_>, id: NodeId, fenced: bool) {
    let epoch = draft.image.brokers[&id].broker_epoch;
    let has_change_record = draft.metadata_version() >= MetadataVersion::REGISTRATION_CHANGES;
    let record = match (has_change_record, fenced) {
        (true, _) => MetadataRecord::from(BrokerRegistrationChangeRecord {
            broker_id: id,
            broker_epoch: epoch,
            fenced: if fenced {
                FencingChange::Fence
            } else {
                FencingChange::Unfence
            },
            ..Default::default()
        }),
        (false, true) => MetadataRecord::from(FenceBrokerRecord {
            id,
            epoch,
            ..Default::default()
        }),
        (false, false) => MetadataRecord::from(UnfenceBrokerRecord {
            id,
            epoch,
            ..Default::default()
        }),
    };
    draft.push(record);
}
