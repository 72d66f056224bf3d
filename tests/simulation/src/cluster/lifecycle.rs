//! The broker lifecycle: startup, registration, heartbeats, shutdown and crashes.

use std::time::Duration;

use kraft_bridge_protocol::BrokerEpoch;
use kraft_bridge_protocol::rpc::{AllocateProducerIdsRequest, AnyRequest, AnyResponse, ErrorCode};

use super::brokers::{Broker, Phase, RequestKind};
use super::{Cluster, ClusterEvent, Sender, partitions};
use crate::invariants::Violation;
use crate::world::{Event, World};

/// Maximum number of records that each replica loses in an unclean shutdown.
const LOST_MAX: u64 = 6;

impl World {
    pub(super) fn start_broker(&mut self, cluster: &mut Cluster, index: usize) {
        let broker = &mut cluster.brokers[index];
        if broker.phase != Phase::Down {
            return;
        }
        broker.start();
        let incarnation = broker.incarnation;
        self.history.record(self.time, &("broker starts", index), || {
            format!("broker {index} starts incarnation {incarnation}")
        });
        let tick = ClusterEvent::BrokerTick {
            broker: index,
            incarnation,
        };
        self.schedule(Duration::ZERO, Event::Cluster(tick));
    }

    /// Does a broker's periodic work and schedules the next tick.
    pub(super) fn tick_broker(
        &mut self,
        cluster: &mut Cluster,
        index: usize,
        incarnation: u32,
    ) -> Result<(), Violation> {
        let broker = &mut cluster.brokers[index];
        if broker.incarnation != incarnation || broker.phase == Phase::Down {
            return Ok(());
        }
        let pause = broker.paused_until.saturating_sub(self.time);
        let delay = self.random.millis(1, cluster.plan.tick_millis * 2) + pause;
        self.schedule(
            delay,
            Event::Cluster(ClusterEvent::BrokerTick {
                broker: index,
                incarnation,
            }),
        );
        if pause > Duration::ZERO {
            return Ok(());
        }
        let unread = broker.unread(&cluster.log);
        let records = if self.random.chance(700) {
            unread
        } else {
            self.random.index(unread + 1)
        };
        broker.replay(&cluster.log, records);
        match broker.phase {
            Phase::Registering => {
                if !broker.is_pending(RequestKind::Registration, self.time) {
                    self.send_broker_request(cluster, index, RequestKind::Registration);
                }
            }
            Phase::Registered(_) => {
                self.send_periodic_requests(cluster, index);
                self.serve_partitions(cluster, index)?;
            }
            Phase::Down => {}
        }
        Ok(())
    }

    fn send_periodic_requests(&mut self, cluster: &mut Cluster, index: usize) {
        let broker = &mut cluster.brokers[index];
        if broker.next_heartbeat <= self.time && !broker.is_pending(RequestKind::Heartbeat, self.time) {
            broker.next_heartbeat = self.time + cluster.plan.session_timeout / 6;
            self.send_broker_request(cluster, index, RequestKind::Heartbeat);
        }
        let broker = &mut cluster.brokers[index];
        if !self.is_healed && self.random.chance(5) && !broker.is_pending(RequestKind::ProducerIds, self.time)
        {
            self.send_broker_request(cluster, index, RequestKind::ProducerIds);
        }
    }

    /// Sends a broker's request to the controller.
    pub(super) fn send_broker_request(&mut self, cluster: &mut Cluster, index: usize, kind: RequestKind) {
        let broker = &cluster.brokers[index];
        let request = match (kind, broker.phase) {
            (RequestKind::Registration, _) => Some(broker.registration()),
            (RequestKind::Heartbeat, Phase::Registered(epoch)) => Some(broker.heartbeat(epoch)),
            (RequestKind::ProducerIds, Phase::Registered(broker_epoch)) => {
                let broker_id = broker.id;
                let request = AllocateProducerIdsRequest {
                    broker_id,
                    broker_epoch,
                    ..Default::default()
                };
                Some(AnyRequest::AllocateProducerIds(request))
            }
            (RequestKind::Isr(key), Phase::Registered(epoch)) => broker.isr_request(key, epoch),
            _ => None,
        };
        let Some(request) = request else { return };
        let incarnation = broker.incarnation;
        let call = cluster.next_call(Sender::Broker { index, incarnation });
        cluster.brokers[index].add_pending(call.id, kind, self.time);
        self.send_to_controller(call, request);
    }

    pub(super) fn on_broker_response(
        &mut self,
        cluster: &mut Cluster,
        index: usize,
        incarnation: u32,
        call: u64,
        response: Option<AnyResponse>,
    ) -> Result<(), Violation> {
        let broker = &mut cluster.brokers[index];
        if broker.incarnation != incarnation || broker.phase == Phase::Down {
            return Ok(());
        }
        let Some(kind) = broker.take_pending(call) else {
            return Ok(());
        };
        self.history.record(self.time, &("broker response", index), || {
            format!("broker {index} gets a response to {kind:?}: {response:?}")
        });
        match (kind, response) {
            (RequestKind::Registration, Some(AnyResponse::BrokerRegistration(response)))
                if response.error_code == ErrorCode::None =>
            {
                broker.phase = Phase::Registered(response.broker_epoch);
                broker.next_heartbeat = self.time;
            }
            (RequestKind::Heartbeat, Some(AnyResponse::BrokerHeartbeat(response))) => {
                if response.error_code == ErrorCode::StaleBrokerEpoch {
                    // The registration was lost or superseded by another incarnation's, so restart.
                    broker.stop(false, 0);
                    self.start_broker(cluster, index);
                } else if response.should_shut_down && broker.is_shutting_down {
                    self.complete_shutdown(cluster, index)?;
                }
            }
            (RequestKind::Isr(key), response) => broker.on_isr_response(key, response),
            _ => {}
        }
        Ok(())
    }

    fn complete_shutdown(&mut self, cluster: &mut Cluster, index: usize) -> Result<(), Violation> {
        let broker = &mut cluster.brokers[index];
        let led = partitions(cluster.log.image()).find(|(_, partition)| partition.leader == Some(broker.id));
        if let Some((key, _)) = led {
            let problem = format!("broker {index} is allowed to shut down but is the leader of {key:?}");
            return Err(Violation::new(
                "a broker shuts down only after losing all leaderships",
                problem,
            ));
        }
        broker.stop(true, 0);
        self.schedule_broker_start(index);
        Ok(())
    }

    fn schedule_broker_start(&mut self, index: usize) {
        let delay = self.random.skewed_millis(6000);
        self.schedule(delay, Event::Cluster(ClusterEvent::Start(index)));
    }

    /// Crashes, shuts down or pauses a random broker, and schedules the next fault.
    pub(super) fn inject_broker_fault(&mut self, cluster: &mut Cluster) {
        if self.is_healed {
            return;
        }
        let delay = self.random.millis(0, cluster.plan.fault_millis * 2);
        self.schedule(delay, Event::Cluster(ClusterEvent::Fault));
        let index = self.random.index(cluster.brokers.len());
        if cluster.brokers[index].phase == Phase::Down {
            return;
        }
        match self.random.between(0, 9) {
            0..=3 if !cluster.plan.has_elr || cluster.can_lose(index) => {
                let max = if cluster.plan.has_elr { LOST_MAX } else { 0 };
                let lost = self.random.between(0, max);
                self.history
                    .record(self.time, &("broker crashes", index, lost), || {
                        format!("broker {index} crashes and loses {lost} records")
                    });
                let lost = usize::try_from(lost).expect("the number is small");
                cluster.brokers[index].stop(false, lost);
                self.schedule_broker_start(index);
            }
            4..=6 => cluster.brokers[index].is_shutting_down = true,
            _ => {
                let pause = self.random.skewed_millis(8000);
                self.history.record(self.time, &("broker pauses", index), || {
                    format!("broker {index} pauses {pause:?}")
                });
                cluster.brokers[index].paused_until = self.time + pause;
            }
        }
    }
}

impl Cluster {
    /// Returns true if this broker can safely lose records: another eligible replica has all acknowledged
    /// records, and no other broker has a loss that the controller does not know about yet. A
    /// `min.insync.replicas` of 2 does not protect against two simultaneous losses (KIP-966).
    fn can_lose(&self, index: usize) -> bool {
        let lost = &self.brokers[index];
        let mut others = self.brokers.iter().filter(|other| other.id != lost.id);
        if !others.all(|other| self.is_intact(other)) {
            return false;
        }
        partitions(self.log.image()).all(|(key, partition)| {
            let eligible = partition.isr.iter().chain(partition.eligible_leader_replicas());
            // Adding and removing replicas may be dropped before the controller learns of the loss.
            let reassignment = partition.reassignment.as_deref();
            let is_reassigned = |id| {
                reassignment.is_some_and(|lists| lists.adding.contains(id) || lists.removing.contains(id))
            };
            let mut others = eligible.filter(|id| **id != lost.id && !is_reassigned(id));
            !lost.replicas.contains_key(&key)
                || others.any(|id| {
                    self.acked
                        .is_in(key, self.brokers[super::broker_index(*id)].records(key))
                })
        })
    }

    /// Returns true if a broker has lost no records since it last registered.
    fn is_intact(&self, broker: &Broker) -> bool {
        let known = self.log.image().brokers.get(&broker.id);
        match broker.phase {
            Phase::Registered(epoch) => known.is_some_and(|known| known.broker_epoch == epoch),
            _ => known.is_none() || broker.previous_epoch != BrokerEpoch(-1),
        }
    }
}
