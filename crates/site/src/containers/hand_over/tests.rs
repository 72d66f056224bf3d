use std::fs;

use kraft_bridge_plan::Program;
use serde_json::json;

use super::*;
use crate::containers::variables::Variables;
use crate::containers::{Exec, User};

pub(in crate::containers) fn variables(lines: &str) -> Variables {
    let pairs = lines.lines().filter_map(|line| line.trim().split_once('='));
    pairs
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

/// Returns the definition of a node with these settings. The only controller is 3000.
pub(in crate::containers) fn definition(id: i32, settings: &str) -> Definition {
    let manifest = json!({
        "format": 1, "clusterId": "one", "method": "offline", "release": "4.4", "sourceRelease": "3.9",
        "upgrade": "none", "keepsControllers": false, "hasDynamicQuorum": true, "accepted": [],
        "nodes": [{"id": 3000, "host": "c", "form": "properties", "controller": "c:9093"}],
    });
    let workload = Workload {
        node: NodeId(id),
        is_broker: id != 3000,
        program: Program::KafkaNew,
        stage: Stage::Final,
        is_original: false,
        hands_over: true,
        image: "new".to_owned(),
        user: User::default(),
        config: format!("node.id={id}\n{settings}").into_bytes(),
        environment: variables(
            "KAFKA_HEAP_OPTS=-Xmx1024m -Xms1G\nJAVA_TOOL_OPTIONS=\nKRAFT_BRIDGE_VARIABLES=",
        ),
        files: Default::default(),
    };
    let manifest = serde_json::from_value(manifest).unwrap();
    Definition::new(&manifest, workload, Entrypoint::Apache, &Variables::new(), false).unwrap()
}

#[test]
fn controller_gets_static_voters_and_advertises_nothing() {
    let settings =
        "process.roles=controller\nlisteners=C://:9093\nadvertised.listeners=C://c:9093\njmx.port=1";
    let expected = "CLUSTER_ID=one
        KAFKA_CONTROLLER_QUORUM_VOTERS=3000@c:9093
        KAFKA_LISTENERS=C://:9093
        KAFKA_NODE_ID=3000
        KAFKA_PROCESS_ROLES=controller";
    assert_eq!(definition(3000, settings).variables, variables(expected));
}

#[test]
fn passwords_are_derived_only_if_the_owner_has_named_their_files() {
    let direct = "advertised.listeners=SASL_SSL://a:1\nssl.key.password=p\n";
    let files = "ssl.keystore.filename=f\nssl.keystore.credentials=c\nssl.key.credentials=c";
    for (files, advertised) in [("", r"SASL_SSL\://a:1"), (files, "SASL_SSL://a:1")] {
        let variables = definition(1, &format!("{direct}{files}")).variables;
        assert_eq!(variables[ADVERTISED], advertised);
        assert_eq!(variables.contains_key("KAFKA_SSL_KEY_PASSWORD"), files.is_empty());
        assert!(variables.contains_key("KAFKA_OPTS"));
    }
}

#[test]
fn trial_rejects_another_file_and_a_failed_start() {
    let definition = definition(1, "listeners=A://:1\nssl.key.password=hidden");
    let run = |lines: &str, start: &str| {
        let dir = tempfile::tempdir().unwrap();
        fs::write(
            dir.path().join("rendered"),
            format!("node.id=1\nlisteners=A://:1\n{lines}"),
        )
        .unwrap();
        let setup = format!("cd {}; TMPDIR=$PWD", dir.path().display());
        definition
            .try_start(&Exec::new(["env"]), &setup, start)
            .map_err(|it| it.to_string())
    };
    let start = "$JAVA_HOME/bin/java -Xmx1G kafka.Kafka rendered";

    assert_eq!(run("ssl.key.password=hidden\nurl=other", start), Ok(()));
    assert_eq!(
        run("log.retention.hours=1", start).unwrap_err(),
        "the entrypoint of new gives node 1 no ssl.key.password instead of ssl.key.password=[redacted], \
         log.retention.hours=1 instead of no log.retention.hours"
    );
    let error = run("", "echo invalid hidden; exit 1").unwrap_err();
    assert!(
        error.contains("does not start node 1") && error.contains("invalid [redacted]"),
        "{error}"
    );
    let trace = r#"printf 'log4j:WARN No appenders\nException in thread "main" cause\n\tat Frame\n'; exit 1"#;
    assert_eq!(
        run("", trace).unwrap_err(),
        "the entrypoint of new does not start node 1\n  Exception in thread \"main\" cause"
    );
}

#[test]
fn copies_are_reported_unless_the_plan_generated_them() {
    let finding = |name: &str| copies("a", [name.to_owned()].into_iter()).map(|it| it.code);
    assert_eq!(
        [finding("/key.pem"), finding("controller-password")],
        [Some(Code::ValuesCopied), None]
    );
}

#[test]
fn diff_has_no_credential() {
    let new = "KAFKA_NUM_PARTITIONS: 3
KAFKA_CFG_SASL_JAAS_CONFIG: |
  Module required

  user_a=\"hidden\";
- KAFKA_PLUGIN_OPTION=hidden
- name: CLIENT_PASSWORD
  value: hidden
environment: {A: 1, PASSWORD: hidden}
keytool -storepass hidden
user_admin=\"hidden\";
# URL: https://a:hidden@host
KAFKA_OPTS: -Da=b -Dstore.password=hidden";
    let diff = diff("file", "", new);
    assert!(
        diff.contains("+KAFKA_NUM_PARTITIONS: 3") && !diff.contains("hidden"),
        "{diff}"
    );
}

#[test]
fn diff_shows_that_a_hidden_value_has_changed() {
    let file = |test: &str| format!("license: hidden\ntest: {test}\n");

    let diff = diff("file", &file("old"), &file("new"));

    let lines = " license: [redacted]\n-test: [redacted]\n+test: [redacted]\n";
    assert!(diff.ends_with(lines), "{diff}");
}

#[test]
fn diff_shows_only_listed_values() {
    let new = "x-shared: &shared
  region: hidden
services:
  kafka:
    image: kafka:4 # hidden
    command:
      - |
        export KAFKA_NODE_ID=1
        export LICENSE=hidden
    environment:
      <<: *shared
      user: hidden
      LICENSE: hidden
      TZ: UTC
      KAFKA_PLUGIN_PIN: 1234
      KAFKA_HEAP_OPTS: -Xmx1G
        -Dmade.up=hidden
      KAFKA_OPTS: -Xss1m -Dmade.up=hidden
  other:
    environment:
    - license=hidden
    - LOG_DIR=/logs
  flow: {environment: {license: hidden}}
env:
  - {name: license, value: hidden}
  - name: CLUSTER_ID
    value: one
  - value: hidden
    name: license";
    let diff = diff("file", "", new);

    assert!(!diff.contains("hidden") && !diff.contains("1234"), "{diff}");
    for shown in [
        "image: kafka:4",
        "export KAFKA_NODE_ID=1",
        "<<: *shared",
        "LICENSE: [redacted]",
        "TZ: UTC",
        "KAFKA_HEAP_OPTS: -Xmx1G",
        "- LOG_DIR=/logs",
        "value: one",
    ] {
        assert!(diff.contains(shown), "{shown} in {diff}");
    }
}

#[test]
fn trial_quotes_only_listed_values() {
    let mut definition = definition(1, "");
    definition.variables =
        variables("LICENSE=hidden-1\nKAFKA_OPTS=-Xss1m -Dmade.up=hidden-2\nTZ=Europe/Oslo");
    let directory = tempfile::tempdir().unwrap();
    let setup = format!("TMPDIR={}", directory.path().display());

    let result = definition.try_start(&Exec::new(["env"]), &setup, "echo hidden-1 hidden-2 Europe/Oslo");

    let error = result.unwrap_err().to_string();
    assert!(error.ends_with("[redacted] [redacted] Europe/Oslo"), "{error}");
}
