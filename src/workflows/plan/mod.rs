//! Generates the configuration of every node, and writes a plan directory. Changes nothing in the cluster.

mod changes;
mod summary;
mod versions;
mod write;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context;
use kraft_bridge_admin::running_configs;
use kraft_bridge_config::{ClientConfig, Properties, has_zookeeper_credentials};
use kraft_bridge_diagnostics::Acceptance;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_plan::Plan;
use kraft_bridge_plan::generate::{BrokerFile, Generated, Generator, Options, ReportedVersions};

use self::summary::Summary;
pub(crate) use self::write::save_accepted;
use super::Source;
use super::plan_check::check_plan_with;

/// The inputs of [`create_plan`]. Each field is the command-line option of the same name.
#[derive(Debug)]
pub(crate) struct PlanRequest {
    /// Never empty.
    pub(crate) broker_configs: Vec<PathBuf>,
    pub(crate) from: Option<String>,
    pub(crate) zookeeper_jaas: Option<PathBuf>,
    pub(crate) command_config: Option<PathBuf>,
    pub(crate) source_release: Option<KafkaVersion>,
    pub(crate) options: Options,
}

/// Reads the cluster, writes the plan to `directory` completely or not at all, and checks it.
///
/// # Errors
///
/// Fails if the directory is not empty, an input is unreadable, or no files can be generated. Blockers are part of
/// the result, not an error.
pub(crate) fn create_plan(mut request: PlanRequest, directory: &Path) -> anyhow::Result<Summary> {
    let accepted = request.options.accepted.clone();
    request.options.accepted.retain(Acceptance::is_lasting);
    let (mut plan, generated) = generate(&request, directory)?;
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
    Ok(Summary {
        changes,
        cost: generated.cost,
        status_pages,
        report,
        path: plan.path,
        manifest: plan.manifest,
    })
}

fn generate(request: &PlanRequest, directory: &Path) -> anyhow::Result<(Plan, Generated)> {
    write::check_unused(directory)?;
    let mut files = Vec::new();
    for path in &request.broker_configs {
        ZkBrokerConfig::load(path)?;
        files.push(BrokerFile::load(path, request.zookeeper_jaas.as_deref())?);
    }
    // The file may only have the credentials between brokers.
    let zookeeper_jaas = match request.zookeeper_jaas.as_deref() {
        Some(file) if has_zookeeper_credentials(file)? => Some(file),
        _ => None,
    };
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
            let registered = generator
                .endpoints()
                .filter(|(id, _)| cluster.brokers.contains_key(id));
            let running = running_configs(registered, ClientConfig::decode(&client));
            (
                versions::query(&generator, &cluster, &client),
                running,
                "it is not running",
            )
        }
    };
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
    let generated = generator.generate(&request.options, &reported, random)?;
    let plan = write::write(
        directory,
        &generated,
        request.command_config.as_deref(),
        zookeeper_jaas,
    )?;
    Ok((plan, generated))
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
