//! Chooses the brokers that the next action of a rolling restart applies to.
//!
//! An interruption can leave the brokers of a batch in different states. Those that are down return first and
//! together, whatever the pace of the run.

use itertools::Itertools;
use kraft_bridge_health::Parallel;
use kraft_bridge_protocol::NodeId;

use super::gates::{Gate, named, select};
use super::history::Process;
use super::rolling::Part;
use super::situation::Situation;
use super::step::Setup;

/// The state of a broker's restart, from the most urgent to the least.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum State {
    /// Its stop affects no client.
    Down,
    Stopped,
    /// An earlier start may still succeed.
    MaybeBooting,
    /// It has only one of an open port and a session, so its stop waits for the other brokers.
    PartlyUp,
    Started,
    Live,
}

impl Situation<'_> {
    /// Returns the next part of a restart and its brokers, given the most urgent of the `pending` ones.
    pub(super) fn next_batch(
        &self,
        first: NodeId,
        pending: &[NodeId],
        setup: Setup,
    ) -> Gate<(Part, Vec<NodeId>)> {
        let candidates = self.candidates(first, pending)?.into_iter();
        let brokers = candidates.min_set_by_key(|&id| self.state(id, setup));
        Ok(match self.state(brokers[0], setup) {
            State::Down | State::PartlyUp => (Part::Stop, brokers),
            State::Stopped => (Part::Start, brokers),
            State::MaybeBooting => self.are_not_booting(&brokers).map(|()| (Part::Stop, brokers))?,
            State::Started => (Part::Await, brokers),
            State::Live => (Part::Stop, self.live_batch(&brokers)?),
        })
    }

    /// Returns a warning if `--parallel rack` cannot group some of these brokers.
    pub(super) fn rack_warning(&self, brokers: &[NodeId]) -> Option<String> {
        let live = &self.health().ok()?.brokers;
        let alone = select(brokers, |id| {
            live.get(&id).is_some_and(|broker| broker.rack.is_none())
        });
        (self.pacer.parallel() == Parallel::Rack && !alone.is_empty()).then(|| {
            format!(
                "--parallel rack has no effect on {} without broker.rack; --parallel N needs no racks",
                named("broker", &alone)
            )
        })
    }

    /// Returns `first`, and the brokers that may restart with it. A broker that has failed restarts alone.
    fn candidates(&self, first: NodeId, pending: &[NodeId]) -> Gate<Vec<NodeId>> {
        let own = select(pending, |id| id == first || self.done.includes(id));
        let begun = select(pending, |id| self.history.process(id) != Process::Ready);
        Ok(if begun.is_empty() && self.are_live(&[first]).is_ok() {
            pending.to_vec()
        } else if begun.contains(&first) && begun != own && self.share_no_partition(&begun)? {
            begun
        } else {
            own
        })
    }

    /// Returns true if the order in which the brokers return cannot affect a leader election.
    fn share_no_partition(&self, brokers: &[NodeId]) -> Gate<bool> {
        Ok(!self.partitions()?.iter().any(|it| it.is_shared_by(brokers)))
    }

    fn state(&self, broker: NodeId, setup: Setup) -> State {
        let is_rejected = self.observation.is_rejected(broker);
        match self.next_part(broker, setup, self.are_serving(&[broker], setup.stage).is_err()) {
            Part::Start => State::Stopped,
            Part::Await => State::Started,
            Part::Stop if self.are_live(&[broker]).is_ok() => State::Live,
            Part::Stop if self.can_interrupt(broker, setup, is_rejected).is_err() => State::MaybeBooting,
            Part::Stop if self.is_down(broker) => State::Down,
            Part::Stop => State::PartlyUp,
        }
    }

    fn live_batch(&self, brokers: &[NodeId]) -> Gate<Vec<NodeId>> {
        let controller = self.observation.zookeeper_controller;
        let mut batch = self
            .health()?
            .restart_set(brokers, controller, self.pacer.parallel());
        batch.truncate(self.pacer.restarts_left());
        batch.sort_unstable();
        if batch.is_empty() {
            // The gate of the first broker reports why none can stop.
            batch.extend(brokers.iter().min_by_key(|&&id| Some(id) == controller));
        }
        Ok(batch)
    }
}
