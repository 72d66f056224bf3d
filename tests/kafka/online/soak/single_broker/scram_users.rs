//! SCRAM users on a broker that replays a log with deleted users. See `crates/controller/src/delta_boundary.rs`.

use kraft_bridge_harness::versions::KAFKA_NEWEST;
use kraft_bridge_harness::{Call, Properties, Tool};

use super::cluster::{BRIDGE_RELEASE, Cluster, Mode, run, tools};

const KEPT: [&str; 3] = ["alice", "bob", "carol"];
const SHA_256: &str = "SCRAM-SHA-256";
const SHA_512: &str = "SCRAM-SHA-512";

#[test]
#[ignore = "soak test"]
fn users_authenticate_after_other_users_were_deleted() {
    let mut cluster = Cluster::start("scram");
    let (config, id) = (cluster.controller_config("/kafka"), cluster.cluster_id());
    let config = config.display();
    let (code, output) = run(&format!(
        "format --release-version 3.9 --cluster-id {id} --config {config}"
    ));
    assert_eq!(code, 0, "{output:#}");
    cluster.restart_controller("/kafka");
    let mut failures = Vec::new();
    let mut check = |cluster: &Cluster, mechanism: &str, stage: &str| {
        let rejected = KEPT
            .into_iter()
            .filter(|user| !authenticates(cluster, user, mechanism));
        failures.extend(rejected.map(|user| format!("{stage}: {user} ({mechanism})")));
    };

    create_and_delete_users(&cluster, SHA_512, Cluster::wait_until_equal);
    cluster.restart_broker(BRIDGE_RELEASE, Mode::Migration);
    cluster.wait_for_dual_write();
    cluster.restart_broker(BRIDGE_RELEASE, Mode::Kraft);
    check(&cluster, SHA_512, "deletions in the shadow phase");

    // The broker receives these records one at a time, and replays its local copy of them at its next start.
    cluster.finalize();
    create_and_delete_users(&cluster, SHA_256, |_| {});
    check(&cluster, SHA_256, "before the restart");
    for release in [BRIDGE_RELEASE, KAFKA_NEWEST] {
        cluster.restart_broker(release, Mode::Kraft);
        check(&cluster, SHA_256, &format!("deletions after finalize, {release}"));
    }

    assert!(failures.is_empty(), "{failures:#?}");
    assert!(!authenticates(&cluster, "temporary-0", SHA_256));
}

/// Creates the kept users and eight others, then deletes the others. Calls `settle` after each of the two
/// steps.
fn create_and_delete_users(cluster: &Cluster, mechanism: &str, settle: fn(&Cluster)) {
    let alter = |user: &str, change: String| {
        let server = cluster.bootstrap_server();
        Call::new(
            Tool::Configs,
            &format!("{server} --alter --entity-type users --entity-name {user} {change}"),
        )
    };
    let others: Vec<String> = (0..8).map(|number| format!("temporary-{number}")).collect();
    let all = KEPT.into_iter().chain(others.iter().map(String::as_str));
    let creations = all.map(|user| {
        alter(
            user,
            format!("--add-config {mechanism}=[password={user}-password]"),
        )
    });
    tools().run(&creations.collect::<Vec<_>>()).unwrap();
    settle(cluster);
    let deletions = others
        .iter()
        .map(|user| alter(user, format!("--delete-config {mechanism}")));
    tools().run(&deletions.collect::<Vec<_>>()).unwrap();
    settle(cluster);
}

/// Returns whether the broker accepts the user's password. Panics on any other failure.
fn authenticates(cluster: &Cluster, user: &str, mechanism: &str) -> bool {
    let config = cluster.dir.join("client.properties");
    let module = "org.apache.kafka.common.security.scram.ScramLoginModule";
    Properties::new()
        .with("security.protocol", "SASL_PLAINTEXT")
        .with("sasl.mechanism", mechanism)
        .with(
            "sasl.jaas.config",
            format!("{module} required username=\"{user}\" password=\"{user}-password\";"),
        )
        .write(&config)
        .unwrap();
    let (port, config) = (cluster.sasl_port, config.display());
    let list = format!("--bootstrap-server 127.0.0.1:{port} --command-config {config} --list");
    let Err(error) = tools().call(Tool::Topics, &list) else {
        return true;
    };
    assert!(format!("{error:#}").contains("invalid credentials"), "{error:#}");
    false
}
