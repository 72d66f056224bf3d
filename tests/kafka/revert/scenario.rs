//! The steps that all cases share.

use std::fs;

use kraft_bridge_harness::brokers::{DYNAMIC_PASSWORD, TOKEN_KEY};
use kraft_bridge_harness::legacy::ENCODER_SECRET;
use kraft_bridge_harness::versions::KAFKA_NEWEST;
use kraft_bridge_harness::{HookedOptions, Properties};

use super::checks::{self, DISKS, Description};
use super::workload;
use crate::plan::migration::{APPLY, Migration};

/// The dry run. The gates expire early, so that a stuck revert fails the test.
pub(super) const REVERT: &str = "revert plan --hook ./hook --timeout 4m";
/// The producer of the workload's open transaction has exited, so the transaction cannot end in the shutdown.
const ACCEPT_OPEN_TRANSACTION: &str = "--accept revert-transaction-in-progress";

/// The settings of a broker that is down are unknown.
const KILLED_BROKER: &str = "--accept settings-not-checked";

/// Returns the options of a cluster that stays writable without one broker.
pub(super) fn options(version: &'static str, brokers: usize) -> HookedOptions {
    let additional = Properties::new()
        .with(
            "log.dirs",
            DISKS.map(|disk| format!("@LOG_DIR@/{disk}")).join(","),
        )
        // The default is shorter before Kafka 2.0.
        .with("offsets.retention.minutes", 10080)
        .with("password.encoder.secret", ENCODER_SECRET)
        .with("delegation.token.master.key", TOKEN_KEY)
        .with("transaction.max.timeout.ms", 3_600_000);
    HookedOptions {
        min_isr: 1,
        additional,
        ..HookedOptions::new(version, brokers)
    }
}

/// A cluster that was migrated, and has then run the workload.
pub(super) struct Scenario {
    pub(super) migration: Migration,
    method: &'static str,
}

impl Scenario {
    /// Starts a cluster in the directory `name`, migrates it with `method`, and runs the workload.
    pub(super) fn start(
        name: &str,
        options: HookedOptions,
        method: &'static str,
        controllers: &[i32],
    ) -> Scenario {
        let migration = Migration::start(name, options, controllers);
        println!(
            "The plan and the nodes' output are in {}",
            migration.cluster.dir.display()
        );
        migration.plan(method, "");
        migration.apply();
        workload::run(&migration.cluster);
        Scenario { migration, method }
    }

    /// Runs `revert` with more arguments, and returns its output. It must exit with `status`.
    pub(super) fn run(&self, arguments: &str, status: i32) -> String {
        let output = self.migration.run(&format!("{REVERT} {arguments}"), status);
        for secret in [DYNAMIC_PASSWORD, ENCODER_SECRET, TOKEN_KEY] {
            assert!(!output.contains(secret), "the output contains {secret}");
        }
        output
    }

    /// Runs the dry run, which must name the consumer-protocol group and must not stop or start a node.
    fn dry_run(&self) {
        let history = self.migration.history();
        assert!(self.run("", 1).contains("error[settings-not-checked]"));
        let output = self.run(&format!("{ACCEPT_OPEN_TRANSACTION} {KILLED_BROKER}"), 0);
        assert!(
            output.contains("modern") && output.contains("writer-of-payments"),
            "{output}"
        );
        assert_eq!(self.migration.history(), history);
    }

    /// Asserts that all replicas are in sync, and that the cluster has the content `before`.
    pub(super) fn assert_unchanged(&self, before: &Description, version: &str) {
        let cluster = &self.migration.cluster;
        cluster.clients.wait_until_in_sync().unwrap();
        checks::assert_same(before, &checks::describe(cluster, version));
    }

    /// Kills a broker, reverts the cluster to its original release, checks it, and migrates it again.
    pub(super) fn revert_and_migrate_again(&self) {
        let (migration, cluster) = (&self.migration, &self.migration.cluster);
        workload::run_without_broker(cluster);
        let before = checks::describe(cluster, KAFKA_NEWEST);
        checks::assert_has_workload(&before);

        self.dry_run();
        self.run(
            &format!("--apply --yes {ACCEPT_OPEN_TRANSACTION} {KILLED_BROKER}"),
            0,
        );
        let brokers = cluster.broker_ids();
        migration.assert_running(&brokers, Some("kafka-old"));
        let mut controllers = migration.controllers.clone();
        controllers.retain(|id| !brokers.contains(id));
        migration.assert_running(&controllers, None);

        self.assert_unchanged(&before, cluster.options.version);
        checks::assert_logs_are_intact(cluster);
        checks::assert_security(cluster);
        checks::assert_work_continues(cluster);
        if cluster.options.has_zookeeper_sasl {
            checks::assert_znode_acls(cluster);
        }
        self.migrate_again(&before);
    }

    fn migrate_again(&self, before: &Description) {
        let (migration, cluster) = (&self.migration, &self.migration.cluster);
        let mut reverted = checks::describe(cluster, cluster.options.version);
        // Brokers before 2.6 cannot describe quotas, so this shows that they were in ZooKeeper.
        reverted.insert("quotas", before["quotas"].clone());
        fs::rename(cluster.dir.join("plan"), cluster.dir.join("first-plan")).unwrap();
        migration.plan(self.method, "");
        // The brokers were started with files of the first plan, which the second one has replaced.
        migration.run(&format!("{APPLY} --yes --accept settings-not-checked"), 0);
        migration.assert_running(&cluster.broker_ids(), Some("kafka-new"));
        checks::assert_same(&reverted, &checks::describe(cluster, KAFKA_NEWEST));
        checks::assert_security(cluster);
    }
}
