use super::{image, look, observed, options, plan_all, text};
use crate::online::dual_write::PlanOptions;
use crate::testing::{Refusal, Side, Znodes, ZooKeeper};

#[test]
fn after_a_refusal_the_plan_heeds_what_was_seen() {
    let quota = r#"/config/clients/c1 {"version":1,"config":{"producer_byte_rate":"5"}}"#;
    let wanted = image(&Znodes::parse(quota), Side::DualWrite);
    let mut zookeeper = ZooKeeper::default();
    // Its quotas went once, and nobody has watched for changes yet (T-107).
    zookeeper.put("/config/clients/c1", br#"{"version":1,"config":{}}"#, 3);

    let plan = plan_all(&zookeeper, &wanted, &options());
    let refusal = zookeeper.multi(&[], &plan[0]).unwrap_err();
    assert_eq!(refusal, Refusal::NodeExists("/config/clients/c1".to_owned()));

    let seen = look(&zookeeper, &plan[0]);
    let again = plan_all(&zookeeper, &wanted, &PlanOptions { seen, ..options() });
    assert_eq!(
        text(&again),
        r#"set /config/clients/c1 {"config":{"producer_byte_rate":"5"},"version":1}
create /config/changes
notify /config/changes/config_change_ {"entity_path":"clients/c1","version":2}
"#
    );
    zookeeper.multi(&[], &again[0]).unwrap();
    assert_eq!(observed(&zookeeper).quotas.len(), 1);
}

#[test]
fn a_unit_whose_guard_has_moved_changes_nothing() {
    let mut zookeeper = ZooKeeper::default();
    zookeeper.put("/controller_epoch", b"41", 7);
    zookeeper.put("/config/clients", b"", 0);
    let before = zookeeper.clone();
    let wanted = r#"/config/clients/c1 {"version":1,"config":{"producer_byte_rate":"5"}}"#;
    let plan = plan_all(
        &zookeeper,
        &image(&Znodes::parse(wanted), Side::DualWrite),
        &options(),
    );
    let refusal = zookeeper
        .multi(&[("/controller_epoch", 6)], &plan[0])
        .unwrap_err();
    assert_eq!(refusal, Refusal::BadVersion("/controller_epoch".to_owned()));
    // Nobody can be told yet: what was done before the refusal is undone.
    let refusal = zookeeper
        .multi(&[("/controller_epoch", 7)], &plan[0])
        .unwrap_err();
    assert_eq!(
        refusal,
        Refusal::NoNode("/config/changes/config_change_".to_owned())
    );
    assert_eq!(zookeeper, before);
}
