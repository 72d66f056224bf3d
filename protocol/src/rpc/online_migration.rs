//! OnlineMigration: how the migration of a cluster that runs stands, and its end, or the way back. No API of Kafka's:
//! only controllers of this program have it.
//!
//! They are upgraded one by one, also in the middle of a migration, so that builds have to understand each other: a field that is
//! added takes a tag, and its default says what was so without it. Whatever can't be said so takes another version.

use super::{ErrorCode, Request};
use crate::{NodeId, Offset};

crate::codes! {
    /// What the active controller is to do before it tells how the migration stands.
    MigrationOrder: i8 {
        /// Nothing.
        Tell = 0,
        /// End it for good.
        Finalize = 1,
        /// Give the cluster back to ZooKeeper.
        GoBack = 2,
    }

    /// How far a migration is, as the metadata log says.
    MigrationPhase: i8 {
        /// None was ever begun.
        None = 0,
        /// The cluster is copied, and both stores hold it.
        Migration = 1,
        /// The copy is waited for.
        PreMigration = 2,
        /// It is final.
        PostMigration = 3,
        /// ZooKeeper gets what it lacks, and its brokers the controller role.
        GoingBack = 4,
        /// The cluster is ZooKeeper's alone.
        GoneBack = 5,
    }
}

crate::messages! {
    /// Asks the active controller how the migration stands.
    ///
    /// Source: none of Kafka's; the key is the last that fits into a byte, far from those that Kafka gives out.
    OnlineMigrationRequest (key 127, versions 0..=0) {
        /// What to do first, if nothing stands in the way.
        order: MigrationOrder = MigrationOrder::Tell, since 0;
        /// The word that ending it takes, as the active controller has given it.
        confirmation: Option<String>, since 0;
    }

    /// How it stands.
    OnlineMigrationResponse (key 127, versions 0..=0) {
        /// Why nothing is told, or not done what was ordered.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The same in words.
        error_message: Option<String>, since 0;
        /// How far it is.
        phase: MigrationPhase = MigrationPhase::None, since 0;
        /// Where the committed log ends.
        log_end: Offset = Offset(-1), since 0;
        /// Up to where ZooKeeper holds it; −1 if it is not written.
        zookeeper_end: Offset = Offset(-1), since 0;
        /// Registered brokers that still run in ZooKeeper mode.
        zookeeper_brokers: Vec<NodeId>, since 0;
        /// Those of them that have not acknowledged yet what they host and who leads it.
        untold_brokers: Vec<NodeId>, since 0;
        /// Registered brokers that run in KRaft mode.
        kraft_brokers: Vec<NodeId>, since 0;
        /// Registered brokers that are fenced, in either mode.
        fenced_brokers: Vec<NodeId>, since 0;
        /// What has to be done before it can go on, or end.
        obstacles: Vec<String>, since 0;
        /// The one of them for which nothing at all may be written to ZooKeeper.
        refusal: Option<String>, since 0;
        /// How long ago both stores were last found equal as a whole, in milliseconds; −1 if they never were.
        parity_age_ms: i64 = -1, since 0;
        /// Why they do not count as equal now.
        unequal: Option<String>, since 0;
        /// The word that ending the migration takes as it is now.
        confirmation: Option<String>, since 0;
        /// Whether the active controller speaks to ZooKeeper; without `zookeeper.metadata.migration.enable` it does not.
        speaks_to_zookeeper: bool, since 0;
        /// Whether the log follows ZooKeeper, and nothing but brokers is waited for.
        shadows: bool, since 0, tag 0;
        /// Brokers under `/brokers/ids`, whether or not they are in migration mode. Empty except in the shadow phase.
        live_zookeeper_brokers: Vec<NodeId>, since 0, tag 1;
        /// Brokers that have replicas according to ZooKeeper. Empty except in the shadow phase.
        assigned_brokers: Vec<NodeId>, since 0, tag 2;
    }
}

impl Request for OnlineMigrationRequest {
    type Response = OnlineMigrationResponse;
}
