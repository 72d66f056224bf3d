//! What operators ask for: how a migration stands, and its end (`kraft-bridge finalize`), or the way back (`rollback`).

use std::sync::PoisonError;
use std::time::Duration;

use kraft_bridge_metadata::image::{BrokerRegistration, Features};
use kraft_bridge_metadata::records::MigrationState;
use kraft_bridge_migration::online::driver;
use kraft_bridge_migration::online::driver::event;
use kraft_bridge_migration::online::status::Standing;
use kraft_bridge_migration::zk::Outage;
use kraft_bridge_protocol::rpc::{
    ErrorCode, MigrationOrder, MigrationPhase, OnlineMigrationRequest, OnlineMigrationResponse,
};
use kraft_bridge_protocol::{NodeId, Offset, OffsetAndEpoch};
use tokio::sync::watch;
use tokio::time::timeout;

use super::confirmation;
use super::parity_monitor::Parity;
use crate::controller::event_loop::{Decisions, Migration};
use crate::loader::Image;
use crate::raft::Status;

/// How long both sides may take to hold the same before a migration is ended.
const SETTLING: Duration = Duration::from_secs(10);

/// Blocker while the migration cannot connect to ZooKeeper.
const DISCONNECTED: &str = "the active controller has no connection to ZooKeeper; start ZooKeeper, or check the network and \
                            zookeeper.connect";

/// How far this node has brought ZooKeeper.
#[derive(Clone, Debug, Default)]
pub(crate) struct Progress {
    pub(super) driven: driver::Progress,
    /// Brokers in ZooKeeper mode that have not acknowledged yet what they host.
    pub(super) untold: Vec<NodeId>,
    /// Whether both sides hold the same, as a whole.
    pub(super) parity: Parity,
}

/// Answers operators.
#[derive(Clone)]
pub(crate) struct Orders {
    pub(crate) own: NodeId,
    pub(crate) cluster_id: String,
    pub(crate) image: Image,
    pub(crate) status: watch::Receiver<Status>,
    pub(crate) decisions: Decisions,
    /// Up to where the log is replayed.
    pub(crate) replayed: watch::Receiver<Option<OffsetAndEpoch>>,
    /// Told by whoever writes to ZooKeeper, if this node does.
    pub(crate) progress: Option<watch::Receiver<Progress>>,
    /// Connection failures of the migration's sessions. `progress` lacks them until the current step has timed out.
    pub(crate) outage: Outage,
}

impl Orders {
    /// Says how the migration stands, after it was ended if that was asked for and nothing stood in the way.
    pub(crate) async fn answer(&self, request: &OnlineMigrationRequest) -> OnlineMigrationResponse {
        if self.status.borrow().leads(self.own).is_none() {
            return self.tell();
        }
        let done = match request.order {
            MigrationOrder::Tell => Ok(()),
            MigrationOrder::Finalize => self.finalize(request.confirmation.as_deref()).await,
            MigrationOrder::GoBack => self.go_back().await,
        };
        let mut standing = self.tell();
        if let Err(problem) = done {
            standing.error_code = ErrorCode::InvalidRequest;
            standing.error_message = problem;
        }
        standing
    }

    /// Whether a broker may have replicas that the log does not tell of, as far as this node has read ZooKeeper.
    pub(crate) fn may_have_replicas(&self, broker: NodeId) -> bool {
        self.progress.as_ref().is_none_or(|progress| {
            let assigned = &progress.borrow().driven.assigned_brokers;
            assigned
                .as_ref()
                .is_none_or(|assigned| assigned.contains(&broker))
        })
    }

    /// Ends the migration if whoever asks has seen how it stands, and nothing is in the way. A node that does not speak to
    /// ZooKeeper asks nothing of it: it leads only if no broker needs it, and it may be gone for good.
    ///
    /// # Errors
    ///
    /// Why not; `None` if that is what anybody can tell from how the migration stands.
    async fn finalize(&self, confirmation: Option<&str>) -> Result<(), Option<String>> {
        if self.phase() == MigrationPhase::PostMigration {
            return Ok(());
        }
        if let Some(progress) = &self.progress
            && self.phase() == MigrationPhase::Migration
        {
            self.settle(progress).await?;
        }
        let standing = Standing::to_end(self.tell());
        if !standing.obstacles.is_empty() {
            return Err(None);
        }
        if standing.confirm.as_deref() != confirmation {
            let other = "this is not the word that ends the migration now: look again without --apply, which tells it";
            return Err(Some(other.to_owned()));
        }
        let ended = self.decisions.migrate(Migration::Finalize).await;
        let ended = ended.map_err(|error| error.to_string())?;
        tracing::info!(event = event::FINALIZED, offset = %ended, "the migration is ended");
        let mut replayed = self.replayed.clone();
        let is_replayed = replayed.wait_for(|end| end.is_some_and(|end| end.offset >= ended));
        // It is committed, whether this node can tell so in time or not.
        drop(timeout(SETTLING, is_replayed).await);
        Ok(())
    }

    /// Waits until ZooKeeper holds all that the log does now.
    pub(super) async fn settle(&self, progress: &watch::Receiver<Progress>) -> Result<(), String> {
        let end = self.image.read().unwrap_or_else(PoisonError::into_inner).end;
        settle(progress, end).await
    }

    /// Up to where this node has written the log into ZooKeeper, if it has while it leads; `None` once dual write is over.
    pub(crate) fn written(&self) -> Option<Offset> {
        let written = self.progress.as_ref()?.borrow().driven.written?;
        is_dual_write(self.phase()).then_some(written.offset)
    }

    /// How far the migration is.
    pub(super) fn phase(&self) -> MigrationPhase {
        let published = self.image.read().unwrap_or_else(PoisonError::into_inner);
        phase(&published.replay.image().features)
    }

    /// Says how the migration stands, if this node leads.
    pub(crate) fn tell(&self) -> OnlineMigrationResponse {
        let Some(epoch) = self.status.borrow().leads(self.own) else {
            return OnlineMigrationResponse {
                error_code: ErrorCode::NotController,
                ..Default::default()
            };
        };
        let speaks_to_zookeeper = self.progress.is_some();
        let progress = self.progress.as_ref().map(|progress| progress.borrow().clone());
        let progress = progress.unwrap_or_default();
        let published = self.image.read().unwrap_or_else(PoisonError::into_inner);
        let image = published.replay.image();
        let phase = phase(&image.features);
        let brokers = |are_meant: fn(&BrokerRegistration) -> bool| {
            let brokers = image.brokers.values().filter(|broker| are_meant(broker));
            brokers.map(|broker| broker.broker_id).collect()
        };
        let end = |end: Option<OffsetAndEpoch>| end.map_or(Offset(-1), |end| end.offset);
        let needs_zookeeper = phase == MigrationPhase::PreMigration || is_dual_write(phase);
        let disconnected = (needs_zookeeper && self.outage.is_ongoing()).then(|| DISCONNECTED.to_owned());
        let refusal = progress.driven.refusal.map(|refusal| refusal.to_string());
        OnlineMigrationResponse {
            phase,
            log_end: end(published.end),
            zookeeper_end: end(progress.driven.written.filter(|_| is_dual_write(phase))),
            zookeeper_brokers: brokers(|broker| broker.is_migrating_zk_broker),
            untold_brokers: progress.untold,
            kraft_brokers: brokers(|broker| !broker.is_migrating_zk_broker),
            fenced_brokers: brokers(|broker| broker.fenced),
            obstacles: disconnected
                .iter()
                .cloned()
                .chain(progress.driven.obstacles)
                .collect(),
            refusal: refusal.or(disconnected.clone()),
            parity_age_ms: progress.parity.age().map_or(-1, millis),
            unequal: progress
                .parity
                .unequal()
                .filter(|_| phase == MigrationPhase::Migration && speaks_to_zookeeper),
            confirmation: Some(confirmation::word(&self.cluster_id, epoch)),
            speaks_to_zookeeper,
            shadows: progress.driven.shadows && disconnected.is_none(),
            live_zookeeper_brokers: progress.driven.live_brokers,
            assigned_brokers: progress.driven.assigned_brokers.into_iter().flatten().collect(),
            ..Default::default()
        }
    }
}

/// Returns whether committed records are written to ZooKeeper in this phase. In any other phase ZooKeeper has no lag.
fn is_dual_write(phase: MigrationPhase) -> bool {
    matches!(phase, MigrationPhase::Migration | MigrationPhase::GoingBack)
}

fn millis(age: Duration) -> i64 {
    i64::try_from(age.as_millis()).unwrap_or(i64::MAX)
}

/// Waits until both sides hold the same, up to where the log ends. That they did is told for as long as a write hangs, as it does
/// while ZooKeeper is down.
async fn settle(progress: &watch::Receiver<Progress>, end: Option<OffsetAndEpoch>) -> Result<(), String> {
    let mut progress = progress.clone();
    let is_settled = |progress: &Progress| progress.driven.is_in_step && progress.driven.written >= end;
    match timeout(SETTLING, progress.wait_for(is_settled)).await {
        Ok(Ok(_)) => Ok(()),
        _ => Err(format!(
            "ZooKeeper does not hold what the log holds, for {SETTLING:?} already: see what stands in the way"
        )),
    }
}

/// How far the migration is, as the log says.
fn phase(features: &Features) -> MigrationPhase {
    match features.migration_state.unwrap_or(MigrationState::None) {
        _ if features.has_gone_back() => MigrationPhase::GoneBack,
        _ if features.goes_back() => MigrationPhase::GoingBack,
        MigrationState::None => MigrationPhase::None,
        MigrationState::PreMigration => MigrationPhase::PreMigration,
        MigrationState::Migration => MigrationPhase::Migration,
        MigrationState::PostMigration => MigrationPhase::PostMigration,
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::records::ZkMigrationStateRecord;
    use kraft_bridge_migration::zk::{ConnectOptions, Follower};
    use kraft_bridge_protocol::Epoch;

    use super::*;
    use crate::testing::{started, status};

    fn at(offset: i64) -> Option<OffsetAndEpoch> {
        Some(OffsetAndEpoch {
            epoch: Epoch(3),
            offset: Offset(offset),
        })
    }

    fn in_step(offset: i64) -> Progress {
        Progress {
            driven: driver::Progress {
                written: at(offset),
                is_in_step: true,
                ..Default::default()
            },
            ..Default::default()
        }
    }

    /// Returns the API of an active controller that has written ZooKeeper up to offset 419.
    fn active() -> Orders {
        let mut leading = status(Some(NodeId(1)));
        leading.leader.epoch_start = Some(Offset(0));
        leading.high_watermark = Offset(1);
        let mut orders = started(watch::channel(leading).1).0.migration;
        orders.progress = Some(watch::channel(in_step(419)).1);
        orders
    }

    fn enter(orders: &Orders, state: MigrationState) {
        let record = ZkMigrationStateRecord {
            zk_migration_state: state,
            ..Default::default()
        };
        let mut published = orders.image.write().unwrap();
        published.replay.push(Offset(0), record.into()).unwrap();
    }

    #[tokio::test]
    async fn failing_zookeeper_connection_blocks_both_previews() {
        let orders = active();
        let is_blocked = || {
            [Standing::to_end, Standing::to_go_back].map(|preview| {
                preview(orders.tell())
                    .obstacles
                    .iter()
                    .any(|it| it == DISCONNECTED)
            })
        };
        let connecting = tokio::spawn(Follower::open(ConnectOptions {
            outage: orders.outage.clone(),
            ..ConnectOptions::plain("127.0.0.1:1".parse().unwrap())
        }));
        while !orders.outage.is_ongoing() {
            assert!(!connecting.is_finished(), "the failure was not recorded");
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        for (state, expected) in [
            (MigrationState::PreMigration, true),
            (MigrationState::PostMigration, false),
            (MigrationState::Migration, true),
        ] {
            enter(&orders, state);
            assert_eq!(is_blocked(), [expected; 2], "{state:?}");
        }
        connecting.abort();
        assert!(connecting.await.is_err());
        assert_eq!(is_blocked(), [false; 2]);
    }

    #[tokio::test]
    async fn zookeeper_has_no_lag_after_finalization() {
        let orders = active();
        for (state, written) in [
            (MigrationState::Migration, Some(Offset(419))),
            (MigrationState::PostMigration, None),
        ] {
            enter(&orders, state);
            assert_eq!(orders.written(), written);
            assert_eq!(orders.tell().zookeeper_end, written.unwrap_or(Offset(-1)));
        }
    }

    #[tokio::test]
    async fn what_zookeeper_held_before_a_write_that_hangs_is_not_enough() {
        let (told, heard) = watch::channel(in_step(419));
        let mut settling = Box::pin(settle(&heard, at(420)));
        let hangs = timeout(Duration::from_millis(50), &mut settling).await;
        assert!(hangs.is_err(), "{hangs:?}");
        told.send_replace(in_step(420));
        assert_eq!(settling.await, Ok(()));
    }
}
