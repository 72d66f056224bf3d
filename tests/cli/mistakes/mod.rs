//! `preflight PLAN` on plans that `plan` generates for a captured cluster.

mod catalogue;
mod refresh;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;

use kraft_bridge_config::legacy::listener_protocols;
use kraft_bridge_config::{Properties, View};
use kraft_bridge_plan::Plan;
use tempfile::TempDir;

use self::catalogue::{assert_all_are_caught, blockers};
use crate::support::{capture, kraft_bridge};

const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures");
const THREE_CONTROLLERS: &str = "--controller 3000@127.0.0.1:9200,3001@127.0.0.1:9201,3002@127.0.0.1:9202";
const ONE_CONTROLLER: &str = "--controller 3000@127.0.0.1:9200";

/// Brokers 1 and 2, their files and a capture.
struct Cluster {
    dir: TempDir,
    host: &'static str,
}

impl Cluster {
    /// Creates brokers whose files are those of the harness, after `edit`.
    fn new(host: &'static str, edit: impl Fn(String) -> String) -> Cluster {
        let cluster = Cluster {
            dir: tempfile::tempdir().unwrap(),
            host,
        };
        for store in ["keystore.jks", "truststore.jks"] {
            fs::copy(format!("{FIXTURES}/jks/java-17.jks"), cluster.path(store)).unwrap();
        }
        for id in [1, 2] {
            let text = include_str!("../../harness/hooked/server.properties")
                .replace("@ID@", &id.to_string())
                .replace("@RACK@", &id.to_string())
                .replace("@HOST@", host)
                .replace("@INTERNAL_PORT@", &format!("900{id}"))
                .replace("@EXTERNAL_PORT@", &format!("910{id}"))
                .replace("@LOG_DIR@", &format!("/var/lib/kafka-{id}"))
                .replace("@STORES@", cluster.dir.path().to_str().unwrap())
                .replace("@STORE_PASSWORD@", "store-password")
                .replace("@KEY_PASSWORD@", "key-password")
                .replace("@ZOOKEEPER@", "127.0.0.1:2181")
                .replace("@REPLICAS@", "2")
                .replace("@MIN_ISR@", "2");
            fs::write(cluster.path(&format!("{id}.properties")), edit(text)).unwrap();
        }
        cluster.register(&[(1, 9001), (2, 9002)], &[]);
        cluster
    }

    /// SCRAM over TLS between the brokers, and an authorizer.
    fn secured(host: &'static str) -> Cluster {
        Cluster::new(host, |text| {
            text.replace("INTERNAL:SASL_PLAINTEXT", "INTERNAL:SASL_SSL")
        })
    }

    /// No security.
    fn plain() -> Cluster {
        Cluster::new("127.0.0.1", |text| {
            let (before, rest) = text.split_once("sasl.enabled.mechanisms").unwrap();
            let text = before.to_owned() + rest.split_once("User:broker").unwrap().1;
            text.replace("SASL_PLAINTEXT", "PLAINTEXT")
                .replace("SASL_SSL", "PLAINTEXT")
        })
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Replaces the capture with one that has these brokers, each with its port, and more znodes.
    fn register(&self, brokers: &[(u16, u16)], more: &[(&str, &str)]) {
        let protocols =
            listener_protocols(&Properties::load(&self.path("1.properties"), &View::LOCAL).unwrap()).unwrap();
        let protocols = format!(r#""listener_security_protocol_map":{protocols:?}"#);
        let registration = |(id, port): &(u16, u16)| {
            let host = self.host;
            let endpoints =
                format!(r#""endpoints":["INTERNAL://{host}:{port}","EXTERNAL://{host}:910{id}"]"#);
            (
                format!("/brokers/ids/{id}"),
                format!(r#"{{"version":5,{endpoints},{protocols}}}"#),
            )
        };
        let brokers: Vec<_> = brokers.iter().map(registration).collect();
        let scram = r#"{"version":1,"config":{"SCRAM-SHA-512":"salt=c2FsdA==,stored_key=a2V5,server_key=a2V5,iterations=4096"}}"#;
        let mut znodes = vec![("/config/users/broker", scram)];
        znodes.extend(brokers.iter().map(|(path, data)| (path.as_str(), data.as_str())));
        znodes.extend(more);
        if self.path("cluster.capture").exists() {
            fs::remove_file(self.path("cluster.capture")).unwrap();
        }
        capture(self.dir.path(), &znodes);
    }

    fn run(&self, arguments: &str) -> Output {
        let mut command = kraft_bridge();
        command.current_dir(&self.dir).args(arguments.split(' '));
        command.args(["--from", "cluster.capture"]).output().unwrap()
    }

    fn plan(&self, options: &str) -> Plan {
        let output = self.run(&format!(
            "plan --broker-config 1.properties 2.properties --output plan {options}"
        ));
        assert!(output.status.success(), "{output:?}");
        Plan::load(&self.path("plan")).unwrap()
    }

    fn preflight(&self) -> Output {
        self.run("preflight plan --json")
    }

    /// Returns the codes of the blockers, each once.
    fn blockers(&self, options: &str) -> Vec<String> {
        let found = blockers(&self.run(&format!("preflight plan --json{options}")));
        let mut codes: Vec<String> = found
            .iter()
            .map(|it| it.split(['[', ']']).nth(1).unwrap().to_owned())
            .collect();
        codes.dedup();
        codes
    }

    fn text(&self) -> String {
        let text = String::from_utf8(self.run("preflight plan").stdout).unwrap();
        text.replace(self.dir.path().to_str().unwrap(), "DIR")
    }
}

fn replace(path: &Path, from: &str, to: &str) {
    let text = fs::read_to_string(path).unwrap();
    assert!(text.contains(from), "{from}");
    fs::write(path, text.replace(from, to)).unwrap();
}

#[test]
fn catalogue_is_caught_in_a_secured_offline_plan() {
    let cluster = Cluster::secured("127.0.0.1");
    let plan = cluster.plan(&format!(
        "--method offline --source-release 2.8.2 {THREE_CONTROLLERS}"
    ));
    assert!(assert_all_are_caught(&plan, || cluster.preflight()) >= 80);
}

#[test]
fn catalogue_is_caught_in_a_secured_online_plan() {
    let cluster = Cluster::new("127.0.0.1", |text| text);
    let plan = cluster.plan(&format!(
        "--method online --source-release 2.8.2 {ONE_CONTROLLER}"
    ));
    assert!(assert_all_are_caught(&plan, || cluster.preflight()) >= 80);
}

#[test]
fn catalogue_is_caught_in_a_plain_offline_plan() {
    let cluster = Cluster::plain();
    let plan = cluster.plan(&format!("--method offline --dynamic-quorum {ONE_CONTROLLER}"));
    assert!(assert_all_are_caught(&plan, || cluster.preflight()) >= 50);
}

#[test]
fn catalogue_is_caught_in_a_plain_online_plan() {
    let cluster = Cluster::plain();
    let plan = cluster.plan(&format!(
        "--method online --source-release 3.9.2 {ONE_CONTROLLER}"
    ));
    assert!(assert_all_are_caught(&plan, || cluster.preflight()) >= 50);
}

#[test]
fn unedited_plans_have_no_blockers() {
    let translated = "metric.reporters=com.example.Reporter\nreporter.url=a\nmetrics.jmx.blacklist=a\n\
        delegation.token.master.key=k\nlog.message.timestamp.difference.max.ms=5\nquota.producer.default=9\n\
        principal.builder.class=org.apache.kafka.common.security.auth.DefaultPrincipalBuilder\n\
        create.topic.policy.class.name=com.example.Policy\nsasl.login.callback.handler.class=com.example.Handler\n\
        config.providers=f\nconfig.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider\n\
        listener.name.external.ssl.key.password=${f:/no/such:key}\nnum.io.threads=5\n";
    for (lines, options) in [
        (
            translated,
            "--method offline --source-release 1.1.1 --controller 1@127.0.0.1:9200,3000@127.0.0.1:9201",
        ),
        (
            translated,
            "--method offline --source-release 0.11.0 --release-version 3.9 --controller 9@c.invalid:9093",
        ),
        (
            translated,
            "--method online --source-release 2.8.2 --dynamic-quorum --controller 9@127.0.0.1:9200",
        ),
        (
            "",
            "--method online --source-release 3.7.2 --keep-controllers --controller 9@c.invalid:9093",
        ),
    ] {
        let cluster = Cluster::new("127.0.0.1", |text| {
            text.replace(":SASL_PLAINTEXT", ":SASL_SSL") + lines
        });
        let dynamic = r#"{"version":1,"config":{"num.replica.fetchers":"4","min.insync.replicas":"1"}}"#;
        cluster.register(&[(1, 9001), (2, 9002)], &[("/config/brokers/<default>", dynamic)]);
        cluster.plan(options);
        assert_eq!(blockers(&cluster.preflight()), [""; 0], "{options}");
    }
}

#[test]
fn environment_files_are_checked() {
    let cluster = Cluster::new("127.0.0.1", |text| {
        let lines = text.replace("\\\n    ", "");
        let entries = lines
            .lines()
            .filter(|line| !line.starts_with('#'))
            .filter_map(|line| line.split_once('='));
        let name = |key: &str| key.replace('-', "___").replace('.', "_").to_uppercase();
        entries
            .map(|(key, value)| format!("KAFKA_{}={value}\n", name(key)))
            .collect()
    });
    let plan = cluster.plan(&format!(
        "--method online --source-release 3.9.2 {THREE_CONTROLLERS}"
    ));
    assert_eq!(cluster.blockers(""), [""; 0]);

    replace(
        &plan.path.join("nodes/1/server.env"),
        "KAFKA_NUM_IO_THREADS=",
        "KAFKA_NUM_PARTITIONS=1",
    );

    assert_eq!(cluster.blockers(""), ["duplicate-key", "setting-changed"]);
}

#[test]
fn change_is_accepted_per_key() {
    let cluster = Cluster::plain();
    let plan = cluster.plan(&format!(
        "--method offline --source-release 2.8.2 {ONE_CONTROLLER}"
    ));
    let file = plan.path.join("nodes/3000/server.properties");
    replace(&file, "default.replication.factor=2\n", "");
    kraft_bridge_harness::assert_snapshot("fixtures/output/preflight-plan.txt", &cluster.text());
    let accept = " --accept setting-changed@default.replication.factor";
    assert_eq!(cluster.blockers(accept), [""; 0]);

    replace(&file, "num.partitions=4", "num.partitions=5");

    assert_eq!(cluster.blockers(accept), ["setting-changed"]);
    replace(
        &plan.path.join("plan.json"),
        r#""accepted": []"#,
        r#""accepted": ["setting-changed"]"#,
    );
    assert_eq!(cluster.blockers(""), [""; 0]);
}

#[test]
fn migrate_checks_the_settings_that_controllers_apply() {
    let cluster = Cluster::plain();
    let plan = cluster.plan(&format!("--method offline {ONE_CONTROLLER}"));
    cluster.register(&[], &[]);
    replace(
        &plan.path.join("nodes/3000/server.properties"),
        "default.replication.factor=2\n",
        "",
    );

    let output = cluster
        .run("migrate --dry-run --json --old-config 1.properties --config plan/nodes/3000/server.properties");

    let found = blockers(&output).concat();
    assert!(
        found.contains("[setting-changed]") && found.contains("default.replication.factor=2"),
        "{found}"
    );
}

#[test]
fn stores_of_other_hosts_are_not_reported_as_ok() {
    let cluster = Cluster::secured("broker.invalid");
    cluster.plan("--method offline --controller 3000@controller.invalid:9093");
    assert_eq!(cluster.blockers(""), [""; 0]);
    let text = cluster.text();
    assert!(text.contains("not checked here: `apply`"), "{text}");
}

#[test]
fn certificate_must_name_a_controller_on_this_host() {
    let cluster = Cluster::secured("127.0.0.1");
    let plan = cluster.plan(&format!("--method offline {ONE_CONTROLLER}"));
    let file = plan.path.join("nodes/3000/server.properties");
    let on_host =
        || kraft_bridge_plan::check::on_host(&kraft_bridge_config::KafkaConfig::load(&file).unwrap());
    assert_eq!(on_host(), []);

    // Its only name is localhost.
    fs::copy(
        format!("{FIXTURES}/jks/cn-only.jks"),
        cluster.path("keystore.jks"),
    )
    .unwrap();

    assert_eq!(cluster.blockers(""), ["certificate-rejected"]);
    assert!(on_host()[0].problem.contains("does not name 127.0.0.1"));
}

#[test]
fn principal_of_a_certificate_must_be_a_super_user() {
    let cluster = Cluster::secured("127.0.0.1");
    let plan = cluster.plan(&format!("--method offline {ONE_CONTROLLER}"));
    let [broker, other, controller] =
        [1, 2, 3000].map(|id| plan.path.join(format!("nodes/{id}/server.properties")));
    for file in [&broker, &other, &controller] {
        replace(file, "CONTROLLER:SASL_SSL", "CONTROLLER:SSL");
    }
    replace(&controller, "node.id=", "ssl.client.auth=required\nnode.id=");
    fs::write(
        plan.controller_client(),
        fs::read_to_string(&controller).unwrap() + "security.protocol=SSL\n",
    )
    .unwrap();
    let is_missing = || {
        blockers(&cluster.preflight())
            .concat()
            .contains("does not contain User:CN=localhost")
    };
    assert!(is_missing());

    replace(&controller, "super.users=", "super.users=User:CN=localhost;");

    assert!(!is_missing());
}

#[test]
fn unknown_principal_is_reported_as_not_checked() {
    let cluster = Cluster::new("127.0.0.1", |text| {
        text + "sasl.login.callback.handler.class=com.example.Handler\n"
    });
    cluster.plan(&format!("--method offline {ONE_CONTROLLER}"));
    let text = cluster.text();
    assert!(
        text.contains("[connection-not-checked]") && text.contains("[class-not-checked]"),
        "{text}"
    );
}

#[test]
fn plan_must_match_the_cluster_until_apply_changes_it() {
    let cluster = Cluster::plain();
    let plan = cluster.plan(&format!(
        "--method online --source-release 3.9.2 {ONE_CONTROLLER}"
    ));
    for (brokers, code) in [
        (&[(1, 9001), (2, 9002), (3, 9003)][..], "broker-config-missing"),
        (&[(1, 9001), (2, 9999)], "plan-out-of-date registration-differs"),
        (&[(1, 9001)], "plan-out-of-date"),
    ] {
        cluster.register(brokers, &[]);
        assert_eq!(cluster.blockers("").join(" "), code, "{brokers:?}");
    }
    let controller = r#"{"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":1}"#;
    cluster.register(&[(1, 9001), (2, 9002)], &[("/controller", controller)]);
    replace(
        &cluster.path("2.properties"),
        "num.io.threads=4",
        "num.io.threads=5",
    );
    assert_eq!(
        cluster.blockers(""),
        ["migration-in-progress", "plan-out-of-date"]
    );

    cluster.register(&[(1, 9001)], &[("/controller", controller)]);
    fs::create_dir_all(plan.state()).unwrap();
    fs::write(plan.started(), "").unwrap();

    assert_eq!(cluster.blockers(""), [""; 0]);
    replace(&plan.path.join("plan.json"), "my-cluster", "another");
    assert_eq!(cluster.blockers(""), ["plan-for-other-cluster"]);
}
