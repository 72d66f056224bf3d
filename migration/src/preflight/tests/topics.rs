//! Tests of the topic and config checks.

use super::*;

const PRODUCER_IDS: (&str, &str) = (
    "/latest_producer_id_block",
    r#"{"broker":1,"block_start":"0","block_end":"999"}"#,
);

#[test]
fn missing_id_is_reported_unless_topic_is_undecodable() {
    assert_eq!(
        codes(&[
            ("/brokers/topics/a", r#"{"partitions":{"0":[1]}}"#),
            (
                "/brokers/topics/a/partitions/0/state",
                r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#
            ),
            ("/brokers/topics/b", "{"),
        ]),
        [(Blocker, "undecodable"), (Info, "topic-without-id")]
    );
}

#[test]
fn duplicate_topic_id_is_blocker_unless_pending_deletion() {
    let topic = r#"{"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[1]}}"#;
    let state = r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#;
    let mut given = given(&[
        ("/brokers/topics/a", topic),
        ("/brokers/topics/a/partitions/0/state", state),
        ("/brokers/topics/b", topic),
        ("/brokers/topics/b/partitions/0/state", state),
    ]);
    assert_eq!(given.codes(), [(Blocker, "duplicate-topic-id")]);
    given.znodes.push(("/admin/delete_topics/b", String::new()));
    assert_eq!(given.codes(), [(Warning, "topic-pending-deletion")]);
    assert_eq!(given.report().not_migrated.topics, 1);
}

#[test]
fn colliding_and_invalid_topic_names_are_reported() {
    let found = |names: &[&'static str]| {
        let mut all = Vec::new();
        for (index, path) in names.iter().enumerate() {
            let topic = format!(
                r#"{{"topic_id":"Yk3vWq1xTLa0hM6tPz8sC{}","partitions":{{}}}}"#,
                ["A", "Q"][index]
            );
            all.push((*path, topic));
        }
        let mut given = given(&[]);
        given.znodes.extend(all);
        let mut codes = given.codes();
        codes.retain(|(_, code)| *code != "topic-without-partitions");
        codes
    };
    assert_eq!(
        found(&["/brokers/topics/a.b", "/brokers/topics/a_b"]),
        [(Info, "topic-names-collide")]
    );
    assert_eq!(
        found(&["/brokers/topics/a b", "/brokers/topics/a-b"]),
        [(Warning, "illegal-topic-name")]
    );
}

#[test]
fn topic_pending_deletion_skips_other_checks() {
    let report = given(&[
        ("/brokers/topics/doomed", r#"{"partitions":{"0":[1,1],"1":[]}}"#),
        ("/admin/delete_topics/doomed", ""),
        ("/admin/delete_topics/gone", ""),
        PRODUCER_IDS,
        ("/config/topics/doomed", r#"{"config":{"retention.ms":"1"}}"#),
    ])
    .report();
    let found: Vec<_> = report
        .findings
        .iter()
        .map(|finding| (finding.severity, finding.path.as_str()))
        .collect();
    assert_eq!(
        found,
        [
            (Warning, "/admin/delete_topics/doomed"),
            (Info, "/admin/delete_topics/gone")
        ]
    );
    assert_eq!(
        (report.not_migrated.topics, report.not_migrated.topic_configs),
        (1, 1)
    );
}

#[test]
fn unsupported_and_orphaned_topic_configs_are_not_migrated() {
    let mut given = partition("[1]", r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#);
    let config = r#"{"config":{"message.format.version":"2.8","retention.ms":"1"}}"#;
    given.znodes.push(("/config/topics/t", config.to_owned()));
    given.znodes.push(("/config/topics/gone", config.to_owned()));
    assert_eq!(given.codes(), [(Info, "orphaned-topic-config")]);
    assert_eq!(given.report().not_migrated.topic_configs, 2);
    let given = given.release(Release::V4_3);
    assert!(given.codes().contains(&(Warning, "topic-config-dropped")));
    assert_eq!(given.report().not_migrated.topic_configs, 3);
}

#[test]
fn topic_config_that_prevents_startup_is_blocker() {
    let found = |release, config: &str| {
        let mut given = partition("[1]", r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#).release(release);
        given
            .znodes
            .push(("/config/topics/t", format!(r#"{{"config":{config}}}"#)));
        let mut codes = given.codes();
        codes.retain(|(severity, _)| *severity == Blocker);
        codes
    };
    let rejected = [(Blocker, "topic-config-rejected")];
    // Kafka 4.1 requires segments of at least 1 MiB; releases up to 1.1 allowed segment.ms=0.
    let small_segments = r#"{"segment.bytes":"1048575"}"#;
    assert_eq!(found(Release::V3_9, small_segments), []);
    assert_eq!(found(Release::V4_3, small_segments), rejected);
    assert_eq!(found(Release::V3_9, r#"{"segment.ms":"0"}"#), rejected);
    for accepted in [
        r#"{"segment.bytes":"1048576"}"#,
        r#"{"message.format.version":"none"}"#,
        r#"{"of.a.plugin":"x"}"#,
    ] {
        assert_eq!(found(Release::V4_3, accepted), [], "{accepted}");
    }
}

#[test]
fn dynamic_listeners_are_blocker_only_per_broker() {
    let found = |path, key: &str| {
        let mut given = partition("[1]", r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#);
        given
            .znodes
            .push((path, format!(r#"{{"config":{{"{key}":"PLAINTEXT:PLAINTEXT"}}}}"#)));
        given.codes()
    };
    let key = "listener.security.protocol.map";
    assert_eq!(found("/config/brokers/1", key), [(Blocker, "dynamic-listeners")]);
    assert_eq!(found("/config/brokers/<default>", key), []);
    assert_eq!(
        found("/config/brokers/1", "listener.name.tls.ssl.keystore.type"),
        []
    );
}

#[test]
fn dynamic_configs_ignored_by_kafka_4_are_reported() {
    let found = |release, config: &str| {
        let mut given = partition("[1]", r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#).release(release);
        let configs = format!(r#"{{"config":{config}}}"#);
        given.znodes.push(("/config/brokers/<default>", configs));
        given.codes().contains(&(Warning, "broker-config-ignored"))
    };
    let removed = r#"{"log.message.timestamp.difference.max.ms":"5000"}"#;
    let small_segments = r#"{"log.segment.bytes":"1048575"}"#;
    for config in [removed, small_segments] {
        assert!(
            !found(Release::V3_9, config) && found(Release::V4_3, config),
            "{config}"
        );
    }
    let supported = r#"{"log.segment.bytes":"1048576","log.retention.ms":"-1","log.cleaner.threads":"2","of.a.plugin":"x"}"#;
    assert!(!found(Release::V4_3, supported));
}

#[test]
fn min_isr_is_cluster_wide_only_with_elr() {
    let min_isr_config = r#"{"config":{"min.insync.replicas":"2"}}"#;
    let mut given = partition("[1]", r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#).release(Release::V4_3);
    given
        .znodes
        .push(("/config/brokers/1", min_isr_config.to_owned()));
    assert_eq!(
        given.codes(),
        [
            (Warning, "broker-min-insync-replicas"),
            (Info, "cluster-min-insync-replicas")
        ]
    );
    assert_eq!(given.report().not_migrated.broker_configs, 1);
    given.znodes.pop();
    given.target.min_insync_replicas = None;
    assert_eq!(given.codes(), [(Warning, "min-insync-replicas-unknown")]);
    given
        .znodes
        .push(("/config/brokers/<default>", min_isr_config.to_owned()));
    assert_eq!(given.codes(), []);
}

#[test]
fn oversized_config_value_is_blocker() {
    let value = |length| format!(r#"{{"config":{{"metric.reporters":"{}"}}}}"#, "x".repeat(length));
    let path = "/config/brokers/<default>";
    assert_eq!(codes(&[(path, &value(32_767))]), []);
    assert_eq!(
        codes(&[(path, &value(32_768))]),
        [(Blocker, "config-value-too-long")]
    );
}

/// After all brokers were down, the first one to start would become the leader.
#[test]
fn unclean_leader_election_is_reported() {
    let topic = r#"{"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[1]}}"#;
    let state = r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#;
    for (path, value, is_reported) in [
        ("/config/topics/a", "true", true),
        ("/config/brokers/<default>", "True", true),
        ("/config/topics/a", "false", false),
    ] {
        let configs = format!(r#"{{"version":1,"config":{{"unclean.leader.election.enable":"{value}"}}}}"#);
        let reported = codes(&[
            ("/brokers/topics/a", topic),
            ("/brokers/topics/a/partitions/0/state", state),
            (path, &configs),
        ]);
        assert_eq!(
            reported.contains(&(Warning, "unclean-leader-election")),
            is_reported,
            "{reported:?}"
        );
    }
}

fn marked_topic(has_run_0_11: bool, delete_topic_enable: DeleteTopicEnable) -> Fixture {
    let mut znodes = vec![
        ("/brokers/topics/t", r#"{"partitions":{"0":[1]}}"#),
        ("/admin/delete_topics/t", ""),
    ];
    znodes.extend(has_run_0_11.then_some(PRODUCER_IDS));
    Fixture {
        delete_topic_enable,
        ..given(&znodes)
    }
}

#[test]
fn marked_topic_is_kept_if_deletion_is_disabled() {
    use DeleteTopicEnable::{Set, Unknown, Unset};
    let (kept, deleted) = (
        (Warning, "marked-topic-kept"),
        (Warning, "topic-pending-deletion"),
    );
    for (has_run_0_11, setting, expected) in [
        (true, Set(false), kept),
        (true, Unset, deleted),
        (true, Unknown, deleted),
        (false, Set(true), deleted),
        (false, Unset, kept),
        (false, Unknown, (Blocker, "deletion-marker-ignored")),
    ] {
        let given = marked_topic(has_run_0_11, setting);
        assert_eq!(given.codes()[0], expected, "{has_run_0_11} {setting:?}");
        assert_eq!(given.report().not_migrated.topics == 0, expected == kept);
    }
}

#[test]
fn marker_with_deletion_disabled_blocks_an_online_migration() {
    let report = marked_topic(true, DeleteTopicEnable::Set(false)).report();
    let finding = &report.for_online_migration().findings[0];
    assert_eq!(
        (finding.severity, finding.code),
        (Blocker, Code::DeletionMarkerIgnored)
    );
}

#[test]
fn topic_znode_without_data_blocks_if_it_has_partitions() {
    let state = (
        "/brokers/topics/t/partitions/0/state",
        r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#,
    );
    for data in ["", "{}", r#"{"version":1,"partitions":{}}"#] {
        let found = codes(&[("/brokers/topics/t", data), state]);
        assert_eq!(found[0], (Blocker, "state-without-assignment"), "{data:?}");
    }
    assert_eq!(
        codes(&[("/brokers/topics/t", "{"), state]),
        [(Blocker, "undecodable")]
    );
}

#[test]
fn metadata_topic_name_blocks_offline_and_online() {
    let topic = r#"/brokers/topics/__cluster_metadata {"partitions":{"0":[1]}}"#;
    for marker in ["", "/admin/delete_topics/__cluster_metadata"] {
        let (cluster, _) = crate::testing::Znodes::parse(&format!("{topic}\n{marker}")).decode();
        let online = content_blockers(&cluster, &given(&[]).target);
        assert_eq!(online[0].code.name(), "reserved-topic-name");
    }
    let offline = codes(&[topic.split_once(' ').unwrap()]);
    assert_eq!(offline[0], (Blocker, "reserved-topic-name"));
}

#[test]
fn missing_id_is_a_warning_if_another_topic_has_one() {
    let state = r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#;
    let with_id = r#"{"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[1]}}"#;
    assert_eq!(
        codes(&[
            ("/brokers/topics/a", r#"{"partitions":{"0":[1]}}"#),
            ("/brokers/topics/a/partitions/0/state", state),
            ("/brokers/topics/b", with_id),
            ("/brokers/topics/b/partitions/0/state", state),
        ]),
        [(Warning, "topic-without-id")]
    );
}
