//! Leaders in migration mode that can no longer change their ISRs.
//!
//! When the kind of controller changes, the thread that sends a broker's AlterPartition requests can die (seen on 3.9.2).
//! Only a restart replaces it. That restart is an ordinary one of the current step, so a resumed run completes it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use kraft_bridge_health::{BrokerMode, PartitionHealth, Phase};
use kraft_bridge_protocol::{NodeId, Timestamp};

use super::gates::{Gate, no_partitions, partition_list};
use super::history::Process;
use super::situation::{Decision, Situation, elapsed};
use super::step::Group;
use super::{Action, Options};

/// The time without an ISR expansion after which a leader's threads are read. It doubles with each reading.
const INSPECTION_DELAY: Duration = Duration::from_secs(10);
/// That time if the operator may have to run the task.
const MANUAL_INSPECTION_DELAY: Duration = Duration::from_secs(60);

/// The leaders that delay the current step.
#[derive(Clone, Debug, Default)]
pub(super) struct Stalls {
    suspects: BTreeMap<NodeId, Suspect>,
    /// The stalled leaders that were stopped. None is stopped twice.
    repaired: BTreeSet<NodeId>,
}

#[derive(Clone, Debug)]
struct Suspect {
    /// The number of live replicas outside of its ISRs.
    left_out: usize,
    /// The time since which that number has not decreased.
    since: Timestamp,
    inspections: u32,
    is_stalled: bool,
}

impl Stalls {
    /// Takes the result of [`Situation::suspect_leaders`]. A leader that has expanded an ISR is not stalled.
    pub(super) fn update(&mut self, leaders: BTreeMap<NodeId, usize>, since: Timestamp) {
        self.suspects
            .retain(|id, it| leaders.get(id).is_some_and(|count| *count >= it.left_out));
        for (id, left_out) in leaders.into_iter().filter(|(id, _)| !self.repaired.contains(id)) {
            let new = Suspect {
                left_out,
                since,
                inspections: 0,
                is_stalled: false,
            };
            self.suspects.entry(id).or_insert(new).left_out = left_out;
        }
    }

    /// Returns the suspects whose threads must be read now.
    pub(super) fn take_due(&mut self, options: Options, now: Timestamp) -> Vec<NodeId> {
        let delay = options
            .timeout
            .map_or(MANUAL_INSPECTION_DELAY, |it| INSPECTION_DELAY.min(it / 2));
        let mut due = Vec::new();
        for (id, suspect) in self.suspects.iter_mut().filter(|(_, it)| !it.is_stalled) {
            if elapsed(suspect.since, now) >= delay * 2_u32.saturating_pow(suspect.inspections) {
                suspect.inspections += 1;
                due.push(*id);
            }
        }
        due
    }

    /// Notes whether a suspect has lost a thread. Returns a warning if that is unknown.
    pub(super) fn inspect(&mut self, id: NodeId, has_lost_thread: Option<bool>) -> Option<String> {
        let suspect = self.suspects.get_mut(&id)?;
        suspect.is_stalled = has_lost_thread == Some(true);
        (has_lost_thread.is_none() && suspect.inspections == 1).then(|| format!(
            "the threads of broker {id} were not checked; if its log shows that its alter-partition-channel-manager \
             has stopped, it cannot change its ISRs until you restart it"
        ))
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
    /// Returns the number of live replicas that each leader in migration mode keeps out of its ISRs; `None` if unknown.
    pub(super) fn suspect_leaders(&self) -> Option<BTreeMap<NodeId, usize>> {
        let (live, mut leaders) = (&self.health().ok()?.brokers, BTreeMap::new());
        let has_changed_controller = matches!(self.phase().ok()?, Phase::DualWrite | Phase::RolledBack);
        let is_exposed = |id: &NodeId| {
            has_changed_controller && live.get(id).is_some_and(|it| it.mode == BrokerMode::Migration)
        };
        for partition in self.partitions().ok()? {
            let left_out = partition
                .replicas
                .iter()
                .filter(|id| !partition.isr.contains(id) && live.contains_key(id));
            if let (Some(leader), count @ 1..) = (partition.leader.filter(is_exposed), left_out.count()) {
                *leaders.entry(leader).or_default() += count;
            }
        }
        Some(leaders)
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
            "broker {leader} has lost a thread that sends its requests to the controller, and no longer expands its \
             ISRs; restarting it now"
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

    #[test]
    fn leader_is_stalled_only_without_progress_and_without_its_thread() {
        let (id, mut stalls) = (NodeId(1), Stalls::default());
        stalls.update([(id, 2)].into(), Timestamp(0));
        for has_lost_thread in [None, Some(false), Some(true)] {
            stalls.inspect(id, has_lost_thread);
            assert_eq!(stalls.is_stalled(id), has_lost_thread == Some(true));
        }
        stalls.update([(id, 1)].into(), Timestamp(1));
        assert!(!stalls.is_stalled(id));
    }
}
