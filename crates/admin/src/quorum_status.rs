//! Quorum status: the leader, and the replication progress of each voter and observer.
//!
//! Built from the leader's DescribeQuorum response and, if available, its DescribeCluster response. Fields
//! that the leader's release does not report are `None`: timestamps before version 1, directories and
//! endpoints before version 2.
//!
//! Source: KIP-595, KIP-836, KIP-853. The values match `kafka-metadata-quorum describe`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use itertools::Itertools;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{
    DescribeClusterResponse, DescribeQuorumPartitionResponse, QuorumNode, QuorumReplica,
};
use kraft_bridge_protocol::{Epoch, NodeId, Offset, Timestamp, Uuid};
use serde::Serialize;

use super::reported_endpoint;

/// Milliseconds without a fetch after which an observer counts as stopped. The leader lists it for five
/// minutes.
const OBSERVER_SILENCE_MAX_MS: i64 = 10_000;

/// The status of a quorum as reported by its leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct QuorumStatus {
    /// Cluster ID, or `None` if the release or the `metadata.version` is older than 3.7.
    pub cluster_id: Option<String>,
    /// Node ID of the leader.
    pub leader_id: NodeId,
    /// Current leader epoch.
    pub leader_epoch: Epoch,
    /// End of the committed records (exclusive), or `None` until the leader knows it.
    pub high_watermark: Option<Offset>,
    /// Largest voter lag in records, or `None` if a voter has not fetched from this leader yet.
    pub max_follower_lag: Option<i64>,
    /// Longest time since a voter was last caught up, in milliseconds.
    pub max_follower_lag_time_ms: Option<i64>,
    /// The voters, including the leader, sorted by node ID.
    pub voters: Vec<ReplicaStatus>,
    /// The observers that fetched recently, sorted by node ID.
    pub observers: Vec<ReplicaStatus>,
    /// The finalized `metadata.version`, or `None` if the leader did not report it.
    #[serde(skip)]
    pub metadata_version: Option<MetadataVersion>,
    /// The registered controllers, running or not.
    #[serde(skip)]
    pub registered_controllers: BTreeSet<NodeId>,
}

/// The status of a voter or observer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaStatus {
    /// Node ID.
    pub node_id: NodeId,
    /// Directory ID, if the replica reported one.
    pub directory_id: Option<Uuid>,
    /// Role in the quorum.
    pub role: ReplicaRole,
    /// Log end offset (exclusive).
    pub log_end_offset: Option<Offset>,
    /// Number of records behind the leader.
    pub lag: Option<i64>,
    /// Time of the last fetch on the leader's clock. For the leader itself, the current time.
    pub last_fetch_timestamp: Option<Timestamp>,
    /// Time at which the replica was last caught up, on the leader's clock.
    pub last_caught_up_timestamp: Option<Timestamp>,
    /// The endpoints that the leader reported.
    pub endpoints: Vec<ReplicaEndpoint>,
}

/// A replica's role in the quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum ReplicaRole {
    /// The leader.
    Leader,
    /// A voter other than the leader.
    Follower,
    /// A replica that does not vote.
    Observer,
}

/// One listener of a replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct ReplicaEndpoint {
    /// Listener name, if the leader reported it.
    pub listener: Option<String>,
    /// Host name or IP address. IPv6 addresses have no brackets.
    pub host: String,
    /// Port.
    pub port: i32,
}

impl QuorumStatus {
    /// Builds the status from the leader's responses. Returns `None` if no voter is the leader.
    pub(super) fn from_responses(
        quorum: &DescribeQuorumPartitionResponse,
        nodes: &[QuorumNode],
        cluster: Option<&DescribeClusterResponse>,
    ) -> Option<QuorumStatus> {
        let leader_id = quorum.leader_id?;
        let leader = quorum
            .current_voters
            .iter()
            .find(|voter| voter.replica_id == leader_id)?;
        let endpoints = endpoints(nodes, cluster);
        let list = |replicas: &[QuorumReplica], role| {
            replicas
                .iter()
                .map(|replica| ReplicaStatus::new(replica, leader, role, &endpoints))
                .sorted_by_key(|replica| replica.node_id)
                .collect_vec()
        };
        let mut voters = list(&quorum.current_voters, ReplicaRole::Follower);
        for voter in &mut voters {
            if voter.node_id == leader_id {
                voter.role = ReplicaRole::Leader;
            }
        }
        let registered = cluster.into_iter().flat_map(|cluster| &cluster.brokers);
        Some(QuorumStatus {
            cluster_id: cluster.map(|cluster| cluster.cluster_id.clone()),
            leader_id,
            leader_epoch: quorum.leader_epoch,
            high_watermark: known_offset(quorum.high_watermark),
            max_follower_lag: max_if_known(voters.iter().map(|voter| voter.lag)),
            max_follower_lag_time_ms: max_if_known(voters.iter().map(|voter| {
                let (now, caught_up) = (
                    known_timestamp(leader.last_caught_up_timestamp)?,
                    voter.last_caught_up_timestamp?,
                );
                Some(now.0.saturating_sub(caught_up.0))
            })),
            voters,
            observers: list(&quorum.observers, ReplicaRole::Observer),
            metadata_version: None,
            registered_controllers: registered.map(|node| node.broker_id).collect(),
        })
    }

    /// Returns the leader's entry in `voters`.
    pub fn leader(&self) -> Option<&ReplicaStatus> {
        self.voters.iter().find(|voter| voter.node_id == self.leader_id)
    }

    /// Returns the time of the response on the leader's clock.
    pub fn leader_time(&self) -> Option<Timestamp> {
        self.leader()?.last_fetch_timestamp
    }

    /// Returns the registered controllers that are neither voters nor running observers.
    pub fn retired_controllers(&self) -> impl Iterator<Item = NodeId> {
        let is_running = |observer: &&ReplicaStatus| {
            let times = self.leader_time().zip(observer.last_fetch_timestamp);
            times.is_none_or(|(now, fetched)| now.0.saturating_sub(fetched.0) <= OBSERVER_SILENCE_MAX_MS)
        };
        let members = self.voters.iter().chain(self.observers.iter().filter(is_running));
        let members: BTreeSet<NodeId> = members.map(|member| member.node_id).collect();
        let registered = self.registered_controllers.iter().copied();
        registered.filter(move |id| !members.contains(id))
    }
}

impl ReplicaStatus {
    /// Returns the addresses of the replica's listeners.
    pub fn addresses(&self) -> impl Iterator<Item = Endpoint> {
        let listeners = self.endpoints.iter();
        listeners.filter_map(|listener| reported_endpoint(&listener.host, listener.port))
    }

    fn new(
        replica: &QuorumReplica,
        leader: &QuorumReplica,
        role: ReplicaRole,
        endpoints: &BTreeMap<NodeId, Vec<ReplicaEndpoint>>,
    ) -> ReplicaStatus {
        let log_end_offset = known_offset(replica.log_end_offset);
        let lag = log_end_offset.map(|end| leader.log_end_offset.0.saturating_sub(end.0));
        ReplicaStatus {
            node_id: replica.replica_id,
            directory_id: Some(replica.replica_directory_id).filter(|id| *id != Uuid::default()),
            role,
            log_end_offset,
            lag,
            last_fetch_timestamp: known_timestamp(replica.last_fetch_timestamp),
            last_caught_up_timestamp: known_timestamp(replica.last_caught_up_timestamp),
            endpoints: endpoints.get(&replica.replica_id).cloned().unwrap_or_default(),
        }
    }
}

impl fmt::Display for ReplicaEndpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(listener) = &self.listener {
            write!(f, "{listener}://")?;
        }
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

/// Returns each node's endpoints from the voter set, or else from its controller registration.
fn endpoints(
    nodes: &[QuorumNode],
    cluster: Option<&DescribeClusterResponse>,
) -> BTreeMap<NodeId, Vec<ReplicaEndpoint>> {
    let registered = cluster.into_iter().flat_map(|cluster| &cluster.brokers);
    let mut endpoints: BTreeMap<_, _> = registered
        .map(|node| {
            let endpoint = ReplicaEndpoint {
                listener: None,
                host: node.host.clone(),
                port: node.port,
            };
            (node.broker_id, vec![endpoint])
        })
        .collect();
    for node in nodes {
        let listeners = node.listeners.iter().map(|listener| ReplicaEndpoint {
            listener: Some(listener.name.clone()),
            host: listener.host.clone(),
            port: i32::from(listener.port),
        });
        endpoints.insert(node.node_id, listeners.collect());
    }
    endpoints
}

/// Returns the maximum, or `None` if any value is unknown.
fn max_if_known(values: impl Iterator<Item = Option<i64>>) -> Option<i64> {
    values.collect::<Option<Vec<i64>>>()?.into_iter().max()
}

fn known_offset(offset: Offset) -> Option<Offset> {
    (offset >= Offset(0)).then_some(offset)
}

fn known_timestamp(timestamp: Timestamp) -> Option<Timestamp> {
    (timestamp >= Timestamp(0)).then_some(timestamp)
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::control::VoterEndpoint;
    use kraft_bridge_protocol::rpc::DescribedNode;

    use super::*;

    const NOW: i64 = 1_000_000;

    fn replica(id: i32, end: i64, last_fetch: i64, last_caught_up: i64) -> QuorumReplica {
        QuorumReplica {
            replica_id: NodeId(id),
            log_end_offset: Offset(end),
            last_fetch_timestamp: Timestamp(last_fetch),
            last_caught_up_timestamp: Timestamp(last_caught_up),
            ..Default::default()
        }
    }

    fn quorum(voters: Vec<QuorumReplica>) -> DescribeQuorumPartitionResponse {
        DescribeQuorumPartitionResponse {
            leader_id: Some(NodeId(2)),
            leader_epoch: Epoch(7),
            high_watermark: Offset(100),
            current_voters: voters,
            observers: vec![
                replica(9, 40, NOW - 3, NOW - 900),
                replica(8, 100, NOW - 2, NOW - 2),
            ],
            ..Default::default()
        }
    }

    fn voters() -> Vec<QuorumReplica> {
        vec![
            replica(3, 90, NOW - 5, NOW - 400),
            replica(2, 100, NOW, NOW),
            replica(1, 100, NOW - 10, NOW - 10),
        ]
    }

    #[test]
    fn replicas_are_sorted_by_id_with_their_lag() {
        let status = QuorumStatus::from_responses(&quorum(voters()), &[], None).unwrap();
        let summary = |replicas: &[ReplicaStatus]| -> Vec<(i32, ReplicaRole, Option<i64>)> {
            let summary = replicas
                .iter()
                .map(|replica| (replica.node_id.0, replica.role, replica.lag));
            summary.collect()
        };
        assert_eq!(
            summary(&status.voters),
            [
                (1, ReplicaRole::Follower, Some(0)),
                (2, ReplicaRole::Leader, Some(0)),
                (3, ReplicaRole::Follower, Some(10))
            ]
        );
        assert_eq!(
            summary(&status.observers),
            [
                (8, ReplicaRole::Observer, Some(0)),
                (9, ReplicaRole::Observer, Some(60))
            ]
        );
        assert_eq!(status.max_follower_lag, Some(10), "observers are excluded");
        assert_eq!(status.max_follower_lag_time_ms, Some(400));
        assert_eq!(status.leader_time(), Some(Timestamp(NOW)));
    }

    #[test]
    fn unknown_values_are_none() {
        let mut unfetched = voters();
        unfetched[0] = replica(3, -1, -1, -1);
        let mut quorum = quorum(unfetched);
        quorum.high_watermark = Offset(-1);
        let status = QuorumStatus::from_responses(&quorum, &[], None).unwrap();

        assert_eq!(
            (
                status.high_watermark,
                status.max_follower_lag,
                status.max_follower_lag_time_ms
            ),
            (None, None, None)
        );
        let third = &status.voters[2];
        assert_eq!((third.log_end_offset, third.lag), (None, None));
        assert_eq!((third.last_fetch_timestamp, third.directory_id), (None, None));
    }

    #[test]
    fn voter_set_endpoints_take_precedence_over_registrations() {
        let node = |id, host: &str| DescribedNode {
            broker_id: NodeId(id),
            host: host.to_owned(),
            port: 9093,
            ..Default::default()
        };
        let cluster = DescribeClusterResponse {
            cluster_id: "abc".to_owned(),
            brokers: vec![node(2, "other"), node(8, "::1")],
            ..Default::default()
        };
        let nodes = [QuorumNode {
            node_id: NodeId(2),
            listeners: vec![VoterEndpoint {
                name: "CONTROLLER".to_owned(),
                host: "c2".to_owned(),
                port: 9093,
                ..Default::default()
            }],
            ..Default::default()
        }];
        let status = QuorumStatus::from_responses(&quorum(voters()), &nodes, Some(&cluster)).unwrap();
        let summary = |replica: &ReplicaStatus| -> Vec<String> {
            replica.endpoints.iter().map(ReplicaEndpoint::to_string).collect()
        };
        assert_eq!(summary(&status.voters[1]), ["CONTROLLER://c2:9093"]);
        assert_eq!(summary(&status.observers[0]), ["[::1]:9093"]);
        assert!(summary(&status.voters[0]).is_empty());
        assert_eq!(status.cluster_id.as_deref(), Some("abc"));
    }

    #[test]
    fn controller_is_retired_unless_it_is_a_voter_or_fetches() {
        let node = |id| DescribedNode {
            broker_id: NodeId(id),
            ..Default::default()
        };
        let cluster = DescribeClusterResponse {
            brokers: [2, 3, 7, 8, 9].map(node).into(),
            ..Default::default()
        };
        let mut quorum = quorum(voters());
        quorum.current_voters[0] = replica(3, -1, -1, -1);
        quorum.observers[0] = replica(9, 40, NOW - 60_000, NOW - 60_000);
        let status = QuorumStatus::from_responses(&quorum, &[], Some(&cluster)).unwrap();
        itertools::assert_equal(status.retired_controllers(), [NodeId(7), NodeId(9)]);
    }

    #[test]
    fn leader_that_is_not_a_voter_yields_none() {
        let others = voters().into_iter().filter(|voter| voter.replica_id != NodeId(2));
        assert_eq!(
            QuorumStatus::from_responses(&quorum(others.collect()), &[], None),
            None
        );
    }
}
