//! Leads brokers that are still in ZooKeeper mode, while a cluster is migrated online.
//!
//! ```text
//!  Telling::tell ─▶ the newest image alone ─▶ LegacyBrokers ─ due ─▶ a task for each errand ─▶ Peers ─▶ broker
//!                                                   ▲                           │
//!                                                   └─── outcome, after a pause if it failed
//! ```
//!
//! What is to be told, and when everything has to be told again, `migration` decides.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use kraft_bridge_config::KafkaConfig;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::ListenerRecord;
use kraft_bridge_migration::online::control_requests::{
    ClaimedImage, Errand, ErrandId, LegacyBrokers, Outcome, Trial, Unheeded, objection, refusal, trials,
};
use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::client::Peers;
use kraft_bridge_network::clock::Clock;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::rpc::{AnyRequest, ControlRequestType, ErrorCode};
use kraft_bridge_protocol::{NodeId, Offset};
use tokio::sync::{Semaphore, watch};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};

use crate::ServeError;

/// After an errand that failed, at least.
const RETRY: Duration = Duration::from_secs(1);
/// After a login that was refused, before it is tried again.
const AFTER_REFUSED_LOGIN: Duration = Duration::from_mins(1);
/// So many brokers are sent the whole cluster's metadata at a time: with a million partitions, 50 MB for each.
const WHOLE_CLUSTERS_MAX: usize = 4;

/// Each broker with the offset of the last image that it has acknowledged, if there is one.
type Acknowledged = BTreeMap<NodeId, Option<Offset>>;

/// Tells brokers in ZooKeeper mode what is so. Dropping it ends all that is under way.
pub(crate) struct Telling {
    peers: Arc<Peers>,
    /// Name of the listener by which brokers are reached.
    listener: String,
    now: watch::Sender<Option<ClaimedImage>>,
    acknowledged: watch::Receiver<Acknowledged>,
    /// Since when a broker refuses the login.
    refused: Mutex<Option<(Clock, Unheeded)>>,
}

impl Telling {
    /// Tells nothing yet. Must be called on a tokio runtime, which the connections belong to.
    ///
    /// # Errors
    ///
    /// [`ServeError`] if the configuration does not say how brokers are reached.
    pub(crate) fn start(config: &KafkaConfig) -> Result<Telling, ServeError> {
        let (listener, client) = config.brokers()?;
        let peers = Arc::new(Peers::brokers(&client)?);
        let (now, told) = watch::channel(None);
        let (acknowledging, acknowledged) = watch::channel(Acknowledged::new());
        let teller = Teller {
            peers: Arc::clone(&peers),
            brokers: LegacyBrokers::new(listener.clone()),
            now: told,
            acknowledged: acknowledging,
            errands: JoinSet::new(),
            under_way: BTreeMap::new(),
            whole_clusters: Arc::new(Semaphore::new(WHOLE_CLUSTERS_MAX)),
        };
        tokio::spawn(teller.run());
        Ok(Telling {
            peers,
            listener,
            now,
            acknowledged,
            refused: Mutex::default(),
        })
    }

    /// What tells whether brokers would heed this node; see [`trials`].
    pub(crate) fn trials(&self, image: &MetadataImage, own: NodeId) -> Result<Vec<Trial>, Unheeded> {
        trials(image, &self.listener, own)
    }

    /// Whether all of them would. A login that one has refused is not tried again for a while: it may be the brokers' own, and locked
    /// after too many attempts.
    ///
    /// # Errors
    ///
    /// [`Unheeded`] names one that would not.
    pub(crate) async fn try_out(&self, trials: Vec<Trial>) -> Result<(), Unheeded> {
        let refused = || self.refused.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((since, unheeded)) = &*refused()
            && since.elapsed() < AFTER_REFUSED_LOGIN
        {
            return Err(unheeded.clone());
        }
        let mut asked = JoinSet::new();
        for trial in trials {
            asked.spawn(try_one(trial, Arc::clone(&self.peers)));
        }
        // Each is waited for: a connection with a question that is given up would have to be opened anew.
        let tried = asked.join_all().await;
        let objections: Vec<Objection> = tried.into_iter().filter_map(Result::err).collect();
        let of_login = objections.iter().find(|objection| objection.is_of_login);
        *refused() = of_login.map(|objection| (Clock::start(), objection.unheeded.clone()));
        match objections.into_iter().next() {
            Some(objection) => Err(objection.unheeded),
            None => Ok(()),
        }
    }

    /// Says that this is so. Every broker hears of it that has to.
    pub(crate) fn tell(&self, now: ClaimedImage) {
        self.now.send_replace(Some(now));
    }

    /// Leaves brokers alone: another controller tells them by now, or none need be told.
    pub(crate) fn rest(&self) {
        self.now.send_replace(None);
    }

    /// Waits until every broker has acknowledged what was so up to there, or that long; returns whether all have.
    pub(crate) async fn is_known(&self, end: Offset, patience: Duration) -> bool {
        let mut acknowledged = self.acknowledged.clone();
        let is_known = |brokers: &Acknowledged| brokers.values().all(|offset| *offset >= Some(end));
        matches!(
            timeout(patience, acknowledged.wait_for(is_known)).await,
            Ok(Ok(_))
        )
    }

    /// Brokers that have acknowledged nothing yet.
    pub(crate) fn untold(&self) -> Vec<NodeId> {
        let acknowledged = self.acknowledged.borrow();
        let untold = acknowledged.iter().filter(|(_, offset)| offset.is_none());
        untold.map(|(broker, _)| *broker).collect()
    }
}

struct Teller {
    peers: Arc<Peers>,
    brokers: LegacyBrokers,
    now: watch::Receiver<Option<ClaimedImage>>,
    acknowledged: watch::Sender<Acknowledged>,
    errands: JoinSet<(NodeId, ErrandId, Outcome)>,
    under_way: BTreeMap<(NodeId, ErrandId), AbortHandle>,
    whole_clusters: Arc<Semaphore>,
}

impl Teller {
    /// Runs until nobody has anything to tell any more.
    async fn run(mut self) {
        loop {
            tokio::select! {
                changed = self.now.changed() => {
                    if changed.is_err() {
                        return;
                    }
                    match self.now.borrow_and_update().clone() {
                        Some(now) => self.brokers.tell(now),
                        None => self.brokers.rest(),
                    }
                }
                Some(ended) = self.errands.join_next() => {
                    // One that was given up has no outcome.
                    if let Ok((broker, errand, outcome)) = ended {
                        self.brokers.answered(broker, errand, outcome);
                    }
                }
            }
            self.go();
        }
    }

    /// Gives up errands that nobody waits for any more, and sends off those that are due.
    fn go(&mut self) {
        self.under_way.retain(|(broker, errand), task| {
            let is_awaited = self.brokers.waits_for(*broker, *errand);
            if !is_awaited {
                task.abort();
            }
            is_awaited
        });
        for errand in self.brokers.due() {
            let id = (errand.broker, errand.id);
            let (peers, turns) = (Arc::clone(&self.peers), Arc::clone(&self.whole_clusters));
            let task = self.errands.spawn(run(errand, peers, turns));
            self.under_way.insert(id, task);
        }
        self.acknowledged
            .send_replace(self.brokers.acknowledged().collect());
    }
}

/// Why a broker would not heed this node.
struct Objection {
    unheeded: Unheeded,
    is_of_login: bool,
}

/// Whether a broker would heed this node.
async fn try_one(trial: Trial, peers: Arc<Peers>) -> Result<(), Objection> {
    let endpoint = reached_at(trial.endpoint);
    let (problem, is_of_login) = match peers.ask(&endpoint, trial.request).await {
        Ok(response) => match objection(&response) {
            Some(error) => (error.to_string(), false),
            None => return Ok(()),
        },
        Err(error) => (
            error.to_string(),
            matches!(error, ConnectionError::LoginRefused { .. }),
        ),
    };
    Err(Objection {
        unheeded: Unheeded {
            broker: trial.broker,
            problem: format!("{endpoint}: {problem}"),
        },
        is_of_login,
    })
}

fn reached_at(listener: ListenerRecord) -> Endpoint {
    Endpoint {
        host: listener.host,
        port: listener.port,
    }
}

/// What keeps a broker from knowing what it was told.
struct Trouble {
    problem: String,
    outcome: Outcome,
}

/// Runs an errand.
async fn run(errand: Errand, peers: Arc<Peers>, turns: Arc<Semaphore>) -> (NodeId, ErrandId, Outcome) {
    let clock = Clock::start();
    let (id, broker) = (errand.id, errand.broker);
    let Err(Trouble { problem, outcome }) = ask(errand, &peers, &turns).await else {
        return (broker, id, Outcome::Done);
    };
    tracing::warn!(%broker, problem, "may not know what it was told, and will be told everything");
    // A broker that keeps failing costs half of its time at most.
    sleep(clock.elapsed().max(RETRY)).await;
    (broker, id, outcome)
}

/// Sends one request after the other. One that is refused keeps none of the others back.
async fn ask(errand: Errand, peers: &Peers, turns: &Semaphore) -> Result<(), Trouble> {
    let endpoint = reached_at(errand.endpoint);
    let mut trouble = Ok(());
    for request in errand.requests {
        let (api, names_all_replicas) = (request.api().name, names_all_replicas(&request));
        let _turn = match is_of_whole_cluster(&request) {
            true => turns.acquire().await.ok(),
            false => None,
        };
        let response = peers.ask(&endpoint, request).await;
        let response = response.map_err(|error| Trouble {
            problem: format!("{endpoint}: {api}: {error}"),
            outcome: Outcome::Uncertain,
        })?;
        if let Some(error) = refusal(&response) {
            let outcome = match error {
                ErrorCode::UnknownServerError if names_all_replicas => Outcome::FailedAtWhole,
                _ => Outcome::Uncertain,
            };
            let problem = format!("{endpoint}: {api}: {error}");
            trouble = trouble.and(Err(Trouble { problem, outcome }));
        }
    }
    trouble
}

fn names_all_replicas(request: &AnyRequest) -> bool {
    matches!(request, AnyRequest::LeaderAndIsr(request) if request.request_type == ControlRequestType::Full)
}

fn is_of_whole_cluster(request: &AnyRequest) -> bool {
    matches!(request, AnyRequest::UpdateMetadata(request) if request.request_type == ControlRequestType::Full)
}

#[cfg(test)]
mod tests;
