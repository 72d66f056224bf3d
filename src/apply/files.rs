//! The files that `apply` keeps in `PLAN/state`, next to the journal.

use std::path::PathBuf;

pub(super) use kraft_bridge_observe::journal::{read_json, write_json};
use kraft_bridge_plan::sequencer::Goal;
use kraft_bridge_plan::{Node, Plan};
use kraft_bridge_protocol::NodeId;
pub(super) use kraft_bridge_site::files::{append, logs, read, recreate, remove, tasks};
use sha2::{Digest, Sha256};

/// Returns the directory with the offsets that the brokers had when they stopped.
pub(super) fn offsets(plan: &Plan) -> PathBuf {
    plan.state().join("offsets")
}

/// Returns the empty file that exists if a broker is known to have no marker of a revert.
pub(super) fn unmarked(plan: &Plan, broker: NodeId) -> PathBuf {
    plan.state().join(format!("unmarked-{broker}"))
}

/// Returns the file with the samples of a broker's segments. Another build may sample differently.
pub(super) fn samples(plan: &Plan, node: &Node) -> PathBuf {
    let build = hex::encode(Sha256::digest(super::BUILD));
    plan.state().join(format!("samples-{}-{build:.8}.json", node.id))
}

/// Returns the file with the findings of a goal's steps.
pub(super) fn findings(plan: &Plan, goal: Goal) -> PathBuf {
    plan.state().join(match goal {
        Goal::Migrate => "findings.json",
        Goal::RollBack => "rollback-findings.json",
        Goal::Revert(_) | Goal::UndoRevert => "revert-findings.json",
    })
}

/// Returns the log with every line of the runs, also those that the terminal omits.
pub(super) fn run_log(plan: &Plan) -> PathBuf {
    logs(plan).join("runs.log")
}

/// Returns the list of the paths that remain changed on the hosts.
pub(super) fn changed_paths(plan: &Plan) -> PathBuf {
    plan.state().join("changed-on-hosts.txt")
}

/// Returns the latest parity report.
pub(super) fn report(plan: &Plan) -> PathBuf {
    plan.state().join("parity-report.html")
}

/// Returns the file with the [`config_digest`] of the last `preflight` that passed.
pub(super) fn checked_digest(plan: &Plan) -> PathBuf {
    plan.state().join("checked.sha256")
}

/// Returns a digest of all configuration files in the plan.
pub(super) fn config_digest(plan: &Plan) -> anyhow::Result<String> {
    let mut digest = Sha256::new();
    for node in &plan.manifest.nodes {
        for stage in plan.manifest.stages(node) {
            digest.update(Sha256::digest(read(&plan.config(node, stage))?));
        }
    }
    Ok(hex::encode(digest.finalize()))
}
