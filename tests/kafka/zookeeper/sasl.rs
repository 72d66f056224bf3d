//! SASL DIGEST-MD5 authentication, and znodes that only an authenticated user may read.

use kraft_bridge_config::{DigestCredentials, ZookeeperCredentials};
use kraft_bridge_harness::versions::{KAFKA_3_9, ZOOKEEPER_NEWEST};
use kraft_bridge_harness::zookeeper::ALLOW_DIGEST_MD5;
use kraft_bridge_harness::{Product, ZookeeperOptions};
use kraft_bridge_migration::capture::CaptureError;
use kraft_bridge_migration::zk::{ConnectOptions, WriteError};
use kraft_bridge_protocol::Secret;
use zookeeper_client::{Acl, Acls, AuthId, CreateMode, Permission};

use super::common::{Server, Writer, capture, options, start};
use super::controller::{Controller, create, elect, topic};

const JAAS: &str = r#"Server {
    org.apache.zookeeper.server.auth.DigestLoginModule required
    user_kafka="made-up-secret";
};
"#;

/// Starts a server with one SASL user.
fn start_with_user(version: &str, more_config: &str) -> (tempfile::TempDir, Server) {
    start_with_arguments((Product::Zookeeper, version), more_config, &[ALLOW_DIGEST_MD5])
}

fn start_with_arguments(
    (product, version): (Product, &str),
    more_config: &str,
    arguments: &[&str],
) -> (tempfile::TempDir, Server) {
    let jaas = tempfile::tempdir().unwrap();
    let file = jaas.path().join("jaas.conf");
    std::fs::write(&file, JAAS).unwrap();
    let mut jvm_arguments = vec![format!("-Djava.security.auth.login.config={}", file.display())];
    jvm_arguments.extend(arguments.iter().copied().map(str::to_owned));
    let server = ZookeeperOptions {
        config: vec![
            "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider".to_owned(),
            more_config.to_owned(),
        ],
        jvm_arguments,
        port: None,
    };
    (jaas, start(product, version, &server))
}

fn write_protected(server: &Server) {
    let writer = Writer::open(&server.zookeeper.address);
    writer.create([
        ("/config", b"".as_slice()),
        ("/config/topics", b"open".as_slice()),
    ]);
    let only_kafka = [Acl::new(Permission::ALL, AuthId::new("sasl", "kafka"))];
    writer.create_with(
        CreateMode::Persistent,
        Acls::new(&only_kafka),
        [("/config/users", b"protected".as_slice())],
    );
}

fn with_credentials(server: &Server, password: &str) -> ConnectOptions {
    let mut options = options(&server.zookeeper.address);
    options.credentials = Some(ZookeeperCredentials::Digest(DigestCredentials {
        user: "kafka".to_owned(),
        password: Secret(password.to_owned()),
    }));
    options
}

#[test]
fn protected_znode_is_read_by_user_and_reported_to_others() {
    for version in ["3.4.14", ZOOKEEPER_NEWEST] {
        let (_jaas, server) = start_with_user(version, "");
        write_protected(&server);

        let (captured, _) = capture(with_credentials(&server, "made-up-secret")).unwrap();
        assert_eq!(captured.znodes["/config/users"].0, b"protected");
        assert!(captured.unreadable.is_empty());

        let (captured, summary) = capture(options(&server.zookeeper.address)).unwrap();
        let reason = &captured.unreadable["/config/users"];
        assert!(
            reason.contains("authenticate with the brokers' credentials"),
            "{reason}"
        );
        assert!(
            !captured.znodes.contains_key("/config/users") && captured.znodes.contains_key("/config/topics")
        );
        assert_eq!(summary.znodes, 3);
    }
}

#[test]
fn unreadable_chroot_is_an_error() {
    let (_jaas, server) = start_with_user(ZOOKEEPER_NEWEST, "");
    write_protected(&server);
    let mut options = options(&server.zookeeper.address);
    options.chroot = "/config/users".to_owned();
    let error = capture(options).unwrap_err().to_string();
    assert!(
        error.contains("cannot read /config/users: access is denied"),
        "{error}"
    );
}

#[test]
fn wrong_password_is_reported_and_not_echoed() {
    // Kafka 3.9 includes ZooKeeper 3.8, whose version rules out FIPS mode as the cause.
    let (_jaas, server) = start_with_arguments((Product::Kafka, KAFKA_3_9), "", &[]);
    match capture(with_credentials(&server, "open-sesame")) {
        Err(CaptureError::Ensemble { problem, .. }) => {
            assert!(
                problem.contains("authentication failed for user \"kafka\""),
                "{problem}"
            );
            assert!(!problem.contains("open-sesame"), "{problem}");
            assert!(!problem.contains("fips-mode"), "{problem}");
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn digest_md5_rejected_by_default_is_reported_with_its_fix() {
    let (_jaas, server) = start_with_arguments((Product::Zookeeper, ZOOKEEPER_NEWEST), "", &[]);
    let error = capture(with_credentials(&server, "made-up-secret"))
        .unwrap_err()
        .to_string();
    let cause = format!("runs ZooKeeper {ZOOKEEPER_NEWEST}, which rejects DIGEST-MD5");
    assert!(
        error.contains(&cause) && error.contains(ALLOW_DIGEST_MD5),
        "{error}"
    );
}

#[test]
fn required_authentication_is_reported_as_such() {
    let (_jaas, server) = start_with_user(ZOOKEEPER_NEWEST, "sessionRequireClientSASLAuth=true");
    match capture(options(&server.zookeeper.address)) {
        Err(CaptureError::Ensemble { problem, .. }) => {
            assert!(problem.contains("require authentication"), "{problem}")
        }
        other => panic!("{other:?}"),
    }
    let (captured, _) = capture(with_credentials(&server, "made-up-secret")).unwrap();
    assert_eq!(captured.order, ["/"]);
}

#[test]
fn created_znodes_are_owned_and_secrets_are_private() {
    let (_jaas, server) = start_with_user(ZOOKEEPER_NEWEST, "");
    let broker = Writer::open(&server.zookeeper.address);
    elect(&broker);
    let mut controller =
        Controller::open_with(with_credentials(&server, "made-up-secret"), true, 17).unwrap();
    controller.claim().unwrap();
    let alice = vec![create("/config/users/alice", b"made-up-hash")];
    controller.apply(&[topic("orders"), alice], None).unwrap();

    let (anonymous, _) = capture(options(&server.zookeeper.address)).unwrap();
    assert!(
        anonymous
            .znodes
            .contains_key("/brokers/topics/orders/partitions/0/state")
    );
    let hidden: Vec<&String> = anonymous.unreadable.keys().collect();
    assert_eq!(hidden, ["/config/brokers", "/config/users"]);
    assert!(broker.try_set("/brokers/topics/orders", b"").is_err());
    broker.set("/consumers", b"");
    let (authenticated, _) = capture(with_credentials(&server, "made-up-secret")).unwrap();
    assert_eq!(authenticated.znodes["/config/users/alice"].0, b"made-up-hash");
}

#[test]
fn set_acl_without_authentication_is_rejected() {
    let (_jaas, server) = start_with_user(ZOOKEEPER_NEWEST, "");
    elect(&Writer::open(&server.zookeeper.address));
    let claimed = Controller::open_with(options(&server.zookeeper.address), true, 17)
        .unwrap()
        .claim();
    assert!(
        matches!(&claimed, Err(WriteError::Rejected { path, problem })
            if path == "/controller" && problem.contains("requires authentication")),
        "{claimed:?}"
    );
}

/// ZooKeeper 3.4 does not report a session's identity, so there only `zookeeper.set.acl` is compared.
#[test]
fn takeover_requires_the_acls_of_the_brokers() {
    let other_user = [
        Acl::new(Permission::ALL, AuthId::new("sasl", "broker")),
        Acl::new(Permission::READ, AuthId::anyone()),
    ];
    for (version, acls, expected) in [
        (
            ZOOKEEPER_NEWEST,
            Acls::new(&other_user),
            "is [sasl:broker] and this controller's is [sasl:kafka]",
        ),
        (
            "3.4.14",
            Acls::anyone_all(),
            "the broker has zookeeper.set.acl=false",
        ),
    ] {
        let (_jaas, server) = start_with_user(version, "");
        let broker = Writer::open(&server.zookeeper.address);
        elect(&broker);
        broker.create([("/brokers", &b""[..]), ("/brokers/ids", b"")]);
        broker.create_with(CreateMode::Ephemeral, acls, [("/brokers/ids/1", &b"{}"[..])]);
        let options = with_credentials(&server, "made-up-secret");
        let claimed = Controller::open_with(options, true, 17).unwrap().claim();
        assert!(
            matches!(&claimed, Err(WriteError::Rejected { path, problem })
                if path == "/brokers/ids/1" && problem.contains(expected)),
            "{claimed:?}"
        );
        assert_eq!(broker.version("/controller_epoch"), 0);
    }
}
