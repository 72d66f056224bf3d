//! Changes of a node's configuration behind the plan's back, at arbitrary points of every goal.

use std::collections::BTreeMap;

use kraft_bridge_plan::sequencer::{Check, Effect, Ending, Goal, Launch, Restart};
use kraft_bridge_plan::{Method, Stage};
use kraft_bridge_protocol::NodeId;

use super::Scenario;
use super::actions::Violation;
use super::driver::Driver;
use super::runs::{GOALS, METHODS};

const DIFFERENCE: &str = "a setting differs";

/// One setting of each node. A missing entry is the original value.
#[derive(Clone, Debug, Default)]
pub(super) struct SettingsModel {
    /// The value that each node runs with, or last ran with.
    pub(super) running: BTreeMap<NodeId, u32>,
    files: BTreeMap<(NodeId, Stage), u32>,
    /// One in this many waits and actions is followed by a change; 0 for none.
    pub(super) change_interval: u32,
    reported: usize,
    /// A broker that starts with a shorter retention.
    pub(super) harmful: Option<NodeId>,
}

impl SettingsModel {
    /// Returns true if a launch keeps the node's value.
    pub(super) fn is_kept(&self, launch: Launch) -> bool {
        self.running.get(&launch.node) == self.files.get(&(launch.node, launch.stage))
    }

    /// Compares the running nodes. The operator then copies each reported value into the reported file.
    pub(super) fn compare(&mut self, restarts: &[Restart], goal: Goal) -> Result<(), String> {
        let before = self.reported;
        for restart in restarts {
            let Launch { node, stage, .. } = restart.running;
            let Some(&value) = self.running.get(&node) else {
                continue;
            };
            if matches!(goal, Goal::Revert(_)) && !restart.is_interrupted {
                self.files.insert((node, stage), value);
            }
            for launch in restart.next.iter().filter(|launch| launch.node == node) {
                self.reported += usize::from(self.files.insert((node, launch.stage), value) != Some(value));
            }
        }
        if self.reported == before {
            Ok(())
        } else {
            Err(DIFFERENCE.to_owned())
        }
    }
}

impl Driver {
    /// Lets a running node get another value.
    pub(super) fn maybe_change_setting(&mut self) {
        let cluster = &mut self.cluster;
        let interval = cluster.settings.change_interval;
        if interval == 0 || cluster.rng.u32(..interval) > 0 {
            return;
        }
        let node = cluster.rng.choice(cluster.processes.keys().copied());
        if let Some(node) = node.filter(|&node| cluster.is_listening(node)) {
            *cluster.settings.running.entry(node).or_default() += 1;
        }
    }

    /// Repeats a goal until no difference stops it.
    fn run_past_differences(&mut self, goal: Goal) -> Option<Ending> {
        for _ in 0..100 {
            self.maybe_change_setting();
            match self.run(goal).unwrap() {
                Some(Ending::Failed { problem, .. }) => assert_eq!(problem.to_string(), DIFFERENCE),
                ending => return ending,
            }
        }
        panic!("{goal:?} does not end");
    }
}

/// Rolls back, or migrates, undoes a revert and reverts, while settings change.
fn run_all_goals(mut driver: Driver, rolls_back: bool) -> Driver {
    driver.cluster.settings.change_interval = 8;
    driver.answer = !rolls_back;
    driver.run_past_differences(Goal::Migrate);
    if rolls_back {
        assert_eq!(
            driver.run_past_differences(Goal::RollBack),
            Some(Ending::RolledBack)
        );
        return driver;
    }
    let release = driver.cluster.manifest.revert_release(None).unwrap();
    driver.kill_before = Some(|effect| format!("{effect:?}").starts_with("Execute(Run(Revert(Apply)"));
    assert_eq!(driver.run_past_differences(Goal::Revert(release)), None);
    assert_eq!(
        driver.run_past_differences(Goal::UndoRevert),
        Some(Ending::RevertUndone)
    );
    assert_eq!(
        driver.run_past_differences(Goal::Revert(release)),
        Some(Ending::Reverted { release })
    );
    driver
}

fn drivers() -> impl Iterator<Item = (Driver, bool)> {
    let cases = itertools::iproduct!(0..15, METHODS, [false, true]);
    cases.map(|(seed, method, rolls_back)| (Driver::new(&Scenario::standard(method), seed), rolls_back))
}

#[test]
fn no_goal_undoes_a_changed_setting_silently() {
    let mut reported = 0;
    for (case, (driver, rolls_back)) in drivers().enumerate() {
        let cluster = run_all_goals(driver, rolls_back).cluster;
        assert_eq!(cluster.violation, None, "case {case}");
        reported += cluster.settings.reported;
    }
    assert!(reported > 100, "{reported}");
}

#[test]
fn comparing_only_all_nodes_at_once_loses_a_setting() {
    let is_detected = drivers().any(|(mut driver, rolls_back)| {
        driver.mutant.effects = Some(|effect| match effect {
            Effect::Check(Check::Settings(restarts)) if restarts.len() == 1 => {
                vec![Effect::Check(Check::Settings(Vec::new()))]
            }
            other => vec![other],
        });
        run_all_goals(driver, rolls_back).cluster.violation == Some(Violation::LostSetting)
    });
    assert!(is_detected);
}

#[test]
fn dry_run_compares_every_node() {
    for goal in GOALS {
        let mut driver = Driver::paused(&Scenario::standard(Method::Online)).dry();
        driver.cluster.settings.running.insert(NodeId(3), 1);
        assert_eq!(driver.fail(goal).0, DIFFERENCE);
    }
}

#[test]
fn shorter_retention_stops_the_broker_in_every_goal() {
    for (mut driver, rolls_back) in drivers().take(12) {
        let release = driver.cluster.manifest.revert_release(None).unwrap();
        let mut goals = vec![Goal::Migrate, Goal::Revert(release)];
        if rolls_back {
            driver.answer = false;
            driver.run(Goal::Migrate).unwrap();
            goals = vec![Goal::RollBack];
        }
        for goal in goals {
            driver.cluster.settings.harmful = Some(NodeId(2));
            let ending = format!("{:?}", driver.finish(goal));
            assert!(
                ending.contains("broker 2 started with a shorter retention"),
                "{ending}"
            );
            let mut since_check = driver
                .effects
                .iter()
                .rev()
                .take_while(|it| !matches!(it, Effect::Check(_)));
            assert!(since_check.all(|it| !matches!(it, Effect::Sleep(_) | Effect::Observe(_))));
            assert!(!driver.cluster.is_listening(NodeId(2)));

            driver.cluster.settings.harmful = None;
            let ending = driver.finish(goal);
            assert_eq!(driver.position().next, None, "{ending:?}");
        }
    }
}

#[test]
fn stop_of_a_harmful_broker_does_not_hide_a_failed_start() {
    let mut driver = Driver::standard(Method::Offline);
    driver.cluster.restarts.is_watched = true;
    driver.cluster.settings.harmful = Some(NodeId(1));
    driver.cluster.broken = Some((NodeId(2), Stage::Final));
    let ending = format!("{:?}", driver.finish(Goal::Migrate));
    assert!(ending.contains("broker 1 started with a shorter"), "{ending}");
    assert!(ending.contains("node 2 exited during its start"), "{ending}");
}
