//! UpdateFeatures: the controller handles metadata features, and the Raft layer handles `kraft.version`.
//!
//! ```text
//!  Raft validates ─▶ the controller updates its features ─▶ committed ─▶ Raft upgrades kraft.version
//! ```
//!
//! The order matters because `kraft.version` 1 requires a `metadata.version` that excludes older brokers. The
//! whole request is validated before anything is written.
//!
//! Source: KIP-584, KIP-853; Kafka 4.1, which upgrades both in one request.

use kraft_bridge_controller::is_migration_in_progress;
use kraft_bridge_metadata::image::{METADATA_VERSION, MetadataImage, supported_levels};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_network::listener::RequestContext;
use kraft_bridge_protocol::features::KRAFT_VERSION;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ErrorCode, FeatureUpdate, UpdatableFeatureResult, UpdateFeaturesRequest,
    UpdateFeaturesResponse,
};
use kraft_bridge_protocol::{Epoch, NodeId, Offset};
use kraft_bridge_raft::quorum::UpgradeError;

use super::ControllerApis;
use crate::controller::event_loop::ControllerReply;
use crate::raft::RaftStatus;
use crate::raft::driver::RaftEvent;

impl ControllerApis {
    /// Handles UpdateFeatures. Returns `None` if the node stops first.
    pub(super) async fn update_features(
        &self,
        context: &RequestContext,
        version: i16,
        request: UpdateFeaturesRequest,
    ) -> Option<ControllerReply> {
        // One request at a time, so that another cannot invalidate the checks below.
        let _guard = self.updating_features.lock().await;
        let status = *self.status.borrow();
        let Some(epoch) = self.current_leader_epoch(&status).await else {
            return Some(not_controller());
        };
        let is_unsafe = |image| admits_older_brokers(image, status.kraft_version, &request.feature_updates);
        if is_unsafe(self.loaded().replay.image()) {
            let (minimum, level) = (MetadataVersion::DYNAMIC_VOTERS, MetadataVersion::DYNAMIC_VOTERS.0);
            return Some(rejected(format!(
                "{KRAFT_VERSION} 1 requires {METADATA_VERSION} {minimum} (level {level}) or later; older \
                 brokers cannot read the voter set in the log and would delete their replicas"
            )));
        }
        let updates = request.feature_updates.iter().cloned();
        let (raft_updates, metadata_updates): (Vec<FeatureUpdate>, Vec<FeatureUpdate>) =
            updates.partition(|update| update.feature == KRAFT_VERSION);
        let Some(update) = raft_updates.last() else {
            return self.update_metadata_features(context, version, request).await;
        };
        let level = update.max_version_level;
        if level > status.kraft_version && is_migration_in_progress(self.loaded().replay.image()) {
            return Some(rejected(format!(
                "{KRAFT_VERSION} cannot be upgraded while brokers may return to ZooKeeper mode; finalize the \
                 migration first"
            )));
        }
        if let Some(broker) = incompatible_broker(self.loaded().replay.image(), level) {
            return Some(rejected(format!(
                "broker {broker} does not support {KRAFT_VERSION} {level}; upgrade it, or unregister it if \
                 it is permanently gone"
            )));
        }
        if let Err(error) = self.upgrade_kraft_version(epoch, level, true).await? {
            return Some(upgrade_failed(&error));
        }
        let validate_only = request.validate_only;
        let metadata = UpdateFeaturesRequest {
            feature_updates: metadata_updates,
            ..request
        };
        let mut reply = self.update_metadata_features(context, version, metadata).await?;
        if let ControllerReply::Committed(AnyResponse::UpdateFeatures(response)) = &mut reply
            && response.error_code == ErrorCode::None
        {
            if !validate_only && let Err(error) = self.upgrade_kraft_version(epoch, level, false).await? {
                return Some(upgrade_failed(&error));
            }
            response.results.push(UpdatableFeatureResult {
                feature: KRAFT_VERSION.to_owned(),
                ..Default::default()
            });
        }
        Some(reply)
    }

    /// Returns the epoch if this node is the leader, after waiting for the image to catch up with `status`.
    async fn current_leader_epoch(&self, status: &RaftStatus) -> Option<Epoch> {
        let epoch = status.leader_epoch(self.node_id)?;
        let check = || {
            if self.loaded().is_current(status) {
                Ok(Some(epoch))
            } else {
                Err(None)
            }
        };
        self.retry_until_ready(check).await
    }

    async fn update_metadata_features(
        &self,
        context: &RequestContext,
        version: i16,
        request: UpdateFeaturesRequest,
    ) -> Option<ControllerReply> {
        let request = AnyRequest::UpdateFeatures(request);
        self.controller
            .call(Box::new(context.clone()), version, request)
            .await
    }

    /// Upgrades `kraft.version` and waits until that is committed or this node loses leadership.
    async fn upgrade_kraft_version(
        &self,
        epoch: Epoch,
        version: i16,
        validate_only: bool,
    ) -> Option<Result<(), UpgradeError>> {
        let event = |reply| RaftEvent::UpgradeKRaftVersion {
            epoch,
            version,
            validate_only,
            reply,
        };
        let end: Offset = match self.raft.call(event).await? {
            Ok((_, end)) => end,
            Err(error) => return Some(Err(error)),
        };
        let mut status = self.status.clone();
        let is_deposed = |leader_epoch: Option<Epoch>| leader_epoch != Some(epoch);
        let reached = status
            .wait_for(|status| status.high_watermark >= end || is_deposed(status.leader_epoch(self.node_id)))
            .await
            .ok()?;
        if reached.high_watermark >= end {
            Some(Ok(()))
        } else {
            Some(Err(UpgradeError::NotLeader))
        }
    }
}

/// Builds a `NOT_CONTROLLER` reply. The client can safely retry on the new leader, even after a partial
/// update.
fn not_controller() -> ControllerReply {
    ControllerReply::NotController(AnyResponse::UpdateFeatures(UpdateFeaturesResponse {
        error_code: ErrorCode::NotController,
        ..Default::default()
    }))
}

fn upgrade_failed(error: &UpgradeError) -> ControllerReply {
    match error {
        UpgradeError::NotLeader => not_controller(),
        error => rejected(error.to_string()),
    }
}

fn rejected(message: String) -> ControllerReply {
    ControllerReply::Committed(AnyResponse::UpdateFeatures(UpdateFeaturesResponse {
        error_code: ErrorCode::InvalidUpdateVersion,
        error_message: Some(message),
        ..Default::default()
    }))
}

/// Returns a broker that does not support this `kraft.version`. Upgrading would lose data: a 3.5 to 3.7
/// broker reads a snapshot with a voter set as empty and treats all its replicas as strays.
fn incompatible_broker(image: &MetadataImage, level: i16) -> Option<NodeId> {
    let mut brokers = image.brokers.iter();
    let incompatible =
        brokers.find(|(_, broker)| !supported_levels(&broker.features, KRAFT_VERSION).contains(&level));
    incompatible.map(|(id, _)| *id)
}

/// Returns whether the updates would leave a `metadata.version` that admits brokers that cannot read the
/// voter set in the log.
fn admits_older_brokers(image: &MetadataImage, kraft_version: i16, updates: &[FeatureUpdate]) -> bool {
    let requested = |feature| {
        let update = updates.iter().rfind(|update| update.feature == feature);
        update.map(|update| update.max_version_level)
    };
    let (metadata, quorum) = (requested(METADATA_VERSION), requested(KRAFT_VERSION));
    let level = metadata
        .map(MetadataVersion)
        .or(image.features.metadata_version());
    (metadata.is_some() || quorum > Some(kraft_version))
        && quorum.unwrap_or(kraft_version) > 0
        && level < Some(MetadataVersion::DYNAMIC_VOTERS)
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::records::{
        FeatureLevelRecord, FeatureRangeRecord, RegisterBrokerRecord, ZkMigrationState,
        ZkMigrationStateRecord,
    };
    use kraft_bridge_protocol::OffsetAndEpoch;
    use kraft_bridge_raft::quorum::LeaderAndEpoch;
    use tokio::sync::{mpsc, watch};

    use super::*;
    use crate::controller::event_loop::ControllerEventReceiver;
    use crate::loader::SharedImage;
    use crate::testing::test_apis;

    const LEADER_STATUS: RaftStatus = RaftStatus {
        leader: LeaderAndEpoch {
            epoch: Epoch(3),
            leader: Some(NodeId(1)),
            epoch_start: Some(Offset(0)),
        },
        high_watermark: Offset(2),
        is_high_watermark_confirmed: true,
        kraft_version: 0,
        is_snapshot_suspect: false,
    };

    /// Replays a record that sets `metadata.version`. Returns the new end offset.
    fn set_metadata_version(image: &SharedImage, feature_level: i16) -> Offset {
        let level = FeatureLevelRecord {
            name: METADATA_VERSION.to_owned(),
            feature_level,
            ..Default::default()
        };
        let mut loaded = image.write();
        let start = loaded.end.map_or(Offset(1), |end| end.offset);
        loaded.replay.push(start, level.into()).unwrap();
        let offset = Offset(start.0 + 1);
        let epoch = Epoch(3);
        loaded.end = Some(OffsetAndEpoch { epoch, offset });
        offset
    }

    /// Mocks the controller and the Raft node, and records the applied updates. Raft rejects the upgrade
    /// unless `can_upgrade` is true.
    async fn mock(
        (mut controller_events, mut raft_events): (ControllerEventReceiver, mpsc::Receiver<RaftEvent>),
        status: watch::Sender<RaftStatus>,
        image: SharedImage,
        can_upgrade: bool,
        applied: &std::cell::RefCell<Vec<String>>,
    ) {
        loop {
            tokio::select! {
                Some((request, reply)) = controller_events.next() => {
                    let AnyRequest::UpdateFeatures(request) = request else { panic!("{request:?}") };
                    for update in request.feature_updates.iter().filter(|_| !request.validate_only) {
                        applied.borrow_mut().push(format!("{} {}", update.feature, update.max_version_level));
                        let end = set_metadata_version(&image, update.max_version_level);
                        status.send_modify(|status| status.high_watermark = end);
                    }
                    let response = AnyResponse::UpdateFeatures(UpdateFeaturesResponse::default());
                    reply.send(ControllerReply::Committed(response)).unwrap();
                }
                Some(event) = raft_events.recv() => {
                    let RaftEvent::UpgradeKRaftVersion { version, validate_only, reply, .. } = event else {
                        panic!("unexpected event")
                    };
                    if can_upgrade && !validate_only {
                        applied.borrow_mut().push(format!("{KRAFT_VERSION} {version}"));
                        status.send_modify(|status| status.kraft_version = version);
                    }
                    let end = status.borrow().high_watermark;
                    reply.send(if can_upgrade { Ok((end, end)) } else { Err(UpgradeError::NotReady) }).unwrap();
                }
            }
        }
    }

    async fn send(apis: &ControllerApis, updates: &[(&str, i16)]) -> ErrorCode {
        let context = RequestContext::for_test("User:ANONYMOUS", None);
        let updates = updates.iter().map(|(feature, level)| FeatureUpdate {
            feature: (*feature).to_owned(),
            max_version_level: *level,
            ..Default::default()
        });
        let request = UpdateFeaturesRequest {
            feature_updates: updates.collect(),
            ..Default::default()
        };
        match apis.update_features(&context, 1, request).await {
            Some(ControllerReply::Committed(AnyResponse::UpdateFeatures(response))) => response.error_code,
            other => panic!("{other:?}"),
        }
    }

    /// Sends two requests concurrently to a cluster at `metadata_version`. Returns their error codes and the
    /// applied updates.
    async fn run_concurrently(
        metadata_version: i16,
        can_upgrade: bool,
        requests: [&[(&str, i16)]; 2],
    ) -> ([ErrorCode; 2], Vec<String>) {
        let (status_tx, status) = watch::channel(LEADER_STATUS);
        let (apis, controller_events, raft_events) = test_apis(status);
        set_metadata_version(&apis.image, metadata_version);
        let applied = Default::default();
        let [one, other] = requests;
        let errors = tokio::select! {
            (one, other) = async { tokio::join!(send(&apis, one), send(&apis, other)) } => [one, other],
            () = mock((controller_events, raft_events), status_tx, apis.image.clone(), can_upgrade, &applied) => unreachable!(),
        };
        (errors, applied.into_inner())
    }

    const OK: ErrorCode = ErrorCode::None;
    const REJECTED: ErrorCode = ErrorCode::InvalidUpdateVersion;

    #[tokio::test]
    async fn both_features_are_upgraded_in_order_or_neither() {
        let both = [(KRAFT_VERSION, 1), (METADATA_VERSION, 21)];

        let (errors, applied) = run_concurrently(17, true, [&both, &[]]).await;
        assert_eq!(errors, [OK, OK]);
        assert_eq!(applied, ["metadata.version 21", "kraft.version 1"]);

        let (errors, applied) = run_concurrently(17, false, [&both, &[]]).await;
        assert_eq!(errors, [REJECTED, OK]);
        assert!(applied.is_empty(), "{applied:?}");
    }

    #[tokio::test]
    async fn concurrent_conflicting_requests_are_serialized() {
        let (lower, raise) = ([(METADATA_VERSION, 18)], [(KRAFT_VERSION, 1)]);

        assert_eq!(
            run_concurrently(21, true, [&lower, &raise]).await.0,
            [OK, REJECTED]
        );
        assert_eq!(
            run_concurrently(21, true, [&raise, &lower]).await.0,
            [OK, REJECTED]
        );
    }

    #[tokio::test]
    async fn kraft_version_is_not_upgraded_during_dual_write() {
        let (apis, ..) = test_apis(watch::channel(LEADER_STATUS).1);
        let end = set_metadata_version(&apis.image, 21);
        let state = ZkMigrationStateRecord::new(ZkMigrationState::Migration);
        apis.image.write().replay.push(end, state.into()).unwrap();

        assert_eq!(send(&apis, &[(KRAFT_VERSION, 1)]).await, REJECTED);
    }

    #[test]
    fn broker_without_kraft_version_support_is_found() {
        let range = FeatureRangeRecord {
            name: KRAFT_VERSION.to_owned(),
            min_supported_version: 0,
            max_supported_version: 1,
            ..Default::default()
        };
        let mut image = MetadataImage::default();
        for (id, features) in [(1, vec![range]), (2, Vec::new())] {
            assert_eq!(incompatible_broker(&image, 1), None);
            let broker = RegisterBrokerRecord {
                broker_id: NodeId(id),
                features,
                ..Default::default()
            };
            image.replay(broker.into()).unwrap();
        }
        assert_eq!(incompatible_broker(&image, 1), Some(NodeId(2)));
        assert_eq!(incompatible_broker(&image, 0), None);
    }

    #[test]
    fn dynamic_voters_require_a_minimum_metadata_version() {
        let is_rejected = |metadata_version, kraft_version, updates: &[(&str, i16)]| {
            let mut image = MetadataImage::default();
            let level = FeatureLevelRecord {
                name: METADATA_VERSION.to_owned(),
                feature_level: metadata_version,
                ..Default::default()
            };
            image.replay(level.into()).unwrap();
            let updates = updates.iter().map(|(feature, level)| FeatureUpdate {
                feature: (*feature).to_owned(),
                max_version_level: *level,
                ..Default::default()
            });
            admits_older_brokers(&image, kraft_version, &updates.collect::<Vec<_>>())
        };
        let (metadata, quorum) = (METADATA_VERSION, KRAFT_VERSION);

        assert!(is_rejected(21, 1, &[(metadata, 17)]));
        assert!(is_rejected(17, 0, &[(quorum, 1)]));
        assert!(is_rejected(21, 0, &[(quorum, 1), (metadata, 17)]));

        assert!(!is_rejected(21, 0, &[(metadata, 17)]));
        assert!(!is_rejected(25, 1, &[(metadata, 21)]));
        assert!(!is_rejected(17, 0, &[(quorum, 1), (metadata, 21)]));
        assert!(!is_rejected(17, 1, &[("group.version", 1)]));
    }
}
