//! Configs of topics and brokers.

use kraft_bridge_controller::ControllerSettings;
use kraft_bridge_metadata::records::{ConfigRecord, ConfigResource};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    AlterableConfig, AlterableResource, AnyRequest, AnyResponse, CreateTopicsRequest, ErrorCode,
    IncrementalAlterConfigsRequest,
};

use crate::fixture::{
    CLUSTER, ControllerFixture, LEVEL, NEWEST, Permissions, configured, registration, topic,
};
use crate::migration::zk_topic;

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const CLIENT_METRICS: i8 = 16;
const GROUP: i8 = 32;
const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;
/// 4.3-IV0.
const KAFKA_4_3: i16 = 30;

fn change(resource_type: i8, name: &str, key: &str, operation: i8, value: Option<&str>) -> AlterableResource {
    AlterableResource {
        resource_type,
        resource_name: name.to_owned(),
        configs: vec![AlterableConfig {
            name: key.to_owned(),
            config_operation: operation,
            value: value.map(str::to_owned),
            ..Default::default()
        }],
        ..Default::default()
    }
}

impl ControllerFixture {
    fn configure_as(&mut self, requester: &Permissions, resources: Vec<AlterableResource>) -> Vec<ErrorCode> {
        let request = IncrementalAlterConfigsRequest {
            resources,
            ..Default::default()
        };
        match self.send_as(requester, AnyRequest::IncrementalAlterConfigs(request)) {
            AnyResponse::IncrementalAlterConfigs(response) => response
                .responses
                .iter()
                .map(|resource| resource.error_code)
                .collect(),
            other => panic!("{other:?}"),
        }
    }

    fn configure(&mut self, resource: AlterableResource) -> ErrorCode {
        self.configure_as(&Permissions::All, vec![resource])[0]
    }

    fn config(&self, resource: ConfigResource, name: &str, key: &str) -> Option<&str> {
        self.replica
            .configs
            .get(resource, name)?
            .get(key)
            .map(String::as_str)
    }
}

/// KAFKA-20532: with whitespace in these values, Apache Kafka controllers fail on every partition change.
#[test]
fn configs_read_by_controllers_are_trimmed() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1, 2]);
    fixture.create(configured(topic("t", &[&[1, 2]]), "min.insync.replicas", " 2"));
    assert_eq!(
        fixture.config(ConfigResource::Topic, "t", "min.insync.replicas"),
        Some("2")
    );
    fixture.configure(change(
        TOPIC,
        "t",
        "unclean.leader.election.enable",
        SET,
        Some("true "),
    ));
    assert_eq!(
        fixture.config(ConfigResource::Topic, "t", "unclean.leader.election.enable"),
        Some("true")
    );
}

#[test]
fn configs_are_set_deleted_appended_and_subtracted() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    fixture.create(topic("t", &[&[1]]));
    let policy = |fixture: &ControllerFixture| {
        fixture
            .config(ConfigResource::Topic, "t", "cleanup.policy")
            .map(str::to_owned)
    };
    for (operation, value, expected) in [
        (APPEND, Some("compact"), Some("delete,compact")),
        (SUBTRACT, Some("delete"), Some("compact")),
        (SET, Some("delete"), Some("delete")),
        (DELETE, None, None),
        (SET, Some("compact"), Some("compact")),
        (SET, None, None),
    ] {
        let error = fixture.configure(change(TOPIC, "t", "cleanup.policy", operation, value));
        assert_eq!(
            (error, policy(&fixture)),
            (ErrorCode::None, expected.map(str::to_owned))
        );
    }
    let before = fixture.end;
    fixture.configure(change(TOPIC, "t", "cleanup.policy", DELETE, None));
    assert_eq!(fixture.end, before, "an unchanged config writes no record");
    for _ in 0..2 {
        let before = fixture.end;
        fixture.configure(change(BROKER, "1", "log.cleaner.threads", SET, Some("2")));
        assert_ne!(
            fixture.end, before,
            "an unchanged broker config is written to trigger a reload"
        );
    }
}

#[test]
fn append_to_a_broker_list_starts_from_its_default() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    for broker in ["", "1"] {
        let added = change(BROKER, broker, "log.cleanup.policy", APPEND, Some("compact"));
        assert_eq!(fixture.configure(added), ErrorCode::None);
        let policy = fixture.config(ConfigResource::Broker, broker, "log.cleanup.policy");
        assert_eq!(policy, Some("delete,compact"));
    }
}

#[test]
fn append_beyond_the_record_limit_is_rejected() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    let added = |letter: &str| {
        let protocols = Some(letter.repeat(20_000));
        change(BROKER, "1", "ssl.enabled.protocols", APPEND, protocols.as_deref())
    };
    assert_eq!(fixture.configure(added("a")), ErrorCode::None);
    assert_eq!(fixture.configure(added("b")), ErrorCode::InvalidConfig);
}

#[test]
fn configs_unsafe_for_zk_brokers_are_rejected_until_finalized() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    fixture.copy(zk_topic("t", &[1], &[1], Some(1))).unwrap();
    for name in ["remote.log.copy.disable", "remote.log.delete.on.disable"] {
        let on = || change(TOPIC, "t", name, SET, Some("true"));
        assert_eq!(fixture.configure(on()), ErrorCode::InvalidConfig);
    }
    let broker_keys = ["listeners", "listener.name.tls.ssl.keystore.password"];
    let set = |name| change(BROKER, "1", name, SET, Some("PLAINTEXT://:9093"));
    for name in broker_keys {
        assert_eq!(fixture.configure(set(name)), ErrorCode::InvalidConfig, "{name}");
    }
    fixture.fence(1);
    fixture.join_as(registration(1, 2));
    fixture.finalize().unwrap();
    for name in broker_keys {
        assert_eq!(fixture.configure(set(name)), ErrorCode::None, "{name}");
    }
    let on = change(TOPIC, "t", "remote.log.copy.disable", SET, Some("true"));
    assert_eq!(fixture.configure(on), ErrorCode::None);
}

#[test]
fn invalid_changes_are_rejected() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    fixture.create(configured(topic("t", &[&[1]]), "max.compaction.lag.ms", "5"));
    let cases = [
        (
            change(TOPIC, "none", "retention.ms", SET, Some("1")),
            ErrorCode::UnknownTopicOrPartition,
        ),
        (
            change(TOPIC, "t", "no.such", SET, Some("1")),
            ErrorCode::InvalidConfig,
        ),
        (
            change(TOPIC, "t", "retention.ms", SET, Some("x")),
            ErrorCode::InvalidConfig,
        ),
        (
            change(TOPIC, "t", "retention.ms", APPEND, Some("1")),
            ErrorCode::InvalidConfig,
        ),
        (
            change(TOPIC, "t", "retention.ms", 9, Some("1")),
            ErrorCode::InvalidRequest,
        ),
        (
            change(TOPIC, "t", "min.compaction.lag.ms", SET, Some("6")),
            ErrorCode::InvalidConfig,
        ),
        (
            change(TOPIC, "t", "remote.storage.enable", SET, Some("true")),
            ErrorCode::InvalidConfig,
        ),
        (
            change(BROKER, "9", "log.cleaner.threads", SET, Some("2")),
            ErrorCode::BrokerIdNotRegistered,
        ),
        (
            change(BROKER, "x", "log.cleaner.threads", SET, Some("2")),
            ErrorCode::InvalidRequest,
        ),
        (
            change(99, "t", "a", SET, Some("2")),
            ErrorCode::UnsupportedVersion,
        ),
    ];
    let before = fixture.end;
    for (resource, error) in cases {
        assert_eq!(fixture.configure(resource.clone()), error, "{resource:?}");
    }
    let duplicates = vec![change(TOPIC, "t", "retention.ms", SET, Some("1")); 2];
    assert_eq!(
        fixture.configure_as(&Permissions::All, duplicates),
        [ErrorCode::InvalidRequest]
    );
    let both = vec![
        change(TOPIC, "t", "retention.ms", SET, Some("1")),
        change(BROKER, "", "log.cleaner.threads", SET, Some("2")),
    ];
    assert_eq!(
        fixture.configure_as(&Permissions::None, both),
        [
            ErrorCode::TopicAuthorizationFailed,
            ErrorCode::ClusterAuthorizationFailed
        ]
    );
    let long = "x".repeat(30_000);
    let mut oversized = change(BROKER, "1", "0", SET, Some(&long));
    let more = (1..300).map(|key| change(BROKER, "1", &key.to_string(), SET, Some(&long)));
    oversized
        .configs
        .extend(more.flat_map(|resource| resource.configs));
    assert_eq!(fixture.configure(oversized), ErrorCode::PolicyViolation);
    assert_eq!(fixture.end, before);
}

#[test]
fn configs_removed_by_an_upgrade_do_not_block_changes() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    fixture.create(topic("t", &[&[1]]));
    for (key, value) in [
        ("message.format.version", "2.8"),
        ("message.downconversion.enable", "false"),
    ] {
        let migrated = ConfigRecord::new(ConfigResource::Topic, "t", key, Some(value.to_owned()));
        fixture.replica.replay(migrated.into()).unwrap();
    }
    let mut fixture = fixture.fail_over();
    assert_eq!(
        fixture.upgrade(&[("metadata.version", NEWEST, 1)], false),
        ErrorCode::None
    );
    let cases = [
        (
            change(TOPIC, "t", "retention.ms", SET, Some("5")),
            ErrorCode::None,
        ),
        (
            change(TOPIC, "t", "message.format.version", SET, Some("3.0")),
            ErrorCode::InvalidConfig,
        ),
        (
            change(TOPIC, "t", "message.format.version", DELETE, None),
            ErrorCode::None,
        ),
    ];
    for (resource, error) in cases {
        assert_eq!(fixture.configure(resource.clone()), error, "{resource:?}");
    }
    assert_eq!(
        fixture.config(ConfigResource::Topic, "t", "message.format.version"),
        None
    );
}

#[test]
fn config_of_a_newer_release_does_not_block_changes() {
    for (kind, code, known) in [
        (ConfigResource::Topic, TOPIC, "retention.ms"),
        (ConfigResource::Group, GROUP, "share.session.timeout.ms"),
        (ConfigResource::ClientMetrics, CLIENT_METRICS, "interval.ms"),
    ] {
        let mut fixture = ControllerFixture::new(NEWEST, &[1]);
        fixture.create(topic("t", &[&[1]]));
        let record = ConfigRecord::new(kind, "t", "future", Some("1".to_owned()));
        fixture.replica.replay(record.into()).unwrap();
        let mut fixture = fixture.fail_over();
        let mut set = |key, value| fixture.configure(change(code, "t", key, SET, Some(value)));
        assert_eq!(set(known, "50000"), ErrorCode::None, "{kind:?}");
        assert_ne!(set("future", "2"), ErrorCode::None, "{kind:?}");
        assert_eq!(fixture.config(kind, "t", "future"), Some("1"), "{kind:?}");
    }
}

#[test]
fn new_topic_config_is_accepted_once_a_broker_supports_it() {
    let mut old = registration(1, 1);
    old.features[0].max_version = KAFKA_4_3;
    let mut fixture = ControllerFixture::new(KAFKA_4_3, &[]);
    fixture.join_as(old);
    fixture.create(topic("t", &[&[1]]));
    let set = |key| change(TOPIC, "t", key, SET, Some("1000"));
    assert_eq!(
        fixture.configure(set("max.decompressed.message.bytes")),
        ErrorCode::None
    );
    assert_eq!(
        fixture.configure(set("remote.copy.lag.ms")),
        ErrorCode::InvalidConfig
    );
    fixture.join(2);
    assert_eq!(fixture.configure(set("remote.copy.lag.ms")), ErrorCode::None);
}

#[test]
fn config_is_rejected_if_an_upgraded_broker_would_not_start() {
    let mut old = registration(1, 1);
    old.features[0].max_version = LEVEL;
    let small = || change(TOPIC, "t", "segment.bytes", SET, Some("100000"));
    let mut fixture = ControllerFixture::new(LEVEL, &[]);
    fixture.join_as(old);
    fixture.create(topic("t", &[&[1]]));
    assert_eq!(fixture.configure(small()), ErrorCode::None);
    fixture.join(2);
    assert_eq!(fixture.configure(small()), ErrorCode::InvalidConfig);
    let created = configured(topic("u", &[&[1]]), "segment.bytes", "100000");
    assert_eq!(fixture.create(created), ErrorCode::InvalidConfig);
}

#[test]
fn removed_config_is_rejected_once_all_brokers_run_kafka_4() {
    const REMOVED: &str = "message.timestamp.difference.max.ms";
    let set = |key| change(TOPIC, "t", key, SET, Some("60000"));
    let created = |name| configured(topic(name, &[&[2]]), REMOVED, "60000");
    let mut old = registration(1, 1);
    old.features[0].max_version = LEVEL;
    let mut mixed = ControllerFixture::new(LEVEL, &[2]);
    mixed.join_as(old);
    assert_eq!(mixed.create(created("t")), ErrorCode::None);
    assert_eq!(mixed.configure(set(REMOVED)), ErrorCode::None);

    let mut upgraded = ControllerFixture::new(LEVEL, &[2]);
    upgraded.create(topic("t", &[&[2]]));
    let record = ConfigRecord::new(ConfigResource::Topic, "t", REMOVED, Some("1".to_owned()));
    upgraded.replica.replay(record.into()).unwrap();
    let mut upgraded = upgraded.fail_over();
    assert_eq!(upgraded.create(created("u")), ErrorCode::InvalidConfig);
    assert_eq!(upgraded.configure(set(REMOVED)), ErrorCode::InvalidConfig);
    assert_eq!(upgraded.configure(set("retention.ms")), ErrorCode::None);
    assert_eq!(
        upgraded.configure(change(TOPIC, "t", REMOVED, DELETE, None)),
        ErrorCode::None
    );
}

/// Like kafka-reassign-partitions: throttles the moved topics, then removes the throttles from all topics.
#[test]
fn throttles_are_set_and_removed_on_many_topics() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    let names: Vec<String> = (0..10_001).map(|number| format!("t{number}")).collect();
    for names in names.chunks(3000) {
        fixture.send(AnyRequest::CreateTopics(CreateTopicsRequest {
            topics: names.iter().map(|name| topic(name, &[&[1]])).collect(),
            ..Default::default()
        }));
    }
    let throttled = |name: &String| {
        let set = |role: &str| AlterableConfig {
            name: format!("{role}.replication.throttled.replicas"),
            config_operation: SET,
            value: Some("*".to_owned()),
            ..Default::default()
        };
        AlterableResource {
            configs: ["leader", "follower"].map(set).into(),
            ..change(TOPIC, name, "", SET, None)
        }
    };
    let errors = fixture.configure_as(
        &Permissions::All,
        names.iter().take(4000).map(throttled).collect(),
    );
    assert!(errors.iter().all(|error| *error == ErrorCode::None));

    let unthrottled =
        |name: &String| change(TOPIC, name, "leader.replication.throttled.replicas", DELETE, None);
    let errors = fixture.configure_as(&Permissions::All, names.iter().map(unthrottled).collect());
    assert!(errors.iter().all(|error| *error == ErrorCode::None));
}

#[test]
fn cordoning_requires_forwarding_and_a_supported_version() {
    let cordon = |operation, directories| change(BROKER, "1", "cordoned.log.dirs", operation, directories);
    let mut old = ControllerFixture::new(KAFKA_4_3 - 1, &[1]);
    let set = vec![cordon(SET, Some("/a"))];
    assert_eq!(
        old.configure_as(&Permissions::AllForwarded, set.clone()),
        [ErrorCode::InvalidConfig]
    );
    assert_eq!(old.configure(cordon(DELETE, None)), ErrorCode::None);

    let mut fixture = ControllerFixture::new(NEWEST, &[1]);
    assert_eq!(
        fixture.configure_as(&Permissions::All, set),
        [ErrorCode::InvalidConfig]
    );
    let set = vec![cordon(SET, Some("/a, /b"))];
    assert_eq!(
        fixture.configure_as(&Permissions::AllForwarded, set),
        [ErrorCode::None]
    );
    for (operation, directories, error) in [
        (APPEND, Some("/c"), ErrorCode::InvalidConfig),
        (SET, Some("/b"), ErrorCode::None),
        (SET, Some("/a"), ErrorCode::InvalidConfig),
        (DELETE, None, ErrorCode::None),
    ] {
        assert_eq!(fixture.configure(cordon(operation, directories)), error);
    }
}

/// Creates topic `t` with remote storage and these static broker configs. Also returns the error code.
fn with_remote_storage(inherited: &[(&str, &str)]) -> (ControllerFixture, ErrorCode) {
    let inherited = inherited.iter().copied();
    let settings = ControllerSettings {
        remote_storage: true,
        inherited: inherited
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .collect(),
        ..ControllerSettings::new(NodeId(3000), CLUSTER)
    };
    let mut fixture = ControllerFixture::with(settings, &[("metadata.version", LEVEL)], &[1]);
    let created = fixture.create(configured(topic("t", &[&[1]]), "remote.storage.enable", "true"));
    (fixture, created)
}

#[test]
fn local_retention_is_checked_against_inherited_retention() {
    const TWO_WEEKS: &str = "1209600000";
    for (hours, value, accepted) in [
        ("720", TWO_WEEKS, true),
        ("168", TWO_WEEKS, false),
        ("-1", TWO_WEEKS, true),
        ("-1", "-1", true),
    ] {
        let (mut fixture, _) = with_remote_storage(&[("log.retention.hours", hours)]);
        let local = change(TOPIC, "t", "local.retention.ms", SET, Some(value));
        assert_eq!(
            fixture.configure(local) == ErrorCode::None,
            accepted,
            "{value} of {hours} h"
        );
    }
}

#[test]
fn copy_lag_must_not_exceed_the_effective_local_retention() {
    for (total, local, lag, accepted) in [
        ("10", "-2", "10", true),
        ("10", "-2", "11", false),
        ("10", "5", "6", false),
        ("10", "5", "-1", true),
        ("-1", "-2", "11", true),
    ] {
        for unit in ["bytes", "ms"] {
            let [total_key, local_key] =
                ["log", "log.local"].map(|prefix| format!("{prefix}.retention.{unit}"));
            let (mut fixture, _) = with_remote_storage(&[(&total_key, total), (&local_key, local)]);
            fixture.upgrade(&[("metadata.version", NEWEST, 1)], false);
            let set = change(TOPIC, "t", &format!("remote.copy.lag.{unit}"), SET, Some(lag));
            let is_accepted = fixture.configure(set) == ErrorCode::None;
            assert_eq!(is_accepted, accepted, "{lag} of {local} of {total} {unit}");
        }
    }
}

#[test]
fn remote_storage_is_rejected_with_inherited_compaction() {
    let (_, created) = with_remote_storage(&[("log.cleanup.policy", "compact")]);
    assert_eq!(created, ErrorCode::InvalidConfig);
}

#[test]
fn disabling_remote_storage_requires_deleting_remote_data() {
    let (mut fixture, _) = with_remote_storage(&[]);
    for off in [
        change(TOPIC, "t", "remote.storage.enable", SET, Some("false")),
        change(TOPIC, "t", "remote.storage.enable", DELETE, None),
    ] {
        assert_eq!(fixture.configure(off), ErrorCode::InvalidConfig);
    }
    let delete = change(TOPIC, "t", "remote.log.delete.on.disable", SET, Some("true"));
    assert_eq!(fixture.configure(delete), ErrorCode::None);
    let off = change(TOPIC, "t", "remote.storage.enable", SET, Some("false"));
    assert_eq!(fixture.configure(off), ErrorCode::None);
}

#[test]
fn elr_survives_a_min_isr_change_if_the_isr_is_empty() {
    let mut fixture = ControllerFixture::with_elr(&[1, 2]);
    fixture.create(topic("t", &[&[1]]));
    fixture.create(configured(topic("u", &[&[1, 2]]), "min.insync.replicas", "2"));
    fixture.fence(2);
    fixture.fence(1);
    for resource in [
        change(TOPIC, "u", "min.insync.replicas", SET, Some("1")),
        change(BROKER, "", "min.insync.replicas", SET, Some("1")),
    ] {
        assert_eq!(fixture.configure(resource), ErrorCode::None);
    }
    fixture.unfence(1);
    for topic in ["t", "u"] {
        assert_eq!(fixture.partition(topic, 0).leader, Some(NodeId(1)), "{topic}");
    }
}

#[test]
fn elr_requires_a_cluster_wide_min_isr() {
    let mut fixture = ControllerFixture::with_elr(&[1, 2]);
    fixture.create(configured(topic("t", &[&[1, 2]]), "min.insync.replicas", "2"));
    fixture.fence(2);
    assert_eq!(fixture.partition("t", 0).eligible_leader_replicas(), [NodeId(2)]);
    assert_eq!(
        fixture.configure(change(TOPIC, "t", "min.insync.replicas", SET, Some("1"))),
        ErrorCode::None
    );
    assert!(fixture.partition("t", 0).eligible_leader_replicas().is_empty());
    let broker = |name, operation| change(BROKER, name, "min.insync.replicas", operation, Some("1"));
    assert_eq!(fixture.configure(broker("1", SET)), ErrorCode::InvalidConfig);
    assert_eq!(fixture.configure(broker("", DELETE)), ErrorCode::InvalidConfig);
    assert_eq!(fixture.configure(broker("", SET)), ErrorCode::None);
}

#[test]
fn compaction_is_not_enabled_while_kafka_4_can_be_rolled_back() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    fixture.copy(zk_topic("late", &[1], &[1], Some(1))).unwrap();
    fixture.create(topic("early", &[&[1]]));
    let policy = |name, value| change(TOPIC, name, "cleanup.policy", SET, Some(value));
    assert_eq!(fixture.configure(policy("early", "compact")), ErrorCode::None);
    fixture.fence(1);
    fixture.join_as(registration(1, 2));

    assert_eq!(
        fixture.configure(policy("early", "compact,delete")),
        ErrorCode::None
    );
    for resource in [
        policy("late", "compact"),
        change(BROKER, "", "log.cleanup.policy", SET, Some("compact")),
    ] {
        assert_eq!(fixture.configure(resource), ErrorCode::InvalidConfig);
    }

    fixture.finalize().unwrap();
    assert_eq!(fixture.configure(policy("late", "compact")), ErrorCode::None);
}
