//! A complete online migration under client load, from the first controller to the last broker upgrade.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{DualWrite, LegacyCluster, Migrator, Shutdown, fill};

use super::traffic::Traffic;
use crate::fencing::assert_no_spurious_fencing;
use crate::online::bridge::{BRIDGE, assert_shadow_is_equal, finalize};
use crate::online::soak::rolling::{upgrade, wait_for_replicas};
use crate::verify::support::{DUAL_WRITE, assert_verify_equal, ensemble, quorum, verify_with_settle};
use crate::verify::watching::VerifyWatch;
use crate::{serve, test_dir};

/// Versions and security settings of a migration.
pub(crate) struct Case {
    /// Initial version of the brokers.
    pub(crate) from: &'static str,
    /// Version to upgrade to first, if `from` is too old for an online migration.
    pub(crate) via: Option<&'static str>,
    /// Version to upgrade to after the migration, if any.
    pub(crate) to: Option<&'static str>,
    /// Whether ZooKeeper requires TLS and SASL.
    pub(crate) is_secured: bool,
}

impl Case {
    /// Creates a case without upgrades and with an unsecured ZooKeeper.
    pub(crate) fn new(from: &'static str) -> Case {
        Case {
            from,
            via: None,
            to: None,
            is_secured: false,
        }
    }

    /// Creates a case whose brokers are upgraded before the migration.
    pub(crate) fn upgraded(from: &'static str) -> Case {
        Case {
            via: Some(KAFKA_3_9),
            ..Case::new(from)
        }
    }

    /// Adds an upgrade to `version` after the migration.
    pub(crate) fn up_to(self, version: &'static str) -> Case {
        Case {
            to: Some(version),
            ..self
        }
    }
}

/// Controllers that authenticate to ZooKeeper with the brokers' JAAS file.
const AUTHENTICATED: Migrator = Migrator {
    program: Some(serve_with_jaas),
    ..BRIDGE
};

fn serve_with_jaas(config: &Path) -> Command {
    let mut command = serve(config);
    command
        .arg("--zookeeper-jaas")
        .arg(config.with_file_name("jaas.conf"));
    command
}

/// Restarts each broker in migration mode, in KRaft mode and optionally upgraded, and each controller once.
pub(crate) fn migrate_under_load(case: &Case) {
    let (start, migrator): (fn(_, &_, _) -> _, _) = if case.is_secured {
        (LegacyCluster::start_secured, AUTHENTICATED)
    } else {
        (LegacyCluster::start, BRIDGE)
    };
    let mut legacy = start(case.from, &test_dir(), Shutdown::Controlled).unwrap();
    fill(&legacy).unwrap();
    let brokers = legacy.brokers.clone();
    let traffic = Traffic::start(&brokers);
    if let Some(version) = case.via {
        legacy.upgrade(version, wait_for_replicas).unwrap();
    }

    let mut cluster = DualWrite::prepare(legacy, migrator).unwrap();
    assert_shadow_is_equal(&mut cluster);
    for broker in &brokers.members {
        cluster.enable_migration(broker).unwrap();
        wait_for_replicas(&brokers);
    }
    cluster.wait_for_dual_write().unwrap();
    assert_verify_equal(&cluster, DUAL_WRITE);
    let mut watch = VerifyWatch::start(&mut verify_with_settle(
        "10s",
        &cluster,
        &ensemble(&cluster),
        &quorum(&cluster),
    ));
    assert_equal(&mut watch);
    for broker in &brokers.members {
        cluster.move_broker(broker).unwrap();
        wait_for_replicas(&brokers);
        assert_equal(&mut watch);
    }
    drop(watch);
    finalize(&cluster);

    let mut cluster = cluster.without_zookeeper().unwrap();
    for controller in 0..cluster.controllers.len() {
        let downtime = Duration::ZERO;
        cluster
            .kill_and_restart_controller(controller, downtime, serve)
            .unwrap();
    }
    if let Some(version) = case.to {
        upgrade(&mut cluster, version);
    }
    traffic.stop_and_verify();
    // One stop in migration mode, and one for the optional upgrade.
    assert_no_spurious_fencing(cluster, 1 + usize::from(case.to.is_some()));
}

/// Asserts that the next full pass is equal, and that no pass since the last call was different.
fn assert_equal(watch: &mut VerifyWatch) {
    let pass = watch.next_full_pass_with(|pass, report| {
        assert_ne!(pass["verdict"], "different", "{pass:#}\n{report:#}");
    });
    assert_eq!(pass["verdict"], "equal", "{pass:#}\n{:#}", watch.report);
}
