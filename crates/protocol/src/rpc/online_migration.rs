//! OnlineMigration: describes, finalizes or rolls back an online migration. This is not a Kafka API; only
//! kraft-bridge controllers serve it.
//!
//! Controllers get rolling upgrades, even during a migration, so different builds must stay compatible. Add
//! new fields as tagged fields whose default preserves the previous behavior. Any other change requires a new
//! version.

use super::ErrorCode;
use crate::wire::Blob;
use crate::{NodeId, Offset, Timestamp};

crate::codes! {
    /// The action that the active controller performs before it returns the migration status.
    MigrationAction: i8 {
        /// Only return the status.
        Describe = 0,
        /// Finalize the migration. This is irreversible.
        Finalize = 1,
        /// Roll back to ZooKeeper.
        Rollback = 2,
    }

    /// The migration phase, according to the metadata log.
    MigrationPhase: i8 {
        /// No migration was started.
        None = 0,
        /// The metadata has been copied and is in both ZooKeeper and KRaft.
        Migration = 1,
        /// The initial copy is pending.
        PreMigration = 2,
        /// The migration is finalized.
        PostMigration = 3,
        /// ZooKeeper is catching up, and controller leadership is being released to the brokers.
        RollingBack = 4,
        /// The rollback is complete. ZooKeeper is the only source of truth.
        RolledBack = 5,
    }
}

crate::messages! {
    /// Requests the migration status from the active controller.
    ///
    /// The API key is the largest that fits in a signed byte, far from the keys that Kafka assigns.
    OnlineMigrationRequest (key 127, versions 0..=0) -> OnlineMigrationResponse {
        /// The action to perform first, if there are no blockers.
        action: MigrationAction = MigrationAction::Describe, since 0;
        /// The confirmation token from the active controller, required to finalize.
        confirmation_token: Option<String>, since 0;
        /// True if the client is waiting for parity. Unless that is established, the next check then begins early.
        awaits_parity: bool, since 0, tag 0;
    }

    /// The migration status.
    OnlineMigrationResponse (key 127, versions 0..=0) {
        /// The error code, set if the status is unavailable or the action failed.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any. If an action failed, its cause is also the last of `blockers`.
        error_message: Option<String>, since 0;
        /// The current phase.
        phase: MigrationPhase = MigrationPhase::None, since 0;
        /// End offset of the committed log, exclusive.
        committed_offset: Offset = Offset(-1), since 0;
        /// Offset up to which the log has been written to ZooKeeper, or −1 if it is not being written.
        zookeeper_offset: Offset = Offset(-1), since 0;
        /// Registered brokers that still run in ZooKeeper mode.
        zookeeper_brokers: Vec<NodeId>, since 0;
        /// ZooKeeper-mode brokers that have not acknowledged their control requests yet.
        brokers_pending_ack: Vec<NodeId>, since 0;
        /// Registered brokers that run in KRaft mode.
        kraft_brokers: Vec<NodeId>, since 0;
        /// Registered brokers that are fenced, in either mode.
        fenced_brokers: Vec<NodeId>, since 0;
        /// Blockers that must be resolved before the migration can proceed or be finalized.
        blockers: Vec<MigrationBlocker>, since 0;
        /// Milliseconds since the last successful full parity check, or −1 if there was none.
        parity_age_ms: i64 = -1, since 0;
        /// The reason why ZooKeeper and KRaft are not considered in sync, if any.
        parity_problem: Option<String>, since 0;
        /// The confirmation token required to finalize the migration in its current state.
        confirmation_token: Option<String>, since 0;
        /// Whether the active controller has `zookeeper.metadata.migration.enable` set.
        migration_enabled: bool, since 0;
        /// Whether the log is shadowing ZooKeeper and the migration is only waiting for brokers.
        is_shadowing: bool, since 0, tag 0;
        /// Brokers under `/brokers/ids`, whether or not they are in migration mode. Empty except in the
        /// shadow phase.
        live_zookeeper_brokers: Vec<NodeId>, since 0, tag 1;
        /// Brokers that have replicas according to ZooKeeper. Empty except in the shadow phase.
        assigned_brokers: Vec<NodeId>, since 0, tag 2;
        /// The time since which this process counts `zero_timeouts`, or −1 if it does not. Like the fields below, it
        /// is also set with `NOT_CONTROLLER`.
        counting_since: Timestamp = Timestamp(-1), since 0, tag 3;
        /// The topic requests with a timeout of 0 or less that this process has received.
        zero_timeouts: Vec<ZeroTimeoutClient>, since 0, tag 4;
        /// The ids of this process's ZooKeeper sessions.
        zookeeper_sessions: Vec<i64>, since 0, tag 5;
        /// True if no client has fetched this process's `/metrics`.
        was_never_scraped: bool, since 0, tag 6;
        /// The JSON of the znode that records the reverted changes of other ZooKeeper clients; empty if there are none.
        direct_writes: Blob, since 0, tag 7;
    }

    /// One client's requests of one API that had a timeout of 0 or less.
    ZeroTimeoutClient (versions 0..=0) {
        /// The name of the API.
        api: String, since 0;
        /// The client id; empty if there is none.
        client_id: String, since 0;
        /// The client's IP address.
        address: String, since 0;
        /// The client's principal.
        principal: String, since 0;
        /// The number of requests.
        count: i64, since 0;
        /// The time of the last request, on the controller's clock.
        last_seen: Timestamp = Timestamp(-1), since 0;
    }

    /// A condition that blocks the migration.
    MigrationBlocker (versions 0..=0) {
        /// The stable code, as listed in `docs/reference/findings.md`.
        code: String, since 0;
        /// Description of the problem.
        message: String, since 0;
        /// The brokers that cause the problem, if any.
        brokers: Vec<NodeId>, since 0;
    }
}
