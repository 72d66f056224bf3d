//! The trust boundaries in SECURITY.md.

use std::fs;

use crate::apply::{offline_plan, run};
use crate::plan::plan;
use crate::support::capture;

#[test]
fn plan_with_an_invalid_host_is_not_loaded() {
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());
    let manifest = fs::read_to_string(plan.join("plan.json")).unwrap();
    for (valid, invalid) in [("c2.invalid\"", "{{ c2 }}\""), ("c2.invalid:", "-v:")] {
        fs::write(plan.join("plan.json"), manifest.replace(valid, invalid)).unwrap();
        for command in ["apply", "rollback", "revert"] {
            let (code, text) = run(command, &plan, &[]);
            assert!(code == 2 && text.contains("is not a host name"), "{text}");
        }
    }
}

#[test]
fn plan_shows_no_value_of_a_plugin() {
    let dir = tempfile::tempdir().unwrap();
    let mut command = plan(dir.path(), "offline", &[1, 2, 3]);
    let lines = "\ncreate.topic.policy.class.name=a.Policy\npolicy.passphrase=canary\n\
                 policy.header=Bearer canary\npolicy.url=https://a/canary\n";
    for id in 1..=3 {
        let file = dir.path().join(format!("{id}.properties"));
        fs::write(&file, fs::read_to_string(&file).unwrap() + lines).unwrap();
    }

    let text = format!("{:?}", command.output().unwrap());

    assert!(
        text.contains("+policy.header=[redacted]") && !text.contains("canary"),
        "{text}"
    );
}

#[test]
fn dump_shows_no_value_of_a_plugin() {
    let dir = tempfile::tempdir().unwrap();
    let data = r#"{"version":1,"config":{"plugin.header":"canary","compression.type":"lz4"}}"#;
    let paths = [
        "/config/brokers/1",
        "/config/topics/a",
        "/config/users/config/clients/a",
    ];

    let (_, text) = run("dump", &capture(dir.path(), &paths.map(|path| (path, data))), &[]);

    assert!(
        text.matches("lz4").count() == 3 && !text.contains("canary"),
        "{text}"
    );
}
