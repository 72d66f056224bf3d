//! The slow tests of whole migrations: `./test soak plan`.

mod advice;
mod apache;
mod busy;
mod certificates;
mod changes;
mod containers;
mod damaged_logs;
mod direct_writes;
mod first_checks;
mod gates;
mod hosts;
mod interference;
mod mishaps;
#[path = "../../../cli/mistakes/catalogue.rs"]
mod mistakes;
mod offline;
mod online;
mod pace;
mod pairs;
mod parallel;
mod replicas;
mod restarts;
mod secrets;
mod settings;
mod starts;
mod stop;
mod systemd;
mod transactions;

#[track_caller]
fn assert_contains(text: &str, expected: &str) {
    assert!(text.contains(expected), "expected {expected:?} in:\n{text}");
}

/// Asserts that one paragraph of `output` has both `code` and `subject`.
#[track_caller]
fn assert_finding(output: &str, code: &str, subject: &str) {
    let mut findings = output.split("\n\n");
    assert!(
        findings.any(|finding| finding.contains(code) && finding.contains(subject)),
        "{code} {subject}"
    );
}
