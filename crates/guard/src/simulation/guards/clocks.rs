//! The clocks of the brokers' hosts.

use kraft_bridge_diagnostics::{Code, Severity};
use kraft_bridge_plan::sequencer::{Action, Effect, Goal};
use kraft_bridge_protocol::NodeId;

use crate::clocks::judge;
use crate::simulation::driver::Driver;
use crate::simulation::runs::METHODS;
use crate::{Expected, Verdict};

const BROKER: NodeId = NodeId(2);

/// Judges the clocks. That of the broker `ahead` is wrong by nine hours.
pub(super) fn check(expected: Expected<'_>, brokers: &[NodeId], ahead: Option<NodeId>) -> Verdict {
    let skew = |id| (id, Ok(if ahead == Some(id) { 9 * 3_600_000 } else { 0 }));
    let all = expected.manifest.brokers().map(|node| skew(node.id));
    judge::verdict(expected, brokers, &all.collect())
}

#[test]
fn wrong_clock_blocks_before_any_stop() {
    for method in METHODS {
        let mut driver = Driver::standard(method);
        driver.guards.clock_ahead = Some(BROKER);

        driver.assert_blocks(Goal::Migrate, Code::ClockDiffers);

        assert!(!driver.transcript().contains("stop"));
    }
}

#[test]
fn broker_is_not_started_with_a_clock_that_has_jumped() {
    for method in METHODS {
        let mut driver = Driver::standard(method);
        driver.kill_before =
            Some(|effect| matches!(effect, Effect::Execute(Action::Stop(nodes)) if nodes.contains(&BROKER)));
        assert_eq!(driver.run(Goal::Migrate), Ok(None));
        driver.guards.clock_ahead = Some(BROKER);

        for goal in [Goal::Migrate, Goal::RollBack] {
            driver.fail(goal);

            assert!(
                driver
                    .guards
                    .reported
                    .contains(&(Code::ClockDiffers, Severity::Blocker))
            );
            assert!(!driver.cluster.processes.contains_key(&BROKER));
        }
        driver.guards.clock_ahead = None;
        driver.assert_reaches(Goal::RollBack);
    }
}
