//! Finds the quorum leader and requests the quorum status from it.
//!
//! ```text
//!  servers ─▶ DescribeQuorum to all, concurrently ─▶ one is the leader: done
//!     ▲              │
//!     │              └ none is ─▶ add the controllers from their DescribeCluster responses
//!     └── backoff ◀── no new server ◀──┘
//! ```
//!
//! A follower only responds that it is not the leader. From Kafka 3.7 on, DescribeCluster lists the other
//! registered controllers. With older releases, the user must list all of them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_metadata::image::METADATA_VERSION;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::client::{ClientConnection, ConnectionSettings, with_timeout};
use kraft_bridge_protocol::PartitionId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{
    DescribeClusterRequest, DescribeClusterResponse, DescribeQuorumPartition, DescribeQuorumRequest,
    DescribeQuorumResponse, DescribeQuorumTopic, ENDPOINT_TYPE_CONTROLLER, ErrorCode, OnlineMigrationRequest,
    QuorumTopic,
};
use kraft_bridge_raft::observer::{FetchFailure, ObserverError};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::error::{AclPrincipal, connection_loss};
use super::quorum_status::QuorumStatus;
use super::uri::QuorumUri;
use super::{QuorumError, reported_endpoint};

/// Backoff between two rounds of requests. An election takes a few rounds.
const RETRY_BACKOFF: Duration = Duration::from_millis(200);
/// Upper bound on the search. An election finishes sooner if a majority is available.
const SEARCH_TIMEOUT_MAX: Duration = Duration::from_secs(10);
/// Maximum number of servers to query, configured or discovered.
pub const SERVERS_MAX: usize = 64;

/// Result of querying one server.
pub enum QueryResult {
    /// The server is the leader.
    Leader(QuorumStatus),
    /// The server is not the leader. Holds the reason and the controllers that it listed.
    NotLeader(String, Vec<Endpoint>),
    /// The client is not authorized to describe the quorum.
    NotAuthorized,
}

/// Queries the given and the discovered servers until one responds as the leader. Waits for at most the
/// duration of an election or the configured timeout, whichever is shorter.
///
/// Must not be called from an async runtime.
///
/// # Errors
///
/// [`QuorumError`] if no leader is found, with a reason for each server, or if authorization fails.
pub fn describe_quorum(uri: &QuorumUri, config: &ClientConfig) -> Result<QuorumStatus, QuorumError> {
    let settings = ConnectionSettings::new(config)?;
    super::runtime()?.block_on(async {
        let mut search = LeaderSearch {
            settings,
            started: Instant::now(),
            timeout: config.api_timeout.min(SEARCH_TIMEOUT_MAX),
            servers: BTreeMap::new(),
            without_credentials: BTreeSet::new(),
        };
        search.add(uri.servers.clone());
        search.run(uri, config).await
    })
}

struct LeaderSearch {
    settings: ConnectionSettings,
    started: Instant,
    timeout: Duration,
    /// The last failure of each server; `None` if it was not queried yet.
    servers: BTreeMap<Endpoint, Option<FetchFailure>>,
    /// The servers whose last query failed for lack of a ticket or a token.
    without_credentials: BTreeSet<Endpoint>,
}

impl LeaderSearch {
    async fn run(&mut self, uri: &QuorumUri, config: &ClientConfig) -> Result<QuorumStatus, QuorumError> {
        loop {
            if let Some(status) = self.round(config).await? {
                return Ok(status);
            }
            if self.servers.values().any(Option::is_none) {
                continue;
            }
            let waited = self.started.elapsed();
            if waited >= self.timeout || self.candidates().is_empty() {
                if !self.without_credentials.is_empty() {
                    return Err(QuorumError::NoCredentials(self.reasons()));
                }
                return Err(QuorumError::Observer(ObserverError::NoLeader {
                    servers: uri.servers.iter().join(","),
                    waited,
                    reasons: self.reasons(),
                }));
            }
            sleep(RETRY_BACKOFF).await;
        }
    }

    /// Queries all candidates concurrently, so that an unresponsive server does not delay the others.
    async fn round(&mut self, config: &ClientConfig) -> Result<Option<QuorumStatus>, QuorumError> {
        let remaining = self
            .timeout
            .saturating_sub(self.started.elapsed())
            .max(RETRY_BACKOFF);
        let limit = self
            .settings
            .setup_timeout(self.settings.request_timeout.min(remaining));
        let mut queries = JoinSet::new();
        for server in self.candidates() {
            let settings = self.settings.clone();
            queries.spawn(async move {
                let result = with_timeout(limit, query(&server, &settings)).await;
                (server, result)
            });
        }
        while let Some(joined) = queries.join_next().await {
            // The tasks neither panic nor get cancelled.
            let Ok((server, result)) = joined else { continue };
            if result.as_ref().is_err_and(ConnectionError::lacks_credentials) {
                self.without_credentials.insert(server.clone());
            } else {
                self.without_credentials.remove(&server);
            }
            match result {
                Ok(QueryResult::Leader(status)) => return Ok(Some(status)),
                Ok(QueryResult::NotAuthorized) => {
                    return Err(QuorumError::NotAuthorized {
                        server,
                        principal: AclPrincipal::new(config),
                        action: "describe the quorum",
                        operation: "Describe",
                    });
                }
                Ok(QueryResult::NotLeader(reason, discovered)) => {
                    let failure = FetchFailure {
                        reason,
                        is_permanent: false,
                    };
                    self.servers.insert(server, Some(failure));
                    self.add(discovered);
                }
                Err(error) => {
                    self.servers.insert(server, Some(connection_loss(&error)));
                }
            }
        }
        Ok(None)
    }

    fn add(&mut self, servers: Vec<Endpoint>) {
        for server in servers {
            if self.servers.len() < SERVERS_MAX {
                self.servers.entry(server).or_default();
            }
        }
    }

    /// Returns the servers not queried yet, or else all whose failure is retriable.
    fn candidates(&self) -> Vec<Endpoint> {
        let has_new = self.servers.values().any(Option::is_none);
        let is_due = |failure: &FetchFailure| !has_new && !failure.is_permanent;
        let servers = self.servers.iter();
        let found = servers.filter(|(_, failure)| failure.as_ref().is_none_or(is_due));
        found.map(|(server, _)| server.clone()).collect()
    }

    fn reasons(&self) -> String {
        let servers = self.servers.iter();
        let mut reasons =
            servers.filter_map(|(server, failure)| Some(format!("{server} {}", failure.as_ref()?.reason)));
        reasons.join("; ")
    }
}

async fn query(server: &Endpoint, settings: &ConnectionSettings) -> Result<QueryResult, ConnectionError> {
    query_connection(&mut ClientConnection::open(server, settings).await?).await
}

/// Requests the quorum status from one controller.
///
/// # Errors
///
/// [`ConnectionError`] if the controller does not respond.
pub async fn query_connection(connection: &mut ClientConnection) -> Result<QueryResult, ConnectionError> {
    let response = connection.send(&describe_quorum_request()).await?;
    let cluster = describe_controllers(connection).await;
    let mut result = interpret(&response, cluster.as_ref());
    if let QueryResult::Leader(status) = &mut result {
        status.metadata_version = metadata_version(connection);
    }
    Ok(result)
}

/// Returns the level from when the connection was opened.
fn metadata_version(connection: &ClientConnection) -> Option<MetadataVersion> {
    let mut features = connection.api_versions().finalized_features.iter();
    features
        .find(|feature| feature.name == METADATA_VERSION)
        .map(|feature| MetadataVersion(feature.max_version_level))
}

/// Builds a DescribeQuorum request for the metadata log.
fn describe_quorum_request() -> DescribeQuorumRequest {
    DescribeQuorumRequest {
        topics: DescribeQuorumTopic::metadata_log(DescribeQuorumPartition::default()),
        ..Default::default()
    }
}

/// Returns the registered controllers, on a best-effort basis: older releases do not list them.
async fn describe_controllers(connection: &mut ClientConnection) -> Option<DescribeClusterResponse> {
    // Apache Kafka would log each request as an error, throughout a migration.
    if connection.api_versions().zk_migration_ready
        && !connection.supports::<OnlineMigrationRequest>()
        && metadata_version(connection) < Some(MetadataVersion::CONTROLLER_REGISTRATIONS)
    {
        return None;
    }
    let request = DescribeClusterRequest {
        endpoint_type: ENDPOINT_TYPE_CONTROLLER,
        ..Default::default()
    };
    let response = connection.send(&request).await.ok()?;
    (response.error_code == ErrorCode::None).then_some(response)
}

fn interpret(response: &DescribeQuorumResponse, cluster: Option<&DescribeClusterResponse>) -> QueryResult {
    let partition = response
        .topics
        .iter()
        .flat_map(|topic| &topic.partitions)
        .find(|partition| partition.partition_index == PartitionId(0));
    let (error, message) = match partition {
        _ if response.error_code != ErrorCode::None => (response.error_code, &response.error_message),
        None => return QueryResult::NotLeader("returned no quorum description".to_owned(), Vec::new()),
        Some(partition) => (partition.error_code, &partition.error_message),
    };
    match (error, partition) {
        (ErrorCode::None, Some(partition)) => {
            match QuorumStatus::from_responses(partition, &response.nodes, cluster) {
                Some(status) => QueryResult::Leader(status),
                None => QueryResult::NotLeader("reports a leader that is not a voter".to_owned(), Vec::new()),
            }
        }
        (ErrorCode::ClusterAuthorizationFailed, _) => QueryResult::NotAuthorized,
        (ErrorCode::NotLeaderOrFollower, _) => not_leader(cluster),
        (error, _) => {
            let message = message.as_ref().map(|message| format!(": {message}"));
            QueryResult::NotLeader(
                format!("responded with {error}{}", message.unwrap_or_default()),
                Vec::new(),
            )
        }
    }
}

fn not_leader(cluster: Option<&DescribeClusterResponse>) -> QueryResult {
    let Some(cluster) = cluster else {
        let hint = "is not the leader and does not list the other controllers, so all must be specified";
        return QueryResult::NotLeader(hint.to_owned(), Vec::new());
    };
    let reason = match cluster.controller_id {
        Some(id) => format!("is not the leader; it reports controller {id} as the leader"),
        None => "is not the leader and knows of no leader".to_owned(),
    };
    let nodes = cluster.brokers.iter();
    let discovered = nodes.filter_map(|node| reported_endpoint(&node.host, node.port));
    QueryResult::NotLeader(reason, discovered.collect())
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::NodeId;
    use kraft_bridge_protocol::rpc::{
        DescribeQuorumPartitionResponse, DescribeQuorumTopicResponse, DescribedNode,
    };

    use super::*;

    fn error_response(error_code: ErrorCode, error_message: Option<&str>) -> DescribeQuorumResponse {
        let partition = DescribeQuorumPartitionResponse {
            error_code,
            error_message: error_message.map(str::to_owned),
            ..Default::default()
        };
        DescribeQuorumResponse {
            topics: vec![DescribeQuorumTopicResponse {
                partitions: vec![partition],
                ..Default::default()
            }],
            ..Default::default()
        }
    }

    fn expect_not_leader(
        response: &DescribeQuorumResponse,
        cluster: Option<&DescribeClusterResponse>,
    ) -> (String, Vec<String>) {
        match interpret(response, cluster) {
            QueryResult::NotLeader(reason, discovered) => {
                (reason, discovered.iter().map(Endpoint::to_string).collect())
            }
            QueryResult::Leader(status) => panic!("{status:?}"),
            QueryResult::NotAuthorized => panic!("not authorized"),
        }
    }

    #[test]
    fn follower_before_3_7_requires_all_controllers() {
        let (reason, discovered) =
            expect_not_leader(&error_response(ErrorCode::NotLeaderOrFollower, None), None);
        assert!(reason.ends_with("all must be specified"), "{reason}");
        assert!(discovered.is_empty());
    }

    #[test]
    fn follower_lists_the_other_controllers() {
        let node = |id, port| DescribedNode {
            broker_id: NodeId(id),
            host: "c".to_owned(),
            port,
            ..Default::default()
        };
        let cluster = |controller_id| DescribeClusterResponse {
            controller_id,
            brokers: vec![node(1, 9093), node(2, 9094), node(3, 70_000)],
            ..Default::default()
        };
        let follower = error_response(ErrorCode::NotLeaderOrFollower, None);
        let discovered = vec!["c:9093".to_owned(), "c:9094".to_owned()];
        let with_leader = "is not the leader; it reports controller 2 as the leader".to_owned();
        assert_eq!(
            expect_not_leader(&follower, Some(&cluster(Some(NodeId(2))))),
            (with_leader, discovered.clone())
        );
        let without_leader = "is not the leader and knows of no leader".to_owned();
        assert_eq!(
            expect_not_leader(&follower, Some(&cluster(None))),
            (without_leader, discovered)
        );
    }

    #[test]
    fn authorization_failure_is_detected_at_both_levels() {
        let top_level = DescribeQuorumResponse {
            error_code: ErrorCode::ClusterAuthorizationFailed,
            ..Default::default()
        };
        for denial in [
            error_response(ErrorCode::ClusterAuthorizationFailed, None),
            top_level,
        ] {
            assert!(matches!(interpret(&denial, None), QueryResult::NotAuthorized));
        }
    }

    #[test]
    fn other_errors_include_the_server_message() {
        let (reason, _) = expect_not_leader(
            &error_response(ErrorCode::UnknownTopicOrPartition, Some("no such log")),
            None,
        );
        assert_eq!(reason, "responded with UNKNOWN_TOPIC_OR_PARTITION: no such log");
        assert_eq!(
            expect_not_leader(&DescribeQuorumResponse::default(), None).0,
            "returned no quorum description"
        );
    }
}
