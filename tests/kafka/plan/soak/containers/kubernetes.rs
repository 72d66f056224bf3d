//! `plan --statefulset`. kraft-bridge has only the role in `packaging/kubernetes/role.yaml`.

use std::time::Duration;

use kraft_bridge_harness::now;
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use serde_json::json;

use super::traffic::{SENDS, Traffic, assert_served};
use super::{
    APPLY, ENTRYPOINT_FAILED, FAILING_IMAGE, Host, OVERWRITTEN, PAUSED, REVERT, ROLLBACK, WAIT_IN_SYNC,
    WORKING_IMAGE, abandon_hand_over, assert_contains, assert_exit_fails_at_once,
    assert_image_validates_files, assert_missing_image_is_rejected, assert_none_deleted, assert_retention,
    latest_version, roll_back_and_migrate_with_apache, wait_for_output, wait_until_rejected,
};

const CLAIMS: &str =
    "kubectl get pvc --no-headers -o custom-columns=:metadata.name,:metadata.uid,:metadata.deletionTimestamp";
/// Selects the pods of the brokers and the controllers.
const NODES: &str = "-l statefulset.kubernetes.io/pod-name,app!=zookeeper";
const MANIFESTS: &str = "plan/manifests/kafka.yaml";

#[test]
#[ignore = "soak test"]
fn sasl_set_migrates_online_while_pods_are_deleted() {
    let host = Host::start("kubernetes-online", "bitnami-chart");
    // kubectl prunes only the objects that it has applied.
    host.run("kubectl apply -f chart/templates");
    let claims = host.run(CLAIMS);
    let traffic = Traffic::start(&host, "migration", &["send", "change"]);
    host.kraft_bridge("plan --statefulset kafka --method online --output plan", 0);
    host.rehearse_online();

    let seed =
        std::env::var("DELETION_SEED").map_or_else(|_| fastrand::u64(..), |seed| seed.parse().unwrap());
    println!("DELETION_SEED={seed}");
    let mut rng = fastrand::Rng::with_seed(seed);
    run_with_deletions(&host, &mut rng, APPLY, |_, output| output.contains(PAUSED));
    host.kraft_bridge("status plan --wait dual-write --timeout 4m", 0);
    let mut stale = host.spawn("stale", "run kubectl apply -f chart/templates/kafka.yaml");
    assert!(!stale.wait_for_exit(Duration::from_mins(2)).unwrap().success());
    assert_contains(&stale.output().unwrap(), "The StatefulSet \"kafka\" is invalid");
    host.run("rm -r plan");
    host.kraft_bridge("plan --statefulset kafka --method online --output plan", 0);
    host.kraft_bridge("plan --refresh plan", 0);
    host.kraft_bridge("verify plan", 0);
    let output = run_with_deletions(&host, &mut rng, &format!("{APPLY} --yes"), |status, _| {
        status == Some(0)
    });
    let migration = traffic.finish();

    leave_helm(&host, &output);
    assert_owner_can_operate(&host);
    assert_served(&host, &[migration]);
    assert_version(&host, 7, KAFKA_NEWEST);
    assert_none_deleted(&claims, &host.run(CLAIMS));
    assert_no_temporary_pod(&host);
}

#[test]
#[ignore = "soak test"]
fn rollback_of_a_second_plan_restores_the_template() {
    let host = Host::start("kubernetes-second-plan", "cp-chart");
    for _ in 0..2 {
        host.run("rm -rf plan");
        host.kraft_bridge("plan --statefulset cp-kafka --method offline --output plan", 0);
        assert_contains(&host.kraft_bridge(APPLY, 1), PAUSED);
        host.kraft_bridge(ROLLBACK, 0);
        host.run("kubectl diff -f kafka.yaml");
    }
}

#[test]
#[ignore = "soak test"]
fn ordered_set_migrates_offline_and_reverts() {
    let host = Host::start("kubernetes-offline", "cp-chart");
    let claims = host.run(CLAIMS);
    let mut traffic = Traffic::start(&host, "migration", SENDS);
    host.script("images failing");
    host.kraft_bridge(
        &format!("plan --statefulset cp-kafka --method offline --image {FAILING_IMAGE} --output plan"),
        0,
    );
    host.kraft_bridge("rehearse plan", 0);

    let output = host.kraft_bridge(APPLY, 1);
    assert_contains(&output, PAUSED);
    assert_contains(&output, "warning[scale-needs-settings]");
    // If its replacement started a broker, the checks of the next run would fail.
    host.run("kubectl delete pod cp-kafka-0");
    // The controllers and broker 0 are handed over before broker 1 fails.
    abandon_hand_over(
        &host,
        &["- scale-needs-settings:", ENTRYPOINT_FAILED],
        WORKING_IMAGE,
    );
    host.kraft_bridge(&format!("{APPLY} --yes --limit 1"), 1);
    host.run("kubectl delete pod cp-kafka-1");
    host.kraft_bridge(&format!("{APPLY} --yes"), 0);
    host.kraft_bridge("verify plan", 0);
    traffic.wait_for_progress();
    assert_no_roll(&host, "kubectl apply -f plan/manifests");
    assert!(!host.read_public(MANIFESTS).contains(FAILING_IMAGE));

    recreate_from_manifests(&host, "cp-kafka");
    traffic.wait_for_progress();
    assert_version(&host, 5, KAFKA_NEWEST);
    let claims = claims + &host.run(CLAIMS);

    host.kraft_bridge(REVERT, 0);
    traffic.finish();
    assert_no_roll(&host, "kubectl apply -f kafka.yaml");
    let pods = host.script(&format!("run kubectl get pods {NODES} -o json"));
    assert_eq!(
        pods.matches(r#"isFinished\":false"#).count(),
        2,
        "a pod was replaced"
    );
    assert_version(&host, 2, KAFKA_3_9);
    assert_none_deleted(&claims, &host.run(CLAIMS));
    assert_no_temporary_pod(&host);
}

#[test]
#[ignore = "soak test"]
fn unusable_sets_and_images_fail_early() {
    let host = Host::start("kubernetes-guards", "cp-chart");
    let states = "kubectl get pods -l app=cp-kafka -o jsonpath={..containerStatuses[*].state}";
    let before = host.run(states);
    host.run("kubectl apply -f empty-dir.yaml");
    host.run("kubectl rollout status statefulset/scratch");
    let plan = "plan --statefulset scratch --method offline --output";
    assert_contains(
        &host.kraft_bridge(&format!("{plan} scratch"), 1),
        "error[data-not-on-volume]",
    );

    // The garbage collector keeps an object whose owner is of an unknown kind.
    let owner = json!({"apiVersion": "example.com/v1", "kind": "Kafka", "name": "scratch", "uid": "1", "controller": true});
    let patch = json!({"metadata": {"ownerReferences": [owner]}});
    host.run(&format!("kubectl patch statefulset scratch --patch {patch}"));
    assert_contains(
        &host.kraft_bridge(&format!("{plan} owned"), 1),
        "error[statefulset-owned]",
    );
    host.run("kubectl delete -f empty-dir.yaml");

    assert_missing_image_is_rejected(&host, "--statefulset cp-kafka");
    assert_image_validates_files(&host, "--statefulset cp-kafka");
    assert!(
        !host
            .run("kubectl get statefulsets,pods,pvc")
            .contains("controller"),
        "`plan` left a controller"
    );
    assert_eq!(host.run(states), before, "a broker was stopped");

    assert_exit_fails_at_once(&host, "--statefulset cp-kafka");
    assert_no_temporary_pod(&host);
}

#[test]
#[ignore = "soak test"]
fn dual_write_is_rolled_back_after_the_set_was_recreated() {
    let host = Host::start("kubernetes-dual-write", "cp-chart");
    host.kraft_bridge("plan --statefulset cp-kafka --method online --output plan", 0);
    host.kraft_bridge(&format!("{APPLY} --limit 2"), 1);

    // The rolling update begins at once, so the run may also find a replaced pod.
    host.run("kubectl delete statefulset cp-kafka --cascade=orphan");
    host.run("kubectl apply -f kafka.yaml");
    let output = host.kraft_bridge(APPLY, 1);
    assert_contains(&output, OVERWRITTEN);
    assert_contains(&output, PAUSED);
    let sends = Traffic::start(&host, "dual-write", SENDS).finish();

    host.run("kubectl delete statefulset cp-kafka --cascade=foreground");
    host.run("kubectl apply -f kafka.yaml");
    wait_until_rejected(&host, "0, 1");
    host.kraft_bridge(ROLLBACK, 0);

    assert_served(&host, &[sends]);
    assert_version(&host, 2, KAFKA_3_9);
}

#[test]
#[ignore = "soak test"]
fn apache_controllers_roll_back_and_migrate_a_set() {
    let host = Host::start("kubernetes-apache", "cp-chart");
    let sends = roll_back_and_migrate_with_apache(
        &host,
        "plan --statefulset cp-kafka --method online --output plan",
        || assert_version(&host, 5, KAFKA_3_9),
    );
    assert_served(&host, &[sends]);
    assert_version(&host, 5, KAFKA_NEWEST);
    assert_no_temporary_pod(&host);
}

/// Runs a command until `is_done`, and deletes up to three random pods meanwhile. A check may fail while a node is
/// missing, so the command is resumed after a run with a deletion.
fn run_with_deletions(
    host: &Host,
    rng: &mut fastrand::Rng,
    arguments: &str,
    is_done: fn(Option<i32>, &str) -> bool,
) -> String {
    // Counting steps spreads the deletions over the run at any speed of the machine.
    let (mut steps_left, mut next) = (rng.usize(1..=4), now());
    let mut deleted = 0;
    let output = loop {
        let (before, mut seen) = (deleted, 0);
        let (status, output) = host.kraft_bridge_during(arguments, |output| {
            let steps = output.lines().filter(|line| line.starts_with('[')).count();
            if steps_left > 0 && steps > seen {
                steps_left -= 1;
                next = now() + Duration::from_secs(rng.u64(0..20));
            }
            seen = steps;
            if deleted < 3 && steps_left == 0 && now() > next {
                let pod = rng.choice(pods(host)).unwrap();
                host.run(&format!("kubectl delete --ignore-not-found {pod}"));
                deleted += 1;
                steps_left = rng.usize(2..=4);
            }
        });
        if is_done(status, &output) {
            break output;
        }
        assert!(
            deleted > before,
            "kraft-bridge {arguments} failed without a deletion"
        );
        // The wait times out if the failed run has left a broker stopped, which the next run starts.
        host.try_kraft_bridge("status plan --wait in-sync --timeout 2m");
    };
    assert!(deleted > 0, "kraft-bridge {arguments} ended before a deletion");
    host.kraft_bridge(WAIT_IN_SYNC, 0);
    output
}

/// Follows the `output` of `apply`, deletes the plan, and applies the manifests with pruning.
fn leave_helm(host: &Host, output: &str) {
    host.read_public(MANIFESTS);
    host.run(output.split('`').find(|it| it.contains("owner=helm")).unwrap());
    assert_eq!(host.run("helm list --short").trim(), "");
    assert_no_roll(
        host,
        "mv plan/manifests . && rm -r plan
        kinds='core/v1/ConfigMap core/v1/Secret core/v1/Service core/v1/ServiceAccount apps/v1/StatefulSet'
        kinds=$(printf -- '--prune-allowlist %s ' $kinds policy/v1/PodDisruptionBudget)
        kubectl apply -f manifests --prune --all $kinds
        kubectl get secret/kafka-client pdb/kafka pdb/kafka-controller
        kubectl wait --for delete statefulset/zookeeper",
    );

    let controllers = host.script("run kubectl get statefulset kafka-controller -o yaml");
    for expected in [
        "priorityClassName: kraft-bridge-test",
        "example.com/team: streaming",
    ] {
        assert_contains(&controllers, expected);
    }
}

/// Rotates the clients' password, changes a variable, adds a broker, and deletes every pod.
fn assert_owner_can_operate(host: &Host) {
    let secret = json!({"stringData": {"client-passwords": "made-up-secret-that-is-new"}});
    host.shell(&format!(
        "kubectl patch secret kafka-jaas --patch '{secret}'
        kubectl set env statefulset/kafka KAFKA_LOG_RETENTION_HOURS=720
        kubectl delete pods --all
        kubectl scale statefulset kafka --replicas 4
        kubectl rollout status statefulset
        kubectl apply -f clients.yaml
        kubectl wait --timeout 5m --for condition=Ready pod/clients"
    ));
    wait_for_output("0 1 2 3", || host.script("client brokers"));
    assert_retention(host, 3, "720");
}

/// Asserts that the manifests have no ZooKeeper and no secret, and that they start the migrated cluster.
fn recreate_from_manifests(host: &Host, brokers: &str) {
    let manifests = host.read_public(MANIFESTS);
    assert!(!manifests.contains("ZOOKEEPER_CONNECT"), "{manifests}");
    let files = "-f plan/manifests";
    host.run(&format!("kubectl apply {files}"));
    // The brokers need the controllers for a controlled shutdown.
    host.run(&format!(
        "kubectl delete --cascade=foreground statefulset {brokers}"
    ));
    host.run(&format!(
        "kubectl delete --cascade=foreground --ignore-not-found {files}"
    ));
    host.run(&format!("kubectl apply {files}"));
    host.kraft_bridge(WAIT_IN_SYNC, 0);
    assert_contains(&host.kraft_bridge("status plan", 0), "finalized");
}

/// Asserts that rolling updates are enabled and complete, and that a `script` replaces no pod.
fn assert_no_roll(host: &Host, script: &str) {
    let pods = format!("kubectl get pods {NODES} -o custom-columns=:metadata.uid");
    let before = host.run(&pods);
    host.shell(script);
    // This command fails for the strategy OnDelete.
    host.run("kubectl rollout status statefulset");
    assert_eq!(host.run(&pods), before, "a pod was replaced");
}

fn pods(host: &Host) -> Vec<String> {
    let names = host.script(&format!("run kubectl get pods {NODES} -o name"));
    names.lines().map(str::to_owned).collect()
}

/// Asserts that there are `count` brokers and controllers, all of this Kafka version.
fn assert_version(host: &Host, count: usize, version: &str) {
    wait_for_output(&count.to_string(), || pods(host).len().to_string());
    for pod in pods(host) {
        let logs = format!("run kubectl logs --all-containers {pod}");
        wait_for_output(version, || latest_version(&host.script(&logs)));
    }
}

fn assert_no_temporary_pod(host: &Host) {
    wait_for_output("pod/clients", || {
        host.run("kubectl get pods -l !statefulset.kubernetes.io/pod-name -o name")
    });
}
