//! Who was fenced, as a controller's log tells.

use std::path::Path;

use kraft_bridge_harness::KraftCluster;
use kraft_bridge_metadata::records::{FencingChange, MetadataRecord};
use kraft_bridge_raft::storage::batch_reader::{Entry, ReadError};
use kraft_bridge_raft::storage::log_dir::LogDir;

/// Stops the cluster, each of whose brokers was stopped so often before: that fences it once each time, and nothing else does.
pub(crate) fn nobody_was_fenced_without_reason(cluster: KraftCluster, stops: usize) {
    let controllers = cluster.controllers.clone();
    cluster.stop().unwrap();
    for controller in controllers {
        was_fenced_at_most(&controller.log_dir, stops + 1);
    }
}

fn was_fenced_at_most(log_dir: &Path, stops: usize) {
    let log = LogDir::open(&log_dir.join("__cluster_metadata-0")).unwrap();
    let mut fenced = [0; 3];
    let read = log.for_each(|_, entry| {
        if let Entry::Data(bytes) = entry
            && let Ok((MetadataRecord::BrokerRegistrationChange(change), _)) = MetadataRecord::decode(bytes)
            && change.fenced == FencingChange::Fence
        {
            fenced[usize::try_from(change.broker_id.0 - 1).unwrap()] += 1;
        }
        Ok::<(), ReadError>(())
    });
    read.unwrap();
    for (count, broker) in fenced.iter().zip(1..) {
        assert!(
            *count <= stops,
            "broker {broker} was fenced {count} times, and stopped {stops} times"
        );
    }
}
