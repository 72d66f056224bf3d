//! The claim with which an offline migration stops all brokers, and kills at each point of that stop.

use kraft_bridge_migration::zk::STOP_CONTROLLER;
use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::{Ending, Goal};

use super::Scenario;
use super::actions::Violation;
use super::cluster::Cluster;
use super::driver::Driver;
use super::faults::assert_completes;
use super::runs::{GOALS, seeds};

const SESSION_TIMEOUT_MS: i64 = 18_000;

/// The last thing that a run does in that stop before it is killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum StopPoint {
    Claimed,
    ShrunkOneIsr,
    Shrunk,
    Signalled,
}

impl Cluster {
    pub(super) fn is_claimed(&self) -> bool {
        self.now < self.claimed_until
    }

    /// Claims leadership, and shrinks the ISRs as far as a run does that reaches `point`.
    pub(super) fn claim(&mut self, point: StopPoint) {
        (self.zookeeper_controller, self.claimed_until) =
            (Some(STOP_CONTROLLER), self.now + SESSION_TIMEOUT_MS);
        let count = match point {
            StopPoint::Claimed => 0,
            StopPoint::ShrunkOneIsr => 1,
            StopPoint::Shrunk | StopPoint::Signalled => usize::MAX,
        };
        for partition in self.partitions.iter_mut().take(count) {
            if let Some(leader) = partition.leader {
                partition.isr = vec![leader];
            }
        }
    }
}

#[test]
fn run_that_is_killed_in_the_stop_resumes_or_rolls_back() {
    use StopPoint::{Claimed, Shrunk, ShrunkOneIsr, Signalled};
    let points = [Claimed, ShrunkOneIsr, Shrunk, Signalled];
    for (point, recovery, is_manual, seed) in itertools::iproduct!(points, GOALS, [false, true], seeds(1)) {
        let mut driver = Driver::new(&Scenario::standard(Method::Offline), seed);
        driver.kill_in_stop = Some(point);
        assert_eq!(driver.run(Goal::Migrate), Ok(None));
        assert!(driver.cluster.is_claimed());

        driver.is_manual = is_manual;
        let ending = driver.finish(recovery);

        assert!(
            matches!(ending, Ending::Migrated { .. } | Ending::RolledBack),
            "{point:?}: {ending:?}"
        );
        assert_completes(driver, Goal::Migrate, &format!("{point:?}"));
    }
}

#[test]
fn run_that_ignores_an_earlier_claim_violates_an_invariant() {
    let mut driver = Driver::standard(Method::Offline);
    driver.kill_in_stop = Some(StopPoint::Claimed);
    assert_eq!(driver.run(Goal::Migrate), Ok(None));

    driver.is_manual = true;
    driver.mutant.observations = Some(|seen| seen.zookeeper_controller = None);
    driver.cluster.claimed_until += 10 * SESSION_TIMEOUT_MS;

    assert_eq!(driver.complete(Goal::Migrate), Err(Violation::ShorterReplica));
}
