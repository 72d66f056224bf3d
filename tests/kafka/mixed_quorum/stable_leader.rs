//! A kraft-bridge node as stable leader: Kafka's controllers and broker fetch from it, and Kafka's tools
//! query it.

use std::time::Duration;

use kraft_bridge_harness::{Tool, Voters, pause};

use super::broker::Broker;
use super::faults::VOTERS;
use super::leaders::make_leader;
use super::member::Implementation;
use super::quorum::{BROKER, Case, Quorum, Release, address};
use super::teardown::stop_and_verify;

/// The kraft-bridge node that leads.
const LEADER: i32 = 1;
/// Long enough for each of a Kafka follower's timers to fire twice if it gets no response.
const STABLE_DURATION: Duration = Duration::from_secs(5);

pub(crate) fn kafka_follows_bridge_leader(release: Release, voters: Voters) {
    let mut quorum = Quorum::start(Case::new(release, voters, 1).keep_leadership());
    let broker = Broker::start(&quorum);
    let before = broker.smoke_test(&quorum, "before");
    let epoch = make_leader(&mut quorum, LEADER);
    assert_leader_is_stable(&quorum, epoch);
    assert_tool_describes_quorum(&quorum, voters);
    if voters == Voters::Dynamic {
        assert_kafka_observer_catches_up(&mut quorum);
    }
    assert_resigns_on_shutdown(&mut quorum);
    broker.smoke_test(&quorum, "after");
    assert!(
        broker.contents(&quorum).contains(&before),
        "messages must be preserved"
    );
    stop_and_verify(&mut quorum, Some(broker));
}

/// Asserts that the leader is unchanged, and that the high watermark and the observers advance.
fn assert_leader_is_stable(quorum: &Quorum, epoch: i64) {
    let early = quorum.wait_until_caught_up(&VOTERS);
    assert_eq!((early.leader, early.epoch), (LEADER, epoch));
    pause(STABLE_DURATION);
    let late = quorum.wait_until_caught_up(&VOTERS);
    assert_eq!(
        (late.leader, late.epoch),
        (LEADER, epoch),
        "the leader must not change"
    );
    // The leader commits a no-op twice per second.
    assert!(
        late.high_watermark >= early.high_watermark + 8,
        "{early:?} {late:?}"
    );
    assert!(
        late.observers[&BROKER] > early.observers[&BROKER],
        "{early:?} {late:?}"
    );
}

/// Runs `kafka-metadata-quorum describe` against the leader, and against a follower.
fn assert_tool_describes_quorum(quorum: &Quorum, voters: Voters) {
    for id in [LEADER, 3] {
        let endpoint = address(quorum.member(id));
        let describe = |flag| format!("--bootstrap-controller {endpoint} describe {flag}");
        let status = quorum
            .tools
            .call(Tool::MetadataQuorum, &describe("--status"))
            .unwrap();
        assert!(
            status.contains(&format!("LeaderId:               {LEADER}\n")),
            "{status}"
        );
        assert!(status.contains("HighWatermark:          "), "{status}");
        let replication = quorum
            .tools
            .call(Tool::MetadataQuorum, &describe("--replication"))
            .unwrap();
        let roles = |role: &str| replication.matches(role).count();
        assert_eq!(
            [roles("Leader"), roles("Follower"), roles("Observer")],
            [1, 2, 1],
            "{replication}"
        );
        if voters == Voters::Dynamic {
            let directory = super::faults::directory_id(quorum, LEADER);
            assert!(status.contains(&directory), "{status}");
        }
    }
}

fn assert_kafka_observer_catches_up(quorum: &mut Quorum) {
    let id = 4;
    quorum.add_observer(id, Implementation::Kafka(quorum.case.release.version));
    quorum.start_member(id);
    quorum.wait_for("the observer has caught up", |status| {
        let end = status.observers.get(&id).copied().flatten();
        end >= Some(status.high_watermark)
    });
    quorum.member_mut(id).stop();
}

/// On SIGTERM the leader resigns and another node takes over at once, also for Kafka's brokers.
fn assert_resigns_on_shutdown(quorum: &mut Quorum) {
    quorum.member_mut(LEADER).stop();
    let next = quorum.leader();
    assert!(!quorum.is_bridge(next));
    quorum.start_member(LEADER);
    quorum.wait_until_caught_up(&VOTERS);
}
