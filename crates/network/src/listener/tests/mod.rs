//! Listener tests, with a stub handler and various clients.

mod client;
mod misbehaving;
mod oauth;
mod reauthentication;
mod requests;
mod sasl;
mod subprocess;
mod tls;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use client::TestClient;
use kraft_bridge_config::{KafkaConfig, ListenerConfig, ListenerLimits, Properties, View};
use kraft_bridge_metadata::authorizer::Authorizer;
use kraft_bridge_metadata::image::ScramCredential;
use kraft_bridge_metadata::records::ScramMechanism;
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, Api, ApiVersion, DescribeClusterResponse, SupportedFeature,
};
use kraft_bridge_protocol::wire::Blob;
use rsasl::mechanisms::scram::tools::{derive_keys, hash_password};
use sha2::{Digest, Sha256, Sha512};
use tokio::sync::watch;

use super::{FeatureInfo, RequestContext, RequestHandler, SocketServer, TokenCredential};

const STORE_PASSWORD: &str = "store-password";
const SCRAM_ITERATIONS: u32 = 4096;
/// ID of the test delegation token.
const TOKEN: &str = "a-token";
const TOKEN_OWNER: &str = "User:owner";
const TOKEN_SECRET: &[u8] = b"a token's secret";

/// Returns the path of a key store, `server.p12` or `other.p12`, or of its trust store, `trusts-….p12`.
fn store(name: &str) -> String {
    format!("{}/../../fixtures/tls/{name}", env!("CARGO_MANIFEST_DIR"))
}

/// Returns the configuration of a controller with one listener, `CONTROLLER`, and the given extra keys.
fn node(security: &str, extra: &str) -> KafkaConfig {
    let text = format!(
        "node.id=1\nprocess.roles=controller\ncontroller.listener.names=CONTROLLER\n\
         controller.quorum.voters=1@127.0.0.1:9093\nlisteners=CONTROLLER://127.0.0.1:0\n\
         listener.security.protocol.map=CONTROLLER:{security}\n{extra}\n"
    );
    let properties = Properties::decode(Path::new("server.properties"), text.as_bytes())
        .unwrap()
        .resolved(&View::LOCAL);
    KafkaConfig::decode(properties).unwrap()
}

/// Returns that controller's listener configuration.
fn config(security: &str, extra: &str) -> ListenerConfig {
    node(security, extra).controller_listeners().unwrap().remove(0)
}

/// Returns the server's `ssl.*` keys.
fn server_stores() -> String {
    format!(
        "ssl.keystore.location={}\nssl.keystore.type=PKCS12\nssl.keystore.password={STORE_PASSWORD}\n\
         ssl.truststore.location={}\nssl.truststore.type=PKCS12\nssl.truststore.password={STORE_PASSWORD}\n",
        store("server.p12"),
        store("trusts-other.p12")
    )
}

fn with_limits(mut config: ListenerConfig, change: impl FnOnce(&mut ListenerLimits)) -> ListenerConfig {
    change(&mut config.limits);
    config
}

async fn open(config: ListenerConfig) -> SocketServer {
    SocketServer::bind(config, Arc::new(StubHandler::default()))
        .await
        .unwrap()
}

/// Awaits a future that should complete immediately, and panics on timeout.
async fn with_timeout<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(60), future)
        .await
        .expect("the future completes in time")
}

/// Waits until the server accepts a new client.
async fn wait_until_accepting(server: &SocketServer) {
    with_timeout(async {
        let address = server.address();
        while TestClient::connect(address).await.principal().await.is_none() {}
    })
    .await;
}

/// A handler that returns the client's principal as the cluster ID and never responds to fetches.
pub(super) struct StubHandler {
    authorizer: Option<Arc<Authorizer>>,
    credentials: Mutex<BTreeMap<(ScramMechanism, String), ScramCredential>>,
    has_caught_up: watch::Sender<bool>,
    /// Expiry time of the token [`TOKEN`].
    token_expires: Timestamp,
    /// Number of pending fetches.
    pending_fetches: watch::Sender<usize>,
}

impl Default for StubHandler {
    fn default() -> StubHandler {
        let user = "scram,user=1";
        StubHandler {
            authorizer: None,
            has_caught_up: watch::Sender::new(true),
            credentials: Mutex::new(BTreeMap::from([
                (
                    (ScramMechanism::Sha256, user.to_owned()),
                    sha_256(user, "scram-password"),
                ),
                (
                    (ScramMechanism::Sha512, user.to_owned()),
                    sha_512(user, "scram-password"),
                ),
            ])),
            token_expires: Timestamp(i64::MAX),
            pending_fetches: watch::Sender::new(0),
        }
    }
}

macro_rules! credential {
    ($name:ident, $hash:ty, $mechanism:expr) => {
        fn $name(user: &str, password: &str) -> ScramCredential {
            let salt = b"a salt of theirs";
            let mut salted = Default::default();
            hash_password::<$hash>(password.as_bytes(), SCRAM_ITERATIONS, salt, &mut salted);
            let (client_key, server_key) = derive_keys::<$hash>(&salted);
            ScramCredential {
                name: user.to_owned(),
                mechanism: $mechanism,
                salt: Blob(salt.to_vec()),
                stored_key: Blob(<$hash>::digest(client_key).to_vec()),
                server_key: Blob(server_key.to_vec()),
                iterations: i32::try_from(SCRAM_ITERATIONS).unwrap(),
                ..Default::default()
            }
        }
    };
}

credential!(sha_256, Sha256, ScramMechanism::Sha256);
credential!(sha_512, Sha512, ScramMechanism::Sha512);

/// Counts a fetch as pending until it is dropped.
struct PendingFetch<'a>(&'a watch::Sender<usize>);

impl<'a> PendingFetch<'a> {
    fn new(count: &'a watch::Sender<usize>) -> PendingFetch<'a> {
        count.send_modify(|count| *count += 1);
        PendingFetch(count)
    }
}

impl Drop for PendingFetch<'_> {
    fn drop(&mut self) {
        self.0.send_modify(|count| *count -= 1);
    }
}

impl RequestHandler for StubHandler {
    fn apis(&self) -> Vec<ApiVersion> {
        [1, 19, 55, 60]
            .iter()
            .filter_map(|key| Api::from_key(*key)?.versions())
            .collect()
    }

    fn features(&self) -> FeatureInfo {
        FeatureInfo {
            supported: vec![
                SupportedFeature::new("kraft.version", 0, 1),
                SupportedFeature::new("metadata.version", 7, 30),
            ],
            finalized: Vec::new(),
            finalized_epoch: -1,
        }
    }

    fn authorizer(&self) -> Option<Arc<Authorizer>> {
        self.authorizer.clone()
    }

    fn has_caught_up(&self) -> bool {
        *self.has_caught_up.borrow()
    }

    async fn wait_until_caught_up(&self) {
        self.has_caught_up.subscribe().wait_for(|has| *has).await.unwrap();
    }

    fn scram_credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential> {
        let credentials = self.credentials.lock().unwrap();
        credentials.get(&(mechanism, user.to_owned())).cloned()
    }

    fn token_credential(&self, token_id: &str) -> Option<TokenCredential> {
        (token_id == TOKEN).then(|| TokenCredential {
            owner: TOKEN_OWNER.to_owned(),
            secret: Blob(TOKEN_SECRET.to_vec()),
            expires: self.token_expires,
        })
    }

    async fn handle(&self, context: &RequestContext, _version: i16, request: AnyRequest) -> AnyResponse {
        match request {
            AnyRequest::DescribeCluster(request) => AnyResponse::DescribeCluster(DescribeClusterResponse {
                endpoint_type: request.endpoint_type,
                cluster_id: context.principal.clone(),
                error_message: Some(format!(
                    "{} {:?} {}",
                    context.listener, context.client_id, context.is_authenticated
                )),
                ..Default::default()
            }),
            AnyRequest::Fetch(_) => {
                let _pending = PendingFetch::new(&self.pending_fetches);
                std::future::pending().await
            }
            AnyRequest::CreateTopics(_) => panic!("the stub handler panics on CreateTopics"),
            request => kraft_bridge_protocol::rpc::error_response(
                &request,
                kraft_bridge_protocol::rpc::ErrorCode::NotController,
            ),
        }
    }
}
