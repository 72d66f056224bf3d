use std::path::Path;

use kraft_bridge_config::Properties;
use kraft_bridge_metadata::image::{METADATA_VERSION, MetadataImage};
use kraft_bridge_metadata::records::{
    ConfigRecord, ConfigResource, FeatureRangeRecord, MetadataRecord, PartitionRecord, RegisterBrokerRecord,
    TopicRecord,
};
use kraft_bridge_protocol::rpc::{ApiVersion, ApiVersionsResponse};
use kraft_bridge_protocol::{PartitionId, Uuid};

use super::*;

fn ids(ids: &[i32]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

/// Builds a cluster from its live brokers, and the replicas, ISR and minimum ISR of each partition.
fn cluster(live: &[i32], partitions: &[(&[i32], &[i32], usize)]) -> ClusterHealth {
    let broker = LiveBroker {
        host: "host".to_owned(),
        rack: None,
        mode: BrokerMode::Zookeeper,
        version: None,
    };
    let partitions = partitions.iter().enumerate();
    let partitions = partitions.map(|(index, (replicas, isr, min_isr))| PartitionHealth {
        name: format!("t-{index}"),
        replicas: ids(replicas),
        isr: ids(isr),
        leader: isr.first().copied().map(NodeId),
        min_isr: *min_isr,
        allows_unclean_election: false,
        ..PartitionHealth::default()
    });
    ClusterHealth {
        brokers: live.iter().map(|id| (NodeId(*id), broker.clone())).collect(),
        partitions: Some(partitions.collect()),
    }
}

fn effective(health: &ClusterHealth) -> Vec<(&str, usize, bool)> {
    let partitions = health.partitions.iter().flatten();
    partitions
        .map(|p| (p.name.as_str(), p.min_isr, p.allows_unclean_election))
        .collect()
}

#[test]
fn restart_risk_separates_lagging_from_too_few_replicas() {
    let health = cluster(
        &[1, 2, 3],
        &[
            (&[1, 2, 3], &[1, 2, 3], 2),
            (&[1, 2, 3], &[1, 2], 2),
            // Broker 4 is still in the ISR, but it is down.
            (&[1, 2, 4], &[1, 2, 4], 2),
            (&[1, 2], &[1, 2], 2),
            (&[1], &[1], 1),
            (&[1, 2], &[2], 1),
        ],
    );
    let risk = health.restart_risk(&[NodeId(1)].into()).unwrap();
    assert_eq!(risk.lagging, ["t-1", "t-2"]);
    assert_eq!(risk.unavoidable, ["t-3", "t-4"]);
    assert_eq!(
        health.restart_risk(&[NodeId(4)].into()),
        Some(RestartRisk::default())
    );
    assert_eq!(ClusterHealth::default().restart_risk(&[NodeId(1)].into()), None);
}

#[test]
fn replicas_that_are_down_or_offline_are_not_in_sync() {
    let mut health = cluster(
        &[1, 2, 4],
        &[(&[1, 2], &[1, 2], 1), (&[1, 3], &[1, 3], 1), (&[2], &[2], 1)],
    );
    health.partitions.as_mut().unwrap()[2].leader = None;
    let counts = health.replica_counts().unwrap();
    let counts = counts
        .iter()
        .map(|(id, count)| (id.0, count.in_sync, count.assigned));
    itertools::assert_equal(counts, [(1, 2, 2), (2, 1, 2), (3, 0, 1), (4, 0, 0)]);
    assert_eq!(health.under_replicated(), Some(2));
}

#[test]
fn no_broker_is_next_while_one_is_down_or_lags() {
    let reason = |health: ClusterHealth| {
        let next = health.next_to_restart(Phase::Shadow, None);
        next.unwrap_err().to_string()
    };
    let lagging = cluster(&[1, 2], &[(&[1, 2], &[1], 1)]);
    assert_eq!(lagging.check_in_sync(|id| id != NodeId(2)), Ok(()));
    assert_eq!(reason(lagging), "broker 2 has 0 of 1 replicas in sync");
    assert_eq!(
        reason(cluster(&[1, 2], &[(&[1, 2, 3], &[1, 3], 1)])),
        "broker 3 is down"
    );
    assert_eq!(reason(cluster(&[], &[])), "no broker is live");
    assert_eq!(reason(ClusterHealth::default()), "the partitions were not read");
}

#[test]
fn next_broker_is_chosen_by_mode_with_the_controller_last() {
    let mut health = cluster(&[1, 2, 3], &[(&[1, 2, 3], &[1, 2, 3], 2)]);
    let mut migrate_and_choose = |id, phase| {
        health.brokers.get_mut(&NodeId(id)).unwrap().mode = BrokerMode::Migration;
        health.next_to_restart(phase, Some(NodeId(1))).unwrap().0
    };
    assert_eq!(migrate_and_choose(2, Phase::Shadow), 3);
    assert_eq!(migrate_and_choose(3, Phase::Shadow), 1);
    assert_eq!(migrate_and_choose(3, Phase::RolledBack), 2);
}

#[test]
fn batches_follow_the_assignment_and_leave_enough_brokers() {
    let all = [1, 2, 3, 4, 5, 6];
    let assert_batches = |replicas: &[i32], expected: &[&[i32]]| {
        let health = cluster(&all, &[(replicas, &[1], 1)]);
        let batches = health.restart_batches(&ids(&all), None, "6".parse().unwrap());
        itertools::assert_equal(batches, expected.iter().map(|batch| ids(batch)));
    };
    assert_batches(&[1], &[&[1, 2, 3], &[4, 5, 6]]);
    // Replica 2 is not in sync, like the target of a reassignment.
    assert_batches(&[1, 2], &[&[1, 3, 4], &[2, 5, 6]]);
    assert_batches(&[1, 2, 3, 4], &[&[1, 5], &[2, 6], &[3], &[4]]);
}

#[test]
fn image_health_omits_fenced_and_stopping_brokers() {
    let broker = |id, is_migrating_zk_broker, fenced, in_controlled_shutdown| RegisterBrokerRecord {
        broker_id: NodeId(id),
        is_migrating_zk_broker,
        fenced,
        in_controlled_shutdown,
        features: vec![FeatureRangeRecord {
            name: METADATA_VERSION.to_owned(),
            max_supported_version: 21,
            ..Default::default()
        }],
        ..Default::default()
    };
    let topic_id = Uuid([7; 16]);
    let topic = TopicRecord {
        name: "a".to_owned(),
        topic_id,
        ..Default::default()
    };
    let partition = PartitionRecord {
        topic_id,
        partition_id: PartitionId(0),
        replicas: ids(&[1, 2]).into_iter().collect(),
        ..Default::default()
    };
    let records: [MetadataRecord; 7] = [
        broker(1, false, false, false).into(),
        broker(2, true, false, false).into(),
        broker(3, false, true, false).into(),
        broker(4, false, false, true).into(),
        topic.into(),
        partition.into(),
        ConfigRecord::new(
            ConfigResource::Broker,
            "",
            "min.insync.replicas",
            Some("2".to_owned()),
        )
        .into(),
    ];
    let mut image = MetadataImage::default();
    for record in records {
        image.replay(record).unwrap();
    }
    let health = ClusterHealth::from_image(&image, StaticConfig::default());
    let brokers = health.brokers.iter();
    itertools::assert_equal(
        brokers.map(|(id, broker)| (id.0, broker.mode, broker.version.as_deref())),
        [
            (1, BrokerMode::Kraft, Some("3.9")),
            (2, BrokerMode::Migration, None),
        ],
    );
    assert_eq!(effective(&health), [("a-0", 2, false)]);
}

#[test]
fn static_config_takes_the_most_cautious_file_and_old_default() {
    let decode = |texts: &[&str], release| {
        let file = |text: &&str| Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
        let config = StaticConfig::decode(&texts.iter().map(file).collect::<Vec<_>>(), release).unwrap();
        (config.min_isr, config.allows_unclean_election)
    };
    let clean = "unclean.leader.election.enable=false";
    assert_eq!(decode(&["min.insync.replicas=2", ""], "0.11"), (2, false));
    assert_eq!(decode(&[clean, ""], "0.10.2"), (1, true));
    assert_eq!(decode(&[clean], "0.8"), (1, false));
}

#[test]
fn release_line_is_the_newest_whose_api_is_supported() {
    let line = |apis: &[(i16, i16)]| {
        let apis = apis.iter().map(|&(api_key, max_version)| ApiVersion {
            api_key,
            max_version,
            ..Default::default()
        });
        version::from_api_versions(&ApiVersionsResponse {
            api_keys: apis.collect(),
            ..Default::default()
        })
    };
    assert_eq!(line(&[]), None);
    assert_eq!(line(&[(1, 12), (18, 3)]), Some("2.7"));
    assert_eq!(line(&[(1, 12), (18, 3), (60, 0)]), Some("2.8"));
}

#[test]
fn phase_has_one_name_in_text_and_json() {
    for phase in Phase::ALL {
        assert_eq!(serde_json::to_value(phase).unwrap(), phase.to_string());
    }
}
