//! Samples the health of brokers and partitions on the active controller, for the status page and the metrics.
//!
//! ```text
//!  shadow phase: the driver's cache of ZooKeeper ─ migration thread ─┐
//!  afterwards:   the committed image ───────────── blocking thread ──┴─▶ latest sample ─▶ HealthView, History
//! ```
//!
//! A sample reads every partition, so requests only read the latest one, and none is taken unless the HTTP
//! endpoints are enabled. During and after a rollback there is no sample: the controller no longer has
//! current data.

mod history;
mod summary;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

pub(crate) use history::History;
use kraft_bridge_health::{ClusterHealth, Phase, StaticConfig};
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::online::status::MigrationStatus;
use kraft_bridge_network::clock::{Clock, wall};
use kraft_bridge_protocol::rpc::{ErrorCode, MigrationPhase, OnlineMigrationResponse};
use kraft_bridge_protocol::{Epoch, NodeId};
use parking_lot::Mutex;
use serde::Serialize;
use summary::{HealthSummary, Location, RestartAdvice};
use tokio::task::spawn_blocking;
use tokio::time::sleep;

use super::MigrationApi;
use crate::metrics::PartitionCounts;

/// Interval between attempts to sample the image.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Minimum pause between samples.
const PAUSE_MIN: Duration = Duration::from_millis(500);
/// The pause after a sample is at least this many times its duration.
const PAUSE_FACTOR: u32 = 10;
/// Age of the data above which a sample is out of date.
const AGE_MAX: Duration = Duration::from_secs(20);

/// The latest sample and the history. Clones share them.
#[derive(Clone)]
pub(crate) struct HealthMonitor {
    clock: Clock,
    /// The defaults in this controller's file, which must equal the brokers'.
    config: StaticConfig,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    /// The monotonic time from which the next sample is due; `None` until [`HealthMonitor::run`] starts.
    due: Option<Duration>,
    sample: Option<Sample>,
    /// The release lines of the brokers whose registration does not show it.
    versions: BTreeMap<NodeId, &'static str>,
    history: History,
}

struct Sample {
    origin: Origin,
    summary: HealthSummary,
}

/// The circumstances in which the data of a sample was read.
#[derive(Clone, Copy)]
struct Origin {
    epoch: Epoch,
    phase: MigrationPhase,
    /// The monotonic time at which the read started.
    read_at: Duration,
}

/// The latest sample, as `health` in `/status`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct HealthView {
    #[serde(flatten)]
    summary: HealthSummary,
    age_seconds: u64,
    is_current: bool,
    /// The `min.insync.replicas` that is assumed unless a dynamic config overrides it.
    default_min_isr: usize,
}

impl HealthView {
    /// Returns the partition counts unless they are out of date.
    pub(crate) fn current(&self) -> Option<PartitionCounts> {
        self.is_current.then_some(self.summary.partitions)
    }
}

impl HealthMonitor {
    /// Creates an idle monitor. `clock` must be the migration driver's.
    pub(crate) fn new(clock: Clock, config: StaticConfig) -> HealthMonitor {
        HealthMonitor {
            clock,
            config,
            state: Arc::default(),
        }
    }

    /// Samples the image and extends the history until the future is dropped.
    pub(crate) async fn run(self, api: MigrationApi) {
        self.state.lock().due = Some(Duration::ZERO);
        loop {
            let (monitor, api) = (self.clone(), api.clone());
            let poll = move || {
                monitor.sample_image(&api);
                monitor.extend_history(&api);
            };
            if let Err(error) = spawn_blocking(poll).await {
                tracing::error!(%error, "Failed to sample the health of the brokers");
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Returns true once [`HealthMonitor::run`] has started.
    pub(super) fn is_running(&self) -> bool {
        self.state.lock().due.is_some()
    }

    /// Returns the latest sample; `None` unless it was taken in this epoch, and in the phase of `status`.
    pub(crate) fn view(&self, epoch: Epoch, status: &OnlineMigrationResponse) -> Option<HealthView> {
        let state = self.state.lock();
        let Sample { origin, summary } = state.sample.as_ref()?;
        if status.error_code != ErrorCode::None || (origin.epoch, origin.phase) != (epoch, status.phase) {
            return None;
        }
        let mut summary = summary.clone();
        for row in &mut summary.brokers {
            if let (Some(broker), Some(version)) = (&mut row.live, state.versions.get(&row.id)) {
                broker.version.get_or_insert_with(|| (*version).to_owned());
            }
        }
        let age = self.clock.elapsed().saturating_sub(origin.read_at);
        if let Some(reason) = reason_to_wait(&summary, age, status) {
            summary.restart = RestartAdvice::Wait { reason };
        }
        Some(HealthView {
            summary,
            age_seconds: age.as_secs(),
            is_current: age <= AGE_MAX,
            default_min_isr: self.config.min_isr,
        })
    }

    /// Returns a copy of the history.
    pub(crate) fn history(&self) -> History {
        self.state.lock().history.clone()
    }

    /// Replaces the detected release lines.
    pub(super) fn set_versions(&self, versions: BTreeMap<NodeId, &'static str>) {
        self.state.lock().versions = versions;
    }

    /// Samples the contents of ZooKeeper in the shadow phase, if a sample is due. `read_at` is the monotonic
    /// time at which their read started.
    pub(super) fn sample_zookeeper(
        &self,
        epoch: Epoch,
        (cluster, read_at): (&LegacyCluster, Duration),
        image: &MetadataImage,
    ) {
        let phase = MigrationPhase::PreMigration;
        self.sample_if_due(
            Origin {
                epoch,
                phase,
                read_at,
            },
            || {
                let mut health = cluster.health(self.config);
                let registered = ClusterHealth::brokers_from_image(image).brokers;
                for (id, broker) in &mut health.brokers {
                    broker.mode = registered
                        .get(id)
                        .map_or(broker.mode, |registered| registered.mode);
                }
                let controller = cluster.controller.map(|controller| controller.node);
                let locate =
                    |id| Location::from_zookeeper(cluster, id).or_else(|| Location::from_image(image, id));
                Some(HealthSummary::new(&health, Phase::Shadow, controller)?.with_locations(locate))
            },
        );
    }

    /// Samples the image, if a sample is due and the log is the source of truth.
    fn sample_image(&self, api: &MigrationApi) {
        let (read_at, status) = (self.clock.elapsed(), *api.status.borrow());
        let Some(epoch) = status.leader_epoch(api.node_id) else {
            return;
        };
        // Clone the image so that the lock is not held while counting.
        let image = {
            let loaded = api.image.read();
            if loaded.end.map(|end| end.offset) <= status.leader.epoch_start {
                return;
            }
            loaded.replay.image().clone()
        };
        let phase = super::api::phase(&image.features);
        let name = Phase::from_migration(phase).unwrap_or(Phase::Finalized);
        if matches!(name, Phase::DualWrite | Phase::Finalized) {
            self.sample_if_due(
                Origin {
                    epoch,
                    phase,
                    read_at,
                },
                || {
                    let summary =
                        HealthSummary::new(&ClusterHealth::from_image(&image, self.config), name, None)?;
                    Some(summary.with_locations(|id| Location::from_image(&image, id)))
                },
            );
        }
    }

    fn sample_if_due(&self, origin: Origin, summarize: impl FnOnce() -> Option<HealthSummary>) {
        let started = self.clock.elapsed();
        if self.state.lock().due.is_none_or(|due| started < due) {
            return;
        }
        let summary = summarize();
        let now = self.clock.elapsed();
        let mut state = self.state.lock();
        state.due = Some(now + PAUSE_MIN.max(PAUSE_FACTOR * (now - started)));
        // ZooKeeper has no registration of a broker that is down.
        let previous = state.sample.take();
        state.sample = summary.map(|summary| Sample {
            origin,
            summary: summary.with_locations(|id| previous.as_ref()?.summary.location(id)),
        });
    }

    fn extend_history(&self, api: &MigrationApi) {
        let Some(epoch) = api.status.borrow().leader_epoch(api.node_id) else {
            return;
        };
        let status = api.describe();
        let view = self.view(epoch, &status);
        let counts = view.as_ref().and_then(HealthView::current);
        let under_replicated = counts.map(|counts| counts.under_replicated);
        let is_active = status.error_code == ErrorCode::None;
        let lag = MigrationStatus::for_finalize(status)
            .zookeeper_lag
            .filter(|_| is_active);
        self.state.lock().history.record(wall(), lag, under_replicated);
    }
}

/// Returns why no broker may be restarted, whatever the sample shows.
fn reason_to_wait(
    summary: &HealthSummary,
    age: Duration,
    status: &OnlineMigrationResponse,
) -> Option<String> {
    if age > AGE_MAX {
        return Some(format!("the replicas were last read {} s ago", age.as_secs()));
    }
    let is_shadow = status.phase == MigrationPhase::PreMigration;
    let has_stopped = |id: &NodeId| {
        if is_shadow {
            !status.live_zookeeper_brokers.contains(id)
        } else {
            status.fenced_brokers.contains(id)
        }
    };
    let live = summary.brokers.iter().filter(|row| row.live.is_some());
    if let Some(id) = live.map(|row| row.id).find(has_stopped) {
        return Some(format!("broker {id} is down"));
    }
    if matches!(summary.restart, RestartAdvice::Wait { .. }) {
        return None;
    }
    let reason = match status.phase {
        MigrationPhase::PreMigration if !status.is_shadowing => "the copy of ZooKeeper is paused",
        MigrationPhase::Migration if !status.blockers.is_empty() => "dual write is blocked",
        MigrationPhase::Migration if !status.brokers_pending_ack.is_empty() => {
            "a broker has not acknowledged its control requests"
        }
        MigrationPhase::Migration if status.parity_problem.is_some() => "parity is not established",
        _ => return None,
    };
    Some(reason.to_owned())
}
