//! Tests for the leader's replica tracking and for leader discovery.

use std::time::Duration;

use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, DescribeQuorumPartition, DescribeQuorumRequest, DescribeQuorumTopic, ErrorCode,
    FetchPartition, FetchRequest, FetchTopic, QuorumTopic,
};
use kraft_bridge_protocol::{Epoch, NodeId, Uuid};

use crate::log::MemoryDisk;
use crate::quorum::roles::Role;
use crate::quorum::testing::TestQuorum;
use crate::quorum::testing_setup::{config, endpoint, voters};
use crate::quorum::{CallId, Input, Listener, RaftConfig, ReplicaKey, RoleName, VoterSet};

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn replica_with_new_directory_does_not_count_as_voter() {
    let mut cluster = TestQuorum::dynamic(&[1, 2, 3], &[]);
    let leader = cluster.elect();
    cluster.run(SECOND);
    let (replaced, isolated) = (leader % 3 + 1, (leader + 1) % 3 + 1);
    cluster.crash(replaced);
    let config = RaftConfig {
        replica: ReplicaKey {
            id: NodeId(replaced),
            directory: Uuid([99; 16]),
        },
        bootstrap_servers: vec![endpoint(leader)],
        ..config(replaced, &[])
    };
    cluster.add(config, MemoryDisk::default());
    cluster.run(SECOND);
    cluster.isolated.insert(isolated);
    let committed = cluster.node(leader).raft().high_watermark();
    let epoch = cluster.node(leader).raft().epoch();
    cluster.append(leader, epoch, "a");
    cluster.run(SECOND);

    assert_eq!(
        cluster.log_bytes(replaced),
        cluster.log_bytes(leader),
        "the replica fetches the records"
    );
    assert_eq!(cluster.node(leader).raft().high_watermark(), committed);
    cluster.run(3 * SECOND);
    assert_ne!(
        cluster.node(leader).raft().role(),
        RoleName::Leader,
        "its fetches do not count for check-quorum"
    );
}

/// Returns static voters in which nodes 1 and 2 have wrong endpoints.
fn stale_voters() -> VoterSet {
    let mut set = voters(&[1, 2, 3]);
    for id in [1, 2] {
        let mut voter = set.get(NodeId(id)).unwrap().clone();
        voter.listeners[0] = Listener {
            name: "CONTROLLER".to_owned(),
            endpoint: endpoint(9),
        };
        set = set.with(NodeId(id), voter);
    }
    set
}

#[test]
fn restarted_follower_adopts_the_announced_leader_endpoint() {
    let mut cluster = TestQuorum::new(&[1, 2, 3], &[]);
    cluster.isolated.insert(3);
    let leader = cluster.elect();
    cluster.isolated.clear();
    cluster.run(3 * SECOND);
    let epoch = cluster.node(leader).raft().epoch();
    cluster.crash(3);
    cluster.configs.get_mut(&3).unwrap().voters = stale_voters();
    cluster.start(3);
    cluster.append(leader, epoch, "a");
    cluster.run(3 * SECOND);

    assert_eq!(cluster.node(3).raft().leader(), Some(NodeId(leader)));
    assert_eq!(cluster.log_bytes(3), cluster.log_bytes(leader));
    assert_eq!(cluster.node(leader).raft().epoch(), epoch);
}

/// Builds the Fetch request of a client that is not a replica.
fn consumer_fetch(epoch: Epoch) -> AnyRequest {
    let partition = FetchPartition {
        current_leader_epoch: epoch,
        last_fetched_epoch: Epoch(0),
        ..Default::default()
    };
    AnyRequest::Fetch(FetchRequest {
        replica_id: Some(NodeId(-2)),
        topics: FetchTopic::metadata_log(partition),
        max_bytes: 1024,
        ..Default::default()
    })
}

/// Adds a second listener to each node.
fn listen_for_brokers(cluster: &mut TestQuorum, ids: &[i32]) {
    for id in ids {
        let for_brokers = Listener {
            name: "BROKERS".to_owned(),
            endpoint: Endpoint {
                port: 9094,
                ..endpoint(*id)
            },
        };
        cluster.configs.get_mut(id).unwrap().listeners.push(for_brokers);
        cluster.crash(*id);
        cluster.start(*id);
    }
}

/// Returns the leader id and ports that a node reports on a listener.
fn reported_leader(cluster: &mut TestQuorum, id: i32, listener: &str) -> (Option<NodeId>, Vec<i32>) {
    let request = consumer_fetch(cluster.node(id).raft().epoch());
    let (call, listener) = (CallId(u64::MAX), listener.to_owned());
    cluster.step(
        id,
        Input::Request {
            call,
            listener,
            request,
        },
    );
    let Some(AnyResponse::Fetch(fetched)) = cluster.take_response(call) else {
        panic!("no response")
    };
    let leader = fetched.responses[0].partitions[0].current_leader.leader_id;
    let ports = fetched.node_endpoints.iter().map(|node| node.port);
    (leader, ports.collect())
}

#[test]
fn leader_endpoint_matches_the_request_listener() {
    let ids = [1, 2, 3];
    let mut cluster = TestQuorum::dynamic(&ids, &[]);
    listen_for_brokers(&mut cluster, &ids);
    let leader = cluster.elect();
    // The voters update their entries one at a time.
    cluster.run(20 * SECOND);
    for (listener, port) in [("CONTROLLER", 9093), ("BROKERS", 9094)] {
        for id in ids {
            let reported = reported_leader(&mut cluster, id, listener);
            assert_eq!(reported, (Some(NodeId(leader)), vec![port]), "node {id}");
        }
    }
}

/// An Apache Kafka broker exits if it receives a leader id without an endpoint.
#[test]
fn leader_id_is_never_reported_without_endpoint() {
    let ids = [1, 2, 3];
    let mut cluster = TestQuorum::new(&ids, &[]);
    listen_for_brokers(&mut cluster, &ids);
    let leader = cluster.elect();
    cluster.run(SECOND);
    for id in ids {
        let expected = if id == leader {
            (Some(NodeId(leader)), vec![9094])
        } else {
            (None, Vec::new())
        };
        assert_eq!(
            reported_leader(&mut cluster, id, "BROKERS"),
            expected,
            "node {id}"
        );
    }
}

#[test]
fn client_with_negative_id_is_not_listed_as_observer() {
    let mut cluster = TestQuorum::new(&[1], &[]);
    let leader = cluster.elect();
    let fetch = consumer_fetch(cluster.node(leader).raft().epoch());
    let call = cluster.send(leader, fetch);
    let Some(AnyResponse::Fetch(fetched)) = cluster.take_response(call) else {
        panic!("no response")
    };
    assert_eq!(fetched.responses[0].partitions[0].error_code, ErrorCode::None);

    let describe = DescribeQuorumRequest {
        topics: DescribeQuorumTopic::metadata_log(DescribeQuorumPartition::default()),
        ..Default::default()
    };
    let call = cluster.send(leader, AnyRequest::DescribeQuorum(describe));
    let Some(AnyResponse::DescribeQuorum(described)) = cluster.take_response(call) else {
        panic!("no response")
    };
    assert_eq!(described.topics[0].partitions[0].observers, []);
}

#[test]
fn observer_does_not_flap_while_there_is_no_leader() {
    let mut cluster = TestQuorum::new(&[1, 2, 3], &[4]);
    let leader = cluster.elect();
    cluster.run(SECOND);
    cluster.crash(leader);
    cluster.crash(leader % 3 + 1);
    cluster.leader_changes.clear();

    cluster.run(10 * SECOND);

    let changes = cluster.leader_changes.iter().filter(|(id, _)| *id == 4).count();
    assert!(changes <= 10, "{changes} leader changes within 10 s");
}

#[test]
fn observer_expires_after_five_minutes_without_a_fetch() {
    let known = |cluster: &TestQuorum| match &cluster.node(1).raft().role {
        Role::Leader(leader) => leader.replicas.keys().map(|replica| replica.id.0).collect(),
        _ => Vec::new(),
    };
    let mut cluster = TestQuorum::new(&[1], &[2, 3]);
    cluster.run(5 * SECOND);
    cluster.crash(3);
    cluster.run(290 * SECOND);
    assert_eq!(known(&cluster), [2, 3]);
    cluster.run(15 * SECOND);
    assert_eq!(known(&cluster), [2]);
}
