//! Controllers that authenticate to each other with SCRAM credentials from the metadata log.

use std::path::Path;
use std::sync::LazyLock;

use kraft_bridge_harness::{Properties, Tool, Voters, keystore};
use tempfile::TempDir;

use super::broker::Broker;
use super::faults::VOTERS;
use super::quorum::{Case, Quorum, Release};
use super::teardown::stop_and_verify;

/// Password of all key stores and trust stores.
const STORE_PASSWORD: &str = "made-up-secret";
/// The user that every node authenticates as.
const USER: &str = "controller";
const SCRAM: &str = "SCRAM-SHA-512";

/// A key store shared by all nodes, and a trust store with only its certificate.
static STORES: LazyLock<TempDir> = LazyLock::new(|| {
    let dir = tempfile::tempdir().unwrap();
    let key = dir.path().join("key.p12");
    keystore::create(&key, STORE_PASSWORD).unwrap();
    keystore::create_truststore(&dir.path().join("trust.p12"), &key, STORE_PASSWORD).unwrap();
    dir
});

fn store(kind: &str, path: &Path) -> Properties {
    Properties::new()
        .with(format!("ssl.{kind}.location"), path.display())
        .with(format!("ssl.{kind}.type"), "PKCS12")
        .with(format!("ssl.{kind}.password"), STORE_PASSWORD)
}

pub(crate) fn stores() -> Properties {
    store("keystore", &STORES.path().join("key.p12"))
        .and(store("truststore", &STORES.path().join("trust.p12")))
        .with("ssl.key.password", STORE_PASSWORD)
}

pub(crate) fn authorized(users: &str) -> Properties {
    // The broker's clients are unauthenticated.
    Properties::new()
        .with(
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        )
        .with("super.users", format!("{users};User:ANONYMOUS"))
}

fn jaas_entry(kind: &str, options: &str) -> String {
    let module = format!("org.apache.kafka.common.security.{kind}LoginModule");
    format!("{module} required username=\"{USER}\" password=\"{USER}-password\"{options};")
}

/// SCRAM needs a readable log, so the quorum starts with PLAIN, whose passwords are in the configuration
/// files, and switches to SCRAM in a rolling restart.
pub(crate) fn switch_to_scram(release: Release, voters: Voters) {
    let mut quorum = Quorum::start(sasl_case(release, voters));
    let broker = Broker::start(&quorum);
    let password = format!(
        "--alter --entity-type users --entity-name {USER} --add-config {SCRAM}=[password={USER}-password]"
    );
    quorum
        .tools
        .run(&[broker.call(Tool::Configs, &password)])
        .unwrap();
    broker.smoke_test(&quorum, "before");
    broker.stop();

    use_scram(&mut quorum);
    for id in VOTERS {
        restart_with_new_config(&mut quorum, id);
    }
    let broker = Broker::start(&quorum);
    quorum.set("listener.name.controller.sasl.enabled.mechanisms", SCRAM);
    for id in VOTERS {
        restart_with_new_config(&mut quorum, id);
    }
    broker.smoke_test(&quorum, "after");
    stop_and_verify(&mut quorum, Some(broker));
}

fn sasl_case(release: Release, voters: Voters) -> Case {
    let mut case = Case::new(release, voters, 1);
    case.protocol = "SASL_SSL";
    let listener_key = |key: &str| format!("listener.name.controller.{key}");
    let plain = jaas_entry("plain.Plain", &format!(" user_{USER}=\"{USER}-password\""));
    case.settings = stores()
        .and(authorized(&format!("User:{USER}")))
        .with(listener_key("sasl.enabled.mechanisms"), format!("PLAIN,{SCRAM}"))
        .with(listener_key("plain.sasl.jaas.config"), plain)
        .with(
            listener_key("scram-sha-512.sasl.jaas.config"),
            jaas_entry("scram.Scram", ""),
        )
        .with("sasl.mechanism.controller.protocol", "PLAIN");
    case.client = store("truststore", &STORES.path().join("trust.p12"))
        .with("security.protocol", "SASL_SSL")
        .with("sasl.mechanism", "PLAIN")
        .with("sasl.jaas.config", jaas_entry("plain.Plain", ""));
    case
}

/// Selects SCRAM in the configuration files that are written from now on.
fn use_scram(quorum: &mut Quorum) {
    quorum.set("sasl.mechanism.controller.protocol", SCRAM);
    quorum.set_client("sasl.mechanism", SCRAM);
    quorum.set_client("sasl.jaas.config", &jaas_entry("scram.Scram", ""));
}

/// Restarts a node with a new configuration and waits for its credentials. Kafka must replay the log first.
fn restart_with_new_config(quorum: &mut Quorum, id: i32) {
    quorum.member_mut(id).kill();
    quorum.write_config(quorum.member(id));
    quorum.leader();
    quorum.start_member(id);
    quorum.wait_until_caught_up(&VOTERS);
    if quorum.is_bridge(id) {
        // After the second wait, the node knows that the records of the first are committed.
        quorum.wait_until_caught_up(&VOTERS);
    } else {
        quorum
            .member_mut(id)
            .wait_until_logged("InitializeNewPublishers: initializing ScramPublisher");
    }
}
