//! What needs a process of its own: limits and subscribers are of whole processes.

use std::io;
use std::process::Command;
use std::sync::{Arc, Mutex};

use kraft_bridge_metadata::authorizer::{Authorizer, Mode};
use kraft_bridge_protocol::rpc::{DescribeClusterRequest, ErrorCode};
use tracing::subscriber::DefaultGuard;

use super::{Answers, Client, Server, config, open, somebody_is_let_in, with_limits};

/// Set in the process of its own.
const APART: &str = "KRAFT_BRIDGE_TEST_APART";

/// Runs a test again in a process that the shell started after this, and there does what the test is about.
fn apart(test: &str, before: &str, what: impl Future<Output = ()>) {
    if std::env::var_os(APART).is_some() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        return runtime.unwrap().block_on(what);
    }
    let output = Command::new("sh")
        .args(["-c", &format!("{before}; exec \"$0\" --exact \"$1\" --nocapture")])
        .arg(std::env::current_exe().unwrap())
        .arg(format!("server::tests::apart::{test}"))
        .env(APART, "1")
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success() && printed.contains("1 passed"),
        "{output:?}"
    );
}

#[test]
fn a_listener_outlives_a_lack_of_file_descriptors() {
    apart(
        "a_listener_outlives_a_lack_of_file_descriptors",
        "ulimit -n 64",
        use_up_all_files(),
    );
}

#[test]
fn listeners_share_what_files_the_process_may_open() {
    apart(
        "listeners_share_what_files_the_process_may_open",
        "ulimit -n 200",
        count_who_is_let_in_by_one_of_two(),
    );
}

#[test]
fn a_listener_takes_all_files_that_the_process_can_have() {
    apart(
        "a_listener_takes_all_files_that_the_process_can_have",
        "ulimit -Sn 100",
        let_sixty_in(),
    );
}

#[test]
fn the_log_is_told_once_of_an_address_that_sends_garbage_all_the_time() {
    apart(
        "the_log_is_told_once_of_an_address_that_sends_garbage_all_the_time",
        ":",
        send_garbage_and_read_the_log(),
    );
}

#[test]
fn the_log_is_told_who_is_refused_what_and_not_each_time() {
    apart(
        "the_log_is_told_who_is_refused_what_and_not_each_time",
        ":",
        ask_for_what_is_refused_and_read_the_log(),
    );
}

async fn use_up_all_files() {
    let server = open(config("PLAINTEXT", "")).await;
    let mut clients = Vec::new();
    // Each takes one descriptor here, and one on the listener's side as long as there are any.
    while let Ok(stream) = tokio::net::TcpStream::connect(server.address()).await {
        clients.push(stream);
    }
    assert!(clients.len() > 20);
    let mut last = Client {
        stream: Box::new(clients.pop().unwrap()),
    };
    last.send(b"nothing that is read yet").await;

    drop(clients);
    // As soon as the places of the others are free.
    somebody_is_let_in(&server).await;
}

async fn count_who_is_let_in_by_one_of_two() {
    assert_eq!(let_in_of_sixty(2).await, 50);
}

async fn let_sixty_in() {
    assert_eq!(let_in_of_sixty(1).await, 60);
}

/// How many of sixty callers one of so many listeners lets in.
async fn let_in_of_sixty(listeners: usize) -> usize {
    let config = with_limits(config("PLAINTEXT", ""), |limits| limits.listeners = listeners);
    let server = open(config).await;
    let mut clients = Vec::new();
    for _ in 0..60 {
        clients.push(Client::connect(server.address()).await);
    }
    let mut let_in = 0;
    for client in &mut clients {
        let_in += usize::from(client.principal().await.is_some());
    }
    let_in
}

/// What the log is told.
#[derive(Clone, Default)]
struct Written(Arc<Mutex<Vec<u8>>>);

impl io::Write for Written {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Written {
    /// All that is told from now on, until the guard is dropped.
    fn begin() -> (Written, DefaultGuard) {
        let written = Written::default();
        let writer = written.clone();
        let subscriber = tracing_subscriber::fmt()
            .with_ansi(false)
            .with_writer(move || writer.clone())
            .finish();
        (written, tracing::subscriber::set_default(subscriber))
    }

    fn text(&self) -> String {
        String::from_utf8(self.0.lock().unwrap().clone()).unwrap()
    }
}

async fn send_garbage_and_read_the_log() {
    let (written, _guard) = Written::begin();
    let server = open(config("PLAINTEXT", "")).await;
    for _ in 0..50 {
        let mut client = Client::connect(server.address()).await;
        client.send(b"GET /secret HTTP/1.1\r\n\r\n").await;
        client.wait_for_the_end().await;
    }
    let text = written.text();
    let warnings: Vec<&str> = text.lines().filter(|line| line.contains("WARN")).collect();
    assert_eq!(warnings.len(), 1, "{text}");
    assert!(
        warnings[0].contains("announces 1195725856 bytes, of which at most 104857600 are taken"),
        "{text}"
    );
    assert!(!text.contains("secret"));
}

async fn ask_for_what_is_refused_and_read_the_log() {
    let (written, _guard) = Written::begin();
    let handler = Answers {
        authorizer: Some(Arc::new(Authorizer::new(
            Mode::Kraft,
            Default::default(),
            false,
            Default::default(),
        ))),
        ..Answers::default()
    };
    let server = Server::bind(config("PLAINTEXT", ""), Arc::new(handler))
        .await
        .unwrap();
    let mut client = Client::connect(server.address()).await;
    for _ in 0..50 {
        let answer = client.ask(&DescribeClusterRequest::default(), 1).await.unwrap();
        assert_eq!(answer.error_code, ErrorCode::ClusterAuthorizationFailed);
    }
    let text = written.text();
    let refusals: Vec<&str> = text.lines().filter(|line| line.contains("not allowed")).collect();
    assert_eq!(refusals.len(), 1, "{text}");
    assert!(
        refusals[0].contains(
            "principal=\"User:ANONYMOUS\" host=\"127.0.0.1\" operation=\"Alter\" resource_type=\"Cluster\" \
             resource=\"kafka-cluster\""
        ),
        "{text}"
    );
}
