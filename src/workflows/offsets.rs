//! Exports the offsets of ZooKeeper-based consumers.

use std::fmt;

use itertools::Itertools;
use kraft_bridge_migration::legacy::{ConsumerOffset, LegacyCluster};
use kraft_bridge_observe::source::Source;
use kraft_bridge_protocol::text::counted;
use serde::Serialize;

/// The result of [`consumer_offsets`]. Its text is CSV.
#[derive(Serialize)]
pub(crate) struct OffsetsOutput {
    offsets: Vec<ConsumerOffset>,
}

/// Returns the offsets of `groups`, or of all groups if it is empty. Calls `warn` for those that it omits.
///
/// # Errors
///
/// Fails if the source cannot be read.
pub(crate) fn consumer_offsets(
    source: &Source,
    groups: &[String],
    mut warn: impl FnMut(String),
) -> anyhow::Result<OffsetsOutput> {
    let captured = source.read()?;
    let cluster = &captured.cluster;
    let is_selected = |offset: &&ConsumerOffset| groups.is_empty() || groups.contains(&offset.group);
    let offsets = cluster.consumer_offsets.iter().filter(is_selected).cloned();
    // `cleanup` deletes the cluster id and the topics, and keeps the offsets.
    let is_cleaned_up = cluster.cluster_id.is_none() && cluster.topics.is_empty();
    let (offsets, omitted): (Vec<_>, Vec<_>) =
        offsets.partition(|offset| is_cleaned_up || is_migrated(cluster, offset));
    if let Some(first) = omitted.first() {
        warn(format!(
            "omitted {} not in the migrated cluster, such as {}-{}",
            counted(
                omitted.len(),
                "offset whose partition is",
                "offsets whose partitions are"
            ),
            first.topic,
            first.partition
        ));
    }
    for finding in captured
        .findings
        .iter()
        .filter(|finding| finding.path.starts_with("/consumers/"))
    {
        warn(format!("{}: {}", finding.path, finding.problem));
    }
    Ok(OffsetsOutput { offsets })
}

fn is_migrated(cluster: &LegacyCluster, offset: &ConsumerOffset) -> bool {
    let topic = cluster.live_topic(&offset.topic);
    topic.is_some_and(|topic| topic.partitions.get(&offset.partition).is_some())
}

impl fmt::Display for OffsetsOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let several_groups = !self.offsets.iter().map(|it| &it.group).all_equal();
        for it in &self.offsets {
            if several_groups {
                write!(f, "{},", csv_field(&it.group))?;
            }
            writeln!(f, "{},{},{}", csv_field(&it.topic), it.partition, it.offset)?;
        }
        Ok(())
    }
}

/// Returns a CSV field, quoted if necessary (RFC 4180).
fn csv_field(text: &str) -> String {
    if text.contains(['"', ',', '\n', '\r']) {
        format!("\"{}\"", text.replace('"', "\"\""))
    } else {
        text.to_owned()
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_migration::legacy::{Partition, Topic};
    use kraft_bridge_protocol::{NodeId, Offset, PartitionId};

    use super::*;

    fn offset(group: &str) -> ConsumerOffset {
        ConsumerOffset {
            group: group.to_owned(),
            topic: "orders".to_owned(),
            partition: PartitionId(0),
            offset: Offset(918_273),
        }
    }

    fn render(groups: &[&str]) -> String {
        let offsets: Vec<_> = groups.iter().map(|group| offset(group)).collect();
        OffsetsOutput { offsets }.to_string()
    }

    #[test]
    fn single_group_omits_the_group_column() {
        assert_eq!(render(&["g"]), "orders,0,918273\n");
    }

    #[test]
    fn several_groups_add_a_quoted_group_column() {
        assert_eq!(
            render(&["g", "a,b"]),
            "g,orders,0,918273\n\"a,b\",orders,0,918273\n"
        );
    }

    #[test]
    fn offsets_of_deleted_partitions_are_omitted() {
        let partition = Partition {
            replicas: [NodeId(1)].into_iter().collect(),
            ..Partition::default()
        };
        let topic = |partitions: &[i32]| Topic {
            partitions: partitions
                .iter()
                .map(|id| (PartitionId(*id), partition.clone()))
                .collect(),
            ..Topic::default()
        };
        let migrates = |topics: &[(&str, Topic)], deleted: &[&str]| {
            let topics = topics
                .iter()
                .map(|(name, topic)| ((*name).to_owned(), topic.clone()));
            let cluster = LegacyCluster {
                topics: topics.collect(),
                pending_deletions: deleted.iter().map(|name| (*name).to_owned()).collect(),
                ..LegacyCluster::default()
            };
            is_migrated(&cluster, &offset("g"))
        };
        let orders = |partitions| [("orders", topic(partitions))];

        assert!(migrates(&orders(&[0, 1]), &[]));
        assert!(!migrates(&orders(&[1]), &[]));
        assert!(!migrates(&orders(&[0]), &["orders"]));
        assert!(!migrates(&[], &[]));
    }
}
