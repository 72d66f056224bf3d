//! The rhythm of one subject, and its trial on the restarted brokers.
//!
//! ```text
//! Untested ─taken over while active─▶ Suspect ─moved on a restarted broker─▶ Proven
//!    ▲                                   │
//!    └────── kept moving elsewhere ──────┘
//! ```

use serde::{Deserialize, Serialize};

use super::readings::Reading;
use super::{ESTABLISHED_MS, History, RECOVERY_MS};

/// The number of moves from which a subject has a rate.
const MOVES_MIN: i64 = 4;
/// A subject is occasional if one gap takes more than this part of the time.
const GAP_DIVISOR: i64 = 3;
/// The longest gap of a frequent client: a default commit interval.
pub(super) const FREQUENT_MS: i64 = 7_000;
/// The number of moves that a failing client can still make, with records that it has already fetched or sent.
const LATE_MOVES: u8 = 2;
/// The shortest silence that is unusual.
const SILENCE_MS_MIN: i64 = 10_000;
/// The shortest pause that separates two bursts. A restart causes shorter ones.
const BURST_PAUSE_MS_MIN: i64 = 30_000;
/// The time for which a blocker waits for the search of a log: three samples of a large cluster.
const SEARCH_TIMEOUT_MS: i64 = 30_000;
/// The number of complete samples without a subject, from which it is deleted. One can miss a group that moves.
const MISSES_MIN: u8 = 3;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Trial {
    #[default]
    Untested,
    /// It was active until a restarted broker took over, and has moved this often since.
    Suspect(u8),
    Proven,
}

/// The moves of one subject since its first one. All times are in milliseconds.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Signal {
    watched_ms: i64,
    moves: i64,
    /// The longest gap that has ended. It includes the distance to the sample that showed the move.
    pub(super) gap_ms: i64,
    /// The longest gap without that distance, which is long on a large or overloaded cluster.
    #[serde(default)]
    certain_gap_ms: i64,
    /// The longest pause in its log; `None` if this run has not searched it.
    #[serde(skip)]
    pub(super) pause_ms: Option<i64>,
    /// The time for which it had moved without a pause between bursts, at its last move.
    #[serde(default)]
    uninterrupted_ms: i64,
    /// True if only `plan` or `rehearse` has seen it move.
    #[serde(default)]
    pub(super) may_have_finished: bool,
    /// True if it moved regularly before the restarts.
    pub(super) is_steady: bool,
    pub(super) trial: Trial,
    /// The length of its silence if that has become unusual, in this run or in an earlier one.
    lapse_ms: Option<i64>,
    /// The last [`Reading::exposure`].
    exposure: usize,
    /// It is not stored, because the operator may have repaired the client between two runs.
    #[serde(skip)]
    pub(super) recent: Recent,
}

/// The state of a subject in this run.
#[derive(Clone, Debug, Default)]
pub(super) struct Recent {
    /// The time since the last move in which it could have moved.
    pub(super) silence_ms: i64,
    /// The last two gaps that have ended.
    gaps_ms: [Option<i64>; 2],
    /// True if it has been unreadable since the last move, so that the silence may be due to a restart.
    was_interrupted: bool,
    /// True if it has moved since the current check began.
    pub(super) has_moved: bool,
    pub(super) is_idle: bool,
    /// True if the last sample has it.
    pub(super) is_read: bool,
    misses: u8,
}

impl Signal {
    pub(super) fn add(&mut self, reading: Reading, elapsed_ms: i64) {
        self.trial = match self.trial {
            Trial::Proven => Trial::Proven,
            _ if reading.is_proof => Trial::Proven,
            _ if reading.exposure > self.exposure && self.is_active() => Trial::Suspect(0),
            Trial::Suspect(LATE_MOVES..) if reading.has_moved => Trial::Untested,
            Trial::Suspect(moves) if reading.has_moved => Trial::Suspect(moves + 1),
            unchanged => unchanged,
        };
        self.exposure = reading.exposure;
        self.watched_ms += elapsed_ms;
        let (burst_pause_ms, recent) = (self.burst_pause_ms(), &mut self.recent);
        (recent.is_read, recent.misses, recent.is_idle) = (true, 0, reading.is_idle);
        recent.silence_ms += elapsed_ms;
        if reading.has_moved {
            let is_restart = recent.was_interrupted && recent.silence_ms < RECOVERY_MS;
            if !is_restart {
                self.gap_ms = self.gap_ms.max(recent.silence_ms);
                self.certain_gap_ms = self.certain_gap_ms.max(recent.silence_ms - elapsed_ms);
            }
            recent.gaps_ms = [recent.gaps_ms[1], (self.moves > 0).then_some(recent.silence_ms)];
            self.uninterrupted_ms = if recent.silence_ms >= burst_pause_ms && !is_restart {
                0
            } else {
                self.uninterrupted_ms.saturating_add(recent.silence_ms)
            };
            (self.moves, self.may_have_finished) = (self.moves + 1, false);
            (recent.has_moved, recent.was_interrupted) = (true, false);
        }
        if reading.has_moved || reading.is_idle {
            self.end_silence();
        } else if !self.is_active() {
            self.lapse_ms = self.lapse_ms.max(Some(self.recent.silence_ms));
        }
    }

    /// Adds the search of its log.
    pub(super) fn explain(&mut self, history: &History) {
        self.pause_ms = Some(history.longest_pause_ms());
        // A log that cannot be searched shows no burst, and one with a short retention lacks the earlier records.
        let logged_ms = history
            .uninterrupted_ms(self.burst_pause_ms())
            .unwrap_or(ESTABLISHED_MS);
        self.uninterrupted_ms = self.uninterrupted_ms.max(logged_ms);
    }

    /// Notes the end of the recording in `plan` or `rehearse`. Its current silence is the beginning of a gap.
    pub(super) fn interrupt(&mut self) {
        self.gap_ms = self.gap_ms.max(self.recent.silence_ms);
        self.certain_gap_ms = self.certain_gap_ms.max(self.recent.silence_ms);
        self.may_have_finished = true;
    }

    pub(super) fn end_silence(&mut self) {
        (self.recent.silence_ms, self.lapse_ms) = (0, None);
    }

    /// Counts the silence from an earlier run.
    pub(super) fn resume_silence(&mut self) {
        self.recent.silence_ms = self.lapse_ms.unwrap_or(self.recent.silence_ms);
    }

    /// Notes a sample without this subject.
    pub(super) fn miss(&mut self, is_complete: bool) {
        self.recent.was_interrupted |= self.is_active();
        self.recent.misses = self.recent.misses.saturating_add(is_complete.into());
    }

    /// Begins a new trial, because the brokers restart into another stage.
    pub(super) fn reset_trial(&mut self) {
        (self.trial, self.exposure) = (Trial::Untested, 0);
    }

    /// Returns true if it moved regularly up to its last move, and was first seen at least `age_ms` ago.
    pub(super) fn was_regular(&self, age_ms: i64) -> bool {
        self.moves >= MOVES_MIN
            && !self.may_have_finished
            && self.watched_ms >= age_ms
            && self.gap_ms <= (self.watched_ms - self.recent.silence_ms) / GAP_DIVISOR
    }

    /// Returns true if its silence is usual, or if it may still be recovering from a restart.
    pub(super) fn is_active(&self) -> bool {
        let limit_ms = if self.recent.was_interrupted {
            self.limit_ms()
        } else {
            self.usual_ms()
        };
        self.lapse_ms.is_none() && self.recent.silence_ms < limit_ms
    }

    /// Returns true if it had no steady traffic, and has moved after `other` at a similar rate.
    pub(super) fn has_replaced(&self, other: &Signal) -> bool {
        !self.is_steady
            && self.recent.is_read
            && self.recent.silence_ms < other.recent.silence_ms
            && self
                .recent
                .gaps_ms
                .iter()
                .flatten()
                .any(|&gap| gap <= other.usual_ms())
    }

    pub(super) fn is_deleted(&self) -> bool {
        self.recent.misses >= MISSES_MIN
    }

    /// Returns true if it is steady, readable and has work to do.
    pub(super) fn is_expected(&self) -> bool {
        self.is_steady && self.recent.is_read && !self.recent.is_idle
    }

    /// Returns true if it moves so often that a check can wait for it after the first restart.
    pub(super) fn is_frequent(&self) -> bool {
        self.certain_gap_ms < FREQUENT_MS && !self.has_bursts()
    }

    /// Returns true at the first sign of a pause.
    pub(super) fn is_late(&self) -> bool {
        self.is_expected() && (self.lapse_ms.is_some() || self.recent.silence_ms > 2 * self.gap_ms)
    }

    /// Returns true if its silence is unusual.
    pub(super) fn is_overdue(&self) -> bool {
        self.is_expected() && self.recent.silence_ms >= self.usual_ms().max(SILENCE_MS_MIN)
    }

    /// Returns true if no restart explains its silence either.
    pub(super) fn has_stopped(&self) -> bool {
        self.is_expected() && self.recent.silence_ms >= self.limit_ms()
    }

    /// Returns true if its log may still explain the silence. A search can fail after a leader change, and one sample
    /// can both make a partition a suspect and take it past its limit.
    pub(super) fn awaits_search(&self) -> bool {
        self.pause_ms.is_none() && self.recent.silence_ms - SEARCH_TIMEOUT_MS < self.limit_ms()
    }

    /// Returns true if its log shows longer pauses than its samples.
    pub(super) fn has_bursts(&self) -> bool {
        self.pause_ms > Some(self.longest_random_gap_ms())
    }

    /// Returns true if it is silent after so short an activity that this may have been a burst, and the next one is not
    /// long overdue.
    pub(super) fn may_have_ended_burst(&self) -> bool {
        let is_plausible = |pause_ms| {
            pause_ms < self.burst_pause_ms() || self.recent.silence_ms < self.limit_ms().max(ESTABLISHED_MS)
        };
        self.is_late() && self.uninterrupted_ms < ESTABLISHED_MS && self.pause_ms.is_some_and(is_plausible)
    }

    /// Returns the silence after which it has stopped.
    pub(super) fn limit_ms(&self) -> i64 {
        self.usual_ms().max(RECOVERY_MS)
    }

    fn burst_pause_ms(&self) -> i64 {
        self.longest_random_gap_ms().max(BURST_PAUSE_MS_MIN)
    }

    fn usual_ms(&self) -> i64 {
        self.longest_random_gap_ms()
            .max(self.pause_ms.unwrap_or(0).saturating_mul(2))
    }

    fn longest_random_gap_ms(&self) -> i64 {
        // With random arrivals, a gap exceeds k times the longest of n others once in C(n + k, k) cases. This factor
        // makes that at least 7,000.
        self.gap_ms.saturating_mul(3 + 60 / self.moves.max(1))
    }
}
