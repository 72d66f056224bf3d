//! Reads the brokers' metrics and request logs, and keeps their evidence about clients in the plan.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use kraft_bridge_network::clock::pause;
use kraft_bridge_observe::journal;
use kraft_bridge_plan::document::Document;
use kraft_bridge_plan::sequencer::{Position, position};
use kraft_bridge_plan::{Node, Plan, Stage, quoted};
use kraft_bridge_protocol::{NodeId, Secret};
use rayon::prelude::*;
use serde::{Deserialize, Serialize};

use super::source::{Sources, is_live};
use super::{Assessment, Evidence, assess};

/// The time between the first two reads of a removed version. Consumers commit every five seconds by default.
const TREND_INTERVAL: Duration = Duration::from_secs(6);

/// The options of `plan` that have these names.
#[derive(Debug)]
pub struct ClientOptions {
    /// The sources of the brokers' metrics.
    pub broker_metrics: Secret<Vec<String>>,
    /// The sources of the brokers' agents, which are not an option. They apply if none is given, and all can be read.
    pub discovered_metrics: Vec<String>,
    /// The installation with Kafka's `JmxTool`.
    pub kafka_home: Option<PathBuf>,
    /// The brokers' request logs.
    pub request_logs: Vec<PathBuf>,
}

/// The content of `clients.json`.
#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Clients {
    sources: Sources,
    /// True if the migration restarted brokers before the plan existed.
    is_adopted: bool,
    evidence: Evidence,
}

/// Reads the metrics of the selected brokers again, saves the evidence, and assesses all of it.
///
/// # Errors
///
/// Fails if a source cannot be read before the first restart, or if the plan cannot be read or written.
pub fn reassess(plan: &Plan, is_selected: impl Fn(NodeId) -> bool) -> anyhow::Result<Assessment> {
    let (mut clients, position) = (
        Clients::load(plan)?,
        position(&plan.manifest, &journal::read(plan)?)?,
    );
    let result = clients.read(plan, &position, is_selected);
    clients.save(plan)?;
    // The restarted brokers may run without the agent, and the others may have failed meanwhile.
    if !plan
        .manifest
        .brokers()
        .any(|node| clients.is_reset(plan, &position, node.id))
    {
        result.map_err(|error| {
            anyhow!(
                "{error:#}; restore the source, or run `kraft-bridge plan --refresh {} --broker-metrics SOURCE` with \
                 another one or with `none`",
                quoted(&plan.path)
            )
        })?;
    }
    Ok(clients.assess(plan))
}

impl Clients {
    /// Reads the sources of a plan that is not written yet.
    ///
    /// # Errors
    ///
    /// Same as [`Clients::update`].
    pub fn new(plan: &Plan, options: &ClientOptions, is_adopted: bool) -> anyhow::Result<Clients> {
        Clients {
            is_adopted,
            ..Clients::default()
        }
        .update(plan, &position(&plan.manifest, &[])?, options)
    }

    /// Reads the plan's file, if it has one.
    ///
    /// # Errors
    ///
    /// Fails if the file is unreadable or invalid.
    pub fn load(plan: &Plan) -> anyhow::Result<Clients> {
        Ok(journal::read_json(&plan.clients())?.unwrap_or_default())
    }

    /// Writes the plan's file, unless that would change nothing.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read or written.
    pub fn save(&self, plan: &Plan) -> anyhow::Result<()> {
        if serde_json::to_vec(self)? != serde_json::to_vec(&Clients::load(plan)?)? {
            journal::write_json(&plan.clients(), self)?;
        }
        Ok(())
    }

    /// Adds the request logs, replaces the sources if `options` has any, and reads the metrics.
    ///
    /// # Errors
    ///
    /// Fails if an input in `options` cannot be read. An earlier source only leaves its broker unchecked, so that a
    /// plan can be refreshed while a broker is down.
    pub fn update(
        mut self,
        plan: &Plan,
        position: &Position,
        options: &ClientOptions,
    ) -> anyhow::Result<Clients> {
        for path in &options.request_logs {
            self.read_log(path)
                .with_context(|| format!("cannot read --request-log {}", path.display()))?;
        }
        let given = &options.broker_metrics.0;
        if !given.is_empty() {
            self.sources = Sources::new(given, options.kafka_home.as_deref(), &plan.manifest)?;
        } else if !options.discovered_metrics.is_empty() {
            self.sources = Sources::new(&options.discovered_metrics, None, &plan.manifest)?;
        }
        let result = self
            .read(plan, position, |_| true)
            .and_then(|()| self.read_trend(plan, position));
        if !given.is_empty() {
            result.context("cannot use --broker-metrics")?;
        } else if result.is_err() && !options.discovered_metrics.is_empty() {
            // The evidence has the cause. A firewall must not block a run that did not ask for this source.
            self.sources = Sources::default();
        }
        Ok(self)
    }

    /// Compares the evidence with the plan's target release.
    pub fn assess(&self, plan: &Plan) -> Assessment {
        // The checks of the files report those that are invalid.
        let files = plan
            .manifest
            .brokers()
            .filter_map(|node| Document::load(&plan.config(node, Stage::Original)).ok());
        assess(
            plan,
            &Vec::from_iter(files.map(|file| file.values().clone())),
            &self.evidence,
        )
    }

    /// Returns true if the migration has restarted a broker, or has begun to.
    fn is_reset(&self, plan: &Plan, position: &Position, id: NodeId) -> bool {
        self.is_adopted
            || plan.started_with(id).exists()
            || position.down.contains(&id)
            || position
                .running
                .get(&id)
                .is_some_and(|launch| launch.stage != Stage::Original)
    }

    /// Reads all selected brokers, and returns the first failure.
    fn read(
        &mut self,
        plan: &Plan,
        position: &Position,
        is_selected: impl Fn(NodeId) -> bool,
    ) -> anyhow::Result<()> {
        // The target release does not count the requests that it rejects.
        let is_final = |id| {
            position
                .running
                .get(&id)
                .is_some_and(|launch| launch.stage == Stage::Final)
        };
        let is_due = |id| is_selected(id) && !position.down.contains(&id) && !is_final(id);
        let nodes = Vec::from_iter(plan.manifest.brokers().filter(|node| is_due(node.id)));
        let reads: Vec<_> = nodes
            .par_iter()
            .map(|node| (node.id, self.sources.read(node, &plan.manifest, &plan.view.route)))
            .collect();
        let mut result = Ok(());
        for (id, read) in reads {
            let is_reset = self.is_reset(plan, position, id);
            match read {
                Ok(Some(metrics)) => self.evidence.add_metrics(id, metrics, is_reset),
                Ok(None) if !is_reset && self.evidence.has_broker(id) => {
                    self.evidence.add_gap(id, "the source was removed".to_owned())
                }
                Ok(None) => {}
                Err(error) => {
                    if !is_reset {
                        self.evidence.add_gap(id, format!("{error:#}"));
                    }
                    result = result.and(Err(error));
                }
            }
        }
        result
    }

    /// Reads the brokers with removed versions a second time, to show whether those are still rising.
    fn read_trend(&mut self, plan: &Plan, position: &Position) -> anyhow::Result<()> {
        let is_due = |node: &&Node| {
            self.evidence.lacks_trend(node.id) && self.sources.location(node).is_some_and(|it| is_live(&it))
        };
        let due = Vec::from_iter(plan.manifest.brokers().filter(is_due).map(|node| node.id));
        if due.is_empty() || !plan.manifest.release.is_at_least_4() {
            return Ok(());
        }
        pause(TREND_INTERVAL);
        self.read(plan, position, |id| due.contains(&id))
    }

    fn read_log(&mut self, path: &Path) -> anyhow::Result<()> {
        let (mut is_empty, mut has_requests) = (true, false);
        for line in BufReader::new(File::open(path)?).split(b'\n') {
            is_empty = false;
            has_requests |= self.evidence.add_log_line(&String::from_utf8_lossy(&line?));
        }
        // At INFO, the log stays empty unless a client sends a removed version.
        ensure!(
            is_empty || has_requests,
            "it has no \"Completed request\" entry; pass the uncompressed output of kafka.request.logger"
        );
        Ok(())
    }
}
