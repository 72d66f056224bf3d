//! Creates a plan for a migration in progress, or for a cluster that was migrated.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, bail, ensure};
use itertools::Itertools;
use kraft_bridge_admin::BrokerClient;
use kraft_bridge_config::keys::ZOOKEEPER_METADATA_MIGRATION_ENABLE;
use kraft_bridge_config::{ClientConfig, Properties, View};
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_files::atomic_file::write_new;
use kraft_bridge_health::{Phase, version};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::translate::ids;
use kraft_bridge_migration::zk::SCHEME;
use kraft_bridge_observe::cluster::once::{QuorumState, apache_controllers, is_open, voter_address};
use kraft_bridge_observe::cluster::running_configs;
use kraft_bridge_plan::document::Document;
use kraft_bridge_plan::generate::{
    Adoption, BrokerFile, Changes, Draft, Generated, MIGRATION_MIN, Options, Order, Origin, log_dir_pattern,
    take_trust,
};
use kraft_bridge_plan::sequencer::ApacheProcess;
use kraft_bridge_plan::{ConfirmedResources, ControllerKind, Method, RunningConfig};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_tunnel::Route;

use super::{PlanRequest, client, known, source, versions};

type Voters = BTreeMap<NodeId, Endpoint>;

/// Returns the settings of a node that connects to an existing quorum; `None` if there is no sign of one.
pub(super) fn detect(request: &PlanRequest, files: &[BrokerFile]) -> Option<Properties> {
    if let Some(file) = files.iter().find(|file| file.uses_controllers()) {
        return Some(file.values().clone());
    }
    let controllers = request
        .options
        .controllers
        .iter()
        .map(|(id, endpoint)| (*id, endpoint));
    let open =
        controllers.filter(|(_, endpoint)| request.from.is_none() && is_open(endpoint, &request.view.route));
    let running = known(running_configs(
        open,
        ClientConfig::load_or_default(None, &request.view),
    ));
    let settings = running
        .values()
        .find(|config| config.uses_controllers())?
        .properties();
    // This host connects with the settings of the controller's listener.
    let own = ConfirmedResources::new(&request.view, files.iter().map(BrokerFile::values));
    let allowed = settings
        .with_prefix("")
        .filter(|(key, value)| own.allows(key, value));
    Some(Properties::default().with_overrides(allowed))
}

/// The state of a migration that has begun.
pub(super) struct Begun<'a> {
    adoption: Adoption<'a>,
    quorum: QuorumState,
    voters: Voters,
    processes: Vec<Option<ApacheProcess>>,
    /// The controllers' settings.
    running: BTreeMap<NodeId, RunningConfig>,
    zookeeper: Document,
    /// The metadata in the source of truth.
    pub(super) cluster: LegacyCluster,
}

/// Reads the quorum that `node` connects to. The `files` need not include those of all brokers.
pub(super) fn read<'a>(
    request: &PlanRequest,
    files: &'a [BrokerFile],
    node: Properties,
    zookeeper_jaas: Option<&Path>,
) -> anyhow::Result<Begun<'a>> {
    let view = &request.view;
    let connect = request.from.as_deref().map(|from| {
        from.strip_prefix(SCHEME)
            .context("the files belong to a migration that has begun, so --from must be a zk:// address")
    });
    let (connect, adoption) = (connect.transpose()?, Adoption::new(files, node));
    let configured = adoption.controllers(view);
    let servers = configured
        .iter()
        .map(|(_, endpoint)| endpoint)
        .chain(request.options.controllers.values());
    let first = servers
        .clone()
        .next()
        .context("the files list no controller; pass --controller")?;
    let mut for_controllers = adoption.controller_client(first)?;
    if !adoption.has_migrating_broker() {
        require_usable_listener(&for_controllers, first, view)?;
    }
    if let Some(file) = &request.command_config {
        take_trust(&mut for_controllers, Document::load(file)?.values());
    }
    let quorum = QuorumState::read(
        servers.clone().cloned().sorted().dedup(),
        &client(&for_controllers, view)?,
        None,
    )
    .with_context(|| quorum_failure(servers, &view.route))?;
    let voters = voters(&quorum, &configured, &request.options.controllers, &view.route)?;
    let processes = apache_controllers(voters.values(), &client(&for_controllers, view)?)?;
    let addresses = voters.iter().map(|(id, endpoint)| (*id, endpoint));
    let mut running = known(running_configs(addresses, client(&for_controllers, view)));
    adoption.complete(&mut running);
    let zookeeper = adoption.zookeeper(&Vec::from_iter(running.values()), connect, view)?;
    let cluster = cluster(&quorum, &zookeeper, zookeeper_jaas, view)?;
    Ok(Begun {
        adoption,
        quorum,
        voters,
        processes,
        running,
        zookeeper,
        cluster,
    })
}

/// Fails if a controller rejects the settings that the brokers would get. Their stores may not be on this host.
fn require_usable_listener(settings: &Document, controller: &Endpoint, view: &View) -> anyhow::Result<()> {
    let client = client(settings, view)
        .ok()
        .and_then(|it| BrokerClient::new(&it).ok());
    match client.map(|mut it| it.connect(controller)) {
        Some(Err(error)) if error.is_permanent() => bail!(
            "the brokers' settings do not work for the controller at {controller}: {error}\n\
             To continue, restart one broker in migration mode with stores for that listener, and run this command again. \
             If no broker has run in migration mode, stopping the controllers undoes the migration"
        ),
        _ => Ok(()),
    }
}

fn quorum_failure<'a>(servers: impl Iterator<Item = &'a Endpoint>, route: &Route) -> String {
    let down = servers
        .filter(|it| !is_open(it, route))
        .sorted()
        .dedup()
        .join(", ");
    if down.is_empty() {
        return "cannot adopt the migration, although its controllers are running".to_owned();
    }
    format!(
        "cannot adopt the migration, because no controller runs at {down}. If it was rolled back, so that the znode \
         /controller names a broker, never start its controllers again: see \"An earlier attempt was rolled back by \
         hand\" in docs/guides/troubleshooting.md. Otherwise, start them"
    )
}

/// Returns the generated files, the plan that has the settings of the running nodes too, and the phase.
pub(super) fn adopt(request: &PlanRequest, begun: Begun<'_>) -> anyhow::Result<(Generated, Draft, Phase)> {
    let Begun {
        adoption,
        quorum,
        voters,
        processes,
        mut running,
        zookeeper,
        cluster,
    } = begun;
    let view = &request.view;
    let kind = controller_kind(request, &quorum, &processes)?;
    let mut options = options(request, &quorum, voters, &running, kind)?;
    options.has_dynamic_quorum |= adoption.has_dynamic_quorum();
    let has_upgraded_broker = releases(&quorum)
        .min()
        .is_some_and(|it| it.line() > Release::V3_9.line());
    ensure!(
        request.source_release.is_some() || quorum.phase != Phase::DualWrite || !has_upgraded_broker,
        "brokers run Kafka 4, so the cluster no longer shows which release a rollback has to start; add \
         --source-release with the release from before the migration, such as 3.6.2"
    );
    let mut origin = origin(request, &quorum, zookeeper);
    let mut generated = adoption.generate(&cluster, &options, &origin)?;
    let for_brokers = match &request.command_config {
        Some(file) => Properties::read(file)?.resolved_for_client(view),
        None => generated.broker_client.values().resolved_for_client(view),
    };
    let brokers = generated
        .manifest
        .brokers()
        .filter_map(|node| Some((node.id, node.broker.as_ref()?)))
        .collect_vec();
    running.extend(known(running_configs(
        brokers.iter().copied(),
        ClientConfig::decode(&for_brokers),
    )));
    adoption.complete_brokers(&cluster, &mut running);
    // A broker's release or protocol version can be older than the metadata version.
    let releases = versions::query(brokers, &cluster, &for_brokers).into_values();
    let oldest = releases.flatten().chain(adoption.migration_protocol()).min();
    if let Some(oldest) =
        oldest.filter(|oldest| *oldest < origin.protocol && request.source_release.is_none())
    {
        origin.release = oldest;
        generated = adoption.generate(&cluster, &options, &origin)?;
    }
    if let Some(Order::AfterFinalize(reason)) = &mut generated.order
        && options.upgrades_after_finalize
        && !request.options.upgrades_after_finalize
    {
        "the migration has begun in that order".clone_into(reason);
    }
    report_gaps(&mut generated, request, &origin, &running);

    let changes = Changes {
        running,
        controller_files: adoption.controller_files(),
        ..Changes::default()
    };
    let draft =
        Draft::new(&generated, request.zookeeper_jaas.as_deref(), view).refresh(&cluster, &changes)?;
    generated.configs = draft.configs();
    let unconfirmed = draft
        .findings
        .iter()
        .filter(|finding| finding.code == Code::SettingNotConfirmed);
    generated.findings.extend(unconfirmed.cloned());
    Ok((generated, draft, quorum.phase))
}

/// Returns the kind of controller whose steps lead from the running `processes` to the target release.
fn controller_kind(
    request: &PlanRequest,
    quorum: &QuorumState,
    processes: &[Option<ApacheProcess>],
) -> anyhow::Result<ControllerKind> {
    let target = request.options.release;
    let is_dedicated = quorum
        .status
        .voters
        .iter()
        .all(|it| !quorum.image.brokers.contains_key(&it.node_id));
    let has_steps = match quorum.phase {
        Phase::Zookeeper => false,
        Phase::Finalized => {
            let is_unfinished = processes
                .iter()
                .flatten()
                .any(|it| it.is_migrating || it.release < Some(target))
                || releases(quorum).any(|it| it.line() < target.line());
            is_unfinished
                && is_dedicated
                && target >= Release::V3_9
                && (!request.has_method || request.options.method == Method::Online)
        }
        _ => true,
    };
    let kind = if has_steps && processes.iter().all(Option::is_some) {
        ControllerKind::Apache
    } else {
        ControllerKind::KraftBridge
    };
    ensure!(
        request
            .options
            .controller_kind
            .is_none_or(|it| it == kind || !has_steps),
        "the controllers of this migration are not of that kind; omit --controllers. To replace Apache Kafka's, then run \
         `kraft-bridge plan --refresh PLAN --controllers kraft-bridge`"
    );
    // The steps replace kraft-bridge controllers with Apache Kafka's only after the brokers' upgrade.
    let is_replaced =
        kind == ControllerKind::KraftBridge && processes.iter().flatten().any(|it| !it.is_migrating);
    if let Some(newest) = releases(quorum).max().filter(|_| is_replaced) {
        ensure!(
            newest.line() >= target.line(),
            "a plan cannot upgrade the brokers from Kafka {newest} under these controllers; to adopt the cluster for \
             `revert`, pass their release as --release-version"
        );
    }
    Ok(kind)
}

/// Returns the actual voters.
fn voters(
    quorum: &QuorumState,
    configured: &[(Option<NodeId>, Endpoint)],
    given: &Voters,
    route: &Route,
) -> anyhow::Result<Voters> {
    let mut voters = Voters::new();
    for voter in &quorum.status.voters {
        let id = voter.node_id;
        let in_file = configured
            .iter()
            .filter(|(other, _)| *other == Some(id))
            .map(|(_, it)| it);
        let address = voter_address(voter, in_file.chain(given.get(&id)), route);
        voters.insert(
            id,
            address
                .with_context(|| format!("the address of controller {id} is unknown; pass --controller"))?,
        );
    }
    ensure!(
        given.keys().all(|id| voters.contains_key(id)),
        "the voters of the running quorum are {}; pass those as --controller, or omit the option",
        voters.keys().join(", ")
    );
    Ok(voters)
}

fn cluster(
    quorum: &QuorumState,
    settings: &Document,
    jaas: Option<&Path>,
    view: &View,
) -> anyhow::Result<LegacyCluster> {
    let zookeeper = || {
        let directory = tempfile::tempdir()?;
        let file = directory.path().join("zookeeper.properties");
        write_new(&file, &settings.to_bytes())?;
        anyhow::Ok(source(&file, None, jaas, view)?.read()?.cluster)
    };
    let id = match &quorum.status.cluster_id {
        Some(id) => id.clone(),
        None => ids::cluster_id(&zookeeper()?).context("ZooKeeper has no cluster id; check the chroot")?,
    };
    let cluster = quorum.cluster(&id, zookeeper)?;
    ensure!(
        ids::cluster_id(&cluster).as_ref() == Some(&id),
        "the controllers belong to cluster {id}, which is not the one in ZooKeeper; check --controller and \
         zookeeper.connect"
    );
    Ok(cluster)
}

/// Returns the releases of the live brokers in KRaft mode. The registrations that `migrate` writes have no epoch.
fn releases(quorum: &QuorumState) -> impl Iterator<Item = KafkaVersion> {
    let live = quorum
        .image
        .brokers
        .values()
        .filter(|broker| !broker.fenced && broker.broker_epoch.0 >= 0);
    live.filter_map(|broker| version::from_registration(broker)?.parse().ok())
}

fn options(
    request: &PlanRequest,
    quorum: &QuorumState,
    controllers: Voters,
    running: &BTreeMap<NodeId, RunningConfig>,
    kind: ControllerKind,
) -> anyhow::Result<Options> {
    let mut options = Options {
        controllers,
        controller_kind: Some(kind),
        ..request.options.clone()
    };
    let (oldest, target) = (releases(quorum).min(), options.release.line());
    let is_outdated = oldest.is_some_and(|it| it.line() < target);
    let is_online = kind == ControllerKind::Apache
        || !matches!(quorum.phase, Phase::Zookeeper | Phase::Finalized)
        || running
            .values()
            .any(|it| it.properties().is_true(ZOOKEEPER_METADATA_MIGRATION_ENABLE));
    if !request.has_method {
        // Only an online migration has steps that upgrade brokers in KRaft mode.
        let needs_upgrade = is_outdated
            && options
                .controllers
                .keys()
                .all(|id| !quorum.image.brokers.contains_key(id));
        options.method = if is_online || needs_upgrade {
            Method::Online
        } else {
            Method::Offline
        };
    }
    ensure!(
        !is_online || options.method == Method::Online,
        "an online migration is in progress; pass --method online, or stop its controllers if it was rolled back"
    );
    if let Some(release) = oldest {
        check_release(release, options.release, options.method)?;
    }
    options.upgrades_after_finalize |= is_outdated || quorum.phase == Phase::Finalized;
    options.has_dynamic_quorum |= quorum.is_dynamic;
    // For the controllers that are down. The others get the directory that they report.
    let dedicated = running
        .iter()
        .filter(|(id, _)| !quorum.image.brokers.contains_key(id));
    let files = Vec::from_iter(dedicated.map(|(id, config)| (*id, config.properties())));
    if let Some(pattern) = log_dir_pattern(&files) {
        options.controller_log_dir = pattern;
    }
    Ok(options)
}

/// Fails unless brokers that are `running` a release in KRaft mode run `target` after the remaining steps.
fn check_release(running: KafkaVersion, target: Release, method: Method) -> anyhow::Result<()> {
    ensure!(
        running.line() <= target.line(),
        "--release-version {target} would downgrade the brokers from Kafka {running}; pass that release"
    );
    // A broker after 3.9 counts as having had its last restart.
    let is_upgraded_later = method == Method::Online && running.line() <= Release::V3_9.line();
    ensure!(
        running.line() == target.line() || is_upgraded_later,
        "a broker runs Kafka {running} in KRaft mode, and no remaining step of an {method} migration upgrades it \
         to {target}; pass its release as --release-version, or upgrade the brokers first"
    );
    Ok(())
}

fn origin(request: &PlanRequest, quorum: &QuorumState, zookeeper: Document) -> Origin {
    let level = quorum.image.features.metadata_version();
    let protocol = level.map_or(Release::V3_9, |level| level.first_release().min(Release::V3_9));
    let running = releases(quorum)
        .min()
        .filter(|release| release.line() <= Release::V3_9.line());
    Origin {
        zookeeper,
        release: request
            .source_release
            .unwrap_or(running.unwrap_or(protocol.into()).max(MIGRATION_MIN)),
        is_exact: request.source_release.is_some()
            || !matches!(quorum.phase, Phase::Zookeeper | Phase::Finalized),
        protocol: protocol.into(),
    }
}

/// Adds the findings about what the cluster does not show.
fn report_gaps(
    generated: &mut Generated,
    request: &PlanRequest,
    origin: &Origin,
    running: &BTreeMap<NodeId, RunningConfig>,
) {
    let findings = &mut generated.findings;
    findings.retain(|finding| {
        ![Code::SourceReleaseUnknown, Code::ControllerFilesRequired].contains(&finding.code)
    });
    findings.extend(request.source_release.is_none().then(|| assumed_release(origin)));
    let ids = generated.manifest.nodes.iter().map(|node| node.id);
    findings.extend(ids.filter(|id| !running.contains_key(id)).map(not_read));
}

fn assumed_release(origin: &Origin) -> Finding {
    let problem = format!(
        "the cluster does not show its release before the migration; the plan assumes Kafka {}",
        origin.release
    );
    Code::SourceReleaseUnknown
        .at("/brokers/ids", problem)
        .with_advice(
            "the executor's program kafka-old must be that release",
            "if the migration began with another release, create a new plan with --source-release",
        )
}

fn not_read(id: NodeId) -> Finding {
    let finding = Code::SettingsNotChecked.at(format!("node {id}"), "it did not report its settings");
    finding.with_severity(Severity::Warning).with_advice(
        "its files in the plan may differ from its own, for example in a controller's log.dirs",
        "compare them, or start the node and run `kraft-bridge plan --refresh PLAN`",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn target_release_must_run_already_unless_a_step_upgrades_to_it() {
        for (running, offline, online) in [
            ("3.9", false, true),
            ("4.0", false, false),
            ("4.1", true, true),
            ("4.2", false, false),
        ] {
            let passes =
                |method| check_release(running.parse().unwrap(), "4.1".parse().unwrap(), method).is_ok();
            assert_eq!(
                [Method::Offline, Method::Online].map(passes),
                [offline, online],
                "{running}"
            );
        }
    }
}
