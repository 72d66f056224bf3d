//! Requests that reveal a broker's authorization decisions without changing anything.
//!
//! | resource | request | operations |
//! |---|---|---|
//! | topic | Metadata with authorized operations (KIP-430) | Describe, and all others if it is allowed |
//! | cluster | DescribeCluster with authorized operations | the same |
//! | group | Heartbeat of an unknown member | Read |
//! | transactional id | EndTxn of an unknown producer | Write |

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, ensure};
use kraft_bridge_metadata::acls::{CLUSTER_NAME, WILDCARD, operations};
use kraft_bridge_metadata::records::{AclOperation, ResourceType};
use kraft_bridge_migration::diff::acl_matrix::sample_requests;
use kraft_bridge_migration::legacy::Acls;
use kraft_bridge_protocol::messages;
use kraft_bridge_protocol::rpc::{DescribeClusterRequest, ErrorCode, MetadataRequest, MetadataRequestTopic};

use crate::client::Connection;

/// Size of the sample of the ACL matrix.
const REQUESTS_MAX: u64 = 20_000;
/// Maximum number of users. Each needs a connection to each broker.
const USERS_MAX: usize = 500;
/// A user and a topic without ACLs, which show `allow.everyone.if.no.acl.found`. A sample may have none.
pub(super) const UNNAMED: &str = "kraft-bridge-unnamed";
/// Maximum length of a topic name.
const TOPIC_LENGTH_MAX: usize = 249;

messages! {
    /// Keeps a group member alive. Source: `HeartbeatRequest.json`, Kafka 4.3.
    HeartbeatRequest (key 12, versions 4..=4) -> HeartbeatResponse {
        /// The group.
        group_id: String, since 0;
        /// The group's generation.
        generation_id: i32, since 0;
        /// The member.
        member_id: String, since 0;
        /// The id of a static member.
        group_instance_id: Option<String>, since 0;
    }

    /// The result of a heartbeat.
    HeartbeatResponse (key 12, versions 4..=4) {
        /// Throttle time, in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The error, if any.
        error_code: ErrorCode = ErrorCode::None, since 0;
    }

    /// Ends a transaction. Source: `EndTxnRequest.json`, Kafka 4.3.
    EndTxnRequest (key 26, versions 3..=3) -> EndTxnResponse {
        /// The transactional id.
        transactional_id: String, since 0;
        /// The producer.
        producer_id: i64, since 0;
        /// The producer's epoch.
        producer_epoch: i16, since 0;
        /// True to commit, false to abort.
        committed: bool, since 0;
    }

    /// The result of ending a transaction.
    EndTxnResponse (key 26, versions 3..=3) {
        /// Throttle time, in milliseconds.
        throttle_time_ms: i32, since 0;
        /// The error, if any.
        error_code: ErrorCode = ErrorCode::None, since 0;
    }
}

/// A resource type and a name.
pub(super) type Resource = (ResourceType, String);

/// The resources to probe for each user.
pub(crate) struct Probes(pub(super) BTreeMap<String, BTreeSet<Resource>>);

impl Probes {
    /// Selects users and resources from the ACL matrix, and adds the cluster for the `super_users`.
    pub(crate) fn new(acls: &Acls, super_users: BTreeSet<String>) -> Probes {
        let cluster = (ResourceType::Cluster, CLUSTER_NAME.to_owned());
        let sampled = sample_requests(acls, REQUESTS_MAX).into_iter().map(|request| {
            (
                request.principal.into_owned(),
                (request.resource_type, request.resource_name.into_owned()),
            )
        });
        let mut users = BTreeMap::<String, BTreeSet<Resource>>::new();
        let unnamed = (
            format!("User:{UNNAMED}"),
            (ResourceType::Topic, UNNAMED.to_owned()),
        );
        let super_users = super_users.into_iter().map(|user| (user, cluster.clone()));
        for (principal, resource) in [unnamed].into_iter().chain(super_users).chain(sampled) {
            // Only these names survive a JAAS file and SASL's normalization unchanged.
            let is_plain =
                |user: &&str| !user.is_empty() && user.chars().all(|char| matches!(char, ' '..='~'));
            if let Some(user) = principal.strip_prefix("User:").filter(is_plain)
                && can_probe(&resource)
                && (users.len() < USERS_MAX || users.contains_key(user))
            {
                users.entry(user.to_owned()).or_default().insert(resource);
            }
        }
        Probes(users)
    }

    /// Returns the names of the users.
    pub(crate) fn users(&self) -> BTreeSet<String> {
        self.0.keys().cloned().collect()
    }
}

fn can_probe((resource_type, name): &Resource) -> bool {
    let is_legal = |char: char| char.is_ascii_alphanumeric() || "._-".contains(char);
    match resource_type {
        ResourceType::Topic => name.len() <= TOPIC_LENGTH_MAX && name.chars().all(is_legal),
        // The matrix derives such names from the wildcard. `preflight` reports real ones.
        ResourceType::Group | ResourceType::TransactionalId => !name.starts_with(WILDCARD),
        ResourceType::Cluster => true,
        ResourceType::DelegationToken | ResourceType::User => false,
    }
}

/// Returns the operations that the broker reveals for a resource, and whether the connection's user may perform each.
pub(super) async fn decisions(
    connection: &mut Connection,
    (resource_type, name): &Resource,
) -> anyhow::Result<Vec<(AclOperation, bool)>> {
    let authorized = match resource_type {
        ResourceType::Group => {
            let request = HeartbeatRequest {
                group_id: name.clone(),
                ..Default::default()
            };
            let error = connection.send(&request).await?.error_code;
            return Ok(vec![(
                AclOperation::Read,
                error != ErrorCode::GroupAuthorizationFailed,
            )]);
        }
        ResourceType::TransactionalId => {
            let request = EndTxnRequest {
                transactional_id: name.clone(),
                ..Default::default()
            };
            let error = connection.send(&request).await?.error_code;
            return Ok(vec![(
                AclOperation::Write,
                error != ErrorCode::TransactionalIdAuthorizationFailed,
            )]);
        }
        ResourceType::Topic => topic_operations(connection, name).await?,
        _ => {
            let request = DescribeClusterRequest {
                include_cluster_authorized_operations: true,
                ..Default::default()
            };
            connection.send(&request).await?.cluster_authorized_operations
        }
    };
    ensure!(
        authorized >= 0,
        "the broker did not return the authorized operations for {name}"
    );
    let decision = |operation: &AclOperation| (*operation, authorized & (1 << operation.code()) != 0);
    Ok(match decision(&AclOperation::Describe) {
        (_, true) => operations(*resource_type).iter().map(decision).collect(),
        denied => vec![denied],
    })
}

/// Returns the authorized operations on a topic as a bit field. The topic need not exist.
async fn topic_operations(connection: &mut Connection, name: &str) -> anyhow::Result<i32> {
    let request = MetadataRequest {
        topics: Some(vec![MetadataRequestTopic {
            name: Some(name.to_owned()),
            ..Default::default()
        }]),
        include_topic_authorized_operations: true,
        ..Default::default()
    };
    let topic = connection.send(&request).await?.topics.pop();
    let topic = topic.with_context(|| format!("the Metadata response lacks the topic {name}"))?;
    let is_denied = topic.error_code == ErrorCode::TopicAuthorizationFailed;
    Ok(if is_denied {
        0
    } else {
        topic.topic_authorized_operations
    })
}
