//! The steps of docs/guides/manual-migration.md exit with 0 on a healthy cluster, and nonzero after an operator
//! error.

use kraft_bridge_harness::{Properties, Tool, Znodes};
use serde_json::{Value, json};

use super::cluster::{BRIDGE_RELEASE, Cluster, Mode, run, run_until, tools};

#[test]
#[ignore = "soak test"]
fn exit_codes_of_the_runbook_are_gates() {
    let mut cluster = Cluster::start("runbook");
    create_other_chroots(&cluster);
    format_reads_the_cluster(&cluster);
    preflight_rejects_other_chroots(&mut cluster);
    let status = format!("status {}", cluster.quorum());
    assert_eq!(run(&status).1["migration"]["brokersInZookeeperMode"], json!([1]));

    cluster.restart_broker(BRIDGE_RELEASE, Mode::Migration);
    cluster.wait_for_dual_write();
    // SIGTERM during dual write.
    cluster.restart_controller("/kafka");
    cluster.wait_for_dual_write();
    let (code, plan) = prepare_broker(&cluster);
    assert!(code == 0 && !plan.to_string().contains("blocker"), "{plan:#}");
    assert_eq!(
        (&plan["dualWrite"], &plan["directories"][0]["steps"]),
        (&json!(true), &json!([]))
    );

    cluster.restart_broker(BRIDGE_RELEASE, Mode::Kraft);
    let result = cluster.finalize()["result"].to_string();
    assert!(result.contains("the migration is finalized"), "{result}");
    let (code, status) = run(&status);
    assert_eq!(
        (code, &status["migration"]["state"]),
        (0, &json!("PostMigration"))
    );
    assert_eq!(status["migration"]["zookeeperLag"], Value::Null);
    cluster.stop_controller();
}

#[test]
#[ignore = "soak test"]
fn wrong_inter_broker_password_is_reported_before_any_restart() {
    const KEY: &str = "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config";
    let mut cluster = Cluster::start("credentials");
    let user = "--alter --entity-type users --entity-name bridge --add-config SCRAM-SHA-256=[password=right]";
    tools()
        .call(Tool::Configs, &format!("{} {user}", cluster.bootstrap_server()))
        .unwrap();
    let config = cluster.controller_config("/kafka");
    assert_eq!(run(&format!("format --config {}", config.display())).0, 0);
    let (source, quorum) = (cluster.connect("/kafka"), cluster.quorum());
    let preflight = format!("preflight --from zk://{source} --target {quorum}");
    let mut restart_with = |password: &str| {
        let module = "org.apache.kafka.common.security.scram.ScramLoginModule";
        cluster.controller_settings = Properties::new()
            .with("inter.broker.listener.name", "SASL_PLAINTEXT")
            .with("sasl.mechanism.inter.broker.protocol", "SCRAM-SHA-256")
            .with(
                KEY,
                format!(r#"{module} required username="bridge" password="{password}";"#),
            );
        cluster.restart_controller("/kafka");
    };

    restart_with("wrong");
    run_until(&preflight, |code, report| {
        assert_ne!(code, 0, "{report:#}");
        code == 1 && report["shadow"]["waitingFor"].to_string().contains(KEY)
    });
    let status = run(&format!("status {quorum}")).1;
    let blockers = status["migration"]["blockers"].as_array().unwrap();
    let failed = blockers
        .iter()
        .find(|blocker| blocker["code"] == "broker-connection-failed");
    assert_eq!(failed.unwrap()["brokers"], json!([1]));

    restart_with("right");
    run_until(&preflight, |code, _| code == 0);
}

fn prepare_broker(cluster: &Cluster) -> (i32, Value) {
    let (source, config) = (cluster.connect("/kafka"), cluster.broker_config(Mode::Kraft));
    run(&format!(
        "prepare-broker --online --from zk://{source} --config {}",
        config.display()
    ))
}

/// Creates an empty chroot, one of another cluster, and one with this cluster's id but without its broker.
fn create_other_chroots(cluster: &Cluster) {
    let znodes = Znodes::new(&cluster.zookeeper.address);
    znodes.create("/empty", "").unwrap();
    for (chroot, id) in [
        ("/other", "bWFkZS11cC1jbHVzdGVyLQ"),
        ("/copy", &cluster.cluster_id()),
    ] {
        znodes.create(chroot, "").unwrap();
        znodes.create(&format!("{chroot}/cluster"), "").unwrap();
        let payload = json!({ "version": "1", "id": id }).to_string();
        znodes.create(&format!("{chroot}/cluster/id"), &payload).unwrap();
    }
}

fn format_reads_the_cluster(cluster: &Cluster) {
    let format = |chroot: &str, options: &str| {
        run(&format!(
            "format --config {}{options}",
            cluster.controller_config(chroot).display()
        ))
    };
    for (chroot, options, expected) in [
        ("/missing", "", "zookeeper.connect"),
        ("/empty", "", "zookeeper.connect"),
        (
            "/kafka",
            " --cluster-id bWFkZS11cC1jbHVzdGVyLQ",
            "omit --cluster-id",
        ),
        ("/kafka", " --release-version 3.8", "broker 1: 3.9-IV0"),
        ("/kafka", " --release-version 4.3", "no ZooKeeper mode"),
    ] {
        let (code, error) = format(chroot, options);
        assert!(
            code == 2 && error.to_string().contains(expected),
            "{chroot}{options}: {error:#}"
        );
        assert!(!cluster.dir.join("controller").exists());
    }
    let (code, formatted) = format("/kafka", "");
    assert_eq!(code, 0, "{formatted:#}");
    assert_eq!(formatted["clusterId"], cluster.cluster_id());
    assert_eq!(formatted["metadataVersion"], "3.9-IV0");
}

fn preflight_rejects_other_chroots(cluster: &mut Cluster) {
    let preflight = format!(
        "preflight --from zk://{} --target {}",
        cluster.connect("/kafka"),
        cluster.quorum()
    );
    for (chroot, expected) in [
        ("/missing", "/missing"),
        ("", "contains no Kafka cluster"),
        ("/empty", "contains no Kafka cluster"),
        ("/other", "contains a different cluster"),
        ("/copy", "live brokers in --from (1)"),
    ] {
        cluster.restart_controller(chroot);
        run_until(&preflight, |code, report| {
            assert_ne!(code, 0, "{chroot}: {report:#}");
            code == 1 && report["shadow"]["waitingFor"].to_string().contains(expected)
        });
    }
    cluster.restart_controller("/kafka");
    run_until(&preflight, |code, _| code == 0);
}
