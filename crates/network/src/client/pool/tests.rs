//! Tests of the connection pool against scripted peers.

use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_config::{ClientConfig, PasswordCredentials, SaslCredentials, SaslMechanism};
use kraft_bridge_harness::versions::{KAFKA_3_9, controller_api_versions};
use kraft_bridge_protocol::Secret;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{
    APIS, AnyRequest, AnyResponse, Api, ApiVersion, ApiVersionsRequest, ApiVersionsResponse,
    DescribeQuorumRequest, DescribeQuorumResponse, ErrorCode, FetchRequest, FetchResponse, RequestHeader,
    SaslAuthenticateResponse, SaslHandshakeResponse, SupportedFeature, VotePartition, VoteRequest,
    VoteResponse, VoteTopic,
};
use kraft_bridge_protocol::wire::Reader;
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use super::{ConnectionError, ConnectionLost, Lane, PeerPool};
use crate::stream::read_frame;

const TIMEOUT: Duration = Duration::from_secs(1);
/// Timeout for events that are expected immediately.
const EVENT_TIMEOUT: Duration = Duration::from_secs(30);
/// Time to wait for events that must not happen.
const QUIET_PERIOD: Duration = Duration::from_millis(50);

/// A connection pool, its disconnect notifications and a scripted peer.
struct Fixture {
    peers: Arc<PeerPool>,
    lost: mpsc::Receiver<ConnectionLost>,
    listener: TcpListener,
    peer: Endpoint,
}

type PendingResponse = JoinHandle<Result<AnyResponse, ConnectionError>>;

impl Fixture {
    async fn new() -> Fixture {
        Fixture::with_credentials(None).await
    }

    async fn with_credentials(credentials: Option<SaslCredentials>) -> Fixture {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let config = ClientConfig {
            client_id: "raft-client-7".to_owned(),
            request_timeout: TIMEOUT,
            credentials,
            ..ClientConfig::default()
        };
        let (peers, lost) = PeerPool::new(&config).unwrap();
        Fixture {
            peers: Arc::new(peers),
            lost,
            peer: Endpoint {
                host: "127.0.0.1".to_owned(),
                port: listener.local_addr().unwrap().port(),
            },
            listener,
        }
    }

    fn send(&self, request: AnyRequest) -> PendingResponse {
        let (peers, peer) = (Arc::clone(&self.peers), self.peer.clone());
        tokio::spawn(async move { peers.send(&peer, request).await })
    }

    /// Accepts a connection as the peer and responds to ApiVersions.
    async fn accept(&self) -> Socket {
        let mut socket = self.accept_raw().await;
        let (header, request) = socket.receive().await;
        assert!(matches!(request, AnyRequest::ApiVersions(_)), "{request:?}");
        assert_eq!(header.api_version, 4);
        let versions = api_versions(|api| controller_api_versions(KAFKA_3_9, api.key));
        socket.respond(&header, &AnyResponse::ApiVersions(versions)).await;
        socket
    }

    /// Like [`Fixture::accept`], then authenticates the client with the given session lifetime.
    async fn accept_authenticated(&self, lifetime: Duration) -> Socket {
        let mut socket = self.accept().await;
        let (header, _) = socket.receive().await;
        let handshake = AnyResponse::SaslHandshake(SaslHandshakeResponse::default());
        socket.respond(&header, &handshake).await;
        let (header, _) = socket.receive().await;
        let authenticated = AnyResponse::SaslAuthenticate(SaslAuthenticateResponse {
            session_lifetime_ms: i64::try_from(lifetime.as_millis()).unwrap(),
            ..Default::default()
        });
        socket.respond(&header, &authenticated).await;
        socket
    }

    async fn accept_raw(&self) -> Socket {
        Socket(
            timeout(EVENT_TIMEOUT, self.listener.accept())
                .await
                .unwrap()
                .unwrap()
                .0,
        )
    }

    async fn assert_no_connection(&self) {
        timeout(QUIET_PERIOD, self.listener.accept()).await.unwrap_err();
    }
}

/// The peer's end of a connection.
struct Socket(TcpStream);

impl Socket {
    async fn receive(&mut self) -> (RequestHeader, AnyRequest) {
        let payload = timeout(EVENT_TIMEOUT, read_frame(&mut self.0, u32::MAX))
            .await
            .unwrap()
            .unwrap();
        let mut reader = Reader::for_frame(&payload);
        let header = RequestHeader::decode(&mut reader).unwrap();
        let request = AnyRequest::decode(&header, &mut reader).unwrap();
        (header, request)
    }

    async fn respond(&mut self, request_header: &RequestHeader, response: &AnyResponse) {
        let frame = response
            .frame(request_header.api_version, request_header.correlation_id)
            .unwrap();
        self.0.write_all(&frame).await.unwrap();
    }

    /// Receives a DescribeQuorum request, responds, and checks that the caller gets the response.
    async fn serve_describe(&mut self, pending: PendingResponse) {
        let (header, request) = self.receive().await;
        assert_eq!(request, describe());
        self.respond(&header, &describe_response()).await;
        assert_eq!(pending.await.unwrap().unwrap(), describe_response());
    }

    async fn assert_no_request(&mut self) {
        timeout(QUIET_PERIOD, read_frame(&mut self.0, u32::MAX))
            .await
            .map(drop)
            .unwrap_err();
    }

    async fn assert_closed(&mut self) {
        let end = timeout(EVENT_TIMEOUT, read_frame(&mut self.0, u32::MAX))
            .await
            .unwrap();
        assert!(matches!(end, Err(ConnectionError::Closed)), "{end:?}");
    }
}

/// Builds an ApiVersions response with the given version range for each API.
fn api_versions(versions: impl Fn(&Api) -> Option<std::ops::RangeInclusive<i16>>) -> ApiVersionsResponse {
    let api_keys = APIS.iter().filter_map(|api| {
        let versions = versions(api)?;
        Some(ApiVersion {
            api_key: i16::try_from(api.key).unwrap(),
            min_version: *versions.start(),
            max_version: *versions.end(),
            ..Default::default()
        })
    });
    ApiVersionsResponse {
        api_keys: api_keys.collect(),
        supported_features: vec![SupportedFeature {
            name: "metadata.version".to_owned(),
            min_version: 1,
            max_version: 21,
            ..Default::default()
        }],
        ..Default::default()
    }
}

fn describe() -> AnyRequest {
    AnyRequest::DescribeQuorum(DescribeQuorumRequest::default())
}

fn describe_response() -> AnyResponse {
    AnyResponse::DescribeQuorum(DescribeQuorumResponse::default())
}

fn fetch(max_wait: Duration) -> AnyRequest {
    AnyRequest::Fetch(FetchRequest {
        max_wait_ms: i32::try_from(max_wait.as_millis()).unwrap(),
        ..Default::default()
    })
}

fn fetch_response() -> AnyResponse {
    AnyResponse::Fetch(FetchResponse::default())
}

fn vote(pre_vote: bool) -> AnyRequest {
    let partition = VotePartition {
        pre_vote,
        ..Default::default()
    };
    AnyRequest::Vote(VoteRequest {
        topics: vec![VoteTopic {
            partitions: vec![partition],
            ..Default::default()
        }],
        ..Default::default()
    })
}

#[tokio::test]
async fn requests_are_sent_in_order_in_highest_common_version() {
    let fixture = Fixture::new().await;
    let pending = [fixture.send(describe()), fixture.send(describe())];
    let mut socket = fixture.accept().await;
    for _ in &pending {
        let (header, request) = socket.receive().await;
        assert_eq!((request, header.api_version), (describe(), 2));
        assert_eq!(header.client_id.as_deref(), Some("raft-client-7"));
        socket.assert_no_request().await;
        socket.respond(&header, &describe_response()).await;
    }
    for pending in pending {
        assert_eq!(pending.await.unwrap().unwrap(), describe_response());
    }
    fixture.assert_no_connection().await;
}

#[tokio::test]
async fn delayed_fetch_does_not_block_a_vote() {
    let fixture = Fixture::new().await;
    let pending_fetch = fixture.send(fetch(EVENT_TIMEOUT));
    let mut fetch_socket = fixture.accept().await;
    let (fetch, _) = fetch_socket.receive().await;

    let pending_vote = fixture.send(vote(false));
    let mut vote_socket = fixture.accept().await;
    let (header, _) = vote_socket.receive().await;
    let granted = AnyResponse::Vote(VoteResponse::default());
    vote_socket.respond(&header, &granted).await;
    assert_eq!(pending_vote.await.unwrap().unwrap(), granted);

    fetch_socket.respond(&fetch, &fetch_response()).await;
    assert_eq!(pending_fetch.await.unwrap().unwrap(), fetch_response());
}

#[tokio::test]
async fn fetch_timeout_is_extended_by_max_wait() {
    let fixture = Fixture::new().await;
    let long_poll = fixture.send(fetch(EVENT_TIMEOUT));
    let mut socket = fixture.accept().await;
    let (header, _) = socket.receive().await;
    sleep(TIMEOUT * 2).await;
    socket.respond(&header, &fetch_response()).await;
    long_poll.await.unwrap().unwrap();

    let error = fixture.send(fetch(TIMEOUT / 2)).await.unwrap().unwrap_err();
    assert!(
        matches!(error, ConnectionError::Timeout(limit) if limit == TIMEOUT * 3 / 2),
        "{error}"
    );
}

#[tokio::test]
async fn timeout_or_cancel_closes_connection_without_notification() {
    let mut fixture = Fixture::new().await;
    let late = fixture.send(describe());
    let mut first = fixture.accept().await;
    first.receive().await;
    let error = late.await.unwrap().unwrap_err();
    assert!(matches!(error, ConnectionError::Timeout(_)), "{error}");
    first.assert_closed().await;

    let cancelled = fixture.send(describe());
    let mut second = fixture.accept().await;
    second.receive().await;
    cancelled.abort();
    second.assert_closed().await;

    let pending = fixture.send(describe());
    let mut third = fixture.accept().await;
    let (header, _) = third.receive().await;
    third.respond(&header, &describe_response()).await;
    pending.await.unwrap().unwrap();
    fixture.lost.try_recv().unwrap_err();
}

#[tokio::test]
async fn client_reconnects_before_sasl_session_expires() {
    let fixture = Fixture::with_credentials(Some(SaslCredentials::Password(PasswordCredentials {
        mechanism: SaslMechanism::Plain,
        user: "controller".to_owned(),
        password: Secret("hush".to_owned()),
    })))
    .await;
    let pending = fixture.send(describe());
    let mut first = fixture.accept_authenticated(QUIET_PERIOD).await;
    first.serve_describe(pending).await;
    sleep(QUIET_PERIOD).await;

    let pending = fixture.send(describe());
    let mut second = fixture.accept_authenticated(EVENT_TIMEOUT).await;
    second.serve_describe(pending).await;
    second.serve_describe(fixture.send(describe())).await;
    fixture.assert_no_connection().await;
}

#[tokio::test]
async fn slow_connection_setup_is_reused_by_next_request() {
    let fixture = Fixture::new().await;
    let cancelled = fixture.send(describe());
    let mut socket = fixture.accept_raw().await;
    let (header, _) = socket.receive().await;
    cancelled.abort();
    let cancelled = fixture.send(describe());
    sleep(TIMEOUT * 2).await;
    cancelled.abort();
    let pending = fixture.send(describe());

    let versions = api_versions(|api| controller_api_versions(KAFKA_3_9, api.key));
    socket.respond(&header, &AnyResponse::ApiVersions(versions)).await;
    socket.serve_describe(pending).await;
    socket.assert_no_request().await;
    fixture.assert_no_connection().await;
}

#[tokio::test]
async fn disconnect_is_reported_when_idle_or_in_flight() {
    let mut fixture = Fixture::new().await;
    let expected = ConnectionLost {
        peer: fixture.peer.clone(),
        lane: Lane::Fetch,
        reason: ConnectionError::Closed.to_string(),
    };
    let pending = fixture.send(fetch(TIMEOUT));
    let mut socket = fixture.accept().await;
    let (header, _) = socket.receive().await;
    socket.respond(&header, &fetch_response()).await;
    pending.await.unwrap().unwrap();
    drop(socket);
    assert_eq!(
        timeout(EVENT_TIMEOUT, fixture.lost.recv())
            .await
            .unwrap()
            .as_ref(),
        Some(&expected)
    );

    let pending = fixture.send(fetch(EVENT_TIMEOUT));
    let mut socket = fixture.accept().await;
    socket.receive().await;
    drop(socket);
    assert!(matches!(
        pending.await.unwrap().unwrap_err(),
        ConnectionError::Closed
    ));
    assert_eq!(
        timeout(EVENT_TIMEOUT, fixture.lost.recv())
            .await
            .unwrap()
            .as_ref(),
        Some(&expected)
    );
}

#[tokio::test]
async fn failed_connect_is_not_reported_as_lost() {
    let mut fixture = Fixture::new().await;
    let pending = fixture.send(describe());
    drop(fixture.accept_raw().await);
    assert!(matches!(
        pending.await.unwrap().unwrap_err(),
        ConnectionError::Closed
    ));

    let port = TcpListener::bind("127.0.0.1:0")
        .await
        .unwrap()
        .local_addr()
        .unwrap()
        .port();
    fixture.peer.port = port;
    let error = fixture.send(describe()).await.unwrap().unwrap_err();
    assert!(matches!(error, ConnectionError::Connect(_)), "{error}");
    fixture.lost.try_recv().unwrap_err();
}

#[tokio::test]
async fn pre_vote_is_not_sent_to_peer_without_support() {
    let fixture = Fixture::new().await;
    let rejected = fixture.send(vote(true));
    let mut socket = fixture.accept().await;
    let error = rejected.await.unwrap().unwrap_err();
    assert!(
        matches!(
            &error,
            ConnectionError::NoCommonVersion { api: "Vote", server_versions: theirs, missing_field: Some("pre_vote") } if theirs == "0 to 1"
        ),
        "{error}"
    );

    let pending = fixture.send(vote(false));
    let (header, _) = socket.receive().await;
    assert_eq!(header.api_version, 1, "on the same connection");
    socket
        .respond(&header, &AnyResponse::Vote(VoteResponse::default()))
        .await;
    pending.await.unwrap().unwrap();
}

#[tokio::test]
async fn incompatible_peer_yields_no_common_version_error() {
    let fixture = Fixture::new().await;
    let pending = fixture.send(describe());
    let mut socket = fixture.accept_raw().await;
    let (header, _) = socket.receive().await;
    let next = api_versions(|api| match api.name {
        "DescribeQuorum" => Some(3..=4),
        _ => api.known.clone(),
    });
    socket.respond(&header, &AnyResponse::ApiVersions(next)).await;
    let error = pending.await.unwrap().unwrap_err();
    assert_eq!(
        error.to_string(),
        "supports DescribeQuorum versions 3 to 4, none of which is supported by kraft-bridge"
    );
}

#[tokio::test]
async fn api_versions_falls_back_for_peer_before_3_9() {
    let fixture = Fixture::new().await;
    let versions = AnyRequest::ApiVersions(ApiVersionsRequest::default());
    let pending = fixture.send(versions.clone());
    let mut socket = fixture.accept_raw().await;
    let (header, _) = socket.receive().await;
    let unsupported = ApiVersionsResponse {
        error_code: ErrorCode::UnsupportedVersion,
        api_keys: api_versions(|api| (api.name == "ApiVersions").then_some(0..=3)).api_keys,
        ..Default::default()
    };
    let in_version_0 = RequestHeader {
        api_version: 0,
        ..header
    };
    socket
        .respond(&in_version_0, &AnyResponse::ApiVersions(unsupported))
        .await;

    let (header, _) = socket.receive().await;
    assert_eq!(header.api_version, 3);
    let old = AnyResponse::ApiVersions(api_versions(|api| controller_api_versions(KAFKA_3_9, api.key)));
    socket.respond(&header, &old).await;
    assert_eq!(pending.await.unwrap().unwrap(), old);

    let again = fixture.send(versions).await.unwrap().unwrap();
    assert_eq!(again, old, "without another request");
    socket.assert_no_request().await;
}

#[tokio::test]
async fn api_versions_falls_back_to_version_0_for_broker_before_2_4() {
    let fixture = Fixture::new().await;
    let _pending = fixture.send(AnyRequest::ApiVersions(ApiVersionsRequest::default()));
    let mut socket = fixture.accept_raw().await;
    let (mut header, _) = socket.receive().await;
    header.api_version = 0;
    let unsupported = ApiVersionsResponse {
        error_code: ErrorCode::UnsupportedVersion,
        ..Default::default()
    };

    socket
        .respond(&header, &AnyResponse::ApiVersions(unsupported))
        .await;

    assert_eq!(socket.receive().await.0.api_version, 0);
}
