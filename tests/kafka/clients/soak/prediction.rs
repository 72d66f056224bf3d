//! `plan` predicts the failing clients from each kind of source. `UPDATE_FIXTURES=1` rewrites `fixtures/clients`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{env, fs};

use kraft_bridge_diagnostics::{Finding, Severity};
use kraft_bridge_harness::agents::Agents;
use kraft_bridge_harness::hooked::Busy;
use kraft_bridge_harness::tools::WITNESS;
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{Call, Tool, Tools, kafka_home};
use serde::Deserialize;

use super::libraries::{FAILING, Failing, WORKING, run, topics};
use super::start_broker;
use crate::plan::migration::Migration;

/// The request log, as a broker with the default logging configuration writes it.
const LOG: &str = "kafka-request.log";

#[test]
#[ignore = "soak test"]
fn failing_clients_are_predicted_from_kafka_2_8() {
    predict("2.8.2");
}

#[test]
#[ignore = "soak test"]
fn failing_clients_are_predicted_from_kafka_3_9() {
    predict(KAFKA_3_9);
}

#[test]
#[ignore = "soak test"]
fn reader_of_the_offsets_topic_is_reported_by_each_source() {
    let agents = Agents::new().unwrap();
    let (migration, _) = start_broker("clients-monitor", KAFKA_3_9, agents.jvm_arguments().unwrap(), &[]);
    Busy::LIGHT.create(&migration.cluster.clients).unwrap();
    let jmx = format!(
        "{} --kafka-home {}",
        agents.jmx_url(),
        kafka_home(KAFKA_3_9).unwrap().display()
    );
    let sources = [agents.exporter_url(), agents.jolokia_url(), jmx];
    let read = format!(
        "--bootstrap-server 127.0.0.1:{} --consumer.config {} --topic __consumer_offsets --from-beginning --max-messages 1",
        migration.cluster.brokers[0].internal_port,
        migration.cluster.clients.file("admin").display()
    );
    let broker = Broker { migration, agents };
    let is_reported = |source: &String| {
        broker
            .plan(source)
            .findings
            .iter()
            .any(|it| it.key() == Some("lag-monitor"))
    };
    assert!(!sources.iter().any(is_reported));

    Tools::new(WITNESS)
        .unwrap()
        .run_isolated(&Call::new(Tool::ConsoleConsumer, &read))
        .unwrap();

    assert!(sources.iter().all(is_reported));
}

fn predict(version: &'static str) {
    let agents = Agents::new().unwrap();
    let arguments = agents.jvm_arguments().unwrap();
    let (migration, listener) = start_broker(&format!("clients-{version}"), version, arguments, &topics());
    let broker = Broker { migration, agents };
    let tools = Tools::new(WITNESS).unwrap();
    let [log_on, log_off] = broker.log_commands();
    tools.call(Tool::Configs, &log_on).unwrap();

    for client in WORKING {
        run(client, &listener);
    }
    let mut expected = BTreeSet::new();
    broker.record("working");
    broker.assert_each_source_reports(&expected);

    let jolokia = broker.agents.jolokia_url();
    for Failing { client, sends, .. } in FAILING {
        run(client, &listener);
        assert!(!expected.contains(sends[0]), "{client} must cause a new blocker");
        expected.extend(sends);
        broker.assert_reports(&jolokia, &expected);
    }
    tools.call(Tool::Configs, &log_off).unwrap();
    broker.record("failing");
    broker.assert_each_source_reports(&expected);
    broker.assert_reports(&format!("{jolokia} --release-version 3.9"), &BTreeSet::new());

    let summary = broker.plan(&format!("{jolokia} --request-log {LOG}"));
    assert!(summary.find("client-not-identified").is_none());
    for Failing { client, sends, .. } in FAILING {
        let sender = format!("client id \"{client}\" at 127.0.0.1 as User:ANONYMOUS");
        let problem = summary.blockers()[sends[0]];
        assert!(problem.contains(&sender), "{problem}");
    }

    let logged = broker.save_log();
    run(FAILING[1].client, &listener);
    assert_eq!(broker.save_log(), logged, "the log must be off");
}

/// The output of `plan --json`.
#[derive(Deserialize)]
struct Summary {
    findings: Vec<Finding>,
}

impl Summary {
    fn find(&self, code: &str) -> Option<&Finding> {
        self.findings.iter().find(|finding| finding.code.name() == code)
    }

    /// Returns the problem of each blocker, by its key.
    fn blockers(&self) -> BTreeMap<&str, &str> {
        let blockers = self.findings.iter().filter(|it| it.severity == Severity::Blocker);
        blockers
            .map(|it| (it.key().unwrap_or(&it.path), it.problem.as_str()))
            .collect()
    }
}

/// An old broker with every kind of source.
struct Broker {
    migration: Migration,
    agents: Agents,
}

impl Broker {
    /// Writes a new plan, which has no evidence of earlier ones. Other options may follow the `source`.
    fn plan(&self, source: &str) -> Summary {
        let Migration { cluster, controllers } = &self.migration;
        if cluster.dir.join("plan").exists() {
            fs::remove_dir_all(cluster.dir.join("plan")).unwrap();
        }
        let arguments = cluster.plan_arguments("offline", controllers).unwrap();
        let output = cluster
            .command(&format!("{arguments} --json --broker-metrics {source}"))
            .output()
            .unwrap();
        println!(
            "--broker-metrics {source}\n{}",
            String::from_utf8_lossy(&output.stderr)
        );
        let summary: Summary = serde_json::from_slice(&output.stdout).unwrap();
        println!("{:#?}", summary.blockers());
        assert_eq!(output.status.success(), summary.blockers().is_empty());
        summary
    }

    fn assert_reports(&self, source: &str, expected: &BTreeSet<&str>) {
        let summary = self.plan(source);
        assert_eq!(&BTreeSet::from_iter(summary.blockers().into_keys()), expected);
        assert_eq!(summary.find("clients-not-checked"), None);
        let checked = &summary.find("clients-checked").unwrap().problem;
        assert!(
            checked.contains("uptime") && !checked.contains("unknown"),
            "{checked}"
        );
    }

    fn assert_each_source_reports(&self, expected: &BTreeSet<&str>) {
        let agents = &self.agents;
        for has_rules in [false, true] {
            agents.set_exporter_rules(has_rules).unwrap();
            self.assert_reports(&agents.exporter_url(), expected);
        }
        self.assert_reports(&format!("{} --request-log {LOG}", agents.jolokia_url()), expected);
        // The arguments of JmxTool depend on its release.
        let home = kafka_home(self.migration.cluster.options.version).unwrap();
        self.assert_reports(
            &format!("{} --kafka-home {}", agents.jmx_url(), home.display()),
            expected,
        );
    }

    /// Returns the printed arguments of `kafka-configs.sh` that switch the request log on and off. Saved metrics
    /// make `plan` print them before any client has run.
    fn log_commands(&self) -> [String; 2] {
        let summary = self.plan(self.fixtures().join("failing/exporter.txt").to_str().unwrap());
        let action = summary.find("client-not-identified").unwrap().action();
        let commands = action
            .split('`')
            .filter_map(|it| it.strip_prefix("kafka-configs.sh "));
        Vec::from_iter(commands.map(|it| it.replace('\'', "")))
            .try_into()
            .unwrap()
    }

    /// Writes the request log so far to [`LOG`], and returns its size.
    fn save_log(&self) -> usize {
        let cluster = &self.migration.cluster;
        let output = cluster.hook.output(1).unwrap();
        let lines = output.split_inclusive('\n');
        let log: String = lines
            .filter(|line| line.ends_with("(kafka.request.logger)\n"))
            .collect();
        fs::write(cluster.dir.join(LOG), &log).unwrap();
        log.len()
    }

    fn fixtures(&self) -> PathBuf {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        root.join("fixtures/clients")
            .join(self.migration.cluster.options.version)
    }

    /// Saves the request log, and the fixtures in the directory `name` if that is requested.
    fn record(&self, name: &str) {
        self.save_log();
        if env::var_os("UPDATE_FIXTURES").is_some() {
            let log = self.migration.cluster.dir.join(LOG);
            self.agents.record(&log, &self.fixtures().join(name)).unwrap();
        }
    }
}
