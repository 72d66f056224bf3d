//! The inputs of `plan` and of `plan --refresh` that come from hosts with systemd.

use std::collections::BTreeMap;
use std::fs;
use std::path::{self, Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use itertools::Itertools;
use kraft_bridge_config::keys::ZOOKEEPER_CONNECT;
use kraft_bridge_config::legacy::listener_protocols;
use kraft_bridge_config::{OperatorFiles, Properties, has_zookeeper_credentials, inter_broker_name};
use kraft_bridge_diagnostics::{Acceptance, Finding, accept};
use kraft_bridge_files::atomic_file::replace;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::config::has_zookeeper_tls;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_node::host::archive::Archive;
use kraft_bridge_node::host::environment;
use kraft_bridge_node::kafka::apache_version;
use kraft_bridge_plan::generate::{Adoption, BrokerFile};
use kraft_bridge_plan::zookeeper::servers;
use kraft_bridge_plan::{Host, Manifest, Plan};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::{Endpoint, is_loopback};
use kraft_bridge_site::Placement;
use kraft_bridge_site::files::copy_of;
use kraft_bridge_site::identity::registrations;
use kraft_bridge_site::systemd::{Access, Discovery, Fleet, NamedBy, config_of};
use kraft_bridge_terminal::error_message;

use super::controllers::{dedicated_ids, free_port};
use super::{
    NewPlan, PlanRequest, adopt, draft, read_first, require_own_references, with_zookeeper_credentials, write,
};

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
    let mut discovery = Discovery::begin(fleet, &staged, &request.accepted)?;
    let mut new = discover(request, &mut discovery, &staged)
        .map_err(|error| anyhow!(error_message(&error).replace(&format!("{from}/"), "")))?;
    new.forget_given_files(&staged, &target);
    new.generated.findings.append(&mut discovery.findings);
    discovery.fleet.save(&staged)?;
    let mut plan = write::write(directory, &new, request, Some(&staged))?;
    plan.view = discovery.fleet.view(&plan.hosts(), plan.operator_files()?);
    Ok((plan, new))
}

fn discover(request: &mut PlanRequest, discovery: &mut Discovery, staged: &Path) -> anyhow::Result<NewPlan> {
    discovery.add_named()?;
    discovery.add_controllers(
        request
            .options
            .controllers
            .values()
            .map(|address| address.host.as_str()),
        NamedBy::Operator,
    )?;
    let (mut files, mut jaas) = read_nodes(request, discovery, staged)?;
    if !has_begun(&files) || !discovery.fleet.has_peers() {
        let cluster = read_cluster(request, &files, jaas.as_deref())?;
        let config = Properties::load(&request.broker_configs[0], &request.view)?;
        discovery.add_cluster(
            cluster.cluster_id.as_deref(),
            &registered(&cluster, &config)?,
            &registrations(&cluster),
        )?;
        // Controllers create this znode before any broker names them, and often run beside ZooKeeper.
        if cluster.migration.is_some() && !has_begun(&files) {
            discovery.add_controllers(zookeeper_hosts(&config).iter().map(|host| &**host), NamedBy::Node)?;
        }
        (files, jaas) = read_nodes(request, discovery, staged)?;
        if !has_begun(&files) {
            ensure!(request.has_method, "pass --method offline or --method online");
            if request.options.controllers.is_empty() {
                request.options.controllers = propose(discovery, &cluster, &config)?;
            }
        }
    } else if discovery.has_new_brokers() {
        discovery.require_registered(&registrations(&read_cluster(request, &files, jaas.as_deref())?))?;
    }
    let version = discovery
        .fleet
        .brokers()
        .map(|(_, it)| apache_version(it.version.as_ref()?))
        .all_equal_value();
    request.source_release = request.source_release.or(version
        .ok()
        .flatten()
        .filter(|it| it.line() <= Release::V3_9.line()));
    let urls = discovery
        .fleet
        .brokers()
        .filter_map(|(id, it)| Some(format!("{id}={}", environment::metrics_url(it)?)));
    request.clients.discovered_metrics = urls.collect();
    let new = draft(request, files, jaas.as_deref())?;
    // The hosts in --controller and those of a proposal were already surveyed.
    discovery.place(&new.draft.manifest, NamedBy::Node)?;
    if new.adopted_in.is_some() {
        discovery.require_units(&new.draft.manifest)?;
    }
    Ok(new)
}

fn has_begun(files: &[BrokerFile]) -> bool {
    files.iter().any(BrokerFile::uses_controllers)
}

/// Reads the source of truth. ZooKeeper does not list the brokers in KRaft mode.
fn read_cluster(
    request: &PlanRequest,
    files: &[BrokerFile],
    jaas: Option<&Path>,
) -> anyhow::Result<LegacyCluster> {
    let jaas = with_zookeeper_credentials(jaas)?;
    Ok(match adopt::detect(request, files) {
        Some(node) => adopt::read(request, files, node, jaas)?.cluster,
        None => read_first(request, &files[0], jaas)?.1,
    })
}

fn propose(
    discovery: &mut Discovery,
    cluster: &LegacyCluster,
    config: &Properties,
) -> anyhow::Result<BTreeMap<NodeId, Endpoint>> {
    let hosts = registered(cluster, config)?;
    let proposed = discovery.propose(&across_racks(cluster, &hosts), &ensemble(config)?);
    let ids = dedicated_ids(&hosts.into_keys().collect_vec(), proposed.len());
    let port = free_port(&discovery.ports())?;
    let endpoints = proposed.iter().map(|host| Endpoint {
        host: host.to_string(),
        port,
    });
    Ok(ids.into_iter().zip(endpoints).collect())
}

/// Like [`read_files`], after a search for the controllers of a migration that has begun.
fn read_nodes(
    request: &mut PlanRequest,
    discovery: &mut Discovery,
    directory: &Path,
) -> anyhow::Result<(Vec<BrokerFile>, Option<PathBuf>)> {
    let (files, jaas) = read_files(request, &discovery.fleet, directory)?;
    let Some(node) = adopt::detect(request, &files) else {
        return Ok((files, jaas));
    };
    let configured = Adoption::new(&files, node).controllers(&request.view);
    discovery.add_controllers(configured.iter().map(|(_, it)| it.host.as_str()), NamedBy::Node)?;
    read_files(request, &discovery.fleet, directory)
}

/// Puts the brokers' files into `request`. Returns the files of all nodes, and the JAAS file for ZooKeeper.
fn read_files(
    request: &mut PlanRequest,
    fleet: &Fleet,
    directory: &Path,
) -> anyhow::Result<(Vec<BrokerFile>, Option<PathBuf>)> {
    request.view = fleet.view(directory, request.operator_files()?);
    request.first_host = fleet.first_host();
    request.broker_configs = fleet.brokers().map(|(id, _)| config_of(directory, id)).collect();
    let files = fleet
        .processes()
        .map(|(id, _)| broker_file(fleet, directory, id))
        .try_collect::<_, Vec<_>, _>()?;
    require_own_references(&files)?;
    Ok((
        files,
        request
            .zookeeper_jaas
            .clone()
            .or_else(|| zookeeper_jaas(fleet, directory)),
    ))
}

fn broker_file(fleet: &Fleet, directory: &Path, id: NodeId) -> anyhow::Result<BrokerFile> {
    let jaas = jaas_of(fleet, directory, id);
    let view = fleet
        .view(directory, OperatorFiles::default())
        .of_node(id)
        .unwrap_or_default();
    Ok(BrokerFile::load(&config_of(directory, id), jaas.as_deref(), &view)?.with_id(id))
}

/// Returns the first JAAS file that has credentials for ZooKeeper, or is invalid. A broker in KRaft mode needs none.
fn zookeeper_jaas(fleet: &Fleet, directory: &Path) -> Option<PathBuf> {
    let mut files = fleet
        .processes()
        .filter_map(|(id, _)| jaas_of(fleet, directory, id));
    files.find(|file| has_zookeeper_credentials(file).unwrap_or(true))
}

fn jaas_of(fleet: &Fleet, directory: &Path, id: NodeId) -> Option<PathBuf> {
    let (_, broker) = fleet.processes().find(|(other, _)| *other == id)?;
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
        || has_zookeeper_tls(config)
        || config.non_empty("config.providers").is_some()
    {
        return Ok(Vec::new());
    }
    Ok(zookeeper_hosts(config))
}

fn zookeeper_hosts(config: &Properties) -> Vec<Host> {
    servers(config.get(ZOOKEEPER_CONNECT).unwrap_or_default())
        .map(|server| server.host)
        .filter(|host| !is_loopback(host))
        .filter_map(|host| host.parse().ok())
        .collect()
}

/// The part of `plan --refresh` that reads the hosts again. It does nothing for any other kind of plan.
pub(super) struct HostRefresh {
    discovery: Option<Discovery>,
    has_changed: bool,
}

impl HostRefresh {
    /// Surveys the known hosts, because the rest of a refresh needs the current stores to connect. This only adds facts
    /// about the cluster and the archives, so the plan stays valid if the rest fails.
    pub(super) fn begin(
        plan: &Plan,
        options: &HostOptions,
        accepted: &[Acceptance],
    ) -> anyhow::Result<HostRefresh> {
        let mut refresh = HostRefresh {
            discovery: None,
            has_changed: false,
        };
        let Placement::Hosts(mut fleet) = Placement::load(plan)? else {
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
        let jaas = |fleet: &Fleet| fs::read(zookeeper_jaas(fleet, &plan.hosts())?).ok();
        // A file that differs from the broker's is from --zookeeper-jaas.
        let is_copy = fs::read(plan.zookeeper_jaas()).is_ok_and(|own| Some(own) == jaas(&fleet));
        let discovery = refresh
            .discovery
            .insert(Discovery::begin(fleet, &plan.hosts(), accepted)?);
        discovery.update_known(&plan.manifest.cluster_id)?;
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
        discovery.add_cluster(Some(&plan.manifest.cluster_id), &hosts, &registrations(cluster))?;
        let new = hosts.into_keys().filter(|id| plan.manifest.node(*id).is_none());
        let files = new
            .map(|id| broker_file(&discovery.fleet, &plan.hosts(), id))
            .try_collect()?;
        self.save(plan).map(|_| files)
    }

    /// Returns the doubts about new nodes that the operator has accepted.
    pub(super) fn findings(&self, accepted: &[Acceptance]) -> Vec<Finding> {
        let mut findings = Vec::from_iter(
            self.discovery
                .iter()
                .flat_map(|discovery| discovery.findings.clone()),
        );
        accept(&mut findings, accepted);
        findings
    }

    pub(super) fn place(&mut self, manifest: &Manifest, has_chosen_hosts: bool) -> anyhow::Result<()> {
        let origin = if has_chosen_hosts {
            NamedBy::Operator
        } else {
            NamedBy::Node
        };
        self.discovery
            .iter_mut()
            .try_for_each(|discovery| discovery.place(manifest, origin))
    }

    /// Returns the ports of the JMX exporters, also of the nodes that this refresh adds.
    pub(super) fn exporter_ports(&self, plan: &Plan) -> anyhow::Result<BTreeMap<NodeId, u16>> {
        match &self.discovery {
            Some(discovery) => Ok(discovery.fleet.exporter_ports(plan)),
            None => write::exporter_ports(plan),
        }
    }

    /// Writes the hosts. Returns true if this refresh has changed them.
    pub(super) fn save(&mut self, plan: &Plan) -> anyhow::Result<bool> {
        if let Some(discovery) = &self.discovery {
            self.has_changed |= discovery.fleet.save(&plan.hosts())?;
        }
        Ok(self.has_changed)
    }
}
