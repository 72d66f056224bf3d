//! The trust boundaries in SECURITY.md.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::apply::{offline_plan, run};
use crate::plan::plan;
use crate::support::{capture, tree};

#[test]
fn plan_with_an_invalid_host_is_not_loaded() {
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());
    let manifest = fs::read_to_string(plan.join("plan.json")).unwrap();
    for (valid, invalid) in [("127.0.9.5\"", "{{ c2 }}\""), ("127.0.9.5:", "-v:")] {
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

    let output = command.output().unwrap();

    let text = format!(
        "{output:?}{}",
        fs::read_to_string(dir.path().join("plan/runbook.md")).unwrap()
    );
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

/// Returns the output of `git add --all --dry-run` for the plan in `dir`.
fn staged(dir: &Path) -> String {
    let git = |arguments: &[&str]| {
        let mut command = Command::new("git");
        command
            .env_clear()
            .envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
        let output = command.current_dir(dir).args(arguments).output();
        let output = output.expect("cannot start git; run `apt-get install git`");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    git(&["init"]);
    git(&["add", "--all", "--dry-run", "plan"])
}

#[test]
fn git_stages_only_the_public_manifests_of_a_plan() {
    let dir = tempfile::tempdir().unwrap();
    let manifests = offline_plan(dir.path()).join("manifests");
    fs::create_dir(&manifests).unwrap();
    for name in ["kafka.yaml", "secrets.yaml"] {
        fs::write(manifests.join(name), "").unwrap();
    }

    assert_eq!(staged(dir.path()), "add 'plan/manifests/kafka.yaml'\n");
}

#[test]
fn control_characters_reach_neither_output_nor_logs() {
    let dir = tempfile::tempdir().unwrap();
    let (_, text) = run("dump", &capture(dir.path(), &[("/a\x1b[1m\x07", "")]), &[]);
    assert!(text.contains(r"/a\u001b[1m\u0007"), "{text:?}");

    // The warning about a truncated transaction log contains its path.
    let directory = dir.path().join("a\x07");
    let log = include_bytes!("../../fixtures/zookeeper/3.8.4/version-2/log.1");
    fs::create_dir(&directory).unwrap();
    fs::write(directory.join("log.1"), &log[..40]).unwrap();
    let (_, text) = run("dump", &directory.join("log.1"), &[]);
    assert!(text.contains("incomplete") && !text.contains('\x07'), "{text:?}");
}

#[test]
fn every_row_of_the_trust_table_names_existing_tests() {
    let roots = ["crates", "migration", "src", "tests/cli", "tests/kafka"];
    let files = roots
        .into_iter()
        .flat_map(|root| tree(Path::new(root)).into_values());
    let sources: String = files.filter_map(|bytes| String::from_utf8(bytes).ok()).collect();
    let lines = include_str!("../../SECURITY.md").lines();
    let rows = Vec::from_iter(lines.filter(|line| line.starts_with('|')).skip(2));

    assert!(!rows.is_empty());
    for name in rows
        .iter()
        .flat_map(|row| row.rsplit('|').nth(1).unwrap().split(','))
    {
        let name = name.trim_matches([' ', '`']);
        assert!(
            sources.contains(&format!("fn {name}() {{")),
            "there is no test {name:?}"
        );
    }
}
