//! `kraft-bridge offsets`

use std::fmt;

use clap::Args;
use kraft_bridge_migration::legacy::{ConsumerOffset, LegacyCluster};
use serde::Serialize;

use super::Outcome;
use super::source::SourceArgs;
use crate::output::Output;

/// Print the offsets of the old high-level consumer (/consumers), which KRaft has no place for.
///
/// Left out are those of topics that are deleted, and so not in the migrated cluster: Kafka's tool would take none.
/// One group at a time they are the CSV that `kafka-consumer-groups --reset-offsets --from-file` takes; of several
/// groups each line begins with the group, which that tool takes with several --group options.
#[derive(Debug, Args)]
pub(crate) struct Offsets {
    #[command(flatten)]
    source: SourceArgs,
    /// Only this consumer group; can be given again.
    #[arg(long, value_name = "GROUP")]
    group: Vec<String>,
}

#[derive(Serialize)]
struct Answer {
    offsets: Vec<ConsumerOffset>,
    #[serde(skip)]
    several_groups: bool,
}

impl Offsets {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let captured = self.source.read()?;
        let cluster = &captured.cluster;
        let wanted = |offset: &&ConsumerOffset| self.group.is_empty() || self.group.contains(&offset.group);
        let offsets = cluster.consumer_offsets.iter().filter(wanted).cloned();
        // `cleanup` deletes the cluster id and the topics, and keeps the offsets.
        let is_cleaned_up = cluster.cluster_id.is_none() && cluster.topics.is_empty();
        let (offsets, left_out): (Vec<_>, Vec<_>) =
            offsets.partition(|offset| is_cleaned_up || is_migrated(cluster, offset));
        if let Some(first) = left_out.first() {
            tracing::warn!(
                "{} offsets are left out: their partitions are not in the migrated cluster, such as {}-{}",
                left_out.len(),
                first.topic,
                first.partition
            );
        }
        for finding in captured
            .findings
            .iter()
            .filter(|finding| finding.path.starts_with("/consumers/"))
        {
            tracing::warn!("{finding}");
        }
        let several_groups = offsets.iter().any(|offset| offset.group != offsets[0].group);
        out.answer(&Answer {
            offsets,
            several_groups,
        })?;
        Ok(Outcome::Done)
    }
}

fn is_migrated(cluster: &LegacyCluster, offset: &ConsumerOffset) -> bool {
    let topic = cluster.live_topic(&offset.topic);
    topic.is_some_and(|topic| topic.partitions.contains_key(&offset.partition))
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for ConsumerOffset {
            group,
            topic,
            partition,
            offset,
        } in &self.offsets
        {
            if self.several_groups {
                write!(f, "{},", Field(group))?;
            }
            writeln!(f, "{},{partition},{offset}", Field(topic))?;
        }
        Ok(())
    }
}

/// A field of CSV, quoted where it must be (RFC 4180).
struct Field<'a>(&'a str);

impl fmt::Display for Field<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.contains(['"', ',', '\n', '\r']) {
            write!(f, "\"{}\"", self.0.replace('"', "\"\""))
        } else {
            f.write_str(self.0)
        }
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

    fn answer(groups: &[&str]) -> String {
        let offsets: Vec<_> = groups.iter().map(|group| offset(group)).collect();
        let several_groups = groups.len() > 1;
        Answer {
            offsets,
            several_groups,
        }
        .to_string()
    }

    #[test]
    fn one_group_gives_topic_partition_and_offset() {
        assert_eq!(answer(&["g"]), "orders,0,918273\n");
    }

    #[test]
    fn several_groups_are_named_and_quoted_where_needed() {
        assert_eq!(
            answer(&["g", "a,b"]),
            "g,orders,0,918273\n\"a,b\",orders,0,918273\n"
        );
    }

    #[test]
    fn offsets_of_deleted_topics_and_partitions_are_left_out() {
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
        let migrates = |topics: &[(&str, Topic)], doomed: &[&str]| {
            let topics = topics
                .iter()
                .map(|(name, topic)| ((*name).to_owned(), topic.clone()));
            let cluster = LegacyCluster {
                topics: topics.collect(),
                pending_deletions: doomed.iter().map(|name| (*name).to_owned()).collect(),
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
