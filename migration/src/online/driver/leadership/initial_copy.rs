//! The copy: the log takes what ZooKeeper holds. Nearly all of it ahead, while the brokers have a controller of their own; and
//! while they have none, what has changed since. So they are without one for as long as large a cluster as a small one.

use std::collections::BTreeSet;
use std::time::Duration;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::release::{MetadataVersion, Release};

use super::chunks::{excerpts, parts, touched};
use super::deletion_guard::Agreed;
use super::propagation::{claimed, committed};
use super::{Tenure, still_leads};
use crate::diff::{Kind, Scope};
use crate::online::driver::RETRY;
use crate::online::driver::command::Order;
use crate::online::driver::error::{MigratingError, NotMigrated};
use crate::online::driver::host::Host;
use crate::online::dual_write;
use crate::translate::Translation;
use crate::translate::project::Projection;
use crate::translate::target::Target;

/// So many topics may have changed since the log was brought up to date: what is left takes no time.
const LATE_MAX: usize = 100;
/// While brokers are waited for. Each commit has the next step be taken at once, so that a busy cluster would leave no rest.
const BETWEEN_COPIES: Duration = Duration::from_millis(250);
/// ZooKeeper stands still if nothing changes for so long.
const STILL_FOR: Duration = Duration::from_millis(100);
/// Brokers have no controller meanwhile, so that this is not waited for longer.
const STILL_WITHIN: Duration = Duration::from_secs(5);

/// What is known of ZooKeeper's changes once the role is taken.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stillness {
    /// When brokers were told who the controller is.
    begun: Duration,
    /// Since when nothing has changed.
    since: Duration,
}

impl<H: Host> Tenure<H> {
    /// Whether the log holds what ZooKeeper did a moment ago.
    pub(crate) fn is_ahead(&self) -> bool {
        self.pending.len() <= LATE_MAX && !self.pending.contains(&Scope::All)
    }

    /// Keeps the log in step with ZooKeeper. It takes what was read the last time: nothing was found to be in the way of that.
    pub(super) async fn shadow(&mut self, host: &H) -> Result<(), MigratingError> {
        // Brokers without a controller come first.
        self.reclaim_unused(host).await?;
        if self.is_touched() && host.now().elapsed >= self.next_copy {
            match self.fill(host).await {
                Err(MigratingError::Log(refusal)) => self.refusal = Some(refusal),
                filled => filled?,
            }
            let pause = if self.refusal.is_some() {
                RETRY
            } else {
                BETWEEN_COPIES
            };
            self.next_copy = host.now().elapsed + pause;
        }
        self.look(host).await?;
        self.refusal.clone().map_or(Ok(()), |refusal| Err(refusal.into()))
    }

    /// Brings the log up to date, right before the role is taken.
    pub(super) async fn copy_ahead(&mut self, host: &H) -> Result<(), MigratingError> {
        // What kept the log from taking it may be gone.
        self.look(host).await?;
        if let Err(error) = self.fill(host).await {
            if error.needs_a_person() {
                self.reclaim_unused(host).await?;
            }
            return Err(error);
        }
        self.look(host).await
    }

    /// Has the log take what was touched, and finds out where ZooKeeper will have to be written once the log counts: what brokers
    /// take for granted there, or have asked their controller to delete.
    async fn fill(&mut self, host: &H) -> Result<(), MigratingError> {
        let begun = host.now().elapsed;
        self.bring_up_to_date(host, false).await?;
        if let Some(mirror) = &self.mirror
            && let Some((image, _)) = host.committed(&mut BTreeSet::new())
        {
            let differing = dual_write::differing(mirror.cluster(), &Projection::new(&image), &self.pending);
            self.owed.retain(|scope| !self.pending.contains(scope));
            self.owed.extend(differing);
        }
        if self.pending.contains(&Scope::All) {
            let took = host.now().elapsed.saturating_sub(begun);
            tracing::info!(epoch = %self.epoch, took_ms = took.as_millis(), "the log holds what ZooKeeper does");
        }
        self.pending.clear();
        self.refusal = None;
        Ok(())
    }

    /// Has the log take what it lacks, and the cluster with it. If it does not, the brokers choose a controller among themselves
    /// again. Returns how long to wait before it is tried again.
    pub(super) async fn copy(&mut self, host: &H) -> Result<Duration, MigratingError> {
        let copied = self.try_copy(host).await;
        if let Err(error) = &copied
            && error.needs_a_person()
        {
            // All is tried out ahead before the role is taken again.
            self.pending.insert(Scope::All);
            let leader = self.leader(host);
            if let Some((mut session, _)) = self.role.take() {
                host.rest();
                session
                    .release(leader, false, still_leads(host, self.epoch))
                    .await?;
            }
        }
        copied
    }

    async fn try_copy(&mut self, host: &H) -> Result<Duration, MigratingError> {
        let patience = self.stand_still(host).await?;
        if !patience.is_zero() {
            return Ok(patience);
        }
        // Until it was deposed, the brokers' own controller has taken whatever clients asked of it.
        if let Some(mirror) = &self.mirror
            && let touched = touched(&self.pending, mirror.cluster())
            && let Some(target) = host.look(|image, _| target(image))
            && let Some(blocked) = self.blocked(&touched, target, host.terms()).into_iter().next()
        {
            return Err(blocked);
        }
        // A request to reassign has to go, and belongs to no scope that its coming would have touched.
        if let Some(mirror) = &self.mirror
            && !mirror.cluster().pending_reassignments.is_empty()
        {
            self.owed.insert(Scope::Kind(Kind::Partitions));
        }
        let copied = self.bring_up_to_date(host, true).await;
        // The copy may count though this node is told that it has not made it.
        self.agreed = Agreed::by_copy(committed(host));
        copied.map(|()| Duration::ZERO)
    }

    /// Has the log say what ZooKeeper holds, in all that was touched; `is_last` if it counts from then on.
    async fn bring_up_to_date(&self, host: &H, is_last: bool) -> Result<(), MigratingError> {
        let Some(mirror) = &self.mirror else { return Ok(()) };
        let cluster = mirror.cluster();
        let known = host.look(|image, _| (target(image), parts(&self.pending, cluster, image)));
        let (target, parts) = known.ok_or(NotMigrated::NotController)?;
        let target = target?;
        let parts = if is_last && mutant!(ForgetsLateChanges) {
            BTreeSet::new()
        } else {
            parts
        };
        let translation = Translation::of_running(cluster, &host.terms().cluster_id, &target);
        let mut excerpts = excerpts(&translation, parts);
        let mut excerpt = excerpts.next().transpose()?.unwrap_or_default();
        while let Some(next) = excerpts.next().transpose()? {
            let ahead = Order::CopyAhead(std::mem::replace(&mut excerpt, next));
            host.order(self.epoch, ahead).await?;
        }
        let last = if is_last { Order::Copy } else { Order::CopyAhead };
        Ok(host.order(self.epoch, last(excerpt)).await?)
    }

    /// Has brokers know who the controller is, and waits until nothing changes in ZooKeeper any more: the controller before
    /// goes on with what it was asked, and acknowledges it, until it hears that it is none. What it writes after the copy
    /// would be undone. Returns how long to wait.
    async fn stand_still(&mut self, host: &H) -> Result<Duration, MigratingError> {
        let now = host.now().elapsed;
        let Some(stillness) = self.stillness else {
            let known = host.look(|image, end| (without_content(image), end));
            if let (Some(known), Some((_, claim))) = (known, &self.role) {
                host.tell(claimed(host.terms(), claim, &self.inherited, known));
            }
            self.stillness = Some(Stillness {
                begun: now,
                since: now,
            });
            return Ok(STILL_FOR);
        };
        let mut touched = BTreeSet::new();
        if let Some(mirror) = &mut self.mirror {
            mirror.catch_up(&mut touched).await?;
        }
        let since = if touched.is_empty() { stillness.since } else { now };
        self.pending.append(&mut touched);
        let until = (since + STILL_FOR).min(stillness.begun + STILL_WITHIN);
        let patience = until.saturating_sub(now);
        self.stillness = Some(Stillness { since, ..stillness }).filter(|_| !patience.is_zero());
        Ok(patience)
    }
}

/// What the log knows better than ZooKeeper. The rest does not count yet.
fn without_content(image: &MetadataImage) -> MetadataImage {
    MetadataImage {
        features: image.features.clone(),
        brokers: image.brokers.clone(),
        controllers: image.controllers.clone(),
        ..Default::default()
    }
}

/// The release whose records the log takes.
pub(super) fn target(image: &MetadataImage) -> Result<Target, MigratingError> {
    let level = image.features.metadata_version();
    let level = level.unwrap_or(MetadataVersion::UNTOLD);
    let release = Release::of_level(level).filter(|release| !release.is_at_least_4());
    let release = release.ok_or(MigratingError::Level(level.0))?;
    Ok(Target {
        release,
        min_insync_replicas: None,
    })
}
