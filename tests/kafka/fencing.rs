//! Counts broker fencings in the controllers' logs.

use std::path::Path;

use kraft_bridge_harness::KraftCluster;
use kraft_bridge_metadata::records::{FencingChange, MetadataRecord};
use kraft_bridge_raft::storage::batch_reader::{Entry, ReadError};
use kraft_bridge_raft::storage::log_dir::LogDir;

/// Stops the cluster and asserts that each broker was fenced only by its `stops` restarts and this stop.
pub(crate) fn assert_no_spurious_fencing(cluster: KraftCluster, stops: usize) {
    let controllers = cluster.controllers.clone();
    cluster.stop().unwrap();
    for controller in controllers {
        assert_fenced_at_most(&controller.log_dir, stops + 1);
    }
}

fn assert_fenced_at_most(log_dir: &Path, stops: usize) {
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
            "broker {broker} was fenced {count} times but stopped only {stops} times"
        );
    }
}
