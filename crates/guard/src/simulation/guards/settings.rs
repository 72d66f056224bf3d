//! Changes of a node's configuration behind the plan's back, at arbitrary points of every goal.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use kraft_bridge_config::Properties;
use kraft_bridge_diagnostics::Code;
use kraft_bridge_health::BrokerMode;
use kraft_bridge_plan::sequencer::{Check, Effect, Ending, Failure, Goal, Launch, Restart};
use kraft_bridge_plan::{Manifest, Method, Stage};
use kraft_bridge_protocol::NodeId;

use crate::settings::inputs::{Inputs, alternatives};
use crate::settings::started::{self, Start};
use crate::settings::{Reading, judge};
use crate::simulation::Scenario;
use crate::simulation::actions::Violation;
use crate::simulation::driver::Driver;
use crate::simulation::runs::{GOALS, METHODS};
use crate::{Expected, Verdict};

/// The setting that changes. Brokers and controllers have their own values.
const KEY: &str = "socket.request.max.bytes";
const ORIGINAL_VALUE: u32 = 100 << 20;
const RETENTION_HOURS: u32 = 168;

/// The increase of [`KEY`] on each node. A missing entry is the original value.
#[derive(Clone, Debug, Default)]
pub(in crate::simulation) struct SettingsModel {
    /// The value that each node runs with, or last ran with.
    pub(in crate::simulation) running: BTreeMap<NodeId, u32>,
    files: BTreeMap<(NodeId, Stage), u32>,
    /// One in this many waits and actions is followed by a change; 0 for none.
    change_interval: u32,
    reported: usize,
    /// A broker that starts with a shorter retention.
    harmful: Option<NodeId>,
    cache: Rc<RefCell<Cache>>,
}

/// The verdicts before a stop, by the text of their inputs.
#[derive(Debug, Default)]
struct Cache {
    manifest: Option<Manifest>,
    verdicts: BTreeMap<String, Verdict>,
}

/// Returns the file of a launch, which is named after its node and stage.
fn file(manifest: &Manifest, launch: Launch, increase: Option<&u32>, retention_hours: u32) -> Properties {
    let Launch { node, stage, .. } = launch;
    let is_broker = manifest.brokers().any(|broker| broker.id == node);
    let mode = match (is_broker, stage.mode()) {
        (false, _) => "process.roles=controller",
        (true, BrokerMode::Kraft) => "process.roles=broker",
        (true, _) => "zookeeper.connect=zookeeper:2181",
    };
    let value = ORIGINAL_VALUE + increase.unwrap_or(&0);
    let text = format!("{mode}\n{KEY}={value}\nlog.retention.hours={retention_hours}");
    Properties::decode(path(node, stage).as_ref(), text.as_bytes()).unwrap()
}

fn path(node: NodeId, stage: Stage) -> String {
    format!("{node}/{stage:?}.properties")
}

impl SettingsModel {
    /// Returns true if a launch keeps the node's value.
    pub(in crate::simulation) fn is_kept(&self, launch: Launch) -> bool {
        self.running.get(&launch.node) == self.files.get(&(launch.node, launch.stage))
    }

    pub(super) fn check_restarts(&mut self, expected: Expected<'_>, restarts: &[Restart]) -> Verdict {
        let mut verdict = Verdict::default();
        for restart in restarts {
            let launch = restart.running;
            let own = self.judge_restart(expected, restart);
            self.follow_advice(launch, &restart.next, &own);
            if let (Goal::Revert(_), Some(&value)) = (expected.goal, self.running.get(&launch.node))
                && !restart.is_interrupted
            {
                // The check keeps the running values for the undo.
                self.files.insert((launch.node, launch.stage), value);
            }
            verdict = verdict.and(own);
        }
        verdict
    }

    pub(super) fn check_retention(&self, expected: Expected<'_>, launches: &[Launch]) -> Verdict {
        let changes = launches.iter().flat_map(|&launch| {
            let (start, now) = self.start(expected, launch);
            start.shortened_retention(&now.config)
        });
        started::verdict(expected, changes.collect())
    }

    pub(super) fn check_started(&mut self, expected: Expected<'_>, launches: &[Launch]) -> Verdict {
        let mut verdict = Verdict::default();
        for &launch in launches {
            let (start, now) = self.start(expected, launch);
            let own = started::verdict(expected, start.changes(now, true));
            self.follow_advice(launch, &[], &own);
            verdict = verdict.and(own);
        }
        verdict
    }

    /// Runs the rule, unless a copy of this driver has run it with the same inputs. It takes half of a run's time.
    fn judge_restart(&self, expected: Expected<'_>, restart: &Restart) -> Verdict {
        let (launch, mut cache) = (restart.running, self.cache.borrow_mut());
        if cache.manifest.as_ref() != Some(expected.manifest) {
            cache.manifest = Some(expected.manifest.clone());
            cache.verdicts.clear();
        }
        let is_down = expected.position.down.contains(&launch.node);
        let key = (
            expected.goal,
            expected.is_dry_run,
            is_down,
            restart,
            &self.running,
            &self.files,
        );
        let judge = || {
            let launches = [alternatives(expected.manifest, launch), restart.next.clone()].concat();
            let reading = self.reading(expected, launch, RETENTION_HOURS);
            judge::restart(
                expected,
                restart,
                &reading,
                &self.inputs(expected, &launches),
                None,
            )
        };
        cache
            .verdicts
            .entry(format!("{key:?}"))
            .or_insert_with(judge)
            .clone()
    }

    /// Plays the operator, who copies a node's running value into each of its files that a finding names.
    fn follow_advice(&mut self, running: Launch, next: &[Launch], verdict: &Verdict) {
        let Some(&value) = self.running.get(&running.node) else {
            return;
        };
        let findings = || verdict.findings.iter().flat_map(|(_, findings)| findings);
        for &Launch { node, stage, .. } in next.iter().chain([&running]) {
            if node == running.node
                && findings().any(|finding| finding.path == format!("{}: {KEY}", path(node, stage)))
            {
                self.files.insert((node, stage), value);
                self.reported += 1;
            }
        }
    }

    fn start<'a>(&self, expected: Expected<'a>, launch: Launch) -> (Start<'a>, Reading) {
        let start = Start {
            expected,
            launch,
            before: self.reading(expected, launch, RETENTION_HOURS),
            inputs: self.inputs(expected, &[launch]),
            is_edited: false,
        };
        let is_harmful = self.harmful == Some(launch.node);
        let retention_hours = if is_harmful { 1 } else { RETENTION_HOURS };
        (start, self.reading(expected, launch, retention_hours))
    }

    fn reading(&self, expected: Expected<'_>, launch: Launch, retention_hours: u32) -> Reading {
        let increase = self.running.get(&launch.node);
        Reading::of_file(
            launch,
            &file(expected.manifest, launch, increase, retention_hours),
        )
    }

    fn inputs(&self, expected: Expected<'_>, launches: &[Launch]) -> Inputs {
        let files = launches.iter().map(|&launch| {
            let key = (launch.node, launch.stage);
            (
                key,
                file(expected.manifest, launch, self.files.get(&key), RETENTION_HOURS),
            )
        });
        Inputs {
            files: files.collect(),
            ..Inputs::default()
        }
    }
}

impl Driver {
    /// Lets a running node get another value.
    pub(in crate::simulation) fn maybe_change_setting(&mut self) {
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
                Some(Ending::Failed { problem, .. }) => {
                    assert!(matches!(problem, Failure::Blockers(_)), "{problem}")
                }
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
        let mut driver = Driver::paused(&Scenario::standard(Method::Online));
        driver.cluster.settings.running.insert(NodeId(3), 1);
        driver.assert_blocks(goal, Code::RestartChangesSetting);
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
