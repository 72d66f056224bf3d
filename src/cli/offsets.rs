//! `kraft-bridge offsets`

use std::fmt;

use clap::Args;
use kraft_bridge_migration::legacy::{ConsumerOffset, LegacyCluster};
use kraft_bridge_protocol::text::counted;
use serde::Serialize;

use super::Outcome;
use super::source::SourceArgs;
use crate::Source;
use crate::output::Output;

/// Export the consumer offsets stored in ZooKeeper, as CSV.
///
/// These offsets (/consumers) belong to ZooKeeper-based consumers and are not migrated.
///
/// The output is CSV for `kafka-consumer-groups --reset-offsets --from-file`. With several groups, each line
/// starts with the group; pass one --group option per group to that tool. Offsets of deleted topics are
/// omitted, because the tool would otherwise reject the whole file.
#[derive(Debug, Args)]
pub(crate) struct Offsets {
    /// Print only this consumer group; can be repeated.
    #[arg(long, value_name = "GROUP")]
    group: Vec<String>,
    #[command(flatten)]
    source: SourceArgs,
}

#[derive(Serialize)]
struct OffsetsOutput {
    offsets: Vec<ConsumerOffset>,
    #[serde(skip)]
    several_groups: bool,
}

impl Offsets {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let captured = Source::from(&self.source).read()?;
        let cluster = &captured.cluster;
        let is_selected =
            |offset: &&ConsumerOffset| self.group.is_empty() || self.group.contains(&offset.group);
        let offsets = cluster.consumer_offsets.iter().filter(is_selected).cloned();
        // `cleanup` deletes the cluster id and the topics, and keeps the offsets.
        let is_cleaned_up = cluster.cluster_id.is_none() && cluster.topics.is_empty();
        let (offsets, omitted): (Vec<_>, Vec<_>) =
            offsets.partition(|offset| is_cleaned_up || is_migrated(cluster, offset));
        if let Some(first) = omitted.first() {
            out.warning(format_args!(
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
            out.warning(format_args!("{}: {}", finding.path, finding.problem));
        }
        let several_groups = offsets.iter().any(|offset| offset.group != offsets[0].group);
        out.print(&OffsetsOutput {
            offsets,
            several_groups,
        })?;
        Ok(Outcome::Done)
    }
}

fn is_migrated(cluster: &LegacyCluster, offset: &ConsumerOffset) -> bool {
    let topic = cluster.live_topic(&offset.topic);
    topic.is_some_and(|topic| topic.partitions.get(&offset.partition).is_some())
}

impl fmt::Display for OffsetsOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for it in &self.offsets {
            if self.several_groups {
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
        let several_groups = groups.len() > 1;
        OffsetsOutput {
            offsets,
            several_groups,
        }
        .to_string()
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
