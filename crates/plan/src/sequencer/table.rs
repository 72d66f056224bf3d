//! The step table: one row for each task, operation and condition.
//!
//! Journals contain the ids, and `revert` reads them long after the migration. Never change or remove one.

use serde::{Deserialize, Serialize};

use super::row::{Capture, Row, change, check};
use crate::restart::RestartPoint;

macro_rules! steps {
    (
        $(#[$doc:meta])* $visibility:vis enum $name:ident;
        $($(#[$row_doc:meta])* $variant:ident $(($field:ident: $type:ty))? = $id:literal => $row:expr,)*
    ) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
        $visibility enum $name {
            $($(#[$row_doc])* #[serde(rename = $id)] $variant $(($type))?,)*
        }

        impl $name {
            /// Returns its row of the step table.
            $visibility fn row(self) -> Row {
                match self {
                    $(Self::$variant $(($field))? => $row,)*
                }
            }
        }
    };
}

steps! {
    /// Work on the directories of one node.
    pub enum Task;

    /// Any node, while the old cluster runs: check its directories and key stores.
    Check = "check" => check("Check the directories and key stores of every node")
        .details("This changes nothing.")
        .reads(Capture::Live),
    /// Any node, before the confirmation: repeat the parts of `Check` that still apply.
    Recheck = "recheck" => Task::Check.row().reads(Capture::LiveIfOnline),
    /// A controller that has not started: start a process that accepts connections at its address for a while.
    StartProbe = "start-probe" => check("Check the controllers' addresses"),
    /// Any node: connect to those processes, and to other servers.
    Connect = "connect" => Task::StartProbe.row(),
    /// A controller: end the process of `StartProbe`.
    StopProbe = "stop-probe" => Task::StartProbe.row(),
    /// Offline, any stopped node: write a controller's metadata log from the capture, record a broker's offsets
    /// and prepare its directories.
    Prepare = "prepare" => change("Write the metadata log and prepare the brokers")
        .details("The written log is read back and verified, and each broker's offsets are recorded.")
        .reads(Capture::Stored),
    /// Offline, a stopped broker: fail unless it is prepared.
    CheckPrepared = "check-prepared" => check("Check that every broker is prepared")
        .details("An unprepared broker would start with empty replicas.")
        .reads(Capture::Stored),
    /// Offline, a stopped broker that an earlier run tried to start: like `CheckPrepared`, unless it did start.
    CheckRestart = "check-restart" => Task::CheckPrepared.row(),
    /// Offline, a broker that may have been started: fail if it runs, has run in KRaft mode, or is being reverted.
    CheckUnstarted = "check-unstarted" => check("Check that no broker has run in KRaft mode"),
    /// A broker, which may be running: list its replicas, and read its transaction coordinator.
    ReadCoordinators = "read-coordinators" => check("Read the transactions"),
    /// A stopped broker: like `ReadCoordinators`, and read the open transactions of every replica.
    ReadProducers = "read-producers" => Task::ReadCoordinators.row(),
    /// A running broker: list the segments of its replicas.
    ListSegments = "list-segments" => check("List the segments"),
    /// A stopped broker: look for the markers of a clean shutdown.
    IsMarkedClean = "is-marked-clean" => check("Check the shutdown"),
    /// A broker, which may be running: read where its logs end.
    ReadLogEnds = "read-log-ends" => check("Read the ends of the logs"),
    /// Online, a controller: format its directory.
    Format = "format" => change("Format the controllers")
        .details("Their log directories must be empty."),
    /// A node that was found down: format its directories if they are empty. That fails unless the other nodes
    /// have its data. For a broker, it includes `ForceRecovery`.
    Join = "join" => change("Format the nodes that have lost their directories"),
    /// A stopped broker whose last start may have failed: remove the marker of a clean shutdown if logs were left open.
    ForceRecovery = "force-recovery" => change("Make Kafka recover the logs that a failed start has left open"),
    /// Online, a running broker during dual write: check that it can run in KRaft mode.
    CheckKraft = "check-kraft" => check("Check that the brokers can run in KRaft mode")
        .details("This changes nothing.")
        .reads(Capture::Live),
    /// Any stopped node, in a rollback: revert `Prepare` or `Format`, and set aside what a controller wrote.
    /// After an online migration, make a broker's directories valid for ZooKeeper mode and for another attempt.
    Undo = "undo" => change("Revert the changes to the directories")
        .details("What the controllers wrote is set aside."),
    /// Any node: report whether its process runs, and the traces of its start.
    FindProcess = "find-process" => check("Look for the processes of the nodes"),
    /// Any node: read the command line and the configuration file of its process.
    ReadSettings = "read-settings" => Task::FindProcess.row(),
    /// A broker: return the time on its host.
    ReadClock = "read-clock" => check("Read the clocks"),
    /// A broker: if it was once reverted, write or remove the file that keeps it in ZooKeeper mode.
    SetMarker = "set-marker" => change("Update the marker of an earlier revert"),
    /// An Apache Kafka controller, in a rollback: export its metadata, if it has a log.
    ExportLog = "export-log" => check("Export the metadata"),
    /// A task of a revert.
    Revert(task: RevertTask) = "revert" => task.row(),
}

steps! {
    /// Work on the directories of one node in a revert.
    pub enum RevertTask;

    /// A controller, which may be running: export its metadata for the checks.
    Export = "export" => check("Export the metadata for the checks"),
    /// A broker, which may be running: the dry run of `revert-broker`.
    Check = "check" => check("Check the brokers' directories"),
    /// Any stopped node: note the state of its metadata log, and export a controller's.
    ExportFinal = "export-final" => check("Export the final metadata"),
    /// A stopped broker: the dry run of `revert-broker` with the final export, and record its offsets.
    CheckFinal = "check-final" => check("Check the brokers' directories again, and record the offsets"),
    /// Any node: fail if it has run since `ExportFinal`.
    CheckStopped = "check-stopped" => check("Check that no node has run since the export"),
    /// A stopped broker: `revert-broker --apply`.
    Apply = "apply" => change("Prepare the brokers' directories for ZooKeeper mode"),
    /// A broker: fail if it runs, or if `Undo` would be blocked.
    CheckUndo = "check-undo" => check("Check that no broker has run in ZooKeeper mode"),
    /// A stopped broker: `revert-broker --undo`.
    Undo = "undo" => change("Restore the brokers' directories"),
    /// A stopped controller that is not a broker: set its files aside.
    SetAside = "set-aside" => change("Set the controllers' directories aside"),
}

steps! {
    /// Work on the cluster as a whole in a revert.
    pub enum RevertOperation;

    /// The dry run of `revert-metadata` with the exports of [`RevertTask::Export`].
    Check = "check" => check("Check the metadata"),
    /// The dry run of `revert-metadata` with the final exports.
    CheckFinal = "check-final" => check("Check the final metadata"),
    /// `revert-metadata --apply`.
    Apply = "apply" => change("Back up ZooKeeper, and write the metadata to it"),
    /// `revert-metadata --undo`.
    Undo = "undo" => change("Restore ZooKeeper from the backup"),
    /// Check the brokers in ZooKeeper mode against the recorded offsets.
    Verify = "verify" => check("Verify the messages and group offsets"),
}

steps! {
    /// Work on the cluster as a whole.
    pub enum Operation;

    /// Run `preflight PLAN`, and take the live capture that [`Task::Check`] needs.
    Preflight = "preflight" => check("Check the plan against the cluster")
        .details("Any blocker ends the run, and nothing has changed. Clients are checked only on brokers \
            whose metrics `plan` has found, or was given with `--broker-metrics`."),
    /// Offline: capture ZooKeeper after all brokers have stopped, replacing any earlier capture.
    Capture = "capture" => change("Capture the metadata in ZooKeeper")
        .details("The capture, `state/cluster.capture`, contains all credentials."),
    /// Check that the brokers' next stops or starts damage no transaction or replica. Can reorder the starts.
    CheckTransactions(point: RestartPoint) = "check-transactions" => check(point.title())
        .details("A transaction must not end while one of its partitions has no leader."),
    /// Save how regularly the partitions receive records and the groups commit.
    RecordActivity = "record-activity" => check("Record the activity of the clients"),
    /// Check that the restarted brokers serve those clients. A migration pauses if one has stopped.
    CheckActivity = "check-activity" => check("Check that the clients are still active"),
    /// Online: check that the controllers are waiting only for the brokers.
    CheckShadow = "check-shadow" => check("Check that the controllers can take over")
        .details("They must be waiting only for the brokers.")
        .retried(),
    /// Compare the metadata in ZooKeeper (offline: in the capture) with the running controllers'.
    VerifyMetadata = "verify-metadata" => check("Verify the metadata")
        .details("ZooKeeper and KRaft must be equal."),
    /// Offline: compare the metadata, and check the brokers against the recorded offsets.
    VerifyData = "verify-data" => check("Verify the metadata, messages and group offsets")
        .details("Offsets and segment files are compared with those at shutdown."),
    /// Online: repeat `preflight PLAN` before the target release starts during dual write.
    CheckTarget = "check-target" => check("Check that Kafka RELEASE can start")
        .details("The metadata may have changed since the first step."),
    /// Online: check that the migration can be finalized and that the target release can follow.
    CheckFinalize = "check-finalize" => check("Check that the migration can be finalized")
        .details("All brokers must be in KRaft mode, and ZooKeeper must be in sync.")
        .retried(),
    /// Online, and after any rollback: check the brokers against the offsets and segments from [`Task::Check`].
    CheckData = "check-data" => check("Verify the messages and group offsets")
        .details("Offsets and segment files are compared with those from before the first restart."),
    /// Online: finalize. Succeeds if the migration is already finalized.
    Finalize = "finalize" => change("Finalize the migration")
        .details("The controllers stop writing to ZooKeeper.")
        .retried(),
    /// Online: return ZooKeeper controller leadership to the brokers. Succeeds if that is already done.
    Rollback = "rollback" => change("Make ZooKeeper the source of truth again")
        .details("Metadata changes wait for some seconds. Do not delete `/controller` by hand.")
        .retried(),
    /// Apache controllers: compare the metadata log with the capture from before the takeover.
    VerifyCopy = "verify-copy" => check("Compare the metadata with that before the takeover")
        .details("The controllers write their copy back to ZooKeeper, so parity cannot show a mistake in it."),
    /// Apache controllers: check that the target release accepts the topic configs in the metadata log.
    CheckTopics = "check-topics" => check("Check the topic configs")
        .details("Controllers of Kafka 3.9 accept values that newer brokers reject."),
    /// Apache controllers, which may be running: the dry run of `Release`.
    CheckRelease = "check-release" => check("Rehearse the return to ZooKeeper")
        .details("The controllers' logs are written to an in-memory copy of it."),
    /// Stopped Apache controllers: do what `Rollback` requests of kraft-bridge controllers.
    Release = "release" => change("Make ZooKeeper the source of truth again")
        .details("It receives the changes that only the controllers' logs have. Metadata changes and leader \
            elections wait from the stop of the controllers until this step ends.")
        .retried(),
    /// After `Release`: check that each running broker names the one in `/controller` as the controller.
    CheckController = "check-controller" => check("Wait until the brokers know their new controller")
        .details("Until then, a controlled shutdown would wait for the stopped quorum.")
        .retried(),
    /// Online: raise `metadata.version` and the other features to the levels of the target release.
    UpgradeFeatures = "upgrade-features" => change("Enable the features of Kafka RELEASE")
        .details("Older brokers cannot join afterwards.")
        .retried(),
    /// Containers: try the ordinary definitions, and show how they differ from the original ones.
    CheckHandOver = "check-hand-over" => check("Check the definitions for the hand-over")
        .details("Each image's entrypoint runs on a scratch volume, and must render the plan's settings."),
    /// Unregister the brokers that were removed from the plan. Succeeds if that is already done.
    Unregister = "unregister" => change("Unregister the removed brokers").retried(),
    /// An operation of a revert.
    Revert(operation: RevertOperation) = "revert" => operation.row(),
}

steps! {
    /// A state of the cluster that a step waits for.
    pub(crate) enum Condition;

    Shadow = "shadow" => check("Wait for the shadow phase")
        .details("The controllers copy the metadata, and write nothing to ZooKeeper."),
    Registered = "registered" => check("Wait until the controllers have registered")
        .details("They copy nothing until the last broker runs in migration mode."),
    Finalizable = "finalizable" => Operation::CheckFinalize.row(),
    Finalized = "finalized" => check("Wait until the migration is finalized")
        .details("The controllers stop writing to ZooKeeper."),
    DualWrite = "dual-write" => check("Wait for dual write")
        .details("The controllers take over, all brokers are live, and a parity check passes."),
    Leaders = "leaders" => check("Wait until the partitions are available")
        .details("**The outage ends** when every partition that had a leader has one again, and \
            `min.insync.replicas` replicas in sync."),
    Replicas = "replicas" => check("Wait until all replicas are in sync"),
    Healthy = "healthy" => check("Wait until all replicas and controllers have caught up")
        .details("Each controller must run the planned program."),
}
