//! The brokers that are still in ZooKeeper mode, and how far each of them knows what is so.
//!
//! ```text
//!             everything                 acknowledged                what has changed
//!  Unknown ───────────────▶ on an errand ─────────────▶ in step ──────────────────────▶ on an errand
//!     ▲                          │                         │
//!     └── no answer, an error ───┘                         │
//!     └── fenced, a new registration, another claim ───────┘
//! ```

use std::collections::BTreeMap;

use kraft_bridge_metadata::records::ListenerRecord;
use kraft_bridge_protocol::rpc::AnyRequest;
use kraft_bridge_protocol::{BrokerEpoch, NodeId, Offset};

use super::ClaimedImage;
use super::former::FormerReplicas;
use super::full::{Doubtful, Everything};
use super::incremental::Change;

/// Tells errands apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ErrandId(u64);

/// What one broker is to be told next.
#[derive(Clone, Debug)]
pub struct Errand {
    /// Comes back with the outcome.
    pub id: ErrandId,
    /// The broker.
    pub broker: NodeId,
    /// Where it is reached.
    pub endpoint: ListenerRecord,
    /// To be sent one after the other, each once the one before it is answered.
    pub requests: Vec<AnyRequest>,
}

/// What became of an errand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Every request was answered, and none with an error.
    Done,
    /// The broker may not know all that it was told.
    Uncertain,
    /// The broker itself has failed at the list of all that it hosts (LeaderAndIsr of the type Full: UNKNOWN_SERVER_ERROR).
    FailedAtWhole,
}

/// Every broker that is registered and in ZooKeeper mode.
#[derive(Debug)]
pub struct LegacyBrokers {
    /// Name of the listener by which brokers are reached.
    listener: String,
    now: Option<ClaimedImage>,
    brokers: BTreeMap<NodeId, Broker>,
    errands: u64,
}

#[derive(Debug)]
struct Broker {
    epoch: BrokerEpoch,
    knows: Knows,
    acknowledged: Option<Offset>,
    /// What it knows of the replicas that it hosts: whichever comes later is new to it.
    heard: Option<ClaimedImage>,
    /// What it was told since, without saying that it has done so. It is told of the same replicas as new ones once more, and no
    /// longer: they may well be there, and hold records.
    missed: Option<ClaimedImage>,
    /// What the broker may know a part of, since it acknowledged something last.
    half_known: Vec<ClaimedImage>,
    doubtful: Doubtful,
    /// What it may have on its disks, and hosts no more.
    former: FormerReplicas,
    /// Whether it has just failed at the list of all that it hosts. One of 3.9 does as long as it has a replica without a topic id
    /// that no topic has any more: an empty one, left by an unclean end. Told the same as a change it leaves that alone, and
    /// takes the rest.
    fails_at_whole: bool,
}

/// What is certain of a broker.
#[derive(Debug)]
enum Knows {
    /// Nothing.
    Unknown,
    /// It is being told this.
    OnErrand(ErrandId, ClaimedImage),
    /// This.
    InStep(ClaimedImage),
}

impl LegacyBrokers {
    /// Knows of no broker yet; each is reached by its listener of that name.
    pub fn new(listener: String) -> LegacyBrokers {
        LegacyBrokers {
            listener,
            now: None,
            brokers: BTreeMap::new(),
            errands: 0,
        }
    }

    /// Takes what is so from now on. Images of one claim are told in order.
    pub fn tell(&mut self, now: ClaimedImage) {
        let registered = now.image.brokers.values();
        let registered: BTreeMap<NodeId, BrokerEpoch> = registered
            .filter(|broker| broker.is_migrating_zk_broker)
            .map(|broker| (broker.broker_id, broker.broker_epoch))
            .collect();
        self.brokers.retain(|id, _| registered.contains_key(id));
        for (id, epoch) in registered {
            let broker = self.brokers.entry(id).or_insert_with(|| {
                if now.endpoint(id, &self.listener).is_none() {
                    tracing::warn!(broker = %id, listener = self.listener, "has no such listener, and is told nothing");
                }
                let heard = now.heard_of_others((id, epoch));
                Broker {
                    doubtful: Doubtful {
                        is_incomplete: heard.is_some(),
                        ..Doubtful::default()
                    },
                    heard,
                    ..Broker::new(epoch)
                }
            });
            if broker.epoch != epoch {
                broker.restart((id, epoch), &now);
            }
            // Nobody reaches a broker that is fenced.
            if !now.is_live(id) {
                broker.lose();
            }
        }
        self.now = Some(now);
    }

    /// Nothing is to be told any more, until [`LegacyBrokers::tell`] says something new.
    pub fn rest(&mut self) {
        self.now = None;
        self.brokers.clear();
    }

    /// What is to be told, at most one errand for each broker at a time.
    pub fn due(&mut self) -> Vec<Errand> {
        let Some(now) = &self.now else {
            return Vec::new();
        };
        // Made once for all that have to be told the same.
        let mut everything = None;
        let mut changes = BTreeMap::new();
        let mut errands = Vec::new();
        for (id, broker) in &mut self.brokers {
            let Some(endpoint) = now.endpoint(*id, &self.listener).filter(|_| now.is_live(*id)) else {
                continue;
            };
            if broker.is_uncertain(now) {
                broker.lose();
                broker.doubt(*id, now);
            }
            let to = (*id, broker.epoch);
            let requests = match &broker.knows {
                Knows::OnErrand(..) => continue,
                Knows::InStep(known) if known.claim == now.claim && known.end == now.end => continue,
                Knows::InStep(_) | Knows::Unknown if now.awaits_copy() => {
                    vec![now.announcement(broker.epoch)]
                }
                Knows::InStep(known) if known.claim == now.claim && !known.awaits_copy() => changes
                    .entry(known.end.offset)
                    .or_insert_with(|| Change::between(known.clone(), now))
                    .requests(to, &self.listener),
                Knows::InStep(_) | Knows::Unknown => {
                    let everything = everything.get_or_insert_with(|| Everything::of(now));
                    let as_whole = !broker.fails_at_whole;
                    // Another controller may have told it of replicas in between.
                    let heard = broker.heard.as_ref().filter(|heard| heard.claim == now.claim);
                    let stopped = broker.former.stopped(to, now).map(AnyRequest::StopReplica);
                    let all = everything.requests(now, to, &self.listener, heard, &broker.doubtful, as_whole);
                    stopped.into_iter().chain(all).collect()
                }
            };
            if requests.is_empty() {
                broker.acknowledge(now.clone());
                continue;
            }
            self.errands += 1;
            let errand = ErrandId(self.errands);
            broker.send(errand, now.clone());
            errands.push(Errand {
                id: errand,
                broker: *id,
                endpoint: endpoint.clone(),
                requests,
            });
        }
        errands
    }

    /// Takes the outcome of an errand.
    pub fn answered(&mut self, broker: NodeId, errand: ErrandId, outcome: Outcome) {
        let Some(broker) = self.brokers.get_mut(&broker) else {
            return;
        };
        match &broker.knows {
            Knows::OnErrand(id, told) if *id == errand => {
                let told = told.clone();
                broker.fails_at_whole = outcome == Outcome::FailedAtWhole;
                match outcome {
                    Outcome::Done => broker.acknowledge(told),
                    Outcome::Uncertain if mutant!(TrustsLostErrands) => broker.acknowledge(told),
                    Outcome::Uncertain | Outcome::FailedAtWhole => broker.lose(),
                }
            }
            // The outcome of an errand to an earlier registration.
            _ => {}
        }
    }

    /// Whether the outcome of an errand is still of interest.
    pub fn waits_for(&self, broker: NodeId, errand: ErrandId) -> bool {
        let knows = self.brokers.get(&broker).map(|broker| &broker.knows);
        matches!(knows, Some(Knows::OnErrand(id, _)) if *id == errand)
    }

    /// Each broker with the offset up to which it has acknowledged what it hosts and who leads it, if it ever has.
    pub fn acknowledged(&self) -> impl Iterator<Item = (NodeId, Option<Offset>)> + '_ {
        self.brokers.iter().map(|(id, broker)| (*id, broker.acknowledged))
    }
}

impl Broker {
    fn new(epoch: BrokerEpoch) -> Broker {
        Broker {
            epoch,
            knows: Knows::Unknown,
            acknowledged: None,
            heard: None,
            missed: None,
            half_known: Vec::new(),
            doubtful: Doubtful::default(),
            former: FormerReplicas::default(),
            fails_at_whole: false,
        }
    }

    fn acknowledge(&mut self, told: ClaimedImage) {
        // Who the controller is says nothing of what the broker hosts.
        if !told.awaits_copy() {
            self.acknowledged = Some(told.end.offset);
            (self.heard, self.missed) = (Some(told.clone()), None);
        }
        self.knows = Knows::InStep(told);
        self.half_known.clear();
        self.doubtful = Doubtful::default();
        self.former = FormerReplicas::default();
    }

    /// Whether everything has to be told.
    fn is_uncertain(&self, now: &ClaimedImage) -> bool {
        match &self.knows {
            Knows::Unknown => true,
            Knows::OnErrand(..) => false,
            Knows::InStep(known) => known.claim != now.claim,
        }
    }

    /// What it knew it may know still, or a part of what it is told now.
    fn send(&mut self, errand: ErrandId, told: ClaimedImage) {
        let before = std::mem::replace(&mut self.knows, Knows::OnErrand(errand, told));
        if let Knows::InStep(known) = before {
            self.half_known.push(known);
        }
    }

    /// Nothing is certain any more.
    fn lose(&mut self) {
        match std::mem::replace(&mut self.knows, Knows::Unknown) {
            Knows::OnErrand(_, image) => {
                if !image.awaits_copy() {
                    let before = self.missed.replace(image.clone());
                    self.heard = before.or(self.heard.take());
                }
                self.half_known.push(image);
            }
            Knows::InStep(image) => self.half_known.push(image),
            Knows::Unknown => {}
        }
    }

    /// It has started anew: what it knew is gone, and what it had is on its disks, of which one may have failed. It has nothing
    /// that it was never told of.
    fn restart(&mut self, (id, epoch): (NodeId, BrokerEpoch), now: &ClaimedImage) {
        self.lose();
        self.doubt(id, now);
        *self = Broker {
            heard: self.missed.take().or(self.heard.take()),
            former: std::mem::take(&mut self.former),
            ..Broker::new(epoch)
        };
    }

    /// Notes what the broker may know of, or have, that is no more.
    fn doubt(&mut self, id: NodeId, now: &ClaimedImage) {
        let known = std::mem::take(&mut self.half_known);
        for known in &known {
            self.former.add(id, known, now);
        }
        let topics = known.iter().flat_map(|known| known.image.topics.iter());
        for (name, topic) in topics {
            let is_there = now.image.topics.get(name).is_some_and(|now| now.id == topic.id);
            if !is_there {
                let partitions = topic.partitions.keys().copied();
                self.doubtful
                    .partitions
                    .entry(name.to_owned())
                    .or_default()
                    .extend(partitions);
            }
        }
    }
}
