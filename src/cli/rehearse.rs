//! `kraft-bridge rehearse`

use std::path::PathBuf;

use anyhow::{bail, ensure};
use clap::Args;
use kraft_bridge_guard::activity::PlanRecording;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_plan::{Plan, Program};
use kraft_bridge_protocol::text::short_list;
use kraft_bridge_rehearsal::{Installation, node_plugins, rehearse};
use kraft_bridge_site::containers::Deployment;
use kraft_bridge_site::{Placement, containers};
use kraft_bridge_terminal::Output;

use super::Outcome;
use super::plan_args::PlanArgs;
use crate::workflows::plan_check::check_plan;

/// Boot and check the target Kafka with a plan's files.
///
/// Has Kafka validate every node's files and load its classes. Then starts the controllers and the brokers on
/// loopback with those files, the live cluster's metadata and empty replicas. Checks that the quorum forms, that the
/// brokers register, open their listeners and forward requests, that ACL decisions are unchanged, and that a new topic
/// gets the old defaults. In a large cluster, one broker per distinct configuration is started.
///
/// The nodes cannot reach the cluster's addresses or directories, and the cluster is not changed. Each node needs up
/// to 1 GB of memory, and its key stores must be in the plan, or on this host for a plan from --broker-config. JAVA_HOME and CLASSPATH apply as in
/// Kafka's scripts. Of KAFKA_OPTS, the nodes get only known system properties, such as the JAAS file.
///
/// Exit status: 0 if no check failed, 1 if one did or the plan has blockers, 2 if the rehearsal could not be run.
#[derive(Debug, Args)]
pub(crate) struct Rehearse {
    #[command(flatten)]
    plan: PlanArgs,
    /// Installation of the target Kafka release. Only its libs directory is used. Omit it if the plan has the
    /// archive of that release, or is for containers, which are rehearsed in a temporary container of the target image.
    /// Repeat it with each earlier release of an online migration, which then validates the intermediate files. Kafka 3.9
    /// also loads the controllers' plugins.
    #[arg(long, value_name = "DIR")]
    kafka_home: Vec<PathBuf>,
    /// Run the plugins that `plan` has copied from the brokers' hosts on this host, as your user. Also passes on
    /// the system properties in KAFKA_OPTS that a plugin may need.
    #[arg(long)]
    trust_plugins: bool,
    /// Skip the checks of the plan, which the calling kraft-bridge has run on the original.
    #[arg(long, hide = true)]
    checked: bool,
}

impl Rehearse {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let plan = self.plan.load()?;
        // With `--checked`, the calling kraft-bridge records.
        let recording = (!self.checked).then(|| PlanRecording::begin(&plan)).flatten();
        let outcome = self.rehearse(&plan, out)?;
        recording.map_or(Ok(()), |recording| recording.save(&plan))?;
        Ok(outcome)
    }

    fn rehearse(self, plan: &Plan, out: &mut Output) -> anyhow::Result<Outcome> {
        let (mut homes, mut unpacked) = (self.kafka_home, Vec::new());
        let placement = Placement::load(plan)?;
        if let Placement::Containers(deployment) = &placement {
            ensure!(
                homes.is_empty(),
                "this plan is rehearsed in its target image; remove --kafka-home"
            );
            return rehearse_in_container(plan, deployment, self.trust_plugins, out);
        }
        let plugins = short_list(node_plugins(plan)?);
        ensure!(
            plugins.is_empty() || self.trust_plugins,
            "the rehearsal would run copies of the brokers' plugins on this host: {plugins}; add \
             --trust-plugins if you trust every user who can write them"
        );
        if let Placement::Hosts(fleet) = &placement
            && homes.is_empty()
        {
            let bridge = plan.has_plugins_on_bridge().then_some(Program::KafkaBridge);
            for program in [Program::KafkaNew].into_iter().chain(bridge) {
                let directory = tempfile::tempdir()?;
                homes.push(fleet.unpack(plan, program, directory.path())?);
                unpacked.push(directory);
            }
        }
        let release = plan.manifest.release;
        let [kafka, earlier @ ..] = &homes[..] else {
            bail!("--kafka-home is missing; pass the directory of Kafka {release}");
        };
        let kafka = Installation::find(kafka, release.line())?;
        let oldest = plan
            .manifest
            .intermediate_files()
            .into_keys()
            .next()
            .unwrap_or(Release::V3_9.line());
        let earlier = earlier.iter().map(|home| Installation::find(home, oldest));
        let earlier = earlier.collect::<anyhow::Result<Vec<_>>>()?;
        if !self.checked && !is_clear(plan, out)? {
            return Ok(Outcome::ProblemsFound);
        }
        let report = rehearse(plan, &kafka, &earlier, self.trust_plugins, &mut |check| {
            if out.is_json() { Ok(()) } else { out.print(check) }
        })?;
        out.print(&report)?;
        Ok(Outcome::from_success(report.is_success()))
    }
}

fn rehearse_in_container(
    plan: &Plan,
    deployment: &Deployment,
    trusts_plugins: bool,
    out: &mut Output,
) -> anyhow::Result<Outcome> {
    if !is_clear(plan, out)? {
        return Ok(Outcome::ProblemsFound);
    }
    containers::rehearse::rehearse(&deployment.cluster(plan), trusts_plugins, out.is_json())
        .map(Outcome::from_success)
}

/// Checks the plan, and prints the result if it has blockers.
fn is_clear(plan: &Plan, out: &mut Output) -> anyhow::Result<bool> {
    let checked = check_plan(plan)?;
    if !checked.is_clear() {
        out.print_with(&checked, &checked.conclusion())?;
    }
    Ok(checked.is_clear())
}
