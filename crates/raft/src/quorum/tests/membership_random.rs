//! Randomized tests of voter changes under crashes and network partitions.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, ErrorCode};
use kraft_bridge_protocol::{Epoch, NodeId, Offset};

use crate::quorum::testing::TestQuorum;
use crate::quorum::testing_setup::{add_voter, remove_voter};
use crate::quorum::{CallId, RoleName};
use crate::random::Random;

const NODES: i32 = 5;
const STEPS: u32 = 120;
/// Seed 18 crashes a leader before its own removal reaches the only remaining voter.
const SEEDS: [u64; 6] = [1, 2, 3, 4, 5, 18];

/// A quorum and the state needed to check its invariants.
struct Scenario {
    cluster: TestQuorum,
    random: Random,
    down: Vec<i32>,
    calls: Vec<CallId>,
    leaders: BTreeMap<Epoch, i32>,
    /// The longest prefix that any node has reported as committed.
    committed: Vec<u8>,
    committed_end: Offset,
}

impl Scenario {
    fn new(seed: u64) -> Scenario {
        Scenario {
            cluster: TestQuorum::dynamic(&[1, 2, 3], &[4, 5]),
            random: Random::new(seed),
            down: Vec::new(),
            calls: Vec::new(),
            leaders: BTreeMap::new(),
            committed: Vec::new(),
            committed_end: Offset(0),
        }
    }

    fn random_node(&mut self) -> i32 {
        i32::try_from(self.random.below(NODES.unsigned_abs().into())).unwrap() + 1
    }

    fn random_duration(&mut self) -> Duration {
        self.random.up_to(Duration::from_millis(1500))
    }

    fn random_step(&mut self) {
        let id = self.random_node();
        let leader = self.cluster.leader();
        match (self.random.below(8), leader) {
            (0, Some(leader)) => self.send(leader, AnyRequest::AddRaftVoter(add_voter(id))),
            (1, Some(leader)) => self.send(leader, AnyRequest::RemoveRaftVoter(remove_voter(id))),
            (2, _) if self.down.is_empty() => {
                self.cluster.crash(id);
                self.down.push(id);
            }
            (3, _) => {
                for id in std::mem::take(&mut self.down) {
                    self.cluster.start(id);
                }
            }
            (4, _) if self.cluster.isolated.is_empty() => {
                self.cluster.isolated.insert(id);
            }
            (5, _) => self.cluster.isolated.clear(),
            (_, Some(leader)) => {
                let epoch = self.cluster.node(leader).raft().epoch();
                self.cluster
                    .append(leader, epoch, &format!("{}", self.random.next_u64()));
            }
            _ => {}
        }
        let time = self.random_duration();
        self.cluster.run(time);
    }

    fn send(&mut self, leader: i32, request: AnyRequest) {
        let call = self.cluster.send(leader, request);
        self.calls.push(call);
    }

    /// Returns the number of voter changes that succeeded.
    fn successful_changes(&mut self) -> usize {
        let responses = self
            .calls
            .iter()
            .filter_map(|call| self.cluster.take_response(*call));
        let errors = responses.map(|any_response| match any_response {
            AnyResponse::AddRaftVoter(response) => response.error_code,
            AnyResponse::RemoveRaftVoter(response) => response.error_code,
            other => panic!("{other:?}"),
        });
        errors.filter(|error| *error == ErrorCode::None).count()
    }

    fn alive(&self) -> Vec<i32> {
        (1..=NODES).filter(|id| !self.down.contains(id)).collect()
    }

    /// Checks that each epoch has at most one leader and that committed records never change.
    fn check(&mut self) {
        for (id, change) in self.cluster.leader_changes.drain(..) {
            if let Some(leader) = change.leader.filter(|leader| *leader == NodeId(id)) {
                let known = *self.leaders.entry(change.epoch).or_insert(leader.0);
                assert_eq!(known, leader.0, "leaders of epoch {}", change.epoch);
            }
        }
        for id in self.alive() {
            let node = self.cluster.node(id);
            let (start, end) = (node.log().start_offset(), node.raft().high_watermark());
            let bytes = node.log().read(start, end, usize::MAX).unwrap();
            let shared = bytes.len().min(self.committed.len());
            assert_eq!(bytes[..shared], self.committed[..shared], "node {id}");
            if end > self.committed_end {
                (self.committed, self.committed_end) = (bytes, end);
            }
        }
    }

    /// Heals all faults and checks that a leader is elected and all logs converge.
    fn heal_and_check(&mut self) {
        self.cluster.isolated.clear();
        for id in std::mem::take(&mut self.down) {
            self.cluster.start(id);
        }
        self.cluster.run(Duration::from_secs(20));
        self.check();
        let leader = self.cluster.leader().expect("a leader was elected");
        let raft = self.cluster.node(leader).raft();
        assert!(raft.is_voter());
        assert_eq!(raft.high_watermark(), raft.log().end);
        for id in self.alive() {
            assert_eq!(
                self.cluster.log_bytes(id),
                self.cluster.log_bytes(leader),
                "node {id}"
            );
            let raft = self.cluster.node(id).raft();
            assert_eq!(raft.role() == RoleName::Leader, id == leader, "node {id}");
        }
    }
}

#[test]
fn random_voter_changes_preserve_safety() {
    let mut changed = 0;
    for seed in SEEDS {
        println!("seed {seed}");
        let mut scenario = Scenario::new(seed);
        for _ in 0..STEPS {
            scenario.random_step();
            scenario.check();
        }
        scenario.heal_and_check();
        changed += scenario.successful_changes();
    }
    assert!(changed > 10, "too few voter changes: {changed}");
}
