//! The [`Ensemble`] implementation for live ZooKeeper servers.

use zookeeper_client::{CreateMode, Error, MultiWriteError, MultiWriteResult, MultiWriter, Stat};

use super::access::acls;
use super::ensemble::{
    Ensemble, FailureCause, MultiOp, MultiOutcome, ReadFailure, VersionedData, WriteFailure,
};
use super::error::{WriteError, ZnodeConflict};
use super::ownership::{find_mismatch, identities};
use super::separate::{send_each, supports_transactions};
use crate::capture::CaptureError;
use crate::zk::connect::ensemble_error;
use crate::zk::options::{ConnectOptions, SESSION_TIMEOUT};
use crate::zk::session::{Session, await_response};
use crate::znode::ZnodeOp;

/// A controller's write client for a live ensemble.
///
/// It survives connection losses and session expiry. Its futures need a multi-threaded Tokio runtime, which
/// keeps the session alive between calls; a plain thread can use `Handle::block_on`.
pub struct EnsembleClient {
    session: Session,
    set_acl: bool,
    /// False if the operations of a multi are sent as [separate](super::separate) requests.
    is_atomic: bool,
    /// The mode of the znodes that it creates, except for notifications.
    create_mode: CreateMode,
}

impl EnsembleClient {
    /// Opens a session. With `set_acl` (`zookeeper.set.acl`), the authenticated principal owns new znodes, as
    /// with brokers.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if no server is reachable or authentication fails.
    pub async fn open(options: ConnectOptions, set_acl: bool) -> Result<EnsembleClient, CaptureError> {
        let session = Session::open(options).await?;
        Ok(EnsembleClient {
            session,
            set_acl,
            is_atomic: true,
            create_mode: CreateMode::Persistent,
        })
    }

    /// Like [`EnsembleClient::open`], but also supports ZooKeeper 3.4, where its writes are not atomic.
    ///
    /// # Errors
    ///
    /// See [`EnsembleClient::open`].
    pub async fn open_for_revert(
        options: ConnectOptions,
        set_acl: bool,
    ) -> Result<EnsembleClient, CaptureError> {
        let mut client = EnsembleClient::open(options.clone(), set_acl).await?;
        let is_atomic = supports_transactions(client.session.client()).await;
        client.is_atomic = is_atomic.map_err(|error| ensemble_error(&options, error.to_string()))?;
        Ok(client)
    }

    /// Like [`EnsembleClient::open`], but its znodes are deleted with its session.
    ///
    /// # Errors
    ///
    /// See [`EnsembleClient::open`].
    pub async fn open_for_stop(
        mut options: ConnectOptions,
        set_acl: bool,
    ) -> Result<EnsembleClient, CaptureError> {
        // If this process is killed, the claim must outlast the brokers' retries, but not by much.
        options.session_timeout = SESSION_TIMEOUT;
        Ok(EnsembleClient {
            create_mode: CreateMode::Ephemeral,
            ..EnsembleClient::open(options, set_acl).await?
        })
    }

    /// Creates the chroot and its ancestors, unless they exist.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if no server is reachable or a znode cannot be created.
    pub async fn create_chroot(mut options: ConnectOptions, set_acl: bool) -> Result<(), CaptureError> {
        let chroot = std::mem::replace(&mut options.chroot, "/".to_owned());
        let session = Session::open(options.clone()).await?;
        let client = session.client();
        let create = async {
            if client.check_stat(&chroot).await?.is_none() {
                client
                    .mkdir(&chroot, &CreateMode::Persistent.with_acls(acls("/", set_acl)))
                    .await?;
            }
            Ok(())
        };
        let created: Result<(), Error> = await_response(client, create).await;
        session.close().await;
        created
            .map_err(|error| ensemble_error(&options, format!("cannot create the chroot {chroot}: {error}")))
    }

    fn fill(&self, writer: &mut MultiWriter<'_>, writes: &[MultiOp<'_>]) -> Result<(), WriteFailure> {
        for (index, write) in writes.iter().enumerate() {
            self.add(writer, write)
                .map_err(|error| write_failure(index, error))?;
        }
        Ok(())
    }

    fn add(&self, writer: &mut MultiWriter<'_>, write: &MultiOp<'_>) -> Result<(), Error> {
        let operation = match write {
            MultiOp::Check(path, version) => return writer.add_check_version(path, *version),
            MultiOp::Replace(path, version, data) => return writer.add_set_data(path, data, Some(*version)),
            MultiOp::Planned(operation) => &**operation,
        };
        let mode = match operation {
            ZnodeOp::Create { .. } => self.create_mode,
            ZnodeOp::Notify { .. } => CreateMode::PersistentSequential,
            ZnodeOp::Set { path, data } => return writer.add_set_data(path, data, None),
            ZnodeOp::Delete { path } => return writer.add_delete(path, None),
            ZnodeOp::Check { path, version } => return writer.add_check_version(path, *version),
        };
        let path = operation.path();
        let options = mode.with_acls(acls(path, self.set_acl));
        writer.add_create(path, operation.data(), &options)
    }
}

impl Ensemble for EnsembleClient {
    async fn read<const N: usize>(
        &self,
        paths: [&'static str; N],
    ) -> Result<[VersionedData; N], ReadFailure> {
        let client = self.session.client();
        // The requests are pipelined and served in order, so no result is older than the previous one.
        let synced = client.sync("/");
        let requests = paths.map(|path| (path, client.get_data(path)));
        await_response(client, synced)
            .await
            .map_err(|error| read_failure("/", error))?;
        let mut payloads = [const { None }; N];
        for (payload, (path, read)) in payloads.iter_mut().zip(requests) {
            *payload =
                found(await_response(client, read).await).map_err(|error| read_failure(path, error))?;
        }
        Ok(payloads)
    }

    async fn missing(&self, paths: &[&'static str]) -> Option<Vec<&'static str>> {
        let client = self.session.client();
        let requests: Vec<_> = paths
            .iter()
            .map(|path| (*path, client.check_stat(path)))
            .collect();
        let mut missing = Vec::new();
        for (path, stat) in requests {
            if await_response(client, stat).await.ok()?.is_none() {
                missing.push(path);
            }
        }
        Some(missing)
    }

    fn send(&self, writes: &[MultiOp<'_>]) -> impl Future<Output = MultiOutcome> + use<'_> {
        let client = self.session.client();
        let is_separate = |write: &&MultiOp<'_>| !self.is_atomic && matches!(write, MultiOp::Planned(_));
        let atomic = writes.iter().take_while(|write| !is_separate(write)).count();
        let separate = writes[atomic..].iter().filter_map(|write| match write {
            MultiOp::Planned(operation) => Some(ZnodeOp::clone(operation)),
            MultiOp::Check(..) | MultiOp::Replace(..) => None,
        });
        let separate: Vec<ZnodeOp> = separate.collect();
        let mut writer = client.new_multi_writer();
        let reply = self
            .fill(&mut writer, &writes[..atomic])
            .map(|()| writer.commit());
        async move {
            let guarded = match reply {
                Ok(reply) => outcome(await_response(client, reply).await),
                Err(failure) => MultiOutcome::Rejected(failure),
            };
            match guarded {
                MultiOutcome::Applied => send_each(client, &separate, atomic, self.set_acl).await,
                // The guards may have been applied, which must not count as the whole multi.
                MultiOutcome::Lost(problem) if !self.is_atomic => MultiOutcome::Rejected(WriteFailure {
                    index: 0,
                    cause: FailureCause::Rejected(problem),
                }),
                guarded => guarded,
            }
        }
    }

    async fn recover(&mut self) -> Result<(), CaptureError> {
        self.session.recover().await
    }

    async fn check_ownership(&mut self) -> Result<(), WriteError> {
        let own = loop {
            if !self.set_acl {
                break None;
            }
            match identities(self.session.client()).await {
                Ok(own) => break own,
                Err(error) => tracing::debug!(%error, "Failed to read the session's identities; retrying"),
            }
            self.session.recover().await?;
        };
        loop {
            match find_mismatch(self.session.client(), own.as_ref(), self.set_acl).await {
                Ok(mismatch) => return mismatch.map_or(Ok(()), Err),
                Err(error) => tracing::debug!(%error, "Failed to read the brokers' znode ACLs; retrying"),
            }
            self.session.recover().await?;
        }
    }

    async fn close(self) {
        self.session.close().await;
    }
}

fn found(read: Result<(Vec<u8>, Stat), Error>) -> Result<VersionedData, Error> {
    match read {
        Ok((data, stat)) => Ok(Some((data, stat.version))),
        Err(Error::NoNode) => Ok(None),
        Err(error) => Err(error),
    }
}

fn read_failure(path: &'static str, error: Error) -> ReadFailure {
    match error {
        Error::NoAuth => ReadFailure::Denied(path),
        error => ReadFailure::Lost(format!("{path}: {error}")),
    }
}

fn outcome(reply: Result<Vec<MultiWriteResult>, MultiWriteError>) -> MultiOutcome {
    match reply {
        Ok(_) => MultiOutcome::Applied,
        Err(MultiWriteError::OperationFailed { index, source }) => {
            MultiOutcome::Failed(write_failure(index, source))
        }
        // The server rejected the request itself. After any other error the outcome is unknown.
        Err(MultiWriteError::RequestFailed {
            source: error @ (Error::MarshallingError | Error::Unimplemented | Error::BadArguments(_)),
        }) => MultiOutcome::Rejected(write_failure(0, error)),
        Err(MultiWriteError::RequestFailed { source }) => MultiOutcome::Lost(source.to_string()),
    }
}

pub(super) fn write_failure(write: usize, error: Error) -> WriteFailure {
    let cause = match error {
        Error::BadVersion => FailureCause::Conflict(ZnodeConflict::BadVersion),
        Error::NodeExists => FailureCause::Conflict(ZnodeConflict::NodeExists),
        Error::NoNode => FailureCause::Conflict(ZnodeConflict::NoNode),
        Error::NotEmpty => FailureCause::Conflict(ZnodeConflict::NotEmpty),
        Error::NoAuth => rejected(
            "access is denied; authenticate with the brokers' credentials (their JAAS file with \
             --zookeeper-jaas, or their client certificate)",
        ),
        Error::InvalidAcl => rejected(
            "the znode would have no owner, because zookeeper.set.acl requires authentication; set \
             zookeeper.ssl.keystore.* or the Client section of a JAAS file",
        ),
        Error::MarshallingError | Error::Unimplemented => rejected(
            "the servers do not support this request (ZooKeeper 3.5 or later is required); perform a \
             rolling upgrade of the ensemble",
        ),
        error => FailureCause::Rejected(error.to_string()),
    };
    WriteFailure { index: write, cause }
}

fn rejected(problem: &str) -> FailureCause {
    FailureCause::Rejected(problem.to_owned())
}
