//! Tests of request handling, ordering and authorization.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;

use kraft_bridge_config::ListenerConfig;
use kraft_bridge_metadata::acls::{Acl, CLUSTER_NAME, ResourcePattern};
use kraft_bridge_metadata::authorizer::AclIndex;
use kraft_bridge_metadata::records::{AclOperation, AclPermission, PatternType, ResourceType};
use kraft_bridge_protocol::rpc::{
    ApiVersionsRequest, CreateTopicsRequest, DescribeClusterRequest, DescribeQuorumRequest, ErrorCode,
    FetchRequest, VoteRequest, decode_response,
};
use tokio::sync::watch;

use super::client::frame;
use super::{SocketServer, StubHandler, TestClient, config, node, open, with_timeout};

fn plaintext() -> ListenerConfig {
    config("PLAINTEXT", "")
}

fn api_versions_request() -> ApiVersionsRequest {
    ApiVersionsRequest {
        client_software_name: "kraft-bridge".to_owned(),
        client_software_version: "1".to_owned(),
        ..Default::default()
    }
}

#[tokio::test]
async fn plaintext_client_is_anonymous() {
    let server = open(plaintext()).await;
    let mut client = TestClient::connect(server.address()).await;
    let response = client.call(&DescribeClusterRequest::default(), 1).await.unwrap();
    assert_eq!(response.cluster_id, "User:ANONYMOUS");
    assert_eq!(response.error_message.unwrap(), "CONTROLLER Some(\"test\") false");
}

#[tokio::test]
async fn listener_binds_every_address_of_its_host() {
    let loopback = [
        IpAddr::from(Ipv4Addr::LOCALHOST),
        IpAddr::from(Ipv6Addr::LOCALHOST),
    ];
    let localhost = tokio::net::lookup_host(("localhost", 0)).await.unwrap();
    for (host, addresses) in [
        (None, loopback.to_vec()),
        (Some("0.0.0.0"), loopback.to_vec()),
        (Some("::"), loopback.to_vec()),
        (Some("localhost"), localhost.map(|address| address.ip()).collect()),
    ] {
        let listener = ListenerConfig {
            host: host.map(str::to_owned),
            ..plaintext()
        };
        let server = open(listener).await;
        for address in addresses {
            let mut client = TestClient::connect((address, server.address().port()).into()).await;
            assert!(client.principal().await.is_some(), "{host:?}: {address}");
        }
    }
}

#[tokio::test]
async fn bind_error_names_the_address() {
    let server = open(plaintext()).await;
    let listener = ListenerConfig {
        port: server.address().port(),
        ..plaintext()
    };
    let second = SocketServer::bind(listener, Arc::new(StubHandler::default())).await;
    let expected = format!("listener CONTROLLER: failed to bind {}: ", server.address());
    let error = second.unwrap_err().to_string();
    assert!(error.starts_with(&expected), "{error}");
}

#[tokio::test]
async fn api_versions_lists_handler_and_listener_apis() {
    let server = open(plaintext()).await;
    let mut client = TestClient::connect(server.address()).await;
    let response = client.call(&api_versions_request(), 4).await.unwrap();
    let keys: Vec<i16> = response.api_keys.iter().map(|api| api.api_key).collect();
    assert_eq!(keys, [1, 17, 18, 19, 36, 55, 60]);
    assert_eq!(response.supported_features.len(), 2);
}

#[tokio::test]
async fn unsupported_api_versions_gets_v0_error_and_can_retry() {
    let server = open(plaintext()).await;
    let mut client = TestClient::connect(server.address()).await;
    let mut newer = frame(&api_versions_request(), 4);
    newer[6..8].copy_from_slice(&9i16.to_be_bytes());
    client.send(&newer).await;
    let payload = client.receive().await.unwrap();
    let response = decode_response::<ApiVersionsRequest>(&payload.into(), 0, 77).unwrap();
    assert_eq!(response.error_code, ErrorCode::UnsupportedVersion);
    assert_eq!(response.api_keys.len(), 1);

    let response = client
        .call(&api_versions_request(), response.api_keys[0].max_version)
        .await;
    assert_eq!(response.unwrap().error_code, ErrorCode::None);
}

#[tokio::test]
async fn pipelined_requests_are_served_in_order() {
    let server = open(plaintext()).await;
    let mut client = TestClient::connect(server.address()).await;
    let both = [
        frame(&DescribeQuorumRequest::default(), 1),
        frame(&DescribeClusterRequest::default(), 1),
    ];
    client.send(&both.concat().repeat(1000)).await;
    for _ in 0..1000 {
        let first = client.receive().await.unwrap();
        assert!(decode_response::<DescribeQuorumRequest>(&first.into(), 1, 77).is_ok());
        let second = client.receive().await.unwrap();
        assert!(decode_response::<DescribeClusterRequest>(&second.into(), 1, 77).is_ok());
    }
}

#[tokio::test]
async fn disconnect_cancels_a_pending_fetch() {
    let handler = Arc::new(StubHandler::default());
    let mut pending_fetches = handler.pending_fetches.subscribe();
    let server = SocketServer::bind(plaintext(), handler).await.unwrap();
    for pipelined in [false, true] {
        let mut client = TestClient::connect(server.address()).await;
        client.send(&frame(&FetchRequest::default(), 17)).await;
        if pipelined {
            client.send(&frame(&FetchRequest::default(), 17)).await;
        }
        with_timeout(pending_fetches.wait_for(|count| *count == 1))
            .await
            .unwrap();
        drop(client);
        with_timeout(pending_fetches.wait_for(|count| *count == 0))
            .await
            .unwrap();
    }
}

#[tokio::test]
async fn dropping_the_listener_closes_its_connections() {
    let server = open(plaintext()).await;
    let mut client = TestClient::connect(server.address()).await;
    assert!(client.principal().await.is_some());
    drop(server);
    assert_eq!(client.receive().await, None);
}

#[tokio::test]
async fn unsupported_api_or_version_closes_the_connection() {
    let server = open(plaintext()).await;
    let mut client = TestClient::connect(server.address()).await;
    assert_eq!(client.call(&VoteRequest::default(), 1).await, None);
    let mut client = TestClient::connect(server.address()).await;
    let mut newer = frame(&DescribeClusterRequest::default(), 1);
    newer[6..8].copy_from_slice(&9i16.to_be_bytes());
    client.send(&newer).await;
    assert_eq!(client.receive().await, None);
}

#[tokio::test]
async fn sasl_on_plaintext_listener_is_illegal_state() {
    let server = open(plaintext()).await;
    let mut client = TestClient::connect(server.address()).await;
    let response = client.sasl_handshake("PLAIN", 1).await.unwrap();
    assert_eq!(response.error_code, ErrorCode::IllegalSaslState);
    let response = client
        .sasl_authenticate(b"\0alice\0alice-password", 2)
        .await
        .unwrap();
    assert_eq!(response.error_code, ErrorCode::IllegalSaslState);
    assert_eq!(client.principal().await.unwrap(), "User:ANONYMOUS");
}

#[tokio::test]
async fn denied_request_keeps_the_connection_open() {
    let keys = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:admin";
    let authorizer = node("PLAINTEXT", keys).authorizer().unwrap().unwrap();
    let acl = Acl {
        principal: "User:ANONYMOUS".to_owned(),
        host: "127.0.0.1".to_owned(),
        operation: AclOperation::Alter,
        permission: AclPermission::Allow,
    };
    let pattern = ResourcePattern {
        resource_type: ResourceType::Cluster,
        name: CLUSTER_NAME.to_owned(),
        pattern_type: PatternType::Literal,
    };
    for (authorizer, expected) in [
        (authorizer.without_acls(), ErrorCode::ClusterAuthorizationFailed),
        // Alter implies Describe.
        (
            authorizer.authorizer(AclIndex::from_iter([(pattern, acl)])),
            ErrorCode::NotController,
        ),
    ] {
        let handler = StubHandler {
            authorizer: Some(Arc::new(authorizer)),
            ..StubHandler::default()
        };
        let server = SocketServer::bind(plaintext(), Arc::new(handler)).await.unwrap();
        let mut client = TestClient::connect(server.address()).await;
        for _ in 0..2 {
            let response = client.call(&DescribeQuorumRequest::default(), 2).await.unwrap();
            assert_eq!(response.error_code, expected);
        }
        let response = client.call(&FetchRequest::default(), 17).await.unwrap();
        assert_eq!(response.error_code, ErrorCode::ClusterAuthorizationFailed);
        assert!(client.call(&api_versions_request(), 3).await.is_some());
    }
}

#[tokio::test]
async fn only_super_users_are_served_before_acls_load() {
    for super_user in ["User:ANONYMOUS", "User:admin"] {
        let keys = format!(
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users={super_user}"
        );
        let authorizer = node("PLAINTEXT", &keys).authorizer().unwrap().unwrap();
        let handler = Arc::new(StubHandler {
            authorizer: Some(Arc::new(authorizer.without_acls())),
            has_caught_up: watch::Sender::new(false),
            ..StubHandler::default()
        });
        let server = SocketServer::bind(plaintext(), Arc::clone(&handler))
            .await
            .unwrap();
        let send = async || {
            let mut client = TestClient::connect(server.address()).await;
            let response = client.call(&DescribeQuorumRequest::default(), 2).await;
            response.map(|response| response.error_code)
        };
        // No denial is sent before the ACLs are loaded, since Apache Kafka nodes treat it as fatal.
        let early = (super_user == "User:ANONYMOUS").then_some(ErrorCode::NotController);
        assert_eq!(send().await, early);

        let (error_code, ()) = tokio::join!(send(), async {
            tokio::task::yield_now().await;
            handler.has_caught_up.send_replace(true);
        });
        assert_eq!(error_code, early.or(Some(ErrorCode::ClusterAuthorizationFailed)));
    }
}

#[tokio::test]
async fn handler_panic_closes_only_its_connection() {
    let server = open(plaintext()).await;
    let mut client = TestClient::connect(server.address()).await;
    // The stub handler panics on this request.
    assert_eq!(client.call(&CreateTopicsRequest::default(), 7).await, None);
    let mut client = TestClient::connect(server.address()).await;
    assert!(client.principal().await.is_some());
}
