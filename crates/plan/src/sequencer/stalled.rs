//! Leaders in migration mode that can no longer change their ISRs.
//!
//! When the kind of controller changes, a broker can lose an AlterPartition request, or the thread that sends them (seen on
//! 3.9.2). The result is the same: followers have all records, and stay outside of the ISRs. Only a restart repairs that.
//! It is an ordinary one of the current step, so a resumed run completes it.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::time::Duration;

use kraft_bridge_health::{BrokerMode, PartitionHealth, Phase};
use kraft_bridge_protocol::{NodeId, Timestamp};

use super::gates::{Gate, no_partitions, partition_list};
use super::history::Process;
use super::situation::{Decision, Situation, elapsed};
use super::step::Group;
use super::{Action, Options};

/// The time without an ISR expansion after which the followers' offsets are read, and the interval between readings.
const READ_INTERVAL: Duration = Duration::from_secs(5);
/// The time that a leader has to add followers that have caught up. Its requests can wait in a busy controller's queue.
const EXPANSION_TIMEOUT: Duration = Duration::from_secs(60);

/// The live replicas outside of the ISRs, by leader. Each is a partition's name and a broker.
pub type Followers = BTreeMap<NodeId, Vec<(String, NodeId)>>;

/// The leaders whose [`Followers`] all have the committed records, each with the sum of those followers' log end offsets.
pub type CaughtUp = BTreeMap<NodeId, i64>;

/// The leaders that delay the current step.
#[derive(Clone, Debug, Default)]
pub(super) struct Stalls {
    suspects: BTreeMap<NodeId, Suspect>,
    /// The number of leaders with incomplete ISRs, in any mode.
    leaders: usize,
    /// The stalled leaders that were stopped. None is stopped twice.
    repaired: BTreeSet<NodeId>,
}

#[derive(Clone, Debug)]
struct Suspect {
    followers: Vec<(String, NodeId)>,
    /// The time of the last reading, or of the last expansion.
    read_at: Timestamp,
    /// The time for which readings have shown the followers to be caught up, and the result of the first.
    caught_up: Option<(Duration, i64)>,
    is_stalled: bool,
    has_warned: bool,
}

impl Stalls {
    /// Takes the result of [`Situation::followers_outside_isrs`]. A leader that has expanded an ISR is not stalled.
    pub(super) fn update(&mut self, mut leaders: Followers, exposed: &BTreeSet<NodeId>, now: Timestamp) {
        self.leaders = leaders.len();
        leaders.retain(|id, _| exposed.contains(id) && !self.repaired.contains(id));
        self.suspects
            .retain(|id, it| leaders.get(id) == Some(&it.followers));
        for (id, followers) in leaders {
            let new = Suspect {
                followers,
                read_at: now,
                caught_up: None,
                is_stalled: false,
                has_warned: false,
            };
            self.suspects.entry(id).or_insert(new);
        }
    }

    /// Returns the followers whose offsets must be read now.
    pub(super) fn due(&self, now: Timestamp) -> Followers {
        let is_due = |it: &Suspect| !it.is_stalled && elapsed(it.read_at, now) >= READ_INTERVAL;
        let due = self.suspects.iter().filter(|(_, it)| is_due(it));
        due.map(|(id, it)| (*id, it.followers.clone())).collect()
    }

    /// Takes the result of a reading of the followers of leader `id`. Returns a warning if it allows no decision.
    pub(super) fn note_offsets(
        &mut self,
        id: NodeId,
        result: &Result<CaughtUp, String>,
        options: Options,
        now: Timestamp,
    ) -> Option<String> {
        let suspect = self.suspects.get_mut(&id)?;
        // A long gap between two readings can be an outage of the controller.
        let gap = elapsed(mem::replace(&mut suspect.read_at, now), now).min(2 * READ_INTERVAL);
        let doubt = match result.as_ref().map(|it| it.get(&id)) {
            Ok(Some(&offsets)) => {
                let earlier = suspect.caught_up.map(|(time, first)| (time + gap, first));
                let (time, first) = *suspect
                    .caught_up
                    .insert(earlier.unwrap_or((Duration::ZERO, offsets)));
                // The restart must begin before the gate times out.
                let timeout = options
                    .timeout
                    .map_or(EXPANSION_TIMEOUT, |it| EXPANSION_TIMEOUT.min(it / 4));
                if time < timeout {
                    return None;
                }
                // Without new records, a follower that cannot fetch seems to have caught up, with every leader.
                suspect.is_stalled = offsets != first || self.leaders == 1;
                (!suspect.is_stalled).then(|| "the followers' logs show no failed fetches".to_owned())?
            }
            Ok(None) => {
                suspect.caught_up = None;
                return None;
            }
            Err(problem) => format!("its followers have caught up, which was not checked ({problem})"),
        };
        let warning = format!("broker {id} is not expanding its ISRs; restart it if {doubt}");
        (!mem::replace(&mut suspect.has_warned, true)).then_some(warning)
    }

    pub(super) fn note_stop(&mut self, id: NodeId) {
        if self.suspects.remove(&id).is_some_and(|it| it.is_stalled) {
            self.repaired.insert(id);
        }
    }

    fn is_stalled(&self, id: NodeId) -> bool {
        self.suspects.get(&id).is_some_and(|it| it.is_stalled)
    }
}

impl Situation<'_> {
    /// Returns the followers that could join an ISR; `None` if they are unknown. A reassignment may be throttled, so its
    /// replicas do not count.
    pub(super) fn followers_outside_isrs(&self) -> Option<Followers> {
        let (health, mut leaders) = (self.health().ok()?, Followers::new());
        let has_controller = match self.phase().ok()? {
            phase if phase == Phase::RolledBack || self.is_released() => {
                self.zookeeper_brokers().ok()?;
                self.observation.zookeeper_controller.is_some()
            }
            phase => phase == Phase::DualWrite,
        };
        if !has_controller {
            return Some(leaders);
        }
        let is_live = |id: &NodeId| health.brokers.contains_key(id);
        for partition in self.partitions().ok()?.iter().filter(|it| !it.is_reassigning) {
            let outside = partition.replicas.iter().filter(|id| !partition.isr.contains(id));
            for &follower in outside.filter(|id| is_live(id)) {
                if let Some(leader) = partition.leader.filter(is_live) {
                    let followers = leaders.entry(leader).or_default();
                    followers.push((partition.name.clone(), follower));
                }
            }
        }
        Some(leaders)
    }

    /// Returns the brokers that can stall.
    pub(super) fn brokers_in_migration_mode(&self) -> BTreeSet<NodeId> {
        let live = self.health().into_iter().flat_map(|it| &it.brokers);
        let exposed = live.filter(|(_, it)| it.mode == BrokerMode::Migration);
        exposed.map(|(id, _)| *id).collect()
    }

    /// Returns the stop of a stalled leader, unless another broker has to return first.
    pub(super) fn stop_stalled_leader(&self) -> Gate<Option<Decision>> {
        let brokers = Group::Brokers.ids(self.manifest);
        let is_stopped =
            |id: &NodeId| self.done.stopped.contains(id) && self.history.process(*id) == Process::Stopped;
        let are_up = self.are_live(&brokers).is_ok() && !brokers.iter().any(is_stopped);
        let Some(leader) = brokers
            .into_iter()
            .find(|&id| are_up && self.done.stalls.is_stalled(id))
        else {
            return Ok(None);
        };
        let mut warnings = vec![format!(
            "broker {leader} no longer adds followers to its ISRs, although they have caught up; restarting it now"
        )];
        self.keeps_clean_leaders(leader)?;
        warnings.extend(self.can_stop_brokers(&[leader])?);
        let risk = self.health()?.restart_risk(&[leader].into()).unwrap_or_default();
        if !risk.lagging.is_empty() {
            warnings.push(format!(
                "stopping broker {leader} takes {} below min.insync.replicas, until a working leader expands the ISR",
                partition_list(&risk.lagging)
            ));
        }
        Ok(Some(Decision::Execute(Action::Stop(vec![leader]), warnings)))
    }

    /// Opens unless the stop of a stalled `leader` would elect a replica that lacks records.
    fn keeps_clean_leaders(&self, leader: NodeId) -> Gate {
        let is_at_risk =
            |it: &&PartitionHealth| it.allows_unclean_election && it.isr == [leader] && it.replicas.len() > 1;
        let names = Vec::from_iter(self.partitions()?.iter().filter(is_at_risk).map(|it| &it.name));
        no_partitions(&names, |list| {
            format!(
                "broker {leader} no longer expands its ISRs and must restart, but is the only in-sync replica of {list}; \
                 set unclean.leader.election.enable=false for those topics, and the run continues"
            )
        })
    }

    /// Returns those of the `lagging` partitions that waiting can help, because their leaders are not stalled.
    pub(super) fn catching_up<'n>(&self, lagging: &'n [String]) -> Vec<&'n String> {
        let is_stalled = |it: &&PartitionHealth| it.leader.is_some_and(|id| self.done.stalls.is_stalled(id));
        let stalled = self.partitions().unwrap_or_default().iter().filter(is_stalled);
        let stalled = BTreeSet::from_iter(stalled.map(|it| &it.name));
        lagging.iter().filter(|name| !stalled.contains(name)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEADER: NodeId = NodeId(1);

    /// The number of readings, five seconds apart, that cover [`EXPANSION_TIMEOUT`].
    const READINGS: usize = 13;

    fn followers(leaders: i32, partitions: usize) -> Followers {
        let followers = vec![("a-0".to_owned(), NodeId(9)); partitions];
        (1..=leaders).map(|id| (NodeId(id), followers.clone())).collect()
    }

    /// Reads the followers of `leaders` leaders every five seconds. Returns the result and the number of warnings.
    fn judge(leaders: i32, count: usize, reading: fn(i64) -> Result<Option<i64>, String>) -> (Stalls, usize) {
        let (mut stalls, mut warnings) = (Stalls::default(), 0);
        stalls.update(followers(leaders, 2), &[LEADER].into(), Timestamp(0));
        for index in (1..).take(count) {
            let now = Timestamp(index * 5000);
            assert_eq!(stalls.due(now).len(), 1);
            let result = reading(index).map(|sum| CaughtUp::from_iter(sum.map(|sum| (LEADER, sum))));
            let warning = stalls.note_offsets(LEADER, &result, Options::default(), now);
            warnings += usize::from(warning.is_some());
        }
        (stalls, warnings)
    }

    #[test]
    fn leader_is_stalled_if_its_followers_stay_caught_up() {
        let is_stalled = |leaders, count, reading| judge(leaders, count, reading).0.is_stalled(LEADER);
        assert!(is_stalled(2, READINGS, |index| Ok(Some(index))));
        assert!(is_stalled(1, READINGS, |_| Ok(Some(7))));
        assert!(!is_stalled(1, READINGS - 1, |index| Ok(Some(index))));
        assert!(!is_stalled(1, READINGS + 1, |index| Ok(
            Some(index).filter(|it| *it != 2)
        )));
    }

    #[test]
    fn doubt_causes_one_warning_and_no_restart() {
        let idle = judge(2, 2 * READINGS, |_| Ok(Some(7)));
        let unreadable = judge(1, 2 * READINGS, |_| Err("timeout".to_owned()));
        for (stalls, warnings) in [idle, unreadable] {
            assert_eq!((stalls.is_stalled(LEADER), warnings), (false, 1));
        }
    }

    #[test]
    fn gap_between_readings_is_no_evidence() {
        let (mut stalls, _) = judge(1, 1, |_| Ok(Some(7)));
        stalls.note_offsets(
            LEADER,
            &Ok([(LEADER, 8)].into()),
            Options::default(),
            Timestamp(600_000),
        );
        assert!(!stalls.is_stalled(LEADER));
    }

    #[test]
    fn expansion_clears_the_suspicion() {
        let (mut stalls, _) = judge(1, READINGS, |index| Ok(Some(index)));
        stalls.update(followers(1, 1), &[LEADER].into(), Timestamp(70_000));
        assert!(!stalls.is_stalled(LEADER));
    }
}
