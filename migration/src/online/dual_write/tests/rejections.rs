use super::{image, observed, options, plan_all, read_back, text};
use crate::online::dual_write::PlanOptions;
use crate::testing::{KraftOrigin, MultiError, Znodes, ZooKeeper};
use crate::zk::ZnodeConflict;

#[test]
fn plan_after_rejection_uses_read_back_znodes() {
    let quota = r#"/config/clients/c1 {"version":1,"config":{"producer_byte_rate":"5"}}"#;
    let wanted = image(&Znodes::parse(quota), KraftOrigin::DualWrite);
    let mut zookeeper = ZooKeeper::default();
    // The client's quotas were removed earlier, and `/config/changes` does not exist yet.
    zookeeper.put("/config/clients/c1", br#"{"version":1,"config":{}}"#, 3);

    let plan = plan_all(&zookeeper, &wanted, &options());
    let error = zookeeper.multi(&[], &plan[0]).unwrap_err();
    assert_eq!(
        error,
        MultiError::Conflict("/config/clients/c1".to_owned(), ZnodeConflict::NodeExists)
    );

    let seen = read_back(&zookeeper, &plan[0]);
    let replanned = plan_all(&zookeeper, &wanted, &PlanOptions { seen, ..options() });
    assert_eq!(
        text(&replanned),
        r#"set /config/clients/c1 {"config":{"producer_byte_rate":"5"},"version":1}
create /config/changes
notify /config/changes/config_change_ {"entity_path":"clients/c1","version":2}
"#
    );
    zookeeper.multi(&[], &replanned[0]).unwrap();
    assert_eq!(observed(&zookeeper).quotas.len(), 1);
}

#[test]
fn failed_transaction_changes_nothing() {
    let mut zookeeper = ZooKeeper::default();
    zookeeper.put("/controller_epoch", b"41", 7);
    zookeeper.put("/config/clients", b"", 0);
    let before = zookeeper.clone();
    let wanted = r#"/config/clients/c1 {"version":1,"config":{"producer_byte_rate":"5"}}"#;
    let plan = plan_all(
        &zookeeper,
        &image(&Znodes::parse(wanted), KraftOrigin::DualWrite),
        &options(),
    );
    let error = zookeeper
        .multi(&[("/controller_epoch", 6)], &plan[0])
        .unwrap_err();
    assert_eq!(
        error,
        MultiError::Conflict("/controller_epoch".to_owned(), ZnodeConflict::BadVersion)
    );
    // The notification's parent is missing, so the earlier operations are rolled back.
    let error = zookeeper
        .multi(&[("/controller_epoch", 7)], &plan[0])
        .unwrap_err();
    assert_eq!(
        error,
        MultiError::Conflict("/config/changes/config_change_".to_owned(), ZnodeConflict::NoNode)
    );
    assert_eq!(zookeeper, before);
}
