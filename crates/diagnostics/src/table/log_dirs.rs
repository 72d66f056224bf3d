//! Codes about the brokers' log directories.

macro_rules! log_dirs { ($($earlier:tt)*) => { codes! { $($earlier)*
    "Broker log directories", DEFAULT:

    BrokerRunning = "broker-running",
        Blocker(Never("changing the files of a running broker can corrupt its logs")),
        summary: "a log directory is locked by a running Kafka process",
        impact: "the directory cannot be changed",
        fix: "shut the broker down cleanly, then run this command again",
        note: "without `--apply`, this is only information";
    UncleanShutdown = "unclean-shutdown", Warning,
        summary: "the broker was not shut down cleanly",
        impact: "if its host also crashed, it may have lost recent messages that the cluster assumes it has",
        fix: "with a plan, do not start it yourself. Without one, start it after the other brokers. Kafka recovers \
            every log at startup, which takes a while";
    RecoveryForced = "recovery-forced", Warning,
        summary: "a failed start has left logs open, but the directory was marked as cleanly shut down",
        impact: "the marker is removed, so the next start recovers the logs, which can take long. With the marker, \
            retention would have deleted recent records",
        fix: "do not restore .kafka_cleanshutdown, and do not interrupt the recovery";
    MetaPropertiesMissing = "meta-properties-missing",
        Blocker(Never("the broker could serve the replicas of another broker or cluster")),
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
    MalformedMetaProperties = "malformed-meta-properties",
        Blocker(Never("the broker could serve the replicas of another broker or cluster")),
        summary: "a meta.properties file is malformed or has an unsupported version",
        impact: "the owner of the directory is unknown",
        fix: "restore the file, with the same version, broker.id and cluster.id as in the other log \
            directories";
    NodeIdMismatch = "node-id-mismatch",
        Blocker(Never("the broker would serve another node's replicas as its own")),
        summary: "a log directory belongs to another node",
        impact: "Kafka will not start with this directory",
        fix: "correct log.dirs or node.id";
    ClusterIdMismatch = "cluster-id-mismatch",
        Blocker(Never("the broker would treat that cluster's replicas as strays, or serve them as its own")),
        summary: "a log directory belongs to another cluster",
        impact: "Kafka will not start with this directory",
        fix: "correct log.dirs or --from";
    DirectoryIdReserved = "directory-id-reserved",
        Blocker(Never("KRaft gives the reserved ids special meanings, such as a lost directory")),
        summary: "a log directory has a reserved directory.id",
        impact: "Kafka will not start with this directory",
        fix: "remove the directory.id line from the file";
    DuplicateDirectoryId = "duplicate-directory-id",
        Blocker(Never("the controller could not determine which replicas a failed directory has")),
        summary: "two log directories have the same directory.id",
        impact: "Kafka will not start with both directories",
        fix: "if the two directories contain different replicas, only the file was copied: delete the \
            directory.id line in one of them. If they contain the same replicas, remove the outdated copy \
            from log.dirs";
    VoterDirectoryIdDiffers = "voter-directory-id-differs",
        Blocker(Never("the quorum would lack this voter, and might not elect a leader")),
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
    ForeignDirectory = "foreign-directory",
        Blocker(Never("Kafka loads every subdirectory as a partition, and exits if it cannot")),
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
    MalformedMetadataLog = "malformed-metadata-log",
        Blocker(Never("the broker would start with the outdated metadata log")),
        summary: "the metadata log is a link, or contains a subdirectory",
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
    MalformedPartitionMetadata = "malformed-partition-metadata",
        Blocker(Never("every replica in that log directory would be offline")),
        summary: "a partition.metadata file is malformed",
        impact: "Kafka would mark the whole log directory as failed",
        fix: "remove the file, then run this command again";
    TopicIdDiffers = "topic-id-differs",
        Blocker(Never("the broker would replace the replica with an empty one")),
        summary: "a replica has a different topic id than the source",
        impact: "Kafka would treat the replica as a stray",
        fix: RESOLVE_TOPIC_ID;
    TopicIdWithoutSource = "topic-id-without-source",
        Blocker(Never("the broker would replace the replica with an empty one")),
        summary: "a replica has a topic id, but the source has none",
        impact: "Kafka would treat the replica as a stray",
        fix: RESOLVE_TOPIC_ID;
    DuplicateReplicaDirectory = "duplicate-replica-directory",
        Blocker(Never("kraft-bridge cannot determine which copy has the current messages")),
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
        summary: "an in-sync replica ends below its high watermark, or after a crash below another replica",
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
    ReplicaIncomplete = "replica-incomplete",
        Blocker(Never("committed messages would be lost on all replicas if this one is elected")),
        summary: "a replica lacks committed records",
        impact: "it may be elected, and the other replicas would truncate to match it",
        fix: "before any broker starts, move this directory out of the log directory, and copy the \
            partition's directory from a broker on which it passes this check";
    ReplicaNotChecked = "replica-not-checked",
        Blocker(Never("an incomplete replica could pass the check, and become the leader")),
        summary: "the committed offset of a partition is unknown",
        impact: "the replica was not checked",
        fix: "pass the files that `kraft-bridge step record-offsets` wrote on all brokers after the last \
            shutdown",
        is_inconclusive: true;
    OldFormatCompacted = "old-format-compacted", Blocker(ByCode),
        summary: "a compacted topic contains batches in message format v0 or v1",
        impact: "Kafka 4 cannot replicate them once its log cleaner has rewritten them: a new or replaced \
            replica stays empty. Kafka 3.9 is not affected",
        fix: "before Kafka 4 starts, set message.format.version to 0.11.0 or later (or migrate to 3.9 \
            first), write the current value of every key again (for __consumer_offsets, commit or delete \
            every group), and wait until compaction has removed the old batches and this finding is gone. \
            Until then, min.compaction.lag.ms=9223372036854775807 on the topic keeps it replicable under \
            Kafka 4, but the topic grows",
        note: "it is a blocker only if the plan starts Kafka 4 during dual write, because a rollback does not repair \
            the topic. `apply` then reads every batch header of the compacted topics, which can require a longer \
            --hook-timeout. Otherwise it is a warning from the start of each segment and the last batch of each \
            replica, which can miss old batches in the middle of a segment";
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
    GroupLeftovers = "group-leftovers", Blocker(ByCode),
        summary: "an earlier revert has left records of a consumer, share or streams group",
        impact: "once the group uses one of these protocols again, Kafka 4 can fail to load its partition of \
            __consumer_offsets. All groups of that partition are then down",
        fix: "create a new plan with `--method offline`, which removes the records. Or accept this blocker, and \
            never use these group ids with another protocol than classic",
        note: "kraft-bridge 0.3.0 left these records in a revert to Kafka 3.4.1 or newer";
    GroupLeftoversRemoved = "group-leftovers-removed", Warning,
        summary: "an earlier revert has left records of a consumer, share or streams group",
        impact: "the preparation of the broker removes them, and neither --undo nor a rollback restores them. \
            Committed offsets are kept. The broker logs errors about missing index files, and rebuilds them",
        fix_detail: "no action is needed; the broker's errors about those index files are expected";
    GroupLeftoversNotChecked = "group-leftovers-not-checked", Warning,
        summary: "a replica of a coordinator's topic could not be read",
        impact: "records that an earlier revert has left were not searched in it",
        fix: "if the cluster was ever reverted, resolve the error and repeat the check",
        is_inconclusive: true;
}}}
