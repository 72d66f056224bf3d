//! Stops nodes. The brokers of an offline migration stop without a controller, so that they serve until they exit.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use anyhow::{anyhow, bail};
use itertools::Itertools;
use kraft_bridge_config::keys::ZOOKEEPER_SET_ACL;
use kraft_bridge_migration::legacy::Decoder;
use kraft_bridge_migration::zk::{ControllerSession, EnsembleClient, HealthReader, STOP_CONTROLLER};
use kraft_bridge_network::clock::{Clock, pause, wall};
use kraft_bridge_observe::cluster::Observer;
use kraft_bridge_observe::source::{Source, SourceLocation};
use kraft_bridge_plan::Plan;
use kraft_bridge_plan::sequencer::{Launch, Next, Scope};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_site::Verb;
use kraft_bridge_terminal::error_message;
use tokio::runtime::{Builder, Runtime};

use super::Driver;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The time after which brokers that still respond get a controller again. Kafka's default retries take 15 seconds.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(45);

/// ZooKeeper controller leadership, which is released when this is dropped.
struct Claim {
    /// `None` until it is open.
    session: Option<ControllerSession<EnsembleClient>>,
    /// Its thread keeps the session alive.
    runtime: Runtime,
}

impl Driver<'_> {
    pub(super) fn stop(&mut self, nodes: &[NodeId]) -> anyhow::Result<Next> {
        let position = self.position()?;
        let launches: Vec<Launch> = nodes
            .iter()
            .filter_map(|id| position.running.get(id).copied())
            .collect();
        self.prepare_to_control()?;
        // An operator's stops are not simultaneous.
        let needs_claim = self.site.capabilities().controls_nodes
            && position.stops_without_controller(&self.plan.manifest, nodes);
        let claim = if needs_claim { self.claim(nodes)? } else { None };
        let services = self.services(&launches)?;
        let Some(claim) = claim else {
            return self.site.control(Verb::Stop, &services).map(|()| Next::Continue);
        };
        let (observer, (running, finished)) = (&mut self.observer, mpsc::channel());
        thread::scope(|scope| {
            let watcher = thread::Builder::new()
                .spawn_scoped(scope, move || watch(observer, nodes, claim, &finished))?;
            let result = self.site.control(Verb::Stop, &services);
            drop(running);
            let served = watcher
                .join()
                .map_err(|_| anyhow!("internal error: the observer has failed"))?;
            result?;
            Ok(Next::Stopped(served.elapsed().as_millis().try_into()?))
        })
    }

    /// Claims leadership, or reports the cost of a stop without it.
    fn claim(&mut self, brokers: &[NodeId]) -> anyhow::Result<Option<Claim>> {
        let error = match Claim::acquire(self.plan, brokers) {
            Ok(claim) => return Ok(claim),
            Err(error) => error,
        };
        // The attempt may have left a claim with ISRs that are not shrunk.
        let clock = Clock::start();
        loop {
            let seen = self.observer.observe(Scope::Nodes);
            if seen.zookeeper_brokers.is_some() && seen.zookeeper_controller != Some(STOP_CONTROLLER) {
                break;
            }
            if clock.elapsed() >= CLAIM_TIMEOUT {
                return Err(error.context(
                    "cannot claim or release ZooKeeper controller leadership; no broker was stopped",
                ));
            }
            pause(POLL_INTERVAL);
        }
        self.warn(Some(format!(
            "the outage will be 10 to 15 seconds longer, because ZooKeeper controller leadership could not be \
             claimed: {}",
            error_message(&error)
        )));
        Ok(None)
    }
}

/// Holds the `claim` until the sender of `finished` is dropped. Returns a clock that was started when all `brokers` last
/// responded.
fn watch(observer: &mut Observer, brokers: &[NodeId], claim: Claim, finished: &mpsc::Receiver<()>) -> Clock {
    let (began, mut served, mut claim) = (Clock::start(), Clock::start(), Some(claim));
    while finished.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        let (now, listening) = (Clock::start(), observer.observe(Scope::Nodes).listening);
        let responding = brokers.iter().filter(|id| listening.contains(id)).count();
        if responding == brokers.len() {
            served = now;
        }
        if responding > 0 && began.elapsed() >= CLAIM_TIMEOUT {
            drop(claim.take());
        }
    }
    served
}

impl Claim {
    /// Claims leadership, and shrinks each ISR to its leader. Returns `None` unless exactly these `brokers` are registered,
    /// because any other broker needs a controller.
    fn acquire(plan: &Plan, brokers: &[NodeId]) -> anyhow::Result<Option<Claim>> {
        let (SourceLocation::Live { cluster: options, .. }, Some(broker)) =
            Source::for_plan(plan).locate()?
        else {
            bail!("the plan has no broker's configuration file");
        };
        let sets_acls = broker.properties.flag(ZOOKEEPER_SET_ACL)?;
        let mut claim = Claim {
            session: None,
            runtime: Builder::new_multi_thread()
                .worker_threads(1)
                .enable_all()
                .build()?,
        };
        let Claim { session, runtime } = &mut claim;
        let mut reader = runtime.block_on(HealthReader::open((*options).clone()))?;
        let result = runtime.block_on(async {
            let (mut before, mut decoder) = (Decoder::new(), Decoder::new());
            reader.read_nodes(&mut before).await?;
            let registered = before.cluster().running_brokers();
            if !registered.iter().eq(brokers.iter().sorted()) {
                return Ok(false);
            }
            let client = EnsembleClient::open_for_stop(*options, sets_acls).await?;
            let session = session.insert(ControllerSession::new(client));
            let granted = session.claim_for_stop(wall()).await?;
            // This read syncs with the claim, after which no leader changes.
            reader.read_nodes(&mut decoder).await?;
            reader.read_partitions(&mut decoder).await?;
            session.shrink_isrs(granted, &decoder.finish().0).await?;
            anyhow::Ok(true)
        });
        runtime.block_on(reader.close());
        Ok(result?.then_some(claim))
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        if let Some(session) = self.session.take() {
            self.runtime.block_on(session.close());
        }
    }
}
