//! The program with which `apply` has a node's own Kafka validate its files.

use std::fs::{self, File};
use std::path::Path;
use std::process::Command;

use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{Product, libs};
use kraft_bridge_node::kafka::validation::{self, CLASS, CLASS_NAME, Validation};

const ZOOKEEPER_MODE: &str = "zookeeper.connect=localhost:2181\n";
const KRAFT_MODE: &str = "process.roles=broker\nnode.id=1\ncontroller.quorum.voters=2@localhost:9093\n\
                          controller.listener.names=CONTROLLER\n";

/// Returns the verdicts of a Kafka release.
pub(super) fn validate(version: &str, files: &[&[u8]]) -> Vec<Validation> {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join(format!("{CLASS_NAME}.class")), CLASS).unwrap();
    fs::write(dir.path().join("input"), validation::input(files)).unwrap();
    let libs = libs(Product::Kafka, version).unwrap();
    let output = Command::new("java")
        .args(validation::jvm_options(&Default::default()))
        .args([
            "-cp",
            &format!("{}:{}/*", dir.path().display(), libs.display()),
            CLASS_NAME,
        ])
        .stdin(File::open(dir.path().join("input")).unwrap())
        .output()
        .unwrap();
    validation::results(
        files,
        &String::from_utf8_lossy(&[output.stdout, output.stderr].concat()),
    )
}

#[test]
fn embedded_class_matches_its_source() {
    let make = Path::new(env!("CARGO_MANIFEST_DIR")).join("crates/node/src/kafka/validation/make");
    let dir = tempfile::tempdir().unwrap();

    assert!(Command::new(&make).arg(dir.path()).status().unwrap().success());

    let built = fs::read(dir.path().join(format!("{CLASS_NAME}.class"))).unwrap();
    assert!(built == CLASS, "run {} with JDK 17", make.display());
}

#[test]
fn every_release_accepts_a_valid_file_and_names_the_mistake_in_another() {
    for (version, valid) in [
        ("1.1.1", ZOOKEEPER_MODE),
        (KAFKA_3_9, ZOOKEEPER_MODE),
        (KAFKA_NEWEST, KRAFT_MODE),
    ] {
        let invalid = format!("{valid}replica.fetch.wait.max.ms=99000");

        let results = validate(version, &[valid.as_bytes(), invalid.as_bytes()]);

        assert!(
            matches!(&results[..], [Validation::Accepted, Validation::Rejected(error)] if error.contains("replica.fetch.wait.max.ms")),
            "{version}: {results:?}"
        );
    }
}

#[test]
fn value_that_only_the_service_has_is_not_a_rejection() {
    let package = "org.apache.kafka.common.config.provider";
    for (version, valid) in [(KAFKA_3_9, ZOOKEEPER_MODE), (KAFKA_NEWEST, KRAFT_MODE)] {
        let files = [("File", "/none:threads"), ("EnvVar", "NONE")].map(|(provider, name)| {
            format!(
                "{valid}config.providers=p\nconfig.providers.p.class={package}.{provider}ConfigProvider\n\
                 num.io.threads=${{p:{name}}}"
            )
        });

        let results = validate(version, &files.each_ref().map(String::as_bytes));

        assert!(
            matches!(
                &results[..],
                [Validation::NotChecked(_), Validation::NotChecked(_)]
            ),
            "{version}: {results:?}"
        );
    }
}
