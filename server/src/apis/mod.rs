//! What the node answers to those that call its listeners.

mod describe_cluster;
mod envelope;
mod fetch_gate;
mod update_features;
mod wait;

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLockReadGuard};

use envelope::Opened;
pub(crate) use fetch_gate::Admission;
use kraft_bridge_controller::{
    Controller, KnownConfigs, TokenSecret, check_length, describe_acls, list_reassignments, unchanged_by,
};
use kraft_bridge_metadata::authorizer::Authorizer;
use kraft_bridge_metadata::image::{MetadataImage, ScramCredential};
use kraft_bridge_metadata::records::ScramMechanism;
use kraft_bridge_network::listener::{Caller, Features, Handler, LoginToken, refuse};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    APIS, AnyRequest, AnyResponse, ApiVersion, DescribeAclsRequest, DescribeAclsResponse,
    DescribeClusterRequest, DescribeClusterResponse, EnvelopeRequest, EnvelopeResponse, ErrorCode,
    FinalizedFeature, with_words,
};
use tokio::sync::{Mutex, oneshot, watch};
use wait::once_whole;

use crate::controller::event_loop::{Decisions, Reply};
use crate::controller::registration::{KRAFT_VERSION, supported_features};
use crate::loader::{Image, Published};
use crate::migration::Orders;
use crate::raft::Status;
use crate::raft::driver::{Event, Events};

/// APIs that are answered, besides those that the listener itself answers and [`Controller::APIS`]: what
/// `Raft::serves`, and what the image tells.
const SERVED: [&str; 15] = [
    "DescribeCluster",
    "ListPartitionReassignments",
    "DescribeAcls",
    "DescribeConfigs",
    "Envelope",
    "Fetch",
    "Vote",
    "BeginQuorumEpoch",
    "EndQuorumEpoch",
    "DescribeQuorum",
    "FetchSnapshot",
    "AddRaftVoter",
    "RemoveRaftVoter",
    "UpdateRaftVoter",
    "OnlineMigration",
];

/// Hands requests to the node, or answers from what it has replayed.
pub(super) struct Answering {
    pub(super) own: NodeId,
    pub(super) cluster_id: String,
    /// All that the node's configuration file says.
    pub(super) file: BTreeMap<String, String>,
    /// What delegation tokens' secrets follow from.
    pub(super) token_secret: Option<TokenSecret>,
    pub(super) events: Events,
    pub(super) decisions: Decisions,
    pub(super) image: Image,
    pub(super) status: watch::Receiver<Status>,
    pub(super) migration: Orders,
    /// Held by the request for other features that is under way.
    pub(super) updating_features: Mutex<()>,
    pub(super) admission: Admission,
}

impl Answering {
    pub(super) fn published(&self) -> RwLockReadGuard<'_, Published> {
        self.image.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// A copy of what is committed: telling of it may take a while, and whoever replays the log does not wait for that.
    fn committed(&self) -> MetadataImage {
        self.published().replay.image().clone()
    }

    fn describe_cluster(
        &self,
        caller: &Caller,
        version: i16,
        request: &DescribeClusterRequest,
    ) -> DescribeClusterResponse {
        let published = self.published();
        let cluster = describe_cluster::Cluster {
            id: &self.cluster_id,
            image: published.replay.image(),
            leader: self.status.borrow().leader.leader,
        };
        cluster.describe(request, version, caller)
    }

    /// Waits until what is committed by now is replayed: whoever was told that a change is done may ask next for its outcome.
    async fn catch_up(&self) {
        let status = *self.status.borrow();
        let is_there = |published: &Published| published.has_caught_up && published.is_current(&status);
        once_whole(|| is_there(&self.published()).then_some(()).ok_or(())).await;
    }

    fn describe_acls(&self, request: &DescribeAclsRequest) -> DescribeAclsResponse {
        if self.authorizer().is_some() {
            return describe_acls(&self.committed(), request);
        }
        DescribeAclsResponse {
            error_code: ErrorCode::SecurityDisabled,
            error_message: Some("No Authorizer is configured on the broker".to_owned()),
            ..Default::default()
        }
    }

    /// The answer to a broker that only says that it lives: others may have decisions made that take their time. The
    /// controller is told all the same, in its turn.
    fn at_once(&self, request: &AnyRequest) -> Option<AnyResponse> {
        let AnyRequest::BrokerHeartbeat(heartbeat) = request else {
            return None;
        };
        let status = *self.status.borrow();
        status.leads(self.own)?;
        let published = self.published();
        if !published.is_current(&status) {
            return None;
        }
        unchanged_by(published.replay.image(), heartbeat).map(AnyResponse::BrokerHeartbeat)
    }

    /// Answers a request that comes by itself or was in an envelope; nothing if the node stops before.
    async fn answer(&self, caller: &Caller, version: i16, mut request: AnyRequest) -> Option<Reply> {
        if let Err(too_long) = check_length(caller, &mut request) {
            let refusal = with_words(&request, ErrorCode::PolicyViolation, Some(&too_long.to_string()));
            return Some(Reply::Decided(refusal));
        }
        let answer = match request {
            AnyRequest::UpdateFeatures(request) => {
                return self.update_features(caller, version, request).await;
            }
            request @ (AnyRequest::CreateAcls(_) | AnyRequest::DeleteAcls(_))
                if self.published().authorizer.is_none() =>
            {
                with_words(
                    &request,
                    ErrorCode::SecurityDisabled,
                    Some("No Authorizer is configured."),
                )
            }
            request if Controller::APIS.contains(&request.api().name) => {
                let (at_once, broker) = (self.at_once(&request), fetch_gate::broker_of(&request));
                let told = self.decisions.tell(Box::new(caller.clone()), version, request);
                let decided = told.await?;
                let reply = match at_once {
                    Some(answer) => Reply::Decided(answer),
                    None => decided.await.ok()?,
                };
                if let (Some(broker), Reply::Decided(answer)) = (broker, &reply) {
                    self.admission.heed(broker, answer);
                }
                return Some(reply);
            }
            AnyRequest::DescribeCluster(request) => {
                let described = once_whole(|| {
                    let described = self.describe_cluster(caller, version, &request);
                    let names_leader =
                        described.error_code != ErrorCode::None || described.controller_id.is_some();
                    if names_leader && self.has_caught_up() {
                        Ok(described)
                    } else {
                        Err(described)
                    }
                });
                AnyResponse::DescribeCluster(described.await)
            }
            AnyRequest::ListPartitionReassignments(request) => {
                self.catch_up().await;
                let listed = list_reassignments(&self.committed(), &request);
                AnyResponse::ListPartitionReassignments(listed)
            }
            AnyRequest::DescribeConfigs(request) => {
                self.catch_up().await;
                let configs = KnownConfigs {
                    own: self.own,
                    image: &self.committed(),
                    file: &self.file,
                };
                AnyResponse::DescribeConfigs(configs.describe(caller, &request))
            }
            AnyRequest::OnlineMigration(request) => {
                AnyResponse::OnlineMigration(self.migration.answer(&request).await)
            }
            AnyRequest::DescribeAcls(request) => {
                self.catch_up().await;
                AnyResponse::DescribeAcls(self.describe_acls(&request))
            }
            AnyRequest::Fetch(request) => self.fetch(caller, request).await?,
            request => self.ask_node(caller, request).await?,
        };
        Some(Reply::Decided(answer))
    }

    /// Has the node answer; nothing if it stops before.
    pub(super) async fn ask_node(&self, caller: &Caller, request: AnyRequest) -> Option<AnyResponse> {
        let (reply, answer) = oneshot::channel();
        let asked = Event::Request(caller.listener.clone(), request, reply);
        self.events.0.send(asked).await.ok()?;
        answer.await.ok()
    }

    /// Answers what is in an envelope, in the name of the client that the broker sends it for. That this node is not
    /// the active controller, or does not know yet what the client may do, the envelope says itself, so that the broker
    /// looks for the one that is, and asks again.
    async fn open(&self, broker: &Caller, envelope: &EnvelopeRequest) -> Option<EnvelopeResponse> {
        if self.status.borrow().leads(self.own).is_none() || !self.has_caught_up() {
            return Some(envelope::failed(ErrorCode::NotController));
        }
        let Opened {
            caller,
            header,
            request,
        } = match envelope::open(broker, envelope) {
            Ok(opened) => opened,
            Err(error) => return Some(envelope::failed(error)),
        };
        if let Some(refusal) = refuse(&caller, &request) {
            return Some(envelope::seal(&header, &refusal));
        }
        Some(match self.answer(&caller, header.api_version, request).await? {
            Reply::Decided(answer) => envelope::seal(&header, &answer),
            Reply::NotController(_) => envelope::failed(ErrorCode::NotController),
        })
    }
}

impl Handler for Answering {
    fn apis(&self) -> Vec<ApiVersion> {
        let is_served = |name| SERVED.contains(&name) || Controller::APIS.contains(&name);
        let served = APIS.iter().filter(|api| is_served(api.name));
        served.filter_map(|api| api.versions()).collect()
    }

    fn features(&self) -> Features {
        let published = self.published();
        let levels = &published.replay.image().features.levels;
        let of_quorum = self.status.borrow().kraft_version;
        // What is at level 0 is not finalized.
        let of_quorum = (of_quorum > 0).then_some((KRAFT_VERSION, of_quorum));
        let levels = levels.iter().map(|(name, level)| (name.as_str(), *level));
        let finalized = levels.chain(of_quorum).map(|(name, level)| FinalizedFeature {
            name: name.to_owned(),
            min_version_level: level,
            max_version_level: level,
            ..Default::default()
        });
        Features {
            supported: supported_features(),
            finalized: finalized.collect(),
            finalized_epoch: published.end.map_or(-1, |end| end.offset.0 - 1),
        }
    }

    fn authorizer(&self) -> Option<Arc<Authorizer>> {
        self.published().authorizer.clone()
    }

    fn has_caught_up(&self) -> bool {
        self.published().has_caught_up
    }

    fn scram_credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential> {
        let published = self.published();
        let credentials = &published.replay.image().scram.0;
        credentials.get(&(user.to_owned(), mechanism)).cloned()
    }

    fn login_token(&self, token_id: &str) -> Option<LoginToken> {
        let secret = self.token_secret.as_ref()?.of_token(token_id);
        let published = self.published();
        let token = published.replay.image().tokens.get(token_id)?;
        Some(LoginToken {
            owner: token.owner.clone(),
            secret,
            expires: token.expiration_timestamp,
        })
    }

    async fn handle(&self, caller: &Caller, version: i16, request: AnyRequest) -> AnyResponse {
        let Caller {
            listener,
            address,
            principal,
            client_id,
            ..
        } = caller;
        tracing::trace!(listener, %address, principal, ?client_id, version, api = request.api().name, "asked");
        let answer = match request {
            AnyRequest::Envelope(envelope) => self.open(caller, &envelope).await.map(AnyResponse::Envelope),
            request => match self.answer(caller, version, request).await {
                Some(Reply::Decided(answer) | Reply::NotController(answer)) => Some(answer),
                None => None,
            },
        };
        match answer {
            Some(answer) => answer,
            // A node that has stopped answers nothing: its listeners are closed, and this is dropped with them.
            None => std::future::pending().await,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use kraft_bridge_metadata::records::{ConfigRecord, ConfigResource};
    use kraft_bridge_network::listener::Rights;
    use kraft_bridge_protocol::Offset;
    use kraft_bridge_protocol::rpc::{
        CreatableTopic, CreateTopicsRequest, DescribableResource, DescribeConfigsRequest,
        ENDPOINT_TYPE_CONTROLLER,
    };
    use tokio::time::{sleep, timeout};

    use super::*;
    use crate::testing::{LEADER, replay, started, status};

    #[tokio::test]
    async fn a_request_that_names_too_much_does_not_keep_the_controller_from_others() {
        let (node, ..) = started(watch::channel(status(Some(LEADER))).1);
        let caller = Caller::at_controller("User:ANONYMOUS", Rights::Unlimited);
        let topic = |number: usize| CreatableTopic {
            name: number.to_string(),
            ..Default::default()
        };
        let request = AnyRequest::CreateTopics(CreateTopicsRequest {
            topics: (0..100_001).map(topic).collect(),
            ..Default::default()
        });
        // There is no controller here, which would be waited for in vain.
        let answer = timeout(Duration::from_secs(60), node.handle(&caller, 7, request));
        let AnyResponse::CreateTopics(refused) = answer.await.unwrap() else {
            panic!("not answered")
        };
        assert_eq!(refused.topics.len(), 100_000);
        let last = refused.topics.last().unwrap();
        assert_eq!(last.error_code, ErrorCode::PolicyViolation);
        assert!(
            last.error_message
                .as_ref()
                .unwrap()
                .contains("split it into smaller requests")
        );
    }

    #[tokio::test]
    async fn who_has_changed_something_is_told_of_it_as_soon_as_that_is_committed() {
        let status = Status {
            high_watermark: Offset(3),
            ..status(Some(LEADER))
        };
        let (node, ..) = started(watch::channel(status).1);
        replay(&node.image);
        let caller = Caller::at_controller("User:ANONYMOUS", Rights::Unlimited);
        let request = AnyRequest::DescribeConfigs(DescribeConfigsRequest {
            resources: vec![DescribableResource {
                resource_type: ConfigResource::Broker.code(),
                ..Default::default()
            }],
            ..Default::default()
        });
        let replaying = async {
            sleep(Duration::from_millis(20)).await;
            let change = ConfigRecord {
                resource_type: ConfigResource::Broker,
                name: "log.retention.ms".to_owned(),
                value: Some("1".to_owned()),
                ..Default::default()
            };
            let mut published = node.image.write().unwrap();
            published.replay.push(Offset(2), change.into()).unwrap();
            published.end.as_mut().unwrap().offset = Offset(3);
        };
        let (answer, ()) = tokio::join!(node.handle(&caller, 4, request), replaying);
        let AnyResponse::DescribeConfigs(described) = answer else {
            panic!("{answer:?}")
        };
        assert_eq!(described.results[0].configs[0].name, "log.retention.ms");
    }

    #[tokio::test]
    async fn who_asks_for_the_controllers_before_the_leader_is_known_waits_for_it() {
        let (told, heard) = watch::channel(status(None));
        let (node, ..) = started(heard);
        let caller = Caller::at_controller("User:ANONYMOUS", Rights::Unlimited);
        let request = AnyRequest::DescribeCluster(DescribeClusterRequest {
            endpoint_type: ENDPOINT_TYPE_CONTROLLER,
            ..Default::default()
        });
        let learning = async {
            sleep(Duration::from_millis(20)).await;
            replay(&node.image);
            sleep(Duration::from_millis(20)).await;
            told.send_replace(status(Some(LEADER)));
        };
        let (answer, ()) = tokio::join!(node.handle(&caller, 1, request), learning);
        let AnyResponse::DescribeCluster(described) = answer else {
            panic!("{answer:?}")
        };
        assert_eq!(
            (described.error_code, described.controller_id),
            (ErrorCode::None, Some(LEADER))
        );
    }
}
