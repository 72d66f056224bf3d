//! Checks for every authentication method and for the error messages of failed connections.

use std::path::{Path, PathBuf};

use kraft_bridge_harness::{Properties, keystore};

use super::dump::{dump, dump_with, of_type};
use super::node::{Node, STORE_PASSWORD, STORES};
use super::status::status;
use crate::CLUSTER_ID;

fn config(protocol: &str) -> Properties {
    Properties::new()
        .with("security.protocol", protocol)
        .with("default.api.timeout.ms", 5_000)
}

fn trusting(config: Properties, store: &str) -> Properties {
    config
        .with("ssl.truststore.location", STORES.path().join(store).display())
        .with("ssl.truststore.type", "PKCS12")
        .with("ssl.truststore.password", STORE_PASSWORD)
}

/// Returns the settings for TLS with a client certificate.
fn mutual_tls() -> Properties {
    trusting(config("SSL"), "trusts-server.p12")
        .with(
            "ssl.keystore.location",
            STORES.path().join("client.p12").display(),
        )
        .with("ssl.keystore.type", "PKCS12")
        .with("ssl.keystore.password", STORE_PASSWORD)
}

/// Like [`mutual_tls`], but with PEM stores in `dir`.
fn mutual_tls_with_pem(dir: &Path) -> Properties {
    let mut settings = config("SSL");
    for (kind, store) in [("keystore", "client.p12"), ("truststore", "trusts-server.p12")] {
        let path = dir.join(format!("{kind}.pem"));
        keystore::export_pem(&path, &STORES.path().join(store), STORE_PASSWORD).unwrap();
        settings = settings
            .with(format!("ssl.{kind}.location"), path.display())
            .with(format!("ssl.{kind}.type"), "PEM");
    }
    settings
}

fn plain(user: &str, password: &str) -> Properties {
    let module = "org.apache.kafka.common.security.plain.PlainLoginModule";
    trusting(config("SASL_SSL"), "trusts-server.p12")
        .with("sasl.mechanism", "PLAIN")
        .with("sasl.jaas.config", jaas_entry(module, user, password))
}

fn scram(mechanism: &str, password: &str) -> Properties {
    let module = "org.apache.kafka.common.security.scram.ScramLoginModule";
    config("SASL_PLAINTEXT")
        .with("sasl.mechanism", mechanism)
        .with("sasl.jaas.config", jaas_entry(module, "admin", password))
}

fn jaas_entry(module: &str, user: &str, password: &str) -> String {
    format!("{module} required username=\"{user}\" password=\"{password}\";")
}

/// Dumps the log through a listener with these properties. Returns the number of partition records.
fn read(node: &Node, uri: &str, properties: &Properties) -> Result<usize, String> {
    let file: PathBuf = node.dir.path().join("client.properties");
    properties.write(&file).unwrap();
    dump(uri, Some(&file)).map(|lines| of_type(&lines, "PartitionRecord").len())
}

pub(crate) fn assert_every_mechanism_works(node: &Node) {
    let any_name = mutual_tls().with("ssl.endpoint.identification.algorithm", "");
    for (listener, host, properties) in [
        ("TLS", "127.0.0.1", mutual_tls()),
        ("TLS", "localhost", any_name),
        ("TLS", "127.0.0.1", mutual_tls_with_pem(node.dir.path())),
        ("PASSWORDS", "127.0.0.1", plain("admin", "admin-password")),
        ("SCRAM", "127.0.0.1", scram("SCRAM-SHA-256", "other-password")),
        ("SCRAM", "127.0.0.1", scram("SCRAM-SHA-512", "admin-password")),
    ] {
        let uri = node.uri(listener, host);
        assert_eq!(read(node, &uri, &properties), Ok(3), "{listener}");
    }
}

pub(crate) fn assert_errors_suggest_a_fix(node: &Node) {
    for (listener, host, properties, expected) in [
        (
            "PASSWORDS",
            "127.0.0.1",
            plain("alice", "alice-password"),
            "--add --allow-principal User:alice --operation ClusterAction --cluster`",
        ),
        (
            "PASSWORDS",
            "127.0.0.1",
            plain("admin", "open-sesame"),
            "rejected authentication as \"admin\"",
        ),
        (
            "SCRAM",
            "127.0.0.1",
            scram("SCRAM-SHA-512", "open-sesame"),
            "rejected authentication as \"admin\"",
        ),
        (
            "SCRAM",
            "127.0.0.1",
            scram("SCRAM-SHA-256", "admin-password"),
            "rejected authentication as \"admin\"",
        ),
        (
            "SCRAM",
            "127.0.0.1",
            plain("admin", "admin-password").with("security.protocol", "SASL_PLAINTEXT"),
            "does not support SASL mechanism PLAIN (enabled: SCRAM-SHA-",
        ),
        (
            "TLS",
            "localhost",
            mutual_tls(),
            "use a host name from the server certificate",
        ),
        (
            "TLS",
            "127.0.0.1",
            trusting(mutual_tls(), "trusts-client.p12"),
            "the server certificate is not signed by a trusted CA",
        ),
        (
            "TLS",
            "127.0.0.1",
            trusting(config("SSL"), "trusts-server.p12"),
            "requires a trusted client certificate (ssl.keystore.location)",
        ),
        (
            "TLS",
            "127.0.0.1",
            mutual_tls().with("ssl.truststore.password", "open-sesame"),
            "trusts-server.p12: wrong store password",
        ),
        (
            "TLS",
            "127.0.0.1",
            config("PLAINTEXT"),
            "set security.protocol to SSL",
        ),
        (
            "CONTROLLER",
            "127.0.0.1",
            mutual_tls(),
            "check that the listener uses TLS",
        ),
        (
            "CLIENTS",
            "127.0.0.1",
            config("PLAINTEXT"),
            "specify a controller listener, not a broker listener",
        ),
        (
            "SCRAM",
            "127.0.0.1",
            config("PLAINTEXT"),
            "security.protocol matches the listener",
        ),
    ] {
        let uri = node.uri(listener, host);
        let error = read(node, &uri, &properties).unwrap_err();
        assert!(error.contains(expected), "{listener}: {error}");
        assert!(
            !error.contains("open-sesame") && !error.contains("-password"),
            "{error}"
        );
    }
}

pub(crate) fn assert_status_authenticates(node: &Node) {
    let file = node.dir.path().join("client.properties");
    let run_status = |listener, properties: Properties| {
        properties.write(&file).unwrap();
        status(&node.uri(listener, "127.0.0.1"), Some(&file))
    };
    for (listener, properties) in [
        ("TLS", mutual_tls()),
        ("PASSWORDS", plain("admin", "admin-password")),
    ] {
        assert_eq!(
            run_status(listener, properties).unwrap()["leaderId"],
            1,
            "{listener}"
        );
    }
    let error = run_status("PASSWORDS", plain("alice", "alice-password")).unwrap_err();
    assert!(
        error.contains("--allow-principal User:alice --operation Describe --cluster`"),
        "{error}"
    );
    let error = run_status("CLIENTS", config("PLAINTEXT")).unwrap_err();
    assert!(error.contains("specify a controller listener"), "{error}");
}

pub(crate) fn assert_wrong_cluster_id_is_rejected(node: &Node) {
    let uri = node.uri("CONTROLLER", "127.0.0.1");
    dump_with(&uri, &["--cluster-id", CLUSTER_ID]).unwrap();
    let error = dump_with(&uri, &["--cluster-id", "I0WzDjMqQ0eYbH4v0yRaXw"]).unwrap_err();
    assert!(
        error.contains("does not belong to cluster I0WzDjMqQ0eYbH4v0yRaXw"),
        "{error}"
    );
}
