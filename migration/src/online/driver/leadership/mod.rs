//! All that a node knows and holds while it migrates a cluster as the active controller of one epoch.

mod blockers;
mod chunks;
mod deletion_guard;
mod initial_copy;
mod partial_write;
mod propagation;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use deletion_guard::{Agreed, BRAKE};
use initial_copy::Stillness;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::MigrationState;
use kraft_bridge_protocol::{Epoch, NodeId, OffsetAndEpoch};
use partial_write::write_beside;
use propagation::{claimed, committed, heard};

use super::command::Order;
use super::error::{MigratingError, NotMigrated};
use super::host::Host;
use super::state::Step;
use super::zk_cache::{InDoubt, Mirror};
use super::{LOOKING, RETRY, event};
use crate::diff::Scope;
use crate::legacy::MigrationZnode;
use crate::online::dual_write::{Deletions, PlanOptions, plan};
use crate::translate::project::Projection;
use crate::zk::{Claim, ControllerSession, Leader, WriteError};

/// How often is looked whether a leader before has taken the role once more, after it was given back.
const GUARDING: Duration = Duration::from_secs(10);
/// How often the state of a partition is written again for its znode's version to catch up, each time that it changes.
const EPOCH_WRITES_MAX: u32 = 4;

/// One epoch in which this node is the active controller.
pub(super) struct Tenure<H: Host> {
    pub(super) epoch: Epoch,
    /// Up to where ZooKeeper holds the log, as far as this tenure has brought it.
    pub(super) written: Option<OffsetAndEpoch>,
    /// What brokers may have been told when it began, or wanted to give the role back.
    inherited: Arc<MetadataImage>,
    mirror: Option<Mirror<H::Follower>>,
    role: Option<(ControllerSession<H::Ensemble>, Claim)>,
    /// Whether it has had the role: whoever takes that away in the middle does not get it.
    has_led: bool,
    /// When it set out to take the role.
    claimed_at: Duration,
    /// Whether ZooKeeper stands still, once brokers know of the role.
    stillness: Option<Stillness>,
    /// Whether the version of every partition's znode is as high as the partition's epoch, as a ZooKeeper-mode
    /// controller needs it.
    has_caught_up: bool,
    /// What was touched and is not written yet: into the log before the copy counts, into ZooKeeper from then on.
    pending: BTreeSet<Scope>,
    /// Where ZooKeeper has to be written once the copy counts.
    owed: BTreeSet<Scope>,
    /// Whether brokers may have been told of what ZooKeeper lacks, by a leader before at least.
    has_told_ahead: bool,
    /// What is to be found out when ZooKeeper is read again.
    in_doubt: InDoubt,
    /// Whether everything was in ZooKeeper once: from then on whatever is deleted there was deleted by the log as well.
    has_reconciled: bool,
    /// Tells until then what the log has deleted since a leader before wrote to ZooKeeper.
    agreed: Agreed,
    /// Who must be ready before the migration begins.
    voters: Vec<NodeId>,
    /// When ZooKeeper was begun to be read last, and when it is again.
    begun: Duration,
    next_look: Duration,
    /// How long the last reading took.
    last_took: Duration,
    /// When the log is brought up to date again, while brokers are waited for.
    next_copy: Duration,
    /// Why the log was not brought up to date the last time.
    refusal: Option<NotMigrated>,
}

impl<H: Host> Tenure<H> {
    pub(super) fn new(epoch: Epoch, host: &H) -> Tenure<H> {
        Tenure {
            epoch,
            written: None,
            inherited: committed(host),
            mirror: None,
            role: None,
            has_led: false,
            claimed_at: Duration::ZERO,
            stillness: None,
            has_caught_up: false,
            pending: BTreeSet::new(),
            owed: BTreeSet::new(),
            has_told_ahead: true,
            in_doubt: InDoubt::default(),
            has_reconciled: false,
            agreed: Agreed::default(),
            voters: Vec::new(),
            begun: Duration::ZERO,
            next_look: Duration::ZERO,
            last_took: Duration::ZERO,
            next_copy: Duration::ZERO,
            refusal: None,
        }
    }

    /// What `/migration` held, once ZooKeeper has been read.
    pub(super) fn znode(&self) -> Option<Option<MigrationZnode>> {
        self.mirror.as_ref().map(|mirror| mirror.cluster().migration)
    }

    /// Whether this node is ZooKeeper's controller.
    pub(super) fn has_claimed(&self) -> bool {
        self.role.is_some()
    }

    /// The broker that is ZooKeeper's controller, unless this node was before.
    pub(super) fn led_by(&self) -> Option<NodeId> {
        let controller = self.mirror.as_ref()?.cluster().controller?;
        (controller.kraft_epoch.is_none() && !self.has_led).then_some(controller.node)
    }

    /// Whether something in ZooKeeper has not been compared since it changed.
    pub(super) fn is_touched(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Takes the step; returns how long nothing need be done unless something is committed, and what went wrong.
    pub(super) async fn take(&mut self, step: Step, host: &H) -> (Duration, Option<String>) {
        let begun = host.now().elapsed;
        let taken = match step {
            Step::Follow => Ok(LOOKING),
            Step::Done => {
                self.rest(host).await;
                Ok(LOOKING)
            }
            Step::Guard => {
                self.rest(host).await;
                self.reclaim(host, true).await.map(|()| GUARDING)
            }
            Step::Read => self.read(host).await.map(|()| Duration::ZERO),
            Step::Wait => self.wait(host).await.map(|()| LOOKING),
            Step::Shadow => self.shadow(host).await.map(|()| LOOKING),
            Step::Refuse(_) => self.look(host).await.map(|()| LOOKING),
            Step::CopyAhead => self.copy_ahead(host).await.map(|()| Duration::ZERO),
            Step::Claim => self.take_role(host).await.map(|()| Duration::ZERO),
            Step::Copy => self.copy(host).await,
            Step::Reconcile | Step::Write => self.write(host).await.map(|()| Duration::ZERO),
            Step::InStep => self.look_if_due(host).await.map(|()| LOOKING),
            Step::Release => self.release(host).await.map(|()| Duration::ZERO),
            Step::Leave => self.let_go(host).await.map(|()| Duration::ZERO),
        };
        Scope::bound(&mut self.pending);
        let Err(error) = taken else {
            return (taken.unwrap_or_default(), None);
        };
        self.failed(&error).await;
        let patience = patience(&error, host.now().elapsed.saturating_sub(begun));
        if matches!(error, MigratingError::Write(WriteError::Mismatch { .. })) {
            tracing::debug!(epoch = %self.epoch, ?step, %error, "plans anew");
            return (patience, None);
        }
        tracing::warn!(event = event::RETRYING, epoch = %self.epoch, ?step, %error, "the migration waits");
        (patience, Some(error.to_string()))
    }

    /// Reads all that ZooKeeper holds.
    async fn read(&mut self, host: &H) -> Result<(), MigratingError> {
        self.begun = host.now().elapsed;
        let password_encoder = host.terms().password_encoder.clone();
        let mirror = Mirror::read(host.follow().await?, password_encoder, &self.in_doubt).await?;
        self.mirror = Some(mirror);
        let is_copied =
            host.look(|image, _| image.features.migration_state) != Some(Some(MigrationState::PreMigration));
        if !(mutant!(SkipsReconciliation) && is_copied) {
            self.pending.insert(Scope::All);
        }
        self.looked(host).await;
        Ok(())
    }

    /// Follows ZooKeeper.
    async fn wait(&mut self, host: &H) -> Result<(), MigratingError> {
        self.look(host).await?;
        self.reclaim_unused(host).await
    }

    /// If a leader before has died between taking the role and copying, the brokers have no controller: they choose one among
    /// themselves again, for as long as the copy has to wait.
    async fn reclaim_unused(&self, host: &H) -> Result<(), MigratingError> {
        let mirror = self.mirror.as_ref();
        let controller = mirror.and_then(|mirror| mirror.cluster().controller);
        match controller.is_some_and(|controller| controller.kraft_epoch.is_some()) {
            true => self.reclaim(host, false).await,
            false => Ok(()),
        }
    }

    /// Gives the role back that a leader before has taken and not used; with `forget`, all that tells of the migration goes too.
    async fn reclaim(&self, host: &H, forget: bool) -> Result<(), MigratingError> {
        let voters = host.voters().await;
        let mut session = ControllerSession::new(host.connect().await.map_err(WriteError::from)?);
        let reclaimed = session
            .reclaim(self.leader(host), &voters, forget, still_leads(host, self.epoch))
            .await;
        session.close().await;
        Ok(reclaimed?)
    }

    /// Reads what has changed in ZooKeeper, and sees to it that it is compared.
    async fn look(&mut self, host: &H) -> Result<(), MigratingError> {
        self.begun = host.now().elapsed;
        if let Some(mirror) = &mut self.mirror {
            mirror.catch_up(&mut self.pending).await?;
        }
        self.looked(host).await;
        Ok(())
    }

    /// The same if it is time: servers before 3.6 tell no changes, and have to be read whole. What is committed meanwhile need
    /// not wait for it: then this returns, and goes on the next time.
    async fn look_if_due(&mut self, host: &H) -> Result<(), MigratingError> {
        let Some(mirror) = &mut self.mirror else {
            return Ok(());
        };
        let now = host.now().elapsed;
        if !mirror.is_busy() && now < self.next_look {
            return Ok(());
        }
        if !mirror.is_busy() {
            self.begun = now;
            mirror.begin();
        }
        mirror.read_until(host.news(self.written)).await;
        if mirror.take_in(&mut self.pending)? {
            self.looked(host).await;
        }
        Ok(())
    }

    /// Reading takes a twentieth of the time at most, if it keeps taking long. After a single walk changes are told again.
    async fn looked(&mut self, host: &H) {
        self.voters = host.voters().await;
        let now = host.now().elapsed;
        let took = now.saturating_sub(self.begun);
        let before = std::mem::replace(&mut self.last_took, took);
        self.next_look = now + LOOKING.max(20 * took.min(before));
    }

    /// Becomes ZooKeeper's controller.
    async fn take_role(&mut self, host: &H) -> Result<(), MigratingError> {
        let state = host.look(|image, _| image.features.migration_state).flatten();
        let is_first = state == Some(MigrationState::PreMigration);
        if is_first {
            // Brokers without a controller need not wait for one that is silent.
            self.reclaim_unused(host).await?;
            if let Err(unheeded) = host.try_brokers().await {
                self.look(host).await?;
                return Err(unheeded.into());
            }
        }
        let ensemble = host.connect().await.map_err(WriteError::from)?;
        let mut session = ControllerSession::new(ensemble);
        let (leader, now) = (self.leader(host), host.now());
        self.claimed_at = now.elapsed;
        let claim = match is_first {
            true => {
                session
                    .claim(leader, now.wall, still_leads(host, self.epoch))
                    .await?
            }
            false => {
                session
                    .resume(leader, now.wall, still_leads(host, self.epoch))
                    .await?
            }
        };
        (self.role, self.stillness, self.has_led) = (Some((session, claim)), None, true);
        tracing::info!(event = event::ROLE_TAKEN, epoch = %self.epoch, "has taken the ZooKeeper controller role");
        // Others could write until now.
        self.look(host).await
    }

    fn leader(&self, host: &H) -> Leader {
        Leader {
            node: host.terms().own,
            epoch: self.epoch,
        }
    }

    /// Writes into ZooKeeper whatever differs of what was touched on either side, and looks for what others have written.
    async fn write(&mut self, host: &H) -> Result<(), MigratingError> {
        let written = self.write_touched(host).await;
        let is_refused = matches!(written, Err(MigratingError::Write(WriteError::Refused { .. })));
        if is_refused && host.now().elapsed >= self.next_look {
            self.look(host).await?;
        }
        written?;
        self.look_if_due(host).await
    }

    async fn write_touched(&mut self, host: &H) -> Result<(), MigratingError> {
        // The copy may count though this node was told that it has not made it.
        if !mutant!(ForgetsDebts) {
            self.pending.append(&mut self.owed);
        }
        let Some((image, end)) = host.committed(&mut self.pending) else {
            return Ok(());
        };
        let (Some(mirror), Some((session, claim))) = (&mut self.mirror, &mut self.role) else {
            return Ok(());
        };
        let is_last = image.features.goes_back();
        if is_last && !self.has_caught_up {
            self.pending.insert(Scope::All);
        }
        if mutant!(GoesBackUndrained) && is_last {
            self.pending.clear();
        }
        let terms = host.terms();
        let options = PlanOptions {
            controller_epoch: claim.controller_epoch,
            password_encoder: terms.password_encoder.clone(),
            entropy: host.entropy()?,
            epoch_writes_max: if is_last { u32::MAX } else { EPOCH_WRITES_MAX },
            has_told_ahead: self.has_told_ahead,
            now: host.now().wall,
            seen: mirror.seen().clone(),
        };
        let cluster = mirror.cluster();
        let is_first = self.written.is_none();
        if is_first {
            self.inherited = heard(&self.inherited, cluster);
        }
        let plan_of = |image| plan(cluster, &Projection::new(image), &self.pending, &options);
        let units = plan_of(&image);
        if !self.has_reconciled
            && !terms.consent.deleting
            && let deletions = Deletions::of(&units)
            && let Err(too_many) = BRAKE.check(&deletions, cluster)
        {
            let agreed = self.agreed.recall(host, claim.log_end, (&image, end)).await;
            let unasked = deletions.and(&Deletions::of(&plan_of(agreed.ok_or(too_many)?)));
            BRAKE.check(&unasked, cluster)?;
        }
        if !units.is_empty() || self.written != Some(end) {
            let written = mirror.write(session, &units, Some(end)).await;
            if let Err(WriteError::Mismatch { path, .. }) = &written {
                self.in_doubt.add(&units, path);
            }
            match written {
                // Brokers have to know who leads what, however long it takes until this can be written.
                Err(WriteError::Refused { path, problem }) => {
                    let is_news = write_beside(mirror, session, &units, &path, &mut self.in_doubt).await?;
                    // What is deleted from now on is deleted by this leader.
                    (self.has_told_ahead, self.has_reconciled) = (true, true);
                    host.tell(claimed(terms, claim, &self.inherited, (image, end)));
                    if is_news && let Some(mirror) = self.mirror.take() {
                        mirror.close().await;
                    }
                    return Err(WriteError::Refused { path, problem }.into());
                }
                written if !mutant!(ForgetsFailedWrites) => written?,
                _ => {}
            }
            self.in_doubt = InDoubt::default();
        }
        self.pending.clear();
        self.written = Some(end);
        (self.has_reconciled, self.agreed) = (true, Agreed::default());
        self.has_caught_up = is_last;
        self.has_told_ahead = false;
        host.tell(claimed(terms, claim, &self.inherited, (image, end)));
        if is_first {
            let znodes: usize = units.iter().map(Vec::len).sum();
            let took_ms = host.now().elapsed.saturating_sub(self.claimed_at).as_millis();
            tracing::info!(event = event::DUAL_WRITE, epoch = %self.epoch, offset = %end.offset, znodes, took_ms, "ZooKeeper and the log hold the same");
        }
        Ok(())
    }

    /// Gives the cluster back to ZooKeeper, and has the log say so.
    async fn release(&mut self, host: &H) -> Result<(), MigratingError> {
        if let Some(end) = self.written {
            host.hear_out(end).await;
        }
        host.rest();
        // If this fails, brokers are told anew, and know whatever they were told until now.
        self.inherited = committed(host);
        let mut session = match self.role.take() {
            Some((session, _)) => session,
            None => ControllerSession::new(host.connect().await.map_err(WriteError::from)?),
        };
        let leader = self.leader(host);
        match self.inherited.features.migration_state {
            // Before the copy ZooKeeper has had everything all the time.
            Some(MigrationState::PreMigration) => {
                session
                    .release(leader, true, still_leads(host, self.epoch))
                    .await?
            }
            _ => {
                session
                    .give_back(leader, self.written, still_leads(host, self.epoch))
                    .await?
            }
        }
        session.close().await;
        tracing::info!(epoch = %self.epoch, "the brokers have the ZooKeeper controller role again");
        self.let_go(host).await?;
        self.reclaim(host, true).await
    }

    /// Has the log say that the cluster is ZooKeeper's alone.
    async fn let_go(&self, host: &H) -> Result<(), MigratingError> {
        host.order(self.epoch, Order::LetGo).await?;
        tracing::info!(event = event::GONE_BACK, epoch = %self.epoch, "the cluster is ZooKeeper's again");
        Ok(())
    }

    /// Gives up what an error has made void, so that it is read, or claimed, anew.
    async fn failed(&mut self, error: &MigratingError) {
        let (reads, claims) = match error {
            MigratingError::Read(_) | MigratingError::Write(WriteError::Mismatch { .. }) => (true, false),
            MigratingError::Write(WriteError::Refused { .. }) => (false, false),
            MigratingError::Write(_) => (true, true),
            _ => (false, false),
        };
        if reads && let Some(mirror) = self.mirror.take() {
            mirror.close().await;
        }
        if claims {
            (self.role, self.written) = (None, None);
            self.agreed.doubt();
        }
    }

    /// Ends its sessions; what it has claimed stays, for the next leader to take.
    pub(super) async fn rest(&mut self, host: &H) {
        // Brokers may still be told something though the role was lost since.
        host.rest();
        if let Some((session, _)) = self.role.take() {
            session.close().await;
        }
        if let Some(mirror) = self.mirror.take() {
            mirror.close().await;
            host.forget_touched();
        }
    }
}

/// Finds out whether this node still leads that epoch when it is about to take the role, or to give it back.
fn still_leads<H: Host>(host: &H, epoch: Epoch) -> impl AsyncFn() -> bool {
    async move || host.order(epoch, Order::Prove).await.is_ok()
}

/// How long to wait after a step that took so long and failed.
fn patience(error: &MigratingError, taken: Duration) -> Duration {
    match error {
        _ if mutant!(StopsAfterErrors) => Duration::from_hours(1000),
        // Nothing is wrong: it is only to be planned anew.
        MigratingError::Write(WriteError::Mismatch { .. }) => Duration::ZERO,
        // Servers that do not answer have been waited for, and may be back by now.
        MigratingError::Read(_) | MigratingError::Write(WriteError::Unreachable(_)) => {
            RETRY.saturating_sub(taken)
        }
        _ => RETRY,
    }
}
