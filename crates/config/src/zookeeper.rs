//! The ZooKeeper client's credentials, from the `Client` section of a JAAS file.
//!
//! Source: ZooKeeper's documentation of SASL clients.

use std::path::Path;

use crate::jaas::{CLIENT_SECTION, digest_credentials, read_section};
use crate::kerberos::{KerberosCredentials, KerberosLogin};
use crate::{DigestCredentials, JaasError, View};

/// The SASL credentials of a ZooKeeper client.
#[derive(Clone, Debug)]
pub enum ZookeeperCredentials {
    /// DIGEST-MD5.
    Digest(DigestCredentials),
    /// GSSAPI.
    Kerberos(KerberosCredentials),
}

/// Reads the ZooKeeper credentials from the `Client` section of a JAAS file on this host. `view` has the files that it
/// names.
///
/// # Errors
///
/// [`JaasError`] if the file cannot be read or parsed, or has no `Client` section with credentials that this
/// build supports.
pub fn zookeeper_credentials(path: &Path, view: &View) -> Result<ZookeeperCredentials, JaasError> {
    let section = read_section(&View::LOCAL.file(path), &[CLIENT_SECTION], view)?;
    let credentials = match section
        .modules
        .iter()
        .find(|module| KerberosLogin::is_module(module))
    {
        Some(module) => KerberosLogin::decode(module, &section.origin, &section.view)
            .map(|login| kerberos(login, [view, &section.view]))
            .map_err(|problem| format!("section {CLIENT_SECTION}: {problem}")),
        None => digest_credentials(&section.modules).map(ZookeeperCredentials::Digest),
    };
    credentials.map_err(|problem| JaasError::Invalid {
        path: path.to_owned(),
        problem,
    })
}

/// Returns whether a JAAS file has a `Client` section. Without one, brokers do not authenticate to ZooKeeper.
///
/// # Errors
///
/// [`JaasError`] if the file cannot be read or parsed, or has no `KafkaServer` section either.
pub fn has_zookeeper_credentials(path: &Path) -> Result<bool, JaasError> {
    let section = read_section(
        &View::LOCAL.file(path),
        &[CLIENT_SECTION, "KafkaServer"],
        &View::default(),
    )?;
    Ok(section.name == CLIENT_SECTION)
}

fn kerberos(login: KerberosLogin, views: [&View; 2]) -> ZookeeperCredentials {
    // Despite its name, the property is the first component of the servers' principals.
    let service_name = views
        .iter()
        .find_map(|view| view.system_property("zookeeper.sasl.client.username"));
    ZookeeperCredentials::Kerberos(KerberosCredentials {
        login,
        service_name: service_name.unwrap_or_else(|| "zookeeper".to_owned()),
        service_name_key: "-Dzookeeper.sasl.client.username in KAFKA_OPTS",
    })
}
