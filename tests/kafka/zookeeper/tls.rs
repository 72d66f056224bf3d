//! TLS connections with the brokers' key stores.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use kraft_bridge_config::ClientTls;
use kraft_bridge_config::keystore::{KeyMaterial, KeyMaterialKind, StorePassword};
use kraft_bridge_harness::{Product, Zookeeper, ZookeeperOptions, free_port, keystore};
use kraft_bridge_migration::capture::CaptureError;
use kraft_bridge_migration::zk::{ConnectOptions, WatchedEnsemble};
use kraft_bridge_protocol::Secret;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};

use super::common::{RecordingSink, Server, Writer, capture, options, session_codes, start};

const PASSWORD: &str = "store-password";

/// Starts a server with a TLS port, and a plaintext port that the tests write through.
fn start_tls(
    client_auth: &str,
    kind: &str,
    key_store: &Path,
    trust_store: &Path,
) -> (Server, ConnectOptions) {
    let port = free_port().unwrap();
    let server = ZookeeperOptions {
        config: vec![
            "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory".to_owned(),
            format!("secureClientPort={port}"),
            "secureClientPortAddress=127.0.0.1".to_owned(),
            format!("ssl.clientAuth={client_auth}"),
            format!("ssl.keyStore.location={}", key_store.display()),
            format!("ssl.keyStore.type={kind}"),
            format!("ssl.trustStore.location={}", trust_store.display()),
            format!("ssl.trustStore.type={kind}"),
            format!(
                "ssl.keyStore.password={}",
                if kind == "PEM" { "" } else { PASSWORD }
            ),
            format!(
                "ssl.trustStore.password={}",
                if kind == "PEM" { "" } else { PASSWORD }
            ),
        ],
        ..ZookeeperOptions::default()
    };
    // The Maven artifact of ZooKeeper 3.10.0 does not depend on Netty, which TLS needs.
    let server = start(Product::Zookeeper, "3.9.7", &server);
    Writer::open(&server.zookeeper.address).fill("", 20);
    (server, options(&format!("127.0.0.1:{port}")))
}

fn java_store(path: &Path, password: Option<&str>) -> Option<KeyMaterial> {
    let password = StorePassword {
        key: "password".to_owned(),
        value: password.map(|text| Secret(text.to_owned())),
    };
    Some(KeyMaterial {
        origin: None,
        file: kraft_bridge_config::View::LOCAL.file(path),
        kind: KeyMaterialKind::JksOrPkcs12,
        key_password: password.clone(),
        password,
    })
}

fn tls(trust: Option<KeyMaterial>, identity: Option<KeyMaterial>) -> Option<ClientTls> {
    Some(ClientTls {
        trust,
        identity,
        verify_host_name: true,
    })
}

/// Asserts that no session opens, for the `expected` reason. Returns the error message.
fn assert_unreachable(mut options: ConnectOptions, expected: &str) -> String {
    options.connection_timeout = Duration::from_secs(2);
    match capture(options) {
        Err(CaptureError::Ensemble { problem, .. }) if problem.contains(expected) => problem,
        other => panic!("expected {expected:?}: {other:?}"),
    }
}

/// PEM key and trust stores, signed by their own CA.
struct Pem {
    dir: tempfile::TempDir,
}

impl Pem {
    fn new(server_name: &str) -> Pem {
        let pem = Pem {
            dir: tempfile::tempdir().unwrap(),
        };
        let mut ca = CertificateParams::new(Vec::new()).unwrap();
        ca.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let ca = CertifiedIssuer::self_signed(ca, KeyPair::generate().unwrap()).unwrap();
        std::fs::write(pem.file("authority.pem"), ca.pem()).unwrap();
        for (owner, name) in [("server", server_name), ("client", "client")] {
            let key = KeyPair::generate().unwrap();
            let certificate = CertificateParams::new(vec![name.to_owned()])
                .unwrap()
                .signed_by(&key, &ca)
                .unwrap();
            let text = key.serialize_pem() + &certificate.pem();
            std::fs::write(pem.file(&format!("{owner}.pem")), text).unwrap();
        }
        pem
    }

    fn file(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn start(&self, client_auth: &str) -> (Server, ConnectOptions) {
        start_tls(
            client_auth,
            "PEM",
            &self.file("server.pem"),
            &self.file("authority.pem"),
        )
    }

    fn material(&self, name: &str) -> Option<KeyMaterial> {
        Some(KeyMaterial::pem(self.file(name)))
    }
}

#[test]
fn server_is_verified_against_trust_store() {
    let (pem, other) = (Pem::new("127.0.0.1"), Pem::new("127.0.0.1"));
    let (_server, mut options) = pem.start("none");
    options.tls = tls(pem.material("authority.pem"), None);
    let (captured, _) = capture(options.clone()).unwrap();
    assert!(captured.znodes.contains_key("/brokers/topics/topic-19"));

    let mut ensemble = options.clone();
    ensemble.servers = format!("127.0.0.1:{},{}", free_port().unwrap(), options.servers);
    capture(ensemble).expect("one server of the ensemble is enough");

    options.tls = tls(other.material("authority.pem"), None);
    assert_unreachable(options.clone(), "a certificate that is not trusted");

    options.tls = None;
    assert_unreachable(options, "opens no session");
}

#[test]
fn certificate_for_another_host_is_rejected_unless_configured() {
    let pem = Pem::new("zookeeper.example");
    let (_server, mut options) = pem.start("none");
    options.tls = tls(pem.material("authority.pem"), None);
    assert_unreachable(options.clone(), "failed hostname verification");

    options.tls.as_mut().unwrap().verify_host_name = false;
    capture(options).unwrap();
}

#[test]
fn mutual_tls_works_with_pem_stores() {
    let pem = Pem::new("127.0.0.1");
    let (server, mut options) = pem.start("need");
    options.tls = tls(pem.material("authority.pem"), pem.material("client.pem"));
    let (captured, _) = capture(options.clone()).unwrap();
    assert!(captured.znodes.contains_key("/brokers/topics/topic-19"));

    assert_eq!(session_codes(&options), ["zookeeper-sessions-checked"]);
    let _plaintext = Writer::open(&server.zookeeper.address);
    assert_eq!(
        session_codes(&options),
        ["zookeeper-sessions-not-checked", "zookeeper-in-use"]
    );

    options.tls = tls(pem.material("authority.pem"), None);
    assert_unreachable(options, "opens no session");
}

#[test]
fn new_session_reloads_key_stores() {
    let (pem, renewed) = (Pem::new("127.0.0.1"), Pem::new("127.0.0.1"));
    let (mut server, mut options) = pem.start("need");
    options.tls = tls(pem.material("authority.pem"), pem.material("client.pem"));
    let mut watched = WatchedEnsemble::open(options).unwrap();
    let mut captured = RecordingSink::default();
    watched.read(&mut captured).unwrap();

    for store in ["authority.pem", "server.pem", "client.pem"] {
        std::fs::copy(renewed.file(store), pem.file(store)).unwrap();
    }
    Zookeeper::kill_and_restart(&mut [&mut server.zookeeper], Duration::ZERO).unwrap();
    Writer::open(&server.zookeeper.address).create([("/new", b"".as_slice())]);
    watched.catch_up(&BTreeSet::new(), &mut captured).unwrap();
    assert!(captured.znodes.contains_key("/new"));
    watched.close();
}

/// Runs keytool on a PKCS#12 store in `dir`.
fn keytool(dir: &Path, store: &str, arguments: &[&str]) {
    let output = Command::new("keytool")
        .current_dir(dir)
        .args(arguments)
        .args([
            "-noprompt",
            "-keystore",
            store,
            "-storetype",
            "PKCS12",
            "-storepass",
            PASSWORD,
        ])
        .output()
        .expect("keytool is part of Java: apt-get install openjdk-17-jre-headless");
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stdout)
    );
}

#[test]
fn mutual_tls_works_with_pkcs12_stores() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    for (owner, trusted_by) in [("server", "client-trust.p12"), ("client", "server-trust.p12")] {
        let store = format!("{owner}.p12");
        let name = format!("CN={owner}");
        let generate = [
            "-genkeypair",
            "-keyalg",
            "EC",
            "-dname",
            &name,
            "-ext",
            "san=ip:127.0.0.1",
            "-alias",
            owner,
        ];
        keytool(dir, &store, &generate);
        keytool(
            dir,
            &store,
            &["-exportcert", "-alias", owner, "-file", "certificate"],
        );
        keytool(
            dir,
            trusted_by,
            &["-importcert", "-alias", owner, "-file", "certificate"],
        );
    }
    let (_server, mut options) = start_tls(
        "need",
        "PKCS12",
        &dir.join("server.p12"),
        &dir.join("server-trust.p12"),
    );
    let store = |name: &str, password| java_store(&dir.join(name), Some(password));
    options.tls = tls(store("client-trust.p12", PASSWORD), store("client.p12", PASSWORD));
    let (captured, _) = capture(options.clone()).unwrap();
    assert!(captured.znodes.contains_key("/brokers/topics/topic-19"));

    options.tls = tls(store("client-trust.p12", "open-sesame"), None);
    let error = capture(options).unwrap_err().to_string();
    assert!(
        error.contains("client-trust.p12: wrong store password"),
        "{error}"
    );
    assert!(!error.contains("open-sesame"), "{error}");
}

/// Runs the commands in an error message on a copy of a store in `fixtures/jks`.
fn run_fix(dir: &Path, store: &str, message: &str) {
    for command in message.split('`').skip(1).step_by(2) {
        let mut command = command.replace("STORE", store).replace("ALIAS", "localhost");
        if command.starts_with("keytool") {
            command += &format!(" -storepass {PASSWORD}");
        }
        let output = Command::new("sh")
            .current_dir(dir)
            .args(["-c", &command])
            .output()
            .unwrap();
        assert!(output.status.success(), "{command}: {output:?}");
    }
}

#[test]
fn old_certificates_work_after_the_suggested_commands() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/jks");
    for name in [
        "ca-cert",
        "ca-key",
        "trusts-ca.jks",
        "trusts-version-1.jks",
        "version-1.jks",
    ] {
        std::fs::copy(fixtures.join(name), dir.join(name)).unwrap();
    }
    keystore::use_store_password(&dir.join("version-1.jks"), PASSWORD, "localhost", "key-password").unwrap();
    let server_store = dir.join("server.jks");
    std::fs::copy(dir.join("version-1.jks"), &server_store).unwrap();
    let (mut server, mut options) = start_tls("need", "JKS", &server_store, &dir.join("trusts-ca.jks"));
    let stores = |trusted| {
        tls(
            java_store(&dir.join(trusted), None),
            java_store(&dir.join("version-1.jks"), Some(PASSWORD)),
        )
    };

    // Version 1 works on both sides as it is, with the host in the CN.
    let mut by_name = options.clone();
    by_name.servers = options.servers.replace("127.0.0.1", "localhost");
    by_name.tls = stores("trusts-ca.jks");
    capture(by_name.clone()).unwrap();

    options.tls = by_name.tls.clone();
    let message = assert_unreachable(options.clone(), "failed hostname verification");
    run_fix(dir, "server.jks", &message);
    Zookeeper::kill_and_restart(&mut [&mut server.zookeeper], Duration::ZERO).unwrap();
    let (captured, _) = capture(options.clone()).unwrap();
    assert!(captured.znodes.contains_key("/brokers/topics/topic-19"));

    options.tls = stores("trusts-version-1.jks");
    assert_unreachable(options, "a certificate that is not trusted");
}
