//! Tests with Apache Kafka's command-line tools as clients.

use std::path::Path;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use kraft_bridge_config::{KafkaConfig, ListenerConfig, Properties, SaslMechanism, View};
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{Call, IdentityProvider, Tool, Tools, keystore};
use kraft_bridge_network::listener::SocketServer;
use tokio::task::block_in_place;

use super::handler::{PrincipalEcho, TOKEN, TOKEN_OWNER, TOKEN_SECRET};
use super::jks_stores;

const PLAIN: &str = "sasl.enabled.mechanisms=PLAIN\nlistener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
     required user_alice=\"alice-password\";\n";

/// Trusts a version 1 certificate itself. Java presents it only if the listener also names its CA.
const WITH_VERSION_1: &str = concat!(
    "ssl.truststore.type=PEM\nssl.truststore.location=",
    env!("CARGO_MANIFEST_DIR"),
    "/fixtures/jks/ca-and-version-1.pem\n"
);

static PROVIDER: LazyLock<IdentityProvider> =
    LazyLock::new(|| IdentityProvider::start(Duration::from_secs(3600)).unwrap());

/// A listener configuration and the matching client properties.
struct Case {
    security: &'static str,
    server_keys: String,
    client_keys: String,
}

impl Case {
    fn new(security: &'static str, server_keys: impl Into<String>, client_keys: impl Into<String>) -> Case {
        Case {
            security,
            server_keys: server_keys.into(),
            client_keys: client_keys.into(),
        }
    }

    /// Opens the listener and writes the client properties. Returns the server and `ADDRESS FILE`.
    async fn open(&self, file: &Path) -> (SocketServer, String) {
        let handler = Arc::new(PrincipalEcho::default());
        let listener = config(self.security, &self.server_keys);
        let server = SocketServer::bind(listener, Arc::clone(&handler)).await.unwrap();
        handler.port.set(server.address().port()).unwrap();
        let properties = format!("security.protocol={}\n{}", self.security, self.client_keys);
        std::fs::write(file, properties).unwrap();
        let arguments = format!("{} {}", server.address(), file.display());
        (server, arguments)
    }
}

/// Requests the cluster ID, which the handler sets to the client's principal.
fn cluster_ids(version: &str, targets: &[String]) -> anyhow::Result<Vec<String>> {
    let option = if version == KAFKA_3_9 {
        "--config"
    } else {
        "--command-config"
    };
    let calls: Vec<Call> = targets
        .iter()
        .map(|target| {
            let (address, file) = target.split_once(' ').expect("an address and a file");
            let arguments = format!("cluster-id --bootstrap-controller {address} {option} {file}");
            Call::new(Tool::Cluster, &arguments)
        })
        .collect();
    block_in_place(|| {
        Tools::new(version)?
            .with_jvm_argument(PROVIDER.jvm_argument())
            .run(&calls)
    })
}

/// Returns a case that authenticates with `mechanism`, and the principal that results.
fn sasl_case(mechanism: SaslMechanism) -> Option<(Case, &'static str)> {
    let name = mechanism.name();
    let enabled = format!("sasl.enabled.mechanisms={name}");
    let scram = sasl_properties(name, "scram,user=1", "scram-password");
    Some(match mechanism {
        // It needs a KDC and a process of its own: see the `kerberos` module.
        SaslMechanism::Gssapi => return None,
        SaslMechanism::Plain => {
            let client = sasl_properties(name, "alice", "alice-password");
            (Case::new("SASL_PLAINTEXT", PLAIN, client), "User:alice")
        }
        SaslMechanism::ScramSha256 => (Case::new("SASL_PLAINTEXT", enabled, scram), "User:scram,user=1"),
        SaslMechanism::ScramSha512 => {
            let server = stores("server", "other") + &enabled;
            let client = stores("other", "server") + &scram;
            (Case::new("SASL_SSL", server, client), "User:scram,user=1")
        }
        SaslMechanism::OAuthBearer => (oauth_case(""), "User:alice"),
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn kafka_tools_authenticate_with_every_protocol() {
    let mutual_tls = Case::new(
        "SSL",
        stores("server", "other") + "ssl.client.auth=required",
        stores("other", "server"),
    );
    let dir = tempfile::tempdir().unwrap();
    let mut cases = vec![
        (Case::new("PLAINTEXT", "", ""), "User:ANONYMOUS"),
        (mutual_tls, "User:CN=broker"),
        (pem_case(dir.path()), "User:CN=broker"),
        (jks_case("version-1", "", "TLSv1.2"), "User:CN=localhost"),
        (
            jks_case("version-1", WITH_VERSION_1, "TLSv1.3"),
            "User:CN=localhost",
        ),
        (jks_case("version-1", "", "TLSv1.3"), "User:CN=localhost"),
        (jks_case("version-1-ca", "", "TLSv1.3"), "User:CN=localhost"),
        (token_case("SCRAM-SHA-256", TOKEN_SECRET), TOKEN_OWNER),
        (token_case("SCRAM-SHA-512", TOKEN_SECRET), TOKEN_OWNER),
    ];
    cases.extend(SaslMechanism::ALL.into_iter().filter_map(sasl_case));
    let (mut servers, mut targets, mut expected) = (Vec::new(), Vec::new(), Vec::new());
    for (index, (case, principal)) in cases.iter().enumerate() {
        let (server, target) = case.open(&dir.path().join(index.to_string())).await;
        servers.push(server);
        targets.push(target);
        expected.push(format!("Cluster ID: {principal}\n"));
    }
    for version in [KAFKA_3_9, KAFKA_NEWEST] {
        assert_eq!(cluster_ids(version, &targets).unwrap(), expected, "{version}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn kafka_tools_show_the_authentication_error() {
    let password_case = Case::new(
        "SASL_PLAINTEXT",
        PLAIN,
        sasl_properties("PLAIN", "alice", "wrong"),
    );
    for (expected, case) in [
        ("PLAIN: invalid username or password", password_case),
        (
            "SCRAM-SHA-512: invalid username or password",
            token_case("SCRAM-SHA-512", b"another secret"),
        ),
        (
            "OAUTHBEARER: invalid token",
            oauth_case("sasl.oauthbearer.expected.audience=other"),
        ),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let (_server, target) = case.open(&dir.path().join("client.properties")).await;
        let error = format!("{:?}", cluster_ids(KAFKA_NEWEST, &[target]).unwrap_err());
        let expected =
            format!("SaslAuthenticationException: Authentication failed with SASL mechanism {expected}");
        assert!(error.contains(&expected), "{error}");
    }
}

/// Returns a case of mutual TLS in which both sides use the key store `own`. The listener trusts the CAs,
/// unless `trust` overrides that.
fn jks_case(own: &str, trust: &str, version: &str) -> Case {
    let server = format!("{trust}ssl.client.auth=required\nssl.enabled.protocols={version}");
    let client = jks_stores(own, "ca") + "ssl.endpoint.identification.algorithm=";
    Case::new("SSL", jks_stores(own, "ca") + &server, client)
}

/// Returns a case that authenticates with OAUTHBEARER, to a listener with the `extra` keys.
fn oauth_case(extra: &str) -> Case {
    let server = PROVIDER.listener_properties("CONTROLLER", "controller").text() + extra;
    Case::new(
        "SASL_PLAINTEXT",
        server,
        PROVIDER.client_properties("alice").text(),
    )
}

/// Returns a case of mutual TLS in which the listener has PEM stores in `dir`.
fn pem_case(dir: &Path) -> Case {
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/tls");
    let server = [("keystore", "server.p12"), ("truststore", "trusts-other.p12")].map(|(kind, store)| {
        let path = dir.join(format!("{kind}.pem"));
        keystore::export_pem(&path, &fixtures.join(store), "store-password").unwrap();
        format!("ssl.{kind}.type=PEM\nssl.{kind}.location={}\n", path.display())
    });
    Case::new(
        "SSL",
        server.concat() + "ssl.client.auth=required",
        stores("other", "server"),
    )
}

/// Returns a case that authenticates with a delegation token.
fn token_case(mechanism: &str, secret: &[u8]) -> Case {
    let properties = sasl_properties(mechanism, TOKEN, &BASE64_STANDARD.encode(secret));
    Case::new(
        "SASL_PLAINTEXT",
        format!("sasl.enabled.mechanisms={mechanism}"),
        properties.replace(';', " tokenauth=\"true\";"),
    )
}

/// Returns the configuration of a controller's only listener, with the given extra keys.
fn config(security: &str, extra: &str) -> ListenerConfig {
    let text = format!(
        "node.id=1\nprocess.roles=controller\ncontroller.listener.names=CONTROLLER\n\
         controller.quorum.voters=1@127.0.0.1:9093\nlisteners=CONTROLLER://127.0.0.1:0\n\
         listener.security.protocol.map=CONTROLLER:{security}\n{extra}\n"
    );
    let properties = Properties::decode(Path::new("server.properties"), text.as_bytes())
        .unwrap()
        .resolved(&View::LOCAL);
    let config = KafkaConfig::decode(properties).unwrap();
    config.controller_listeners().unwrap().remove(0)
}

/// Returns the `ssl.*` keys for the key store `own` and the trust store for `peer`.
fn stores(own: &str, peer: &str) -> String {
    let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures/tls");
    format!(
        "ssl.keystore.location={dir}/{own}.p12\nssl.truststore.location={dir}/trusts-{peer}.p12\n\
         ssl.keystore.type=PKCS12\nssl.keystore.password=store-password\n\
         ssl.truststore.type=PKCS12\nssl.truststore.password=store-password\n"
    )
}

fn sasl_properties(mechanism: &str, user: &str, password: &str) -> String {
    let module = match mechanism {
        "PLAIN" => "org.apache.kafka.common.security.plain.PlainLoginModule",
        _ => "org.apache.kafka.common.security.scram.ScramLoginModule",
    };
    format!(
        "sasl.mechanism={mechanism}\nsasl.jaas.config={module} required username=\"{user}\" \
         password=\"{password}\";\n"
    )
}
