//! Migrations of clusters with an ordinary load, which need no `--accept` and no second command.

use std::fs;
use std::time::Duration;

use kraft_bridge_harness::hooked::{Busy, Frameworks};
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedOptions, Process, Properties, Tool, free_port, wait_for};

use crate::online::monitoring::http_get;
use crate::plan::migration::{APPLY, Migration};

const TIMEOUT: Duration = Duration::from_mins(8);

fn start(name: &str, brokers: usize, load: Busy, additional: Properties) -> Migration {
    let options = HookedOptions {
        is_populated: false,
        min_isr: 1,
        additional: additional.with("log.retention.check.interval.ms", 10_000),
        ..HookedOptions::new(KAFKA_3_9, brokers)
    };
    let migration = Migration::start(name, options, &[3000]);
    load.create(&migration.cluster.clients).unwrap();
    migration
}

#[test]
#[ignore = "soak test"]
fn busy_cluster_migrates_online_in_one_run() {
    let migration = start("plan-busy", 3, Busy::FULL, Properties::new());
    let mut load = Busy::FULL.start(&migration.cluster.clients).unwrap();
    let planned = migration.plan("online", "");

    let output = migration.apply();

    load.ensure_running().unwrap();
    // This cluster has no ACLs, and SASL without TLS. The second warning exceeds the limit for a healthy one.
    assert!(planned.lines().count() <= 40 + 4);
    // Nine steps always have a line. Those of the checks and waits depend on the speed of the machine.
    let is_timed = |line: &&str| line.starts_with('[') || line.contains("waiting: ");
    // So does the number of topics whose burst ends during the run.
    let mut is_in_warning = false;
    let mut is_about_burst = |line: &str| {
        let is_detail = line.starts_with("  ") && !line.starts_with("   ");
        is_in_warning = line.contains("client-silent") || (is_in_warning && is_detail);
        is_in_warning
    };
    let lines = output
        .lines()
        .filter(|line| !is_about_burst(line) && !is_timed(line));
    assert!(lines.count() <= 70 - 9);
    let log = std::fs::read_to_string(migration.cluster.dir.join("plan/state/logs/runs.log")).unwrap();
    assert!(log.contains("Wait for dual write") && log.contains("done in"));
    assert!(migration.cluster.largest_leader_share().unwrap() <= 115);
    for (code, count) in [
        ("data-checked", 1),
        ("data-not-checked", 0),
        ("activity-checked", 1),
        ("metrics-not-scraped", 1),
        ("behaviour-changed", 0),
        ("listener-not-checked", 0),
        ("clock-not-checked", 0),
        ("recovery-forced", 0),
    ] {
        assert_eq!(output.matches(&format!("[{code}]")).count(), count, "{code}");
    }
}

#[test]
#[ignore = "soak test"]
fn many_committed_offsets_are_verified_offline() {
    let migration = start("plan-many-offsets", 1, Busy::FULL, Properties::new());
    migration.admin(Tool::Topics, "--create --topic unused");
    let _load = Busy::FULL.start(&migration.cluster.clients).unwrap();
    migration.plan("offline", "");
    migration.run(&format!("{APPLY} --yes --until messages"), 1);
    migration.admin(Tool::Topics, "--delete --topic unused");
    migration.admin(
        Tool::Configs,
        "--alter --topic busy-2 --add-config segment.ms=40000",
    );
    migration.admin(Tool::Groups, "--delete --group dormant-0");
    migration.admin(Tool::Groups, "--delete-offsets --group dormant-1 --topic busy-0");
    let output = migration.run(APPLY, 1);
    for part in [
        "deleted since the recording",
        "group dormant-0: 600",
        "--accept 'group-offsets-missing@group dormant-1'",
    ] {
        assert!(output.contains(part), "{part}");
    }
    assert!(!output.contains("error: Topic"));

    let output = migration.run(&format!("{APPLY} --accept group-offsets-missing@dormant-1"), 0);

    assert!(output.contains("metadata was created, changed"));
    let report: serde_json::Value = serde_json::from_str(&migration.run("verify plan --json", 1)).unwrap();
    assert!(report["data"]["groupOffsets"].as_u64() > Some(120_000));
}

#[test]
#[ignore = "soak test"]
fn stop_of_all_producers_is_one_blocker_and_a_warning_of_the_rollback() {
    let migration = start("plan-stopped-producers", 1, Busy::LIGHT, Properties::new());
    let (cluster, load) = (
        &migration.cluster,
        Busy::LIGHT.start(&migration.cluster.clients).unwrap(),
    );
    migration.plan("online", "");
    let command = cluster.command(&format!("{APPLY} --yes --watch 30s"));
    let mut apply = Process::start("apply", command, &cluster.dir.join("apply.out")).unwrap();
    apply
        .wait_until(TIMEOUT, |_| Ok(migration.starts_of(1).len() == 3))
        .unwrap();

    load.kill().unwrap();

    let (status, output) = (apply.wait_for_exit(TIMEOUT).unwrap(), apply.output().unwrap());
    println!("{output}");
    assert_eq!(status.code(), Some(1));
    assert!(output.contains("--accept clients-stopped@topics") && !output.contains("partition-stopped"));
    let output = migration.run("rollback plan --apply --accept group-stopped@typo", 0);
    assert!(output.contains("but clients have stopped") && output.contains("franz-go"));
    assert!(output.contains("group-stopped@typo matches no finding"));
}

#[test]
#[ignore = "soak test"]
fn brokers_lead_again_without_automatic_rebalancing() {
    // With that option, the brokers stop with a controller, so that one inherits every leadership.
    let plain_stop = "--yes --accept transaction-in-progress";
    for (method, limit, status) in [("online", "--limit 1", 1), ("offline", plain_stop, 0)] {
        let settings = Properties::new().with("auto.leader.rebalance.enable", false);
        let migration = start("plan-leaders", 2, Busy::LIGHT, settings);
        migration.plan(method, "");

        migration.run(&format!("{APPLY} {limit}"), status);

        assert_eq!(migration.cluster.largest_leader_share().unwrap(), 100, "{method}");
    }
}

#[test]
#[ignore = "soak test"]
fn producer_continues_while_the_second_of_two_brokers_is_down() {
    let options = HookedOptions {
        min_isr: 1,
        ..HookedOptions::new(KAFKA_3_9, 2)
    };
    let migration = Migration::start("plan-two-brokers", options, &[3000]);
    let (cluster, mut load) = (
        &migration.cluster,
        migration.cluster.clients.start_plain_load().unwrap(),
    );
    migration.plan("online", "");
    let mut command = cluster.command(APPLY);
    command.env_remove("KRAFT_BRIDGE_INTERVAL");
    let mut apply = Process::start("apply", command, &cluster.dir.join("apply.out")).unwrap();
    apply.wait_until_logged("waiting: for five minutes").unwrap();
    let second = [1, 2]
        .into_iter()
        .find(|&id| migration.starts_of(id).len() == 1)
        .unwrap();
    cluster.hook.set_failing(second, &["start"]).unwrap();

    apply.wait_for_exit(TIMEOUT).unwrap();

    migration.assert_running(&[second], None);
    load.wait_for_acknowledgement().unwrap();
}

#[test]
#[ignore = "soak test"]
fn unclean_election_in_dual_write_is_counted() {
    let migration = start("plan-unclean-count", 2, Busy::LIGHT, Properties::new());
    let (cluster, address) = (&migration.cluster, format!("127.0.0.1:{}", free_port().unwrap()));
    let create =
        "--create --topic lossy --replica-assignment 1:2 --config unclean.leader.election.enable=true";
    migration.admin(Tool::Topics, create);
    let plan = cluster.plan_arguments("online", &[3000]).unwrap();
    migration.run(&format!("{plan} --metrics {address}"), 0);
    migration.run(&format!("{APPLY} --until Record"), 1);
    let has_count = |count: u32| {
        let (metrics, line) = (
            http_get(&address, "/metrics"),
            format!("uncleanleaderelections_total {count}\n"),
        );
        metrics.contains(&line).then_some(()).ok_or(metrics)
    };
    for id in [2, 1] {
        cluster.hook.stop(&[id]).unwrap();
    }
    has_count(0).unwrap();

    let config = cluster.dir.join("plan/nodes/2/migration.properties");
    cluster.hook.start(2, "kafka-old", &config).unwrap();

    wait_for(Duration::from_mins(2), || has_count(1)).unwrap();
}

#[test]
#[ignore = "soak test"]
fn streams_and_connect_count_exactly_through_a_rollback_and_a_migration() {
    let migration = Migration::start("plan-frameworks", HookedOptions::new(KAFKA_3_9, 3), &[3000]);
    let frameworks = Frameworks::start(&migration.cluster).unwrap();
    migration.plan("online", "");

    migration.reach_confirmation("");
    assert!(
        migration
            .run("rollback plan --apply", 0)
            .contains("ok: the cluster runs in ZooKeeper mode")
    );
    migration.apply();

    println!("{} lines were counted", frameworks.finish().unwrap());
}

#[test]
#[ignore = "soak test"]
fn missing_permissions_are_reported_before_the_outage_and_after_a_restart() {
    let migration = start("plan-permissions", 2, Busy::LIGHT, Properties::new());
    let (clients, plan) = (&migration.cluster.clients, migration.cluster.dir.join("plan"));
    let client = clients
        .settings("mallory")
        .with("security.protocol", "SASL_PLAINTEXT");
    for (method, allowed, code, restarts) in [
        ("offline", "--cluster", "error[data-check-unavailable]", 0),
        ("online", "--topic *", "warning[leaders-not-restored]", 1),
    ] {
        let acl = format!(
            "--add --allow-principal User:mallory --operation Describe --operation DescribeConfigs {allowed}"
        );
        migration.admin(Tool::Acls, &acl);
        migration.plan(method, "");
        client.write(&plan.join("broker-client.properties")).unwrap();
        let limit = if restarts > 0 { "--limit 1" } else { "" };

        assert!(migration.run(&format!("{APPLY} {limit}"), 1).contains(code));

        assert_eq!(migration.cluster.hook.rounds(&[1, 2]).unwrap().len(), restarts);
        fs::remove_dir_all(&plan).unwrap();
    }
}
