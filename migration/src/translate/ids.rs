//! Deterministic ids for entities that have none in ZooKeeper mode but need one in KRaft.
//!
//! The same capture yields the same ids on every host and in every run, so each controller's directory and
//! each broker's `partition.metadata` can be created independently. An id is a version 4 UUID taken from the
//! SHA-256 of its kind and its identifying parts, each length-prefixed.

use kraft_bridge_protocol::{NodeId, Uuid};
use sha2::{Digest, Sha256};

use crate::legacy::{Acl, LegacyCluster, ResourcePattern, Topic};

/// Returns the cluster's id, or derives one from the first controller election if the cluster is older than
/// Kafka 0.10.1.
///
/// Returns `None` for a newer cluster that lost its id, and for a source without topics or without a
/// controller epoch, such as a wrong chroot.
pub fn cluster_id(cluster: &LegacyCluster) -> Option<String> {
    cluster.cluster_id.clone().or_else(|| {
        let (czxid, ctime) = cluster.origin.first_election?;
        let is_old = cluster.origin.newer_znodes.is_empty() && !cluster.topics.is_empty();
        is_old.then(|| derive("cluster", &[&czxid.0.to_be_bytes(), &ctime.0.to_be_bytes()]).to_string())
    })
}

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
    use crate::legacy::Decoder;
    use crate::znode::{Stat, Znode, ZnodeSink, Zxid};

    const CREATED: Stat = Stat {
        czxid: Zxid(0x11),
        mzxid: Zxid(0x11),
        pzxid: Zxid(0x11),
        ctime: 1_420_070_400_000,
        mtime: 1_420_070_400_000,
        version: 0,
        cversion: 0,
        aversion: 0,
        ephemeral_owner: 0,
    };

    /// Returns a decoder that has read a cluster without an id, whose znodes have this stat.
    fn old_cluster(stat: Stat) -> Decoder {
        let mut decoder = Decoder::new();
        for (path, data) in [
            ("/controller_epoch", "1"),
            ("/brokers/topics/t", r#"{"version":1,"partitions":{"0":[1]}}"#),
        ] {
            let data = data.as_bytes();
            decoder.znode(&Znode { path, data, stat }).unwrap();
        }
        decoder
    }

    #[test]
    fn derived_cluster_id_depends_only_on_the_first_election() {
        let id = |stat| cluster_id(old_cluster(stat).cluster()).unwrap();
        let after_elections = Stat {
            mzxid: Zxid(0x99),
            mtime: CREATED.mtime + 1,
            version: 7,
            aversion: 1,
            ..CREATED
        };
        assert_eq!(id(CREATED), "Mn5GKMMTS96-e_fucGUZ0w");
        assert_eq!(id(after_elections), id(CREATED));
        assert_ne!(id(Stat { ctime: 1, ..CREATED }), id(CREATED));
        assert_ne!(
            id(Stat {
                czxid: Zxid(1),
                ..CREATED
            }),
            id(CREATED)
        );
    }

    #[test]
    fn cluster_id_is_not_derived_without_topics_or_controller_epoch() {
        for path in ["/controller_epoch", "/brokers/topics/t"] {
            let mut decoder = old_cluster(CREATED);
            decoder.deleted(path).unwrap();
            assert_eq!(cluster_id(decoder.cluster()), None, "{path}");
        }
    }

    #[test]
    fn cluster_id_is_not_derived_if_the_znode_is_unreadable() {
        let mut decoder = old_cluster(CREATED);
        decoder.unreadable("/cluster", "access is denied").unwrap();
        assert_eq!(cluster_id(decoder.cluster()), None);
    }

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
