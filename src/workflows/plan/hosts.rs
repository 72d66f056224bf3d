//! The inputs of `plan` and of `plan --refresh` that come from hosts with systemd.

use std::collections::BTreeMap;
use std::fs;
use std::path::{self, Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use itertools::Itertools;
use kraft_bridge_config::keys::ZOOKEEPER_CONNECT;
use kraft_bridge_config::legacy::listener_protocols;
use kraft_bridge_config::{Properties, inter_broker_name};
use kraft_bridge_files::atomic_file::replace;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_node::host::archive::Archive;
use kraft_bridge_node::host::environment;
use kraft_bridge_node::kafka::apache_version;
use kraft_bridge_plan::generate::BrokerFile;
use kraft_bridge_plan::{Host, Manifest, Plan};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::{Endpoint, is_loopback};
use kraft_bridge_site::files::copy_of;
use kraft_bridge_site::systemd::{Access, Discovery, Fleet, config_of};
use kraft_bridge_terminal::error_message;

use super::controllers::{dedicated_ids, free_port};
use super::{NewPlan, PlanRequest, draft, source, with_zookeeper_credentials, write};

/// The options of `plan` for hosts.
#[derive(Debug)]
pub(crate) struct HostOptions {
    /// `None` without `--ssh` and `--ansible`.
    pub(crate) access: Option<Access>,
    pub(crate) archives: Vec<Archive>,
}

impl HostOptions {
    /// Returns the release of the newest archive, or else the newest that is supported.
    pub(crate) fn default_release(&self) -> anyhow::Result<Release> {
        let Some(archive) = self.archives.iter().max_by_key(|it| it.version()) else {
            return Ok(Release::NEWEST);
        };
        let (major, minor) = archive.version().line();
        format!("{major}.{minor}")
            .parse()
            .with_context(|| format!("{} cannot be the target", archive.path.display()))
    }
}

/// Writes the plan for the brokers that `access` leads to. Completes `request` with what their processes show.
pub(super) fn create(
    request: &mut PlanRequest,
    access: Access,
    directory: &Path,
) -> anyhow::Result<(Plan, NewPlan)> {
    ensure!(
        !request.hosts.archives.is_empty(),
        "pass --kafka-archive with the binary release of Kafka {} from kafka.apache.org",
        request.options.release
    );
    let (mut fleet, temporary) = (Fleet::new(access), write::staging(directory)?);
    fleet.add_archives(&request.hosts.archives);
    let (staged, target) = (
        temporary.path().join("hosts"),
        path::absolute(directory)?.join("hosts"),
    );
    let from = staged.to_string_lossy();
    let mut discovery = Discovery::begin(fleet, &staged)?;
    let mut new = discover(request, &mut discovery, &staged)
        .map_err(|error| anyhow!(error_message(&error).replace(&format!("{from}/"), "")))?;
    new.forget_given_files(&staged, &target);
    discovery.fleet.save(&staged)?;
    let mut plan = write::write(directory, &new, &request.clients, Some(&staged))?;
    plan.view = discovery.fleet.view(&plan.hosts(), None);
    Ok((plan, new))
}

fn discover(request: &mut PlanRequest, discovery: &mut Discovery, staged: &Path) -> anyhow::Result<NewPlan> {
    discovery.add_named()?;
    let (files, jaas) = read_brokers(request, &discovery.fleet, staged)?;
    // A plan that adopts a migration finds the controllers in the files.
    if files.iter().any(BrokerFile::uses_controllers) {
        ensure!(
            discovery.fleet.brokers().any(|(_, it)| !it.peers.is_empty()),
            "the brokers already use controllers that no plan for hosts has installed; to adopt that \
             migration, pass their files as --broker-config"
        );
    } else {
        ensure!(request.has_method, "pass --method offline or --method online");
        let (first, view) = (&request.broker_configs[0], &request.view);
        let (config, jaas) = (
            Properties::load(first, view)?,
            with_zookeeper_credentials(jaas.as_deref(), view)?,
        );
        let cluster = source(first, request.from.clone(), jaas, view)?.read()?.cluster;
        let hosts = registered(&cluster, &config)?;
        discovery.add_cluster(cluster.cluster_id.as_deref(), &hosts)?;
        if request.options.controllers.is_empty() {
            let proposed = discovery.propose(&across_racks(&cluster, &hosts), &ensemble(&config)?);
            let (ids, port) = (
                dedicated_ids(&hosts.into_keys().collect_vec(), proposed.len()),
                free_port(&discovery.ports())?,
            );
            let endpoints = proposed.iter().map(|host| Endpoint {
                host: host.to_string(),
                port,
            });
            request.options.controllers = ids.into_iter().zip(endpoints).collect();
        }
    }
    let (files, jaas) = read_brokers(request, &discovery.fleet, staged)?;
    let version = discovery
        .fleet
        .brokers()
        .map(|(_, it)| apache_version(it.version.as_ref()?))
        .all_equal_value();
    request.source_release = request.source_release.or(version.ok().flatten());
    let urls = discovery
        .fleet
        .brokers()
        .filter_map(|(id, it)| Some(format!("{id}={}", environment::metrics_url(it)?)));
    request.clients.discovered_metrics = urls.collect();
    let new = draft(request, files, jaas.as_deref())?;
    discovery.place(&new.draft.manifest).map(|()| new)
}

/// Puts the brokers' files into `request`, and returns them with the JAAS file for ZooKeeper.
fn read_brokers(
    request: &mut PlanRequest,
    fleet: &Fleet,
    directory: &Path,
) -> anyhow::Result<(Vec<BrokerFile>, Option<PathBuf>)> {
    request.view = fleet.view(directory, None);
    request.broker_configs = fleet.brokers().map(|(id, _)| config_of(directory, id)).collect();
    let files = fleet
        .brokers()
        .map(|(id, _)| broker_file(fleet, directory, id))
        .try_collect()?;
    let first = fleet
        .brokers()
        .next()
        .and_then(|(id, _)| jaas_of(fleet, directory, id));
    Ok((files, request.zookeeper_jaas.clone().or(first)))
}

fn broker_file(fleet: &Fleet, directory: &Path, id: NodeId) -> anyhow::Result<BrokerFile> {
    let (jaas, view) = (jaas_of(fleet, directory, id), fleet.view(directory, Some(id)));
    Ok(BrokerFile::load(&config_of(directory, id), jaas.as_deref(), &view)?.with_id(id))
}

fn jaas_of(fleet: &Fleet, directory: &Path, id: NodeId) -> Option<PathBuf> {
    let (_, broker) = fleet.brokers().find(|(other, _)| *other == id)?;
    Some(copy_of(directory, id, &environment::jaas(broker)?)).filter(|copy| copy.exists())
}

/// Returns the host of each registered broker's inter-broker listener.
fn registered(cluster: &LegacyCluster, config: &Properties) -> anyhow::Result<BTreeMap<NodeId, Host>> {
    let hosts = cluster.brokers.iter().map(|(id, broker)| {
        let endpoint = broker
            .endpoints
            .get(&inter_broker_name(config))
            .or(broker.endpoints.values().next());
        let host = endpoint.map_or("", |it| &it.host).parse();
        Ok((
            *id,
            host.with_context(|| format!("the znode /brokers/ids/{id} is invalid"))?,
        ))
    });
    hosts.collect()
}

/// Orders the brokers so that the first ones are in different racks.
fn across_racks(cluster: &LegacyCluster, hosts: &BTreeMap<NodeId, Host>) -> Vec<(NodeId, Host)> {
    let rack = |id: &NodeId| cluster.brokers.get(id).map(|it| &it.rack);
    let rank = |id: &NodeId| {
        hosts
            .range(..*id)
            .filter(|(other, _)| rack(other) == rack(id))
            .count()
    };
    hosts
        .clone()
        .into_iter()
        .sorted_by_cached_key(|(id, _)| rank(id))
        .collect()
}

/// Returns ZooKeeper's hosts, or none if a controller needs a key or a secret that only a broker's host has.
fn ensemble(config: &Properties) -> anyhow::Result<Vec<Host>> {
    let protocol = listener_protocols(config)?
        .remove(&inter_broker_name(config))
        .unwrap_or_default();
    let mechanism = config
        .get("sasl.mechanism.inter.broker.protocol")
        .unwrap_or("GSSAPI");
    if protocol.ends_with("SSL")
        || (protocol.starts_with("SASL") && mechanism == "GSSAPI")
        || config.is_true("zookeeper.ssl.client.enable")
        || config.non_empty("config.providers").is_some()
    {
        return Ok(Vec::new());
    }
    let servers = config
        .get(ZOOKEEPER_CONNECT)
        .unwrap_or_default()
        .split('/')
        .take(1)
        .flat_map(|it| it.split(','));
    let hosts = servers
        .map(str::trim)
        .map(|server| server.parse().map_or(server.to_owned(), |it: Endpoint| it.host));
    Ok(hosts
        .filter(|host| !is_loopback(host))
        .filter_map(|host| host.parse().ok())
        .collect())
}

/// The part of `plan --refresh` that reads the hosts again. It does nothing for any other kind of plan.
pub(super) struct HostRefresh {
    discovery: Option<Discovery>,
    has_changed: bool,
}

impl HostRefresh {
    /// Surveys the known hosts, because the rest of a refresh needs the current stores to connect. This only adds facts
    /// about the cluster and the archives, so the plan stays valid if the rest fails.
    pub(super) fn begin(plan: &Plan, options: &HostOptions) -> anyhow::Result<HostRefresh> {
        let mut refresh = HostRefresh {
            discovery: None,
            has_changed: false,
        };
        let Some(mut fleet) = Fleet::load(plan)? else {
            ensure!(
                options.access.is_none() && options.archives.is_empty(),
                "--ssh, --ansible and --kafka-archive require a plan that was created with --ssh or --ansible"
            );
            return Ok(refresh);
        };
        fleet.add_archives(&options.archives);
        options
            .access
            .iter()
            .try_for_each(|access| fleet.set_access(access.clone()))?;
        let jaas = |fleet: &Fleet| fs::read(jaas_of(fleet, &plan.hosts(), fleet.brokers().next()?.0)?).ok();
        // A file that differs from the broker's is from --zookeeper-jaas.
        let is_copy = fs::read(plan.zookeeper_jaas()).is_ok_and(|own| Some(own) == jaas(&fleet));
        let discovery = refresh.discovery.insert(Discovery::begin(fleet, &plan.hosts())?);
        discovery.add_cluster(Some(&plan.manifest.cluster_id), &BTreeMap::new())?;
        if let Some(content) = jaas(&discovery.fleet).filter(|_| is_copy) {
            replace(&plan.zookeeper_jaas(), &content)?;
        }
        refresh.save(plan).map(|_| refresh)
    }

    /// Returns the files of the stopped brokers that were edited. The rest of a refresh reads only running ones.
    pub(super) fn edited_files(&self, plan: &Plan) -> anyhow::Result<Vec<BrokerFile>> {
        let Some(discovery) = &self.discovery else {
            return Ok(Vec::new());
        };
        let is_edited =
            |id: &NodeId| fs::read(config_of(&plan.hosts(), *id)).ok() != fs::read(plan.given(*id)).ok();
        discovery
            .read_stopped()?
            .into_iter()
            .filter(is_edited)
            .map(|id| broker_file(&discovery.fleet, &plan.hosts(), id))
            .collect()
    }

    /// Finds the registered brokers, and returns the files of those that the plan lacks.
    pub(super) fn add_brokers(
        &mut self,
        plan: &Plan,
        cluster: &LegacyCluster,
    ) -> anyhow::Result<Vec<BrokerFile>> {
        let Some(discovery) = &mut self.discovery else {
            return Ok(Vec::new());
        };
        let mut hosts = registered(cluster, &Properties::load(&plan.old_config(), &plan.view)?)?;
        hosts.retain(|id, _| !plan.manifest.removed_brokers.contains(id));
        discovery.add_cluster(Some(&plan.manifest.cluster_id), &hosts)?;
        let new = hosts.into_keys().filter(|id| plan.manifest.node(*id).is_none());
        let files = new
            .map(|id| broker_file(&discovery.fleet, &plan.hosts(), id))
            .try_collect()?;
        self.save(plan).map(|_| files)
    }

    pub(super) fn place(&mut self, manifest: &Manifest) -> anyhow::Result<()> {
        self.discovery.iter_mut().try_for_each(|it| it.place(manifest))
    }

    /// Writes the hosts. Returns true if this refresh has changed them.
    pub(super) fn save(&mut self, plan: &Plan) -> anyhow::Result<bool> {
        if let Some(discovery) = &self.discovery {
            self.has_changed |= discovery.fleet.save(&plan.hosts())?;
        }
        Ok(self.has_changed)
    }
}
