//! Waits for conditions on the quorum's status, as reported by `kraft-bridge status`.

use std::collections::BTreeMap;
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::{Properties, now, pause};
use serde_json::Value;

use super::member::Member;
use super::quorum::Quorum;
use crate::PROGRAM;

/// Timeout of every wait, generous for busy machines.
const TIMEOUT: Duration = Duration::from_mins(3);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The quorum's status as reported by its leader.
#[derive(Clone, Debug)]
pub(crate) struct Status {
    pub(crate) leader: i32,
    pub(crate) epoch: i64,
    pub(crate) high_watermark: i64,
    /// Log end offset of each voter, or `None` if the leader has had no fetch from it.
    pub(crate) voters: BTreeMap<i32, Option<i64>>,
    pub(crate) observers: BTreeMap<i32, Option<i64>>,
    /// The entries of `retiredControllers`.
    pub(crate) retired: Vec<Value>,
}

impl Status {
    fn from_json(json: &Value) -> Option<Status> {
        let id = |value: &Value| i32::try_from(value.as_i64()?).ok();
        let ends = |list: &str| -> Option<BTreeMap<i32, Option<i64>>> {
            let mut ends = BTreeMap::new();
            for replica in json[list].as_array()? {
                let end = ends.entry(id(&replica["nodeId"])?).or_default();
                // A node that lost its directory is listed as two observers for a while.
                *end = replica["logEndOffset"].as_i64().max(*end);
            }
            Some(ends)
        };
        Some(Status {
            leader: id(&json["leaderId"])?,
            epoch: json["leaderEpoch"].as_i64()?,
            high_watermark: json["highWatermark"].as_i64()?,
            voters: ends("voters")?,
            observers: ends("observers")?,
            retired: json["retiredControllers"].as_array()?.clone(),
        })
    }
}

impl Quorum {
    /// Queries the status once. Returns `None` if there is no leader or no high watermark yet.
    pub(crate) fn status(&self) -> Option<Status> {
        let file = self.dir.path().join("status.properties");
        // Long enough to authenticate on a busy machine. Nodes that are known to be down are not contacted.
        let timeouts = Properties::new()
            .with("default.api.timeout.ms", 15_000)
            .with("request.timeout.ms", 10_000);
        self.case.client.clone().and(timeouts).write(&file).unwrap();
        let output = Command::new(PROGRAM)
            .args([
                "--json",
                "status",
                &format!("kafka://{}", self.addresses().join(",")),
            ])
            .arg("--command-config")
            .arg(&file)
            .output()
            .unwrap();
        Status::from_json(&serde_json::from_slice(&output.stdout).ok()?)
    }

    /// Waits until the status satisfies the predicate.
    pub(crate) fn wait_for(&self, description: &str, mut predicate: impl FnMut(&Status) -> bool) -> Status {
        let mut last = None;
        let deadline = now() + TIMEOUT;
        while now() < deadline {
            let status = self.status();
            match status {
                Some(status) if predicate(&status) => return status,
                status => last = status.or(last),
            }
            pause(POLL_INTERVAL);
        }
        panic!(
            "timed out after {TIMEOUT:?} waiting for {description}; last status: {last:?}\n{}",
            self.tails()
        );
    }

    /// Waits for a leader that has committed a record. Returns its id.
    pub(crate) fn leader(&self) -> i32 {
        self.wait_for("a leader", |_| true).leader
    }

    /// Waits for a leader, unless every available node would resign when elected.
    pub(crate) fn wait_for_stable_leader(&self) {
        let stays = |member: &Member| member.is_up() && member.kind.stays_leader();
        if self.members.iter().any(stays) {
            self.leader();
        }
    }

    /// Waits until these voters have replicated a record committed after the call. Returns the status.
    pub(crate) fn wait_until_caught_up(&self, voters: &[i32]) -> Status {
        let before = self.wait_for("a leader", |_| true);
        // Wait for a new record: the leader's offset for a wiped voter may be stale until then.
        let target = before.high_watermark + 1;
        self.wait_for(&format!("{voters:?} at {target}"), |status| {
            status.voters.keys().eq(voters)
                && status.voters.values().all(|end| *end >= Some(target))
                && status.high_watermark >= target
        })
    }

    /// Returns the tail of each node's output.
    fn tails(&self) -> String {
        let logs = self.members.iter().map(|member| {
            let output = std::fs::read(member.config.with_extension("out")).unwrap_or_default();
            let output = String::from_utf8_lossy(&output);
            let tail = kraft_bridge_harness::process::tail(&output);
            format!("--- node {} ({:?})\n{tail}\n", member.id, member.kind)
        });
        logs.collect()
    }
}
