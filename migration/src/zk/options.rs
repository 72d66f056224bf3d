//! Connection options for an ensemble, from a connect string and a broker's `zookeeper.*` keys.

use std::time::Duration;

use kraft_bridge_config::{ClientTls, ZookeeperCredentials};
use kraft_bridge_tunnel::Route;

use super::outage::Outage;
use super::uri::EnsembleUri;

/// Maximum size in bytes of data or a child list that Kafka's client accepts (KAFKA-13270).
pub const JUTE_MAXBUFFER: usize = 4 * 1024 * 1024;

/// Kafka's default `zookeeper.session.timeout.ms`.
pub(super) const SESSION_TIMEOUT: Duration = Duration::from_secs(18);

/// Everything needed to open a session.
#[derive(Clone, Debug)]
pub struct ConnectOptions {
    /// `host1:2181,host2:2181`, without chroot.
    pub servers: String,
    /// The normalized chroot; `/` if there is none.
    pub chroot: String,
    /// TLS settings, or `None` for plaintext.
    ///
    /// The host name is verified even if `verify_host_name` is false; the error for a mismatch mentions this.
    pub tls: Option<ClientTls>,
    /// SASL credentials, if any.
    pub credentials: Option<ZookeeperCredentials>,
    /// Maximum time without a response before another server is tried.
    pub session_timeout: Duration,
    /// Maximum time to establish the first connection.
    pub connection_timeout: Duration,
    /// Target maximum response size in bytes (`jute.maxbuffer`), used to size batched reads.
    ///
    /// A single znode or child list that is larger is still read.
    pub jute_maxbuffer: usize,
    /// Maximum number of znodes read per second, or `None` for no limit.
    pub znodes_per_second: Option<u32>,
    /// Counter of the sessions that are failing to connect.
    pub outage: Outage,
    /// The route to the servers.
    pub route: Route,
}

impl ConnectOptions {
    /// Returns options without TLS or authentication, with Kafka's default timeouts.
    pub fn plain(ensemble: EnsembleUri, route: Route) -> ConnectOptions {
        ConnectOptions {
            servers: ensemble.servers,
            chroot: ensemble.chroot,
            tls: None,
            credentials: None,
            session_timeout: SESSION_TIMEOUT,
            connection_timeout: SESSION_TIMEOUT,
            jute_maxbuffer: JUTE_MAXBUFFER,
            znodes_per_second: None,
            outage: Outage::default(),
            route,
        }
    }
}
