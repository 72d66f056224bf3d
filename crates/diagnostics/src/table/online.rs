//! Codes about the steps of an online migration.
//!
//! A row has a `note` in place of a `fix` if the blocker's message has the details of the case.

macro_rules! online { ($($earlier:tt)*) => { codes! { $($earlier)*
    "Blockers of an online migration", DEFAULT:

    NotMigrating = "not-migrating", Blocker(ONLINE),
        summary: "the controllers are not running an online migration",
        fix: "check that the command connects to the controllers of the migrating cluster";
    MigrationDisabled = "migration-disabled", Blocker(ONLINE),
        summary: "the active controller does not have migration enabled",
        fix: "set zookeeper.metadata.migration.enable=true on all controllers and restart them";
    CopyPending = "copy-pending", Blocker(ONLINE),
        summary: "the controllers have not taken over from ZooKeeper yet",
        fix: "resolve any other blockers, and wait for the takeover";
    RollbackStarted = "rollback-started", Blocker(ONLINE),
        summary: "a rollback has been started or completed",
        fix: "see `kraft-bridge rollback`";
    RollbackInProgress = "rollback-in-progress", Blocker(ONLINE),
        summary: "the rollback is waiting for ZooKeeper to catch up",
        fix: "it continues automatically; run the command again";
    AlreadyFinalized = "already-finalized", Blocker(ONLINE),
        summary: "the migration is finalized, so it cannot be rolled back",
        note: "keep the cluster in KRaft mode";
    NotFinalized = "not-finalized", Blocker(ONLINE),
        summary: "the migration must be finalized first",
        fix: "see `kraft-bridge finalize`";
    InvalidConfirmation = "invalid-confirmation", Blocker(ONLINE),
        summary: "the value of `--confirm` is wrong or has expired",
        fix: "run the command without --apply to get the current value";
    RequestRejected = "request-rejected", Blocker(ONLINE),
        summary: "the active controller rejected the request or could not commit it",
        note: "resolve the cause in the message, and run the command again";

    ZookeeperModeBrokers = "zookeeper-mode-brokers", Blocker(ONLINE),
        summary: "brokers still run in ZooKeeper mode",
        fix: "restart each broker in KRaft mode, or unregister it if it is permanently removed";
    KraftModeBrokers = "kraft-mode-brokers", Blocker(ONLINE),
        summary: "brokers run in KRaft mode, and a rollback would leave them without a controller",
        fix: "restart one broker at a time with its migration-mode server.properties (no process.roles, \
            broker.id instead of node.id, zookeeper.*, zookeeper.metadata.migration.enable=true). First \
            unregister any permanently removed broker, through a broker that is still in KRaft mode; if there \
            is none, temporarily restart one in KRaft mode";
    FencedBrokers = "fenced-brokers", Blocker(ONLINE),
        summary: "KRaft-mode brokers are fenced, and may be unable to run in KRaft mode",
        fix: "start each broker in KRaft mode, or unregister it if it is permanently removed";
    BrokersPendingAck = "brokers-pending-ack", Blocker(ONLINE),
        summary: "brokers have not acknowledged their control requests",
        fix: "retry in a moment, and stop any broker that stays in this list";
    BrokerNotMigrating = "broker-not-migrating", Blocker(ONLINE),
        summary: "a broker runs in ZooKeeper mode without migration enabled",
        note: "restart the broker with migration enabled and the configs that the message lists";
    BrokerNotReady = "broker-not-ready", Blocker(ONLINE),
        summary: "a broker in migration mode is fenced, or is rejoining its ISRs",
        note: "start the broker if it is down, or wait until it has caught up";
    BrokerMissing = "broker-missing", Blocker(ONLINE),
        summary: "a broker has replicas but is not running",
        note: "start the broker, reassign its replicas, or start the controllers with --decommissioned";
    NoBrokers = "no-brokers", Blocker(ONLINE),
        summary: "no broker is registered in ZooKeeper",
        note: "start the brokers, and check zookeeper.connect and its chroot";
    BrokerProbeFailed = "broker-probe-failed", Blocker(ONLINE),
        summary: "a broker does not accept control requests from the active controller",
        note: "check the controllers' inter-broker listener and credentials, and grant them ClusterAction";
    BrokerConnectionFailed = "broker-connection-failed", Blocker(ONLINE),
        summary: "the active controller cannot connect or authenticate to a broker's inter-broker listener",
        note: "correct the configuration key in the message on all controllers, and restart them";
    BrokersNotAuthorized = "brokers-not-authorized", Blocker(ONLINE),
        summary: "the active controller would deny the registration of brokers in migration mode",
        note: "add the brokers' principal to super.users on all controllers, and restart them";
    ListenerMismatch = "listener-mismatch", Blocker(ONLINE),
        summary: "the controllers and a broker disagree on the inter-broker listener",
        note: "set the listener's name and security protocol on the controllers as on the brokers";

    ControllerMissing = "controller-missing", Blocker(ONLINE),
        summary: "a voter has not registered",
        note: "start the controller with zookeeper.metadata.migration.enable=true";
    ControllerNotReady = "controller-not-ready", Blocker(ONLINE),
        summary: "a voter does not have migration enabled",
        note: "set zookeeper.metadata.migration.enable=true on the controller and restart it";
    ControllerIncompatible = "controller-incompatible", Blocker(ONLINE),
        summary: "a voter is an Apache Kafka controller or an older kraft-bridge build",
        note: "stop the controller, and run this build's `kraft-bridge serve` with its configuration file";
    NodeIdConflict = "node-id-conflict", Blocker(ONLINE),
        summary: "a voter has the same id as a broker",
        note: "give the controller an unused node.id, and reformat the directories of all controllers";
    AuthorizerMissing = "authorizer-missing", Blocker(ONLINE),
        summary: "ZooKeeper contains ACLs, but the controllers have no authorizer",
        note: "set authorizer.class.name and super.users on the controllers as on the brokers";
    UnsupportedMetadataVersion = "unsupported-metadata-version", Blocker(ONLINE),
        summary: "the log's `metadata.version` does not support ZooKeeper mode",
        fix: "reformat the directories of all controllers for the brokers' inter.broker.protocol.version";
    StepFailed = "step-failed", Blocker(ONLINE),
        summary: "a migration step failed in the controller, which retries it",
        note: "if it persists, resolve the cause in the message; see the active controller's log";

    ZookeeperUnreachable = "zookeeper-unreachable", Blocker(ONLINE),
        summary: "the active controller has no connection to ZooKeeper",
        fix: "start ZooKeeper, or check the network and zookeeper.connect",
        blocks_writes: true;
    ZookeeperReadFailed = "zookeeper-read-failed", Blocker(ONLINE),
        summary: "reading from ZooKeeper failed",
        note: "check that ZooKeeper is running, and check zookeeper.connect and the credentials";
    ZookeeperWriteFailed = "zookeeper-write-failed", Blocker(ONLINE),
        summary: "writing to ZooKeeper failed",
        note: "check that ZooKeeper is running, and that the controllers may write the znode in the message";
    ZookeeperLagging = "zookeeper-lagging", Blocker(ONLINE),
        summary: "committed records have not been written to ZooKeeper yet",
        fix: "resolve any other blockers, and run the command again";
    ParityUnconfirmed = "parity-unconfirmed", Blocker(ONLINE),
        summary: "no full parity check has passed within the last hour, or the latest one did not pass",
        note: "wait for the next check, or list the differences with `kraft-bridge verify`";
    NoCluster = "no-cluster", Blocker(ONLINE),
        summary: "the chroot contains no Kafka cluster",
        note: "use the brokers' zookeeper.connect, including the chroot";
    PreflightBlockers = "preflight-blockers", Blocker(ONLINE),
        summary: "znodes cannot be migrated as they are; `kraft-bridge preflight` lists them",
        note: "run `kraft-bridge preflight`, and fix each blocker that it lists";
    TopicIdsLost = "topic-ids-lost", Blocker(ONLINE),
        summary: "topic znodes have lost their topic id",
        note: "restore topic_id in each topic znode from partition.metadata in a replica's log directory";
    MassDelete = "mass-delete", Blocker(ONLINE),
        summary: "the deletion guard stopped a mass deletion in ZooKeeper",
        note: "check that this quorum migrated the cluster; if the deletions are intended, start the \
            controllers with --allow-mass-delete";
    OtherCluster = "other-cluster", Blocker(ONLINE),
        summary: "ZooKeeper contains a different cluster than the controllers were formatted for",
        note: "correct zookeeper.connect on the controllers, especially the chroot",
        blocks_writes: true;
    OtherQuorum = "other-quorum", Blocker(ONLINE),
        summary: "another quorum has migrated the cluster, or this quorum's directories were wiped",
        note: "if a broker is the controller, or that quorum is permanently lost, delete /migration and then \
            /controller, and never start that quorum again. Otherwise, restore its directories",
        blocks_writes: true;
    LogBehindZookeeper = "log-behind-zookeeper", Blocker(ONLINE),
        summary: "ZooKeeper contains records that are missing from the metadata log",
        note: "restore the controller directories that contain these records",
        blocks_writes: true;
    BrokerIsController = "broker-is-controller", Blocker(ONLINE),
        summary: "a broker became the controller, although the quorum has not released leadership",
        note: "complete the manual rollback as the message describes, or keep the log as the source of truth \
            with --allow-mass-delete",
        blocks_writes: true;
    MigrationZnodeMissing = "migration-znode-missing", Blocker(ONLINE),
        summary: "`/migration` is missing: ZooKeeper lost its data, or the cluster was rolled back manually",
        note: "determine whether ZooKeeper lost its data or the cluster was rolled back, and follow the steps \
            for that case in the message",
        blocks_writes: true;

    PartitionsWithoutLeader = "partitions-without-leader", Blocker(ONLINE),
        summary: "partitions would have no leader after a rollback",
        fix: "start a broker with an in-sync replica of each partition";
    ParityMismatch = "parity-mismatch", Blocker(ONLINE),
        summary: "ZooKeeper would differ from the metadata log after a rollback",
        fix: "list the differences with --json";
    ApplicationsAffected = "applications-affected", Blocker(ONLINE),
        summary: "`findings` lists applications that may stop working",
        fix: "fix each of those findings, or pass its code to --accept";
    ClusterIdMissing = "cluster-id-missing", Blocker(ONLINE),
        summary: "`/cluster/id` is missing, so the znodes may belong to another cluster",
        fix: "check the chroot; if an earlier cleanup kept these znodes, delete them with `deleteall` in \
            zookeeper-shell.sh";
    NoSharedTopics = "no-shared-topics", Blocker(ONLINE),
        summary: "the quorum has none of the topics in ZooKeeper",
        fix: "check that the cluster was migrated to this quorum; if it was, delete the znodes manually";
    NoKraftBrokers = "no-kraft-brokers", Blocker(ONLINE),
        summary: "no broker has run in KRaft mode yet, and a rollback needs the znodes",
        fix: "start the brokers in KRaft mode";
    BrokersInZookeeper = "brokers-in-zookeeper", Blocker(ONLINE),
        summary: "brokers are registered in ZooKeeper, although the cluster has been migrated",
        fix: "stop each of these brokers";

    Unknown = "unknown", Blocker(ONLINE),
        summary: "the controller runs a newer build, and reported a code that this build does not know",
        fix: "run the command with the same kraft-bridge build as the controllers",
        blocks_writes: true;
}}}
