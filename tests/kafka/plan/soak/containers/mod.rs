//! Migrations on a real Docker engine and a real Kubernetes, which `tests/harness/containers/host` provides.

mod compose;
mod day_after;
mod host;
mod kubernetes;
mod traffic;

use std::collections::BTreeSet;
use std::time::Duration;

use kraft_bridge_harness::{pause, timed, wait_for};

use self::host::Host;
use self::traffic::{Acknowledged, SENDS, Traffic};
use super::assert_contains;

/// `apply` without `--yes`. Its gates expire early, so that a stuck migration fails the test.
const APPLY: &str = "apply plan --timeout 8m";
const REVERT: &str = "revert plan --apply --yes --timeout 8m";
const ROLLBACK: &str = "rollback plan --apply --timeout 8m";
const OVERWRITTEN: &str = "was overwritten";
const WAIT_IN_SYNC: &str = "status plan --wait in-sync --timeout 8m";
const PAUSED: &str = "paused at the last point of rollback";
const WORKING_IMAGE: &str = "kraft-bridge-test/apache:1";
const FAILING_IMAGE: &str = "kraft-bridge-test/failing:1";
const ENTRYPOINT_FAILED: &str = "The entrypoint has failed";

/// Asserts that each line of `before`, which names a volume or a claim, is also in `after`.
#[track_caller]
fn assert_none_deleted(before: &str, after: &str) {
    let [before, after] = [before, after]
        .map(|text| BTreeSet::from_iter(text.lines().map(|line| Vec::from_iter(line.split_whitespace()))));
    assert!(
        !before.is_empty() && before.is_subset(&after),
        "{before:?} became {after:?}"
    );
}

/// Waits until `output` returns `expected`. Containers take some time to start or to be removed.
fn wait_for_output(expected: &str, output: impl Fn() -> String) {
    wait_for(Duration::from_mins(1), || {
        let actual = output();
        if actual.trim() == expected {
            return Ok(());
        }
        pause(Duration::from_secs(2));
        Err(format!("found [{actual}] instead of [{expected}]"))
    })
    .unwrap();
}

fn assert_retention(host: &Host, broker: i32, hours: &str) {
    wait_for_output(hours, || {
        host.script(&format!("client config {broker} log.retention.hours"))
    });
}

/// Waits until `status` reports that these brokers run with their original definition during dual write.
fn wait_until_rejected(host: &Host, brokers: &str) {
    let expected = format!("serve no clients: {brokers}.");
    wait_for(Duration::from_mins(4), || {
        pause(Duration::from_secs(10));
        let (_, output) = host.try_kraft_bridge("status plan");
        output.contains(&expected).then_some(()).ok_or(output)
    })
    .unwrap();
}

/// Returns the Kafka version of the latest start in a container's log, or an empty string.
fn latest_version(log: &str) -> String {
    let rest = log.rsplit_once("Kafka version: ").map_or("", |(_, rest)| rest);
    rest.split(' ').take(1).collect()
}

/// Asserts that `plan` and `apply` reject an image that does not exist. `target` names the cluster.
fn assert_missing_image_is_rejected(host: &Host, target: &str) {
    // No registry listens on this port, so a developer's engine does not contact one either.
    let image = "localhost:1/missing:1";
    let plan = format!("plan {target} --method offline --image {image} --output missing");
    for command in [&plan, "apply missing --yes"] {
        let output = host.kraft_bridge(command, 1);
        assert_contains(&output, "error[image-unusable]");
        assert_contains(&output, image);
    }
}

/// Asserts that `plan` has the image's Kafka validate a broker's file, and that the plan passes once that is corrected.
fn assert_image_validates_files(host: &Host, target: &str) {
    let plan = format!("plan {target} --method offline --accept setting-changed --output validated");
    assert!(!host.kraft_bridge(&plan, 0).contains("[config-"));
    let files = "$(grep -l process.roles=broker validated/nodes/*/server.properties)";

    host.shell(&format!("sed -i '$a replica.fetch.wait.max.ms=99000' {files}"));
    // The trial of the hand-over would also fail, but it covers only the final file of one broker.
    let output = host.kraft_bridge("plan --refresh validated --accept hand-over-unavailable", 1);
    assert_contains(&output, "error[config-rejected]");
    assert_contains(&output, "replica.fetch.wait.max.ms");

    host.shell(&format!("sed -i '$d' {files}"));
    host.kraft_bridge("plan --refresh validated", 0);
}

/// Asserts that the hand-over fails with this `output`, and completes the migration without it.
/// Then selects the `next_image`.
fn abandon_hand_over(host: &Host, output: &[&str], next_image: &str) {
    let actual = host.kraft_bridge(&format!("{APPLY} --yes"), 1);
    for expected in output {
        assert_contains(&actual, expected);
    }
    let rest = host.kraft_bridge(&format!("{APPLY} --yes --accept hand-over-unavailable"), 0);
    assert!(!rest.contains("replica-copied"));
    host.kraft_bridge(&format!("plan --refresh plan --image {next_image}"), 0);
}

/// Asserts that `apply` fails with the log of a container that exits, long before its timeout.
fn assert_exit_fails_at_once(host: &Host, target: &str) {
    host.script("images exiting");
    host.kraft_bridge(
        &format!("plan {target} --method offline --image kraft-bridge-test/exiting:1 --output plan --accept hand-over-unavailable"),
        0,
    );
    let (output, elapsed) =
        timed(|| host.kraft_bridge("apply plan --yes --timeout 15m --hook-timeout 15m", 1));
    assert_contains(&output, "This image cannot start Kafka");
    assert!(
        elapsed < Duration::from_mins(15),
        "`apply` waited for its timeout"
    );
}

/// Rolls back from dual write with Apache Kafka's controllers, and then migrates with them, under traffic.
fn roll_back_and_migrate_with_apache(
    host: &Host,
    plan: &str,
    check_dual_write: impl FnOnce(),
) -> Acknowledged {
    let mut traffic = Traffic::start(host, "apache", SENDS);
    host.kraft_bridge(
        &format!("{plan} --controllers apache --image 3.9=kraft-bridge-test/cp-kafka:7.9.0"),
        0,
    );
    assert_contains(
        &host.kraft_bridge(&format!("{APPLY} --until Record"), 1),
        "paused at step",
    );
    host.kraft_bridge("status plan --wait parity --timeout 4m", 0);
    check_dual_write();
    host.kraft_bridge(ROLLBACK, 0);
    traffic.wait_for_progress();

    host.kraft_bridge(&format!("{APPLY} --yes"), 0);
    traffic.finish()
}
