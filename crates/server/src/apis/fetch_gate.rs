//! Restricts which brokers may fetch the metadata log while ZooKeeper is the source of truth.
//!
//! In that phase the log has no topics, or stale ones. A broker that is started in KRaft mode too early would
//! replay it before learning that its registration is rejected, and would set all its replicas aside as
//! strays (Kafka 3.6 deletes them). A broker therefore gets records only on connections that were opened
//! before a successful registration or heartbeat, which only ZooKeeper-mode brokers achieve. Until then,
//! fetch responses contain only the current leader.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use kraft_bridge_controller::is_zk_authoritative;
use kraft_bridge_network::listener::RequestContext;
use kraft_bridge_network::log_limiter::LogRateLimiter;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ErrorCode, FetchPartitionResponse, FetchRequest, FetchResponse,
};
use kraft_bridge_protocol::wire::LogBytes;
use kraft_bridge_protocol::{NodeId, Offset};
use parking_lot::Mutex;
use tokio::time::sleep;

use super::ControllerApis;

/// Maximum connections tracked per broker. A broker uses one or two, so beyond this the older ones are stale.
const CONNECTIONS_MAX: usize = 8;

/// Maximum delay of a withheld fetch response.
const FETCH_WAIT_MAX: Duration = Duration::from_secs(1);

/// Tracks which broker connections may fetch.
#[derive(Debug, Default)]
pub(crate) struct FetchGate {
    /// Each broker's fetch connections, and whether the broker was accepted after their first fetch.
    connections: Mutex<BTreeMap<NodeId, BTreeMap<SocketAddr, bool>>>,
    rejection_log: Mutex<LogRateLimiter<NodeId>>,
}

impl FetchGate {
    /// Returns whether the broker was accepted after its first fetch on this connection. Starts tracking a
    /// new connection.
    pub(super) fn admits(&self, broker: NodeId, connection: SocketAddr) -> bool {
        let mut brokers = self.connections.lock();
        let connections = brokers.entry(broker).or_default();
        if connections.len() == CONNECTIONS_MAX && !connections.contains_key(&connection) {
            connections.clear();
        }
        *connections.entry(connection).or_default()
    }

    /// Records the controller's response to a broker. Logs rejections, since a rejected ZooKeeper-mode broker
    /// keeps running without serving clients.
    pub(super) fn observe(&self, broker: NodeId, response: &AnyResponse) {
        match response {
            AnyResponse::BrokerRegistration(response) => match response.error_code {
                ErrorCode::None => self.accept(broker),
                error => self.log_rejection(broker, error),
            },
            AnyResponse::BrokerHeartbeat(response) if response.error_code == ErrorCode::None => {
                self.accept(broker);
            }
            _ => {}
        }
    }

    fn log_rejection(&self, broker: NodeId, error: ErrorCode) {
        let mut rejection_log = self.rejection_log.lock();
        if let Some(suppressed) = rejection_log.check(broker) {
            tracing::warn!(%broker, %error, suppressed, "Rejected broker registration: {}", rejection_hint(error));
        }
    }

    fn accept(&self, broker: NodeId) {
        if let Some(connections) = self.connections.lock().get_mut(&broker) {
            connections
                .values_mut()
                .for_each(|is_admitted| *is_admitted = true);
        }
    }
}

impl ControllerApis {
    /// Forwards a fetch to the Raft node, and strips the records if the broker may not have them.
    pub(super) async fn fetch(&self, context: &RequestContext, request: FetchRequest) -> Option<AnyResponse> {
        let is_withheld = self.withholds(context, &request).await;
        let max_wait = Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0));
        let response = self.send_to_raft(context, AnyRequest::Fetch(request));
        if !is_withheld {
            return response.await;
        }
        // Delay the response, since Apache Kafka brokers fetch again immediately.
        let (response, ()) = tokio::join!(response, sleep(max_wait.min(FETCH_WAIT_MAX)));
        Some(match response? {
            AnyResponse::Fetch(response) => AnyResponse::Fetch(withhold(response)),
            response => response,
        })
    }

    /// Returns whether the log must be withheld from this broker.
    async fn withholds(&self, context: &RequestContext, request: &FetchRequest) -> bool {
        let Some(replica) = request.replica() else {
            return false;
        };
        let is_at_risk = {
            let loaded = self.loaded();
            let image = loaded.replay.image();
            let is_known = loaded.has_caught_up && image.features.metadata_version().is_some();
            let zk_authoritative = if is_known {
                is_zk_authoritative(image)
            } else {
                self.migration.progress.is_some()
            };
            let is_registered = image.brokers.contains_key(&replica);
            zk_authoritative && (is_registered || self.migration.may_have_replicas(replica))
        };
        if !is_at_risk || self.fetch_gate.admits(replica, context.address) {
            return false;
        }
        let quorum = self.raft.quorum().await.unwrap_or_default();
        !quorum.voters.contains(&replica)
    }
}

/// Returns the broker that sent a registration or heartbeat request.
pub(super) fn broker_id(request: &AnyRequest) -> Option<NodeId> {
    match request {
        AnyRequest::BrokerRegistration(request) => Some(request.broker_id),
        AnyRequest::BrokerHeartbeat(request) => Some(request.broker_id),
        _ => None,
    }
}

fn rejection_hint(error: ErrorCode) -> &'static str {
    match error {
        ErrorCode::UnsupportedVersion => {
            "the broker does not support the cluster's feature levels; in ZooKeeper mode, set its \
             inter.broker.protocol.version to the release of the log's metadata.version"
        }
        ErrorCode::InvalidRegistration => {
            "the broker's listeners or log directories are invalid for this cluster; in ZooKeeper mode, it \
             must have the listener that inter.broker.listener.name specifies on the controllers"
        }
        ErrorCode::BrokerIdNotRegistered => {
            "the broker's mode does not match the migration state: KRaft mode is not allowed while \
             ZooKeeper is the source of truth, and migration mode requires controllers with migration \
             enabled and is not allowed after a rollback"
        }
        ErrorCode::DuplicateBrokerRegistration => {
            "another broker has the same ID, or the session of its previous incarnation has not expired"
        }
        ErrorCode::InconsistentClusterId => "the broker belongs to a different cluster",
        _ => "the broker will retry",
    }
}

/// Removes all records and offsets from a fetch response.
fn withhold(mut response: FetchResponse) -> FetchResponse {
    let topics = response.responses.iter_mut();
    for partition in topics.flat_map(|topic| &mut topic.partitions) {
        let error_code = match partition.error_code {
            // The only error that brokers do not log.
            ErrorCode::None => ErrorCode::BrokerNotAvailable,
            error_code => error_code,
        };
        *partition = FetchPartitionResponse {
            partition_index: partition.partition_index,
            error_code,
            high_watermark: Offset(-1),
            current_leader: std::mem::take(&mut partition.current_leader),
            records: Some(LogBytes::default()),
            ..Default::default()
        };
    }
    response
}

#[cfg(test)]
mod tests {
    use kraft_bridge_controller::QuorumMembers;
    use kraft_bridge_network::listener::RequestHandler;
    use kraft_bridge_protocol::rpc::{FetchTopicResponse, QuorumTopic};
    use tokio::sync::{mpsc, watch};

    use super::*;
    use crate::migration::MigrationTaskProgress;
    use crate::raft::driver::RaftEvent;
    use crate::testing::{LEADER, replay, status, test_apis};

    #[test]
    fn broker_must_be_accepted_after_its_first_fetch() {
        let gate = FetchGate::default();
        let [broker, other] = [NodeId(1), NodeId(2)];
        let connection = |port| SocketAddr::from(([10, 0, 0, 1], port));
        gate.accept(broker);
        assert!(!gate.admits(broker, connection(1)));
        gate.accept(other);
        assert!(!gate.admits(broker, connection(1)));
        gate.accept(broker);
        assert!(gate.admits(broker, connection(1)));
        assert!(!gate.admits(broker, connection(2)), "may be a new incarnation");
    }

    #[test]
    fn tracked_connections_are_bounded() {
        let gate = FetchGate::default();
        for port in 0..100 {
            gate.admits(NodeId(1), ([10, 0, 0, 1], port).into());
        }
        assert!(gate.connections.lock()[&NodeId(1)].len() <= CONNECTIONS_MAX);
    }

    /// Returns the response to a replica's fetch from a non-empty log.
    async fn fetch_as(
        apis: &ControllerApis,
        events: &mut mpsc::Receiver<RaftEvent>,
        replica: i32,
    ) -> FetchPartitionResponse {
        let context = RequestContext::for_test("User:ANONYMOUS", None);
        let request = FetchRequest {
            replica_id: Some(NodeId(replica)),
            ..Default::default()
        };
        let quorum = async {
            loop {
                match events.recv().await {
                    Some(RaftEvent::ListNodes(reply)) => drop(reply.send(QuorumMembers {
                        voters: vec![LEADER],
                        ..Default::default()
                    })),
                    Some(RaftEvent::Request(_, _, reply)) => {
                        let partition = FetchPartitionResponse {
                            high_watermark: Offset(5),
                            ..Default::default()
                        };
                        let response = FetchResponse {
                            responses: FetchTopicResponse::metadata_log(partition),
                            ..Default::default()
                        };
                        drop(reply.send(AnyResponse::Fetch(response)));
                    }
                    _ => panic!("unexpected event"),
                }
            }
        };
        let response = tokio::select! {
            response = apis.handle(&context, 13, AnyRequest::Fetch(request)) => response,
            () = quorum => unreachable!(),
        };
        let AnyResponse::Fetch(mut response) = response else {
            panic!("{response:?}")
        };
        response.responses.remove(0).partitions.remove(0)
    }

    /// A broker in KRaft mode would treat all its replicas as strays.
    #[tokio::test]
    async fn log_is_withheld_while_it_may_be_missing_topics() {
        let (mut apis, _requests, mut events) = test_apis(watch::channel(status(Some(LEADER))).1);
        apis.migration.progress = Some(watch::channel(MigrationTaskProgress::default()).1);
        let withheld = fetch_as(&apis, &mut events, 7).await;
        assert_eq!(
            (withheld.error_code, withheld.high_watermark),
            (ErrorCode::BrokerNotAvailable, Offset(-1))
        );
        assert_eq!(
            fetch_as(&apis, &mut events, LEADER.0).await.high_watermark,
            Offset(5)
        );

        replay(&apis.image);
        assert_eq!(fetch_as(&apis, &mut events, 7).await.high_watermark, Offset(5));
    }
}
