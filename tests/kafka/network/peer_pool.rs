//! Tests against Apache Kafka controllers as peers, using the listener settings from their own configuration
//! file.

use std::path::{Path, PathBuf};
use std::time::Duration;

use kraft_bridge_config::KafkaConfig;
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST, NEWEST_RELEASE};
use kraft_bridge_harness::{Process, Properties, QuorumConfig, Tool, Tools, free_port, kafka, keystore};
use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::client::{ConnectionLost, Lane, PeerPool};
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ApiVersionsRequest, DescribeQuorumPartition, DescribeQuorumRequest,
    DescribeQuorumTopic, ErrorCode, FetchPartition, FetchRequest, FetchTopic, QuorumTopic, VotePartition,
    VoteRequest, VoteTopic,
};
use kraft_bridge_protocol::{Epoch, NodeId};
use tokio::time::timeout;

use super::old_certificates::OldListeners;
use crate::CLUSTER_ID;

const PASSWORD: &str = "made-up-secret";
const KEY_PASSWORD: &str = "made-up-key-secret";
/// Timeout for events that are expected immediately.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A controller that requires mutual TLS and SASL.
struct JvmController {
    _dir: tempfile::TempDir,
    config: PathBuf,
    endpoint: Endpoint,
    process: Process,
}

impl JvmController {
    fn start(version: &str, release: &str, old_listeners: &OldListeners) -> JvmController {
        let dir = tempfile::tempdir().unwrap();
        let port = free_port().unwrap();
        let config = dir.path().join("controller.properties");
        old_listeners
            .add_to(settings(dir.path(), port))
            .write(&config)
            .unwrap();
        let format = format!(
            "format -c {} -t {CLUSTER_ID} --release-version {release}",
            config.display()
        );
        Tools::new(version).unwrap().call(Tool::Storage, &format).unwrap();
        let process = kafka::start(version, &config, &[]).unwrap();
        let host = "127.0.0.1".to_owned();
        JvmController {
            _dir: dir,
            config,
            endpoint: Endpoint { host, port },
            process,
        }
    }
}

fn settings(dir: &Path, port: u16) -> Properties {
    let store = dir.join("node.jks");
    let trust = dir.join("trusts-nodes.jks");
    keystore::create_for_localhost(&store, PASSWORD, KEY_PASSWORD).unwrap();
    keystore::create_truststore(&trust, &store, PASSWORD).unwrap();
    let module = "org.apache.kafka.common.security.plain.PlainLoginModule required";
    QuorumConfig::single(1, port)
        .node("controller", 1)
        .with("controller.listener.names", "QUORUM")
        .with("listeners", format!("QUORUM://127.0.0.1:{port}"))
        .with("listener.security.protocol.map", "QUORUM:SASL_SSL")
        .with("log.dirs", dir.join("data").display())
        // A JVM's first handshake takes seconds on a loaded machine.
        .with("controller.quorum.request.timeout.ms", TIMEOUT.as_millis())
        .with("listener.name.quorum.ssl.keystore.location", store.display())
        .with("listener.name.quorum.ssl.keystore.password", PASSWORD)
        .with("listener.name.quorum.ssl.key.password", KEY_PASSWORD)
        .with("ssl.truststore.location", trust.display())
        .with("ssl.client.auth", "required")
        .with("sasl.mechanism.controller.protocol", "PLAIN")
        .with("listener.name.quorum.sasl.enabled.mechanisms", "PLAIN")
        .with(
            "listener.name.quorum.plain.sasl.jaas.config",
            format!("{module} username=\"node\" password=\"{PASSWORD}\" user_node=\"{PASSWORD}\";"),
        )
}

pub(super) fn describe_quorum() -> AnyRequest {
    AnyRequest::DescribeQuorum(DescribeQuorumRequest {
        topics: DescribeQuorumTopic::metadata_log(DescribeQuorumPartition::default()),
        ..Default::default()
    })
}

fn fetch() -> AnyRequest {
    AnyRequest::Fetch(FetchRequest {
        topics: FetchTopic::metadata_log(FetchPartition::default()),
        ..Default::default()
    })
}

/// Builds a pre-vote request from an unknown replica. It is rejected if the API is supported.
fn pre_vote() -> AnyRequest {
    let partition = VotePartition {
        replica_epoch: Epoch(1),
        replica_id: NodeId(2),
        pre_vote: true,
        ..Default::default()
    };
    AnyRequest::Vote(VoteRequest {
        topics: VoteTopic::metadata_log(partition),
        ..Default::default()
    })
}

/// Sends requests to a controller, then kills it while both connections are idle. Returns the pre-vote
/// response.
async fn exercise_peer(version: &str, release: &str) -> Result<AnyResponse, ConnectionError> {
    let old_listeners = OldListeners::new();
    let controller = JvmController::start(version, release, &old_listeners);
    old_listeners.assert_outcomes().await;
    let config = KafkaConfig::load(&controller.config)
        .unwrap()
        .quorum_client()
        .unwrap();
    let (peers, mut lost) = PeerPool::new(&config).unwrap();
    let peer = &controller.endpoint;

    let described = peers.send(peer, describe_quorum()).await;
    let AnyResponse::DescribeQuorum(described) = described.unwrap() else {
        panic!("unexpected response type");
    };
    assert_eq!(described.topics[0].partitions[0].leader_id, Some(NodeId(1)));
    let AnyResponse::Fetch(fetched) = peers.send(peer, fetch()).await.unwrap() else {
        panic!("unexpected response type");
    };
    assert_eq!(fetched.error_code, ErrorCode::None);
    let versions = AnyRequest::ApiVersions(ApiVersionsRequest::default());
    let AnyResponse::ApiVersions(api_versions) = peers.send(peer, versions).await.unwrap() else {
        panic!("unexpected response type");
    };
    let features = api_versions.supported_features;
    let kraft_version = features.iter().find(|feature| feature.name == "kraft.version");
    assert_eq!(kraft_version.unwrap().max_version, 1, "requires ApiVersions v4");
    let vote_result = peers.send(peer, pre_vote()).await;

    controller.process.kill().unwrap();
    let mut lanes = Vec::new();
    for _ in 0..2 {
        let ConnectionLost {
            peer: lost_peer,
            lane,
            ..
        } = timeout(TIMEOUT, lost.recv()).await.unwrap().unwrap();
        assert_eq!(lost_peer, *peer);
        lanes.push(lane);
    }
    lanes.sort();
    assert_eq!(lanes, [Lane::Fetch, Lane::Immediate]);
    let error = peers.send(peer, fetch()).await.unwrap_err();
    assert!(matches!(error, ConnectionError::Connect(_)), "{error}");
    vote_result
}

#[tokio::test]
async fn kafka_3_9_peer_does_not_support_pre_vote() {
    let error = exercise_peer(KAFKA_3_9, "3.9").await.unwrap_err();
    assert!(
        matches!(
            error,
            ConnectionError::NoCommonVersion {
                missing_field: Some("pre_vote"),
                ..
            }
        ),
        "{error}"
    );
}

#[tokio::test]
async fn newest_kafka_peer_responds_to_pre_vote() {
    let AnyResponse::Vote(response) = exercise_peer(KAFKA_NEWEST, NEWEST_RELEASE).await.unwrap() else {
        panic!("unexpected response type");
    };
    assert!(!response.topics[0].partitions[0].vote_granted, "{response:?}");
}
