//! The first journal entry of each run.
//!
//! | format | content |
//! |---|---|
//! | 1 | the goal, and the plan as a sentence |
//! | 2 | the format, the goal, the plan with its nodes, and the ids of the steps |
//!
//! `revert` needs the journal long after the migration, so every format must stay readable. `fixtures/journals`
//! has examples.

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
    /// `None` in format 1.
    format: Option<u32>,
    pub(super) goal: Goal,
    plan: RecordedPlan,
    /// All steps of the goal; `None` in format 1.
    pub(super) steps: Option<Vec<Step>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(untagged)]
enum RecordedPlan {
    Outline(Outline),
    Sentence(String),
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
            format: Some(FORMAT),
            goal: procedure.goal,
            plan: RecordedPlan::Outline(Outline::new(manifest)),
            steps: Some(procedure.steps.clone()),
        }
    }

    /// Returns why the run cannot be replayed with `manifest`.
    pub(super) fn misfit(&self, manifest: &Manifest) -> Option<String> {
        if let Some(format) = self.format.filter(|&format| format > FORMAT) {
            return Some(format!(
                "it has format {format}, which requires a newer kraft-bridge"
            ));
        }
        let expected = Outline::new(manifest);
        let other = match &self.plan {
            RecordedPlan::Outline(outline) => &outline.to_string(),
            RecordedPlan::Sentence(text) => text,
        };
        if without_nodes(other).eq(without_nodes(&expected.to_string())) {
            return None;
        }
        Some(format!(
            "it belongs to the {other}, but the plan is the {expected}"
        ))
    }
}

/// Returns the parts of a sentence that `plan --refresh` cannot change.
fn without_nodes(sentence: &str) -> impl Iterator<Item = &str> {
    let parts = sentence.split(", ");
    parts.filter(|part| !part.starts_with("brokers ") && !part.starts_with("controllers "))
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
    /// Writes the sentence of format 1.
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
