//! Codes about the source, the cluster and its brokers.

macro_rules! cluster { ($($earlier:tt)*) => { codes! { $($earlier)*
    "Source and cluster", DEFAULT:

    NoClusterId = "no-cluster-id", Blocker(INVALID_LOG),
        summary: "the cluster has no id",
        impact: "the new cluster cannot be given the id that the brokers' log directories contain",
        fix: "check that the chroot is correct. If the znode was lost, create it with the data \
            `{\"version\":\"1\",\"id\":\"ID\"}`, where ID is the cluster.id in the brokers' meta.properties. \
            If those files have none, start a broker, which creates the znode";
    ClusterIdDerived = "cluster-id-derived", Info,
        summary: "the cluster is older than Kafka 0.10.1 and has no id",
        impact: "the id is derived from the creation zxid and time of /controller_epoch, so every command \
            computes the same one; ZooKeeper is not modified",
        fix_detail: "no action is needed if every step reads the same ensemble",
        note: "a tool that copies znodes to another ensemble changes both values. Read the same ensemble, \
            its data directory or a capture of it in every step";
    BrokersRunning = "brokers-running", Blocker(ByCode),
        summary: "brokers were running when the source was read",
        impact: "changes made after the source was read would be lost",
        fix: "stop all brokers, then read the source again. If they are already stopped, the source is out \
            of date",
        note: "`preflight` reports a warning instead, because it runs before the brokers are stopped. If a \
            ZooKeeper data directory still lists stopped brokers, that server had fallen behind or was \
            stopped before their sessions expired. Do not accept the blocker: start ZooKeeper for a minute, \
            or read another server's directory. In an online migration, wait until `kraft-bridge status` \
            shows the phase dual-write before you restart a broker in KRaft mode",
        is_offline_only: true,
        in_plan: Expected;
    ControllerElected = "controller-elected", Warning,
        summary: "a broker is still registered as the controller",
        impact: "a broker may still be running",
        fix: "check that all brokers have stopped. The znodes of a killed broker disappear when its session \
            expires",
        in_plan: CausedByApply;
    PersistentRegistration = "persistent-registration", Blocker(ByCode),
        summary: "a broker registration is a persistent znode, not an ephemeral one",
        impact: "no session owns the znode, so it never expires; it was probably restored from a backup",
        fix: "check that the broker is stopped and that the brokers last used this ensemble, then delete \
            the znode with zookeeper-shell.sh";
    PersistentController = "persistent-controller", Warning,
        summary: "the controller znode is persistent, not ephemeral",
        impact: "not migrated; while it exists, ZooKeeper-mode brokers cannot elect a controller",
        fix: "delete it with zookeeper-shell.sh before you start a broker in ZooKeeper mode";
    CaptureNotConsistent = "capture-not-consistent", Blocker(ByCode),
        summary: "znodes changed while they were read",
        impact: "the capture is not a consistent point-in-time state",
        fix: "stop all brokers and any other client that writes to Kafka's znodes, then read the source \
            again",
        note: "this is a warning while brokers are running",
        is_offline_only: true,
        in_plan: Expected;
    SnapshotWithoutLogs = "snapshot-without-logs", Blocker(ByCode),
        summary: "the source is a ZooKeeper snapshot without its transaction logs",
        impact: "later changes are missing, and changes made while the snapshot was written may be \
            incomplete",
        fix: "read the live ensemble, or a data directory with its transaction logs. Accept this blocker \
            only if the snapshot was started after the last broker stopped, and Kafka's znodes have not \
            changed since",
        note: "a download from ZooKeeper's AdminServer is such a snapshot. `verify` reports a warning instead";
    TransactionLogMayBeMissing = "transaction-log-may-be-missing", Blocker(ByCode),
        summary: "no transaction log starts directly after the newest ZooKeeper snapshot",
        impact: "either a log file is missing, or the server logged nothing at that point",
        fix: "read the live ensemble or another server's directory. Accept this blocker only if no log file \
            was lost",
        note: "if the server has a separate `dataLogDir`, pass it with `--zookeeper-log-dir`";
    MigrationInProgress = "migration-in-progress", Blocker(ByCode),
        summary: "an online migration has already started",
        impact: "ZooKeeper may be out of date",
        fix: "start the controllers if they are down, and continue with the plan of that migration. If there is \
            none, run `kraft-bridge plan` with the files that the brokers now run with, which adopts the \
            migration. `kraft-bridge status` shows its phase",
        note: "during dual write, brokers prepare their own log directories, so `prepare-broker --apply` is \
            not needed and would prevent a rollback",
        in_plan: CausedByApply;
    MigrationAbandoned = "migration-abandoned", Blocker(ByCode),
        summary: "a manual rollback has left `/migration` behind, and ZooKeeper is the source of truth",
        impact: "Apache Kafka's controllers of that attempt would take over again, and delete the topics that \
            were created since",
        fix: "stop the controllers of that attempt, and never start them again. Once all brokers have their \
            ZooKeeper-mode files, delete /migration with zookeeper-shell.sh. See \"An earlier attempt was rolled \
            back by hand\" in docs/guides/troubleshooting.md",
        in_plan: CausedByApply;
    MigrationEnabled = "migration-enabled", Info,
        summary: "an online migration was enabled, but has not started",
        impact: "not migrated",
        impact_detail: "ZooKeeper is still the source of truth, but running controllers can take over",
        fix: "if its controllers still run, stop them, or adopt it as docs/guides/begun-by-hand.md describes",
        in_plan: CausedByApply;
    Unreadable = "unreadable", Blocker(PerZnode),
        summary: "a znode cannot be read",
        impact: "its content would not be migrated",
        fix: "authenticate as the same principal as the brokers (check the file in --zookeeper-jaas, or the \
            client certificate), or grant kraft-bridge's principal read access to the znode",
        note: "partition states cannot be skipped, because partitions need their leader epochs",
        is_omission: true;
    Undecodable = "undecodable", Blocker(PerZnode),
        summary: "a znode has a malformed payload",
        impact: "without the znode, a topic's messages are not served, configs such as retention revert to \
            their defaults, and DENY ACLs no longer apply",
        fix: "repair the znode, then run preflight again. Delete it only if its content is not needed",
        note: "partition states cannot be skipped, because partitions need their leader epochs",
        is_omission: true;
    MoreFindings = "more-findings", Blocker(PerZnode),
        summary: "a znode has more findings than are listed",
        impact: "at most 100 findings are listed per znode",
        fix: "fix the listed findings, then run the command again",
        note: "the severity is the highest among the findings that are not listed";
    SecretRedacted = "secret-redacted", Blocker(ByCode),
        summary: "a secret was redacted from the capture",
        impact: "the credential or password cannot be migrated",
        fix: "create a capture that includes secrets, or read from ZooKeeper directly",
        is_omission: true;
    ForeignZnodes = "foreign-znodes", Info,
        summary: "znodes do not belong to Kafka",
        impact: "not migrated",
        impact_detail: "they remain in ZooKeeper",
        fix_detail: "if another application uses these znodes, keep ZooKeeper running for it. Otherwise no \
            action is needed";
    ZookeeperTool = "zookeeper-tool", Warning,
        summary: "a tool has written to ZooKeeper directly",
        impact: "from the takeover or the outage on, such a tool still reports success, but its changes are lost: a \
            longer retention, a new password and a removed ACL are all ignored",
        fix: "first switch every script and tool to the Admin API, such as `--bootstrap-server` instead of `--zookeeper`",
        note: "the evidence can be old. Kafka's own tools leave none when they change topics, configs, credentials or ACLs, so \
            also search your scripts for ZooKeeper's address";
    DirectWrite = "direct-write", Blocker(ByCode),
        summary: "a tool has changed ZooKeeper during dual write, and KRaft does not have the change",
        impact: "the change is lost, although the tool has reported success",
        fix: "switch the tool to `--bootstrap-server`. Repeat the change through the Admin API if it is intended, and \
            otherwise accept this blocker",
        note: "kraft-bridge controllers revert such a change within seconds; until then, brokers in migration mode \
            apply it. It blocks only `finalize`, until that entity changes in KRaft. In the printed command, replace \
            BROKER, and any PASSWORD or VALUE, and add your `--command-config`. If dual write rejects the command, \
            accept this blocker, and run it after the migration. With Apache Kafka's controllers, such a change blocks \
            each broker's stop, the restart of a stuck controller, and the finalization. It can also be one that the \
            controller has failed to write. If you accept it, `apply` restarts that controller, which then \
            overwrites ZooKeeper. A plan does not remember this acceptance",
        is_for_one_run: true;

    "Brokers", DEFAULT:

    BrokerNotRunning = "broker-not-running", Warning,
        summary: "a broker that hosts replicas is not running",
        impact: "its assignments are migrated unchanged",
        fix: "start the broker before the migration, or reassign its replicas if it was permanently removed",
        note: "if the broker never returns, move its replicas with `kafka-reassign-partitions.sh`, and run \
            `kafka-cluster.sh unregister --bootstrap-server HOST:PORT --id ID` in the new cluster before \
            you create topics. Otherwise Kafka 4 may place new replicas on it, and rejects feature \
            upgrades. An online migration waits for the broker until it has no replicas or the controllers \
            are started with `--decommissioned ID`",
        in_plan: CausedByApply;
    OrphanedBrokerConfig = "orphaned-broker-config", Info,
        summary: "a broker has dynamic configs, but hosts no replicas and is not running",
        impact: "migrated unchanged",
        impact_detail: "a new broker with this id would get these configs",
        fix: "if the broker was permanently removed, delete the configs with kafka-configs.sh";
    UnknownBroker = "unknown-broker", Warning,
        summary: "the configuration file is for a broker that this cluster does not have",
        impact: "a file from another cluster supplies the wrong secret, ACL store and settings",
        fix: "check that this file belongs to a broker of this cluster";
    MultipleLogDirs = "multiple-log-dirs", Blocker(ByCode),
        summary: "the target release supports only one log directory in KRaft mode",
        impact: "the broker would not start",
        fix: "choose release 3.7 or later with --release-version",
        note: "for an online migration, upgrade such brokers to 3.9 first";
    MalformedEndpoint = "malformed-endpoint", Warning,
        summary: "a broker registration has a malformed endpoint",
        impact: "not migrated; brokers register their listeners again at startup",
        fix_detail: "check `advertised.listeners` in that broker's file. No action is needed if it is correct";
    UnsupportedCertificate = "unsupported-certificate", Blocker(ByCode),
        summary: "a broker has a certificate that kraft-bridge controllers cannot verify",
        impact: "TLS connections between the controllers and this broker would fail",
        fix: "reissue the certificate with the commands that `preflight` prints, or use the offline migration",
        note: "only `preflight --target` reports it, for the key stores in the broker's configuration file and \
            for the certificate of each running broker's inter-broker listener. Each broker logs that check as \
            a failed handshake. Accept the blocker if the controllers' trust stores contain the broker's own \
            certificate. It is a warning if the controllers may not need the certificate";
    CertificateNotChecked = "certificate-not-checked", Warning,
        summary: "a broker's certificate could not be read",
        impact: "if kraft-bridge controllers do not support it, their connections with this broker will fail",
        fix: "run `preflight` on the broker's host, with its configuration file",
        is_inconclusive: true;
}}}
