//! `kraft-bridge plan`

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{self, Path, PathBuf};

use anyhow::{Context, anyhow, ensure};
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use kraft_bridge_config::View;
use kraft_bridge_diagnostics::Acceptance;
use kraft_bridge_guard::clients::ClientOptions;
use kraft_bridge_guard::settings::process_settings;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_plan::generate::{DEFAULT_CONTROLLER_LOG_DIR, DEFAULT_METRICS, Options};
use kraft_bridge_plan::{ControllerKind, Method};
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::{NodeId, Secret};
use kraft_bridge_site::ExecutorOptions;
use kraft_bridge_terminal::Output;

use super::Outcome;
use super::container_args::ContainerArgs;
use super::host_args::HostArgs;
use crate::apply::{BUILD, first_checks};
use crate::workflows::plan::{PlanRequest, RefreshRequest, create_plan, refresh_plan};

// The headings of the options that only `--help` shows.
const CONTROLLERS: &str = "Controllers";
const RELEASES: &str = "Releases";
const CONNECTIONS: &str = "Connections";
const CLIENTS: &str = "Client checks";

/// Generate the configuration and the steps to migrate a cluster.
///
/// Reads the brokers' files and the running cluster, and changes neither. The plan directory contains secrets,
/// so only its owner can read it. It is also written if there are blockers: fix them, then run
/// `plan --refresh` on it.
///
/// If the files are in migration mode or KRaft mode, the plan adopts the running controllers, and --controller and
/// --method are optional. Pass the controllers' files too, for the passwords that they do not reveal.
///
/// Exit status: 0 if there are no blockers, 1 if there are.
#[derive(Debug, Args)]
pub(crate) struct Plan {
    /// One full shutdown, or rolling restarts.
    #[arg(long, value_name = "offline|online", value_parser = method(), hide_possible_values = true)]
    method: Option<Method>,
    /// A new or empty directory for the plan.
    #[arg(long, value_name = "PLAN", required_unless_present = "refresh")]
    output: Option<PathBuf>,
    /// Treat blockers with this code as warnings.
    ///
    /// The code is shown in brackets. Applies everywhere or at one znode; can be repeated.
    #[arg(long, value_name = "CODE[@ZNODE]")]
    accept: Vec<Acceptance>,
    /// Update this plan after the cluster has changed.
    ///
    /// Reads the current brokers and settings, in any phase. Keeps the plan's credentials, manual edits and progress.
    #[arg(long, value_name = "PLAN", conflicts_with_all = [
        "method", "release_version", "output", "zookeeper_jaas", "command_config", "dynamic_quorum",
        "keep_controllers", "metrics", "source_release",
    ])]
    refresh: Option<PathBuf>,
    /// With --refresh: a broker that is permanently gone.
    #[arg(long, value_name = "ID", num_args = 1.., value_delimiter = ',')]
    #[arg(requires = "refresh", conflicts_with = "output")]
    #[arg(hide_short_help = true)]
    remove_broker: Vec<NodeId>,
    #[command(flatten)]
    hosts: HostArgs,
    #[command(flatten)]
    containers: ContainerArgs,
    /// Each broker's file; also needs --controller.
    ///
    /// Its current server.properties, or its container's environment file. With --refresh, only for new, replaced or
    /// changed brokers.
    #[arg(long, value_name = "FILE", required_unless_present_any = ["refresh", "platform", "hosts"], num_args = 1..)]
    #[arg(help_heading = "Other deployments")]
    broker_config: Vec<PathBuf>,
    /// A controller's id and listener; one for each controller. Optional for hosts with systemd and for containers.
    /// With a broker's id, that broker also becomes a controller (offline only).
    /// With --refresh, the new address of a controller whose host is lost.
    #[arg(long, value_name = "ID@HOST:PORT", num_args = 1.., value_delimiter = ',', value_parser = controller)]
    #[arg(help_heading = CONTROLLERS, hide_short_help = true)]
    controller: Vec<(NodeId, Endpoint)>,
    /// Directory of a controller's metadata log, in which {id} stands for its id. Controllers that share a host
    /// get DIR/ID. A combined node uses its first log directory instead. The default is /var/lib/kafka-controller.
    #[arg(long, value_name = "DIR")]
    #[arg(help_heading = CONTROLLERS, hide_short_help = true)]
    controller_log_dir: Option<PathBuf>,
    /// Online: the controllers that write to both KRaft and ZooKeeper [default: kraft-bridge, unless a plugin must run
    /// in them]. With --refresh, `kraft-bridge` replaces those of a migration that is stuck.
    #[arg(long, value_name = "KIND", value_parser = controller_kind())]
    #[arg(help_heading = CONTROLLERS, hide_short_help = true)]
    controllers: Option<ControllerKind>,
    /// Keep the voters in the metadata log (KIP-853) instead of controller.quorum.voters.
    #[arg(long)]
    #[arg(help_heading = CONTROLLERS, hide_short_help = true)]
    dynamic_quorum: bool,
    /// End on kraft-bridge controllers instead of Apache Kafka's.
    #[arg(long)]
    #[arg(help_heading = CONTROLLERS, hide_short_help = true)]
    keep_controllers: bool,
    /// Address of each kraft-bridge controller's status page and metrics, which have no authentication. If another
    /// node has the port, the controller gets the next one.
    #[arg(long, value_name = "ADDRESS:PORT", default_value_t = DEFAULT_METRICS)]
    #[arg(help_heading = CONTROLLERS, hide_short_help = true)]
    metrics: SocketAddr,
    /// Kafka release that the cluster runs at the end [default: that of --image or the newest --kafka-archive, or the newest].
    #[arg(long, value_name = "RELEASE")]
    #[arg(help_heading = RELEASES, hide_short_help = true)]
    release_version: Option<Release>,
    /// Kafka release that the brokers run, such as 3.6.2. They report only its first two numbers.
    #[arg(long, value_name = "VERSION")]
    #[arg(help_heading = RELEASES, hide_short_help = true)]
    source_release: Option<KafkaVersion>,
    /// Online: restart the brokers in KRaft mode with Kafka 3.x, and with the target release only after the point of
    /// no return, as in Apache Kafka's procedure. This takes one more restart. Also valid with --refresh.
    #[arg(long)]
    #[arg(help_heading = RELEASES, hide_short_help = true)]
    upgrade_after_finalize: bool,
    /// The brokers' JAAS file, for its Client section (ZooKeeper) and its KafkaServer section (other brokers).
    #[arg(long, value_name = "FILE")]
    #[arg(help_heading = CONNECTIONS, hide_short_help = true)]
    zookeeper_jaas: Option<PathBuf>,
    /// Kafka client properties file for the brokers' inter-broker listener, instead of a broker's own
    /// credentials. Its trust store is also used for the controllers.
    #[arg(long, value_name = "FILE")]
    #[arg(help_heading = CONNECTIONS, hide_short_help = true)]
    command_config: Option<PathBuf>,
    /// Read a capture, a ZooKeeper data directory or a zk:// address instead of the brokers' ensemble, and do
    /// not connect to the brokers. To adopt a finalized migration, the zk:// address for a revert.
    #[arg(long, value_name = "SOURCE")]
    #[arg(help_heading = CONNECTIONS, hide_short_help = true)]
    from: Option<String>,
    /// The brokers' metrics, which show the clients that will fail: the URL of a Prometheus JMX exporter, a URL that
    /// ends in /jolokia, jmx://HOST:PORT, or a file with the output of one of them or of JmxTool. {host} and {id}
    /// stand for each broker's, and ID=SOURCE is for one broker; can be repeated. With --refresh, replaces the
    /// sources, and `none` removes them.
    #[arg(long, value_name = "SOURCE", num_args = 1..)]
    #[arg(help_heading = CLIENTS, hide_short_help = true)]
    broker_metrics: Vec<String>,
    /// Kafka installation whose JmxTool reads a jmx:// source.
    #[arg(long, value_name = "DIR", requires = "broker_metrics")]
    #[arg(help_heading = CLIENTS, hide_short_help = true)]
    kafka_home: Option<PathBuf>,
    /// A broker's kafka-request.log, for the id, address and principal of the clients that will fail; can be
    /// repeated. Also valid with --refresh.
    #[arg(long, value_name = "FILE", num_args = 1..)]
    #[arg(help_heading = CLIENTS, hide_short_help = true)]
    request_log: Vec<PathBuf>,
}

impl Plan {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let log_dir = self.controller_log_dir.as_deref().map(absolute).transpose()?;
        let hosts = self.hosts.open()?;
        let clients = ClientOptions {
            discovered_metrics: Vec::new(),
            broker_metrics: Secret(self.broker_metrics),
            kafka_home: self.kafka_home,
            request_logs: self.request_log,
        };
        if let Some(directory) = &self.refresh {
            let request = RefreshRequest {
                clients,
                hosts,
                broker_configs: self.broker_config,
                removed: self.remove_broker,
                images: self.containers.image,
                controllers: distinct(self.controller)?,
                controller_kind: self.controllers,
                controller_log_dir: log_dir,
                accepted: self.accept,
                from: self.from,
                upgrades_after_finalize: self.upgrade_after_finalize,
            };
            return refresh(&request, directory, out);
        }
        let (images, location) = (self.containers.image.clone(), self.containers.open()?);
        let request = PlanRequest {
            view: View::LOCAL,
            first_host: None,
            accepted: self.accept.clone(),
            claims: Vec::new(),
            options: Options {
                controllers: distinct(self.controller)?,
                controller_kind: self.controllers,
                controller_log_dir: log_dir.unwrap_or(DEFAULT_CONTROLLER_LOG_DIR.to_owned()),
                method: self.method.unwrap_or(Method::Offline),
                release: self.release_version.map_or_else(|| hosts.default_release(), Ok)?,
                has_dynamic_quorum: self.dynamic_quorum,
                keeps_controllers: self.keep_controllers,
                can_hand_over: location.is_some(),
                upgrades_after_finalize: self.upgrade_after_finalize,
                metrics: self.metrics,
                has_command_config: self.command_config.is_some(),
                accepted: self.accept.clone(),
            },
            broker_configs: self.broker_config,
            from: self.from,
            images,
            has_method: self.method.is_some(),
            has_release: self.release_version.is_some(),
            zookeeper_jaas: self.zookeeper_jaas,
            command_config: self.command_config,
            source_release: self.source_release,
            clients,
            hosts,
        };
        let summary = create_plan(
            request,
            location,
            &self.output.context("pass --output")?,
            first_checks,
        )?;
        out.report_unmatched(&self.accept, &summary.report.findings);
        out.print(&summary)?;
        Ok(Outcome::from_success(summary.report.is_clear()))
    }
}

fn refresh(request: &RefreshRequest, directory: &Path, out: &mut Output) -> anyhow::Result<Outcome> {
    let executor = ExecutorOptions::last_used(&kraft_bridge_plan::Plan::load_for_refresh(directory)?)?;
    let result = refresh_plan(
        request,
        directory,
        &mut |plan, nodes| process_settings(BUILD, plan, nodes, &executor),
        first_checks,
    )?;
    out.report_unmatched(&request.accepted, &result.report.findings);
    out.print(&result)?;
    Ok(Outcome::from_success(result.report.is_clear()))
}

fn absolute(log_dir: &Path) -> anyhow::Result<String> {
    let text = path::absolute(log_dir)?.into_os_string().into_string();
    text.map_err(|_| anyhow!("--controller-log-dir is not UTF-8"))
}

fn controller(text: &str) -> Result<(NodeId, Endpoint), &'static str> {
    let parse = |(id, address): (&str, &str)| {
        Some((
            NodeId(id.parse().ok().filter(|id| *id >= 0)?),
            address.parse().ok()?,
        ))
    };
    let parsed = text.split_once('@').and_then(parse);
    parsed.ok_or("expected an id, a host and a port, such as 3000@controller-1:9093")
}

fn method() -> impl TypedValueParser<Value = Method> {
    PossibleValuesParser::new(["offline", "online"]).map(|name| match name.as_str() {
        "online" => Method::Online,
        _ => Method::Offline,
    })
}

fn controller_kind() -> impl TypedValueParser<Value = ControllerKind> {
    PossibleValuesParser::new(["kraft-bridge", "apache"]).map(|name| match name.as_str() {
        "apache" => ControllerKind::Apache,
        _ => ControllerKind::KraftBridge,
    })
}

/// Fails if two controllers have the same id or the same address.
fn distinct(controllers: Vec<(NodeId, Endpoint)>) -> anyhow::Result<BTreeMap<NodeId, Endpoint>> {
    let mut distinct = BTreeMap::new();
    for (id, endpoint) in controllers {
        ensure!(
            !distinct.contains_key(&id) && !distinct.values().any(|other| *other == endpoint),
            "--controller {id}@{endpoint} has the id or the address of another controller; give each its own"
        );
        distinct.insert(id, endpoint);
    }
    Ok(distinct)
}
