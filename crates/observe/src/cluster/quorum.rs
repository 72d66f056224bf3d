//! Polls all controllers concurrently, through connections that stay open.

use std::collections::BTreeMap;
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_admin::{
    AclPrincipal, QueryResult, QuorumError, QuorumStatus, ReplicaStatus, SERVERS_MAX, query_connection,
};
use kraft_bridge_config::ClientConfig;
use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::client::{ClientConnection, ConnectionSettings, with_timeout};
use kraft_bridge_plan::sequencer::ControllerState;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{ErrorCode, OnlineMigrationRequest, OnlineMigrationResponse};
use tokio::task::JoinSet;

use super::attempt::{Attempt, Failure};

/// The start of the problem that is reported if no controller responds as the leader.
pub const NO_LEADER: &str = "no quorum leader responded";
/// Timeout for the requests of one observation on an open connection.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);
/// Milliseconds for which a voter counts as caught up. An idle follower fetches twice per second.
const CAUGHT_UP_AGE_MAX_MS: i64 = 3_000;

/// The active controller's view.
pub(super) struct Leader {
    pub(super) endpoint: Endpoint,
    /// Identifies the connection to `endpoint`. While it stays the same, the process has not been restarted.
    pub(super) connection: u64,
    pub(super) status: QuorumStatus,
    /// `None` for an Apache Kafka controller.
    pub(super) migration: Option<OnlineMigrationResponse>,
}

/// The controllers of a quorum.
pub(super) struct Quorum {
    settings: ConnectionSettings,
    principal: AclPrincipal,
    /// The plan's controllers. Without a plan, the controllers are discovered.
    planned: BTreeMap<NodeId, Endpoint>,
    links: BTreeMap<Endpoint, Link>,
    /// The request for the status of the migration.
    pub(super) request: OnlineMigrationRequest,
}

/// The connection to one controller.
#[derive(Default)]
struct Link {
    connection: Option<ClientConnection>,
    /// Number of connections that have been opened.
    opened: u64,
    attempt: Attempt<ClientConnection>,
}

/// A controller's responses.
struct Responses {
    quorum: QueryResult,
    migration: Option<OnlineMigrationResponse>,
}

impl Quorum {
    /// Creates a client for `servers`, without connecting.
    ///
    /// # Errors
    ///
    /// [`QuorumError`] if a key store or trust store is invalid.
    pub(super) fn new(
        servers: Vec<Endpoint>,
        planned: BTreeMap<NodeId, Endpoint>,
        config: &ClientConfig,
    ) -> Result<Quorum, QuorumError> {
        Ok(Quorum {
            settings: ConnectionSettings::new(config)?,
            principal: AclPrincipal::new(config),
            planned,
            request: OnlineMigrationRequest::default(),
            links: servers
                .into_iter()
                .map(|server| (server, Link::default()))
                .collect(),
        })
    }

    /// Returns the leader with the highest epoch.
    ///
    /// # Errors
    ///
    /// The reason of each controller, if none is the leader.
    pub(super) async fn find_leader(&mut self, wait: Duration) -> Result<Leader, String> {
        loop {
            let known = self.links.len();
            let (leaders, reasons): (Vec<_>, Vec<_>) =
                self.query_all(wait).await.into_iter().partition_result();
            if !leaders.is_empty() || self.links.len() == known {
                let leader = leaders
                    .into_iter()
                    .max_by_key(|leader| leader.status.leader_epoch);
                return leader.ok_or_else(|| format!("{NO_LEADER}: {}", reasons.join("; ")));
            }
        }
    }

    /// Returns the state of each voter.
    pub(super) fn voters(&self, leader: &Leader) -> BTreeMap<NodeId, ControllerState> {
        let state = |voter: &ReplicaStatus| {
            let is_leader = voter.node_id == leader.status.leader_id;
            let times = leader.status.leader_time().zip(voter.last_caught_up_timestamp);
            let age = times.map(|(now, then)| now.0.saturating_sub(then.0));
            let planned = self.planned.get(&voter.node_id).cloned();
            let own = is_leader.then(|| leader.endpoint.clone());
            let mut addresses = own.into_iter().chain(planned).chain(voter.addresses());
            let connection = addresses.find_map(|address| self.links.get(&address)?.connection.as_ref());
            ControllerState {
                is_leader,
                is_caught_up: is_leader || age.is_some_and(|age| age <= CAUGHT_UP_AGE_MAX_MS),
                is_kraft_bridge: connection.map(ClientConnection::supports::<OnlineMigrationRequest>),
                apache: connection.and_then(super::apache::process),
            }
        };
        let voters = leader.status.voters.iter();
        voters.map(|voter| (voter.node_id, state(voter))).collect()
    }

    async fn query_all(&mut self, wait: Duration) -> Vec<Result<Leader, String>> {
        let mut queries = JoinSet::new();
        for (endpoint, mut link) in std::mem::take(&mut self.links) {
            let (settings, request) = (self.settings.clone(), self.request.clone());
            queries.spawn(async move {
                let result = link.query(&endpoint, settings, &request, wait).await;
                (endpoint, link, result)
            });
        }
        let mut results = BTreeMap::new();
        for (endpoint, link, result) in queries.join_all().await {
            self.links.insert(endpoint.clone(), link);
            results.insert(endpoint, result);
        }
        let interpret = |(endpoint, result): (Endpoint, Result<Responses, String>)| match result {
            Ok(responses) => self.interpret(endpoint, responses),
            Err(reason) => Err(format!("{endpoint} {reason}")),
        };
        results.into_iter().map(interpret).collect()
    }

    fn interpret(&mut self, endpoint: Endpoint, responses: Responses) -> Result<Leader, String> {
        match responses.quorum {
            QueryResult::Leader(status) => {
                self.discover(status.voters.iter().flat_map(ReplicaStatus::addresses));
                Ok(Leader {
                    connection: self.links[&endpoint].opened,
                    endpoint,
                    status,
                    migration: responses.migration,
                })
            }
            QueryResult::NotLeader(reason, others) => {
                self.discover(others);
                Err(format!("{endpoint} {reason}"))
            }
            QueryResult::NotAuthorized => Err(self.denied(endpoint, "describe the quorum", "Describe")),
        }
    }

    /// Returns the leader's migration status; `None` for an Apache Kafka controller.
    ///
    /// # Errors
    ///
    /// The reason if the leader rejected the request.
    pub(super) fn migration<'a>(
        &self,
        leader: &'a Leader,
    ) -> Result<Option<&'a OnlineMigrationResponse>, String> {
        match leader.migration.as_ref().map(|response| response.error_code) {
            None | Some(ErrorCode::None) => Ok(leader.migration.as_ref()),
            Some(ErrorCode::ClusterAuthorizationFailed) => {
                Err(self.denied(leader.endpoint.clone(), "read the migration status", "Alter"))
            }
            Some(error) => Err(format!(
                "{} returned no migration status: {error}",
                leader.endpoint
            )),
        }
    }

    fn denied(&self, server: Endpoint, action: &'static str, operation: &'static str) -> String {
        let error = QuorumError::NotAuthorized {
            server,
            principal: self.principal.clone(),
            action,
            operation,
        };
        error.to_string()
    }

    fn discover(&mut self, servers: impl IntoIterator<Item = Endpoint>) {
        for server in servers {
            if self.planned.is_empty() && self.links.len() < SERVERS_MAX {
                self.links.entry(server).or_default();
            }
        }
    }
}

impl Link {
    async fn query(
        &mut self,
        endpoint: &Endpoint,
        settings: ConnectionSettings,
        request: &OnlineMigrationRequest,
        mut wait: Duration,
    ) -> Result<Responses, String> {
        if let Some(connection) = self.connection.take() {
            match self.send(connection, request).await {
                Ok(responses) => return Ok(responses),
                Err(error @ ConnectionError::Timeout(_)) => return Err(error.to_string()),
                // The controller may have restarted, or the connection was idle for too long.
                Err(error) => tracing::debug!(%endpoint, %error, "Reconnecting to a controller"),
            }
            wait = wait.max(super::WAIT);
        }
        let server = endpoint.clone();
        self.attempt.start(wait, async move {
            let limit = settings.setup_timeout(settings.request_timeout);
            let opened = with_timeout(limit, ClientConnection::open(&server, &settings)).await;
            opened.map_err(Failure::from)
        });
        let opened = self.attempt.result().await;
        let connection = opened.map_err(|reason| reason.unwrap_or("has not responded yet".to_owned()))?;
        self.opened += 1;
        self.send(connection, request)
            .await
            .map_err(|error| error.to_string())
    }

    /// Sends the requests, and keeps the connection if they succeed.
    async fn send(
        &mut self,
        mut connection: ClientConnection,
        request: &OnlineMigrationRequest,
    ) -> Result<Responses, ConnectionError> {
        if connection.is_expiring() {
            return Err(ConnectionError::Closed);
        }
        let requests = async {
            let quorum = query_connection(&mut connection).await?;
            let mut migration = None;
            if matches!(quorum, QueryResult::Leader(_)) && connection.supports::<OnlineMigrationRequest>() {
                migration = Some(connection.send(request).await?);
            }
            Ok(Responses { quorum, migration })
        };
        let responses = with_timeout(REQUEST_TIMEOUT, requests).await?;
        self.connection = Some(connection);
        Ok(responses)
    }
}
