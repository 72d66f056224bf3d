//! The steps of both methods and of their rollbacks. The sequencer runs these lists, and the runbook prints them.

use kraft_bridge_health::BrokerMode;
use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::row::{Row, change, check};
use super::table::Condition;
use super::{Launch, Operation, Task, apache, hand_over};
use crate::restart::RestartPoint;
use crate::{Manifest, Method, Node, Program, Stage, Upgrade};

/// A step of a migration, a rollback, a revert or its undo. Its serialized form is its id in journals.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Step {
    Cluster(Operation),
    Run(Task, Group),
    Await(Condition),
    Confirm,
    ConfirmFeatures,
    ConfirmOutage,
    ConfirmHandOver,
    StopBrokers,
    StopControllers,
    StartBrokers(Setup),
    StartControllers(Setup),
    RestartBrokers(Setup),
    RestartControllers(Setup),
    /// Start the nodes as they were last started in KRaft mode.
    Resume(Group),
}

/// The step before [`Step::StartControllers`], which prepares the other nodes while the controllers boot.
pub(super) const PREPARE_VOTERS: Step = Step::Run(Task::Prepare, Group::Voters);

/// A set of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Group {
    /// All nodes.
    All,
    /// The brokers, including combined nodes.
    Brokers,
    /// The controllers that are not brokers.
    Controllers,
    /// The controllers, including combined nodes.
    Voters,
}

/// The software and the configuration that a step starts nodes with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Setup {
    pub(crate) program: Program,
    pub(crate) stage: Stage,
}

/// The changes that a rollback has to revert.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Changes {
    /// A broker was stopped.
    pub(crate) has_stopped_brokers: bool,
    /// A broker was started in migration mode, so the controllers may have taken over.
    pub(crate) has_migration_brokers: bool,
    /// A broker is in KRaft mode, or has otherwise left migration mode during dual write.
    pub(crate) has_kraft_brokers: bool,
    /// A controller was started.
    pub(crate) has_controllers: bool,
    /// A node's directories may have been written.
    pub(crate) has_written: bool,
    /// The last mode that a broker has reached, in this attempt or in an earlier one.
    pub(crate) furthest: BrokerMode,
}

impl Group {
    /// Returns its nodes, in the order of the manifest.
    pub fn nodes(self, manifest: &Manifest) -> impl Iterator<Item = &Node> {
        manifest.nodes.iter().filter(move |node| match self {
            Group::All => true,
            Group::Brokers => node.broker.is_some(),
            Group::Controllers => node.broker.is_none(),
            Group::Voters => node.controller.is_some(),
        })
    }

    /// Returns the ids of those nodes.
    pub fn ids(self, manifest: &Manifest) -> Vec<NodeId> {
        self.nodes(manifest).map(|node| node.id).collect()
    }
}

impl Setup {
    /// The setup before the migration.
    pub const ORIGINAL: Setup = Setup::new(Program::KafkaOld, Stage::Original);
    /// The setup after the migration.
    pub const FINAL: Setup = Setup::new(Program::KafkaNew, Stage::Final);

    pub(super) const fn new(program: Program, stage: Stage) -> Setup {
        Setup { program, stage }
    }

    /// Returns the setup of a broker during an online migration.
    pub(super) fn online_broker(manifest: &Manifest, stage: Stage) -> Setup {
        Setup::new(manifest.broker_program(stage), stage)
    }

    /// Returns the setup that a rollback returns to, if a broker has run in the mode `furthest`.
    pub(crate) fn rolled_back(manifest: &Manifest, furthest: BrokerMode) -> Setup {
        match (manifest.upgrade, furthest) {
            (_, BrokerMode::Zookeeper) => Setup::ORIGINAL,
            (Upgrade::Separate, _) | (Upgrade::Permanent, BrokerMode::Kraft) => {
                Setup::new(Program::KafkaBridge, Stage::Rollback)
            }
            _ if manifest.raises_protocol => Setup::new(Program::KafkaOld, Stage::Rollback),
            _ => Setup::ORIGINAL,
        }
    }

    pub(super) fn controller(manifest: &Manifest, stage: Stage) -> Setup {
        Setup::new(manifest.controller_program(stage), stage)
    }

    /// Returns the launch of `node` with this setup.
    pub fn launch(self, node: NodeId) -> Launch {
        let Setup { program, stage } = self;
        Launch { node, program, stage }
    }
}

impl From<&Launch> for Setup {
    fn from(launch: &Launch) -> Setup {
        Setup::new(launch.program, launch.stage)
    }
}

impl Stage {
    /// Returns the mode of a broker in this stage.
    pub fn mode(self) -> BrokerMode {
        match self {
            Stage::Original | Stage::Upgrade | Stage::Rollback | Stage::Revert(_) => BrokerMode::Zookeeper,
            Stage::Migration => BrokerMode::Migration,
            Stage::Kraft | Stage::Final => BrokerMode::Kraft,
        }
    }
}

/// Returns how many combined nodes must run, in addition to the other controllers, to form a majority.
pub(crate) fn combined_nodes_needed(manifest: &Manifest) -> usize {
    let majority = manifest.controllers().count() / 2 + 1;
    majority.saturating_sub(Group::Controllers.nodes(manifest).count())
}

/// Returns the steps of a migration. Brokers whose protocol version was raised need no second upgrade.
pub(crate) fn migration_steps(manifest: &Manifest, has_raised_protocol: bool) -> Vec<Step> {
    let mut steps = vec![
        Step::Cluster(Operation::Preflight),
        Step::Run(Task::Check, Group::All),
    ];
    match manifest.method {
        Method::Offline => steps.extend(offline_steps(manifest)),
        Method::Online => {
            if manifest.upgrade == Upgrade::Separate && !has_raised_protocol {
                let upgrade = Setup::new(Program::KafkaBridge, Stage::Upgrade);
                steps.push(Step::RestartBrokers(upgrade));
            }
            steps.extend((manifest.controller_behavior().steps)(manifest));
        }
    }
    steps.extend(hand_over::steps(manifest));
    steps
}

fn offline_steps(manifest: &Manifest) -> Vec<Step> {
    let has_controllers = Group::Controllers.nodes(manifest).next().is_some();
    // Starting a combined node starts a broker, which is the point of no return.
    let has_early_quorum = combined_nodes_needed(manifest) == 0;
    let verify = Step::Cluster(Operation::VerifyMetadata);
    included([
        (true, Step::Cluster(Operation::RecordActivity)),
        (true, check_transactions(RestartPoint::OfflineStop)),
        (true, Step::StopBrokers),
        (true, Step::Cluster(Operation::Capture)),
        (!has_controllers, Step::Run(Task::Prepare, Group::All)),
        (has_controllers, PREPARE_VOTERS),
        (
            has_controllers,
            Step::StartControllers(Setup::controller(manifest, Stage::Final)),
        ),
        (has_early_quorum, verify),
        (true, Step::Run(Task::Recheck, Group::All)),
        (true, check_transactions(RestartPoint::OfflineStart)),
        (true, Step::Confirm),
        (true, Step::Run(Task::CheckPrepared, Group::Brokers)),
        (true, Step::StartBrokers(Setup::FINAL)),
        (true, Step::Await(Condition::Leaders)),
        (!has_early_quorum, verify),
        (true, Step::Await(Condition::Healthy)),
        (true, Step::Cluster(Operation::VerifyData)),
        (true, Step::Cluster(Operation::CheckActivity)),
    ])
}

/// Returns the steps that restart the brokers in KRaft mode during dual write.
pub(super) fn kraft_steps(manifest: &Manifest) -> Vec<Step> {
    let is_direct = manifest.upgrades_in_dual_write;
    included([
        (true, Step::Cluster(Operation::VerifyMetadata)),
        (true, Step::Cluster(Operation::RecordActivity)),
        (true, Step::Run(Task::CheckKraft, Group::Brokers)),
        (is_direct, Step::Cluster(Operation::CheckTarget)),
        (is_direct, check_transactions(RestartPoint::Rolling)),
        (
            true,
            Step::RestartBrokers(Setup::online_broker(manifest, manifest.kraft_stage())),
        ),
        (true, Step::Cluster(Operation::CheckActivity)),
        (true, Step::Cluster(Operation::VerifyMetadata)),
        (is_direct, check_transactions(RestartPoint::Rolled)),
        (!is_direct, check_transactions(RestartPoint::Rolling)),
    ])
}

pub(crate) fn online_steps(manifest: &Manifest) -> Vec<Step> {
    let is_direct = manifest.upgrades_in_dual_write;
    let restart = |stage| Step::RestartBrokers(Setup::online_broker(manifest, stage));
    let takeover = vec![
        Step::Run(Task::Format, Group::Controllers),
        Step::StartControllers(Setup::controller(manifest, Stage::Migration)),
        Step::Await(Condition::Shadow),
        Step::Cluster(Operation::CheckShadow),
        Step::Cluster(Operation::VerifyMetadata),
        restart(Stage::Migration),
        Step::Await(Condition::DualWrite),
    ];
    let finalization = included([
        (true, Step::Cluster(Operation::CheckFinalize)),
        (true, Step::Run(Task::Recheck, Group::All)),
        (true, Step::Cluster(Operation::CheckData)),
        (true, Step::Confirm),
        (true, Step::Cluster(Operation::Finalize)),
        (!is_direct, restart(Stage::Final)),
        (!is_direct, Step::Cluster(Operation::CheckData)),
        (true, Step::ConfirmFeatures),
        (true, Step::Cluster(Operation::UpgradeFeatures)),
        (
            true,
            Step::RestartControllers(Setup::controller(manifest, Stage::Final)),
        ),
        (true, Step::Await(Condition::Healthy)),
        (!is_direct, check_transactions(RestartPoint::Rolled)),
        (true, Step::Cluster(Operation::CheckActivity)),
    ]);
    [takeover, kraft_steps(manifest), finalization].concat()
}

/// Returns the steps that revert `changes`.
pub(crate) fn rollback_steps(manifest: &Manifest, changes: Changes) -> Vec<Step> {
    let migration = Setup::online_broker(manifest, Stage::Migration);
    let old = Setup::rolled_back(manifest, changes.furthest);
    let mut steps = match manifest.method {
        Method::Offline => included([
            (changes.has_controllers, Step::StopControllers),
            (changes.has_written, Step::StopBrokers),
            (changes.has_written, Step::Run(Task::Undo, Group::All)),
            (changes.has_stopped_brokers, Step::StartBrokers(old)),
        ]),
        Method::Online => (manifest.controller_behavior().rollback_steps)(migration, old, changes),
    };
    if changes.has_stopped_brokers {
        steps.extend([Operation::CheckData, Operation::CheckActivity].map(Step::Cluster));
    }
    steps
}

pub(crate) fn online_rollback_steps(migration: Setup, old: Setup, changes: Changes) -> Vec<Step> {
    included([
        (changes.has_kraft_brokers, Step::RestartBrokers(migration)),
        (changes.has_migration_brokers, Step::Cluster(Operation::Rollback)),
        (changes.has_stopped_brokers, Step::RestartBrokers(old)),
        // Brokers in migration mode need the controllers for a controlled shutdown.
        (changes.has_controllers, Step::StopControllers),
        (changes.has_written, Step::Run(Task::Undo, Group::Controllers)),
    ])
}

pub(super) fn titles(steps: &[Step], manifest: &Manifest) -> impl Iterator<Item = String> + Clone {
    (0..)
        .zip(steps)
        .map(|(index, step)| step.title_after(&steps[..index], manifest))
}

pub(super) fn check_transactions(point: RestartPoint) -> Step {
    Step::Cluster(Operation::CheckTransactions(point))
}

pub(crate) fn included<T>(items: impl IntoIterator<Item = (bool, T)>) -> Vec<T> {
    items
        .into_iter()
        .filter_map(|(is_included, item)| is_included.then_some(item))
        .collect()
}

impl Program {
    /// Returns the name of the software, such as `Kafka 4.4`.
    pub(crate) fn software(self, manifest: &Manifest) -> String {
        match self {
            Program::KafkaOld => "the old Kafka release".to_owned(),
            Program::KafkaBridge => "Kafka 3.9".to_owned(),
            Program::KafkaNew => format!("Kafka {}", manifest.release),
            Program::KafkaRevert(release) => format!("Kafka {release}"),
            Program::KraftBridge => "kraft-bridge".to_owned(),
        }
    }
}

impl Step {
    pub(crate) fn row(self) -> Row {
        match self {
            Step::Cluster(operation) => operation.row(),
            PREPARE_VOTERS => change("Write the metadata log").details(
                "The written log is read back and verified. Combined nodes are also prepared as brokers.",
            ),
            Step::Run(task, _) => task.row(),
            Step::Await(condition) => condition.row(),
            Step::Confirm => check("Confirm the point of no return"),
            Step::ConfirmFeatures => check("Confirm the new feature levels")
                .details("The cluster can keep the old levels until you trust the new release."),
            Step::ConfirmHandOver => check("Confirm the hand-over")
                .details("The remaining steps restart each node on its image's own entrypoint."),
            Step::ConfirmOutage => check("Confirm the outage"),
            Step::Resume(Group::Controllers) => change("Start the controllers again"),
            Step::Resume(_) => change("Start the brokers in KRaft mode again"),
            Step::StopBrokers => change("Stop the brokers"),
            Step::StopControllers => change("Stop the controllers"),
            Step::StartBrokers(_) => change("Start the brokers with PROGRAM"),
            Step::StartControllers(setup) if setup.stage == Stage::Final => {
                change("Start the controllers with PROGRAM, and prepare the brokers")
            }
            Step::StartControllers(_) => change("Start the controllers with PROGRAM"),
            Step::RestartBrokers(setup) => change(match setup.stage {
                Stage::Migration => "Restart the brokers in migration mode",
                Stage::Kraft => "Restart the brokers in KRaft mode",
                Stage::Original | Stage::Rollback | Stage::Revert(_) => {
                    "Restart the brokers in ZooKeeper mode"
                }
                Stage::Upgrade | Stage::Final => "Restart the brokers with PROGRAM",
            }),
            apache::FINALIZE => change("Restart the controllers without the migration flag"),
            Step::RestartControllers(_) => change("Restart the controllers with PROGRAM"),
        }
    }

    /// Returns true if the step changes nothing. A resumed run repeats the checks since the last change,
    /// because their results may be weeks old.
    pub(crate) fn is_check(self) -> bool {
        self.row().is_check
    }

    /// Returns true if the steps are equal, apart from the kind of controller, which a refresh can change.
    pub(super) fn is_like(self, other: Step) -> bool {
        self == other
            || matches!(
                (self, other),
                (Step::StartControllers(_), Step::StartControllers(_))
            )
    }

    /// Returns the nodes that the step starts with a new setup, and that setup.
    pub(crate) fn starts(self) -> Option<(Group, Setup)> {
        match self {
            Step::StartBrokers(setup) | Step::RestartBrokers(setup) => Some((Group::Brokers, setup)),
            Step::StartControllers(setup) | Step::RestartControllers(setup) => {
                Some((Group::Controllers, setup))
            }
            _ => None,
        }
    }

    /// Returns the title of the step where it follows the `earlier` ones.
    pub(crate) fn title_after(self, earlier: &[Step], manifest: &Manifest) -> String {
        let is_hand_over = manifest.hands_over() && earlier.contains(&Step::ConfirmHandOver);
        match self {
            Step::RestartBrokers(_) if is_hand_over => "Hand over the brokers".to_owned(),
            Step::RestartControllers(_) if is_hand_over => "Hand over the controllers".to_owned(),
            _ => self.title(manifest),
        }
    }

    pub(crate) fn title(self, manifest: &Manifest) -> String {
        let title = self.row().title;
        match self.starts() {
            Some((_, setup)) => title.replace("PROGRAM", &setup.program.software(manifest)),
            None => title.replace("RELEASE", &manifest.release.to_string()),
        }
    }
}
