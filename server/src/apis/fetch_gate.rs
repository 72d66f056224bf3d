//! Which brokers are given records of the log while the cluster is ZooKeeper's alone.
//!
//! The log holds no topics then, or old ones. A broker that is started in KRaft mode too early would replay it before it hears that it
//! may not register, take all that it hosts for strays and set it aside; one of 3.6 deletes it. So a broker gets records only over
//! connections since which it was accepted: in ZooKeeper mode, that is, for no other is. Until then it hears who leads, and waits.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use kraft_bridge_controller::is_zookeepers;
use kraft_bridge_network::listener::Caller;
use kraft_bridge_network::log_limiter::Complaints;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ErrorCode, FetchPartitionResponse, FetchRequest, FetchResponse,
};
use kraft_bridge_protocol::wire::LogBytes;
use kraft_bridge_protocol::{NodeId, Offset};
use tokio::time::sleep;

use super::Answering;

/// A broker fetches over one or two connections at a time: with more than these it has left all but the last.
const CONNECTIONS_MAX: usize = 8;

/// Longest time that a broker waits for nothing.
const FETCH_WAIT_MAX: Duration = Duration::from_secs(1);

/// Who is accepted, and who is not.
#[derive(Debug, Default)]
pub(crate) struct Admission {
    /// The connections over which brokers fetch, and whether each broker was accepted since.
    fetching: Mutex<BTreeMap<NodeId, BTreeMap<SocketAddr, bool>>>,
    refused: Mutex<Complaints<NodeId>>,
}

impl Admission {
    /// Whether the broker was accepted since it has begun to fetch over this connection, which begins now if it is not known.
    pub(super) fn admits(&self, broker: NodeId, connection: SocketAddr) -> bool {
        let mut brokers = self.lock();
        let connections = brokers.entry(broker).or_default();
        if connections.len() == CONNECTIONS_MAX && !connections.contains_key(&connection) {
            connections.clear();
        }
        *connections.entry(connection).or_default()
    }

    /// Takes note of what the controller answers a broker. One in ZooKeeper mode goes on when it is refused, and serves nobody.
    pub(super) fn heed(&self, broker: NodeId, answer: &AnyResponse) {
        match answer {
            AnyResponse::BrokerRegistration(answer) if answer.error_code != ErrorCode::None => {
                self.tell_refusal(broker, answer.error_code);
            }
            answer if is_accepted(answer) => self.accept(broker),
            _ => {}
        }
    }

    fn tell_refusal(&self, broker: NodeId, error: ErrorCode) {
        let mut refused = self.refused.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(passed_over) = refused.take_turn(broker) {
            tracing::warn!(%broker, %error, passed_over, "the broker is not taken in: {}", remedy(error));
        }
    }

    fn accept(&self, broker: NodeId) {
        if let Some(connections) = self.lock().get_mut(&broker) {
            connections
                .values_mut()
                .for_each(|is_admitted| *is_admitted = true);
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, BTreeMap<SocketAddr, bool>>> {
        self.fetching.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Answering {
    /// Has the node answer a fetch, without a word of the log if that is not for whoever asks.
    pub(super) async fn fetch(&self, caller: &Caller, request: FetchRequest) -> Option<AnyResponse> {
        let is_withheld = self.withholds(caller, &request).await;
        let patience = Duration::from_millis(u64::try_from(request.max_wait_ms).unwrap_or(0));
        let answer = self.ask_node(caller, AnyRequest::Fetch(request));
        if !is_withheld {
            return answer.await;
        }
        // Kafka's own asks again at once.
        let (answer, ()) = tokio::join!(answer, sleep(patience.min(FETCH_WAIT_MAX)));
        Some(match answer? {
            AnyResponse::Fetch(answer) => AnyResponse::Fetch(withhold(answer)),
            answer => answer,
        })
    }

    /// Whether the log is not for this broker yet, or no more.
    async fn withholds(&self, caller: &Caller, request: &FetchRequest) -> bool {
        let Some(replica) = request.replica() else {
            return false;
        };
        let may_be_misled = {
            let published = self.published();
            let image = published.replay.image();
            let is_known = published.has_caught_up && image.features.metadata_version().is_some();
            let is_zookeepers = match is_known {
                true => is_zookeepers(image),
                false => self.migration.progress.is_some(),
            };
            let is_registered = image.brokers.contains_key(&replica);
            is_zookeepers && (is_registered || self.migration.may_have_replicas(replica))
        };
        if !may_be_misled || self.admission.admits(replica, caller.address) {
            return false;
        }
        let quorum = self.events.quorum().await.unwrap_or_default();
        !quorum.voters.contains(&replica)
    }
}

/// The broker that asks to be accepted, or says that it lives.
pub(super) fn broker_of(request: &AnyRequest) -> Option<NodeId> {
    match request {
        AnyRequest::BrokerRegistration(request) => Some(request.broker_id),
        AnyRequest::BrokerHeartbeat(request) => Some(request.broker_id),
        _ => None,
    }
}

fn remedy(error: ErrorCode) -> &'static str {
    match error {
        ErrorCode::UnsupportedVersion => {
            "it does not support the feature levels that the cluster is at; in ZooKeeper mode its inter.broker.protocol.version must \
             be the release of the log's metadata.version"
        }
        ErrorCode::InvalidRegistration => {
            "its listeners or log directories are not those of a broker of this cluster; in ZooKeeper mode it must have the \
             inter.broker.listener.name that the controllers' files name"
        }
        ErrorCode::BrokerIdNotRegistered => {
            "while ZooKeeper has the cluster a broker must not run in KRaft mode yet, nor in migration mode any more once the cluster has \
             gone back; and one in migration mode needs controllers that are in it as well"
        }
        ErrorCode::DuplicateBrokerRegistration => {
            "another one has its id, or its last run has not been given up yet"
        }
        ErrorCode::InconsistentClusterId => "it is of another cluster",
        _ => "it asks again",
    }
}

/// Whether it was.
fn is_accepted(answer: &AnyResponse) -> bool {
    let error_code = match answer {
        AnyResponse::BrokerRegistration(answer) => answer.error_code,
        AnyResponse::BrokerHeartbeat(answer) => answer.error_code,
        _ => return false,
    };
    error_code == ErrorCode::None
}

/// The same answer without a word of what the log holds.
fn withhold(mut answer: FetchResponse) -> FetchResponse {
    for partition in answer
        .responses
        .iter_mut()
        .flat_map(|topic| &mut topic.partitions)
    {
        let error_code = match partition.error_code {
            // The one error that brokers take quietly.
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
    answer
}

#[cfg(test)]
mod tests {
    use kraft_bridge_controller::Quorum;
    use kraft_bridge_network::listener::{Handler, Rights};
    use kraft_bridge_protocol::rpc::{FetchTopicResponse, QuorumTopic};
    use tokio::sync::{mpsc, watch};

    use super::*;
    use crate::migration::Progress;
    use crate::raft::driver::Event;
    use crate::testing::{LEADER, replay, started, status};

    #[test]
    fn a_broker_has_to_be_accepted_after_it_has_begun_to_fetch() {
        let admission = Admission::default();
        let [broker, other] = [NodeId(1), NodeId(2)];
        let connection = |port| SocketAddr::from(([10, 0, 0, 1], port));
        admission.accept(broker);
        assert!(!admission.admits(broker, connection(1)));
        admission.accept(other);
        assert!(!admission.admits(broker, connection(1)));
        admission.accept(broker);
        assert!(admission.admits(broker, connection(1)));
        assert!(
            !admission.admits(broker, connection(2)),
            "another run of it, maybe"
        );
    }

    #[test]
    fn only_the_last_connections_of_a_broker_are_known() {
        let admission = Admission::default();
        for port in 0..100 {
            admission.admits(NodeId(1), ([10, 0, 0, 1], port).into());
        }
        assert!(admission.lock()[&NodeId(1)].len() <= CONNECTIONS_MAX);
    }

    /// What a replica is answered that fetches from a log with records.
    async fn fetched(
        node: &Answering,
        happened: &mut mpsc::Receiver<Event>,
        replica: i32,
    ) -> FetchPartitionResponse {
        let caller = Caller::at_controller("User:ANONYMOUS", Rights::Unlimited);
        let request = FetchRequest {
            replica_id: Some(NodeId(replica)),
            ..Default::default()
        };
        let quorum = async {
            loop {
                match happened.recv().await {
                    Some(Event::ListNodes(reply)) => drop(reply.send(Quorum {
                        voters: vec![LEADER],
                        ..Default::default()
                    })),
                    Some(Event::Request(_, _, reply)) => {
                        let partition = FetchPartitionResponse {
                            high_watermark: Offset(5),
                            ..Default::default()
                        };
                        let answer = FetchResponse {
                            responses: FetchTopicResponse::metadata_log(partition),
                            ..Default::default()
                        };
                        drop(reply.send(AnyResponse::Fetch(answer)));
                    }
                    _ => panic!("nothing else is asked for"),
                }
            }
        };
        let answer = tokio::select! {
            answer = node.handle(&caller, 13, AnyRequest::Fetch(request)) => answer,
            () = quorum => unreachable!(),
        };
        let AnyResponse::Fetch(mut answer) = answer else {
            panic!("{answer:?}")
        };
        answer.responses.remove(0).partitions.remove(0)
    }

    /// In KRaft mode it would take all that it hosts for strays.
    #[tokio::test]
    async fn a_broker_gets_nothing_of_a_log_that_may_not_hold_its_topics() {
        let (mut node, _asked, mut happened) = started(watch::channel(status(Some(LEADER))).1);
        node.migration.progress = Some(watch::channel(Progress::default()).1);
        let withheld = fetched(&node, &mut happened, 7).await;
        assert_eq!(
            (withheld.error_code, withheld.high_watermark),
            (ErrorCode::BrokerNotAvailable, Offset(-1))
        );
        assert_eq!(
            fetched(&node, &mut happened, LEADER.0).await.high_watermark,
            Offset(5)
        );

        replay(&node.image);
        assert_eq!(fetched(&node, &mut happened, 7).await.high_watermark, Offset(5));
    }
}
