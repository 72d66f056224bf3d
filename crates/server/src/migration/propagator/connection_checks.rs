//! Connects and authenticates to the live brokers during the shadow phase.
//!
//! The probes before the takeover need brokers in migration mode, so they would find wrong credentials only
//! after the rolling restart. Each broker is checked by its own task, so that an unreachable one does not
//! delay the migration driver.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kraft_bridge_config::keys::SASL_MECHANISM_INTER_BROKER_PROTOCOL;
use kraft_bridge_config::listener_prefix;
use kraft_bridge_diagnostics::{Blocker, BlockerCode};
use kraft_bridge_migration::online::status::format_ids;
use kraft_bridge_network::ConnectionError;
use kraft_bridge_network::client::PeerPool;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};

use super::{AUTH_FAILURE_BACKOFF, Propagator};

/// Interval between checks of a broker that accepted the connection.
const CHECK_INTERVAL: Duration = Duration::from_mins(1);
/// Backoff after a network error. A broker registers in ZooKeeper shortly before it accepts connections.
const NETWORK_BACKOFF: Duration = Duration::from_secs(2);
/// Time to wait for the first results, so that a healthy broker is not reported as unchecked.
const FIRST_RESULT_TIMEOUT: Duration = Duration::from_secs(2);

/// The result of the latest check of a broker, or `None` until the first one has finished.
type Latest = Option<Result<(), ConnectionError>>;

/// Periodic connection checks. Dropping it ends them.
pub(in crate::migration) struct ConnectionChecks {
    peers: Arc<PeerPool>,
    /// Name of the brokers' listener.
    listener: String,
    /// The configuration key of the SASL credentials.
    jaas_key: String,
    checks: BTreeMap<NodeId, (Endpoint, watch::Receiver<Latest>)>,
}

impl ConnectionChecks {
    /// Returns idle checks of the connections that control requests will use.
    pub(in crate::migration) fn new(propagator: &Propagator) -> ConnectionChecks {
        ConnectionChecks {
            peers: Arc::clone(&propagator.peers),
            listener: propagator.listener.clone(),
            jaas_key: propagator.jaas_key.clone(),
            checks: BTreeMap::new(),
        }
    }

    /// Checks exactly these brokers from now on. Returns a blocker unless the latest check of each succeeded.
    pub(in crate::migration) async fn check(
        &mut self,
        brokers: &BTreeMap<NodeId, Endpoint>,
    ) -> Option<Blocker> {
        self.checks
            .retain(|id, (endpoint, _)| brokers.get(id) == Some(endpoint));
        let mut started = Vec::new();
        for (id, endpoint) in brokers {
            self.checks.entry(*id).or_insert_with(|| {
                let (sender, latest) = watch::channel(None);
                tokio::spawn(run(*id, endpoint.clone(), Arc::clone(&self.peers), sender));
                started.push(latest.clone());
                (endpoint.clone(), latest)
            });
        }
        let deadline = Instant::now() + FIRST_RESULT_TIMEOUT;
        for mut latest in started {
            // The blocker reports a check that has not finished.
            drop(timeout_at(deadline, latest.changed()).await);
        }
        self.blocker()
    }

    /// Describes the first failure, and lists the other brokers that have one.
    fn blocker(&self) -> Option<Blocker> {
        let failures = self.checks.iter().filter_map(|(id, (endpoint, latest))| {
            let problem = match &*latest.borrow() {
                Some(Ok(())) => return None,
                Some(Err(error)) => format!("{error}; {}", self.fix(error)),
                None => "has not completed the first connection yet; try again".to_owned(),
            };
            Some((*id, format!("{endpoint} {problem}")))
        });
        let (brokers, problems): (Vec<NodeId>, Vec<String>) = failures.unzip();
        let (broker, others) = brokers.split_first()?;
        let others = match others {
            [] => String::new(),
            others => format!(" (and to {})", format_ids(others)),
        };
        let message = format!(
            "the active controller cannot connect to broker {broker}{others} on listener {}: {}",
            self.listener, problems[0]
        );
        Some(Blocker::new(BlockerCode::BrokerConnectionFailed, message).with_brokers(brokers))
    }

    fn fix(&self, error: &ConnectionError) -> String {
        use ConnectionError as E;
        let tls_keys = || format!("the ssl.* and {}ssl.* keys", listener_prefix(&self.listener));
        let keys = match error {
            E::UnsupportedMechanism { .. } => SASL_MECHANISM_INTER_BROKER_PROTOCOL.to_owned(),
            E::Tls(_) | E::TlsName(_) | E::ClosedInHandshake => tls_keys(),
            E::Closed => format!("listener.security.protocol.map and {}", tls_keys()),
            error if error.is_permanent() => self.jaas_key.clone(),
            _ => return "check the network, and the broker's advertised.listeners".to_owned(),
        };
        format!("check {keys} in the controllers' configuration files")
    }
}

/// Checks one broker until the receiver is dropped.
async fn run(broker: NodeId, endpoint: Endpoint, peers: Arc<PeerPool>, latest: watch::Sender<Latest>) {
    loop {
        let result = peers.test_connection(&endpoint).await;
        let pause = match &result {
            Ok(()) => CHECK_INTERVAL,
            Err(error) if error.is_permanent() => AUTH_FAILURE_BACKOFF,
            Err(_) => NETWORK_BACKOFF,
        };
        if let Err(error) = &result
            && !matches!(*latest.borrow(), Some(Err(_)))
        {
            tracing::warn!(%broker, %endpoint, %error, "Failed to connect to a broker's inter-broker listener");
        }
        latest.send_replace(Some(result));
        if timeout(pause, latest.closed()).await.is_ok() {
            return;
        }
    }
}
