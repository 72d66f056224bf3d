use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::{
    AccessControlEntryRecord, ClientQuotaRecord, ConfigRecord, ConfigResource, MetadataRecord,
    QuotaEntityPart,
};
use kraft_bridge_protocol::Secret;

use super::{encoder, image, observed, options, plan_all, planned, text};
use crate::diff::{Kind, Scope};
use crate::legacy::password_encoder::PasswordEncoder;
use crate::online::dual_write::{PlanOptions, plan};
use crate::testing::{KraftOrigin, Znodes, ZooKeeper, differences};
use crate::translate::project::Projection;
use crate::znode::ZkTransaction;

const ALICE: &str = r#"/config/users/alice%40corp {"version":1,"config":{"producer_byte_rate":"1048576","request_percentage":"12.5","SCRAM-SHA-256":"salt=c2FsdA==,stored_key=c3Q=,server_key=c2U=,iterations=4096"}}"#;

#[test]
fn configs_and_notification_share_a_transaction() {
    let topic = r#"
/brokers/topics/orders {"version":3,"topic_id":"Yk3vWq1xTLa0hM6tPz8sCg","partitions":{"0":[1]}}
/brokers/topics/orders/partitions/0/state {"leader":1,"leader_epoch":0,"isr":[1]}
"#;
    let old = format!("{topic}/config/topics/orders {{}}\n/config/brokers/4 {{}}");
    let new = topic.to_owned()
        + r#"
/config/topics/orders {"version":1,"config":{"retention.ms":"5000"}}
/config/brokers/4 {"version":1,"config":{"log.cleaner.threads":"2"}}
/config/brokers/<default> {"version":1,"config":{"max.connections":"9"}}
"#;
    assert_eq!(
        planned(&old, &new),
        r#"set /config/topics/orders {"config":{"retention.ms":"5000"},"version":1}
notify /config/changes/config_change_ {"entity_path":"topics/orders","version":2}

create /config/brokers/<default> {"config":{"max.connections":"9"},"version":1}
notify /config/changes/config_change_ {"entity_path":"brokers/<default>","version":2}

set /config/brokers/4 {"config":{"log.cleaner.threads":"2"},"version":1}
notify /config/changes/config_change_ {"entity_path":"brokers/4","version":2}
"#
    );
    // An existing topic keeps its config znode.
    assert_eq!(
        planned(&new, &old),
        r#"set /config/topics/orders {"config":{},"version":1}
notify /config/changes/config_change_ {"entity_path":"topics/orders","version":2}

set /config/brokers/<default> {"config":{},"version":1}
notify /config/changes/config_change_ {"entity_path":"brokers/<default>","version":2}

set /config/brokers/4 {"config":{},"version":1}
notify /config/changes/config_change_ {"entity_path":"brokers/4","version":2}
"#
    );
}

#[test]
fn passwords_are_encrypted_for_brokers() {
    let wanted = r#"/config/brokers/4 {"version":1,"config":{"listener.name.tls.ssl.key.password":"hush","max.connections":"9"}}"#;
    let wanted = image(&Znodes::parse(wanted), KraftOrigin::DualWrite);
    let mut zookeeper = ZooKeeper::default();
    zookeeper.put("/config/brokers", b"", 0);
    zookeeper.put("/config/changes", b"", 0);
    let plan = plan_all(&zookeeper, &wanted, &options());
    assert!(!text(&plan).contains("hush"));
    assert_ne!(
        text(&plan),
        text(&plan_all(
            &zookeeper,
            &wanted,
            &PlanOptions {
                entropy: [1; 32],
                ..options()
            }
        ))
    );
    zookeeper.multi(&[], &plan[0]).unwrap();
    let configs = observed(&zookeeper).broker_configs.into_values().next().unwrap();
    assert_eq!(configs["listener.name.tls.ssl.key.password"], "hush");
    assert!(encoder().decode("hush").is_err());
}

#[test]
fn without_secret_passwords_are_kept_and_rest_is_written() {
    const PASSWORD: &str = "listener.name.tls.ssl.key.password";
    let wanted = |connections: u32| {
        let configs = format!(r#"{{"{PASSWORD}":"hush","max.connections":"{connections}"}}"#);
        let znode = format!(r#"/config/brokers/4 {{"version":1,"config":{configs}}}"#);
        image(&Znodes::parse(&znode), KraftOrigin::DualWrite)
    };
    let without = PlanOptions {
        password_encoder: None,
        ..options()
    };
    let write = |zookeeper: &mut ZooKeeper, wanted: &MetadataImage| {
        let txns = |zookeeper: &ZooKeeper| {
            let (observed, wanted) = (zookeeper.cluster(None), Projection::new(wanted));
            plan(&observed, &wanted, &[Scope::All].into(), &without)
        };
        txns(zookeeper)
            .iter()
            .for_each(|txn| zookeeper.multi(&[], txn).unwrap());
        assert_eq!(
            txns(zookeeper),
            Vec::<ZkTransaction>::new(),
            "the write is not repeated"
        );
        let different = differences(&zookeeper.cluster(None), wanted);
        let different: Vec<String> = different.iter().map(|item| item.entity.to_string()).collect();
        assert_eq!(different, [format!("broker 4: {PASSWORD}")]);
        observed(zookeeper).broker_configs.into_values().next().unwrap()
    };
    let mut zookeeper = ZooKeeper::default();
    zookeeper.put("/config/brokers", b"", 0);
    zookeeper.put("/config/changes", b"", 0);
    let written = write(&mut zookeeper, &wanted(9));
    assert_eq!(written, [("max.connections".to_owned(), "9".to_owned())].into());

    let plan = plan_all(&zookeeper, &wanted(9), &options());
    zookeeper.multi(&[], &plan[0]).unwrap();
    let written = write(&mut zookeeper, &wanted(10));
    assert_eq!(
        (&*written["max.connections"], &*written[PASSWORD]),
        ("10", "hush")
    );
}

/// One controller may have a different secret than the other controllers and the brokers.
#[test]
fn undecryptable_passwords_are_left_unchanged() {
    let wanted = |connections: u32| {
        let configs =
            format!(r#"{{"listener.name.tls.ssl.key.password":"hush","max.connections":"{connections}"}}"#);
        let znode = format!(r#"/config/brokers/4 {{"version":1,"config":{configs}}}"#);
        image(&Znodes::parse(&znode), KraftOrigin::DualWrite)
    };
    let mut zookeeper = ZooKeeper::default();
    zookeeper.put("/config/brokers", b"", 0);
    zookeeper.put("/config/changes", b"", 0);
    let txns = plan_all(&zookeeper, &wanted(9), &options());
    txns.iter().for_each(|txn| zookeeper.multi(&[], txn).unwrap());

    let other = PasswordEncoder::new(Secret("another secret".to_owned()), None);
    let with_other = PlanOptions {
        password_encoder: Some(other.clone()),
        ..options()
    };
    let found = zookeeper.cluster(Some(other));
    let wanted = wanted(10);
    let txns = plan(
        &found,
        &Projection::new(&wanted),
        &[Scope::All].into(),
        &with_other,
    );
    txns.iter().for_each(|txn| zookeeper.multi(&[], txn).unwrap());
    let written = observed(&zookeeper).broker_configs.into_values().next().unwrap();
    assert_eq!(
        (
            &*written["max.connections"],
            &*written["listener.name.tls.ssl.key.password"]
        ),
        ("10", "hush")
    );
}

/// Happens once a controller with the brokers' secret becomes the leader.
#[test]
fn password_encrypted_with_wrong_secret_is_rewritten() {
    let other = PasswordEncoder::new(Secret("another secret".to_owned()), None);
    let configs = |own: &str, others: &str| {
        format!(
            r#"{{"version":1,"config":{{"listener.name.a.ssl.key.password":"{own}","listener.name.b.ssl.key.password":"{others}"}}}}"#
        )
    };
    let stored = configs(
        &encoder().encode("hush", [1; 32]),
        &other.encode("sesame", [2; 32]),
    );
    let mut zookeeper = ZooKeeper::default();
    zookeeper.put("/config/changes", b"", 0);
    zookeeper.put("/config/brokers/4", stored.as_bytes(), 0);
    let wanted = format!("/config/brokers/4 {}", configs("hush", "sesame"));
    let wanted = image(&Znodes::parse(&wanted), KraftOrigin::DualWrite);
    let txns = plan_all(&zookeeper, &wanted, &options());
    txns.iter().for_each(|txn| zookeeper.multi(&[], txn).unwrap());
    let written = observed(&zookeeper).broker_configs.into_values().next().unwrap();
    let passwords: Vec<&str> = written.values().map(String::as_str).collect();
    assert_eq!(passwords, ["hush", "sesame"]);
}

#[test]
fn deleted_password_is_removed_without_secret() {
    let wanted = |configs: &str| {
        let znode = format!(r#"/config/brokers/4 {{"version":1,"config":{{{configs}}}}}"#);
        image(&Znodes::parse(&znode), KraftOrigin::DualWrite)
    };
    let mut zookeeper = ZooKeeper::default();
    zookeeper.put("/config/brokers", b"", 0);
    zookeeper.put("/config/changes", b"", 0);
    let both = wanted(r#""listener.name.tls.ssl.key.password":"hush","max.connections":"9""#);
    let written = plan_all(&zookeeper, &both, &options());
    zookeeper.multi(&[], &written[0]).unwrap();

    let one = wanted(r#""max.connections":"9""#);
    let without = PlanOptions {
        password_encoder: None,
        ..options()
    };
    let scopes = [Scope::Kind(Kind::BrokerConfigs)].into();
    let observed = zookeeper.cluster(None);
    assert_eq!(
        text(&plan(&observed, &Projection::new(&one), &scopes, &without)),
        r#"set /config/brokers/4 {"config":{"max.connections":"9"},"version":1}
notify /config/changes/config_change_ {"entity_path":"brokers/4","version":2}
"#
    );
}

#[test]
fn user_znode_is_rewritten_in_full_on_any_change() {
    let without_scram = r#"/config/users/alice%40corp {"version":1,"config":{"producer_byte_rate":"1048576","request_percentage":"12.5"}}"#;
    let full = r#"set /config/users/alice%40corp {"config":{"SCRAM-SHA-256":"salt=c2FsdA==,stored_key=c3Q=,server_key=c2U=,iterations=4096","producer_byte_rate":"1048576","request_percentage":"12.5"},"version":1}
notify /config/changes/config_change_ {"entity_path":"users/alice%40corp","version":2}
"#;
    assert_eq!(planned(without_scram, ALICE), full);
    assert_eq!(planned(&ALICE.replace("1048576", "5"), ALICE), full);
    assert_eq!(planned(ALICE, ALICE), "");
}

#[test]
fn removing_last_quota_keeps_empty_znode_and_notifies() {
    let quotas = r#"
/config/clients/c1 {"version":1,"config":{"producer_byte_rate":"5"}}
/config/ips/<default> {"version":1,"config":{"connection_creation_rate":"5"}}
/config/users/bob/clients/<default> {"version":1,"config":{"producer_byte_rate":"5"}}
"#;
    assert_eq!(
        planned(quotas, ""),
        r#"set /config/clients/c1 {"config":{},"version":1}
notify /config/changes/config_change_ {"entity_path":"clients/c1","version":2}

set /config/users/bob/clients/<default> {"config":{},"version":1}
notify /config/changes/config_change_ {"entity_path":"users/bob/clients/<default>","version":2}

set /config/ips/<default> {"config":{},"version":1}
notify /config/changes/config_change_ {"entity_path":"ips/<default>","version":2}
"#
    );
}

#[test]
fn ipv6_quota_is_written_unescaped_and_read_either_way() {
    let quota = |name: &str, rate: u32| {
        format!(r#"/config/ips/{name} {{"version":1,"config":{{"connection_creation_rate":"{rate}"}}}}"#)
    };
    assert_eq!(
        planned("", &quota("2001:db8::5", 5)),
        r#"create /config/ips/2001:db8::5 {"config":{"connection_creation_rate":"5"},"version":1}
notify /config/changes/config_change_ {"entity_path":"ips/2001:db8::5","version":2}
"#
    );
    assert_eq!(
        planned(&quota("2001%3Adb8%3A%3A5", 5), &quota("2001:db8::5", 5)),
        ""
    );
}

#[test]
fn fractional_quota_is_rounded_and_written_once() {
    let quota = |rate: &str| {
        format!(r#"/config/clients/c1 {{"version":1,"config":{{"producer_byte_rate":"{rate}"}}}}"#)
    };
    assert!(planned(&quota("5"), &quota("1024.6")).contains(r#""producer_byte_rate":"1025""#));
    assert_eq!(planned(&quota("1025"), &quota("1024.6")), "");
}

#[test]
fn user_client_quota_creates_missing_ancestors() {
    let client = r#"/config/users/alice%40corp/clients/c1 {"version":1,"config":{"producer_byte_rate":"5"}}"#;
    let created = |zookeeper: &str| {
        let plan = planned(zookeeper, &format!("{zookeeper}\n{client}"));
        plan.lines().filter(|line| line.starts_with("create")).count()
    };
    assert_eq!(created(""), 3);
    assert_eq!(created(ALICE), 2);
    assert_eq!(created(&client.replace("c1", "c0")), 1);
}

#[test]
fn acls_are_written_per_resource_and_notified_by_pattern() {
    let three = r#"
/kafka-acl/TransactionalId/t {"version":1,"acls":[{"principal":"User:a","permissionType":"Allow","operation":"Write","host":"*"}]}
/kafka-acl-extended/prefixed/Topic/ord {"version":1,"acls":[{"principal":"User:a","permissionType":"Allow","operation":"Read","host":"*"},{"principal":"User:b","permissionType":"Allow","operation":"Read","host":"*"},{"principal":"User:c","permissionType":"Deny","operation":"Read","host":"*"}]}
"#;
    let two = r#"
/kafka-acl-extended/prefixed/Topic/ord {"version":1,"acls":[{"principal":"User:a","permissionType":"Allow","operation":"Read","host":"*"},{"principal":"User:c","permissionType":"Deny","operation":"Read","host":"*"}]}
"#;
    assert_eq!(
        planned(three, two),
        r#"set /kafka-acl-extended/prefixed/Topic/ord {"acls":[{"host":"*","operation":"Read","permissionType":"Allow","principal":"User:a"},{"host":"*","operation":"Read","permissionType":"Deny","principal":"User:c"}],"version":1}
notify /kafka-acl-extended-changes/acl_changes_ {"name":"ord","patternType":"PREFIXED","resourceType":"TOPIC","version":1}

delete /kafka-acl/TransactionalId/t
notify /kafka-acl-changes/acl_changes_ TRANSACTIONAL_ID:t
"#
    );
}

#[test]
fn first_token_creates_parents_and_notifies() {
    let token = r#"/delegation_token/tokens/d0Hn {"version":3,"owner":"User%3Aalice","tokenRequester":"User%3Asvc%20admin","renewers":["User%3Abob"],"issueTimestamp":1,"maxTimestamp":3,"expiryTimestamp":2,"tokenId":"d0Hn"}"#;
    assert_eq!(
        planned("", token),
        r#"create /delegation_token
create /delegation_token/tokens
create /delegation_token/tokens/d0Hn {"expiryTimestamp":2,"issueTimestamp":1,"maxTimestamp":3,"owner":"User%3Aalice","renewers":["User%3Abob"],"tokenId":"d0Hn","tokenRequester":"User%3Asvc%20admin","version":3}
create /delegation_token/token_changes
notify /delegation_token/token_changes/token_change_ d0Hn
"#
    );
    // KRaft removes an expired token, and nothing else would delete its znode.
    assert_eq!(
        planned(token, ""),
        "delete /delegation_token/tokens/d0Hn\nnotify /delegation_token/token_changes/token_change_ d0Hn\n"
    );
}

#[test]
fn producer_id_block_is_written_and_never_lowered() {
    let block = |first: i64| {
        let last = first + 999;
        format!(
            r#"/latest_producer_id_block {{"version":1,"broker":4,"block_start":"{first}","block_end":"{last}"}}"#
        )
    };
    assert_eq!(
        planned(&block(16_000), &block(17_000)),
        "set /latest_producer_id_block \
         {\"block_end\":\"17999\",\"block_start\":\"17000\",\"broker\":-1,\"version\":1}\n"
    );
    assert_eq!(planned(&block(17_000), &block(17_000)), "");
    assert_eq!(planned(&block(17_000), &block(16_000)), "");
}

#[test]
fn unrepresentable_entities_are_skipped() {
    let mut wanted = image(&Znodes::default(), KraftOrigin::DualWrite);
    let acl = |name: &str, id| AccessControlEntryRecord {
        id: kraft_bridge_protocol::Uuid([id; 16]),
        resource_name: name.to_owned(),
        principal: "User:a".to_owned(),
        host: "*".to_owned(),
        ..Default::default()
    };
    let quota = |client: &str| ClientQuotaRecord {
        entity: vec![QuotaEntityPart {
            entity_type: "client-id".to_owned(),
            entity_name: Some(client.to_owned()),
            ..Default::default()
        }],
        key: "producer_byte_rate".to_owned(),
        value: 5.0,
        ..Default::default()
    };
    let metrics = ConfigRecord {
        resource_type: ConfigResource::ClientMetrics,
        resource_name: "m".to_owned(),
        name: "interval.ms".to_owned(),
        value: Some("5".to_owned()),
        ..Default::default()
    };
    let records: Vec<MetadataRecord> = vec![
        acl("a/b", 1).into(),
        acl("..", 2).into(),
        acl("fine", 3).into(),
        quota("").into(),
        quota(".").into(),
        metrics.into(),
    ];
    records
        .into_iter()
        .for_each(|record| wanted.replay(record).unwrap());
    let plan = plan_all(&ZooKeeper::default(), &wanted, &options());
    let written: Vec<&str> = plan.iter().flatten().map(|operation| operation.path()).collect();
    assert_eq!(plan.len(), 1);
    assert_eq!(written.last(), Some(&"/kafka-acl-changes/acl_changes_"));
}

#[test]
fn quota_is_written_to_every_spelling_of_its_entity() {
    let quota = |path: &str, rate: u8| {
        format!("/config/clients/{path} {{\"version\":1,\"config\":{{\"producer_byte_rate\":\"{rate}\"}}}}\n")
    };
    let plan = planned(&(quota("a%20b", 1) + &quota("a+b", 1)), &quota("a%20b", 2));
    for path in ["a%20b", "a+b"] {
        let write = plan
            .lines()
            .find(|line| line.starts_with(&format!("set /config/clients/{path} ")));
        assert!(
            write.is_some_and(|line| line.contains(r#""producer_byte_rate":"2""#)),
            "{plan}"
        );
    }
    assert_eq!(planned(&quota("a+b", 1), &quota("a%20b", 1)), "");
}

#[test]
fn ignored_quota_is_not_written_back() {
    let effective = r#"/config/users/CN%3Da {"version":1,"config":{"producer_byte_rate":"9"}}"#;
    let ignored = r#"/config/users/CN=a {"version":1,"config":{"producer_byte_rate":"1"}}"#;
    assert_eq!(planned(&format!("{effective}\n{ignored}"), effective), "");
}
