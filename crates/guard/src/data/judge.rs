//! Decides which differences in a restarted broker's replicas stop a run.

use kraft_bridge_diagnostics::{Code, Finding, downgrade_blockers};
use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::Goal;

/// The purpose of a restart, and the changes that the plan has announced for it.
#[derive(Clone, Copy, Debug)]
pub struct Expected {
    /// The direction of the run.
    pub goal: Goal,
    /// The plan's method.
    pub method: Method,
    /// True if the restart copies the brokers' data to other volumes.
    pub copies_volumes: bool,
}

impl Expected {
    /// Returns those findings of a recording that the run reports. A blocker prevents the stop.
    pub fn judge_record(self, mut findings: Vec<Finding>) -> Vec<Finding> {
        if self.method == Method::Offline || matches!(self.goal, Goal::Revert(_)) {
            // The data check follows before any other stop. It does not need offsets from running brokers, which
            // releases before 1.1 cannot return.
            findings.retain(|finding| finding.code != Code::DataNotChecked);
        }
        findings
    }

    /// Returns those findings of a comparison that the run reports. A blocker ends the run.
    pub fn judge_comparison(self, mut findings: Vec<Finding>) -> Vec<Finding> {
        if matches!(self.goal, Goal::Revert(_) | Goal::UndoRevert) || self.copies_volumes {
            // A revert and its undo replace the coordinators' segments, and the copy of a volume replaces all.
            findings.retain(|finding| finding.code != Code::ReplicaCopied);
        }
        if self.goal != Goal::Migrate {
            // The next recording prevents the stop that would spread a loss.
            downgrade_blockers(&mut findings);
        }
        self.judge_record(findings)
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_diagnostics::count_blockers;
    use kraft_bridge_migration::revert::ZkRelease;

    use super::*;

    const REVERT: Goal = Goal::Revert(ZkRelease::NEWEST);

    fn online(goal: Goal) -> Expected {
        Expected {
            goal,
            method: Method::Online,
            copies_volumes: false,
        }
    }

    fn finding(code: Code) -> Vec<Finding> {
        vec![code.at("partition a-0", "differs")]
    }

    #[test]
    fn loss_blocks_every_stop_but_ends_only_a_migration() {
        for goal in [Goal::Migrate, Goal::RollBack, REVERT, Goal::UndoRevert] {
            let recorded = online(goal).judge_record(finding(Code::RecordsLost));
            let compared = online(goal).judge_comparison(finding(Code::RecordsLost));

            assert_eq!(count_blockers(&recorded), 1, "{goal:?}");
            assert_eq!(compared.len(), 1, "{goal:?}");
            assert_eq!(count_blockers(&compared) > 0, goal == Goal::Migrate, "{goal:?}");
        }
    }

    #[test]
    fn copy_is_reported_unless_it_is_expected() {
        let hand_over = Expected {
            copies_volumes: true,
            ..online(Goal::Migrate)
        };
        let cases = [
            online(Goal::Migrate),
            online(Goal::RollBack),
            online(REVERT),
            hand_over,
        ];

        let counts = cases.map(|expected| expected.judge_comparison(finding(Code::ReplicaCopied)).len());

        assert_eq!(counts, [1, 1, 0, 0]);
    }

    #[test]
    fn gap_is_reported_unless_the_data_check_follows() {
        let offline = Expected {
            method: Method::Offline,
            ..online(Goal::Migrate)
        };
        let cases = [online(Goal::Migrate), online(REVERT), offline];

        let counts = cases.map(|expected| expected.judge_comparison(finding(Code::DataNotChecked)).len());

        assert_eq!(counts, [1, 0, 0]);
    }
}
