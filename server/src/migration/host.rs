//! What a migration finds around it in a node that runs: sessions with the ensemble, the log's image, the controller.

use std::collections::BTreeSet;
use std::io;
use std::sync::PoisonError;
use std::time::Duration;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::MigrationState;
use kraft_bridge_migration::capture::CaptureError;
use kraft_bridge_migration::diff::Scope;
use kraft_bridge_migration::online::control_requests::{ClaimedImage, Unheeded};
use kraft_bridge_migration::online::driver::{Host, NotMigrated, Order, Terms};
use kraft_bridge_migration::zk::{EnsembleClient, Follower};
use kraft_bridge_protocol::{Epoch, NodeId, Now, OffsetAndEpoch};

use super::{Migrating, UNHURRIED};
use crate::controller::event_loop::Migration;
use crate::loader::recall;

/// How long brokers may take to acknowledge what they host, before they get a controller of their own.
const LAST_WORDS: Duration = Duration::from_secs(5);

impl Host for Migrating {
    type Follower = Follower;
    type Ensemble = EnsembleClient;

    fn terms(&self) -> &Terms {
        &self.terms
    }

    async fn follow(&self) -> Result<Follower, CaptureError> {
        let follower = Follower::open(self.zookeeper.clone()).await?;
        let state = self.look(|image, _| image.features.migration_state);
        match state.flatten() {
            // The brokers have a controller of their own, unless a leader before has died just when it had taken the role.
            Some(MigrationState::PreMigration) => follower.in_no_hurry(UNHURRIED).await,
            _ => Ok(follower),
        }
    }

    async fn connect(&self) -> Result<EnsembleClient, CaptureError> {
        EnsembleClient::open(self.zookeeper.clone(), self.sets_acls).await
    }

    fn look<T>(&self, at: impl FnOnce(&MetadataImage, OffsetAndEpoch) -> T) -> Option<T> {
        let published = self.image.read().unwrap_or_else(PoisonError::into_inner);
        Some(at(published.replay.image(), published.end?))
    }

    async fn recall(
        &self,
        then: OffsetAndEpoch,
        now: (&MetadataImage, OffsetAndEpoch),
    ) -> Option<MetadataImage> {
        let recalled = recall(&self.events, then, now).await;
        recalled.unwrap_or_else(|error| {
            tracing::warn!(%error, "what the log said before cannot be replayed once more");
            None
        })
    }

    fn committed(&self, touched: &mut BTreeSet<Scope>) -> Option<(MetadataImage, OffsetAndEpoch)> {
        let mut published = self.image.write().unwrap_or_else(PoisonError::into_inner);
        touched.append(published.touched.get_or_insert_default());
        Some((published.replay.image().clone(), published.end?))
    }

    async fn news(&self, known: Option<OffsetAndEpoch>) {
        let (mut replayed, mut leads) = (self.replayed.clone(), self.leads.clone());
        // If the node stops, nothing more comes.
        tokio::select! {
            _ = replayed.wait_for(|end| *end > known) => {}
            _ = leads.wait_for(Option::is_none) => {}
        }
    }

    fn forget_touched(&self) {
        self.image.write().unwrap_or_else(PoisonError::into_inner).touched = None;
    }

    async fn order(&self, epoch: Epoch, order: Order) -> Result<(), NotMigrated> {
        let committed = self
            .decisions
            .migrate(Migration::Driven(epoch, Box::new(order)))
            .await?;
        let is_over = |replayed: &Option<OffsetAndEpoch>| {
            let is_replayed = replayed.is_some_and(|end| end.offset >= committed);
            is_replayed || self.leads.borrow().is_none()
        };
        let mut replayed = self.replayed.clone();
        // If the node stops, nothing more comes.
        drop(replayed.wait_for(is_over).await);
        Ok(())
    }

    async fn voters(&self) -> Vec<NodeId> {
        self.events.quorum().await.unwrap_or_default().voters
    }

    fn now(&self) -> Now {
        self.clock.now()
    }

    fn entropy(&self) -> io::Result<[u8; 32]> {
        let mut entropy = [0; 32];
        getrandom::fill(&mut entropy)?;
        Ok(entropy)
    }

    async fn try_brokers(&self) -> Result<(), Unheeded> {
        let trials = self.look(|image, _| self.telling.trials(image, self.terms.own));
        self.telling
            .try_out(trials.transpose()?.unwrap_or_default())
            .await
    }

    fn tell(&self, now: ClaimedImage) {
        self.telling.tell(now);
    }

    async fn hear_out(&self, end: OffsetAndEpoch) {
        if !self.telling.is_known(end.offset, LAST_WORDS).await {
            tracing::warn!(
                patience = ?LAST_WORDS,
                "some brokers have not acknowledged what they host: restart them first"
            );
        }
    }

    fn rest(&self) {
        self.telling.rest();
    }
}
