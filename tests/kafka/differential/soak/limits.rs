//! Size limits: requests at and over Kafka's limit of 10,000 records get the same errors and leave the same
//! metadata.

use std::ops::Range;

use kraft_bridge_protocol::messages::Message;
use kraft_bridge_protocol::rpc::{
    AclFilter, AlterClientQuotasRequest, AlterConfigsEntry, AlterConfigsRequest, AlterConfigsResource,
    AlterPartitionReassignmentsRequest, AlterUserScramCredentialsRequest, AnyRequest, AnyResponse,
    DeleteAclsRequest, ElectLeadersRequest, QuotaAlteration, QuotaChange, QuotaEntityName,
    ReassignablePartition, ReassignableTopic, ScramUpsertion, TopicPartitions,
};
use kraft_bridge_protocol::wire::{Blob, Reader};
use kraft_bridge_protocol::{BrokerEpoch, NodeId, PartitionId, Uuid};

use crate::differential::rejections::{
    allow, alter, assigned, configured, counted, create, delete, grow, set,
};
use crate::differential::side::{Permissions, Release, Side, versions};
use crate::differential::{brokers, messages, metadata};

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
/// Any resource, pattern, operation or permission in an ACL filter.
const ANY: i8 = 1;
const TIMEOUT_MS: i32 = 60_000;

/// Both controllers, and the differences between them so far.
struct Comparison {
    release: &'static Release,
    sides: [Side; 2],
    differences: Vec<String>,
}

/// Sends large requests of every API with a size limit to both controllers.
pub(crate) fn compare(release: &'static Release) {
    let mut sides = [true, false].map(|bridge| Side::start(release, bridge, Permissions::SuperUser));
    for side in &mut sides {
        for id in [1, 2] {
            let register = brokers::register(release, id, 1, BrokerEpoch(-1));
            side.call(highest_version(release, &register), &register);
            let heartbeat = brokers::unfence(id)(side);
            side.call(highest_version(release, &heartbeat), &heartbeat);
        }
    }
    let mut run = Comparison {
        release,
        sides,
        differences: Vec::new(),
    };
    run.topics();
    run.partitions();
    run.configs();
    run.security();
    let [bridge, kafka] = run.sides.each_ref().map(Side::image);
    let metadata = metadata::differences(bridge, kafka);
    run.differences.extend(metadata.into_iter().take(10));
    // Last, because Kafka deletes an arbitrary 10,000 of them.
    run.send("delete 10,001 topics", &delete_by_name("t", 10_001));
    assert!(
        run.differences.is_empty(),
        "Kafka {}:\n{}",
        release.version,
        run.differences.join("\n")
    );
}

/// Returns the highest version of a request that both controllers support.
fn highest_version(release: &Release, request: &AnyRequest) -> i16 {
    *versions(release, request.api()).end()
}

impl Comparison {
    /// Sends a request to both controllers and compares the number of each error code, and the messages.
    fn send(&mut self, case: &str, request: &AnyRequest) {
        let version = highest_version(self.release, request);
        let responses = self
            .sides
            .each_mut()
            .map(|side| decode(request, version, &side.exchange(version, request)));
        let [bridge, kafka] = responses.each_ref().map(messages::error_counts);
        println!("Kafka {}: {case}: {kafka:?}", self.release.version);
        if bridge != kafka {
            self.differences.push(format!(
                "{case}\n  kraft-bridge: {bridge:?}\n  Kafka:        {kafka:?}"
            ));
        }
        let messages = messages::differences(self.release, &responses[0], &responses[1]);
        self.differences.extend(messages.into_iter().take(1));
    }

    /// Leaves the topics `t0` to `t10000`, of which the first 900 have 10 partitions and the others 1.
    fn topics(&mut self) {
        let many = |numbers: Range<i32>, partitions| {
            let topics = numbers.map(|number| assigned(&format!("t{number}"), 0..partitions, &[1, 2]));
            topics.collect::<Vec<_>>()
        };
        for partitions in [9_999, 10_000, 10_001] {
            self.send(
                &format!("a topic of {partitions} partitions"),
                &create(vec![counted("t", partitions, 1)], true),
            );
        }
        for key in ["retention.ms", "min.insync.replicas"] {
            let topic = configured(counted("t", 9_998, 1), &[(key, Some("1"))]);
            self.send(
                &format!("a topic of 9,998 partitions with {key}"),
                &create(vec![topic], true),
            );
        }
        self.send("910 topics of 10 partitions", &create(many(0..910, 10), false));
        self.send("10,001 topics", &create(many(0..10_001, 1), false));
        self.send("900 topics of 10 partitions", &create(many(0..900, 10), false));
        self.send("5,001 topics", &create(many(900..5_901, 1), false));
        self.send("5,000 topics", &create(many(900..5_900, 1), false));
        self.send("4,101 topics", &create(many(5_900..10_001, 1), false));
        self.send("delete 10,001 missing topics", &delete_by_name("missing", 10_001));
    }

    fn partitions(&mut self) {
        self.send("10,000 more partitions", &grow(&[("t0", 5_010), ("t1", 5_010)]));
        // Kafka 3.9 has no limit for the request as a whole.
        if self.release.is_4 {
            self.send("10,001 more partitions", &grow(&[("t0", 5_010), ("t1", 5_011)]));
        }
        self.send(
            "10,001 reassignments that change nothing",
            &reassign(10_001, [1, 2]),
        );
        self.send("10,001 elections that are not needed", &elect(10_001));
        self.send("10,001 reassignments", &reassign(10_001, [2, 1]));
        self.send("10,001 reassignments, one of them new", &reassign(10_001, [2, 1]));
        self.send("10,001 elections", &elect(10_001));
        self.send("9,999 elections", &elect(9_999));
    }

    fn configs(&mut self) {
        let alter_topics = |count, config| {
            alter(
                (0..count)
                    .map(|number| set(TOPIC, &format!("t{number}"), config))
                    .collect(),
            )
        };
        self.send("10,001 configs", &alter_topics(10_001, "flush.ms=1"));
        self.send("10,000 configs", &alter_topics(10_000, "flush.ms=1"));
        self.send(
            "10,001 configs, one of them new",
            &alter_topics(10_001, "flush.ms=1"),
        );
        self.send(
            "5,001 times min.insync.replicas",
            &alter_topics(5_001, "min.insync.replicas=2"),
        );
        self.send("replace configs with 10,002 records", &replace(5_001));
        self.send("replace configs with 2,000 records", &replace(1_000));
        let large: Vec<_> = (0..250)
            .map(|key| format!("key{key}={}", "x".repeat(32_000)))
            .collect();
        self.send(
            "8 MB of configs",
            &alter(vec![set(BROKER, "1", &large.join(" "))]),
        );
    }

    fn security(&mut self) {
        let principals = |count| (0..count).map(|number| format!("User:u{number}"));
        self.send("10,000 ACLs", &allow(principals(10_000)));
        self.send("10,001 ACLs, one of them new", &allow(principals(10_001)));
        self.send("delete 10,001 ACLs", &delete_acls(None));
        self.send("delete one ACL", &delete_acls(Some("User:u0")));
        self.send("delete 10,000 ACLs", &delete_acls(None));
        self.send("10,001 ACLs", &allow(principals(10_001)));
        self.send("10,001 quotas", &quotas(10_001));
        self.send("10,000 quotas", &quotas(10_000));
        self.send("10,001 quotas, one of them new", &quotas(10_001));
        self.send("10,000 SCRAM credentials", &credentials(10_000));
    }
}

/// Decodes a response that can exceed the memory limit of [`AnyRequest::decode_response`].
fn decode(request: &AnyRequest, version: i16, content: &[u8]) -> AnyResponse {
    /// Length of a flexible response header without tags.
    const HEADER_BYTES: usize = 5;
    let reader = &mut Reader::for_frame(&content[HEADER_BYTES..]);
    macro_rules! decode {
        ($($api:ident),*) => {
            match request {
                $( AnyRequest::$api(_) => AnyResponse::$api(Message::decode(version, reader).unwrap()), )*
                other => panic!("no decoder for {}", other.api().name),
            }
        };
    }
    decode!(
        CreateTopics,
        DeleteTopics,
        CreatePartitions,
        AlterPartitionReassignments,
        ElectLeaders,
        IncrementalAlterConfigs,
        AlterConfigs,
        CreateAcls,
        DeleteAcls,
        AlterClientQuotas,
        AlterUserScramCredentials
    )
}

fn delete_by_name(prefix: &str, count: i32) -> AnyRequest {
    delete((0..count).map(|number| (Some(format!("{prefix}{number}")), Uuid::ZERO)))
}

/// Returns a request that reassigns partition 0 of the first `count` topics.
fn reassign(count: i32, replicas: [i32; 2]) -> AnyRequest {
    let topics = (0..count).map(|number| ReassignableTopic {
        name: format!("t{number}"),
        partitions: vec![ReassignablePartition {
            partition_index: PartitionId(0),
            replicas: Some(replicas.map(NodeId).to_vec()),
            ..Default::default()
        }],
        ..Default::default()
    });
    AnyRequest::AlterPartitionReassignments(AlterPartitionReassignmentsRequest {
        topics: topics.collect(),
        timeout_ms: TIMEOUT_MS,
        ..Default::default()
    })
}

/// Returns a request that elects the preferred leader of partition 0 of the first `count` topics.
fn elect(count: i32) -> AnyRequest {
    let topics = (0..count).map(|number| TopicPartitions {
        topic: format!("t{number}"),
        partitions: vec![PartitionId(0)],
        ..Default::default()
    });
    AnyRequest::ElectLeaders(ElectLeadersRequest {
        topic_partitions: Some(topics.collect()),
        timeout_ms: TIMEOUT_MS,
        ..Default::default()
    })
}

/// Returns a request that replaces the configs of the last `count` topics: one record removes a config, one
/// adds another.
fn replace(count: i32) -> AnyRequest {
    let resources = (10_001 - count..10_001).map(|number| AlterConfigsResource {
        resource_type: TOPIC,
        resource_name: format!("t{number}"),
        configs: vec![AlterConfigsEntry {
            name: "retention.ms".to_owned(),
            value: Some("1".to_owned()),
            ..Default::default()
        }],
        ..Default::default()
    });
    AnyRequest::AlterConfigs(AlterConfigsRequest {
        resources: resources.collect(),
        ..Default::default()
    })
}

fn delete_acls(principal: Option<&str>) -> AnyRequest {
    AnyRequest::DeleteAcls(DeleteAclsRequest {
        filters: vec![AclFilter {
            resource_type_filter: ANY,
            resource_name_filter: None,
            pattern_type_filter: ANY,
            principal_filter: principal.map(str::to_owned),
            host_filter: None,
            operation: ANY,
            permission_type: ANY,
            ..Default::default()
        }],
        ..Default::default()
    })
}

fn quotas(count: i32) -> AnyRequest {
    let entries = (0..count).map(|number| QuotaAlteration {
        entity: vec![QuotaEntityName {
            entity_type: "user".to_owned(),
            entity_name: Some(format!("u{number}")),
            ..Default::default()
        }],
        ops: vec![QuotaChange {
            key: "producer_byte_rate".to_owned(),
            value: 1024.0,
            ..Default::default()
        }],
        ..Default::default()
    });
    AnyRequest::AlterClientQuotas(AlterClientQuotasRequest {
        entries: entries.collect(),
        ..Default::default()
    })
}

fn credentials(count: i32) -> AnyRequest {
    let upsertions = (0..count).map(|number| ScramUpsertion {
        name: format!("u{number}"),
        mechanism: 1,
        iterations: 4096,
        salt: Blob(vec![1; 20]),
        salted_password: Blob(vec![2; 32]),
        ..Default::default()
    });
    AnyRequest::AlterUserScramCredentials(AlterUserScramCredentialsRequest {
        upsertions: upsertions.collect(),
        ..Default::default()
    })
}
