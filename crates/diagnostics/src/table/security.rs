//! Codes about ACLs and credentials.

macro_rules! security { ($($earlier:tt)*) => { codes! { $($earlier)*
    "ACLs and credentials", DEFAULT:

    AclStoreNotRead = "acl-store-not-read", Blocker(ByCode),
        summary: "the authorizer stores its ACLs in another ensemble or chroot, which was not read",
        impact: "without these ACLs, the new cluster would deny or allow every request",
        fix: "pass the broker's server.properties as --from, which also reads the ACL ensemble, or use a \
            capture that was created that way",
        note: "an online migration reads only the brokers' own ensemble. Copy the ACLs there, and remove \
            `authorizer.zookeeper.url` from all configuration files";
    AuthorizerRequired = "authorizer-required", Info,
        summary: "the cluster has ACLs",
        impact: "migrated, but enforced only by nodes that set an authorizer",
        fix: "set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer in the new \
            configuration files",
        in_plan: Expected;
    AclsWithoutAuthorizer = "acls-without-authorizer", Warning,
        summary: "the cluster has ACLs, but the broker sets no authorizer",
        impact: "migrated; they will be enforced as soon as a new configuration file sets an authorizer",
        fix_detail: "before you set an authorizer, check that these ACLs allow what your clients need. Without \
            one, no action is needed";
    AuthorizerWithoutAcls = "authorizer-without-acls", Warning,
        summary: "the broker sets an authorizer, but no ACLs were found",
        impact: "no ACLs are migrated",
        fix: "if you expected some, check whether they are in another ensemble or chroot";
    CustomAuthorizer = "custom-authorizer", Warning,
        summary: "the authorizer is not part of Apache Kafka",
        impact: "its rules are not migrated: they are not stored in ZooKeeper, or not in Kafka's format",
        fix: "check that this authorizer works in KRaft mode",
        note: "kraft-bridge controllers cannot load an authorizer class, so `plan` chooses Apache Kafka's",
        is_omission: true;
    NoSuperUsers = "no-super-users", Warning,
        summary: "the broker sets an authorizer, but not super.users",
        impact: "in KRaft mode only super users are authorized until the ACLs are loaded, so no broker \
            could register",
        fix: "add the principals of the controllers and brokers to super.users in the new configuration \
            files",
        in_plan: Expected;
    UnknownAclResourceType = "unknown-acl-resource-type", Blocker(ByCode),
        summary: "ACLs have an unknown resource type",
        impact: "these ACLs cannot be migrated",
        fix: "remove these ACLs with the tool that created them",
        is_omission: true;
    UnknownAclPatternType = "unknown-acl-pattern-type", Blocker(ByCode),
        summary: "ACLs have an unknown pattern type",
        impact: "these ACLs cannot be migrated",
        fix: "remove these ACLs with the tool that created them",
        is_omission: true;
    AclOnNameWithSlash = "acl-on-name-with-slash", Blocker(ByCode),
        summary: "ACLs are set on a resource name that ZooKeeper cannot store",
        impact: "ZooKeeper-mode brokers do not enforce them reliably, and they are not migrated",
        fix: "delete the znode with zookeeper-shell.sh. If the ACLs are needed, add them with kafka-acls.sh \
            after the migration; KRaft supports such names",
        is_omission: true;
    UnsupportedAclName = "unsupported-acl-name", Warning,
        summary: "KRaft's authorizer does not support the resource name of an ACL",
        impact: "migrated unchanged, but authorization can fail or hang in KRaft mode (seen in 3.9.2 and \
            4.3.1); ZooKeeper mode is not affected",
        fix: "before the migration, rename these groups or transactional ids, and their ACLs, to start with \
            a letter or a digit. Adding an ACL on * does not help";
    WildcardAclNotEnforced = "wildcard-acl-not-enforced", Warning,
        summary: "KRaft's authorizer does not apply wildcard ACLs to some resources",
        impact: "migrated, but KRaft may allow requests that the wildcard ACLs deny",
        fix: "before the migration, also add the same ACLs on * with `--resource-pattern-type prefixed`";
    CidrAcl = "cidr-acl", Blocker(ByCode),
        summary: "the host of an ACL is a CIDR range",
        impact: "the ACL has never matched, but every node enforces it as soon as it runs Kafka 4.4 or \
            later, whatever the metadata.version",
        fix: "remove the ACL with `kafka-acls.sh --remove`, or accept the blocker if it should take effect",
        note: "this is a blocker for every target release, because nothing checks a later upgrade. If the \
            listener is not secured, omit `--command-config` from the printed command. If the \
            brokers are stopped, replace that option and `--bootstrap-server` with \
            `--authorizer-properties zookeeper.connect=HOST:2181/CHROOT`. The controllers of an online \
            migration do not wait for this finding. `verify` reports it as a warning, and lists the \
            decisions that change";
    InvalidCidrAcl = "invalid-cidr-acl", Warning,
        summary: "the host of an ACL contains a slash, but is not a valid CIDR range",
        impact: "migrated unchanged; the ACL has never matched, and does not in Kafka 4.4 either",
        fix: "remove the ACL with `kafka-acls.sh --remove`";
    InvalidClusterResourceName = "invalid-cluster-resource-name", Info,
        summary: "cluster ACLs have a resource name that never matches",
        impact: "migrated unchanged; they still have no effect",
        fix_detail: "if these ACLs should apply, add them again with `kafka-acls.sh --cluster`. Otherwise no \
            action is needed";
    NonUserPrincipalAcl = "non-user-principal-acl", Info,
        summary: "ACLs have principals that are not of type User",
        impact: "migrated unchanged",
        impact_detail: "they match only if the principal builder returns that type",
        fix: "keep the same principal builder in KRaft mode",
        note: "an online migration requires a `principal.builder.class` that serializes principals as \
            Kafka's default does";
    DuplicateAcl = "duplicate-acl", Info,
        summary: "an ACL is stored twice",
        impact: "migrated once";
    LowScramIterations = "low-scram-iterations", Warning,
        summary: "a SCRAM credential has fewer iterations than Kafka's minimum",
        impact: "migrated unchanged",
        impact_detail: "the password is easier to guess from the stored credential",
        fix: "set the password again";
    DefaultUserScramCredential = "default-user-scram-credential", Warning,
        summary: "a SCRAM credential is set for the default user",
        impact: "not migrated; no client can authenticate with it",
        fix_detail: "no action is needed. If a client needs SCRAM, set a credential for its user name with \
            kafka-configs.sh",
        is_omission: true;
    ScramWithOldLibrdkafka = "scram-with-old-librdkafka", Warning,
        summary: "the cluster has SCRAM users, and the target is Kafka 4",
        impact: "clients that use librdkafka before 2.6.1 (such as kcat and confluent-kafka) fail SCRAM \
            authentication with Kafka 4: they get \"invalid credentials\" for a correct password",
        fix: "upgrade such clients to librdkafka 2.6.1 or later first, or migrate with `--release-version \
            3.9` and run 3.9 brokers";
    TokenSecretRequired = "token-secret-required", Warning,
        summary: "the cluster has delegation tokens",
        impact: "migrated, but valid only with the brokers' secret key. Without a key, Kafka logs an error \
            on every metadata change and never removes the tokens",
        fix: "set delegation.token.secret.key on all controllers and brokers to the existing key. If there \
            is none, set any value until these tokens expire",
        note: "this is a warning only if the old configuration sets no key. The key's old name is \
            `delegation.token.master.key`",
        in_plan: Expected;
    TokenExpired = "token-expired", Info,
        summary: "a delegation token has expired",
        impact: "not migrated",
        impact_detail: "no client can authenticate with it";
}}}
