//! The table of finding codes. [`CodeInfo`] describes the columns.
//!
//! After a change, regenerate `docs/findings.md` with `UPDATE_DOCS=1 cargo test`.

use super::Accept::{ByCode, Never, PerZnode};
use super::Class::{Blocker, Info, Warning};
use super::InPlan::{CausedByApply, Expected};
use super::{Accept, CodeInfo, FileCheck};

macro_rules! codes {
    ($( $section:literal, $defaults:ident: $(
        $code:ident = $name:literal, $class:expr,
            summary: $summary:literal,
            impact: $impact:expr
            $( , $column:ident: $value:expr )*;
    )* )*) => {
        /// The kind of a finding.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Code { $($( #[doc = $summary] $code, )*)* }

        impl Code {
            /// Every code, in the order of the table.
            pub const ALL: &'static [Code] = &[$($( Code::$code, )*)*];

            /// Returns the code's row.
            pub const fn info(self) -> &'static CodeInfo {
                match self { $($(
                    Code::$code => &CodeInfo {
                        section: $section,
                        name: $name,
                        class: $class,
                        summary: $summary,
                        impact: $impact,
                        $( $column: $value, )*
                        ..CodeInfo::$defaults
                    },
                )*)* }
            }
        }
    };
}

const INVALID_LOG: Accept = Never("Kafka could not start from the resulting metadata log");
const INVALID_DIRECTORY: Accept = Never("the log directory must be fixed first");
const VERIFY_ONLY: Accept = Never("only `verify` reports it");

const RESUBMIT: &str = "after the migration, submit the request again with a tool that uses \
    --bootstrap-server";
const SET_AUTHORIZER: &str = "set \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer and super.users, or set \
    authorizer.class.name to an empty value to run without an authorizer";
const AUTHENTICATE_CONTROLLER_LISTENER: &str = "make the controller listener authenticate brokers and \
    controllers, and list their principals instead";
const RESOLVE_TOPIC_ID: &str = "first check that the source was read after the last shutdown. If the topic \
    served these messages until then and its other replicas have the same id in this file, ZooKeeper lost \
    or replaced the id (tools older than Kafka 2.8 do that): remove this partition.metadata file on every \
    broker and run this command again, which keeps the messages. Move the replica out of the log directory \
    only if the topic was deleted and recreated, and these messages predate that";
const BECOMES_STRAY: &str = "Kafka will rename the directory to …-stray and not serve it";
const CHECK_STRAY: &str = "if this broker served the partition until it stopped, the source is wrong or out \
    of date: do not start the broker. Otherwise the directory is a leftover; remove it after the migration \
    is verified";

codes! {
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
        fix: "if the migration is finalized, nothing is left to migrate; otherwise finalize it or roll it \
            back. To see its phase, run `kraft-bridge status`, or read the ZkMigrationState metric of \
            Apache Kafka controllers",
        note: "during dual write, brokers prepare their own log directories, so `prepare-broker --apply` is \
            not needed and would prevent a rollback",
        in_plan: CausedByApply;
    MigrationEnabled = "migration-enabled", Info,
        summary: "an online migration was enabled, but has not started",
        impact: "not migrated",
        fix: "remove zookeeper.metadata.migration.enable from the new configuration files",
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
        impact: "not migrated";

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
        impact: "not migrated; brokers register their listeners again at startup";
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

    "Topics and partitions", DEFAULT:

    TopicWithoutId = "topic-without-id", Warning,
        summary: "a topic has no id in ZooKeeper",
        impact: "a tool older than Kafka 2.8 may have dropped the id, and the next controller would assign \
            one that the replicas do not have",
        fix: "if its replicas have a partition.metadata file, copy the id from that file into this znode as \
            \"topic_id\" before you stop any broker; otherwise prepare-broker reports a blocker. If they \
            have no such file, no action is needed",
        note: "if no topic has an id, this is only information: an id is derived from the topic's name and \
            creation zxid, and `prepare-broker` writes it to the log directories. If a controller has \
            already assigned a new id, brokers log `does not match the topic ID for partition`: write the \
            old id back before the last broker restarts";
    DuplicateTopicId = "duplicate-topic-id", Blocker(INVALID_LOG),
        summary: "several topics have the same id",
        impact: "no controller could load the metadata log",
        fix: "stop the brokers. For all but one of these topics, remove \"topic_id\" from the znode and \
            delete partition.metadata from the replicas; they get new ids and keep their messages";
    IllegalTopicName = "illegal-topic-name", Warning,
        summary: "a topic name is invalid",
        impact: "migrated unchanged; most tools will reject the topic name";
    TopicNamesCollide = "topic-names-collide", Info,
        summary: "topic names differ only in dots and underscores",
        impact: "migrated unchanged; their metric names collide, so a Java consumer that reads both topics \
            can fail";
    ReservedTopicName = "reserved-topic-name", Blocker(Never("brokers could not start with this topic")),
        summary: "a topic has the name of the KRaft metadata log",
        impact: "its brokers would fail in KRaft mode",
        fix: "while the cluster runs in ZooKeeper mode, copy the messages that you need to another topic, \
            delete this topic, and wait until its directories are gone";
    TopicWithoutPartitions = "topic-without-partitions", Blocker(ByCode),
        summary: "a topic's znode assigns no partitions",
        impact: "the topic cannot be migrated, and its directories would become stray partitions",
        fix: "if a broker has directories for this topic, restore the assignment in the znode. Otherwise \
            delete the znode";
    PartitionNumbersWithGaps = "partition-numbers-with-gaps", Warning,
        summary: "a topic's partition ids are not consecutive from 0",
        impact: "migrated unchanged; clients may try to use partitions that do not exist";
    DeletionMarkerIgnored = "deletion-marker-ignored", Blocker(ByCode),
        summary: "a topic is marked for deletion, but may still be in use",
        impact: "the topic and its messages would not be migrated",
        fix: "to migrate the topic, pass a broker's server.properties as --old-config to every command; the \
            topic is kept unless that file sets delete.topic.enable=true. To leave the topic behind, accept \
            this blocker";
    MarkedTopicKept = "marked-topic-kept", Warning,
        summary: "a topic is marked for deletion, but topic deletion is disabled",
        impact: "the topic is still in use, so it is migrated with its messages; the marker is not",
        fix: "pass --old-config to `migrate`, `prepare-broker` and `verify` alike. If the topic is not \
            needed, delete it after the migration",
        note: "`delete.topic.enable` is false by default before Kafka 1.0, and releases before 0.10.2 never \
            remove such a marker";
    TopicPendingDeletion = "topic-pending-deletion", Warning,
        summary: "a topic is pending deletion",
        impact: "not migrated; brokers rename its directories to -stray",
        fix: "if the brokers have delete.topic.enable=false, the topic is still in use; pass such a broker's \
            server.properties as --old-config to migrate it",
        note: "a marker whose topic is already deleted is only information";
    UncleanLeaderElection = "unclean-leader-election", Warning,
        summary: "unclean leader election is enabled",
        impact: "the first broker to start becomes the leader of every such partition it hosts, and the \
            other replicas truncate any messages that it does not have",
        fix: "set it to false before you stop the cluster, and in the controller configuration files too. \
            Set it back to true once all replicas are in sync in the new cluster",
        note: "only dynamic configs are checked. Check the brokers' `server.properties` as well",
        is_offline_only: true;
    PartitionWithoutReplicas = "partition-without-replicas", Blocker(INVALID_LOG),
        summary: "no replicas are assigned",
        impact: "KRaft cannot store such a partition",
        fix: "assign the brokers that have the partition's directory, or any brokers if none has it. \
            Deleting the topic instead would delete the messages of all its partitions";
    DuplicateReplica = "duplicate-replica", Blocker(INVALID_LOG),
        summary: "a broker appears twice in the assignment",
        impact: "KRaft cannot store such a partition",
        fix: "fix the assignment with kafka-reassign-partitions.sh";
    NegativeBrokerId = "negative-broker-id", Blocker(INVALID_LOG),
        summary: "a broker id is negative",
        impact: "KRaft cannot store such a partition",
        fix: "fix the assignment with kafka-reassign-partitions.sh";
    StateWithoutAssignment = "state-without-assignment", Blocker(ByCode),
        summary: "a state znode exists, but the partition is not in the topic's assignment",
        impact: "brokers may have messages for these partitions, which would become stray partitions",
        fix: "restore the assignment in the topic's znode, or delete the partitions' znodes if no broker \
            has a directory for them";
    IsrOutsideReplicas = "isr-outside-replicas", Warning,
        summary: "the ISR contains a broker that is not a replica",
        impact: "migrated without that broker in the ISR";
    IsrEmpty = "isr-empty", Warning,
        summary: "no replica is in sync",
        impact: "migrated unchanged; the partition stays offline until an unclean leader election, which \
            may lose its latest messages",
        fix: "Kafka runs that election automatically if unclean.leader.election.enable is true; otherwise \
            use kafka-leader-election.sh";
    EmptyIsrSingleReplica = "empty-isr-single-replica", Info,
        summary: "the ISR is empty, and there is only one replica",
        impact: "migrated with that replica in the ISR; no messages are lost";
    LeaderNotInIsr = "leader-not-in-isr", Warning,
        summary: "the leader is not in the ISR",
        impact: "migrated without a leader; an ISR member will be elected, and messages that only the old \
            leader has will be lost";
    PartitionWithoutState = "partition-without-state", Warning,
        summary: "no leader was ever elected",
        impact: "migrated with all replicas in the ISR and leader epoch 0",
        fix: "if the partition had messages, its state znode was lost; restore it";
    PartitionRecovering = "partition-recovering", Info,
        summary: "the leader is still recovering from an unclean election",
        impact: "migrated; the next leader completes the recovery";
    ReassignmentOutsideReplicas = "reassignment-outside-replicas", Warning,
        summary: "a reassignment adds or removes a broker that is not a replica",
        impact: "migrated unchanged",
        fix: "if it does not complete, cancel it with `kafka-reassign-partitions.sh --cancel`";
    ReassignmentInProgress = "reassignment-in-progress", Info,
        summary: "a reassignment is in progress",
        impact: "migrated; it resumes when the brokers have restarted",
        note: "the reassignment keeps its throttle. Raise it with `kafka-reassign-partitions.sh \
            --additional --throttle`, because `kafka-configs.sh` does not alter a broker that has dynamic \
            passwords unless they are given again";
    ReassignmentIncomplete = "reassignment-incomplete", Blocker(ByCode),
        summary: "a reassignment started by Kafka before 2.4 is incomplete",
        impact: "the replicas that it should remove would remain permanently",
        fix: "let the reassignment complete while the old cluster is running";
    PendingReassignment = "pending-reassignment", Warning,
        summary: "a reassignment request is pending",
        impact: "not migrated",
        fix: RESUBMIT;
    PendingElection = "pending-election", Warning,
        summary: "a preferred leader election is pending",
        impact: "not migrated",
        fix: RESUBMIT;
    MalformedRequest = "malformed-request", Warning,
        summary: "an admin request is malformed",
        impact: "not migrated; Kafka ignores it too",
        is_omission: true;

    "Configs and quotas", DEFAULT:

    TopicConfigRejected = "topic-config-rejected", Blocker(INVALID_LOG),
        summary: "the target release rejects a topic config",
        impact: "no broker will start, even one that does not host the topic",
        fix: "while the old cluster is running, run `kafka-configs.sh --bootstrap-server HOST:PORT --alter \
            --topic TOPIC --add-config KEY=VALUE`",
        note: "for example, Kafka 4 requires `segment.bytes` to be at least 1048576";
    ConfigBlocksUpgrade = "config-blocks-upgrade", Warning,
        summary: "Kafka 4 rejects a config value that the target release accepts",
        impact: "after an upgrade to 4.x, brokers do not start or ignore the value",
        fix: "change the value before you upgrade a broker to 4.x",
        note: "for example, no 4.x broker starts while any topic has a `segment.bytes` below 1048576";
    FileConfigRejected = "file-config-rejected", Warning,
        summary: "Kafka 4 rejects a value in the broker's configuration file",
        impact: "a 4.x broker cannot use this value",
        fix: "use a different value in the new configuration files",
        in_plan: Expected;
    TopicConfigDropped = "topic-config-dropped", Warning,
        summary: "the target release no longer supports a topic config",
        impact: "not migrated",
        note: "Kafka 4.0 removed `message.format.version`, `message.downconversion.enable` and \
            `message.timestamp.difference.max.ms`";
    OrphanedTopicConfig = "orphaned-topic-config", Info,
        summary: "configs belong to a topic that does not exist",
        impact: "not migrated; a new topic with this name will not inherit them";
    BrokerConfigIgnored = "broker-config-ignored", Warning,
        summary: "brokers of the target release ignore a dynamic config",
        impact: "migrated unchanged, but it will have no effect",
        fix: "set a supported value with kafka-configs.sh, or delete the config";
    UnknownConfig = "unknown-config", Warning,
        summary: "the target release does not define a config",
        impact: "counted as not migrated: Kafka ignores such keys, and only a plug-in can use them",
        note: "dynamic configs are still written to the metadata log. Kafka 4.3 and later drop those of topics, \
            and `verify` then reports a difference";
    ConfigValueTooLong = "config-value-too-long", Blocker(INVALID_LOG),
        summary: "a config value is too long for a metadata record",
        impact: "Kafka could not read the metadata log",
        fix: "shorten or delete the value with kafka-configs.sh";
    ConfigValueNotText = "config-value-not-text", Warning,
        summary: "a config is stored as an unquoted value, which Kafka cannot read",
        impact: "migrated as a string";
    InvalidBrokerId = "invalid-broker-id", Blocker(ByCode),
        summary: "a broker config znode is not named after a broker id",
        impact: "its configs cannot be migrated",
        fix: "delete the znode",
        is_omission: true;
    DynamicListeners = "dynamic-listeners", Blocker(ByCode),
        summary: "a broker's listeners are set as dynamic configs",
        impact: "the broker may reject all of its dynamic configs in KRaft mode",
        fix: "add these settings to the broker's new configuration file. After the broker has stopped, \
            delete them with `kafka-configs.sh --zookeeper`";
    BrokerMinInsyncReplicas = "broker-min-insync-replicas", Warning,
        summary: "a single broker sets min.insync.replicas, which Kafka does not allow with eligible leader \
            replicas",
        impact: "the highest per-broker or cluster-wide value becomes the cluster-wide default",
        fix: "override the default on topics that need a different value";
    ClusterMinInsyncReplicas = "cluster-min-insync-replicas", Info,
        summary: "only the configuration files set min.insync.replicas",
        impact: "migrated as the cluster-wide default, which overrides the configuration files";
    MinInsyncReplicasUnknown = "min-insync-replicas-unknown", Warning,
        summary: "the brokers' min.insync.replicas is unknown",
        impact: "the cluster-wide default will be 1, Kafka's default",
        fix: "to keep the brokers' value, pass a configuration file that sets it with --old-config";
    PasswordEncoderSecretMissing = "password-encoder-secret-missing", Blocker(ByCode),
        summary: "a dynamic config is encrypted, but password.encoder.secret is unknown",
        impact: "the password cannot be migrated",
        fix: "pass a broker's server.properties that sets password.encoder.secret with --old-config",
        is_omission: true;
    PasswordEncoderSecretWrong = "password-encoder-secret-wrong", Blocker(ByCode),
        summary: "a dynamic config was encrypted with a different password.encoder.secret",
        impact: "the password cannot be migrated",
        fix: "pass this broker's server.properties with --old-config, or delete the config with \
            kafka-configs.sh and set it again",
        is_omission: true;
    PasswordNotDecodable = "password-not-decodable", Blocker(ByCode),
        summary: "a dynamic config cannot be decrypted",
        impact: "the password cannot be migrated",
        fix: "set the config again or delete it with kafka-configs.sh",
        is_omission: true;
    PasswordNotEncoded = "password-not-encoded", Warning,
        summary: "a password is stored in plaintext, so ZooKeeper-mode brokers ignore it",
        impact: "migrated unchanged, and it will take effect in KRaft mode",
        fix: "if that is not intended, delete it with kafka-configs.sh";
    PasswordInPlaintext = "password-in-plaintext", Info,
        summary: "encrypted passwords will be stored in plaintext",
        impact: "the KRaft metadata log does not encrypt dynamic configs",
        fix: "restrict access to the metadata log directories";
    InvalidIpQuota = "invalid-ip-quota", Blocker(ByCode),
        summary: "an IP quota is not set on an IP address",
        impact: "a broker that cannot resolve the name stops enforcing most client quotas",
        fix: "move the quota to an IP address with kafka-configs.sh while the old cluster is running. \
            Accept this blocker only if every broker and controller can resolve the host name";
    QuotaNotANumber = "quota-not-a-number", Blocker(ByCode),
        summary: "a quota is not a finite, non-negative number",
        impact: "the quota cannot be migrated",
        fix: "correct or delete the quota with kafka-configs.sh",
        is_omission: true;
    FractionalQuota = "fractional-quota", Warning,
        summary: "a quota is not an integer, so ZooKeeper-mode brokers cannot apply it",
        impact: "migrated unchanged; KRaft stores quotas as floating-point numbers";
    UnknownQuota = "unknown-quota", Warning,
        summary: "a quota is not valid for its entity type",
        impact: "not migrated",
        is_omission: true;
    IgnoredQuota = "ignored-quota", Warning,
        summary: "brokers ignore quotas whose user name is not escaped as Kafka escapes it",
        impact: "not migrated",
        fix: "to enforce these quotas, set them with kafka-configs.sh",
        is_omission: true;
    NoncanonicalName = "noncanonical-name", Warning,
        summary: "a znode's name is not escaped as Kafka's tools escape it",
        impact: "treated as a znode of the entity that brokers apply it to";
    ConflictingZnodes = "conflicting-znodes", Blocker(ByCode),
        summary: "two znodes contain different values for one entity",
        impact: "each broker uses the values that it reads last",
        fix: "set the correct values on one znode with kafka-configs.sh, then delete the other with \
            zookeeper-shell.sh";

    "ACLs and credentials", DEFAULT:

    AclStoreNotRead = "acl-store-not-read", Blocker(ByCode),
        summary: "the authorizer stores its ACLs in another ensemble or chroot, which was not read",
        impact: "without these ACLs, the new cluster would deny or allow every request",
        fix: "pass the broker's server.properties as --from, which also reads the ACL ensemble, or use a \
            capture that was created that way",
        note: "an online migration reads only the brokers' own ensemble. Copy the ACLs there, and remove \
            `authorizer.zookeeper.url` from all configuration files";
    AuthorizerRequired = "authorizer-required", Info,
        summary: "the cluster has ACLs",
        impact: "migrated, but enforced only by nodes that set an authorizer",
        fix: "set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer in the new \
            configuration files",
        in_plan: Expected;
    AclsWithoutAuthorizer = "acls-without-authorizer", Warning,
        summary: "the cluster has ACLs, but the broker sets no authorizer",
        impact: "migrated; they will be enforced as soon as a new configuration file sets an authorizer";
    AuthorizerWithoutAcls = "authorizer-without-acls", Warning,
        summary: "the broker sets an authorizer, but no ACLs were found",
        impact: "no ACLs are migrated",
        fix: "if you expected some, check whether they are in another ensemble or chroot";
    CustomAuthorizer = "custom-authorizer", Warning,
        summary: "the authorizer is not part of Apache Kafka",
        impact: "its rules are not migrated: they are not stored in ZooKeeper, or not in Kafka's format",
        fix: "check that this authorizer works in KRaft mode",
        note: "kraft-bridge controllers cannot load an authorizer class. Migrate such a cluster offline, to \
            Apache Kafka controllers",
        is_omission: true;
    NoSuperUsers = "no-super-users", Warning,
        summary: "the broker sets an authorizer, but not super.users",
        impact: "in KRaft mode only super users are authorized until the ACLs are loaded, so no broker \
            could register",
        fix: "add the principals of the controllers and brokers to super.users in the new configuration \
            files",
        in_plan: Expected;
    UnknownAclResourceType = "unknown-acl-resource-type", Blocker(ByCode),
        summary: "ACLs have an unknown resource type",
        impact: "these ACLs cannot be migrated",
        fix: "remove these ACLs with the tool that created them",
        is_omission: true;
    UnknownAclPatternType = "unknown-acl-pattern-type", Blocker(ByCode),
        summary: "ACLs have an unknown pattern type",
        impact: "these ACLs cannot be migrated",
        fix: "remove these ACLs with the tool that created them",
        is_omission: true;
    AclOnNameWithSlash = "acl-on-name-with-slash", Blocker(ByCode),
        summary: "ACLs are set on a resource name that ZooKeeper cannot store",
        impact: "ZooKeeper-mode brokers do not enforce them reliably, and they are not migrated",
        fix: "delete the znode with zookeeper-shell.sh. If the ACLs are needed, add them with kafka-acls.sh \
            after the migration; KRaft supports such names",
        is_omission: true;
    UnsupportedAclName = "unsupported-acl-name", Warning,
        summary: "KRaft's authorizer does not support the resource name of an ACL",
        impact: "migrated unchanged, but authorization can fail or hang in KRaft mode (seen in 3.9.2 and \
            4.3.1); ZooKeeper mode is not affected",
        fix: "before the migration, rename these groups or transactional ids, and their ACLs, to start with \
            a letter or a digit. Adding an ACL on * does not help";
    WildcardAclNotEnforced = "wildcard-acl-not-enforced", Warning,
        summary: "KRaft's authorizer does not apply wildcard ACLs to some resources",
        impact: "migrated, but KRaft may allow requests that the wildcard ACLs deny",
        fix: "before the migration, also add the same ACLs on * with `--resource-pattern-type prefixed`";
    CidrAcl = "cidr-acl", Blocker(ByCode),
        summary: "the host of an ACL is a CIDR range",
        impact: "the ACL has never matched, but every node enforces it as soon as it runs Kafka 4.4 or \
            later, whatever the metadata.version",
        fix: "remove the ACL with `kafka-acls.sh --remove`, or accept the blocker if it should take effect",
        note: "this is a blocker for every target release, because nothing checks a later upgrade. If the \
            listener is not secured, omit `--command-config` from the printed command. If the \
            brokers are stopped, replace that option and `--bootstrap-server` with \
            `--authorizer-properties zookeeper.connect=HOST:2181/CHROOT`. The controllers of an online \
            migration do not wait for this finding. `verify` reports it as a warning, and [lists the \
            decisions that change](verify.md#acls-with-a-cidr-range)";
    InvalidCidrAcl = "invalid-cidr-acl", Warning,
        summary: "the host of an ACL contains a slash, but is not a valid CIDR range",
        impact: "migrated unchanged; the ACL has never matched, and does not in Kafka 4.4 either",
        fix: "remove the ACL with `kafka-acls.sh --remove`";
    InvalidClusterResourceName = "invalid-cluster-resource-name", Info,
        summary: "cluster ACLs have a resource name that never matches",
        impact: "migrated unchanged; they still have no effect";
    NonUserPrincipalAcl = "non-user-principal-acl", Info,
        summary: "ACLs have principals that are not of type User",
        impact: "migrated unchanged",
        fix: "keep the same principal builder in KRaft mode",
        note: "an online migration requires a `principal.builder.class` that serializes principals as \
            Kafka's default does";
    DuplicateAcl = "duplicate-acl", Info,
        summary: "an ACL is stored twice",
        impact: "migrated once";
    LowScramIterations = "low-scram-iterations", Warning,
        summary: "a SCRAM credential has fewer iterations than Kafka's minimum",
        impact: "migrated unchanged",
        fix: "set the password again";
    DefaultUserScramCredential = "default-user-scram-credential", Warning,
        summary: "a SCRAM credential is set for the default user",
        impact: "not migrated; no client can authenticate with it",
        is_omission: true;
    ScramWithOldLibrdkafka = "scram-with-old-librdkafka", Warning,
        summary: "the cluster has SCRAM users, and the target is Kafka 4",
        impact: "clients that use librdkafka before 2.6.1 (such as kcat and confluent-kafka) fail SCRAM \
            authentication with Kafka 4: they get \"invalid credentials\" for a correct password",
        fix: "upgrade such clients to librdkafka 2.6.1 or later first, or migrate with `--release-version \
            3.9` and run 3.9 brokers";
    TokenSecretRequired = "token-secret-required", Warning,
        summary: "the cluster has delegation tokens",
        impact: "migrated, but valid only with the brokers' secret key. Without a key, Kafka logs an error \
            on every metadata change and never removes the tokens",
        fix: "set delegation.token.secret.key on all controllers and brokers to the existing key. If there \
            is none, set any value until these tokens expire",
        note: "this is a warning only if the old configuration sets no key. The key's old name is \
            `delegation.token.master.key`",
        in_plan: Expected;
    TokenExpired = "token-expired", Info,
        summary: "a delegation token has expired",
        impact: "not migrated";

    "Other ZooKeeper state", DEFAULT:

    ConsumerOffsets = "consumer-offsets", Warning,
        summary: "ZooKeeper contains offsets of the old high-level consumer",
        impact: "not migrated; KRaft cannot store them",
        fix: "export them with `kraft-bridge offsets` and import them with `kafka-consumer-groups.sh \
            --reset-offsets --from-file`";
    MalformedConsumerOffset = "malformed-consumer-offset", Warning,
        summary: "a ZooKeeper-based consumer offset is malformed",
        impact: "omitted from the output of `kraft-bridge offsets`",
        is_omission: true;
    FinalizedFeatures = "finalized-features", Warning,
        summary: "features were finalized in ZooKeeper mode",
        impact: "not migrated; the target release defines its own features";
    NoProducerIds = "no-producer-ids", Warning,
        summary: "transactions have been used, but no producer id block is recorded",
        impact: "producer ids will restart at 0",
        fix: "restore the znode if it was lost";

    "Other Kafka distributions", DEFAULT:

    VendorTieredStorage = "vendor-tiered-storage", Blocker(ByCode),
        summary: "Confluent tiered storage is enabled",
        impact: "Apache Kafka cannot read messages that exist only in the object store",
        fix: "while the old cluster is running, copy the tiered messages that you need to a cluster or \
            topic without tiering. Then accept this blocker; only the messages on the brokers' disks remain \
            readable";
    VendorTierStateTopic = "vendor-tier-state-topic", Warning,
        summary: "Confluent tiered storage is or was enabled",
        impact: "Apache Kafka cannot read tiered messages",
        fix: "check which topics were tiered. A default for all topics is set only in the broker \
            configuration file; pass it with --old-config";
    VendorReplicaPlacement = "vendor-replica-placement", Warning,
        summary: "Confluent replica placement constraints are set",
        impact: "not migrated. Apache Kafka has no observers: they will join the ISR and may become \
            leaders, and acks=all will wait for them",
        fix: "reassign partitions to remove observers that must not be in the ISR";
    VendorObservers = "vendor-observers", Warning,
        summary: "a topic has observers, which Apache Kafka does not support",
        impact: "migrated as ordinary replicas: they will join the ISR, and acks=all will wait for them",
        fix: "reassign the partitions to remove observers that must not be in the ISR",
        is_omission: true;
    VendorSchemaValidation = "vendor-schema-validation", Warning,
        summary: "Confluent schema validation is enabled",
        impact: "not migrated; Apache Kafka will accept records without a registered schema",
        fix: "validate schemas in the producers";
    VendorClusterLinking = "vendor-cluster-linking", Warning,
        summary: "Confluent cluster linking is enabled",
        impact: "not migrated; mirror topics will stop receiving records and become writable",
        fix: "promote the mirror topics first, and replace the links, for example with MirrorMaker 2";
    VendorZnodes = "vendor-znodes", Warning,
        summary: "znodes belong to another Kafka distribution",
        impact: "not migrated",
        fix: "if the feature is in use, replace it before the migration",
        is_omission: true;

    "Inputs of a plan", DEFAULT:

    BrokerConfigMissing = "broker-config-missing", Blocker(ByCode),
        summary: "a broker of the cluster has no configuration file in the plan",
        impact: "the broker would not be migrated, and its replicas would be offline",
        fix: "create a new plan with a --broker-config for every broker. If the broker is permanently gone, \
            first move its replicas with `kafka-reassign-partitions.sh`",
        file_check: FileCheck::Cluster;
    BrokersDisagree = "brokers-disagree", Blocker(ByCode),
        summary: "the brokers have different values for a setting that the controllers apply in KRaft mode",
        impact: "one value will apply to the whole cluster",
        fix: "restart the brokers with the same value, and create a new plan or set it in all files of this one. \
            Or set the intended value in the controllers' files, and accept this blocker",
        file_check: FileCheck::Settings;
    BrokerCredentialsUnknown = "broker-credentials-unknown", Blocker(ByCode),
        summary: "the brokers' SASL credentials are not in their configuration files",
        impact: "kraft-bridge cannot connect to the brokers",
        fix: "create a new plan with the brokers' JAAS file as --zookeeper-jaas. For an offline migration, \
            --command-config is sufficient";
    SourceReleaseUnknown = "source-release-unknown", Warning,
        summary: "a broker did not report its release",
        impact: "the defaults that changed before Kafka 2.0 are not kept",
        fix: "if the brokers are older than that, create a new plan with --source-release";
    ControllerPasswordUnencrypted = "controller-password-unencrypted", Warning,
        summary: "the controller listener uses PLAIN without TLS, unlike the brokers",
        impact: "the password of a super user can be read on the network between the nodes",
        fix: "restrict access to that network, or edit the files to use TLS or Kerberos on the controller listener";
    PrincipalBuilderNotCopied = "principal-builder-not-copied", Warning,
        summary: "the brokers have a custom principal builder, and the controllers use Kafka's default",
        impact: "forwarded requests fail if the class serializes principals (KafkaPrincipalSerde) in its own format, \
            or not at all",
        fix: "run `kraft-bridge rehearse`, which forwards a request. If the class has its own format, migrate offline \
            and set it on the controllers. It must return the controller listener's user unchanged";
    ControllerFilesRequired = "controller-files-required", Warning,
        summary: "a controller's configuration refers to files on a broker's host",
        impact: "the controller does not start without these files and config provider values",
        fix: "provide them on the controller's host, or edit its configuration. Its certificate must name that \
            host. In an online migration, the principal of its certificate or keytab needs ClusterAction on the \
            brokers";

    "New configuration files", DEFAULT:

    VotersMissing = "voters-missing", Blocker(ByCode),
        summary: "the metadata log would not list all controllers as voters",
        impact: "the other controllers would form separate clusters",
        fix: "pass a --config for every controller in one run, or list them all in \
            controller.quorum.voters. Accept this blocker if the others will join later as observers",
        note: "give each controller its own `log.dirs` for that run, then copy the directories to their \
            hosts, preserving owner and modes. For a node that is both broker and controller, copy only \
            `__cluster_metadata-0` and `bootstrap.checkpoint`, then run `prepare-broker` there";
    ControllerIdConflict = "controller-id-conflict", Blocker(ByCode),
        summary: "a controller has the node.id of a broker",
        impact: "the broker could no longer register",
        fix: "give the controller an unused node.id, here and in controller.quorum.voters",
        file_check: FileCheck::Topology;
    LogDirsMissing = "log-dirs-missing", Blocker(Never("log.dirs must be set")),
        summary: "a configuration file does not set log.dirs",
        impact: "the metadata log contains all credentials and must survive a reboot",
        fix: "set log.dirs to a persistent directory",
        file_check: FileCheck::Topology;
    ControllerScramAuthentication = "controller-scram-authentication", Blocker(ByCode),
        summary: "controllers authenticate to each other with SCRAM",
        impact: "no leader could be elected: SCRAM credentials are stored in the metadata log, which \
            controllers cannot read until they have authenticated to each other",
        fix: "authenticate controllers with TLS client certificates, or set \
            sasl.mechanism.controller.protocol=PLAIN";
    ControllerWithoutAuthorizer = "controller-without-authorizer", Blocker(ByCode),
        summary: "the old cluster has access control, but a controller sets no authorizer",
        impact: "this node would allow every request",
        fix: SET_AUTHORIZER;
    BrokerWithoutAuthorizer = "broker-without-authorizer", Blocker(ByCode),
        summary: "the old cluster has access control, but a broker sets no authorizer",
        impact: "this node would allow every request",
        fix: SET_AUTHORIZER;
    ZookeeperAuthorizer = "zookeeper-authorizer",
        Blocker(Never("Kafka does not start with this authorizer in KRaft mode")),
        summary: "the authorizer requires ZooKeeper",
        impact: "Kafka does not start with it in KRaft mode",
        fix: "set authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer. Do not \
            remove the line: no ACL would be enforced";
    AuthorizerNotChecked = "authorizer-not-checked", Warning,
        summary: "the new authorizer is not part of Apache Kafka",
        impact: "its decisions were not checked",
        fix: "check that the class is installed, supports KRaft mode and enforces the same rules",
        is_inconclusive: true;
    AllowEveryoneEnabled = "allow-everyone-enabled", Blocker(ByCode),
        summary: "the new configuration enables allow.everyone.if.no.acl.found",
        impact: "clients gain access that the old brokers deny",
        fix: "remove the line, and add the principals of brokers and controllers to super.users";
    AllowEveryoneNotCompared = "allow-everyone-not-compared", Warning,
        summary: "the new configuration enables allow.everyone.if.no.acl.found, and the old value is \
            unknown",
        impact: "clients may gain access that the old brokers deny",
        fix: "pass the old server.properties with --old-config to compare the two";
    SuperUsersAdded = "super-users-added", Blocker(ByCode),
        summary: "the new configuration has additional super users",
        impact: "ACLs do not apply to super users",
        fix: "keep only the principals of brokers, controllers and administrators",
        note: "this is a warning unless the principals of all nodes are known, as in a plan";
    AnonymousSuperUserAdded = "anonymous-super-user-added", Blocker(ByCode),
        summary: "the new configuration makes the anonymous principal a super user",
        impact: "every client of a listener without authentication is a super user",
        fix: AUTHENTICATE_CONTROLLER_LISTENER;
    AnonymousSuperUser = "anonymous-super-user", Warning,
        summary: "the anonymous principal is a super user",
        impact: "every client of a listener without authentication is a super user",
        fix: AUTHENTICATE_CONTROLLER_LISTENER;
    ListenerSecurityWeakened = "listener-security-weakened", Blocker(ByCode),
        summary: "a listener loses encryption or authentication",
        impact: "the new configuration is less secure than the old one",
        fix: "restore the old protocol in listeners and listener.security.protocol.map, and the old \
            ssl.client.auth",
        note: "if brokers would replicate over another listener, set `inter.broker.listener.name` or \
            `security.inter.broker.protocol` as in the old configuration";
    ControllerListenerUnprotected = "controller-listener-unprotected", Warning,
        summary: "the controller listener is less protected than every listener of the old broker",
        impact: "it serves the metadata log, which contains all credentials",
        fix: "secure it in listener.security.protocol.map";
    TlsStoreUnreadable = "tls-store-unreadable", Blocker(ByCode),
        summary: "a key store or trust store cannot be opened",
        impact: "the node would not start, unless it sees other files than this command",
        fix: "correct the location, the type or the password; run this command as Kafka's user, in its working \
            directory",
        note: "`migrate` and `prepare-broker` only warn about a file that they cannot read. `ssl.key.password` \
            is not checked for a PKCS#12 store",
        file_check: FileCheck::Stores;
    OldConfigMissing = "old-config-missing", Warning,
        summary: "the broker's old configuration was not given",
        impact: "a weaker security or retention setting would go unnoticed",
        fix: "pass the old file with --old-config";
    ListenerKeysIgnored = "listener-keys-ignored", Blocker(ByCode),
        summary: "a broker's address is set by port, host.name, advertised.port or advertised.host.name",
        impact: "Kafka ignores these keys since 3.0, so the broker would use another address than its \
            clients expect",
        fix: "replace them with listeners and advertised.listeners",
        file_check: FileCheck::Settings;
    StaticQuotaIgnored = "static-quota-ignored", Warning,
        summary: "a default quota is set by quota.producer.default or quota.consumer.default",
        impact: "Kafka ignores these keys since 3.0, so clients without their own quota are not throttled",
        fix: "after the migration, set the quota with `kafka-configs.sh --entity-type clients \
            --entity-default`",
        file_check: FileCheck::Settings;
    DynamicListenerConfigs = "dynamic-listener-configs", Blocker(ByCode),
        summary: "a broker's dynamic listener configs differ from its configuration file",
        impact: "in KRaft mode the broker opens its listeners from the file alone, and may reject all of \
            its dynamic configs",
        fix: "set the same values in this file",
        note: "this applies to JAAS configs, key stores, trust stores and their passwords. The broker logs \
            only `configs could not be applied`",
        file_check: FileCheck::Settings;
    ControllerCredentialsMissing = "controller-credentials-missing", Blocker(ByCode),
        summary: "a broker has no credentials for the SASL mechanism of the controller listener",
        impact: "the broker does not start",
        fix: "set sasl.mechanism.controller.protocol to the controllers' mechanism; the default is GSSAPI. \
            If the JVM's JAAS file has the credentials, name it in KAFKA_OPTS as for the broker";
    OauthHandlerRemoved = "oauth-handler-removed", Blocker(ByCode),
        summary: "an OAUTHBEARER callback handler is in the package `oauthbearer.secured`, which Kafka 4.0 \
            removed",
        impact: "the node does not start",
        fix: "remove `.secured` from the class name, or pass --release-version if the node will run Kafka 3",
        file_check: FileCheck::Keys;
    OauthClaimsUnverified = "oauth-claims-unverified", Blocker(ByCode),
        summary: "an OAUTHBEARER listener has a JWKS URL, but no expected issuer or audience",
        impact: "a node of Kafka 4.4 or later does not start",
        fix: "set the key to the value in the tokens, or set sasl.oauthbearer.allow.unverified.issuer or \
            sasl.oauthbearer.allow.unverified.audience to true";
    OauthAllowedUrls = "oauth-allowed-urls", Warning,
        summary: "Kafka 4 accesses only the OAuth URLs that a system property lists",
        impact: "without the JVM option, the node does not start",
        fix: "add the option to KAFKA_OPTS on each broker and Apache Kafka controller",
        note: "the JVM's options are not in the configuration file, so this warning remains after the fix";
    DynamicThreads = "dynamic-threads", Blocker(ByCode),
        summary: "a dynamic thread count is more than double or less than half the value in the \
            configuration file",
        impact: "the broker would reject all of its dynamic configs",
        fix: "set the same values in this file",
        note: "the broker logs only `configs could not be applied`",
        file_check: FileCheck::Settings;
    RemoteStorageDisabled = "remote-storage-disabled", Blocker(ByCode),
        summary: "a topic uses remote storage, but the broker does not enable it",
        impact: "the broker could not serve the tiered messages",
        fix: "copy the remote.*, rsm.* and rlmm.* keys from the old configuration",
        note: "controllers validate topic configs against their own files. Copy \
            `remote.log.storage.system.enable`, `log.retention.*`, `log.local.retention.*` and \
            `log.cleanup.policy` to them, including values that are set dynamically for all brokers",
        file_check: FileCheck::Settings;
    RetentionReduced = "retention-reduced", Blocker(ByCode),
        summary: "the new configuration retains less data than the old one",
        impact: "the broker would delete messages or offsets when it starts",
        fix: "copy the old values into this file. Accept this blocker if the change is intended",
        note: "the check covers `log.retention.*`, `log.cleanup.policy` and `offsets.retention.minutes`",
        file_check: FileCheck::Settings;
    DualWriteNotStarted = "dual-write-not-started",
        Blocker(Never("a broker in KRaft mode would get no metadata")),
        summary: "the online migration has not reached dual write",
        impact: "a broker in KRaft mode would get no metadata, and exit after a minute",
        fix: "do not restart the broker in KRaft mode until `kraft-bridge status` shows the phase dual-write";

    "Settings and plans", DEFAULT:

    ConfigFileInvalid = "config-file-invalid", Blocker(Never("the file must be fixed first")),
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
        fix: "install it in the new release's libs directory on every node; `kraft-bridge rehearse` checks \
            that the installation on its own host can load it",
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
        fix: "set the running value in this file and in the node's other files. Accept this blocker if the \
            change is intended",
        note: "the running values come from DescribeConfigs, and from the command line and the file of the \
            node's process. They are compared in every dry run and before every stop. \
            `--accept restart-changes-setting@KEY` accepts one key",
        is_for_one_run: true;
    SettingsNotChecked = "settings-not-checked", Blocker(ByCode),
        summary: "the value that a node runs with is unknown",
        impact: "a restart could shorten the retention or weaken the security without notice",
        fix: "start the node if it is down, grant the plan's client DescribeConfigs on the cluster, and run the \
            node tasks as root or as Kafka's user. Otherwise, compare this file with the node's by hand, and \
            accept this blocker",
        note: "it is a warning for keys that concern neither retention nor security, and in `plan`, which does \
            not run on the nodes' hosts",
        is_inconclusive: true,
        is_for_one_run: true;
    RunningValueUsed = "running-value-used", Warning,
        summary: "a node runs with other values than its file has",
        impact: "the plan's files now have the running values",
        fix: "remove any --override from the command that starts the node with those files";
    FileNotInEffect = "file-not-in-effect", Warning,
        summary: "a file has another value than the running node",
        impact: "the next file of the node does not have this value either",
        fix: "set the intended value in the node's files in the plan";
    RegistrationDiffers = "registration-differs", Blocker(ByCode),
        summary: "a broker has registered other listeners or another rack than its file has",
        impact: "the broker runs with settings from elsewhere, such as --override, and would restart without them",
        fix: "add those settings to the file that is passed as --broker-config, and run `kraft-bridge plan` again",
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
    VariableIgnored = "variable-ignored", Warning,
        summary: "an environment file for the Bitnami image has variables that only other images read",
        impact: "they have no effect. Any other image would not start with the generated files",
        fix: "if the broker runs another image, remove the KAFKA_CFG_* and BITNAMI_* variables, and run \
            `kraft-bridge plan` again";
    TopologyMismatch = "topology-mismatch", Blocker(ByCode),
        summary: "a node's id, roles, quorum, address or migration mode differs from the plan",
        impact: "the node would not join the cluster at this step",
        fix: "restore the value. To change the nodes, run `kraft-bridge plan` again",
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
    CredentialsRejected = "credentials-rejected", Blocker(ByCode),
        summary: "a listener would reject the protocol, mechanism or credentials of a node or of kraft-bridge",
        impact: "the connection would fail during the migration",
        fix: "make the two files agree";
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
        fix: "check them by hand; `kraft-bridge rehearse` tries those of the final files",
        is_inconclusive: true;
    ValueNotChecked = "value-not-checked", Warning,
        summary: "a value comes from a config provider that kraft-bridge cannot read",
        impact: "not checked",
        fix: "check that the node's process can resolve it",
        file_check: FileCheck::Stores,
        is_inconclusive: true;
    NotCheckedHere = "not-checked-here", Info,
        summary: "a store or a config provider's value is not available on this host",
        impact: "not checked here; `apply` checks it on the host",
        file_check: FileCheck::Stores,
        is_inconclusive: true;
    ProgramNotChecked = "program-not-checked", Warning,
        summary: "the executor does not check whether a program can start",
        impact: "if the program is missing or broken, its node stays down",
        fix: "check it by hand, or add the verb `check` to the executor, as docs/executors.md describes",
        is_inconclusive: true;
    FallbackCannotStart = "fallback-cannot-start", Warning,
        summary: "a program that only a rollback, a revert or an undo needs cannot start",
        impact: "this run does not need the program, but cannot be reversed without it",
        fix: "install or repair the program";
    PlanForOtherCluster = "plan-for-other-cluster", Blocker(Never("the plan describes other brokers")),
        summary: "the cluster id differs from the plan's",
        impact: "the plan does not describe this cluster",
        fix: "check zookeeper.connect and --from, or run `kraft-bridge plan` again",
        file_check: FileCheck::Cluster;
    PlanOutOfDate = "plan-out-of-date", Blocker(ByCode),
        summary: "the brokers or their files have changed since the plan was created",
        impact: "the migration would omit a broker, or revert the change",
        fix: "start any stopped broker, or run `kraft-bridge plan` again",
        file_check: FileCheck::Cluster;
    BrokerUnreachable = "broker-unreachable", Blocker(ByCode),
        summary: "a running broker does not accept a connection with the plan's settings",
        impact: "the migration would stop at a step that connects to it",
        fix: "correct the protocol, the credentials or the trust store in this file";

    "Broker log directories", DEFAULT:

    BrokerRunning = "broker-running", Blocker(Never("the broker must be stopped first")),
        summary: "a log directory is locked by a running Kafka process",
        impact: "the directory cannot be changed",
        fix: "shut the broker down cleanly, then run this command again",
        note: "without `--apply`, this is only information";
    UncleanShutdown = "unclean-shutdown", Warning,
        summary: "the broker was not shut down cleanly",
        impact: "if its host also crashed, it may have lost recent messages that the cluster assumes it has",
        fix: "start it after the other brokers; Kafka recovers every log at startup, which takes a while";
    MetaPropertiesMissing = "meta-properties-missing", Blocker(INVALID_DIRECTORY),
        summary: "a log directory has replicas, but no meta.properties",
        impact: "the owner of the replicas is unknown",
        fix: "if you are sure that they belong to this broker, create the file with version=0 and \
            broker.id=ID";
    DirectoryOwnerUnconfirmed = "directory-owner-unconfirmed", Blocker(ByCode),
        summary: "a log directory from Kafka 0.8.2 may not belong to this broker",
        impact: "with a wrong id or an empty directory, the broker could become leader without the \
            committed messages",
        fix: "pass this broker's own server.properties as --old-config, set node.id to its broker.id, and \
            check that log.dirs is unchanged and each disk is mounted. Accept this blocker only if the \
            directory is this broker's, or replaces a lost disk",
        note: "Kafka 0.8.2 writes no `meta.properties`, so `prepare-broker --apply` creates it";
    MalformedMetaProperties = "malformed-meta-properties", Blocker(INVALID_DIRECTORY),
        summary: "a meta.properties file is malformed or has an unsupported version",
        impact: "the owner of the directory is unknown",
        fix: "restore the file, with the same version, broker.id and cluster.id as in the other log \
            directories";
    NodeIdMismatch = "node-id-mismatch", Blocker(INVALID_DIRECTORY),
        summary: "a log directory belongs to another node",
        impact: "Kafka will not start with this directory",
        fix: "correct log.dirs or node.id";
    ClusterIdMismatch = "cluster-id-mismatch", Blocker(INVALID_DIRECTORY),
        summary: "a log directory belongs to another cluster",
        impact: "Kafka will not start with this directory",
        fix: "correct log.dirs or --from";
    DirectoryIdReserved = "directory-id-reserved", Blocker(INVALID_DIRECTORY),
        summary: "a log directory has a reserved directory.id",
        impact: "Kafka will not start with this directory",
        fix: "remove the directory.id line from the file";
    DuplicateDirectoryId = "duplicate-directory-id", Blocker(INVALID_DIRECTORY),
        summary: "two log directories have the same directory.id",
        impact: "Kafka will not start with both directories",
        fix: "if the two directories contain different replicas, only the file was copied: delete the \
            directory.id line in one of them. If they contain the same replicas, remove the outdated copy \
            from log.dirs";
    VoterDirectoryIdDiffers = "voter-directory-id-differs", Blocker(INVALID_DIRECTORY),
        summary: "a controller's directory.id is not the one that the metadata log lists",
        impact: "the node would not join the quorum",
        fix: "if `migrate` wrote this metadata log, set directory.id in meta.properties to the voter's. If \
            the directory was reformatted and fetched the log from the quorum, keep its id and replace the \
            voter with kafka-metadata-quorum.sh remove-controller and add-controller";
    VoterNotChecked = "voter-not-checked", Warning,
        summary: "no metadata log on this host lists the node as a voter",
        impact: "its directory.id was not checked",
        fix: "if the node is an initial voter, run `migrate` with its --config, or copy \
            __cluster_metadata-0 and bootstrap.checkpoint from the host where `migrate` ran. Then run \
            prepare-broker again",
        is_inconclusive: true;
    ForeignDirectory = "foreign-directory", Blocker(INVALID_DIRECTORY),
        summary: "a directory name is not a valid partition name",
        impact: "Kafka will fail to start",
        fix: "move it out of the log directory. If its name starts with .kraft-bridge, rerun the \
            interrupted `migrate`";
    RanInKraftMode = "ran-in-kraft-mode", Warning,
        summary: "the broker has run in KRaft mode since it was prepared",
        impact: "--undo is no longer possible",
        fix: "a broker that is already migrated does not need --apply; use it only if the cluster was \
            migrated again, to new controllers",
        note: "if the broker never reached a controller and the `.log` files in its `__cluster_metadata-0` \
            are empty, delete that directory and run `--undo` again";
    MetadataLogInUse = "metadata-log-in-use", Warning,
        summary: "the controller's metadata log contains more than `migrate` writes",
        impact: "the log is kept",
        fix: "if brokers have run with it, it is the cluster's metadata: leave it in place. Move it away on \
            every controller and migrate again only if no broker has, or if the old cluster has run since";
    MalformedMetadataLog = "malformed-metadata-log", Blocker(INVALID_DIRECTORY),
        summary: "the metadata log contains a subdirectory",
        impact: "the log cannot be moved aside",
        fix: "move the subdirectory elsewhere";
    MetadataLogLeftOver = "metadata-log-left-over", Info,
        summary: "the broker has a metadata log from an earlier start",
        impact: "--apply moves it aside; the broker then fetches the log from its controllers";
    SourceOutOfDate = "source-out-of-date", Blocker(ByCode),
        summary: "a replica has a later leader epoch than the source",
        impact: "a source read before the last shutdown can lose later messages",
        fix: "if this broker last ran in KRaft mode, keep its controllers and do not migrate again; it does \
            not need --apply, but if any broker had -stray directories, do not start it until \
            --check-offsets passes. Otherwise capture the cluster again, and repeat `migrate` and this \
            command. If a fresh source has the same epoch, ZooKeeper lost its data or was restored: set \
            leader_epoch in the partition's state znode to the highest epoch that any broker reports, then \
            capture and migrate again",
        note: "accepting this blocker deletes nothing, but followers may then truncate or stop replicating. \
            Before you migrate again, stop all controllers and empty all of their directories; on a node \
            that is also a broker, remove only `__cluster_metadata-0` and `bootstrap.checkpoint`";
    MalformedPartitionMetadata = "malformed-partition-metadata", Blocker(INVALID_DIRECTORY),
        summary: "a partition.metadata file is malformed",
        impact: "Kafka would mark the whole log directory as failed",
        fix: "remove the file, then run this command again";
    TopicIdDiffers = "topic-id-differs", Blocker(INVALID_DIRECTORY),
        summary: "a replica has a different topic id than the source",
        impact: "Kafka would treat the replica as a stray",
        fix: RESOLVE_TOPIC_ID;
    TopicIdWithoutSource = "topic-id-without-source", Blocker(INVALID_DIRECTORY),
        summary: "a replica has a topic id, but the source has none",
        impact: "Kafka would treat the replica as a stray",
        fix: RESOLVE_TOPIC_ID;
    DuplicateReplicaDirectory = "duplicate-replica-directory", Blocker(INVALID_DIRECTORY),
        summary: "a replica exists in two log directories",
        impact: "Kafka will not start with both copies",
        fix: "keep the one that the broker served last (it has the newest segment files and may be the \
            smaller one), and move the other out of its log directory";
    ReplicaMissing = "replica-missing", Info,
        summary: "a replica that was not in sync is missing",
        impact: "the broker will fetch it from the partition's leader";
    ReplicaInSyncMissing = "replica-in-sync-missing", Blocker(ByCode),
        summary: "an in-sync replica is missing",
        impact: "if it is elected leader while empty, the other replicas will truncate all their messages",
        fix: "check that log.dirs lists every old directory, that each disk is mounted, and that the \
            replica was not moved or renamed. Accept this blocker only if it is lost, and do not start this \
            broker until the partition has another leader and this broker is in neither Isr nor Elr",
        note: "if the replica is lost, start all other brokers first, even if `preflight` lists this one as \
            required. Check each partition with `kafka-topics.sh --bootstrap-server HOST:PORT --describe \
            --topic TOPIC`. On Kafka 4, `kafka-cluster.sh unregister --bootstrap-server HOST:PORT --id ID` \
            removes the broker from Isr and Elr. A partition without a leader had only this broker in sync: \
            elect another replica with `kafka-leader-election.sh --bootstrap-server HOST:PORT \
            --election-type unclean --topic TOPIC --partition N`, which loses the messages that only this \
            broker had",
        needs_start_order: true;
    OnlyReplicaMissing = "only-replica-missing", Blocker(ByCode),
        summary: "the only replica of a partition is missing",
        impact: "the partition would be empty",
        fix: "check that log.dirs lists every old directory, that each disk is mounted, and that the \
            replica was not moved or renamed. Accept this blocker only if it is lost";
    ReplicaTruncated = "replica-truncated", Blocker(ByCode),
        summary: "an in-sync replica ends below its high watermark",
        impact: "it may be elected, and the other replicas would truncate to match it",
        fix: "restore its segments, or replace the directory with a copy of the longest replica on another \
            broker. If that still ends below the committed offset, the rest is lost: accept this blocker";
    TopicNotInSource = "topic-not-in-source", Blocker(ByCode),
        summary: "the broker served a topic that the source does not contain",
        impact: "the directory would become a stray",
        fix: "check that the source was read after the last shutdown, and restore the topic's znode if it \
            was lost. Accept this blocker only if the topic was deleted on purpose";
    TopicUnknown = "topic-unknown", Warning,
        summary: "a replica belongs to a topic that the new cluster does not have",
        impact: BECOMES_STRAY,
        fix: CHECK_STRAY;
    NotAReplica = "not-a-replica", Warning,
        summary: "the source does not assign a partition to this broker",
        impact: BECOMES_STRAY,
        fix: CHECK_STRAY;
    StrayLeftOver = "stray-left-over", Info,
        summary: "an earlier start in KRaft mode renamed a replica to -stray",
        impact: "Kafka does not serve it; no action is needed";
    StrayRestored = "stray-restored", Warning,
        summary: "the broker started in KRaft mode without prepare-broker, and Kafka moved replicas aside",
        impact: "--apply restores them. The new cluster may elect a shorter replica, and the others would \
            truncate to match it",
        fix: "before any broker starts, run prepare-broker with --check-offsets on each. Without the files \
            from record-offsets, compare the log end offsets by hand, and replace each shorter replica with \
            a copy of one that was in sync",
        note: "do not rename a `-stray` directory by hand: retention would delete its last segment. Stop \
            producers, consumers and all brokers, and keep the controllers and their directories. On each \
            broker, run `prepare-broker --apply`, which cannot be undone. Then run it with `--check-offsets \
            DIR` instead of `--apply` until it exits with 0 on all brokers, and start them. Records that \
            `kafka-delete-records.sh` removed from a restored replica may be readable again";
    StrayNotRestored = "stray-not-restored", Warning,
        summary: "a stray directory has messages that cannot be restored",
        impact: "Kafka does not serve these messages, and the directory may be their only copy",
        fix: "keep the directory. To restore it, stop all brokers, move the partition's other directories \
            that have records out of the log directories on each, which discards those records, and run \
            this command again before any broker starts",
        note: "of several stray directories, keep the one that the broker served last: it has the newest \
            segment files";
    ReplicaIncomplete = "replica-incomplete", Blocker(INVALID_DIRECTORY),
        summary: "a replica lacks committed records",
        impact: "it may be elected, and the other replicas would truncate to match it",
        fix: "before any broker starts, move this directory out of the log directory, and copy the \
            partition's directory from a broker on which it passes this check";
    ReplicaNotChecked = "replica-not-checked", Blocker(Never("--check-offsets needs the recorded offsets")),
        summary: "the committed offset of a partition is unknown",
        impact: "the replica was not checked",
        fix: "pass the files that `kraft-bridge record-offsets` wrote on all brokers after the last \
            shutdown",
        is_inconclusive: true;
    OldFormatCompacted = "old-format-compacted", Warning,
        summary: "a compacted topic contains batches in message format v0 or v1",
        impact: "Kafka 4 cannot replicate them once its log cleaner has rewritten them: a new or replaced \
            replica stays empty. Kafka 3.9 is not affected",
        fix: "before Kafka 4 starts, set message.format.version to 0.11.0 or later (or migrate to 3.9 \
            first), write the current value of every key again (for __consumer_offsets, commit or delete \
            every group), and wait until compaction has removed the old batches and this warning is gone. \
            Until then, min.compaction.lag.ms=9223372036854775807 on the topic keeps it replicable under \
            Kafka 4, but the topic grows",
        note: "the check samples the start of each segment and the last batch of each replica, so it can \
            miss old batches in the middle of a segment";
    OldFormatRetention = "old-format-retention", Warning,
        summary: "the active segment has no indexed timestamps (message format v0, or Kafka 0.10.0)",
        impact: "the first new record sets the age of the whole segment, so one record with an old \
            timestamp lets retention delete recent messages",
        fix: "if producers set their own timestamps, set message.timestamp.type=LogAppendTime or \
            retention.ms=-1 on the topic until the new cluster has rolled that segment";
    OldFormatTimeSearch = "old-format-time-search", Warning,
        summary: "segments have no indexed timestamps (message format v0, or Kafka 0.10.0)",
        impact: "a search by time that reaches such a segment finds no offset even if later records match, \
            and retention uses the file's modification time",
        fix: "until these segments are gone, reset consumer groups by offset, not with --to-datetime or \
            --by-duration, and preserve modification times when copying log directories";
    OffsetsWithFixedExpiry = "offsets-with-fixed-expiry", Warning,
        summary: "offsets were committed in the format of Kafka 2.0 or older",
        impact: "they expire at a fixed time, regardless of the new offsets.retention.minutes",
        fix: "for each group that will not commit in the new cluster before then, commit its offsets again \
            as soon as the brokers are up: `kafka-consumer-groups.sh --bootstrap-server HOST:PORT \
            --reset-offsets --to-current --all-topics --group GROUP --execute`";

    "Metadata comparison", DEFAULT:

    OpenTransaction = "open-transaction", Blocker(VERIFY_ONLY),
        summary: "the metadata log ends inside a transaction",
        impact: "not compared",
        fix: "compare again after a controller has become active and ended or aborted the transaction";
    MigrationNotStarted = "migration-not-started", Blocker(VERIFY_ONLY),
        summary: "the metadata log is in the pre-migration state",
        impact: "not compared",
        fix: "do not start Kafka 4 on this log, because it would treat the log as the cluster's metadata";
    NotSettled = "not-settled", Blocker(VERIFY_ONLY),
        summary: "a difference changed on every read",
        impact: "not compared",
        fix: "check that the active controller's writes to ZooKeeper are keeping up, then compare again";
    NothingCompared = "nothing-compared", Blocker(VERIFY_ONLY),
        summary: "ZooKeeper contains no metadata of the kinds to compare",
        impact: "not compared",
        fix: "check the source, its chroot and --only";
    KraftNotAuthoritative = "kraft-not-authoritative", Warning,
        summary: "the metadata log is only a copy",
        impact: "ZooKeeper is still the source of truth",
        fix: "do not start brokers in KRaft mode, and do not start Apache Kafka controllers on this log";
    MigrationRolledBack = "migration-rolled-back", Warning,
        summary: "the migration was rolled back, or ZooKeeper has no record of it",
        impact: "the log may be stale",
        fix: "if ZooKeeper has lost its data, or the source predates the migration, the log is the only \
            current copy: keep it. If a broker is the controller again, the log is stale and Kafka 4 would \
            start from it without warning: remove it";
    LogBehind = "log-behind", Warning,
        summary: "the metadata log that was read is older than ZooKeeper's state",
        impact: "changes between the two offsets are reported as differences",
        fix: "compare with the live quorum or a newer copy of the log";
    ClusterIdUnknown = "cluster-id-unknown", Info,
        summary: "ZooKeeper or the metadata log has no cluster id",
        impact: "the cluster id cannot confirm that ZooKeeper and the log belong to the same cluster";
    ConfigWithoutTopic = "config-without-topic", Warning,
        summary: "KRaft has configs for a topic that does not exist",
        impact: "a new topic with this name would inherit them",
        fix: "delete them with kafka-configs.sh first";
    MessagesNotChecked = "messages-not-checked", Info,
        summary: "messages were not checked",
        impact: "this report covers metadata only",
        note: "to check messages, pass the files from `record-offsets` with `--offsets`, and \
            `--bootstrap-server`",
        is_inconclusive: true;

    "Data check", DEFAULT:

    RecordsLost = "records-lost", Blocker(VERIFY_ONLY),
        summary: "committed records are not in the leader's log",
        impact: "messages are lost unless they are restored",
        fix: "stop all producers and brokers now, and delete nothing. If the log directories contain -stray \
            directories, run `kraft-bridge prepare-broker --from SOURCE --config server.properties --apply` \
            on each broker to restore them, and then with --check-offsets instead of --apply, before any \
            broker starts";
    PartitionNotMigrated = "partition-not-migrated", Blocker(VERIFY_ONLY),
        summary: "a broker served a partition that the source does not contain",
        impact: "its messages are not served",
        fix: "keep its -stray directories: they contain its messages. If the topic was deleted on purpose, \
            add `messages TOPIC-*` to --ignore";
    PartitionMissing = "partition-missing", Blocker(VERIFY_ONLY),
        summary: "a partition does not exist in the new cluster",
        impact: "its messages are not served",
        fix: "unless the topic was deleted on purpose, keep its -stray directories: they contain its \
            messages";
    RecordsDeleted = "records-deleted", Blocker(VERIFY_ONLY),
        summary: "the log start offset has advanced further than retention allows",
        impact: "older messages are no longer readable",
        fix: "search the leader's log for \"log start offset\". If a client sent DeleteRecords, as Kafka \
            Streams does, add `messages TOPIC-*` to --ignore";
    PartitionWithoutLeader = "partition-without-leader", Blocker(VERIFY_ONLY),
        summary: "a partition has no leader",
        impact: "the partition is offline",
        fix: "start the brokers that were in its ISR, then verify again. An unclean election would lose \
            messages";
    GroupOffsetsMissing = "group-offsets-missing", Blocker(VERIFY_ONLY),
        summary: "a consumer group has lost committed offsets",
        impact: "the group will skip or reprocess messages",
        fix: "before the group restarts, set the offsets in the --offsets files with \
            `kafka-consumer-groups.sh --reset-offsets`. If it has expired or was deleted on purpose, add \
            `groups NAME` to --ignore";
    GroupOffsetsLower = "group-offsets-lower", Blocker(VERIFY_ONLY),
        summary: "a consumer group's committed offsets are lower than at shutdown",
        impact: "the group will reprocess messages",
        fix: "the --offsets files contain its earlier offsets. If it was reset on purpose, add `groups \
            NAME` to --ignore";
    RecordsNotReadable = "records-not-readable", Blocker(VERIFY_ONLY),
        summary: "committed records are above the high watermark",
        impact: "consumers cannot read them yet",
        fix: "wait until the ISR has at least min.insync.replicas members that have caught up, then verify \
            again";
    ReplicaLeftIsr = "replica-left-isr", Blocker(VERIFY_ONLY),
        summary: "a replica that was in sync has left the ISR",
        impact: "the partition is under-replicated",
        fix: "verify again in a minute. If the replica does not rejoin, search that broker's log for the \
            partition";
    NotAuthorized = "not-authorized", Blocker(VERIFY_ONLY),
        summary: "the brokers denied a request of the data check",
        impact: "not checked",
        fix: "grant the principal Describe on all topics and groups and DescribeConfigs on topics, or use a \
            super user. Open transactions also require Read on their topics and Describe on all transactional ids";
    RequestFailed = "request-failed", Blocker(VERIFY_ONLY),
        summary: "a request of the data check failed",
        impact: "not checked",
        fix: "check that every broker is running and reachable at its advertised address, then verify again";
    OffsetsNotRecorded = "offsets-not-recorded", Blocker(VERIFY_ONLY),
        summary: "a broker's offsets were not recorded",
        impact: "not checked",
        fix: "add that broker's offsets file from `kraft-bridge record-offsets`. It cannot be recorded after the \
            broker has run in KRaft mode";
    ReplicaNotRecorded = "replica-not-recorded", Blocker(VERIFY_ONLY),
        summary: "a replica is missing from its broker's recorded offsets",
        impact: "not checked",
        fix: "a log directory was missing when the offsets were recorded; check log.dirs and that all disks \
            are mounted";
    OffsetsRecordedLater = "offsets-recorded-later", Blocker(VERIFY_ONLY),
        summary: "the recorded offsets are newer than the source",
        impact: "not checked",
        fix: "pass the source and the --offsets files that were both created after the last shutdown in \
            ZooKeeper mode";
    OffsetsOutdated = "offsets-outdated", Blocker(VERIFY_ONLY),
        summary: "the recorded offsets are older than the last shutdown",
        impact: "not checked",
        fix: "pass the --offsets files that were recorded after the last shutdown in ZooKeeper mode";
    BrokerOffline = "broker-offline", Warning,
        summary: "a broker that hosts replicas is offline",
        impact: "its partitions are under-replicated",
        fix: "start the broker, or reassign its replicas";
    ReplicaOutOfSync = "replica-out-of-sync", Warning,
        summary: "a replica that was not in sync at shutdown has not caught up",
        impact: "the partition is under-replicated",
        fix: "verify again later. If the replica does not catch up, search that broker's log for the \
            partition";
    LogStartAdvanced = "log-start-advanced", Info,
        summary: "retention has deleted old records",
        impact: "the log start offset has advanced",
        fix: "no action is needed if the brokers' log.retention.* settings are the intended ones";

    "Transactions", DEFAULT:

    TransactionInProgress = "transaction-in-progress", Blocker(ByCode),
        summary: "a transaction can end while one of its partitions has no leader",
        impact: "Kafka 4.3 and 4.4 then skip its marker in that partition, so committed records can be hidden \
            and aborted records served",
        fix: "stop the transactional producers until the migration is complete, and let their transactions end \
            or time out. If the brokers are already stopped, roll back first",
        note: "the records take the outcome of the producer's next transaction (KAFKA-20734). Kafka 4.2 is not \
            affected. An offline migration is not blocked if the brokers can start in an order that gives \
            the partitions a leader before the coordinator. An online migration is blocked only by \
            partitions with one replica";
    TransactionalProducerIdle = "transactional-producer-idle", Warning,
        summary: "a transactional producer has no transaction in progress, but may still be running",
        impact: "Kafka 4.3 and 4.4 can skip the marker of a transaction that it has open when a broker stops",
        fix: "keep the producer stopped until all brokers have restarted";
    HangingTransaction = "hanging-transaction", Blocker(Never("consumers are blocked until it is aborted")),
        summary: "a partition has an open transaction that no coordinator will end",
        impact: "read_committed consumers cannot read past it, and in `__consumer_offsets` it blocks its group. \
            Its records take the outcome of the producer's next transaction",
        fix: "stop the producer. While the brokers run Kafka 3.0 or later, run `kafka-transactions.sh abort \
            --topic TOPIC --partition N --start-offset OFFSET`. If the transaction was committed, send its \
            records again",
        note: "this is a warning before the point of no return";
    TransactionsNotChecked = "transactions-not-checked", Blocker(ByCode),
        summary: "the state of the transactions could not be read",
        impact: "transactions may be hanging, or may lose their markers when the brokers stop or start",
        fix: "fix the cause, and run the command again. Otherwise keep the transactional producers stopped, and \
            run `kafka-transactions.sh find-hanging` before they start",
        is_inconclusive: true;
    TransactionOutcomeNotChecked = "transaction-outcome-not-checked", Warning,
        summary: "a transaction was in progress when the brokers stopped",
        impact: "if its coordinator started before the partition had a leader, its records may have the outcome \
            of the producer's next transaction",
        fix: "search the brokers' logs for \"Couldn't find leader endpoint\". No action is needed if it does not \
            occur",
        is_inconclusive: true;

    "Revert: metadata", REVERT:

    RevertNotMigrated = "revert-not-migrated", Blocker(Never("ZooKeeper is still up to date")),
        summary: "the metadata log is not the cluster's source of truth",
        impact: "the revert would replace the metadata in ZooKeeper with an incomplete or outdated copy",
        fix: "run `kraft-bridge rollback` instead";
    RevertOtherCluster = "revert-other-cluster", Blocker(Never("another cluster's metadata would be lost")),
        summary: "the chroot contains another cluster",
        impact: "the revert would delete that cluster's metadata",
        fix: "set zookeeper.connect in the old configuration files to this cluster's chroot, or to a new one";
    RevertBrokersRunning = "revert-brokers-running", Blocker(Never("the brokers must be stopped first")),
        summary: "a broker is registered in ZooKeeper",
        impact: "its metadata would be replaced while it runs",
        fix: "if the cluster is already reverted, nothing is left to do. Otherwise stop the broker, and wait \
            until its ZooKeeper session has expired";
    RevertZookeeperAhead = "revert-zookeeper-ahead", Blocker(ByCode),
        summary: "the tree in ZooKeeper is newer than the export",
        impact: "replacing it would discard changes: brokers have run in ZooKeeper mode, or the export is outdated",
        fix: "if brokers have run in ZooKeeper mode since the revert, keep the tree and start them. Otherwise export \
            the metadata again from the cluster's current controllers";
    RevertUnreadable = "revert-unreadable", Blocker(Never("the znode could be neither saved nor replaced")),
        summary: "a znode in the chroot cannot be read",
        impact: "outdated metadata would remain in the new tree",
        fix: "authenticate with the brokers' credentials (their JAAS file with --zookeeper-jaas, or their client \
            certificate), or set zookeeper.connect to a new chroot";
    RevertBrokerUnknown = "revert-broker-unknown", Blocker(ByCode),
        summary: "a broker that hosts replicas has no old configuration file",
        impact: "its replicas stay offline, and so do partitions that are in sync only on this broker",
        fix: "write a ZooKeeper-mode server.properties with its broker.id and pass it to --old-config. A plan \
            cannot revert a broker that was added later: reassign its replicas, or revert without the plan";
    RevertOldConfig = "revert-old-config", Blocker(Never("the file must be fixed first")),
        summary: "an old configuration file does not fit the cluster as it is now",
        impact: "the brokers would not use the reverted metadata, or could not read their logs",
        fix: "correct or remove the key that the finding names";
    RevertAclsNotEnforced = "revert-acls-not-enforced", Blocker(ByCode),
        summary: "the cluster has ACLs, but an old configuration file has no authorizer",
        impact: "every client would be allowed everything",
        fix: "set authorizer.class.name and super.users in that file";
    RevertAclUnsupported = "revert-acl-unsupported", Blocker(ByCode),
        summary: "the old release cannot represent an ACL",
        impact: "the ACL is not written, so access that it allows or denies would change",
        fix: "replace the ACL with ones that the old release supports, or revert to a newer release";
    RevertPasswordSecret = "revert-password-secret", Blocker(ByCode),
        summary: "a password in the dynamic broker configs cannot be encrypted",
        impact: "the password is not written, and the broker uses the one in its file",
        fix: "set the same password.encoder.secret in every old configuration file";
    RevertTokenSecret = "revert-token-secret", Blocker(ByCode),
        summary: "the cluster has delegation tokens, but an old configuration file has no key for them",
        impact: "clients that use a token could not authenticate",
        fix: "copy the value of delegation.token.secret.key from the KRaft configuration into that file. \
            Before Kafka 2.8, the key is named delegation.token.master.key";
    RevertTieredTopic = "revert-tiered-topic", Blocker(ByCode),
        summary: "a topic uses tiered storage, which the old brokers would not",
        impact: "the messages in remote storage would be unavailable",
        fix: "revert to Kafka 3.9, and copy the remote.log.* settings into the old configuration files";
    RevertConfigInvalid = "revert-config-invalid", Blocker(ByCode),
        summary: "the old release rejects the value of a config",
        impact: "the config is not written, because the brokers would not start with it",
        fix: "change or delete the config, or revert to a newer release";
    RevertUncleanElection = "revert-unclean-election", Blocker(ByCode),
        summary: "unclean leader election is enabled for a replicated topic",
        impact: "the first replica to start becomes the leader even if it is not in sync, and the others \
            truncate their messages",
        fix: "set unclean.leader.election.enable=false until the revert is complete",
        note: "if the cluster cannot be changed any more, accept this blocker. `revert` then starts each \
            partition's last leader before its other replicas; without a plan, do so yourself";
    RevertConfigIgnored = "revert-config-ignored", Warning,
        summary: "the old release does not know a config or a quota",
        impact: "it is written, but has no effect";
    RevertConfigDropped = "revert-config-dropped", Warning,
        summary: "ZooKeeper mode has no place for a setting, such as the configs of a group",
        impact: "it is not written";
    RevertMinIsrDefault = "revert-min-isr-default", Warning,
        summary: "the cluster-wide min.insync.replicas differs from an old configuration file",
        impact: "it is written as a dynamic default, which overrides the file",
        fix: "to use the file's value, delete the default with kafka-configs.sh after the revert";
    RevertReassignment = "revert-reassignment", Warning,
        summary: "a reassignment is in progress, and releases before 2.4 cannot resume it",
        impact: "the partition keeps both its old and its new replicas",
        fix: "wait for the reassignment, or submit it again after the revert";
    RevertClients = "revert-clients", Warning,
        summary: "some clients cannot use the old release",
        impact: "they fail with UNSUPPORTED_VERSION",
        fix: "downgrade those clients first, or revert to a newer release";

    "Revert: log directories", REVERT:

    RevertExportLive = "revert-export-live", Blocker(Never("the controllers must be stopped first")),
        summary: "a controller was running during its export",
        impact: "the export may lack committed records, and is valid only for dry runs",
        fix: "stop all brokers and controllers, and run `kraft-bridge export-metadata` again on every controller";
    RevertExportBehind = "revert-export-behind", Blocker(Never("committed metadata could be lost")),
        summary: "the broker's copy of the metadata log is ahead of the export",
        impact: "the export may lack committed records, such as a new topic or a change of leader",
        fix: "run `kraft-bridge export-metadata` again on every controller. If the broker is still ahead, start \
            the controllers until they elect a leader, stop them, and export again. Then repeat `revert-metadata`";
    RevertEpochAhead = "revert-epoch-ahead", Blocker(ByCode),
        summary: "a replica has a later leader epoch than the export",
        impact: "a replica that lacks the latest messages could become the leader, and followers may stop \
            replicating",
        fix: "check that the exports are from the cluster's current controllers and were made after the last \
            shutdown";
    RevertConfigDiffers = "revert-config-differs", Blocker(Never("the file must be fixed first")),
        summary: "the old configuration has another broker.id or other log directories than the KRaft one",
        impact: "the broker would not start, or would start without some of its replicas",
        fix: "pass this broker's own file as --old-config, and set its broker.id and log.dirs to the values in \
            the KRaft configuration";
    RevertDirectoryMissing = "revert-directory-missing", Blocker(ByCode),
        summary: "a log directory is empty or missing",
        impact: "it is not reverted, and the broker would start without its replicas",
        fix: "check that log.dirs lists every directory and that each disk is mounted. Accept this blocker \
            only if the disk is lost or was never used";
    RevertDirectoryNotMovable = "revert-directory-not-movable", Blocker(INVALID_DIRECTORY),
        summary: "the files of a directory cannot be set aside",
        impact: "the directory cannot be reverted",
        fix: "replace it with a plain directory on the file system of its log directory, without \
            subdirectories";
    RevertReplicaMissing = "revert-replica-missing", Blocker(ByCode),
        summary: "a replica that can become the leader is missing",
        impact: "if it is elected while empty, the other replicas truncate all their messages",
        fix: "check that log.dirs lists every directory, that each disk is mounted, and that the replica was not \
            moved or renamed. Accept this blocker only if it is lost. `revert` then starts this broker after \
            the partition has another leader; without a plan, do so yourself",
        needs_start_order: true;
    RevertNoStartOrder = "revert-no-start-order", Blocker(ByCode),
        summary: "no order of the brokers' starts keeps an incomplete replica from becoming the leader",
        impact: "the other replicas would truncate their messages",
        fix: "while the brokers are stopped, replace the incomplete replica's directory with a copy of a complete \
            one, and then accept this blocker. Or let the replicas catch up in KRaft mode, with \
            unclean.leader.election.enable=false";
    RevertReplicaSetAside = "revert-replica-set-aside", Warning,
        summary: "the metadata does not assign a replica directory to this broker",
        impact: "--apply sets its files aside. A broker in ZooKeeper mode would keep them, and could serve them \
            as part of a new topic of that name";
    RevertNotInKraftMode = "revert-not-in-kraft-mode",
        Blocker(Never("messages written in ZooKeeper mode would be lost")),
        summary: "the broker last ran in ZooKeeper mode",
        impact: "the export and the files that were set aside no longer match its logs",
        fix: "leave the directories as they are. To run the cluster in KRaft mode, migrate it again";
    RevertOtherRun = "revert-other-run", Blocker(Never("the directories would mix two reverts")),
        summary: "an earlier --apply had another release, export or set of log directories",
        impact: "it cannot be finished with these arguments",
        fix: "repeat the earlier arguments, with every disk mounted. To change them, run --undo first";
    RevertDiskSpace = "revert-disk-space", Blocker(ByCode),
        summary: "a file system has too little free space for the converted segments",
        impact: "--apply would fail, and the broker could not start until it is repeated or undone",
        fix: "free that space, or revert to Kafka 3.4.1 or newer, which needs no conversion";
    RevertExportNotChecked = "revert-export-not-checked", Warning,
        summary: "the broker has no copy of the metadata log",
        impact: "the export was not compared with it",
        fix: "if the broker has run in KRaft mode, check metadata.log.dir",
        is_inconclusive: true;

    "Revert: groups and transactions", REVERT:

    RevertGroupProtocol = "revert-group-protocol", Warning,
        summary: "a group uses the consumer or the streams rebalance protocol, which ZooKeeper mode lacks",
        impact: "its committed offsets are kept, but clients that use this protocol cannot join it",
        fix: "set group.protocol=classic in the group's clients";
    RevertStaticMembers = "revert-static-members", Warning,
        summary: "a group has static members, which releases before 2.3 lack",
        impact: "its committed offsets are kept, but these clients cannot join it",
        fix: "remove group.instance.id from the group's clients, or revert to Kafka 2.3 or later";
    RevertShareGroup = "revert-share-group", Blocker(ByCode),
        summary: "ZooKeeper mode has no share groups",
        impact: "the group's progress is lost, and its clients cannot consume",
        fix: "replace its clients with consumers, set their offsets to the start offsets that \
            `kafka-share-groups.sh --describe` prints, and delete the share group";
    RevertOffsetsExpire = "revert-offsets-expire", Blocker(ByCode),
        summary: "the old brokers would expire committed offsets soon after they start",
        impact: "the group's consumers would start at auto.offset.reset, and skip or reprocess messages",
        fix: "commit the offsets again, or raise offsets.retention.minutes in the old configuration files",
        note: "the old brokers do not see the members of a consumer or streams group, so they count the \
            retention from each commit. Offsets in the format of Kafka 2.0 or older have a fixed expiry time, \
            which only a new commit changes. Offsets are reported if less than a tenth of the retention is left";
    RevertTransaction = "revert-transaction", Blocker(ByCode),
        summary: "the old brokers cannot continue a transaction that is in progress",
        impact: "the transaction could hang or be aborted, or its producer could be fenced",
        fix: "let the transaction complete in KRaft mode, or end it with `kafka-transactions.sh \
            forceTerminateTransaction`";
    RevertTransactionInProgress = "revert-transaction-in-progress", Blocker(ByCode),
        summary: "a transaction can end while the brokers stop, or start again in KRaft mode",
        impact: "Kafka 4.3 and 4.4 skip its marker in a partition without a leader, so committed records can be \
            hidden and aborted records served",
        fix: "stop the transactional producers, and let their transactions time out, or end them with \
            `kafka-transactions.sh forceTerminateTransaction`. If the brokers are already stopped, complete \
            the revert instead of undoing it";
    RevertHangingTransaction = "revert-hanging-transaction", Blocker(ByCode),
        summary: "a partition has an open transaction that no coordinator will end",
        impact: "read_committed consumers cannot read past it, and its records take the outcome of the \
            producer's next transaction",
        fix: "stop the producer, and undo the revert if it has stopped the brokers. Run `kafka-transactions.sh \
            abort --topic TOPIC --partition N --start-offset OFFSET`. If the transaction was committed, send \
            its records again";
    RevertTransactionalProducer = "revert-transactional-producer", Warning,
        summary: "the producer may use transaction version 2, which ZooKeeper mode lacks",
        impact: "if it keeps running, its transactions fail, or are acknowledged without being committed",
        fix: "stop the producer before the revert, and start it again afterwards";
    RevertUnknownRecords = "revert-unknown-records", Blocker(ByCode),
        summary: "`__consumer_offsets` contains a type of record that kraft-bridge does not know",
        impact: "the old brokers do not load these records, so the state in them is lost",
        fix: "use a version of kraft-bridge that supports the brokers' release";
    RevertUnconvertible = "revert-unconvertible", Blocker(Never("the old brokers would report no error to clients")),
        summary: "a coordinator's record can be neither read by the old release nor converted",
        impact: "the old brokers would serve the partition without its committed offsets or transactions",
        fix: "revert to a newer release, or use a version of kraft-bridge that supports the brokers' release";
    RevertCompression = "revert-compression", Blocker(ByCode),
        summary: "a replica contains zstd batches, which releases before 2.1 cannot read",
        impact: "the old broker could fail to recover, replicate or compact the log",
        fix: "revert to Kafka 2.1 or later. Or change compression.type in the producers and the topic, and wait \
            until retention has deleted these batches";
}
