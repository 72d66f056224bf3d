//! One round of dual write: plan the changes, check them against the deletion guard, record those that revert
//! another client's, and write them.

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::OffsetAndEpoch;

use super::LeadershipState;
use super::deletion_guard::{DELETION_GUARD, Reconciliation};
use super::partial_write::write_partial;
use super::phase::Phase;
use super::propagation::{claimed_image, propagated_image};
use crate::diff::Scope;
use crate::online::driver::error::DriverError;
use crate::online::driver::event;
use crate::online::driver::host::MigrationHost;
use crate::online::driver::zk_cache::ConflictingPaths;
use crate::online::dual_write::{Deletions, PlanOptions, plan};
use crate::translate::project::Projection;
use crate::zk::WriteError;
use crate::znode::ZkTransaction;

/// Maximum rewrites of a partition's state per change, to raise its znode version to its epoch.
const EPOCH_WRITES_MAX: u32 = 4;

/// The transactions that make the pending scopes in ZooKeeper match a committed image.
pub(super) struct WritePlan {
    pub(super) image: MetadataImage,
    /// End of the records in `image`.
    pub(super) end: OffsetAndEpoch,
    options: PlanOptions,
    pub(super) txns: Vec<ZkTransaction>,
}

impl<H: MigrationHost> LeadershipState<H> {
    /// Writes the differences in all changed scopes to ZooKeeper, then checks for external changes.
    pub(super) async fn write(&mut self, host: &H) -> Result<(), DriverError> {
        let result = self.write_pending(host).await;
        let is_rejected = matches!(result, Err(DriverError::Write(WriteError::Rejected { .. })));
        if is_rejected && host.now().elapsed >= self.refresh.next {
            self.refresh_from_zk(host).await?;
        }
        result?;
        self.refresh_if_due(host).await
    }

    async fn write_pending(&mut self, host: &H) -> Result<(), DriverError> {
        let Some(mut planned) = self.plan_write(host)? else {
            return Ok(());
        };
        self.check_deletions(host, &planned).await?;
        if let (Some(cache), Phase::Claimed(claimed)) = (&self.cache, &self.phase) {
            let log_end = self.written.or(claimed.claim.log_end);
            self.direct_writes
                .prepare(host, cache.cluster(), log_end, &mut planned)
                .await;
        }
        let (image, end) = (planned.image.clone(), planned.end);
        let result = self.apply(host, planned).await;
        if matches!(
            result,
            Ok(()) | Err(DriverError::Write(WriteError::Rejected { .. }))
        ) {
            self.direct_writes.recorded(self.epoch);
        }
        self.direct_writes.finish(image, result.is_ok().then_some(end));
        result
    }

    /// Plans the write of the latest committed image. Returns `None` without an image, a cache or a claim.
    fn plan_write(&mut self, host: &H) -> Result<Option<WritePlan>, DriverError> {
        // The copy may have been committed even though this node got an error for it.
        if !mutant!(DropsDeferredWrites) {
            self.pending.append(&mut self.deferred);
        }
        let committed = host.committed(&mut self.pending);
        let (Some((image, end)), Some(cache), Phase::Claimed(claimed)) =
            (committed, &self.cache, &self.phase)
        else {
            return Ok(None);
        };
        let is_rollback = image.features.is_rolling_back();
        if is_rollback && !self.versions_caught_up {
            self.pending.insert(Scope::All);
        }
        if mutant!(RollsBackUndrained) && is_rollback {
            self.pending.clear();
        }
        let options = PlanOptions {
            omits_token_requesters: false,
            omits_topic_ids: false,
            controller_epoch: claimed.claim.controller_epoch,
            password_encoder: host.config().password_encoder.clone(),
            entropy: host.entropy()?,
            epoch_writes_max: if is_rollback { u32::MAX } else { EPOCH_WRITES_MAX },
            brokers_may_be_ahead: self.brokers_may_be_ahead,
            now: host.now().wall,
            seen: cache.seen().clone(),
        };
        if self.written.is_none() {
            self.inherited = propagated_image(&self.inherited, cache.cluster());
        }
        let txns = plan(cache.cluster(), &Projection::new(&image), &self.pending, &options);
        Ok(Some(WritePlan {
            image,
            end,
            options,
            txns,
        }))
    }

    /// Rejects a first reconciliation with too many deletions that the log does not explain.
    async fn check_deletions(&mut self, host: &H, planned: &WritePlan) -> Result<(), DriverError> {
        if let (Reconciliation::Pending(last_synced), Some(cache), Phase::Claimed(claimed)) =
            (&mut self.reconciliation, &self.cache, &self.phase)
            && !host.config().overrides.allow_mass_delete
            && let deletions = Deletions::from_plan(&planned.txns)
            && let Err(too_many) = DELETION_GUARD.check(&deletions, cache.cluster())
        {
            let current = (&planned.image, planned.end);
            let last_synced = last_synced.load(host, claimed.claim.log_end, current).await;
            let last_synced = Projection::new(last_synced.ok_or(too_many)?);
            let txns = plan(cache.cluster(), &last_synced, &self.pending, &planned.options);
            let unexplained = deletions.intersection(&Deletions::from_plan(&txns));
            DELETION_GUARD.check(&unexplained, cache.cluster())?;
        }
        Ok(())
    }

    /// Writes the planned transactions, then sends the image to the ZooKeeper-mode brokers.
    async fn apply(&mut self, host: &H, planned: WritePlan) -> Result<(), DriverError> {
        let WritePlan { image, end, txns, .. } = planned;
        let (Some(cache), Phase::Claimed(claimed)) = (&mut self.cache, &mut self.phase) else {
            return Ok(());
        };
        let is_rollback = image.features.is_rolling_back();
        let image = claimed_image(host.config(), &claimed.claim, &self.inherited, (image, end));
        if !txns.is_empty() || self.written != Some(end) {
            let written = cache.write(&mut claimed.session, &txns, Some(end)).await;
            if let Err(WriteError::Mismatch { path, .. }) = &written {
                self.conflicts.add(&txns, path);
            }
            // Brokers need leadership updates, however long this write stays blocked.
            if let Err(WriteError::Rejected { path, problem }) = written {
                let needs_reread =
                    write_partial(cache, &mut claimed.session, &txns, &path, &mut self.conflicts).await?;
                (self.brokers_may_be_ahead, self.reconciliation) = (true, Reconciliation::Done);
                host.propagate(image);
                if needs_reread && let Some(cache) = self.cache.take() {
                    cache.close().await;
                }
                return Err(WriteError::Rejected { path, problem }.into());
            }
            if !mutant!(DropsFailedWrites) {
                written?;
            }
            self.conflicts = ConflictingPaths::default();
        }
        self.pending.clear();
        (self.brokers_may_be_ahead, self.reconciliation) = (false, Reconciliation::Done);
        self.versions_caught_up = is_rollback;
        host.propagate(image);
        if self.written.replace(end).is_none() {
            let znodes: usize = txns.iter().map(Vec::len).sum();
            let took_ms = host.now().elapsed.saturating_sub(claimed.started).as_millis();
            tracing::info!(event = event::DUAL_WRITE, epoch = %self.epoch, offset = %end.offset, znodes, took_ms, "ZooKeeper is in sync with the metadata log");
        }
        Ok(())
    }
}
