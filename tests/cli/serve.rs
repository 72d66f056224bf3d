//! Tests `serve` with one or two controllers.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use kraft_bridge_admin::unregister_brokers;
use kraft_bridge_config::{ClientConfig, View};
use kraft_bridge_harness::{IdentityProvider, Process, free_port, pause, wait_for};
use kraft_bridge_metadata::image::{MetadataImage, Replay};
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_raft::storage::batch_reader::{Entry, ReadError};
use kraft_bridge_raft::storage::log_dir::LogDir;

use crate::support::{PROGRAM, assert_private, controller, controller_with, get, kraft_bridge, tree};

/// The cluster id of `fixtures/formatted`.
const CLUSTER_ID: &str = "-Yk3vWq1xTLa0hM6tPz8sg";
/// Timeout for a leader election, and the poll interval.
pub(crate) const ELECTION_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A controller process, killed on drop.
struct Node(Child);

impl Drop for Node {
    fn drop(&mut self) {
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

/// Formats a single voter whose node id is also its port. Returns its configuration file.
fn formatted(dir: &Path, node_id: u16) -> PathBuf {
    let config = controller(dir, node_id, &[node_id]);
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

fn serve(config: &Path, arguments: &[&str]) -> Node {
    let mut serve = Command::new(PROGRAM);
    serve.arg("serve").arg("--config").arg(config).args(arguments);
    Node(serve.stderr(Stdio::inherit()).spawn().unwrap())
}

/// Writes a new self-signed certificate and its key to `store`.
fn write_certificate(store: &Path) {
    let generated = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
    fs::write(
        store,
        generated.cert.pem() + &generated.signing_key.serialize_pem(),
    )
    .unwrap();
}

#[test]
fn metrics_and_status_report_the_leader() {
    let dir = tempfile::tempdir().unwrap();
    let [node_id, port] = [free_port().unwrap(), free_port().unwrap()];
    let config = formatted(dir.path(), node_id);

    let metrics = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let _node = serve(&config, &["--metrics", &metrics.to_string()]);
    let active = "kafka_controller_kafkacontroller_activecontrollercount 1\n";
    for _ in 0..ELECTION_TIMEOUT.as_millis() / POLL_INTERVAL.as_millis() {
        let Some(response) = get(metrics, "/metrics").filter(|response| response.contains(active)) else {
            pause(POLL_INTERVAL);
            continue;
        };
        assert!(response.starts_with("HTTP/1.1 200 OK\r\n"), "{response}");
        assert!(response.contains("application/openmetrics-text"), "{response}");
        let leader = format!("kafka_server_raftmetrics_current_leader {node_id}\n");
        assert!(response.contains(&leader), "{response}");
        let status = get(metrics, "/status").unwrap();
        let expected = format!(r#","node":{node_id},"leader":{node_id},"epoch":1,"#);
        assert!(
            status.contains(&expected) && status.contains(r#""finalize":{"phase":null,"state":"None""#),
            "{status}"
        );
        let not_found = get(metrics, "/elsewhere").unwrap();
        assert!(not_found.starts_with("HTTP/1.1 404 "), "{not_found}");
        assert_private(&dir.path().join(node_id.to_string()).join("__cluster_metadata-0"));
        return;
    }
    panic!("the controller did not become leader within {ELECTION_TIMEOUT:?}");
}

#[test]
fn unregistering_an_unknown_broker_succeeds() {
    let (dir, port) = (tempfile::tempdir().unwrap(), free_port().unwrap());
    let _node = serve(&formatted(dir.path(), port), &[]);
    let uri = format!("kafka://localhost:{port}").parse().unwrap();
    let config = ClientConfig::load_or_default(None, &View::LOCAL).unwrap();

    let unregister = || unregister_brokers(&uri, &config, &[NodeId(7)]).map_err(|error| error.to_string());

    wait_for(ELECTION_TIMEOUT, unregister).unwrap();
}

#[test]
fn status_names_a_token_endpoint_that_does_not_respond() {
    let dir = tempfile::tempdir().unwrap();
    let port = free_port().unwrap();
    let provider = IdentityProvider::start(Duration::from_secs(600)).unwrap();
    let lines = provider
        .listener_properties("CONTROLLER", "controller")
        .with("controller.quorum.voters", format!("{port}@localhost:{port}"))
        .with("listener.security.protocol.map", "CONTROLLER:SASL_PLAINTEXT")
        .with("sasl.mechanism.controller.protocol", "OAUTHBEARER")
        .text();
    let config = controller_with(dir.path(), port, &lines);
    format(&config);
    let _node = serve(&config, &[]);
    let connect = || {
        TcpStream::connect(("localhost", port))
            .map(drop)
            .map_err(|error| error.to_string())
    };
    wait_for(ELECTION_TIMEOUT, connect).unwrap();
    let endpoint = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let url = format!("http://{}/token", endpoint.local_addr().unwrap());
    let client = dir.path().join("client.properties");
    // The search for the leader ends before the wait for the token.
    let properties = provider
        .client_properties("admin")
        .with("security.protocol", "SASL_PLAINTEXT")
        .with("sasl.oauthbearer.token.endpoint.url", &url)
        .with("default.api.timeout.ms", 1000);
    properties.write(&client).unwrap();

    let mut status = kraft_bridge();
    status.args(["status", &format!("kafka://localhost:{port}"), "--command-config"]);
    let error = String::from_utf8(status.arg(client).output().unwrap().stderr).unwrap();

    assert!(error.contains(&url) && !error.contains("leader"), "{error}");
}

#[test]
fn renewed_certificate_is_reloaded_without_restart() {
    let dir = tempfile::tempdir().unwrap();
    let nodes = [free_port().unwrap(), free_port().unwrap()];
    // Both nodes and the client use this file as key store and as trust store.
    let store = dir.path().join("all.pem");
    write_certificate(&store);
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
        for _ in 0..ELECTION_TIMEOUT.as_secs() {
            if status.ok().is_ok() {
                return;
            }
            pause(Duration::from_secs(1));
        }
        panic!("no leader was elected within {ELECTION_TIMEOUT:?}");
    };

    let _first = serve(&first, &[]);
    let other = serve(&second, &[]);
    wait_for_a_leader();
    write_certificate(&store);
    drop(other);
    // An election needs both nodes, and the restarted one trusts only the new certificate.
    let _other = serve(&second, &[]);
    wait_for_a_leader();
}

#[test]
fn metrics_bind_error_names_the_address() {
    let dir = tempfile::tempdir().unwrap();
    let config = formatted(dir.path(), free_port().unwrap());
    let occupied = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let address = occupied.local_addr().unwrap().to_string();
    let output = kraft_bridge()
        .args(["serve", "--json", "--metrics", &address, "--config"])
        .arg(&config)
        .env("RUST_LOG", "info")
        .assert()
        .code(2);
    let stderr = String::from_utf8_lossy(&output.get_output().stderr).into_owned();
    assert!(stderr.contains(&address), "{stderr}");
    // The log lines before the error are JSON objects.
    let first: serde_json::Value = serde_json::from_str(stderr.lines().next().unwrap()).unwrap();
    assert_eq!(first["level"], "INFO", "{stderr}");
}

#[test]
fn busy_metrics_address_in_the_file_is_not_fatal() {
    let dir = tempfile::tempdir().unwrap();
    let config = formatted(dir.path(), free_port().unwrap());
    let occupied = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let line = format!(
        "\nkraft.bridge.metrics.address={}\n",
        occupied.local_addr().unwrap()
    );
    fs::write(&config, fs::read_to_string(&config).unwrap() + &line).unwrap();
    let mut command = Command::new(PROGRAM);
    command
        .args(["serve", "--config"])
        .arg(&config)
        .env("RUST_LOG", "info");
    let log = dir.path().join("serve.out");

    let mut node = Process::start("serve", command, &log).unwrap();

    node.wait_until_logged("Running without the status page").unwrap();
    node.wait_until_logged("Became active controller").unwrap();
    assert!(node.is_running().unwrap());
}

#[test]
fn corrupt_quorum_state_error_names_the_file() {
    let dir = tempfile::tempdir().unwrap();
    let node_id = free_port().unwrap();
    let config = formatted(dir.path(), node_id);
    let log = dir.path().join(node_id.to_string()).join("__cluster_metadata-0");
    fs::create_dir_all(&log).unwrap();
    fs::write(log.join("quorum-state"), "damaged").unwrap();

    let output = kraft_bridge()
        .args(["serve", "--config"])
        .arg(&config)
        .assert()
        .code(2);

    let stderr = String::from_utf8_lossy(&output.get_output().stderr).into_owned();
    assert!(stderr.contains("quorum-state: invalid JSON"), "{stderr}");
}

#[test]
fn redirected_log_has_no_colors() {
    let dir = tempfile::tempdir().unwrap();
    let config = formatted(dir.path(), free_port().unwrap());
    let occupied = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let output = kraft_bridge()
        .args([
            "serve",
            "--metrics",
            &occupied.local_addr().unwrap().to_string(),
            "--config",
        ])
        .arg(&config)
        .env("RUST_LOG", "info")
        .assert()
        .code(2);
    let stderr = String::from_utf8_lossy(&output.get_output().stderr).into_owned();
    assert!(stderr.contains("INFO") && !stderr.contains('\x1b'), "{stderr:?}");
}

/// Copies a directory of `fixtures/formatted` for `node`. Returns its configuration file and the copy.
fn formatted_by_kafka(dir: &Path, fixture: &str, node: u16, quorum: &str) -> (PathBuf, PathBuf) {
    let (data, port) = (dir.join(node.to_string()), free_port().unwrap());
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/formatted");
    fs::create_dir_all(data.join("__cluster_metadata-0")).unwrap();
    for (name, bytes) in tree(&fixtures.join(fixture)) {
        fs::write(data.join(name), bytes).unwrap();
    }
    let lines =
        format!("listeners=CONTROLLER://localhost:{port}\n{quorum}").replace("PORT", &port.to_string());
    (controller_with(dir, node, &lines), data)
}

/// Waits until the log in `data` has a controller registration, which follows the bootstrap records.
fn wait_for_registration(data: &Path) -> MetadataImage {
    let mut replay = Replay::default();
    let registered = wait_for(ELECTION_TIMEOUT, || {
        replay = Replay::default();
        let read = LogDir::open(data).unwrap().for_each(|location, entry| {
            if let Entry::Data(bytes) = entry {
                replay
                    .push(location.offset, MetadataRecord::decode(bytes).unwrap().0)
                    .unwrap();
            }
            Ok::<_, ReadError>(())
        });
        read.map_err(|error| error.to_string())?;
        let is_registered = !replay.image().controllers.is_empty();
        is_registered
            .then_some(())
            .ok_or("no controller is registered".to_owned())
    });
    registered.unwrap();
    replay.image().clone()
}

#[test]
fn bootstrap_records_of_kafka_4_4_are_written_to_the_log() {
    for (fixture, quorum) in [
        ("static", "controller.quorum.voters=1@localhost:PORT"),
        ("standalone", "controller.quorum.bootstrap.servers=localhost:PORT"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let (config, data) = formatted_by_kafka(dir.path(), fixture, 1, quorum);

        let _node = serve(&config, &[]);

        let image = wait_for_registration(&data);
        assert_eq!(image.metadata_version().name(), "4.0-IV3", "{fixture}");
        assert_eq!(image.features.levels["transaction.version"], 2, "{fixture}");
        let users: Vec<_> = image.scram.keys().map(|(user, _)| user).collect();
        assert_eq!(users, ["carol"], "{fixture}");
    }
}

#[test]
fn joining_controller_ignores_its_own_bootstrap_records() {
    let (dir, voter) = (tempfile::tempdir().unwrap(), free_port().unwrap());
    let quorum = format!("controller.quorum.bootstrap.servers=localhost:{voter}");
    let (config, data) = formatted_by_kafka(dir.path(), "no-initial-controllers", 1, &quorum);

    let _nodes = [serve(&formatted(dir.path(), voter), &[]), serve(&config, &[])];

    let image = wait_for_registration(&data);
    assert!(image.scram.is_empty(), "{image:?}");
}
