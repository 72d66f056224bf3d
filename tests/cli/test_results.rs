//! Tests `tests/harness/results`, which decides what the test report shows as passed.

use assert_cmd::Command;

/// Creates a repository in which the first commit has one passed and one failed test, and the second has no results.
const SETUP: &str = r#"
    mkdir -p tests/harness docs/reference
    cp "$0"/tests/harness/{results,report.awk} tests/harness
    touch docs/reference/support.md
    echo /target >.gitignore
    results() { bash tests/harness/results "$@"; }
    commit() { git -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m "$@"; }
    record() { echo "$1 [ 60.0s] (1/2) binary $2" | results record fast; }
    git init -q; git add .; commit first
    record PASS a; record FAIL b
    commit second
    printf 'binary %s\n' a b | results expect fast
"#;

fn run(script: &str) {
    let dir = tempfile::tempdir().unwrap();
    let mut command = Command::new("bash");
    command
        .env_remove("CARGO_TARGET_DIR")
        .env("GIT_CONFIG_GLOBAL", "/dev/null")
        .current_dir(dir.path());
    command
        .args(["-exc", &format!("{SETUP}{script}"), env!("CARGO_MANIFEST_DIR")])
        .assert()
        .success();
}

#[test]
fn report_names_the_commit_of_imported_and_repeated_results() {
    run(r#"
        results export HEAD~ | results import
        [ "$(results pending fast)" = b ]
        record PASS b
        results status fast
        for commit in HEAD~ HEAD; do
          results report fast | grep -F "| $(git rev-parse --short=8 $commit) | 1 | 0 | 0 | 1.0 |"
        done
    "#);
}

#[test]
fn committed_results_are_resumed_in_a_clone() {
    run(r#"
        record PASS a
        results export >tests/results.txt
        git add .; commit report
        git clone -q . target/clone; cd target/clone
        results import <tests/results.txt
        printf 'binary %s\n' a b | results expect fast
        [ "$(results pending fast)" = b ]
    "#);
}

#[test]
fn import_does_not_hide_a_later_failure() {
    run(r#"
        record FAIL a
        results export HEAD~ | results import
        [ "$(results pending fast | xargs)" = 'a b' ]
    "#);
}

#[test]
fn output_of_a_test_is_not_a_result() {
    run(r#"
        record '        PASS' a
        record '            PASS' b
        [ "$(results pending fast)" = b ]
    "#);
}

#[test]
fn import_rejects_other_branches_and_uncommitted_changes() {
    run(r"
        record PASS b; results export >target/saved
        commit rewritten --amend
        results import <target/saved 2>&1 | grep 'not an ancestor'
        touch change; record PASS b
        results export | results import 2>&1 | grep 'without changes'
    ");
}
