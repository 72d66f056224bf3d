//! The settings of running brokers and controllers, read with DescribeConfigs and DescribeLogDirs.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_admin::{QuorumError, runtime};
use kraft_bridge_config::{ClientConfig, ConfigError};
use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::client::{ClientConnection, ConnectionSettings};
use kraft_bridge_plan::RunningConfig;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsV0Request, DescribeLogDirsRequest,
    ErrorCode,
};
use tokio::task::JoinSet;
use tokio::time::timeout;

const RESPONSE_TIMEOUT: Duration = Duration::from_secs(15);

/// Each node's settings, or the reason why they are unknown.
pub type RunningConfigs = BTreeMap<NodeId, Result<RunningConfig, String>>;

#[derive(Debug, thiserror::Error)]
enum QueryError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Client(#[from] QuorumError),
    #[error(transparent)]
    Connection(#[from] ConnectionError),
    #[error("no response within {:?}", RESPONSE_TIMEOUT)]
    Timeout,
    #[error("the DescribeConfigs response is empty")]
    Empty,
    #[error("DescribeConfigs failed with {0}")]
    Rejected(ErrorCode),
}

/// Queries all `nodes` concurrently. Must not be called from an async runtime.
pub fn running_configs<'a>(
    nodes: impl Iterator<Item = (NodeId, &'a Endpoint)>,
    client: Result<ClientConfig, ConfigError>,
) -> RunningConfigs {
    let prepared = client.map_err(QueryError::from).and_then(|client| {
        let settings = ConnectionSettings::new(&client).map_err(QuorumError::from)?;
        Ok((settings, runtime()?))
    });
    let (mut settings, runtime) = match prepared {
        Ok(prepared) => prepared,
        Err(error) => return nodes.map(|(id, _)| (id, Err(error.to_string()))).collect(),
    };
    settings.requires_controller = false;
    runtime.block_on(async {
        let mut requests = JoinSet::new();
        for (id, endpoint) in nodes {
            let (endpoint, settings) = (endpoint.clone(), settings.clone());
            requests.spawn(async move {
                let result = timeout(RESPONSE_TIMEOUT, query(id, &endpoint, &settings)).await;
                let result = result.unwrap_or(Err(QueryError::Timeout));
                (id, result.map_err(|error| format!("{endpoint}: {error}")))
            });
        }
        requests.join_all().await.into_iter().collect()
    })
}

async fn query(
    id: NodeId,
    endpoint: &Endpoint,
    settings: &ConnectionSettings,
) -> Result<RunningConfig, QueryError> {
    let mut connection = ClientConnection::open(endpoint, settings).await?;
    let mut config = describe_configs(&mut connection, id).await?;
    match connection.send(&DescribeLogDirsRequest::default()).await {
        // Neither controllers nor Kafka 0.11 have this API.
        Err(ConnectionError::NoCommonVersion { .. }) => {}
        response => config.add_log_dirs(&response?.results),
    }
    Ok(config)
}

async fn describe_configs(
    connection: &mut ClientConnection,
    id: NodeId,
) -> Result<RunningConfig, QueryError> {
    let request = DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type: ConfigResource::Broker.code(),
            resource_name: id.to_string(),
            ..Default::default()
        }],
        include_synonyms: true,
        ..Default::default()
    };
    let result = match connection.send(&request).await {
        Err(ConnectionError::NoCommonVersion { .. }) => {
            let request = DescribeConfigsV0Request {
                resources: request.resources,
                ..Default::default()
            };
            let result = connection.send(&request).await?.results.pop();
            result.map(|it| (it.error_code, RunningConfig::from_described_v0(&it.configs)))
        }
        response => response?
            .results
            .pop()
            .map(|it| (it.error_code, RunningConfig::from_described(&it.configs))),
    };
    match result.ok_or(QueryError::Empty)? {
        (ErrorCode::None, config) => Ok(config),
        (error, _) => Err(QueryError::Rejected(error)),
    }
}
