//! The ensemble by ZooKeeper's own protocol.

use zookeeper_client::{CreateMode, Error, MultiWriteError, MultiWriteResult, MultiWriter, Stat};

use super::access::acls;
use super::ensemble::{Ensemble, Outcome, Payload, Refusal, Unread, Why, Write};
use super::error::Found;
use crate::capture::CaptureError;
use crate::zk::options::ConnectOptions;
use crate::zk::session::{Session, answered};
use crate::znode::Operation;

/// An ensemble that runs, as a controller writes to it.
///
/// It outlives connections and sessions. Its futures belong into a Tokio runtime with threads of its own, for the
/// session is kept up in between; a plain thread waits for them with `Handle::block_on`.
pub struct EnsembleClient {
    session: Session,
    set_acl: bool,
}

impl EnsembleClient {
    /// Opens a session. With `set_acl` (`zookeeper.set.acl`) new znodes belong to who is logged in, as brokers have it.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] when no server can be reached, or none lets us in.
    pub async fn open(options: ConnectOptions, set_acl: bool) -> Result<EnsembleClient, CaptureError> {
        let session = Session::open(options).await?;
        Ok(EnsembleClient { session, set_acl })
    }

    fn fill(&self, writer: &mut MultiWriter<'_>, writes: &[Write<'_>]) -> Result<(), Refusal> {
        for (at, write) in writes.iter().enumerate() {
            self.add(writer, write).map_err(|error| refusal(at, error))?;
        }
        Ok(())
    }

    fn add(&self, writer: &mut MultiWriter<'_>, write: &Write<'_>) -> Result<(), Error> {
        let operation = match write {
            Write::Check(path, version) => return writer.add_check_version(path, *version),
            Write::Replace(path, version, data) => return writer.add_set_data(path, data, Some(*version)),
            Write::Planned(operation) => &**operation,
        };
        let mode = match operation {
            Operation::Create { .. } => CreateMode::Persistent,
            Operation::Notify { .. } => CreateMode::PersistentSequential,
            Operation::Set { path, data } => return writer.add_set_data(path, data, None),
            Operation::Delete { path } => return writer.add_delete(path, None),
        };
        let path = operation.path();
        let options = mode.with_acls(acls(path, self.set_acl));
        writer.add_create(path, operation.data(), &options)
    }
}

impl Ensemble for EnsembleClient {
    async fn read<const N: usize>(&self, paths: [&'static str; N]) -> Result<[Payload; N], Unread> {
        let client = self.session.client();
        // Sent at once and answered in order, so that none is older than the one before.
        let synced = client.sync("/");
        let asked = paths.map(|path| (path, client.get_data(path)));
        answered(client, synced)
            .await
            .map_err(|error| unread("/", error))?;
        let mut payloads = [const { None }; N];
        for (payload, (path, read)) in payloads.iter_mut().zip(asked) {
            *payload = found(answered(client, read).await).map_err(|error| unread(path, error))?;
        }
        Ok(payloads)
    }

    async fn missing(&self, paths: &[&'static str]) -> Option<Vec<&'static str>> {
        let client = self.session.client();
        let asked: Vec<_> = paths
            .iter()
            .map(|path| (*path, client.check_stat(path)))
            .collect();
        let mut missing = Vec::new();
        for (path, stat) in asked {
            if answered(client, stat).await.ok()?.is_none() {
                missing.push(path);
            }
        }
        Some(missing)
    }

    fn send(&self, writes: &[Write<'_>]) -> impl Future<Output = Outcome> + use<'_> {
        let client = self.session.client();
        let mut writer = client.new_multi_writer();
        let reply = self.fill(&mut writer, writes).map(|()| writer.commit());
        async move {
            match reply {
                Ok(reply) => outcome(answered(client, reply).await),
                Err(refusal) => Outcome::Untried(refusal),
            }
        }
    }

    async fn recover(&mut self) -> Result<(), CaptureError> {
        self.session.recover().await
    }

    async fn close(self) {
        self.session.close().await;
    }
}

fn found(read: Result<(Vec<u8>, Stat), Error>) -> Result<Payload, Error> {
    match read {
        Ok((data, stat)) => Ok(Some((data, stat.version))),
        Err(Error::NoNode) => Ok(None),
        Err(error) => Err(error),
    }
}

fn unread(path: &'static str, error: Error) -> Unread {
    match error {
        Error::NoAuth => Unread::Denied(path),
        error => Unread::Lost(format!("{path}: {error}")),
    }
}

fn outcome(reply: Result<Vec<MultiWriteResult>, MultiWriteError>) -> Outcome {
    match reply {
        Ok(_) => Outcome::Applied,
        Err(MultiWriteError::OperationFailed { index, source }) => Outcome::Refused(refusal(index, source)),
        // The server could make nothing of it. Of all other errors nobody knows what became of the request.
        Err(MultiWriteError::RequestFailed {
            source: error @ (Error::MarshallingError | Error::Unimplemented | Error::BadArguments(_)),
        }) => Outcome::Untried(refusal(0, error)),
        Err(MultiWriteError::RequestFailed { source }) => Outcome::Lost(source.to_string()),
    }
}

fn refusal(write: usize, error: Error) -> Refusal {
    let why = match error {
        Error::BadVersion => Why::Found(Found::Version),
        Error::NodeExists => Why::Found(Found::Znode),
        Error::NoNode => Why::Found(Found::Nothing),
        Error::NotEmpty => Why::Found(Found::Children),
        Error::NoAuth => refused(
            "access is denied: log in as the brokers do (the Client section of their JAAS file, or their client \
             certificate)",
        ),
        Error::InvalidAcl => refused(
            "nobody would own the znode: zookeeper.set.acl wants a login (zookeeper.ssl.keystore.*, or the Client \
             section of a JAAS file)",
        ),
        Error::MarshallingError | Error::Unimplemented => refused(
            "the servers do not know such requests, as those before ZooKeeper 3.5: upgrade them, one after the other",
        ),
        error => Why::Refused(error.to_string()),
    };
    Refusal { write, why }
}

fn refused(problem: &str) -> Why {
    Why::Refused(problem.to_owned())
}
