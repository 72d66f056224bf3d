//! Delivery of control requests to ZooKeeper-mode brokers. They are sent one at a time, and any one can be
//! lost.

use std::time::Duration;

use kraft_bridge_migration::online::control_requests::{BatchOutcome, ControlRequestBatch};

use super::brokers::Broker;
use super::ensemble::RequestOutcome;
use super::world::{Event, World};
use crate::invariants::Violation;

/// Delay after a failed batch of control requests.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

/// A batch of control requests in flight.
pub(super) struct InFlightBatch {
    index: usize,
    incarnation: u32,
    /// The batch with its undelivered requests, in reverse order.
    batch: ControlRequestBatch,
    outcome: BatchOutcome,
}

impl World {
    /// Sends a node's pending control requests.
    pub(super) fn send_control_requests(&mut self, index: usize) {
        let Some(node) = &self.nodes[index] else { return };
        let (incarnation, batches) = (node.incarnation, node.shared.borrow_mut().brokers.poll());
        for mut batch in batches {
            batch.requests.reverse();
            self.schedule_soon(Event::ControlRequest(Box::new(InFlightBatch {
                index,
                incarnation,
                batch,
                outcome: BatchOutcome::Done,
            })));
        }
    }

    /// Delivers the next request, or reports the batch's outcome to the node. Abandoned batches are dropped.
    pub(super) fn deliver_control_request(
        &mut self,
        mut in_flight: Box<InFlightBatch>,
    ) -> Result<(), Violation> {
        let (index, broker, id) = (in_flight.index, in_flight.batch.broker, in_flight.batch.id);
        let node = self.nodes[index].as_ref();
        let Some(node) = node.filter(|node| {
            node.incarnation == in_flight.incarnation && node.shared.borrow().brokers.is_in_flight(broker, id)
        }) else {
            return Ok(());
        };
        let Some(request) = in_flight.batch.requests.pop() else {
            let outcome = in_flight.outcome;
            node.shared
                .borrow_mut()
                .brokers
                .handle_outcome(broker, id, outcome);
            return self.poll(index);
        };
        let delivery = self.faults.control_request_outcome(&mut self.random);
        let target = self.brokers.iter_mut().find(|known| known.id == broker);
        let reached = target
            .and_then(Broker::control_handler)
            .filter(|_| delivery != RequestOutcome::Lost);
        let response = reached
            .map(|target| target.handle(&request))
            .filter(|_| delivery == RequestOutcome::Delivered);
        self.record("control requests", || {
            format!("host{index} to broker {broker}, {response:?}: {request:?}")
        });
        // A lost request or response ends the batch; a rejected request does not.
        if response.is_none() {
            in_flight.batch.requests.clear();
        }
        if response != Some(None) {
            in_flight.outcome = BatchOutcome::Uncertain;
        }
        if in_flight.batch.requests.is_empty() && in_flight.outcome != BatchOutcome::Done {
            self.schedule(RETRY_BACKOFF, Event::ControlRequest(in_flight))
        } else {
            self.schedule_soon(Event::ControlRequest(in_flight))
        }
        Ok(())
    }
}
