//! The leader's tracking of replica progress and of the high watermark.
//!
//! A fetch offset acknowledges that all records below it are durable on that replica. Records are committed
//! when a majority of the voters has them, provided that they include the first record of the current epoch.
//! A leader that is not a voter does not count itself.
//!
//! Source: KIP-595, KIP-836, KIP-853.

use std::time::Duration;

use kraft_bridge_protocol::Offset;

use super::effects::Effect;
use super::roles::{Leader, ReplicaProgress, Role};
use super::{Raft, ReplicaKey, VoterSet};

/// Time without a fetch after which an observer is removed.
const OBSERVER_SESSION_TIMEOUT: Duration = Duration::from_secs(300);

impl Raft {
    /// Returns the key for a replica's progress. A voter uses its key from the voter set, so that a static
    /// voter with a new directory replaces its old entry.
    fn progress_key(&self, replica: ReplicaKey) -> ReplicaKey {
        match self.voters.current().get(replica.id) {
            Some(voter) if self.voters.current().contains(replica) => ReplicaKey {
                id: replica.id,
                directory: voter.directory,
            },
            _ => replica,
        }
    }

    /// Updates a replica's progress after a valid fetch.
    pub(super) fn record_fetch(&mut self, replica: ReplicaKey, from: Offset) {
        let key = self.progress_key(replica);
        let (now, end) = (self.now, self.log.end);
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        let progress = leader.replicas.entry(key).or_default();
        let previous = progress.last_fetch;
        if from >= end {
            progress.last_caught_up = Some(now.wall);
        } else if progress.leader_end > Offset(0) && from >= progress.leader_end {
            progress.last_caught_up = progress.last_caught_up.max(previous);
        }
        *progress = ReplicaProgress {
            directory: replica.directory,
            end: Some(from),
            last_fetch: Some(now.wall),
            last_fetch_elapsed: now.elapsed,
            last_caught_up: progress.last_caught_up,
            leader_end: end,
        };
        self.record_voter_contact(key);
        self.advance_high_watermark();
    }

    /// Counts a voter toward the check-quorum majority. FetchSnapshot counts like Fetch.
    pub(super) fn record_voter_contact(&mut self, replica: ReplicaKey) {
        if !self.voters.current().contains(replica) {
            return;
        }
        let local_count = usize::from(self.is_voter());
        let needed = self.voters.current().majority() - local_count;
        let deadline = self.after(self.config.timeouts.fetch * 3 / 2);
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        leader.unacknowledged.remove(&replica.id);
        leader.fetched.insert(replica.id);
        // A leader that stalled past the deadline may have been replaced, so earlier fetches must not reset
        // the timer.
        if leader.fetched.len() >= needed && leader.check_quorum_deadline > self.now.elapsed {
            leader.fetched.clear();
            leader.check_quorum_deadline = deadline;
        }
    }

    /// Advances the high watermark to the offset that a majority of the voters has reached.
    pub(super) fn advance_high_watermark(&mut self) {
        let Role::Leader(leader) = &self.role else { return };
        let local = self.config.replica;
        let is_voter = self.is_voter();
        let mut local_end = self.durable_end;
        if mutant!(CountsUnflushedRecords) {
            local_end = self.log.end;
        }
        let end_offset = |voter: ReplicaKey| {
            if voter.id == local.id && is_voter {
                return Some(local_end);
            }
            leader.replicas.get(&voter).and_then(|progress| progress.end)
        };
        let mut voters = self.voters.current();
        if mutant!(CountsPreviousVoters)
            && let Some(latest) = self.voters.latest_offset()
        {
            voters = self.voters.before(latest).1;
        }
        let mut ends: Vec<Option<Offset>> = voters.keys().map(end_offset).collect();
        if mutant!(CountsObservers) {
            let observers = leader
                .replicas
                .iter()
                .filter(|(replica, _)| !voters.contains(**replica));
            ends.extend(observers.map(|(_, progress)| progress.end));
        }
        ends.sort_by(|left, right| right.cmp(left));
        let needed = (voters.len() / 2).saturating_sub(usize::from(mutant!(CommitsByMinority)));
        let Some(Some(committed)) = ends.get(needed).copied() else {
            return;
        };
        // Records of earlier epochs are committed only together with a record of this epoch.
        let is_current_epoch = committed > leader.epoch_start || mutant!(CommitsOldEpochs);
        if is_current_epoch && leader.high_watermark.is_none_or(|known| known < committed) {
            self.commit(committed);
        }
    }

    fn commit(&mut self, end: Offset) {
        let Role::Leader(leader) = &mut self.role else {
            return;
        };
        leader.high_watermark = Some(end);
        leader.uncommitted = leader.uncommitted.split_off(&Offset(end.0 + 1));
        self.is_high_watermark_known = true;
        self.raise_high_watermark(end);
        self.complete_delayed_fetches();
        self.finish_change();
    }

    /// Sets the high watermark if `to` is higher.
    pub(super) fn raise_high_watermark(&mut self, to: Offset) {
        if to > self.high_watermark {
            self.high_watermark = to;
            self.emit(Effect::HighWatermark(to));
        }
    }
}

impl Leader {
    /// Removes the observers whose session has expired.
    pub(super) fn expire_observers(&mut self, voters: &VoterSet, now: Duration) {
        self.replicas.retain(|replica, progress| {
            voters.contains(*replica) || progress.last_fetch_elapsed + OBSERVER_SESSION_TIMEOUT > now
        });
    }
}
