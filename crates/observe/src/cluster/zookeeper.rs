//! The session with ZooKeeper.

use std::time::Duration;

use kraft_bridge_diagnostics::Code;
use kraft_bridge_migration::legacy::{Decoder, DeleteTopicEnable, LegacyCluster};
use kraft_bridge_migration::zk::{ConnectOptions, HealthReader};
use kraft_bridge_plan::sequencer::Scope;

use super::attempt::{Attempt, Failure};

/// Time after which an unreachable ensemble is reported.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(3);

/// A session that is opened on first use, and again after every failure.
pub(super) struct Zookeeper {
    options: ConnectOptions,
    delete_topic_enable: DeleteTopicEnable,
    reader: Option<HealthReader>,
    attempt: Attempt<HealthReader>,
}

impl Zookeeper {
    pub(super) fn new(mut options: ConnectOptions, delete_topic_enable: DeleteTopicEnable) -> Zookeeper {
        options.connection_timeout = CONNECTION_TIMEOUT;
        Zookeeper {
            options,
            delete_topic_enable,
            reader: None,
            attempt: Attempt::default(),
        }
    }

    /// Returns the part of the cluster that `scope` needs; `None` if it cannot be read.
    pub(super) async fn read(
        &mut self,
        scope: Scope,
        wait: Duration,
        problems: &mut Vec<String>,
    ) -> Option<LegacyCluster> {
        let read = self.decode(scope, wait).await;
        let (cluster, findings) = read.map_err(|problem| problems.push(problem)).ok()?.finish();
        let undecodable = findings
            .iter()
            .filter(|finding| finding.code == Code::Undecodable);
        problems.extend(undecodable.map(|finding| format!("znode {} cannot be decoded", finding.path)));
        Some(cluster)
    }

    async fn decode(&mut self, scope: Scope, wait: Duration) -> Result<Decoder, String> {
        let mut reader = match self.reader.take() {
            Some(reader) => reader,
            None => self.open(wait).await?,
        };
        let mut decoder = Decoder::new().with_delete_topic_enable(self.delete_topic_enable);
        let mut result = reader.read_nodes(&mut decoder).await;
        if result.is_ok() && scope == Scope::Partitions {
            result = reader.read_partitions(&mut decoder).await;
        }
        result.map_err(|error| error.to_string())?;
        self.reader = Some(reader);
        Ok(decoder)
    }

    async fn open(&mut self, wait: Duration) -> Result<HealthReader, String> {
        let opening = HealthReader::open(self.options.clone());
        self.attempt.start(wait, async {
            opening.await.map_err(|error| Failure {
                reason: error.to_string(),
                is_permanent: true,
            })
        });
        let pending = || format!("ZooKeeper at {} has not responded yet", self.options.servers);
        self.attempt
            .result()
            .await
            .map_err(|reason| reason.unwrap_or_else(pending))
    }

    /// Returns whether the last read succeeded.
    pub(super) fn is_open(&self) -> bool {
        self.reader.is_some()
    }

    /// Closes the session, if there is one.
    pub(super) async fn close(&mut self) {
        if let Some(reader) = self.reader.take() {
            reader.close().await;
        }
    }
}
