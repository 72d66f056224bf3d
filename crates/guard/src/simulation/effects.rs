//! The effects of runs with fixed seeds. A change of the structure must leave them as they are.

use std::fmt::Write;

use itertools::Itertools;
use kraft_bridge_harness::assert_snapshot;
use kraft_bridge_plan::sequencer::{Action, Check, Effect, Goal, Launch, Progress};

use super::Scenario;
use super::driver::Driver;
use super::faults::run_random_cluster;
use super::runs::{METHODS, REVERT, migrated};

const RANDOM_SEEDS: u64 = 60;

/// Returns the line of a step, a check, an action or a question.
fn line(effect: &Effect) -> Option<String> {
    let nodes = |launches: &[Launch]| launches.iter().map(|launch| launch.node).join(" ");
    let text = match effect {
        Effect::Report(Progress::Started { title, .. }) => return Some(title.clone()),
        Effect::Check(Check::Programs(_)) => "check Programs".to_owned(),
        Effect::Check(Check::Settings(restarts)) => {
            let running = restarts.iter().map(|restart| restart.running).collect_vec();
            format!("check Settings {}", nodes(&running))
        }
        Effect::Check(Check::Retention(launches)) => format!("check Retention {}", nodes(launches)),
        Effect::Check(Check::Started(launches)) => format!("check Started {}", nodes(launches)),
        Effect::Check(Check::Files(launches)) => format!("check Files {}", nodes(launches)),
        Effect::Check(check) => format!("check {check:?}"),
        Effect::Execute(Action::Start(launches)) => format!("Start {}", nodes(launches)),
        Effect::Execute(Action::Restore(restoration)) => {
            format!("Restore {}", restoration.brokers.iter().join(" "))
        }
        Effect::Execute(action) => format!("{action:?}"),
        Effect::Confirm(_) => "question".to_owned(),
        _ => return None,
    };
    Some(format!("    {text}"))
}

#[test]
fn standard_runs_have_the_saved_checks_and_actions() {
    let mut text = String::new();
    for method in METHODS {
        let scenario = Scenario::standard(method);
        for (mut driver, goal) in [
            (Driver::new(&scenario, 1), Goal::Migrate),
            (Driver::paused(&scenario), Goal::RollBack),
            (migrated(&scenario), REVERT),
        ] {
            driver.effects.clear();
            driver.assert_reaches(goal);
            let lines = driver.effects.iter().filter_map(line).join("\n");
            writeln!(text, "# {method:?}: {goal:?}\n{lines}").unwrap();
        }
    }
    assert_snapshot("fixtures/sequencer/standard.txt", &text);
}

#[test]
fn random_runs_have_the_saved_effects() {
    let mut text = "seed effects crc32\n".to_owned();
    for seed in 0..RANDOM_SEEDS {
        let effects = run_random_cluster(seed).effects;
        let checksum = crc32fast::hash(format!("{effects:?}").as_bytes());
        writeln!(text, "{seed} {} {checksum:08x}", effects.len()).unwrap();
    }
    assert_snapshot("fixtures/sequencer/random.txt", &text);
}
