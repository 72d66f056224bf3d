//! Generates admin requests for configs, SCRAM users, quotas, ACLs and features.

use kraft_bridge_protocol::rpc::{
    AclCreation, AclFilter, AlterClientQuotasRequest, AlterConfigsEntry, AlterConfigsRequest,
    AlterConfigsResource, AlterUserScramCredentialsRequest, AlterableConfig, AlterableResource, AnyRequest,
    CreateAclsRequest, DeleteAclsRequest, DescribeAclsRequest, FeatureUpdate, IncrementalAlterConfigsRequest,
    QuotaAlteration, QuotaChange, QuotaEntityName, ScramDeletion, ScramUpsertion, UpdateFeaturesRequest,
};
use kraft_bridge_protocol::wire::Blob;

use super::generator::{Generator, RequestBuilder};
use super::side::newest_metadata_version;

pub(crate) fn generate(generator: &mut Generator<'_>) -> RequestBuilder {
    let request = match generator.rng.u32(0..40) {
        0..12 => AnyRequest::IncrementalAlterConfigs(alter_configs(generator)),
        12..16 => AnyRequest::AlterConfigs(replace_configs(generator)),
        16..21 => AnyRequest::CreateAcls(create_acls(generator)),
        21..24 => AnyRequest::DeleteAcls(DeleteAclsRequest {
            filters: (0..generator.rng.usize(1..=2))
                .map(|_| filter(generator))
                .collect(),
            ..Default::default()
        }),
        24 => AnyRequest::DescribeAcls(describe_acls(generator)),
        25..30 => AnyRequest::AlterUserScramCredentials(credentials(generator)),
        30..37 => AnyRequest::AlterClientQuotas(quotas(generator)),
        _ => AnyRequest::UpdateFeatures(features(generator)),
    };
    Box::new(move |_| request.clone())
}

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const CLIENT_METRICS: i8 = 16;
const GROUP: i8 = 32;

/// Picks a resource and a valid or invalid config for it.
fn config(generator: &mut Generator<'_>) -> (i8, String, &'static str, &'static str) {
    let topic_configs = [
        ("retention.ms", "1000"),
        ("retention.ms", "-2"),
        ("cleanup.policy", "compact"),
        ("cleanup.policy", "delete"),
        ("min.insync.replicas", "2"),
        ("min.insync.replicas", "1"),
        ("unclean.leader.election.enable", "true"),
        ("unclean.leader.election.enable", "no"),
        ("compression.type", "zstd"),
        ("segment.bytes", "2000000"),
        ("segment.bytes", "100"),
        ("min.compaction.lag.ms", "10"),
        ("max.compaction.lag.ms", "5"),
        ("local.retention.ms", "5"),
        ("local.retention.ms", "1000"),
        ("remote.storage.enable", "true"),
        ("remote.storage.enable", "true"),
        ("remote.storage.enable", "false"),
        ("remote.log.copy.disable", "true"),
        ("remote.log.delete.on.disable", "true"),
        ("message.timestamp.type", "LogAppendTime"),
        ("follower.replication.throttled.replicas", "*"),
        ("no.such", "1"),
    ];
    let mut broker_configs = vec![
        ("log.cleaner.threads", "2"),
        ("log.retention.ms", "7200000"),
        ("log.retention.minutes", "90"),
        ("log.cleanup.policy", "compact"),
        ("min.insync.replicas", "2"),
        ("leader.replication.throttled.rate", "1000"),
        ("whatever", "x"),
    ];
    if generator.release.is_4 {
        broker_configs.extend([("cordoned.log.dirs", "/a"), ("cordoned.log.dirs", "")]);
    }
    let metrics_configs = [
        ("interval.ms", "1000"),
        ("interval.ms", "99"),
        ("metrics", "org.apache."),
        ("match", "client_id=a.*"),
        ("match", "client_id=*"),
        ("match", "client_id=(?!a)b"),
        ("match", "nothing=a"),
        ("match", "client_id"),
        ("no.such", "1"),
    ];
    let group_configs = [
        ("consumer.session.timeout.ms", "50000"),
        ("consumer.session.timeout.ms", "44999"),
        ("consumer.heartbeat.interval.ms", "6000"),
        ("consumer.heartbeat.interval.ms", "x"),
        ("consumer.assignment.interval.ms", "15001"),
        ("share.auto.offset.reset", "earliest"),
        ("share.auto.offset.reset", "by_duration:PT1H"),
        ("share.auto.offset.reset", "never"),
        ("share.isolation.level", "read_committed"),
        ("share.isolation.level", "READ_COMMITTED"),
        ("streams.num.standby.replicas", "1"),
        ("streams.num.standby.replicas", "3"),
        ("no.such", "1"),
    ];
    let kinds: &[i8] = if generator.release.is_4 {
        &[TOPIC, TOPIC, TOPIC, BROKER, BROKER, CLIENT_METRICS, GROUP]
    } else {
        &[TOPIC, TOPIC, TOPIC, BROKER, BROKER, CLIENT_METRICS]
    };
    match generator.pick(kinds) {
        TOPIC => {
            let (key, value) = generator.pick(&topic_configs);
            (TOPIC, generator.topic(), key, value)
        }
        BROKER => {
            let (key, value) = generator.pick(&broker_configs);
            (
                BROKER,
                generator
                    .pick(&["", "1", "2", "3000", "77", "-1", "x"])
                    .to_owned(),
                key,
                value,
            )
        }
        CLIENT_METRICS => {
            let (key, value) = generator.pick(&metrics_configs);
            (
                CLIENT_METRICS,
                generator.pick(&["all", "some", ""]).to_owned(),
                key,
                value,
            )
        }
        kind => {
            let (key, value) = generator.pick(&group_configs);
            (kind, generator.pick(&["g1", "g2", ""]).to_owned(), key, value)
        }
    }
}

fn alter_configs(generator: &mut Generator<'_>) -> IncrementalAlterConfigsRequest {
    let resources = (0..generator.rng.usize(1..=2)).map(|_| {
        let (resource_type, resource_name, key, value) = config(generator);
        let may_be_null = resource_type != CLIENT_METRICS;
        let config_operation = generator.pick(&[0, 0, 0, 0, 1, 1, 2, 3]);
        AlterableResource {
            resource_type,
            resource_name,
            configs: vec![AlterableConfig {
                name: key.to_owned(),
                config_operation,
                value: (config_operation != 1
                    && !(config_operation == 0 && may_be_null && generator.chance(5)))
                .then(|| value.to_owned()),
                ..Default::default()
            }],
            ..Default::default()
        }
    });
    IncrementalAlterConfigsRequest {
        resources: resources.collect(),
        validate_only: generator.chance(10),
        ..Default::default()
    }
}

fn replace_configs(generator: &mut Generator<'_>) -> AlterConfigsRequest {
    let (resource_type, resource_name, key, value) = config(generator);
    let configs = if generator.chance(15) {
        Vec::new()
    } else {
        vec![AlterConfigsEntry {
            name: key.to_owned(),
            value: Some(value.to_owned()),
            ..Default::default()
        }]
    };
    AlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type,
            resource_name,
            configs,
            ..Default::default()
        }],
        validate_only: generator.chance(10),
        ..Default::default()
    }
}

const USERS: [&str; 3] = ["User:alice", "User:bob", "User:*"];
const HOSTS: [&str; 2] = ["*", "10.0.0.1"];
const RESOURCES: [&str; 5] = ["a", "ab", "abc", "*", "kafka-cluster"];

fn create_acls(generator: &mut Generator<'_>) -> CreateAclsRequest {
    let creations = (0..generator.rng.usize(1..=3)).map(|_| AclCreation {
        resource_type: generator.pick(&[2, 2, 2, 3, 4, 5, 6, 7]),
        resource_name: if generator.chance(5) {
            String::new()
        } else {
            generator.pick(&RESOURCES).to_owned()
        },
        resource_pattern_type: generator.pick(&[3, 3, 3, 4, 4]),
        principal: generator.pick(&USERS).to_owned(),
        host: generator.pick(&HOSTS).to_owned(),
        operation: generator.pick(&[2, 3, 4, 8, 8, 13]),
        permission_type: generator.pick(&[3, 3, 3, 2]),
        ..Default::default()
    });
    CreateAclsRequest {
        creations: creations.collect(),
        ..Default::default()
    }
}

fn filter(generator: &mut Generator<'_>) -> AclFilter {
    let maybe = |generator: &mut Generator<'_>, values: &[&str]| {
        generator.chance(50).then(|| generator.pick(values).to_owned())
    };
    AclFilter {
        resource_type_filter: generator.pick(&[1, 2, 2, 3, 4]),
        resource_name_filter: maybe(generator, &RESOURCES),
        pattern_type_filter: generator.pick(&[1, 2, 3, 4]),
        principal_filter: maybe(generator, &USERS),
        host_filter: maybe(generator, &HOSTS),
        operation: generator.pick(&[1, 1, 3, 8]),
        permission_type: generator.pick(&[1, 1, 2, 3]),
        ..Default::default()
    }
}

fn describe_acls(generator: &mut Generator<'_>) -> DescribeAclsRequest {
    let filter = filter(generator);
    DescribeAclsRequest {
        resource_type_filter: filter.resource_type_filter,
        resource_name_filter: filter.resource_name_filter,
        pattern_type_filter: filter.pattern_type_filter,
        principal_filter: filter.principal_filter,
        host_filter: filter.host_filter,
        operation: filter.operation,
        permission_type: filter.permission_type,
        ..Default::default()
    }
}

fn credentials(generator: &mut Generator<'_>) -> AlterUserScramCredentialsRequest {
    let user =
        |generator: &mut Generator<'_>| generator.pick(&["alice", "alice", "bob", "carol", ""]).to_owned();
    let deletions = (0..generator.rng.usize(0..=2)).map(|_| ScramDeletion {
        name: user(generator),
        mechanism: generator.pick(&[1, 1, 2, 2, 3]),
        ..Default::default()
    });
    let deletions = deletions.collect();
    let upsertions = (0..generator.rng.usize(0..=2)).map(|_| ScramUpsertion {
        name: user(generator),
        mechanism: generator.pick(&[1, 1, 2, 2, 3]),
        iterations: generator.pick(&[4096, 4096, 8192, 16_384, 16_385, 1]),
        salt: Blob(vec![generator.rng.u8(..); 20]),
        salted_password: Blob(vec![generator.rng.u8(..); 64]),
        ..Default::default()
    });
    AlterUserScramCredentialsRequest {
        deletions,
        upsertions: upsertions.collect(),
        ..Default::default()
    }
}

fn quotas(generator: &mut Generator<'_>) -> AlterClientQuotasRequest {
    let part = |entity_type: &str, entity_name: Option<&str>| QuotaEntityName {
        entity_type: entity_type.to_owned(),
        entity_name: entity_name.map(str::to_owned),
        ..Default::default()
    };
    let user = part(
        "user",
        generator.pick(&[None, Some("alice"), Some("bob"), Some("")]),
    );
    let client = part("client-id", generator.pick(&[None, Some("c1"), Some("c2")]));
    let ip = part(
        "ip",
        generator.pick(&[None, Some("10.0.0.1"), Some("no such host")]),
    );
    let entity = match generator.rng.u32(0..12) {
        0..4 => vec![user],
        4..7 => vec![client],
        7..9 => vec![user, client],
        9 => vec![ip],
        10 => vec![user, ip],
        _ => generator.pick(&[Vec::new(), vec![part("group", Some("g"))]]),
    };
    let keys = [
        "producer_byte_rate",
        "consumer_byte_rate",
        "request_percentage",
        "controller_mutation_rate",
        "connection_creation_rate",
        "no.such",
    ];
    let ops = (0..generator.rng.usize(1..=2)).map(|_| {
        let key = generator.pick(&keys);
        let mut value = generator.pick(&[1.0, 1024.0, 12.5, 0.0, -1.0, 1e19]);
        // Keep the quota high enough that the test client is not throttled.
        if key == "controller_mutation_rate" && value > 0.0 {
            value += 1e6;
        }
        QuotaChange {
            key: key.to_owned(),
            value,
            remove: generator.chance(25),
            ..Default::default()
        }
    });
    AlterClientQuotasRequest {
        entries: vec![QuotaAlteration {
            entity,
            ops: ops.collect(),
            ..Default::default()
        }],
        validate_only: generator.chance(10),
        ..Default::default()
    }
}

/// Picks mostly invalid feature levels, because later requests go to the same cluster.
fn features(generator: &mut Generator<'_>) -> UpdateFeaturesRequest {
    let (feature, level) = generator.pick(&[
        ("metadata.version", 21),
        ("metadata.version", 20),
        ("metadata.version", 99),
        ("metadata.version", 6),
        ("metadata.version", newest_metadata_version()),
        ("metadata.version", newest_metadata_version() - 1),
        ("group.version", 1),
        ("share.version", 1),
        ("share.version", 2),
        ("transaction.version", 1),
        ("transaction.version", 2),
        ("eligible.leader.replicas.version", 1),
        ("no.such", 1),
    ]);
    UpdateFeaturesRequest {
        feature_updates: vec![FeatureUpdate {
            feature: feature.to_owned(),
            max_version_level: level,
            upgrade_type: generator.pick(&[1, 1, 2, 3, 9]),
            ..Default::default()
        }],
        validate_only: generator.chance(50),
        ..Default::default()
    }
}
