//! The ZooKeeper migration state record, and the no-op record.

use kraft_bridge_protocol::{codes, messages};

codes! {
    /// State of an online migration from ZooKeeper (KIP-866).
    ZkMigrationState: i8 {
        /// No migration: the cluster was created in KRaft mode, or was rolled back.
        None = 0,
        /// The copy is complete, and brokers are being restarted in KRaft mode.
        Migration = 1,
        /// The copy is not complete yet.
        PreMigration = 2,
        /// The migration is finalized.
        PostMigration = 3,
    }
}

messages! {
    /// Sets the migration state. Kafka 4 does not write it and ignores it.
    ///
    /// Source: `ZkMigrationRecord.json`, Kafka 4.3.
    ZkMigrationStateRecord (key 21, versions 0..=0) {
        /// The state.
        zk_migration_state: ZkMigrationState = ZkMigrationState::None, since 0;
    }

    /// Advances the log while the cluster is idle.
    ///
    /// Source: `NoOpRecord.json`, Kafka 4.3.
    NoOpRecord (key 20, versions 0..=0) {}
}

impl ZkMigrationStateRecord {
    /// Creates a record that sets the migration state.
    pub fn new(zk_migration_state: ZkMigrationState) -> Self {
        ZkMigrationStateRecord {
            zk_migration_state,
            ..Default::default()
        }
    }
}
