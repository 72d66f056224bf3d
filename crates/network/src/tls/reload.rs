//! Reloads TLS key stores and trust stores when they change, since nodes outlive their certificates.
//!
//! ```text
//!  every 10 s: stores ─ unchanged since the last poll, changed since the last attempt ─▶ build ─▶ new connections
//!                                                                                        └ invalid: log one error
//! ```
//!
//! A store that is still being written differs between polls. New connections use the old store until a valid
//! one is in place. A rejected store is retried when its certificate becomes valid or the current certificate
//! expires.
//!
//! Source: Kafka's checks on a replacement key store (`SslFactory`).

use std::path::PathBuf;
use std::time::Duration;

use kraft_bridge_config::keystore::{KeyMaterial, subject};
use kraft_bridge_config::tls::{TlsError, TlsIdentity};
use kraft_bridge_protocol::Timestamp;
use sha2::{Digest, Sha256};
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::sleep;
use x509_cert::Certificate;
use x509_cert::der::Decode;
use x509_cert::ext::pkix::SubjectAltName;
use x509_cert::ext::pkix::name::GeneralNames;
use x509_cert::time::Time;

use crate::clock::wall;

/// Interval between checks of the store files.
const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// The store files of one TLS configuration.
#[derive(Clone, Debug)]
pub(crate) struct TlsStores {
    /// Key store with this node's certificate and private key.
    pub(crate) identity: Option<KeyMaterial>,
    /// Trust store.
    pub(crate) trust: Option<KeyMaterial>,
}

/// The reason a changed store was rejected.
#[derive(Debug, thiserror::Error)]
enum ReloadError {
    #[error(transparent)]
    Store(#[from] TlsError),
    #[error("{}: the certificate expired at {not_after}; install a valid certificate", path.display())]
    Expired { path: PathBuf, not_after: Time },
    #[error(
        "{}: the certificate is not valid until {not_before} and will be loaded then",
        path.display()
    )]
    NotYetValid { path: PathBuf, not_before: Time },
    #[error(
        "{}: the certificate subject changed to {current} from {previous}; install a certificate for \
         {previous}, or restart this node if the change is intended",
        path.display()
    )]
    SubjectChanged {
        path: PathBuf,
        current: String,
        previous: String,
    },
    #[error(
        "{}: the certificate is missing a subjectAltName of the current certificate, so clients that use \
         that name would reject it; add the name, or restart this node if the change is intended",
        path.display()
    )]
    MissingName { path: PathBuf },
}

/// Builds a value from the stores and rebuilds it whenever they change, until all receivers are dropped.
/// `connections` identifies the stores in log messages. Must be called on a tokio runtime.
///
/// # Errors
///
/// [`TlsError`] if a store is invalid or the certificate is not valid yet.
pub(crate) fn spawn_reloader<T: Send + Sync + 'static>(
    connections: String,
    stores: TlsStores,
    build: impl Fn(Option<&TlsIdentity>) -> Result<T, TlsError> + Send + 'static,
) -> Result<watch::Receiver<T>, TlsError> {
    let (mut reloader, built) = TlsReloader::new(stores, build)?;
    tokio::spawn(async move {
        loop {
            tokio::select! {
                () = reloader.sender.closed() => return,
                () = sleep(POLL_INTERVAL) => {}
            }
            // Opening a store runs a deliberately slow key derivation.
            let polled = spawn_blocking(move || (reloader.poll(), reloader)).await;
            let Ok((outcome, returned)) = polled else { return };
            reloader = returned;
            match outcome {
                None => {}
                Some(Ok(())) => {
                    tracing::info!(
                        connections,
                        "Reloaded the key store and trust store for new connections"
                    );
                }
                Some(Err(error)) => {
                    tracing::error!(
                        connections,
                        %error,
                        "Failed to reload a changed store; its previous contents stay in use, and the other \
                         store is up to date"
                    );
                }
            }
        }
    });
    Ok(built)
}

struct TlsReloader<T, F> {
    stores: TlsStores,
    build: F,
    sender: watch::Sender<T>,
    /// The certificate and key in use.
    identity: Option<TlsIdentity>,
    /// Details of that certificate, or `None` if it cannot be parsed.
    certificate: Option<CertificateInfo>,
    /// Digests at the last poll.
    polled_digests: Vec<FileDigest>,
    /// Digests at the last reload attempt.
    attempted_digests: Vec<FileDigest>,
    /// Wall-clock time at which to retry even if the stores are unchanged.
    retry_at: Option<Timestamp>,
}

/// SHA-256 of a file, or `None` if it cannot be read.
type FileDigest = Option<[u8; 32]>;

impl<T, F: Fn(Option<&TlsIdentity>) -> Result<T, TlsError>> TlsReloader<T, F> {
    fn new(stores: TlsStores, build: F) -> Result<(Self, watch::Receiver<T>), TlsError> {
        // Hash before reading, so that the next poll detects a concurrent write.
        let polled_digests = stores.digests();
        let identity = stores.identity()?;
        let certificate = identity.as_ref().and_then(CertificateInfo::parse);
        let validity = certificate.as_ref().map(|certificate| certificate.check(None));
        if let Some(Err(ReloadError::NotYetValid { path, not_before })) = validity {
            return Err(TlsError::NotYetValid { path, not_before });
        }
        let (built, receiver) = watch::channel(build(identity.as_ref())?);
        let reloader = TlsReloader {
            identity,
            certificate,
            stores,
            build,
            sender: built,
            attempted_digests: polled_digests.clone(),
            retry_at: None,
            polled_digests,
        };
        Ok((reloader, receiver))
    }

    /// Reloads the stores if they changed. Returns `None` if no reload was attempted.
    fn poll(&mut self) -> Option<Result<(), ReloadError>> {
        let digests = self.stores.digests();
        let is_stable = digests == self.polled_digests;
        self.polled_digests = digests;
        let is_due = self.retry_at.is_some_and(|retry_at| retry_at <= wall());
        if !is_stable || self.polled_digests == self.attempted_digests && !is_due {
            return None;
        }
        self.attempted_digests.clone_from(&self.polled_digests);
        let result = self.reload();
        self.retry_at = match &result {
            Err(ReloadError::NotYetValid { not_before, .. }) => Some(timestamp(*not_before)),
            Err(ReloadError::SubjectChanged { .. } | ReloadError::MissingName { .. }) => self
                .certificate
                .as_ref()
                .map(|certificate| timestamp(certificate.not_after)),
            _ => None,
        };
        Some(result)
    }

    fn reload(&mut self) -> Result<(), ReloadError> {
        let (built, result) = match self.reload_identity() {
            Ok(built) => (built, Ok(())),
            // The trust store is reloaded even if the key store is rejected.
            Err(error) => ((self.build)(self.identity.as_ref())?, Err(error)),
        };
        self.sender.send_replace(built);
        result
    }

    /// Loads the key store and builds a value from it, if its certificate may replace the current one.
    fn reload_identity(&mut self) -> Result<T, ReloadError> {
        let identity = self.stores.identity()?;
        let certificate = identity.as_ref().and_then(CertificateInfo::parse);
        let built = (self.build)(identity.as_ref())?;
        if let Some(certificate) = &certificate {
            // Peers reject an expired certificate, so any valid one may replace it.
            let previous = self.certificate.as_ref();
            let previous = previous.filter(|previous| wall() < timestamp(previous.not_after));
            certificate.check(previous)?;
        }
        (self.identity, self.certificate) = (identity, certificate);
        Ok(built)
    }
}

impl TlsStores {
    fn digests(&self) -> Vec<FileDigest> {
        let stores = self.identity.iter().chain(&self.trust);
        stores
            .map(|store| Some(Sha256::digest(store.file.read().ok()?).into()))
            .collect()
    }

    fn identity(&self) -> Result<Option<TlsIdentity>, TlsError> {
        self.identity.as_ref().map(TlsIdentity::read).transpose()
    }
}

/// The parts of a node's certificate that peers rely on.
struct CertificateInfo {
    path: PathBuf,
    /// The subject, from which peers derive the node's principal.
    subject: String,
    /// The subject alternative names.
    names: GeneralNames,
    not_before: Time,
    not_after: Time,
}

impl CertificateInfo {
    /// Returns `None` if the certificate cannot be parsed: rustls accepts some malformed ones.
    fn parse(identity: &TlsIdentity) -> Option<CertificateInfo> {
        let first = identity.chain.first()?;
        let certificate = Certificate::from_der(first).ok()?.tbs_certificate;
        let names = certificate.get::<SubjectAltName>().ok()?;
        Some(CertificateInfo {
            path: identity.path.clone(),
            subject: subject(first).ok()?,
            names: names.map(|(_, names)| names.0).unwrap_or_default(),
            not_before: certificate.validity.not_before,
            not_after: certificate.validity.not_after,
        })
    }

    /// Checks that this certificate is currently valid and may replace `previous`.
    fn check(&self, previous: Option<&CertificateInfo>) -> Result<(), ReloadError> {
        let path = self.path.clone();
        let (not_before, not_after) = (self.not_before, self.not_after);
        if timestamp(not_after) < wall() {
            return Err(ReloadError::Expired { path, not_after });
        }
        if wall() < timestamp(not_before) {
            return Err(ReloadError::NotYetValid { path, not_before });
        }
        match previous {
            Some(previous) if !previous.subject.eq_ignore_ascii_case(&self.subject) => {
                Err(ReloadError::SubjectChanged {
                    path,
                    current: self.subject.clone(),
                    previous: previous.subject.clone(),
                })
            }
            Some(previous) if !previous.names.iter().all(|name| self.names.contains(name)) => {
                Err(ReloadError::MissingName { path })
            }
            _ => Ok(()),
        }
    }
}

fn timestamp(time: Time) -> Timestamp {
    Timestamp(i64::try_from(time.to_unix_duration().as_millis()).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use std::ops::Range;
    use std::path::Path;

    use kraft_bridge_config::keystore::load_trust_store;
    use rcgen::{CertificateParams, DnType, KeyPair, date_time_ymd};
    use tempfile::TempDir;
    use tokio_rustls::rustls::pki_types::CertificateDer;
    use tokio_rustls::rustls::pki_types::pem::PemObject;

    use super::*;

    /// Returns a node's certificate and key in PEM format.
    fn store(name: &str, hosts: &[&str], last_year: i32) -> String {
        store_valid_in(name, hosts, 1975..last_year)
    }

    /// Like `store`, with a validity period given in years.
    fn store_valid_in(name: &str, hosts: &[&str], years: Range<i32>) -> String {
        let hosts: Vec<String> = hosts.iter().map(|host| (*host).to_owned()).collect();
        let mut params = CertificateParams::new(hosts).unwrap();
        params.distinguished_name.push(DnType::CommonName, name);
        params.not_before = date_time_ymd(years.start, 1, 1);
        params.not_after = date_time_ymd(years.end, 1, 1);
        let key = KeyPair::generate().unwrap();
        params.self_signed(&key).unwrap().pem() + &key.serialize_pem()
    }

    /// The presented certificate and the trusted certificates.
    type Built = (CertificateDer<'static>, String);
    type BuildFn = Box<dyn Fn(Option<&TlsIdentity>) -> Result<Built, TlsError>>;

    struct Fixture {
        dir: TempDir,
        reloader: TlsReloader<Built, BuildFn>,
        built: watch::Receiver<Built>,
    }

    impl Fixture {
        fn new(content: &str) -> Fixture {
            Fixture::try_new(content).unwrap()
        }

        /// Creates a key store with `content`, and a trust store.
        fn try_new(content: &str) -> Result<Fixture, TlsError> {
            let dir = tempfile::tempdir().unwrap();
            let [identity, trust] =
                ["node.pem", "trust.pem"].map(|name| KeyMaterial::pem(dir.path().join(name)));
            fs::write(identity.file.location().unwrap(), content).unwrap();
            fs::write(trust.file.location().unwrap(), store("authority", &[], 2090)).unwrap();
            let stores = TlsStores {
                identity: Some(identity),
                trust: Some(trust.clone()),
            };
            let build: BuildFn = Box::new(move |identity| {
                let chain = &identity.unwrap().chain;
                Ok((chain[0].clone(), load_trust_store(&trust)?))
            });
            let (reloader, built) = TlsReloader::new(stores, build)?;
            Ok(Fixture { dir, reloader, built })
        }

        /// Returns whether the certificate in `content` is the one in use.
        fn presents(&self, content: &str) -> bool {
            self.built.borrow().0 == CertificateDer::from_pem_slice(content.as_bytes()).unwrap()
        }

        fn path(&self) -> &Path {
            self.reloader
                .stores
                .identity
                .as_ref()
                .unwrap()
                .file
                .location()
                .unwrap()
        }

        fn write(&self, content: &str) {
            fs::write(self.path(), content).unwrap();
        }

        /// Polls `times` times and returns the outcomes.
        fn poll(&mut self, times: usize) -> Vec<Option<String>> {
            let mut poll = || {
                let outcome = self.reloader.poll()?;
                let dir = self.dir.path().display().to_string();
                Some(outcome.map_or_else(
                    |error| error.to_string().replace(&dir, ""),
                    |()| "taken".to_owned(),
                ))
            };
            (0..times).map(|_| poll()).collect()
        }
    }

    #[test]
    fn store_is_reloaded_once_complete_and_stable() {
        let old = store("c1", &["c1", "127.0.0.1"], 2090);
        let mut fixture = Fixture::new(&old);
        assert_eq!(fixture.poll(3), [None, None, None]);

        let new = store("c1", &["c1", "127.0.0.1", "c1.example"], 2090);
        fixture.write(&new[..new.len() / 3]);
        assert_eq!(fixture.poll(1), [None]);
        fixture.write(&new);
        assert_eq!(fixture.poll(1), [None]);
        assert!(fixture.presents(&old));
        assert_eq!(fixture.poll(3), [Some("taken".to_owned()), None, None]);
        assert!(fixture.presents(&new));
    }

    #[test]
    fn invalid_store_is_reported_once_and_old_one_is_kept() {
        let old = store("c1", &["c1"], 2090);
        let mut fixture = Fixture::new(&old);
        for (content, problem) in [
            (store("c1", &["c1"], 2020), "expired at 2020-01-01T00:00:00Z"),
            (
                store_valid_in("c1", &["c1"], 2080..2090),
                "is not valid until 2080-01-01T00:00:00Z",
            ),
            (store("c2", &["c1"], 2090), "subject changed to CN=c2 from CN=c1"),
            (
                store("c1", &["c2"], 2090),
                "is missing a subjectAltName of the current certificate",
            ),
            (old[..old.len() / 3].to_owned(), "/node.pem"),
        ] {
            fixture.write(&content);
            let outcomes = fixture.poll(4);
            assert_eq!((&outcomes[0], &outcomes[2..]), (&None, &[None, None][..]));
            let outcomes = outcomes[1].as_ref().unwrap();
            assert!(
                outcomes.starts_with("/node.pem: ") && outcomes.contains(problem),
                "{outcomes}"
            );
            assert!(fixture.presents(&old));
        }
        fs::remove_file(fixture.path()).unwrap();
        assert!(
            fixture.poll(2)[1]
                .as_ref()
                .unwrap()
                .starts_with("/node.pem: No such file")
        );
    }

    /// Peers may already have certificates from a new CA.
    #[test]
    fn trust_store_is_reloaded_when_key_store_is_rejected() {
        let old = store("c1", &["c1"], 2090);
        let mut fixture = Fixture::new(&old);
        fixture.write(&store_valid_in("c1", &["c1"], 2080..2090));
        let authorities = store("another authority", &[], 2090);
        let trust = fixture.dir.path().join("trust.pem");
        fs::write(trust, &authorities).unwrap();
        assert!(
            fixture.poll(2)[1]
                .as_ref()
                .unwrap()
                .contains("is not valid until")
        );
        assert!(fixture.presents(&old));
        assert_eq!(fixture.built.borrow().1, authorities);
    }

    /// Peers would reject it, and a quorum with only such certificates elects no leader.
    #[test]
    fn startup_fails_with_certificate_not_yet_valid() {
        let result = Fixture::try_new(&store_valid_in("c1", &["c1"], 2080..2090));
        let message = result.err().unwrap().to_string();
        assert!(
            message.contains("is not valid until 2080-01-01T00:00:00Z"),
            "{message}"
        );
    }

    #[test]
    fn expired_certificate_is_replaced_by_any_valid_one() {
        let mut fixture = Fixture::new(&store("c1", &["c1", "former"], 2020));
        fixture.write(&store("c1", &["c1"], 2090));
        assert_eq!(fixture.poll(3), [None, Some("taken".to_owned()), None]);
    }

    #[test]
    fn rejected_store_is_retried_when_current_one_expires() {
        let mut fixture = Fixture::new(&store("c1", &["c1", "former"], 2090));
        fixture.write(&store("c1", &["c1"], 2090));
        let is_rejected = |outcome: Option<&Option<String>>| {
            outcome
                .unwrap()
                .as_ref()
                .unwrap()
                .contains("is missing a subjectAltName")
        };
        assert!(is_rejected(fixture.poll(2).last()));
        let not_after = timestamp(fixture.reloader.certificate.as_ref().unwrap().not_after);
        assert_eq!(fixture.reloader.retry_at, Some(not_after));
        fixture.reloader.retry_at = Some(wall());
        assert!(is_rejected(fixture.poll(1).last()));
    }
}
