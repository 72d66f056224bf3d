//! Codes about the comparison of metadata, messages and offsets.

macro_rules! verification { ($($earlier:tt)*) => { codes! { $($earlier)*
    "Metadata comparison", DEFAULT:

    OpenTransaction = "open-transaction",
        Blocker(Never("the comparison would omit the records of that transaction")),
        summary: "the metadata log ends inside a transaction",
        impact: "not compared",
        impact_detail: "the records of the transaction have not taken effect, so the verdict cannot be \
            `equal`",
        fix: "compare again after a controller has become active and ended or aborted the transaction";
    MigrationNotStarted = "migration-not-started",
        Blocker(Never("a stale copy could be mistaken for a completed migration")),
        summary: "the metadata log is in the pre-migration state",
        impact: "not compared",
        impact_detail: "ZooKeeper is still the source of truth, and a copy in the log may be stale",
        fix: "do not start Kafka 4 on this log, because it would treat the log as the cluster's metadata",
        fix_detail: "compare again when `kraft-bridge status` shows the phase dual-write";
    NotSettled = "not-settled",
        Blocker(Never("it may be a real difference. To skip the entity, add it to the file for `verify \
            --ignore`")),
        summary: "a difference changed on every read",
        impact: "not compared",
        impact_detail: "the difference may be real or only lag, so the verdict cannot be `equal`",
        fix: "check that the active controller's writes to ZooKeeper are keeping up, then compare again";
    NothingCompared = "nothing-compared", Blocker(Never("a wrong chroot would pass as a verified migration")),
        summary: "ZooKeeper contains no metadata of the kinds to compare",
        impact: "not compared",
        impact_detail: "the report is no evidence that the migration is correct",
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
        impact: "the cluster id cannot confirm that ZooKeeper and the log belong to the same cluster",
        fix_detail: "check that --from and --target belong to the same cluster";
    ConfigWithoutTopic = "config-without-topic", Warning,
        summary: "KRaft has configs for a topic that does not exist",
        impact: "a new topic with this name would inherit them",
        fix: "delete them with kafka-configs.sh first";
    MessagesNotChecked = "messages-not-checked", Info,
        summary: "messages were not checked",
        impact: "this report covers metadata only",
        fix_detail: "to check messages, pass the files from `record-offsets` with `--offsets`, and \
            `--bootstrap-server`",
        is_inconclusive: true;
    StateMissing = "state-missing", Warning,
        summary: "the capture, or the recorded offsets or segments, are missing from the plan",
        impact: "not checked; the run continues",
        fix: "restore the plan's directory `state` if you have a copy. Otherwise compare the topics, the end \
            offsets and the groups' offsets with your monitoring",
        is_inconclusive: true;

    "Data check", DEFAULT:

    RecordsLost = "records-lost", Blocker(ByCode),
        summary: "committed records are not in the leader's log",
        impact: "messages are lost unless they are restored",
        fix: "stop all producers and brokers now, and delete nothing. If the log directories contain -stray \
            directories, run `kraft-bridge step prepare-broker --from SOURCE --config server.properties --apply` \
            on each broker to restore them, and then with --check-offsets instead of --apply, before any \
            broker starts";
    PartitionNotMigrated = "partition-not-migrated",
        Blocker(Never("its messages would be lost without notice. For a deleted topic, use `verify --ignore`")),
        summary: "a broker served a partition that the source does not contain",
        impact: "its messages are not served",
        fix: "keep its -stray directories: they contain its messages. If the topic was deleted on purpose, \
            add `messages TOPIC-*` to --ignore";
    PartitionMissing = "partition-missing", Blocker(ByCode),
        summary: "a partition does not exist in the new cluster",
        impact: "its messages are not served",
        fix: "unless the topic was deleted on purpose, keep its -stray directories: they contain its \
            messages";
    RecordsDeleted = "records-deleted", Blocker(ByCode),
        summary: "the log start offset has advanced further than retention allows",
        impact: "older messages are no longer readable",
        fix: "search the leader's log for \"log start offset\". If a client sent DeleteRecords, or the \
            retention was lower for a time, accept this in `apply`, or add `messages TOPIC-*` to --ignore";
    SegmentLost = "segment-lost", Blocker(ByCode),
        summary: "a replica's segment or transaction index has disappeared or shrunk",
        impact: "while that replica leads, consumers skip records or read aborted ones, without an error. \
            If it lacks the oldest records, its followers delete them too",
        fix: "if another replica is intact and in sync, FIRST restart this broker, then reassign the partition away \
            from it with kafka-reassign-partitions.sh, and then back. Otherwise stop the broker and restore the file from a \
            backup, or pass `--accept segment-lost@TOPIC-PARTITION/BROKER`. Then run `apply` again, which lists the segments";
    ReplicaDiffers = "replica-differs", Blocker(ByCode),
        summary: "a replica returns other batches, offsets or transactions than its peers",
        impact: "while that replica leads, consumers stop, skip records or read aborted ones",
        fix: "stop this broker, unless the run has done so. Once another replica leads, move the partition's directory \
            out of this broker's log directory. If the plan has not restarted any broker yet, start this one yourself. \
            Then run the command again: the broker copies the partition from its leader";
    ReplicasSampled = "replicas-sampled", Info,
        summary: "only a sample of the batches was compared between the replicas",
        impact: "damage in the other batches remains unnoticed. The comparison is limited so that it does not slow down \
            the restarts";
    RemoteRecordsUnreadable = "remote-records-unreadable", Blocker(ByCode),
        summary: "a fetch from tiered storage failed",
        impact: "consumers cannot read the older records",
        fix: "search the leader's log for the partition, and check its rsm.* and rlmm.* settings and the remote \
            segments. If the broker is still loading __remote_log_metadata, run the command again";
    PartitionWithoutLeader = "partition-without-leader",
        Blocker(Never("its messages cannot be checked while it is offline. To skip it, add `messages TOPIC-*` \
            to the file for `verify --ignore`")),
        summary: "a partition has no leader",
        impact: "the partition is offline",
        fix: "start the brokers that were in its ISR, then verify again. An unclean election would lose \
            messages";
    GroupOffsetsMissing = "group-offsets-missing", Blocker(ByCode),
        summary: "a consumer group has lost committed offsets",
        impact: "the group will skip or reprocess messages",
        fix: "before the group restarts, set the offsets in the --offsets files or in PLAN/state with \
            `kafka-consumer-groups.sh --reset-offsets`. If it has expired or was deleted on purpose, accept \
            this in `apply`, or add `groups NAME` to --ignore";
    GroupOffsetsLower = "group-offsets-lower", Blocker(ByCode),
        summary: "a consumer group's committed offsets are lower than recorded",
        impact: "the group will reprocess messages",
        fix: "the --offsets files or PLAN/state contain its earlier offsets. If it was reset on purpose, \
            accept this in `apply`, or add `groups NAME` to --ignore";
    RecordsNotReadable = "records-not-readable", Blocker(ByCode),
        summary: "committed records are above the high watermark",
        impact: "consumers cannot read them yet",
        fix: "wait until the ISR has at least min.insync.replicas members that have caught up, then verify \
            again";
    ReplicaLeftIsr = "replica-left-isr",
        Blocker(Never("the replica may have been damaged in the migration. To skip it, add `messages TOPIC-*` \
            to the file for `verify --ignore`")),
        summary: "a replica that was in sync has left the ISR",
        impact: "the partition is under-replicated",
        fix: "verify again in a minute. If the replica does not rejoin, search that broker's log for the \
            partition";
    NotAuthorized = "not-authorized", Blocker(UNCHECKED_DATA),
        summary: "the brokers denied a request of the data check",
        impact: "not checked",
        impact_detail: "the partitions or groups in the finding may have lost messages or offsets",
        fix: "grant the principal Describe on all topics and groups and DescribeConfigs on topics, or use a \
            super user. Open transactions also require Read on their topics and Describe on all transactional ids";
    RequestFailed = "request-failed", Blocker(UNCHECKED_DATA),
        summary: "a request of the data check failed",
        impact: "not checked",
        impact_detail: "the partitions or groups in the finding may have lost messages or offsets",
        fix: "check that every broker is running and reachable at its advertised address, then verify again";
    OffsetsNotRecorded = "offsets-not-recorded", Blocker(UNCHECKED_DATA),
        summary: "a broker's offsets were not recorded",
        impact: "not checked",
        impact_detail: "the end offsets of its partitions before the migration are unknown",
        fix: "add that broker's offsets file from `kraft-bridge step record-offsets`. It cannot be recorded after the \
            broker has run in KRaft mode";
    ReplicaNotRecorded = "replica-not-recorded", Blocker(UNCHECKED_DATA),
        summary: "a replica is missing from its broker's recorded offsets",
        impact: "not checked",
        impact_detail: "the end offset of the partition before the migration is unknown",
        fix: "a log directory was missing when the offsets were recorded; check log.dirs and that all disks \
            are mounted";
    OffsetsRecordedLater = "offsets-recorded-later", Blocker(UNCHECKED_DATA),
        summary: "the recorded offsets are newer than the source",
        impact: "not checked",
        impact_detail: "the source and the offsets do not describe the same shutdown",
        fix: "pass the source and the --offsets files that were both created after the last shutdown in \
            ZooKeeper mode";
    OffsetsOutdated = "offsets-outdated", Blocker(UNCHECKED_DATA),
        summary: "the recorded offsets are older than the last shutdown",
        impact: "not checked",
        impact_detail: "a loss of the messages that were written after the recording would go unnoticed",
        fix: "pass the --offsets files that were recorded after the last shutdown in ZooKeeper mode";
    DataNotChecked = "data-not-checked", Warning,
        summary: "a part of the data check could not run",
        impact: "not checked",
        impact_detail: "a loss of messages or offsets in that part would go unnoticed",
        fix: "the check needs running brokers, and a principal with Describe on all topics and groups, \
            and DescribeConfigs and Read on topics. For offsets that were not recorded, use your \
            monitoring",
        is_inconclusive: true;
    DataCheckUnavailable = "data-check-unavailable", Blocker(ByCode),
        summary: "a request of the data check fails before an offline migration",
        impact: "the check would also fail after the point of no return",
        fix: "give the principal in broker-client.properties Describe on all topics and groups. After a timeout, \
            raise request.timeout.ms in that file";
    DataChanged = "data-changed", Warning,
        summary: "a topic or a group was deleted, has expired or was reset while the brokers ran",
        impact: "clients can cause this, so it does not count as a loss",
        fix: "confirm that it was intended. The `*offsets.json` files below PLAN/state contain the earlier offsets";
    DataChecked = "data-checked", Info,
        summary: "the data check found no unexplained loss",
        impact: "a run reads only a few batches of each replica, around its restarts";
    BrokerOffline = "broker-offline", Warning,
        summary: "a broker that hosts replicas is offline",
        impact: "its partitions are under-replicated",
        fix: "start the broker, or reassign its replicas";
    ReplicaOutOfSync = "replica-out-of-sync", Warning,
        summary: "a replica that is not in the ISR has not caught up",
        impact: "the partition is under-replicated",
        fix: "verify again later. If the replica does not catch up, search that broker's log for the \
            partition";
    LogStartLower = "log-start-lower", Warning,
        summary: "a partition starts at a lower offset than was recorded",
        impact: "records that DeleteRecords had removed are readable again. Kafka 4.4 causes this if a broker's \
            start fails",
        fix: "delete the records again with kafka-delete-records.sh, up to the recorded offset";
    LogStartRestored = "log-start-restored", Warning,
        summary: "deleted records had returned after a restart, and were deleted again",
        impact: "consumers could read them since the broker's start. Kafka 4.4 causes this if a start fails",
        fix: "check the consumers that have started from the earliest offset since then";
    LeadersNotRestored = "leaders-not-restored", Warning,
        summary: "a restarted broker did not get its leaderships back",
        impact: "other brokers carry its load until Kafka rebalances the leaders, and the clients are tested later",
        fix: "give the principal in broker-client.properties Alter on the cluster, or run `kafka-leader-election.sh \
            --election-type preferred --all-topic-partitions`";
    ReplicaCopied = "replica-copied", Warning,
        summary: "a replica's segments were replaced during a restart",
        impact: "no record is missing, but the broker may have lost the files and fetched them from the leader",
        fix: "unless you have replaced or moved them, find what deletes files when this broker stops or starts";
    LogStartAdvanced = "log-start-advanced", Info,
        summary: "retention has deleted old records",
        impact: "the log start offset has advanced",
        fix: "no action is needed if the brokers' log.retention.* settings are the intended ones";
}}}
