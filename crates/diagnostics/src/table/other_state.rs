//! Codes about other state in ZooKeeper, including that of other Kafka distributions.

macro_rules! other_state { ($($earlier:tt)*) => { codes! { $($earlier)*
    "Other ZooKeeper state", DEFAULT:

    ConsumerOffsets = "consumer-offsets", Warning,
        summary: "ZooKeeper contains offsets of the old high-level consumer",
        impact: "not migrated; KRaft cannot store them",
        fix: "export them with `kraft-bridge tool offsets` and import them with `kafka-consumer-groups.sh \
            --reset-offsets --from-file`";
    MalformedConsumerOffset = "malformed-consumer-offset", Warning,
        summary: "a ZooKeeper-based consumer offset is malformed",
        impact: "omitted from the output of `kraft-bridge tool offsets`",
        fix_detail: "if the group is still in use, set its offset for this partition with \
            `kafka-consumer-groups.sh --reset-offsets`",
        is_omission: true;
    FinalizedFeatures = "finalized-features", Warning,
        summary: "features were finalized in ZooKeeper mode",
        impact: "not migrated; the target release defines its own features",
        fix_detail: "after the migration, check the feature levels with `kafka-features.sh --bootstrap-server \
            HOST:PORT describe`";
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
        impact_detail: "Apache Kafka does not have the feature that uses them",
        fix: "if the feature is in use, replace it before the migration",
        is_omission: true;
}}}
