//! Why a step of a migration was not taken. It is tried again, for as long as this node leads.

use std::io;

use crate::capture::CaptureError;
use crate::online::control_requests::Unheeded;
use crate::online::dual_write::TooManyDeletions;
use crate::zk::WriteError;

/// What keeps a migration from going on.
#[derive(Debug, thiserror::Error)]
pub(super) enum MigratingError {
    /// ZooKeeper cannot be read.
    #[error(transparent)]
    Read(#[from] CaptureError),
    /// ZooKeeper cannot be written.
    #[error(transparent)]
    Write(#[from] WriteError),
    /// The log did not take the copy.
    #[error(transparent)]
    Log(#[from] NotMigrated),
    /// The cluster would be without a controller.
    #[error(transparent)]
    Unheeded(#[from] Unheeded),
    /// ZooKeeper would lose more than it should without a person's consent.
    #[error("{0} If so, start the controllers with --allow-deleting")]
    Brake(#[from] TooManyDeletions),
    /// A znode cannot be carried over as it is.
    #[error(
        "{count} things stand in the way, the first of which is {first}; `kraft-bridge preflight` lists them all"
    )]
    Blocked {
        /// How many.
        count: usize,
        /// One of them.
        first: String,
    },
    /// Brokers know the messages of a topic by its id, and would set them aside under another one.
    #[error(
        "topics that have lost their id: {count}, the first of which is {first}. Tools from before Kafka 2.8 that write to ZooKeeper leave \
         it out. Write it back into the topic's znode, as \"topic_id\", before another broker becomes controller: partition.metadata in the \
         directories of the topic's replicas tells it"
    )]
    LostIds {
        /// How many.
        count: usize,
        /// The znode of one of them.
        first: String,
    },
    /// Brokers leave it to the active controller what clients may change.
    #[error(
        "ZooKeeper holds ACLs, and the controllers would let everybody do everything: give them an authorizer.class.name and \
         super.users as the brokers have them, or an empty authorizer.class.name if the brokers have none"
    )]
    Unguarded,
    /// The level of the log is none that a running cluster can be migrated at.
    #[error("metadata.version {0} is none of a release that knows ZooKeeper mode")]
    Level(i16),
    /// The system gives no random bytes.
    #[error("the system gives no random bytes: {0}")]
    Random(#[from] io::Error),
}

/// Why the log did not take a step of the migration.
#[derive(Clone, Debug, thiserror::Error)]
pub enum NotMigrated {
    /// Another node leads, or none does: whether it was committed is for the next leader to see.
    #[error("this node is not the active controller any more")]
    NotController,
    /// The state of the cluster forbids it.
    #[error("{0}")]
    Refused(String),
}

impl NotMigrated {
    /// For this reason.
    pub fn refused(why: impl ToString) -> NotMigrated {
        NotMigrated::Refused(why.to_string())
    }
}

impl MigratingError {
    /// Whether it will be the same until somebody changes something.
    pub(super) fn needs_a_person(&self) -> bool {
        matches!(
            self,
            MigratingError::Blocked { .. }
                | MigratingError::LostIds { .. }
                | MigratingError::Unguarded
                | MigratingError::Level(_)
                | MigratingError::Log(NotMigrated::Refused(_))
        )
    }
}
