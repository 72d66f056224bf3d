//! Keeps an image of the active controller's committed metadata.

use std::time::Duration;

use kraft_bridge_admin::{LiveQuorum, QuorumUri, ReadOutcome};
use kraft_bridge_config::ClientConfig;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::endpoint::Endpoint;

use super::quorum::Leader;
use crate::metadata::{KraftReadError, ReplayedLog};

/// Timeout for a request, and for a read that makes no progress.
const TIMEOUT: Duration = Duration::from_secs(3);

/// A reader of the metadata log that fetches only new records.
pub(super) struct MetadataLog {
    config: ClientConfig,
    cluster_id: Option<String>,
    position: Option<Position>,
}

struct Position {
    /// The leader's endpoint and connection. Another process may serve the log of another migration attempt,
    /// even with the same epochs and offsets.
    source: (Endpoint, u64),
    reader: LiveQuorum,
    log: ReplayedLog,
}

impl MetadataLog {
    /// Creates a reader. If `cluster_id` is given, the log of another cluster is an error.
    pub(super) fn new(mut config: ClientConfig, cluster_id: Option<String>) -> MetadataLog {
        (config.request_timeout, config.api_timeout) = (TIMEOUT, TIMEOUT);
        MetadataLog {
            config,
            cluster_id,
            position: None,
        }
    }

    /// Returns the metadata that is committed now. Must not be called from an async runtime.
    ///
    /// # Errors
    ///
    /// [`KraftReadError`] if the log cannot be read or replayed. The next call starts over.
    pub(super) fn read(&mut self, leader: &Leader) -> Result<MetadataImage, KraftReadError> {
        let source = (leader.endpoint.clone(), leader.connection);
        let name = leader.endpoint.to_string();
        let mut position = match self.position.take() {
            Some(position) if position.source == source => position,
            _ => {
                let servers = vec![leader.endpoint.clone()];
                Position {
                    source,
                    reader: LiveQuorum::connect(
                        &QuorumUri { servers },
                        &self.config,
                        self.cluster_id.as_deref(),
                    )?,
                    log: ReplayedLog::new(name.clone()),
                }
            }
        };
        // The second round follows a snapshot that has replaced the next records.
        for _ in 0..2 {
            match position
                .reader
                .read(|location, entry| position.log.push(location, entry))?
            {
                ReadOutcome::UpTo(_) => return Ok(self.position.insert(position).log.replay.image().clone()),
                ReadOutcome::StartOver(_) => position.log = ReplayedLog::new(name.clone()),
            }
        }
        Err(KraftReadError::TooManyRestarts { log: name })
    }
}
