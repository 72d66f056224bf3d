use std::path::Path;
use std::time::Duration;

use super::*;
use crate::{ClientConfig, KafkaConfig, SaslCredentials};

const MODULE: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
const PREFIX: &str = "listener.name.c.oauthbearer.";
const SECRET: &str = "clientId=app clientSecret=hush";

fn properties(text: &str) -> Properties {
    Properties::decode(Path::new("f"), text.as_bytes()).unwrap()
}

fn oauth(config: ClientConfig) -> OAuthCredentials {
    match config.credentials {
        Some(SaslCredentials::OAuth(credentials)) => credentials,
        other => panic!("{other:?}"),
    }
}

fn client(options: &str, keys: &str) -> Result<OAuthCredentials, ConfigError> {
    let text = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.jaas.config={MODULE} {options};\n\
         {}={}\n{TOKEN_URL}=https://idp/token\n{keys}",
        LOGIN.key,
        LOGIN.class()
    );
    ClientConfig::decode(&properties(&text)).map(oauth)
}

fn retrieval(credentials: OAuthCredentials) -> TokenRetrieval {
    match credentials.source {
        TokenSource::Endpoint(retrieval) => TokenRetrieval::clone(&retrieval),
        other => panic!("{other:?}"),
    }
}

fn node(keys: &str) -> KafkaConfig {
    let text = format!(
        "node.id=1\nprocess.roles=controller\ncontroller.listener.names=C\ncontroller.quorum.voters=1@c:1\n\
         listeners=C://c:1\nlistener.security.protocol.map=C:SASL_PLAINTEXT\nsasl.enabled.mechanisms=OAUTHBEARER\n\
         sasl.mechanism.controller.protocol=OAUTHBEARER\n{keys}"
    );
    KafkaConfig::decode(properties(&text)).unwrap()
}

fn validator() -> String {
    format!(
        "{PREFIX}{}={}\n{JWKS_URL}=http://idp/keys\n",
        VALIDATOR.key,
        VALIDATOR.class()
    )
}

fn listener(keys: &str) -> Result<OAuthValidation, ConfigError> {
    let mut listeners = node(keys).controller_listeners()?;
    Ok(listeners.remove(0).sasl.unwrap().oauth.unwrap())
}

#[test]
fn grant_is_read_from_jaas_options_with_either_handler_package() {
    for package in ["", OLD_SUBPACKAGE] {
        let handler = format!("{}={PACKAGE}{package}{}", LOGIN.key, LOGIN.signed);
        let credentials = client(
            &format!("{SECRET} scope=kafka extension_cluster=\"a b\""),
            &handler,
        )
        .unwrap();
        assert!(!format!("{credentials:?}").contains("hush"));
        assert_eq!(credentials.extensions["cluster"], "a b");
        let grant = retrieval(credentials).grant.unwrap();
        assert_eq!((&*grant.client_id, &*grant.client_secret.0), ("app", "hush"));
        assert_eq!(
            (grant.scope.as_deref(), grant.is_url_encoded),
            (Some("kafka"), false)
        );
    }
}

#[test]
fn keys_of_kafka_4_1_override_jaas_options() {
    let keys = "sasl.oauthbearer.client.credentials.client.id=new\nsasl.oauthbearer.scope=all\n\
                sasl.oauthbearer.client.credentials.client.secret=other";
    let grant = retrieval(client(SECRET, keys).unwrap()).grant.unwrap();
    assert_eq!((&*grant.client_id, &*grant.client_secret.0), ("new", "other"));
    assert_eq!(grant.scope.as_deref(), Some("all"));
}

#[test]
fn token_file_needs_no_grant() {
    for url in ["file:/run/token", "file:///run/token"] {
        let retrieval = retrieval(client("", &format!("{TOKEN_URL}={url}")).unwrap());
        assert!(retrieval.grant.is_none());
        assert!(
            matches!(&retrieval.endpoint.location, OAuthLocation::File(file) if file.to_string() == "/run/token")
        );
    }
}

#[test]
fn https_uses_only_the_jaas_trust_store() {
    let store = "ssl.truststore.location=/kafka.pem\nssl.truststore.type=PEM";
    let tls = |options: &str| match retrieval(client(options, store).unwrap()).endpoint.location {
        OAuthLocation::Https(tls) => tls,
        other => panic!("{other:?}"),
    };
    assert!(tls(SECRET).trust.is_none());
    let own = tls(&format!(
        "{SECRET} ssl.truststore.location=\"/idp.pem\" ssl.truststore.type=PEM ssl.endpoint.identification.algorithm=\"\""
    ));
    assert!(own.verify_host_name);
    assert_eq!(own.trust.unwrap().file.to_string(), "/idp.pem");
}

#[test]
fn node_prefers_mechanism_keys_to_listener_keys_to_global_keys() {
    let keys = format!(
        "{PREFIX}sasl.jaas.config={MODULE} {SECRET};\n{PREFIX}{}={}\n\
         {TOKEN_URL}=http://global\nlistener.name.c.{TOKEN_URL}=http://listener\n{PREFIX}{TOKEN_URL}=http://own\n\
         sasl.login.read.timeout.ms=1\nlistener.name.c.sasl.login.read.timeout.ms=2\nsasl.login.retry.backoff.ms=3",
        LOGIN.key,
        LOGIN.class()
    );
    let endpoint = retrieval(oauth(node(&keys).quorum_client().unwrap())).endpoint;
    assert_eq!(endpoint.url, "http://own");
    assert_eq!(
        [endpoint.read_timeout, endpoint.backoff],
        [2, 3].map(Duration::from_millis)
    );
}

#[test]
fn default_handler_creates_unsecured_tokens() {
    let options = "unsecuredLoginStringClaim_sub=admin unsecuredLoginListClaim_scope=\"|a|b\" \
                   unsecuredLoginNumberClaim_level=2 unsecuredLoginExtension_trace=x";
    let credentials = client(options, &format!("{}=", LOGIN.key)).unwrap();
    assert_eq!(credentials.principal().unwrap(), "User:admin");
    assert_eq!(credentials.extensions["trace"], "x");
    let TokenSource::Unsecured(token) = credentials.source else {
        panic!("{credentials:?}");
    };
    assert_eq!(
        token.claims["scope"],
        Claim::List(vec!["a".to_owned(), "b".to_owned()])
    );
    assert_eq!(token.claims["level"], Claim::Number(2.0));
}

#[test]
fn client_errors_name_the_key_but_no_secret() {
    let retriever = format!("sasl.oauthbearer.jwt.retriever.class={PACKAGE}JwtBearerJwtRetriever");
    for (options, keys, expected) in [
        (
            "clientSecret=hush",
            "",
            "client.id is missing: set it, or the option clientId",
        ),
        (
            SECRET,
            "sasl.login.callback.handler.class=",
            "sasl.login.callback.handler.class is missing",
        ),
        (
            SECRET,
            "sasl.login.callback.handler.class=x.Y",
            "custom Java classes are not supported",
        ),
        (
            SECRET,
            &retriever,
            "the jwt-bearer grant and custom Java classes are not supported",
        ),
        (
            SECRET,
            "sasl.oauthbearer.assertion.file=/a",
            "assertions are not supported",
        ),
        (
            SECRET,
            "sasl.oauthbearer.token.endpoint.url=",
            "token.endpoint.url is missing",
        ),
        (
            SECRET,
            "sasl.oauthbearer.token.endpoint.url=idp:443",
            "expected https://HOST/PATH",
        ),
        (
            SECRET,
            "sasl.oauthbearer.token.endpoint.url=http://a:hush@idp/",
            "remove the user name",
        ),
        (
            SECRET,
            "sasl.login.refresh.window.factor=NaN",
            "expected a number from 0.5 to 1",
        ),
        (
            &format!("{SECRET} extension_auth=hush"),
            "",
            "extension_auth: an extension needs",
        ),
        (
            &format!("{SECRET} ssl.keystore.key=hush"),
            "",
            "f: sasl.jaas.config: ssl.keystore.key=[redacted]",
        ),
    ] {
        let error = client(options, keys).unwrap_err().to_string();
        assert!(error.contains(expected) && !error.contains("hush"), "{error}");
    }
}

#[test]
fn listener_requires_issuer_and_audience_unless_waived() {
    let (issuer, audience) = (
        "sasl.oauthbearer.expected.issuer=i\n",
        "sasl.oauthbearer.expected.audience=a, b\n",
    );
    let error = |keys: &str| listener(&(validator() + keys)).unwrap_err().to_string();
    assert!(error(audience).contains("expected.issuer is missing"));
    assert!(error(issuer).contains("expected.audience is missing"));
    assert!(
        error(&format!("{issuer}sasl.oauthbearer.expected.audience=,"))
            .contains("expected.audience is missing")
    );

    let claims = listener(&(validator() + issuer + audience)).unwrap().claims;
    assert_eq!(
        (claims.issuer.unwrap(), claims.audiences),
        ("i".to_owned(), vec!["a".to_owned(), "b".to_owned()])
    );
    let waived = validator() + audience + "listener.name.c.sasl.oauthbearer.allow.unverified.issuer=true";
    assert_eq!(listener(&waived).unwrap().claims.issuer, None);
}

#[test]
fn listener_rejects_unsecured_and_custom_validators() {
    let key = VALIDATOR.key;
    for (keys, expected) in [
        (String::new(), "accepts unsigned tokens"),
        (format!("{key}={}", VALIDATOR.class()), "accepts unsigned tokens"),
        (
            format!(
                "{PREFIX}{key}={PACKAGE}{UNSECURED_SUBPACKAGE}{}",
                VALIDATOR.unsecured
            ),
            "accepts unsigned tokens",
        ),
        (
            format!("{PREFIX}{key}=x.Y"),
            "custom Java classes are not supported",
        ),
        (
            validator() + "sasl.oauthbearer.jwt.validator.class=x.Y",
            "jwt.validator.class=x.Y: only Kafka's",
        ),
    ] {
        let error = listener(&keys).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}
