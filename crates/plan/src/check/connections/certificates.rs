//! The certificate that one side of a connection presents to the other.

use kraft_bridge_config::keystore::{pem_certificates, system_ca_certificates};
use kraft_bridge_config::tls::{covers_host, distrust_reason};
use kraft_bridge_diagnostics::{Code, Finding};

use crate::check::stores::{Store, Stores};

/// Returns why `verifier` would reject the certificate of `presenter`, which should name `host`.
pub(super) fn certificate_problem(
    presenter: &Stores<'_>,
    verifier: &Stores<'_>,
    host: Option<&str>,
) -> Option<Finding> {
    let chain = pem_certificates(&presenter.certificates(Store::Key)?);
    let (path, key) = (presenter.properties.path(), presenter.location_key(Store::Key));
    let leaf = chain.first()?;
    if let Some(host) = host.filter(|host| !covers_host(leaf, host)) {
        let problem = format!("the certificate does not name {host}, which the other nodes connect to");
        return Some(Code::CertificateRejected.at_key(path.display(), &key, problem));
    }
    let (other, trust_key) = (verifier.properties.path(), verifier.location_key(Store::Trust));
    let trusted = match verifier.location(Store::Trust) {
        // A node need not trust its own certificate.
        _ if other == path => return None,
        Some(_) => verifier.certificates(Store::Trust)?,
        None => system_ca_certificates(),
    };
    let reason = distrust_reason(&chain, &pem_certificates(&trusted))?;
    let problem = format!(
        "the certificate is rejected with {trust_key} of {}: {reason}",
        other.display()
    );
    Some(Code::CertificateRejected.at_key(path.display(), &key, problem))
}
