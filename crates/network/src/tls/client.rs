//! Builds TLS connectors from Kafka's `ssl.*` settings.

use kraft_bridge_config::ClientTls;
use kraft_bridge_config::tls::{TlsError, client_config, client_config_with};
use tokio::sync::watch;
use tokio_rustls::TlsConnector;

use super::reload::{TlsStores, spawn_reloader};

/// Builds a TLS connector from the configuration.
///
/// # Errors
///
/// [`TlsError`] naming the invalid store.
pub(crate) fn connector(tls: &ClientTls) -> Result<TlsConnector, TlsError> {
    client_config(tls).map(TlsConnector::from)
}

/// Like [`connector`], but rebuilds the connector when the stores change. Must be called on a tokio runtime.
///
/// # Errors
///
/// Same as [`connector`].
pub(crate) fn reloading_connector(tls: &ClientTls) -> Result<watch::Receiver<TlsConnector>, TlsError> {
    let stores = TlsStores {
        identity: tls.identity.clone(),
        trust: tls.trust.clone(),
    };
    let tls = tls.clone();
    spawn_reloader("to other nodes".to_owned(), stores, move |identity| {
        client_config_with(&tls, identity).map(TlsConnector::from)
    })
}
