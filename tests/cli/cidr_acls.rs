//! Follows an ACL with a CIDR range through `migrate` and `verify`.

use std::fs;

use tempfile::TempDir;

use crate::support::{capture, kraft_bridge};

const ACLS: &str = r#"{"version":1,"acls":[
    {"principal":"User:a","permissionType":"Allow","operation":"Write","host":"*"},
    {"principal":"User:a","permissionType":"Deny","operation":"Write","host":"10.0.0.0/8"}]}"#;

fn cluster() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    capture(dir.path(), &[("/kafka-acl/Topic/orders", ACLS)]);
    dir
}

/// Runs a command on the cluster. Returns the exit code and stdout.
fn run(dir: &TempDir, arguments: &str) -> (Option<i32>, String) {
    let mut command = kraft_bridge();
    command.current_dir(dir).args(arguments.split(' '));
    let output = command.args(["--from", "cluster.capture"]).output().unwrap();
    (output.status.code(), String::from_utf8(output.stdout).unwrap())
}

#[test]
fn accepted_range_is_a_difference_until_the_advised_line_is_ignored() {
    let dir = cluster();
    let (code, text) = run(&dir, "migrate --output out");
    assert!(code == Some(1) && text.contains("error[cidr-acl]"), "{text}");
    let (code, text) = run(&dir, "migrate --output out --accept cidr-acl");
    assert_eq!(code, Some(0), "{text}");

    let (code, text) = run(&dir, "verify --target out");
    assert!(
        code == Some(1) && text.contains("User:a may Write Topic:orders from 10.0.0.0"),
        "{text}"
    );

    let (_, advice) = text.split_once("add the line `").unwrap();
    fs::write(dir.path().join("known"), advice.split_once('`').unwrap().0).unwrap();
    let (code, text) = run(&dir, "verify --target out --ignore known");
    assert!(code == Some(0) && text.contains("warning[cidr-acl]"), "{text}");
}

#[test]
fn range_is_a_warning_of_verify_before_kafka_4_4() {
    let dir = cluster();
    let (code, text) = run(
        &dir,
        "migrate --output out --accept cidr-acl --release-version 4.3",
    );
    assert_eq!(code, Some(0), "{text}");

    let (code, text) = run(&dir, "verify --target out");
    assert!(
        code == Some(0) && text.contains("treated as not matching"),
        "{text}"
    );
}
