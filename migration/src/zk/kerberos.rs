//! Kerberos authentication to ZooKeeper.
//!
//! The ZooKeeper client calls the Kerberos library from its async tasks, and reports every failure as "no
//! available hosts". So a ticket is obtained before connecting, which reveals the cause of a failure, and
//! each session runs on a thread of its own, where waiting for the KDC delays nothing else.

use std::{io, thread};

use kraft_bridge_config::kerberos::KerberosCredentials;
use kraft_bridge_kerberos::select_default;
use tokio::runtime::Builder;
use tokio::sync::oneshot;
use zookeeper_client::{Client, Error};

use super::probe::host;

/// Obtains a ticket for one of `servers` (`host1:2181,host2:2181`).
///
/// # Errors
///
/// Returns the cause and the fix for the first server if there is no ticket for any.
pub(super) async fn obtain_ticket(credentials: &KerberosCredentials, servers: &str) -> Result<(), String> {
    let mut first_problem = None;
    for server in servers.split(',') {
        match select_default(credentials, host(server)).await {
            Ok(()) => return Ok(()),
            // The other servers would take as long, and the connection timeout would hide the cause.
            Err(error) if error.is_timeout() => return Err(error.to_string()),
            Err(error) => first_problem = first_problem.or(Some(error.to_string())),
        }
    }
    first_problem.map_or(Ok(()), Err)
}

/// Runs `connecting` on a new thread, which then drives the session until it ends.
pub(super) async fn on_own_thread(
    connecting: impl Future<Output = Result<Client, Error>> + Send + 'static,
) -> Result<Client, Error> {
    let (sender, receiver) = oneshot::channel();
    let work = move || match Builder::new_current_thread().enable_time().build() {
        Ok(runtime) => runtime.block_on(drive(connecting, sender)),
        Err(error) => drop(sender.send(Err(thread_error(error)))),
    };
    thread::Builder::new()
        .name("zookeeper".to_owned())
        .spawn(work)
        .map_err(thread_error)?;
    receiver
        .await
        .map_err(|error| thread_error(io::Error::other(error)))?
}

/// Sends the result of `connecting`, unless the receiver is dropped first, and waits for the session to end.
async fn drive(
    connecting: impl Future<Output = Result<Client, Error>>,
    mut sender: oneshot::Sender<Result<Client, Error>>,
) {
    let result = tokio::select! {
        result = connecting => result,
        () = sender.closed() => return,
    };
    let states = result.as_ref().ok().map(Client::state_watcher);
    // If the receiver is gone, dropping the client ends the session.
    drop(sender.send(result));
    if let Some(mut states) = states {
        while !states.state().is_terminated() {
            states.changed().await;
        }
    }
}

fn thread_error(error: io::Error) -> Error {
    Error::UnexpectedError(format!("cannot run the session's thread: {error}"))
}
