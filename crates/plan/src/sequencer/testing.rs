//! Manifests for tests, and the internals that the simulation in `crates/guard` needs.

use std::collections::BTreeSet;
use std::time::Duration;

use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;

use super::journal::Event;
use super::{Action, Entry, Failure, Launch, Next, situation};
use crate::{Form, Manifest, Method, Node, Upgrade};

/// The time for which an action that has timed out can still take effect.
pub const LATE_EFFECT_PERIOD: Duration = situation::LATE_EFFECT_PERIOD;

impl From<Result<(), String>> for Next {
    fn from(result: Result<(), String>) -> Next {
        result.map_or_else(
            |problem| Next::Retry(Failure::Other(problem)),
            |()| Next::Continue,
        )
    }
}

impl Entry {
    /// Returns the launches that this entry starts, or has found running.
    pub fn launches(&self) -> &[Launch] {
        match &self.event {
            Event::Executing {
                action: Action::Start(launches),
            } => launches,
            Event::Observed { running, .. } | Event::Changed { running } => running,
            _ => &[],
        }
    }

    /// Returns the nodes that this entry stops, or records as ready.
    pub fn stopped_or_ready(&self) -> &[NodeId] {
        match &self.event {
            Event::Ready { nodes }
            | Event::Executing {
                action: Action::Stop(nodes),
            } => nodes,
            _ => &[],
        }
    }
}

/// Returns a manifest with brokers 1 to `brokers`. A controller with a broker's id is a combined node.
pub fn manifest(method: Method, brokers: i32, controllers: &[i32]) -> Manifest {
    let ids: BTreeSet<i32> = (1..=brokers).chain(controllers.iter().copied()).collect();
    let node = |id: i32| {
        let host = format!("host-{id}");
        let endpoint = |port| Endpoint {
            host: host.clone(),
            port,
        };
        Node {
            id: NodeId(id),
            form: Form::Properties,
            broker: (id <= brokers).then(|| endpoint(9092)),
            controller: controllers.contains(&id).then(|| endpoint(9093)),
            original: None,
            host: host.parse().expect("the name is a valid host"),
        }
    };
    Manifest {
        format: Manifest::FORMAT,
        cluster_id: "cluster-a".to_owned(),
        method,
        release: Release::V4_4,
        source_release: "3.9".to_owned(),
        is_source_release_exact: true,
        upgrade: Upgrade::None,
        raises_protocol: false,
        upgrades_in_dual_write: false,
        controller_kind: crate::ControllerKind::KraftBridge,
        keeps_controllers: false,
        can_hand_over: false,
        has_dynamic_quorum: false,
        node_principals: Vec::new(),
        accepted: Vec::new(),
        removed_brokers: Vec::new(),
        zookeeper: None,
        nodes: ids.into_iter().map(node).collect(),
    }
}
