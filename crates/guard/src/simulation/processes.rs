//! Nodes whose ports do not show whether they run.

use itertools::iproduct;
use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::{Action, Effect, Ending, Goal};
use kraft_bridge_protocol::NodeId;

use super::change::nodes_of;
use super::driver::Driver;
use super::runs::METHODS;

const BROKER: NodeId = NodeId(2);
const HOUR_MS: i64 = 3_600_000;

impl Driver {
    /// Asserts that a resumed run times out for `reason`, without a stop or start of [`BROKER`].
    fn assert_waits(&mut self, reason: &str) {
        self.effects.clear();
        self.assert_times_out(Goal::Migrate, reason);
        let is_touched = self
            .executed()
            .any(|it| matches!(it, Action::Stop(_) | Action::Start(_)) && nodes_of(it).contains(&BROKER));
        assert!(!is_touched, "{}", self.transcript());
    }
}

/// Returns a driver whose run has timed out, because [`BROKER`] recovers its logs for an hour.
fn recovering(method: Method) -> Driver {
    let mut driver = Driver::standard(method);
    driver.cluster.recovery_ms.insert(BROKER, HOUR_MS);
    driver.fail(Goal::Migrate);
    driver
}

#[test]
fn resumed_run_waits_for_log_recovery() {
    for (method, is_port_open) in iproduct!(METHODS, [false, true]) {
        let mut driver = recovering(method);
        if is_port_open {
            driver.cluster.processes.get_mut(&BROKER).unwrap().listens_at = 0;
        }
        driver.assert_waits(&format!(" {BROKER} "));
        driver.advance(HOUR_MS);
        driver.assert_migrates();
    }
}

#[test]
fn broker_that_hangs_is_started_again_once_it_is_stopped() {
    for method in METHODS {
        let mut driver = recovering(method);
        driver.assert_waits("node 2 may still be starting, and");
        driver.cluster.kill(BROKER);
        driver.assert_migrates();
    }
}

#[test]
fn resumed_run_restarts_a_broker_that_loops() {
    for method in METHODS {
        let mut driver = recovering(method);
        driver.cluster.restarts.is_looping = true;
        driver.assert_migrates();
    }
}

#[test]
fn broker_that_hangs_does_not_delay_a_rollback() {
    assert_eq!(
        recovering(Method::Online).finish(Goal::RollBack),
        Ending::RolledBack
    );
}

#[test]
fn unreachable_broker_does_not_count_as_stopped() {
    for method in METHODS {
        let mut driver = Driver::standard(method);
        driver.kill_before =
            Some(|effect| matches!(effect, Effect::Execute(Action::Stop(nodes)) if nodes.contains(&BROKER)));
        assert_eq!(driver.run(Goal::Migrate), Ok(None));
        driver.cluster.unreachable.insert(BROKER);
        driver.assert_waits("node 2 cannot be reached");
        driver.cluster.unreachable.clear();
        driver.assert_migrates();
    }
}

#[test]
fn stopped_nodes_may_be_unreachable_or_behind_proxies() {
    for (method, answer, is_manual, has_proxies) in
        iproduct!(METHODS, [true, false], [true, false], [true, false])
    {
        let mut driver = Driver::standard(method);
        (driver.cluster.hides_closed_ports, driver.answer, driver.is_manual) =
            (!has_proxies, answer, is_manual);
        driver.cluster.has_proxies = has_proxies;
        let ending = driver.complete(Goal::RollBack).unwrap();
        assert_eq!(ending == Ending::RolledBack, !answer);
    }
}
