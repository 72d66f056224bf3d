//! Implements the migration driver's [`MigrationHost`] with real ZooKeeper sessions, the loaded image and the
//! controller.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_migration::capture::CaptureError;
use kraft_bridge_migration::diff::Scope;
use kraft_bridge_migration::online::control_requests::{ClaimedImage, ProbeError};
use kraft_bridge_migration::online::driver::{
    ControllerCommand, DriverConfig, MigrationHost, MigrationStepError,
};
use kraft_bridge_migration::zk::{Ensemble, EnsembleClient, WriteError, ZkWatcher};
use kraft_bridge_network::random_bytes;
use kraft_bridge_protocol::{Epoch, NodeId, Now, OffsetAndEpoch};

use super::{BACKGROUND_ZNODES_PER_SECOND, MigrationTask};
use crate::controller::event_loop::MigrationStep;
use crate::loader::image_at;

/// Time to wait for brokers to acknowledge control requests before releasing controller leadership.
const ACK_TIMEOUT: Duration = Duration::from_secs(5);

impl MigrationHost for MigrationTask {
    type Watcher = ZkWatcher;
    type Ensemble = EnsembleClient;

    fn config(&self) -> &DriverConfig {
        &self.config
    }

    async fn open_watcher(&self) -> Result<ZkWatcher, CaptureError> {
        let watcher = ZkWatcher::open(self.zookeeper.clone()).await?;
        match self.migration_state() {
            // A broker is still the controller, unless a previous leader failed right after claiming
            // controller leadership.
            Some(ZkMigrationState::PreMigration) => {
                watcher
                    .with_initial_rate_limit(BACKGROUND_ZNODES_PER_SECOND)
                    .await
            }
            _ => Ok(watcher),
        }
    }

    async fn connect(&self) -> Result<EnsembleClient, CaptureError> {
        EnsembleClient::open(self.zookeeper.clone(), self.sets_acls).await
    }

    fn with_image<T>(&self, read: impl FnOnce(&MetadataImage, OffsetAndEpoch) -> T) -> Option<T> {
        let loaded = self.image.read();
        Some(read(loaded.replay.image(), loaded.end?))
    }

    async fn image_at(
        &self,
        target: OffsetAndEpoch,
        current: (&MetadataImage, OffsetAndEpoch),
    ) -> Option<MetadataImage> {
        let result = image_at(&self.raft, target, current).await;
        result.unwrap_or_else(|error| {
            tracing::warn!(%error, "Failed to rebuild an earlier metadata image from the log");
            None
        })
    }

    fn committed(&self, touched: &mut BTreeSet<Scope>) -> Option<(MetadataImage, OffsetAndEpoch)> {
        let mut loaded = self.image.write();
        touched.append(loaded.touched.get_or_insert_default());
        Some((loaded.replay.image().clone(), loaded.end?))
    }

    async fn wait_for_commit(&self, known: Option<OffsetAndEpoch>) {
        let (mut replayed, mut leader_epoch) = (self.replayed.clone(), self.leader_epoch.clone());
        // Both futures also complete if the node stops.
        tokio::select! {
            _ = replayed.wait_for(|end| *end > known) => {}
            _ = leader_epoch.wait_for(Option::is_none) => {}
        }
    }

    fn stop_tracking(&self) {
        self.image.write().touched = None;
    }

    async fn execute(&self, epoch: Epoch, command: ControllerCommand) -> Result<(), MigrationStepError> {
        let committed = self
            .controller
            .migrate(MigrationStep::Command(epoch, Box::new(command)))
            .await?;
        let is_done = |replayed: &Option<OffsetAndEpoch>| {
            let is_replayed = replayed.is_some_and(|end| end.offset >= committed);
            is_replayed || self.leader_epoch.borrow().is_none()
        };
        let mut replayed = self.replayed.clone();
        // This also returns if the node stops.
        drop(replayed.wait_for(is_done).await);
        Ok(())
    }

    async fn voters(&self) -> Vec<NodeId> {
        self.raft.quorum().await.unwrap_or_default().voters
    }

    fn now(&self) -> Now {
        self.clock.now()
    }

    fn entropy(&self) -> io::Result<[u8; 32]> {
        random_bytes()
    }

    async fn check_ownership(&self) -> Result<(), WriteError> {
        let mut session = self.connect().await?;
        let result = session.check_ownership().await;
        session.close().await;
        result
    }

    async fn confirm_heartbeats(&self) -> Result<(), MigrationStepError> {
        self.controller
            .migrate(MigrationStep::ConfirmHeartbeats)
            .await
            .map(drop)
    }

    async fn probe_brokers(&self) -> Result<(), ProbeError> {
        let probes = self.with_image(|image, _| self.propagator.probes(image, self.config.node_id));
        self.propagator
            .run_probes(probes.transpose()?.unwrap_or_default())
            .await
    }

    fn propagate(&self, image: ClaimedImage) {
        self.propagator.publish(image);
    }

    async fn wait_for_acks(&self, end: OffsetAndEpoch) {
        if !self.propagator.wait_for_acks(end.offset, ACK_TIMEOUT).await {
            tracing::warn!(
                timeout = ?ACK_TIMEOUT,
                "Timed out waiting for brokers to acknowledge control requests; restart those brokers first"
            );
        }
    }

    fn stop_propagating(&self) {
        self.propagator.stop();
    }
}
