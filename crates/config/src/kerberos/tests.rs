use std::path::Path;

use super::*;
use crate::{ClientConfig, KafkaConfig, SaslCredentials};

fn module(options: &str) -> String {
    format!("com.sun.security.auth.module.Krb5LoginModule required {options};")
}

fn keytab_module(principal: &str) -> String {
    module(&format!(
        "useKeyTab=true storeKey=true keyTab=\"FILE:/k\" principal=\"{principal}\""
    ))
}

fn properties(text: &str) -> Properties {
    Properties::decode(Path::new("c.properties"), text.as_bytes())
        .unwrap()
        .resolved(&View::LOCAL)
}

fn kerberos(config: ClientConfig) -> KerberosCredentials {
    match config.credentials {
        Some(SaslCredentials::Kerberos(credentials)) => credentials,
        other => panic!("{other:?}"),
    }
}

fn client(options: &str, extra: &str) -> Result<KerberosCredentials, ConfigError> {
    let text = format!(
        "security.protocol=SASL_PLAINTEXT\nsasl.jaas.config={}\n{extra}",
        module(options)
    );
    ClientConfig::decode(&properties(&text)).map(kerberos)
}

/// Returns a controller that selects no mechanism, so that Kafka's default applies everywhere.
fn node(extra: &str, jaas_file: Option<&Path>) -> KafkaConfig {
    let text = format!(
        "node.id=1\nprocess.roles=controller\ncontroller.listener.names=QUORUM\nlisteners=QUORUM://c1:9093\n\
         controller.quorum.voters=1@c1:9093,2@c2:9093\ninter.broker.listener.name=INSIDE\n\
         listener.security.protocol.map=QUORUM:SASL_PLAINTEXT,INSIDE:SASL_PLAINTEXT\n\
         {SERVICE_NAME}=kafka\n{extra}"
    );
    KafkaConfig::decode(properties(&text).with_jaas_file(jaas_file)).unwrap()
}

/// Returns the logins of the listener, the quorum client and the broker client.
fn logins(node: &KafkaConfig) -> [KerberosLogin; 3] {
    let listener = node.controller_listeners().unwrap().remove(0).sasl.unwrap();
    [
        listener.kerberos.unwrap().login,
        kerberos(node.quorum_client().unwrap()).login,
        kerberos(node.broker_client().unwrap().1).login,
    ]
}

#[test]
fn keytab_takes_precedence_over_the_ticket_cache() {
    let cache = "useTicketCache=TRUE ticketCache=\"/t\" serviceName=kafka";
    let expected = CredentialSource::TicketCache {
        file: Some(View::LOCAL.file("/t")),
        principal: None,
    };
    assert_eq!(client(cache, "").unwrap().login.source, expected);
    let both = format!("{cache} useKeyTab=true keyTab=\"FILE:/k\" principal=alice");
    let expected = CredentialSource::Keytab {
        file: View::LOCAL.file("/k"),
        principal: "alice".to_owned(),
    };
    assert_eq!(client(&both, "").unwrap().login.source, expected);
}

#[test]
fn invalid_client_settings_name_the_key() {
    for (options, extra, expected) in [
        ("", "", "sasl.jaas.config: Krb5LoginModule would prompt"),
        (
            "useKeyTab=true principal=a",
            "",
            "sasl.jaas.config: useKeyTab=true requires the keyTab",
        ),
        (
            "useKeyTab=true keyTab=k",
            "",
            "sasl.jaas.config: useKeyTab=true requires the principal",
        ),
        (
            "useKeyTab=true keyTab=\"${dir}\"",
            "",
            "sasl.jaas.config: keyTab refers to a system property",
        ),
        ("useTicketCache=true", "", "sasl.kerberos.service.name is missing"),
        (
            "useTicketCache=true serviceName=a",
            "sasl.kerberos.service.name=b",
            "sasl.kerberos.service.name=b: serviceName is a in",
        ),
    ] {
        let error = client(options, extra).unwrap_err().to_string();
        assert!(error.starts_with(&format!("c.properties: {expected}")), "{error}");
    }
}

#[test]
fn listener_key_precedes_listener_section_and_server_section() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let plain = "org.apache.kafka.common.security.plain.PlainLoginModule required;";
    let sections = format!(
        "KafkaServer {{ {plain} {} }}; quorum.KafkaServer {{ {} }};",
        keytab_module("all"),
        keytab_module("own")
    );
    std::fs::write(file.path(), sections).unwrap();
    let from_file = logins(&node("", Some(file.path())));
    assert_eq!(
        from_file.each_ref().map(KerberosLogin::name),
        ["own", "own", "all"]
    );
    assert_eq!(
        from_file[2].origin,
        format!("{}: section KafkaServer", file.path().display())
    );

    let key = "listener.name.quorum.gssapi.sasl.jaas.config";
    let inline = logins(&node(
        &format!("{key}={}", keytab_module("key")),
        Some(file.path()),
    ));
    assert_eq!(inline.each_ref().map(KerberosLogin::name), ["key", "key", "all"]);
    assert_eq!(inline[1].origin, format!("c.properties: {key}"));
}

#[test]
fn invalid_listener_settings_name_the_key() {
    let key = "listener.name.quorum.gssapi.sasl.jaas.config";
    for (extra, expected) in [
        // Kafka ignores the key without a prefix.
        (
            format!("sasl.jaas.config={}", keytab_module("a")),
            format!("{key}: the key is not set"),
        ),
        (
            format!("{key}={}", module("useTicketCache=true")),
            format!("{key}: a listener needs a keytab"),
        ),
        (
            format!("{key}={}\n{RULES}=default", keytab_module("a")),
            format!("{RULES}=default: "),
        ),
    ] {
        let error = node(&extra, None).controller_listeners().unwrap_err().to_string();
        assert!(error.contains(&expected), "{error}");
    }
}

#[test]
fn mapped_principal_is_compared_with_the_super_users() {
    let unprivileged = |super_users: &str| {
        let extra = format!(
            "listener.name.quorum.gssapi.sasl.jaas.config={}\nsuper.users={super_users}\n\
             authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            keytab_module("kafka/c1@R")
        );
        node(&extra, None).unprivileged_principal().unwrap()
    };
    assert_eq!(unprivileged("User:kafka"), None);
    assert_eq!(unprivileged("User:kafka/c1@R").as_deref(), Some("User:kafka"));
}

#[test]
fn first_applicable_rule_maps_the_principal() {
    let rules: PrincipalRules = r"RULE:[2:$1.$2](svc\..*)s/\./-/g/U, DEFAULT, RULE:[1:$1@$0]"
        .parse()
        .unwrap();
    for (principal, user) in [
        ("svc/a.b@OTHER", Some("SVC-A-B")),
        ("kafka/host@R", Some("kafka")),
        ("kafka/host@OTHER", None),
        ("alice@OTHER", None),
        ("a/b/c@R", None),
    ] {
        assert_eq!(rules.user(principal, "R").as_deref(), user, "{principal}");
    }
}

/// Kafka accepts these at startup, and then fails every authentication that reaches them.
#[test]
fn rules_that_cannot_be_applied_are_rejected() {
    for rule in [
        "RULE:[1:$2]",
        "RULE:[1:$]",
        "RULE:[1:$1]s/a/$1/",
        r"RULE:[1:$1]s/a/\/",
    ] {
        assert!(rule.parse::<PrincipalRules>().is_err(), "{rule}");
    }
}

#[test]
fn rules_must_map_the_nodes_own_principal() {
    for (principal, rules, default_realm, is_valid) in [
        ("kafka/c1@R", "DEFAULT", None, true),
        ("kafka/c1@R", "DEFAULT", Some("OTHER"), false),
        ("kafka/c1@R", "RULE:[2:$1]", Some("OTHER"), true),
        ("kafka/c1@R", "RULE:[1:$1]", None, false),
        ("kafka/c1", "RULE:[1:$1]", Some("R"), false),
        ("kafka/c1", "DEFAULT", Some("R"), true),
    ] {
        let module = keytab_module(principal);
        let extra = format!("listener.name.quorum.gssapi.sasl.jaas.config={module}\n{RULES}={rules}");
        match node(&extra, None).check_principal_rules(default_realm) {
            Ok(()) => assert!(is_valid, "{principal} {rules}"),
            Err(error) => assert!(!is_valid && error.to_string().contains(RULES), "{error}"),
        }
    }
}

#[test]
fn rules_are_not_checked_without_the_jaas_file() {
    let config = node(&format!("{RULES}=RULE:[1:$1]"), None);
    assert!(config.quorum_client().is_err());
    config.check_principal_rules(None).unwrap();
}

#[test]
fn brokers_principal_is_the_mapped_inter_broker_principal() {
    let extra = format!(
        "listener.name.quorum.gssapi.sasl.jaas.config={}\nlistener.name.inside.gssapi.sasl.jaas.config={}\n",
        keytab_module("controller/c1@R"),
        keytab_module("kafka/c1@R")
    );
    for (protocols, expected) in [
        ("QUORUM:SASL_PLAINTEXT,INSIDE:SASL_PLAINTEXT", Some("User:kafka")),
        ("QUORUM:PLAINTEXT,INSIDE:SASL_PLAINTEXT", Some("User:ANONYMOUS")),
        ("QUORUM:SASL_PLAINTEXT,INSIDE:PLAINTEXT", None),
    ] {
        let node = node(
            &format!("{extra}listener.security.protocol.map={protocols}"),
            None,
        );
        assert_eq!(node.expected_broker_principal().unwrap().as_deref(), expected);
    }
}
