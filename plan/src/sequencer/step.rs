//! The steps of both methods and of their rollbacks. The sequencer runs these lists, and the runbook prints them.

use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::{Action, Launch, Operation, RevertOperation, RevertTask, Task};
use crate::restart::RestartPoint;
use crate::{Manifest, Method, Node, Program, Stage};

/// A step of a migration, a rollback, a revert or its undo.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Step {
    Cluster(Operation),
    Run(Task, Group),
    Await(Condition),
    Confirm,
    ConfirmOutage,
    StopBrokers,
    StopControllers,
    StartBrokers(Setup),
    StartControllers(Setup),
    RestartBrokers(Setup),
    RestartControllers(Setup),
    /// Start the nodes as they were last started in KRaft mode.
    Resume(Group),
}

/// A set of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Group {
    All,
    /// The brokers, including combined nodes.
    Brokers,
    /// The controllers that are not brokers.
    Controllers,
    /// The controllers, including combined nodes.
    Voters,
}

/// A state of the cluster that a step waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Condition {
    Shadow,
    DualWrite,
    Leaders,
    Replicas,
    Healthy,
}

/// The software and the configuration that a step starts nodes with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Setup {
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
    /// A broker was last started in KRaft mode.
    pub(crate) has_kraft_brokers: bool,
    /// A controller was started.
    pub(crate) has_controllers: bool,
    /// A node's directories may have been written.
    pub(crate) has_written: bool,
    /// `inter.broker.protocol.version` was raised, in this attempt or in an earlier one.
    pub(crate) has_raised_protocol: bool,
}

impl Group {
    pub(crate) fn nodes(self, manifest: &Manifest) -> impl Iterator<Item = &Node> {
        manifest.nodes.iter().filter(move |node| match self {
            Group::All => true,
            Group::Brokers => node.broker.is_some(),
            Group::Controllers => node.broker.is_none(),
            Group::Voters => node.controller.is_some(),
        })
    }

    pub(crate) fn ids(self, manifest: &Manifest) -> Vec<NodeId> {
        self.nodes(manifest).map(|node| node.id).collect()
    }
}

impl Setup {
    pub(crate) const ORIGINAL: Setup = Setup::new(Program::KafkaOld, Stage::Original);
    pub(super) const FINAL: Setup = Setup::new(Program::KafkaNew, Stage::Final);

    const fn new(program: Program, stage: Stage) -> Setup {
        Setup { program, stage }
    }

    /// Returns the setup of a broker during an online migration.
    fn online_broker(manifest: &Manifest, stage: Stage) -> Setup {
        if manifest.upgrades_brokers {
            Setup::new(Program::KafkaBridge, stage)
        } else {
            Setup::new(Program::KafkaOld, stage)
        }
    }

    fn final_controller(manifest: &Manifest) -> Setup {
        if manifest.keeps_controllers {
            Setup::new(Program::KraftBridge, Stage::Final)
        } else {
            Setup::FINAL
        }
    }

    pub(crate) fn launch(self, node: NodeId) -> Launch {
        let Setup { program, stage } = self;
        Launch { node, program, stage }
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
            if manifest.upgrades_brokers && !has_raised_protocol {
                let upgrade = Setup::new(Program::KafkaBridge, Stage::Upgrade);
                steps.push(Step::RestartBrokers(upgrade));
            }
            steps.extend(online_steps(manifest));
        }
    }
    steps
}

fn offline_steps(manifest: &Manifest) -> Vec<Step> {
    let has_controllers = Group::Controllers.nodes(manifest).next().is_some();
    // Starting a combined node starts a broker, which is the point of no return.
    let has_early_quorum = combined_nodes_needed(manifest) == 0;
    let verify = Step::Cluster(Operation::VerifyMetadata);
    included([
        (true, check_transactions(RestartPoint::OfflineStop)),
        (true, Step::StopBrokers),
        (true, Step::Cluster(Operation::Capture)),
        (true, Step::Run(Task::Prepare, Group::All)),
        (
            has_controllers,
            Step::StartControllers(Setup::final_controller(manifest)),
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
    ])
}

fn online_steps(manifest: &Manifest) -> Vec<Step> {
    vec![
        Step::Run(Task::Format, Group::Controllers),
        Step::StartControllers(Setup::new(Program::KraftBridge, Stage::Migration)),
        Step::Await(Condition::Shadow),
        Step::Cluster(Operation::CheckShadow),
        Step::Cluster(Operation::VerifyMetadata),
        Step::RestartBrokers(Setup::online_broker(manifest, Stage::Migration)),
        Step::Await(Condition::DualWrite),
        Step::Cluster(Operation::VerifyMetadata),
        Step::Run(Task::CheckKraft, Group::Brokers),
        Step::RestartBrokers(Setup::online_broker(manifest, Stage::Kraft)),
        Step::Cluster(Operation::VerifyMetadata),
        check_transactions(RestartPoint::Rolling),
        Step::Cluster(Operation::CheckFinalize),
        Step::Run(Task::Recheck, Group::All),
        Step::Confirm,
        Step::Cluster(Operation::Finalize),
        Step::RestartBrokers(Setup::FINAL),
        Step::Cluster(Operation::UpgradeFeatures),
        Step::RestartControllers(Setup::final_controller(manifest)),
        Step::Await(Condition::Healthy),
        check_transactions(RestartPoint::Rolled),
    ]
}

/// Returns the steps that revert `changes`.
pub(crate) fn rollback_steps(manifest: &Manifest, changes: Changes) -> Vec<Step> {
    let migration = Setup::online_broker(manifest, Stage::Migration);
    let old = if changes.has_raised_protocol {
        Setup::new(Program::KafkaBridge, Stage::Rollback)
    } else {
        Setup::ORIGINAL
    };
    match manifest.method {
        Method::Offline => included([
            (changes.has_controllers, Step::StopControllers),
            (changes.has_written, Step::StopBrokers),
            (changes.has_written, Step::Run(Task::Undo, Group::All)),
            (changes.has_stopped_brokers, Step::StartBrokers(old)),
        ]),
        Method::Online => included([
            (changes.has_kraft_brokers, Step::RestartBrokers(migration)),
            (changes.has_migration_brokers, Step::Cluster(Operation::Rollback)),
            (changes.has_stopped_brokers, Step::RestartBrokers(old)),
            // Brokers in migration mode need the controllers for a controlled shutdown.
            (changes.has_controllers, Step::StopControllers),
            (changes.has_written, Step::Run(Task::Undo, Group::Controllers)),
        ]),
    }
}

pub(super) fn check_transactions(point: RestartPoint) -> Step {
    Step::Cluster(Operation::CheckTransactions(point))
}

pub(super) fn included(steps: impl IntoIterator<Item = (bool, Step)>) -> Vec<Step> {
    let steps = steps.into_iter();
    steps
        .filter_map(|(is_included, step)| is_included.then_some(step))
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

impl Action {
    /// Returns true if the action changes nothing, so that a dry run executes it.
    pub fn is_check(&self) -> bool {
        match *self {
            Action::Stop(_) | Action::Start(_) => false,
            Action::Run(task, _) => Step::Run(task, Group::All).is_check(),
            Action::Cluster(operation) => Step::Cluster(operation).is_check(),
        }
    }
}

impl Step {
    /// Returns true if the step changes nothing. A resumed run repeats the checks since the last change,
    /// because their results may be weeks old.
    pub(crate) fn is_check(self) -> bool {
        use Operation::{CheckFinalize, CheckShadow, Preflight, VerifyData, VerifyMetadata};
        use RevertTask::{Check, CheckFinal, CheckStopped, Export, ExportFinal};
        matches!(
            self,
            Step::Await(_)
                | Step::Confirm
                | Step::ConfirmOutage
                | Step::Cluster(Operation::CheckTransactions(_))
                | Step::Run(
                    Task::Revert(Export | Check | ExportFinal | CheckFinal | CheckStopped),
                    _
                )
                | Step::Cluster(Operation::Revert(
                    RevertOperation::Check | RevertOperation::CheckFinal | RevertOperation::Verify
                ))
                | Step::Run(
                    Task::Check | Task::Recheck | Task::CheckPrepared | Task::CheckKraft,
                    _
                )
                | Step::Cluster(Preflight | CheckShadow | VerifyMetadata | VerifyData | CheckFinalize)
        )
    }

    /// Returns true if the step can fail for a transient reason, such as an election or a pending parity check.
    pub(crate) fn is_retried(self) -> bool {
        use Operation::{CheckFinalize, CheckShadow, Finalize, Rollback, UpgradeFeatures};
        matches!(
            self,
            Step::Cluster(CheckShadow | CheckFinalize | Finalize | Rollback | UpgradeFeatures)
        )
    }

    pub(crate) fn title(self, manifest: &Manifest) -> String {
        let release = manifest.release;
        let software = |setup: Setup| setup.program.software(manifest);
        match self {
            Step::Cluster(operation) => match operation {
                Operation::Preflight => "Check the plan against the cluster",
                Operation::Capture => "Capture the metadata in ZooKeeper",
                Operation::CheckTransactions(point) => point.title(),
                Operation::CheckShadow => "Check that the controllers can take over",
                Operation::VerifyMetadata => "Verify the metadata",
                Operation::VerifyData => "Verify the metadata, messages and group offsets",
                Operation::CheckFinalize => "Check that the migration can be finalized",
                Operation::Finalize => "Finalize the migration",
                Operation::Rollback => "Make ZooKeeper the source of truth again",
                Operation::UpgradeFeatures => return format!("Enable the features of Kafka {release}"),
                Operation::Revert(operation) => operation.title(),
            },
            Step::Run(task, _) => match task {
                Task::Check | Task::Recheck => "Check the directories and key stores of every node",
                Task::Prepare => "Write the metadata log and prepare the brokers",
                Task::CheckPrepared | Task::CheckRestart => "Check that every broker is prepared",
                Task::ReadCoordinators | Task::ReadProducers => "Read the transactions",
                Task::Format => "Format the controllers",
                Task::CheckKraft => "Check that the brokers can run in KRaft mode",
                Task::Undo => "Revert the changes to the directories",
                Task::FindProcess | Task::ReadSettings => "Look for the processes of the nodes",
                Task::Revert(task) => task.title(),
            },
            Step::Await(Condition::Shadow) => "Wait for the shadow phase",
            Step::Await(Condition::DualWrite) => "Wait for dual write",
            Step::Await(Condition::Leaders) => "Wait until the partitions have leaders",
            Step::Await(Condition::Replicas) => "Wait until all replicas are in sync",
            Step::Await(Condition::Healthy) => "Wait until all replicas and controllers have caught up",
            Step::Confirm => "Confirm the point of no return",
            Step::ConfirmOutage => "Confirm the outage",
            Step::Resume(Group::Controllers) => "Start the controllers again",
            Step::Resume(_) => "Start the brokers in KRaft mode again",
            Step::StopBrokers => "Stop the brokers",
            Step::StopControllers => "Stop the controllers",
            Step::StartBrokers(setup) => return format!("Start the brokers with {}", software(setup)),
            Step::StartControllers(setup) => {
                return format!("Start the controllers with {}", software(setup));
            }
            Step::RestartBrokers(setup) => match setup.stage {
                Stage::Migration => "Restart the brokers in migration mode",
                Stage::Kraft => "Restart the brokers in KRaft mode",
                Stage::Original | Stage::Rollback | Stage::Revert(_) => {
                    "Restart the brokers in ZooKeeper mode"
                }
                Stage::Upgrade | Stage::Final => {
                    return format!("Restart the brokers with {}", software(setup));
                }
            },
            Step::RestartControllers(setup) => {
                return format!("Restart the controllers with {}", software(setup));
            }
        }
        .to_owned()
    }
}

impl RevertTask {
    fn title(self) -> &'static str {
        match self {
            RevertTask::Export => "Export the metadata for the checks",
            RevertTask::Check => "Check the brokers' directories",
            RevertTask::ExportFinal => "Export the final metadata",
            RevertTask::CheckFinal => "Check the brokers' directories again, and record the offsets",
            RevertTask::CheckStopped => "Check that no node has run since the export",
            RevertTask::Apply => "Prepare the brokers' directories for ZooKeeper mode",
            RevertTask::Undo => "Restore the brokers' directories",
            RevertTask::SetAside => "Set the controllers' directories aside",
        }
    }
}

impl RevertOperation {
    fn title(self) -> &'static str {
        match self {
            RevertOperation::Check => "Check the metadata",
            RevertOperation::CheckFinal => "Check the final metadata",
            RevertOperation::Apply => "Back up ZooKeeper, and write the metadata to it",
            RevertOperation::Undo => "Restore ZooKeeper from the backup",
            RevertOperation::Verify => "Verify the messages and group offsets",
        }
    }
}
