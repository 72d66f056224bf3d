use super::{image, observed, options, plan_all};
use crate::online::dual_write::{Brake, Deletions};
use crate::testing::{Side, Znodes, ZooKeeper};

/// Five topics, one of them to be deleted and one of nobody, two resources with ACLs, two users.
fn cluster() -> Znodes {
    let mut znodes = Znodes::default();
    for name in ["audit", "billing", "doomed", "orders"] {
        let topic = r#"{"version":1,"partitions":{"0":[1]}}"#;
        znodes.set(format!("/brokers/topics/{name}"), topic, 0);
    }
    znodes.set("/admin/delete_topics/doomed", "", 0);
    znodes.set("/brokers/topics/bare", r#"{"version":1,"partitions":{}}"#, 0);
    for name in ["audit", "orders"] {
        let acls = r#"{"version":1,"acls":[{"principal":"User:a","permissionType":"Allow","operation":"Read","host":"*"}]}"#;
        znodes.set(format!("/kafka-acl/Topic/{name}"), acls, 0);
        let quotas = r#"{"version":1,"config":{"producer_byte_rate":"5"}}"#;
        znodes.set(format!("/config/users/{name}"), quotas, 0);
    }
    znodes
}

const BRAKE: Brake = Brake {
    percent_max: 20,
    always: 0,
};

#[test]
fn f2_a_quorum_that_knows_nothing_deletes_nothing_without_consent() {
    let zookeeper = ZooKeeper::from(&cluster());
    let wiped = image(&Znodes::default(), Side::DualWrite);
    let plan = plan_all(&zookeeper, &wiped, &options());
    let error = BRAKE
        .check(&Deletions::of(&plan), &observed(&zookeeper))
        .unwrap_err();
    assert_eq!(
        error.to_string(),
        "would delete 3 of 3 topics (/brokers/topics/audit, /brokers/topics/billing, /brokers/topics/orders), \
         2 of 2 resources with ACLs (/kafka-acl/Topic/audit, /kafka-acl/Topic/orders), \
         2 of 2 entities with configs (/config/users/audit, /config/users/orders) from ZooKeeper; \
         is this the quorum that took the cluster over?"
    );
}

#[test]
fn what_was_to_be_deleted_anyway_and_a_few_more_pass_the_brake() {
    let mut kraft = cluster();
    let zookeeper = ZooKeeper::from(&kraft);
    let check = |kraft: &Znodes, brake: Brake| {
        let plan = plan_all(&zookeeper, &image(kraft, Side::DualWrite), &options());
        let deletions = Deletions::of(&plan);
        for name in ["bare", "doomed"] {
            assert!(deletions.topics.contains(&format!("/brokers/topics/{name}")));
        }
        brake.check(&deletions, &observed(&zookeeper)).is_ok()
    };
    assert!(check(&kraft, BRAKE));
    kraft.0.remove("/brokers/topics/audit");
    assert!(!check(&kraft, BRAKE));
    assert!(check(&kraft, Brake { always: 1, ..BRAKE }));
    assert!(check(
        &kraft,
        Brake {
            percent_max: 34,
            ..BRAKE
        }
    ));
}
