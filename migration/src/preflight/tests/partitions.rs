//! Tests of the assignment and state checks, and of required brokers.

use super::*;

#[test]
fn partitions_without_state_are_one_finding_per_topic() {
    let report = given(&[(
        "/brokers/topics/t",
        r#"{"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[1],"1":[2],"2":[1]}}"#,
    )])
    .report();
    let [finding] = &report.findings[..] else {
        panic!("{:?}", report.findings)
    };
    assert_eq!(
        (finding.severity, finding.code.name()),
        (Warning, "partition-without-state")
    );
    assert_eq!(
        finding.problem,
        "partitions 0, 1, 2: no leader was ever elected (replicas [1])"
    );
    assert_eq!(report.required_brokers, [], "all replicas are in sync");
}

#[test]
fn inconsistent_partitions_are_reported_with_values() {
    for (replicas, state, expected) in [
        ("[]", "", (Blocker, "partition-without-replicas")),
        (
            "[1,1]",
            r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#,
            (Blocker, "duplicate-replica"),
        ),
        (
            "[-1,1]",
            r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#,
            (Blocker, "negative-broker-id"),
        ),
        (
            "[]",
            r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#,
            (Blocker, "state-without-assignment"),
        ),
        (
            "[1,2]",
            r#"{"leader":1,"leader_epoch":1,"isr":[1,2,9]}"#,
            (Warning, "isr-outside-replicas"),
        ),
        (
            "[1,2]",
            r#"{"leader":-1,"leader_epoch":1,"isr":[]}"#,
            (Warning, "isr-empty"),
        ),
        (
            "[1]",
            r#"{"leader":-1,"leader_epoch":1,"isr":[]}"#,
            (Info, "empty-isr-single-replica"),
        ),
        (
            "[1,2,3]",
            r#"{"leader":1,"leader_epoch":1,"isr":[2,3]}"#,
            (Warning, "leader-not-in-isr"),
        ),
        (
            "[1]",
            r#"{"leader":1,"leader_epoch":1,"isr":[1],"leader_recovery_state":1}"#,
            (Info, "partition-recovering"),
        ),
    ] {
        assert_eq!(
            partition(replicas, state).codes(),
            [expected],
            "{replicas} {state}"
        );
    }
    let report = partition("[1,2,3]", r#"{"leader":1,"leader_epoch":1,"isr":[2,3]}"#).report();
    assert_eq!(
        report.findings[0].problem,
        "partition 0: the leader is not in the ISR (replicas [1,2,3], leader 1, ISR [2,3])"
    );
}

#[test]
fn running_reassignment_is_migrated_but_pending_is_not() {
    let topic = r#"{"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[4,1]},
                    "adding_replicas":{"0":[4]},"removing_replicas":{"0":[1]}}"#;
    let given = given(&[
        ("/brokers/topics/t", topic),
        (
            "/brokers/topics/t/partitions/0/state",
            r#"{"leader":1,"leader_epoch":1,"isr":[1,4]}"#,
        ),
        (
            "/admin/reassign_partitions",
            r#"{"version":1,"partitions":[{"topic":"u","partition":3,"replicas":[1]}]}"#,
        ),
        (
            "/admin/preferred_replica_election",
            r#"{"version":1,"partitions":[{"topic":"u","partition":3}]}"#,
        ),
    ]);
    assert_eq!(
        given.codes(),
        [
            (Warning, "pending-election"),
            (Warning, "pending-reassignment"),
            (Info, "reassignment-in-progress")
        ]
    );
    assert_eq!(given.report().not_migrated.requests, 2);
    let outside = topic.replace(r#""adding_replicas":{"0":[4]}"#, r#""adding_replicas":{"0":[5]}"#);
    let mut given = given;
    given.znodes.truncate(3);
    given.znodes[1].1 = outside;
    assert_eq!(
        given.codes(),
        [
            (Warning, "reassignment-outside-replicas"),
            (Info, "reassignment-in-progress")
        ]
    );
}

#[test]
fn partially_applied_legacy_reassignment_is_blocker() {
    let requested = |replicas: &str| {
        let mut given = partition("[5,1,6,2,3,4]", r#"{"leader":1,"leader_epoch":1,"isr":[1,2,3]}"#);
        let request =
            format!(r#"{{"version":1,"partitions":[{{"topic":"t","partition":0,"replicas":{replicas}}}]}}"#);
        given.znodes.push(("/admin/reassign_partitions", request));
        given.codes()
    };
    assert_eq!(requested("[4,5,6]"), [(Blocker, "reassignment-incomplete")]);
    let not_started = [(Warning, "pending-reassignment")];
    assert_eq!(requested("[4,5,7]"), not_started);
    assert_eq!(requested("[1,2,3,4,5,6]"), not_started, "no replica is removed");
}

#[test]
fn partition_id_gaps_are_reported() {
    let mut given = partition("[1]", r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#);
    given.znodes[1].1 = given.znodes[1].1.replace(r#""0":[1]"#, r#""0":[1],"2":[1]"#);
    given.znodes.push((
        "/brokers/topics/t/partitions/2/state",
        r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#.to_owned(),
    ));
    assert_eq!(given.codes(), [(Warning, "partition-numbers-with-gaps")]);
}

#[test]
fn sole_in_sync_replicas_are_required_brokers() {
    let report = given(&[
        (
            "/brokers/topics/t",
            r#"{"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[1,2],"1":[2,1],"2":[1],"3":[1,2]}}"#,
        ),
        (
            "/brokers/topics/t/partitions/0/state",
            r#"{"leader":-1,"leader_epoch":1,"isr":[2]}"#,
        ),
        (
            "/brokers/topics/t/partitions/1/state",
            r#"{"leader":-1,"leader_epoch":1,"isr":[2]}"#,
        ),
        (
            "/brokers/topics/t/partitions/2/state",
            r#"{"leader":-1,"leader_epoch":1,"isr":[1]}"#,
        ),
        (
            "/brokers/topics/t/partitions/3/state",
            r#"{"leader":1,"leader_epoch":1,"isr":[1,2]}"#,
        ),
    ])
    .report();
    let required = |broker, partitions, replicated, examples: &[&str]| RequiredBroker {
        broker: NodeId(broker),
        partitions,
        replicated,
        examples: examples.iter().map(|name| (*name).to_owned()).collect(),
    };
    assert_eq!(
        report.required_brokers,
        [required(2, 2, 2, &["t-0", "t-1"]), required(1, 1, 0, &["t-2"])]
    );
}
