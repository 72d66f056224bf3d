//! Blockers of an online migration: conditions that prevent it from starting, or from being finalized, rolled
//! back or cleaned up.
//!
//! Programs depend on the codes, so they are stable; messages may change. `docs/blockers.md` is generated
//! from the table in this file.

use std::fmt;

use itertools::Itertools;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::MigrationBlocker;
use serde::Serialize;

/// Where the fix for a kind of blocker is shown.
#[derive(Clone, Copy, PartialEq)]
enum FixShown {
    /// Printed after the message, and in the reference page.
    Print,
    /// Only in the reference page, because the message has the details of the case.
    Docs,
}

macro_rules! blocker_codes {
    ($( $(#[doc = $doc:literal])* $code:ident = $name:literal, $shown:ident($fix:literal); )*) => {
        /// The kind of a [`Blocker`].
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
        pub enum BlockerCode { $( $(#[doc = $doc])* #[serde(rename = $name)] $code, )* }

        /// Each code with its name, its description and its fix.
        const TABLE: &[(BlockerCode, &str, &str, FixShown, &str)] =
            &[$( (BlockerCode::$code, $name, concat!($( $doc, )*), FixShown::$shown, $fix), )*];
    };
}

blocker_codes! {
    /// The controllers are not running an online migration.
    NotMigrating = "not-migrating",
        Print("check that the command connects to the controllers of the migrating cluster");
    /// The active controller does not have migration enabled.
    MigrationDisabled = "migration-disabled",
        Print("set zookeeper.metadata.migration.enable=true on all controllers and restart them");
    /// The controllers have not taken over from ZooKeeper yet.
    CopyPending = "copy-pending", Print("resolve any other blockers, and wait for the takeover");
    /// A rollback has been started or completed.
    RollbackStarted = "rollback-started", Print("see `kraft-bridge rollback`");
    /// The rollback is waiting for ZooKeeper to catch up.
    RollbackInProgress = "rollback-in-progress", Print("it continues automatically; run the command again");
    /// The migration is finalized, so it cannot be rolled back.
    AlreadyFinalized = "already-finalized", Docs("keep the cluster in KRaft mode");
    /// The migration must be finalized first.
    NotFinalized = "not-finalized", Print("see `kraft-bridge finalize`");
    /// The value of `--confirm` is wrong or has expired.
    InvalidConfirmation = "invalid-confirmation",
        Print("run the command without --apply to get the current value");
    /// The active controller rejected the request or could not commit it.
    RequestRejected = "request-rejected", Docs("resolve the cause in the message, and run the command again");

    /// Brokers still run in ZooKeeper mode.
    ZookeeperModeBrokers = "zookeeper-mode-brokers",
        Print("restart each broker in KRaft mode, or unregister it if it is permanently removed");
    /// Brokers run in KRaft mode, and a rollback would leave them without a controller.
    KraftModeBrokers = "kraft-mode-brokers",
        Print("restart one broker at a time with its migration-mode server.properties (no process.roles, \
         broker.id instead of node.id, zookeeper.*, zookeeper.metadata.migration.enable=true). First \
         unregister any permanently removed broker, through a broker that is still in KRaft mode; if \
         there is none, temporarily restart one in KRaft mode");
    /// KRaft-mode brokers are fenced, and may be unable to run in KRaft mode.
    FencedBrokers = "fenced-brokers",
        Print("start each broker in KRaft mode, or unregister it if it is permanently removed");
    /// Brokers have not acknowledged their control requests.
    BrokersPendingAck = "brokers-pending-ack",
        Print("retry in a moment, and stop any broker that stays in this list");
    /// A broker runs in ZooKeeper mode without migration enabled.
    BrokerNotMigrating = "broker-not-migrating",
        Docs("restart the broker with migration enabled and the configs that the message lists");
    /// A broker in migration mode is registered but fenced.
    BrokerNotReady = "broker-not-ready",
        Docs("start the broker if it is down, or wait until it has caught up with the metadata log");
    /// A broker has replicas but is not running.
    BrokerMissing = "broker-missing",
        Docs("start the broker, reassign its replicas, or start the controllers with --decommissioned");
    /// No broker is registered in ZooKeeper.
    NoBrokers = "no-brokers", Docs("start the brokers, and check zookeeper.connect and its chroot");
    /// A broker does not accept control requests from the active controller.
    BrokerProbeFailed = "broker-probe-failed",
        Docs("check the controllers' inter-broker listener and credentials, and grant them ClusterAction");
    /// The active controller cannot connect or authenticate to a broker's inter-broker listener.
    BrokerConnectionFailed = "broker-connection-failed",
        Docs("correct the configuration key in the message on all controllers, and restart them");
    /// The active controller would deny the registration of brokers in migration mode.
    BrokersNotAuthorized = "brokers-not-authorized",
        Docs("add the brokers' principal to super.users on all controllers, and restart them");
    /// The controllers and a broker disagree on the inter-broker listener.
    ListenerMismatch = "listener-mismatch",
        Docs("set the listener's name and security protocol on the controllers as on the brokers");

    /// A voter has not registered.
    ControllerMissing = "controller-missing",
        Docs("start the controller with zookeeper.metadata.migration.enable=true");
    /// A voter does not have migration enabled.
    ControllerNotReady = "controller-not-ready",
        Docs("set zookeeper.metadata.migration.enable=true on the controller and restart it");
    /// A voter is an Apache Kafka controller or an older kraft-bridge build.
    ControllerIncompatible = "controller-incompatible",
        Docs("stop the controller, and run this build's `kraft-bridge serve` with its configuration file");
    /// A voter has the same id as a broker.
    NodeIdConflict = "node-id-conflict",
        Docs("give the controller an unused node.id, and reformat the directories of all controllers");
    /// ZooKeeper contains ACLs, but the controllers have no authorizer.
    AuthorizerMissing = "authorizer-missing",
        Docs("set authorizer.class.name and super.users on the controllers as on the brokers");
    /// The log's `metadata.version` does not support ZooKeeper mode.
    UnsupportedMetadataVersion = "unsupported-metadata-version",
        Print("reformat the directories of all controllers for the brokers' inter.broker.protocol.version");
    /// A migration step failed in the controller, which retries it.
    StepFailed = "step-failed",
        Docs("if it persists, resolve the cause in the message; see the active controller's log");

    /// The active controller has no connection to ZooKeeper.
    ZookeeperUnreachable = "zookeeper-unreachable",
        Print("start ZooKeeper, or check the network and zookeeper.connect");
    /// Reading from ZooKeeper failed.
    ZookeeperReadFailed = "zookeeper-read-failed",
        Docs("check that ZooKeeper is running, and check zookeeper.connect and the credentials");
    /// Writing to ZooKeeper failed.
    ZookeeperWriteFailed = "zookeeper-write-failed",
        Docs("check that ZooKeeper is running, and that the controllers may write the znode in the message");
    /// Committed records have not been written to ZooKeeper yet.
    ZookeeperLagging = "zookeeper-lagging", Print("resolve any other blockers, and run the command again");
    /// No full parity check has passed within the last hour, or the latest one did not pass.
    ParityUnconfirmed = "parity-unconfirmed",
        Docs("wait for the next check, or list the differences with `kraft-bridge verify`");
    /// The chroot contains no Kafka cluster.
    NoCluster = "no-cluster", Docs("use the brokers' zookeeper.connect, including the chroot");
    /// Znodes cannot be migrated as they are; `kraft-bridge preflight` lists them.
    PreflightBlockers = "preflight-blockers",
        Docs("run `kraft-bridge preflight`, and fix each blocker that it lists");
    /// Topic znodes have lost their topic id.
    TopicIdsLost = "topic-ids-lost",
        Docs("restore topic_id in each topic znode from partition.metadata in a replica's log directory");
    /// The deletion guard stopped a mass deletion in ZooKeeper.
    MassDelete = "mass-delete",
        Docs("check that this quorum migrated the cluster; if the deletions are intended, start the \
         controllers with --allow-mass-delete");
    /// ZooKeeper contains a different cluster than the controllers were formatted for.
    OtherCluster = "other-cluster",
        Docs("correct zookeeper.connect on the controllers, especially the chroot");
    /// Another quorum has migrated the cluster, or this quorum's directories were wiped.
    OtherQuorum = "other-quorum",
        Docs("restore that quorum's directories; if it is permanently lost, delete /migration and then \
         /controller");
    /// ZooKeeper contains records that are missing from the metadata log.
    LogBehindZookeeper = "log-behind-zookeeper",
        Docs("restore the controller directories that contain these records");
    /// A broker became the controller, although the quorum has not released leadership.
    BrokerIsController = "broker-is-controller",
        Docs("complete the manual rollback as the message describes, or keep the log as the source of \
         truth with --allow-mass-delete");
    /// `/migration` is missing: ZooKeeper lost its data, or the cluster was rolled back manually.
    MigrationZnodeMissing = "migration-znode-missing",
        Docs("determine whether ZooKeeper lost its data or the cluster was rolled back, and follow the \
         steps for that case in the message");

    /// Partitions would have no leader after a rollback.
    PartitionsWithoutLeader = "partitions-without-leader",
        Print("start a broker with an in-sync replica of each partition");
    /// ZooKeeper would differ from the metadata log after a rollback.
    ParityMismatch = "parity-mismatch", Print("list the differences with --json");
    /// `/cluster/id` is missing, so the znodes may belong to another cluster.
    ClusterIdMissing = "cluster-id-missing",
        Print("check the chroot; if an earlier cleanup kept these znodes, delete them with `deleteall` in \
         zookeeper-shell.sh");
    /// The quorum has none of the topics in ZooKeeper.
    NoSharedTopics = "no-shared-topics",
        Print("check that the cluster was migrated to this quorum; if it was, delete the znodes manually");
    /// No broker has run in KRaft mode yet, and a rollback needs the znodes.
    NoKraftBrokers = "no-kraft-brokers", Print("start the brokers in KRaft mode");
    /// Brokers are registered in ZooKeeper, although the cluster has been migrated.
    BrokersInZookeeper = "brokers-in-zookeeper", Print("stop each of these brokers");

    /// The controller runs a newer build, and reported a code that this build does not know.
    Unknown = "unknown", Print("run the command with the same kraft-bridge build as the controllers");
}

impl BlockerCode {
    /// Returns the stable name used in JSON, in text output and on the wire.
    pub fn name(self) -> &'static str {
        TABLE[self as usize].1
    }

    /// Returns true if the controllers may be unable to write to ZooKeeper at all, even to roll back.
    pub(super) fn blocks_writes(self) -> bool {
        matches!(
            self,
            BlockerCode::ZookeeperUnreachable
                | BlockerCode::OtherCluster
                | BlockerCode::OtherQuorum
                | BlockerCode::LogBehindZookeeper
                | BlockerCode::BrokerIsController
                | BlockerCode::MigrationZnodeMissing
                | BlockerCode::Unknown
        )
    }
}

/// A condition that must be resolved first. `Display` writes the message and the fix.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Blocker {
    /// The kind of blocker.
    pub code: BlockerCode,
    /// Description of the problem, with its values.
    pub message: String,
    /// The brokers that cause the problem, if any.
    pub brokers: Vec<NodeId>,
    /// The action that resolves the problem; `None` if it depends on the case.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fix: Option<&'static str>,
}

impl Blocker {
    /// Creates a blocker that concerns no particular broker.
    pub fn new(code: BlockerCode, message: impl ToString) -> Blocker {
        let (.., shown, fix) = TABLE[code as usize];
        let fix = (shown == FixShown::Print).then_some(fix);
        Blocker {
            code,
            message: message.to_string(),
            brokers: Vec::new(),
            fix,
        }
    }

    /// Creates a blocker whose message is the brokers followed by the singular or plural predicate. Returns
    /// `None` if there are no brokers.
    pub fn for_brokers(code: BlockerCode, brokers: &[NodeId], one: &str, many: &str) -> Option<Blocker> {
        let predicate = if brokers.len() == 1 { one } else { many };
        let blocker = Blocker::new(code, format!("{} {predicate}", name_brokers(brokers)));
        (!brokers.is_empty()).then(|| blocker.with_brokers(brokers.iter().copied()))
    }

    /// Sets the brokers that cause the problem.
    pub fn with_brokers(mut self, brokers: impl IntoIterator<Item = NodeId>) -> Blocker {
        self.brokers = brokers.into_iter().collect();
        self
    }
}

impl fmt::Display for Blocker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        self.fix.map_or(Ok(()), |fix| write!(f, "; {fix}"))
    }
}

impl From<&MigrationBlocker> for Blocker {
    fn from(sent: &MigrationBlocker) -> Blocker {
        let row = TABLE.iter().find(|(_, name, ..)| *name == sent.code);
        let code = row.map_or(BlockerCode::Unknown, |(code, ..)| *code);
        Blocker::new(code, &sent.message).with_brokers(sent.brokers.iter().copied())
    }
}

impl From<Blocker> for MigrationBlocker {
    fn from(blocker: Blocker) -> MigrationBlocker {
        MigrationBlocker {
            code: blocker.code.name().to_owned(),
            message: blocker.message,
            brokers: blocker.brokers,
            ..Default::default()
        }
    }
}

/// Joins the blockers' messages on one line.
pub(super) fn join_messages(blockers: &[Blocker]) -> String {
    blockers.iter().map(|blocker| &blocker.message).join("; ")
}

/// Formats ids with their noun: `broker 1`, `brokers 1, 2`.
pub(super) fn name_brokers(ids: &[NodeId]) -> String {
    let noun = if ids.len() == 1 { "broker" } else { "brokers" };
    format!("{noun} {}", super::status::format_ids(ids))
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTRODUCTION: &str = "# Blockers of an online migration

<!-- Generated from migration/src/online/blocker.rs by `UPDATE_DOCS=1 cargo test`. -->

`finalize`, `rollback` and `cleanup` exit with 1 and print each blocker as `error[CODE]`.
With `--json`, and in `status --json` and a controller's `/status`, `blockers` is a list of objects:

```json
{\"code\": \"fenced-brokers\", \"message\": \"broker 2 is fenced\", \"brokers\": [2], \"fix\": \"start each broker…\"}
```

Codes are stable; messages may change. A blocker has no `fix` field if the fix depends on the case:
its message then has the details. The codes of `preflight` are in [findings.md](findings.md).

| Code | Meaning | Fix |
|---|---|---|
";

    #[test]
    fn reference_page_is_current() {
        let rows = TABLE.iter().map(|(_, name, description, _, fix)| {
            format!("| `{name}` |{description} | {} |\n", fix.replace('*', "\\*"))
        });
        let page = INTRODUCTION.to_owned() + &rows.collect::<String>();
        kraft_bridge_harness::assert_snapshot("docs/blockers.md", &page);
    }

    #[test]
    fn every_code_survives_the_wire() {
        for (code, ..) in TABLE {
            let blocker = Blocker::new(*code, "message").with_brokers([NodeId(2)]);
            assert_eq!(Blocker::from(&MigrationBlocker::from(blocker.clone())), blocker);
        }
    }

    #[test]
    fn code_of_a_newer_build_still_blocks() {
        let blocker = Blocker::from(&MigrationBlocker {
            code: "not-invented-yet".to_owned(),
            message: "message".to_owned(),
            ..Default::default()
        });
        assert_eq!(blocker, Blocker::new(BlockerCode::Unknown, "message"));
        assert!(blocker.code.blocks_writes());
    }
}
