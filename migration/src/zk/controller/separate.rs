//! Writes for ZooKeeper 3.4, which accepts none of this client's transactions that create a znode.
//!
//! Only a revert uses them. It is the only writer and rewrites the whole tree after any failure, so it does not
//! depend on atomic writes.

use zookeeper_client::{Client, CreateMode, Error, MultiWriteError};

use super::access::acls;
use super::client::write_failure;
use super::ensemble::MultiOutcome;
use crate::zk::session::await_response;
use crate::znode::ZnodeOp;

/// Returns true if the servers accept a transaction that creates a znode. Writes nothing.
pub(super) async fn supports_transactions(client: &Client) -> Result<bool, Error> {
    // One of the two operations fails whether or not the znode exists.
    let path = "/controller_epoch";
    let mut probe = client.new_multi_writer();
    probe.add_check_version(path, -1)?;
    probe.add_create(path, b"", &CreateMode::Persistent.with_acls(acls(path, false)))?;
    match await_response(client, probe.commit()).await {
        Err(MultiWriteError::RequestFailed {
            source: Error::MarshallingError | Error::Unimplemented,
        }) => Ok(false),
        Err(MultiWriteError::RequestFailed { source }) => Err(source),
        Ok(_) | Err(MultiWriteError::OperationFailed { .. }) => Ok(true),
    }
}

/// Pipelines the operations as separate requests. `first_index` is the position of the first in its multi.
pub(super) async fn send_each(
    client: &Client,
    operations: &[ZnodeOp],
    first_index: usize,
    set_acl: bool,
) -> MultiOutcome {
    type Response<'a> = std::pin::Pin<Box<dyn Future<Output = Result<(), Error>> + Send + 'a>>;
    fn boxed<'a, T>(response: impl Future<Output = Result<T, Error>> + Send + 'a) -> Response<'a> {
        Box::pin(async { response.await.map(drop) })
    }
    let mut responses = Vec::new();
    for operation in operations {
        let (path, data) = (operation.path(), operation.data());
        let create =
            |mode: CreateMode| boxed(client.create(path, data, &mode.with_acls(acls(path, set_acl))));
        responses.push(match operation {
            ZnodeOp::Create { .. } => create(CreateMode::Persistent),
            ZnodeOp::Notify { .. } => create(CreateMode::PersistentSequential),
            ZnodeOp::Set { .. } => boxed(client.set_data(path, data, None)),
            ZnodeOp::Delete { .. } => boxed(client.delete(path, None)),
            // A separate check would protect no write.
            ZnodeOp::Check { .. } => Box::pin(std::future::ready(Err(Error::Unimplemented))),
        });
    }
    for (index, response) in (first_index..).zip(responses) {
        // A lost response is a failure too: the multi may have been applied in part.
        if let Err(error) = await_response(client, response).await {
            return MultiOutcome::Failed(write_failure(index, error));
        }
    }
    MultiOutcome::Applied
}
