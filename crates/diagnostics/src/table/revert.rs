//! Codes about a revert.

macro_rules! revert { ($($earlier:tt)*) => { codes! { $($earlier)*
    "Revert: metadata", REVERT:

    RevertNotMigrated = "revert-not-migrated", Blocker(Never("the current metadata in ZooKeeper could be lost")),
        summary: "the metadata log is not the cluster's source of truth",
        impact: "the revert would replace the metadata in ZooKeeper with an incomplete or outdated copy",
        fix: "run `kraft-bridge rollback` instead";
    RevertOtherCluster = "revert-other-cluster", Blocker(Never("another cluster's metadata would be lost")),
        summary: "the chroot contains another cluster",
        impact: "the revert would delete that cluster's metadata",
        fix: "set zookeeper.connect in the old configuration files to this cluster's chroot, or to a new one";
    RevertBrokersRunning = "revert-brokers-running",
        Blocker(Never("a running broker would act on a partly written tree, and could change it")),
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
        fix: "write a ZooKeeper-mode server.properties with its broker.id and pass it to --old-config, or add \
            the broker with `kraft-bridge plan --refresh PLAN`. If it is permanently gone, reassign its replicas, or \
            accept this blocker";
    RevertOldConfig = "revert-old-config",
        Blocker(Never("the brokers would fail in ZooKeeper mode after their directories have been reverted")),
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
        fix: "set password.encoder.secret in the broker's old configuration file, to a value that this host can \
            resolve. Files without broker.id need the same value";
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
        impact: "it is written, but has no effect",
        fix_detail: "if you depend on the setting, revert to a release that has it. Otherwise no action is \
            needed";
    RevertConfigDropped = "revert-config-dropped", Warning,
        summary: "ZooKeeper mode has no place for a setting, such as the configs of a group",
        impact: "it is not written",
        fix_detail: "if you depend on the setting, configure its equivalent in the clients or in the old \
            configuration files";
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

    RevertExportLive = "revert-export-live",
        Blocker(Never("metadata that was committed after the export would be lost")),
        summary: "a controller was running during its export",
        impact: "the export may lack committed records, and is valid only for dry runs",
        fix: "stop all brokers and controllers, and run `kraft-bridge step export-metadata` again on every controller";
    RevertExportBehind = "revert-export-behind", Blocker(Never("committed metadata could be lost")),
        summary: "the broker's copy of the metadata log is ahead of the export",
        impact: "the export may lack committed records, such as a new topic or a change of leader",
        fix: "run `kraft-bridge step export-metadata` again on every controller. If the broker is still ahead, start \
            the controllers until they elect a leader, stop them, and export again. Then repeat `revert-metadata`";
    RevertEpochAhead = "revert-epoch-ahead", Blocker(ByCode),
        summary: "a replica has a later leader epoch than the export",
        impact: "a replica that lacks the latest messages could become the leader, and followers may stop \
            replicating",
        fix: "check that the exports are from the cluster's current controllers and were made after the last \
            shutdown";
    RevertConfigDiffers = "revert-config-differs",
        Blocker(Never("the directories are reverted for the id and the log.dirs of the KRaft configuration")),
        summary: "the old configuration has another broker.id or other log directories than the KRaft one",
        impact: "the broker would not start, or would start without some of its replicas",
        fix: "pass this broker's own file as --old-config, and set its broker.id and log.dirs to the values in \
            the KRaft configuration";
    RevertDirectoryMissing = "revert-directory-missing", Blocker(ByCode),
        summary: "a log directory is empty or missing",
        impact: "it is not reverted, and the broker would start without its replicas",
        fix: "check that log.dirs lists every directory and that each disk is mounted. Accept this blocker \
            only if the disk is lost or was never used";
    RevertDirectoryNotMovable = "revert-directory-not-movable",
        Blocker(Never("the files from KRaft mode would stay where the old broker loads them")),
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
            as part of a new topic of that name",
        fix_detail: "no action is needed if the topic was deleted or the replica was reassigned. Otherwise \
            check that the export is from the cluster's current controllers";
    RevertNotInKraftMode = "revert-not-in-kraft-mode",
        Blocker(Never("messages written in ZooKeeper mode would be lost")),
        summary: "the broker last ran in ZooKeeper mode",
        impact: "the export and the files that were set aside no longer match its logs",
        fix: "leave the directories as they are. To run the cluster in KRaft mode, migrate it again";
    RevertOtherRun = "revert-other-run", Blocker(Never("the directories would mix two reverts")),
        summary: "an earlier --apply had another release, export or set of log directories",
        impact: "it cannot be finished with these arguments",
        fix: "repeat the earlier arguments, with every disk mounted. To change them, first run \
            `kraft-bridge step revert-broker --undo --config FILE` on each broker";
    RevertDiskSpace = "revert-disk-space", Blocker(ByCode),
        summary: "a file system has too little free space for the converted segments",
        impact: "--apply would fail, and the broker could not start until it is repeated or undone",
        fix: "free that space. For Kafka 3.4.1 or newer, only the segments with records of consumer, share or \
            streams groups are converted";
    RevertExportNotChecked = "revert-export-not-checked", Warning,
        summary: "the broker has no copy of the metadata log",
        impact: "the export was not compared with it",
        fix: "if the broker has run in KRaft mode, check metadata.log.dir",
        is_inconclusive: true;

    "Revert: groups and transactions", REVERT:

    RevertGroupRunning = "revert-group-running", Blocker(ByCode),
        summary: "running clients use the consumer or the streams rebalance protocol, which ZooKeeper mode lacks",
        impact: "they stop consuming, and cannot join their group again. Its committed offsets are kept",
        fix: "restart these clients with group.protocol=classic, or stop them; for Kafka Streams, stop all \
            instances first. A client that has not left its group is listed until its session times out. If the \
            brokers are already stopped, change the clients and accept this blocker";
    RevertGroupProtocol = "revert-group-protocol", Warning,
        summary: "a group has used the consumer or the streams rebalance protocol, which ZooKeeper mode lacks",
        impact: "its committed offsets are kept, but clients that use this protocol cannot join it",
        fix: "set group.protocol=classic in the group's clients before they start again";
    RevertStaticMembers = "revert-static-members", Blocker(ByCode),
        summary: "a group has static members, which releases before 2.3 lack",
        impact: "they stop consuming, and cannot join their group again. Its committed offsets are kept",
        fix: "restart these clients without group.instance.id, and wait until their earlier sessions have timed \
            out. Or revert to Kafka 2.3 or later. If the brokers are already stopped, change the clients and \
            accept this blocker";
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
            --bootstrap-server BROKER --command-config FILE abort --topic TOPIC --partition N \
            --start-offset OFFSET`. If the transaction was committed, send \
            its records again";
    RevertTransactionalProducer = "revert-transactional-producer", Warning,
        summary: "the producer may use transaction version 2, which ZooKeeper mode lacks",
        impact: "if it keeps running, its transactions fail, or are acknowledged without being committed",
        fix: "stop the producer before the revert, and start it again afterwards";
    RevertUnknownRecords = "revert-unknown-records", Blocker(ByCode),
        summary: "`__consumer_offsets` contains a type of record that kraft-bridge does not know",
        impact: "the revert removes these records, so the state in them is lost",
        fix: "use a version of kraft-bridge that supports the brokers' release";
    RevertUnconvertible = "revert-unconvertible",
        Blocker(Never("committed offsets or transactions would be lost without an error")),
        summary: "a coordinator's record can be neither read by the old release nor converted",
        impact: "the old brokers would serve the partition without its committed offsets or transactions",
        fix: "revert to a newer release, or use a version of kraft-bridge that supports the brokers' release";
    RevertCompression = "revert-compression", Blocker(ByCode),
        summary: "a replica contains zstd batches, which releases before 2.1 cannot read",
        impact: "the old broker could fail to recover, replicate or compact the log",
        fix: "revert to Kafka 2.1 or later. Or change compression.type in the producers and the topic, and wait \
            until retention has deleted these batches";
}}}
