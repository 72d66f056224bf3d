//! Whom a leader counts, and how a follower finds it.

use std::time::Duration;

use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, DescribeQuorumPartition, DescribeQuorumRequest, DescribeQuorumTopic, ErrorCode,
    FetchPartition, FetchRequest, FetchTopic, QuorumTopic,
};
use kraft_bridge_protocol::{Epoch, NodeId, Uuid};

use crate::log::MemoryDisk;
use crate::quorum::roles::Role;
use crate::quorum::testing::Cluster;
use crate::quorum::testing_setup::{config, endpoint, voters};
use crate::quorum::{CallId, Input, Listener, RaftConfig, ReplicaKey, RoleName, VoterSet};

const A_SECOND: Duration = Duration::from_secs(1);

#[test]
fn a_replica_in_place_of_the_voter_that_lost_its_directory_commits_nothing() {
    let mut cluster = Cluster::dynamic(&[1, 2, 3], &[]);
    let leader = cluster.elect();
    cluster.run(A_SECOND);
    let (replaced, gone) = (leader % 3 + 1, (leader + 1) % 3 + 1);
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
    cluster.run(A_SECOND);
    cluster.cut.insert(gone);
    let committed = cluster.node(leader).raft().high_watermark();
    let epoch = cluster.node(leader).raft().epoch();
    cluster.append(leader, epoch, "a");
    cluster.run(A_SECOND);

    assert_eq!(
        cluster.bytes(replaced),
        cluster.bytes(leader),
        "it does replicate"
    );
    assert_eq!(cluster.node(leader).raft().high_watermark(), committed);
    cluster.run(3 * A_SECOND);
    assert_ne!(
        cluster.node(leader).raft().role(),
        RoleName::Leader,
        "nor is it one of those that keep the leader in office"
    );
}

/// Static voters, of which all but node 3 are looked for in the wrong place.
fn misplaced() -> VoterSet {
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
fn a_follower_that_restarts_finds_a_leader_that_has_moved_by_what_the_leader_says() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[]);
    cluster.cut.insert(3);
    let leader = cluster.elect();
    cluster.cut.clear();
    cluster.run(3 * A_SECOND);
    let epoch = cluster.node(leader).raft().epoch();
    cluster.crash(3);
    cluster.configs.get_mut(&3).unwrap().voters = misplaced();
    cluster.start(3);
    cluster.append(leader, epoch, "a");
    cluster.run(3 * A_SECOND);

    assert_eq!(cluster.node(3).raft().leader(), Some(NodeId(leader)));
    assert_eq!(cluster.bytes(3), cluster.bytes(leader));
    assert_eq!(cluster.node(leader).raft().epoch(), epoch);
}

/// What a tool asks that reads along.
fn reads_along(epoch: Epoch) -> AnyRequest {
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

/// Each node gets a second listener.
fn listen_for_brokers(cluster: &mut Cluster, ids: &[i32]) {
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

/// Who leads, and at which port, as a node says at this listener.
fn named(cluster: &mut Cluster, id: i32, listener: &str) -> (Option<NodeId>, Vec<i32>) {
    let request = reads_along(cluster.node(id).raft().epoch());
    let (call, listener) = (CallId(u64::MAX), listener.to_owned());
    cluster.step(
        id,
        Input::Request {
            call,
            listener,
            request,
        },
    );
    let Some(AnyResponse::Fetch(fetched)) = cluster.answer(call) else {
        panic!("no answer")
    };
    let leader = fetched.responses[0].partitions[0].current_leader.leader_id;
    let ports = fetched.node_endpoints.iter().map(|node| node.port);
    (leader, ports.collect())
}

#[test]
fn each_node_names_the_leader_by_the_listener_at_which_it_is_asked() {
    let ids = [1, 2, 3];
    let mut cluster = Cluster::dynamic(&ids, &[]);
    listen_for_brokers(&mut cluster, &ids);
    let leader = cluster.elect();
    // Each voter's entry is brought up to date, one after the other.
    cluster.run(20 * A_SECOND);
    for (listener, port) in [("CONTROLLER", 9093), ("BROKERS", 9094)] {
        for id in ids {
            let said = named(&mut cluster, id, listener);
            assert_eq!(said, (Some(NodeId(leader)), vec![port]), "asked {id}");
        }
    }
}

/// A stock broker that hears who leads, and not where, ends.
#[test]
fn nobody_hears_who_leads_without_where() {
    let ids = [1, 2, 3];
    let mut cluster = Cluster::new(&ids, &[]);
    listen_for_brokers(&mut cluster, &ids);
    let leader = cluster.elect();
    cluster.run(A_SECOND);
    for id in ids {
        let expected = match id == leader {
            true => (Some(NodeId(leader)), vec![9094]),
            false => (None, Vec::new()),
        };
        assert_eq!(named(&mut cluster, id, "BROKERS"), expected, "asked {id}");
    }
}

#[test]
fn whoever_reads_along_under_a_negative_id_is_no_observer() {
    let mut cluster = Cluster::new(&[1], &[]);
    let leader = cluster.elect();
    let fetch = reads_along(cluster.node(leader).raft().epoch());
    let call = cluster.ask(leader, fetch);
    let Some(AnyResponse::Fetch(fetched)) = cluster.answer(call) else {
        panic!("no answer")
    };
    assert_eq!(fetched.responses[0].partitions[0].error_code, ErrorCode::None);

    let describe = DescribeQuorumRequest {
        topics: DescribeQuorumTopic::metadata_log(DescribeQuorumPartition::default()),
        ..Default::default()
    };
    let call = cluster.ask(leader, AnyRequest::DescribeQuorum(describe));
    let Some(AnyResponse::DescribeQuorum(described)) = cluster.answer(call) else {
        panic!("no answer")
    };
    assert_eq!(described.topics[0].partitions[0].observers, []);
}

#[test]
fn an_observer_does_not_give_up_a_leader_that_is_gone_again_and_again_while_nobody_is_elected() {
    let mut cluster = Cluster::new(&[1, 2, 3], &[4]);
    let leader = cluster.elect();
    cluster.run(A_SECOND);
    cluster.crash(leader);
    cluster.crash(leader % 3 + 1);
    cluster.led.clear();

    cluster.run(10 * A_SECOND);

    let changes = cluster.led.iter().filter(|(id, _)| *id == 4).count();
    assert!(changes <= 10, "{changes} changes written down within ten seconds");
}

#[test]
fn an_observer_that_was_silent_for_five_minutes_is_forgotten() {
    let known = |cluster: &Cluster| match &cluster.node(1).raft().role {
        Role::Leader(leader) => leader.replicas.keys().map(|replica| replica.id.0).collect(),
        _ => Vec::new(),
    };
    let mut cluster = Cluster::new(&[1], &[2, 3]);
    cluster.run(5 * A_SECOND);
    cluster.crash(3);
    cluster.run(290 * A_SECOND);
    assert_eq!(known(&cluster), [2, 3]);
    cluster.run(15 * A_SECOND);
    assert_eq!(known(&cluster), [2]);
}
