//! Dispatches the requests that arrive on the controller's listeners.

mod describe_cluster;
mod envelope;
mod fetch_gate;
mod listeners;
mod update_features;
mod wait;

use std::collections::BTreeMap;
use std::sync::Arc;

use envelope::ForwardedRequest;
pub(crate) use fetch_gate::FetchGate;
use kraft_bridge_controller::{
    ConfigDescriber, TokenSecret, check_length, describe_acls, fast_heartbeat_response, list_reassignments,
};
use kraft_bridge_metadata::authorizer::Authorizer;
use kraft_bridge_metadata::image::{MetadataImage, ScramCredential};
use kraft_bridge_metadata::records::ScramMechanism;
use kraft_bridge_network::listener::{
    FeatureInfo, RequestContext, RequestHandler, TokenCredential, deny_unauthorized,
};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::features::KRAFT_VERSION;
use kraft_bridge_protocol::rpc::{
    APIS, AnyRequest, AnyResponse, Api, ApiVersion, DescribeClusterRequest, DescribeClusterResponse,
    EnvelopeRequest, EnvelopeResponse, ErrorCode, FinalizedFeature, Handler, error_response_with_message,
};
pub(crate) use listeners::start;
use parking_lot::RwLockReadGuard;
use tokio::sync::{Mutex, watch};

use crate::controller::event_loop::{ControllerHandle, ControllerReply};
use crate::controller::registration::supported_features;
use crate::loader::{LoadedImage, ReplayedWatch, SharedImage};
use crate::migration::MigrationApi;
use crate::raft::RaftStatus;
use crate::raft::driver::{RaftEvent, RaftHandle};

/// Routes each request to the Raft node or the controller, or serves it from the image.
pub(super) struct ControllerApis {
    pub(super) node_id: NodeId,
    pub(super) cluster_id: String,
    /// All keys and values of the node's configuration file.
    pub(super) static_config: BTreeMap<String, String>,
    /// The key from which delegation token HMACs are derived.
    pub(super) token_secret: Option<TokenSecret>,
    pub(super) raft: RaftHandle,
    pub(super) controller: ControllerHandle,
    pub(super) image: SharedImage,
    pub(super) status: watch::Receiver<RaftStatus>,
    /// Signals changes of `image`.
    pub(super) replayed: ReplayedWatch,
    pub(super) migration: MigrationApi,
    /// Serializes UpdateFeatures requests.
    pub(super) updating_features: Mutex<()>,
    pub(super) fetch_gate: FetchGate,
}

impl ControllerApis {
    pub(super) fn loaded(&self) -> RwLockReadGuard<'_, LoadedImage> {
        self.image.read()
    }

    /// Returns a copy of the committed image, so that a slow response does not block the loader.
    fn committed_image(&self) -> MetadataImage {
        self.loaded().replay.image().clone()
    }

    /// Describes the cluster, after waiting briefly for this node to catch up and learn the leader.
    async fn describe_cluster(
        &self,
        context: &RequestContext,
        version: i16,
        request: &DescribeClusterRequest,
    ) -> DescribeClusterResponse {
        let attempt = || {
            let loaded = self.loaded();
            let cluster = describe_cluster::ClusterInfo {
                id: &self.cluster_id,
                image: loaded.replay.image(),
                leader: self.status.borrow().leader.leader,
            };
            let response = cluster.describe(request, version, context);
            let is_final = response.error_code != ErrorCode::None || response.controller_id.is_some();
            if is_final && loaded.has_caught_up {
                Ok(response)
            } else {
                Err(response)
            }
        };
        self.retry_until_ready(attempt).await
    }

    /// Waits until everything committed so far is replayed, so that clients read their own writes.
    async fn catch_up(&self) {
        let status = *self.status.borrow();
        let is_caught_up = |loaded: &LoadedImage| loaded.has_caught_up && loaded.is_current(&status);
        self.retry_until_ready(|| is_caught_up(&self.loaded()).then_some(()).ok_or(()))
            .await;
    }

    /// Returns the response to a heartbeat that changes nothing, without waiting behind slow requests. The
    /// heartbeat is still queued for the controller.
    fn fast_heartbeat_response(&self, request: &AnyRequest) -> Option<AnyResponse> {
        let AnyRequest::BrokerHeartbeat(heartbeat) = request else {
            return None;
        };
        let status = *self.status.borrow();
        status.leader_epoch(self.node_id)?;
        let loaded = self.loaded();
        if !loaded.is_current(&status) {
            return None;
        }
        fast_heartbeat_response(loaded.replay.image(), heartbeat).map(AnyResponse::BrokerHeartbeat)
    }

    /// Handles a direct or forwarded request. Returns `None` if the node stops first.
    async fn dispatch(
        &self,
        context: &RequestContext,
        version: i16,
        mut request: AnyRequest,
    ) -> Option<ControllerReply> {
        if let Err(error) = check_length(context, &mut request) {
            let rejection =
                error_response_with_message(&request, ErrorCode::PolicyViolation, Some(&error.to_string()));
            return Some(ControllerReply::Committed(rejection));
        }
        self.migration.zero_timeouts.observe(context, &request);
        let response = match request {
            AnyRequest::UpdateFeatures(request) => {
                return self.update_features(context, version, request).await;
            }
            request @ (AnyRequest::CreateAcls(_) | AnyRequest::DeleteAcls(_))
                if self.loaded().authorizer.is_none() =>
            {
                let message = Some("No Authorizer is configured.");
                error_response_with_message(&request, ErrorCode::SecurityDisabled, message)
            }
            request if request.api().handler == Some(Handler::Controller) => {
                let fast_response = self.fast_heartbeat_response(&request);
                let broker = fetch_gate::broker_id(&request);
                let requester = Box::new(context.clone());
                let pending = self.controller.enqueue(requester, version, request).await?;
                let reply = match fast_response {
                    Some(response) => ControllerReply::Committed(response),
                    None => pending.await.ok()?,
                };
                if let (Some(broker), ControllerReply::Committed(response)) = (broker, &reply) {
                    self.fetch_gate.observe(broker, response);
                }
                return Some(reply);
            }
            AnyRequest::DescribeCluster(request) => {
                AnyResponse::DescribeCluster(self.describe_cluster(context, version, &request).await)
            }
            AnyRequest::ListPartitionReassignments(request) => {
                self.catch_up().await;
                let listed = list_reassignments(&self.committed_image(), &request);
                AnyResponse::ListPartitionReassignments(listed)
            }
            AnyRequest::DescribeConfigs(request) => {
                self.catch_up().await;
                let configs = ConfigDescriber {
                    node_id: self.node_id,
                    image: &self.committed_image(),
                    file: &self.static_config,
                };
                AnyResponse::DescribeConfigs(configs.describe(context, &request))
            }
            AnyRequest::OnlineMigration(request) => {
                AnyResponse::OnlineMigration(self.migration.handle(&request).await)
            }
            AnyRequest::DescribeAcls(ref body) => {
                self.catch_up().await;
                if self.authorizer().is_some() {
                    AnyResponse::DescribeAcls(describe_acls(&self.committed_image(), body))
                } else {
                    let message = Some("No Authorizer is configured on the broker");
                    error_response_with_message(&request, ErrorCode::SecurityDisabled, message)
                }
            }
            AnyRequest::Fetch(request) => self.fetch(context, request).await?,
            request => self.send_to_raft(context, request).await?,
        };
        Some(ControllerReply::Committed(response))
    }

    /// Sends a request to the Raft node. Returns `None` if the node stops first.
    pub(super) async fn send_to_raft(
        &self,
        context: &RequestContext,
        request: AnyRequest,
    ) -> Option<AnyResponse> {
        let listener = context.listener.clone();
        self.raft
            .call(|reply| RaftEvent::Request(listener, request, reply))
            .await
    }

    /// Handles a request that a broker forwarded on behalf of a client. If this node is not the active
    /// controller or has not loaded the ACLs, the envelope itself fails with `NOT_CONTROLLER`, so that the
    /// broker finds the leader and retries.
    async fn handle_envelope(
        &self,
        broker: &RequestContext,
        envelope: &EnvelopeRequest,
    ) -> Option<EnvelopeResponse> {
        if self.status.borrow().leader_epoch(self.node_id).is_none() || !self.has_caught_up() {
            return Some(envelope::error_response(ErrorCode::NotController));
        }
        let ForwardedRequest {
            context,
            header,
            request,
        } = match envelope::decode(broker, envelope) {
            Ok(forwarded) => forwarded,
            Err(error) => return Some(envelope::error_response(error)),
        };
        if let Some(rejection) = deny_unauthorized(&context, &request) {
            return Some(envelope::wrap_response(&header, &rejection));
        }
        let reply = self.dispatch(&context, header.api_version, request).await?;
        Some(match reply {
            ControllerReply::Committed(response) => envelope::wrap_response(&header, &response),
            ControllerReply::NotController(_) => envelope::error_response(ErrorCode::NotController),
        })
    }
}

impl RequestHandler for ControllerApis {
    fn apis(&self) -> Vec<ApiVersion> {
        let served = APIS.iter().filter(|api| api.handler != Some(Handler::Broker));
        served.filter_map(Api::versions).collect()
    }

    fn features(&self) -> FeatureInfo {
        let loaded = self.loaded();
        let levels = &loaded.replay.image().features.levels;
        let kraft_version = self.status.borrow().kraft_version;
        // A feature at level 0 is not finalized.
        let kraft_version = (kraft_version > 0).then_some((KRAFT_VERSION, kraft_version));
        let levels = levels.iter().map(|(name, level)| (name.as_str(), *level));
        let finalized = levels.chain(kraft_version).map(|(name, level)| FinalizedFeature {
            name: name.to_owned(),
            min_version_level: level,
            max_version_level: level,
            ..Default::default()
        });
        FeatureInfo {
            supported: supported_features(),
            finalized: finalized.collect(),
            finalized_epoch: loaded.end.map_or(-1, |end| end.offset.0 - 1),
        }
    }

    fn authorizer(&self) -> Option<Arc<Authorizer>> {
        self.loaded().authorizer.clone()
    }

    fn has_caught_up(&self) -> bool {
        self.loaded().has_caught_up
    }

    async fn wait_until_caught_up(&self) {
        self.wait_for(|| self.has_caught_up().then_some(())).await;
    }

    fn scram_credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential> {
        let loaded = self.loaded();
        let credentials = &loaded.replay.image().scram;
        credentials.get(&(user.to_owned(), mechanism)).cloned()
    }

    fn token_credential(&self, token_id: &str) -> Option<TokenCredential> {
        let secret = self.token_secret.as_ref()?.hmac(token_id);
        let loaded = self.loaded();
        let token = loaded.replay.image().tokens.get(token_id)?;
        Some(TokenCredential {
            owner: token.owner.clone(),
            secret,
            expires: token.expiration_timestamp,
        })
    }

    async fn handle(&self, context: &RequestContext, version: i16, request: AnyRequest) -> AnyResponse {
        let RequestContext {
            listener,
            address,
            principal,
            client_id,
            ..
        } = context;
        tracing::trace!(listener, %address, principal, ?client_id, version, api = request.api().name, "Received request");
        let response = match request {
            AnyRequest::Envelope(envelope) => self
                .handle_envelope(context, &envelope)
                .await
                .map(AnyResponse::Envelope),
            request => {
                let reply = self.dispatch(context, version, request).await;
                reply.map(ControllerReply::into_response)
            }
        };
        match response {
            Some(response) => response,
            // The node has stopped. This future is dropped when the listeners close.
            None => std::future::pending().await,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use kraft_bridge_metadata::records::{ConfigRecord, ConfigResource};
    use kraft_bridge_protocol::Offset;
    use kraft_bridge_protocol::rpc::{
        CreatableTopic, CreateTopicsRequest, DescribeConfigsRequest, DescribeConfigsResource,
        ENDPOINT_TYPE_CONTROLLER, OnlineMigrationRequest,
    };
    use tokio::time::{sleep, timeout};

    use super::*;
    use crate::testing::{LEADER, replay, status, test_apis};

    #[tokio::test]
    async fn oversized_request_is_rejected_before_the_controller() {
        let (apis, ..) = test_apis(watch::channel(status(Some(LEADER))).1);
        let context = RequestContext::for_test("User:ANONYMOUS", None);
        let topic = |number: usize| CreatableTopic {
            name: number.to_string(),
            ..Default::default()
        };
        let request = AnyRequest::CreateTopics(CreateTopicsRequest {
            topics: (0..100_001).map(topic).collect(),
            ..Default::default()
        });
        // No controller is running, so a queued request would hang.
        let response = timeout(Duration::from_secs(60), apis.handle(&context, 7, request));
        let AnyResponse::CreateTopics(rejected) = response.await.unwrap() else {
            panic!("unexpected response type")
        };
        assert_eq!(rejected.topics.len(), 100_000);
        let last = rejected.topics.last().unwrap();
        assert_eq!(last.error_code, ErrorCode::PolicyViolation);
        assert!(
            last.error_message
                .as_ref()
                .unwrap()
                .contains("split it into smaller requests")
        );
    }

    #[tokio::test]
    async fn server_apis_are_handled_outside_the_state_machines() {
        let (apis, ..) = test_apis(watch::channel(status(Some(LEADER))).1);
        replay(&apis.image);
        let context = RequestContext::for_test("User:ANONYMOUS", None);
        let requests = AnyRequest::defaults().into_iter();
        for request in requests.filter(|request| request.api().handler == Some(Handler::Server)) {
            let api = request.api();
            let version = *api.known.as_ref().unwrap().end();
            // No state machine is running, so a queued request would hang.
            let response = timeout(Duration::from_secs(30), apis.handle(&context, version, request));
            assert!(response.await.is_ok(), "`dispatch` has no arm for {}", api.name);
        }
    }

    #[tokio::test]
    async fn follower_reports_the_zero_timeouts_that_it_counted() {
        let (apis, ..) = test_apis(watch::channel(status(Some(LEADER))).1);
        let context = RequestContext::for_test("User:alice", None);
        let request = AnyRequest::CreateTopics(CreateTopicsRequest {
            timeout_ms: 0,
            ..Default::default()
        });
        apis.migration.zero_timeouts.observe(&context, &request);
        let response = apis.migration.handle(&OnlineMigrationRequest::default()).await;
        assert_eq!(response.error_code, ErrorCode::NotController);
        assert_eq!(response.zero_timeouts[0].principal, "User:alice");
    }

    #[tokio::test]
    async fn describe_configs_waits_for_committed_changes() {
        let status = RaftStatus {
            high_watermark: Offset(3),
            ..status(Some(LEADER))
        };
        let (mut apis, ..) = test_apis(watch::channel(status).1);
        let replayed = watch::Sender::new(None);
        apis.replayed = replayed.subscribe();
        replay(&apis.image);
        let context = RequestContext::for_test("User:ANONYMOUS", None);
        let request = AnyRequest::DescribeConfigs(DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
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
            let mut loaded = apis.image.write();
            loaded.replay.push(Offset(2), change.into()).unwrap();
            loaded.end.as_mut().unwrap().offset = Offset(3);
            replayed.send_replace(loaded.end);
        };
        let (response, ()) = tokio::join!(apis.handle(&context, 4, request), replaying);
        let AnyResponse::DescribeConfigs(described) = response else {
            panic!("{response:?}")
        };
        assert_eq!(described.results[0].configs[0].name, "log.retention.ms");
    }

    #[tokio::test]
    async fn describe_cluster_waits_for_a_leader() {
        let (status_tx, status_rx) = watch::channel(status(None));
        let (apis, ..) = test_apis(status_rx);
        let context = RequestContext::for_test("User:ANONYMOUS", None);
        let request = AnyRequest::DescribeCluster(DescribeClusterRequest {
            endpoint_type: ENDPOINT_TYPE_CONTROLLER,
            ..Default::default()
        });
        let catch_up = async {
            sleep(Duration::from_millis(20)).await;
            replay(&apis.image);
            sleep(Duration::from_millis(20)).await;
            status_tx.send_replace(status(Some(LEADER)));
        };
        let (response, ()) = tokio::join!(apis.handle(&context, 1, request), catch_up);
        let AnyResponse::DescribeCluster(described) = response else {
            panic!("{response:?}")
        };
        assert_eq!(
            (described.error_code, described.controller_id),
            (ErrorCode::None, Some(LEADER))
        );
    }
}
