//! The signals after which a command must still remove its temporary files.

use tokio::signal::unix::{SignalKind, signal};

/// Installs signal handlers, and returns a future that completes at the first signal.
pub fn interruption() -> anyhow::Result<impl Future<Output = ()> + use<>> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut hangup = signal(SignalKind::hangup())?;
    Ok(async move {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
            _ = hangup.recv() => {}
        }
    })
}
