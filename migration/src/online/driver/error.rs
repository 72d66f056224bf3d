//! Errors of a migration step. A failed step is retried for as long as this node is the leader.

use std::io;

use kraft_bridge_protocol::text::counted;

use crate::capture::CaptureError;
use crate::online::control_requests::ProbeError;
use crate::online::dual_write::TooManyDeletionsError;
use crate::zk::WriteError;

/// An error that stops the migration from advancing.
#[derive(Debug, thiserror::Error)]
pub(super) enum DriverError {
    /// Reading from ZooKeeper failed.
    #[error(transparent)]
    Read(#[from] CaptureError),
    /// Writing to ZooKeeper failed.
    #[error(transparent)]
    Write(#[from] WriteError),
    /// The copy was not committed to the log.
    #[error(transparent)]
    Log(#[from] MigrationStepError),
    /// A broker would reject this controller, which would leave the cluster without one.
    #[error(transparent)]
    Probe(#[from] ProbeError),
    /// The deletion guard blocked the write, and there is no operator override.
    #[error("{0} If this is intended, start the controllers with --allow-mass-delete")]
    DeletionGuard(#[from] TooManyDeletionsError),
    /// A znode cannot be migrated as it is.
    #[error(
        "{} the migration (first: {first}); run `kraft-bridge preflight` to list them all",
        counted(*.count, "blocker prevents", "blockers prevent")
    )]
    Blocked {
        /// Number of blockers.
        count: usize,
        /// The first blocker.
        first: String,
    },
    /// Topic znodes lost their id. Brokers would treat the logs as strays if the topics got new ids.
    #[error(
        "{} topic id (first: {first}); tools older than Kafka 2.8 drop it when they write to ZooKeeper. \
         Before another broker becomes controller, restore \"topic_id\" in the topic znode from \
         partition.metadata in a replica's log directory",
        counted(*.count, "topic has lost its", "topics have lost their")
    )]
    LostIds {
        /// Number of topics.
        count: usize,
        /// Znode path of the first topic.
        first: String,
    },
    /// ACLs exist, but the controllers, which authorize forwarded requests, have no authorizer.
    #[error(
        "ZooKeeper contains ACLs, but the controllers have no authorizer and would allow every request; set \
         authorizer.class.name and super.users as on the brokers, or set an empty authorizer.class.name if \
         the brokers have no authorizer"
    )]
    MissingAuthorizer,
    /// The log's metadata version does not support online migration.
    #[error("metadata.version {0} does not belong to a release that supports ZooKeeper mode")]
    MetadataVersion(i16),
    /// The operating system's random number generator failed.
    #[error("cannot get random bytes from the operating system: {0}")]
    Random(#[from] io::Error),
}

/// Failure to commit a migration step to the log.
#[derive(Clone, Debug, thiserror::Error)]
pub enum MigrationStepError {
    /// This node lost leadership. The next leader determines whether the step was committed.
    #[error("this node is no longer the active controller")]
    NotController,
    /// The step is not allowed in the cluster's current state.
    #[error("{0}")]
    Rejected(String),
}

impl MigrationStepError {
    /// Creates a rejection with the given reason.
    pub fn rejected(reason: impl ToString) -> MigrationStepError {
        MigrationStepError::Rejected(reason.to_string())
    }
}

impl DriverError {
    /// Returns true if the error persists until an operator acts.
    pub(super) fn needs_operator(&self) -> bool {
        matches!(
            self,
            DriverError::Blocked { .. }
                | DriverError::LostIds { .. }
                | DriverError::MissingAuthorizer
                | DriverError::MetadataVersion(_)
                | DriverError::Log(MigrationStepError::Rejected(_))
        )
    }
}
