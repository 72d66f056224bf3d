//! Tests with malicious or misconfigured clients.

use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_config::{ListenerConfig, ListenerLimits};
use kraft_bridge_protocol::rpc::{
    DescribeClusterRequest, DescribeQuorumRequest, DescribeQuorumTopic, FetchRequest,
};
use tokio::runtime;

use super::client::frame;
use super::{
    SocketServer, StubHandler, TestClient, config, open, wait_until_accepting, with_limits, with_timeout,
};

/// Returns a plaintext listener with modified limits.
fn limited(change: impl FnOnce(&mut ListenerLimits)) -> ListenerConfig {
    with_limits(config("PLAINTEXT", ""), change)
}

#[tokio::test]
async fn malformed_request_closes_only_its_connection() {
    let server = open(config("PLAINTEXT", "")).await;
    let mut good = TestClient::connect(server.address()).await;
    let request = frame(&DescribeClusterRequest::default(), 1);
    let mut too_short = request.clone();
    too_short.truncate(request.len() - 1);
    too_short[3] -= 1;
    let mut too_long = request.clone();
    too_long.push(0);
    too_long[3] += 1;
    for bytes in [
        &b"GET / HTTP/1.1\r\n\r\n"[..],
        &[0x16, 0x03, 0x01, 0x02, 0x00, 0x01],
        &[0xff; 64],
        &[0; 64],
        &[0, 0, 0, 1, 0],
        &(104_857_601u32.to_be_bytes()),
        &[0, 0, 0, 8, 0x7f, 0xff, 0, 0, 0, 0, 0, 1],
        &too_short,
        &too_long,
    ] {
        let mut client = TestClient::connect(server.address()).await;
        client.send(bytes).await;
        client.wait_for_close().await;
        assert!(good.principal().await.is_some(), "{bytes:?}");
    }
}

#[tokio::test]
async fn slow_request_closes_the_connection() {
    let server = open(limited(|limits| limits.read_timeout = Duration::from_millis(100))).await;
    let mut client = TestClient::connect(server.address()).await;
    for byte in frame(&DescribeClusterRequest::default(), 1) {
        client.send(&[byte]).await;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert_eq!(client.receive().await, None);
}

#[tokio::test]
async fn idle_connection_is_closed() {
    let server = open(limited(|limits| limits.idle_timeout = Duration::from_millis(50))).await;
    let mut client = TestClient::connect(server.address()).await;
    assert_eq!(client.receive().await, None);
}

#[tokio::test]
async fn unread_responses_close_the_connection() {
    let handler = Arc::new(StubHandler::default());
    let mut pending_fetches = handler.pending_fetches.subscribe();
    let listener = limited(|limits| {
        limits.write_timeout = Duration::from_millis(50);
        limits.connections_max = 1;
    });
    let server = SocketServer::bind(listener, handler).await.unwrap();
    let mut greedy = TestClient::connect(server.address()).await;
    // More responses than the socket buffers hold.
    let requests = frame(&DescribeClusterRequest::default(), 1).repeat(400_000);
    greedy.send(&requests).await;
    // The connection's slot becomes free again.
    with_timeout(async {
        let mut next = TestClient::connect(server.address()).await;
        while next.principal().await.is_none() {
            next = TestClient::connect(server.address()).await;
        }
        next.send(&frame(&FetchRequest::default(), 17)).await;
        pending_fetches.wait_for(|count| *count == 1).await.unwrap();
    })
    .await;
}

#[tokio::test]
async fn connections_beyond_the_limit_are_rejected() {
    for limit in [
        limited(|limits| limits.connections_max = 2),
        limited(|limits| limits.connections_per_address_max = 2),
    ] {
        let server = open(limit).await;
        let mut first = TestClient::connect(server.address()).await;
        let mut second = TestClient::connect(server.address()).await;
        assert!(first.principal().await.is_some() && second.principal().await.is_some());
        let mut third = TestClient::connect(server.address()).await;
        assert_eq!(third.principal().await, None);

        drop(first);
        wait_until_accepting(&server).await;
    }
}

/// Builds a request of slightly more than `bytes` bytes.
fn large_request(bytes: usize) -> Vec<u8> {
    let topic = DescribeQuorumTopic {
        topic_name: "x".repeat(1000),
        ..Default::default()
    };
    let request = DescribeQuorumRequest {
        topics: vec![topic; bytes / 1000],
        ..Default::default()
    };
    frame(&request, 1)
}

#[tokio::test]
async fn only_large_requests_wait_for_the_memory_pool() {
    let listener = limited(|limits| limits.queued_bytes_max = 300_000);
    let server = open(listener).await;
    let request = large_request(250_000);
    let mut first = TestClient::connect(server.address()).await;
    first.send(&request[..240_000]).await;
    let mut second = TestClient::connect(server.address()).await;
    second.send(&request).await;
    let mut third = TestClient::connect(server.address()).await;
    for _ in 0..10 {
        assert!(third.principal().await.is_some());
    }
    let wait = Duration::from_millis(50);
    assert!(tokio::time::timeout(wait, second.receive()).await.is_err());

    drop(first);
    assert!(second.receive().await.is_some());
    assert!(second.principal().await.is_some());
}

/// Apache Kafka controllers can run out of memory here; this listener allocates only for received bytes.
#[test]
fn memory_grows_with_received_not_declared_size() {
    const CONNECTIONS: usize = 20;
    const DECLARED_SIZE: u32 = 90_000_000;
    let config = config("PLAINTEXT", "");
    let allocated = allocation_counter::measure(|| {
        let runtime = runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap();
        runtime.block_on(async {
            let server = open(config).await;
            let mut clients = Vec::new();
            for _ in 0..CONNECTIONS {
                let mut client = TestClient::connect(server.address()).await;
                client.send(&DECLARED_SIZE.to_be_bytes()).await;
                client.send(&[0; 1000]).await;
                clients.push(client);
            }
            let mut good = TestClient::connect(server.address()).await;
            for _ in 0..CONNECTIONS {
                assert!(good.principal().await.is_some());
            }
        });
    });
    assert!(allocated.bytes_max < 2_000_000, "{} bytes", allocated.bytes_max);
}
