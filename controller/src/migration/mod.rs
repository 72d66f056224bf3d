//! A migration from ZooKeeper while the brokers run: how far the log says it is, and what may be done meanwhile.
//!
//! ```text
//!  empty log ─ bootstrap ─▶ PRE_MIGRATION ─ copy ─▶ MIGRATION ─ finalize ─▶ POST_MIGRATION
//!                           brokers in              all is done,            no broker in
//!                           ZooKeeper mode          in either mode          ZooKeeper mode
//!                           register, and no more;
//!                           the copy is made ahead
//! ```
//!
//! The record that says MIGRATION is what puts the copy in force. Whatever is in the log before it is brought up to date by
//! whoever leads next, and no broker that would act on it gets it or may register. So no transaction is needed, and none is ever
//! aborted: brokers of 3.9 that replay one at their start take what it holds for true all the same.
//!
//! Until it is final the cluster can go back: `going_back.rs`.
//!
//! Source: KIP-866; KAFKA-14805 (nothing changes before the copy), KAFKA-17457 (levels that can migrate), KAFKA-16468.

mod rollback;
pub use readiness::{Waiting, readiness};
mod readiness;

use std::ops::RangeInclusive;

use kraft_bridge_metadata::image::{Excerpt, MetadataImage, Topics};
use kraft_bridge_metadata::records::{MetadataRecord, MigrationState, ZkMigrationStateRecord};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{AnyRequest, BrokerRegistrationRequest, ErrorCode};
pub(crate) use rollback::NO_ZNODE;
pub use rollback::NotGoneBack;

use crate::controller::Controller;
use crate::draft::{Draft, Unfit};
use crate::settings::Settings;
use crate::tokens::TokenIds;
use crate::{features, partitions};

/// Levels that a cluster can migrate at: from the first that takes all that ZooKeeper holds to the last that brokers in
/// ZooKeeper mode know.
const LEVELS: RangeInclusive<MetadataVersion> = MetadataVersion::DELEGATION_TOKENS..=MetadataVersion(21);
/// 3.4-IV0: the first level that says of a broker that it runs in ZooKeeper mode.
const ZOOKEEPER_BROKERS: MetadataVersion = MetadataVersion(8);

/// Why a log does not go with `zookeeper.metadata.migration.enable`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Mismatch {
    /// It is on, and the log holds a cluster that did not come from ZooKeeper, or came only in part.
    #[error(
        "zookeeper.metadata.migration.enable is true, and the log holds a cluster that was not copied from ZooKeeper \
         as a whole: if the cluster runs without ZooKeeper, remove the key; if it shall migrate, format the directories \
         of all controllers anew"
    )]
    InUse,
    /// It is on, and no cluster can migrate at this level.
    #[error(
        "zookeeper.metadata.migration.enable is true, and a cluster cannot migrate at metadata.version {0}: format the \
         directories of all controllers anew, at the inter.broker.protocol.version of the brokers, which must be from \
         3.6-IV2 to 3.9-IV0; upgrade older brokers first, or stop them and use `kraft-bridge migrate`"
    )]
    Level(MetadataVersion),
    /// It is off, and the log awaits what ZooKeeper holds, or is on its way back there.
    #[error(
        "zookeeper.metadata.migration.enable is not true, and the cluster is on its way from ZooKeeper or back: set it to true, as the \
         other controllers have it"
    )]
    Off,
    /// It is on, the cluster has ACLs, and nothing is said of an authorizer.
    #[error(
        "the cluster has ACLs, and with this controller's file everybody may do everything: give it the authorizer.class.name and \
         super.users of the other controllers, or an empty authorizer.class.name if the brokers have none"
    )]
    Unguarded,
    /// It is off, and the migration would end while these brokers need ZooKeeper.
    #[error(
        "zookeeper.metadata.migration.enable is not true, and brokers still run in ZooKeeper mode ({}): set it to true \
         again, until each of them has been restarted in KRaft mode, or unregistered if it is gone",
        list(.0)
    )]
    BrokersLeft(Vec<NodeId>),
}

/// Why what ZooKeeper holds was not copied. Nothing has changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotCopied {
    /// The log does not await it: it is copied already, or never will be.
    #[error("the log is in state {}, and a copy from ZooKeeper needs {}", .0.name(), MigrationState::PreMigration.name())]
    State(MigrationState),
    /// The cluster stays in ZooKeeper.
    #[error("the cluster goes back to ZooKeeper")]
    GoesBack,
    /// A record does not go with those before it.
    #[error("what ZooKeeper holds does not fit into the log: {0}")]
    Record(#[from] Unfit),
}

/// Why a migration is not final. Nothing has changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotFinalized {
    /// No migration is under way.
    #[error("the log is in state {}, and only {} can be made final", .0.name(), MigrationState::Migration.name())]
    State(MigrationState),
    /// The cluster stays in ZooKeeper.
    #[error("the cluster goes back to ZooKeeper")]
    GoesBack,
    /// These brokers need ZooKeeper.
    #[error(
        "brokers still run in ZooKeeper mode ({}): restart each of them in KRaft mode, or unregister it if it is gone",
        list(.0)
    )]
    BrokersLeft(Vec<NodeId>),
}

pub(crate) fn list(ids: &[NodeId]) -> String {
    let ids: Vec<String> = ids.iter().map(NodeId::to_string).collect();
    ids.join(", ")
}

impl Controller {
    /// Has the log say what ZooKeeper holds in these parts, while the brokers' own controller still leads them.
    ///
    /// # Errors
    ///
    /// [`NotCopied`], with nothing changed.
    pub fn copy_ahead(&mut self, excerpt: &Excerpt) -> Result<Vec<BatchBuilder>, NotCopied> {
        self.decide(|draft| take(draft, excerpt))
    }

    /// The same with the last parts that the log lacks; from then on it counts, and this controller leads the cluster.
    /// Brokers that are not in service lead and are in sync no more.
    ///
    /// # Errors
    ///
    /// [`NotCopied`], with nothing changed.
    pub fn copy(&mut self, excerpt: &Excerpt) -> Result<Vec<BatchBuilder>, NotCopied> {
        self.decide(|draft| {
            take(draft, excerpt)?;
            partitions::settle(draft);
            // Last: if it is not in the log, whoever leads next finds a copy that is not in force.
            draft.push(record(MigrationState::Migration));
            Ok(())
        })
    }

    /// Ends the migration for good: from now on the cluster does without ZooKeeper, and cannot go back.
    ///
    /// # Errors
    ///
    /// [`NotFinalized`], with nothing changed.
    pub fn finalize(&mut self) -> Result<Vec<BatchBuilder>, NotFinalized> {
        self.decide(finalize)
    }
}

/// Whether a controller with these settings may lead with this log, which begins with `bootstrap` if it is empty.
pub(crate) fn check(
    settings: &Settings,
    image: &MetadataImage,
    bootstrap: &[MetadataRecord],
) -> Result<(), Mismatch> {
    let (state, left) = (state(image), in_mode(image, Mode::Zookeeper));
    if image.features.goes_back() {
        let is_back = state == MigrationState::None;
        return (is_back || settings.migration_enabled)
            .then_some(())
            .ok_or(Mismatch::Off);
    }
    let level = image.features.metadata_version();
    match (settings.migration_enabled, state) {
        (false, MigrationState::PreMigration) if is_awaited(image) => Err(Mismatch::Off),
        (true, MigrationState::Migration)
            if settings.forgets_acls && image.acls.values().next().is_some() =>
        {
            Err(Mismatch::Unguarded)
        }
        (false, MigrationState::Migration) if !left.is_empty() => Err(Mismatch::BrokersLeft(left)),
        // Controllers of 4.x forget that there was a migration: the key means nothing any more.
        (true, MigrationState::None) if level > Some(*LEVELS.end()) => Ok(()),
        (true, MigrationState::None) if level.is_some() => Err(Mismatch::InUse),
        (true, MigrationState::None | MigrationState::PreMigration) => {
            let level = level.unwrap_or_else(|| features::level_of(bootstrap));
            let can_migrate = LEVELS.contains(&level);
            can_migrate.then_some(()).ok_or(Mismatch::Level(level))
        }
        _ => Ok(()),
    }
}

/// A log that begins says whether it awaits what ZooKeeper holds, as 3.9 has it; controllers of 4.x never say.
pub(crate) fn begin(draft: &mut Draft<'_>) {
    if draft.settings.migration_enabled {
        draft.push(record(MigrationState::PreMigration));
    } else if (ZOOKEEPER_BROKERS..=*LEVELS.end()).contains(&draft.level()) {
        draft.push(record(MigrationState::None));
    }
}

/// Whether the log awaits what ZooKeeper holds. Controllers of 4.x do not heed what a migration has left.
fn is_awaited(image: &MetadataImage) -> bool {
    state(image) == MigrationState::PreMigration && image.features.metadata_version() <= Some(*LEVELS.end())
}

/// Whether the cluster is changed in ZooKeeper alone: not yet here, or no more.
pub fn is_zookeepers(image: &MetadataImage) -> bool {
    is_awaited(image) || image.features.goes_back()
}

/// Whether a request is decided upon even then.
pub(crate) fn is_always_taken(request: &AnyRequest) -> bool {
    matches!(
        request,
        AnyRequest::BrokerRegistration(_)
            | AnyRequest::BrokerHeartbeat(_)
            | AnyRequest::UnregisterBroker(_)
            | AnyRequest::ControllerRegistration(_)
    )
}

/// Whether a broker may register in the mode that it runs in.
pub(crate) fn check_broker(draft: &Draft<'_>, request: &BrokerRegistrationRequest) -> Result<(), ErrorCode> {
    let is_under_way = matches!(
        state(draft.image),
        MigrationState::PreMigration | MigrationState::Migration
    );
    let may_register = match request.is_migrating_zk_broker {
        true => draft.settings.migration_enabled && is_under_way && draft.level() >= ZOOKEEPER_BROKERS,
        false => !is_awaited(draft.image),
    };
    if !may_register || draft.image.features.goes_back() {
        return Err(ErrorCode::BrokerIdNotRegistered);
    }
    let mut listeners = request.listeners.iter();
    let can_be_told = listeners.any(|listener| listener.name == draft.settings.inter_broker_listener);
    if request.is_migrating_zk_broker && !can_be_told {
        return Err(ErrorCode::InvalidRegistration);
    }
    Ok(())
}

fn take(draft: &mut Draft<'_>, excerpt: &Excerpt) -> Result<(), NotCopied> {
    if draft.image.features.goes_back() {
        return Err(NotCopied::GoesBack);
    }
    if !is_awaited(draft.image) {
        return Err(NotCopied::State(state(draft.image)));
    }
    let missing = excerpt.missing_from(draft.image);
    if missing.is_empty() {
        return Ok(());
    }
    let before = draft.image.clone();
    let taken = missing.into_iter().try_for_each(|record| draft.take(record));
    if taken.is_err() {
        *draft.image = before;
        *draft.token_ids = TokenIds::of(draft.settings, draft.image);
    }
    Ok(taken?)
}

/// Takes away the partitions that another controller still leads, for as long as brokers come and go: it is for that one to
/// have others lead. They have to be given back.
pub(crate) fn led_elsewhere(image: &mut MetadataImage) -> Option<Topics> {
    let is_led_elsewhere = is_awaited(image) && !mutant!(LeadsBeforeTheCopy);
    is_led_elsewhere.then(|| std::mem::take(&mut image.topics))
}

fn finalize(draft: &mut Draft<'_>) -> Result<(), NotFinalized> {
    let (state, left) = (state(draft.image), in_mode(draft.image, Mode::Zookeeper));
    if draft.image.features.goes_back() {
        return Err(NotFinalized::GoesBack);
    }
    if state != MigrationState::Migration {
        return Err(NotFinalized::State(state));
    }
    if !left.is_empty() {
        return Err(NotFinalized::BrokersLeft(left));
    }
    draft.push(record(MigrationState::PostMigration));
    Ok(())
}

/// How far the migration is; a log that does not say has seen none.
pub(crate) fn state(image: &MetadataImage) -> MigrationState {
    image.features.migration_state.unwrap_or(MigrationState::None)
}

pub(crate) fn record(zk_migration_state: MigrationState) -> ZkMigrationStateRecord {
    ZkMigrationStateRecord {
        zk_migration_state,
        ..Default::default()
    }
}

/// What a broker keeps its metadata in.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    Zookeeper,
    Kraft,
}

/// Registered brokers that run in that mode.
pub(crate) fn in_mode(image: &MetadataImage, mode: Mode) -> Vec<NodeId> {
    let brokers = image.brokers.values();
    brokers
        .filter(|broker| broker.is_migrating_zk_broker == (mode == Mode::Zookeeper))
        .map(|broker| broker.broker_id)
        .collect()
}
