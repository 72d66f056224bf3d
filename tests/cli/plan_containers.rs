//! The arguments for Compose and StatefulSets.

use std::fs;

use assert_cmd::Command;

use crate::plan::plan;
use crate::support::{kraft_bridge, names};

fn error(command: &mut Command) -> String {
    let stderr = String::from_utf8(command.assert().code(2).get_output().stderr.clone()).unwrap();
    Vec::from_iter(stderr.split_whitespace()).join(" ")
}

#[test]
fn plan_rejects_options_that_do_not_fit_the_platform() {
    for (arguments, expected) in [
        ("--compose c.yaml", "not provided: --method"),
        ("--compose c.yaml --statefulset kafka", "cannot be used with"),
        (
            "--compose c.yaml --broker-config b.properties",
            "cannot be used with",
        ),
        ("--compose c.yaml --namespace kafka", "cannot be used with"),
        (
            "--statefulset kafka --from cluster.capture",
            "cannot be used with",
        ),
        (
            "--statefulset kafka --controller-log-dir /data",
            "cannot be used with",
        ),
        (
            "--broker-config b.properties --image kafka",
            "cannot be used with",
        ),
    ] {
        let text = error(
            kraft_bridge()
                .args(["plan", "--output", "plan"])
                .args(arguments.split(' ')),
        );

        assert!(text.contains(expected), "{arguments}: {text}");
    }
}

#[test]
fn plan_names_the_missing_client_and_writes_nothing() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("compose.yaml"), "services: {}\n").unwrap();
    for (option, client) in [
        ("--compose=compose.yaml", "docker"),
        ("--statefulset=kafka", "kubectl"),
    ] {
        let arguments = ["plan", option, "--method=offline", "--output=plan"];

        let text = error(
            kraft_bridge()
                .current_dir(dir.path())
                .env("PATH", dir.path())
                .args(arguments),
        );

        assert!(text.contains(client), "{text}");
        assert_eq!(names(dir.path()), ["compose.yaml"]);
    }
}

#[test]
fn refresh_rejects_an_image_without_containers() {
    let dir = tempfile::tempdir().unwrap();
    plan(dir.path(), "offline", &[1, 2, 3]).assert().success();

    let text = error(
        kraft_bridge()
            .args(["plan", "--image=kafka", "--refresh"])
            .arg(dir.path().join("plan")),
    );

    assert!(
        text.contains("--image requires a plan that was created with --compose"),
        "{text}"
    );
}

#[test]
fn cleanup_of_a_quorum_requires_a_source() {
    let text = error(kraft_bridge().args(["step", "cleanup", "kafka://c1.invalid:9093"]));

    assert!(text.contains("a quorum requires --from"), "{text}");
}
