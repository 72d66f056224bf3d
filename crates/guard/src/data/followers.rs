//! Compares the followers outside of an ISR with their leaders.

use itertools::Itertools;
use kraft_bridge_plan::sequencer::{CaughtUp, Followers};
use kraft_bridge_protocol::rpc::{ErrorCode, LATEST_TIMESTAMP};
use kraft_bridge_protocol::{NodeId, Offset, PartitionId};

use super::DataChecker;
use super::baseline::{Baseline, TopicPartition};
use super::fetch::{Fetcher, READ_UNCOMMITTED, connect};
use super::live::{FetchError, Fetched, get};

impl DataChecker {
    /// Returns the leaders whose `followers` all have the committed records.
    ///
    /// # Errors
    ///
    /// Fails if no broker responds, or if one denies a request.
    pub fn find_caught_up(mut self, followers: &Followers) -> anyhow::Result<CaughtUp> {
        let (_, endpoints) = connect(&mut self.client, &self.bootstrap, &Baseline::default())?;
        let (mut fetcher, mut caught_up) = (Fetcher::new(&mut self.client, endpoints), CaughtUp::new());
        for (&leader, followers) in followers {
            let replicas = followers
                .iter()
                .filter_map(|(name, id)| Some((*id, parse(name)?)));
            let progress = fetcher.progress(leader, &replicas.sorted().collect_vec());
            caught_up.extend(sum_if_caught_up(progress)?.map(|sum| (leader, sum)));
        }
        Ok(caught_up)
    }
}

/// A follower's position in one partition.
struct Progress {
    log_end: Offset,
    /// The leader's high watermark.
    committed: Offset,
}

impl Fetcher<'_> {
    /// Reads the progress of `replicas`, which are sorted by broker.
    fn progress(&mut self, leader: NodeId, replicas: &[(NodeId, TopicPartition)]) -> Vec<Fetched<Progress>> {
        let mut all = Vec::new();
        for replicas in replicas.chunk_by(|a, b| a.0 == b.0) {
            // The leader is read first, because its high watermark may be rising.
            let led = replicas.iter().map(|(_, key)| (leader, key));
            let committed = self.list_offsets(led, LATEST_TIMESTAMP, READ_UNCOMMITTED);
            let ends = self.replica_offsets(replicas.iter().map(|(id, key)| (*id, key)), LATEST_TIMESTAMP);
            all.extend(replicas.iter().map(|(_, key)| {
                Ok(Progress {
                    log_end: *get(&ends, key)?,
                    committed: *get(&committed, key)?,
                })
            }));
        }
        all
    }
}

/// Returns the sum of the log end offsets; `None` unless the followers that are online have all caught up.
fn sum_if_caught_up(followers: Vec<Fetched<Progress>>) -> Fetched<Option<i64>> {
    let mut sum = None;
    for follower in followers {
        match follower {
            Ok(it) if it.log_end >= it.committed => sum = Some(it.log_end.0.wrapping_add(sum.unwrap_or(0))),
            // A replica in a failed log directory never catches up, whatever its leader does.
            Err(FetchError::Code(ErrorCode::KafkaStorageError)) => {}
            Err(
                error @ (FetchError::Code(ErrorCode::TopicAuthorizationFailed) | FetchError::Unsupported),
            ) => {
                return Err(error);
            }
            // The follower lags, the leader has changed, or a broker is loading or has stopped. The gate reports that.
            _ => return Ok(None),
        }
    }
    Ok(sum)
}

fn parse(name: &str) -> Option<TopicPartition> {
    let (topic, index) = name.rsplit_once('-')?;
    Some((topic.to_owned(), PartitionId(index.parse().ok()?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(log_end: i64) -> Fetched<Progress> {
        Ok(Progress {
            log_end: Offset(log_end),
            committed: Offset(10),
        })
    }

    #[test]
    fn offline_replica_neither_hides_nor_proves_a_stall() {
        let offline = || Err(FetchError::Code(ErrorCode::KafkaStorageError));
        assert_eq!(sum_if_caught_up(vec![at(10), offline(), at(11)]), Ok(Some(21)));
        assert_eq!(sum_if_caught_up(vec![offline()]), Ok(None));
    }

    #[test]
    fn lagging_or_loading_follower_has_not_caught_up() {
        for other in [at(9), Err(FetchError::Code(ErrorCode::NotLeaderOrFollower))] {
            assert_eq!(sum_if_caught_up(vec![at(10), other]), Ok(None));
        }
    }
}
