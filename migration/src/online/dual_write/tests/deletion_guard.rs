use super::{image, observed, options, plan_all};
use crate::online::dual_write::{DeletionGuard, Deletions};
use crate::testing::{KraftOrigin, Znodes, ZooKeeper};

/// Five topics (one pending deletion, one without partitions), two resources with ACLs, two users.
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

const GUARD: DeletionGuard = DeletionGuard {
    percent_max: 20,
    always_allowed: 0,
};

#[test]
fn wiped_quorum_is_blocked_by_deletion_guard() {
    let zookeeper = ZooKeeper::from(&cluster());
    let wiped = image(&Znodes::default(), KraftOrigin::DualWrite);
    let plan = plan_all(&zookeeper, &wiped, &options());
    let error = GUARD
        .check(&Deletions::from_plan(&plan), &observed(&zookeeper))
        .unwrap_err();
    assert_eq!(
        error.to_string(),
        "would delete 3 of 3 topics (/brokers/topics/audit, /brokers/topics/billing, \
         /brokers/topics/orders), 2 of 2 resources with ACLs (/kafka-acl/Topic/audit, \
         /kafka-acl/Topic/orders), 2 of 2 entities with configs (/config/users/audit, /config/users/orders) \
         from ZooKeeper; check that this is the quorum that migrated the cluster."
    );
}

#[test]
fn pending_deletions_and_a_few_more_are_allowed() {
    let mut kraft = cluster();
    let zookeeper = ZooKeeper::from(&kraft);
    let check = |kraft: &Znodes, guard: DeletionGuard| {
        let plan = plan_all(&zookeeper, &image(kraft, KraftOrigin::DualWrite), &options());
        let deletions = Deletions::from_plan(&plan);
        for name in ["bare", "doomed"] {
            assert!(deletions.topics.contains(&format!("/brokers/topics/{name}")));
        }
        guard.check(&deletions, &observed(&zookeeper)).is_ok()
    };
    assert!(check(&kraft, GUARD));
    kraft.0.remove("/brokers/topics/audit");
    assert!(!check(&kraft, GUARD));
    assert!(check(
        &kraft,
        DeletionGuard {
            always_allowed: 1,
            ..GUARD
        }
    ));
    assert!(check(
        &kraft,
        DeletionGuard {
            percent_max: 34,
            ..GUARD
        }
    ));
}
