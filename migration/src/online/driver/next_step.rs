//! Determines the next step and describes what it is waiting for.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_diagnostics::{Blocker, join_messages};
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::{Epoch, NodeId};

use super::event;
use super::host::MigrationHost;
use super::leadership::LeadershipState;
use super::state::{DriverState, DriverStep, UnsafeStateError};

/// The next step and its unmet preconditions.
#[derive(Default, PartialEq)]
pub(super) struct NextStep {
    pub(super) step: DriverStep,
    waiting: Vec<Blocker>,
    /// See [`super::MigrationProgress::assigned_brokers`].
    pub(super) assigned_brokers: Option<BTreeSet<NodeId>>,
    /// See [`super::MigrationProgress::live_brokers`].
    pub(super) live_brokers: Vec<NodeId>,
    /// See [`super::MigrationProgress::broker_endpoints`].
    pub(super) broker_endpoints: BTreeMap<NodeId, Endpoint>,
}

impl NextStep {
    /// Determines the next step from the committed image and the leadership state.
    pub(super) fn new<H: MigrationHost>(host: &H, leadership: Option<&mut LeadershipState<H>>) -> NextStep {
        let Some(leadership) = leadership else {
            return NextStep::default();
        };
        let now = host.now().elapsed;
        let next = host.with_image(|image, committed| {
            let state = image.features.migration_state;
            let is_rolling_back = image.features.is_rolling_back();
            let is_copied = state != Some(ZkMigrationState::PreMigration);
            let assigned = if is_copied {
                Some(BTreeSet::new())
            } else {
                leadership.assigned_brokers()
            };
            let (waiting_for, waiting) = match &assigned {
                // There are no preconditions once leadership is claimed.
                Some(assigned) if !is_copied && !is_rolling_back && !leadership.has_claimed() => {
                    leadership.reasons_to_wait(image, assigned, host.config(), now)
                }
                _ => Default::default(),
            };
            let (found, expected) = (leadership.cluster_id(), &*host.config().cluster_id);
            let driver_state = DriverState {
                leader_epoch: Some(leadership.epoch),
                state,
                is_rolling_back,
                committed,
                migration_znode: leadership.migration_znode(),
                is_other_cluster: found.is_some_and(|found| found != expected),
                waiting_for,
                is_copied_ahead: leadership.is_copied_ahead(),
                has_claimed: leadership.has_claimed(),
                controller_broker: leadership
                    .controller_broker()
                    .filter(|_| !host.config().overrides.allow_mass_delete),
                written: leadership.written,
                has_pending: leadership.has_pending(),
            };
            let step = driver_state.next();
            NextStep {
                step,
                broker_endpoints: match (step, &host.config().inter_broker_listener) {
                    (DriverStep::Wait | DriverStep::Shadow, Some(listener)) => {
                        leadership.broker_endpoints(listener)
                    }
                    _ => BTreeMap::new(),
                },
                waiting,
                // The brokers of another cluster, or of an unknown one, do not register with this quorum.
                assigned_brokers: assigned.filter(|_| found == Some(expected)),
                live_brokers: if !is_copied && found == Some(expected) {
                    leadership.live_brokers()
                } else {
                    Vec::new()
                },
            }
        });
        next.unwrap_or_default()
    }

    /// Returns the problems that must be resolved before the step changes.
    pub(super) fn blockers(&self) -> impl Iterator<Item = Blocker> {
        let reason = self.unsafe_state().map(Blocker::from);
        reason.into_iter().chain(self.waiting.iter().cloned())
    }

    /// Returns the reason that all writes are blocked, if they are.
    pub(super) fn unsafe_state(&self) -> Option<UnsafeStateError> {
        match self.step {
            DriverStep::Halt(reason) => Some(reason),
            _ => None,
        }
    }

    /// Logs the step. Called whenever it changes.
    pub(super) fn log(&self, epoch: Option<Epoch>) {
        match self.step {
            DriverStep::Halt(reason) => {
                tracing::error!(event = event::BLOCKED, ?epoch, %reason, "Migration is blocked")
            }
            DriverStep::Wait | DriverStep::Shadow => {
                let waiting = join_messages(&self.waiting);
                tracing::info!(event = event::WAITING, ?epoch, waiting, "Migration is waiting");
            }
            DriverStep::Write | DriverStep::InSync => {
                tracing::debug!(?epoch, step = ?self.step, "Dual write is active")
            }
            step => tracing::info!(?epoch, ?step, "Migration advanced to the next step"),
        }
    }
}
