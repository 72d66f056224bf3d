//! The removed request versions and the known failures of clients. `docs/reference/clients.md` is generated from them.

use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::KafkaVersion;

/// A request of clients whose oldest versions were removed.
#[derive(Debug)]
pub struct Removed {
    /// The name in the schema and in metrics.
    pub request: &'static str,
    /// The API key.
    pub key: i16,
    /// The first release that rejects the versions below `lowest`.
    pub since: Release,
    /// The lowest version that remains.
    pub lowest: i16,
    /// The first release that supports `lowest`.
    pub(super) introduced: KafkaVersion,
}

const fn in_4_0(request: &'static str, key: i16, lowest: i16, introduced: KafkaVersion) -> Removed {
    Removed {
        request,
        key,
        since: Release::V4_0,
        lowest,
        introduced,
    }
}

/// The removals of KIP-896, from `validVersions` in the schemas. ApiVersions cannot replace this table: Kafka 4
/// advertises Produce 0 to 2, and rejects them.
pub const REMOVED: &[Removed] = &[
    in_4_0("Produce", 0, 3, KafkaVersion(0, 11, 0)),
    in_4_0("Fetch", 1, 4, KafkaVersion(0, 11, 0)),
    in_4_0("ListOffsets", 2, 1, KafkaVersion(0, 10, 1)),
    in_4_0("OffsetCommit", 8, 2, KafkaVersion(0, 9, 0)),
    in_4_0("OffsetFetch", 9, 1, KafkaVersion(0, 8, 2)),
    in_4_0("CreateTopics", 19, 2, KafkaVersion(0, 11, 0)),
    in_4_0("DeleteTopics", 20, 1, KafkaVersion(0, 11, 0)),
    in_4_0("OffsetForLeaderEpoch", 23, 2, KafkaVersion(2, 1, 0)),
    in_4_0("DescribeAcls", 29, 1, KafkaVersion(2, 0, 0)),
    in_4_0("CreateAcls", 30, 1, KafkaVersion(2, 0, 0)),
    in_4_0("DeleteAcls", 31, 1, KafkaVersion(2, 0, 0)),
    in_4_0("DescribeConfigs", 32, 1, KafkaVersion(1, 1, 0)),
    in_4_0("AlterReplicaLogDirs", 34, 1, KafkaVersion(2, 0, 0)),
    in_4_0("DescribeLogDirs", 35, 1, KafkaVersion(2, 0, 0)),
    in_4_0("CreateDelegationToken", 38, 1, KafkaVersion(2, 0, 0)),
    in_4_0("RenewDelegationToken", 39, 1, KafkaVersion(2, 0, 0)),
    in_4_0("ExpireDelegationToken", 40, 1, KafkaVersion(2, 0, 0)),
    in_4_0("DescribeDelegationToken", 41, 1, KafkaVersion(2, 0, 0)),
];

/// The evidence of a failure on the old cluster.
#[derive(Clone, Copy, Debug)]
pub enum Sign {
    /// One of these removed request versions. Other clients can send them too.
    Sends(&'static [(&'static str, i16)]),
    /// A connection from an earlier release of librdkafka.
    LibrdkafkaBefore(KafkaVersion),
    /// A connection from an earlier release of librdkafka to a listener with SCRAM.
    ScramLibrdkafkaBefore(KafkaVersion),
    /// A topic whose name starts with this text.
    TopicPrefix(&'static str),
    /// Any AlterConfigs request.
    AlterConfigs,
    /// A fetch from `__consumer_offsets` that is not replication.
    ReadsOffsets,
    /// A topic request with timeout 0 in a request log.
    ZeroTimeout,
    /// This default client id in a request log.
    ClientId(&'static str),
    /// No evidence.
    None,
}

/// An operation that works in ZooKeeper mode, and fails after the migration.
#[derive(Debug)]
pub struct Failure {
    /// The client, with the first and last release that were seen to fail.
    pub client: &'static str,
    /// The first target release with which it fails.
    pub since: Release,
    /// The evidence beforehand.
    pub sign: Sign,
    /// The behaviour after the migration.
    pub symptom: &'static str,
    /// The change that avoids it.
    pub remedy: &'static str,
}

/// The failures that were observed with real clients. They are a sample.
pub const FAILURES: &[Failure] = &[
    Failure {
        client: "sarama 1.19 to 1.40.1",
        since: Release::V4_0,
        sign: Sign::Sends(&[("OffsetCommit", 1)]),
        symptom: "a group consumes, but silently commits nothing",
        remedy: "upgrade to 1.41.0, or set `Consumer.Offsets.Retention`",
    },
    Failure {
        client: "sarama 1.19 to 1.27.0 with the default `Version`",
        since: Release::V4_0,
        sign: Sign::Sends(&[("Produce", 0)]),
        symptom: "sends fail with EOF, and with acks=0 they are silently lost",
        remedy: "set `Version` to 2.0 or later",
    },
    Failure {
        client: "sarama 1.19, and up to 1.40.1 with the default `Version`",
        since: Release::V4_0,
        sign: Sign::Sends(&[("DescribeConfigs", 0)]),
        symptom: "`DescribeConfig` fails with EOF",
        remedy: "upgrade to 1.41.0",
    },
    Failure {
        client: "librdkafka 0.11.6 to 1.7.0",
        since: Release::V4_0,
        sign: Sign::Sends(&[("ListOffsets", 0)]),
        symptom: "a partition without a committed offset cannot be consumed",
        remedy: "upgrade to 1.8.2",
    },
    Failure {
        client: "librdkafka 0.11.6 to 1.2.0",
        since: Release::V4_0,
        sign: Sign::Sends(&[("OffsetCommit", 1)]),
        symptom: "asynchronous commits are not stored",
        remedy: "upgrade to 1.8.2",
    },
    Failure {
        client: "librdkafka with `api.version.request=false`",
        since: Release::V4_0,
        sign: Sign::Sends(&[("Produce", 1), ("Fetch", 1), ("ListOffsets", 0)]),
        symptom: "it disconnects with a message about `security.protocol`",
        remedy: "remove that setting and `broker.version.fallback`",
    },
    Failure {
        client: "kafka-python 1.3.5, or with an `api_version` up to 0.11",
        since: Release::V4_0,
        sign: Sign::Sends(&[("Produce", 2), ("Fetch", 3)]),
        symptom: "sends or fetches fail",
        remedy: "use 1.4.7 or later without `api_version`",
    },
    Failure {
        client: "Java 0.10.2",
        since: Release::V4_0,
        sign: Sign::Sends(&[("Produce", 2), ("Fetch", 3)]),
        symptom: "sends and fetches fail",
        remedy: "upgrade to 1.1.1",
    },
    Failure {
        client: "Java 0.11.0 to 1.0.2",
        since: Release::V4_0,
        sign: Sign::Sends(&[("DescribeConfigs", 0)]),
        symptom: "`describeConfigs` fails",
        remedy: "upgrade to 1.1.1",
    },
    Failure {
        client: "kafka-go 0.3.5 to 0.4.47",
        since: Release::V4_0,
        sign: Sign::Sends(&[("CreateTopics", 0), ("DeleteTopics", 0)]),
        symptom: "`Conn.CreateTopics` and `DeleteTopics` fail with EOF",
        remedy: "upgrade to 0.4.49",
    },
    Failure {
        client: "ruby-kafka 1.5.0",
        since: Release::V4_0,
        sign: Sign::Sends(&[("CreateTopics", 0), ("DeleteTopics", 0), ("DescribeConfigs", 0)]),
        symptom: "creating, deleting and describing topics fails",
        remedy: "use another admin client",
    },
    Failure {
        client: "Burrow 1.2.1",
        since: Release::V4_0,
        sign: Sign::Sends(&[("Fetch", 0), ("ListOffsets", 0)]),
        symptom: "it serves stale lag, and reports good health",
        remedy: "try a newer release or `kafka-version`",
    },
    Failure {
        client: "Burrow up to 1.9.4 or kminion 2.2.14 in the mode `offsetsTopic`",
        since: Release::V4_1,
        sign: Sign::ReadsOffsets,
        symptom: "it cannot decode new commits, so it reports a growing lag and its own health as good",
        remedy: "upgrade Burrow to 1.9.5, and use kminion's mode `adminApi`",
    },
    Failure {
        client: "librdkafka before 1.8.2",
        since: Release::V4_0,
        sign: Sign::LibrdkafkaBefore(KafkaVersion(1, 8, 2)),
        symptom: "a consumer works until it gets a partition without a committed offset, which it cannot \
            consume",
        remedy: "upgrade consumers to 1.8.2",
    },
    Failure {
        client: "librdkafka before 2.6.1 with SCRAM",
        since: Release::V4_0,
        sign: Sign::ScramLibrdkafkaBefore(KafkaVersion(2, 6, 1)),
        symptom: "authentication fails with a correct password",
        remedy: "upgrade to 2.6.1",
    },
    Failure {
        client: "MirrorMaker 2 of Kafka 2.8",
        since: Release::V4_0,
        sign: Sign::TopicPrefix("mm2-"),
        symptom: "it creates no remote topics, but reports RUNNING. Topics that are auto-created instead have \
            the default retention",
        remedy: "upgrade MirrorMaker to 3.3.2 or later",
    },
    Failure {
        client: "a tool that sets cluster defaults with AlterConfigs",
        since: Release::V4_1,
        sign: Sign::AlterConfigs,
        symptom: "the request fails unless it includes `min.insync.replicas`. Changes of topics work",
        remedy: "include that key, or use IncrementalAlterConfigs",
    },
    Failure {
        client: "a tool that sets a removed topic config, or `segment.bytes` below 1 MiB",
        since: Release::V4_0,
        sign: Sign::None,
        symptom: "the request fails with INVALID_CONFIG",
        remedy: "remove the overrides that `plan` reports from the tool's input too",
    },
    Failure {
        client: "a client that creates or deletes topics or partitions with timeout 0",
        since: Release::V3_6,
        sign: Sign::ZeroTimeout,
        symptom: "Apache Kafka's controllers do nothing, and the client can report success",
        remedy: "set a timeout, such as `operation_timeout`",
    },
    Failure {
        client: "librdkafka before 1.6.0",
        since: Release::V3_6,
        sign: Sign::LibrdkafkaBefore(KafkaVersion(1, 6, 0)),
        symptom: "creating or deleting topics reports success and does nothing, because the default timeout is \
            0",
        remedy: "upgrade to 1.6.0, or set `operation_timeout`",
    },
    Failure {
        client: "librdkafka before 1.5.0",
        since: Release::V3_6,
        sign: Sign::LibrdkafkaBefore(KafkaVersion(1, 5, 0)),
        symptom: "the first message to an auto-created topic fails",
        remedy: "upgrade to 1.5.0",
    },
    Failure {
        client: "kafkajs 1.12 to 2.2.4",
        since: Release::V3_6,
        sign: Sign::ClientId("kafkajs"),
        symptom: "`subscribe` to an auto-created topic throws once",
        remedy: "create topics first, or retry",
    },
    Failure {
        client: "a client that describes a topic right after creating it",
        since: Release::V3_6,
        sign: Sign::None,
        symptom: "the broker may not have the topic yet",
        remedy: "retry",
    },
    Failure {
        client: "a client that creates over 10,000 partitions in one request",
        since: Release::V3_6,
        sign: Sign::None,
        symptom: "the request fails with POLICY_VIOLATION",
        remedy: "split the request",
    },
];
