//! The checks that kraft-bridge controllers run themselves, and that Apache Kafka's lack.

use kraft_bridge_diagnostics::Finding;
use kraft_bridge_migration::parity::summary::one_line_summary;
use kraft_bridge_migration::parity::{KraftSource, Verdict};
use kraft_bridge_migration::translate::project::Projection;
use kraft_bridge_observe::cluster::once::apache_controllers;
use kraft_bridge_observe::metadata::KraftMetadata;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::sequencer::Observation;
use kraft_bridge_plan::{Plan, check, quoted};
use kraft_bridge_terminal::error_message;

use super::quorum::Quorum;
use crate::VerifyOptions;

/// Reads the committed metadata of a plan's controllers.
pub(crate) fn read_log(plan: &Plan) -> anyhow::Result<KraftMetadata> {
    let quorum = Quorum::for_plan(plan)?;
    Ok(KraftMetadata::from_quorum(
        &quorum.uri,
        &quorum.config()?,
        Some(&plan.manifest.cluster_id),
    )?)
}

/// Reports the topic configs in the metadata log that the target release rejects.
pub(crate) fn rejected_topic_configs(plan: &Plan) -> anyhow::Result<Vec<Finding>> {
    let cluster = Projection::new(read_log(plan)?.wanted().replay.image()).cluster(&plan.manifest.cluster_id);
    Ok(check::rejected_topic_configs(&cluster, plan.manifest.release))
}

/// Adds the results of a full comparison and of [`rejected_topic_configs`] to an observation that lacks them.
pub(crate) fn complete(plan: &Plan, seen: &mut Observation) {
    let Some(state) = seen.migration.as_mut().filter(|it| it.needs_comparison) else {
        return;
    };
    if state.parity_problem.is_none() {
        state.parity_problem = match crate::verify(&Source::for_plan(plan), &VerifyOptions::for_plan(plan)) {
            Ok(report) => (report.verdict != Verdict::Equal).then(|| one_line_summary(&report)),
            Err(error) => Some(format!("not checked: {}", error_message(&error))),
        };
        state.blockers.extend(state.parity_problem.clone());
    }
    match rejected_topic_configs(plan) {
        Ok(findings) => state.blockers.extend(
            findings
                .into_iter()
                .map(|it| format!("{}: {}", it.path, it.problem)),
        ),
        Err(error) => seen.problems.push(format!(
            "the topic configs were not checked: {}",
            error_message(&error)
        )),
    }
}

/// Returns true if one of the plan's controllers is Apache Kafka's, and is known to run in migration mode.
pub(crate) fn has_zookeeper_sessions(plan: &Plan) -> bool {
    let read = || {
        apache_controllers(
            plan.manifest.voters().values(),
            &Quorum::for_plan(plan)?.config()?,
        )
    };
    read().is_ok_and(|all| all.iter().flatten().any(|it| it.is_migrating))
}

/// Returns the way forward if the controllers do not keep ZooKeeper up to date.
pub(crate) fn rescue(plan: &Plan) -> String {
    match plan.required_plugin() {
        None => format!(
            "to continue on kraft-bridge controllers, `kraft-bridge plan --refresh {} --controllers kraft-bridge`",
            quoted(&plan.path)
        ),
        Some(plugin) => format!(
            "fix the error in the active controller's log; kraft-bridge cannot replace it, because {plugin}"
        ),
    }
}
