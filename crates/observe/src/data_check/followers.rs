//! Compares the followers outside of an ISR with their leaders.

use itertools::Itertools;
use kraft_bridge_plan::sequencer::{CaughtUp, Followers};
use kraft_bridge_protocol::rpc::{ErrorCode, LATEST_TIMESTAMP};
use kraft_bridge_protocol::{NodeId, PartitionId};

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
            match fetcher.sum_if_caught_up(leader, &replicas.sorted().collect_vec()) {
                Ok(sum) => caught_up.extend(sum.map(|sum| (leader, sum))),
                Err(
                    error @ (FetchError::Code(ErrorCode::TopicAuthorizationFailed) | FetchError::Unsupported),
                ) => {
                    return Err(error.into());
                }
                // The leader has changed, or a broker is loading its replicas or has stopped. The gate reports that.
                Err(_) => {}
            }
        }
        Ok(caught_up)
    }
}

impl Fetcher<'_> {
    /// Returns the sum of the log end offsets of `replicas`; `None` if one is below the high watermark of `leader`.
    fn sum_if_caught_up(
        &mut self,
        leader: NodeId,
        replicas: &[(NodeId, TopicPartition)],
    ) -> Fetched<Option<i64>> {
        let mut sum = 0_i64;
        for replicas in replicas.chunk_by(|a, b| a.0 == b.0) {
            // The leader is read first, because its high watermark may be rising.
            let led = replicas.iter().map(|(_, key)| (leader, key));
            let committed = self.list_offsets(led, LATEST_TIMESTAMP, READ_UNCOMMITTED);
            let ends = self.replica_offsets(replicas.iter().map(|(id, key)| (*id, key)), LATEST_TIMESTAMP);
            for (_, key) in replicas {
                let end = get(&ends, key)?;
                if end < get(&committed, key)? {
                    return Ok(None);
                }
                sum = sum.wrapping_add(end.0);
            }
        }
        Ok(Some(sum))
    }
}

fn parse(name: &str) -> Option<TopicPartition> {
    let (topic, index) = name.rsplit_once('-')?;
    Some((topic.to_owned(), PartitionId(index.parse().ok()?)))
}
