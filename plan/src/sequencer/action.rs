//! The actions that the sequencer can request. Every task and operation can be repeated after an interruption.

use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

use crate::restart::RestartPoint;
use crate::{Program, Stage};

/// A request to the I/O layer. The nodes of one action are handled concurrently.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Action {
    /// Stop nodes cleanly. A node that is not running stays stopped. Success does not prove that they stopped.
    Stop(Vec<NodeId>),
    /// Start nodes that are not running. Success does not prove that they started.
    Start(Vec<Launch>),
    /// Run a task on the hosts of these nodes.
    Run(Task, Vec<NodeId>),
    /// Run an operation on this host, against ZooKeeper and the controllers.
    Cluster(Operation),
}

/// The software and configuration that a node starts with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Launch {
    /// The node.
    pub node: NodeId,
    /// The software to run.
    pub program: Program,
    /// The configuration to run it with.
    pub stage: Stage,
}

/// Work on the directories of one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Task {
    /// Any node, while the old cluster runs: check its directories and key stores. Changes nothing.
    Check,
    /// Any node, before the confirmation: repeat the parts of `Check` that still apply. Changes nothing.
    Recheck,
    /// Offline, any stopped node: write a controller's metadata log from the capture, record a broker's offsets
    /// and prepare its directories.
    Prepare,
    /// Offline, a stopped broker: fail unless it is prepared. Changes nothing.
    CheckPrepared,
    /// Offline, a stopped broker that an earlier run tried to start: like `CheckPrepared`, unless it did start.
    CheckRestart,
    /// A broker, which may be running: list its replicas, and read its transaction coordinator. Changes nothing.
    ReadCoordinators,
    /// A stopped broker: like `ReadCoordinators`, and read the open transactions of every replica.
    ReadProducers,
    /// Online, a controller: format its directory.
    Format,
    /// Online, a running broker during dual write: check that it can run in KRaft mode. Changes nothing.
    CheckKraft,
    /// Any stopped node, in a rollback: revert `Prepare` or `Format`, and set aside what a controller wrote.
    /// After an online migration, make a broker's directories valid for ZooKeeper mode and for another attempt.
    Undo,
    /// Any node: report whether its process runs. Changes nothing.
    FindProcess,
    /// Any node: read the command line and the configuration file of its process. Changes nothing.
    ReadSettings,
    /// A task of a revert.
    Revert(RevertTask),
}

/// Work on the directories of one node in a revert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RevertTask {
    /// A controller, which may be running: export its metadata for the checks. Changes nothing.
    Export,
    /// A broker, which may be running: the dry run of `revert-broker`.
    Check,
    /// Any stopped node: note the state of its metadata log, and export a controller's. Changes nothing.
    ExportFinal,
    /// A stopped broker: the dry run of `revert-broker` with the final export, and record its offsets.
    CheckFinal,
    /// Any node: fail if it has run since `ExportFinal`. Changes nothing.
    CheckStopped,
    /// A stopped broker: `revert-broker --apply`.
    Apply,
    /// A stopped broker: `revert-broker --undo`.
    Undo,
    /// A stopped controller that is not a broker: set its files aside.
    SetAside,
}

/// Work on the cluster as a whole in a revert.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RevertOperation {
    /// The dry run of `revert-metadata` with the exports of [`RevertTask::Export`].
    Check,
    /// The dry run of `revert-metadata` with the final exports.
    CheckFinal,
    /// `revert-metadata --apply`.
    Apply,
    /// `revert-metadata --undo`.
    Undo,
    /// Check the brokers in ZooKeeper mode against the recorded offsets.
    Verify,
}

/// Work on the cluster as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Operation {
    /// Run `preflight PLAN`, and take the live capture that [`Task::Check`] needs.
    Preflight,
    /// Offline: capture ZooKeeper after all brokers have stopped, replacing any earlier capture.
    Capture,
    /// Check that the brokers' next stops or starts damage no transaction or replica. Can reorder the starts.
    CheckTransactions(RestartPoint),
    /// Online: check that the controllers are waiting only for the brokers.
    CheckShadow,
    /// Compare the metadata in ZooKeeper (offline: in the capture) with the running controllers'.
    VerifyMetadata,
    /// Offline: compare the metadata, and check the brokers against the recorded offsets.
    VerifyData,
    /// Online: check that the migration can be finalized and that the target release can follow. Changes nothing.
    CheckFinalize,
    /// Online: finalize. Succeeds if the migration is already finalized.
    Finalize,
    /// Online: return ZooKeeper controller leadership to the brokers. Succeeds if that is already done.
    Rollback,
    /// Online: raise `metadata.version` and the other features to the levels of the target release.
    UpgradeFeatures,
    /// An operation of a revert.
    Revert(RevertOperation),
}
