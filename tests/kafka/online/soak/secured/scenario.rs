//! The steps of docs/guides/manual-migration.md and docs/guides/after-migration.md, while a client produces and consumes.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::brokers::TOKEN_KEY;
use kraft_bridge_harness::legacy::ENCODER_SECRET;
use kraft_bridge_harness::oauth::CLIENT_SECRET;
use kraft_bridge_harness::versions::KAFKA_NEWEST;
use kraft_bridge_harness::{
    Broker, Brokers, DualWrite, KraftCluster, LegacyCluster, Load, Migrator, Tool, Zookeeper, pause, wait_for,
};
use kraft_bridge_metadata::release::Release;
use serde_json::{Value, json};

use super::changes::{self, SCRAM_PASSWORD};
use super::setup::{CONTROLLER_JAAS, CREDENTIAL_LIFETIME, Issuer, KEY_PASSWORD, STORE_PASSWORD};
use crate::online::bridge::{BRIDGE, assert_shadow_is_equal, finalize, rehearse, run_json, run_with_zk};
use crate::online::soak::rolling::{try_wait_for_replicas, upgrade, wait_for_replicas};
use crate::verify::support::{DUAL_WRITE, equal_report, zookeeper_jaas};

/// Timeout for background progress.
pub(super) const TIMEOUT: Duration = Duration::from_mins(2);
/// Names of the metadata that the brokers create in ZooKeeper mode, and that dual write creates.
const BY_BROKERS: &str = "by-brokers";
const BY_BRIDGE: &str = "by-bridge";

/// Migrates a cluster whose brokers have not started yet, rolls it back, migrates it again and upgrades it.
pub(super) fn run<I: Issuer>(issuer: &I, mut legacy: LegacyCluster) {
    legacy.start_brokers().unwrap();
    let brokers = legacy.brokers.clone();
    changes::create(&brokers, BY_BROKERS);
    changes::assert_znode_acls(&legacy, BY_BROKERS, I::ZNODE_ACLS);
    let load = Load::start_as("alice", &brokers, BY_BROKERS).unwrap();

    let mut cluster = start_dual_write(legacy);
    outlive_credentials(issuer, &mut cluster);
    changes::create(&brokers, BY_BRIDGE);
    changes::assert_znode_acls(&cluster.legacy, BY_BRIDGE, I::ZNODE_ACLS);
    equal_report(&cluster, DUAL_WRITE);
    let legacy = roll_back(cluster);
    changes::modify(&brokers, BY_BRIDGE);

    let mut cluster = start_dual_write(legacy);
    for broker in &brokers.members {
        move_broker(&mut cluster, broker);
    }
    changes::modify(&brokers, BY_BROKERS);
    equal_report(&cluster, DUAL_WRITE);
    finalize(&cluster);

    let mut cluster = cluster.without_zookeeper().unwrap();
    stop_controller(&mut cluster);
    start_controller(&mut cluster);
    upgrade(&mut cluster, KAFKA_NEWEST);
    assert_newest_metadata_version(&brokers);
    changes::assert_modified(&brokers, BY_BROKERS);
    changes::assert_modified(&brokers, BY_BRIDGE);
    changes::assert_alice_is_denied(&brokers);
    let produced = load.finish().unwrap();
    println!("{} records acknowledged", produced.acknowledged.len());
    produced.assert_no_loss();
    assert!(produced.acknowledged.len() > 1000);
    stop_controller(&mut cluster);
}

/// Performs steps 1 to 8 with a new controller.
fn start_dual_write(legacy: LegacyCluster) -> DualWrite {
    let brokers = legacy.brokers.clone();
    let mut cluster = DualWrite::configure(legacy, Migrator { count: 1, ..BRIDGE }).unwrap();
    let config = &cluster.kraft.controllers[0].config_file;
    assert_succeeds(&mut controller_command(&brokers, "format", config));
    start_controller(&mut cluster.kraft);
    assert_shadow_is_equal(&mut cluster);
    wait_for_success(|| run_with_zk(&cluster, "preflight", &["--target"]));
    for broker in &brokers.members {
        cluster.enable_migration(broker).unwrap();
        wait_for_replicas(&brokers);
    }
    cluster.wait_for_dual_write().unwrap();
    let (_, status) = run_json(&cluster, "status", &[]);
    assert_eq!(status["migration"]["state"], "Migration", "{status:#}");
    equal_report(&cluster, DUAL_WRITE);
    cluster
}

/// Waits until all of the controller's credentials have expired, then makes it reconnect to ZooKeeper and to
/// a broker. That broker rejoins the ISRs only if it receives the controller's requests.
fn outlive_credentials(issuer: &impl Issuer, cluster: &mut DualWrite) {
    let before = issuer.renewals(&controller_log(&cluster.kraft));
    let broker = cluster.legacy.brokers.members[0].clone();
    move_broker(cluster, &broker);
    pause(CREDENTIAL_LIFETIME);
    Zookeeper::kill_and_restart(&mut [&mut cluster.legacy.zookeeper], Duration::ZERO).unwrap();
    cluster.move_broker_back(&broker).unwrap();
    wait_for_replicas(&cluster.legacy.brokers);
    let renewed = wait_for(TIMEOUT, || {
        let after = issuer.renewals(&controller_log(&cluster.kraft));
        let is_renewed = after.iter().all(|(event, count)| *count > before[event]);
        is_renewed
            .then_some(())
            .ok_or(format!("from {before:?} to {after:?}"))
    });
    renewed.unwrap();
}

/// Performs steps 9 and 10 for one broker.
fn move_broker(cluster: &mut DualWrite, broker: &Broker) {
    let mut check = command(
        &cluster.legacy.brokers,
        "prepare-broker",
        &cluster.kraft.config_file(broker),
    );
    check.args(["--online", "--from"]).arg(cluster.old_config(broker));
    assert_succeeds(check.args(zookeeper_jaas(cluster)));
    cluster.move_broker(broker).unwrap();
    wait_for_replicas(&cluster.legacy.brokers);
}

/// Rolls back a cluster whose brokers are in migration mode, and discards the controller's log.
fn roll_back(mut cluster: DualWrite) -> LegacyCluster {
    wait_for_success(|| rehearse(&cluster));
    wait_for_success(|| run_json(&cluster, "rollback", &[]));
    let (code, output) = run_json(&cluster, "rollback", &["--apply"]);
    assert_eq!((code, &output["state"]), (0, &json!("RolledBack")), "{output:#}");

    let brokers = cluster.legacy.restart_order().unwrap();
    for broker in &brokers {
        cluster.disable_migration(broker).unwrap();
        if let Err(error) = try_wait_for_replicas(&cluster.legacy.brokers) {
            let stalled = brokers
                .iter()
                .find(|it| has_stalled(&cluster.legacy.output(it).unwrap()));
            let stalled = stalled.unwrap_or_else(|| panic!("{error:#}"));
            cluster.disable_migration(stalled).unwrap();
            wait_for_replicas(&cluster.legacy.brokers);
        }
    }
    stop_controller(&mut cluster.kraft);
    std::fs::remove_dir_all(cluster.controller_dir()).unwrap();
    cluster.legacy
}

/// Returns true if a broker's AlterPartition thread has died since its latest start. Without a plan, the operator
/// restarts such a broker (`findings/selectors-share-sensors.sh`).
fn has_stalled(log: &str) -> bool {
    let thread = "alter-partition-channel-manager]: ";
    log.rsplit_once(&format!("{thread}Starting"))
        .is_some_and(|(_, rest)| rest.contains(&format!("{thread}Error due to")))
}

fn assert_newest_metadata_version(brokers: &Brokers) {
    let describe = format!("{} describe", brokers.connection());
    let tools = brokers.tools_of(KAFKA_NEWEST).unwrap();
    let expected = format!("FinalizedVersionLevel: {}", Release::NEWEST.metadata_version());
    let is_upgraded = wait_for(TIMEOUT, || {
        let features = tools.call(Tool::Features, &describe).unwrap();
        features.contains(&expected).then_some(()).ok_or(features)
    });
    is_upgraded.unwrap();
}

fn start_controller(cluster: &mut KraftCluster) {
    let brokers = cluster.brokers.clone();
    let serve = |config: &Path| controller_command(&brokers, "serve", config);
    cluster.start_controllers_with(serve).unwrap();
}

/// Stops the controller, and checks its log before the next start replaces it.
fn stop_controller(cluster: &mut KraftCluster) {
    cluster.stop_controllers().unwrap();
    assert_no_secret(&controller_log(cluster));
}

fn controller_log(cluster: &KraftCluster) -> String {
    std::fs::read_to_string(cluster.controllers[0].config_file.with_extension("out")).unwrap()
}

/// Builds `format` or `serve` with the controller's credentials.
fn controller_command(brokers: &Brokers, name: &str, config: &Path) -> Command {
    let mut command = command(brokers, name, config);
    if brokers.zk_sasl {
        command
            .arg("--zookeeper-jaas")
            .arg(brokers.dir.join(CONTROLLER_JAAS));
    }
    command
}

/// Builds a command that reads a node's configuration file and logs every detail.
fn command(brokers: &Brokers, name: &str, config: &Path) -> Command {
    let mut command = Command::new(crate::PROGRAM);
    command
        .args([name, "--config"])
        .arg(config)
        .env("RUST_LOG", "debug");
    command.env("KAFKA_OPTS", brokers.security.jvm_arguments.join(" "));
    command
}

fn assert_succeeds(command: &mut Command) {
    let output = command.output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.success(), "{command:?}: {text}");
    assert_no_secret(&text);
}

/// Repeats a command until it exits with 0.
fn wait_for_success(run: impl Fn() -> (i32, Value)) {
    let succeeded = wait_for(TIMEOUT, || {
        let (code, output) = run();
        (code == 0).then_some(()).ok_or_else(|| format!("{output:#}"))
    });
    succeeded.unwrap();
}

fn assert_no_secret(log: &str) {
    // The encoded header of the identity provider's tokens starts with this text.
    let token = "eyJ0eXAi";
    let secrets = [
        STORE_PASSWORD,
        KEY_PASSWORD,
        SCRAM_PASSWORD,
        CLIENT_SECRET,
        ENCODER_SECRET,
        TOKEN_KEY,
        token,
    ];
    let leak = log
        .lines()
        .find(|line| secrets.iter().any(|secret| line.contains(secret)));
    assert_eq!(leak, None);
}
