//! Checks for reading across leader failures, and after the majority is lost.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use kraft_bridge_harness::{Properties, pause};
use serde_json::Value;

use super::controllers::Controllers;
use super::dump::{PROGRAM, dump, lines, of_type};

/// Timeout for a new leader.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(30);

/// A `dump --follow` process with its output in a file, killed on drop.
pub(crate) struct Follower {
    child: Child,
    output: PathBuf,
}

impl Follower {
    pub(crate) fn start(controllers: &Controllers) -> Follower {
        let output = controllers.dir.path().join("followed");
        let child = Command::new(PROGRAM)
            .args(["--json", "dump", "--follow", &controllers.uri()])
            .stdout(File::create(&output).unwrap())
            .stderr(Stdio::inherit())
            .spawn()
            .unwrap();
        Follower { child, output }
    }

    fn lines(&self) -> Vec<Value> {
        lines(&fs::read_to_string(&self.output).unwrap())
    }

    /// Waits for the `LeaderChange` record of a leader other than `old`. Returns its id.
    pub(crate) fn leader(&self, old: Option<i64>) -> i64 {
        let poll = Duration::from_millis(100);
        for _ in 0..ELECTION_TIMEOUT.as_millis() / poll.as_millis() {
            let found = self.lines();
            let last = of_type(&found, "LeaderChange")
                .last()
                .map(|line| &line["data"]["leaderId"]);
            match last.and_then(Value::as_i64) {
                Some(leader) if Some(leader) != old => return leader,
                _ => pause(poll),
            }
        }
        panic!("no leader after {old:?} within {ELECTION_TIMEOUT:?}");
    }
}

impl Drop for Follower {
    fn drop(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// Asserts that a reader from before the failover and a new one see the same log. Returns the new leader.
pub(crate) fn assert_reads_survive_failover(
    dead: i64,
    controllers: &Controllers,
    follower: &Follower,
) -> i64 {
    let leader = follower.leader(Some(dead));
    let fresh = dump(&controllers.uri(), None).unwrap();
    let followed = follower.lines();
    let common = fresh.len().min(followed.len());
    assert_eq!(records(&fresh[..common]), records(&followed[..common]));
    assert_eq!(
        of_type(&fresh, "LeaderChange").last().unwrap()["data"]["leaderId"],
        leader
    );
    leader
}

pub(crate) fn assert_dump_fails_without_leader(controllers: &Controllers) {
    let file = controllers.dir.path().join("reader.properties");
    Properties::new()
        .with("default.api.timeout.ms", 4_000)
        .with("request.timeout.ms", 2_000)
        .write(&file)
        .unwrap();
    let uri = controllers.uri();
    let error = dump(&uri, Some(&file)).unwrap_err();
    let addresses = uri.trim_start_matches("kafka://");
    assert!(
        error.contains(&format!("no quorum leader found at {addresses} after 4")),
        "{error}"
    );
    assert!(error.contains("is not accepting connections"), "{error}");
}

fn records(lines: &[Value]) -> Vec<&Value> {
    lines.iter().filter(|line| line["kind"] != "batch").collect()
}
