//! KIP-631: a broker's next incarnation has a higher epoch, and a broker replays its own registration before
//! it is unfenced.

use kraft_bridge_metadata::records::{FencingChange, MetadataRecord};

use super::{CommitContext, Leaders};
use crate::cluster::broker_index;

pub(super) fn check(committed: &CommitContext<'_>, _: &mut Leaders) -> Result<(), String> {
    match committed.record {
        MetadataRecord::RegisterBroker(record) => match &committed.old_broker {
            Some(old) if old.incarnation_id == record.incarnation_id => Ok(()),
            Some(old) if old.broker_epoch >= record.broker_epoch => Err(format!(
                "broker epoch {} follows {}",
                record.broker_epoch, old.broker_epoch
            )),
            Some(old) if !old.fenced => Err("the previous incarnation is not fenced".to_owned()),
            _ => Ok(()),
        },
        MetadataRecord::BrokerRegistrationChange(record) if record.fenced == FencingChange::Unfence => {
            let read = committed.brokers[broker_index(record.broker_id)].metadata_offset();
            if read.0 > record.broker_epoch.0 {
                Ok(())
            } else {
                Err(format!("the broker has only replayed the log up to {read}"))
            }
        }
        _ => Ok(()),
    }
}
