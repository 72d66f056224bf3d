//! What brokers in ZooKeeper mode are told, on its way to them: request by request, of which any may be the last.

use std::time::Duration;

use kraft_bridge_migration::online::control_requests::{Errand, Outcome};

use super::brokers::Broker;
use super::ensemble::Fate;
use super::world::{Event, World};
use crate::invariants::Violation;

/// After an errand that failed.
const RETRY: Duration = Duration::from_secs(1);

/// An errand of a process, and how far it has come.
pub(super) struct UnderWay {
    at: usize,
    incarnation: u32,
    /// With the requests that have yet to arrive, the next one last.
    errand: Errand,
    outcome: Outcome,
}

impl World {
    /// Sends off what a node has to tell.
    pub(super) fn send_errands(&mut self, at: usize) {
        let Some(node) = &self.nodes[at] else { return };
        let (incarnation, errands) = (node.incarnation, node.knowledge.borrow_mut().brokers.due());
        for mut errand in errands {
            errand.requests.reverse();
            self.soon(Event::Errand(Box::new(UnderWay {
                at,
                incarnation,
                errand,
                outcome: Outcome::Done,
            })));
        }
    }

    /// Lets the next request arrive, or the node hear what became of all. An errand that nobody waits for goes no further.
    pub(super) fn run_errand(&mut self, mut under_way: Box<UnderWay>) -> Result<(), Violation> {
        let (at, broker, id) = (under_way.at, under_way.errand.broker, under_way.errand.id);
        let node = self.nodes[at].as_ref();
        let Some(node) = node.filter(|node| {
            node.incarnation == under_way.incarnation && node.knowledge.borrow().brokers.waits_for(broker, id)
        }) else {
            return Ok(());
        };
        let Some(request) = under_way.errand.requests.pop() else {
            let outcome = under_way.outcome;
            node.knowledge.borrow_mut().brokers.answered(broker, id, outcome);
            return self.poll(at);
        };
        let fate = self.weather.of_errand(&mut self.random);
        let told = self.brokers.iter_mut().find(|known| known.id == broker);
        let reached = told.and_then(Broker::listening).filter(|_| fate != Fate::Lost);
        let answer = reached
            .map(|told| told.take(&request))
            .filter(|_| fate == Fate::Answered);
        self.note("told", || {
            format!("host{at} to broker {broker}, {answer:?}: {request:?}")
        });
        // One that is refused keeps none of the others back.
        if answer.is_none() {
            under_way.errand.requests.clear();
        }
        if answer != Some(None) {
            under_way.outcome = Outcome::Uncertain;
        }
        match under_way.errand.requests.is_empty() && under_way.outcome != Outcome::Done {
            true => self.after(RETRY, Event::Errand(under_way)),
            false => self.soon(Event::Errand(under_way)),
        }
        Ok(())
    }
}
