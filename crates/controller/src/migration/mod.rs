//! Online migration from ZooKeeper: the migration state in the log, and the operations that each state
//! allows.
//!
//! ```text
//!  empty log ─ bootstrap ─▶ PRE_MIGRATION ─ copy ─▶ MIGRATION ─ finalize ─▶ POST_MIGRATION
//!                           ZooKeeper-mode          all operations,         no ZooKeeper-mode
//!                           broker registration     brokers in either       brokers
//!                           only; metadata is       mode
//!                           copied in advance
//! ```
//!
//! The MIGRATION state record makes KRaft the source of truth. Until it is written, the next active
//! controller brings the copy up to date, and brokers that would act on the copy can neither fetch it nor
//! register. The copy therefore needs no transaction, and none is ever aborted. This matters because 3.9
//! brokers that replay an aborted transaction at startup still apply its records.
//!
//! The migration can be rolled back until it is finalized.
//!
//! Source: KIP-866; KAFKA-14805 (no changes before the copy), KAFKA-17457 (supported metadata versions),
//! KAFKA-16468.

mod rollback;
pub use readiness::{ReadinessError, check_readiness};
mod readiness;

use std::ops::RangeInclusive;

use itertools::Itertools;
use kraft_bridge_metadata::image::{MetadataImage, PartialImage, Topics};
use kraft_bridge_metadata::records::{MetadataRecord, ZkMigrationState, ZkMigrationStateRecord};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{AnyRequest, BrokerRegistrationRequest, ErrorCode};
pub(crate) use rollback::INVALID_ZNODE_NAME;
pub use rollback::RollbackError;

use crate::controller::Controller;
use crate::draft::{Draft, InvalidRecordError};
use crate::settings::ControllerSettings;
use crate::tokens::TokenIds;
use crate::{features, partitions};

/// Metadata versions that support migration: from the first that can represent all ZooKeeper metadata to the
/// last that ZooKeeper-mode brokers support.
const MIGRATION_VERSIONS: RangeInclusive<MetadataVersion> =
    MetadataVersion::DELEGATION_TOKENS..=MetadataVersion::LAST_WITH_ZOOKEEPER;

/// Conflict between the log and `zookeeper.metadata.migration.enable`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MigrationConfigError {
    /// Migration is enabled, but the log holds a cluster that was not fully copied from ZooKeeper.
    #[error(
        "zookeeper.metadata.migration.enable is true, but the log holds a cluster that was not fully copied \
         from ZooKeeper; remove the key if the cluster runs without ZooKeeper, or reformat the directories \
         of all controllers to migrate it"
    )]
    InUse,
    /// Migration is enabled, but this metadata version does not support it.
    #[error(
        "zookeeper.metadata.migration.enable is true, but metadata.version {0} does not support migration; \
         reformat the directories of all controllers with the brokers' inter.broker.protocol.version, which \
         must be between 3.6-IV2 and 3.9-IV0; upgrade older brokers first, or stop them and use \
         `kraft-bridge migrate`"
    )]
    MetadataVersion(MetadataVersion),
    /// Migration is disabled, but the log is waiting for the copy or a rollback is in progress.
    #[error(
        "zookeeper.metadata.migration.enable is not true, but a migration or rollback is in progress; set \
         it to true, as on the other controllers"
    )]
    Disabled,
    /// Migration is enabled and the cluster has ACLs, but `authorizer.class.name` is not set.
    #[error(
        "the cluster has ACLs, but this controller has no authorizer and would allow every request; set \
         authorizer.class.name and super.users as on the other controllers, or set an empty \
         authorizer.class.name if the brokers have no authorizer"
    )]
    NoAuthorizer,
    /// Migration is disabled, which would finalize it while these brokers still need ZooKeeper.
    #[error(
        "zookeeper.metadata.migration.enable is not true, but some brokers still run in ZooKeeper mode \
         ({}); set it to true until each has been restarted in KRaft mode, or unregistered if it was \
         decommissioned",
        .0.iter().join(", ")
    )]
    ZkBrokers(Vec<NodeId>),
}

/// Error from copying ZooKeeper metadata into the log. No state was changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CopyError {
    /// The log is not waiting for a copy: it already has one, or migration is not enabled.
    #[error("cannot copy from ZooKeeper in migration state {}; expected {}", .0.name(), ZkMigrationState::PreMigration.name())]
    State(ZkMigrationState),
    /// A rollback has started.
    #[error("the migration is being rolled back")]
    RollingBack,
    /// A record conflicts with earlier records or with the metadata version.
    #[error("cannot append the ZooKeeper metadata to the log: {0}")]
    Record(#[from] InvalidRecordError),
}

/// The unfenced brokers that have not contacted the active controller since its election.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "some brokers have not sent a heartbeat to the new active controller yet ({}); if this persists, check \
     their logs and the controller's for connection errors",
    .0.iter().join(", ")
)]
pub struct MissingHeartbeatsError(pub Vec<NodeId>);

/// Error from finalizing a migration. No state was changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FinalizeError {
    /// No migration is in progress.
    #[error("cannot finalize in migration state {}; expected {}", .0.name(), ZkMigrationState::Migration.name())]
    State(ZkMigrationState),
    /// A rollback has started.
    #[error("the migration is being rolled back")]
    RollingBack,
    /// These brokers still run in ZooKeeper mode.
    #[error(
        "some brokers still run in ZooKeeper mode ({}); restart each in KRaft mode, or unregister it if it \
         was decommissioned",
        .0.iter().join(", ")
    )]
    ZkBrokers(Vec<NodeId>),
}

impl Controller {
    /// Copies part of the ZooKeeper metadata into the log while the ZooKeeper-mode controller is still
    /// active.
    ///
    /// # Errors
    ///
    /// [`CopyError`]. No state is changed.
    pub fn copy_ahead(&mut self, partial: &PartialImage) -> Result<Vec<BatchBuilder>, CopyError> {
        self.decide(|draft| append_missing(draft, partial))
    }

    /// Copies the remaining metadata and makes KRaft the source of truth. Fenced brokers lose their
    /// leaderships and leave the ISRs.
    ///
    /// # Errors
    ///
    /// [`CopyError`]. No state is changed.
    pub fn copy(&mut self, partial: &PartialImage) -> Result<Vec<BatchBuilder>, CopyError> {
        self.decide(|draft| {
            append_missing(draft, partial)?;
            partitions::reconcile(draft);
            // Written last: until this record is in the log, ZooKeeper remains the source of truth.
            draft.push(ZkMigrationStateRecord::new(ZkMigrationState::Migration));
            Ok(())
        })
    }

    /// Finalizes the migration. The cluster stops using ZooKeeper and can no longer roll back.
    ///
    /// # Errors
    ///
    /// [`FinalizeError`]. No state is changed.
    pub fn finalize(&mut self) -> Result<Vec<BatchBuilder>, FinalizeError> {
        self.decide(finalize)
    }
}

/// Checks that these settings allow activation on this log. An empty log starts with `bootstrap`.
pub(crate) fn check(
    settings: &ControllerSettings,
    image: &MetadataImage,
    bootstrap: &[MetadataRecord],
) -> Result<(), MigrationConfigError> {
    let (state, zk_brokers) = (state(image), brokers_in_mode(image, Mode::Zookeeper));
    if image.features.is_rolling_back() {
        let is_rolled_back = state == ZkMigrationState::None;
        return (is_rolled_back || settings.migration_enabled)
            .then_some(())
            .ok_or(MigrationConfigError::Disabled);
    }
    let level = image.features.metadata_version();
    match (settings.migration_enabled, state) {
        (false, ZkMigrationState::PreMigration) if is_pre_migration(image) => {
            Err(MigrationConfigError::Disabled)
        }
        (true, ZkMigrationState::Migration)
            if settings.lacks_authorizer && image.acls.values().next().is_some() =>
        {
            Err(MigrationConfigError::NoAuthorizer)
        }
        (false, ZkMigrationState::Migration) if !zk_brokers.is_empty() => {
            Err(MigrationConfigError::ZkBrokers(zk_brokers))
        }
        // Kafka 4.x controllers drop the migration state, so the key no longer has any effect.
        (true, ZkMigrationState::None) if level > Some(*MIGRATION_VERSIONS.end()) => Ok(()),
        (true, ZkMigrationState::None) if level.is_some() => Err(MigrationConfigError::InUse),
        (true, ZkMigrationState::None | ZkMigrationState::PreMigration) => {
            let level = level.unwrap_or_else(|| features::metadata_version_in(bootstrap));
            let can_migrate = MIGRATION_VERSIONS.contains(&level);
            can_migrate
                .then_some(())
                .ok_or(MigrationConfigError::MetadataVersion(level))
        }
        _ => Ok(()),
    }
}

/// Writes the initial migration state to a new log, as Kafka 3.9 does. Kafka 4.x writes none.
pub(crate) fn begin(draft: &mut Draft<'_>) {
    if draft.settings.migration_enabled {
        draft.push(ZkMigrationStateRecord::new(ZkMigrationState::PreMigration));
    } else if (MetadataVersion::ZOOKEEPER_BROKERS..=*MIGRATION_VERSIONS.end())
        .contains(&draft.metadata_version())
    {
        draft.push(ZkMigrationStateRecord::new(ZkMigrationState::None));
    }
}

/// Returns true if the log is waiting for the copy. Like Kafka 4.x, ignores the state at newer versions.
fn is_pre_migration(image: &MetadataImage) -> bool {
    state(image) == ZkMigrationState::PreMigration
        && image.features.metadata_version() <= Some(*MIGRATION_VERSIONS.end())
}

/// Returns true if a migration has started, and is neither finalized nor completely rolled back.
pub fn is_in_progress(image: &MetadataImage) -> bool {
    [ZkMigrationState::PreMigration, ZkMigrationState::Migration].contains(&state(image))
}

/// Returns true if ZooKeeper is the source of truth: before the copy, or once a rollback starts.
pub fn is_zk_authoritative(image: &MetadataImage) -> bool {
    is_pre_migration(image) || image.features.is_rolling_back()
}

/// Returns true if the request is handled even while ZooKeeper is the source of truth.
pub(crate) fn is_always_allowed(request: &AnyRequest) -> bool {
    matches!(
        request,
        AnyRequest::BrokerRegistration(_)
            | AnyRequest::BrokerHeartbeat(_)
            | AnyRequest::UnregisterBroker(_)
            | AnyRequest::ControllerRegistration(_)
    )
}

/// Checks that the migration state allows a broker to register in its mode.
pub(crate) fn check_broker(draft: &Draft<'_>, request: &BrokerRegistrationRequest) -> Result<(), ErrorCode> {
    let may_register = if request.is_migrating_zk_broker {
        draft.settings.migration_enabled
            && is_in_progress(draft.image)
            && draft.metadata_version() >= MetadataVersion::ZOOKEEPER_BROKERS
    } else {
        !is_pre_migration(draft.image)
    };
    if !may_register || draft.image.features.is_rolling_back() {
        return Err(ErrorCode::BrokerIdNotRegistered);
    }
    let mut listeners = request.listeners.iter();
    let has_listener = listeners.any(|listener| listener.name == draft.settings.inter_broker_listener);
    if request.is_migrating_zk_broker && !has_listener {
        return Err(ErrorCode::InvalidRegistration);
    }
    Ok(())
}

fn append_missing(draft: &mut Draft<'_>, partial: &PartialImage) -> Result<(), CopyError> {
    if draft.image.features.is_rolling_back() {
        return Err(CopyError::RollingBack);
    }
    if !is_pre_migration(draft.image) {
        return Err(CopyError::State(state(draft.image)));
    }
    let missing = partial.missing_from(draft.image);
    if missing.is_empty() {
        return Ok(());
    }
    let before = draft.image.clone();
    let result = missing.into_iter().try_for_each(|record| draft.try_push(record));
    if result.is_err() {
        *draft.image = before;
        *draft.token_ids = TokenIds::new(draft.settings, draft.image);
    }
    Ok(result?)
}

/// Removes and returns the topics while the ZooKeeper-mode controller still manages them, so that fencing a
/// broker does not elect leaders. The caller must restore them.
pub(crate) fn take_zk_owned_topics(image: &mut MetadataImage) -> Option<Topics> {
    let is_zk_owned = is_pre_migration(image) && !mutant!(ElectsBeforeCopy);
    is_zk_owned.then(|| std::mem::take(&mut image.topics))
}

fn finalize(draft: &mut Draft<'_>) -> Result<(), FinalizeError> {
    let (state, zk_brokers) = (state(draft.image), brokers_in_mode(draft.image, Mode::Zookeeper));
    if draft.image.features.is_rolling_back() {
        return Err(FinalizeError::RollingBack);
    }
    if state != ZkMigrationState::Migration {
        return Err(FinalizeError::State(state));
    }
    if !zk_brokers.is_empty() {
        return Err(FinalizeError::ZkBrokers(zk_brokers));
    }
    draft.push(ZkMigrationStateRecord::new(ZkMigrationState::PostMigration));
    Ok(())
}

/// Returns the migration state, or `NONE` if the log has no state record.
pub(crate) fn state(image: &MetadataImage) -> ZkMigrationState {
    image.features.migration_state.unwrap_or(ZkMigrationState::None)
}

/// The mode that a broker runs in.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode {
    Zookeeper,
    Kraft,
}

/// Returns the registered brokers that run in `mode`.
pub(crate) fn brokers_in_mode(image: &MetadataImage, mode: Mode) -> Vec<NodeId> {
    let brokers = image.brokers.values();
    brokers
        .filter(|broker| broker.is_migrating_zk_broker == (mode == Mode::Zookeeper))
        .map(|broker| broker.broker_id)
        .collect()
}
