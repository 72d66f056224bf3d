//! A broker that notes what it is asked, behind a real listener.

use std::path::Path;

use kraft_bridge_config::Properties;
use kraft_bridge_metadata::authorizer::Authorizer;
use kraft_bridge_metadata::image::{MetadataImage, ScramCredential};
use kraft_bridge_metadata::records::{
    ListenerRecord, MetadataRecord, PartitionRecord, RegisterBrokerRecord, ScramMechanism, TopicRecord,
};
use kraft_bridge_migration::online::control_requests::Claim;
use kraft_bridge_network::listener::{Caller, Features, Handler, LoginToken, Server};
use kraft_bridge_protocol::rpc::{AnyResponse, Api, ApiVersion, ErrorCode, with_error};
use kraft_bridge_protocol::{Epoch, OffsetAndEpoch, PartitionId, Uuid};
use tokio::time::timeout;

use super::*;

/// For what comes at once, if it comes.
const SOON: Duration = Duration::from_secs(30);
const BROKER: NodeId = NodeId(1);

#[derive(Default)]
struct Broker {
    asked: Mutex<Vec<&'static str>>,
    /// What the next request is refused with.
    refuses: Mutex<Option<ErrorCode>>,
}

impl Broker {
    fn asked(&self) -> Vec<&'static str> {
        std::mem::take(&mut *self.asked.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Handler for Broker {
    fn apis(&self) -> Vec<ApiVersion> {
        [4, 5, 6]
            .iter()
            .filter_map(|key| Api::of(*key)?.versions())
            .collect()
    }

    fn features(&self) -> Features {
        Features::default()
    }

    fn authorizer(&self) -> Option<Arc<Authorizer>> {
        None
    }

    fn has_caught_up(&self) -> bool {
        true
    }

    fn scram_credential(&self, _: ScramMechanism, _: &str) -> Option<ScramCredential> {
        None
    }

    fn login_token(&self, _: &str) -> Option<LoginToken> {
        None
    }

    async fn handle(&self, _: &Caller, _: i16, request: AnyRequest) -> AnyResponse {
        self.asked.lock().unwrap().push(request.api().name);
        let error = self.refuses.lock().unwrap().take();
        with_error(&request, error.unwrap_or(ErrorCode::None))
    }
}

const PLAIN: &str = "listener.security.protocol.map=CONTROLLER:PLAINTEXT,INSIDE:PLAINTEXT\n";
/// The broker knows another password.
const WITH_WRONG_PASSWORD: &str = r#"listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT,INSIDE:SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.controller.protocol=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b" user_a="b" user_broker="right";
listener.name.inside.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="broker" password="wrong";
"#;

/// The configuration of a controller with this security. The listener that it has plays the broker's.
fn config(security: &str) -> KafkaConfig {
    let text = format!(
        "node.id=3000\nprocess.roles=controller\ncontroller.listener.names=CONTROLLER\n\
         controller.quorum.voters=3000@127.0.0.1:9093\nlisteners=CONTROLLER://127.0.0.1:0\n\
         inter.broker.listener.name=INSIDE\n{security}"
    );
    KafkaConfig::decode(Properties::decode(Path::new("c.properties"), text.as_bytes()).unwrap()).unwrap()
}

struct Pair {
    broker: Arc<Broker>,
    telling: Telling,
    image: MetadataImage,
    offset: i64,
    server: Server,
}

impl Pair {
    async fn new() -> Pair {
        Pair::with(PLAIN).await
    }

    async fn with(security: &str) -> Pair {
        let (config, broker) = (config(security), Arc::new(Broker::default()));
        let listener = config.controller_listeners().unwrap().remove(0);
        let server = Server::bind(listener, Arc::clone(&broker)).await.unwrap();
        let mut pair = Pair {
            broker,
            telling: Telling::start(&config).unwrap(),
            image: MetadataImage::default(),
            offset: 0,
            server,
        };
        let port = pair.server.address().port();
        pair.write(RegisterBrokerRecord {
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
        pair
    }

    fn write(&mut self, record: impl Into<MetadataRecord>) {
        self.image.replay(record.into()).unwrap();
        self.offset += 1;
    }

    /// Tells what is so, and waits until the broker has acknowledged it; returns what it was asked.
    async fn tell(&mut self) -> Vec<&'static str> {
        let offset = Offset(self.offset);
        self.telling.tell(ClaimedImage {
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
        let is_told = |acknowledged: &Acknowledged| acknowledged.get(&BROKER) == Some(&Some(offset));
        let told = self.telling.acknowledged.wait_for(is_told);
        drop(timeout(SOON, told).await.expect("it is told by now").unwrap());
        assert_eq!(self.telling.untold(), []);
        self.broker.asked()
    }
}

const EVERYTHING: [&str; 3] = ["UpdateMetadata", "UpdateMetadata", "LeaderAndIsr"];

#[tokio::test]
async fn a_broker_is_told_everything_and_then_what_changes() {
    let mut pair = Pair::new().await;
    assert_eq!(pair.tell().await, EVERYTHING);

    let topic_id = Uuid([7; 16]);
    pair.write(TopicRecord {
        name: "orders".to_owned(),
        topic_id,
        ..Default::default()
    });
    pair.write(PartitionRecord {
        partition_id: PartitionId(0),
        topic_id,
        replicas: [BROKER].into(),
        isr: [BROKER].into(),
        leader: Some(BROKER),
        ..Default::default()
    });
    assert_eq!(pair.tell().await, ["UpdateMetadata", "LeaderAndIsr"]);
}

#[tokio::test]
async fn a_controller_that_claims_anew_tells_everything_again() {
    let mut pair = Pair::new().await;
    assert_eq!(pair.tell().await, EVERYTHING);
    pair.telling.rest();
    let forgotten = pair.telling.acknowledged.wait_for(Acknowledged::is_empty);
    drop(
        timeout(SOON, forgotten)
            .await
            .expect("it forgets at once")
            .unwrap(),
    );
    assert_eq!(pair.tell().await, EVERYTHING);
}

#[tokio::test]
async fn a_broker_that_refuses_a_request_is_told_everything_again() {
    let mut pair = Pair::new().await;
    *pair.broker.refuses.lock().unwrap() = Some(ErrorCode::StaleBrokerEpoch);
    assert_eq!(pair.tell().await, [EVERYTHING, EVERYTHING].concat());
}

#[tokio::test]
async fn brokers_are_asked_whether_they_would_heed_this_node_before_it_is_their_controller() {
    let pair = Pair::new().await;
    let tried = |error: ErrorCode| {
        *pair.broker.refuses.lock().unwrap() = Some(error);
        let trials = pair.telling.trials(&pair.image, NodeId(3000)).unwrap();
        pair.telling.try_out(trials)
    };
    // As a broker answers whom it would heed.
    assert_eq!(tried(ErrorCode::StaleBrokerEpoch).await, Ok(()));
    let unheeded = tried(ErrorCode::ClusterAuthorizationFailed).await.unwrap_err();
    assert_eq!(unheeded.broker, BROKER);
    assert!(unheeded.to_string().contains("super.users"), "{unheeded}");
}

/// The brokers' own user would be locked where logins are counted.
#[tokio::test]
async fn a_login_that_was_refused_is_not_tried_again_at_once() {
    let Pair {
        telling,
        image,
        server,
        ..
    } = Pair::with(WITH_WRONG_PASSWORD).await;
    let trials = || telling.trials(&image, NodeId(3000)).unwrap();
    let refused = telling.try_out(trials()).await.unwrap_err();
    assert!(refused.problem.contains("broker"), "{refused}");
    // Whoever asked again would be told that nobody is there.
    drop(server);
    assert_eq!(telling.try_out(trials()).await, Err(refused));
}
