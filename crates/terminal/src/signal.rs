//! The signals that a command handles, because it must not end at an arbitrary point.

use std::{fs, io};

use tokio::signal::unix::{SignalKind, signal};

/// Handles SIGINT and SIGTERM, and returns a function that waits for the next one.
pub fn terminations() -> io::Result<impl AsyncFnMut() + use<>> {
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    Ok(async move || {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
    })
}

/// Handles SIGHUP, and returns a future that completes when it arrives. Under `nohup`, the signal stays ignored.
pub fn hangup() -> io::Result<impl Future<Output = Option<()>> + use<>> {
    // Source: proc_pid_status(5). The lowest bit of the mask is signal 1.
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let is_ignored =
        mask.is_some_and(|mask| u128::from_str_radix(mask.trim(), 16).is_ok_and(|it| it & 1 == 1));
    let hangup = (!is_ignored).then(|| signal(SignalKind::hangup())).transpose()?;
    Ok(async move {
        match hangup {
            Some(mut hangup) => hangup.recv().await,
            None => std::future::pending().await,
        }
    })
}

/// Handles all three signals, and returns a future that completes at the first one.
pub fn interruption() -> io::Result<impl Future<Output = ()> + use<>> {
    let (mut termination, hangup) = (terminations()?, hangup()?);
    Ok(async move {
        tokio::select! {
            () = termination() => {}
            _ = hangup => {}
        }
    })
}
