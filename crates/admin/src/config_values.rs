//! The value of one config on several brokers or controllers, read with DescribeConfigs.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_network::client::PeerPool;
use kraft_bridge_network::tls::TlsError;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, DescribeConfigsRequest, DescribeConfigsResource, ErrorCode,
};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::QuorumError;

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(15);

/// Each node's value, or the reason it is unknown.
pub type ConfigValues = BTreeMap<NodeId, Result<String, String>>;

/// Queries all `nodes` concurrently for the value of `key`. For a node without an endpoint, its error is
/// returned unchanged.
///
/// Must not be called from an async runtime. Calls `peers` inside the shared one.
///
/// # Errors
///
/// Fails if the runtime cannot be started or `peers` fails.
pub fn config_values(
    key: &'static str,
    nodes: impl Iterator<Item = (NodeId, Result<Endpoint, String>)>,
    peers: impl FnOnce() -> Result<PeerPool, TlsError>,
) -> Result<ConfigValues, QuorumError> {
    super::runtime()?.block_on(async {
        let peers = Arc::new(peers()?);
        let mut requests = JoinSet::new();
        for (id, endpoint) in nodes {
            let peers = Arc::clone(&peers);
            let value = async move { query(&peers, id, &endpoint?, key).await };
            requests.spawn(async move { (id, value.await) });
        }
        Ok(requests.join_all().await.into_iter().collect())
    })
}

async fn query(peers: &PeerPool, id: NodeId, endpoint: &Endpoint, key: &str) -> Result<String, String> {
    let request = AnyRequest::DescribeConfigs(DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: ConfigResource::Broker.code(),
            resource_name: id.to_string(),
            configuration_keys: Some(vec![key.to_owned()]),
            ..Default::default()
        }],
        ..Default::default()
    });
    let response = timeout(RESPONSE_TIMEOUT, peers.send(endpoint, request))
        .await
        .map_err(|_| format!("{endpoint}: no response within {RESPONSE_TIMEOUT:?}"))?
        .map_err(|error| format!("{endpoint}: {error}"))?;
    let resource = match response {
        AnyResponse::DescribeConfigs(response) => response.results.into_iter().next(),
        _ => None,
    };
    let resource = resource.ok_or("malformed DescribeConfigs response")?;
    if resource.error_code != ErrorCode::None {
        return Err(format!("DescribeConfigs failed with {}", resource.error_code));
    }
    let config = resource.configs.into_iter().find(|config| config.name == key);
    let value = config.and_then(|config| config.value);
    value.ok_or_else(|| format!("the response contains no {key}"))
}
