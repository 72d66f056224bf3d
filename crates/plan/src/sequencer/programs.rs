//! The programs that a run depends on, and the points at which it checks them.

use std::collections::BTreeSet;

use super::history::History;
use super::step::{Group, Setup, Step};
use super::{Goal, Launch};
use crate::{Manifest, Stage};

/// The programs to check. Each program of a node appears once.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Programs {
    /// The launches without which the run must not continue.
    pub required: Vec<Launch>,
    /// The launches of a rollback, a revert or an undo. A broken one can be the reason for this run.
    pub fallback: Vec<Launch>,
}

impl History {
    /// Returns true before the first change of a run, and before each step that cannot be reversed. `checked_at`
    /// is the index of the step at which this run last checked the programs.
    pub(super) fn is_program_check_due(&self, step: Step, checked_at: Option<usize>) -> bool {
        match step {
            Step::Confirm | Step::ConfirmFeatures | Step::ConfirmOutage => {
                checked_at != Some(self.procedure().next)
            }
            Step::StartBrokers(_) if self.can_undo() => checked_at != Some(self.procedure().next),
            _ => checked_at.is_none() && !step.is_check(),
        }
    }

    pub(super) fn programs(&self, manifest: &Manifest) -> Programs {
        let launches = |step: &Step| self.launches_of(manifest, *step);
        let mut required: Vec<Launch> = self.remaining().iter().flat_map(launches).collect();
        let mut fallback = Vec::new();
        if self.can_undo() {
            fallback = launches(&Step::Resume(Group::All));
        } else if self.goal() == Goal::Migrate && !self.attempt.is_past_rollback {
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
        Programs { required, fallback }
    }

    fn can_undo(&self) -> bool {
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
