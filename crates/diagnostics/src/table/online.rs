//! Codes about the steps of an online migration.
//!
//! A row has only a `fix_detail` and no `fix` if the blocker's message has the details of the case.

macro_rules! online { ($($earlier:tt)*) => { codes! { $($earlier)*
    "Blockers of an online migration", DEFAULT:

    NotMigrating = "not-migrating",
        Blocker(Never("this quorum has no online migration to finalize or to roll back")),
        summary: "the controllers are not running an online migration",
        impact: "`finalize` and `rollback` change nothing",
        fix: "check that the command connects to the controllers of the migrating cluster";
    MigrationDisabled = "migration-disabled",
        Blocker(Never("this controller can neither write to ZooKeeper nor accept brokers in ZooKeeper mode")),
        summary: "the active controller does not have migration enabled",
        impact: "the rollback cannot start",
        fix: "set zookeeper.metadata.migration.enable=true on all controllers and restart them";
    CopyPending = "copy-pending", Blocker(Never("the metadata log may lack metadata that only ZooKeeper has")),
        summary: "the controllers have not taken over from ZooKeeper yet",
        impact: "the migration cannot be finalized; ZooKeeper is still the source of truth",
        fix: "resolve any other blockers, and wait for the takeover";
    RollbackStarted = "rollback-started",
        Blocker(Never("the brokers need the metadata in ZooKeeper after a rollback")),
        summary: "a rollback has been started or completed",
        impact: "`finalize` and `cleanup` change nothing",
        fix: "see `kraft-bridge rollback`",
        fix_detail: "it prints the remaining steps. To use KRaft, migrate again afterwards";
    RollbackInProgress = "rollback-in-progress", Blocker(STALE_ZOOKEEPER),
        summary: "the rollback is waiting for ZooKeeper to catch up",
        impact: "the brokers cannot elect a controller until the quorum has released ZooKeeper controller \
            leadership",
        fix: "it continues automatically; run the command again";
    AlreadyFinalized = "already-finalized",
        Blocker(Never("ZooKeeper has none of the changes since the finalization")),
        summary: "the migration is finalized, so it cannot be rolled back",
        impact: "`rollback` changes nothing",
        fix_detail: "keep the cluster in KRaft mode, or return to ZooKeeper with `kraft-bridge revert`, which \
            stops all brokers";
    NotFinalized = "not-finalized", Blocker(Never("the migration and its rollback still need the znodes")),
        summary: "the migration must be finalized first",
        impact: ZNODES_KEPT,
        fix: "see `kraft-bridge finalize`",
        fix_detail: "run `cleanup` again after the finalization";
    InvalidConfirmation = "invalid-confirmation",
        Blocker(Never("the value confirms that you have reviewed this cluster, and the step cannot be undone")),
        summary: "the value of `--confirm` is wrong or has expired",
        impact: "nothing is finalized or deleted",
        fix: "run the command without --apply to get the current value";
    RequestRejected = "request-rejected",
        Blocker(Never("only a committed record in the metadata log changes the phase")),
        summary: "the active controller rejected the request or could not commit it",
        impact: "the finalization or the rollback is not confirmed; `kraft-bridge status` shows the phase",
        fix_detail: "resolve the cause in the message, and run the command again";

    ZookeeperModeBrokers = "zookeeper-mode-brokers",
        Blocker(Never("these brokers would have no controller after the finalization")),
        summary: "brokers do not run in KRaft mode yet",
        impact: "the migration cannot be finalized",
        fix: "restart each broker in KRaft mode, or unregister it if it is permanently removed";
    KraftModeBrokers = "kraft-mode-brokers",
        Blocker(Never("a controller in ZooKeeper mode cannot manage brokers in KRaft mode")),
        summary: "brokers run in KRaft mode, and a rollback would leave them without a controller",
        impact: "the rollback cannot start; dual write continues",
        fix: "restart one broker at a time with its migration-mode server.properties (no process.roles, \
            broker.id instead of node.id, zookeeper.*, zookeeper.metadata.migration.enable=true). First \
            unregister any permanently removed broker, through a broker that is still in KRaft mode; if there \
            is none, temporarily restart one in KRaft mode";
    FencedBrokers = "fenced-brokers",
        Blocker(Never("a broker that fails in KRaft mode could no longer return to ZooKeeper mode")),
        summary: "KRaft-mode brokers are fenced, and may be unable to run in KRaft mode",
        impact: "the migration cannot be finalized",
        fix: "start each broker in KRaft mode, or unregister it if it is permanently removed";
    BrokersPendingAck = "brokers-pending-ack",
        Blocker(Never("these brokers would keep the replicas of deleted topics")),
        summary: "brokers have not acknowledged their control requests",
        impact: "the rollback cannot start; dual write continues",
        fix: "retry in a moment, and stop any broker that stays in this list";
    BrokerNotMigrating = "broker-not-migrating", Blocker(UNCONTROLLED_BROKER),
        summary: "a broker runs in ZooKeeper mode without migration enabled",
        impact: TAKEOVER_WAITS,
        fix_detail: "restart the broker with migration enabled and the configs that the message lists";
    BrokerNotReady = "broker-not-ready",
        Blocker(Never("its replicas could stay offline or outside the ISR after the takeover")),
        summary: "a broker in migration mode is fenced, or is rejoining its ISRs",
        impact: TAKEOVER_WAITS,
        fix_detail: "start the broker if it is down, or wait until it has caught up";
    BrokerMissing = "broker-missing",
        Blocker(Never("the broker could return without migration enabled, and would have no controller. Use \
            --decommissioned if it is permanently removed")),
        summary: "a broker has replicas but is not running",
        impact: TAKEOVER_WAITS,
        fix_detail: "start the broker, reassign its replicas, or start the controllers with --decommissioned";
    NoBrokers = "no-brokers",
        Blocker(Never("the controllers cannot confirm that the brokers have migration enabled")),
        summary: "no broker is registered in ZooKeeper",
        impact: TAKEOVER_WAITS,
        fix_detail: "start the brokers, and check zookeeper.connect and its chroot";
    BrokerProbeFailed = "broker-probe-failed", Blocker(UNCONTROLLED_BROKER),
        summary: "a broker does not accept control requests from the active controller",
        impact: TAKEOVER_WAITS,
        fix_detail: "check the controllers' inter-broker listener and credentials, and grant them ClusterAction";
    BrokerConnectionFailed = "broker-connection-failed", Blocker(UNCONTROLLED_BROKER),
        summary: "the active controller cannot connect or authenticate to a broker's inter-broker listener",
        impact: "the controllers could not send control requests to this broker",
        fix_detail: "correct the configuration key in the message on all controllers, and restart them";
    BrokersNotAuthorized = "brokers-not-authorized",
        Blocker(Never("the takeover needs the registration of every broker")),
        summary: "the active controller would deny the registration of brokers in migration mode",
        impact: "a broker that restarts in migration mode shuts down",
        fix_detail: "add the brokers' principal to super.users on all controllers, and restart them";
    ListenerMismatch = "listener-mismatch", Blocker(UNCONTROLLED_BROKER),
        summary: "the controllers and a broker disagree on the inter-broker listener",
        impact: TAKEOVER_WAITS,
        fix_detail: "set the listener's name and security protocol on the controllers as on the brokers";

    ControllerMissing = "controller-missing", Blocker(UNREADY_VOTER),
        summary: "a voter has not registered",
        impact: TAKEOVER_WAITS,
        fix_detail: "start the controller with zookeeper.metadata.migration.enable=true";
    ControllerNotReady = "controller-not-ready", Blocker(UNREADY_VOTER),
        summary: "a voter does not have migration enabled",
        impact: TAKEOVER_WAITS,
        fix_detail: "set zookeeper.metadata.migration.enable=true on the controller and restart it";
    ControllerIncompatible = "controller-incompatible",
        Blocker(Never("as the leader, it would copy the metadata again, on top of the existing copy")),
        summary: "a voter is an Apache Kafka controller or an older kraft-bridge build",
        impact: TAKEOVER_WAITS,
        fix_detail: "stop the controller, and run this build's `kraft-bridge serve` with its configuration file";
    NodeIdConflict = "node-id-conflict",
        Blocker(Never("the broker and the controller would each mistake the other for itself")),
        summary: "a voter has the same id as a broker",
        impact: TAKEOVER_WAITS,
        fix_detail: "give the controller an unused node.id, and reformat the directories of all controllers";
    AuthorizerMissing = "authorizer-missing",
        Blocker(Never("the controllers would allow every request that brokers forward. If the brokers have no \
            authorizer either, set authorizer.class.name to an empty value")),
        summary: "ZooKeeper contains ACLs, but the controllers have no authorizer",
        impact: TAKEOVER_WAITS,
        fix_detail: "set authorizer.class.name and super.users on the controllers as on the brokers";
    UnsupportedMetadataVersion = "unsupported-metadata-version",
        Blocker(Never("brokers in ZooKeeper mode cannot register at this metadata version")),
        summary: "the log's `metadata.version` does not support ZooKeeper mode",
        impact: TAKEOVER_WAITS,
        fix: "reformat the directories of all controllers for the brokers' inter.broker.protocol.version";
    StepFailed = "step-failed", Blocker(Never("the next steps need the records that this step commits")),
        summary: "a migration step failed in the controller, which retries it",
        impact: "the migration does not advance until the step succeeds",
        fix_detail: "if it persists, resolve the cause in the message; see the active controller's log";

    ZookeeperUnreachable = "zookeeper-unreachable", Blocker(STALE_ZOOKEEPER),
        summary: "the active controller has no connection to ZooKeeper",
        impact: "no takeover or rollback is possible, and in dual write ZooKeeper falls behind the metadata \
            log",
        fix: "start ZooKeeper, or check the network and zookeeper.connect",
        fix_detail: "if ZooKeeper is permanently lost and all brokers run in KRaft mode, `kraft-bridge finalize` \
            prints the steps",
        blocks_writes: true;
    ZookeeperReadFailed = "zookeeper-read-failed",
        Blocker(Never("the controller cannot copy or compare znodes that it has not read")),
        summary: "reading from ZooKeeper failed",
        impact: "the controller retries, and the migration does not advance until it succeeds",
        fix_detail: "check that ZooKeeper is running, and check zookeeper.connect and the credentials";
    ZookeeperWriteFailed = "zookeeper-write-failed", Blocker(STALE_ZOOKEEPER),
        summary: "writing to ZooKeeper failed",
        impact: "the takeover or dual write does not advance until the write succeeds",
        fix_detail: "check that ZooKeeper is running, and that the controllers may write the znode in the message";
    ZookeeperLagging = "zookeeper-lagging", Blocker(STALE_ZOOKEEPER),
        summary: "committed records have not been written to ZooKeeper yet",
        impact: "the migration can be neither finalized nor rolled back yet",
        fix: "resolve any other blockers, and run the command again";
    ParityUnconfirmed = "parity-unconfirmed",
        Blocker(Never("a difference between ZooKeeper and KRaft would become permanent")),
        summary: "no full parity check has passed within the last hour, or the latest one did not pass",
        impact: "the migration cannot be finalized",
        fix_detail: "wait for the next check, or list the differences with `kraft-bridge verify`";
    NoCluster = "no-cluster", Blocker(Never("this chroot has no metadata to migrate or to delete")),
        summary: "the chroot contains no Kafka cluster",
        impact: "the takeover does not start, and `cleanup` deletes nothing",
        fix_detail: "use the brokers' zookeeper.connect, including the chroot";
    PreflightBlockers = "preflight-blockers",
        Blocker(Never("the metadata log would lack these znodes, or Kafka could not load it")),
        summary: "znodes cannot be migrated as they are; `kraft-bridge preflight` lists them",
        impact: TAKEOVER_WAITS,
        fix_detail: "run `kraft-bridge preflight`, and fix each blocker that it lists";
    TopicIdsLost = "topic-ids-lost",
        Blocker(Never("the topics would get new ids, and the brokers would treat their replicas as strays")),
        summary: "topic znodes have lost their topic id",
        impact: TAKEOVER_WAITS,
        fix_detail: "restore topic_id in each topic znode from partition.metadata in a replica's log directory";
    MassDelete = "mass-delete",
        Blocker(Never("a wrong metadata log would delete the cluster's metadata from ZooKeeper. The override \
            is --allow-mass-delete on the controllers")),
        summary: "the deletion guard stopped a mass deletion in ZooKeeper",
        impact: "the deletions are not written, so ZooKeeper falls behind the metadata log",
        fix_detail: "check that this quorum migrated the cluster; if the deletions are intended, start the \
            controllers with --allow-mass-delete";
    OtherCluster = "other-cluster",
        Blocker(Never("the controllers would overwrite that cluster's metadata, and replace its controller")),
        summary: "ZooKeeper contains a different cluster than the controllers were formatted for",
        impact: NO_WRITES,
        fix_detail: "correct zookeeper.connect on the controllers, especially the chroot",
        blocks_writes: true;
    OtherQuorum = "other-quorum", Blocker(Never("dual write would delete every topic from ZooKeeper")),
        summary: "another quorum has migrated the cluster, or this quorum's directories were wiped",
        impact: NO_WRITES,
        fix_detail: "if a broker is the controller, or that quorum is permanently lost, delete /migration and then \
            /controller, and never start that quorum again. Otherwise, restore its directories",
        blocks_writes: true;
    LogBehindZookeeper = "log-behind-zookeeper",
        Blocker(Never("dual write would overwrite newer metadata in ZooKeeper with older metadata")),
        summary: "ZooKeeper contains records that are missing from the metadata log",
        impact: NO_WRITES,
        fix_detail: "restore the controller directories that contain these records",
        blocks_writes: true;
    BrokerIsController = "broker-is-controller",
        Blocker(Never("dual write would revert the changes that this broker has made in ZooKeeper")),
        summary: "a broker became the controller, although the quorum has not released leadership",
        impact: NO_WRITES,
        fix_detail: "complete the manual rollback as the message describes, or keep the log as the source of truth \
            with --allow-mass-delete",
        blocks_writes: true;
    MigrationZnodeMissing = "migration-znode-missing",
        Blocker(Never("either ZooKeeper or the metadata log is out of date, and the controllers cannot \
            determine which")),
        summary: "`/migration` is missing: ZooKeeper lost its data, or the cluster was rolled back manually",
        impact: NO_WRITES,
        fix_detail: "determine whether ZooKeeper lost its data or the cluster was rolled back, and follow the steps \
            for that case in the message",
        blocks_writes: true;

    PartitionsWithoutLeader = "partitions-without-leader",
        Blocker(Never("these partitions would be offline after the rollback")),
        summary: "partitions would have no leader after a rollback",
        impact: "the rollback cannot start; dual write continues",
        fix: "start a broker with an in-sync replica of each partition";
    ParityMismatch = "parity-mismatch",
        Blocker(Never("the brokers would continue with other metadata than they have now")),
        summary: "ZooKeeper would differ from the metadata log after a rollback",
        impact: "the rollback cannot start; dual write continues",
        fix: "list the differences with --json",
        fix_detail: "correct or remove those entities with Kafka's tools, and run the command again";
    ApplicationsAffected = "applications-affected",
        Blocker(Never("it only summarizes other findings. Pass their codes to --accept instead")),
        summary: "`findings` lists applications that may stop working",
        impact: "`finalize` or `cleanup` changes nothing",
        fix: "fix each of those findings, or pass its code to --accept";
    ClusterIdMissing = "cluster-id-missing", Blocker(Never("another cluster's metadata could be deleted")),
        summary: "`/cluster/id` is missing, so the znodes may belong to another cluster",
        impact: ZNODES_KEPT,
        fix: "check the chroot; if an earlier cleanup kept these znodes, delete them with `deleteall` in \
            zookeeper-shell.sh";
    NoSharedTopics = "no-shared-topics",
        Blocker(Never("the quorum may be a new one with the same cluster id, and ZooKeeper would have the only \
            copy of the metadata")),
        summary: "the quorum has none of the topics in ZooKeeper",
        impact: ZNODES_KEPT,
        fix: "check that the cluster was migrated to this quorum; if it was, delete the znodes manually";
    NoKraftBrokers = "no-kraft-brokers",
        Blocker(Never("the brokers could not return to ZooKeeper mode if they fail in KRaft mode")),
        summary: "no broker has run in KRaft mode yet, and a rollback needs the znodes",
        impact: ZNODES_KEPT,
        fix: "start the brokers in KRaft mode";
    BrokersInZookeeper = "brokers-in-zookeeper",
        Blocker(Never("the metadata of running brokers would be deleted")),
        summary: "brokers are registered in ZooKeeper, although the cluster has been migrated",
        impact: ZNODES_KEPT,
        fix: "stop each of these brokers";

    Unknown = "unknown", Blocker(Never("this build cannot determine whether it is safe to continue")),
        summary: "the controller runs a newer build, and reported a code that this build does not know",
        impact: "this build treats the code as a blocker of both finalization and rollback",
        fix: "run the command with the same kraft-bridge build as the controllers",
        blocks_writes: true;
}}}
