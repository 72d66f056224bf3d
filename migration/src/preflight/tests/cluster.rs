//! Tests of the cluster, broker, controller and capture checks.

use super::*;

#[test]
fn healthy_stopped_cluster_has_no_findings() {
    let report = partition("[1,2]", r#"{"leader":1,"leader_epoch":3,"isr":[1,2]}"#).report();
    assert_eq!(report.findings, []);
    assert_eq!(report.required_brokers, []);
    assert_eq!((report.totals.topics, report.totals.partitions), (1, 1));
    assert_eq!(report.not_migrated, NotMigratedCounts::default());
}

#[test]
fn missing_cluster_id_is_blocker_unless_undecodable() {
    let mut given = given(&[]);
    given.znodes.clear();
    assert_eq!(given.codes(), [(Blocker, "no-cluster-id")]);
    given.znodes.push(("/cluster/id", "{".to_owned()));
    assert_eq!(given.codes(), [(Blocker, "undecodable")]);
}

/// Returns a cluster as Kafka 0.8.2 leaves it.
fn without_cluster_id() -> Fixture {
    let mut given = given(&[
        ("/controller_epoch", "3"),
        ("/brokers/topics/t", r#"{"version":1,"partitions":{"0":[1]}}"#),
    ]);
    given.znodes.remove(0);
    given
}

#[test]
fn old_cluster_gets_a_derived_id_only_offline() {
    let given = without_cluster_id();
    assert!(given.codes().contains(&(Info, "cluster-id-derived")));
    let online = &given.report().for_online_migration().findings[0];
    assert_eq!((online.severity, online.code), (Blocker, Code::NoClusterId));
}

#[test]
fn newer_cluster_that_lost_its_id_is_blocked() {
    for path in [
        "/cluster",
        "/latest_producer_id_block",
        "/log_dir_event_notification",
    ] {
        let mut given = without_cluster_id();
        given.znodes.push((path, String::new()));
        let finding = &given.report().findings[0];
        assert_eq!(finding.code, Code::NoClusterId);
        assert!(finding.problem.contains(path), "{}", finding.problem);
    }
}

#[test]
fn running_brokers_are_listed_in_blocker() {
    let report = given(&[("/brokers/ids/1", BROKER), ("/brokers/ids/2", BROKER)]).report();
    assert_eq!(report.findings[0].code.name(), "brokers-running");
    assert_eq!(report.findings[0].problem, "2 brokers are running: 1, 2");
    assert_eq!(report.totals.running_brokers, 2);
}

#[test]
fn controller_without_brokers_is_warning() {
    assert_eq!(
        codes(&[("/controller", r#"{"version":1,"brokerid":4,"timestamp":"1"}"#)]),
        [(Warning, "controller-elected")]
    );
}

#[test]
fn inconsistent_capture_is_blocker_if_brokers_are_stopped() {
    let mut stopped = given(&[]);
    stopped.consistent_cut = false;
    assert_eq!(stopped.codes(), [(Blocker, "capture-not-consistent")]);
    let mut running = given(&[("/brokers/ids/1", BROKER)]);
    running.consistent_cut = false;
    assert_eq!(
        running.codes(),
        [(Blocker, "brokers-running"), (Warning, "capture-not-consistent")]
    );
}

#[test]
fn started_migration_is_blocker_but_prepared_one_is_not() {
    let migration = |controller: i32, offset: i32| {
        format!(
            r#"{{"version":0,"kraft_controller_id":{controller},"kraft_controller_epoch":1,
                "kraft_metadata_offset":{offset},"kraft_metadata_epoch":1}}"#
        )
    };
    let in_progress = [(Blocker, "migration-in-progress")];
    let abandoned = [(Blocker, "migration-abandoned")];
    assert_eq!(codes(&[("/migration", &migration(3001, 48213))]), abandoned);
    assert_eq!(codes(&[("/migration", &migration(3001, -1))]), abandoned);
    assert_eq!(
        codes(&[("/migration", &migration(-1, -1))]),
        [(Info, "migration-enabled")]
    );
    assert_eq!(
        codes(&[(
            "/controller",
            r#"{"version":2,"brokerid":3001,"timestamp":"1","kraftControllerEpoch":17}"#
        )]),
        in_progress
    );
}

#[test]
fn advice_for_a_started_migration_covers_a_finalized_one() {
    let mut given = partition("[1]", r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#);
    let controller = r#"{"version":2,"brokerid":3001,"timestamp":"1","kraftControllerEpoch":17}"#;
    given.znodes.push(("/controller", controller.to_owned()));
    let action = given.report().findings.remove(0).action();
    assert!(
        action.contains("adopts the migration") && action.contains("`kraft-bridge status`"),
        "{action}"
    );
}

#[test]
fn assigned_broker_not_running_is_reported_with_topics() {
    let mut given = partition("[1,9]", r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#);
    assert_eq!(
        given.codes(),
        [],
        "cannot be detected while all brokers are stopped"
    );
    given.znodes.push(("/brokers/ids/1", BROKER.to_owned()));
    let report = given.report();
    assert_eq!(report.findings[1].code.name(), "broker-not-running");
    assert_eq!(report.findings[1].path, "/brokers/ids/9");
    assert_eq!(
        report.findings[1].problem,
        "broker 9 is not running; it hosts 1 replica (topics: t) and is the sole in-sync replica of 0 \
         partitions"
    );
}

#[test]
fn configs_of_unknown_broker_are_reported() {
    let given = given(&[("/config/brokers/9", r#"{"config":{"log.cleaner.threads":"2"}}"#)]);
    assert_eq!(given.codes(), [(Info, "orphaned-broker-config")]);
}

#[test]
fn config_file_of_unknown_broker_is_reported() {
    let facts = |id| BrokerFacts {
        broker: Some(NodeId(id)),
        ..BrokerFacts::default()
    };
    let with = |id| partition("[1,2]", r#"{"leader":1,"leader_epoch":1,"isr":[1,2]}"#).broker(facts(id));
    assert_eq!(with(2).codes(), []);
    assert_eq!(with(7).codes(), [(Warning, "unknown-broker")]);

    let mut dual_write = with(7);
    let controller = r#"{"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":4}"#;
    dual_write.znodes.push(("/controller", controller.to_owned()));
    assert!(!dual_write.codes().contains(&(Warning, "unknown-broker")));
}

#[test]
fn multiple_log_dirs_require_3_7() {
    let facts = || BrokerFacts {
        log_dirs: 2,
        ..BrokerFacts::default()
    };
    let codes = |release| given(&[]).broker(facts()).release(release).codes();
    assert_eq!(codes(Release::V3_6), [(Blocker, "multiple-log-dirs")]);
    assert_eq!(codes(Release::V3_7), []);
}

#[test]
fn state_without_kraft_equivalent_is_counted() {
    let given = given(&[
        ("/consumers/g/offsets/t/0", "5"),
        ("/consumers/g/offsets/t/1", "6"),
        (
            "/feature",
            r#"{"version":2,"status":1,"features":{"f":{"max_version_level":2}}}"#,
        ),
        ("/storm/x", ""),
    ]);
    assert_eq!(
        given.codes(),
        [
            (Warning, "consumer-offsets"),
            (Warning, "finalized-features"),
            (Info, "foreign-znodes")
        ]
    );
    let not_migrated = given.report().not_migrated;
    assert_eq!((not_migrated.consumer_offsets, not_migrated.features), (2, 1));
}

#[test]
fn transactions_without_producer_ids_are_reported() {
    let topic = r#"{"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[1]}}"#;
    let state = r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#;
    let mut given = given(&[
        ("/brokers/topics/__transaction_state", topic),
        ("/brokers/topics/__transaction_state/partitions/0/state", state),
        ("/latest_producer_id_block", ""),
    ]);
    assert_eq!(given.codes(), [(Warning, "no-producer-ids")]);
    given.znodes[3].1 = r#"{"version":1,"broker":4,"block_start":"0","block_end":"999"}"#.to_owned();
    assert_eq!(given.codes(), []);
}

#[test]
fn findings_are_sorted_by_severity_code_and_path() {
    let codes: Vec<_> = given(&[
        ("/brokers/topics/b", r#"{"partitions":{"0":[]}}"#),
        ("/brokers/topics/a", r#"{"partitions":{"0":[]}}"#),
        ("/consumers/g/offsets/t/0", "5"),
    ])
    .report()
    .findings
    .into_iter()
    .map(|finding| format!("{} {}", finding.code.name(), finding.path))
    .collect();
    assert_eq!(
        codes,
        [
            "partition-without-replicas /brokers/topics/a",
            "partition-without-replicas /brokers/topics/b",
            "consumer-offsets /consumers",
            "topic-without-id /brokers/topics/a",
            "topic-without-id /brokers/topics/b",
        ]
    );
}

#[test]
fn online_migration_ignores_running_brokers_but_not_bad_znodes() {
    let mut running = given(&[("/brokers/ids/1", BROKER), ("/config/topics/t", "{")]);
    running.consistent_cut = false;
    let findings = running.report().for_online_migration().findings;
    let codes: Vec<_> = findings.iter().map(|finding| finding.code.name()).collect();
    assert_eq!(codes, ["undecodable"]);
}

#[test]
fn persistent_registration_is_not_a_running_broker() {
    let mut restored = given(&[
        ("/brokers/ids/9", BROKER),
        ("/controller", r#"{"version":1,"brokerid":9}"#),
    ]);
    restored.ephemeral_owner = 0;
    assert_eq!(
        restored.codes(),
        [
            (Blocker, "persistent-registration"),
            (Warning, "persistent-controller")
        ]
    );
    assert_eq!(restored.report().totals.running_brokers, 0);
}

#[test]
fn empty_znodes_of_the_security_migration_tool_do_not_block() {
    let paths = [
        "/admin",
        "/brokers",
        "/cluster",
        "/config",
        "/controller",
        "/controller_epoch",
        "/delegation_token",
        "/feature",
        "/isr_change_notification",
        "/kafka-acl",
        "/kafka-acl-changes",
        "/kafka-acl-extended",
        "/kafka-acl-extended/prefixed",
        "/kafka-acl-extended-changes",
        "/latest_producer_id_block",
        "/log_dir_event_notification",
        "/migration",
    ];
    let mut secured = given(&paths.map(|path| (path, "")));
    secured.ephemeral_owner = 0;
    assert_eq!(secured.codes(), [(Warning, "persistent-controller")]);
}
