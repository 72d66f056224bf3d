//! `plan --refresh`: updates a plan for a cluster that has changed. Changes nothing in the cluster.

mod commit;
mod membership;
mod read;
mod summary;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use kraft_bridge_diagnostics::{Acceptance, Code, Finding, accept, count_blockers};
use kraft_bridge_guard::clients::{ClientOptions, Clients};
use kraft_bridge_health::Phase;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_observe::cluster::RunningConfigs;
use kraft_bridge_observe::journal::Journal;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::generate::{BrokerFile, Changes, Draft};
use kraft_bridge_plan::sequencer::{Goal, Position, position};
use kraft_bridge_plan::{ControllerKind, Manifest, Node, Plan, Stage, removal};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_site::containers::attach;
use kraft_bridge_site::containers::images::ImageChoice;

use self::read::{Reader, Seen};
use self::summary::Refreshed;
use super::hosts::{HostOptions, HostRefresh};
use super::{changes, containers, details, load_files};
use crate::workflows::plan_check::{FirstChecks, check_plan_with};

/// The inputs of [`refresh_plan`]. Each field is an option of `plan`.
#[derive(Debug)]
pub(crate) struct RefreshRequest {
    pub(crate) broker_configs: Vec<PathBuf>,
    pub(crate) removed: Vec<NodeId>,
    pub(crate) controllers: BTreeMap<NodeId, Endpoint>,
    pub(crate) controller_kind: Option<ControllerKind>,
    pub(crate) controller_log_dir: Option<String>,
    pub(crate) accepted: Vec<Acceptance>,
    pub(crate) images: Vec<ImageChoice>,
    pub(crate) hosts: HostOptions,
    pub(crate) from: Option<String>,
    pub(crate) upgrades_after_finalize: bool,
    pub(crate) clients: ClientOptions,
}

/// Reads the configuration of each node's process on its host.
pub(crate) type ProcessReader<'a> = &'a mut dyn FnMut(&Plan, &[&Node]) -> RunningConfigs;

/// Reads the cluster, updates the plan in `directory` completely or not at all, and checks it.
///
/// # Errors
///
/// Fails if the plan is locked, an input is unreadable, or the request contradicts the cluster. Blockers are part of
/// the result, not an error.
pub(crate) fn refresh_plan(
    request: &RefreshRequest,
    directory: &Path,
    processes: ProcessReader<'_>,
    first_checks: FirstChecks,
) -> anyhow::Result<Refreshed> {
    let unlocked = Plan::load_for_refresh(directory)?;
    let journal = Journal::open(&unlocked)?;
    commit::complete(&unlocked)?;
    let plan = Plan::load(directory)?;
    let position = position(&plan.manifest, journal.entries())?;
    let result = refresh(request, plan, position, processes, first_checks);
    // After an interrupted commit, the next refresh completes the manifest.
    if let Ok(unchanged) = Plan::load(directory)
        && !result.as_ref().is_ok_and(|refreshed| !refreshed.is_rejected)
    {
        containers::forget_removed(&unchanged)?;
    }
    result
}

fn refresh(
    request: &RefreshRequest,
    mut plan: Plan,
    position: Position,
    processes: ProcessReader<'_>,
    first_checks: FirstChecks,
) -> anyhow::Result<Refreshed> {
    ensure!(
        request.images.is_empty() || !position.is_in_hand_over() || position.is_at_hand_over,
        "the image cannot change during the hand-over; first complete `kraft-bridge apply PLAN`, if necessary with \
         `--accept hand-over-unavailable`"
    );
    if plan.manages_nodes() {
        // A plan of version 0.3.0 lacks the record, which must not include what this refresh reads from the nodes.
        plan.save_operator_files(&plan.operator_files()?)?;
    }
    let mut log_dir = request.controller_log_dir.clone();
    let has_new_containers = containers::refresh(&plan, &request.images, &request.accepted, &mut log_dir)?;
    let mut hosts = HostRefresh::begin(&plan, &request.hosts, &request.accepted)?;
    let _gateway = attach(&mut plan)?;
    let old = Draft::load(&plan)?;
    let mut changes = Changes {
        files: given_files(&plan, request)?,
        accepted: [&plan.manifest.accepted[..], &request.accepted].concat(),
        ..Changes::default()
    };
    if changes.files.is_empty() && request.removed.is_empty() {
        changes.files = hosts.edited_files(&plan)?;
    }
    let mut reader = Reader {
        plan: &plan,
        draft: &old,
        request,
        processes,
    };
    let mut seen = reader.cluster(&position, &mut changes)?;
    changes.files.extend(hosts.add_brokers(&plan, &seen.cluster)?);
    membership::check_removed(&plan, request, &position, &seen)?;
    changes.removed.clone_from(&request.removed);
    changes.controllers = Some(membership::controllers(&plan, request, &position, &seen)?);
    changes.controller_log_dir = log_dir;
    reader.settings(&mut seen, &mut changes)?;
    plan.view.route.require_reliable_probes()?;
    let mut new = old.refresh(&seen.cluster, &changes)?;
    if request.upgrades_after_finalize {
        postpone_upgrade(&plan, &mut new.manifest, &position, &seen)?;
    }

    if let Some(kind) = request
        .controller_kind
        .filter(|kind| *kind != plan.manifest.controller_kind)
    {
        check_replacement(&plan, &position, &seen)?;
        new.manifest.controller_kind = kind;
    }
    let mut result = Refreshed::new(&plan, position.clone(), &seen);
    result.has_new_containers = has_new_containers;
    result.needs_rollback = membership::needs_rollback(&plan, &new.manifest.voters(), &position, &seen);
    let mut findings = lost_partitions(request, &plan.manifest, &new.manifest, &seen.cluster);
    findings.extend(new.shortened_retention(&old, &changes.running));
    accept(&mut findings, &request.accepted);
    if count_blockers(&findings) > 0 {
        result.is_rejected = true;
        result
            .report
            .prepend("changes in the cluster", findings, None, &[]);
        return Ok(result);
    }
    let lasting = request
        .accepted
        .iter()
        .filter(|it| it.is_lasting() && !plan.manifest.accepted.contains(it));
    // Another image may support the hand-over.
    new.manifest
        .accepted
        .retain(|it| request.images.is_empty() || it.code() != Code::HandOverUnavailable);
    new.manifest.accepted.extend(lasting.cloned());
    let cluster = seen.outdated.is_none().then_some(&seen.cluster);
    let unwritten = Plan {
        manifest: new.manifest.clone(),
        ..plan.clone()
    };
    let clients = Clients::load(&plan)?.update(&unwritten, &position, &request.clients)?;
    hosts.place(&new.manifest, !request.controllers.is_empty())?;
    result.previous = commit::commit(&plan, &old, &new, cluster, &hosts.exporter_ports(&unwritten)?)?;
    clients.save(&plan)?;

    plan.manifest = Plan::load(&plan.path)?.manifest;
    containers::forget_removed(&plan)?;
    result.has_new_hosts = hosts.save(&plan)?;
    result.describe(
        &plan,
        changes::between(&old, &new),
        membership::voter_commands(&plan, &seen),
    );
    // `revert` has its own checks.
    if position.revert.is_none() {
        let source = request.from.as_ref().map(|from| Source::new(from, &plan.view));
        result.report = check_plan_with(&plan, source, &changes.accepted)
            .context("the plan is refreshed, but cannot be checked; run `kraft-bridge preflight` on it")?;
        if position.goal == Goal::Migrate || position.next.is_none() {
            result
                .report
                .add_clients(&plan, clients.assess(&plan), &changes.accepted);
        }
    }
    let differences = changes::distinct(&new.manifest, &new.configs());
    findings.extend(
        [
            new.pending(&changes.running),
            new.findings,
            seen.findings,
            hosts.findings(&request.accepted),
        ]
        .concat(),
    );
    let skipped = seen.outdated.map(|_| "the controllers do not respond");
    result
        .report
        .prepend("changes in the cluster", findings, skipped, &[]);
    if !result.has_begun && !plan.started().exists() {
        result
            .report
            .add_first_checks(&plan, first_checks, request.from.is_none(), &changes.accepted);
        details::write(&plan, &differences, &result.report)?;
    }
    Ok(result)
}

/// Fails unless kraft-bridge controllers can continue the plan's migration. They accept the same files and directories.
fn check_replacement(plan: &Plan, position: &Position, seen: &Seen) -> anyhow::Result<()> {
    ensure!(
        plan.manifest.migrates_with_apache(),
        "--controllers apache needs a new plan; if this one has begun, first run `{}`",
        plan.command(Goal::RollBack)
    );
    ensure!(
        !position.is_past_rollback && seen.quorum.iter().all(|it| it.phase != Phase::Finalized),
        "the migration is past the point of no return; omit --controllers"
    );
    match plan.required_plugin() {
        Some(plugin) => bail!("kraft-bridge controllers cannot continue this migration, because {plugin}"),
        None => Ok(()),
    }
}

/// Moves the upgrade to the target release after the finalization, unless the brokers run that release anyway.
fn postpone_upgrade(plan: &Plan, new: &mut Manifest, position: &Position, seen: &Seen) -> anyhow::Result<()> {
    if !new.upgrades_in_dual_write
        || new.broker_program(Stage::Migration).newest_release(new) == new.release.line()
    {
        return Ok(());
    }
    let has_begun = |node: &Node| {
        let registration = seen
            .quorum
            .as_ref()
            .and_then(|quorum| quorum.image.brokers.get(&node.id));
        registration.is_some_and(|broker| !broker.is_migrating_zk_broker)
            || position
                .running
                .get(&node.id)
                .is_some_and(|launch| launch.stage == Stage::Final)
            || position.down.contains(&node.id)
    };
    ensure!(
        !plan.manifest.brokers().any(has_begun),
        "the order of the restarts cannot change while a broker is restarting or in KRaft mode; omit \
         --upgrade-after-finalize, or first run `{}`",
        plan.command(Goal::RollBack)
    );
    new.upgrades_in_dual_write = false;
    Ok(())
}

/// Reports the partitions whose only copy is on a broker that this refresh removes.
fn lost_partitions(
    request: &RefreshRequest,
    old: &Manifest,
    new: &Manifest,
    cluster: &LegacyCluster,
) -> Vec<Finding> {
    let removed = request
        .removed
        .iter()
        .filter(|id| !old.removed_brokers.contains(id));
    Vec::from_iter(removed.filter_map(|id| removal::only_copies(new, cluster, *id)))
}

/// Reads the given files. Until `apply` replaces the brokers' own files, adds those that were edited.
fn given_files(plan: &Plan, request: &RefreshRequest) -> anyhow::Result<Vec<BrokerFile>> {
    let mut paths = request.broker_configs.clone();
    if paths.is_empty() && !plan.started().exists() {
        let staying = plan
            .manifest
            .brokers()
            .filter(|node| !request.removed.contains(&node.id));
        paths.extend(staying.filter_map(|node| {
            let path = node.original.clone()?;
            (fs::read(&path).ok()? != fs::read(plan.given(node.id)).ok()?).then_some(path)
        }));
    }
    load_files(&paths, plan.existing_zookeeper_jaas().as_deref(), &plan.view)
}
