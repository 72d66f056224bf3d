//! Generates the configuration of every node, and writes a plan directory. Changes nothing in the cluster.

mod adopt;
mod changes;
mod containers;
mod refresh;
mod summary;
mod versions;
mod write;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use kraft_bridge_admin::{RunningConfigs, running_configs};
use kraft_bridge_config::{ClientConfig, ConfigError, Properties, has_zookeeper_credentials};
use kraft_bridge_diagnostics::Acceptance;
use kraft_bridge_health::Phase;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_plan::document::Document;
use kraft_bridge_plan::generate::{BrokerFile, Draft, Generated, Generator, Options, ReportedVersions};
use kraft_bridge_plan::{Plan, RunningConfig};
use kraft_bridge_protocol::NodeId;

pub(crate) use self::refresh::{RefreshRequest, refresh_plan};
use self::summary::Summary;
pub(crate) use self::write::save_accepted;
use super::Source;
use super::clients::{ClientOptions, Clients};
use super::plan_check::check_plan_with;
use crate::containers::Location;
use crate::containers::images::ImageChoice;
use crate::observe::once::is_open;

/// The inputs of [`create_plan`]. Each field is the command-line option of the same name.
#[derive(Debug)]
pub(crate) struct PlanRequest {
    /// Empty for containers, whose files are read from them.
    pub(crate) broker_configs: Vec<PathBuf>,
    pub(crate) images: Vec<ImageChoice>,
    pub(crate) from: Option<String>,
    pub(crate) zookeeper_jaas: Option<PathBuf>,
    pub(crate) command_config: Option<PathBuf>,
    pub(crate) source_release: Option<KafkaVersion>,
    /// False if `--method` was omitted, so that the one in `options` has no meaning.
    pub(crate) has_method: bool,
    pub(crate) options: Options,
    pub(crate) clients: ClientOptions,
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
) -> anyhow::Result<Summary> {
    let accepted = request.options.accepted.clone();
    request.options.accepted.retain(Acceptance::is_lasting);
    let (mut plan, generated, adopted_in) = match location {
        Some(location) => containers::create(&mut request, location, directory)?,
        None => create(&request, directory)?,
    };
    plan.manifest.accepted = accepted;
    let source = request.from.map_or_else(|| Source::for_plan(&plan), Source::new);
    let mut report = check_plan_with(&plan, &source, &[]).with_context(|| {
        format!(
            "cannot check the plan that was written to {}; run `kraft-bridge preflight` on it",
            plan.path.display()
        )
    })?;
    let (changes, accepted) = (changes::distinct(&generated), &plan.manifest.accepted);
    let status_pages = summary::status_pages(&generated);
    report.prepend("the brokers' files", generated.findings, None, accepted);
    report.add_clients(Clients::load(&plan)?.assess(&plan), accepted);
    Ok(Summary {
        is_adopted: adopted_in.is_some(),
        is_finalized: adopted_in == Some(Phase::Finalized),
        changes,
        cost: generated.cost,
        status_pages,
        order: generated.order.map(|order| order.to_string()),
        report,
        has_containers: plan.has_containers(),
        path: plan.path,
        manifest: plan.manifest,
    })
}

/// Writes the plan. Also returns the phase if it adopts a migration that has begun.
fn create(request: &PlanRequest, directory: &Path) -> anyhow::Result<(Plan, Generated, Option<Phase>)> {
    write::check_unused(directory)?;
    let jaas = request.zookeeper_jaas.as_deref();
    let files = request
        .broker_configs
        .iter()
        .map(|path| BrokerFile::load(path, jaas));
    let files = files.collect::<Result<Vec<_>, _>>()?;
    // The file may only have the credentials between brokers.
    let zookeeper_jaas = match jaas {
        Some(file) if has_zookeeper_credentials(file)? => Some(file),
        _ => None,
    };
    let (generated, draft, phase) = draft(request, files, zookeeper_jaas)?;
    let extras = write::Extras {
        zookeeper_jaas,
        containers: None,
    };
    let plan = write_draft(request, directory, draft, &generated, phase.is_some(), extras)?;
    Ok((plan, generated, phase))
}

/// Generates the files, or adopts those of a migration that has begun, whose phase it then returns.
fn draft(
    request: &PlanRequest,
    files: Vec<BrokerFile>,
    zookeeper_jaas: Option<&Path>,
) -> anyhow::Result<(Generated, Draft, Option<Phase>)> {
    if let Some(node) = adopt::detect(request, &files) {
        let (generated, draft, phase) = adopt::adopt(request, &files, node, zookeeper_jaas)?;
        return Ok((generated, draft, Some(phase)));
    }
    let generated = generate(request, files, zookeeper_jaas)?;
    let draft = Draft::new(&generated, request.zookeeper_jaas.as_deref());
    Ok((generated, draft, None))
}

fn write_draft(
    request: &PlanRequest,
    directory: &Path,
    mut draft: Draft,
    generated: &Generated,
    is_adopted: bool,
    extras: write::Extras<'_>,
) -> anyhow::Result<Plan> {
    if let Some(file) = &request.command_config {
        draft.broker_client = Document::load(file)?;
    }
    let unwritten = Plan {
        path: directory.to_owned(),
        manifest: draft.manifest.clone(),
    };
    let clients = Clients::new(&unwritten, &request.clients, is_adopted)?;
    write::write(directory, &draft, &generated.findings, &clients, extras)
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
    for path in &request.broker_configs {
        ZkBrokerConfig::load(path)?;
    }
    let cluster = source(request, zookeeper_jaas)?.read()?.cluster;
    let generator = Generator::new(files, &cluster)?;
    let client = match &request.command_config {
        Some(file) => Properties::load(file)?,
        None => generator.broker_client().values().clone().resolved(),
    };
    let (releases, mut running, reason) = match request.from {
        Some(_) => (
            BTreeMap::new(),
            BTreeMap::new(),
            "--from does not connect to the brokers",
        ),
        None => {
            // A broker in KRaft mode is not registered in ZooKeeper.
            let registered = generator
                .endpoints()
                .filter(|(id, endpoint)| cluster.brokers.contains_key(id) || is_open(endpoint));
            let running = running_configs(registered, ClientConfig::decode(&client));
            (
                versions::query(generator.endpoints(), &cluster, &client),
                running,
                "it is not running",
            )
        }
    };
    require_zookeeper_mode(&running)?;
    let protocols: BTreeMap<_, KafkaVersion> = running
        .iter()
        .filter_map(|(id, config)| Some((*id, config.as_ref().ok()?.protocol.as_ref()?.parse().ok()?)))
        .collect();
    let generator =
        generator.with_running(|id| running.remove(&id).unwrap_or_else(|| Err(reason.to_owned())))?;
    let reported = generator.endpoints().map(|(id, _)| {
        let release = request.source_release.or(releases.get(&id).copied());
        (
            id,
            ReportedVersions {
                release,
                protocol: protocols.get(&id).copied(),
            },
        )
    });
    let reported = reported.collect();
    let mut random = [0; 32];
    getrandom::fill(&mut random).context("cannot generate the password of the controller listener")?;
    Ok(generator.generate(&request.options, &reported, random)?)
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
fn client(file: &Document) -> Result<ClientConfig, ConfigError> {
    ClientConfig::decode(&file.values().clone().resolved())
}

/// Returns the settings of the nodes that could be read.
fn known(configs: RunningConfigs) -> BTreeMap<NodeId, RunningConfig> {
    configs
        .into_iter()
        .filter_map(|(id, config)| Some((id, config.ok()?)))
        .collect()
}

fn source(request: &PlanRequest, zookeeper_jaas: Option<&Path>) -> anyhow::Result<Source> {
    let first = request.broker_configs.first().context("pass --broker-config")?;
    // The address is explicit, because `Source` recognizes a properties file only by its extension.
    let live = || anyhow::Ok(ZkBrokerConfig::load(first)?.uri());
    Ok(Source {
        old_config: Some(first.clone()),
        zookeeper_jaas: zookeeper_jaas.map(Path::to_owned),
        ..Source::new(request.from.clone().map_or_else(live, Ok)?)
    })
}
