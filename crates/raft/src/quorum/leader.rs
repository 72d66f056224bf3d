//! The leader's duties: starting its epoch, appending, and resigning when no majority fetches.
//!
//! Records are sent to followers before they are durable on the leader, which counts itself only after its
//! flush. One flush runs at a time and covers all earlier appends, so appends share a sync without lingering.
//!
//! Source: KIP-595, KIP-853.

use std::collections::BTreeSet;
use std::time::Duration;

use kraft_bridge_protocol::batch::{BATCH_BYTES_MAX, Batch, BatchBuilder, BatchHeader};
use kraft_bridge_protocol::control::{ControlRecord, KRaftVersion, LeaderChange, LeaderChangeVoter};
use kraft_bridge_protocol::{Epoch, NodeId, Offset};

use super::Raft;
use super::effects::{AppendError, AppendId, Effect};
use super::roles::{Leader, Role};

impl Raft {
    /// Appends the first batch of an epoch: the LeaderChange record and, if needed, the voter set.
    pub(super) fn begin_epoch(&mut self, granting: &BTreeSet<NodeId>) {
        let to_voters = |ids: &mut dyn Iterator<Item = NodeId>| {
            ids.map(|voter_id| LeaderChangeVoter {
                voter_id,
                ..Default::default()
            })
            .collect()
        };
        let mut records = vec![ControlRecord::LeaderChange(LeaderChange {
            leader_id: self.local_id(),
            voters: to_voters(&mut self.voters.current().ids()),
            granting_voters: to_voters(&mut granting.iter().copied()),
            ..Default::default()
        })];
        records.extend(self.voters_to_write());
        self.append_control(&records);
    }

    /// Returns the voter records missing from the log: the bootstrap snapshot's voter set, or one with this
    /// node's updated entry.
    fn voters_to_write(&self) -> Vec<ControlRecord> {
        let kraft_version = self.voters.kraft_version();
        if kraft_version == 0 {
            return Vec::new();
        }
        let voters = self.voters.current();
        let is_out_of_date = self.is_entry_out_of_date();
        let is_in_log = self
            .voters
            .latest_offset()
            .is_some_and(|offset| offset >= Offset(0));
        if is_in_log && !is_out_of_date {
            return Vec::new();
        }
        let voters = if is_out_of_date {
            voters.with(self.local_id(), self.local_entry())
        } else {
            voters.clone()
        };
        let version = KRaftVersion {
            kraft_version,
            ..Default::default()
        };
        vec![ControlRecord::KRaftVersion(version), voters.record()]
    }

    /// Appends control records as one batch.
    pub(super) fn append_control(&mut self, records: &[ControlRecord]) {
        let mut batch = BatchBuilder::default();
        for record in records {
            let (key, value) = record.encode();
            batch.push(Some(&key), &value);
        }
        let bytes = self.finish_batch(&mut batch, true);
        self.append(bytes);
    }

    fn finish_batch(&self, batch: &mut BatchBuilder, control: bool) -> Vec<u8> {
        batch.finish(BatchHeader {
            base_offset: self.log.end,
            epoch: self.epoch,
            timestamp: self.now.wall,
            control,
        })
    }

    fn append(&mut self, bytes: Vec<u8>) {
        let length = bytes.len();
        self.extend_outline(&bytes);
        if let Role::Leader(leader) = &mut self.role {
            leader.uncommitted.insert(self.log.end, length);
        }
        self.emit(Effect::Append(bytes.into()));
        self.complete_delayed_fetches();
    }

    /// Extends the outline with complete batches that are valid and continue the log.
    pub(super) fn extend_outline(&mut self, bytes: &[u8]) {
        let mut rest = bytes;
        while !rest.is_empty() {
            let (batch, length) = Batch::decode(rest).expect("the batch was validated or built locally");
            let header = batch.header;
            self.log.epochs.add(header.epoch, header.base_offset);
            self.log.end = batch.end_offset();
            if header.control {
                self.read_controls(&batch);
            }
            rest = &rest[length..];
        }
    }

    fn read_controls(&mut self, batch: &Batch<'_>) {
        for record in batch.records().filter_map(Result::ok) {
            let Some(key) = record.key else { continue };
            match ControlRecord::decode(key, record.value) {
                Ok(control) => self.replay_control(record.offset, &control),
                Err(error) => {
                    tracing::warn!(offset = %record.offset, %error, "Ignoring control record that cannot be decoded")
                }
            }
        }
    }

    fn replay_control(&mut self, offset: Offset, control: &ControlRecord) {
        self.voters.replay(offset, control);
        if matches!(control, ControlRecord::Voters(_)) {
            self.voters_changed();
        }
    }

    /// Updates the role after a voter set change. Only a node that may be a candidate has an election timer.
    pub(super) fn voters_changed(&mut self) {
        let is_electable = self.is_electable();
        let election = is_electable.then(|| self.election_deadline());
        let others = self.other_voters();
        self.has_had_peers |= !others.is_empty();
        match &mut self.role {
            Role::Prospective(_) if !is_electable => self.abandon_pre_vote(),
            Role::Candidate(_) if !is_electable => self.become_unattached(self.epoch, None),
            Role::Unattached(unattached) if unattached.election_deadline.is_some() != election.is_some() => {
                unattached.election_deadline = election;
            }
            Role::Leader(_) => self.prune_replicas(),
            Role::Resigned(resigned) => resigned.unacknowledged.retain(|voter| others.contains(voter)),
            _ => {}
        }
        self.persist();
    }

    pub(super) fn handle_append(&mut self, id: AppendId, epoch: Epoch, batch: BatchBuilder) {
        let outcome = self.try_append(epoch, batch);
        self.emit(Effect::Appended { id, outcome });
    }

    fn try_append(&mut self, epoch: Epoch, mut batch: BatchBuilder) -> Result<(Offset, Offset), AppendError> {
        let Role::Leader(leader) = &self.role else {
            return Err(AppendError::NotLeader);
        };
        if epoch != self.epoch || self.is_shutting_down {
            return Err(AppendError::NotLeader);
        }
        if leader.uncommitted.values().sum::<usize>() >= self.config.uncommitted_bytes_max {
            return Err(AppendError::Full);
        }
        if batch.length() > BATCH_BYTES_MAX {
            return Err(AppendError::TooLarge);
        }
        let base = self.log.end;
        if batch.count() > 0 {
            let bytes = self.finish_batch(&mut batch, false);
            self.append(bytes);
        }
        Ok((base, self.log.end))
    }

    pub(super) fn handle_flushed(&mut self, durable_end: Offset) {
        self.is_flushing = false;
        self.durable_end = durable_end;
        self.advance_high_watermark();
    }

    /// Sends the requests that the current role needs, and starts a flush if one is due.
    pub(super) fn poll(&mut self) {
        self.request_votes();
        self.notify_voters();
        self.maybe_update_entry();
        self.fetch();
        if !self.is_flushing && self.durable_end < self.log.end {
            self.is_flushing = true;
            self.emit(Effect::Flush);
        }
    }

    pub(super) fn leader_deadline(&self, leader: &Leader) -> Duration {
        let delayed = leader.delayed_fetches.iter().map(|delayed| delayed.deadline);
        let timers = leader.announce_deadline.min(leader.check_quorum_deadline);
        let change = leader.change.as_ref().map(|change| change.deadline);
        delayed.chain(change).fold(timers, Duration::min)
    }

    pub(super) fn expire_leader(&mut self) {
        if self.was_removed() {
            self.resign();
            return;
        }
        self.expire_change();
        let others = self.other_voters();
        let voters = self.voters.current();
        let now = self.now.elapsed;
        let timeouts = self.config.timeouts;
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        if leader.announce_deadline <= now {
            leader.announce_deadline = now + timeouts.fetch / 2;
            leader.unacknowledged = others.clone();
            leader.expire_observers(voters, now);
        }
        if others.is_empty() || mutant!(SkipsCheckQuorum) {
            // Without other voters there is no quorum to check.
            leader.check_quorum_deadline = now + timeouts.fetch * 3 / 2;
        }
        if leader.check_quorum_deadline <= now {
            tracing::warn!(node = %self.local_id(), epoch = %self.epoch, "Resigning because a majority of the voters has not fetched in time");
            self.resign();
            return;
        }
        self.expire_delayed_fetches();
    }
}
