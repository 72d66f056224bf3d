//! Tests of the ACL, token, credential and quota checks.

use super::*;

#[test]
fn ip_quota_for_host_name_is_blocker() {
    let quota = r#"{"config":{"connection_creation_rate":"10"}}"#;
    assert_eq!(
        codes(&[
            ("/config/ips/10.0.0.1", quota),
            ("/config/ips/2001%3Adb8%3A%3A5", quota),
            ("/config/ips/<default>", quota),
            ("/config/ips/localhost", quota),
        ]),
        [(Blocker, "invalid-ip-quota")]
    );
}

const ACL: &str =
    r#"{"version":1,"acls":[{"principal":"User:a","permissionType":"Allow","operation":"Read","host":"*"}]}"#;

fn authorizer(class: &str) -> BrokerFacts {
    BrokerFacts {
        authorizer: Some(class.to_owned()),
        super_users: true,
        ..BrokerFacts::default()
    }
}

#[test]
fn unread_acl_ensemble_is_blocker() {
    let facts = BrokerFacts {
        unread_acl_store: Some("z9:2181/acls".to_owned()),
        ..authorizer("kafka.security.authorizer.AclAuthorizer")
    };
    let report = given(&[]).broker(facts).report();
    assert_eq!(report.findings[0].code.name(), "acl-store-not-read");
    assert!(report.findings[0].problem.contains("z9:2181/acls"));
}

#[test]
fn acl_and_authorizer_mismatches_are_reported() {
    let acls = [("/kafka-acl/Topic/t", ACL)];
    assert_eq!(codes(&acls), [(Info, "authorizer-required")]);
    let with = |znodes: &[(&'static str, &str)], facts| given(znodes).broker(facts).codes();
    let zookeeper = || authorizer("kafka.security.auth.SimpleAclAuthorizer");
    assert_eq!(
        with(&acls, BrokerFacts::default()),
        [(Warning, "acls-without-authorizer")]
    );
    assert_eq!(with(&acls, zookeeper()), []);
    assert_eq!(with(&[], zookeeper()), [(Warning, "authorizer-without-acls")]);
    assert_eq!(
        with(&[], authorizer("org.example.Authorizer")),
        [(Warning, "custom-authorizer")]
    );
    assert_eq!(with(&[], BrokerFacts::default()), []);
}

#[test]
fn authorizer_without_super_users_is_reported() {
    let facts = BrokerFacts {
        super_users: false,
        ..authorizer("kafka.security.authorizer.AclAuthorizer")
    };
    let given = given(&[("/kafka-acl/Topic/t", ACL)]).broker(facts);
    assert_eq!(given.codes(), [(Warning, "no-super-users")]);
}

#[test]
fn non_user_principals_and_wrong_cluster_name_are_reported() {
    let group = ACL.replace("User:a", "Group:a");
    let report = given(&[
        ("/kafka-acl/Cluster/my-cluster", ACL),
        ("/kafka-acl-extended/prefixed/Topic/ord", &group),
    ])
    .broker(authorizer("kafka.security.authorizer.AclAuthorizer"))
    .report();
    let found: Vec<_> = report
        .findings
        .iter()
        .map(|finding| (finding.code.name(), finding.path.as_str()))
        .collect();
    assert_eq!(
        found,
        [
            ("invalid-cluster-resource-name", "/kafka-acl/Cluster/my-cluster"),
            ("non-user-principal-acl", "/kafka-acl-extended/prefixed/Topic/ord")
        ]
    );
}

fn findings_for_host(host: &str, release: Release) -> Vec<Finding> {
    let acl = ACL.replace('*', host).replace("User:a", "User:CN=o'b");
    let given = given(&[("/kafka-acl-extended/prefixed/Topic/ord", &acl)]).release(release);
    let given = given.broker(authorizer("kafka.security.authorizer.AclAuthorizer"));
    let mut findings = given.report().for_online_migration().findings;
    findings.retain(|finding| finding.path.starts_with("/kafka-acl"));
    findings
}

#[test]
fn acl_host_with_slash_is_reported_for_every_release() {
    for release in Release::ALL {
        let codes = ["10.0.0.1", "10.0.0.0/8", "10.0.0.0/255.0.0.0"].map(|host| {
            let finding = findings_for_host(host, release).pop();
            finding.map(|finding| (finding.severity, finding.code.name()))
        });
        assert_eq!(
            codes,
            [
                None,
                Some((Blocker, "cidr-acl")),
                Some((Warning, "invalid-cidr-acl"))
            ]
        );
    }
}

#[test]
fn cidr_acl_fix_is_a_quoted_command_and_warns_of_the_last_acl() {
    let fix = &findings_for_host("10.0.0.0/8", Release::NEWEST)[0].fix;
    let arguments = "--remove --allow-principal 'User:CN=o'\\''b' --allow-host 10.0.0.0/8 --operation Read \
                     --topic ord --resource-pattern-type prefixed`";
    assert!(
        fix.contains(arguments) && fix.contains("allow.everyone.if.no.acl.found"),
        "{fix}"
    );
}

#[test]
fn acl_names_unsafe_for_kraft_authorizer_are_reported() {
    let znodes = [
        ("/kafka-acl/Group/$Default", ACL),
        ("/kafka-acl/Group/*", ACL),
        ("/kafka-acl/Group/orders", ACL),
        ("/kafka-acl-extended/prefixed/TransactionalId/#x", ACL),
    ];
    let report = given(&znodes)
        .broker(authorizer("kafka.security.authorizer.AclAuthorizer"))
        .report();
    let found: Vec<_> = report
        .findings
        .iter()
        .map(|finding| (finding.severity, finding.code.name(), finding.path.as_str()))
        .collect();
    let code = "unsupported-acl-name";
    assert_eq!(
        found,
        [
            (Warning, code, "/kafka-acl-extended/prefixed/TransactionalId/#x"),
            (Warning, code, "/kafka-acl/Group/$Default"),
        ]
    );
}

#[test]
fn skipped_wildcard_acls_are_reported_unless_also_prefixed() {
    let deny = ACL.replace("Allow", "Deny");
    let findings_with = |more: &[(&'static str, &str)]| {
        let mut znodes = vec![("/kafka-acl/Group/*", &*deny), ("/kafka-acl/Topic/*", ACL)];
        znodes.extend(more);
        let given = given(&znodes).broker(authorizer("kafka.security.authorizer.AclAuthorizer"));
        let findings = given.report().findings.into_iter();
        let reported = findings.map(|finding| (finding.severity, finding.code.name(), finding.path));
        reported.collect::<Vec<_>>()
    };
    assert_eq!(findings_with(&[("/kafka-acl/Group/team", ACL)]), []);
    let reported = (
        Warning,
        "wildcard-acl-not-enforced",
        "/kafka-acl/Group/*".to_owned(),
    );
    let team = ("/kafka-acl/Group/*team", ACL);
    let prefixed = "/kafka-acl-extended/prefixed/Group/*";
    let reported = [reported];
    assert_eq!(findings_with(&[team]), reported);
    assert_eq!(findings_with(&[team, (prefixed, ACL)]), reported);
    assert_eq!(findings_with(&[team, (prefixed, &deny)]), []);
}

#[test]
fn tokens_require_secret_key_and_expired_are_not_migrated() {
    let token = r#"{"version":1,"owner":"User%3Aa","renewers":[],"issueTimestamp":1,"maxTimestamp":5000,
                    "expiryTimestamp":2000,"tokenId":"t"}"#;
    let mut given = given(&[("/delegation_token/tokens/t", token)]);
    assert_eq!(given.codes(), [(Info, "token-secret-required")]);
    given.last_modified = Timestamp(2001);
    assert_eq!(given.codes(), [(Info, "token-expired")]);
    assert_eq!(given.report().not_migrated.delegation_tokens, 1);
    given.last_modified = Timestamp(0);
    let given = given.broker(BrokerFacts::default());
    assert_eq!(given.codes(), [(Warning, "token-secret-required")]);
}

#[test]
fn every_target_release_supports_tokens_and_scram() {
    for release in Release::ALL {
        assert!(release.metadata_version() >= MetadataVersion::DELEGATION_TOKENS.max(MetadataVersion::SCRAM));
    }
}

#[test]
fn two_spellings_of_an_address_block_if_their_quotas_differ() {
    let rate = |rate: u8| format!(r#"{{"config":{{"connection_creation_rate":"{rate}"}}}}"#);
    let found = |other| {
        codes(&[
            ("/config/ips/::1", &rate(1)),
            ("/config/ips/0:0:0:0:0:0:0:1", &rate(other)),
        ])
    };
    assert_eq!(found(1), []);
    assert_eq!(found(2), [(Blocker, "conflicting-znodes")]);
}
