//! Deterministic ids for entities that have none in ZooKeeper mode but need one in KRaft.
//!
//! The same capture yields the same ids on every host and in every run, so each controller's directory and
//! each broker's `partition.metadata` can be created independently. An id is a version 4 UUID taken from the
//! SHA-256 of its kind and its identifying parts, each length-prefixed.

use kraft_bridge_protocol::{NodeId, Uuid};
use sha2::{Digest, Sha256};

use crate::legacy::{Acl, ResourcePattern, Topic};

/// Returns the topic's id, or derives one if it has none.
///
/// The derivation includes the znode's czxid, so a recreated topic with the same name gets a different id.
pub fn topic_id(cluster_id: &str, name: &str, topic: &Topic) -> Uuid {
    topic.id.unwrap_or_else(|| {
        derive(
            "topic",
            &[
                cluster_id.as_bytes(),
                name.as_bytes(),
                &topic.czxid.0.to_be_bytes(),
            ],
        )
    })
}

/// Derives an ACL's id from its content. Kafka's own migration uses random ids.
pub fn acl_id(cluster_id: &str, pattern: &ResourcePattern, acl: &Acl) -> Uuid {
    let codes = [
        (pattern.resource_type as i8).to_be_bytes(),
        (pattern.pattern_type as i8).to_be_bytes(),
        (acl.operation as i8).to_be_bytes(),
        (acl.permission as i8).to_be_bytes(),
    ];
    derive(
        "acl",
        &[
            cluster_id.as_bytes(),
            codes.as_flattened(),
            pattern.name.as_bytes(),
            acl.principal.as_bytes(),
            acl.host.as_bytes(),
        ],
    )
}

/// Derives the id of a node's log directory (`directory.id` in `meta.properties`).
pub fn directory_id(cluster_id: &str, node: NodeId, log_dir: &str) -> Uuid {
    derive(
        "directory",
        &[cluster_id.as_bytes(), &node.0.to_be_bytes(), log_dir.as_bytes()],
    )
}

/// Returns the id of a dynamic voter's metadata log directory. It does not depend on the path, which differs
/// between hosts.
pub fn voter_directory_id(cluster_id: &str, node: NodeId) -> Uuid {
    derive("voter", &[cluster_id.as_bytes(), &node.0.to_be_bytes()])
}

/// Derives the incarnation id of a placeholder registration, which the broker's own later replaces.
pub fn incarnation_id(cluster_id: &str, broker: NodeId) -> Uuid {
    derive("incarnation", &[cluster_id.as_bytes(), &broker.0.to_be_bytes()])
}

fn derive(kind: &str, parts: &[&[u8]]) -> Uuid {
    (0u32..)
        .find_map(|attempt| digest(kind, parts, attempt).without_leading_dash())
        .expect("only one digest in 64 starts with a dash, so some attempt succeeds")
}

fn digest(kind: &str, parts: &[&[u8]], attempt: u32) -> Uuid {
    let mut hash = Sha256::new();
    for part in [kind.as_bytes(), &attempt.to_be_bytes()].iter().chain(parts) {
        hash.update((part.len() as u64).to_be_bytes());
        hash.update(part);
    }
    let mut bytes = [0; 16];
    bytes.copy_from_slice(&hash.finalize()[..16]);
    Uuid::version_4(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::znode::Zxid;

    fn topic(czxid: i64) -> Topic {
        Topic {
            czxid: Zxid(czxid),
            ..Topic::default()
        }
    }

    #[test]
    fn existing_topic_id_is_kept() {
        let known = Topic {
            id: Some(Uuid::LOST),
            ..topic(7)
        };
        assert_eq!(topic_id("cluster", "orders", &known), Uuid::LOST);
    }

    #[test]
    fn derived_id_depends_only_on_cluster_name_and_czxid() {
        let id = topic_id("cluster", "orders", &topic(7));
        assert_eq!(id, topic_id("cluster", "orders", &topic(7)));
        assert_ne!(id, topic_id("other", "orders", &topic(7)));
        assert_ne!(id, topic_id("cluster", "audit", &topic(7)));
        assert_ne!(id, topic_id("cluster", "orders", &topic(8)));
    }

    #[test]
    fn part_boundaries_affect_the_id() {
        assert_ne!(topic_id("ab", "c", &topic(1)), topic_id("a", "bc", &topic(1)));
    }

    #[test]
    fn derived_ids_are_stable_across_versions() {
        assert_eq!(
            directory_id("cluster", NodeId(1), "/data").to_string(),
            "Q8tPZh29SsKyHLQy40-yvQ"
        );
    }

    #[test]
    fn derived_id_never_starts_with_dash() {
        for node in 0..500 {
            assert!(
                !incarnation_id("cluster", NodeId(node))
                    .to_string()
                    .starts_with('-')
            );
        }
    }
}
