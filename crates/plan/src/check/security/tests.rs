use std::path::Path;

use kraft_bridge_config::Properties;
use kraft_bridge_diagnostics::Severity::{self, Blocker, Warning};
use kraft_bridge_metadata::authorizer::STANDARD_AUTHORIZER;
use kraft_bridge_migration::preflight::ZOOKEEPER_AUTHORIZERS;

use super::*;

const BROKER: &str = "process.roles=broker\nnode.id=1\ncontroller.listener.names=C\ncontroller.quorum.voters=9@c:9093\n\
    listener.security.protocol.map=C:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL,SASL_PLAINTEXT:SASL_PLAINTEXT\n";
const CONTROLLER: &str = "process.roles=controller\nnode.id=9\nlisteners=C://c:9093\n";
const OLD_AUTHORIZER: &str = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n";

fn properties(text: &str) -> Properties {
    Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap()
}

/// Returns the findings for a new file with these lines, in a cluster without ACLs.
fn codes(old: Option<&str>, new: &str) -> Vec<(Severity, &'static str)> {
    let old =
        old.map(|old| ZkBrokerConfig::decode(&properties(&format!("zookeeper.connect=z\n{old}"))).unwrap());
    let config = KafkaConfig::decode(properties(&format!("{BROKER}{new}"))).unwrap();
    let findings = weakened_security(&config, &LegacyCluster::default(), old.as_ref());
    findings
        .iter()
        .map(|finding| (finding.severity, finding.code.name()))
        .collect()
}

fn standard(more: &str) -> String {
    format!("authorizer.class.name={STANDARD_AUTHORIZER}\n{more}")
}

#[test]
fn zookeeper_authorizer_is_a_blocker_under_both_names() {
    for class in ZOOKEEPER_AUTHORIZERS {
        for role in ["", CONTROLLER] {
            let new = format!("{role}authorizer.class.name={class}");
            assert_eq!(codes(None, &new), [(Blocker, "zookeeper-authorizer")]);
        }
    }
    let custom = "authorizer.class.name=org.example.Authorizer";
    assert_eq!(codes(None, custom), [(Warning, "authorizer-not-checked")]);
}

#[test]
fn missing_authorizer_is_a_blocker_unless_explicitly_empty() {
    let old = Some(OLD_AUTHORIZER);
    assert_eq!(codes(old, ""), [(Blocker, "broker-without-authorizer")]);
    assert_eq!(
        codes(old, CONTROLLER),
        [(Blocker, "controller-without-authorizer")]
    );
    assert_eq!(codes(old, "authorizer.class.name="), []);
    assert_eq!(codes(old, &standard("")), []);
    assert_eq!(codes(Some(""), ""), []);
}

#[test]
fn allow_everyone_is_a_blocker_if_the_old_brokers_denied() {
    let allow = "allow.everyone.if.no.acl.found=True\n";
    for role in ["", CONTROLLER] {
        let new = standard(&format!("{role}{allow}"));
        assert_eq!(
            codes(Some(OLD_AUTHORIZER), &new),
            [(Blocker, "allow-everyone-enabled")]
        );
        assert_eq!(codes(Some(&format!("{OLD_AUTHORIZER}{allow}")), &new), []);
    }
}

#[test]
fn added_super_users_are_reported() {
    let old = format!("{OLD_AUTHORIZER}super.users=User:admin");
    let with = |lines: &str| codes(Some(&old), &standard(lines));
    assert_eq!(with("super.users=User:admin"), []);
    assert_eq!(
        with("super.users=User:admin;User:app"),
        [(Warning, "super-users-added")]
    );
    assert_eq!(
        with("super.users=User:admin;User:ANONYMOUS"),
        [(Blocker, "anonymous-super-user-added")]
    );
    assert_eq!(
        with("super.users=User:admin;User:ANONYMOUS\nlisteners=SASL_SSL://:9092"),
        [(Warning, "anonymous-super-user")]
    );
}

#[test]
fn listener_that_loses_protection_is_a_blocker() {
    let mutual_tls = "listeners=SSL://:9092\nssl.client.auth=required";
    let both = "listeners=PLAINTEXT://:9092,SASL_SSL://:9094\n";
    for (old, new) in [
        ("listeners=SASL_SSL://:9092", "listeners=SASL_PLAINTEXT://:9092"),
        ("listeners=SASL_SSL://:9094", ""),
        ("listeners=SASL_SSL://:9094", both),
        ("listeners=PLAINTEXTSASL://:6667", "listeners=PLAINTEXT://:6667"),
        (
            mutual_tls,
            &format!("{mutual_tls}\nlistener.name.ssl.ssl.client.auth=requested"),
        ),
        (
            "listeners=A://:9092\nlistener.security.protocol.map=a:sasl_plaintext",
            "listeners=A://:9192\nlistener.security.protocol.map=A:PLAINTEXT,C:PLAINTEXT",
        ),
        (&format!("{both}security.inter.broker.protocol=SASL_SSL"), both),
    ] {
        assert_eq!(
            codes(Some(old), new),
            [(Blocker, "listener-security-weakened")],
            "{old} → {new}"
        );
    }
    for (old, new) in [
        (mutual_tls, mutual_tls),
        (both, both),
        ("", "listeners=SASL_SSL://:9092"),
        (
            "listeners=PLAINTEXTSASL://:6667",
            "listeners=SASL_PLAINTEXT://:6667",
        ),
    ] {
        assert_eq!(codes(Some(old), new), [], "{old} → {new}");
    }
}

#[test]
fn listener_name_implies_protocol_without_old_config() {
    let mapped = |protocol: &str| {
        let map = format!("listener.security.protocol.map=C:PLAINTEXT,PLAINTEXTSASL:{protocol}");
        codes(None, &format!("listeners=PLAINTEXTSASL://:6667\n{map}"))
    };
    assert_eq!(mapped("PLAINTEXT"), [(Blocker, "listener-security-weakened")]);
    assert_eq!(mapped("SASL_PLAINTEXT"), []);
}

#[test]
fn plaintext_controller_listener_warns_in_secured_cluster() {
    let found = codes(Some("listeners=SASL_SSL://:9092"), CONTROLLER);
    assert_eq!(found, [(Warning, "controller-listener-unprotected")]);
}
