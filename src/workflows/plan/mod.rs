//! Generates the configuration of every node, and writes a plan directory. Changes nothing in the cluster.

mod adopt;
mod changes;
mod containers;
mod controllers;
mod details;
mod hosts;
mod refresh;
mod summary;
mod versions;
mod write;
mod zookeeper;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use kraft_bridge_config::keys::ZOOKEEPER_CONNECT;
use kraft_bridge_config::{
    ClientConfig, ConfigError, OperatorFiles, Properties, View, has_zookeeper_credentials,
};
use kraft_bridge_diagnostics::Acceptance;
use kraft_bridge_guard::activity::PlanRecording;
use kraft_bridge_guard::clients::{ClientOptions, Clients};
use kraft_bridge_health::Phase;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::zk::SCHEME;
use kraft_bridge_observe::cluster::once::is_open;
use kraft_bridge_observe::cluster::{Observer, RunningConfigs, running_configs};
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::document::Document;
use kraft_bridge_plan::generate::{
    BrokerFile, Draft, Generated, Generator, Options, ReportedVersions, take_trust,
};
use kraft_bridge_plan::sequencer::Scope;
use kraft_bridge_plan::zookeeper::has_loopback;
use kraft_bridge_plan::{Plan, RunningConfig};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_site::containers::images::ImageChoice;
use kraft_bridge_site::containers::{Gateway, Location};
use kraft_bridge_site::identity::{self, Claim};

pub(crate) use self::hosts::HostOptions;
pub(crate) use self::refresh::{RefreshRequest, refresh_plan};
use self::summary::Summary;
pub(crate) use self::write::save_accepted;
use super::plan_check::{FirstChecks, check_plan_with};

/// The inputs of [`create_plan`]. Each field is the command-line option of the same name.
#[derive(Debug)]
pub(crate) struct PlanRequest {
    /// Empty for hosts and containers, whose files are read from them.
    pub(crate) broker_configs: Vec<PathBuf>,
    pub(crate) images: Vec<ImageChoice>,
    pub(crate) hosts: HostOptions,
    pub(crate) from: Option<String>,
    pub(crate) zookeeper_jaas: Option<PathBuf>,
    pub(crate) command_config: Option<PathBuf>,
    pub(crate) source_release: Option<KafkaVersion>,
    /// False if `--method` was omitted, so that the one in `options` has no meaning.
    pub(crate) has_method: bool,
    /// False if `--release-version` was omitted.
    pub(crate) has_release: bool,
    pub(crate) options: Options,
    pub(crate) clients: ClientOptions,
    /// All values of `--accept`. Those in `options` are only the ones that the plan keeps.
    pub(crate) accepted: Vec<Acceptance>,
    /// The brokers that were found in containers, which are not an option.
    pub(crate) claims: Vec<Claim>,
    /// The brokers' files and network, which are not an option.
    pub(crate) view: View,
    /// The name by which SSH or Ansible reaches the first broker's host, which is not an option.
    pub(crate) first_host: Option<String>,
}

impl PlanRequest {
    fn operator_files(&self) -> Result<OperatorFiles, ConfigError> {
        OperatorFiles::load(self.command_config.as_deref(), self.zookeeper_jaas.as_deref())
    }
}

/// The content of a new plan.
struct NewPlan {
    generated: Generated,
    draft: Draft,
    /// The phase of the migration that the plan adopts; `None` if none has begun.
    adopted_in: Option<Phase>,
    /// The file with the credentials for ZooKeeper.
    zookeeper_jaas: Option<PathBuf>,
}

impl NewPlan {
    /// Notes that the brokers' files are copies in `staged`, which will move to `target`. The operator does not edit them.
    fn forget_given_files(&mut self, staged: &Path, target: &Path) {
        for node in &mut self.draft.manifest.nodes {
            node.original = None;
        }
        for finding in &mut self.generated.findings {
            finding.replace_path(&staged.to_string_lossy(), &target.to_string_lossy());
        }
    }
}

/// Reads the cluster, writes the plan to `directory` completely or not at all, and checks it.
///
/// # Errors
///
/// Fails if the directory is not empty, an input is unreadable, or no files can be generated. Blockers are part of
/// the result, not an error.
pub(crate) fn create_plan(
    mut request: PlanRequest,
    location: Option<Location>,
    directory: &Path,
    first_checks: FirstChecks,
) -> anyhow::Result<Summary> {
    request.options.accepted.retain(Acceptance::is_lasting);
    write::check_unused(directory)?;
    let (mut plan, new, _gateway) = match (location, request.hosts.access.take()) {
        (Some(location), _) => containers::create(&mut request, location, directory)?,
        (_, Some(access)) => hosts::create(&mut request, access, directory)
            .map(|(plan, new)| (plan, new, Gateway::default()))?,
        _ => create(&request, directory)?,
    };
    let (generated, adopted_in) = (new.generated, new.adopted_in);
    plan.manifest.accepted = request.accepted;
    let is_live = request.from.is_none();
    let recording = is_live.then(|| PlanRecording::begin(&plan)).flatten();
    let source = request.from.map(|from| Source::new(from, &plan.view));
    let mut report = check_plan_with(&plan, source, &[]).with_context(|| {
        format!(
            "cannot check the plan that was written to {}; run `kraft-bridge preflight` on it",
            plan.path.display()
        )
    })?;
    let (changes, accepted) = (
        changes::distinct(&generated.manifest, &generated.configs),
        &plan.manifest.accepted,
    );
    let status_pages = summary::status_pages(&generated);
    report.prepend("the brokers' files", generated.findings, None, accepted);
    report.add_clients(&plan, Clients::load(&plan)?.assess(&plan), accepted);
    if adopted_in.is_none() {
        report.add_first_checks(&plan, first_checks, is_live, accepted);
    }
    details::write(&plan, &changes, &report)?;
    recording.map_or(Ok(()), |recording| recording.save(&plan))?;
    // The report has the error if a client's file is invalid.
    let migration = adopted_in.and_then(|_| {
        let mut seen = Observer::new(&plan).ok()?.observe(Scope::Nodes);
        super::apache::complete(&plan, &mut seen);
        seen.migration
    });
    Ok(Summary {
        is_adopted: adopted_in.is_some(),
        phase: adopted_in,
        rescue: migration
            .as_ref()
            .filter(|it| it.stuck.is_some())
            .map(|_| super::apache::rescue(&plan)),
        migration,
        required_plugin: generated.required_plugin,
        changes,
        cost: generated.cost,
        status_pages,
        order: generated.order.map(|order| order.to_string()),
        report,
        rehearse_command: plan.rehearse_command(),
        path: plan.path,
        manifest: plan.manifest,
    })
}

/// Writes the plan for the brokers' files in `request`.
fn create(request: &PlanRequest, directory: &Path) -> anyhow::Result<(Plan, NewPlan, Gateway)> {
    let jaas = request.zookeeper_jaas.as_deref();
    let files = load_files(&request.broker_configs, jaas, &request.view)?;
    let new = draft(request, files, jaas)?;
    Ok((
        write::write(directory, &new, request, None)?,
        new,
        Gateway::default(),
    ))
}

fn load_files(paths: &[PathBuf], jaas: Option<&Path>, view: &View) -> anyhow::Result<Vec<BrokerFile>> {
    let files = paths.iter().map(|path| Ok(BrokerFile::load(path, jaas, view)?));
    files.collect()
}

/// Generates the files, or adopts those of a migration that has begun.
fn draft(request: &PlanRequest, files: Vec<BrokerFile>, jaas: Option<&Path>) -> anyhow::Result<NewPlan> {
    let view = &request.view;
    let jaas = with_zookeeper_credentials(jaas)?;
    let (generated, mut draft, adopted_in) = if let Some(node) = adopt::detect(request, &files) {
        let (generated, draft, phase) = adopt::adopt(request, adopt::read(request, &files, node, jaas)?)?;
        (generated, draft, Some(phase))
    } else {
        let generated = generate(request, files, jaas)?;
        let draft = Draft::new(&generated, request.zookeeper_jaas.as_deref(), view);
        (generated, draft, None)
    };
    if let Some(file) = &request.command_config {
        draft.broker_client = Document::load(file)?;
        take_trust(&mut draft.controller_client, draft.broker_client.values());
    }
    Ok(NewPlan {
        generated,
        draft,
        adopted_in,
        zookeeper_jaas: jaas.map(Path::to_owned),
    })
}

/// Checks those of the nodes' files from which an adoption takes the settings for the controllers and for ZooKeeper.
fn require_own_references(files: &[BrokerFile]) -> anyhow::Result<()> {
    let Some(for_controllers) = files.iter().find(|file| file.uses_controllers()) else {
        return Ok(());
    };
    let for_zookeeper = files
        .iter()
        .find(|file| file.values().get(ZOOKEEPER_CONNECT).is_some());
    for file in for_zookeeper.into_iter().chain([for_controllers]) {
        file.require_own_references(&files[0])?;
    }
    Ok(())
}

/// Drops a JAAS file that has only the credentials between brokers.
fn with_zookeeper_credentials(jaas: Option<&Path>) -> anyhow::Result<Option<&Path>> {
    Ok(match jaas {
        Some(file) if has_zookeeper_credentials(file)? => Some(file),
        _ => None,
    })
}

fn generate(
    request: &PlanRequest,
    files: Vec<BrokerFile>,
    zookeeper_jaas: Option<&Path>,
) -> anyhow::Result<Generated> {
    ensure!(
        request.has_method && !request.options.controllers.is_empty(),
        "the files are in ZooKeeper mode, so a plan needs --controller and --method; to adopt a migration that has \
         begun, pass its controllers, or the files that the brokers run with"
    );
    let view = &request.view;
    for file in &files {
        ZkBrokerConfig::decode(file.resolved())?;
    }
    let first = files.first().context("pass --broker-config")?.clone();
    let (mut source, mut cluster) = read_first(request, &first, zookeeper_jaas)?;
    let mut doubts = identity::unregistered(&request.claims, &identity::registrations(&cluster));
    // A capture need not have the registrations.
    doubts.retain(|_| request.from.is_none());
    identity::require_accepted(&doubts, &request.accepted)?;
    if !cluster.undecrypted_passwords.is_empty() {
        // Only the cluster shows which broker a file with a generated id belongs to.
        source.password_encoder = Generator::new(files.clone(), &cluster)?.password_encoder();
        cluster = source.read()?.cluster;
    }
    let generator = Generator::new(files, &cluster)?;
    let client = match &request.command_config {
        Some(file) => Properties::read(file)?.resolved_for_client(view),
        None => generator.broker_client().values().resolved_for_client(view),
    };
    let (mut releases, mut running) = (BTreeMap::new(), RunningConfigs::new());
    let reason = if request.from.is_some() {
        "--from does not connect to the brokers"
    } else {
        // A broker in KRaft mode is not registered in ZooKeeper.
        let registered = generator
            .endpoints()
            .filter(|(id, endpoint)| cluster.brokers.contains_key(id) || is_open(endpoint, &view.route));
        running = running_configs(registered, ClientConfig::decode(&client));
        releases = versions::query(generator.endpoints(), &cluster, &client);
        "it is not running"
    };
    require_zookeeper_mode(&running)?;
    let protocols: BTreeMap<_, KafkaVersion> = running
        .iter()
        .filter_map(|(id, config)| Some((*id, config.as_ref().ok()?.protocol.as_ref()?.parse().ok()?)))
        .collect();
    let generator =
        generator.with_running(|id| running.remove(&id).unwrap_or_else(|| Err(reason.to_owned())))?;
    let reported = generator.endpoints().map(|(id, _)| {
        let release = releases.remove(&id).unwrap_or_else(|| Err(reason.to_owned()));
        let versions = ReportedVersions {
            release: request.source_release.or(release.as_ref().ok().copied()),
            protocol: protocols.get(&id).copied(),
            failure: release.err(),
        };
        (id, versions)
    });
    let reported = reported.collect();
    let mut random = [0; 32];
    getrandom::fill(&mut random).context("cannot generate the password of the controller listener")?;
    let mut generated = generator.generate(&request.options, &reported, random)?;
    generated.findings.append(&mut doubts);
    generated.manifest.zookeeper = zookeeper::for_plan(request, &first, &generator).map(Box::new);
    Ok(generated)
}

fn require_zookeeper_mode(running: &RunningConfigs) -> anyhow::Result<()> {
    for (id, config) in running {
        ensure!(
            !config.as_ref().is_ok_and(RunningConfig::uses_controllers),
            "broker {id} runs in migration mode or KRaft mode; to adopt that migration, pass the files that the brokers \
             now run with, which have the controllers' credentials"
        );
    }
    Ok(())
}

/// Decodes client properties that have not been written yet.
fn client(file: &Document, view: &View) -> Result<ClientConfig, ConfigError> {
    ClientConfig::decode(&file.values().resolved_for_client(view))
}

/// Returns the settings of the nodes that could be read.
fn known(configs: RunningConfigs) -> BTreeMap<NodeId, RunningConfig> {
    configs
        .into_iter()
        .filter_map(|(id, config)| Some((id, config.ok()?)))
        .collect()
}

/// Reads `--from`, or else the ensemble of the `first` broker, which runs in ZooKeeper mode.
fn read_first(
    request: &PlanRequest,
    first: &BrokerFile,
    jaas: Option<&Path>,
) -> anyhow::Result<(Source, LegacyCluster)> {
    let elsewhere = zookeeper::before_read(request, first).filter(|_| request.from.is_none());
    let from = elsewhere
        .as_ref()
        .map(|address| format!("{SCHEME}{}", address.operator));
    let source = source(
        first.resolved().path(),
        from.or(request.from.clone()),
        jaas,
        &request.view,
    )?;
    let mut read = source.read();
    if let Some(address) = elsewhere {
        read = read.context(format!(
            "the brokers reach ZooKeeper as {}, so this host has tried {}. Open that port, and remove a loopback \
             clientPortAddress from ZooKeeper's file; or run kraft-bridge on the broker's host",
            address.brokers, address.operator
        ));
    } else if source.from.strip_prefix(SCHEME).is_some_and(has_loopback) {
        read = read.context(
            "cannot read ZooKeeper at a loopback address. If it runs on another host, pass a copy of each broker's file \
             with an address in zookeeper.connect that this host can reach",
        );
    }
    Ok((source, read?.cluster))
}

/// Returns `from`, or else the ensemble in a broker's ZooKeeper-mode `config`.
fn source(config: &Path, from: Option<String>, jaas: Option<&Path>, view: &View) -> anyhow::Result<Source> {
    // The address is explicit, because `Source` recognizes a properties file only by its extension.
    let live = || anyhow::Ok(ZkBrokerConfig::load(config, view)?.uri());
    Ok(Source {
        old_config: Some(config.to_owned()),
        zookeeper_jaas: jaas.map(Path::to_owned),
        ..Source::new(from.map_or_else(live, Ok)?, view)
    })
}
