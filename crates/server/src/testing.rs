//! Test fixtures: a request handler whose controller and Raft node are played by the test.

use std::collections::BTreeMap;

use kraft_bridge_metadata::image::METADATA_VERSION;
use kraft_bridge_metadata::records::{FeatureLevelRecord, ListenerRecord, RegisterControllerRecord};
use kraft_bridge_migration::zk::Outage;
use kraft_bridge_network::clock::Clock;
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch};
use kraft_bridge_raft::quorum::LeaderAndEpoch;
use tokio::sync::{Mutex, mpsc, watch};

use crate::apis::{ControllerApis, FetchGate};
use crate::controller::event_loop;
use crate::controller::event_loop::ControllerEventReceiver;
use crate::loader::SharedImage;
use crate::migration::MigrationApi;
use crate::raft::driver::RaftEvent;
use crate::raft::{RaftStatus, driver};

/// Returns the handler of node 1 with an empty image, and the receivers of its controller and Raft events.
pub(super) fn test_apis(
    status: watch::Receiver<RaftStatus>,
) -> (ControllerApis, ControllerEventReceiver, mpsc::Receiver<RaftEvent>) {
    let (node_id, cluster_id, image) = (NodeId(1), "c".to_owned(), SharedImage::default());
    let (controller, controller_events) = event_loop::queue(Clock::start());
    let (raft, raft_events) = driver::queue();
    let apis = ControllerApis {
        node_id,
        cluster_id: cluster_id.clone(),
        static_config: BTreeMap::new(),
        token_secret: None,
        raft,
        controller: controller.clone(),
        image: image.clone(),
        status: status.clone(),
        replayed: watch::channel(None).1,
        migration: MigrationApi {
            node_id,
            cluster_id,
            image,
            status,
            controller,
            replayed: watch::channel(None).1,
            progress: None,
            zero_timeouts: std::sync::Arc::default(),
            is_scraped: std::sync::Arc::default(),
            parity_request: std::sync::Arc::default(),
            outage: Outage::default(),
        },
        updating_features: Mutex::default(),
        fetch_gate: FetchGate::default(),
    };
    (apis, controller_events, raft_events)
}

/// The leader's node ID.
pub(super) const LEADER: NodeId = NodeId(2);

/// Returns a quorum status with this leader.
pub(super) fn status(leader: Option<NodeId>) -> RaftStatus {
    RaftStatus {
        leader: LeaderAndEpoch {
            epoch: Epoch(3),
            leader,
            epoch_start: None,
        },
        high_watermark: Offset(0),
        is_high_watermark_confirmed: false,
        kraft_version: 1,
        is_snapshot_suspect: false,
    }
}

/// Loads a metadata version and the leader's registration into the image, and marks it as caught up.
pub(super) fn replay(image: &SharedImage) {
    let level = FeatureLevelRecord {
        name: METADATA_VERSION.to_owned(),
        feature_level: 21,
        ..Default::default()
    };
    let controller = RegisterControllerRecord {
        controller_id: LEADER,
        end_points: vec![ListenerRecord {
            name: "CONTROLLER".to_owned(),
            ..Default::default()
        }],
        ..Default::default()
    };
    let mut loaded = image.write();
    loaded.replay.push(Offset(0), level.into()).unwrap();
    loaded.replay.push(Offset(1), controller.into()).unwrap();
    loaded.end = Some(OffsetAndEpoch {
        epoch: Epoch(3),
        offset: Offset(2),
    });
    loaded.has_caught_up = true;
}
