//! Reads the high watermarks and committed offsets of the whole cluster, from which the clients' activity follows.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::anyhow;
use itertools::Itertools;
use kraft_bridge_health::TRANSACTIONS_TOPIC;
use kraft_bridge_log_dir::OFFSETS_TOPIC;
use kraft_bridge_network::clock::{Clock, wall};
use kraft_bridge_protocol::rpc::LATEST_TIMESTAMP;
use kraft_bridge_protocol::{NodeId, PartitionId, Timestamp};

use super::{History, Sample, SampleRequest, Subject};
use crate::data::DataChecker;
use crate::data::baseline::{TopicPartition, coordinator_index};
use crate::data::fetch::{READ_UNCOMMITTED, locate};
use crate::data::live::{FetchError, LiveCluster, get};

const INTERVAL_MIN: Duration = Duration::from_secs(1);
const INTERVAL_MAX: Duration = Duration::from_secs(10);
/// The topics that only brokers write to.
const INTERNAL_TOPICS: [&str; 3] = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC, "__remote_log_metadata"];
/// The number of partitions from which the search of further topics waits for the next sample.
const SEARCHED_MAX: usize = 100;

/// A source of [`Sample`]s.
pub struct Sampler {
    checker: DataChecker,
    clock: Clock,
    interval: Duration,
}

impl Sampler {
    /// Creates a sampler for the brokers of `checker`, without connecting.
    pub fn new(checker: DataChecker) -> Sampler {
        Sampler {
            checker,
            clock: Clock::start(),
            interval: Duration::ZERO,
        }
    }

    /// Returns the time to wait before the next sample, which is longer for a large cluster.
    pub fn interval(&self) -> Duration {
        self.interval
    }

    /// Reads the offsets. A failure is part of the result.
    pub fn sample(&mut self, request: &SampleRequest) -> Sample {
        let start = self.clock.elapsed();
        let mut sample = Sample {
            time_ms: i64::try_from(start.as_millis()).unwrap_or(i64::MAX),
            ..Sample::default()
        };
        sample.problem = self
            .read(request, &mut sample)
            .err()
            .map(|error| error.to_string());
        self.interval = (self.clock.elapsed() - start).clamp(INTERVAL_MIN, INTERVAL_MAX);
        sample
    }

    /// Searches the logs of the first `subjects`, and omits those whose search fails.
    pub fn histories(&mut self, subjects: Vec<Subject>) -> Vec<(Subject, History)> {
        let DataChecker {
            client, bootstrap, ..
        } = &mut self.checker;
        let Some(Ok((mut fetcher, live))) = (!subjects.is_empty()).then(|| locate(client, bootstrap)) else {
            return Vec::new();
        };
        let (mut searches, mut leaders) = (Vec::new(), BTreeSet::new());
        for subject in subjects {
            let Subject::Produce(topic, only) = &subject else {
                continue;
            };
            let own = leaders_of(&live, topic).filter(|(_, key)| only.is_none_or(|id| id == key.1));
            let own = own.filter_map(|(leader, key)| Some((leader?, key))).collect_vec();
            // Without a leader, the empty history would show no pause.
            if own.is_empty() {
                continue;
            }
            leaders.extend(own.iter().copied());
            searches.push((subject, own, History::default()));
            if leaders.len() >= SEARCHED_MAX {
                break;
            }
        }
        // A record from a producer with a wrong clock would look like the end of a pause.
        let is_past = |time: &&Timestamp| (0..=wall().0).contains(&time.0);
        for time in History::times(wall()) {
            let found = fetcher.in_batches(leaders.iter().copied(), |fetcher, broker, keys| {
                fetcher.search(broker, keys, time, READ_UNCOMMITTED, |found| found.timestamp)
            });
            searches.retain_mut(|(_, own, history)| {
                let mut results = own.iter().map(|(_, key)| get(&found, key));
                if let Some(&first) = results.clone().flatten().filter(is_past).min() {
                    history.add(time, first);
                }
                // Old message formats cannot be searched, so their logs show no pause.
                !results.any(|it| {
                    it.is_err_and(|it| {
                        it.is_transient() || matches!(it, FetchError::Request(_) | FetchError::Missing)
                    })
                })
            });
        }
        searches
            .into_iter()
            .map(|(subject, _, history)| (subject, history))
            .collect()
    }

    /// Adds what can be read, and fails if that is not everything.
    fn read(&mut self, request: &SampleRequest, sample: &mut Sample) -> anyhow::Result<()> {
        let (mut fetcher, mut live) = locate(&mut self.checker.client, &self.checker.bootstrap)?;
        live.high_watermarks = fetcher.list_offsets(live.leaders(), LATEST_TIMESTAMP, READ_UNCOMMITTED);
        let mut groups = BTreeMap::new();
        let result = fetcher.add_groups(&live, request.groups.as_ref(), &mut groups);
        let mut result = result.map_err(|error| anyhow!("groups: {error}"));
        let coordinators = leaders_of(&live, OFFSETS_TOPIC).collect_vec();
        for (group, offsets) in groups {
            if let Some(&(Some(broker), _)) =
                coordinators.get(coordinator_index(&group, coordinators.len().max(1)))
            {
                sample.groups.insert(group, request.served(broker, offsets));
            }
        }
        for key @ (topic, id) in live
            .partitions
            .keys()
            .filter(|key| !INTERNAL_TOPICS.contains(&key.0.as_str()))
        {
            let leader = get(&live.partitions, key).and_then(|it| it.leader.ok_or(FetchError::Missing));
            match leader.and_then(|leader| Ok(request.served(leader, *get(&live.high_watermarks, key)?))) {
                Ok(end) => drop(sample.topics.entry(topic.clone()).or_default().insert(*id, end)),
                Err(error) => result = result.and_then(|()| Err(anyhow!("{topic}-{id}: {error}"))),
            }
        }
        result
    }
}

/// Returns the partitions of a topic with their leaders, in order.
fn leaders_of<'a>(
    live: &'a LiveCluster,
    topic: &str,
) -> impl Iterator<Item = (Option<NodeId>, &'a TopicPartition)> + use<'a> {
    let [first, last] = [0, i32::MAX].map(|id| (topic.to_owned(), PartitionId(id)));
    live.partitions
        .range(first..=last)
        .map(|(key, it)| (it.as_ref().ok().and_then(|it| it.leader), key))
}
