//! OAUTHBEARER and re-authentication between kraft-bridge and Apache Kafka, in both directions.

use std::path::{Path, PathBuf};
use std::time::Duration;

use kraft_bridge_config::KafkaConfig;
use kraft_bridge_config::oauth::BrokerOAuth;
use kraft_bridge_harness::controllers;
use kraft_bridge_harness::oauth::{CLIENT_SECRET, PACKAGE};
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{IdentityProvider, Process, Properties, QuorumConfig, free_port, kafka};
use kraft_bridge_network::client::PeerPool;
use kraft_bridge_protocol::rpc::AnyResponse;

use crate::network::peer_pool::describe_quorum;
use crate::{CLUSTER_ID, PROGRAM, fresh_dir, serve};

const TOKEN_LIFETIME: Duration = Duration::from_secs(6);
const TIMEOUT: Duration = Duration::from_secs(120);
const PREFIX: &str = "listener.name.controller.oauthbearer.";

/// Returns the settings for a controller listener with OAUTHBEARER.
fn secured(provider: &IdentityProvider) -> Properties {
    provider
        .listener_properties("CONTROLLER", "node")
        .with(
            "listener.security.protocol.map",
            "CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT",
        )
        .with("sasl.mechanism.controller.protocol", "OAUTHBEARER")
}

/// Writes the files of an Apache Kafka node in `dir`, and returns the path of its configuration.
fn node(dir: &Path, id: i32, settings: Properties) -> PathBuf {
    let logs = dir.join("logs");
    std::fs::create_dir_all(&logs).unwrap();
    let meta = Properties::new()
        .with("version", 1)
        .with("cluster.id", CLUSTER_ID);
    meta.with("node.id", id)
        .write(&logs.join("meta.properties"))
        .unwrap();
    let config = dir.join("node.properties");
    settings.with("log.dirs", logs.display()).write(&config).unwrap();
    config
}

fn controller(dir: &Path, port: u16, settings: Properties) -> PathBuf {
    let settings = settings
        .and(QuorumConfig::single(1, port).node("controller", 1))
        .with("listeners", format!("CONTROLLER://127.0.0.1:{port}"))
        .with("controller.quorum.request.timeout.ms", TIMEOUT.as_millis());
    node(dir, 1, settings)
}

fn broker(dir: &Path, id: i32, controller_port: u16, settings: Properties) -> PathBuf {
    let listener = format!("PLAINTEXT://127.0.0.1:{}", free_port().unwrap());
    let broker = QuorumConfig::single(3000, controller_port).node("broker", id);
    node(dir, id, settings.and(broker).with("listeners", listener))
}

#[test]
#[ignore = "soak test"]
fn brokers_reauthenticate_across_token_expiry_and_key_rotation() {
    let dir = fresh_dir("oauth-brokers");
    std::fs::create_dir(&dir).unwrap();
    let provider = IdentityProvider::start(TOKEN_LIFETIME).unwrap();
    let port = free_port().unwrap();
    let configs =
        controllers::format(PROGRAM, &dir, &[port], CLUSTER_ID, "3.9", &secured(&provider)).unwrap();
    let mut command = serve(&configs[0]);
    command.env("RUST_LOG", "info,kraft_bridge_network=debug");
    let mut controller = Process::start("the controller", command, &dir.join("controller.out")).unwrap();
    controller.wait_until_listening(port).unwrap();

    for (id, version) in [(1, KAFKA_3_9), (2, KAFKA_NEWEST)] {
        // Only the controller meets an unknown key. Kafka 4.4 validates its own token, and keeps using the old
        // one until it has reloaded the keys.
        provider.rotate_key().unwrap();
        let config = broker(&dir.join(version), id, port, secured(&provider));
        let broker = kafka::start(version, &config, &[provider.jvm_argument()]).unwrap();
        let (start, issued) = (controller.output().unwrap().len(), provider.tokens_issued());
        let has_renewed = |log: &str| {
            Ok(log[start..].matches("Client re-authenticated").count() >= 6
                && provider.tokens_issued() >= issued + 3)
        };
        controller.wait_until(TIMEOUT, has_renewed).unwrap();
        let log = controller.output().unwrap();
        assert!(!log[start..].contains("Connection closed abnormally"), "{log}");
        broker.kill().unwrap();
    }
    let log = controller.output().unwrap();
    // Every JWT starts with these letters.
    assert!(!log.contains(CLIENT_SECRET) && !log.contains("eyJ"), "{log}");
}

/// Starts an Apache Kafka controller, and sends it requests for `duration` with the controller's own settings.
async fn send_requests(version: &str, settings: Properties, jvm_arguments: &[String], duration: Duration) {
    let (dir, port) = (tempfile::tempdir().unwrap(), free_port().unwrap());
    let config = controller(dir.path(), port, settings);
    let _kafka = kafka::start(version, &config, jvm_arguments).unwrap();
    let (peers, _lost) =
        PeerPool::new(&KafkaConfig::load(&config).unwrap().quorum_client().unwrap()).unwrap();
    let peer = format!("127.0.0.1:{port}").parse().unwrap();
    let pause = Duration::from_millis(100);
    for _ in 0..duration.as_millis() / pause.as_millis() {
        let response = peers.send(&peer, describe_quorum()).await;
        assert!(
            matches!(response, Ok(AnyResponse::DescribeQuorum(_))),
            "{version}: {response:?}"
        );
        tokio::time::sleep(pause).await;
    }
}

#[tokio::test]
#[ignore = "soak test"]
async fn client_outlives_its_sessions_and_tokens() {
    let provider = IdentityProvider::start(TOKEN_LIFETIME).unwrap();
    for version in [KAFKA_3_9, KAFKA_NEWEST] {
        let settings = secured(&provider).with("connections.max.reauth.ms", 3000);
        send_requests(
            version,
            settings,
            &[provider.jvm_argument()],
            TOKEN_LIFETIME * 3 / 2,
        )
        .await;
    }
}

#[tokio::test]
#[ignore = "soak test"]
async fn default_validator_accepts_the_unsecured_token() {
    let jaas = format!(
        "{PACKAGE}.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=\"node\" \
         unsecuredLoginListClaim_scope=\",a,b\" unsecuredValidatorRequiredScope=\"b\" unsecuredLoginExtension_trace=\"x\";"
    );
    let settings = Properties::new()
        .with("listener.security.protocol.map", "CONTROLLER:SASL_PLAINTEXT")
        .with("sasl.enabled.mechanisms", "OAUTHBEARER")
        .with("sasl.mechanism.controller.protocol", "OAUTHBEARER")
        .with(format!("{PREFIX}sasl.jaas.config"), jaas);
    send_requests(KAFKA_3_9, settings, &[], Duration::from_millis(100)).await;
}

/// Each setting that `prepare-broker` reports keeps the newest release from starting.
#[test]
#[ignore = "soak test"]
fn newest_kafka_does_not_start_with_the_reported_settings() {
    let provider = IdentityProvider::start(TIMEOUT).unwrap();
    let fails = |config: &Path, jvm_argument: String, message: &str| -> BrokerOAuth {
        let command = kafka::command(KAFKA_NEWEST, config, &[jvm_argument]).unwrap();
        let mut process = kafka::spawn(command, config).unwrap();
        process.wait_until_logged(message).unwrap();
        process.wait_until_logged(kafka::STARTED).unwrap_err();
        KafkaConfig::load(config).unwrap().broker_oauth()
    };
    let dir = tempfile::tempdir().unwrap();
    let server = |name: &str, settings| controller(&dir.path().join(name), free_port().unwrap(), settings);
    let issuer = "sasl.oauthbearer.expected.issuer";

    let removed = format!("{PACKAGE}.secured.OAuthBearerValidatorCallbackHandler");
    let settings = secured(&provider).with(format!("{PREFIX}sasl.server.callback.handler.class"), &removed);
    let found = fails(&server("removed", settings), provider.jvm_argument(), &removed);
    assert_eq!(found.removed_handlers.len(), 1);

    let found = fails(
        &server("urls", secured(&provider)),
        "-Dunrelated=1".to_owned(),
        "oauthbearer.allowed.urls",
    );
    assert_eq!(found.urls, [provider.jwks_url(), provider.token_url()].into());

    let without_issuer = secured(&provider).with(issuer, "");
    let as_client = broker(
        &dir.path().join("client"),
        1,
        free_port().unwrap(),
        without_issuer.clone(),
    );
    for config in [server("issuer", without_issuer), as_client] {
        let found = fails(
            &config,
            provider.jvm_argument(),
            &format!("requires \"{issuer}\""),
        );
        assert_eq!(
            found.missing_keys,
            [format!("listener.name.controller.{issuer}")].into()
        );
    }
}
