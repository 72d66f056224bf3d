//! Three brokers and three controllers, with TLS and SASL between them, under load.

use itertools::{Itertools, iproduct};
use kraft_bridge_harness::hooked::Traffic;
use kraft_bridge_harness::tools::WITNESS;
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{HookedOptions, Tool, Tools};

use super::sources::{SOURCES, Source};
use crate::plan::migration::{APPLY, Migration};

const BROKERS: [i32; 3] = [1, 2, 3];
const CONTROLLERS: [i32; 3] = [3000, 3001, 3002];
const FINAL: &str = "kafka-new server.properties";
/// The group whose only offsets were written by the newest release.
const GROUP: &str = "shipping";

/// A cluster with a plan in the default order.
pub(super) struct Scenario {
    pub(super) migration: Migration,
    source: Source,
}

impl Scenario {
    /// Starts the source with this version, and writes its plan.
    pub(super) fn start(version: &'static str) -> Scenario {
        let source = SOURCES.into_iter().find(|it| it.version == version).unwrap();
        let mut options = HookedOptions::new(version, BROKERS.len()).with_inter_broker_tls();
        for &(key, value) in source.settings {
            options.additional = options.additional.with(key, value);
        }
        let migration = Migration::start(&format!("pairs-{version}"), options, &CONTROLLERS);
        migration.plan("online", source.plan_options);
        Scenario { migration, source }
    }

    /// Migrates up to the confirmation, where all brokers run the newest release. Returns the running traffic.
    pub(super) fn upgrade(&self) -> Traffic {
        let (migration, source) = (&self.migration, &self.source);
        let mut traffic = Traffic::start(&migration.cluster, "first-attempt").unwrap();
        let starts = source
            .preparation
            .into_iter()
            .chain([source.migration, FINAL])
            .collect_vec();
        self.assert_restarts(&starts, || {
            let limit = (starts.len() - 1) * BROKERS.len() + 1;
            migration.run(&format!("{APPLY} --limit {limit}"), 1);
            traffic.wait_for_progress().unwrap();
            self.reassign_between_releases();
            migration.reach_confirmation("");
        });
        migration.assert_running(&CONTROLLERS, Some("kraft-bridge"));
        self.assert_release(KAFKA_NEWEST);
        self.commit_offsets_and_try_a_feature();
        traffic.wait_for_progress().unwrap();
        traffic
    }

    /// Rolls back with additional `options`, ends the traffic, and checks the cluster in ZooKeeper mode.
    pub(super) fn roll_back(&self, traffic: Traffic, options: &str) {
        let (migration, source) = (&self.migration, &self.source);
        self.assert_restarts(&[source.migration, source.rollback], || {
            migration.run(&format!("rollback plan --apply --timeout 4m {options}"), 0);
        });
        migration.assert_running(&CONTROLLERS, None);
        self.assert_release(source.preparation.map_or(source.version, |_| KAFKA_3_9));
        println!("{}", traffic.finish().unwrap());
        migration.cluster.clients.check_unchanged().unwrap();
        self.assert_offsets();
    }

    /// Migrates to the end after a rollback, with new traffic.
    pub(super) fn migrate(&self) {
        let migration = &self.migration;
        let traffic = Traffic::start(&migration.cluster, "second-attempt").unwrap();
        self.assert_restarts(&[self.source.migration, FINAL], || {
            migration.apply();
        });
        println!("{}", traffic.finish().unwrap());
        migration.assert_finalized();
        let bridge = "kraft-bridge migration.properties";
        for id in CONTROLLERS {
            assert_eq!(migration.starts_of(id), [bridge, bridge, FINAL]);
        }
    }

    /// Asserts that `work` starts each broker exactly as `expected`, and stops one broker at a time.
    fn assert_restarts(&self, expected: &[&str], work: impl FnOnce()) {
        let before = BROKERS.map(|id| (id, self.migration.starts_of(id).len()));
        work();
        for (id, count) in before {
            assert_eq!(&self.migration.starts_of(id)[count..], expected, "broker {id}");
        }
        let rounds = self.migration.cluster.hook.rounds(&BROKERS).unwrap();
        assert!(rounds.iter().all(|round| round.len() == 1), "{rounds:?}");
    }

    /// Asserts that each broker has logged this version at its last start.
    fn assert_release(&self, version: &str) {
        let expected = format!("Kafka version: {version}");
        for id in BROKERS {
            let output = self.migration.cluster.hook.output(id).unwrap();
            assert!(output.contains(&expected), "broker {id} does not run {version}");
        }
    }

    /// Makes the only upgraded broker copy an idle and a busy partition from an old leader, and then the reverse.
    fn reassign_between_releases(&self) {
        let cluster = &self.migration.cluster;
        let is_upgraded = |id: &i32| cluster.hook.program(*id).unwrap().as_deref() == Some("kafka-new");
        let (upgraded, old): (Vec<_>, Vec<_>) = BROKERS.into_iter().partition(is_upgraded);
        let (&[new], &[first, second]) = (&upgraded[..], &old[..]) else {
            panic!("expected one upgraded broker, but found {upgraded:?}");
        };
        // The third assignment removes the last old broker that can have been the leader.
        let assignments: [&[i32]; 4] = [
            &[first, second],
            &[new, first],
            &[new, second],
            &[new, second, first],
        ];
        let calls = iproduct!(assignments, ["orders", "events"]).map(|(replicas, topic)| {
            let command = format!("move {topic} {}", replicas.iter().join(" "));
            cluster.clients.workload("admin", &command)
        });
        Tools::new(WITNESS).unwrap().run(&calls.collect_vec()).unwrap();
    }

    /// Commits the offsets of [`GROUP`] with the newest client, and asserts that a feature upgrade is rejected.
    fn commit_offsets_and_try_a_feature(&self) {
        let clients = &self.migration.cluster.clients;
        let calls = [
            clients.witness("admin", &format!("consume {GROUP} orders 600")),
            clients.admin(Tool::Features, "upgrade --feature group.version=1"),
        ];
        let error = format!("{:#}", Tools::new(KAFKA_NEWEST).unwrap().run(&calls).unwrap_err());
        assert!(error.contains("Finalize the migration first"), "{error}");
    }

    /// Asserts that [`GROUP`] is at half of each partition, as it committed.
    fn assert_offsets(&self) {
        let call = self
            .migration
            .cluster
            .clients
            .workload("admin", &format!("offsets {GROUP}"));
        let offsets = Tools::new(WITNESS).unwrap().run(&[call]).unwrap().concat();
        let expected = (0..6)
            .map(|partition| format!("{GROUP} orders-{partition} 50"))
            .join("\n");
        assert_eq!(offsets.trim(), expected);
    }
}
