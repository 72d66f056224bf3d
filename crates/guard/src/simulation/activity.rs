//! The checks of the clients between restarts.

use std::num::NonZeroUsize;

use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::{Action, Check, Effect, Ending, Extent, Goal, Operation};

use super::Scenario;
use super::driver::Driver;

fn online() -> Driver {
    let mut scenario = Scenario::standard(Method::Online);
    scenario.manifest.upgrades_in_dual_write = true;
    Driver::new(&scenario, 1)
}

/// Returns `s` for each stop, `c` and `o` for the checks of exposed and overdue clients, and `C` for each step.
fn pattern(driver: &Driver) -> String {
    let baseline = Effect::Execute(Action::Cluster(Operation::RecordActivity));
    let effects = driver.effects.iter().skip_while(|effect| **effect != baseline);
    effects
        .filter_map(|effect| match effect {
            Effect::Execute(Action::Stop(_)) => Some('s'),
            Effect::Check(Check::Activity(Extent::Exposed)) => Some('c'),
            Effect::Check(Check::Activity(_)) => Some('o'),
            Effect::Execute(Action::Cluster(Operation::CheckActivity)) => Some('C'),
            _ => None,
        })
        .collect()
}

#[test]
fn clients_are_checked_after_each_restart_and_at_the_end() {
    let mut driver = online();
    driver.finish(Goal::Migrate);
    assert_eq!(pattern(&driver), "scsosCsssC");
}

#[test]
fn clients_are_checked_before_a_run_pauses_at_its_limit() {
    for (limit, expected) in [(4, "sc"), (6, "scsosc")] {
        let mut driver = online();
        driver.pace.limit = NonZeroUsize::new(limit);
        assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);
        assert_eq!(pattern(&driver), expected);
    }
}

#[test]
fn stopped_client_pauses_every_run_except_a_rollback() {
    let mut driver = online();
    driver.failing_check = Some(Check::Activity(Extent::Exposed));
    for _ in 0..2 {
        assert_eq!(driver.finish(Goal::Migrate), Ending::Paused);
    }
    assert_eq!(pattern(&driver), "scc");
    assert_eq!(driver.finish(Goal::RollBack), Ending::RolledBack);
    assert!(pattern(&driver).ends_with('C'));
}

#[test]
fn clients_are_checked_again_after_the_interval() {
    let mut driver = online();
    driver.pace.interval = std::time::Duration::from_secs(30);
    driver.finish(Goal::Migrate);
    assert_eq!(pattern(&driver), "scosoosCsssC");
}
