use itertools::Itertools;
use kraft_bridge_config::keys::CONTROLLER_QUORUM_VOTERS;
use kraft_bridge_config::{KafkaConfig, Properties};
use kraft_bridge_migration::legacy::LegacyCluster;

use super::addresses::redirect;
use super::*;
use crate::nodes::encode;
use crate::nodes::testing::node;

const CONTROLLER: &str = "process.roles=controller\nlisteners=CONTROLLER://:9093\n";

/// Returns broker 1 with these additional lines, and controller 100.
fn nodes(lines: &str) -> Vec<PlannedNode> {
    vec![node(1, "b1", lines), node(100, "c1", CONTROLLER)]
}

/// Returns a sandbox whose ports count up from 9092, which production uses.
fn sandbox(nodes: &[PlannedNode]) -> Sandbox {
    let mut ports = 9092..;
    let started = nodes.iter().collect_vec();
    let password = Secret("pw".to_owned());
    Sandbox::new(nodes, &started, Path::new("/plan/scratch"), password, || {
        Ok(ports.next().unwrap())
    })
    .unwrap()
}

/// Returns the settings of each node and the omissions, after checking them with the guard and the parser.
fn rewrite(nodes: &[PlannedNode], cluster: &mut LegacyCluster) -> (Vec<Settings>, String) {
    let (sandbox, mut omitted) = (sandbox(nodes), BTreeSet::new());
    let users = BTreeSet::from(["CN=a\"b".to_owned()]);
    let rewritten = sandbox.rewrite(&nodes.iter().collect_vec(), &users, cluster, &mut omitted);
    sandbox.guard(&rewritten, cluster, &[]).unwrap();
    for node in &rewritten {
        let properties = Properties::decode(Path::new("rewritten"), encode(&node.settings).as_bytes());
        KafkaConfig::decode(properties.unwrap()).unwrap();
    }
    (
        rewritten.into_iter().map(|node| node.settings).collect(),
        omitted.iter().join("\n"),
    )
}

fn rewrite_broker(lines: &str) -> (Settings, String) {
    let (mut settings, omitted) = rewrite(&nodes(lines), &mut LegacyCluster::default());
    (settings.remove(0), omitted)
}

fn configs(entries: &[(&str, &str)]) -> Settings {
    entries
        .iter()
        .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
        .collect()
}

#[test]
fn names_are_kept_and_ports_and_directories_are_replaced() {
    let nodes =
        nodes("listeners=PLAINTEXT://0.0.0.0:9092\nlog.dirs=/data/a,/data/b/\nmetadata.log.dir=/data/b");
    let (settings, omitted) = rewrite(&nodes, &mut LegacyCluster::default());
    let [broker, controller] = &settings[..] else {
        panic!()
    };
    assert_eq!(
        broker[LISTENERS],
        "PLAINTEXT://b1:9094,REHEARSAL_BROKER://127.0.0.1:9095"
    );
    assert_eq!(
        controller[LISTENERS],
        "CONTROLLER://c1:9096,REHEARSAL_CONTROLLER://127.0.0.1:9097"
    );
    assert_eq!(broker[CONTROLLER_QUORUM_VOTERS], "100@c1:9096");
    assert_eq!(
        broker["log.dirs"],
        "/plan/scratch/1/dir_-data_-a,/plan/scratch/1/dir_-data_-b"
    );
    assert_eq!(broker["metadata.log.dir"], "/plan/scratch/1/dir_-data_-b");
    assert!(!broker.contains_key("ssl.endpoint.identification.algorithm"));
    assert_eq!(omitted, "");
    assert_eq!(
        sandbox(&nodes).hosts_file(),
        "127.0.0.1 b1\n127.0.0.1 c1\n127.0.0.1 localhost\n"
    );
}

#[test]
fn ip_addresses_become_loopback_without_host_name_verification() {
    let (broker, omitted) = rewrite_broker(
        "listeners=PLAINTEXT://[2001:db8::1]:9092\nadvertised.listeners=PLAINTEXT://192.0.2.1:19092\n\
         ssl.keystore.location=/data/1/keystore.jks",
    );
    assert!(broker[LISTENERS].starts_with("PLAINTEXT://127.0.0.1:9094,"));
    assert_eq!(broker[ADVERTISED_LISTENERS], broker[LISTENERS]);
    assert_eq!(broker["ssl.endpoint.identification.algorithm"], "");
    assert_eq!(broker["ssl.keystore.location"], "/data/1/keystore.jks");
    assert!(
        omitted.starts_with("Kafka's verification of host names"),
        "{omitted}"
    );
}

#[test]
fn metrics_address_is_removed_silently() {
    assert_eq!(
        rewrite_broker("kraft.bridge.metrics.address=0.0.0.0:9404"),
        rewrite_broker("")
    );
}

#[test]
fn voter_at_a_wrong_address_stays_unreachable() {
    let (broker, _) = rewrite_broker("controller.quorum.voters=100@c1:9094");
    assert_eq!(broker[CONTROLLER_QUORUM_VOTERS], "100@no-controller.invalid:1");
}

#[test]
fn settings_for_other_systems_are_disabled_and_listed() {
    let (broker, omitted) = rewrite_broker(
        "metric.reporters=a.Reporter\nremote.log.storage.system.enable=true\nplugin.servers=B1:9092,other:1\n\
         plugin.file=/data/1/audit.log",
    );
    assert_eq!(broker["plugin.servers"], "not-rehearsed.invalid:9092,other:1");
    for key in [
        "metric.reporters",
        "remote.log.storage.system.enable",
        "plugin.file",
    ] {
        assert!(
            !broker.contains_key(key) && omitted.contains(key),
            "{key}: {omitted}"
        );
    }
    assert!(omitted.contains("plugin.servers"), "{omitted}");
}

#[test]
fn only_reachable_hosts_are_redirected() {
    let names = BTreeSet::from(["b1".to_owned()]);
    for (value, expected) in [
        ("https://192.0.2.1/keys", "https://X/keys"),
        (
            "ldap://user@b1/ é url=\"[::1]:389\"",
            "ldap://user@X/ é url=\"X:389\"",
        ),
        ("192.0.2.1, b1", "X, X"),
        ("2001:db8::1", "X"),
        ("User:CN=b1,OU=x;User:b1", "User:CN=b1,OU=x;User:b1"),
        ("b10:9092,[a]", "b10:9092,[a]"),
    ] {
        let mut redirected = value.to_owned();
        assert_eq!(
            redirect("plugin.hosts", &mut redirected, &names),
            value != expected,
            "{value}"
        );
        assert_eq!(redirected.replace(UNRESOLVABLE, "X"), expected);
    }
}

#[test]
fn host_names_may_equal_roles_listeners_and_passwords() {
    let lines = "listeners=BROKER://broker:9092\ninter.broker.listener.name=BROKER\n\
        listener.security.protocol.map=BROKER:SSL,CONTROLLER:PLAINTEXT\n\
        listener.name.broker.ssl.key.password=broker\nplugin.host=broker";
    let nodes = [node(1, "broker", lines), node(100, "controller", CONTROLLER)];
    let (settings, omitted) = rewrite(&nodes, &mut LegacyCluster::default());
    assert_eq!(settings[0]["process.roles"], "broker");
    assert_eq!(settings[1]["process.roles"], "controller");
    assert_eq!(omitted, "the address in plugin.host, which was made unreachable");
}

#[test]
fn dynamic_configs_are_rewritten_too() {
    let mut nodes = nodes("");
    nodes[0].dynamic = configs(&[(LISTENERS, "PLAINTEXT://:9092"), ("cordoned.log.dirs", "/data/1")]);
    let mut cluster = LegacyCluster {
        broker_configs: BTreeMap::from([
            (
                None,
                configs(&[("metric.reporters", "a.Reporter"), ("log.retention.ms", "1")]),
            ),
            (Some(NodeId(1)), nodes[0].dynamic.clone()),
            (
                Some(NodeId(2)),
                configs(&[(LISTENERS, "PLAINTEXT://192.0.2.2:9092")]),
            ),
        ]),
        topic_configs: BTreeMap::from([("t".to_owned(), configs(&[("remote.storage.enable", "true")]))]),
        ..LegacyCluster::default()
    };
    let (settings, _) = rewrite(&nodes, &mut cluster);
    let own = [
        (LISTENERS, &*settings[0][LISTENERS]),
        ("cordoned.log.dirs", &settings[0]["log.dirs"]),
    ];
    let expected = [
        (None, configs(&[("log.retention.ms", "1")])),
        (Some(NodeId(1)), configs(&own)),
    ];
    assert_eq!(cluster.broker_configs, BTreeMap::from(expected));
    assert!(cluster.topic_configs["t"].is_empty());
}

#[test]
fn external_mechanisms_are_removed_or_replaced() {
    let (broker, omitted) = rewrite_broker(
        "listeners=IN://:9092,OUT://:9192\ninter.broker.listener.name=IN\n\
         listener.security.protocol.map=IN:SASL_PLAINTEXT,OUT:SASL_SSL,CONTROLLER:SASL_SSL\n\
         listener.name.in.gssapi.sasl.jaas.config=x\nlistener.name.out.sasl.enabled.mechanisms=OAUTHBEARER,SCRAM-SHA-512",
    );
    assert_eq!(
        broker["listener.name.out.sasl.enabled.mechanisms"],
        "SCRAM-SHA-512"
    );
    for key in [
        "listener.name.in.sasl.enabled.mechanisms",
        "sasl.mechanism.inter.broker.protocol",
        "sasl.mechanism.controller.protocol",
    ] {
        assert_eq!(broker[key], "PLAIN", "{key}");
    }
    assert!(!broker.contains_key("listener.name.in.gssapi.sasl.jaas.config"));
    assert_eq!(omitted.matches("Kerberos or OAUTHBEARER").count(), 3, "{omitted}");
}

#[test]
fn each_custom_principal_builder_gets_a_listener() {
    let (broker, _) = rewrite_broker(
        "listeners=PLAINTEXT://:9092,SSL://:9192\nprincipal.builder.class=a.A\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT\n\
         listener.name.ssl.principal.builder.class=a.B",
    );
    let class = |name: &str| &broker[&format!("listener.name.rehearsal_{name}.principal.builder.class")];
    assert_eq!([class("builder_0"), class("builder_1")], ["a.A", "a.B"]);
    assert_eq!(class("broker"), principals::DEFAULT_BUILDER);
    assert!(broker[LISTENERS].contains("REHEARSAL_BUILDER_1://127.0.0.1:"));
}

#[test]
fn only_allowed_options_of_kafka_opts_are_passed_on() {
    let view = crate::copies::testing::view(
        "KAFKA_OPTS",
        "-javaagent:x.jar=7071:x.yml -Dcom.sun.management.jmxremote.port=9999 -Dhttp.proxyHost=192.0.2.1 \
         -Djava.security.auth.login.config=/etc/jaas.conf --add-opens a/b=c -Xlog:gc -Dmade.up=1 -Djute.maxbuffer=9",
    );
    let (sandbox, mut omitted) = (sandbox(&nodes("")), BTreeSet::new());

    let options = sandbox.jvm_options(&view, false, &mut omitted);
    let trusted = sandbox.jvm_options(&view, true, &mut BTreeSet::new());

    let known = "-Djava.security.auth.login.config=/copies/etc/jaas.conf --add-opens=a/b=c";
    assert_eq!(options.join(" "), format!("{known} -Djute.maxbuffer=9"));
    assert_eq!(
        trusted.join(" "),
        format!("{known} -Dmade.up=1 -Djute.maxbuffer=9")
    );
    let dropped = "-javaagent:x.jar -Dcom.sun.management.jmxremote.port -Dhttp.proxyHost -Xlog:gc -Dmade.up";
    assert!(omitted.first().unwrap().ends_with(dropped), "{omitted:?}");
}

#[test]
fn jaas_file_of_a_node_names_only_copies_and_no_other_system() {
    let text =
        r#"KafkaServer { a.B required file="file://localhost/etc/passwd" url="https://192.0.2.1/a"; };"#;
    let view = crate::copies::testing::view("KAFKA_OPTS", "");
    let text = sandbox(&nodes("")).jaas_file(text, &view, &mut BTreeSet::new());
    assert!(
        text.contains("file:/copies/etc/passwd") && !text.contains("192.0.2.1"),
        "{text}"
    );
}

#[test]
fn guard_rejects_what_the_rewriting_missed() {
    let nodes = nodes("");
    let (sandbox, empty) = (sandbox(&nodes), LegacyCluster::default());
    let (valid, _) = rewrite_broker("");
    for (key, value) in [
        (LISTENERS, "PLAINTEXT://b1:9092"),
        (LISTENERS, "PLAINTEXT://:9094"),
        (CONTROLLER_QUORUM_VOTERS, "100@192.0.2.1:9097"),
        ("plugin.url", "http://localhost/secret"),
        ("log.dirs", "/elsewhere"),
        ("log.dirs", "/plan/scratch/../../elsewhere"),
        ("plugin.file", "file:/data/100/x"),
    ] {
        let mut settings = valid.clone();
        settings.insert(key.to_owned(), value.to_owned());
        let node = SandboxNode {
            planned: &nodes[0],
            settings,
        };
        let error = sandbox.guard(&[node], &empty, &[]).unwrap_err().to_string();
        assert!(
            error.starts_with(&format!("server.properties: {key} has a")),
            "{error}"
        );
        assert!(!error.contains(value), "{error}");

        let cluster = LegacyCluster {
            broker_configs: BTreeMap::from([(None, configs(&[(key, value)]))]),
            ..LegacyCluster::default()
        };
        assert!(sandbox.guard(&[], &cluster, &[]).is_err(), "{key}={value}");
    }
    assert!(sandbox.guard(&[], &empty, &["-Dx=c1:9093".to_owned()]).is_err());
}

#[test]
fn guard_rejects_a_plan_inside_a_log_directory() {
    let error = sandbox(&nodes("log.dirs=/plan")).guard(&[], &LegacyCluster::default(), &[]);
    assert_eq!(
        error.unwrap_err().to_string(),
        "the plan is inside the log directory /plan; move it"
    );
}
