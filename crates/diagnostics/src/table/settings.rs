//! Codes about settings and plans.

macro_rules! settings { ($($earlier:tt)*) => { codes! { $($earlier)*
    "Settings and plans", DEFAULT:

    ConfigFileInvalid = "config-file-invalid",
        Blocker(Never("a node would stay down after its stop, or kraft-bridge could not connect to it")),
        summary: "a file of the plan is missing or invalid",
        impact: "the node would not start, and some checks of the file were skipped",
        fix: "correct the file, or run `kraft-bridge plan` again",
        file_check: FileCheck::Keys;
    UnknownKey = "unknown-key", Blocker(ByCode),
        summary: "a key that the old configuration does not have is unknown to Kafka",
        impact: "Kafka ignores it without an error",
        fix: "correct or remove the key. Accept this blocker if a plugin reads it",
        note: "without an old configuration to compare with, this is a warning",
        file_check: FileCheck::Keys;
    RemovedKey = "removed-key", Warning,
        summary: "keys of the old configuration no longer have an effect",
        impact: "Kafka ignores them",
        fix: "remove them",
        file_check: FileCheck::Keys;
    DuplicateKey = "duplicate-key", Blocker(ByCode),
        summary: "a key is set more than once, with different values",
        impact: "Kafka uses only the last value",
        fix: "keep one line",
        file_check: FileCheck::Keys;
    InvalidValue = "invalid-value", Blocker(ByCode),
        summary: "Kafka rejects the value of a key",
        impact: "the node would not start, or would not work",
        fix: "correct the value",
        file_check: FileCheck::Keys;
    UnresolvedReference = "unresolved-reference", Blocker(ByCode),
        summary: "no config provider resolves a reference",
        impact: "the node would not start, or would use the reference itself as the value",
        fix: "correct the reference, config.providers or the file that the provider reads",
        file_check: FileCheck::Stores;
    ClassNotFound = "class-not-found", Blocker(ByCode),
        summary: "a class is not part of the Kafka release that the node will run",
        impact: "the node would not start",
        fix: "correct the class name. Accept this blocker if you install the class yourself",
        file_check: FileCheck::Keys;
    ClassNotChecked = "class-not-checked", Warning,
        summary: "a plugin class is not part of Apache Kafka",
        impact: "not checked",
        impact_detail: "the node does not start if the class is missing or incompatible",
        fix: "install it in the new release's libs directory on every node; `kraft-bridge rehearse` checks \
            that the installation on its own host can load it",
        fix_detail: "to do without the class, remove it from its key in the plan's files other than \
            original.properties, and run `kraft-bridge plan --refresh PLAN --accept setting-changed@KEY`",
        file_check: FileCheck::Keys,
        is_inconclusive: true;
    SettingChanged = "setting-changed", Blocker(ByCode),
        summary: "the effective value of a setting would change",
        impact: "the cluster would behave differently after the migration",
        fix: "set the old value in this file. Accept this blocker if the change is intended",
        note: "the comparison includes dynamic configs, listener prefixes and synonyms such as \
            `log.retention.hours`. A controller's file is compared for the settings that controllers decide in \
            KRaft mode. `--accept setting-changed@KEY` accepts one key in all files",
        file_check: FileCheck::Settings;
    RestartChangesSetting = "restart-changes-setting", Blocker(ByCode),
        summary: "a node runs with another value than the one that it would restart with",
        impact: "the restart would undo the running value",
        fix: "to keep the running value, run `kraft-bridge plan --refresh PLAN`; if the plan has had that value \
            before, or cannot read a stopped broker, add --broker-config with a copy of the broker's file. Accept this \
            blocker if the change is intended",
        note: "the running values come from DescribeConfigs, and from the command line and the file of the \
            node's process. They are compared in every dry run and before every stop. \
            `--accept restart-changes-setting@KEY` accepts one key",
        is_for_one_run: true;
    ChangedByRestart = "changed-by-restart", Blocker(ByCode),
        summary: "a node differs from its record from before the stop, in a way that the plan did not announce",
        impact: "the node runs with this change, and the other nodes would probably get it too",
        fix: "correct the node's service, start command or file, and restart the node. Accept this blocker if the \
            change is intended",
        note: "the record has the settings in effect, and the user, heap size, file limit, agents, JVM options and \
            log files of the process. `--accept changed-by-restart@KEY` accepts one difference on all nodes. A \
            rollback only warns",
        is_for_one_run: true;
    RetentionShortened = "retention-shortened", Blocker(ByCode),
        summary: "a broker has started with a shorter retention than it had before its stop",
        impact: "the broker can delete messages or committed offsets within 30 seconds of its start, so the run \
            stops it",
        fix: "correct the broker's start command or file; the next run starts it. Accept this blocker only if \
            that data may be deleted",
        is_for_one_run: true;
    ProcessNotChecked = "process-not-checked", Warning,
        summary: "a node's process could not be compared with the one from before its stop",
        impact: "it may have lost its heap size, file limit, agents or log files",
        fix: "compare the old and the new service by hand",
        is_inconclusive: true;
    LogDirUnusable = "log-dir-unusable", Blocker(ByCode),
        summary: "a log directory of a running broker is offline or full, or the broker cannot describe it",
        impact: "its replicas cannot stay in sync, and the broker may not start again",
        fix: "repair the disk or free some space. If the directory is offline, restart the broker afterwards. \
            If it was not checked, the broker's log has the cause",
        note: "since Kafka 3.3, a broker in a chroot whose root is not a mount point cannot describe a healthy \
            directory, and logs `Mount point not found`. Check the free space by hand, and accept this blocker",
        is_for_one_run: true;
    SettingsNotChecked = "settings-not-checked", Blocker(ByCode),
        summary: "the value that a node runs with is unknown",
        impact: "a restart could shorten the retention or weaken the security without notice",
        fix: "if the node is down, start it, but not a broker that an offline migration has begun to stop. Grant \
            the plan's client DescribeConfigs on the cluster, and run the node tasks as root or as Kafka's user. \
            Otherwise, compare this file with the node's by hand, and accept this blocker",
        note: "it is no blocker for keys that concern neither retention nor security, or in `plan`, which does \
            not run on the nodes' hosts",
        is_inconclusive: true,
        is_for_one_run: true;
    RunningValueUsed = "running-value-used", Warning,
        summary: "a node runs with other values than its file has",
        impact: "the plan's files now have the running values",
        fix: "remove any --override from the command that starts the node with those files";
    SettingNotConfirmed = "setting-not-confirmed", Warning,
        summary: "a setting from the cluster names a file or a config provider that your files do not name",
        impact: "it would be read on this host, so the plan does not have the running value",
        fix: "to keep the value, add it to the broker's file, and run `kraft-bridge plan --refresh PLAN \
            --broker-config FILE`. For a controller, set it in its files in the plan",
        note: "this applies to plans from --broker-config, and to config providers, their references, key stores, \
            keytabs, ticket caches and OAuth `file:` URLs. The nodes' files get the stores and credentials of their \
            listeners in any case, but the plan's client properties do not";
    FileNotInEffect = "file-not-in-effect", Warning,
        summary: "a file has another value than the running node",
        impact: "a restart with this file would undo the running value",
        fix: "set the intended value in the node's files in the plan",
        file_check: FileCheck::Settings;
    RegistrationDiffers = "registration-differs", Blocker(ByCode),
        summary: "a broker has registered other listeners or another rack than its file has",
        impact: "the broker runs with settings from elsewhere, such as --override, and would restart without them",
        fix: "run `kraft-bridge plan --refresh PLAN`, if necessary with a --broker-config that has those settings",
        file_check: FileCheck::Cluster;
    DefaultChanged = "default-changed", Warning,
        summary: "settings that no file sets have another default in the new release",
        impact: "the new defaults apply",
        fix: "to keep an old default, set it in each node's final file",
        file_check: FileCheck::Settings;
    BehaviourChanged = "behaviour-changed", Warning,
        summary: "the new release or KRaft mode applies an unchanged setting differently",
        impact: "clients or brokers would behave differently after the migration",
        fix: "change the setting that the finding names, if the old behaviour is required",
        note: "this covers `min.insync.replicas` (Kafka 3.7), the expiration of producer ids (3.4), \
            `offsets.topic.replication.factor` (0.11), and the session timeout of brokers",
        file_check: FileCheck::Settings;
    TopologyMismatch = "topology-mismatch", Blocker(ByCode),
        summary: "a node's id, roles, quorum, address or migration mode differs from the plan",
        impact: "the node would not join the cluster at this step",
        fix: "restore the value. To change the nodes, run `kraft-bridge plan --refresh PLAN`",
        file_check: FileCheck::Topology;
    ControllersDiffer = "controllers-differ", Blocker(ByCode),
        summary: "the controllers' files disagree on a setting",
        impact: "the value would depend on which controller is active",
        fix: "set the same value on all controllers",
        file_check: FileCheck::Topology;
    AddressConflict = "address-conflict", Blocker(ByCode),
        summary: "two processes on one host would use the same port or directory",
        impact: "one of them would not start",
        fix: "use another port or directory. Accept this blocker if they run in separate containers",
        file_check: FileCheck::Topology;
    AddressUnusable = "address-unusable", Blocker(ByCode),
        summary: "a controller cannot listen on its address, or a connection to or from it fails",
        impact: "the migration would wait for that controller after brokers have been stopped",
        fix: "correct the name resolution or the firewall, or plan with another --controller. To bind all \
            interfaces, remove the host from the controller listener in `listeners`, and from Kafka 3.9 on, add \
            its address to `advertised.listeners`. Accept this blocker if the node tasks run in another network \
            than the nodes";
    AddressNotChecked = "address-not-checked", Warning,
        summary: "the connections to a controller were not tried",
        impact: "a wrong address or a firewall would show only when the nodes start",
        fix: "check that every node can resolve this address, and that its port is not blocked",
        is_inconclusive: true;
    CredentialsRejected = "credentials-rejected", Blocker(ByCode),
        summary: "a listener would reject the protocol, mechanism or credentials of a node or of kraft-bridge",
        impact: "the connection would fail during the migration",
        fix: "make the two files agree",
        fix_detail: "the finding names the client's key. Give it a protocol, a mechanism and credentials that \
            the listener accepts, or change the listener";
    CertificateRejected = "certificate-rejected", Blocker(ByCode),
        summary: "a certificate is not trusted, or does not name the host that its peers connect to",
        impact: "the TLS handshake would fail during the migration",
        fix: "use a key store whose certificate names the host, and a trust store with its CA",
        file_check: FileCheck::Stores;
    SuperUserMissing = "super-user-missing", Blocker(ByCode),
        summary: "the principal of a node or of kraft-bridge is not a super user",
        impact: "its requests would be denied: brokers could not register, and controllers could not elect a \
            leader",
        fix: "add the principal to super.users, separated by a semicolon";
    ConnectionNotChecked = "connection-not-checked", Warning,
        summary: "credentials could not be checked",
        impact: "not checked",
        impact_detail: "if they are wrong, the connection fails during the migration",
        fix: "check them by hand; `kraft-bridge rehearse` tries those of the final files",
        is_inconclusive: true;
    ValueNotChecked = "value-not-checked", Warning,
        summary: "a value comes from a config provider that kraft-bridge cannot read",
        impact: "not checked",
        impact_detail: "if the provider cannot resolve it, the node does not start or uses the reference as \
            the value",
        fix: "check that the node's process can resolve it",
        file_check: FileCheck::Stores,
        is_inconclusive: true;
    NotCheckedHere = "not-checked-here", Info,
        summary: "a store or a config provider's value is not available on this host",
        impact: "not checked here; `apply` checks it on the host",
        fix_detail: "no action is needed if `apply` runs tasks on that host. Otherwise check there that \
            Kafka's user can read the file",
        file_check: FileCheck::Stores,
        is_inconclusive: true;
    ProgramNotChecked = "program-not-checked", Warning,
        summary: "the executor does not check whether a program can start",
        impact: "if the program is missing or broken, its node stays down",
        fix: "check it by hand, or add the verb `check` to the executor, as docs/guides/executors.md describes",
        is_inconclusive: true;
    ConfigRejected = "config-rejected", Blocker(ByCode),
        summary: "the Kafka release that will read a file of the plan rejects it",
        impact: "the node would not start with this file",
        fix: "correct the setting in this file, and run the command again",
        note: "the node's own release, Java and user validate the file on its host or in its image. Accept this \
            blocker only if the error depends on something that only the node's service has";
    ConfigNotValidated = "config-not-validated", Warning,
        summary: "Kafka could not validate a file of the plan",
        impact: "a mistake in the file would show only when the node starts with it",
        fix: "correct the cause that the finding names, or review the file",
        is_inconclusive: true;
    ApplyWouldStop = "apply-would-stop", Blocker(Never("`apply` would stop at the same step")),
        summary: "a check that `apply` runs before its first change has failed",
        impact: "`apply` would stop before it changes anything",
        fix: "correct the cause that the finding names, and run `kraft-bridge plan --refresh PLAN`";
    FallbackCannotStart = "fallback-cannot-start", Warning,
        summary: "a program that only a rollback, a revert or an undo needs cannot start",
        impact: "this run does not need the program, but cannot be reversed without it",
        fix: "install or repair the program, unless the check failed because a host was unreachable";
    PlanForOtherCluster = "plan-for-other-cluster",
        Blocker(Never("the run would restart the brokers with another cluster's id and settings")),
        summary: "the cluster id differs from the plan's",
        impact: "the plan does not describe this cluster",
        fix: "check zookeeper.connect and --from, or run `kraft-bridge plan` again",
        file_check: FileCheck::Cluster;
    PlanOutOfDate = "plan-out-of-date", Blocker(ByCode),
        summary: "the brokers or their files have changed since the plan was created",
        impact: "the migration would omit a broker, or revert the change",
        fix: "start any stopped broker, and run `kraft-bridge plan --refresh PLAN`. For a broker that is \
            permanently gone, add --remove-broker with its id",
        file_check: FileCheck::Cluster;
    ThrottleLeftOver = "throttle-left-over", Warning,
        summary: "a topic still has the throttle of an earlier reassignment",
        impact: "a restarted broker catches up slowly, or never if producers write faster",
        fix: "remove it with `kafka-configs.sh --alter --topic TOPIC --delete-config \
            leader.replication.throttled.replicas,follower.replication.throttled.replicas`",
        file_check: FileCheck::Cluster;
    BrokerUnreachable = "broker-unreachable", Blocker(ByCode),
        summary: "a running broker does not accept a connection with the plan's settings",
        impact: "the migration would stop at a step that connects to it",
        fix: "correct the protocol, the credentials or the trust store in this file. If they have changed on the \
            brokers, run `kraft-bridge plan --refresh PLAN`";
}}}
