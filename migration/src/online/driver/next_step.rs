//! What is next, and what is waited for, in a person's words.

use std::collections::BTreeSet;

use kraft_bridge_metadata::records::MigrationState;
use kraft_bridge_protocol::{Epoch, NodeId};

use super::event;
use super::host::Host;
use super::leadership::Tenure;
use super::state::{Refusal, Step, View};

/// What is next, and what is waited for.
#[derive(PartialEq)]
pub(super) struct Outlook {
    pub(super) step: Step,
    waiting: Vec<String>,
    /// As in `Progress`.
    pub(super) assigned_brokers: Option<BTreeSet<NodeId>>,
    /// As in `Progress`.
    pub(super) live_brokers: Vec<NodeId>,
}

impl Default for Outlook {
    fn default() -> Outlook {
        Outlook {
            step: Step::Follow,
            waiting: Vec::new(),
            assigned_brokers: None,
            live_brokers: Vec::new(),
        }
    }
}

impl Outlook {
    /// By all that is known.
    pub(super) fn of<H: Host>(host: &H, tenure: Option<&Tenure<H>>) -> Outlook {
        let Some(tenure) = tenure else {
            return Outlook::default();
        };
        let outlook = host.look(|image, committed| {
            let state = image.features.migration_state;
            let goes_back = image.features.goes_back();
            let is_copied = state != Some(MigrationState::PreMigration);
            let assigned = match is_copied {
                true => Some(BTreeSet::new()),
                false => tenure.assigned_brokers(),
            };
            let (awaits, waiting) = match &assigned {
                // Once the role is taken nothing is waited for.
                Some(assigned) if !is_copied && !goes_back && !tenure.has_claimed() => {
                    tenure.waiting(image, assigned, host.terms())
                }
                _ => Default::default(),
            };
            let (found, own) = (tenure.cluster_id(), &*host.terms().cluster_id);
            let view = View {
                leads: Some(tenure.epoch),
                state,
                goes_back,
                committed,
                znodes: tenure.znode(),
                is_another: found.is_some_and(|found| found != own),
                awaits,
                is_ahead: tenure.is_ahead(),
                has_claimed: tenure.has_claimed(),
                led_by: tenure.led_by().filter(|_| !host.terms().consent.deleting),
                written: tenure.written,
                is_touched: tenure.is_touched(),
            };
            let step = view.next();
            Outlook {
                step,
                waiting,
                // Brokers of another cluster, or of none, are not those that ask this one.
                assigned_brokers: assigned.filter(|_| found == Some(own)),
                live_brokers: match !is_copied && found == Some(own) {
                    true => tenure.live_brokers(),
                    false => Vec::new(),
                },
            }
        });
        outlook.unwrap_or_default()
    }

    /// What has to be done by others before the step changes.
    pub(super) fn obstacles(&self) -> impl Iterator<Item = String> {
        let refusal = self.refusal().map(|refusal| refusal.to_string());
        refusal.into_iter().chain(self.waiting.iter().cloned())
    }

    /// Why nothing may be written.
    pub(super) fn refusal(&self) -> Option<Refusal> {
        match self.step {
            Step::Refuse(refusal) => Some(refusal),
            _ => None,
        }
    }

    /// Tells whoever reads the log, whenever it is another one.
    pub(super) fn tell(&self, epoch: Option<Epoch>) {
        match self.step {
            Step::Refuse(refusal) => {
                tracing::error!(event = event::REFUSED, ?epoch, %refusal, "the migration cannot go on")
            }
            Step::Wait | Step::Shadow => {
                let waiting: Vec<String> = self.obstacles().collect();
                tracing::info!(
                    event = event::WAITING,
                    ?epoch,
                    waiting = waiting.join("; "),
                    "the migration waits"
                );
            }
            Step::Write | Step::InStep => tracing::debug!(?epoch, step = ?self.step, "in dual write"),
            step => tracing::info!(?epoch, ?step, "the migration goes on"),
        }
    }
}
