//! The initial copy from ZooKeeper into the log. Almost everything is copied ahead, while a broker is still
//! the controller. Only the remaining changes are copied while the cluster has no controller, so that gap
//! does not grow with the cluster's size.

use std::collections::BTreeSet;
use std::time::Duration;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::release::{MetadataVersion, Release};

use super::chunks::{into_chunks, parts, touched};
use super::deletion_guard::{LastSyncedImage, Reconciliation};
use super::phase::Phase;
use super::propagation::{claimed_image, committed};
use super::{LeadershipState, leadership_check};
use crate::diff::{Kind, Scope};
use crate::online::driver::RETRY_BACKOFF;
use crate::online::driver::command::ControllerCommand;
use crate::online::driver::error::{DriverError, MigrationStepError};
use crate::online::driver::host::MigrationHost;
use crate::online::dual_write;
use crate::translate::Translation;
use crate::translate::project::Projection;
use crate::translate::target::Target;

/// Maximum number of changed topics left for the final copy, which keeps it fast.
const FINAL_CHANGES_MAX: usize = 100;
/// Pause between shadow copies. Each commit wakes the driver, so a busy cluster would keep it spinning.
const SHADOW_COPY_INTERVAL: Duration = Duration::from_millis(250);
/// ZooKeeper is considered quiescent after this long without changes.
const QUIET_PERIOD: Duration = Duration::from_millis(100);
/// That time if ZooKeeper accepts a config from the deposed controller. A broker's config can take it over 500 ms, because
/// it loads key stores and encrypts passwords first.
const UNFENCED_QUIET_PERIOD: Duration = Duration::from_secs(2);
/// Maximum wait for quiescence. The cluster has no controller during this time.
const QUIESCENCE_TIMEOUT: Duration = Duration::from_secs(5);

/// Tracks changes in ZooKeeper after leadership is claimed. Times are on the monotonic clock.
pub(super) struct Quiescence {
    /// The time at which the new controller was announced to the brokers.
    started: Duration,
    /// The time at which the last change was seen.
    last_change: Duration,
}

/// The schedule and outcome of the shadow copies.
#[derive(Default)]
pub(super) struct ShadowCopies {
    /// The time at which the next copy is due, on the monotonic clock.
    next: Duration,
    /// The error of the last copy, if it failed.
    error: Option<MigrationStepError>,
}

impl<H: MigrationHost> LeadershipState<H> {
    /// Returns true if the log contains a recent copy of ZooKeeper.
    pub(crate) fn is_copied_ahead(&self) -> bool {
        self.pending.len() <= FINAL_CHANGES_MAX && !self.pending.contains(&Scope::All)
    }

    /// Keeps the log in sync with ZooKeeper. Copies the previous read, which was checked for blockers.
    pub(super) async fn shadow(&mut self, host: &H) -> Result<(), DriverError> {
        // First let brokers without a controller elect one.
        self.release_unused_claim(host).await?;
        if self.has_pending() && host.now().elapsed >= self.shadow.next {
            let (error, pause) = match self.copy_pending(host).await {
                Ok(()) => (None, SHADOW_COPY_INTERVAL),
                Err(DriverError::Log(error)) => (Some(error), RETRY_BACKOFF),
                Err(error) => return Err(error),
            };
            let next = host.now().elapsed + pause;
            self.shadow = ShadowCopies { next, error };
        }
        self.refresh_from_zk(host).await?;
        self.ownership.run(host, self.refresh.last_started).await?;
        self.shadow
            .error
            .clone()
            .map_or(Ok(()), |error| Err(error.into()))
    }

    /// Brings the log up to date just before leadership is claimed.
    pub(super) async fn copy_ahead(&mut self, host: &H) -> Result<(), DriverError> {
        // The cause of an earlier rejection may have been fixed.
        self.refresh_from_zk(host).await?;
        if let Err(error) = self.copy_pending(host).await {
            if error.needs_operator() {
                self.release_unused_claim(host).await?;
            }
            return Err(error);
        }
        self.refresh_from_zk(host).await
    }

    /// Copies the pending scopes into the log, and records which must be written to ZooKeeper after the copy:
    /// znodes that brokers expect to exist, and pending deletions.
    async fn copy_pending(&mut self, host: &H) -> Result<(), DriverError> {
        let started = host.now().elapsed;
        self.copy_chunks(host, false).await?;
        if let Some(cache) = &self.cache
            && let Some((image, _)) = host.committed(&mut BTreeSet::new())
        {
            let differing = dual_write::differing(cache.cluster(), &Projection::new(&image), &self.pending);
            self.deferred.retain(|scope| !self.pending.contains(scope));
            self.deferred.extend(differing);
        }
        if self.pending.contains(&Scope::All) {
            let took = host.now().elapsed.saturating_sub(started);
            tracing::info!(epoch = %self.epoch, took_ms = took.as_millis(), "Copied ZooKeeper metadata into the log");
        }
        self.pending.clear();
        self.shadow.error = None;
        Ok(())
    }

    /// Copies the remaining changes and makes KRaft the source of truth. If that needs an operator, releases
    /// the claim so that the brokers elect a controller. Returns the delay before the next step.
    pub(super) async fn copy(&mut self, host: &H) -> Result<Duration, DriverError> {
        let copied = self.try_copy(host).await;
        if let Err(error) = &copied
            && error.needs_operator()
        {
            // Copy everything ahead again before the next claim.
            self.pending.insert(Scope::All);
            let (leader, still_leads) = (self.leader(host), leadership_check(host, self.epoch));
            if let Some(mut session) = self.phase.take_session() {
                host.stop_propagating();
                session.release(leader, false, still_leads).await?;
            }
        }
        copied
    }

    async fn try_copy(&mut self, host: &H) -> Result<Duration, DriverError> {
        let delay = self.await_quiescence(host).await?;
        if !delay.is_zero() {
            return Ok(delay);
        }
        // The ZooKeeper-mode controller accepted client requests until it was deposed.
        if let Some(cache) = &self.cache
            && let touched = touched(&self.pending, cache.cluster())
            && let Some(target) = host.with_image(|image, _| target(image))
            && let Some(blocked) = self.blockers(&touched, target, host.config()).into_iter().next()
        {
            return Err(blocked);
        }
        // A pending reassignment request must be deleted, but its creation marks no scope as changed.
        if let Some(cache) = &self.cache
            && !cache.cluster().pending_reassignments.is_empty()
        {
            self.deferred.insert(Scope::Kind(Kind::Partitions));
        }
        let copied = self.copy_chunks(host, true).await;
        // The copy may have been committed even if this node gets an error for it.
        self.reconciliation = Reconciliation::Pending(Box::new(LastSyncedImage::from_copy(committed(host))));
        copied.map(|()| Duration::ZERO)
    }

    /// Copies the pending scopes from the cache into the log. `is_last` makes KRaft the source of truth.
    async fn copy_chunks(&self, host: &H, is_last: bool) -> Result<(), DriverError> {
        let Some(cache) = &self.cache else { return Ok(()) };
        let cluster = cache.cluster();
        let current = host.with_image(|image, _| (target(image), parts(&self.pending, cluster, image)));
        let (target, mut parts) = current.ok_or(MigrationStepError::NotController)?;
        let target = target?;
        if mutant!(SkipsLateChanges) && is_last {
            parts.clear();
        }
        let translation = Translation::for_live_cluster(cluster, &host.config().cluster_id, &target);
        let mut chunks = into_chunks(&translation, parts);
        let mut chunk = chunks.next().transpose()?.unwrap_or_default();
        while let Some(next) = chunks.next().transpose()? {
            let ahead = ControllerCommand::CopyAhead(std::mem::replace(&mut chunk, next));
            host.execute(self.epoch, ahead).await?;
        }
        let last = if is_last {
            ControllerCommand::Copy
        } else {
            ControllerCommand::CopyAhead
        };
        Ok(host.execute(self.epoch, last(chunk)).await?)
    }

    /// Announces the new controller to the brokers and checks whether ZooKeeper is quiescent. Returns the
    /// remaining time to wait. The previous controller keeps executing and acknowledging requests until it
    /// learns that it is deposed, and its writes after the copy would be reverted.
    async fn await_quiescence(&mut self, host: &H) -> Result<Duration, DriverError> {
        let now = host.now().elapsed;
        let Phase::Claimed(claimed) = &mut self.phase else {
            return Err(MigrationStepError::NotController.into());
        };
        let Some(quiescence) = &mut claimed.quiescence else {
            if let Some(current) = host.with_image(|image, end| (without_content(image), end)) {
                let image = claimed_image(host.config(), &claimed.claim, &self.inherited, current);
                host.propagate(image);
            }
            claimed.quiescence = Some(Quiescence {
                started: now,
                last_change: now,
            });
            return Ok(QUIET_PERIOD);
        };
        let mut touched = BTreeSet::new();
        if let Some(cache) = &mut self.cache {
            cache.catch_up(&mut touched).await?;
        }
        if !touched.is_empty() {
            quiescence.last_change = now;
        }
        self.pending.append(&mut touched);
        let version = host.with_image(|image, _| image.metadata_version());
        let period = if version >= Some(MetadataVersion::FENCED_CONFIG_WRITES) {
            QUIET_PERIOD
        } else {
            UNFENCED_QUIET_PERIOD
        };
        let deadline = (quiescence.last_change + period).min(quiescence.started + QUIESCENCE_TIMEOUT);
        let delay = deadline.saturating_sub(now);
        if delay.is_zero() {
            claimed.quiescence = None;
        }
        Ok(delay.min(QUIET_PERIOD))
    }
}

/// Returns only the features and registrations, for which the log is already the source of truth.
fn without_content(image: &MetadataImage) -> MetadataImage {
    MetadataImage {
        features: image.features.clone(),
        brokers: image.brokers.clone(),
        controllers: image.controllers.clone(),
        ..Default::default()
    }
}

/// Returns the migration target for the log's metadata version.
pub(super) fn target(image: &MetadataImage) -> Result<Target, DriverError> {
    let version = image.features.metadata_version();
    let version = version.unwrap_or(MetadataVersion::INITIAL);
    let release = Release::for_metadata_version(version).filter(|release| !release.is_at_least_4());
    let release = release.ok_or(DriverError::MetadataVersion(version.0))?;
    Ok(Target {
        release,
        min_insync_replicas: None,
    })
}
