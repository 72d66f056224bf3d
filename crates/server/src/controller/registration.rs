//! Registers this node and its listeners with the active controller (ControllerRegistration), so that tools
//! can discover it and features are not upgraded beyond what it supports.
//!
//! Source: KIP-919.

use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_config::{ConfigError, KafkaConfig};
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::ROLLBACK_FEATURE;
use kraft_bridge_metadata::records::{AclOperation, ResourceType};
use kraft_bridge_metadata::release::{MetadataVersion, Release};
use kraft_bridge_network::client::PeerPool;
use kraft_bridge_protocol::features::{KRAFT_VERSION, KRAFT_VERSIONS};
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ControllerRegistrationRequest, ErrorCode, RegisteredListener, SupportedFeature,
};
use kraft_bridge_protocol::{NodeId, Uuid};
use tokio::sync::watch;
use tokio::time::sleep;

use super::event_loop::{ControllerHandle, ControllerReply};
use crate::loader::{ReplayedWatch, SharedImage};
use crate::raft::{RaftEvent, RaftHandle, RaftStatus};

/// Interval between registration checks.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The requester for this node's own requests, which are always authorized.
pub(super) struct InternalRequester;

impl Requester for InternalRequester {
    fn authorize(&self, _: AclOperation, _: ResourceType, _: &str) -> bool {
        true
    }

    fn principal(&self) -> &str {
        "User:ANONYMOUS"
    }

    fn client_id(&self) -> Option<&str> {
        None
    }

    fn allows_token_requests(&self) -> bool {
        false
    }
}

/// The task that registers this incarnation of the node, and does so again if it is unregistered (KIP-1312).
pub(crate) struct RegistrationTask {
    pub(crate) request: ControllerRegistrationRequest,
    pub(crate) peers: Arc<PeerPool>,
    pub(crate) image: SharedImage,
    pub(crate) raft: RaftHandle,
    pub(crate) controller: ControllerHandle,
    pub(crate) status: watch::Receiver<RaftStatus>,
    pub(crate) replayed: ReplayedWatch,
}

impl RegistrationTask {
    /// Runs until the node stops.
    pub(crate) async fn run(mut self) {
        while self.wait_for_change().await {
            let status = *self.status.borrow_and_update();
            let Some(leader) = status.leader.leader else {
                continue;
            };
            if self.is_due() {
                self.register(leader).await;
            }
            // The status changes with every commit, so throttle the checks.
            sleep(RETRY_INTERVAL).await;
        }
    }

    /// Waits until the quorum status or the image changes. Returns `false` if the node has stopped.
    async fn wait_for_change(&mut self) -> bool {
        // The image lags behind the status, which may not change again if no-op records are disabled.
        tokio::select! {
            changed = self.status.changed() => changed.is_ok(),
            changed = self.replayed.changed() => changed.is_ok(),
        }
    }

    /// Returns whether the metadata version supports registration and this incarnation is not registered.
    fn is_due(&self) -> bool {
        let loaded = self.image.read();
        let image = loaded.replay.image();
        let registered = image.controllers.get(&self.request.controller_id);
        image.features.metadata_version() >= Some(MetadataVersion::CONTROLLER_REGISTRATIONS)
            && registered.is_none_or(|registered| registered.incarnation_id != self.request.incarnation_id)
    }

    async fn register(&self, leader: NodeId) {
        let request = AnyRequest::ControllerRegistration(self.request.clone());
        let response = if leader == self.request.controller_id {
            let reply = self.controller.call(Box::new(InternalRequester), 0, request);
            reply.await.map(ControllerReply::into_response)
        } else {
            self.send_to_leader(leader, request).await
        };
        match response {
            Some(AnyResponse::ControllerRegistration(response)) if response.error_code == ErrorCode::None => {
                tracing::info!(%leader, "Registered with the active controller");
            }
            response => tracing::debug!(%leader, ?response, "Controller registration failed; retrying"),
        }
    }

    async fn send_to_leader(&self, leader: NodeId, request: AnyRequest) -> Option<AnyResponse> {
        let endpoint = self
            .raft
            .call(|reply| RaftEvent::FindVoter(leader, reply))
            .await??;
        let result = self.peers.send(&endpoint, request).await;
        result
            .inspect_err(|error| tracing::debug!(%leader, %error, "Controller registration failed; retrying"))
            .ok()
    }
}

/// Builds the registration request for this incarnation. `migration_enabled` is true if online migration is
/// enabled.
///
/// # Errors
///
/// [`ConfigError`] if a listener has no host that other nodes can connect to.
pub(crate) fn request(
    config: &KafkaConfig,
    incarnation_id: Uuid,
    migration_enabled: bool,
) -> Result<ControllerRegistrationRequest, ConfigError> {
    let endpoints = config.controller_endpoints()?.into_iter();
    let listeners = endpoints.map(|endpoint| RegisteredListener {
        security_protocol: config.listeners.security[&endpoint.name].code(),
        name: endpoint.name,
        host: endpoint.host,
        port: endpoint.port,
        ..Default::default()
    });
    // This feature distinguishes kraft-bridge from Apache Kafka controllers, which also set
    // `zk_migration_ready`.
    let rollback_feature = migration_enabled.then(|| SupportedFeature::new(ROLLBACK_FEATURE, 0, 1));
    Ok(ControllerRegistrationRequest {
        controller_id: config.node_id,
        incarnation_id,
        zk_migration_ready: migration_enabled,
        listeners: listeners.collect(),
        features: supported_features().into_iter().chain(rollback_feature).collect(),
        ..Default::default()
    })
}

/// Returns the feature levels that this node supports.
pub(crate) fn supported_features() -> Vec<SupportedFeature> {
    let supported = Release::NEWEST.supported_features().into_iter();
    supported
        .chain([(KRAFT_VERSION, KRAFT_VERSIONS)])
        .map(|(name, (lowest, highest))| SupportedFeature::new(name, lowest, highest))
        .collect()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use kraft_bridge_config::{ClientConfig, Properties};
    use kraft_bridge_network::clock::Clock;
    use tokio::time::timeout;

    use super::*;
    use crate::controller::event_loop;
    use crate::raft::driver;
    use crate::testing::{LEADER, replay, status};

    fn config() -> KafkaConfig {
        let text = "node.id=3000\nprocess.roles=controller\ncontroller.listener.names=A,B\n\
                    controller.quorum.voters=3000@c1:9093\nlisteners=A://:9093,B://c1:9094\n\
                    advertised.listeners=A://c1.example:9193,B://c1:9094\n\
                    listener.security.protocol.map=A:SASL_SSL,B:PLAINTEXT\nlog.dirs=/c\n";
        KafkaConfig::decode(Properties::decode(Path::new("c.properties"), text.as_bytes()).unwrap()).unwrap()
    }

    #[tokio::test]
    async fn missing_registration_is_noticed_without_another_commit() {
        let (raft, mut raft_events) = driver::queue();
        let (_status, status) = watch::channel(status(Some(LEADER)));
        let (on_replayed, replayed) = watch::channel(None);
        let image = SharedImage::default();
        let task = RegistrationTask {
            request: request(&config(), Uuid::from_u128(7), false).unwrap(),
            peers: Arc::new(PeerPool::new(&ClientConfig::default()).unwrap().0),
            image: Arc::clone(&image),
            raft,
            controller: event_loop::queue(Clock::start()).0,
            status,
            replayed,
        };
        tokio::spawn(task.run());

        replay(&image);
        on_replayed.send_replace(image.read().end);

        let event = timeout(Duration::from_mins(1), raft_events.recv()).await.unwrap();
        assert!(matches!(event, Some(RaftEvent::FindVoter(LEADER, _))));
    }

    #[test]
    fn request_lists_advertised_listeners_and_protocols() {
        let request = request(&config(), Uuid::from_u128(7), false).unwrap();

        let mut listeners: Vec<_> = request
            .listeners
            .iter()
            .map(|listener| {
                (
                    &*listener.name,
                    &*listener.host,
                    listener.port,
                    listener.security_protocol,
                )
            })
            .collect();
        listeners.sort_unstable();
        assert_eq!(listeners, [("A", "c1.example", 9193, 3), ("B", "c1", 9094, 0)]);
        assert_eq!(
            (request.controller_id, request.incarnation_id),
            (NodeId(3000), Uuid::from_u128(7))
        );
        assert!(
            request
                .features
                .iter()
                .any(|feature| feature.name == "metadata.version")
        );
    }
}
