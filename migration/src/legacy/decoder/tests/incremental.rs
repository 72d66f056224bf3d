//! Tests for znodes that change or are deleted after they were decoded.

use std::collections::BTreeSet;

use proptest::sample::Index;

use super::*;
use crate::testing::{Znodes, any_legacy_cluster};

#[test]
fn redelivered_znode_replaces_previous_content() {
    let (cluster, findings) = decode(&[
        ("/brokers/topics/t", "{"),
        (
            "/brokers/topics/t/partitions/0/state",
            r#"{"leader":1,"leader_epoch":1,"isr":[1]}"#,
        ),
        ("/brokers/topics/t", r#"{"version":1,"partitions":{"0":[1,2]}}"#),
    ]);
    assert_eq!(findings, []);
    let partition = &cluster.topics["t"].partitions[&PartitionId(0)];
    assert!(partition.replicas == nodes(&[1, 2]) && partition.state.is_some());
}

#[test]
fn deletion_removes_whole_subtree() {
    let quota = r#"{"config":{"request_percentage":"1"}}"#;
    let mut decoder = Decoder::new();
    for (path, data) in [
        ("/brokers/topics/t", r#"{"partitions":{"0":[1]}}"#),
        ("/brokers/topics/t/partitions/0/state", "{"),
        ("/config/users/a", quota),
        ("/config/users/a/clients/b", quota),
        ("/config/brokers/1", quota),
        ("/controller", "1"),
    ] {
        decoder
            .znode(&Znode {
                path,
                data: data.as_bytes(),
                stat: Stat::default(),
            })
            .unwrap();
    }
    for path in [
        "/brokers/topics/t",
        "/config/users/a",
        "/config/brokers/1",
        "/controller",
    ] {
        decoder.deleted(path).unwrap();
    }
    assert_eq!(decoder.finish(), (LegacyCluster::default(), Vec::new()));
}

/// A bulk deletion is delivered znode by znode; a linear scan for each would take minutes.
#[test]
fn many_individual_deletions_are_fast() {
    let acl = r#"{"version":1,"acls":[{"principal":"User:a","permissionType":"Deny","operation":"Read","host":"*"}]}"#;
    let quota = r#"{"config":{"request_percentage":"1"}}"#;
    let mut before = Znodes::default();
    for number in 0..50_000 {
        before.set(format!("/kafka-acl/Topic/{number}"), acl, 0);
        before.set(format!("/config/users/{number}"), quota, 0);
        before.set(format!("/consumers/g/offsets/t/{number}"), "1", 0);
    }
    let mut decoder = Decoder::new();
    deliver_changes(&mut decoder, &Znodes::default(), &before);
    assert_eq!(decoder.cluster().consumer_offsets.len(), 50_000);
    deliver_changes(&mut decoder, &before, &Znodes::default());
    assert_eq!(decoder.finish(), (LegacyCluster::default(), Vec::new()));
}

#[test]
fn deleting_clients_parent_keeps_user_quota() {
    let quota = r#"{"config":{"request_percentage":"1"}}"#;
    for user in ["a", "<default>"] {
        let mut before = Znodes::default();
        for path in [
            format!("/config/users/{user}"),
            "/config/users/b/clients/c".to_owned(),
        ] {
            before.set(path, quota, 0);
        }
        let expected = before.decode();
        before.set(format!("/config/users/{user}/clients/c"), quota, 0);
        let mut decoder = Decoder::new();
        deliver_changes(&mut decoder, &Znodes::default(), &before);
        decoder.deleted(&format!("/config/users/{user}/clients")).unwrap();
        assert_eq!(decoder.finish(), expected);
    }
}

#[test]
fn malformed_topic_survives_deletion_of_its_states() {
    let state = "/brokers/topics/b/partitions/0/state";
    let mut before = Znodes::default();
    before.set("/brokers/topics/b", r#"{"partitions":{"0":[4]}}"#, 0);
    before.set(state, r#"{"leader":-1,"leader_epoch":0,"isr":[]}"#, 0);
    let mut after = Znodes::default();
    after.set("/brokers/topics/b", "{", 1);
    let mut decoder = Decoder::new();
    deliver_changes(&mut decoder, &Znodes::default(), &before);
    deliver_changes(&mut decoder, &before, &after);
    assert_eq!(decoder.finish(), after.decode());
}

/// Generates a cluster with ZooKeeper-based consumers and possibly one znode with invalid JSON.
fn any_znodes() -> impl Strategy<Value = Znodes> {
    let corrupted = proptest::option::weighted(0.3, any::<Index>());
    let consumers = proptest::collection::btree_map(0..12, 0_i64..5, 0..4);
    (any_legacy_cluster(), consumers, corrupted).prop_map(|(mut znodes, consumers, corrupted)| {
        for (partition, offset) in consumers {
            znodes.set(
                format!("/consumers/g/offsets/t/{partition}"),
                offset.to_string(),
                1,
            );
        }
        let paths: Vec<String> = znodes.0.keys().cloned().collect();
        if let Some(at) = corrupted.filter(|_| !paths.is_empty()) {
            znodes.set(at.get(&paths), "{", 1);
        }
        znodes
    })
}

/// Delivers the changes from `before` to `after` to the decoder, path by path.
fn deliver_changes(decoder: &mut Decoder, before: &Znodes, after: &Znodes) {
    let paths: BTreeSet<&String> = before.0.keys().chain(after.0.keys()).collect();
    for path in paths {
        match after.0.get(path) {
            None => decoder.deleted(path).unwrap(),
            znode if znode == before.0.get(path) => {}
            Some((data, version)) => {
                let (data, stat) = (data.as_bytes(), Znodes::stat(*version));
                decoder.znode(&Znode { path, data, stat }).unwrap();
            }
        }
    }
}

proptest! {
    #[test]
    fn incremental_decode_matches_full_decode(
        before in any_znodes(),
        after in any_znodes(),
    ) {
        let mut decoder = Decoder::new();
        deliver_changes(&mut decoder, &Znodes::default(), &before);
        let known = decoder.changed_findings().unwrap_or_default();
        deliver_changes(&mut decoder, &before, &after);
        prop_assert_eq!(decoder.changed_findings().unwrap_or(known), decoder.findings());
        prop_assert_eq!(decoder.finish(), after.decode());
    }
}
