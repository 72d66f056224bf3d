//! Generates the znodes of a ZooKeeper-mode cluster.

use kraft_bridge_migration::testing::{Znodes, ZooKeeper};
use kraft_bridge_protocol::{NodeId, Uuid};

use crate::host::CLUSTER_ID;
use crate::random::Random;

/// The initial ZooKeeper controller epoch.
pub(super) const CONTROLLER_EPOCH: i32 = 31;

/// The size of a cluster.
#[derive(Clone, Copy, Debug)]
pub(super) struct ClusterSize {
    pub(super) brokers: usize,
    pub(super) topics: usize,
    /// Partitions per topic.
    pub(super) partitions: usize,
    /// Replicas per partition.
    pub(super) replicas: usize,
}

/// Returns a broker's id. Broker ids do not overlap with controller ids.
pub(super) fn broker(index: usize) -> NodeId {
    NodeId(i32::try_from(index).expect("there are few brokers") + 11)
}

/// Formats ids as a JSON array.
pub(super) fn list(ids: &[NodeId]) -> String {
    let ids: Vec<String> = ids.iter().map(NodeId::to_string).collect();
    format!("[{}]", ids.join(","))
}

/// Builds the data tree of a cluster.
pub(super) fn znodes(size: ClusterSize, random: &mut Random) -> ZooKeeper {
    let mut znodes = Znodes::default();
    znodes.set(
        "/cluster/id",
        format!(r#"{{"version":"1","id":"{CLUSTER_ID}"}}"#),
        0,
    );
    znodes.set("/controller_epoch", CONTROLLER_EPOCH.to_string(), 30);
    znodes.set("/controller", r#"{"version":1,"brokerid":11,"timestamp":"1"}"#, 0);
    for index in 0..size.brokers {
        let id = broker(index);
        let endpoint = format!("PLAINTEXT://broker-{id}:9092");
        let registration = format!(
            r#"{{"version":5,"host":"broker-{id}","port":9092,"jmx_port":-1,"timestamp":"1","endpoints":["{endpoint}"],"listener_security_protocol_map":{{"PLAINTEXT":"PLAINTEXT"}},"features":{{}}}}"#
        );
        znodes.set(format!("/brokers/ids/{id}"), registration, 0);
    }
    for number in 0..size.topics {
        topic(&mut znodes, &format!("old-{number}"), size, random);
    }
    for (path, payload) in [
        (
            "/config/clients/old",
            r#"{"version":1,"config":{"producer_byte_rate":"1000"}}"#,
        ),
        (
            "/config/users/old",
            r#"{"version":1,"config":{"consumer_byte_rate":"2000"}}"#,
        ),
        (
            "/config/users/old/clients/old",
            r#"{"version":1,"config":{"request_percentage":"50.0"}}"#,
        ),
        (
            "/config/brokers/<default>",
            r#"{"version":1,"config":{"log.cleaner.threads":"2"}}"#,
        ),
        (
            "/kafka-acl/Topic/old-0",
            r#"{"version":1,"acls":[{"principal":"User:old","permissionType":"Allow","operation":"Read","host":"*"},{"principal":"User:old","permissionType":"Allow","operation":"Write","host":"*"}]}"#,
        ),
        ("/kafka-acl-changes", ""),
        ("/kafka-acl-extended-changes", ""),
        ("/config/changes", ""),
        ("/admin/delete_topics", ""),
        (
            "/latest_producer_id_block",
            r#"{"version":1,"broker":11,"block_start":"7000","block_end":"7999"}"#,
        ),
    ] {
        znodes.set(path, payload, 1);
    }
    ZooKeeper::from(&znodes)
}

fn topic(znodes: &mut Znodes, name: &str, size: ClusterSize, random: &mut Random) {
    let mut lists = Vec::new();
    for partition in 0..size.partitions {
        let first = random.index(size.brokers);
        let replicas = (0..size.replicas).map(|next| broker((first + next) % size.brokers));
        let replicas: Vec<NodeId> = replicas.collect();
        let state = format!(
            r#"{{"controller_epoch":31,"leader":{},"version":1,"leader_epoch":{},"isr":{}}}"#,
            replicas[0],
            random.between(0, 9),
            list(&replicas)
        );
        let version = i32::try_from(random.between(0, 20)).expect("the number is small");
        znodes.set(
            format!("/brokers/topics/{name}/partitions/{partition}/state"),
            state,
            version,
        );
        lists.push(format!(r#""{partition}":{}"#, list(&replicas)));
    }
    let id = Uuid::from_u128(u128::from(random.number()) << 64 | u128::from(random.number()));
    let payload = format!(
        r#"{{"version":3,"topic_id":"{id}","partitions":{{{}}},"adding_replicas":{{}},"removing_replicas":{{}}}}"#,
        lists.join(",")
    );
    znodes.set(format!("/brokers/topics/{name}"), payload, 0);
    let config = if random.chance(500) {
        r#"{"version":1,"config":{"retention.ms":"86400000"}}"#
    } else {
        r#"{"version":1,"config":{}}"#
    };
    znodes.set(format!("/config/topics/{name}"), config, 0);
}
