//! The life of one relay process.
//!
//! ```text
//!  Opening ─first pong─▶ Open ─exit, or no pong─▶ Closed
//!     └──────────────────failure────────────────────▲
//! ```

use std::convert::Infallible;
use std::io;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use h2::client::{Builder, SendRequest};
use h2::{Ping, PingPong};
use parking_lot::Mutex;
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite};
use tokio::process::{Child, ChildStderr};
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use crate::wire;

/// Time from the start of the command to the relay's first response.
const START_TIMEOUT: Duration = Duration::from_secs(60);
/// Pings also keep a proxy or the kubelet from closing an idle `exec`.
const PING_INTERVAL: Duration = Duration::from_secs(2);
const PING_TIMEOUT: Duration = Duration::from_secs(if cfg!(test) { 3 } else { 15 });
/// Time that a command has to exit and explain its failure.
pub(crate) const EXIT_TIMEOUT: Duration = Duration::from_secs(1);
/// Time for which a failure to open is reported without another attempt.
const OPEN_BACKOFF: Duration = Duration::from_secs(1);
const STDERR_BYTES_MAX: usize = 2048;

/// Returns the command that runs a relay.
pub(crate) type Open = Box<dyn FnMut() -> io::Result<Command> + Send>;
/// `None` once the route is closed.
pub(crate) type SharedOpen = Arc<Mutex<Option<Open>>>;

#[derive(Clone)]
pub(crate) enum State {
    Opening,
    Open(SendRequest<Bytes>),
    Closed(String),
}

/// Starts a relay, which runs while the channel has a receiver. The channel closes when the next one may start.
pub(crate) fn start(open: SharedOpen) -> watch::Receiver<State> {
    let (state, receiver) = watch::channel(State::Opening);
    tokio::spawn(async move {
        let Err(error) = run(open, &state).await;
        tracing::info!(%error, "The tunnel to the container network closed");
        if matches!(
            state.send_replace(State::Closed(error.to_string())),
            State::Opening
        ) {
            sleep(OPEN_BACKOFF).await;
        }
    });
    receiver
}

async fn run(open: SharedOpen, state: &watch::Sender<State>) -> io::Result<Infallible> {
    let command = spawn_blocking(move || open.lock().as_mut().map(|open| open())).await?;
    let command = command.ok_or_else(|| io::Error::other("it is not open"))??;
    let program = command.get_program().display().to_string();
    let mut child = tokio::process::Command::from(command)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        // After Ctrl-C, `apply` still needs the tunnel to complete its step.
        .process_group(0)
        .spawn()
        .map_err(|error| io::Error::other(format!("cannot run {program}: {error}")))?;
    let stderr = tokio::spawn(read_tail(child.stderr.take().expect("stderr is piped")));
    let stdout = child.stdout.take().expect("stdout is piped");
    let stdin = child.stdin.take().expect("stdin is piped");
    let Err(error) = drive(tokio::io::join(stdout, stdin), state).await;
    let outcome = match timeout(EXIT_TIMEOUT, child.wait()).await {
        Ok(status) => format!("{program} ended with {}", status?),
        Err(_) => kill(&child).map(|()| format!("{program} was killed"))?,
    };
    Err(io::Error::other(match timeout(EXIT_TIMEOUT, stderr).await {
        Ok(Ok(text)) if !text.is_empty() => format!("{error}; {outcome}: {text}"),
        _ => format!("{error}; {outcome}"),
    }))
}

async fn drive(
    transport: impl AsyncRead + AsyncWrite + Unpin,
    state: &watch::Sender<State>,
) -> io::Result<Infallible> {
    let (sender, mut connection) = Builder::new()
        .initial_window_size(wire::STREAM_WINDOW_BYTES)
        .initial_connection_window_size(wire::SESSION_WINDOW_BYTES)
        .max_frame_size(wire::FRAME_BYTES)
        .handshake(transport)
        .await
        .map_err(disconnected)?;
    let mut pings = connection.ping_pong().expect("this is the first call");
    let monitor = async {
        ping(&mut pings, START_TIMEOUT).await?;
        state.send_replace(State::Open(sender));
        loop {
            sleep(PING_INTERVAL).await;
            ping(&mut pings, PING_TIMEOUT).await?;
        }
    };
    tokio::select! {
        // If this process was suspended, a pong that has arrived must be read before its timeout is noticed.
        biased;
        result = connection => Err(result.map_or_else(disconnected, |()| io::Error::other("the relay exited"))),
        result = monitor => result,
        () = state.closed() => Err(io::Error::other("the route was replaced")),
    }
}

async fn ping(pings: &mut PingPong, limit: Duration) -> io::Result<()> {
    match timeout(limit, pings.ping(Ping::opaque())).await {
        Ok(pong) => pong.map(drop).map_err(disconnected),
        Err(_) => Err(io::Error::other(format!(
            "the relay did not respond within {limit:?}"
        ))),
    }
}

fn disconnected(error: h2::Error) -> io::Error {
    io::Error::other(format!("the relay disconnected ({error})"))
}

/// Kills the whole group, because the command may be a wrapper script.
fn kill(child: &Child) -> io::Result<()> {
    let group = child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?));
    group.map_or(Ok(()), |group| Ok(kill_process_group(group, Signal::KILL)?))
}

async fn read_tail(mut stderr: ChildStderr) -> String {
    let mut tail = Vec::new();
    while let Ok(1..) = stderr.read_buf(&mut tail).await {
        tail.drain(..tail.len().saturating_sub(STDERR_BYTES_MAX));
    }
    String::from_utf8_lossy(&tail).trim().to_owned()
}
