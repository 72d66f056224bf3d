//! Reads the high watermarks and committed offsets of the whole cluster, from which the clients' activity follows.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::anyhow;
use kraft_bridge_admin::BrokerClient;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_health::TRANSACTIONS_TOPIC;
use kraft_bridge_log_dir::{GroupOffsets, OFFSETS_TOPIC};
use kraft_bridge_network::clock::{Clock, wall};
use kraft_bridge_plan::Plan;
use kraft_bridge_plan::activity::{History, Reading, Sample, Subject};
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::LATEST_TIMESTAMP;

use super::baseline::TopicPartition;
use super::fetch::{READ_UNCOMMITTED, locate};
use super::live::{LiveCluster, get};

const INTERVAL_MIN: Duration = Duration::from_secs(1);
const INTERVAL_MAX: Duration = Duration::from_secs(10);
/// The topics that only brokers write to.
const INTERNAL_TOPICS: [&str; 3] = [OFFSETS_TOPIC, TRANSACTIONS_TOPIC, "__remote_log_metadata"];

/// A source of [`Sample`]s.
pub struct Sampler {
    client: BrokerClient,
    bootstrap: Vec<Endpoint>,
    clock: Clock,
    interval: Duration,
}

impl Sampler {
    /// Creates a sampler for the plan's brokers, without connecting.
    ///
    /// # Errors
    ///
    /// Fails if the plan's client properties are invalid.
    pub fn new(plan: &Plan) -> anyhow::Result<Sampler> {
        Ok(Sampler {
            client: BrokerClient::new(&ClientConfig::load(&plan.broker_client(), &plan.view)?)?,
            bootstrap: plan.manifest.bootstrap_servers(),
            clock: Clock::start(),
            interval: Duration::ZERO,
        })
    }

    /// Returns the time to wait before the next sample, which is longer for a large cluster.
    pub fn interval(&self) -> Duration {
        self.interval
    }

    /// Reads the offsets. A failure is part of the result.
    pub fn sample(&mut self) -> Sample {
        let start = self.clock.elapsed();
        let mut readings = BTreeMap::new();
        let problem = self.read(&mut readings).err().map(|error| error.to_string());
        self.interval = (2 * (self.clock.elapsed() - start)).clamp(INTERVAL_MIN, INTERVAL_MAX);
        let time_ms = i64::try_from(start.as_millis()).unwrap_or(i64::MAX);
        Sample {
            time_ms,
            readings,
            problem,
        }
    }

    /// Searches the logs of the partitions among `subjects`. One that cannot be searched shows no pause.
    pub fn histories<'s>(
        &mut self,
        subjects: impl Iterator<Item = &'s Subject>,
    ) -> BTreeMap<Subject, History> {
        let mut histories = BTreeMap::from_iter(subjects.map(|it| (it.clone(), History::default())));
        if !histories.is_empty()
            && let Ok((mut fetcher, mut live)) = locate(&mut self.client, &self.bootstrap)
        {
            live.partitions
                .retain(|key, _| histories.contains_key(&partition(key)));
            for time in History::times(wall()) {
                let found = fetcher.in_batches(live.leaders(), |fetcher, broker, keys| {
                    fetcher.search(broker, keys, time, READ_UNCOMMITTED, |found| found.timestamp)
                });
                for (key, timestamp) in found
                    .into_iter()
                    .filter_map(|(key, found)| Some((key, found.ok()?)))
                {
                    histories
                        .entry(partition(&key))
                        .and_modify(|history| history.add(timestamp));
                }
            }
        }
        histories
    }

    /// Adds what can be read, and fails if that is not everything.
    fn read(&mut self, readings: &mut BTreeMap<Subject, Reading>) -> anyhow::Result<()> {
        let (mut fetcher, mut live) = locate(&mut self.client, &self.bootstrap)?;
        live.high_watermarks = fetcher.list_offsets(live.leaders(), LATEST_TIMESTAMP, READ_UNCOMMITTED);
        let mut groups = BTreeMap::new();
        let mut result = fetcher
            .add_groups(&live, &mut groups)
            .map_err(|error| anyhow!("groups: {error}"));
        readings.extend(
            groups
                .iter()
                .flat_map(|(group, offsets)| group_readings(group, offsets, &live)),
        );
        for key @ (topic, index) in live
            .partitions
            .keys()
            .filter(|key| !INTERNAL_TOPICS.contains(&key.0.as_str()))
        {
            match get(&live.high_watermarks, key) {
                Ok(end) => {
                    let reading = Reading {
                        offset: end.0,
                        is_caught_up: false,
                    };
                    readings.insert(partition(key), reading);
                }
                Err(error) => result = result.and_then(|()| Err(anyhow!("{topic}-{index}: {error}"))),
            }
        }
        result
    }
}

fn partition((topic, index): &TopicPartition) -> Subject {
    Subject::Partition(topic.clone(), index.0)
}

fn group_readings(
    group: &str,
    offsets: &GroupOffsets,
    live: &LiveCluster,
) -> impl Iterator<Item = (Subject, Reading)> {
    offsets.iter().map(move |(topic, partitions)| {
        // A consumer that has caught up can be one transaction marker behind.
        let lags = partitions.iter().any(|(&index, committed)| {
            get(&live.high_watermarks, &(topic.clone(), index))
                .is_ok_and(|end| end.0 > committed.0.saturating_add(1))
        });
        let offset = partitions
            .values()
            .map(|offset| offset.0)
            .fold(0, i64::wrapping_add);
        (
            Subject::Group(group.to_owned(), topic.clone()),
            Reading {
                offset,
                is_caught_up: !lags,
            },
        )
    })
}
