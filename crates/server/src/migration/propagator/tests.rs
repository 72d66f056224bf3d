//! Tests of the propagator against a fake broker behind a real listener.

use std::path::Path;

use kraft_bridge_config::Properties;
use kraft_bridge_diagnostics::Blocker;
use kraft_bridge_metadata::authorizer::Authorizer;
use kraft_bridge_metadata::image::{MetadataImage, ScramCredential};
use kraft_bridge_metadata::records::{
    ListenerRecord, MetadataRecord, PartitionRecord, RegisterBrokerRecord, ScramMechanism, TopicRecord,
};
use kraft_bridge_migration::online::control_requests::Claim;
use kraft_bridge_network::listener::{
    FeatureInfo, RequestContext, RequestHandler, SocketServer, TokenCredential,
};
use kraft_bridge_protocol::rpc::{AnyResponse, Api, ApiVersion, ErrorCode, error_response};
use kraft_bridge_protocol::{Epoch, OffsetAndEpoch, PartitionId, Uuid};
use tokio::time::timeout;

use super::*;

/// Timeout for events that are expected immediately.
const TIMEOUT: Duration = Duration::from_secs(30);
const BROKER: NodeId = NodeId(1);

#[derive(Default)]
struct FakeBroker {
    received: Mutex<Vec<&'static str>>,
    /// The error code for the next request.
    next_error: Mutex<Option<ErrorCode>>,
}

impl FakeBroker {
    fn take_received(&self) -> Vec<&'static str> {
        std::mem::take(&mut *self.received.lock())
    }
}

impl RequestHandler for FakeBroker {
    fn apis(&self) -> Vec<ApiVersion> {
        [4, 5, 6]
            .iter()
            .filter_map(|key| Api::from_key(*key)?.versions())
            .collect()
    }

    fn features(&self) -> FeatureInfo {
        FeatureInfo::default()
    }

    fn authorizer(&self) -> Option<Arc<Authorizer>> {
        None
    }

    fn has_caught_up(&self) -> bool {
        true
    }

    async fn wait_until_caught_up(&self) {}

    fn scram_credential(&self, _: ScramMechanism, _: &str) -> Option<ScramCredential> {
        None
    }

    fn token_credential(&self, _: &str) -> Option<TokenCredential> {
        None
    }

    async fn handle(&self, _: &RequestContext, _: i16, request: AnyRequest) -> AnyResponse {
        self.received.lock().push(request.api().name);
        let error = self.next_error.lock().take();
        error_response(&request, error.unwrap_or(ErrorCode::None))
    }
}

const PLAIN: &str = "listener.security.protocol.map=CONTROLLER:PLAINTEXT,INSIDE:PLAINTEXT\n";
/// Settings in which the controller's password does not match the broker's.
const WITH_WRONG_PASSWORD: &str = r#"listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,INSIDE:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.controller.protocol=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b" user_a="b" user_broker="right";
listener.name.inside.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="broker" password="wrong";
"#;

/// Returns a controller configuration with the given security settings. The fake broker uses its listener.
fn config(security: &str) -> KafkaConfig {
    let text = format!(
        "node.id=3000\nprocess.roles=controller\ncontroller.listener.names=CONTROLLER\n\
         controller.quorum.voters=3000@127.0.0.1:9093\nlisteners=CONTROLLER://127.0.0.1:0\n\
         inter.broker.listener.name=INSIDE\n{security}"
    );
    KafkaConfig::decode(Properties::decode(Path::new("c.properties"), text.as_bytes()).unwrap()).unwrap()
}

struct Fixture {
    broker: Arc<FakeBroker>,
    propagator: Propagator,
    image: MetadataImage,
    offset: i64,
    server: SocketServer,
}

impl Fixture {
    async fn new() -> Fixture {
        Fixture::with_security(PLAIN).await
    }

    async fn with_security(security: &str) -> Fixture {
        let (config, broker) = (config(security), Arc::new(FakeBroker::default()));
        let listener = config.controller_listeners().unwrap().remove(0);
        let server = SocketServer::bind(listener, Arc::clone(&broker)).await.unwrap();
        let mut fixture = Fixture {
            broker,
            propagator: Propagator::start(&config).unwrap(),
            image: MetadataImage::default(),
            offset: 0,
            server,
        };
        let port = fixture.server.address().port();
        fixture.write(RegisterBrokerRecord {
            broker_id: BROKER,
            is_migrating_zk_broker: true,
            end_points: vec![ListenerRecord {
                name: "INSIDE".to_owned(),
                host: "127.0.0.1".to_owned(),
                port,
                ..Default::default()
            }],
            fenced: false,
            ..Default::default()
        });
        fixture
    }

    /// Returns the blocker for a live broker at `port`, once the first check has finished.
    async fn connection_blocker(&self, port: u16) -> Option<Blocker> {
        let host = "127.0.0.1".to_owned();
        let brokers = BTreeMap::from([(BROKER, Endpoint { host, port })]);
        let mut checks = ConnectionChecks::new(&self.propagator);
        loop {
            match checks.check(&brokers).await {
                Some(blocker) if blocker.message.ends_with("try again") => sleep(RETRY_BACKOFF).await,
                blocker => {
                    assert_eq!(checks.check(&BTreeMap::new()).await, None);
                    return blocker;
                }
            }
        }
    }

    fn write(&mut self, record: impl Into<MetadataRecord>) {
        self.image.replay(record.into()).unwrap();
        self.offset += 1;
    }

    /// Publishes the image and waits for the broker's acknowledgement. Returns the APIs that the broker
    /// received.
    async fn publish(&mut self) -> Vec<&'static str> {
        let offset = Offset(self.offset);
        self.propagator.publish(ClaimedImage {
            image: Arc::new(self.image.clone()),
            end: OffsetAndEpoch {
                epoch: Epoch(1),
                offset,
            },
            claim: Claim {
                controller_id: NodeId(3000),
                controller_epoch: 2,
            },
            inherited: Arc::default(),
        });
        let is_acked = |acknowledged: &Acknowledged| acknowledged.get(&BROKER) == Some(&Some(offset));
        let acked = self.propagator.acknowledged.wait_for(is_acked);
        drop(
            timeout(TIMEOUT, acked)
                .await
                .expect("the broker acknowledges in time")
                .unwrap(),
        );
        assert_eq!(self.propagator.pending_ack(), []);
        self.broker.take_received()
    }
}

const FULL_STATE: [&str; 3] = ["UpdateMetadata", "UpdateMetadata", "LeaderAndIsr"];

#[tokio::test]
async fn broker_gets_full_state_then_incremental_updates() {
    let mut fixture = Fixture::new().await;
    assert_eq!(fixture.publish().await, FULL_STATE);

    let topic_id = Uuid([7; 16]);
    fixture.write(TopicRecord {
        name: "orders".to_owned(),
        topic_id,
        ..Default::default()
    });
    fixture.write(PartitionRecord {
        partition_id: PartitionId(0),
        topic_id,
        replicas: [BROKER].into(),
        isr: [BROKER].into(),
        leader: Some(BROKER),
        ..Default::default()
    });
    assert_eq!(fixture.publish().await, ["UpdateMetadata", "LeaderAndIsr"]);
}

#[tokio::test]
async fn new_claim_resends_full_state() {
    let mut fixture = Fixture::new().await;
    assert_eq!(fixture.publish().await, FULL_STATE);
    fixture.propagator.stop();
    let cleared = fixture.propagator.acknowledged.wait_for(Acknowledged::is_empty);
    drop(
        timeout(TIMEOUT, cleared)
            .await
            .expect("stopping clears the acknowledgements")
            .unwrap(),
    );
    assert_eq!(fixture.publish().await, FULL_STATE);
}

#[tokio::test]
async fn error_response_triggers_full_resend() {
    let mut fixture = Fixture::new().await;
    *fixture.broker.next_error.lock() = Some(ErrorCode::StaleBrokerEpoch);
    assert_eq!(fixture.publish().await, [FULL_STATE, FULL_STATE].concat());
}

#[tokio::test]
async fn probe_detects_authorization_failure() {
    let fixture = Fixture::new().await;
    let probe = |error: ErrorCode| {
        *fixture.broker.next_error.lock() = Some(error);
        let probes = fixture.propagator.probes(&fixture.image, NodeId(3000)).unwrap();
        fixture.propagator.run_probes(probes)
    };
    // A broker that accepts the controller responds with this error.
    assert_eq!(probe(ErrorCode::StaleBrokerEpoch).await, Ok(()));
    let failure = probe(ErrorCode::ClusterAuthorizationFailed).await.unwrap_err();
    assert_eq!(failure.broker, BROKER);
    assert!(failure.to_string().contains("super.users"), "{failure}");
}

/// Repeated failures could lock the brokers' own account.
#[tokio::test]
async fn authentication_failure_is_not_retried_immediately() {
    let Fixture {
        propagator,
        image,
        server,
        ..
    } = Fixture::with_security(WITH_WRONG_PASSWORD).await;
    let probes = || propagator.probes(&image, NodeId(3000)).unwrap();
    let failure = propagator.run_probes(probes()).await.unwrap_err();
    assert!(failure.problem.contains("broker"), "{failure}");
    // A retry would now fail with a connection error instead.
    drop(server);
    assert_eq!(propagator.run_probes(probes()).await, Err(failure));
}

#[tokio::test]
async fn connection_check_names_the_broker_the_cause_and_the_key() {
    let correct = WITH_WRONG_PASSWORD.replace("wrong", "right");
    let other_mechanism = correct
        .replace("broker.protocol=PLAIN", "broker.protocol=SCRAM-SHA-256")
        .replace(
            "inside.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule",
            "inside.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule",
        );
    for (security, cause, key) in [
        (
            WITH_WRONG_PASSWORD,
            "rejected authentication",
            "listener.name.inside.plain.sasl.jaas.config",
        ),
        (
            &other_mechanism,
            "SCRAM-SHA-256",
            "sasl.mechanism.inter.broker.protocol",
        ),
    ] {
        let fixture = Fixture::with_security(security).await;
        let blocker = fixture
            .connection_blocker(fixture.server.address().port())
            .await
            .unwrap();
        assert_eq!(blocker.brokers, [BROKER]);
        for expected in ["broker 1", cause, key] {
            assert!(blocker.message.contains(expected), "{blocker}");
        }
        assert!(!blocker.message.contains("wrong"), "{blocker}");
    }

    let fixture = Fixture::with_security(&correct).await;
    assert_eq!(
        fixture.connection_blocker(fixture.server.address().port()).await,
        None
    );
    assert!(fixture.broker.take_received().is_empty());
    let unreachable = fixture.connection_blocker(1).await.unwrap();
    assert!(
        unreachable.message.contains("advertised.listeners"),
        "{unreachable}"
    );
}
