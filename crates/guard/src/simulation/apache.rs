//! The model of Apache Kafka's controllers: an election can finalize, and their writer can fail.

use kraft_bridge_health::{BrokerMode, Phase};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_plan::sequencer::{
    Action, ApacheProcess, Check, Effect, Ending, Failure, Goal, Input, Launch, MigrationState, Next,
    Operation, Rejection, Remedy, Setup, Task,
};
use kraft_bridge_plan::{ControllerKind, Method, Program, Stage};
use kraft_bridge_protocol::{NodeId, Offset};

use super::Scenario;
use super::actions::Violation;
use super::cluster::Cluster;
use super::driver::Driver;
use super::faults::{assert_completes, interrupt_migration, interrupt_rollback};
use super::runs::{GOALS, migrated, seeds};

#[derive(Clone, Debug, Default)]
pub(super) struct ApacheModel {
    /// True if the leader changes without a cause.
    pub(super) has_elections: bool,
    /// The number of elections until the writer works again.
    stuck: u8,
    /// The number of elections until ZooKeeper has a dropped change.
    dropped: u8,
    /// The controller whose first process does not register.
    pub(super) unregistered: Option<NodeId>,
}

impl Cluster {
    /// Returns the leader, if it is Apache Kafka's in an online migration that is not finalized.
    fn apache_leader(&self) -> Option<Launch> {
        let launch = self.processes.get(&self.leader?)?.launch;
        (launch.program != Program::KraftBridge && matches!(self.phase, Phase::Shadow | Phase::DualWrite))
            .then_some(launch)
    }

    pub(super) fn activate_leader(&mut self) {
        self.apache.stuck = self.apache.stuck.saturating_sub(1);
        self.apache.dropped = self.apache.dropped.saturating_sub(1);
        if let Some(leader) = self.apache_leader().filter(|it| it.stage != Stage::Migration) {
            self.check(self.is_confirmed, Violation::Unconfirmed);
            self.check(leader.program == Program::KafkaBridge, Violation::WrongPhase);
            self.phase = Phase::Finalized;
        }
    }

    pub(super) fn apache_process(&self, launch: Launch) -> Option<ApacheProcess> {
        (launch.program != Program::KraftBridge).then_some(ApacheProcess {
            is_migrating: launch.stage == Stage::Migration,
            release: Some(if launch.program == Program::KafkaNew {
                self.manifest.release
            } else {
                Release::V3_9
            }),
        })
    }

    pub(super) fn migration_state(&self) -> MigrationState {
        let (leader, is_writing) = (
            self.apache_leader().map(|it| it.node),
            self.phase == Phase::DualWrite,
        );
        let is_behind =
            is_writing && (self.now < self.parity_at || leader.is_some() && self.apache.stuck > 0);
        let parity_problem = is_behind.then(|| "no check has passed yet".to_owned());
        let fenced = (is_writing && self.has_fenced_broker()).then(|| "a broker is fenced".to_owned());
        MigrationState {
            needs_comparison: leader.is_some() && is_writing,
            stuck: leader
                .filter(|_| is_behind)
                .or(self.apache.unregistered)
                .map(|id| (id, Offset(self.parity_at))),
            blockers: parity_problem.iter().cloned().chain(fenced).collect(),
            parity_problem,
            ..MigrationState::default()
        }
    }

    /// Returns the result of a comparison that finds a dropped change.
    pub(super) fn divergence(&self, effect: &Effect) -> Option<Input> {
        let compares = matches!(
            effect,
            Effect::Check(Check::Parity) | Effect::Execute(Action::Cluster(Operation::VerifyMetadata))
        );
        (compares && self.apache.dropped > 0 && self.apache_leader().is_some())
            .then(|| Input::Executed(Next::Resync(Failure::Other("a quota differs".to_owned()))))
    }

    pub(super) fn has_kraft_broker(&self) -> bool {
        self.processes
            .values()
            .any(|it| self.is_broker(it.launch.node) && it.launch.stage.mode() == BrokerMode::Kraft)
    }

    pub(super) fn check_release(&self) -> Result<(), String> {
        if self.zookeeper_controller.is_none() {
            self.reach_hosts(&Vec::from_iter(self.manifest.voters().into_keys()))?;
        }
        (self.phase != Phase::Finalized)
            .then_some(())
            .ok_or("the migration is finalized".to_owned())
    }

    pub(super) fn release(&mut self) -> Result<(), String> {
        self.check_release()?;
        if self.phase == Phase::DualWrite {
            self.check(
                self.processes.keys().all(|&id| self.is_broker(id)),
                Violation::RunningProcess,
            );
            self.check(!self.has_kraft_broker(), Violation::WrongPhase);
            // No controller may start on its old log.
            self.prepared.clear();
        }
        self.phase = Phase::Zookeeper;
        Ok(())
    }
}

fn scenario() -> Scenario {
    let mut scenario = Scenario::standard(Method::Online);
    scenario.manifest.controller_kind = ControllerKind::Apache;
    scenario.manifest.upgrades_in_dual_write = true;
    scenario
}

/// Returns a cluster in dual write whose brokers are all in migration mode.
fn after_takeover() -> Driver {
    let mut driver = Driver::new(&scenario(), 1);
    driver.kill_before = Some(|it| *it == Effect::Execute(Action::Cluster(Operation::RecordActivity)));
    assert_eq!(driver.run(Goal::Migrate), Ok(None));
    driver.effects.clear();
    driver
}

fn starts(driver: &Driver, node: i32) -> Vec<(Program, Stage)> {
    let launches = driver
        .journal
        .iter()
        .flat_map(|it| it.launches())
        .filter(|it| it.node.0 == node);
    launches.map(|it| (it.program, it.stage)).collect()
}

#[test]
fn brokers_restart_twice_and_kafka_3_9_finalizes() {
    let (driver, last) = (migrated(&scenario()), (Program::KafkaNew, Stage::Final));
    assert_eq!(starts(&driver, 1), [(Program::KafkaOld, Stage::Migration), last]);
    assert_eq!(
        starts(&driver, 3000),
        [
            (Program::KafkaBridge, Stage::Migration),
            (Program::KafkaBridge, Stage::Kraft),
            last
        ]
    );
    let count = |check: Check| {
        driver
            .effects
            .iter()
            .filter(|it| **it == Effect::Check(check.clone()))
            .count()
    };
    assert!(count(Check::Takeover) >= 1 && count(Check::Parity) >= 3);
}

#[test]
fn migration_survives_interruptions() {
    interrupt_migration(&scenario());
}

#[test]
fn rollback_survives_interruptions() {
    interrupt_rollback(&scenario());
}

#[test]
fn no_election_finalizes_before_the_confirmation() {
    for seed in seeds(20) {
        let mut rng = fastrand::Rng::with_seed(seed);
        let mut scenario = if seed % 4 == 0 {
            Scenario::standard(Method::Online)
        } else {
            scenario()
        };
        scenario.manifest.upgrades_in_dual_write = rng.bool();
        let mut driver = Driver::new(&scenario, seed);
        driver.cluster.apache.has_elections = true;
        driver.kills = vec![rng.usize(..900), rng.usize(..900)];
        assert_completes(driver, rng.choice(GOALS).unwrap(), &format!("seed {seed}"));
    }
}

#[test]
fn point_of_no_return_is_the_first_start_without_the_flag() {
    let mut before = Driver::paused(&scenario());
    let mut after = before.clone();
    before.kill_before = Some(|it| matches!(it, Effect::Record(entry) if !entry.launches().is_empty()));
    after.kill_before = Some(|it| matches!(it, Effect::Execute(Action::Start(_))));
    assert_eq!(
        (before.run(Goal::Migrate), after.run(Goal::Migrate)),
        (Ok(None), Ok(None))
    );

    before.answer = false;
    assert_eq!(before.finish(Goal::Migrate), Ending::Paused);
    before.assert_reaches(Goal::RollBack);
    assert_eq!(after.run(Goal::RollBack), Err(Rejection::PastRollback));
    after.assert_migrates();
}

#[test]
fn follower_without_the_flag_is_restarted_first() {
    for goal in GOALS {
        let mut driver = Driver::paused(&scenario());
        let follower = driver
            .cluster
            .voters()
            .into_iter()
            .find(|id| Some(*id) != driver.cluster.leader)
            .unwrap();
        driver.cluster.processes.get_mut(&follower).unwrap().launch = Setup::FINAL.launch(follower);
        driver.assert_reaches(goal);
        assert!(
            driver
                .transcript()
                .starts_with(&format!("stop {follower}, start {follower}")),
            "{}",
            driver.transcript()
        );
    }
}

#[test]
fn unregistered_controller_is_restarted() {
    let mut driver = Driver::new(&scenario(), 1);
    driver.cluster.apache.unregistered = Some(NodeId(3001));
    driver.assert_migrates();
    assert!(
        driver
            .transcript()
            .contains("start 3000 3001 3002, stop 3001, start 3001")
    );
}

#[test]
fn failed_writer_is_restarted_once_and_then_rescued() {
    for (stuck, dropped) in [(1, 0), (0, 1), (99, 0), (0, 99)] {
        let mut driver = after_takeover();
        let leader = driver.cluster.leader.unwrap();
        (driver.cluster.apache.stuck, driver.cluster.apache.dropped) = (stuck, dropped);
        if stuck + dropped > 1 {
            driver.clone().assert_reaches(Goal::RollBack);
            let ending = driver.finish(Goal::Migrate);
            assert!(
                matches!(&ending, Ending::Failed { remedies, .. } if remedies.contains(&Remedy::Rescue)),
                "{ending:?}"
            );
            assert_eq!(driver.transcript().matches("stop").count(), 1);
            driver.cluster.manifest.controller_kind = ControllerKind::KraftBridge;
            driver.clone().assert_reaches(Goal::RollBack);
        }
        driver.assert_migrates();
        assert_eq!(
            driver.executed().find(|it| !it.is_check()),
            Some(&Action::Stop(vec![leader]))
        );
    }
}

#[test]
fn direct_writes_are_checked_before_each_stop_that_would_discard_them() {
    let mut stuck = after_takeover();
    stuck.cluster.apache.stuck = 1;
    let mut finalizing = Driver::paused(&scenario());
    finalizing.effects.clear();
    for mut driver in [stuck, finalizing] {
        driver.kill_before = Some(|effect| matches!(effect, Effect::Execute(Action::Stop(_))));

        assert_eq!(driver.run(Goal::Migrate), Ok(None));

        assert!(driver.effects.contains(&Effect::Check(Check::DirectWrites)));
    }
}

#[test]
fn rollback_from_kraft_mode_needs_a_working_writer() {
    let mut driver = Driver::paused(&scenario());
    driver.cluster.apache.stuck = 99;
    assert!(driver.fail(Goal::RollBack).0.contains("a restart has not helped"));
    assert!(driver.cluster.are_all_brokers_in(BrokerMode::Kraft));
    driver.cluster.manifest.controller_kind = ControllerKind::KraftBridge;
    driver.assert_reaches(Goal::RollBack);
}

#[test]
fn controllers_that_run_again_are_stopped_before_the_release() {
    let mut driver = after_takeover();
    let processes = driver.cluster.processes.clone();
    driver.kill_before = Some(|it| *it == Effect::Execute(Action::Cluster(Operation::Release)));
    assert_eq!(driver.run(Goal::RollBack), Ok(None));
    driver.cluster.processes = processes;
    driver.assert_reaches(Goal::RollBack);
}

#[test]
fn second_takeover_in_a_rollback_is_released_too() {
    for is_running in [true, false] {
        let mut driver = after_takeover();
        let cluster = driver.cluster.clone();
        driver.kill_before = Some(|it| matches!(it, Effect::Execute(Action::Run(Task::Undo, _))));
        assert_eq!(driver.run(Goal::RollBack), Ok(None));
        (driver.cluster.processes, driver.cluster.phase) = (cluster.processes, cluster.phase);
        driver.cluster.zookeeper_controller = None;
        driver.advance(5000);
        for id in driver.cluster.voters().into_iter().filter(|_| !is_running) {
            driver.cluster.kill(id);
        }
        driver.advance(1000);
        driver.assert_reaches(Goal::RollBack);
    }
}

#[test]
fn no_controller_starts_after_a_rollback_by_hand() {
    let mut driver = Driver::new(&scenario(), 1);
    driver.cluster.apache.stuck = 99;
    driver.fail(Goal::Migrate);
    for id in driver.cluster.voters() {
        driver.cluster.kill(id);
    }
    driver.cluster.release().unwrap();
    driver.advance(1000);

    let mut blind = driver.clone();
    blind.mutant.observations =
        Some(|it| (it.phase, it.zookeeper_brokers, it.is_unclaimed) = (None, None, false));
    blind.assert_times_out(Goal::Migrate, "ZooKeeper does not respond");
    assert!(driver.fail(Goal::Migrate).0.contains("must not start again"));
    driver.assert_reaches(Goal::RollBack);
}
