//! `plan --compose`.

use itertools::Itertools;
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};

use super::traffic::{SENDS, Traffic, assert_served};
use super::{
    APPLY, ENTRYPOINT_FAILED, FAILING_IMAGE, Host, OVERWRITTEN, PAUSED, REVERT, ROLLBACK, WAIT_IN_SYNC,
    WORKING_IMAGE, abandon_hand_over, assert_contains, assert_exit_fails_at_once,
    assert_image_validates_files, assert_missing_image_is_rejected, assert_none_deleted, assert_retention,
    latest_version, roll_back_and_migrate_with_apache, wait_for_output, wait_until_rejected,
};

const PROJECT: &str = "--compose compose.yaml";
const PLAN_ONLINE: &str =
    "plan --compose compose.yaml --method online --accept controller-not-in-certificate --output plan";
const DIFF_LINE: &str = "+      KAFKA_PROCESS_ROLES: ";
pub(super) const ZOOKEEPER_IMAGE: &str = "kraft-bridge-test/zookeeper";
pub(super) const UP: &str = "docker compose up --detach";
const VOLUMES: &str = "docker volume ls --quiet";

#[test]
#[ignore = "soak test"]
fn anonymous_volume_migrates_offline_and_reverts() {
    let host = Host::start("compose-offline", "wurstmeister");
    let (volumes, others) = (host.run(VOLUMES), other_containers(&host));
    let traffic = Traffic::start(&host, "migration", SENDS);
    host.script("images overriding failing");
    let image = "kraft-bridge-test/overriding:1";
    let plan = format!("plan {PROJECT} --method offline --dynamic-quorum --image {image} --output plan");
    assert_contains(&host.kraft_bridge(&plan, 1), "error[hand-over-unavailable]");
    host.kraft_bridge("plan --refresh plan --accept hand-over-unavailable", 0);
    host.kraft_bridge("rehearse plan", 0);

    assert_contains(&host.kraft_bridge(APPLY, 1), PAUSED);
    host.run(UP);
    let processes = host.run("docker compose top kafka");
    assert!(
        !processes.contains("kafka.Kafka"),
        "`up` started the stopped broker"
    );
    host.kraft_bridge(&format!("{APPLY} --yes"), 0);
    host.kraft_bridge(&format!("plan --refresh plan --image {image}"), 0);
    abandon_hand_over(
        &host,
        &["error[hand-over-unavailable]", "num.partitions=7"],
        FAILING_IMAGE,
    );
    host.run("cp compose.yaml pinned.yaml");
    abandon_hand_over(&host, &["the hand-over copies", ENTRYPOINT_FAILED], WORKING_IMAGE);
    assert_start_fails(&host, "pinned.yaml", "this volume is outdated");
    let before = start_times(&host);
    assert_contains(&host.kraft_bridge(APPLY, 1), DIFF_LINE);
    assert_eq!(start_times(&host), before, "the hand-over was not confirmed");
    host.kraft_bridge(&format!("{APPLY} --yes"), 0);
    host.kraft_bridge("verify plan", 0);
    let migration = traffic.finish();

    assert!(!host.read_public("compose.yaml").contains(ZOOKEEPER_IMAGE));
    assert_clone_starts(&host, "", "1001");
    assert_result_survives_down(&host);
    assert_served(&host, &[migration]);
    assert_version(&host, &["kafka"], KAFKA_NEWEST);

    host.run("rm -r plan");
    host.kraft_bridge(&format!("plan {PROJECT} --method offline --output plan"), 0);
    let state = || (host.read_public("compose.yaml"), start_times(&host));
    let before = state();
    assert_contains(&host.kraft_bridge("revert plan", 1), "the revert was not checked");
    assert_eq!(state(), before, "the dry run changed the project");

    let traffic = Traffic::start(&host, "revert", SENDS);
    host.run("cp compose.yaml kraft.yaml");
    host.kraft_bridge(REVERT, 0);
    let revert = traffic.finish();
    host.run("docker compose stop --timeout 120 kafka");
    assert_start_fails(&host, "kraft.yaml", "FileAlreadyExistsException");
    down_and_up(&host);
    assert_served(&host, &[migration, revert]);
    assert_version(&host, &["kafka"], "2.8.2");
    assert_none_deleted(&volumes, &host.run(VOLUMES));
    wait_for_output(&others, || other_containers(&host));
}

#[test]
#[ignore = "soak test"]
fn tls_brokers_migrate_online_after_a_rollback() {
    let host = Host::start("compose-online", "cp-kafka");
    let (brokers, writers) = (
        ["kafka-1", "kafka-2", "kafka-3"],
        ["send", "transaction", "change"],
    );
    let (volumes, others) = (host.run(VOLUMES), other_containers(&host));
    let traffic = Traffic::start(&host, "first-attempt", &writers);
    let original = host.read_public("compose.yaml");
    assert_contains(&host.kraft_bridge(PLAN_ONLINE, 0), "cp-kafka:8.");
    host.rehearse_online();

    // One broker then runs the new release in KRaft mode, and two run the old one.
    assert_contains(
        &host.kraft_bridge(&format!("{APPLY} --limit 4"), 1),
        "paused at step",
    );
    let before = start_times(&host);
    host.run(UP);
    assert_eq!(start_times(&host), before, "`up` restarted a container");
    let first = traffic.finish();
    let images = "docker compose ps --all --format {{.Service}}={{.Image}}";
    let before = host.run(images);
    assert_contains(&before, "=kraft-bridge-test/cp-kafka:");
    host.script("restart");
    host.kraft_bridge(WAIT_IN_SYNC, 0);
    host.kraft_bridge("status plan --wait dual-write --timeout 4m", 0);
    assert_eq!(host.run(images), before);
    host.kraft_bridge("plan --refresh plan", 0);
    host.kraft_bridge("verify plan", 0);

    let mut traffic = Traffic::start(&host, "second-attempt", &writers);
    host.kraft_bridge(ROLLBACK, 0);
    assert_version(&host, &brokers, KAFKA_3_9);
    traffic.wait_for_progress();

    let output = host.kraft_bridge(&format!("{APPLY} --yes"), 0);
    let second = traffic.finish();
    for expected in ["[zookeeper-still-referenced]", "topic-browser", "watchdog"] {
        assert_contains(&output, expected);
    }
    let file = host.read_public("compose.yaml");
    for mark in [
        "<<: *broker",
        "<<: *settings",
        "# One day",
        "# Two applications",
        ZOOKEEPER_IMAGE,
    ] {
        assert_eq!(
            file.matches(mark).count(),
            original.matches(mark).count(),
            "{mark} in {file}"
        );
    }
    assert_clone_starts(&host, ".env secrets", "1 2 3");
    host.shell("rm -r .kraft-bridge && echo RETENTION_HOURS=720 >>.env");
    assert_result_survives_down(&host);
    assert_retention(&host, 2, "720");
    assert_version(&host, &brokers, KAFKA_NEWEST);

    host.kraft_bridge("plan --refresh plan", 0);
    host.kraft_bridge(REVERT, 0);
    assert_served(&host, &[first, second]);
    assert_version(&host, &brokers, KAFKA_3_9);
    assert_retention(&host, 2, "720");
    assert_none_deleted(&volumes, &host.run(VOLUMES));
    wait_for_output(&others, || other_containers(&host));
}

#[test]
#[ignore = "soak test"]
fn unusable_storage_and_images_fail_early() {
    let host = Host::start("compose-guards", "wurstmeister");
    let (before, others) = (start_times(&host), other_containers(&host));
    host.run("docker compose -f compose.yaml -f writable-layer.yaml up --wait scratch");
    let plan = format!("plan {PROJECT} --compose writable-layer.yaml --method offline --output scratch");
    assert_contains(&host.kraft_bridge(&plan, 1), "error[data-not-on-volume]");
    host.run(&format!("{UP} --remove-orphans --timeout 120"));

    assert_missing_image_is_rejected(&host, PROJECT);
    assert_image_validates_files(&host, PROJECT);
    assert!(
        !host.run("docker volume ls").contains("controller"),
        "`plan` left a volume"
    );
    assert_eq!(start_times(&host), before, "a container was stopped");

    assert_exit_fails_at_once(&host, PROJECT);
    wait_for_output(&others, || other_containers(&host));
}

#[test]
#[ignore = "soak test"]
fn broker_with_its_own_uid_is_handed_over_after_the_advice_for_its_address() {
    let host = Host::start("compose-own-uid", "bitnami");
    let output = host.kraft_bridge(&format!("plan {PROJECT} --method offline --output plan"), 1);
    assert_contains(&output, "error[container-address-in-config]");
    assert_eq!(output.matches("error[").count(), 1);
    assert!(
        !host
            .kraft_bridge("plan --refresh plan", 1)
            .contains("kraft-bridge apply")
    );

    host.shell(&format!(
        "sed -i '/KAFKA_CFG_BROKER_ID/a\\      KAFKA_CFG_LISTENERS: PLAINTEXT://0.0.0.0:9092' compose.yaml
        sed -i '/KAFKA_CFG_BROKER_ID/a\\      KAFKA_CFG_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092' compose.yaml
        {UP} --timeout 120"
    ));
    let sends = Traffic::start(&host, "own-uid", SENDS).finish();
    let output = host.kraft_bridge("plan --refresh plan", 0);
    assert_contains(&output, "kraft-bridge rehearse");
    assert!(!output.contains("[edit-kept]") && !output.contains("warning[address-"));
    let output = host.kraft_bridge(&format!("{APPLY} --yes"), 0);

    assert!(!output.contains("jmx.hostname") && !output.contains(DIFF_LINE));
    assert_contains(&output, "runs.log");
    assert_contains(&host.run_log(), DIFF_LINE);
    assert_contains(&host.read_public("compose.yaml"), "KAFKA_PROCESS_ROLES");
    assert_result_survives_down(&host);
    assert_served(&host, &[sends]);
}

#[test]
#[ignore = "soak test"]
fn controller_gets_an_undeclared_option_once_it_is_accepted() {
    let host = Host::start("compose-undeclared", "wurstmeister");
    let option = "-Dmade.up";
    host.shell(&format!(
        "docker compose exec -T kafka sed -i '1a export KAFKA_OPTS={option}=1' /usr/bin/start-kafka.sh
        docker compose restart --timeout 120 kafka"
    ));
    let sends = Traffic::start(&host, "undeclared", SENDS).finish();
    let controller_processes = || host.run("docker compose top controller-3000");

    let plan =
        format!("plan {PROJECT} --method offline --controller 3000@controller-3000:9093 --output plan");
    let output = host.kraft_bridge(&plan, 0);
    assert_contains(&output, "warning[code-from-broker]");
    assert_contains(&output, option);
    assert_contains(&host.kraft_bridge(APPLY, 1), PAUSED);
    let processes = controller_processes();
    assert!(processes.contains("kafka.Kafka") && !processes.contains(option));
    host.kraft_bridge(ROLLBACK, 0);

    host.kraft_bridge("plan --refresh plan --accept code-from-broker", 0);
    host.kraft_bridge(&format!("{APPLY} --yes"), 0);
    assert_contains(&controller_processes(), option);
    assert_served(&host, &[sends]);
}

#[test]
#[ignore = "soak test"]
fn outage_is_rolled_back_without_its_plan() {
    let host = Host::start("compose-lost-plan", "wurstmeister");
    let sends = Traffic::start(&host, "outage", SENDS).finish();
    let plan = format!("plan {PROJECT} --method offline --output plan");
    host.kraft_bridge(&plan, 0);
    assert_contains(&host.kraft_bridge(APPLY, 1), PAUSED);

    host.run("rm -r plan");
    down_and_up(&host);
    let output = host.kraft_bridge(&plan, 1);
    assert_contains(&output, "error[apply-would-stop]");
    assert_contains(&output, "fix:    `kraft-bridge rollback ");
    roll_back_with_held_nodes(&host);

    assert_served(&host, &[sends]);
    assert_version(&host, &["kafka"], "2.8.2");
    host.kraft_bridge("plan --refresh plan", 0);
}

#[test]
#[ignore = "soak test"]
fn outage_is_rolled_back_after_the_file_was_overwritten() {
    let host = Host::start("compose-overwritten", "wurstmeister");
    let sends = Traffic::start(&host, "outage", SENDS).finish();
    host.run("cp compose.yaml committed.yaml");
    host.kraft_bridge(&format!("plan {PROJECT} --method offline --output plan"), 0);
    assert_contains(&host.kraft_bridge(APPLY, 1), PAUSED);

    host.run("cp committed.yaml compose.yaml");
    down_and_up(&host);
    let output = host.kraft_bridge(ROLLBACK, 2);
    assert_contains(&output, "no container mounts the volume");
    output
        .split('`')
        .nth(1)
        .unwrap()
        .split("&&")
        .for_each(|command| drop(host.run(command)));

    // The new container has another log directory, and therefore gets another id.
    host.run("cp committed.yaml compose.yaml");
    host.run(UP);
    assert_version(&host, &["kafka"], "2.8.2");
    assert_contains(
        &host.kraft_bridge("plan --refresh plan", 2),
        "docker compose stop kafka",
    );
    host.run("docker compose stop kafka");
    host.kraft_bridge(ROLLBACK, 0);

    assert_served(&host, &[sends]);
}

#[test]
#[ignore = "soak test"]
fn dual_write_is_rolled_back_after_the_file_was_overwritten() {
    let host = Host::start("compose-dual-write", "cp-kafka");
    host.run("cp compose.yaml committed.yaml");
    assert!(!host.kraft_bridge(PLAN_ONLINE, 0).contains("[unknown-config]"));
    host.kraft_bridge(&format!("{APPLY} --limit 3"), 1);

    host.run("cp committed.yaml compose.yaml");
    assert_contains(&host.kraft_bridge("status plan", 0), OVERWRITTEN);
    assert_contains(&host.kraft_bridge(&format!("{APPLY} --limit 1"), 1), OVERWRITTEN);
    let before = start_times(&host);
    host.run(&format!("{UP} --remove-orphans"));
    assert_eq!(start_times(&host), before, "`up` restarted a container");
    let sends = Traffic::start(&host, "dual-write", SENDS).finish();

    host.run("cp committed.yaml compose.yaml");
    host.run(UP);
    wait_until_rejected(&host, "1, 2, 3");
    host.run(&format!("{UP} --remove-orphans"));
    roll_back_with_held_nodes(&host);

    assert_served(&host, &[sends]);
    assert!(!host.kraft_bridge("status plan", 0).contains(OVERWRITTEN));
}

#[test]
#[ignore = "soak test"]
fn apache_controllers_roll_back_and_migrate() {
    let host = Host::start("compose-apache", "cp-kafka");
    let sends = roll_back_and_migrate_with_apache(&host, PLAN_ONLINE, || {
        assert_version(&host, &["controller-3000"], KAFKA_3_9)
    });
    assert_result_survives_down(&host);
    assert_served(&host, &[sends]);
    assert_version(&host, &["kafka-1", "controller-3000"], KAFKA_NEWEST);
}

/// Starts the broker from an earlier version of the Compose file.
fn assert_start_fails(host: &Host, file: &str, error: &str) {
    let start = format!("! timeout 2m docker compose -f {file} run --rm -T --no-deps kafka 2>&1");
    assert_contains(&host.shell(&start), error);
}

/// Rolls back while nodes are held whose stop the journal does not show, so that their settings are unknown.
fn roll_back_with_held_nodes(host: &Host) {
    let output = host.kraft_bridge(&format!("{ROLLBACK} --accept settings-not-checked"), 0);
    assert!(!output.contains("may be restarting"), "it waited for a held node");
}

/// Asserts that the Compose file has no secret, and that it alone starts the migrated cluster.
pub(super) fn assert_result_survives_down(host: &Host) {
    host.read_public("compose.yaml");
    down_and_up(host);
    host.kraft_bridge(WAIT_IN_SYNC, 0);
    assert_contains(&host.kraft_bridge("status plan", 0), "finalized");
}

/// Stops the project, and starts a clone on empty volumes. It gets only what Git tracks, and the files with `secrets`.
pub(super) fn assert_clone_starts(host: &Host, secrets: &str, brokers: &str) {
    host.run("docker compose down --remove-orphans");
    let output = host.shell(&format!(
        "git init -q && git add -A && git checkout-index -a --prefix=../clone/ && test -z \"$(git ls-files kafka-private)\"
        for path in {secrets}; do cp -a $path ../clone; done
        cd ../clone
        export COMPOSE_PROJECT_NAME=clone-$$
        trap 'docker compose logs >../logs/clone.log; docker compose down --volumes --timeout 1' EXIT
        {UP} --wait $(docker compose config --services | grep -v watchdog)
        docker compose exec -T clients client create
        docker compose exec -T clients client brokers"
    ));
    assert_eq!(output.lines().last(), Some(brokers));
}

fn down_and_up(host: &Host) {
    host.run("docker compose down --remove-orphans");
    host.run(UP);
}

pub(super) fn assert_version(host: &Host, services: &[&str], version: &str) {
    for service in services {
        let logs = format!("run docker compose logs {service}");
        wait_for_output(version, || latest_version(&host.script(&logs)));
    }
}

/// Returns the name and the start time of each running container of the project.
pub(super) fn start_times(host: &Host) -> String {
    let names = host.script("run docker compose ps --format {{.Name}}");
    host.script(
        &[
            "run docker inspect --format {{.Name}}={{.State.StartedAt}}",
            &names,
        ]
        .join(" "),
    )
}

/// Returns the containers that belong to no service, such as temporary ones.
fn other_containers(host: &Host) -> String {
    let list = "run docker ps --all --format {{.Names}}";
    let services = host.script(&format!("{list} --filter label=com.docker.compose.oneoff=False"));
    host.script(list)
        .lines()
        .filter(|name| !services.lines().contains(name))
        .join(" ")
}
