//! Tests of controller listener configuration.

use std::path::Path;

use super::*;

const PLAIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";

fn listener(security: &str, extra: &str) -> Result<ListenerConfig, ConfigError> {
    let text = format!(
        "node.id=1\nprocess.roles=controller\ncontroller.listener.names=INSIDE\n\
         controller.quorum.voters=1@c1:9093\nlisteners=INSIDE://:9093\n\
         listener.security.protocol.map=INSIDE:{security}\n{extra}\n"
    );
    let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
    let listeners = KafkaConfig::decode(properties).unwrap().controller_listeners();
    listeners.map(|mut listeners| listeners.remove(0))
}

fn error_message(security: &str, extra: &str) -> String {
    listener(security, extra).unwrap_err().to_string()
}

const STORE: &str = "ssl.keystore.location=/all.pem\nssl.keystore.type=PEM\n";

#[test]
fn plaintext_listener_has_defaults_and_ignores_security_keys() {
    let listener = listener("PLAINTEXT", "ssl.cipher.suites=x\nsasl.enabled.mechanisms=GSSAPI").unwrap();
    assert_eq!(
        (listener.name.as_str(), listener.host, listener.port),
        ("INSIDE", None, 9093)
    );
    assert!(listener.tls.is_none() && listener.sasl.is_none());
    assert_eq!(listener.limits.request_bytes_max, 104_857_600);
    assert_eq!(listener.limits.idle_timeout, Duration::from_secs(600));
    assert_eq!(
        listener.limits.connections_max,
        usize::MAX,
        "1,000 brokers need 5,000 connections"
    );
}

#[test]
fn broker_listeners_are_excluded() {
    let text = "node.id=1\nprocess.roles=broker,controller\ncontroller.listener.names=INSIDE,BESIDE\n\
                controller.quorum.voters=1@c1:9093\n\
                listeners=PLAINTEXT://:9092,INSIDE://c1:9093,BESIDE://[::1]:9094";
    let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
    let listeners = KafkaConfig::decode(properties)
        .unwrap()
        .controller_listeners()
        .unwrap();
    let ports: Vec<u16> = listeners.iter().map(|listener| listener.port).collect();
    assert_eq!(ports, [9093, 9094]);
    assert_eq!(listeners[0].limits.listener_count, 2);
    assert_eq!(listeners[1].host.as_deref(), Some("::1"));
}

#[test]
fn limits_use_kafka_keys_with_listener_overrides() {
    let keys = "socket.request.max.bytes=1000\nconnections.max.idle.ms=2000\nmax.connections=3\n\
                max.connections.per.ip=2\nconnection.failed.authentication.delay.ms=0\n\
                listener.name.inside.max.connections=4";
    let limits = listener("PLAINTEXT", keys).unwrap().limits;
    assert_eq!(
        (limits.request_bytes_max, limits.idle_timeout),
        (1000, Duration::from_secs(2))
    );
    assert_eq!(
        (limits.connections_max, limits.connections_per_address_max),
        (4, 2)
    );
    assert_eq!(limits.failed_auth_delay, Duration::ZERO);
    assert_eq!(limits.queued_bytes_max, 2000);
    let error = error_message("PLAINTEXT", "listener.name.inside.max.connections=0");
    let expected = "server.properties: listener.name.inside.max.connections=0: expected a positive number";
    assert_eq!(error, expected);
}

#[test]
fn negative_idle_timeout_means_unlimited() {
    let idle_timeout = |value: &str| {
        let listener = listener("PLAINTEXT", &format!("connections.max.idle.ms={value}"));
        listener.map(|listener| listener.limits.idle_timeout)
    };
    assert_eq!(idle_timeout("-1").unwrap(), Duration::MAX);
    assert_eq!(
        idle_timeout("9223372036854775807").unwrap(),
        Duration::from_millis(i64::MAX.cast_unsigned())
    );
    assert!(idle_timeout("0").is_err());
}

#[test]
fn queued_bytes_must_fit_one_request() {
    let limit = |bytes: &str| {
        let keys = format!("socket.request.max.bytes=1000\nqueued.max.request.bytes={bytes}");
        listener("PLAINTEXT", &keys).map(|listener| listener.limits.queued_bytes_max)
    };
    assert_eq!(limit("-1").unwrap(), 2000);
    assert_eq!(limit("1000").unwrap(), 1000);
    assert_eq!(limit("5000000000").unwrap(), u32::MAX);
    assert!(
        limit("999")
            .unwrap_err()
            .to_string()
            .contains("must be at least socket.request.max.bytes")
    );
}

#[test]
fn listener_key_store_overrides_global_one() {
    let tls = listener(
        "SSL",
        &format!("{STORE}listener.name.inside.ssl.keystore.location=/own.pem"),
    )
    .unwrap()
    .tls;
    let tls = tls.unwrap();
    assert_eq!(tls.identity.file.to_string(), "/own.pem");
    assert_eq!(tls.client_auth, ClientAuth::None);
    assert_eq!(tls.versions.len(), 2);
}

#[test]
fn cipher_suites_use_java_names() {
    let suites = |list: &str| {
        let tls = listener("SSL", &format!("{STORE}ssl.cipher.suites={list}"))
            .unwrap()
            .tls;
        tls.unwrap().cipher_suites.len()
    };
    assert_eq!(suites(""), 9);
    let both_versions = "TLS_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384";
    assert_eq!(suites(both_versions), 2);
    assert_eq!(
        suites(&format!("TLS_RSA_WITH_AES_256_CBC_SHA,{both_versions}")),
        2
    );
}

#[test]
fn sasl_listener_honors_only_prefixed_client_auth() {
    let auth = |security, key| {
        let scram = "sasl.enabled.mechanisms=SCRAM-SHA-512\n";
        let tls = listener(security, &format!("{STORE}{scram}{key}=required"))
            .unwrap()
            .tls;
        tls.unwrap().client_auth
    };
    let prefixed = "listener.name.inside.ssl.client.auth";
    assert_eq!(auth("SSL", "ssl.client.auth"), ClientAuth::Required);
    assert_eq!(auth("SASL_SSL", "ssl.client.auth"), ClientAuth::None);
    assert_eq!(auth("SASL_SSL", prefixed), ClientAuth::Required);
}

#[test]
fn plain_users_come_from_login_module() {
    let keys = format!(
        "sasl.enabled.mechanisms=PLAIN\nlistener.name.inside.plain.sasl.jaas.config={PLAIN_MODULE} required \
         username=\"me\" password=\"mine\" user_me=\"mine\" user_you=\"yours\";"
    );
    let config = listener("SASL_PLAINTEXT", &keys).unwrap();
    assert!(!format!("{config:?}").contains("yours"));
    let users = config.sasl.unwrap().plain_users;
    let users: Vec<(&str, &str)> = users
        .iter()
        .map(|(user, password)| (user.as_str(), password.0.as_str()))
        .collect();
    assert_eq!(users, [("me", "mine"), ("you", "yours")]);
}

#[test]
fn errors_name_key_and_fix_without_secrets() {
    let jaas = |text: &str| {
        format!("sasl.enabled.mechanisms=PLAIN\nlistener.name.inside.plain.sasl.jaas.config={text}")
    };
    let redacted = "listener.name.inside.plain.sasl.jaas.config=[redacted]: ";
    for (security, keys, expected) in [
        (
            "SSL",
            String::new(),
            "listener.name.inside.ssl.keystore.location is missing: set it to the key store".to_owned(),
        ),
        (
            "SSL",
            format!("{STORE}ssl.client.auth=maybe"),
            "ssl.client.auth=maybe: expected none, requested or required".to_owned(),
        ),
        (
            "SSL",
            format!("{STORE}ssl.enabled.protocols=TLSv1.1"),
            "ssl.enabled.protocols=TLSv1.1: none of these".to_owned(),
        ),
        (
            "SSL",
            format!("{STORE}ssl.cipher.suites=TLS_RSA_WITH_AES_256_CBC_SHA"),
            "ssl.cipher.suites=TLS_RSA_WITH_AES_256_CBC_SHA: none of these".to_owned(),
        ),
        (
            "SSL",
            format!("{STORE}listener.name.inside.ssl.principal.mapping.rules=CN"),
            "listener.name.inside.ssl.principal.mapping.rules=CN: expected RULE: or DEFAULT at \"CN\""
                .to_owned(),
        ),
        (
            "SASL_PLAINTEXT",
            "sasl.enabled.mechanisms=".to_owned(),
            "listener.name.inside.sasl.enabled.mechanisms is missing: set listener.name.".to_owned(),
        ),
        (
            "SASL_PLAINTEXT",
            "sasl.enabled.mechanisms=PLAIN,NTLM".to_owned(),
            "sasl.enabled.mechanisms=PLAIN,NTLM: NTLM is not supported".to_owned(),
        ),
        (
            "SASL_PLAINTEXT",
            "sasl.enabled.mechanisms=PLAIN\nplain.sasl.jaas.config=hush".to_owned(),
            format!(
                "listener.name.inside.plain.sasl.jaas.config is missing: set it to {PLAIN_MODULE} required \
                 user_"
            ),
        ),
        (
            "SASL_PLAINTEXT",
            jaas("hush"),
            format!("{redacted}a login module in sasl.jaas.config"),
        ),
        (
            "SASL_PLAINTEXT",
            jaas("x required user_a=hush;"),
            format!("{redacted}x is not the login module"),
        ),
        (
            "SASL_PLAINTEXT",
            jaas(&format!("{PLAIN_MODULE} required password=hush;")),
            format!("{redacted}no users are defined"),
        ),
        (
            "SASL_PLAINTEXT",
            "sasl.enabled.mechanisms=SCRAM-SHA-256\nconnections.max.reauth.ms=1h".to_owned(),
            "connections.max.reauth.ms=1h: expected a number".to_owned(),
        ),
    ] {
        let error = error_message(security, &keys);
        assert!(
            error.starts_with(&format!("server.properties: {expected}")),
            "{error}"
        );
        assert!(!error.contains("hush"), "{error}");
    }
}

#[test]
fn mechanism_reauth_key_overrides_global_key() {
    let keys = "sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512\nconnections.max.reauth.ms=1000\n\
                listener.name.inside.connections.max.reauth.ms=2000\n\
                listener.name.inside.scram-sha-512.connections.max.reauth.ms=0";
    let lifetimes = listener("SASL_PLAINTEXT", keys)
        .unwrap()
        .sasl
        .unwrap()
        .session_lifetimes;
    assert_eq!(
        lifetimes,
        [(SaslMechanism::ScramSha256, Duration::from_secs(2))].into()
    );
}

#[test]
fn default_principal_builder_may_be_explicit() {
    let builder = "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder";
    let keys = format!("{STORE}principal.builder.class={builder}\nssl.principal.mapping.rules=DEFAULT");
    assert!(listener("SSL", &keys).is_ok());
}
