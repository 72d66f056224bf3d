//! The observer's handling of Fetch and FetchSnapshot responses.
//!
//! | response | action |
//! |---|---|
//! | records below the high watermark | deliver them |
//! | a snapshot id | fetch the snapshot if nothing was read yet, otherwise restart |
//! | a diverging epoch | restart |
//! | another leader or a newer epoch | fetch from that leader |
//! | `CLUSTER_AUTHORIZATION_FAILED`, `INCONSISTENT_CLUSTER_ID`, an unsupported request | fail |
//! | any other error | try another server |

use std::time::Duration;

use kraft_bridge_protocol::rpc::{
    ErrorCode, FetchPartitionResponse, FetchResponse, FetchSnapshotResponse, LeaderIdAndEpoch,
    METADATA_TOPIC_ID, SnapshotPartitionResponse,
};
use kraft_bridge_protocol::{Epoch, NodeId, Offset, OffsetAndEpoch};

use super::servers::retriable;
use super::{Endpoint, Observer, ObserverError, ReadPhase, RestartReason, log_source, snapshot_source};
use crate::log::snapshot_stream::{SnapshotStream, for_each_in_complete_batches};
use crate::storage::batch_reader::{Entry, ReadError, RecordLocation};

/// Error message for a response without an entry for the metadata log.
const NO_PARTITION: &str = "the response does not contain the metadata partition";

impl Observer {
    /// Handles a Fetch response and calls `each` for every new committed record.
    ///
    /// # Errors
    ///
    /// [`ObserverError`] if the read cannot continue, and any error returned by `each`.
    pub fn handle_fetch_response<E: From<ObserverError>>(
        &mut self,
        now: Duration,
        server: &Endpoint,
        response: &FetchResponse,
        each: impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        if !self.check_error(now, server, response.error_code)? {
            return Ok(());
        }
        let topic = response
            .responses
            .iter()
            .find(|topic| topic.topic_id == METADATA_TOPIC_ID);
        let Some(partition) = topic.and_then(|topic| topic.partitions.first()) else {
            return Err(invalid_response(server, NO_PARTITION).into());
        };
        let endpoints: Vec<_> = response
            .node_endpoints
            .iter()
            .filter_map(|node| endpoint(node.node_id, &node.host, node.port))
            .collect();
        let leader = &partition.current_leader;
        if !self.check_leader(now, server, partition.error_code, leader, &endpoints)? {
            return Ok(());
        }
        if partition.diverging_epoch.epoch >= Epoch(0) {
            self.restart = Some(RestartReason::Diverged);
        } else if let Some(id) = partition.snapshot_id.id() {
            self.handle_snapshot_id(server, id);
        } else {
            self.handle_records(now, server, partition, each)?;
        }
        Ok(())
    }

    fn handle_snapshot_id(&mut self, server: &Endpoint, id: OffsetAndEpoch) {
        self.servers.set_leader(server);
        if self.end == OffsetAndEpoch::default() {
            let stream = SnapshotStream::new(&snapshot_source(server, id));
            self.phase = ReadPhase::Snapshot { id, stream };
        } else {
            self.restart = Some(RestartReason::LogStartAdvanced);
        }
    }

    fn handle_records<E: From<ObserverError>>(
        &mut self,
        now: Duration,
        server: &Endpoint,
        partition: &FetchPartitionResponse,
        each: impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let high_watermark = partition.high_watermark;
        if high_watermark < self.end.offset {
            let known = high_watermark.0.max(0);
            let reason = format!(
                "is the leader, but its high watermark is only {known}; check that a majority of the voters \
                 is running"
            );
            self.handle_failure(now, server, retriable(reason));
            return Ok(());
        }
        let before = self.end;
        let records = partition.records.as_ref().map_or(&[][..], |records| &records.0);
        self.deliver(server, records, high_watermark, each)?;
        self.high_watermark = high_watermark;
        let target = *self.target.get_or_insert(high_watermark);
        if self.end == before && self.end.offset < target {
            let reason = format!(
                "returned no records at offset {}, which is below the high watermark",
                before.offset
            );
            self.handle_failure(now, server, retriable(reason));
        } else {
            self.servers.record_progress(now, server);
        }
        Ok(())
    }

    /// Delivers the records between the current position and the high watermark.
    fn deliver<E: From<ObserverError>>(
        &mut self,
        server: &Endpoint,
        records: &[u8],
        high_watermark: Offset,
        mut each: impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let from = self.end.offset;
        let mut end = self.end;
        let mut gap = None;
        let consumed = for_each_in_complete_batches(
            &log_source(server),
            self.log_bytes,
            records,
            |batch| {
                if batch.end_offset() > high_watermark {
                    return false;
                }
                // A snapshot may end inside a batch.
                if batch.header.base_offset > end.offset || batch.end_offset() <= end.offset {
                    gap = Some(batch.header.base_offset);
                    return false;
                }
                end = OffsetAndEpoch {
                    epoch: batch.header.epoch,
                    offset: batch.end_offset(),
                };
                true
            },
            &mut |location, entry| {
                if location.offset < from {
                    Ok(())
                } else {
                    each(location, entry).map_err(DeliveryError::Callback)
                }
            },
        )
        .map_err(DeliveryError::into_error)?;
        if let Some(found) = gap {
            let expected = end.offset;
            return Err(
                invalid_response(server, format!("received offset {found}, expected {expected}")).into(),
            );
        }
        self.end = end;
        self.log_bytes += consumed as u64;
        Ok(())
    }

    /// Handles a FetchSnapshot response and calls `each` for every record that it completes.
    ///
    /// # Errors
    ///
    /// As for [`Observer::handle_fetch_response`].
    pub fn handle_snapshot_response<E: From<ObserverError>>(
        &mut self,
        now: Duration,
        server: &Endpoint,
        response: &FetchSnapshotResponse,
        each: impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        if !self.check_error(now, server, response.error_code)? {
            return Ok(());
        }
        let topic = response.topics.first();
        let Some(partition) = topic.and_then(|topic| topic.partitions.first()) else {
            return Err(invalid_response(server, NO_PARTITION).into());
        };
        let endpoints: Vec<_> = response
            .node_endpoints
            .iter()
            .filter_map(|node| endpoint(node.node_id, &node.host, i32::from(node.port)))
            .collect();
        if matches!(
            partition.error_code,
            ErrorCode::SnapshotNotFound | ErrorCode::PositionOutOfRange
        ) {
            self.abandon_snapshot();
            self.handle_failure(now, server, retriable("no longer has the snapshot".to_owned()));
            return Ok(());
        }
        let epoch = self.servers.epoch();
        let leader = &partition.current_leader;
        if self.check_leader(now, server, partition.error_code, leader, &endpoints)? {
            return self.handle_chunk(now, server, partition, each);
        }
        if self.servers.epoch() != epoch {
            // Another node's snapshot with the same id may have different bytes.
            self.abandon_snapshot();
        }
        Ok(())
    }

    fn abandon_snapshot(&mut self) {
        if let ReadPhase::Snapshot { stream, .. } = &self.phase
            && stream.bytes_received() > 0
        {
            self.restart = Some(RestartReason::SnapshotGone);
        }
        self.phase = ReadPhase::Log;
    }

    fn handle_chunk<E: From<ObserverError>>(
        &mut self,
        now: Duration,
        server: &Endpoint,
        partition: &SnapshotPartitionResponse,
        mut each: impl FnMut(RecordLocation, Entry<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let ReadPhase::Snapshot { id, stream } = &mut self.phase else {
            return Err(invalid_response(server, "received a snapshot that was not requested").into());
        };
        let chunk = &partition.unaligned_records.0;
        let received = stream.bytes_received() + chunk.len() as u64;
        let size = u64::try_from(partition.size).unwrap_or(0);
        if partition.snapshot_id.id() != Some(*id)
            || u64::try_from(partition.position) != Ok(stream.bytes_received())
            || chunk.is_empty()
            || received > size
        {
            return Err(invalid_response(server, "the snapshot chunk does not match the request").into());
        }
        stream
            .push(chunk, |location, entry| {
                each(location, entry).map_err(DeliveryError::Callback)
            })
            .map_err(DeliveryError::into_error)?;
        if received == size {
            stream.finish().map_err(ObserverError::from)?;
            self.end = *id;
            self.from_snapshot = Some(*id);
            self.phase = ReadPhase::Log;
        }
        self.servers.record_progress(now, server);
        Ok(())
    }

    /// Returns true if there is no error and false for a retriable one. Fails for a permanent error.
    fn check_error(
        &mut self,
        now: Duration,
        server: &Endpoint,
        error: ErrorCode,
    ) -> Result<bool, ObserverError> {
        let server = server.clone();
        match error {
            ErrorCode::None => Ok(true),
            ErrorCode::ClusterAuthorizationFailed => Err(ObserverError::NotAuthorized { server }),
            ErrorCode::InconsistentClusterId => Err(ObserverError::WrongCluster {
                server,
                expected: self.cluster_id.clone().unwrap_or_default(),
            }),
            ErrorCode::InvalidRequest
            | ErrorCode::UnsupportedVersion
            | ErrorCode::UnknownTopicId
            | ErrorCode::UnknownTopicOrPartition => Err(ObserverError::Rejected { server, error }),
            other => {
                self.handle_failure(now, &server, retriable(format!("returned {other}")));
                Ok(false)
            }
        }
    }

    /// Returns true if the response is from the leader. Otherwise records its leader hint.
    fn check_leader(
        &mut self,
        now: Duration,
        server: &Endpoint,
        error: ErrorCode,
        leader: &LeaderIdAndEpoch,
        endpoints: &[(NodeId, Endpoint)],
    ) -> Result<bool, ObserverError> {
        match error {
            ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch | ErrorCode::UnknownLeaderEpoch => {
                self.servers.handle_leader_hint(now, server, leader, endpoints);
                Ok(false)
            }
            error => self.check_error(now, server, error),
        }
    }
}

/// An error during batch decoding: either a read error or the callback's error.
#[derive(derive_more::From)]
enum DeliveryError<E> {
    #[from]
    Read(ReadError),
    Callback(E),
}

impl<E: From<ObserverError>> DeliveryError<E> {
    fn into_error(self) -> E {
        match self {
            DeliveryError::Read(error) => ObserverError::from(error).into(),
            DeliveryError::Callback(error) => error,
        }
    }
}

fn endpoint(node: NodeId, host: &str, port: i32) -> Option<(NodeId, Endpoint)> {
    let port = u16::try_from(port).ok().filter(|port| *port > 0)?;
    let host = host.to_owned();
    (!host.is_empty()).then_some((node, Endpoint { host, port }))
}

fn invalid_response(server: &Endpoint, problem: impl Into<String>) -> ObserverError {
    ObserverError::InvalidResponse {
        server: server.clone(),
        problem: problem.into(),
    }
}
