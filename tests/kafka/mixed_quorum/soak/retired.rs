//! Replaces a kraft-bridge controller with an Apache Kafka controller of another id, upgrades the cluster
//! from 3.9, and removes the stale registrations with the commands that `status` prints.

use std::time::Duration;

use kraft_bridge_harness::{Tool, Voters, wait_for};
use serde_json::Value;

use crate::mixed_quorum::fault_scan::assert_no_faults;
use crate::mixed_quorum::faults::{add_controller, directory_id, remove_controller};
use crate::mixed_quorum::member::Implementation;
use crate::mixed_quorum::quorum::{Case, NEWEST, Quorum, Release, V3_9};

const BRIDGE: i32 = 1;
const REPLACEMENT: i32 = 4;
/// A controller of Kafka 3.9, whose registration does not allow the metadata version that could remove it.
const OLD: i32 = 5;

pub(crate) fn status_commands_unregister_retired_controllers() {
    let release = Release {
        name: V3_9.name,
        ..NEWEST
    };
    let mut quorum = Quorum::start(Case::new(release, Voters::Dynamic, 1));
    quorum.add_observer(OLD, Implementation::Kafka(V3_9.version));
    run_until_registered(
        &mut quorum,
        OLD,
        "RegistrationResponseHandler: controller acknowledged",
    );
    replace_bridge(&mut quorum);
    let retired = wait_for_retired(&quorum, &[BRIDGE, OLD]);

    let upgrade = &retired[0]["upgradeCommand"];
    let error = format!("{:#}", run(&quorum, upgrade).unwrap_err());
    assert!(error.contains("Controller 5 only supports"), "{error}");
    quorum.member_mut(OLD).kind = quorum.member(BRIDGE).kind;
    std::fs::remove_dir_all(&quorum.member(OLD).dir).unwrap();
    quorum.format_member(quorum.member(OLD), None);
    run_until_registered(&mut quorum, OLD, "Registered with the active controller");
    run(&quorum, upgrade).unwrap();
    quorum.run_tool(
        Tool::Features,
        &format!("upgrade --release-version {}", NEWEST.name),
    );

    for controller in wait_for_retired(&quorum, &[BRIDGE, OLD]) {
        assert_eq!(controller["upgradeCommand"], Value::Null);
        run(&quorum, &controller["unregisterCommand"]).unwrap();
    }
    wait_for_retired(&quorum, &[]);

    assert_running_controller_registers_again(&mut quorum, &retired[0]["unregisterCommand"]);
    quorum.stop_all();
    assert_no_faults(&quorum);
}

fn run_until_registered(quorum: &mut Quorum, id: i32, message: &str) {
    quorum.start_member(id);
    quorum.member_mut(id).wait_until_logged(message);
    quorum.member_mut(id).stop();
}

fn replace_bridge(quorum: &mut Quorum) {
    quorum.add_observer(REPLACEMENT, Implementation::Kafka(NEWEST.version));
    quorum.start_member(REPLACEMENT);
    add_controller(quorum, REPLACEMENT);
    quorum.wait_until_caught_up(&[BRIDGE, 2, 3, REPLACEMENT]);
    remove_controller(quorum, BRIDGE, &directory_id(quorum, BRIDGE));
    quorum.member_mut(BRIDGE).stop();
}

fn assert_running_controller_registers_again(quorum: &mut Quorum, unregister: &Value) {
    quorum.start_member(BRIDGE);
    quorum
        .member_mut(BRIDGE)
        .wait_until_logged("Registered with the active controller");
    run(quorum, unregister).unwrap();
    // Only a registered controller can be unregistered.
    let again = || {
        run(quorum, unregister)
            .map(drop)
            .map_err(|error| format!("{error:#}"))
    };
    wait_for(Duration::from_mins(1), again).unwrap();
}

/// Waits until `status` reports exactly these controllers, and returns their entries.
fn wait_for_retired(quorum: &Quorum, ids: &[i32]) -> Vec<Value> {
    let status = quorum.wait_for(&format!("retired controllers {ids:?}"), |status| {
        status
            .retired
            .iter()
            .map(|controller| &controller["nodeId"])
            .eq(ids)
    });
    status.retired
}

/// Runs a command that `status` printed.
fn run(quorum: &Quorum, command: &Value) -> anyhow::Result<String> {
    // No shell removes the quotes.
    let command = command.as_str().unwrap().replace('\'', "");
    match command.split_once(' ').unwrap() {
        ("kafka-features.sh", arguments) => quorum.tools.call(Tool::Features, arguments),
        ("kafka-cluster.sh", arguments) => quorum.tools.call(Tool::Cluster, arguments),
        other => panic!("unexpected command {other:?}"),
    }
}
