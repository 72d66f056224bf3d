//! Repeated failover between kraft-bridge and Kafka while records are produced and metadata changes.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use kraft_bridge_harness::churn::{acknowledged, contradictions};
use kraft_bridge_harness::{Churn, Load, Tool, Voters, pause};
use kraft_bridge_metadata::image::{MetadataImage, Replay};
use kraft_bridge_metadata::records::{
    ConfigResource, MetadataRecord, RegisterBrokerRecord, RegisterControllerRecord,
};
use kraft_bridge_raft::storage::batch_reader::{BatchFile, Entry, ReadError, RecordLocation};

use crate::mixed_quorum::broker::Broker;
use crate::mixed_quorum::faults::VOTERS;
use crate::mixed_quorum::leaders::make_leader;
use crate::mixed_quorum::logs::files;
use crate::mixed_quorum::quorum::{BROKER, Case, Quorum, Release};
use crate::mixed_quorum::teardown::stop_and_verify;

const TOPIC: &str = "under-load";
/// Number of failovers from one implementation to the other.
const FAILOVERS: usize = 10;
/// Interval between failovers.
const FAILOVER_INTERVAL: Duration = Duration::from_secs(6);
/// Duration of the metadata changes, about as long as the failovers take.
const CHURN_DURATION: Duration = Duration::from_secs(150);

/// Asserts that nothing acknowledged is lost, all logs are identical, and all snapshots match the logs.
pub(crate) fn failover_under_load(release: Release, voters: Voters, bridge_nodes: usize) {
    let case = Case::new(release, voters, bridge_nodes)
        .keep_leadership()
        .with(
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        )
        .with("super.users", "User:ANONYMOUS")
        .with("metadata.log.max.record.bytes.between.snapshots", 20_000);
    let mut quorum = Quorum::start(case);
    let broker = Broker::start(&quorum);
    let create = format!("--create --topic {TOPIC} --partitions 3");
    quorum.tools.run(&[broker.call(Tool::Topics, &create)]).unwrap();
    let load = Load::start(&broker.address(), broker.client(), TOPIC, quorum.dir.path()).unwrap();
    let churn = Churn {
        duration: CHURN_DURATION,
        changes_min: 200,
        seed: 7,
        faults: true,
    };
    let client = broker.client().to_owned();
    let churn_thread = std::thread::spawn(move || churn.run_with(&client, &[BROKER]));

    let leaders = alternate_leaders(&mut quorum);
    let changes = churn_thread.join().unwrap().unwrap();
    let produced = load.finish().unwrap();
    assert!(
        produced.lost.is_empty(),
        "acknowledged records were lost: {:?}",
        produced.lost
    );
    let listed = quorum
        .tools
        .run(&[broker.call(Tool::Topics, "--list")])
        .unwrap()
        .concat();
    assert_eq!(contradictions(&changes, &listed), Vec::<String>::new());
    let acknowledged = acknowledged(&changes);
    println!(
        "{} {voters:?}, {bridge_nodes} kraft-bridge nodes: leaders {leaders:?}, {} records and \
         {acknowledged} changes acknowledged",
        release.version,
        produced.acknowledged.len(),
    );
    assert!(
        produced.acknowledged.len() > 1000 && acknowledged > 100,
        "{changes:?}"
    );
    stop_and_verify(&mut quorum, Some(broker));
    assert_snapshots_match_logs(&quorum);
}

/// Alternates leadership between the implementations. Returns the sequence of leaders.
fn alternate_leaders(quorum: &mut Quorum) -> Vec<i32> {
    let mut leaders = vec![quorum.leader()];
    let mut failovers = 0;
    while failovers < FAILOVERS {
        let current = leaders[leaders.len() - 1];
        let others: Vec<i32> = VOTERS
            .into_iter()
            .filter(|id| quorum.is_bridge(*id) != quorum.is_bridge(current))
            .collect();
        make_leader(quorum, others[failovers % others.len()]);
        pause(FAILOVER_INTERVAL);
        let next = quorum.leader();
        failovers += usize::from(quorum.is_bridge(next) != quorum.is_bridge(current));
        leaders.push(next);
        assert!(leaders.len() < 4 * FAILOVERS, "{leaders:?}");
    }
    leaders
}

/// Compares each node's snapshots with the replayed log of every other node.
fn assert_snapshots_match_logs(quorum: &Quorum) {
    let mut compared = [0; 2];
    for id in VOTERS {
        for snapshot in files(&log_dir(quorum, id), "checkpoint") {
            let name = snapshot.file_name().unwrap().to_string_lossy().into_owned();
            let end: i64 = name.split('-').next().unwrap().parse().unwrap();
            for other in VOTERS.into_iter().filter(|other| end > 0 && *other != id) {
                let in_snapshot = lines(&replay_snapshot(&snapshot));
                let replayed = lines(&replay_log(&log_dir(quorum, other), end));
                let is_different = if quorum.is_bridge(id) {
                    in_snapshot != replayed
                } else {
                    !in_snapshot.is_subset(&replayed)
                        || replayed
                            .difference(&in_snapshot)
                            .any(|line| !kafka_may_omit(line))
                };
                assert!(
                    !is_different,
                    "{name} of {id} and the log of {other}:\n{:#?}\n{:#?}",
                    in_snapshot.difference(&replayed).collect::<Vec<_>>(),
                    replayed.difference(&in_snapshot).collect::<Vec<_>>(),
                );
                compared[usize::from(quorum.is_bridge(id))] += 1;
            }
        }
    }
    assert!(compared[0] > 0 && compared[1] > 0, "{compared:?}");
}

/// Returns true if Kafka's snapshots may omit the record. Kafka 3.9.2 and 4.3.1 can lose a SCRAM credential
/// that is applied together with the removal of the only other one.
fn kafka_may_omit(record: &str) -> bool {
    record.starts_with("UserScramCredential(")
}

fn log_dir(quorum: &Quorum, id: i32) -> PathBuf {
    quorum.member(id).dir.join("__cluster_metadata-0")
}

/// Replays a log up to `end` (exclusive).
fn replay_log(log: &Path, end: i64) -> MetadataImage {
    let mut replay = Replay::default();
    for segment in files(log, "log") {
        let mut segment = BatchFile::open(&segment).unwrap();
        let read = segment.for_each(|position, entry| {
            if position.offset.0 < end {
                replay_entry(&mut replay, position, &entry)
            } else {
                Ok(())
            }
        });
        read.unwrap();
    }
    replay.image().clone()
}

fn replay_snapshot(file: &Path) -> MetadataImage {
    let mut replay = Replay::default();
    let mut file = BatchFile::open(file).unwrap();
    let read = file.for_each_in_snapshot(|position, entry| replay_entry(&mut replay, position, &entry));
    read.unwrap();
    replay.image().clone()
}

fn replay_entry(replay: &mut Replay, position: RecordLocation, entry: &Entry<'_>) -> Result<(), ReadError> {
    if let Entry::Data(bytes) = entry {
        let (record, _) = MetadataRecord::decode(bytes).unwrap();
        replay.push(position.offset, record).unwrap();
    }
    Ok(())
}

/// Returns the image's records, normalized: Kafka orders features arbitrarily, and its snapshots may contain
/// configs of deleted topics.
fn lines(image: &MetadataImage) -> BTreeSet<String> {
    let is_orphaned = |record: &MetadataRecord| match record {
        MetadataRecord::Config(config) => {
            config.resource_type == ConfigResource::Topic && image.topics.get(&config.resource_name).is_none()
        }
        _ => false,
    };
    let records = image.records().filter(|record| !is_orphaned(record));
    let records = records.map(|mut record| {
        if let MetadataRecord::RegisterController(RegisterControllerRecord { features, .. })
        | MetadataRecord::RegisterBroker(RegisterBrokerRecord { features, .. }) = &mut record
        {
            features.sort_by(|one, other| one.name.cmp(&other.name));
        }
        format!("{record:?}")
    });
    records.collect()
}
