//! Codes about topics and partitions.

macro_rules! topics { ($($earlier:tt)*) => { codes! { $($earlier)*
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
        impact: "migrated unchanged; most tools will reject the topic name",
        fix_detail: "before the migration, copy the messages that you need to a topic with a valid name, and \
            delete this topic";
    TopicNamesCollide = "topic-names-collide", Info,
        summary: "topic names differ only in dots and underscores",
        impact: "migrated unchanged; their metric names collide, so a Java consumer that reads both topics \
            can fail",
        fix_detail: "no action is needed, unless one consumer reads both topics. In that case, use a consumer \
            for each";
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
        impact: "migrated unchanged; clients may try to use partitions that do not exist",
        fix_detail: "if a broker has directories for the missing partitions, restore their assignment in the \
            topic's znode. Otherwise copy the messages to a new topic";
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
        impact: "migrated without that broker in the ISR",
        fix_detail: "check with `kafka-topics.sh --describe` that the ISR also contains a replica. If so, no \
            action is needed";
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
            leader has will be lost",
        fix_detail: "before the migration, start the brokers in the ISR, and wait until `kafka-topics.sh \
            --describe` shows one of them as the leader";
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
        impact_detail: "the reassignment may never complete",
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
        impact_detail: "the requested replicas are not assigned",
        fix: RESUBMIT;
    PendingElection = "pending-election", Warning,
        summary: "a preferred leader election is pending",
        impact: "not migrated",
        impact_detail: "the requested leaders are not elected",
        fix: RESUBMIT;
    MalformedRequest = "malformed-request", Warning,
        summary: "an admin request is malformed",
        impact: "not migrated; Kafka ignores it too",
        fix_detail: "if the reassignment or election is still needed, submit it again with a tool that uses \
            --bootstrap-server",
        is_omission: true;
}}}
