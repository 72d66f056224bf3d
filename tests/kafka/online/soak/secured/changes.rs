//! Metadata changes that create and modify each kind of znode. A topic and a user share a name.

use kraft_bridge_harness::{Brokers, Call, LegacyCluster, Tool, wait_for, witness};

use super::scenario::TIMEOUT;

/// Password of the SCRAM users.
pub(super) const SCRAM_PASSWORD: &str = "made-up-scram-password";

/// Creates a replicated topic with a config, ACLs that allow `alice` to use it, and a SCRAM user.
pub(super) fn create(brokers: &Brokers, name: &str) {
    let topic = format!("--create --topic {name} --partitions 2 --replication-factor 2");
    let acls = format!("--add --allow-principal User:alice --producer --consumer --topic {name}");
    let user = format!("--alter --user {name} --add-config SCRAM-SHA-512=[password={SCRAM_PASSWORD}]");
    let calls = [
        (Tool::Topics, format!("{topic} --config retention.ms=7000000")),
        // The final read of the topic uses a random group.
        (Tool::Acls, format!("{acls} --group *")),
        (Tool::Configs, user),
    ];
    run(brokers, &calls);
}

/// Changes everything that [`create`] created.
pub(super) fn modify(brokers: &Brokers, name: &str) {
    let calls = [
        (Tool::Topics, format!("--alter --topic {name} --partitions 3")),
        (
            Tool::Configs,
            format!("--alter --topic {name} --add-config retention.ms=8000000"),
        ),
        (
            Tool::Acls,
            format!("--add --allow-principal User:bob --operation Read --topic {name}"),
        ),
        (
            Tool::Configs,
            format!("--alter --user {name} --add-config producer_byte_rate=1234"),
        ),
    ];
    run(brokers, &calls);
}

/// Asserts that the results of [`create`] and [`modify`] exist.
pub(super) fn assert_modified(brokers: &Brokers, name: &str) {
    let calls = [
        (Tool::Topics, format!("--describe --topic {name}")),
        (Tool::Acls, format!("--list --topic {name}")),
        (Tool::Configs, format!("--describe --user {name}")),
    ];
    let output = run(brokers, &calls);
    for expected in [
        "PartitionCount: 3",
        "retention.ms=8000000",
        "User:alice",
        "User:bob",
        "producer_byte_rate=1234",
        "SCRAM-SHA-512",
    ] {
        assert!(output.contains(expected), "no {expected} in: {output}");
    }
}

/// Asserts that the znodes of [`create`] have the ACL `public`, or `private` if they contain secrets.
pub(super) fn assert_znode_acls(cluster: &LegacyCluster, name: &str, [public, private]: [&str; 2]) {
    let expected = [
        (format!("/brokers/topics/{name}"), public),
        (format!("/brokers/topics/{name}/partitions"), public),
        (format!("/brokers/topics/{name}/partitions/0"), public),
        (format!("/brokers/topics/{name}/partitions/0/state"), public),
        (format!("/config/topics/{name}"), public),
        (format!("/kafka-acl/Topic/{name}"), public),
        (format!("/config/users/{name}"), private),
        ("/controller".to_owned(), public),
    ];
    let paths = expected.clone().map(|(path, _)| path);
    let mut acls = Vec::new();
    // Dual write follows the acknowledgement of a change.
    let read = wait_for(TIMEOUT, || {
        acls = cluster
            .znodes()
            .acls(&paths)
            .map_err(|error| format!("{error:#}"))?;
        Ok(())
    });
    read.unwrap();
    let actual: Vec<_> = paths.into_iter().zip(acls.iter().map(String::as_str)).collect();
    assert_eq!(actual, expected);
}

/// Asserts that the controller denies a change that no ACL allows.
pub(super) fn assert_alice_is_denied(brokers: &Brokers) {
    let error = format!(
        "{:#}",
        witness(brokers, "alice", "create denied 1 1").unwrap_err()
    );
    assert!(error.contains("TopicAuthorizationException"), "{error}");
}

fn run(brokers: &Brokers, calls: &[(Tool, String)]) -> String {
    let connection = brokers.connection();
    let calls: Vec<Call> = calls
        .iter()
        .map(|(tool, arguments)| Call::new(*tool, &format!("{connection} {arguments}")))
        .collect();
    brokers.tools().unwrap().run(&calls).unwrap().concat()
}
