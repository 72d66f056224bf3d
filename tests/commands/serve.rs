//! `serve`: one node, or two.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use kraft_bridge_harness::{free_port, pause};

use crate::support::{PROGRAM, assert_private, controller, controller_with, get, kraft_bridge};

const CLUSTER_ID: &str = "-Yk3vWq1xTLa0hM6tPz8sg";
/// Longest wait for the node to lead itself.
const LEADS: Duration = Duration::from_secs(60);
const LOOK: Duration = Duration::from_millis(50);

/// Killed when dropped.
struct Node(Child);

impl Drop for Node {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

/// The configuration file of a node that is alone and formatted; its id is the port that it listens on.
fn formatted(dir: &Path, own: u16) -> PathBuf {
    let config = controller(dir, own, &[own]);
    format(&config);
    config
}

fn format(config: &Path) {
    kraft_bridge()
        .args(["format", "--cluster-id", CLUSTER_ID, "--config"])
        .arg(config)
        .assert()
        .success();
}

fn serve(config: &Path, more: &[&str]) -> Node {
    let mut serve = Command::new(PROGRAM);
    serve.arg("serve").arg("--config").arg(config).args(more);
    Node(serve.stderr(Stdio::inherit()).spawn().unwrap())
}

/// Puts a certificate there that no other vouches for, and its key.
fn certify(store: &Path) {
    let made = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    fs::write(store, made.cert.pem() + &made.signing_key.serialize_pem()).unwrap();
}

#[test]
fn metrics_tell_how_the_node_stands() {
    let dir = tempfile::tempdir().unwrap();
    let [own, port] = [free_port().unwrap(), free_port().unwrap()];
    let config = formatted(dir.path(), own);

    let metrics = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let _node = serve(&config, &["--metrics", &metrics.to_string()]);
    let active = "kafka_controller_kafkacontroller_activecontrollercount 1\n";
    for _ in 0..LEADS.as_millis() / LOOK.as_millis() {
        let Some(answer) = get(metrics, "/metrics").filter(|answer| answer.contains(active)) else {
            pause(LOOK);
            continue;
        };
        assert!(answer.starts_with("HTTP/1.1 200 OK\r\n"), "{answer}");
        assert!(answer.contains("application/openmetrics-text"), "{answer}");
        let leader = format!("kafka_server_raftmetrics_current_leader {own}\n");
        assert!(answer.contains(&leader), "{answer}");
        let status = get(metrics, "/status").unwrap();
        let leads = format!(r#"{{"node":{own},"leader":{own},"epoch":1,"#);
        assert!(
            status.contains(&leads) && status.contains(r#""finalize":{"state":"None""#),
            "{status}"
        );
        let elsewhere = get(metrics, "/elsewhere").unwrap();
        assert!(elsewhere.starts_with("HTTP/1.1 404 "), "{elsewhere}");
        assert_private(&dir.path().join(own.to_string()).join("__cluster_metadata-0"));
        return;
    }
    panic!("it does not lead within {LEADS:?}");
}

#[test]
fn a_node_goes_on_with_a_certificate_that_was_renewed_while_it_ran() {
    let dir = tempfile::tempdir().unwrap();
    let nodes = [free_port().unwrap(), free_port().unwrap()];
    // Of both nodes and of who asks them: each shows what is in it, and trusts that alone.
    let store = dir.path().join("all.pem");
    certify(&store);
    let stores = ["keystore", "truststore"]
        .map(|kind| format!("ssl.{kind}.location={}\nssl.{kind}.type=PEM\n", store.display()))
        .concat();
    let voters = nodes.map(|node| format!("{node}@localhost:{node}")).join(",");
    let lines = format!(
        "controller.quorum.voters={voters}\nlistener.security.protocol.map=CONTROLLER:SSL\nssl.client.auth=required\n{stores}"
    );
    let [first, second] = nodes.map(|node| controller_with(dir.path(), node, &lines));
    format(&first);
    format(&second);
    let client = dir.path().join("client.properties");
    fs::write(&client, format!("security.protocol=SSL\n{stores}")).unwrap();
    let wait_for_a_leader = || {
        let mut status = kraft_bridge();
        status
            .arg("status")
            .arg(format!("kafka://localhost:{}", nodes[1]));
        status.arg("--command-config").arg(&client);
        for _ in 0..LEADS.as_secs() {
            if status.ok().is_ok() {
                return;
            }
            pause(Duration::from_secs(1));
        }
        panic!("nobody leads within {LEADS:?}");
    };

    let _first = serve(&first, &[]);
    let other = serve(&second, &[]);
    wait_for_a_leader();
    certify(&store);
    drop(other);
    // Neither leads without the other, and this one knows the new certificate alone.
    let _other = serve(&second, &[]);
    wait_for_a_leader();
}

#[test]
fn an_address_for_metrics_that_is_taken_is_named() {
    let dir = tempfile::tempdir().unwrap();
    let config = formatted(dir.path(), free_port().unwrap());
    let taken = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let address = taken.local_addr().unwrap().to_string();
    let output = kraft_bridge()
        .args(["serve", "--json", "--metrics", &address, "--config"])
        .arg(&config)
        .env("RUST_LOG", "info")
        .assert()
        .code(2);
    let told = String::from_utf8_lossy(&output.get_output().stderr).into_owned();
    assert!(told.contains(&address), "{told}");
    // Before that it logs, an object a line.
    let first: serde_json::Value = serde_json::from_str(told.lines().next().unwrap()).unwrap();
    assert_eq!(first["level"], "INFO", "{told}");
}

#[test]
fn a_directory_that_is_damaged_is_named() {
    let dir = tempfile::tempdir().unwrap();
    let own = free_port().unwrap();
    let config = formatted(dir.path(), own);
    let log = dir.path().join(own.to_string()).join("__cluster_metadata-0");
    fs::create_dir_all(&log).unwrap();
    fs::write(log.join("quorum-state"), "damaged").unwrap();

    let output = kraft_bridge()
        .args(["serve", "--config"])
        .arg(&config)
        .assert()
        .code(2);

    let told = String::from_utf8_lossy(&output.get_output().stderr).into_owned();
    assert!(told.contains("quorum-state: not one line of JSON"), "{told}");
}

#[test]
fn a_log_that_goes_into_a_file_has_no_colors() {
    let dir = tempfile::tempdir().unwrap();
    let config = formatted(dir.path(), free_port().unwrap());
    let taken = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let output = kraft_bridge()
        .args([
            "serve",
            "--metrics",
            &taken.local_addr().unwrap().to_string(),
            "--config",
        ])
        .arg(&config)
        .env("RUST_LOG", "info")
        .assert()
        .code(2);
    let told = String::from_utf8_lossy(&output.get_output().stderr).into_owned();
    assert!(told.contains("INFO") && !told.contains('\x1b'), "{told:?}");
}
