//! DescribeQuorum: the leader's view of each voter's and observer's replication progress.
//!
//! Source: KIP-595, KIP-836, KIP-853.

use kraft_bridge_protocol::rpc::{
    DescribeQuorumPartitionResponse, DescribeQuorumRequest, DescribeQuorumResponse, DescribeQuorumTopic,
    DescribeQuorumTopicResponse, ErrorCode, METADATA_TOPIC, QuorumNode, QuorumReplica, QuorumTopic,
};
use kraft_bridge_protocol::{NodeId, Offset, Timestamp};

use super::roles::{Leader, ReplicaProgress, Role};
use super::{Listener, Raft, ReplicaKey};

impl Raft {
    pub(super) fn describe_quorum(&self, request: &DescribeQuorumRequest) -> DescribeQuorumResponse {
        let requested = DescribeQuorumTopic::only_metadata_log(&request.topics);
        let (partition, nodes) = match (&self.role, requested) {
            (_, None) => (error_partition(ErrorCode::UnknownTopicOrPartition), Vec::new()),
            (Role::Leader(leader), _) => (self.describe_replicas(leader), self.voter_nodes()),
            _ => (error_partition(ErrorCode::NotLeaderOrFollower), Vec::new()),
        };
        let partition = DescribeQuorumPartitionResponse {
            leader_id: self.advertised_leader(),
            leader_epoch: self.epoch,
            ..partition
        };
        let topic_name = request
            .topics
            .first()
            .map_or(METADATA_TOPIC, |topic| &topic.topic_name);
        DescribeQuorumResponse {
            topics: vec![DescribeQuorumTopicResponse {
                topic_name: topic_name.to_owned(),
                partitions: vec![partition],
                ..Default::default()
            }],
            nodes,
            ..Default::default()
        }
    }

    /// Returns the observers that fetch from this node. Empty unless it is the leader.
    pub fn observers(&self) -> impl Iterator<Item = NodeId> {
        let leader = match &self.role {
            Role::Leader(leader) => Some(leader),
            _ => None,
        };
        let observers = leader
            .into_iter()
            .flat_map(|leader| self.observer_progress(leader));
        observers.map(|(replica, _)| replica.id)
    }

    fn observer_progress<'a>(
        &'a self,
        leader: &'a Leader,
    ) -> impl Iterator<Item = (&'a ReplicaKey, &'a ReplicaProgress)> {
        let voters = self.voters.current();
        let replicas = leader.replicas.iter();
        replicas.filter(|(replica, _)| !voters.contains(**replica))
    }

    fn describe_replicas(&self, leader: &Leader) -> DescribeQuorumPartitionResponse {
        let voters = self.voters.current();
        let no_progress = ReplicaProgress::default();
        let current_voters = voters.keys().map(|voter| {
            if voter.id == self.local_id() {
                self.describe_self()
            } else {
                describe(voter, leader.replicas.get(&voter).unwrap_or(&no_progress))
            }
        });
        let mut observers: Vec<_> = self
            .observer_progress(leader)
            .map(|(replica, progress)| describe(*replica, progress))
            .collect();
        if !self.is_voter() {
            observers.push(self.describe_self());
        }
        DescribeQuorumPartitionResponse {
            high_watermark: leader.high_watermark.unwrap_or(Offset(-1)),
            current_voters: current_voters.collect(),
            observers,
            ..Default::default()
        }
    }

    fn describe_self(&self) -> QuorumReplica {
        QuorumReplica {
            replica_id: self.local_id(),
            replica_directory_id: self.config.replica.directory,
            log_end_offset: self.log.end,
            last_fetch_timestamp: self.now.wall,
            last_caught_up_timestamp: self.now.wall,
            ..Default::default()
        }
    }

    fn voter_nodes(&self) -> Vec<QuorumNode> {
        let nodes = self.voters.current().iter().map(|(node_id, voter)| QuorumNode {
            node_id,
            listeners: voter.listeners.iter().map(Listener::to_wire).collect(),
            ..Default::default()
        });
        nodes.collect()
    }
}

fn error_partition(error_code: ErrorCode) -> DescribeQuorumPartitionResponse {
    DescribeQuorumPartitionResponse {
        error_code,
        high_watermark: Offset(-1),
        ..Default::default()
    }
}

fn describe(replica: ReplicaKey, progress: &ReplicaProgress) -> QuorumReplica {
    QuorumReplica {
        replica_id: replica.id,
        replica_directory_id: match progress.last_fetch {
            Some(_) => progress.directory,
            None => replica.directory,
        },
        log_end_offset: progress.end.unwrap_or(Offset(-1)),
        last_fetch_timestamp: progress.last_fetch.unwrap_or(Timestamp(-1)),
        last_caught_up_timestamp: progress.last_caught_up.unwrap_or(Timestamp(-1)),
        ..Default::default()
    }
}
