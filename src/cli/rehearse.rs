//! `kraft-bridge rehearse`

use std::path::PathBuf;

use clap::Args;

use super::Outcome;
use super::plan_args::PlanArgs;
use crate::output::Output;
use crate::rehearsal::{Installation, rehearse};
use crate::workflows::plan_check::check_plan;

/// Boot and check the target Kafka with a plan's files.
///
/// Has Kafka validate every node's final file and load its classes. Then starts the controllers and the brokers on
/// loopback with those files, the live cluster's metadata and empty replicas. Checks that the quorum forms, that the
/// brokers register, open their listeners and forward requests, that ACL decisions are unchanged, and that a new topic
/// gets the old defaults. In a large cluster, one broker per distinct configuration is started.
///
/// The nodes cannot reach the cluster's addresses or directories, and the cluster is not changed. Each node needs up
/// to 1 GB of memory, and its key stores must be on this host. JAVA_HOME, CLASSPATH and KAFKA_OPTS apply as in
/// Kafka's scripts, except for agents and JMX.
///
/// Exit status: 0 if no check failed, 1 if one did or the plan has blockers, 2 if the rehearsal could not be run.
#[derive(Debug, Args)]
pub(crate) struct Rehearse {
    #[command(flatten)]
    plan: PlanArgs,
    /// Installation of the target Kafka release. Only its libs directory is used.
    #[arg(long, value_name = "DIR")]
    kafka_home: PathBuf,
}

impl Rehearse {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let plan = self.plan.load()?;
        let kafka = Installation::find(&self.kafka_home, plan.manifest.release)?;
        let checked = check_plan(&plan)?;
        if !checked.is_clear() {
            out.print_with(&checked, &checked.conclusion())?;
            return Ok(Outcome::ProblemsFound);
        }
        let report = rehearse(&plan, &kafka, &mut |check| {
            if out.is_json() { Ok(()) } else { out.print(check) }
        })?;
        out.print(&report)?;
        Ok(Outcome::from_success(report.is_success()))
    }
}
