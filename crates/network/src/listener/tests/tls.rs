//! Tests of TLS listeners.

use std::path::Path;

use kraft_bridge_config::{ClientConfig, ClientTls, ListenerConfig, Properties, View};
use kraft_bridge_protocol::rpc::{ApiVersionsRequest, ErrorCode};

use super::{STORE_PASSWORD, TestClient, config, open, server_stores, store};

fn listener(security: &str, extra: &str) -> ListenerConfig {
    config(security, &format!("{}{extra}", server_stores()))
}

/// Returns client settings that trust the server and present the certificate from the given key store.
fn client_tls(identity: Option<&str>) -> ClientTls {
    let mut text = format!(
        "security.protocol=SSL\nssl.truststore.location={}\nssl.truststore.type=PKCS12\n\
         ssl.truststore.password={STORE_PASSWORD}\n",
        store("trusts-server.p12")
    );
    if let Some(name) = identity {
        text += &format!(
            "ssl.keystore.location={}\nssl.keystore.type=PKCS12\nssl.keystore.password={STORE_PASSWORD}\n",
            store(name)
        );
    }
    let properties = Properties::decode(Path::new("client.properties"), text.as_bytes())
        .unwrap()
        .resolved(&View::LOCAL);
    ClientConfig::decode(&properties).unwrap().tls.unwrap()
}

/// Returns the client's principal on the listener, or `None` if the client is rejected.
async fn principal(listener: ListenerConfig, identity: Option<&str>) -> Option<String> {
    let server = open(listener).await;
    let mut client = TestClient::connect_tls(server.address(), &client_tls(identity))
        .await
        .ok()?;
    // In TLS 1.3, the client learns of a rejected certificate only after the handshake.
    client.principal().await
}

#[tokio::test]
async fn client_auth_modes_are_enforced() {
    let subject = || Some("User:CN=broker".to_owned());
    let anonymous = || Some("User:ANONYMOUS".to_owned());
    for (client_auth, no_cert, trusted_cert, untrusted_cert) in [
        ("none", anonymous(), anonymous(), anonymous()),
        ("requested", anonymous(), subject(), None),
        ("required", None, subject(), None),
    ] {
        let listener = || listener("SSL", &format!("ssl.client.auth={client_auth}"));
        assert_eq!(principal(listener(), None).await, no_cert, "{client_auth}");
        assert_eq!(
            principal(listener(), Some("other.p12")).await,
            trusted_cert,
            "{client_auth}"
        );
        assert_eq!(
            principal(listener(), Some("server.p12")).await,
            untrusted_cert,
            "{client_auth}"
        );
    }
}

#[tokio::test]
async fn principal_mapping_rules_are_applied() {
    for (rule, name) in [
        ("RULE:^CN=(.*)$/$1/U,DEFAULT", Some("User:BROKER")),
        ("RULE:^CN=admin$/admin/", None),
    ] {
        let keys = format!("ssl.client.auth=required\nssl.principal.mapping.rules={rule}");
        let principal = principal(listener("SSL", &keys), Some("other.p12")).await;
        assert_eq!(principal.as_deref(), name);
    }
}

#[tokio::test]
async fn tls_1_2_and_1_3_are_supported() {
    for version in ["TLSv1.2", "TLSv1.3"] {
        let listener = listener(
            "SSL",
            &format!("ssl.client.auth=required\nssl.enabled.protocols={version}"),
        );
        assert_eq!(
            principal(listener, Some("other.p12")).await.unwrap(),
            "User:CN=broker"
        );
    }
}

#[tokio::test]
async fn sasl_principal_overrides_the_certificate() {
    let extra = "ssl.client.auth=required\nsasl.enabled.mechanisms=PLAIN\nlistener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule \
         required user_alice=\"alice-password\";";
    let prefixed = extra.replace("ssl.client.auth", "listener.name.controller.ssl.client.auth");
    for (extra, identity, is_accepted) in [
        (extra, None, true),
        (&prefixed, None, false),
        (&prefixed, Some("other.p12"), true),
    ] {
        let server = open(listener("SASL_SSL", extra)).await;
        let client = TestClient::connect_tls(server.address(), &client_tls(identity)).await;
        let mut client = client.unwrap();
        let request = ApiVersionsRequest::default();
        assert_eq!(client.call(&request, 0).await.is_some(), is_accepted);
        if is_accepted {
            let error = client.authenticate("PLAIN", "alice", "alice-password").await;
            assert_eq!(error, ErrorCode::None);
            assert_eq!(client.principal().await.unwrap(), "User:alice");
        }
    }
}

#[tokio::test]
async fn plaintext_client_is_disconnected() {
    let server = open(listener("SSL", "")).await;
    let mut client = TestClient::connect(server.address()).await;
    client.send(b"GET / HTTP/1.1\r\n\r\n").await;
    client.wait_for_close().await;
}

#[tokio::test]
async fn invalid_store_error_names_the_file() {
    let text = server_stores().replace(
        "ssl.keystore.password=store-password",
        "ssl.keystore.password=wrong",
    );
    let config = config("SSL", &text);
    let handler = std::sync::Arc::new(super::StubHandler::default());
    let error = super::SocketServer::bind(config, handler)
        .await
        .unwrap_err()
        .to_string();
    let expected = format!(
        "listener CONTROLLER: server.properties: ssl.keystore.location={}: wrong store password; check \
         ssl.keystore.password",
        store("server.p12")
    );
    assert_eq!(error, expected);
}
