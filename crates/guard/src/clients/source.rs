//! `--broker-metrics`: the place from which each broker's metrics are read.

use std::collections::BTreeMap;
use std::fs;
use std::path::{self, Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Context, bail, ensure};
use itertools::Itertools;
use kraft_bridge_config::redacted_url;
use kraft_bridge_network::clock::wall;
use kraft_bridge_network::http;
use kraft_bridge_plan::{Manifest, Node};
use kraft_bridge_protocol::{NodeId, Timestamp};
use kraft_bridge_tunnel::Route;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{MBEANS, Metrics, jmx};

/// An exporter takes tens of seconds on a broker with many partitions.
const TIMEOUT: Duration = Duration::from_secs(90);

/// URLs and absolute paths, with placeholders. A URL can contain a password.
#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Sources {
    by_broker: BTreeMap<NodeId, String>,
    /// The source of the other brokers.
    template: Option<String>,
    kafka_home: Option<PathBuf>,
}

impl Sources {
    /// Assigns the arguments to brokers, and fails if that is ambiguous.
    pub(super) fn new(
        arguments: &[String],
        kafka_home: Option<&Path>,
        manifest: &Manifest,
    ) -> anyhow::Result<Sources> {
        let mut sources = Sources {
            kafka_home: kafka_home.map(path::absolute).transpose()?,
            ..Sources::default()
        };
        for argument in arguments.iter().filter(|it| *it != "none") {
            sources
                .add(argument, manifest)
                .with_context(|| format!("cannot use --broker-metrics {}", redacted_url(argument)))?;
        }
        Ok(sources)
    }

    fn add(&mut self, argument: &str, manifest: &Manifest) -> anyhow::Result<()> {
        let prefixed = argument
            .split_once('=')
            .and_then(|(id, rest)| Some((id.parse::<NodeId>().ok()?, rest)));
        let mut source = prefixed.map_or(argument, |(_, rest)| rest).to_owned();
        if !is_live(&source) {
            source = path::absolute(source)?.to_string_lossy().into_owned();
        }
        let earlier = if let Some((id, _)) = prefixed {
            ensure!(
                manifest.brokers().any(|node| node.id == id),
                "the plan has no broker {id}"
            );
            self.by_broker.insert(id, source)
        } else if source.contains("{host}") || source.contains("{id}") {
            self.template.replace(source)
        } else {
            let is_single = manifest.brokers().count() == 1;
            let owners = manifest.brokers().filter(|node| {
                is_single
                    || ["//", "@"]
                        .iter()
                        .any(|start| source.contains(&format!("{start}{}:", node.host)))
            });
            let owner = owners
                .exactly_one()
                .ok()
                .context("its broker is unknown; use {host} or {id} in it, or write ID=SOURCE")?;
            self.by_broker.insert(owner.id, source)
        };
        ensure!(
            earlier.is_none(),
            "another source is for the same broker; write ID=SOURCE, once for each broker"
        );
        Ok(())
    }

    /// Returns a broker's URL or path; `None` if it has no source.
    pub(super) fn location(&self, node: &Node) -> Option<String> {
        let source = self.by_broker.get(&node.id).or(self.template.as_ref())?;
        let is_ipv6 = is_live(source) && node.host.contains(':');
        let host = if is_ipv6 {
            &format!("[{}]", node.host)
        } else {
            &*node.host
        };
        Some(
            source
                .replace("{host}", host)
                .replace("{id}", &node.id.to_string()),
        )
    }

    /// Reads a broker's metrics; `None` if it has no source.
    pub(super) fn read(
        &self,
        node: &Node,
        manifest: &Manifest,
        route: &Route,
    ) -> anyhow::Result<Option<Metrics>> {
        let Some(location) = self.location(node) else {
            return Ok(None);
        };
        let read = || {
            let users = manifest
                .brokers()
                .filter(|it| self.location(it).as_ref() == Some(&location));
            ensure!(
                users.count() == 1,
                "another broker has the same source; use {{id}} in it, or write ID=SOURCE"
            );
            let (bytes, at) = self.fetch(&location, route)?;
            let mut metrics = Metrics::decode(&String::from_utf8_lossy(&bytes), at)?;
            metrics.is_saved = !is_live(&location);
            Ok(Some(metrics))
        };
        read().with_context(|| {
            format!(
                "cannot read the metrics of broker {} from {}",
                node.id,
                redacted_url(&location)
            )
        })
    }

    /// Returns the content, and the time at which the broker reported it.
    fn fetch(&self, location: &str, route: &Route) -> anyhow::Result<(Vec<u8>, Timestamp)> {
        let (base, home) = (location.trim_end_matches('/'), self.kafka_home.as_deref());
        let bytes = match location.split_once("://") {
            Some(("http" | "https", _)) if base.ends_with("/jolokia") => {
                let reads = MBEANS.map(
                    |(mbean, attribute)| json!({"type": "read", "mbean": mbean, "attribute": attribute}),
                );
                http::fetch(
                    &format!("{base}/"),
                    Some(&Value::from_iter(reads).to_string()),
                    TIMEOUT,
                    route,
                )?
            }
            Some(("http" | "https", _)) => http::fetch(location, None, TIMEOUT, route)?,
            Some(("jmx", address)) => jmx::read(
                home,
                &format!("service:jmx:rmi:///jndi/rmi://{address}/jmxrmi"),
                TIMEOUT,
            )?,
            Some(("service:jmx:rmi", _)) => jmx::read(home, location, TIMEOUT)?,
            Some(_) => bail!("expected http://, https://, jmx:// or a file"),
            None => {
                let modified = fs::metadata(location)?.modified()?.duration_since(UNIX_EPOCH)?;
                return Ok((fs::read(location)?, Timestamp(modified.as_millis().try_into()?)));
            }
        };
        Ok((bytes, wall()))
    }
}

/// Returns false for a file.
pub(super) fn is_live(source: &str) -> bool {
    source.contains("://")
}
