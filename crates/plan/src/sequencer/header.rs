//! The first journal entry of each run.
//!
//! `revert` needs the journal long after the migration, so the format of every release must stay readable.
//! `fixtures/journals` has examples.

use std::fmt;

use itertools::Itertools;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::Goal;
use super::procedure::Procedure;
use super::step::{Group, Step};
use crate::{Manifest, Method, Upgrade};

const FORMAT: u32 = 2;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Header {
    format: u32,
    pub(super) goal: Goal,
    plan: Outline,
    /// All steps of the goal.
    pub(super) steps: Vec<Step>,
}

/// The parts of a manifest that determine the meaning of a journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Outline {
    method: Method,
    cluster_id: String,
    release: Release,
    brokers: Vec<NodeId>,
    controllers: Vec<NodeId>,
    upgrades_brokers: bool,
    keeps_controllers: bool,
}

impl Header {
    pub(super) fn new(manifest: &Manifest, procedure: &Procedure) -> Header {
        Header {
            format: FORMAT,
            goal: procedure.goal,
            plan: Outline::new(manifest),
            steps: procedure.steps.clone(),
        }
    }

    /// Returns why the run cannot be replayed with `manifest`.
    pub(super) fn misfit(&self, manifest: &Manifest) -> Option<String> {
        let Header { format, plan, .. } = self;
        if *format > FORMAT {
            return Some(format!(
                "it has format {format}, which requires a newer kraft-bridge"
            ));
        }
        let expected = Outline::new(manifest);
        // `plan --refresh` can change the nodes.
        let refreshed = Outline {
            brokers: expected.brokers.clone(),
            controllers: expected.controllers.clone(),
            ..plan.clone()
        };
        (refreshed != expected).then(|| format!("it belongs to the {plan}, but the plan is the {expected}"))
    }
}

impl Outline {
    fn new(manifest: &Manifest) -> Outline {
        Outline {
            method: manifest.method,
            cluster_id: manifest.cluster_id.clone(),
            release: manifest.release,
            brokers: Group::Brokers.ids(manifest),
            controllers: Group::Voters.ids(manifest),
            upgrades_brokers: manifest.upgrade == Upgrade::Separate,
            keeps_controllers: manifest.keeps_controllers,
        }
    }
}

impl fmt::Display for Outline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} migration of cluster {} to Kafka {}, brokers {}, controllers {}",
            self.method,
            self.cluster_id,
            self.release,
            self.brokers.iter().format(" "),
            self.controllers.iter().format(" ")
        )?;
        if self.upgrades_brokers {
            f.write_str(", through Kafka 3.9")?;
        }
        if self.keeps_controllers {
            f.write_str(", keeping the controllers")?;
        }
        Ok(())
    }
}
