//! The programs that a run depends on.

use std::collections::BTreeSet;

use super::history::History;
use super::step::{Group, Setup, Step};
use super::{Goal, Launch};
use crate::{Manifest, Program, Stage};

/// The programs to check. Each program of a node appears once in `required` and `fallback`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Programs {
    /// The launches without which the run must not continue.
    pub required: Vec<Launch>,
    /// The launches of a rollback, a revert or an undo. A broken one can be the reason for this run.
    pub fallback: Vec<Launch>,
    /// The launches in which Apache Kafka will read a generated file. In a migration, those of a rollback too.
    pub files: Vec<Launch>,
}

impl History {
    pub(super) fn programs(&self, manifest: &Manifest) -> Programs {
        let launches = |step: &Step| self.launches_of(manifest, *step);
        let mut required: Vec<Launch> = self.remaining().iter().flat_map(launches).collect();
        let (mut fallback, mut files) = (Vec::new(), required.clone());
        if self.can_undo() {
            fallback = launches(&Step::Resume(Group::All));
        } else if self.goal() == Goal::Migrate && !self.attempt.is_past_rollback {
            files = manifest
                .nodes
                .iter()
                .flat_map(|node| manifest.launches(node))
                .collect();
            let brokers = manifest.brokers();
            fallback.extend(brokers.filter_map(|node| self.launches.get(&node.id)));
            if self.attempt.handled.is_empty() {
                // A migration does not begin unless it can be rolled back.
                required.append(&mut fallback);
            }
            fallback.extend(self.rollback_steps(manifest).iter().flat_map(launches));
            fallback.extend(launches(&Step::StartBrokers(Setup::ORIGINAL)));
        }
        let mut seen = BTreeSet::new();
        for list in [&mut required, &mut fallback] {
            list.retain(|launch| seen.insert((launch.node, launch.program)));
        }
        files.retain(|launch| launch.program != Program::KraftBridge && launch.stage != Stage::Original);
        Programs {
            required,
            fallback,
            files,
        }
    }

    /// Returns true in a revert that has started no broker.
    pub(super) fn can_undo(&self) -> bool {
        self.revert
            .as_ref()
            .is_some_and(|revert| !revert.state.is_past_undo)
    }

    fn launches_of(&self, manifest: &Manifest, step: Step) -> Vec<Launch> {
        match (step, step.starts()) {
            (_, Some((group, setup))) => group.nodes(manifest).map(|node| setup.launch(node.id)).collect(),
            (Step::Resume(group), _) => {
                let last = group
                    .nodes(manifest)
                    .filter_map(|node| self.launches.get(&node.id).copied());
                last.filter(|launch| launch.stage != Stage::Original).collect()
            }
            _ => Vec::new(),
        }
    }
}
