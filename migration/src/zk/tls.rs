//! Converts the brokers' key material to the ZooKeeper client's TLS options.

use kraft_bridge_config::keystore::{
    KeyMaterial, KeyMaterialError, load_key_store, load_trust_store, system_ca_certificates,
};

use super::options::TlsOptions;

/// An invalid TLS configuration. The messages never contain a password.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TlsError {
    /// A key store or trust store cannot be loaded.
    #[error(transparent)]
    Material(#[from] KeyMaterialError),
    /// No trust store is configured, and the system has no CA certificates.
    #[error(
        "no trust store is configured and this host has no CA certificates; set \
         zookeeper.ssl.truststore.location"
    )]
    NoAuthorities,
    /// Hostname verification is disabled, which is insecure.
    #[error(
        "disabling hostname verification (zookeeper.ssl.endpoint.identification.algorithm) is not \
         supported; enable it in this configuration file and use the hostnames in the servers' \
         certificates, adding them to /etc/hosts if necessary"
    )]
    NoHostNameVerification,
}

/// Builds the client's TLS options.
///
/// # Errors
///
/// [`TlsError`], with the path of the unusable file.
pub(crate) fn client_options(tls: &TlsOptions) -> Result<zookeeper_client::TlsOptions, TlsError> {
    if !tls.verify_host_name {
        return Err(TlsError::NoHostNameVerification);
    }
    let options = zookeeper_client::TlsOptions::new();
    let options = match &tls.trust {
        Some(trust) => options
            .with_pem_ca(&load_trust_store(trust)?)
            .map_err(|error| unusable(trust, format!("not usable as a trust store: {error}")))?,
        None => options
            .with_pem_ca(&system_ca_certificates())
            .map_err(|_| TlsError::NoAuthorities)?,
    };
    match &tls.identity {
        Some(identity) => {
            let (certificates, key) = load_key_store(identity)?;
            options
                .with_pem_identity(&certificates, &key)
                .map_err(|error| unusable(identity, format!("not usable as a key store: {error}")))
        }
        None => Ok(options),
    }
}

fn unusable(material: &KeyMaterial, problem: String) -> TlsError {
    TlsError::Material(KeyMaterialError::Unusable {
        path: material.path.clone(),
        problem,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn host_names_are_always_verified() {
        let tls = TlsOptions {
            trust: None,
            identity: None,
            verify_host_name: false,
        };
        assert!(matches!(
            client_options(&tls),
            Err(TlsError::NoHostNameVerification)
        ));
    }
}
