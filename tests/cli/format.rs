//! Compares `format` with the known output of `kafka-storage format`.

use std::path::Path;

use crate::support::{controller, controller_with, kraft_bridge, tree};

const CLUSTER_ID: &str = "-Yk3vWq1xTLa0hM6tPz8sg";

fn format(config: &Path, arguments: &[&str]) -> assert_cmd::assert::Assert {
    kraft_bridge()
        .args(["format", "--cluster-id", CLUSTER_ID, "--config"])
        .arg(config)
        .args(arguments)
        .assert()
}

fn files(dir: &Path) -> Vec<String> {
    tree(dir).keys().map(|path| path.display().to_string()).collect()
}

#[test]
fn static_voter_gets_meta_properties_and_bootstrap() {
    let dir = tempfile::tempdir().unwrap();
    format(&controller(dir.path(), 3000, &[3000]), &[]).success();
    let data = dir.path().join("3000");
    assert_eq!(files(&data), ["bootstrap.checkpoint", "meta.properties"]);
    // Expected sizes are those of the files that Kafka's formatter writes.
    assert_eq!(tree(&data)[Path::new("bootstrap.checkpoint")].len(), 411);
}

#[test]
fn release_3_9_gets_its_own_bootstrap_records() {
    let dir = tempfile::tempdir().unwrap();
    format(
        &controller(dir.path(), 3000, &[3000]),
        &["--release-version", "3.9"],
    )
    .success();
    assert_eq!(
        tree(&dir.path().join("3000"))[Path::new("bootstrap.checkpoint")].len(),
        249
    );
}

#[test]
fn standalone_controller_is_the_only_voter() {
    let dir = tempfile::tempdir().unwrap();
    let config = controller_with(
        dir.path(),
        3000,
        "controller.quorum.bootstrap.servers=localhost:3000",
    );
    format(&config, &["--standalone"]).success();
    assert_eq!(
        files(&dir.path().join("3000")),
        [
            "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint",
            "bootstrap.checkpoint",
            "meta.properties"
        ]
    );
}

#[test]
fn initial_controller_uses_its_listed_directory_id() {
    let dir = tempfile::tempdir().unwrap();
    let config = controller_with(
        dir.path(),
        3000,
        "controller.quorum.bootstrap.servers=localhost:3000",
    );
    let list = "3000@localhost:3000:AAAAAAAAAAAAAAAAAAAB8g,3001@localhost:3001:AAAAAAAAAAAAAAAAAAAB8Q";
    format(&config, &["--initial-controllers", list]).success();
    let identity = tree(&dir.path().join("3000"))[Path::new("meta.properties")].clone();
    assert!(
        String::from_utf8(identity)
            .unwrap()
            .contains("directory.id=AAAAAAAAAAAAAAAAAAAB8g")
    );
}

#[test]
fn voters_must_be_specified_exactly_once() {
    let dir = tempfile::tempdir().unwrap();
    let static_config = controller(dir.path(), 3000, &[3000]);
    let dynamic_config = controller_with(
        dir.path(),
        3001,
        "controller.quorum.bootstrap.servers=localhost:3001",
    );
    format(&static_config, &["--standalone"]).code(2);
    format(&dynamic_config, &[]).code(2);
    format(&dynamic_config, &["--standalone", "--no-initial-controllers"]).code(2);
    format(&dynamic_config, &["--standalone", "--release-version", "3.8"]).code(2);
    let others = "3000@localhost:3000:AAAAAAAAAAAAAAAAAAAB8g";
    format(&dynamic_config, &["--initial-controllers", others]).code(2);
    assert_eq!(files(&dir.path().join("3001")), [""; 0]);
    format(&dynamic_config, &["--no-initial-controllers"]).success();
}

#[test]
fn formatted_directory_is_rejected() {
    let dir = tempfile::tempdir().unwrap();
    let config = controller(dir.path(), 3000, &[3000]);
    format(&config, &[]).success();
    let before = tree(dir.path());
    format(&config, &[]).code(2);
    assert_eq!(tree(dir.path()), before);
}
