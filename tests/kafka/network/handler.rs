//! A request handler that shows Kafka's tools the principal that they authenticated as.

use std::sync::{Arc, OnceLock};

use kraft_bridge_metadata::authorizer::Authorizer;
use kraft_bridge_metadata::image::ScramCredential;
use kraft_bridge_metadata::records::ScramMechanism;
use kraft_bridge_network::listener::{FeatureInfo, RequestContext, RequestHandler, TokenCredential};
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, Api, ApiVersion, DescribeClusterResponse, DescribedNode, SupportedFeature,
};
use kraft_bridge_protocol::wire::Blob;
use kraft_bridge_protocol::{NodeId, Timestamp};
use rsasl::mechanisms::scram::tools::{derive_keys, hash_password};
use sha2::{Digest, Sha256, Sha512};

/// ID of the only delegation token.
pub(super) const TOKEN: &str = "a-token";
pub(super) const TOKEN_OWNER: &str = "User:owner";
pub(super) const TOKEN_SECRET: &[u8] = b"a token's secret";

const DESCRIBE_CLUSTER: i16 = 60;
const SALT: &[u8] = b"a salt";
const ITERATIONS: u16 = 4096;

/// Responds to DescribeCluster with the client's principal as the cluster ID.
#[derive(Default)]
pub(super) struct PrincipalEcho {
    /// The listener's port, once it is bound.
    pub(super) port: OnceLock<u16>,
}

/// Returns the stored key and the server key for the password `scram-password`.
macro_rules! scram_keys {
    ($hash:ty) => {{
        let mut salted = Default::default();
        hash_password::<$hash>(b"scram-password", ITERATIONS.into(), SALT, &mut salted);
        let (client_key, server_key) = derive_keys::<$hash>(&salted);
        (<$hash>::digest(client_key).to_vec(), server_key.to_vec())
    }};
}

impl RequestHandler for PrincipalEcho {
    fn apis(&self) -> Vec<ApiVersion> {
        vec![Api::from_key(DESCRIBE_CLUSTER).unwrap().versions().unwrap()]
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
        None
    }

    fn has_caught_up(&self) -> bool {
        true
    }

    async fn wait_until_caught_up(&self) {}

    fn scram_credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential> {
        let (stored_key, server_key) = if mechanism == ScramMechanism::Sha256 {
            scram_keys!(Sha256)
        } else {
            scram_keys!(Sha512)
        };
        (user == "scram,user=1").then(|| ScramCredential {
            name: user.to_owned(),
            mechanism,
            salt: Blob(SALT.to_vec()),
            stored_key: Blob(stored_key),
            server_key: Blob(server_key),
            iterations: ITERATIONS.into(),
            ..Default::default()
        })
    }

    fn token_credential(&self, token_id: &str) -> Option<TokenCredential> {
        (token_id == TOKEN).then(|| TokenCredential {
            owner: TOKEN_OWNER.to_owned(),
            secret: Blob(TOKEN_SECRET.to_vec()),
            expires: Timestamp(i64::MAX),
        })
    }

    async fn handle(&self, context: &RequestContext, _version: i16, request: AnyRequest) -> AnyResponse {
        let AnyRequest::DescribeCluster(request) = request else {
            panic!("unexpected request: {request:?}");
        };
        AnyResponse::DescribeCluster(DescribeClusterResponse {
            endpoint_type: request.endpoint_type,
            cluster_id: context.principal.clone(),
            controller_id: Some(NodeId(1)),
            brokers: vec![DescribedNode {
                broker_id: NodeId(1),
                host: context.address.ip().to_string(),
                port: self.port.get().copied().unwrap().into(),
                ..Default::default()
            }],
            ..Default::default()
        })
    }
}
