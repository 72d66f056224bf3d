//! The metrics that Apache Kafka does not have: the phase, parity, rollback readiness and replica health.
//!
//! A value that is not known, or that has no meaning in the current phase, is omitted rather than 0.

use kraft_bridge_health::Phase;
use kraft_bridge_migration::online::status::{MigrationStatus, RollbackStatus, direct_writes};
use kraft_bridge_protocol::rpc::{ErrorCode, MigrationPhase, OnlineMigrationResponse};
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use serde::Serialize;

use super::Metrics;

const PREFIX: &str = "kraft_bridge";

/// Gauges with one label.
type Labeled = Family<[(&'static str, String); 1], Gauge>;

/// The numbers of partitions that are not fully replicated. Both include the offline partitions.
#[derive(Clone, Copy, Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct PartitionCounts {
    /// Number of partitions with a replica that is out of sync.
    pub(crate) under_replicated: usize,
    /// Number of partitions with fewer in-sync replicas than `min.insync.replicas`.
    pub(crate) under_min_isr: usize,
}

impl Metrics {
    /// Adds the phase and, on the active controller, the metrics of `status` and `health`.
    pub(crate) fn add_status(
        &mut self,
        phase: Option<Phase>,
        status: &OnlineMigrationResponse,
        health: Option<PartitionCounts>,
    ) {
        let phases = Labeled::default();
        for name in Phase::ALL {
            let gauge = phases.get_or_create(&[("phase", name.to_string())]);
            gauge.set((phase == Some(name)).into());
        }
        let help = "1 for the current phase of the online migration, 0 for the others";
        self.register(PREFIX, "migration_phase", help, phases);
        if let Some(health) = health {
            self.add_health(health);
        }
        if status.error_code != ErrorCode::None || status.phase == MigrationPhase::None {
            return;
        }
        self.add_rollback(status);
        if status.phase == MigrationPhase::PreMigration {
            let help = "Whether the copy of ZooKeeper is being updated, and only brokers are missing for the takeover (shadow phase)";
            self.add(PREFIX, "shadow_copy_current", help, status.is_shadowing);
        }
        if status.phase == MigrationPhase::Migration {
            self.add_dual_write(status);
        }
    }

    /// Adds the number of topic requests with a timeout of 0 or less.
    pub(crate) fn add_zero_timeouts(&mut self, count: i64) {
        let help = "Number of topic requests with timeout 0 since this node started, which Apache Kafka controllers would not perform";
        self.add(PREFIX, "zero_timeout_requests", help, count);
    }

    fn add_health(&mut self, health: PartitionCounts) {
        let help = "Number of partitions that are offline or have a replica that is out of sync";
        self.add(
            PREFIX,
            "under_replicated_partitions",
            help,
            health.under_replicated,
        );
        let help = "Number of partitions that are offline or below min.insync.replicas";
        self.add(PREFIX, "under_min_isr_partitions", help, health.under_min_isr);
    }

    fn add_rollback(&mut self, status: &OnlineMigrationResponse) {
        let help = "Whether a rollback has no blockers";
        self.add(
            PREFIX,
            "rollback_ready",
            help,
            RollbackStatus::new(status).can_roll_back,
        );
        if status.phase == MigrationPhase::PostMigration {
            return;
        }
        let blockers = Labeled::default();
        for blocker in MigrationStatus::for_rollback(status.clone()).assessment.blockers {
            blockers
                .get_or_create(&[("code", blocker.code.name().to_owned())])
                .inc();
        }
        let help = "Number of blockers of a rollback, by their code (until the migration is finalized)";
        self.register(PREFIX, "rollback_blockers", help, blockers);
    }

    fn add_dual_write(&mut self, status: &OnlineMigrationResponse) {
        let finalize = MigrationStatus::for_finalize(status.clone());
        let help = "Whether finalizing has no blockers (dual write)";
        self.add(
            PREFIX,
            "finalize_ready",
            help,
            finalize.assessment.blockers.is_empty(),
        );
        let record = direct_writes(status);
        let help =
            "Number of changes by other ZooKeeper clients that were reverted since the takeover (dual write)";
        self.add(PREFIX, "direct_writes", help, record.total);
        let help =
            "Number of reverted changes that have not been repeated through the Admin API (dual write)";
        self.add(PREFIX, "direct_writes_unresolved", help, record.unresolved());
        // A controller without migration enabled runs no checks, and therefore reports no problem.
        let is_established = finalize.parity_age_seconds.is_some() && finalize.parity_problem.is_none();
        let help =
            "Whether the last parity check found ZooKeeper and KRaft equal, at most an hour ago (dual write)";
        self.add(PREFIX, "parity_established", help, is_established);
        if let Some(age) = finalize.parity_age_seconds {
            let help = "Time since the last successful parity check started, in seconds (dual write)";
            self.add(PREFIX, "parity_age_seconds", help, age);
        }
    }
}
