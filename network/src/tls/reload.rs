//! TLS by stores that are replaced while it is in use: certificates count for 90 days, and nodes run for longer.
//!
//! ```text
//!  every 10 s: stores ─ as at the last look, and not as they were tried last ─▶ make ─▶ new connections
//!                                                                                └ unfit: an error in the log, once
//! ```
//!
//! A store that is being written differs from look to look. Until a new one is fit, connections are made with the old one. What is
//! unfit is tried again once time has changed that: when a certificate begins to count, or the one in use counts no more.
//!
//! Source: what Kafka asks of a key store that takes another's place (`SslFactory`).

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use kraft_bridge_config::keystore::KeyMaterial;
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

use super::client::Identity;
use super::error::TlsError;
use super::subject;
use crate::clock::wall;

/// Between two looks.
const PERIOD: Duration = Duration::from_secs(10);

/// The files that TLS is done with.
#[derive(Clone, Debug)]
pub(crate) struct Stores {
    /// Our certificate and private key.
    pub(crate) identity: Option<KeyMaterial>,
    /// Who is trusted.
    pub(crate) trust: Option<KeyMaterial>,
}

/// Why stores that were replaced are not taken.
#[derive(Debug, thiserror::Error)]
enum Unfit {
    #[error(transparent)]
    Store(#[from] TlsError),
    #[error("{}: the certificate has ended, at {ends}: put one there that has not", path.display())]
    Ended { path: PathBuf, ends: Time },
    #[error(
        "{}: the certificate does not count before {begins}: it is taken then",
        path.display()
    )]
    Early { path: PathBuf, begins: Time },
    #[error(
        "{}: the certificate is that of {now}, and others know this node as {before}: put one there for {before}, or restart \
         this node if that is meant",
        path.display()
    )]
    Subject {
        path: PathBuf,
        now: String,
        before: String,
    },
    #[error(
        "{}: the certificate lacks a name or address that the present one has (subjectAltName), and whoever connects by that \
         would refuse it: add it, or restart this node if that is meant",
        path.display()
    )]
    Names { path: PathBuf },
}

/// Makes something of stores, and makes it anew when they are replaced, for as long as somebody has it. The log is told whose
/// connections they are for. Must be called on a tokio runtime.
///
/// # Errors
///
/// [`TlsError`] if a store is of no use, or our certificate does not count yet.
pub(crate) fn renewed<T: Send + Sync + 'static>(
    connections: String,
    stores: Stores,
    make: impl Fn(Option<&Identity>) -> Result<T, TlsError> + Send + 'static,
) -> Result<watch::Receiver<T>, TlsError> {
    let (mut renewal, made) = Renewal::new(stores, make)?;
    tokio::spawn(async move {
        loop {
            tokio::select! {
                () = renewal.made.closed() => return,
                () = sleep(PERIOD) => {}
            }
            // To open a store takes as long as its password was made to take.
            let looked = spawn_blocking(move || (renewal.look(), renewal)).await;
            let Ok((outcome, same)) = looked else { return };
            renewal = same;
            match outcome {
                None => {}
                Some(Ok(())) => {
                    tracing::info!(
                        connections,
                        "new connections use the key and trust stores as they are now"
                    );
                }
                Some(Err(error)) => {
                    tracing::error!(
                        connections,
                        %error,
                        "a store was replaced and is not taken: what it held stays in use (the other store counts as it is now)"
                    );
                }
            }
        }
    });
    Ok(made)
}

struct Renewal<T, F> {
    stores: Stores,
    make: F,
    made: watch::Sender<T>,
    /// The certificate in use.
    identity: Option<Identity>,
    /// What it says, as far as it can be read.
    own: Option<Own>,
    /// At the last look.
    seen: Vec<Print>,
    /// When something was made of them last, or could not be.
    tried: Vec<Print>,
    /// When it is tried again though they are the same.
    again: Option<Timestamp>,
}

/// What a file holds, in short; `None` if it cannot be read.
type Print = Option<[u8; 32]>;

impl<T, F: Fn(Option<&Identity>) -> Result<T, TlsError>> Renewal<T, F> {
    fn new(stores: Stores, make: F) -> Result<(Self, watch::Receiver<T>), TlsError> {
        // Before they are read: what is written in between is new at the next look.
        let seen = stores.prints();
        let identity = stores.identity()?;
        let own = identity.as_ref().and_then(Own::of);
        if let Some(Err(Unfit::Early { path, begins })) = own.as_ref().map(|own| own.check(None)) {
            return Err(TlsError::Early { path, begins });
        }
        let (made, receiver) = watch::channel(make(identity.as_ref())?);
        let renewal = Renewal {
            identity,
            own,
            stores,
            make,
            made,
            tried: seen.clone(),
            again: None,
            seen,
        };
        Ok((renewal, receiver))
    }

    /// Takes stores that were replaced; `None` if there are none.
    fn look(&mut self) -> Option<Result<(), Unfit>> {
        let now = self.stores.prints();
        let is_at_rest = now == self.seen;
        self.seen = now;
        let is_due = self.again.is_some_and(|again| again <= wall());
        if !is_at_rest || self.seen == self.tried && !is_due {
            return None;
        }
        self.tried.clone_from(&self.seen);
        let renewed = self.renew();
        self.again = match &renewed {
            Err(Unfit::Early { begins, .. }) => Some(timestamp(*begins)),
            Err(Unfit::Subject { .. } | Unfit::Names { .. }) => {
                self.own.as_ref().map(|own| timestamp(own.ends))
            }
            _ => None,
        };
        Some(renewed)
    }

    fn renew(&mut self) -> Result<(), Unfit> {
        let (made, renewed) = match self.renew_identity() {
            Ok(made) => (made, Ok(())),
            // Who is trusted does not depend on it.
            Err(unfit) => ((self.make)(self.identity.as_ref())?, Err(unfit)),
        };
        self.made.send_replace(made);
        renewed
    }

    /// Takes the certificate that is there, if it can take the place of the one before, and makes something of it.
    fn renew_identity(&mut self) -> Result<T, Unfit> {
        let identity = self.stores.identity()?;
        let own = identity.as_ref().and_then(Own::of);
        let made = (self.make)(identity.as_ref())?;
        if let Some(own) = &own {
            // Nobody takes one that has ended: any other is better.
            let before = self.own.as_ref().filter(|before| wall() < timestamp(before.ends));
            own.check(before)?;
        }
        (self.identity, self.own) = (identity, own);
        Ok(made)
    }
}

impl Stores {
    fn prints(&self) -> Vec<Print> {
        let stores = self.identity.iter().chain(&self.trust);
        stores
            .map(|store| Some(Sha256::digest(fs::read(&store.path).ok()?).into()))
            .collect()
    }

    fn identity(&self) -> Result<Option<Identity>, TlsError> {
        self.identity.as_ref().map(Identity::read).transpose()
    }
}

/// What others rely on in a node's certificate.
struct Own {
    path: PathBuf,
    /// Who the node is to them.
    subject: String,
    /// Where they reach it.
    names: GeneralNames,
    begins: Time,
    ends: Time,
}

impl Own {
    /// `None` if it can't be read: TLS takes certificates that are not quite as they should be.
    fn of(identity: &Identity) -> Option<Own> {
        let first = identity.chain.first()?;
        let certificate = Certificate::from_der(first).ok()?.tbs_certificate;
        let names = certificate.get::<SubjectAltName>().ok()?;
        Some(Own {
            path: identity.path.clone(),
            subject: subject(first).ok()?,
            names: names.map(|(_, names)| names.0).unwrap_or_default(),
            begins: certificate.validity.not_before,
            ends: certificate.validity.not_after,
        })
    }

    /// Whether it can take the place of the one before.
    fn check(&self, before: Option<&Own>) -> Result<(), Unfit> {
        let path = self.path.clone();
        let (begins, ends) = (self.begins, self.ends);
        if timestamp(ends) < wall() {
            return Err(Unfit::Ended { path, ends });
        }
        if wall() < timestamp(begins) {
            return Err(Unfit::Early { path, begins });
        }
        match before {
            Some(before) if !before.subject.eq_ignore_ascii_case(&self.subject) => Err(Unfit::Subject {
                path,
                now: self.subject.clone(),
                before: before.subject.clone(),
            }),
            Some(before) if !before.names.iter().all(|name| self.names.contains(name)) => {
                Err(Unfit::Names { path })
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
    use std::ops::Range;
    use std::path::Path;

    use kraft_bridge_config::keystore::{KeyMaterialKind, trusted};
    use rcgen::{CertificateParams, DnType, KeyPair, date_time_ymd};
    use tempfile::TempDir;
    use tokio_rustls::rustls::pki_types::CertificateDer;
    use tokio_rustls::rustls::pki_types::pem::PemObject;

    use super::*;

    /// Certificate and key of a node, in PEM.
    fn store(name: &str, hosts: &[&str], last_year: i32) -> String {
        store_of(name, hosts, 1975..last_year)
    }

    /// The same of one that counts from one year to another.
    fn store_of(name: &str, hosts: &[&str], years: Range<i32>) -> String {
        let hosts: Vec<String> = hosts.iter().map(|host| (*host).to_owned()).collect();
        let mut params = CertificateParams::new(hosts).unwrap();
        params.distinguished_name.push(DnType::CommonName, name);
        params.not_before = date_time_ymd(years.start, 1, 1);
        params.not_after = date_time_ymd(years.end, 1, 1);
        let key = KeyPair::generate().unwrap();
        params.self_signed(&key).unwrap().pem() + &key.serialize_pem()
    }

    /// What is shown to others, and who is trusted.
    type Made = (CertificateDer<'static>, String);
    type Make = Box<dyn Fn(Option<&Identity>) -> Result<Made, TlsError>>;

    struct Bed {
        dir: TempDir,
        renewal: Renewal<Made, Make>,
        made: watch::Receiver<Made>,
    }

    impl Bed {
        fn new(content: &str) -> Bed {
            Bed::begin(content).unwrap()
        }

        /// With a key store that holds this, and a trust store.
        fn begin(content: &str) -> Result<Bed, TlsError> {
            let dir = tempfile::tempdir().unwrap();
            let [identity, trust] = ["node.pem", "trust.pem"].map(|name| KeyMaterial {
                path: dir.path().join(name),
                kind: KeyMaterialKind::Pem,
                password: None,
            });
            fs::write(&identity.path, content).unwrap();
            fs::write(&trust.path, store("authority", &[], 2090)).unwrap();
            let stores = Stores {
                identity: Some(identity),
                trust: Some(trust.clone()),
            };
            let make: Make = Box::new(move |identity| {
                let (chain, _) = identity.unwrap().parts();
                Ok((chain[0].clone(), trusted(&trust)?))
            });
            let (renewal, made) = Renewal::new(stores, make)?;
            Ok(Bed { dir, renewal, made })
        }

        /// Whether others are shown what this store holds.
        fn shows(&self, content: &str) -> bool {
            self.made.borrow().0 == CertificateDer::from_pem_slice(content.as_bytes()).unwrap()
        }

        fn path(&self) -> &Path {
            &self.renewal.stores.identity.as_ref().unwrap().path
        }

        fn write(&self, content: &str) {
            fs::write(self.path(), content).unwrap();
        }

        /// What comes of so many looks.
        fn look(&mut self, times: usize) -> Vec<Option<String>> {
            let mut look = || {
                let outcome = self.renewal.look()?;
                let dir = self.dir.path().display().to_string();
                Some(outcome.map_or_else(
                    |error| error.to_string().replace(&dir, ""),
                    |()| "taken".to_owned(),
                ))
            };
            (0..times).map(|_| look()).collect()
        }
    }

    #[test]
    fn a_store_is_taken_once_it_is_whole_and_rests() {
        let old = store("c1", &["c1", "127.0.0.1"], 2090);
        let mut bed = Bed::new(&old);
        assert_eq!(bed.look(3), [None, None, None]);

        let new = store("c1", &["c1", "127.0.0.1", "c1.example"], 2090);
        bed.write(&new[..new.len() / 3]);
        assert_eq!(bed.look(1), [None]);
        bed.write(&new);
        assert_eq!(bed.look(1), [None]);
        assert!(bed.shows(&old));
        assert_eq!(bed.look(3), [Some("taken".to_owned()), None, None]);
        assert!(bed.shows(&new));
    }

    #[test]
    fn what_is_unfit_is_told_once_and_the_old_one_stays() {
        let old = store("c1", &["c1"], 2090);
        let mut bed = Bed::new(&old);
        for (content, problem) in [
            (store("c1", &["c1"], 2020), "has ended, at 2020-01-01T00:00:00Z"),
            (
                store_of("c1", &["c1"], 2080..2090),
                "does not count before 2080-01-01T00:00:00Z",
            ),
            (
                store("c2", &["c1"], 2090),
                "is that of CN=c2, and others know this node as CN=c1",
            ),
            (
                store("c1", &["c2"], 2090),
                "lacks a name or address that the present one has",
            ),
            (old[..old.len() / 3].to_owned(), "/node.pem"),
        ] {
            bed.write(&content);
            let told = bed.look(4);
            assert_eq!((&told[0], &told[2..]), (&None, &[None, None][..]));
            let told = told[1].as_ref().unwrap();
            assert!(
                told.starts_with("/node.pem: ") && told.contains(problem),
                "{told}"
            );
            assert!(bed.shows(&old));
        }
        fs::remove_file(bed.path()).unwrap();
        assert!(
            bed.look(2)[1]
                .as_ref()
                .unwrap()
                .starts_with("/node.pem: No such file")
        );
    }

    /// Others may have certificates of a new authority by then.
    #[test]
    fn who_is_trusted_changes_though_the_certificate_does_not() {
        let old = store("c1", &["c1"], 2090);
        let mut bed = Bed::new(&old);
        bed.write(&store_of("c1", &["c1"], 2080..2090));
        let authorities = store("another authority", &[], 2090);
        let trust = bed.dir.path().join("trust.pem");
        fs::write(trust, &authorities).unwrap();
        assert!(bed.look(2)[1].as_ref().unwrap().contains("does not count before"));
        assert!(bed.shows(&old));
        assert_eq!(bed.made.borrow().1, authorities);
    }

    /// Nobody would take it, and a quorum whose nodes all show such elects no leader.
    #[test]
    fn no_node_starts_with_a_certificate_that_does_not_count_yet() {
        let begun = Bed::begin(&store_of("c1", &["c1"], 2080..2090));
        let refused = begun.err().unwrap().to_string();
        assert!(
            refused.contains("does not count before 2080-01-01T00:00:00Z"),
            "{refused}"
        );
    }

    #[test]
    fn one_that_has_ended_gives_way_to_any_other() {
        let mut bed = Bed::new(&store("c1", &["c1", "former"], 2020));
        bed.write(&store("c1", &["c1"], 2090));
        assert_eq!(bed.look(3), [None, Some("taken".to_owned()), None]);
    }

    #[test]
    fn what_time_makes_fit_is_tried_again() {
        let mut bed = Bed::new(&store("c1", &["c1", "former"], 2090));
        bed.write(&store("c1", &["c1"], 2090));
        let refused =
            |told: Option<&Option<String>>| told.unwrap().as_ref().unwrap().contains("lacks a name");
        assert!(refused(bed.look(2).last()));
        let ends = timestamp(bed.renewal.own.as_ref().unwrap().ends);
        assert_eq!(bed.renewal.again, Some(ends));
        bed.renewal.again = Some(wall());
        assert!(refused(bed.look(1).last()));
    }
}
