//! What answers at a listener, without the node behind it: a test plays the controller and the quorum.

use std::collections::BTreeMap;

use kraft_bridge_metadata::image::METADATA_VERSION;
use kraft_bridge_metadata::records::{FeatureLevelRecord, ListenerRecord, RegisterControllerRecord};
use kraft_bridge_migration::zk::Outage;
use kraft_bridge_network::clock::Clock;
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch};
use kraft_bridge_raft::quorum::LeaderAndEpoch;
use tokio::sync::{Mutex, mpsc, watch};

use crate::apis::{Admission, Answering};
use crate::controller::event_loop;
use crate::controller::event_loop::Receiver;
use crate::loader::Image;
use crate::migration::Orders;
use crate::raft::driver::Event;
use crate::raft::{Status, driver};

/// Node 1, which has replayed nothing, with what it asks its controller, and its quorum.
pub(super) fn started(status: watch::Receiver<Status>) -> (Answering, Receiver, mpsc::Receiver<Event>) {
    let (own, cluster_id, image) = (NodeId(1), "c".to_owned(), Image::default());
    let (decisions, asked) = event_loop::queue(Clock::start());
    let (events, happened) = driver::queue();
    let answering = Answering {
        own,
        cluster_id: cluster_id.clone(),
        file: BTreeMap::new(),
        token_secret: None,
        events,
        decisions: decisions.clone(),
        image: image.clone(),
        status: status.clone(),
        migration: Orders {
            own,
            cluster_id,
            image,
            status,
            decisions,
            replayed: watch::channel(None).1,
            progress: None,
            outage: Outage::default(),
        },
        updating_features: Mutex::default(),
        admission: Admission::default(),
    };
    (answering, asked, happened)
}

/// The node that leads.
pub(super) const LEADER: NodeId = NodeId(2);

/// How a quorum stands that has this leader.
pub(super) fn status(leader: Option<NodeId>) -> Status {
    Status {
        leader: LeaderAndEpoch {
            epoch: Epoch(3),
            leader,
            epoch_start: None,
        },
        high_watermark: Offset(0),
        is_high_watermark_told: false,
        kraft_version: 1,
        is_checkpoint_doubted: false,
    }
}

/// Has the node know what the log says of the cluster.
pub(super) fn replay(image: &Image) {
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
    let mut published = image.write().unwrap();
    published.replay.push(Offset(0), level.into()).unwrap();
    published.replay.push(Offset(1), controller.into()).unwrap();
    published.end = Some(OffsetAndEpoch {
        epoch: Epoch(3),
        offset: Offset(2),
    });
    published.has_caught_up = true;
}
