//! Tests that run in a subprocess, because resource limits and tracing subscribers are process-wide.

use std::io;
use std::process::Command;
use std::sync::{Arc, Mutex};

use kraft_bridge_metadata::authorizer::{Authorizer, AuthorizerMode};
use kraft_bridge_protocol::rpc::{DescribeClusterRequest, ErrorCode};
use tracing::subscriber::DefaultGuard;

use super::{SocketServer, StubHandler, TestClient, config, open, wait_until_accepting, with_limits};

/// Environment variable that is set in the subprocess.
const SUBPROCESS_VAR: &str = "KRAFT_BRIDGE_TEST_SUBPROCESS";

/// Reruns the current test in a subprocess after the shell command `before`. In the subprocess, runs the test
/// body.
pub(super) fn run_in_subprocess(before: &str, body: impl Future<Output = ()>) {
    if std::env::var_os(SUBPROCESS_VAR).is_some() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        return runtime.unwrap().block_on(body);
    }
    let output = Command::new("sh")
        .args(["-c", &format!("{before}; exec \"$0\" --exact \"$1\" --nocapture")])
        .arg(std::env::current_exe().unwrap())
        .arg(
            std::thread::current()
                .name()
                .expect("libtest names the thread after the test"),
        )
        .env(SUBPROCESS_VAR, "1")
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success() && printed.contains("1 passed"),
        "{output:?}"
    );
}

#[test]
fn listener_survives_file_descriptor_exhaustion() {
    run_in_subprocess("ulimit -n 64", exhaust_file_descriptors());
}

#[test]
fn listeners_share_the_open_file_limit() {
    run_in_subprocess("ulimit -n 200", check_shared_limit());
}

#[test]
fn listener_raises_the_soft_file_limit() {
    run_in_subprocess("ulimit -Sn 100", check_raised_limit());
}

#[test]
fn malformed_request_warnings_are_rate_limited() {
    run_in_subprocess(":", check_malformed_request_log());
}

#[test]
fn authorization_denials_are_rate_limited() {
    run_in_subprocess(":", check_denial_log());
}

async fn exhaust_file_descriptors() {
    let server = open(config("PLAINTEXT", "")).await;
    let mut clients = Vec::new();
    // Each connection uses one descriptor here and, while any are left, one in the listener.
    while let Ok(stream) = tokio::net::TcpStream::connect(server.address()).await {
        clients.push(stream);
    }
    assert!(clients.len() > 20);
    let mut last = TestClient {
        stream: Box::new(clients.pop().unwrap()),
    };
    last.send(b"nothing that is read yet").await;

    drop(clients);
    // The listener recovers once the other connections are closed.
    wait_until_accepting(&server).await;
}

async fn check_shared_limit() {
    assert_eq!(count_accepted(2).await, 50);
}

async fn check_raised_limit() {
    assert_eq!(count_accepted(1).await, 60);
}

/// Returns how many of 60 clients are accepted by one of `listeners` listeners.
async fn count_accepted(listeners: usize) -> usize {
    let config = with_limits(config("PLAINTEXT", ""), |limits| {
        limits.listener_count = listeners
    });
    let server = open(config).await;
    let mut clients = Vec::new();
    for _ in 0..60 {
        clients.push(TestClient::connect(server.address()).await);
    }
    let mut accepted = 0;
    for client in &mut clients {
        accepted += usize::from(client.principal().await.is_some());
    }
    accepted
}

/// Captured log output.
#[derive(Clone, Default)]
pub(super) struct CapturedLog(Arc<Mutex<Vec<u8>>>);

impl io::Write for CapturedLog {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl CapturedLog {
    /// Captures all log output until the guard is dropped.
    pub(super) fn start() -> (CapturedLog, DefaultGuard) {
        let captured = CapturedLog::default();
        let writer = captured.clone();
        let subscriber = tracing_subscriber::fmt()
            .with_ansi(false)
            .with_writer(move || writer.clone())
            .finish();
        (captured, tracing::subscriber::set_default(subscriber))
    }

    pub(super) fn text(&self) -> String {
        String::from_utf8(self.0.lock().unwrap().clone()).unwrap()
    }
}

async fn check_malformed_request_log() {
    let (captured, _guard) = CapturedLog::start();
    let server = open(config("PLAINTEXT", "")).await;
    for _ in 0..50 {
        let mut client = TestClient::connect(server.address()).await;
        client.send(b"GET /secret HTTP/1.1\r\n\r\n").await;
        client.wait_for_close().await;
    }
    let text = captured.text();
    let warnings: Vec<&str> = text.lines().filter(|line| line.contains("WARN")).collect();
    assert_eq!(warnings.len(), 1, "{text}");
    assert!(
        warnings[0].contains("invalid request size of 1195725856 bytes (limit: 104857600)"),
        "{text}"
    );
    assert!(!text.contains("secret"));
}

async fn check_denial_log() {
    let (captured, _guard) = CapturedLog::start();
    let handler = StubHandler {
        authorizer: Some(Arc::new(Authorizer::new(
            AuthorizerMode::Kraft,
            Default::default(),
            false,
            Default::default(),
        ))),
        ..StubHandler::default()
    };
    let server = SocketServer::bind(config("PLAINTEXT", ""), Arc::new(handler))
        .await
        .unwrap();
    let mut client = TestClient::connect(server.address()).await;
    for _ in 0..50 {
        let response = client.call(&DescribeClusterRequest::default(), 1).await.unwrap();
        assert_eq!(response.error_code, ErrorCode::ClusterAuthorizationFailed);
    }
    let text = captured.text();
    let denials: Vec<&str> = text
        .lines()
        .filter(|line| line.contains("Authorization denied"))
        .collect();
    assert_eq!(denials.len(), 1, "{text}");
    assert!(
        denials[0].contains(
            "principal=\"User:ANONYMOUS\" host=\"127.0.0.1\" operation=\"Alter\" resource_type=\"Cluster\" \
             resource=\"kafka-cluster\""
        ),
        "{text}"
    );
}
