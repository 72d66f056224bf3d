//! A migration as people make it, from the first controller to the last upgraded broker, while clients go on.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::{
    Brokers, DualWrite, KraftCluster, LegacyCluster, Migrator, Shutdown, Tool, Tools, fill, release, witness,
};

use crate::fencing::nobody_was_fenced_without_reason;
use crate::ours::{OURS, finalize, serve, the_shadow_is_equal};
use crate::support::{DUAL_WRITE, ensemble, fresh_dir, quorum, verify, verify_finds_equal};
use crate::traffic::Traffic;
use crate::watching::Watching;

/// Which cluster is migrated, and what becomes of it.
pub(crate) struct Case {
    /// The version that the brokers run.
    pub(crate) from: &'static str,
    /// The version that they are upgraded to first, if theirs is too old to be migrated while it runs.
    pub(crate) by_way_of: Option<&'static str>,
    /// The version that they are upgraded to in the end.
    pub(crate) to: Option<&'static str>,
    /// Whether ZooKeeper wants TLS and a login.
    pub(crate) is_secured: bool,
}

impl Case {
    /// A cluster of this version, which it keeps, with ZooKeeper open to everybody.
    pub(crate) fn of(from: &'static str) -> Case {
        Case {
            from,
            by_way_of: None,
            to: None,
            is_secured: false,
        }
    }

    /// One that is too old, and is upgraded on the way.
    pub(crate) fn upgraded(from: &'static str) -> Case {
        Case {
            by_way_of: Some("3.9.2"),
            ..Case::of(from)
        }
    }

    /// The same, whose brokers are upgraded to this version in the end.
    pub(crate) fn up_to(self, version: &'static str) -> Case {
        Case {
            to: Some(version),
            ..self
        }
    }
}

/// Controllers that log in to ZooKeeper as the brokers do.
const LOGGED_IN: Migrator = Migrator {
    program: Some((serve_logged_in, "serving")),
    ..OURS
};

fn serve_logged_in(config: &Path) -> Command {
    let mut command = serve(config);
    command
        .arg("--zookeeper-jaas")
        .arg(config.with_file_name("jaas.conf"));
    command
}

/// Each broker is restarted in migration mode, in KRaft mode, and perhaps by another version; and each controller once.
pub(crate) fn nothing_acknowledged_is_lost(case: &Case) {
    let (start, migrator): (fn(_, &_, _) -> _, _) = match case.is_secured {
        true => (LegacyCluster::start_secured, LOGGED_IN),
        false => (LegacyCluster::start, OURS),
    };
    let mut legacy = start(case.from, &fresh_dir("under-load"), Shutdown::Controlled).unwrap();
    fill(&legacy).unwrap();
    let brokers = legacy.brokers.clone();
    let traffic = Traffic::start(&brokers);
    if let Some(version) = case.by_way_of {
        legacy.upgrade(version, wait_for_replicas).unwrap();
    }

    let mut cluster = DualWrite::prepare(legacy, migrator).unwrap();
    the_shadow_is_equal(&mut cluster);
    for broker in &brokers.members {
        cluster.enlist_broker(broker).unwrap();
        wait_for_replicas(&brokers);
    }
    cluster.wait_for_dual_write().unwrap();
    verify_finds_equal(&cluster, DUAL_WRITE);
    let mut watching = Watching::start(&mut verify(&cluster, &ensemble(&cluster), &quorum(&cluster)));
    both_sides_are_equal(&mut watching);
    for broker in &brokers.members {
        cluster.move_broker(broker).unwrap();
        wait_for_replicas(&brokers);
        both_sides_are_equal(&mut watching);
    }
    drop(watching);
    finalize(&cluster);

    let mut cluster = cluster.without_zookeeper().unwrap();
    for controller in 0..cluster.controllers.len() {
        let at_once = Duration::ZERO;
        cluster
            .revive_controller(controller, at_once, serve, "serving")
            .unwrap();
    }
    if let Some(version) = case.to {
        upgrade(&mut cluster, version);
    }
    traffic.end_without_loss();
    // In migration mode, and perhaps before its upgrade.
    nobody_was_fenced_without_reason(cluster, 1 + usize::from(case.to.is_some()));
}

/// And no pass has found them different since this was asked last.
fn both_sides_are_equal(watching: &mut Watching) {
    let pass = watching.whole_pass_after(|pass, report| {
        assert_ne!(pass["verdict"], "different", "{pass:#}\n{report:#}");
    });
    assert_eq!(pass["verdict"], "equal", "{pass:#}\n{:#}", watching.report);
}

/// As a person does before the next broker is stopped: every replica is in sync, but for the topic that a throttle holds back.
pub(crate) fn wait_for_replicas(brokers: &Brokers) {
    witness(brokers, "admin", "await 3 120 isr moving-0 moving-1").unwrap();
}

/// Brokers first, one after the other; then the features that only the newer version has.
fn upgrade(cluster: &mut KraftCluster, version: &str) {
    version.clone_into(&mut cluster.version);
    for at in 0..cluster.brokers.members.len() {
        cluster.restart_broker(at).unwrap();
        wait_for_replicas(&cluster.brokers);
    }
    let connection = cluster.brokers.connection();
    let upgrade = format!("{connection} upgrade --release-version {}", release(version));
    let tools = Tools::of(version).unwrap();
    let printed = tools.call(Tool::Features, &upgrade).unwrap();
    assert!(printed.contains("metadata.version was upgraded"), "{printed}");
}
