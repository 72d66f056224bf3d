//! The tunnel's own runtime. The callers' runtimes are short-lived, or run only during a request.

use std::io;
use std::sync::{LazyLock, mpsc};

use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinSet;

use crate::DialError;

static RUNTIME: LazyLock<io::Result<Runtime>> = LazyLock::new(|| {
    Builder::new_multi_thread()
        .worker_threads(1)
        .thread_name("tunnel")
        .enable_all()
        .build()
});

pub(crate) fn runtime() -> Result<&'static Runtime, DialError> {
    RUNTIME.as_ref().map_err(DialError::tunnel)
}

/// Runs `work`, and cancels it if the caller stops waiting.
pub(crate) async fn run<T: Send + 'static>(
    work: impl Future<Output = Result<T, DialError>> + Send + 'static,
) -> Result<T, DialError> {
    let mut tasks = JoinSet::new();
    tasks.spawn_on(work, runtime()?.handle());
    let result = tasks.join_next().await.expect("a task was spawned");
    result.map_err(DialError::tunnel)?
}

/// Runs `work`. Unlike [`Runtime::block_on`], this does not panic inside another runtime.
pub(crate) fn block_on<T: Send + 'static>(
    work: impl Future<Output = Result<T, DialError>> + Send + 'static,
) -> Result<T, DialError> {
    let (sender, receiver) = mpsc::sync_channel(1);
    runtime()?.spawn(async move { sender.send(work.await) });
    receiver.recv().map_err(DialError::tunnel)?
}
